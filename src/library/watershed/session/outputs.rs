//! Writes the files that a command is asked for, but never over one that it reads.

use super::Session;
use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::files;
use dedalus::source::SourceMap;
use questions::Error;
use std::path::{Path, PathBuf};

/// A file that the command writes.
#[derive(Debug, Clone)]
pub struct OutputFile {
    /// The option that names it, such as `--witness`.
    pub option: String,
    /// The file.
    pub path: PathBuf,
}

impl OutputFile {
    /// Returns an error if writing this file would replace `used_file`. `user` says who needs that
    /// file, such as "the program".
    pub fn conflict(&self, used_file: &Path, user: &str) -> Option<Diagnostic> {
        let OutputFile { option, path } = self;
        // Only regular files are replaced, not `/dev/null`, for example.
        if path.exists() && !path.is_file() {
            return None;
        }

        match files::is_same(path, used_file) {
            Ok(false) => None,
            Ok(true) => {
                let name = path.display();
                let message = format!("`{option}` would replace `{name}`, which {user} also uses");
                let help = format!("name another file after `{option}`");
                Some(Diagnostic::new(codes::OUTPUT_IN_USE, message).help(help))
            }
            Err(error) => {
                let name = used_file.display();
                let message =
                    format!("cannot tell whether `{option}` would replace `{name}`: {error}");
                Some(Diagnostic::new(codes::CANNOT_READ, message))
            }
        }
    }
}

impl Session {
    /// Announces the file that an option names, before the program is read.
    pub(crate) fn will_write(&self, option: &str, path: Option<&Path>) {
        let output = path.map(|path| OutputFile { option: option.into(), path: path.into() });
        self.state().outputs.extend(output);
    }

    /// Returns an error for each output file that is one of the files of a program.
    pub(super) fn check_outputs_are_not_inputs(&self, sources: &SourceMap) -> Result<(), Error> {
        let outputs = self.state().outputs.clone();
        let mut errors = Vec::new();
        for output in outputs {
            let mut paths = sources.files().map(|(_, file)| Path::new(&file.name));
            errors.extend(paths.find_map(|path| output.conflict(path, "the program")));
        }
        Error::if_any(errors)
    }

    /// Replaces a file as a whole. If that fails, leaves the old file, reports the error and
    /// returns `false`.
    pub(crate) fn write_file(&self, path: &Path, text: &str) -> bool {
        let Err(error) = self.host.save(path, text) else { return true };
        let message = format!("cannot write `{}`: {error}", path.display());
        self.report_without_span(&[Diagnostic::new(codes::CANNOT_WRITE, message)]);
        self.state().failed_to_write = true;
        false
    }
}
