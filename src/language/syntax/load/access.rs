//! Decides which files a program may read, reads them as text, and explains why that fails.

use crate::diagnostic::{Code, Diagnostic, codes};
use crate::files::{self, File};
use crate::source::{Span, line_ends};
use encoding_rs::{DecoderResult, UTF_8};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// Maximum size of a file, in bytes.
pub const MAX_FILE_BYTES: u64 = 1 << 30;

/// The directories whose files a program may name. It may also name `.ded` files below the current
/// directory, and near its own. Only regular files are allowed, because opening a pipe could block
/// forever.
#[derive(Debug, Clone, Default)]
pub struct ReadableDirectories {
    directories: Vec<PathBuf>,
    /// The index of the program's own directory.
    own: Option<usize>,
}

impl ReadableDirectories {
    /// Allows all files below `directory`.
    pub fn allow(&mut self, directory: &Path) {
        self.directories.push(if directory.as_os_str().is_empty() {
            PathBuf::from(".")
        } else {
            directory.to_path_buf()
        });
    }

    /// Allows all files below the program's own directory, and the `.ded` files in its parent and
    /// its siblings. Programs for Molly have lines such as `include "../util/timeout.ded";`.
    pub(super) fn allow_own(&mut self, directory: &Path) {
        self.own = Some(self.directories.len());
        self.allow(directory);
    }

    /// Checks whether the program may read the file `path`, which it names at `span`.
    ///
    /// # Errors
    /// Returns a diagnostic if the program may not read the file, or if the file system reports an
    /// error.
    pub fn check(&self, path: &Path, span: Span) -> Result<(), Box<Diagnostic>> {
        self.check_access(path)
            .map_err(|error| Box::new(error.diagnostic(&path.display().to_string(), Some(span))))
    }

    pub(super) fn check_access(&self, path: &Path) -> Result<(), ReadError> {
        // Compare canonical paths, so that neither `..` nor a symbolic link can escape.
        let path = files::canonicalize(path)?;
        let mut is_allowed = false;
        let mut is_near = false;
        // Go on after a match, so that a misspelled directory is always reported.
        for (index, directory) in self.directories.iter().enumerate() {
            let canonical = files::canonicalize(directory).map_err(|error| {
                ReadError::Unreadable(format!("`{}`: {error}", directory.display()))
            })?;
            if path.starts_with(&canonical) {
                is_allowed = true;
            }
            if self.own == Some(index) {
                let mut folders = path.ancestors().skip(1).take(2);
                is_near = folders.any(|folder| Some(folder) == canonical.parent());
            }
        }
        if !is_allowed && path.extension().is_some_and(|extension| extension == "ded") {
            is_allowed = path.starts_with(files::canonicalize(Path::new("."))?) || is_near;
        }
        if !is_allowed {
            return Err(ReadError::Outside);
        }

        // A directory gets a more specific error when it is read.
        let metadata = files::metadata(&path)?;
        if metadata.is_file() || metadata.is_dir() { Ok(()) } else { Err(ReadError::NotRegular) }
    }
}

/// The reason why a file cannot be read as text.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadError {
    /// The operating system reports this error.
    #[error("{0}")]
    Unreadable(String),
    #[error("it is a directory")]
    Directory,
    #[error("it is larger than 1 GiB")]
    TooLarge,
    #[error("this line is not valid {encoding}")]
    Malformed { encoding: &'static str, line: usize },
    #[error("it is not text, since this line has a zero byte")]
    Binary { line: usize },
    #[error("it is a pipe or a device")]
    NotRegular,
    #[error("it is outside the directory of the program")]
    Outside,
    /// An [isolated input](super::SourceInput::Isolated) includes a file that does not come with
    /// it.
    #[error("a program in the browser cannot open more files")]
    Isolated,
    /// A program in the first-column spelling includes a ready-made file.
    #[error("it writes locations with `#`, and the program does not")]
    WrongSpelling,
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> Self {
        ReadError::Unreadable(error.to_string())
    }
}

