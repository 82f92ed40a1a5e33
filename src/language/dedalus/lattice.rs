//! Lattices: types of columns that merge (lattices §2).
//!
//! A lattice is a set of values with a *join*, which merges two values. The join is associative,
//! commutative and idempotent. It defines an order: a ⊑ b means that a joined with b is b. The
//! least value ⊥ means "nothing yet". It is never stored: a relation has no fact for it.
//! Programs write ⊥ as `{}`, and in this module, an `Option<Value>` is `None` for ⊥.
//!
//! The built-in types follow Bloom^L: Conway et al., *Logic and Lattices for Distributed
//! Programming*, SoCC 2012, <https://doi.org/10.1145/2391229.2391230>.

mod finite;

use crate::function::{Callable, Declared, RuntimeError, record_samples};
use crate::value::Value;
pub use finite::{FiniteLattice, NotALattice};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};

/// A part of a value is no larger than the whole, so it cannot exceed the size limit.
const PART_TOO_LARGE: &str = "internal error: a part of a value is too large";

/// The type of a column that merges.
///
/// ```
/// use dedalus::lattice::Lattice;
/// use dedalus::value::Value::{self, Int};
///
/// // A vector clock for the nodes 1 and 2 has the type `map<max>`.
/// let lattice = Lattice::Map(Box::new(Lattice::Max));
/// let clock = |first, second| Value::map([(Int(1), Int(first)), (Int(2), Int(second))]).unwrap();
///
/// assert_eq!(lattice.join(clock(5, 3), clock(4, 7)), Ok(clock(5, 7)));
/// assert!(!lattice.is_below(clock(5, 3), clock(4, 7)));
/// ```
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Lattice {
    /// The greater value wins, in the order of all values.
    Max,
    /// The smaller value wins.
    Min,
    /// A flag, where ⊥ stands for false. The field is its only value, the program's symbol `true`.
    Bool(Value),
    /// Finite sets, merged by union.
    Set,
    /// Finite maps. The values of a key are merged with another lattice.
    Map(Box<Lattice>),
    /// Maps from versions to values, as in a multi-value register: a version *dominates* and
    /// replaces all smaller ones. The pair has the lattice of the versions, and that of the values.
    Dom(Box<(Lattice, Lattice)>),
    /// A finite set of values with a declared order.
    Finite(Declared<FiniteLattice>),
    /// Tuples whose fields merge. `{}` stands for a field that is ⊥.
    Record(Vec<Lattice>),
    /// Tuples with a declared join.
    UserDefined(Declared<UserLattice>),
}

/// A type that a program declares by its join.
#[derive(Debug)]
pub struct UserLattice {
    /// The type of each field, where declared.
    pub fields: Vec<Option<Lattice>>,
    /// The join.
    pub join: Arc<dyn Callable>,
    /// Set if the laws of the join are proved for all values.
    pub proved: OnceLock<()>,
    /// Without a proof, a sample of the values joined so far, on which [`Program::broken_law`]
    /// tests the laws.
    ///
    /// [`Program::broken_law`]: crate::program::Program::broken_law
    pub samples: Mutex<BTreeSet<Value>>,
}

impl UserLattice {
    /// Checks that a value is a tuple whose fields have the declared types.
    fn check_fields(&self, value: Value) -> Result<(), RuntimeError> {
        let fields = tuple_fields(value, self.fields.len())?;
        for (lattice, &field) in self.fields.iter().zip(fields) {
            if let Some(lattice) = lattice {
                lattice.normalize(field)?;
            }
        }
        Ok(())
    }

    fn join(&self, a: Value, b: Value) -> Result<Value, RuntimeError> {
        if self.proved.get().is_none() {
            record_samples(&self.samples, [a, b]);
        }
        self.join.call(&[a, b])
    }
}

