//! Runs `watershed check` on the texts in the editor, in a process of its own.
//!
//! The texts are copied to a temporary directory, because they may not be saved yet. The answer is
//! a web page there.

use crate::document::TextDocument;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use watershed::syntax::child::{self, EndedProcess};
use watershed::syntax::files;

/// How long a check may take.
const TIMEOUT_SECONDS: &str = "60";

// The exit codes of `watershed check`.
const EXIT_HOLDS: i32 = 0;
const EXIT_FAILS: i32 = 1;
const EXIT_BAD_INPUT: i32 = 2;
const EXIT_INCONCLUSIVE: i32 = 3;

/// The answer of a check.
#[derive(Debug, Clone)]
pub(crate) struct CheckPage {
    /// The verdict in one line.
    pub verdict: String,
    /// The web page with the whole answer.
    pub page: PathBuf,
}

/// Checks the program whose root is the first of `files`. `executable` is the `watershed`
/// command.
///
/// # Errors
/// Returns a message if there is no answer.
pub(crate) fn check(
    executable: &Path,
    files: &[Arc<TextDocument>],
    canceled: &AtomicBool,
) -> Result<CheckPage, String> {
    let write_error = |error| format!("cannot write temporary files: {error}");
    let directory = files::create_temporary_directory().map_err(write_error)?;
    let answer = copy(files, &directory)
        .map_err(write_error)
        .and_then(|()| run(executable, files, &directory, canceled));
    if answer.is_err() {
        // The system deletes temporary files at some time, so it is no problem if this fails.
        let _ = files::remove_directory(&directory);
    }
    answer
}

/// Runs the command in the directory with the texts.
fn run(
    executable: &Path,
    files: &[Arc<TextDocument>],
    directory: &Path,
    canceled: &AtomicBool,
) -> Result<CheckPage, String> {
    let page = directory.join("answer.html");
    let root = files.first().map(|file| relative_path(files, file)).unwrap_or_default();
    let mut command = Command::new(executable);
    command.args(["check", "--format=html", "--timeout", TIMEOUT_SECONDS, "-o", "answer.html"]);
    command.arg("--").arg(root).current_dir(directory).env("NO_COLOR", "1");
    let EndedProcess { status, was_killed, output, .. } =
        child::run(&mut command, &[], || canceled.load(Ordering::Relaxed))
            .map_err(|error| format!("cannot start `watershed check`: {error}"))?;

    match status.code() {
        _ if was_killed => Err("the check was canceled".to_string()),
        Some(EXIT_HOLDS | EXIT_FAILS | EXIT_INCONCLUSIVE) if page.is_file() => {
            Ok(CheckPage { verdict: output.lines().next().unwrap_or_default().to_string(), page })
        }
        Some(EXIT_BAD_INPUT) => Err("the program has errors, so it cannot be checked".to_string()),
        _ => Err(format!("`watershed check` ended without an answer ({status})")),
    }
}

/// Writes the files of a program to a directory.
fn copy(files: &[Arc<TextDocument>], directory: &Path) -> std::io::Result<()> {
    for file in files {
        let path = directory.join(relative_path(files, file));
        files::create_directory(files::directory_of(&path))?;
        files::replace(&path, |copy| copy.write_all(file.file().text.as_bytes()))?;
    }
    Ok(())
}

/// Returns the path of a file relative to the common ancestor of all files, or only its name if it
/// was never saved. Either way, its copy stays inside the temporary directory.
fn relative_path(files: &[Arc<TextDocument>], file: &TextDocument) -> PathBuf {
    let saved =
        files.iter().map(|file| Path::new(&file.file().name)).filter(|path| path.is_absolute());
    let path = Path::new(&file.file().name);
    let common = path
        .ancestors()
        .skip(1)
        .find(|directory| saved.clone().all(|other| other.starts_with(directory)));
    match common.and_then(|directory| path.strip_prefix(directory).ok()) {
        Some(relative) if path.is_absolute() => relative.to_path_buf(),
        _ => path.file_name().unwrap_or_default().to_string_lossy().replace(':', "-").into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_stay_in_their_directory() {
        let names = ["/a/main.ded", "/a/rules/x.ded", "/b/other.ded", "untitled:Untitled-1"];
        let document =
            |name: &&str| Arc::new(TextDocument::opened(name, String::new(), 1, String::new()));
        let files: Vec<Arc<TextDocument>> = names.iter().map(document).collect();
        let paths: Vec<PathBuf> = files.iter().map(|file| relative_path(&files, file)).collect();
        assert_eq!(
            paths,
            ["a/main.ded", "a/rules/x.ded", "b/other.ded", "untitled-Untitled-1"]
                .map(PathBuf::from)
        );
        assert_eq!(relative_path(&files[..2], &files[1]), Path::new("rules/x.ded"));
        assert_eq!(relative_path(&files[3..], &files[3]), Path::new("untitled-Untitled-1"));
    }
}
