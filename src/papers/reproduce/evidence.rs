//! What a reader needs to check a row: its programs and its answer. The web page includes both,
//! because links to files would break once the page is shared.

use std::path::Path;
use syntax::load::{SourceInput, load, read_text};

/// The input and output of a row's command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Evidence {
    /// What the command prints in a terminal, including errors and warnings.
    pub answer: String,
    /// The files that the command names, and those that they include.
    pub programs: Vec<ProgramFile>,
}

/// A Dedalus program or a dataflow graph.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct ProgramFile {
    /// The path, relative to the artifact's folder if possible.
    pub name: String,
    /// The contents.
    pub text: String,
}

/// Reads the programs of a command that runs in `folder`. Unreadable files are left out, since the
/// command's answer reports them.
pub(crate) fn read_programs(folder: &Path, command: &[String]) -> Vec<ProgramFile> {
    let program_file = |name: &str, text: &str| {
        let path = Path::new(name);
        let name = path.strip_prefix(folder).unwrap_or(path).display().to_string();
        ProgramFile { name, text: text.to_string() }
    };

    let mut files = Vec::new();
    let mut inputs = Vec::new();
    for argument in command {
        let path = folder.join(argument);
        let extension = path.extension().unwrap_or_default();
        if extension == "ded" {
            inputs.push(SourceInput::Path(path));
        } else if extension == "yaml"
            && let Ok((name, text)) = read_text(&SourceInput::Path(path.clone()))
        {
            files.push(program_file(&name, &text));
        }
    }

    let sources = load(&inputs).sources;
    files.extend(sources.files().map(|(_, file)| program_file(&file.name, &file.text)));
    files
}
