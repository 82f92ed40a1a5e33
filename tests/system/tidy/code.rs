//! Separates the code of a source file from its comments, its strings and its tests.

/// Returns the text without its comments, its test module, and the contents of strings and
/// characters.
pub(super) fn code_of(text: &str) -> String {
    let mut code = String::new();
    let mut rest = without_tests(text);
    while let Some(first) = rest.chars().next() {
        let skipped = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if rest.starts_with("/*") {
            rest.find("*/").map_or(rest.len(), |end| end + 2)
        } else if let Some(hashes) =
            raw_string(rest).filter(|_| !code.ends_with(|c: char| c.is_alphanumeric()))
        {
            let close = format!("\"{}", "#".repeat(hashes));
            let open = hashes + 2;
            rest[open..].find(&close).map_or(rest.len(), |end| open + end + close.len())
        } else if first == '"' {
            quoted(rest, '"')
        } else if first == '\'' && (rest.starts_with("'\\") || rest.chars().nth(2) == Some('\'')) {
            quoted(rest, '\'')
        } else {
            0
        };
        if skipped > 0 {
            code.push(' ');
            rest = &rest[skipped..];
        } else {
            code.push(first);
            rest = &rest[first.len_utf8()..];
        }
    }
    code
}

/// Returns the number of `#` if a raw string starts here.
fn raw_string(rest: &str) -> Option<usize> {
    let after = rest.strip_prefix('r')?;
    let hashes = after.len() - after.trim_start_matches('#').len();
    after[hashes..].starts_with('"').then_some(hashes)
}

/// Returns the length of the string or character that starts here.
fn quoted(rest: &str, quote: char) -> usize {
    let mut escaped = false;
    for (at, c) in rest.char_indices().skip(1) {
        if !escaped && c == quote {
            return at + 1;
        }
        escaped = !escaped && c == '\\';
    }
    rest.len()
}

/// Returns the text before its `#[cfg(test)]` module, which by convention is the last item of a
/// file.
pub(super) fn without_tests(text: &str) -> &str {
    const START: &str = "\n#[cfg(test)]\nmod ";
    for (at, _) in text.match_indices(START) {
        // A declaration such as `mod tests;` can also stand at the top of a file.
        let name = text[at + START.len()..].lines().next().unwrap_or_default();
        if !name.ends_with(';') {
            return &text[..at + 1];
        }
    }
    text
}
