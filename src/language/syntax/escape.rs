//! Escapes text from users for output: symbols, file names, addresses and messages. No other module
//! does this.
//!
//! A terminal obeys control characters, and bidirectional control characters can make text read
//! differently than it is. This module calls them *hidden* characters, together with all others
//! that are invisible or look like a space. Output contains them only as escape sequences.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::fmt::Write as _;

/// Returns whether a character is hidden: a control character, a bidirectional mark, an invisible
/// character, or any white space other than the plain space.
pub fn is_hidden(c: char) -> bool {
    let is_invisible = matches!(c,
        // Bidirectional controls, zero-width characters, and separators.
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}' | '\u{feff}'
        // Blank characters of Hangul, Khmer and Braille.
        | '\u{115f}' | '\u{1160}' | '\u{3164}' | '\u{ffa0}' | '\u{17b4}' | '\u{17b5}' | '\u{2800}'
        // Variation selectors and tags.
        | '\u{180b}'..='\u{180f}' | '\u{fe00}'..='\u{fe0f}' | '\u{e0000}'..='\u{e0fff}'
        // Other format controls, and noncharacters.
        | '\u{fff0}'..='\u{fffb}' | '\u{fffe}' | '\u{ffff}' | '\u{1bca0}'..='\u{1bca3}'
        | '\u{1d173}'..='\u{1d17a}');
    c.is_control() || is_invisible || (c.is_whitespace() && c != ' ')
}

/// Copies `text`, but lets `push_escape` write each hidden character that is not in `kept`.
fn escape_hidden(text: &str, kept: &[char], push_escape: impl Fn(&mut String, char)) -> String {
    // A fast path, because an answer can have megabytes, and most are plain ASCII.
    let keeps_line_breaks = kept.contains(&'\n');
    let is_plain = |&byte: &u8| matches!(byte, b' '..=b'~') || (byte == b'\n' && keeps_line_breaks);
    if text.as_bytes().iter().all(is_plain) {
        return text.to_string();
    }

    let mut output = String::with_capacity(text.len());
    for c in text.chars() {
        if is_hidden(c) && !kept.contains(&c) {
            push_escape(&mut output, c);
        } else {
            output.push(c);
        }
    }
    output
}

fn push_rust_escape(output: &mut String, c: char) {
    let _ = match c {
        '\n' => write!(output, "\\n"),
        '\t' => write!(output, "\\t"),
        c => write!(output, "{}", c.escape_unicode()),
    };
}

/// Escapes text for a single line of output. Line breaks become `\n`.
pub fn line(text: &str) -> String {
    let keep_none = &[];
    escape_hidden(text, keep_none, push_rust_escape)
}

/// Escapes text of several lines. Line breaks stay. This is also the form for HTML and SVG.
pub fn lines(text: &str) -> String {
    escape_hidden(text, &['\n'], push_rust_escape)
}

/// Escapes a complete output for a terminal.
///
/// Line breaks and color sequences stay, because only Watershed writes them: user text has already
/// passed through [`line()`].
pub fn terminal(text: &str) -> String {
    let mut output = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(ESCAPE) {
        output.push_str(&lines(&rest[..start]));
        rest = &rest[start..];

        if let Some(color) = leading_color_sequence(rest) {
            output.push_str(color);
            rest = &rest[color.len()..];
        } else {
            push_rust_escape(&mut output, ESCAPE);
            rest = &rest[ESCAPE.len_utf8()..];
        }
    }
    output + &lines(rest)
}

/// The character `ESC`, which starts a command to the terminal.
const ESCAPE: char = '\u{1b}';

/// Returns the ANSI color sequence with which `text` starts, such as `ESC[1;31m`.
fn leading_color_sequence(text: &str) -> Option<&str> {
    let rest = text
        .strip_prefix(ESCAPE)?
        .strip_prefix('[')?
        .trim_start_matches(|c: char| c.is_ascii_digit() || c == ';')
        .strip_prefix('m')?;
    Some(&text[..text.len() - rest.len()])
}

