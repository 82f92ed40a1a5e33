//! Lattices: types of columns that merge (lattices §2).
//!
//! A lattice is a set of values with a *join*, which merges two values. The join is associative,
//! commutative and idempotent. It defines an order: a ⊑ b means that a joined with b is b. The
//! least value ⊥ means "nothing yet". It is never stored: a relation has no fact for it.

use crate::function::{Call, Declared, RuntimeError, meet};
use crate::value::Value;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock};

/// The type of a column that merges.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Lattice {
    /// The greatest value, in the order of all values.
    Max,
    /// The smallest value.
    Min,
    /// Only this value, `true`: a condition that holds.
    Bool(Value),
    /// The union of finite sets.
    Set,
    /// Finite maps. The values of a key are merged with another lattice.
    Map(Box<Lattice>),
    /// Maps from versions to values. Of two versions, a greater one replaces the smaller one. The
    /// types are those of the versions and of the values.
    Dom(Box<(Lattice, Lattice)>),
    /// A finite set of values with a declared order.
    Order(Declared<Order>),
    /// Tuples whose fields merge. `{}` stands for a field that is ⊥.
    Record(Vec<Lattice>),
    /// Tuples with a declared join.
    Own(Declared<OwnLattice>),
}

/// A type that a program declares by its join.
#[derive(Debug)]
pub struct OwnLattice {
    /// The types of the fields that have one.
    pub fields: Vec<Option<Lattice>>,
    /// The join.
    pub join: Arc<dyn Call>,
    /// Set if the laws of the join are proved for all values.
    pub proved: OnceLock<()>,
    /// Without a proof, the values that were joined so far: the first ones in their order.
    /// [`Program::broken_law`] checks the laws on them.
    ///
    /// [`Program::broken_law`]: crate::program::Program::broken_law
    pub met: Mutex<BTreeSet<Value>>,
}

impl OwnLattice {
    fn join(&self, a: Value, b: Value) -> Result<Value, RuntimeError> {
        if self.proved.get().is_none() {
            meet(&self.met, [a, b]);
        }
        self.join.call(&[a, b])
    }
}

/// A finite lattice.
#[derive(Debug)]
pub struct Order {
    /// The values, sorted.
    elements: Vec<Value>,
    /// For each two elements, their join.
    joins: Vec<Vec<usize>>,
}

/// Why an order is not a lattice.
#[derive(Debug, PartialEq, Eq)]
pub enum NoOrder {
    /// Each value is below the next one, and the last one below the first.
    Cycle(Vec<Value>),
    /// Two values have these least common upper bounds, and not exactly one.
    Bounds(Value, Value, Vec<Value>),
}

impl Order {
    /// Creates a lattice from its values and from pairs of them, of which the first is below the
    /// second.
    ///
    /// # Errors
    /// Returns what is wrong with the order.
    pub fn new(mut elements: Vec<Value>, pairs: &[(Value, Value)]) -> Result<Order, NoOrder> {
        elements.sort_unstable();
        elements.dedup();
        let count = elements.len();
        let index = |value: &Value| elements.binary_search(value).expect("an element of the order");
        // The next element on a path from one element to another.
        let mut next: Vec<Vec<Option<usize>>> = vec![vec![None; count]; count];
        for (low, high) in pairs {
            next[index(low)][index(high)] = Some(index(high));
        }
        for middle in 0..count {
            for low in 0..count {
                for high in 0..count {
                    if next[low][high].is_none() && next[middle][high].is_some() {
                        next[low][high] = next[low][middle];
                    }
                }
            }
        }
        if let Some(start) = (0..count).find(|&at| next[at][at].is_some()) {
            let mut cycle = vec![elements[start]];
            let mut at = next[start][start];
            while let Some(here) = at {
                cycle.push(elements[here]);
                at = if here == start { None } else { next[here][start] };
            }
            return Err(NoOrder::Cycle(cycle));
        }
        let is_below = |low: usize, high: usize| low == high || next[low][high].is_some();
        let mut joins = vec![vec![0; count]; count];
        for a in 0..count {
            for b in 0..count {
                let above: Vec<usize> =
                    (0..count).filter(|&c| is_below(a, c) && is_below(b, c)).collect();
                let least =
                    above.iter().copied().find(|&c| above.iter().all(|&other| is_below(c, other)));
                let Some(least) = least else {
                    let is_minimal =
                        |c: &usize| !above.iter().any(|other| other != c && is_below(*other, *c));
                    let minimal =
                        above.iter().copied().filter(is_minimal).map(|c| elements[c]).collect();
                    return Err(NoOrder::Bounds(elements[a], elements[b], minimal));
                };
                joins[a][b] = least;
            }
        }
        Ok(Order { elements, joins })
    }

