//! Values: integers, symbols, and the *compound* values, which are tuples, sets and maps. They have
//! one total order (semantics §1): integers, then symbols by their bytes, then compound values by
//! their shape and their parts.
//!
//! This file defines each kind of value, with its order and its encoding. All other code
//! either asks for an integer or a symbol, or passes values on.

pub use syntax::constant::{CompoundShape, Constant, OWN_NODE, quote};

use itertools::Itertools;
use rustc_hash::{FxBuildHasher, FxHasher};
use serde::{Deserialize, Serialize};
use std::cmp::Ordering;
use std::collections::HashSet;
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::{LazyLock, Mutex, PoisonError};

crate::define_id! {
    /// Identifies a symbol of a [`Symbols`] table: its index in byte order. So identifiers compare
    /// like the symbols.
    pub struct SymbolId;
}

/// A value of a program. The derived order is the order of the language.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Value {
    /// A 64-bit integer.
    Int(i64),
    /// A symbol.
    Symbol(SymbolId),
    /// A tuple, a set or a map.
    Compound(Compound),
}

impl Serialize for Value {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut words = Vec::new();
        self.encode(&mut words);
        words.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Value {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let words = Vec::<u64>::deserialize(deserializer)?;
        Value::decode(&mut words.into_iter())
            .ok_or_else(|| serde::de::Error::custom("expected a value"))
    }
}

/// A tuple, a set or a map.
///
/// Compound values are interned (hash-consed) in a global table, so they are `Copy`, and equality
/// compares pointers. The price is that they are never freed.
#[derive(Clone, Copy)]
pub struct Compound(&'static Content);

struct Content {
    shape: CompoundShape,
    parts: Box<[Value]>,
    /// The cached hash of `shape` and `parts`.
    hash: u64,
    /// 1, plus the number of parts, plus the sizes of the compound parts.
    size: u32,
    /// The depth of nesting, which is 1 if no part is compound.
    height: u32,
}

// Limits on a `Content`, which keep recursion over a value from exhausting time or the stack.
const MAX_SIZE: u32 = 1_000_000;
const MAX_HEIGHT: u32 = 100;

/// The error for a compound value that has too many parts, or is nested too deeply.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ValueTooLarge;

static INTERNED: LazyLock<Mutex<HashSet<&'static Content, FxBuildHasher>>> =
    LazyLock::new(Mutex::default);

impl Compound {
    /// Interns a value. Its parts must have the layout that [`CompoundShape`] describes.
    fn new(shape: CompoundShape, parts: Vec<Value>) -> Result<Compound, ValueTooLarge> {
        let mut size = parts.len() as u32 + 1;
        let mut height = 1;
        for Compound(nested) in parts.iter().filter_map(|part| part.compound()) {
            size = size.saturating_add(nested.size);
            height = height.max(nested.height + 1);
        }
        if size > MAX_SIZE || height > MAX_HEIGHT || parts.len() > MAX_SIZE as usize {
            return Err(ValueTooLarge);
        }

        let mut hasher = FxHasher::default();
        (shape, &parts).hash(&mut hasher);
        let content = Content { shape, parts: parts.into(), hash: hasher.finish(), size, height };

        let mut interned = INTERNED.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = interned.get(&content) {
            return Ok(Compound(known));
        }
        let content: &'static Content = Box::leak(Box::new(content));
        interned.insert(content);
        Ok(Compound(content))
    }

    /// Returns whether this is a tuple, a set or a map.
    pub fn shape(self) -> CompoundShape {
        self.0.shape
    }

    /// Returns the values that it consists of, in the layout that [`CompoundShape`] describes.
    pub fn parts(self) -> &'static [Value] {
        &self.0.parts
    }
}

impl PartialEq for Content {
    fn eq(&self, other: &Self) -> bool {
        self.shape == other.shape && self.parts == other.parts
    }
}

impl Eq for Content {}

impl Hash for Content {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u64(self.hash);
    }
}

impl PartialEq for Compound {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.0, other.0)
    }
}

impl Eq for Compound {}

impl Hash for Compound {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

impl Ord for Compound {
    fn cmp(&self, other: &Self) -> Ordering {
        if self == other {
            return Ordering::Equal;
        }
        (self.shape(), self.parts()).cmp(&(other.shape(), other.parts()))
    }
}

impl PartialOrd for Compound {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Debug for Compound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}{:?}", self.shape(), self.parts())
    }
}

// The first word of an encoded value.
const INTEGER_TAG: u64 = 0;
const SYMBOL_TAG: u64 = 1;
const TUPLE_TAG: u64 = 2;
const SET_TAG: u64 = 3;
const MAP_TAG: u64 = 4;

impl Value {
    /// Returns the number, if this is an integer.
    pub fn integer(self) -> Option<i64> {
        if let Value::Int(integer) = self { Some(integer) } else { None }
    }

    /// Returns the symbol, if this is one.
    pub fn symbol(self) -> Option<SymbolId> {
        if let Value::Symbol(symbol) = self { Some(symbol) } else { None }
    }

