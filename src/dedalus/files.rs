//! Reads and writes files. No other module does this.
//!
//! A write replaces the whole file or leaves it unchanged. Every call that can fail goes through
//! [`access`], so that a test can make each call fail in turn (`tests/cli/file_errors.rs`).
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
/// In a debug build, `WATERSHED_FILE_LOG` names a log file that gets one line for each call, and
/// `WATERSHED_FILE_FAILURE=N` makes call number N fail. Release builds ignore both variables.
///
/// # Errors
/// Returns an error that names the caller if this call has to fail.
#[track_caller]
fn access() -> io::Result<()> {
    if !cfg!(debug_assertions) {
        return Ok(());
    }
    let Some(log) = std::env::var_os("WATERSHED_FILE_LOG") else { return Ok(()) };
    let place = Location::caller();
    let mut log = OpenOptions::new().append(true).read(true).create(true).open(log)?;
    writeln!(log, "{}:{}", place.file(), place.line())?;
    log.rewind()?;
    let mut calls = String::new();
    log.read_to_string(&mut calls)?;
    let failing =
        std::env::var("WATERSHED_FILE_FAILURE").ok().and_then(|number| number.parse().ok());
    if failing == Some(calls.lines().count()) {
        return Err(io::Error::other(format!(
            "injected failure at {}:{}",
            place.file(),
            place.line()
        )));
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
        access()?;
        fs::File::open(path).map(File)
    }

    /// Returns the metadata of the file, such as its type and size.
    ///
    /// # Errors
    /// Returns the error of the operating system.
    #[track_caller]
    pub fn metadata(&self) -> io::Result<Metadata> {
        access()?;
        self.0.metadata()
    }
}

impl Read for File {
    fn read(&mut self, bytes: &mut [u8]) -> io::Result<usize> {
        access()?;
        self.0.read(bytes)
    }
}

impl Write for File {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        access()?;
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl Seek for File {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        access()?;
        self.0.seek(to)
    }
}

/// Returns the metadata of the file at a path. Symbolic links are followed.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn metadata(path: &Path) -> io::Result<Metadata> {
    access()?;
    fs::metadata(path)
}

/// Returns the absolute path of an existing file, with all symbolic links resolved.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn canonicalize(path: &Path) -> io::Result<PathBuf> {
    access()?;
    fs::canonicalize(path)
}

/// Returns the paths of all entries of a directory, sorted.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    access()?;
    let mut paths = fs::read_dir(directory)?
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<PathBuf>>>()?;
    paths.sort();
    Ok(paths)
}

/// Creates a directory and its missing parent directories.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn create_directory(path: &Path) -> io::Result<()> {
    access()?;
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
        access()?;
        match builder.create(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => attempt += 1,
            created => return created.map(|()| path),
        }
    }
}

/// Deletes a directory with everything in it.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn remove_directory(path: &Path) -> io::Result<()> {
    access()?;
    fs::remove_dir_all(path)
}

/// Deletes a file. Succeeds if the file does not exist.
///
/// # Errors
/// Returns the error of the operating system.
#[track_caller]
pub fn remove(path: &Path) -> io::Result<()> {
    access()?;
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
    let (Some(first), Some(second)) = (identity(first)?, identity(second)?) else {
        return Ok(false);
    };
    Ok(first == second)
}

/// Returns a value that identifies a file, or `None` if its directory does not exist.
fn identity(path: &Path) -> io::Result<Option<(PathBuf, Option<[u64; 2]>)>> {
    let found = |result: io::Result<PathBuf>| match result {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        result => result.map(Some),
    };
    if let Some(real) = found(canonicalize(path))? {
        // Hard links to a file share its device and inode number, so the path is not compared.
        return Ok(Some(match number(&metadata(&real)?) {
            Some(number) => (PathBuf::new(), Some(number)),
            None => (real, None),
        }));
    }
    let Some(name) = path.file_name() else { return Ok(None) };
    Ok(found(canonicalize(directory_of(path)))?.map(|directory| (directory.join(name), None)))
}

/// The device number and inode number of a file.
#[cfg(unix)]
fn number(metadata: &Metadata) -> Option<[u64; 2]> {
    use std::os::unix::fs::MetadataExt as _;
    Some([metadata.dev(), metadata.ino()])
}

#[cfg(not(unix))]
fn number(_: &Metadata) -> Option<[u64; 2]> {
    None
}

/// Returns the directory part of a path, or `.` if the path has none.
pub fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Replaces a file with the data that `write` produces.
///
/// If anything fails, the old file stays unchanged. If the path is a symbolic link, its target is
/// replaced. Pipes and devices are written in place.
///
/// # Errors
/// Returns the error of `write` or of the operating system.
#[track_caller]
pub fn replace<T>(path: &Path, write: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
    let (path, before) = match canonicalize(path) {
        Ok(real) => (real.clone(), Some(metadata(&real)?)),
        Err(error) if error.kind() == ErrorKind::NotFound => (path.to_path_buf(), None),
        Err(error) => return Err(error),
    };
    if before.as_ref().is_some_and(|before| !before.is_file()) {
        access()?;
        return write(&mut File(OpenOptions::new().write(true).open(&path)?));
    }
    let (part, file) = create_beside(&path)?;
    let written = fill(file, write).and_then(|result| {
        if let Some(before) = before {
            access()?;
            fs::set_permissions(&part, before.permissions())?;
        }
        access()?;
        fs::rename(&part, &path)?;
        Ok(result)
    });
    if written.is_err() {
        // The first error is returned, so an error here is ignored.
        let _ = fs::remove_file(&part);
    }
    written
}

fn fill<T>(mut file: File, write: impl FnOnce(&mut File) -> io::Result<T>) -> io::Result<T> {
    let result = write(&mut file)?;
    access()?;
    file.0.sync_all()?;
    Ok(result)
}

/// Creates a file in the directory of `path`, under a name that is not in use, not even by a
/// symbolic link.
fn create_beside(path: &Path) -> io::Result<(PathBuf, File)> {
    let name = path.file_name().ok_or(ErrorKind::InvalidInput)?;
    let mut attempt = 0;
    loop {
        let mut part = OsString::from(name);
        part.push(format!(".{}-{attempt}.part", std::process::id()));
        let part = path.with_file_name(part);
        access()?;
        match OpenOptions::new().write(true).create_new(true).open(&part) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => attempt += 1,
            file => return Ok((part, File(file?))),
        }
    }
}