    /// The values, sorted.
    pub fn elements(&self) -> &[Value] {
        &self.elements
    }

    fn join(&self, a: Value, b: Value) -> Option<Value> {
        let index = |value: &Value| self.elements.binary_search(value).ok();
        Some(self.elements[self.joins[index(&a)?][index(&b)?]])
    }
}

impl Lattice {
    /// The names of the types in programs.
    pub const NAMES: [&'static str; 6] = ["max", "min", "bool", "set", "map", "dom"];

    /// Returns a value as it is stored, or `None` if it is ⊥. `{}` is ⊥ in every type.
    ///
    /// # Errors
    /// Fails if the value does not belong to this type.
    pub fn admit(&self, value: Value) -> Result<Option<Value>, RuntimeError> {
        match self {
            _ if value.elements() == Some(&[]) => Ok(None),
            Lattice::Max | Lattice::Min => Ok(Some(value)),
            Lattice::Bool(only) if *only == value => Ok(Some(value)),
            Lattice::Bool(_) => Err(RuntimeError::OtherType),
            Lattice::Order(order) => {
                let is_element = order.meaning.elements.binary_search(&value).is_ok();
                if is_element { Ok(Some(value)) } else { Err(RuntimeError::OtherType) }
            }
            Lattice::Record(fields) => {
                let parts = value
                    .fields()
                    .filter(|parts| parts.len() == fields.len())
                    .ok_or(RuntimeError::OtherType)?;
                let admitted: Result<Vec<Option<Value>>, RuntimeError> =
                    fields.iter().zip(parts).map(|(lattice, &part)| lattice.admit(part)).collect();
                let admitted = admitted?;
                if admitted.iter().all(Option::is_none) {
                    Ok(None)
                } else {
                    record(admitted).map(Some)
                }
            }
            Lattice::Own(own) => {
                let fields = &own.meaning.fields;
                let parts = value
                    .fields()
                    .filter(|parts| parts.len() == fields.len())
                    .ok_or(RuntimeError::OtherType)?;
                for (lattice, &part) in fields.iter().zip(parts) {
                    lattice.as_ref().map_or(Ok(None), |lattice| lattice.admit(part))?;
                }
                Ok(Some(value))
            }
            Lattice::Set => value.elements().map(|_| Some(value)).ok_or(RuntimeError::OtherType),
            Lattice::Map(values) => {
                let entries = value.entries().ok_or(RuntimeError::OtherType)?;
                let mut admitted = Vec::with_capacity(entries.len());
                for (key, value) in entries {
                    admitted.extend(values.admit(value)?.map(|value| (key, value)));
                }
                Ok(if admitted.is_empty() { None } else { Some(Value::map(admitted)?) })
            }
            Lattice::Dom(types) => {
                let entries = value.entries().ok_or(RuntimeError::OtherType)?;
                let mut admitted = Vec::with_capacity(entries.len());
                for (version, value) in entries {
                    let version =
                        types.0.admit(version)?.map_or_else(|| Value::set(Vec::new()), Ok)?;
                    admitted.extend(types.1.admit(value)?.map(|value| (version, value)));
                }
                // Versions that were written differently may now be equal, or in another order.
                let mut admitted = with_unique_keys(&types.1, admitted)?;
                latest(&types.0, &mut admitted)?;
                Ok(if admitted.is_empty() { None } else { Some(Value::map(admitted)?) })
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
            Lattice::Order(_) => "expected one of the values that the type orders",
            Lattice::Record(_) | Lattice::Own(_) => {
                "expected a tuple with the fields of the type, such as `(T, V)`"
            }
        }
    }

    /// Merges two values, which must be as [`Lattice::admit`] returns them.
    ///
    /// # Errors
    /// Fails if the result is too large.
    pub fn join(&self, a: Value, b: Value) -> Result<Value, RuntimeError> {
        Ok(match self {
            Lattice::Max => a.max(b),
            Lattice::Min => a.min(b),
            Lattice::Bool(only) => *only,
            _ if a == b => a,
            Lattice::Order(order) => order.meaning.join(a, b).ok_or(RuntimeError::OtherType)?,
            Lattice::Record(fields) => {
                record(by_field(fields, a, b, |lattice, a, b| match (a, b) {
                    (Some(a), Some(b)) => lattice.join(a, b).map(Some),
                    (a, b) => Ok(a.or(b)),
                })?)?
            }
            Lattice::Own(own) => own.meaning.join(a, b)?,
            Lattice::Set => Value::set(
                [a.elements(), b.elements()].into_iter().flatten().flatten().copied().collect(),
            )?,
            Lattice::Map(values) => Value::map(by_key(values, a, b)?)?,
            Lattice::Dom(types) => {
                let mut entries = by_key(&types.1, a, b)?;
                latest(&types.0, &mut entries)?;
                Value::map(entries)?
            }
        })
    }

    /// Returns the greatest value that is below both, or `None` if it is ⊥.
    pub fn meet(&self, a: Value, b: Value) -> Option<Value> {
        match self {
            Lattice::Max => Some(a.min(b)),
            Lattice::Min => Some(a.max(b)),
            _ if a == b => Some(a),
            Lattice::Bool(only) => Some(*only),
            Lattice::Order(order) => {
                let Order { elements, .. } = &*order.meaning;
                let is_below = |low: Value, high| order.meaning.join(low, high) == Some(high);
                let lower = elements.iter().copied().filter(|&c| is_below(c, a) && is_below(c, b));
                lower.reduce(|c, d| order.meaning.join(c, d).unwrap_or(c))
            }
            Lattice::Record(fields) => {
                let meets = by_field(fields, a, b, |lattice, a, b| {
                    Ok(a.zip(b).and_then(|(a, b)| lattice.meet(a, b)))
                })
                .ok()?;
                if meets.iter().all(Option::is_none) { None } else { record(meets).ok() }
            }
            // Values of which none is below the other have no known meet.
            Lattice::Own(_) | Lattice::Dom(_) => [(a, b), (b, a)]
                .into_iter()
                .find(|&(low, high)| self.join(low, high) == Ok(high))
                .map(|(low, _)| low),
            Lattice::Set => {
                let (a, b) = (a.elements()?, b.elements()?);
                let common: Vec<Value> =
                    a.iter().copied().filter(|element| b.binary_search(element).is_ok()).collect();
                (!common.is_empty()).then(|| {
                    Value::set(common).expect("internal error: a part of a set is too large")
                })
            }
            Lattice::Map(values) => {
                let others = b.entries()?;
                let common = a.entries()?.filter_map(|(key, value)| {
                    let (_, other) = others.clone().find(|(other, _)| *other == key)?;
                    Some((key, values.meet(value, other)?))
                });
                let common: Vec<(Value, Value)> = common.collect();
                (!common.is_empty()).then(|| {
                    Value::map(common).expect("internal error: a part of a map is too large")
                })
            }
        }
    }

    /// Returns values below `value` of which at least one is not below u, for each u that `value`
    /// is not below. For a set, these are the sets with one of its elements. A declared join has
    /// only `value` itself.
    pub fn parts(&self, value: Value) -> Vec<Value> {
        let small = "internal error: a part of a value is too large";
        match self {
            Lattice::Max | Lattice::Min | Lattice::Bool(_) | Lattice::Own(_) | Lattice::Dom(_) => {
                vec![value]
            }
            Lattice::Order(order) => order
                .meaning
                .elements
                .iter()
                .copied()
                .filter(|&element| self.is_below(element, value))
                .collect(),
            Lattice::Set => {
                let elements = value.elements().unwrap_or_default().iter();
                elements.map(|&element| Value::set(vec![element]).expect(small)).collect()
            }
            Lattice::Map(values) => {
                let entries = value.entries().into_iter().flatten();
                let parts = entries.flat_map(|(key, value)| {
                    values.parts(value).into_iter().map(move |one| (key, one))
                });
                parts.map(|entry| Value::map(vec![entry]).expect(small)).collect()
            }
            Lattice::Record(fields) => {
                let mut parts = Vec::new();
                for (at, (lattice, &field)) in
                    fields.iter().zip(value.fields().unwrap_or_default()).enumerate()
                {
                    for part in lattice
                        .admit(field)
                        .ok()
                        .flatten()
                        .map_or_else(Vec::new, |field| lattice.parts(field))
                    {
                        let alone =
                            (0..fields.len()).map(|other| (other == at).then_some(part)).collect();
                        parts.push(record(alone).expect(small));
                    }
                }
                parts
            }
        }
    }

    /// Returns the declared types whose joins merge values of this type.
    pub fn declared_joins(&self) -> Vec<&Declared<OwnLattice>> {
        match self {
            Lattice::Own(own) => vec![own],
            Lattice::Map(values) => values.declared_joins(),
            Lattice::Dom(types) => [types.0.declared_joins(), types.1.declared_joins()].concat(),
            Lattice::Record(fields) => fields.iter().flat_map(Lattice::declared_joins).collect(),
            _ => Vec::new(),
        }
    }

    /// Returns whether the laws of the type are known for all its values. Without a proof, those of
    /// a declared join are checked on small values only.
    pub fn is_proved(&self) -> bool {
        match self {
            Lattice::Own(own) => own.meaning.proved.get().is_some(),
            Lattice::Map(values) => values.is_proved(),
            Lattice::Dom(types) => types.0.is_proved() && types.1.is_proved(),
            Lattice::Record(fields) => fields.iter().all(Lattice::is_proved),
            _ => true,
        }
    }

    /// Returns whether each two values have a greatest lower bound, or only ⊥ below both. This is
    /// not so for versions: below two versions of which none replaces the other, a common smaller
    /// version can have any value.
    pub fn has_meets(&self) -> bool {
        match self {
            Lattice::Own(_) | Lattice::Dom(_) => false,
            Lattice::Map(values) => values.has_meets(),
            Lattice::Record(fields) => fields.iter().all(Lattice::has_meets),
            _ => true,
        }
    }

    /// Returns whether `a` ⊑ `b`.
    pub fn is_below(&self, a: Value, b: Value) -> bool {
        self.meet(a, b) == Some(a)
    }

    /// Returns whether of two values always one is below the other. Then each function that keeps
    /// the order also keeps joins.
    pub fn is_total(&self) -> bool {
        matches!(self, Lattice::Max | Lattice::Min | Lattice::Bool(_))
    }
}

/// Combines two records field by field. `None` stands for ⊥.
fn by_field(
    fields: &[Lattice],
    a: Value,
    b: Value,
    combine: impl Fn(&Lattice, Option<Value>, Option<Value>) -> Result<Option<Value>, RuntimeError>,
) -> Result<Vec<Option<Value>>, RuntimeError> {
    let pairs = a.fields().unwrap_or_default().iter().zip(b.fields().unwrap_or_default());
    let of =
        |(lattice, (&a, &b)): (&Lattice, _)| combine(lattice, lattice.admit(a)?, lattice.admit(b)?);
    fields.iter().zip(pairs).map(of).collect()
}

/// Returns the entries of two maps, sorted by key. The values of a key are joined.
fn by_key(values: &Lattice, a: Value, b: Value) -> Result<Vec<(Value, Value)>, RuntimeError> {
    with_unique_keys(values, a.entries().into_iter().chain(b.entries()).flatten().collect())
}

/// Sorts entries by key, and joins the values of each key.
fn with_unique_keys(
    values: &Lattice,
    mut entries: Vec<(Value, Value)>,
) -> Result<Vec<(Value, Value)>, RuntimeError> {
    entries.sort_unstable();
    let mut joined: Vec<(Value, Value)> = Vec::with_capacity(entries.len());
    for (key, value) in entries {
        match joined.last_mut() {
            Some((last, known)) if *last == key => *known = values.join(*known, value)?,
            _ => joined.push((key, value)),
        }
    }
    Ok(joined)
}

/// Removes each entry whose version is below another one. `{}` is the version ⊥.
fn latest(versions: &Lattice, entries: &mut Vec<(Value, Value)>) -> Result<(), RuntimeError> {
    let all: Vec<Value> = entries.iter().map(|(version, _)| *version).collect();
    let is_replaced = |low: Value| -> Result<bool, RuntimeError> {
        for &high in all.iter().filter(|high| **high != low) {
            let is_below = match (versions.admit(low)?, versions.admit(high)?) {
                (Some(low), Some(high)) => versions.join(low, high)? == high,
                (low, _) => low.is_none(),
            };
            if is_below {
                return Ok(true);
            }
        }
        Ok(false)
    };
    let replaced: Vec<bool> =
        all.iter().map(|version| is_replaced(*version)).collect::<Result<_, _>>()?;
    let mut at = 0..;
    entries.retain(|_| !replaced[at.next().unwrap_or(0)]);
    Ok(())
}

fn record(fields: Vec<Option<Value>>) -> Result<Value, RuntimeError> {
    let nothing = Value::set(Vec::new())?;
    Ok(Value::tuple(fields.into_iter().map(|field| field.unwrap_or(nothing)).collect())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks the laws on all triples of some values.
    #[test]
    fn joins_and_meets_have_the_laws_of_a_lattice() {
        let int = Value::Int;
        let set = |elements: &[i64]| {
            Value::set(elements.iter().map(|&element| int(element)).collect())
                .expect("a small value")
        };
        let sets = vec![set(&[1]), set(&[2]), set(&[1, 2]), set(&[2, 3]), set(&[1, 2, 3])];
        let maps = |values: &[Value]| -> Vec<Value> {
            let entry = |key, value: &Value| (int(key), *value);
            let one = values
                .iter()
                .flat_map(|value| [Value::map([entry(1, value)]), Value::map([entry(2, value)])]);
            let two = values
                .iter()
                .flat_map(|a| values.iter().map(|b| Value::map([entry(1, a), entry(2, b)])));
            one.chain(two).map(|value| value.expect("a small value")).collect()
        };
        let numbers = vec![int(-1), int(0), int(5)];
        // `{}` is a field that is ⊥. The last tuple has no other field.
        let records = |a: &[Value], b: &[Value]| -> Vec<Value> {
            let [a, b] = [a, b].map(|values| [values, &[set(&[])]].concat());
            let pairs = a.iter().flat_map(|&a| b.iter().map(move |&b| Value::tuple(vec![a, b])));
            let mut all: Vec<Value> = pairs.map(|value| value.expect("a small value")).collect();
            all.pop();
            all
        };
        let all = [
            (Lattice::Max, numbers.clone()),
            (Lattice::Min, numbers.clone()),
            (Lattice::Set, sets.clone()),
            (Lattice::Map(Lattice::Max.into()), maps(&numbers)),
            (Lattice::Map(Lattice::Set.into()), maps(&sets)),
            (Lattice::Record(vec![Lattice::Max, Lattice::Max]), records(&numbers, &numbers)),
            (Lattice::Record(vec![Lattice::Max, Lattice::Set]), records(&numbers, &sets)),
        ];
        let clock = |entries: &[(i64, i64)]| {
            Value::map(entries.iter().map(|&(node, time)| (int(node), int(time))))
                .expect("a small value")
        };
        let clocks =
            [clock(&[(1, 1)]), clock(&[(2, 1)]), clock(&[(1, 1), (2, 1)]), clock(&[(1, 2)])];
        let dom = Lattice::Dom((Lattice::Map(Lattice::Max.into()), Lattice::Set).into());
        let one = clocks.iter().flat_map(|&a| sets.iter().map(move |&value| vec![(a, value)]));
        let two = sets.iter().map(|&value| vec![(clocks[0], value), (clocks[1], sets[0])]);
        let versions =
            one.chain(two).map(|entries| Value::map(entries).expect("a small value")).collect();
        for (lattice, values) in all.into_iter().chain([(dom, versions)]) {
            let join = |a, b| lattice.join(a, b).expect("a small value");
            for &a in &values {
                assert_eq!(lattice.admit(a), Ok(Some(a)));
                assert_eq!((join(a, a), lattice.meet(a, a)), (a, Some(a)));
                let parts = lattice.parts(a);
                assert!(parts.iter().all(|&part| lattice.is_below(part, a)));
                for &b in &values {
                    assert_eq!((join(a, b), lattice.meet(a, b)), (join(b, a), lattice.meet(b, a)));
                    assert!(lattice.is_below(a, join(a, b)));
                    assert_eq!(
                        lattice.is_below(a, b),
                        parts.iter().all(|&part| lattice.is_below(part, b))
                    );
                    assert_eq!(lattice.is_below(a, b), join(a, b) == b, "{lattice:?} {a:?} {b:?}");
                    let (joined, meet) = (join(a, b), lattice.meet(a, b));
                    for &c in &values {
                        assert_eq!(join(joined, c), join(a, join(b, c)));
                        let both = lattice.is_below(c, a) && lattice.is_below(c, b);
                        assert!(
                            !lattice.has_meets()
                                || both == meet.is_some_and(|meet| lattice.is_below(c, meet))
                        );
                    }
                }
            }
        }
    }
}