    /// Returns the tuple, set or map, if this is one.
    pub fn compound(self) -> Option<Compound> {
        if let Value::Compound(compound) = self { Some(compound) } else { None }
    }

    /// Returns a tuple.
    ///
    /// # Errors
    /// Fails if the value is too large.
    pub fn tuple(parts: Vec<Value>) -> Result<Value, ValueTooLarge> {
        Compound::new(CompoundShape::Tuple, parts).map(Value::Compound)
    }

    /// Returns a set. The elements may have any order, and may occur several times.
    ///
    /// # Errors
    /// Fails if the value is too large.
    pub fn set(mut elements: Vec<Value>) -> Result<Value, ValueTooLarge> {
        elements.sort_unstable();
        elements.dedup();
        Compound::new(CompoundShape::Set, elements).map(Value::Compound)
    }

    /// Returns the set of the integers from `low` to `high`, both included.
    ///
    /// # Errors
    /// Fails if the set is too large, before it allocates anything.
    pub fn range(low: i64, high: i64) -> Result<Value, ValueTooLarge> {
        if high.saturating_sub(low) >= i64::from(MAX_SIZE) {
            return Err(ValueTooLarge);
        }
        Value::set((low..=high).map(Value::Int).collect())
    }

    /// Returns the set of all sets of some of these distinct elements.
    ///
    /// # Errors
    /// Fails if the set is too large, before it builds any subset.
    pub fn subsets(elements: &[Value]) -> Result<Value, ValueTooLarge> {
        // Each element is in half of the subsets.
        let count = 2f64.powf(elements.len() as f64);
        if count * (1.0 + elements.len() as f64 / 2.0) > f64::from(MAX_SIZE) {
            return Err(ValueTooLarge);
        }
        Value::set(elements.iter().copied().powerset().map(Value::set).try_collect()?)
    }

    /// Returns a map. The entries must be sorted by key, and no key may occur twice.
    ///
    /// # Errors
    /// Fails if the value is too large.
    pub fn map(entries: impl IntoIterator<Item = (Value, Value)>) -> Result<Value, ValueTooLarge> {
        let parts: Vec<Value> = entries.into_iter().flat_map(|(key, value)| [key, value]).collect();
        let shape = if parts.is_empty() { CompoundShape::Set } else { CompoundShape::Map };
        Compound::new(shape, parts).map(Value::Compound)
    }

    /// Returns the fields of a tuple.
    pub fn fields(self) -> Option<&'static [Value]> {
        self.compound()
            .filter(|compound| compound.shape() == CompoundShape::Tuple)
            .map(Compound::parts)
    }

    /// Returns the elements of a set, sorted.
    pub fn elements(self) -> Option<&'static [Value]> {
        self.compound()
            .filter(|compound| compound.shape() == CompoundShape::Set)
            .map(Compound::parts)
    }

    /// Returns the entries of a map, sorted by key.
    pub fn entries(self) -> Option<impl ExactSizeIterator<Item = (Value, Value)> + Clone> {
        let compound = self.compound()?;
        // The empty map is stored as the empty set.
        let is_map = compound.shape() == CompoundShape::Map || compound.parts().is_empty();
        if !is_map {
            return None;
        }
        Some(compound.parts().as_chunks().0.iter().map(|&[key, value]| (key, value)))
    }

    /// Returns a number for hashes. It is the same in every process with the same symbols.
    pub fn hash_word(self) -> u64 {
        // These keep the other kinds of values from colliding with small integers.
        const SYMBOL_SALT: u64 = 1 << 40;
        const COMPOUND_SALT: u64 = 2 << 40;

        match self {
            Value::Int(integer) => integer as u64,
            Value::Symbol(symbol) => u64::from(symbol.0) ^ SYMBOL_SALT,
            Value::Compound(compound) => compound.0.hash ^ COMPOUND_SALT,
        }
    }

    /// Appends the value to `words`, for files and other processes. [`Value::decode`] reads it.
    ///
    /// The encoding is a tag and a payload. For a compound value, the payload is the number of
    /// parts, whose encodings follow.
    pub fn encode(self, words: &mut Vec<u64>) {
        match self {
            Value::Int(integer) => words.extend([INTEGER_TAG, integer as u64]),
            Value::Symbol(symbol) => words.extend([SYMBOL_TAG, u64::from(symbol.0)]),
            Value::Compound(compound) => {
                let tag = match compound.shape() {
                    CompoundShape::Tuple => TUPLE_TAG,
                    CompoundShape::Set => SET_TAG,
                    CompoundShape::Map => MAP_TAG,
                };
                words.extend([tag, compound.parts().len() as u64]);
                for part in compound.parts() {
                    part.encode(words);
                }
            }
        }
    }

    /// Reads a value that [`Value::encode`] wrote. Returns `None` if the words are malformed.
    pub fn decode(words: &mut impl Iterator<Item = u64>) -> Option<Value> {
        Self::decode_within(words, MAX_HEIGHT + 1)
    }

    /// `max_height` bounds the recursion, because the words may be corrupt.
    fn decode_within(words: &mut impl Iterator<Item = u64>, max_height: u32) -> Option<Value> {
        let tag = words.next()?;
        let payload = words.next()?;
        let shape = match tag {
            INTEGER_TAG => return Some(Value::Int(payload as i64)),
            SYMBOL_TAG => return Some(Value::Symbol(SymbolId(u32::try_from(payload).ok()?))),
            TUPLE_TAG => CompoundShape::Tuple,
            SET_TAG => CompoundShape::Set,
            MAP_TAG => CompoundShape::Map,
            _ => return None,
        };

        let max_part_height = max_height.checked_sub(1)?;
        let mut parts = Vec::new();
        for _ in 0..payload {
            parts.push(Self::decode_within(words, max_part_height)?);
        }
        Compound::new(shape, parts).ok().map(Value::Compound)
    }
}

