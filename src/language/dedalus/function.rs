//! The functions that rules can apply to values: constructors of tuples, sets and maps, built-in
//! functions such as `size`, and those that a program declares (lattices §1 and §6).
//!
//! To add a built-in function, give it a variant of [`Function`], a name in [`Function::NAMED`], a
//! result in [`Function::apply`], and, if it is monotone, an arm in [`Function::monotonicity_in`].
//! The parser, all evaluators and the checks follow from that.

use crate::lattice::{Lattice, bottom};
use crate::value::{CompoundShape, Value, ValueTooLarge};
use itertools::Itertools;
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

/// An error during the evaluation of a rule.
#[derive(
    Debug,
    Clone,
    Copy,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    thiserror::Error,
    Serialize,
    Deserialize,
)]
pub enum RuntimeError {
    /// Division or remainder by zero.
    #[error("divides by zero")]
    DivisionByZero,
    /// Arithmetic or `sum` on a value that is not an integer.
    #[error("does arithmetic on a non-integer")]
    ArithmeticOnSymbol,
    /// `<`, `<=`, `>` or `>=` between an integer and a symbol, in a column that must hold integers.
    #[error("orders an integer and a symbol")]
    OrdersIntegerAndSymbol,
    /// A function or `in` reads a value that is neither a set nor a map.
    #[error("uses a value that is not a set as a set")]
    NotASet,
    /// `sum(S)` reads a negative element. This is forbidden so that the sum grows with the set.
    #[error("adds up a set that has a negative element")]
    NegativeElement,
    /// A map gives two values to one key.
    #[error("gives two values to one key of a map")]
    KeyTwice,
    /// `to_map(S)` reads an element that is not a pair.
    #[error("makes a map from an element that is not a pair")]
    NotAPair,
    /// No clause of a declared join or function applies.
    #[error("applies a function to values for which it is not defined")]
    NoClause,
    /// A value does not have the type of the column into which it is merged.
    #[error("merges a value into a column of a different type")]
    OtherType,
    /// A rule sends a timer to another node.
    #[error("sets a timer at another node")]
    TimerElsewhere,
    /// An integer does not fit in 64 bits. This is a limit of Watershed (`bound:integer`), not an
    /// error of the program.
    #[error("overflows a 64-bit integer")]
    IntegerBeyond64Bits,
    /// A tuple, set or map is too large. This is a limit of Watershed (`bound:value`), not an error
    /// of the program.
    #[error("builds a tuple, set or map that is too large")]
    ValueTooLarge,
}

impl From<ValueTooLarge> for RuntimeError {
    fn from(_: ValueTooLarge) -> Self {
        RuntimeError::ValueTooLarge
    }
}

/// The executable body of a join or a function that a program declares.
pub trait Callable: Any + std::fmt::Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Computes the function.
    ///
    /// # Errors
    /// Fails if no clause applies, or if an expression fails.
    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError>;
}

/// A type or a function that a program declares. It is compared and hashed by its name alone.
#[derive(Debug)]
pub struct Declared<T> {
    /// The name in the program.
    pub name: Arc<str>,
    /// What the name stands for.
    pub definition: Arc<T>,
}

/// Always fails: the meaning of a declaration is code, which cannot be sent to another process.
impl<T> Serialize for Declared<T> {
    fn serialize<S: serde::Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
        Err(serde::ser::Error::custom("cannot serialize a declared type or function"))
    }
}

impl<'de, T> Deserialize<'de> for Declared<T> {
    fn deserialize<D: serde::Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
        Err(serde::de::Error::custom("cannot deserialize a declared type or function"))
    }
}

impl<T> Clone for Declared<T> {
    fn clone(&self) -> Self {
        Declared { name: self.name.clone(), definition: self.definition.clone() }
    }
}

impl<T> PartialEq for Declared<T> {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}

impl<T> Eq for Declared<T> {}

impl<T> PartialOrd for Declared<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl<T> Ord for Declared<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        self.name.cmp(&other.name)
    }
}

impl<T> Hash for Declared<T> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.name.hash(state);
    }
}

/// A function that a program declares.
#[derive(Debug)]
pub struct UserFunction {
    /// The types of the parameters, where declared.
    pub parameters: Vec<Option<Lattice>>,
    /// The type of the result, where declared.
    pub result: Option<Lattice>,
    /// The law that the program promises with `monotone` or `morphism`, if any.
    pub monotonicity: Option<Monotonicity>,
    /// The function itself.
    pub body: Arc<dyn Callable>,
    /// Set if the promise is proved for all values.
    pub proved: OnceLock<()>,
    /// Without a proof, a sample of the arguments of the calls so far, on which
    /// `Program::broken_law` tests the promise.
    pub samples: Mutex<BTreeSet<Vec<Value>>>,
}

