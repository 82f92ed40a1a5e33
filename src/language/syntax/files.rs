//! Reads and writes files. No other module does this.
//!
//! A write replaces the whole file or leaves it unchanged. Every call that can fail is preceded by
//! a [`fail_point`], so that a test can make each call fail in turn.
#![expect(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "this is the module for files"
)]

use std::ffi::OsString;
use std::fs::{self, Metadata, OpenOptions};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::panic::Location;
use std::path::{Path, PathBuf};

/// Records a call that can fail, and makes it fail if a test asks for that.
///
/// With the feature `testing`, `WATERSHED_FILE_LOG` names a log file that gets one line for each
/// call, and `WATERSHED_FILE_FAILURE=N` makes call number N fail. Other builds ignore both.
///
/// # Errors
/// Returns an error that names the caller if this call has to fail.
#[track_caller]
fn fail_point() -> io::Result<()> {
    if !cfg!(feature = "testing") {
        return Ok(());
    }
    let Some(log) = std::env::var_os("WATERSHED_FILE_LOG") else { return Ok(()) };

    let caller = Location::caller();
    let call_site = format!("{}:{}", caller.file(), caller.line());
    let mut log = OpenOptions::new().append(true).read(true).create(true).open(log)?;
    writeln!(log, "{call_site}")?;

    // The log also serves as the counter of calls.
    log.rewind()?;
    let mut calls = String::new();
    log.read_to_string(&mut calls)?;
    let call_number = calls.lines().count();

    let failing_call =
        std::env::var("WATERSHED_FILE_FAILURE").ok().and_then(|number| number.parse().ok());
    if failing_call == Some(call_number) {
        return Err(io::Error::other(format!("injected failure at {call_site}")));
    }
    Ok(())
}

/// An open file, whose operations tests can make fail.
#[derive(Debug)]
pub struct File(fs::File);

impl File {
    /// Opens a file for reading.
    ///
    /// # Errors
    /// Returns the error of the operating system.
    #[track_caller]
    pub fn open(path: &Path) -> io::Result<File> {
        fail_point()?;
        fs::File::open(path).map(File)
    }

    /// Returns the metadata of the file, such as its type and size.
    ///
    /// # Errors
    /// Returns the error of the operating system.
    #[track_caller]
    pub fn metadata(&self) -> io::Result<Metadata> {
        fail_point()?;
        self.0.metadata()
    }
}

impl Read for File {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        fail_point()?;
        self.0.read(bytes)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        fail_point()?;
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        fail_point()?;
        self.0.seek(to)
    }
}

/// Returns the metadata of the file at a path. Symbolic links are followed.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn metadata(path: &Path) -> io::Result<Metadata> {
    fail_point()?;
    fs::metadata(path)
}

/// Returns the absolute path of an existing file, with all symbolic links resolved.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    fail_point()?;
    fs::canonicalize(path)
}

/// Returns the paths of all entries of a directory, sorted.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    fail_point()?;
    let mut paths = Vec::new();
    for entry in fs::read_dir(directory)? {
        paths.push(entry?.path());
    }
    paths.sort();
    Ok(paths)
}

/// Creates a directory and its missing parent directories.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn create_directory(path: &Path) -> io::Result<()> {
    fail_point()?;
    fs::create_dir_all(path)
}

/// Creates a new directory for temporary files, which only this user can read.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn create_temporary_directory() -> io::Result<PathBuf> {
    let mut builder = fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);

    let mut attempt = 0;
    loop {
        let path = std::env::temp_dir().join(format!("watershed-{}-{attempt}", std::process::id()));
        fail_point()?;
        match builder.create(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => attempt += 1,
            Err(error) => return Err(error),
            Ok(()) => return Ok(path),
        }
    }
}

/// Deletes a directory with everything in it.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn remove_directory(path: &Path) -> io::Result<()> {
    fail_point()?;
    fs::remove_dir_all(path)
}

/// Deletes a file. Succeeds if the file does not exist.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn remove(path: &Path) -> io::Result<()> {
    fail_point()?;
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Returns whether two paths refer to the same file, perhaps through links. A file that does not
/// exist yet is identified by its directory and its name.
///
/// # Errors
/// Returns the error of the operating system.
pub fn is_same(first: &Path, second: &Path) -> io::Result<bool> {
    let first = identity(first)?;
    let second = identity(second)?;
    Ok(first.is_some() && first == second)
}

/// What two paths have in common if they refer to the same file.
#[derive(PartialEq)]
enum FileIdentity {
    /// An existing file on Unix, where hard links share these numbers but not their path.
    #[cfg(unix)]
    Inode { device: u64, inode: u64 },
    /// Any other file.
    CanonicalPath(PathBuf),
}

