//! Resolves all programs of the corpus. Each one has no warning, or exactly the error that it
//! expects.

use dedalus::diagnostic::Diagnostic;
use support::load::Source;
use support::repository::corpus_files;

#[test]
fn the_corpus_is_in_order() {
    for file in corpus_files() {
        if file.components().any(|part| part.as_os_str() == "unknown") {
            let read = Source::file(&file).read();
            let errors: Vec<&Diagnostic> =
                read.diagnostics.iter().filter(|finding| finding.is_error()).collect();
            assert!(read.open.is_some() && errors.len() == 1, "{}: {errors:#?}", file.display());
            continue;
        }
        let mut found = Source::file(&file).resolve().diagnostics;
        let text = std::fs::read_to_string(&file).expect("a text");
        // A program may mention the code of a warning in a comment. Then the warning is allowed.
        found.retain(|finding| finding.is_error() || !text.contains(finding.code.0));
        let expected = usize::from(text.lines().any(|line| line.starts_with("// expect: error")));
        assert_eq!(found.len(), expected, "{}: {found:#?}", file.display());
        assert!(found.iter().all(Diagnostic::is_error), "{}: {found:#?}", file.display());
    }
}