impl UserFunction {
    fn has_unproved_law(&self) -> bool {
        self.monotonicity.is_some() && self.proved.get().is_none()
    }

    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        if self.has_unproved_law() {
            record_samples(&self.samples, [arguments.to_vec()]);
        }
        self.body.call(arguments)
    }
}

/// How many samples are kept for testing the laws of a declared type or function.
const MAX_SAMPLES: usize = 40;

/// Adds samples, and keeps the [`MAX_SAMPLES`] smallest. Which ones remain therefore does not
/// depend on the order in which threads add them.
pub(crate) fn record_samples<T: Ord>(
    samples: &Mutex<BTreeSet<T>>,
    new: impl IntoIterator<Item = T>,
) {
    let mut samples = samples.lock().unwrap_or_else(PoisonError::into_inner);
    samples.extend(new);
    while samples.len() > MAX_SAMPLES {
        samples.pop_last();
    }
}

/// A function on values.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Function {
    /// `(a, b)`
    Tuple,
    /// `{a, b}`
    Set,
    /// `{a: 1, b: 2}`, with alternating keys and values.
    Map,
    /// `size(S)`: the number of elements of a set, or of entries of a map.
    Size,
    /// `sum(S)`: the sum of the elements of a set, or of the values in a map.
    Sum,
    /// `min(a, b)`: the smaller of two values.
    Min,
    /// `max(a, b)`: the greater of two values.
    Max,
    /// The pairs of keys and values of a map, as a set. `at(M, k)` is the `X` of
    /// `(k, X) in entries(M)`.
    Entries,
    /// `to_map(S)`: the map whose entries are the pairs in a set. It is the inverse of
    /// [`Function::Entries`], and builds the value of a comprehension with keys.
    ToMap,
    /// For the arguments a and b, 1 if b ⊑ a in this lattice, and 0 otherwise.
    Above(Lattice),
    /// The join (least upper bound) of the arguments in this lattice.
    Join(Lattice),
    /// `S | T`. If an operand has a lattice type, lowering replaces it with [`Function::Join`].
    Union,
    /// `S & T`
    Intersection,
    /// `S - {a}` or `difference(S, T)`: the elements of the first set that the second lacks.
    Difference,
    /// `A..B`: the set of the integers from A to B, both included.
    Range,
    /// `subsets(S)`: the set of all subsets of a set.
    Subsets,
    /// For the arguments S and X, 1 if `X in S` holds, and 0 otherwise. `notin X in S` tests for 0.
    Contains,
    /// `versions(V)`: the join of all versions in a [`Lattice::Dom`]. The lattice of the versions
    /// is `None` until lowering infers it.
    Versions(Option<Box<Lattice>>),
    /// `values(V)`: the elements of the values of all versions, as a set.
    Values,
    /// A function that the program declares.
    UserDefined(Declared<UserFunction>),
}

/// How the result of a function depends on an argument that grows in a lattice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Monotonicity {
    /// The function preserves joins: f(a ⊔ b) = f(a) ⊔ f(b). This implies that it is monotone.
    Morphism,
    /// The function preserves the order: a ⊑ b implies f(a) ⊑ f(b). An example is `size`.
    Monotone,
}

impl Function {
    /// Returns whether this function is monotonic only by a law that the program declares, and that
    /// has no proof (W1703).
    pub fn has_unproved_law(&self) -> bool {
        match self {
            Function::UserDefined(declared) => declared.definition.has_unproved_law(),
            Function::Above(lattice) | Function::Join(lattice) => !lattice.is_proved(),
            Function::Versions(Some(lattice)) => !lattice.is_proved(),
            _ => false,
        }
    }