impl Lattice {
    /// The names of the types in programs.
    pub const NAMES: [&'static str; 6] = ["max", "min", "bool", "set", "map", "dom"];

    /// Checks the type of a value, and returns its normal form, or `None` if it is ⊥. `{}` is ⊥ in
    /// every type.
    ///
    /// # Errors
    /// Fails if the value does not belong to this type.
    pub fn normalize(&self, value: Value) -> Result<Option<Value>, RuntimeError> {
        if value.elements() == Some(&[]) {
            return Ok(None);
        }
        match self {
            Lattice::Max | Lattice::Min => Ok(Some(value)),
            Lattice::Bool(true_symbol) if *true_symbol == value => Ok(Some(value)),
            Lattice::Finite(order) if order.definition.contains(value) => Ok(Some(value)),
            Lattice::Set if value.elements().is_some() => Ok(Some(value)),
            Lattice::Bool(_) | Lattice::Finite(_) | Lattice::Set => Err(RuntimeError::OtherType),
            Lattice::Record(types) => normalize_record(types, value),
            Lattice::UserDefined(declared) => {
                declared.definition.check_fields(value)?;
                Ok(Some(value))
            }
            Lattice::Map(values) => normalize_map(values, value),
            Lattice::Dom(types) => {
                let (versions, values) = &**types;
                normalize_dom(versions, values, value)
            }
        }
    }

    /// Returns what a value of this type looks like, for messages about other values.
    pub fn expected(&self) -> &'static str {
        match self {
            Lattice::Max | Lattice::Min => {
                "expected a number, a symbol or a tuple that merges in the same way"
            }
            Lattice::Bool(_) => "expected `true`, the only value of a `bool`",
            Lattice::Set => "expected a set, such as `{X}`",
            Lattice::Map(_) => "expected a map whose values have the right type, such as `{K: V}`",
            Lattice::Dom(_) => "expected a map from a version to a value, such as `{{a: 1}: {V}}`",
            Lattice::Finite(_) => "expected one of the values that the type orders",
            Lattice::Record(_) | Lattice::UserDefined(_) => {
                "expected a tuple with the fields of the type, such as `(T, V)`"
            }
        }
    }

    /// Merges two values, which must be in the normal form of [`Lattice::normalize`].
    ///
    /// # Errors
    /// Fails if the result is too large, or if a declared join fails.
    pub fn join(&self, a: Value, b: Value) -> Result<Value, RuntimeError> {
        match self {
            Lattice::Max => Ok(a.max(b)),
            Lattice::Min => Ok(a.min(b)),
            Lattice::Bool(true_symbol) => Ok(*true_symbol),
            _ if a == b => Ok(a),
            Lattice::Finite(order) => order.definition.join(a, b).ok_or(RuntimeError::OtherType),
            Lattice::Record(types) => {
                build_record(combine_fields(types, a, b, Lattice::join_optional)?)
            }
            Lattice::UserDefined(declared) => declared.definition.join(a, b),
            Lattice::Set => {
                let a = a.elements().unwrap_or_default();
                let b = b.elements().unwrap_or_default();
                Ok(Value::set([a, b].concat())?)
            }
            Lattice::Map(values) => Ok(Value::map(join_maps(values, a, b)?)?),
            Lattice::Dom(types) => {
                let (versions, values) = &**types;
                let entries = join_maps(values, a, b)?;
                Ok(Value::map(undominated(versions, &entries)?)?)
            }
        }
    }

    /// Like [`Lattice::join`], for values that may be ⊥.
    pub(crate) fn join_optional(
        &self,
        a: Option<Value>,
        b: Option<Value>,
    ) -> Result<Option<Value>, RuntimeError> {
        match (a, b) {
            (Some(a), Some(b)) => self.join(a, b).map(Some),
            _ => Ok(a.or(b)),
        }
    }

