//! Turns the [places](super::condition) that the solver has chosen for unknowns back into values.
//!
//! A *place* is the integer by which the solver knows a value, and an integer is its own place. A
//! place between two symbols of the program needs a new name that sorts between them, such as `xa`
//! between `x` and `y`.

use crate::path_conditions::condition::{FIRST_SYMBOL_PLACE, ValueEncoding};
use dedalus::program::Program;
use dedalus::syntax::ast::TermKind;
use std::collections::{BTreeMap, BTreeSet};

/// The space between two neighboring symbols of the program. `None` is an open end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Gap<'p> {
    below: Option<&'p str>,
    above: Option<&'p str>,
}

/// Returns the value at each of `places`.
pub fn values_at(program: &Program, encoding: &ValueEncoding, places: &[i128]) -> Vec<TermKind> {
    let symbols = name_symbols(program, encoding, places);
    let value_at = |place: &i128| match i64::try_from(*place) {
        Ok(integer) => integer.into(),
        Err(_) => symbols[place].clone().into(),
    };
    places.iter().map(value_at).collect()
}

/// Returns a symbol for each of the places that is not an integer.
fn name_symbols(
    program: &Program,
    encoding: &ValueEncoding,
    places: &[i128],
) -> BTreeMap<i128, String> {
    let existing: BTreeMap<i128, &str> =
        encoding.symbols().map(|(id, place)| (place, program.symbols.name(id))).collect();

    let mut symbols = BTreeMap::new();
    let mut unnamed: BTreeMap<Gap<'_>, BTreeSet<i128>> = BTreeMap::new();
    for &place in places {
        if let Some(name) = existing.get(&place) {
            symbols.insert(place, name.to_string());
        } else if place >= FIRST_SYMBOL_PLACE {
            let below = existing.range(..place).next_back().map(|(_, name)| *name);
            let above = existing.range(place..).next().map(|(_, name)| *name);
            unnamed.entry(Gap { below, above }).or_default().insert(place);
        }
    }

    for (gap, places) in unnamed {
        let names = names_between(gap.below, gap.above, places.len(), &program.constant_names);
        symbols.extend(places.into_iter().zip(names));
    }
    symbols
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
