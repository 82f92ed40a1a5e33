//! Resolves all programs of the corpus. Each one has no warning, or exactly the error that it
//! expects.

use dedalus::diagnostic::Diagnostic;
use dedalus::program::resolve::{Options, resolve};
use dedalus::syntax::load::{Input, load};
use std::path::{Path, PathBuf};
use verify::read::read;

fn programs(directory: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(directory).expect("a directory of the repository") {
        let path = entry.expect("a readable entry").path();
        if path.is_dir() {
            programs(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "ded") {
            found.push(path);
        }
    }
}

/// Returns all programs of the corpus, sorted.
pub fn files() -> Vec<PathBuf> {
    let mut files = Vec::new();
    programs(&Path::new(env!("CARGO_MANIFEST_DIR")).join("benchmarks/programs"), &mut files);
    files.sort();
    assert!(files.len() >= 40, "{} programs", files.len());
    files
}

#[test]
fn the_corpus_is_in_order() {
    for file in files() {
        if file.components().any(|part| part.as_os_str() == "unknown") {
            let read = read(&[Input::Path(file.clone())], &Options::default());
            let errors: Vec<&Diagnostic> =
                read.diagnostics.iter().filter(|finding| finding.is_error()).collect();
            assert!(read.open.is_some() && errors.len() == 1, "{}: {errors:#?}", file.display());
            continue;
        }
        let loaded =
            verify::read::with_facts(load(&[Input::Path(file.clone())]), &Default::default());
        let (_, mut found) = resolve(&loaded.sources, &loaded.trees, &Options::default());
        found.extend(loaded.diagnostics);
        let text = std::fs::read_to_string(&file).expect("a text");
        // A program may mention the code of a warning in a comment. Then the warning is allowed.
        found.retain(|finding| finding.is_error() || !text.contains(finding.code.0));
        let expected = usize::from(text.lines().any(|line| line.starts_with("// expect: error")));
        assert_eq!(found.len(), expected, "{}: {found:#?}", file.display());
        assert!(found.iter().all(Diagnostic::is_error), "{}: {found:#?}", file.display());
    }
}