    /// Returns the greatest lower bound of two values, or `None` if it is ⊥. For `dom` and declared
    /// joins, the result is also `None` if the values are incomparable (see
    /// [`Lattice::has_meets`]).
    pub fn meet(&self, a: Value, b: Value) -> Option<Value> {
        match self {
            Lattice::Max => Some(a.min(b)),
            Lattice::Min => Some(a.max(b)),
            _ if a == b => Some(a),
            Lattice::Bool(true_symbol) => Some(*true_symbol),
            Lattice::Finite(order) => order.definition.meet(a, b),
            Lattice::Record(types) => meet_records(types, a, b),
            Lattice::Set => meet_sets(a.elements()?, b.elements()?),
            Lattice::Map(values) => meet_maps(values, a, b),
            Lattice::UserDefined(_) | Lattice::Dom(_) => {
                if self.join(a, b) == Ok(b) {
                    Some(a)
                } else if self.join(b, a) == Ok(a) {
                    Some(b)
                } else {
                    None
                }
            }
        }
    }

    /// Returns a join decomposition of `value`: parts such that `value` ⊑ u if and only if all
    /// parts are ⊑ u. For example, the set `{a, b}` has the parts `{a}` and `{b}`. A value that
    /// cannot be split, such as one with a declared join, is returned whole.
    pub fn decompose(&self, value: Value) -> Vec<Value> {
        match self {
            Lattice::Max
            | Lattice::Min
            | Lattice::Bool(_)
            | Lattice::UserDefined(_)
            | Lattice::Dom(_) => {
                vec![value]
            }
            Lattice::Finite(order) => {
                let elements = order.definition.elements().iter().copied();
                elements.filter(|&element| self.is_below(element, value)).collect()
            }
            Lattice::Set => {
                let elements = value.elements().unwrap_or_default().iter();
                elements.map(|&element| Value::set(vec![element]).expect(PART_TOO_LARGE)).collect()
            }
            Lattice::Map(values) => decompose_map(values, value),
            Lattice::Record(types) => decompose_record(types, value),
        }
    }

