//! Finds files of the repository, and reads and writes files. Cargo runs the tests of a crate in
//! that crate's folder, so they cannot use paths that are relative to the root.

use std::path::{Path, PathBuf};

/// The top-level folders with programs that documents and golden files may use.
pub const PROGRAM_FOLDERS: [&str; 4] = ["benchmarks", "examples", "paper-artifacts", "tests"];

/// Returns the root of the repository.
pub fn root() -> &'static Path {
    let support = Path::new(env!("CARGO_MANIFEST_DIR"));
    support.ancestors().nth(2).expect("this crate is in tests/support")
}

/// Returns the text of a file that must exist.
pub fn read_text(path: impl AsRef<Path>) -> String {
    let path = path.as_ref();
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Creates or replaces a file.
pub fn write_file(path: impl AsRef<Path>, contents: impl AsRef<[u8]>) {
    let path = path.as_ref();
    std::fs::write(path, contents).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
}

/// Returns the files with this extension in a folder and its subfolders, sorted.
pub fn files_below(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![folder.to_path_buf()];
    while let Some(folder) = pending.pop() {
        let entries = std::fs::read_dir(&folder)
            .unwrap_or_else(|error| panic!("{}: {error}", folder.display()));
        for entry in entries {
            let path = entry.expect("a readable entry").path();
            if path.is_dir() {
                pending.push(path);
            } else if path.extension().is_some_and(|found| found == extension) {
                files.push(path);
            }
        }
    }
    files.sort();
    files
}

/// Returns all programs of the corpus in `tests/corpus`, sorted.
pub fn corpus_files() -> Vec<PathBuf> {
    let files = files_below(&root().join("tests/corpus"), "ded");
    assert!(files.len() >= 40, "the corpus has only {} programs", files.len());
    files
}
