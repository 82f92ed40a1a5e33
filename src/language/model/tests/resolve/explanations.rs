//! Checks the examples in the table of codes. Each wrong example causes the diagnostic, and each
//! right one does not.

use super::reading::findings_with;
use dedalus::diagnostic::codes::{Code, CodeEntry, table};
use model::ResolveOptions;
use support::load::Source;
use support::seeds::is_full;

/// The code whose wrong example `make test` leaves out, because the resolver computes thousands of
/// addresses before it gives up, which takes half a minute.
const SLOW: &str = "E0508";

/// Returns the program after a heading such as `wrong:`, up to the next heading.
fn example(text: &str, headings: [&str; 2]) -> Option<String> {
    let start = headings
        .iter()
        .find_map(|heading| Some(text.find(&format!("\n{heading}"))? + heading.len() + 1))?;
    let rest = &text[start..];
    let end =
        ["\nwrong:", "\nright:", "\nunsure:", "\nsure:"].iter().filter_map(|h| rest.find(h)).min();
    Some(rest[..end.unwrap_or(rest.len())].to_string())
}

#[test]
fn examples_show_what_they_say() {
    assert!(table().any(|entry| entry.code.0 == SLOW), "there is no code {SLOW}");
    let mut tried = 0;
    for &CodeEntry { code: Code(code), explanation: text, .. } in table() {
        // The examples of some codes are command lines. Other tests cover these codes:
        // `mistakes::networks` and those of the command line.
        let of_commands = ["E0506", "E0507", "E0509", "W0506", "W0508", "W0509"];
        if !["02", "03", "04", "05", "18"].contains(&&code[1..3]) || of_commands.contains(&code) {
            continue;
        }
        let wrong = example(text, ["wrong:", "unsure:"])
            .unwrap_or_else(|| panic!("{code} has no wrong example"));
        let right = example(text, ["right:", "sure:"])
            .unwrap_or_else(|| panic!("{code} has no right example"));
        let options = ResolveOptions {
            synchronous: ["W0303", "W0504"].contains(&code),
            ..ResolveOptions::default()
        };
        let found = |program: &str| {
            let source = Source::text(program).with_options(&options).strict();
            Vec::from_iter(source.resolve().diagnostics.iter().map(|found| found.code.0))
        };
        if is_full() || code != SLOW {
            assert!(found(&wrong).contains(&code), "{code}, wrong:{wrong}\n{:?}", found(&wrong));
        }
        assert!(!found(&right).contains(&code), "{code}, right:{right}");
        // Many examples are fragments, which may have other slips.
        let errors =
            findings_with(&right, &options).into_iter().any(|(found, _)| found.starts_with('E'));
        assert!(!errors, "{code}, right:{right}\n{:?}", findings_with(&right, &options));
        tried += 1;
    }
    assert!(tried >= 35, "{tried} codes");
}
