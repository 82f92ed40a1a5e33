//! Wraps the lists in a trace, such as the effects of a step, so that facts stay on one line if
//! possible.
//!
//! Lines break between items, and an item that is too long for any line breaks between its facts.
//! Only a fact that is still too long breaks at its spaces. A line that continues an item is
//! indented further than one that starts an item, which `textwrap` cannot express:
//!
//! ```text
//! sends vote(b, 1), vote(c, 1),
//!   vote(d, 1);
//! sets timeout(a)
//! ```

use crate::wrap::width_of;

/// The extra indentation of a line that continues an item.
const CONTINUATION_INDENT: usize = 2;

/// Wraps a single item like [`wrap_list`].
pub(super) fn wrap_item(prefix: &str, item: &str, width: usize) -> Vec<String> {
    wrap_list(prefix, &[item.to_string()], "", width)
}

/// Wraps a list to `width` columns. The first line starts with `prefix`, and the others are aligned
/// with its end. An empty list has no lines.
pub(super) fn wrap_list(
    prefix: &str,
    items: &[String],
    separator: &str,
    width: usize,
) -> Vec<String> {
    let indent = width_of(prefix);
    let item_width = width.saturating_sub(indent);

    let mut lines: Vec<String> = Vec::new();
    for (index, item) in items.iter().enumerate() {
        let mut item = item.clone();
        if index + 1 < items.len() {
            item.push_str(separator);
        }

        for (position, piece) in unbreakable_pieces(&item, item_width).into_iter().enumerate() {
            let piece_indent = if position == 0 { indent } else { indent + CONTINUATION_INDENT };
            match lines.last_mut() {
                None => lines.push(format!("{prefix}{piece}")),
                Some(line) if width_of(line) + 1 + width_of(piece) <= width => {
                    line.push(' ');
                    line.push_str(piece);
                }
                Some(_) => lines.push(" ".repeat(piece_indent) + piece),
            }
        }
    }
    lines
}

/// Splits an item at the spaces where a line may break.
fn unbreakable_pieces(item: &str, width: usize) -> Vec<&str> {
    if width_of(item) <= width {
        return vec![item];
    }

    let mut pieces = Vec::new();
    for phrase in split_into_phrases(item) {
        if CONTINUATION_INDENT + width_of(phrase) <= width {
            pieces.push(phrase);
        } else {
            pieces.extend(phrase.split(' '));
        }
    }
    pieces
}

/// Splits text at each space that follows `,`, `:` or `+` outside of all brackets.
fn split_into_phrases(text: &str) -> Vec<&str> {
    let mut phrases = Vec::new();
    let mut start = 0;
    let mut depth: i32 = 0;
    for (offset, character) in text.char_indices() {
        match character {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            ' ' if depth == 0 && text[..offset].ends_with([',', ':', '+']) => {
                phrases.push(&text[start..offset]);
                start = offset + 1;
            }
            _ => {}
        }
    }
    phrases.push(&text[start..]);
    phrases
}