/// Escapes hidden characters in JSON text. The value stays the same, because these characters occur
/// only inside strings.
pub fn json(text: &str) -> String {
    escape_hidden(text, &['\n'], |output, c| {
        for unit in c.encode_utf16(&mut [0; 2]) {
            let _ = write!(output, "\\u{unit:04x}");
        }
    })
}

/// Returns the text as a quoted string of the DOT language.
pub fn dot(text: &str) -> String {
    // Graphviz decodes entities such as `&lt;` in labels.
    let text = lines(text).replace('&', "&amp;");
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// Returns a word that a shell reads as `text`. Hidden characters use the `$'…'` notation of Bash
/// and POSIX 2024.
pub fn shell(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "_-./,:+@%=".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_string();
    }
    if !text.contains(is_hidden) {
        return format!("'{}'", text.replace('\'', r"'\''"));
    }

    let quoted = text.replace('\\', r"\\").replace('\'', r"\'");
    let push_octal_bytes = |output: &mut String, c: char| {
        for byte in c.encode_utf8(&mut [0; 4]).bytes() {
            let _ = write!(output, "\\{byte:03o}");
        }
    };
    let keep_none = &[];
    format!("$'{}'", escape_hidden(&quoted, keep_none, push_octal_bytes))
}

/// Returns a file name as a percent-encoded URI reference. Absolute paths get the scheme `file`.
pub fn uri(file: &str) -> String {
    /// Everything but `/` and the unreserved characters of RFC 3986.
    const ENCODED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'.').remove(b'_').remove(b'~');

    let scheme = if file.starts_with('/') { "file://" } else { "" };
    format!("{scheme}{}", utf8_percent_encode(file, ENCODED))
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "a\u{1b}[2Jb\nc\u{202e}d\u{9b}e\u{200b}f\u{e0041}";

    #[test]
    fn hidden_characters_are_written_as_escapes() {
        assert_eq!(line(HOSTILE), "a\\u{1b}[2Jb\\nc\\u{202e}d\\u{9b}e\\u{200b}f\\u{e0041}");
        assert_eq!(lines("p(\"ä\", 1)\nq\u{7}"), "p(\"ä\", 1)\nq\\u{7}");
        assert_eq!(dot("&lt;"), "\"&amp;lt;\"");
        assert_eq!(line(&line(HOSTILE)), line(HOSTILE));
        assert_eq!(dot("a\"\\\n\u{202e}"), "\"a\\\"\\\\\\n\\\\u{202e}\"");
    }

    #[test]
    fn a_terminal_gets_line_breaks_and_colors_only() {
        assert_eq!(
            terminal("\u{1b}[1;31mred\u{1b}[0m\n\u{1b}[2J\u{1b}]0;title\u{7}"),
            "\u{1b}[1;31mred\u{1b}[0m\n\\u{1b}[2J\\u{1b}]0;title\\u{7}"
        );
        assert_eq!(terminal("\u{1b}["), "\\u{1b}[");
    }

    #[test]
    fn json_escapes_use_utf16() {
        assert_eq!(
            json("{\"a\": \"\u{202e}\u{e0041}ä\"}\n"),
            "{\"a\": \"\\u202e\\udb40\\udc41ä\"}\n"
        );
    }

    #[test]
    fn shell_words_are_quoted_where_they_must_be() {
        assert_eq!(shell("a/b-1.ded"), "a/b-1.ded");
        assert_eq!(shell("n1 ; s{m(#s)}"), "'n1 ; s{m(#s)}'");
        assert_eq!(shell("it's"), r"'it'\''s'");
        assert_eq!(shell(""), "''");
        assert_eq!(shell("it's\u{1b}\u{202e}"), r"$'it\'s\033\342\200\256'");
    }

    #[test]
    fn file_names_become_uris() {
        assert_eq!(uri("a/b c.ded"), "a/b%20c.ded");
        assert_eq!(uri("/tmp/é\n.ded"), "file:///tmp/%C3%A9%0A.ded");
        assert_eq!(uri("<stdin>"), "%3Cstdin%3E");
    }
}
