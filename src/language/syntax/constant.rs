//! Values as a program writes them: integers, symbols, tuples, sets and maps.

use crate::escape::is_hidden;
use serde::{Deserialize, Serialize};
use std::fmt::{self, Display, Write as _};

/// The kind of a compound value, which determines the layout of its parts. The derived order is the
/// order of the language.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum CompoundShape {
    /// `(a, b)`: two or more values.
    Tuple,
    /// `{a, b}`: distinct values, sorted. The empty set is also the empty map.
    Set,
    /// `{a: 1, b: 2}`: alternating keys and values, sorted by key. There is at least one key, and
    /// no key occurs twice.
    Map,
}

/// A value that does not depend on the numbering of symbols, so that it can be compared across
/// programs. The derived order is the order of the language.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Constant {
    /// A 64-bit integer.
    Int(i64),
    /// A symbol.
    Symbol(String),
    /// A tuple, a set or a map, with its parts.
    Compound(CompoundShape, Vec<Constant>),
}

impl Constant {
    /// Returns the number, if this is an integer.
    pub fn integer(&self) -> Option<i64> {
        if let Constant::Int(integer) = self { Some(*integer) } else { None }
    }

    /// Returns the name, if this is a symbol.
    pub fn symbol(&self) -> Option<&str> {
        if let Constant::Symbol(symbol) = self { Some(symbol) } else { None }
    }

    /// Calls `visit` for each symbol in the value.
    pub fn each_symbol<'a>(&'a self, visit: &mut impl FnMut(&'a str)) {
        match self {
            Constant::Int(_) => {}
            Constant::Symbol(symbol) => visit(symbol),
            Constant::Compound(_, parts) => {
                for part in parts {
                    part.each_symbol(visit);
                }
            }
        }
    }
}

impl From<i64> for Constant {
    fn from(integer: i64) -> Self {
        Constant::Int(integer)
    }
}

impl From<String> for Constant {
    fn from(symbol: String) -> Self {
        Constant::Symbol(symbol)
    }
}

/// Formats the value in Dedalus syntax.
impl Display for Constant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Constant::Int(integer) => integer.fmt(f),
            Constant::Symbol(symbol) => f.write_str(&quote(symbol)),
            Constant::Compound(shape, parts) => {
                let (open, close) =
                    if *shape == CompoundShape::Tuple { ('(', ')') } else { ('{', '}') };
                f.write_char(open)?;
                for (index, part) in parts.iter().enumerate() {
                    let follows_key = *shape == CompoundShape::Map && index % 2 == 1;
                    if follows_key {
                        f.write_str(": ")?;
                    } else if index > 0 {
                        f.write_str(", ")?;
                    }
                    part.fmt(f)?;
                }
                f.write_char(close)
            }
        }
    }
}

/// The word for the node that evaluates a rule. The symbol of that name needs quotes.
pub const OWN_NODE: &str = "self";

/// Returns a symbol in Dedalus syntax: a plain lower-case identifier as it is, other symbols in
/// quotes with escapes.
pub fn quote(symbol: &str) -> String {
    let mut chars = symbol.chars();
    let is_identifier = chars.next().is_some_and(|c| c.is_ascii_lowercase())
        && chars.all(|c| c.is_ascii_alphanumeric() || c == '_');
    let is_keyword = matches!(symbol, "not" | "notin" | OWN_NODE);
    if is_identifier && !is_keyword { symbol.to_string() } else { in_quotes(symbol) }
}

/// Returns a text in quotes, with escapes.
pub(crate) fn in_quotes(value: &str) -> String {
    let mut text = String::from("\"");
    for c in value.chars() {
        match c {
            '"' => text.push_str("\\\""),
            '\\' => text.push_str("\\\\"),
            '\n' => text.push_str("\\n"),
            '\t' => text.push_str("\\t"),
            c if is_hidden(c) => text.push_str(&format!("\\u{{{:x}}}", c as u32)),
            c => text.push(c),
        }
    }
    text.push('"');
    text
}
