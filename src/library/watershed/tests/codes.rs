//! Checks the table of codes, to which several crates contribute.

use std::collections::BTreeSet;
use watershed::codes::{CodeEntry, lookup, register_all, table};

#[test]
fn codes_are_unique_found_and_explained() {
    register_all();
    let mut names = BTreeSet::new();
    for &CodeEntry { code, retired, title, explanation, .. } in table() {
        // A warning may remain for the cases that its successor has not taken over.
        let gone = retired.iter().filter(|name| table().all(|it| it.code.0 != **name));
        for name in gone.chain([&code.0]) {
            assert!(names.insert(*name), "{name} has two entries");
            assert_eq!(lookup(&name.to_lowercase()), Some(code));
        }
        assert_eq!(code.explanation(), Some((title, explanation)));
        assert!(!title.ends_with('.') && explanation == explanation.trim_end(), "{code:?}");
    }
    assert_eq!(lookup("E9999"), None);
}
