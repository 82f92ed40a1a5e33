//! Checks the table of codes, and its examples for syntax errors.

use super::parse;
use std::collections::BTreeSet;
use syntax::diagnostic::codes::{CodeEntry, NESTING_TOO_DEEP, TABLE, TOO_MANY_MISTAKES, lookup};

#[test]
fn codes_are_unique_found_and_explained() {
    let mut names = BTreeSet::new();
    for &CodeEntry { code, retired, title, explanation } in TABLE {
        // A warning may remain for the cases that its successor has not taken over.
        let gone = retired.iter().filter(|name| TABLE.iter().all(|it| it.code.0 != **name));
        for name in gone.chain([&code.0]) {
            assert!(names.insert(*name), "{name} has two entries");
            assert_eq!(lookup(&name.to_lowercase()), Some(code));
        }
        assert_eq!(code.explanation(), Some((title, explanation)));
        assert!(!title.ends_with('.') && explanation == explanation.trim_end(), "{code:?}");
    }
    assert_eq!(lookup("E9999"), None);
}

#[test]
fn the_examples_of_syntax_codes_are_wrong_and_right_as_they_say() {
    let example = |text: &str, mark: &str| {
        text.lines()
            .find_map(|line| line.strip_prefix(mark))
            .map(str::to_string)
            .expect("an example")
    };
    let codes_of = |text: String| parse(&text).2.into_iter().map(|d| d.code).collect::<Vec<_>>();
    // The examples of these two codes are abbreviated, or are not program texts.
    let skipped = [NESTING_TOO_DEEP, TOO_MANY_MISTAKES];
    for &CodeEntry { code, explanation, .. } in TABLE {
        if !code.0.starts_with("E01") || skipped.contains(&code) {
            continue;
        }
        let wrong = example(explanation, "wrong: ");
        let right = example(explanation, "right: ");
        assert!(codes_of(wrong.clone()).contains(&code), "{code:?} {wrong}");
        assert_eq!(codes_of(right.clone()), [], "{code:?} {right}");
    }
}