impl ReadError {
    /// Describes the failure to read the file `name`. `include` is where the program names it, if
    /// it does.
    pub(super) fn diagnostic(self, name: &str, include: Option<Span>) -> Diagnostic {
        let message = match self {
            Self::Malformed { line, .. } | Self::Binary { line } => {
                format!("cannot read `{name}:{line}`: {self}")
            }
            _ => format!("cannot read `{name}`: {self}"),
        };
        let diagnostic = match include {
            Some(span) => Diagnostic::at(self.code(), span, message, "included here"),
            None => Diagnostic::new(self.code(), message),
        };
        diagnostic.help(self.help(name))
    }

    pub(super) fn code(&self) -> Code {
        match self {
            Self::Unreadable(_) => codes::CANNOT_READ,
            Self::Directory => codes::IS_DIRECTORY,
            Self::TooLarge => codes::FILE_TOO_LARGE,
            Self::Malformed { .. } | Self::Binary { .. } => codes::NOT_UTF8,
            Self::NotRegular | Self::Isolated | Self::WrongSpelling | Self::Outside => {
                codes::INCLUDE_REFUSED
            }
        }
    }

    pub(super) fn help(&self, name: &str) -> &'static str {
        let looks_like_path = name.contains(['.', '/']);
        match self {
            Self::Unreadable(_) if looks_like_path => {
                "check the name and the permissions; `-` reads standard input"
            }
            Self::Unreadable(_) => {
                "this argument is read as a file; separate list items with commas and no spaces: \
                 `--nodes a,b`"
            }
            Self::Directory => "name the files in it instead",
            Self::TooLarge => "split the facts into several files",
            Self::Malformed { .. } => "save the file as UTF-8",
            Self::Binary { .. } => "if this is UTF-16 without a byte order mark, save it as UTF-8",
            Self::NotRegular => "include only regular files, or name this one on the command line",
            Self::Isolated => "add the `include` to your file, and start `watershed serve` again",
            Self::WrongSpelling => "write each location with `#`, as in `put(#client, x)`",
            Self::Outside => "to allow the program to read it, use `--include DIR`",
        }
    }
}

pub(super) fn read_path(path: &Path) -> Result<String, ReadError> {
    let metadata = files::metadata(path)?;
    if metadata.is_dir() {
        return Err(ReadError::Directory);
    }
    if metadata.len() > MAX_FILE_BYTES {
        return Err(ReadError::TooLarge);
    }
    read_all(File::open(path)?)
}

/// Reads UTF-8, or the encoding that a byte order mark names, and drops that mark. It reads in
/// chunks, because a pipe or a device has no known size and may never end.
pub(super) fn read_all(mut reader: impl Read) -> Result<String, ReadError> {
    const CHUNK_BYTES: u64 = 1 << 20;
    let mut decoder = UTF_8.new_decoder();
    let mut text = String::new();
    let mut chunk = Vec::new();
    let line_at = |text: &str| line_ends(text).count() + 1;
    loop {
        chunk.clear();
        let is_last = reader.by_ref().take(CHUNK_BYTES).read_to_end(&mut chunk)? == 0;
        let room = decoder.max_utf8_buffer_length_without_replacement(chunk.len());
        let mut decoded = String::with_capacity(room.expect("a chunk is small"));
        let (result, _) =
            decoder.decode_to_string_without_replacement(&chunk, &mut decoded, is_last);

        // Diagnostics would quote the contents of a binary file.
        if let Some((before, _)) = decoded.split_once('\0') {
            return Err(ReadError::Binary { line: line_at(&(text + before)) });
        }
        text += &decoded;
        if result != DecoderResult::InputEmpty {
            let encoding = decoder.encoding().name();
            return Err(ReadError::Malformed { encoding, line: line_at(&text) });
        }
        if text.len() as u64 > MAX_FILE_BYTES {
            return Err(ReadError::TooLarge);
        }
        if is_last {
            return Ok(text);
        }
    }
}

/// Copies a text that is already in memory, unless it is larger than a file may be.
pub(super) fn copy_text(text: &str) -> Result<String, ReadError> {
    if text.len() as u64 > MAX_FILE_BYTES { Err(ReadError::TooLarge) } else { Ok(text.to_string()) }
}