    /// The [built-in functions](syntax::ast::BUILT_IN_FUNCTIONS), each with the number of its
    /// arguments. `at(M, k)` is not among them, because it may have no value; lowering replaces
    /// it.
    const NAMED: [(&'static str, Function, usize); 9] = [
        ("size", Function::Size, 1),
        ("sum", Function::Sum, 1),
        ("min", Function::Min, 2),
        ("max", Function::Max, 2),
        ("versions", Function::Versions(None), 1),
        ("values", Function::Values, 1),
        ("to_map", Function::ToMap, 1),
        ("difference", Function::Difference, 2),
        ("subsets", Function::Subsets, 1),
    ];

    /// Returns the function with this name, and the number of its arguments.
    pub fn named(name: &str) -> Option<(Function, usize)> {
        let (_, function, arity) = Self::NAMED.iter().find(|(known, ..)| *known == name)?;
        Some((function.clone(), *arity))
    }

    /// Whether all arguments of this function must be sets, as its result is.
    pub fn is_set_operation(&self) -> bool {
        use Function::{Difference, Intersection, Subsets, Union};
        matches!(self, Union | Intersection | Difference | Subsets)
    }

    /// Whether every result of this function is a set.
    pub fn gives_set(&self) -> bool {
        use Function::{Entries, Join, Range, Set, Values};
        self.is_set_operation()
            || matches!(self, Set | Range | Entries | Values | Join(Lattice::Set))
    }

    /// Specializes `|` or `versions` to an argument of type `lattice`. Returns `None` for functions
    /// that need no type, or do not accept this one.
    pub fn specialize(&self, lattice: &Lattice) -> Option<Function> {
        match (self, lattice) {
            (Function::Union, _) => Some(Function::Join(lattice.clone())),
            (Function::Versions(None), Lattice::Dom(types)) => {
                let (versions, _) = &**types;
                Some(Function::Versions(Some(versions.clone().into())))
            }
            _ => None,
        }
    }

    /// Returns the lattice in which the result grows, and how, if the argument with index
    /// `argument` grows in `lattice` while the others stay fixed. For example, `size` is monotone
    /// from `set` to `max`. Returns `None` if the result is not known to grow.
    pub fn monotonicity_in(
        &self,
        argument: usize,
        lattice: &Lattice,
    ) -> Option<(Lattice, Monotonicity)> {
        match (self, lattice) {
            (Function::Size, Lattice::Set | Lattice::Map(_)) | (Function::Sum, Lattice::Set) => {
                Some((Lattice::Max, Monotonicity::Monotone))
            }
            (Function::Sum, Lattice::Map(values)) if **values == Lattice::Max => {
                Some((Lattice::Max, Monotonicity::Monotone))
            }
            (Function::Min | Function::Max, Lattice::Max | Lattice::Min) => {
                Some((lattice.clone(), Monotonicity::Morphism))
            }
            // Keys and values alternate, so this argument is a value.
            (Function::Map, _) if argument % 2 == 1 => {
                Some((Lattice::Map(lattice.clone().into()), Monotonicity::Morphism))
            }
            (Function::Join(joined), _) if joined == lattice => {
                Some((lattice.clone(), Monotonicity::Morphism))
            }
            (Function::Union, _) => Some((lattice.clone(), Monotonicity::Morphism)),
            (Function::Difference, Lattice::Set) if argument == 0 => {
                Some((Lattice::Set, Monotonicity::Morphism))
            }
            // If both operands of `&` grow, it does not distribute over their joins.
            (Function::Intersection | Function::Subsets, Lattice::Set) => {
                Some((Lattice::Set, Monotonicity::Monotone))
            }
            (Function::Versions(_), Lattice::Dom(types)) => {
                let (versions, _) = &**types;
                Some((versions.clone(), Monotonicity::Morphism))
            }
            (Function::UserDefined(declared), _) => {
                let parameter_type = declared.definition.parameters.get(argument)?.as_ref()?;
                if parameter_type != lattice {
                    return None;
                }
                Some((declared.definition.result.clone()?, declared.definition.monotonicity?))
            }
            _ => None,
        }
    }

    /// Computes the function.
    ///
    /// # Errors
    /// Fails if an argument is outside the function's domain, or if the result is too large.
    ///
    /// # Panics
    /// Panics on a wrong number of arguments, or if lowering has not inferred a needed lattice.
    pub fn apply(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        match (self, arguments) {
            (Function::Tuple, _) => Ok(Value::tuple(arguments.to_vec())?),
            (Function::Set, _) => Ok(Value::set(arguments.to_vec())?),
            (Function::Map, _) => build_map(arguments),
            (Function::Size, &[collection]) => Ok(Value::Int(members(collection)?.len() as i64)),
            (Function::Sum, &[collection]) => match collection.elements() {
                Some(elements) => sum(elements.iter().copied()),
                None => sum(entries(collection)?.map(|(_, value)| value)),
            },
            (Function::Min, &[a, b]) => Ok(a.min(b)),
            (Function::Max, &[a, b]) => Ok(a.max(b)),
            (Function::Entries, &[map]) => set_of_entries(map),
            (Function::ToMap, &[pairs]) => map_of_pairs(pairs),
            (Function::Above(lattice), &[a, b]) => {
                Ok(Value::Int(if is_above(lattice, a, b)? { 1 } else { 0 }))
            }
            (Function::Join(lattice), _) => join_all(lattice, arguments.iter().copied()),
            (Function::Union, &[a, b]) => Ok(Value::set([elements(a)?, elements(b)?].concat())?),
            (Function::Intersection, &[a, b]) => select(a, b, true),
            (Function::Difference, &[a, b]) => select(a, b, false),
            (Function::Range, &[Value::Int(low), Value::Int(high)]) => Ok(Value::range(low, high)?),
            (Function::Range, &[_, _]) => Err(RuntimeError::ArithmeticOnSymbol),
            (Function::Subsets, &[set]) => Ok(Value::subsets(elements(set)?)?),
            (Function::Contains, &[collection, wanted]) => {
                Ok(Value::Int(members(collection)?.contains(&wanted).into()))
            }
            (Function::Versions(Some(lattice)), &[map]) => {
                join_all(lattice, entries(map)?.map(|(version, _)| version))
            }
            (Function::Values, &[map]) => union_of_values(map),
            (Function::UserDefined(declared), _) => declared.definition.call(arguments),
            _ => unreachable!("internal error: a function with a wrong number of arguments"),
        }
    }
}

fn elements(set: Value) -> Result<&'static [Value], RuntimeError> {
    set.elements().ok_or(RuntimeError::NotASet)
}