    /// Returns the declared types whose joins merge values of this type.
    pub fn declared_joins(&self) -> Vec<&Declared<UserLattice>> {
        match self {
            Lattice::UserDefined(declared) => vec![declared],
            Lattice::Map(values) => values.declared_joins(),
            Lattice::Dom(types) => {
                let (versions, values) = &**types;
                [versions.declared_joins(), values.declared_joins()].concat()
            }
            Lattice::Record(fields) => fields.iter().flat_map(Lattice::declared_joins).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns whether the join is known to be associative, commutative and idempotent for all
    /// values. Without a proof, these laws of a declared join are checked on small values only.
    pub fn is_proved(&self) -> bool {
        match self {
            Lattice::UserDefined(declared) => declared.definition.proved.get().is_some(),
            Lattice::Map(values) => values.is_proved(),
            Lattice::Dom(types) => {
                let (versions, values) = &**types;
                versions.is_proved() && values.is_proved()
            }
            Lattice::Record(fields) => fields.iter().all(Lattice::is_proved),
            _ => true,
        }
    }

    /// Returns whether any two values are known to have a greatest lower bound, which may be ⊥.
    ///
    /// `dom` has none: if v1 and v2 are concurrent versions above v0, then `{v0: X}` is below both
    /// `{v1: a}` and `{v2: b}` for every X, so no lower bound need be the greatest.
    pub(crate) fn has_meets(&self) -> bool {
        match self {
            Lattice::UserDefined(_) | Lattice::Dom(_) => false,
            Lattice::Map(values) => values.has_meets(),
            Lattice::Record(fields) => fields.iter().all(Lattice::has_meets),
            _ => true,
        }
    }

    /// Returns whether `a` ⊑ `b`.
    pub fn is_below(&self, a: Value, b: Value) -> bool {
        self.meet(a, b) == Some(a)
    }

    /// Returns whether this is a built-in total order. On a total order, a join is one of its
    /// operands, so every monotone function is a *morphism*: it preserves joins.
    pub fn is_total(&self) -> bool {
        matches!(self, Lattice::Max | Lattice::Min | Lattice::Bool(_))
    }
}

/// Returns `{}`, which stands for ⊥ where a value is needed.
pub(crate) fn bottom() -> Value {
    Value::set(Vec::new()).expect("internal error: the empty set is too large")
}

fn meet_sets(a: &[Value], b: &[Value]) -> Option<Value> {
    let common: Vec<Value> =
        a.iter().copied().filter(|element| b.binary_search(element).is_ok()).collect();
    if common.is_empty() {
        return None;
    }
    Some(Value::set(common).expect(PART_TOO_LARGE))
}

/// Returns the fields of a value that must be a tuple of this length.
fn tuple_fields(value: Value, length: usize) -> Result<&'static [Value], RuntimeError> {
    value.fields().filter(|fields| fields.len() == length).ok_or(RuntimeError::OtherType)
}

fn build_record(fields: Vec<Option<Value>>) -> Result<Value, RuntimeError> {
    let bottom = bottom();
    let fields = fields.into_iter().map(|field| field.unwrap_or(bottom));
    Ok(Value::tuple(fields.collect())?)
}

/// Builds a record, which is ⊥ if all its fields are.
fn record_or_bottom(fields: Vec<Option<Value>>) -> Result<Option<Value>, RuntimeError> {
    if fields.iter().all(Option::is_none) {
        return Ok(None);
    }
    build_record(fields).map(Some)
}

fn normalize_record(types: &[Lattice], record: Value) -> Result<Option<Value>, RuntimeError> {
    let mut normalized = Vec::new();
    for (lattice, &field) in types.iter().zip(tuple_fields(record, types.len())?) {
        normalized.push(lattice.normalize(field)?);
    }
    record_or_bottom(normalized)
}

/// Combines two records field by field.
fn combine_fields(
    types: &[Lattice],
    a: Value,
    b: Value,
    combine: impl Fn(&Lattice, Option<Value>, Option<Value>) -> Result<Option<Value>, RuntimeError>,
) -> Result<Vec<Option<Value>>, RuntimeError> {
    let a_fields = a.fields().unwrap_or_default();
    let b_fields = b.fields().unwrap_or_default();
    let mut combined = Vec::new();
    for (lattice, &a, &b) in itertools::izip!(types, a_fields, b_fields) {
        combined.push(combine(lattice, lattice.normalize(a)?, lattice.normalize(b)?)?);
    }
    Ok(combined)
}

fn meet_records(types: &[Lattice], a: Value, b: Value) -> Option<Value> {
    let fields = combine_fields(types, a, b, |lattice, a, b| match (a, b) {
        (Some(a), Some(b)) => Ok(lattice.meet(a, b)),
        _ => Ok(None),
    });
    fields.and_then(record_or_bottom).unwrap_or(None)
}

/// Splits a record into records in which all fields but one are ⊥.
fn decompose_record(types: &[Lattice], record: Value) -> Vec<Value> {
    let fields = record.fields().unwrap_or_default();
    let mut parts = Vec::new();
    for (index, (lattice, &field)) in types.iter().zip(fields).enumerate() {
        let Ok(Some(field)) = lattice.normalize(field) else { continue };
        for field_part in lattice.decompose(field) {
            let mut part = vec![None; types.len()];
            part[index] = Some(field_part);
            parts.push(build_record(part).expect(PART_TOO_LARGE));
        }
    }
    parts
}

/// A key with its value. In a [`Lattice::Dom`], the key is a version.
type MapEntry = (Value, Value);

/// Builds a map from sorted entries. It is ⊥ if there are none.
fn map_or_bottom(entries: Vec<MapEntry>) -> Result<Option<Value>, RuntimeError> {
    if entries.is_empty() {
        return Ok(None);
    }
    Ok(Some(Value::map(entries)?))
}

/// Normalizes the values of a map, and drops the keys whose value is ⊥.
fn normalize_map(values: &Lattice, map: Value) -> Result<Option<Value>, RuntimeError> {
    let entries = map.entries().ok_or(RuntimeError::OtherType)?;
    let mut normalized = Vec::with_capacity(entries.len());
    for (key, value) in entries {
        if let Some(value) = values.normalize(value)? {
            normalized.push((key, value));
        }
    }
    map_or_bottom(normalized)
}

/// Returns the entries of two maps, sorted by key. The values of a shared key are joined.
fn join_maps(values: &Lattice, a: Value, b: Value) -> Result<Vec<MapEntry>, RuntimeError> {
    let entries = [a, b].into_iter().filter_map(Value::entries).flatten();
    join_by_key(values, entries.collect())
}

/// Sorts entries by key, and joins the values of each key.
fn join_by_key(
    values: &Lattice,
    mut entries: Vec<MapEntry>,
) -> Result<Vec<MapEntry>, RuntimeError> {
    entries.sort_unstable();
    let mut joined: Vec<MapEntry> = Vec::with_capacity(entries.len());
    for (key, value) in entries {
        match joined.last_mut() {
            Some((last_key, last_value)) if *last_key == key => {
                *last_value = values.join(*last_value, value)?;
            }
            _ => joined.push((key, value)),
        }
    }
    Ok(joined)
}

fn meet_maps(values: &Lattice, a: Value, b: Value) -> Option<Value> {
    let b_entries = b.entries()?;
    let mut common = Vec::new();
    for (key, a_value) in a.entries()? {
        if let Some((_, b_value)) = b_entries.clone().find(|&(b_key, _)| b_key == key)
            && let Some(meet) = values.meet(a_value, b_value)
        {
            common.push((key, meet));
        }
    }
    map_or_bottom(common).expect(PART_TOO_LARGE)
}

/// Splits a map into maps with one entry each.
fn decompose_map(values: &Lattice, map: Value) -> Vec<Value> {
    let mut parts = Vec::new();
    for (key, value) in map.entries().into_iter().flatten() {
        for value_part in values.decompose(value) {
            parts.push(Value::map([(key, value_part)]).expect(PART_TOO_LARGE));
        }
    }
    parts
}

/// Like [`normalize_map`], but also normalizes the versions, and drops the dominated ones.
fn normalize_dom(
    versions: &Lattice,
    values: &Lattice,
    map: Value,
) -> Result<Option<Value>, RuntimeError> {
    let entries = map.entries().ok_or(RuntimeError::OtherType)?;
    let mut normalized = Vec::with_capacity(entries.len());
    for (version, value) in entries {
        let version = versions.normalize(version)?.unwrap_or_else(bottom);
        if let Some(value) = values.normalize(value)? {
            normalized.push((version, value));
        }
    }

    // Versions that were written differently may now be equal, or in another order.
    let normalized = join_by_key(values, normalized)?;
    map_or_bottom(undominated(versions, &normalized)?)
}

/// Returns the entries whose version is not below that of another entry.
fn undominated(versions: &Lattice, entries: &[MapEntry]) -> Result<Vec<MapEntry>, RuntimeError> {
    let mut kept = Vec::with_capacity(entries.len());
    for &(version, value) in entries {
        if !is_dominated(versions, version, entries)? {
            kept.push((version, value));
        }
    }
    Ok(kept)
}

fn is_dominated(
    versions: &Lattice,
    version: Value,
    entries: &[MapEntry],
) -> Result<bool, RuntimeError> {
    for &(rival, _) in entries {
        if rival == version {
            continue;
        }
        let is_below = match (versions.normalize(version)?, versions.normalize(rival)?) {
            (None, _) => true,
            (Some(_), None) => false,
            (Some(version), Some(rival)) => versions.join(version, rival)? == rival,
        };
        if is_below {
            return Ok(true);
        }
    }
    Ok(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use Value::Int;
    use itertools::iproduct;

    const NUMBERS: [Value; 3] = [Int(-1), Int(0), Int(5)];

    fn set(elements: &[i64]) -> Value {
        Value::set(elements.iter().copied().map(Int).collect()).expect("a small value")
    }

    fn map(entries: &[MapEntry]) -> Value {
        Value::map(entries.iter().copied()).expect("a small value")
    }

    fn sets() -> [Value; 5] {
        [set(&[1]), set(&[2]), set(&[1, 2]), set(&[2, 3]), set(&[1, 2, 3])]
    }

    /// Returns all nonempty maps from the keys 1 and 2 to these values.
    fn maps(values: &[Value]) -> Vec<Value> {
        let one_key = iproduct!([1, 2], values).map(|(key, &value)| map(&[(Int(key), value)]));
        let both_keys = iproduct!(values, values).map(|(&a, &b)| map(&[(Int(1), a), (Int(2), b)]));
        one_key.chain(both_keys).collect()
    }

    /// Returns all pairs of these values, and those in which one field is ⊥ instead.
    fn records(firsts: &[Value], seconds: &[Value]) -> Vec<Value> {
        let pair = |a, b| Value::tuple(vec![a, b]).expect("a small value");
        let mut records = Vec::new();
        records.extend(iproduct!(firsts, seconds).map(|(&a, &b)| pair(a, b)));
        records.extend(firsts.iter().map(|&a| pair(a, bottom())));
        records.extend(seconds.iter().map(|&b| pair(bottom(), b)));
        records
    }

    /// Checks the laws of a lattice on all these values, and on all pairs and triples of them.
    fn assert_laws(lattice: &Lattice, values: &[Value]) {
        let join = |a, b| lattice.join(a, b).expect("a small value");
        let is_below = |a, b| lattice.is_below(a, b);

        for &a in values {
            assert_eq!(lattice.normalize(a), Ok(Some(a)));
            assert_eq!(join(a, a), a);
            assert_eq!(lattice.meet(a, a), Some(a));
            assert!(lattice.decompose(a).iter().all(|&part| is_below(part, a)));
        }

        for (&a, &b) in iproduct!(values, values) {
            let joined = join(a, b);
            let meet = lattice.meet(a, b);
            assert_eq!(joined, join(b, a));
            assert_eq!(meet, lattice.meet(b, a));
            assert!(is_below(a, joined));
            assert_eq!(is_below(a, b), lattice.decompose(a).iter().all(|&part| is_below(part, b)));
            assert_eq!(is_below(a, b), joined == b, "{lattice:?} {a:?} {b:?}");

            for &c in values {
                assert_eq!(join(joined, c), join(a, join(b, c)));
                if lattice.has_meets() {
                    let is_lower_bound = is_below(c, a) && is_below(c, b);
                    assert_eq!(is_lower_bound, meet.is_some_and(|meet| is_below(c, meet)));
                }
            }
        }
    }

    #[test]
    fn numbers_and_sets_obey_the_laws() {
        assert_laws(&Lattice::Max, &NUMBERS);
        assert_laws(&Lattice::Min, &NUMBERS);
        assert_laws(&Lattice::Set, &sets());
    }

    #[test]
    fn maps_obey_the_laws() {
        assert_laws(&Lattice::Map(Lattice::Max.into()), &maps(&NUMBERS));
        assert_laws(&Lattice::Map(Lattice::Set.into()), &maps(&sets()));
    }

    #[test]
    fn records_obey_the_laws() {
        use Lattice::{Max, Record, Set};
        assert_laws(&Record(vec![Max, Max]), &records(&NUMBERS, &NUMBERS));
        assert_laws(&Record(vec![Max, Set]), &records(&NUMBERS, &sets()));
    }

    #[test]
    fn sets_with_vector_clocks_obey_the_laws() {
        let left = map(&[(Int(1), Int(1))]);
        let right = map(&[(Int(2), Int(1))]);
        let merged = map(&[(Int(1), Int(1)), (Int(2), Int(1))]);
        let later_left = map(&[(Int(1), Int(2))]);

        let mut registers = Vec::new();
        for value in sets() {
            for clock in [left, right, merged, later_left] {
                registers.push(map(&[(clock, value)]));
            }
            registers.push(map(&[(left, value), (right, set(&[1]))]));
        }

        let clocks = Lattice::Map(Lattice::Max.into());
        assert_laws(&Lattice::Dom((clocks, Lattice::Set).into()), &registers);
    }
}
