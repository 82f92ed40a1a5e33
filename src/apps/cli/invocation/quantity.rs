//! Parses numbers, sizes and times in options. The public functions are value parsers for clap.

use crate::invocation::memory::MIN_LIMIT;
use std::fmt;
use std::num::NonZeroUsize;
use std::time::Duration;
use watershed::codes;
use watershed::list::number;
use watershed::syntax::diagnostic::Diagnostic;

/// What an option takes instead of the value that it got.
#[derive(Debug)]
pub(crate) struct Expected {
    what: String,
    help: Option<String>,
}

impl Expected {
    pub(crate) fn new(what: impl Into<String>) -> Self {
        Expected { what: what.into(), help: None }
    }

    /// Returns the error for the invalid `value` of an option.
    pub(crate) fn diagnostic(&self, option: &str, value: &str) -> Diagnostic {
        let message = format!("{self} after `{option}`, found `{value}`");
        let mut diagnostic = Diagnostic::new(codes::MALFORMED_LIMIT, message);
        diagnostic.help.extend(self.help.clone());
        diagnostic
    }
}

impl fmt::Display for Expected {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "expected {}", self.what)
    }
}

impl std::error::Error for Expected {}

/// Parses a whole number. One that is too large for a limit becomes [`usize::MAX`].
pub(crate) fn count(text: &str) -> Result<usize, Expected> {
    let count = number(text).ok_or_else(|| Expected::new("a whole number"))?;
    Ok(usize::try_from(count).unwrap_or(usize::MAX))
}

/// Parses a [`count`] other than 0.
pub(crate) fn positive(text: &str) -> Result<NonZeroUsize, Expected> {
    NonZeroUsize::new(count(text)?).ok_or_else(|| Expected::new("at least 1"))
}

/// Parses a time, as [`seconds`] does.
pub(crate) fn time(text: &str) -> Result<Duration, Expected> {
    seconds(text).ok_or_else(|| Expected::new("a number of seconds, such as `90` or `0.5`"))
}

/// Parses a limit on memory in bytes, which must leave room for the process itself.
pub(crate) fn memory(text: &str) -> Result<usize, Expected> {
    let Some(limit) = bytes(text) else {
        return Err(Expected::new("a size, such as `3GiB`, `500M` or a number of bytes"));
    };
    if limit >= MIN_LIMIT {
        return Ok(limit);
    }

    let least = format!("{}MiB", MIN_LIMIT >> 20);
    let help = format!(
        "the process itself can need that much, so write `--max-memory {least}`, or keep a \
         search small with `--max-states`"
    );
    Err(Expected { what: format!("at least `{least}`"), help: Some(help) })
}

/// Parses a size in bytes, such as `500`, `3GiB`, `500M` or `1.5 GB`. The case of the unit does not
/// matter.
fn bytes(text: &str) -> Option<usize> {
    let text = text.trim();
    let end =
        text.find(|c: char| !c.is_ascii_digit() && c != '.' && c != '_').unwrap_or(text.len());
    let (amount, unit) = text.split_at(end);

    let factor: u64 = match unit.trim().to_ascii_lowercase().as_str() {
        "" | "b" => 1,
        "k" | "kb" => 1000,
        "m" | "mb" => 1000 * 1000,
        "g" | "gb" => 1000 * 1000 * 1000,
        "t" | "tb" => 1000 * 1000 * 1000 * 1000,
        "ki" | "kib" => 1 << 10,
        "mi" | "mib" => 1 << 20,
        "gi" | "gib" => 1 << 30,
        "ti" | "tib" => 1 << 40,
        _ => return None,
    };

    let total = match number(amount) {
        Some(whole) => whole.saturating_mul(factor),
        None if amount.bytes().any(|b| b.is_ascii_digit()) => {
            let amount: f64 = amount.replace('_', "").parse().ok()?;
            // `as` saturates, as it should for a limit.
            (amount * factor as f64) as u64
        }
        None => return None,
    };
    Some(usize::try_from(total).unwrap_or(usize::MAX))
}

/// Parses a time in seconds, such as `90`, `0.5` or `90s`, or in minutes or hours, such as `5m` or
/// `1h`.
fn seconds(text: &str) -> Option<Duration> {
    let text = text.trim();
    let (amount, seconds_per_unit) = if let Some(hours) = text.strip_suffix('h') {
        (hours, 3600.0)
    } else if let Some(minutes) = text.strip_suffix('m') {
        (minutes, 60.0)
    } else {
        (text.strip_suffix('s').unwrap_or(text), 1.0)
    };

    // The parser of `f64` would also accept signs, exponents, `inf` and `nan`.
    if !amount.bytes().all(|b| b.is_ascii_digit() || b == b'.') {
        return None;
    }
    let amount: f64 = amount.parse().ok()?;
    Some(Duration::try_from_secs_f64(amount * seconds_per_unit).unwrap_or(Duration::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_decimal_and_binary_units() {
        assert_eq!(bytes("500"), Some(500));
        assert_eq!(bytes("500M"), Some(500_000_000));
        assert_eq!(bytes("3GiB"), Some(3 << 30));
        assert_eq!(bytes("1.5 kib"), Some(1536));
        assert_eq!(bytes("99999999999999999999T"), Some(usize::MAX));
        for invalid in ["", "M", "3XB", "-1", "1.2.3", "three", ".", "1e3"] {
            assert_eq!(bytes(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn times_are_not_negative_and_never_overflow() {
        assert_eq!(seconds("0.5"), Some(Duration::from_millis(500)));
        assert_eq!(seconds(&"9".repeat(400)), Some(Duration::MAX));
        assert_eq!(
            ["2s", "1.5m", "1h"].map(seconds),
            [2, 90, 3600].map(|n| Some(Duration::from_secs(n)))
        );
        for invalid in ["-1", "nan", "inf", "", ".", "s", "1 day"] {
            assert_eq!(seconds(invalid), None, "{invalid}");
        }
    }

    #[test]
    fn numbers_are_decimal() {
        assert_eq!(number("1_000"), Some(1000));
        assert_eq!(number("18446744073709551616"), Some(u64::MAX));
        assert_eq!(
            (number("-1"), number("1e3"), number("x"), number("_")),
            (None, None, None, None)
        );
    }
}
