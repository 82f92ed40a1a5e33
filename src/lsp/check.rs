//! Runs `watershed check` on the texts in the editor, in a process of its own.
//!
//! The texts are copied to a temporary directory, because they may not be saved yet. The answer is
//! a web page there.

use crate::document::Document;
use dedalus::files;
use std::io::{Read as _, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// How long a check may take, in seconds.
const TIMEOUT: &str = "60";

/// How often to look whether the check has ended or is canceled.
const PAUSE: Duration = Duration::from_millis(20);

/// The answer of a check.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The verdict in one line.
    pub verdict: String,
    /// The web page with the whole answer.
    pub page: PathBuf,
}

/// Checks a program, of which `files` has the first file first. `executable` is the `watershed`
/// command.
///
/// # Errors
/// Returns a message if there is no answer.
pub fn check(
    executable: &Path,
    files: &[Arc<Document>],
    canceled: &AtomicBool,
) -> Result<Answer, String> {
    let no_files = |error| format!("cannot write temporary files: {error}");
    let directory = files::create_temporary_directory().map_err(no_files)?;
    let answer = copy(files, &directory)
        .map_err(no_files)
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
    files: &[Arc<Document>],
    directory: &Path,
    canceled: &AtomicBool,
) -> Result<Answer, String> {
    let page = directory.join("answer.html");
    let first = files.first().map(|file| below(files, file)).unwrap_or_default();
    let mut child = Command::new(executable)
        .args(["check", "--format", "html", "--timeout", TIMEOUT, "-o", "answer.html", "--"])
        .arg(first)
        .current_dir(directory)
        .env("NO_COLOR", "1")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .map_err(|error| format!("cannot start `watershed check`: {error}"))?;
    let status = loop {
        match child.try_wait() {
            Ok(Some(status)) => break status,
            Ok(None) if !canceled.load(Ordering::Relaxed) => std::thread::sleep(PAUSE),
            _ => {
                // The process may have ended by itself in the meantime.
                let _ = child.kill();
                let _ = child.wait();
                return Err("the check was canceled".to_string());
            }
        }
    };
    let mut output = String::new();
    // The output is short enough for the buffer of a pipe, so the process does not wait until
    // someone reads it.
    child.stdout.take().map(|mut stdout| stdout.read_to_string(&mut output));
    match status.code() {
        Some(0 | 1 | 3) if page.is_file() => {
            Ok(Answer { verdict: output.lines().next().unwrap_or_default().to_string(), page })
        }
        Some(2) => Err("the program has errors, so it cannot be checked".to_string()),
        _ => Err(format!("`watershed check` ended without an answer ({status})")),
    }
}

/// Writes the files of a program to a directory.
fn copy(files: &[Arc<Document>], directory: &Path) -> std::io::Result<()> {
    for file in files {
        let path = directory.join(below(files, file));
        files::create_directory(files::directory_of(&path))?;
        files::replace(&path, |copy| copy.write_all(file.file().text.as_bytes()))?;
    }
    Ok(())
}

/// Returns the path of a file below the innermost directory that has all files. If a text was never
/// saved, its path is its last name. So the path never leads out of a directory.
fn below(files: &[Arc<Document>], file: &Document) -> PathBuf {
    let saved =
        files.iter().map(|file| Path::new(&file.file().name)).filter(|path| path.is_absolute());
    let path = Path::new(&file.file().name);
    let common = path
        .ancestors()
        .skip(1)
        .find(|directory| saved.clone().all(|other| other.starts_with(directory)));
    match common.and_then(|directory| path.strip_prefix(directory).ok()) {
        Some(below) if path.is_absolute() => below.to_path_buf(),
        _ => path.file_name().unwrap_or_default().to_string_lossy().replace(':', "-").into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copies_stay_in_their_directory() {
        let names = ["/a/main.ded", "/a/rules/x.ded", "/b/other.ded", "untitled:Untitled-1"];
        let document = |name: &&str| Arc::new(Document::new(name, String::new(), 1, String::new()));
        let files: Vec<Arc<Document>> = names.iter().map(document).collect();
        let paths: Vec<PathBuf> = files.iter().map(|file| below(&files, file)).collect();
        assert_eq!(
            paths,
            ["a/main.ded", "a/rules/x.ded", "b/other.ded", "untitled-Untitled-1"]
                .map(PathBuf::from)
        );
        assert_eq!(below(&files[..2], &files[1]), Path::new("rules/x.ded"));
        assert_eq!(below(&files[3..], &files[3]), Path::new("untitled-Untitled-1"));
    }
}
