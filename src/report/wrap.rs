//! Text that fits: widths as a terminal counts them, shortening, and wrapping.

use unicode_width::{UnicodeWidthChar, UnicodeWidthStr};

/// The maximum number of lines of a list of facts in a picture.
const MAX_LINES: usize = 4;

/// Returns the number of columns that a text takes.
pub fn width_of(text: &str) -> usize {
    text.width()
}

/// Returns the text, cut so that it takes at most `room` columns.
pub fn shorten(text: &str, room: usize) -> String {
    if width_of(text) <= room {
        return text.to_string();
    }
    let mut left = room.saturating_sub(1);
    let fits = |c: &char| {
        let width = c.width().unwrap_or(0);
        let fits = width <= left;
        left = left.saturating_sub(if fits { width } else { left });
        fits
    };
    format!("{}…", text.chars().take_while(fits).collect::<String>())
}

/// Returns the text, filled with spaces to `width` columns.
pub fn pad(text: &str, width: usize) -> String {
    format!("{text}{}", " ".repeat(width.saturating_sub(width_of(text))))
}

/// Returns the lines of a list of items after `lead`. Further lines are indented. If the list is too long, the last
/// line has the number of items that are left out.
pub fn paragraph(lead: &str, items: &[String], room: usize) -> Vec<String> {
    let indent = width_of(lead).min(room / 2).min(6);
    let mut lines = Vec::new();
    let mut line = lead.to_string();
    let mut is_empty = true;
    for (at, item) in items.iter().enumerate() {
        let comma = if at + 1 < items.len() { "," } else { "" };
        let space = if is_empty { "" } else { " " };
        let item = format!("{}{comma}", shorten(item, room.saturating_sub(indent + 1)));
        if width_of(&line) + width_of(space) + width_of(&item) > room {
            if lines.len() + 1 == MAX_LINES {
                lines.push(line);
                lines.push(format!("{}… {} more", " ".repeat(indent), items.len() - at));
                return lines;
            }
            lines.push(std::mem::replace(&mut line, " ".repeat(indent)));
        } else {
            line.push_str(space);
        }
        line.push_str(&item);
        is_empty = false;
    }
    lines.push(line);
    lines
}

/// Returns lines of whole words. A word that is longer than a line has a line of its own.
pub fn wrap(text: &str, room: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if width_of(line) + 1 + width_of(word) <= room => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }
    lines
}