/// Returns the elements of `set` that are in `other`, or those that are not.
fn select(set: Value, other: Value, is_in_other: bool) -> Result<Value, RuntimeError> {
    let other = elements(other)?;
    let selected =
        elements(set)?.iter().filter(|it| other.binary_search(it).is_ok() == is_in_other);
    Ok(Value::set(selected.copied().collect())?)
}

/// Builds a map from alternating keys and values. A key may be repeated only with the same value.
fn build_map(arguments: &[Value]) -> Result<Value, RuntimeError> {
    let mut entries: Vec<(Value, Value)> =
        arguments.as_chunks().0.iter().map(|&[key, value]| (key, value)).collect();
    entries.sort_unstable();
    entries.dedup();

    let keys = entries.iter().map(|(key, _)| key);
    if keys.tuple_windows().any(|(key, next_key)| key == next_key) {
        return Err(RuntimeError::KeyTwice);
    }
    Ok(Value::map(entries)?)
}

fn sum(values: impl Iterator<Item = Value>) -> Result<Value, RuntimeError> {
    let mut sum = 0i64;
    for value in values {
        let value = value.integer().ok_or(RuntimeError::ArithmeticOnSymbol)?;
        if value < 0 {
            return Err(RuntimeError::NegativeElement);
        }
        sum = sum.checked_add(value).ok_or(RuntimeError::IntegerBeyond64Bits)?;
    }
    Ok(Value::Int(sum))
}

/// Turns `{a: 1, b: 2}` into `{(a, 1), (b, 2)}`.
fn set_of_entries(map: Value) -> Result<Value, RuntimeError> {
    let mut pairs = Vec::new();
    for (key, value) in entries(map)? {
        pairs.push(Value::tuple(vec![key, value])?);
    }
    Ok(Value::set(pairs)?)
}

/// Turns `{(a, 1), (b, 2)}` into `{a: 1, b: 2}`.
fn map_of_pairs(pairs: Value) -> Result<Value, RuntimeError> {
    let mut keys_and_values = Vec::new();
    for pair in elements(pairs)? {
        let Some(&[key, value]) = pair.fields() else { return Err(RuntimeError::NotAPair) };
        keys_and_values.extend([key, value]);
    }
    build_map(&keys_and_values)
}

/// Returns whether `b` ⊑ `a`, where either may be ⊥.
fn is_above(lattice: &Lattice, a: Value, b: Value) -> Result<bool, RuntimeError> {
    match (lattice.normalize(a)?, lattice.normalize(b)?) {
        (_, None) => Ok(true),
        (None, Some(_)) => Ok(false),
        (Some(a), Some(b)) => Ok(lattice.join(a, b)? == a),
    }
}

fn join_all(lattice: &Lattice, values: impl Iterator<Item = Value>) -> Result<Value, RuntimeError> {
    let mut joined = None;
    for value in values {
        joined = lattice.join_optional(joined, lattice.normalize(value)?)?;
    }
    Ok(joined.unwrap_or_else(bottom))
}

