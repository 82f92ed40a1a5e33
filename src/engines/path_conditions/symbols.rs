//! Gives symbols their [places](super::domain), and turns places back into values.
//!
//! An unknown can be a symbol that the program does not mention, so there are gaps around the
//! symbols that it does mention. A gap has one place for each unknown, which is enough for any
//! order among them, or fewer if fewer symbols exist there. With one unknown and the symbols `x`
//! and `y`, the places are: a free one, `x`, a free one such as `xa`, `y`, and a free one.

use super::domain::FIRST_SYMBOL_PLACE;
use dedalus::program::Constant;
use dedalus::value::quote;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// The places of the symbols that a program mentions.
#[derive(Debug, Clone)]
pub(super) struct SymbolPlaces {
    /// The symbols with their places, in ascending order.
    mentioned: Vec<(String, i128)>,
    /// The last place plus 1.
    pub end: i128,
    /// The names of `const` declarations, which a new symbol must avoid.
    reserved: Vec<String>,
}

impl SymbolPlaces {
    pub(crate) fn new(
        symbols: &BTreeSet<&str>,
        unknown_count: usize,
        reserved: Vec<String>,
    ) -> Self {
        let mut mentioned = Vec::new();
        let mut next_place = FIRST_SYMBOL_PLACE;
        let mut previous = None;
        for &symbol in symbols {
            next_place += count_symbols_between(previous, symbol, unknown_count) as i128;
            mentioned.push((symbol.to_string(), next_place));
            next_place += 1;
            previous = Some(symbol);
        }
        SymbolPlaces { mentioned, end: next_place + unknown_count as i128, reserved }
    }

    /// Returns the place of an integer, or of a symbol that the program mentions.
    pub(crate) fn place(&self, value: &Constant) -> Option<i128> {
        if let Some(integer) = value.integer() {
            return Some(integer.into());
        }
        let name = value.symbol()?;
        let index = self.mentioned.binary_search_by_key(&name, |(symbol, _)| symbol).ok()?;
        Some(self.mentioned[index].1)
    }

    /// Returns the index of the symbol at a place, or else that of the symbol after its gap.
    fn find(&self, place: i128) -> Result<usize, usize> {
        self.mentioned.binary_search_by_key(&place, |&(_, place)| place)
    }

    fn name(&self, index: usize) -> Option<&str> {
        self.mentioned.get(index).map(|(symbol, _)| symbol.as_str())
    }

    /// Returns the text of the symbol at a place, if the program mentions it.
    pub(crate) fn show(&self, place: i128) -> Option<String> {
        self.name(self.find(place).ok()?).map(quote)
    }

    /// Returns the value at each place, with new symbols for the places in gaps.
    pub(crate) fn values_at(&self, places: &[i128]) -> Vec<Constant> {
        let of_symbols = places.iter().copied().filter(|&place| place >= FIRST_SYMBOL_PLACE);
        let of_symbols: Vec<i128> = of_symbols.sorted().dedup().collect();

        let mut symbols = BTreeMap::new();
        for group in of_symbols.chunk_by(|&a, &b| self.find(a) == self.find(b)) {
            let names = match self.find(group[0]) {
                Ok(index) => vec![self.mentioned[index].0.clone()],
                Err(next) => {
                    let below = next.checked_sub(1).and_then(|index| self.name(index));
                    names_between(below, self.name(next), group.len(), &self.reserved)
                }
            };
            symbols.extend(group.iter().zip(names));
        }

        let value_at = |place: &i128| match i64::try_from(*place) {
            Ok(integer) => Constant::Int(integer),
            Err(_) => Constant::Symbol(symbols[place].clone()),
        };
        places.iter().map(value_at).collect()
    }
}

/// Returns how many symbols lie strictly between two symbols, or below `upper` if there is no
/// `lower`. It stops counting at `max`.
///
/// The successor of `s` is `s` with a zero byte appended. So the number is finite only if `upper`
/// is `lower` followed by zero bytes.
fn count_symbols_between(lower: Option<&str>, upper: &str, max: usize) -> usize {
    let is_all_zeros = |text: &str| text.bytes().all(|byte| byte == 0);
    match lower {
        None if is_all_zeros(upper) => upper.len().min(max),
        Some(lower) if upper.strip_prefix(lower).is_some_and(is_all_zeros) => {
            (upper.len() - lower.len() - 1).min(max)
        }
        _ => max,
    }
}

/// Returns `count` symbols strictly between two others, in ascending order. It prefers readable
/// names that are not `taken`.
fn names_between(
    below: Option<&str>,
    above: Option<&str>,
    count: usize,
    taken: &[String],
) -> Vec<String> {
    let fits = |name: &String| {
        !taken.contains(name)
            && below.is_none_or(|below| name.as_str() > below)
            && above.is_none_or(|above| name.as_str() < above)
    };
    let stem = below.unwrap_or("a");
    for prefix in ["", stem, &format!("{stem}a")] {
        let candidates = ('a'..='z').map(|letter| format!("{prefix}{letter}"));
        let names: Vec<String> = candidates.filter(fits).take(count).collect();
        if names.len() == count {
            return names;
        }
    }

    // Fall back on the least symbols in the gap. Appending a zero byte gives the very next symbol.
    let least = match below {
        Some(below) => format!("{below}\0"),
        None => String::new(),
    };
    (0..count).map(|zeros| format!("{least}{}", "\0".repeat(zeros))).collect()
}

#[cfg(test)]
mod tests {
    use super::names_between;

    #[test]
    fn symbols_lie_between() {
        assert_eq!(names_between(None, None, 2, &[]), ["a", "b"]);
        assert_eq!(names_between(None, None, 2, &["a".to_string()]), ["b", "c"]);
        assert_eq!(names_between(Some("a"), Some("c"), 1, &[]), ["b"]);
        assert_eq!(names_between(Some("x"), Some("y"), 3, &[]), ["xa", "xb", "xc"]);
        assert_eq!(names_between(Some("x"), Some("xa"), 2, &[]), ["x\0", "x\0\0"]);
        assert_eq!(names_between(None, Some("\0\0"), 2, &[]), ["", "\0"]);
    }
}