/// Returns the identity of a file, or `None` if its directory does not exist.
fn identity(path: &Path) -> io::Result<Option<FileIdentity>> {
    if let Some(metadata) = none_if_missing(metadata(path))? {
        return match inode(&metadata) {
            Some(inode) => Ok(Some(inode)),
            None => Ok(Some(FileIdentity::CanonicalPath(canonicalize(path)?))),
        };
    }

    let Some(name) = path.file_name() else { return Ok(None) };
    let directory = none_if_missing(canonicalize(directory_of(path)))?;
    Ok(directory.map(|directory| FileIdentity::CanonicalPath(directory.join(name))))
}

fn none_if_missing<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

#[cfg(unix)]
fn inode(metadata: &Metadata) -> Option<FileIdentity> {
    use std::os::unix::fs::MetadataExt as _;
    Some(FileIdentity::Inode { device: metadata.dev(), inode: metadata.ino() })
}

#[cfg(not(unix))]
fn inode(_: &Metadata) -> Option<FileIdentity> {
    None
}

/// Returns the directory part of a path, or `.` if the path has none.
pub fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Replaces a file with the data that `write` produces.
///
/// If anything fails, the old file stays unchanged. If the path is a symbolic link, its target is
/// replaced. Pipes, devices and open descriptors such as `/dev/fd/3` are appended to instead.
///
/// # Errors
/// Returns the error of `write` or of the operating system.
#[track_caller]
pub fn replace<T>(path: &Path, write: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
    // The link to an unnamed pipe has no canonical path, so we must ask for the metadata first.
    let old_metadata = none_if_missing(metadata(path))?;
    if is_descriptor(path) || old_metadata.as_ref().is_some_and(|old| !old.is_file()) {
        fail_point()?;
        return write(&mut File(OpenOptions::new().append(true).open(path)?));
    }
    let path = if old_metadata.is_some() { canonicalize(path)? } else { path.to_path_buf() };

    // Renaming is atomic, so nobody ever sees a half-written file.
    let (temporary, file) = create_beside(&path)?;
    let written = write_and_sync(file, write).and_then(|result| {
        if let Some(old) = old_metadata {
            fail_point()?;
            fs::set_permissions(&temporary, old.permissions())?;
        }
        fail_point()?;
        fs::rename(&temporary, &path)?;
        Ok(result)
    });
    if written.is_err() {
        // The first error is returned, so an error here is ignored.
        let _ = fs::remove_file(&temporary);
    }
    written
}

fn write_and_sync<T>(
    mut file: File,
    write: impl FnOnce(&mut File) -> io::Result<T>,
) -> io::Result<T> {
    let result = write(&mut file)?;
    fail_point()?;
    file.0.sync_all()?;
    Ok(result)
}

/// Creates a file in the directory of `path`, under a name that is not in use, not even by a
/// symbolic link.
fn create_beside(path: &Path) -> io::Result<(PathBuf, File)> {
    let name = path.file_name().ok_or(ErrorKind::InvalidInput)?;
    let mut attempt = 0;
    loop {
        let mut temporary_name = OsString::from(name);
        temporary_name.push(format!(".watershed-{}-{attempt}.part", std::process::id()));
        let temporary = path.with_file_name(temporary_name);
        fail_point()?;
        match OpenOptions::new().write(true).create_new(true).open(&temporary) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => attempt += 1,
            Err(error) => return Err(error),
            Ok(file) => return Ok((temporary, File(file))),
        }
    }
}

/// Returns whether a path names an open file of a process, as `/dev/fd/3` does, or is a symbolic
/// link to such a name.
fn is_descriptor(path: &Path) -> bool {
    const MAX_LINKS: usize = 40;
    let follow = |link: &PathBuf| Some(directory_of(link).join(fs::read_link(link).ok()?));
    let mut links = std::iter::successors(Some(path.to_path_buf()), follow).take(MAX_LINKS);
    links.any(|link| {
        let directory = fs::canonicalize(directory_of(&link)).unwrap_or_default();
        directory.ends_with("fd")
            && (directory.starts_with("/proc") || directory.starts_with("/dev"))
    })
}

/// Deletes the half-written files that processes have left beside `path`, because they were killed
/// during [`replace`]. If another process is still writing one, its call fails.
///
/// Errors are ignored, since such a file only wastes space.
pub fn remove_unfinished(path: &Path) {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
    let Some(name) = path.file_name() else { return };
    let Ok(entries) = fs::read_dir(directory_of(&path)) else { return };
    for entry in entries.flatten() {
        let entry_name = entry.file_name();
        let suffix = entry_name.as_encoded_bytes().strip_prefix(name.as_encoded_bytes());
        if suffix.is_some_and(is_temporary_suffix) {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// Returns whether [`create_beside`] could have appended this to a name, as in
/// `.watershed-4711-0.part`.
fn is_temporary_suffix(suffix: &[u8]) -> bool {
    let suffix = String::from_utf8_lossy(suffix);
    let numbers = suffix.strip_prefix(".watershed-").and_then(|rest| rest.strip_suffix(".part"));
    let Some((process, attempt)) = numbers.and_then(|it| it.split_once('-')) else { return false };
    process.parse::<u32>().is_ok() && attempt.parse::<u32>().is_ok()
}
