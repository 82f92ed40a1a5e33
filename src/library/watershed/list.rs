//! Parses lists and numbers, as options and expectations write them. For example,
//! `a, "b, c", r(#n, d)` has three items.

/// Splits `text` at the commas outside of quotes and parentheses. The items are trimmed, and empty
/// ones are left out.
pub fn items(text: &str) -> Vec<String> {
    let mut items = Vec::new();
    let mut start = 0;
    let mut depth = 0usize;
    let mut quoted = false;
    let mut escaped = false;
    for (offset, c) in text.char_indices() {
        if quoted {
            match c {
                _ if escaped => escaped = false,
                '\\' => escaped = true,
                '"' => quoted = false,
                _ => {}
            }
            continue;
        }
        match c {
            '"' => quoted = true,
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            ',' if depth == 0 => {
                items.push(text[start..offset].trim());
                start = offset + 1;
            }
            _ => {}
        }
    }
    items.push(text[start..].trim());

    items.into_iter().filter(|item| !item.is_empty()).map(str::to_string).collect()
}

/// Parses a whole number in decimal digits, such as `1000` or `1_000`. A number beyond 64 bits
/// becomes [`u64::MAX`].
pub fn number(text: &str) -> Option<u64> {
    let digits: String = text.trim().chars().filter(|&c| c != '_').collect();
    if digits.is_empty() || !digits.bytes().all(|b| b.is_ascii_digit()) {
        return None;
    }
    // No limit needs more than 64 bits.
    Some(digits.parse().unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::items;

    #[test]
    fn commas_in_quotes_and_brackets_divide_nothing() {
        assert_eq!(items(r#"a, "b, \", c", r(#n, d) ,"#), ["a", r#""b, \", c""#, "r(#n, d)"]);
        assert_eq!(items(" "), [] as [&str; 0]);
        assert_eq!(items(")),a"), ["))", "a"]);
        assert_eq!(items("\"open, "), ["\"open,"]);
    }
}