/// Turns `{v1: {a, b}, v2: c}` into `{a, b, c}`. A value that is neither a set nor a map counts as
/// a single element.
fn union_of_values(map: Value) -> Result<Value, RuntimeError> {
    let mut union = Vec::new();
    for (_, value) in entries(map)? {
        match members(value) {
            Ok(elements) => union.extend(elements),
            Err(_) => union.push(value),
        }
    }
    Ok(Value::set(union)?)
}

fn entries(map: Value) -> Result<impl Iterator<Item = (Value, Value)>, RuntimeError> {
    map.entries().ok_or(RuntimeError::NotASet)
}

/// Returns the elements of a set, or the keys of a map.
///
/// # Errors
/// Fails if the value is neither.
pub fn members(
    collection: Value,
) -> Result<impl ExactSizeIterator<Item = Value> + Clone, RuntimeError> {
    let compound = collection.compound().ok_or(RuntimeError::NotASet)?;
    let parts_per_member = match compound.shape() {
        CompoundShape::Set => 1,
        CompoundShape::Map => 2,
        CompoundShape::Tuple => return Err(RuntimeError::NotASet),
    };
    Ok(compound.parts().iter().copied().step_by(parts_per_member))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(elements: &[i64]) -> Value {
        Value::set(elements.iter().map(|&element| Value::Int(element)).collect())
            .expect("a small value")
    }

    #[test]
    fn set_terms_compute_sets_and_refuse_huge_ones() {
        let (a, b) = (set(&[1, 2]), set(&[2, 3]));
        let range = |low, high| Function::Range.apply(&[Value::Int(low), Value::Int(high)]);
        assert_eq!(Function::Union.apply(&[a, b]), range(1, 3));
        assert_eq!(Function::Intersection.apply(&[a, b]), Ok(set(&[2])));
        assert_eq!(Function::Difference.apply(&[a, b]), Ok(set(&[1])));
        assert_eq!(Function::Contains.apply(&[a, Value::Int(3)]), Ok(Value::Int(0)));
        assert_eq!(Function::Union.apply(&[a, Value::Int(3)]), Err(RuntimeError::NotASet));
        assert_eq!(range(2, 1), Ok(set(&[])));
        assert_eq!(range(i64::MIN, i64::MAX), Err(RuntimeError::ValueTooLarge));

        let subsets = Value::set(vec![set(&[]), set(&[1]), set(&[2]), a]).expect("a small value");
        assert_eq!(Function::Subsets.apply(&[a]), Ok(subsets));
        let wide = range(1, 2_000).expect("a small value");
        assert_eq!(Function::Subsets.apply(&[wide]), Err(RuntimeError::ValueTooLarge));
    }

    #[test]
    fn functions_read_sets_and_maps() {
        let map = Function::Map
            .apply(&[Value::Int(7), Value::Int(1), Value::Int(3), Value::Int(4)])
            .expect("a small value");
        assert_eq!(
            members(map).expect("a small value").collect::<Vec<_>>(),
            [Value::Int(3), Value::Int(7)]
        );
        assert_eq!(Function::Sum.apply(&[map]), Ok(Value::Int(5)));
        assert_eq!(Function::Size.apply(&[set(&[4, 4, 9])]), Ok(Value::Int(2)));
        assert_eq!(Function::Sum.apply(&[set(&[4, -1])]), Err(RuntimeError::NegativeElement));
        assert_eq!(Function::Size.apply(&[Value::Int(3)]), Err(RuntimeError::NotASet));
        let twice = [Value::Int(7), Value::Int(1), Value::Int(7), Value::Int(2)];
        assert_eq!(Function::Map.apply(&twice), Err(RuntimeError::KeyTwice));
        let pairs = Function::Entries.apply(&[map]).expect("a map");
        assert_eq!(Function::ToMap.apply(&[pairs]), Ok(map));
        assert_eq!(Function::ToMap.apply(&[set(&[])]), Ok(set(&[])));
        assert_eq!(Function::ToMap.apply(&[set(&[1])]), Err(RuntimeError::NotAPair));
        assert_eq!(Function::ToMap.apply(&[map]), Err(RuntimeError::NotASet));
        assert_eq!(
            Function::Above(Lattice::Set).apply(&[set(&[1, 2]), set(&[2])]),
            Ok(Value::Int(1))
        );
        assert_eq!(
            Function::Above(Lattice::Set).apply(&[set(&[1, 2]), set(&[3])]),
            Ok(Value::Int(0))
        );
    }
}
