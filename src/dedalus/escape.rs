//! Escapes text from users for output: symbols, file names, addresses and messages. No other module
//! does this.
//!
//! A terminal obeys control characters, and bidirectional control characters can make text read
//! differently than it is. This module calls them *hidden* characters, together with all others
//! that are invisible or look like a space. Output contains them only as escape sequences.

use std::fmt::Write as _;

/// Returns whether a character is hidden: a control character, a bidirectional mark, an invisible
/// character, or any white space other than the plain space.
pub fn is_hidden(c: char) -> bool {
    let ignorable = matches!(c,
        '\u{ad}' | '\u{34f}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{17b4}' | '\u{17b5}' | '\u{180b}'..='\u{180f}'
        | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{2800}' | '\u{3164}'
        | '\u{fe00}'..='\u{fe0f}' | '\u{feff}' | '\u{ffa0}' | '\u{fff0}'..='\u{fffb}' | '\u{fffe}' | '\u{ffff}'
        | '\u{1bca0}'..='\u{1bca3}' | '\u{1d173}'..='\u{1d17a}' | '\u{e0000}'..='\u{e0fff}');
    c.is_control() || ignorable || (c.is_whitespace() && c != ' ')
}

/// Returns `text`, with every hidden character that is not in `kept` written by `escape`.
fn escaped(text: &str, kept: &[char], escape: impl Fn(&mut String, char)) -> String {
    // An answer can have megabytes, and most are plain ASCII.
    if text
        .as_bytes()
        .iter()
        .all(|&byte| matches!(byte, b' '..=b'~') || (byte == b'\n' && kept.contains(&'\n')))
    {
        return text.to_string();
    }
    let mut shown = String::with_capacity(text.len());
    for c in text.chars() {
        if is_hidden(c) && !kept.contains(&c) { escape(&mut shown, c) } else { shown.push(c) }
    }
    shown
}

fn as_rust(shown: &mut String, c: char) {
    let _ = match c {
        '\n' => write!(shown, "\\n"),
        '\t' => write!(shown, "\\t"),
        c => write!(shown, "{}", c.escape_unicode()),
    };
}

/// Escapes text for a single line of output. Line breaks become `\n`.
pub fn line(text: &str) -> String {
    escaped(text, &[], as_rust)
}

/// Escapes text of several lines. Line breaks stay. This is also the form for HTML and SVG.
pub fn lines(text: &str) -> String {
    escaped(text, &['\n'], as_rust)
}

/// Escapes a complete output for a terminal.
///
/// Line breaks and color sequences stay, because only Watershed writes them: user text has already
/// passed through [`line()`].
pub fn terminal(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find("\u{1b}[") {
        let parameters =
            rest[at + 2..].find(|c: char| !c.is_ascii_digit() && c != ';').unwrap_or(0);
        let end = at + 2 + parameters;
        shown.push_str(&lines(&rest[..at]));
        if rest[end..].starts_with('m') {
            shown.push_str(&rest[at..=end]);
            rest = &rest[end + 1..];
        } else {
            as_rust(&mut shown, '\u{1b}');
            rest = &rest[at + 1..];
        }
    }
    shown + &lines(rest)
}

/// Escapes hidden characters in JSON text. The value stays the same, because these characters occur
/// only inside strings.
pub fn json(text: &str) -> String {
    escaped(text, &['\n'], |shown, c| {
        for unit in c.encode_utf16(&mut [0; 2]) {
            let _ = write!(shown, "\\u{unit:04x}");
        }
    })
}

/// Returns the text as a quoted string of the DOT language.
pub fn dot(text: &str) -> String {
    format!("\"{}\"", lines(text).replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n"))
}

/// Returns a word that a shell reads as `text`. Hidden characters use the `$'…'` notation of Bash
/// and POSIX 2024.
pub fn shell(text: &str) -> String {
    let plain = |c: char| c.is_ascii_alphanumeric() || "_-./,:+@%=".contains(c);
    if !text.is_empty() && text.chars().all(plain) {
        return text.to_string();
    }
    if !text.contains(is_hidden) {
        return format!("'{}'", text.replace('\'', r"'\''"));
    }
    let quoted = text.replace('\\', r"\\").replace('\'', r"\'");
    let bytes = |shown: &mut String, c: char| {
        for byte in c.encode_utf8(&mut [0; 4]).bytes() {
            let _ = write!(shown, "\\{byte:03o}");
        }
    };
    format!("$'{}'", escaped(&quoted, &[], bytes))
}

/// Returns a file name as a percent-encoded URI reference. Absolute paths get the scheme `file`.
pub fn uri(file: &str) -> String {
    let mut text = String::from(if file.starts_with('/') { "file://" } else { "" });
    for byte in file.bytes() {
        match byte {
            b'A'..=b'Z' | b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.' | b'_' | b'~' | b'/' => {
                text.push(char::from(byte))
            }
            _ => {
                let _ = write!(text, "%{byte:02X}");
            }
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOSTILE: &str = "a\u{1b}[2Jb\nc\u{202e}d\u{9b}e\u{200b}f\u{e0041}";

    #[test]
    fn hidden_characters_are_written_as_escapes() {
        assert_eq!(line(HOSTILE), "a\\u{1b}[2Jb\\nc\\u{202e}d\\u{9b}e\\u{200b}f\\u{e0041}");
        assert_eq!(lines("p(\"ä\", 1)\nq\u{7}"), "p(\"ä\", 1)\nq\\u{7}");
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
    fn json_says_the_same() {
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