/// The symbols of a program, sorted by their bytes. Rules cannot create symbols, so the table never
/// changes.
///
/// ```
/// use dedalus::value::{Symbols, Value};
///
/// let symbols = Symbols::new(["bob".to_string(), "ann".to_string()]);
/// let ann = Value::Symbol(symbols.get("ann").unwrap());
/// let set = Value::set(vec![ann, Value::Int(7), ann]).unwrap();
/// assert_eq!(symbols.show(set), "{7, ann}");
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Symbols {
    names: Vec<String>,
}

impl Symbols {
    /// Creates a table from names. Duplicates are merged.
    pub fn new(names: impl IntoIterator<Item = String>) -> Self {
        Symbols { names: names.into_iter().sorted_unstable().dedup().collect() }
    }

    /// Finds a symbol by name.
    pub fn get(&self, name: &str) -> Option<SymbolId> {
        let index = self.names.binary_search_by(|probe| probe.as_str().cmp(name)).ok()?;
        Some(SymbolId(index as u32))
    }

    /// Returns the name of a symbol, which must be from this table.
    pub fn name(&self, id: SymbolId) -> &str {
        &self.names[id]
    }

    /// Returns the number of symbols.
    pub fn len(&self) -> usize {
        self.names.len()
    }

    /// Returns whether the table is empty.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Returns a value in a form that does not depend on this table.
    pub fn constant(&self, value: Value) -> Constant {
        match value {
            Value::Int(integer) => Constant::Int(integer),
            Value::Symbol(id) => Constant::Symbol(self.name(id).to_string()),
            Value::Compound(compound) => Constant::Compound(
                compound.shape(),
                compound.parts().iter().map(|&part| self.constant(part)).collect(),
            ),
        }
    }

    /// Returns the value of a constant, or `None` if it contains a symbol that is not in this
    /// table.
    pub fn value(&self, constant: &Constant) -> Option<Value> {
        match constant {
            Constant::Int(integer) => Some(Value::Int(*integer)),
            Constant::Symbol(name) => self.get(name).map(Value::Symbol),
            Constant::Compound(shape, parts) => {
                let parts: Option<Vec<Value>> = parts.iter().map(|part| self.value(part)).collect();
                Compound::new(*shape, parts?).ok().map(Value::Compound)
            }
        }
    }

    /// Formats a value in Dedalus syntax.
    pub fn show(&self, value: Value) -> String {
        match value {
            Value::Int(integer) => integer.to_string(),
            Value::Symbol(id) => quote(self.name(id)),
            Value::Compound(_) => self.constant(value).to_string(),
        }
    }

    /// Like [`Symbols::show`], but never quotes a symbol. This suits formats with strings of their
    /// own.
    pub fn text(&self, value: Value) -> String {
        match value {
            Value::Symbol(id) => self.name(id).to_string(),
            _ => self.show(value),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn int(integer: i64) -> Value {
        Value::Int(integer)
    }

    #[test]
    fn compound_values_are_equal_if_their_parts_are() {
        let symbol = Value::Symbol(SymbolId(0));
        let set = Value::set(vec![int(2), symbol, int(1), int(2)]).expect("a small value");
        assert_eq!(set, Value::set(vec![symbol, int(1), int(2)]).expect("a small value"));
        assert_eq!(set.elements(), Some(&[int(1), int(2), symbol][..]));
        assert_eq!(Value::set(Vec::new()), Value::map([]));

        let pair = |a, b| Value::tuple(vec![int(a), int(b)]).expect("a small value");
        let map = Value::map([(int(1), int(2))]).expect("a small value");
        let sorted = [
            int(9),
            symbol,
            pair(1, 5),
            pair(2, 0),
            Value::set(Vec::new()).expect("a small value"),
            set,
            map,
        ];
        assert!(sorted.is_sorted());

        let mut words = Vec::new();
        for value in sorted {
            value.encode(&mut words);
        }
        let mut words = words.into_iter();
        for value in sorted {
            assert_eq!(Value::decode(&mut words), Some(value));
        }
        assert_eq!(words.next(), None);
    }

    #[test]
    fn values_have_a_maximum_size() {
        let mut value = int(1);
        let mut height = 0;
        while let Ok(pair) = Value::tuple(vec![value, value]) {
            value = pair;
            height += 1;
        }
        assert_eq!(height, 18, "the next pair has 3 * (2^19 - 1) values");
    }
}
