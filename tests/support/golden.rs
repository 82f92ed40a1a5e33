//! Compares output with a file of the repository, or updates that file if `WATERSHED_BLESS` is set.
//!
//! This serves the files in `tests/golden`, the README, the book, the schema and generated tables.

use crate::repository::root;
use snapbox::Data;
use snapbox::report::{Palette, write_diff};
use std::path::Path;

/// Returns whether tests should update their expected output instead of comparing it.
pub fn is_blessing() -> bool {
    std::env::var_os("WATERSHED_BLESS").is_some()
}

/// Compares the text that is `written` in a file with what was `printed` now, apart from time and
/// memory. If they differ while [blessing](is_blessing), `printed` replaces the file.
///
/// # Errors
/// Returns a diff, and says how to update the file.
pub fn compare(file: &Path, written: &str, printed: &str) -> Result<(), String> {
    let normalize = |text: &str| text.lines().map(|line| timeless(line) + "\n").collect::<String>();
    let expected = normalize(written);
    let actual = normalize(printed);
    if expected == actual {
        return Ok(());
    }
    if is_blessing() {
        std::fs::write(file, printed).expect("a writable file");
        return Ok(());
    }

    // The assertions of snapbox would read `[..]` and `...` as wildcards, so only its diff is used.
    let name = file.strip_prefix(root()).unwrap_or(file).display();
    let mut diff = String::new();
    write_diff(&mut diff, &Data::text(expected), &Data::text(actual), None, None, Palette::plain())
        .expect("writing to a string cannot fail");
    Err(format!(
        "the output differs from {name}\n{diff}\n\
         If the new output is right, run this test again with WATERSHED_BLESS=1 to update the file."
    ))
}

/// Like [`compare`], but reads the file and panics on a difference.
#[track_caller]
pub fn assert_file(file: &Path, printed: &str) {
    let written = std::fs::read_to_string(file).unwrap_or_default();
    if let Err(difference) = compare(file, &written, printed) {
        panic!("{difference}");
    }
}

/// Returns a line without the time and the memory, which differ in each run:
/// `0.01 s, 1.2 MiB peak memory`.
pub fn timeless(line: &str) -> String {
    let number = |c: char| c.is_ascii_digit() || c == '.';
    match line.strip_suffix(" peak memory").and_then(|line| line.split_once(" s, ")) {
        Some((before, _)) => format!("{}N s, N peak memory", before.trim_end_matches(number)),
        None => line.to_string(),
    }
}
