//! Checks the examples in the explanations of syntax errors.

use super::parse;
use syntax::diagnostic::codes::{CodeEntry, NESTING_TOO_DEEP, TOO_MANY_MISTAKES, table};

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
    for &CodeEntry { code, explanation, .. } in table() {
        if !code.0.starts_with("E01") || skipped.contains(&code) {
            continue;
        }
        let wrong = example(explanation, "wrong: ");
        let right = example(explanation, "right: ");
        assert!(codes_of(wrong.clone()).contains(&code), "{code:?} {wrong}");
        assert_eq!(codes_of(right.clone()), [], "{code:?} {right}");
    }
}
