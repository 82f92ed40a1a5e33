//! Measures, truncates, pads and wraps text. All widths are in terminal columns.

use itertools::Itertools;
use textwrap::core::Word;
use textwrap::wrap_algorithms::wrap_first_fit;
use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// Returns the number of columns that a text takes.
pub(crate) fn width_of(text: &str) -> usize {
    text.width()
}

/// Truncates text that is wider than `max_width`, and ends it with `…`.
pub fn shorten(text: &str, max_width: usize) -> String {
    if width_of(text) <= max_width {
        return text.to_string();
    }

    let mut shortened = String::new();
    let mut width = 0;
    for character in text.chars() {
        width += character.width().unwrap_or(0);
        // The ellipsis needs the last column.
        if width > max_width.saturating_sub(1) {
            break;
        }
        shortened.push(character);
    }
    shortened + "…"
}

/// Returns the text, filled with spaces to `width` columns.
pub(crate) fn pad(text: &str, width: usize) -> String {
    format!("{text}{}", " ".repeat(width.saturating_sub(width_of(text))))
}

/// Wraps text, and collapses each run of whitespace into one space. Blank text has no lines.
///
/// Words are never split, so one that is wider than `max_width` gets a line of its own.
pub fn wrap(text: &str, max_width: usize) -> Vec<String> {
    if text.trim().is_empty() {
        return Vec::new();
    }
    wrap_words(text.split_whitespace(), max_width)
}

/// Like [`wrap`], but preserves repeated spaces, and returns at least one line.
pub(crate) fn wrap_preserving_spaces(text: &str, max_width: usize) -> Vec<String> {
    wrap_words(text.split(' '), max_width)
}

fn wrap_words<'t>(words: impl Iterator<Item = &'t str>, max_width: usize) -> Vec<String> {
    // `textwrap` would add up the widths of single characters, and so disagree with `pad` about
    // sequences such as emoji.
    let words: Vec<Word<'_>> = words
        .map(|word| Word { word, whitespace: " ", penalty: "", width: width_of(word) })
        .collect();
    let lines = wrap_first_fit(&words, &[max_width as f64]);
    lines.iter().map(|line| line.iter().map(|fragment| fragment.word).join(" ")).collect()
}
