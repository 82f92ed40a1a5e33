//! Functions on values: tuples, sets and maps, and what rules can ask of them.
//!
//! To add a function that programs can call, define it here: its name, its [`Role`] and its result.
//! The parser, all evaluators and the checks follow from that.

use crate::lattice::Lattice;
use crate::value::{Shape, TooLarge, Value};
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
    #[error("does arithmetic on a symbol")]
    ArithmeticOnSymbol,
    /// `<`, `<=`, `>` or `>=` between an integer and a symbol, in a column that must hold integers.
    #[error("orders an integer and a symbol")]
    OrdersIntegerAndSymbol,
    /// A function or `in` reads a value that is neither a set nor a map.
    #[error("uses a value that is not a set as a set")]
    NotASet,
    /// `sum(S)` meets a negative element. So the sum could shrink when the set grows.
    #[error("adds up a set that has a negative element")]
    NegativeElement,
    /// A map gives two values to one key.
    #[error("gives two values to one key of a map")]
    KeyTwice,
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

impl From<TooLarge> for RuntimeError {
    fn from(_: TooLarge) -> Self {
        RuntimeError::ValueTooLarge
    }
}

/// A join or a function that a program declares.
pub trait Call: Any + std::fmt::Debug + Send + Sync + UnwindSafe + RefUnwindSafe {
    /// Computes the function.
    ///
    /// # Errors
    /// Fails if no clause applies, or if an expression fails.
    fn call(&self, arguments: &[Value]) -> Result<Value, RuntimeError>;
}

/// Something that a program declares. Its name identifies it within the program.
#[derive(Debug)]
pub struct Declared<T> {
    /// The name in the program.
    pub name: Arc<str>,
    /// What the name stands for.
    pub meaning: Arc<T>,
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
        Declared { name: self.name.clone(), meaning: self.meaning.clone() }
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
pub struct OwnFunction {
    /// The types of the parameters, where declared.
    pub parameters: Vec<Option<Lattice>>,
    /// The type of the result, where declared.
    pub result: Option<Lattice>,
    /// How the result depends on each argument, if the program promises that.
    pub role: Option<Role>,
    /// The function itself.
    pub body: Arc<dyn Call>,
    /// Set if the promise is proved for all values.
    pub proved: OnceLock<()>,
    /// Without a proof, the arguments so far: the first [`MAX_MET`] in their order.
    /// `Program::broken_law` checks the promise on them.
    pub met: Mutex<BTreeSet<Vec<Value>>>,
}

/// The maximum number of values of a declared type or function to remember, on which its laws are
/// checked.
pub const MAX_MET: usize = 40;

/// Adds to values that are remembered, and keeps the first ones.
pub fn meet<T: Ord>(met: &Mutex<BTreeSet<T>>, more: impl IntoIterator<Item = T>) {
    let mut met = met.lock().unwrap_or_else(PoisonError::into_inner);
    met.extend(more);
    while met.len() > MAX_MET {
        met.pop_last();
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
    /// Whether the first value is equal to the second or above it in a lattice: 1 or 0.
    Above(Lattice),
    /// The least value that is above all arguments in a lattice.
    Join(Lattice),
    /// `V | W`, before it is known in which lattice.
    Merge,
    /// `versions(V)`: the join of all versions. Their type is not known before names are resolved.
    Versions(Option<Box<Lattice>>),
    /// `values(V)`: the elements of the values of all versions, as a set.
    Values,
    /// A function that the program declares.
    Own(Declared<OwnFunction>),
}

/// How the result of a function depends on an argument that grows in a lattice.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// It grows, too, and the result for a join is the join of the results. (Bloom^L: a morphism.)
    Morphism,
    /// It grows, too.
    Monotone,
}

impl Function {
    /// Returns whether this function is monotonic only by a law that the program declares, and that
    /// has no proof (W1703).
    pub fn has_unproved_law(&self) -> bool {
        match self {
            Function::Own(own) => own.meaning.role.is_some() && own.meaning.proved.get().is_none(),
            Function::Above(lattice) | Function::Join(lattice) => !lattice.is_proved(),
            Function::Versions(Some(lattice)) => !lattice.is_proved(),
            _ => false,
        }
    }

    /// The functions that programs can call by name, with their names and the number of their
    /// arguments. `at(M, k)` is not among them, because it may have no value; the resolver replaces
    /// it.
    const NAMED: [(&'static str, Function, usize); 6] = [
        ("size", Function::Size, 1),
        ("sum", Function::Sum, 1),
        ("min", Function::Min, 2),
        ("max", Function::Max, 2),
        ("versions", Function::Versions(None), 1),
        ("values", Function::Values, 1),
    ];

    /// The names that programs can call.
    pub fn names() -> impl Iterator<Item = &'static str> {
        Self::NAMED.iter().map(|(name, ..)| *name).chain(["at"])
    }

    /// Whether programs can call a function with this name.
    pub fn is_name(name: &str) -> bool {
        Self::names().any(|known| known == name)
    }

    /// Returns the function with this name, and the number of its arguments.
    pub fn named(name: &str) -> Option<(Function, usize)> {
        let found = Self::NAMED.iter().find(|(known, ..)| *known == name);
        found.map(|(_, function, arguments)| (function.clone(), *arguments))
    }

    /// Returns the function for an argument of this type, if its result depends on the type.
    pub fn for_type(&self, lattice: &Lattice) -> Option<Function> {
        match (self, lattice) {
            (Function::Merge, _) => Some(Function::Join(lattice.clone())),
            (Function::Versions(None), Lattice::Dom(types)) => {
                Some(Function::Versions(Some(types.0.clone().into())))
            }
            _ => None,
        }
    }

    /// Returns the type of the result if the argument with this number has the type `lattice`, and
    /// how the result depends on it. The other arguments must not change. Returns `None` if the
    /// result does not grow with the argument.
    pub fn of_lattice(&self, argument: usize, lattice: &Lattice) -> Option<(Lattice, Role)> {
        match (self, lattice) {
            (Function::Size, Lattice::Set | Lattice::Map(_)) | (Function::Sum, Lattice::Set) => {
                Some((Lattice::Max, Role::Monotone))
            }
            (Function::Sum, Lattice::Map(values)) if **values == Lattice::Max => {
                Some((Lattice::Max, Role::Monotone))
            }
            (Function::Min | Function::Max, Lattice::Max | Lattice::Min) => {
                Some((lattice.clone(), Role::Morphism))
            }
            (Function::Map, _) if argument % 2 == 1 => {
                Some((Lattice::Map(lattice.clone().into()), Role::Morphism))
            }
            (Function::Join(joined), _) if joined == lattice => {
                Some((lattice.clone(), Role::Morphism))
            }
            (Function::Merge, _) => Some((lattice.clone(), Role::Morphism)),
            (Function::Versions(_), Lattice::Dom(types)) => Some((types.0.clone(), Role::Morphism)),
            (Function::Own(own), _) => {
                let is_expected = own.meaning.parameters.get(argument)?.as_ref() == Some(lattice);
                if is_expected {
                    Some((own.meaning.result.clone()?, own.meaning.role?))
                } else {
                    None
                }
            }
            _ => None,
        }
    }

    /// Computes the function.
    ///
    /// # Errors
    /// Fails if an argument is no set or map, and on the conditions that [`RuntimeError`]
    /// describes.
    pub fn apply(&self, arguments: &[Value]) -> Result<Value, RuntimeError> {
        match (self, arguments) {
            (Function::Tuple, _) => Ok(Value::tuple(arguments.to_vec())?),
            (Function::Set, _) => Ok(Value::set(arguments.to_vec())?),
            (Function::Map, _) => {
                let mut entries: Vec<(Value, Value)> =
                    arguments.chunks_exact(2).map(|one| (one[0], one[1])).collect();
                entries.sort_unstable();
                entries.dedup();
                if entries.windows(2).any(|pair| pair[0].0 == pair[1].0) {
                    return Err(RuntimeError::KeyTwice);
                }
                Ok(Value::map(entries)?)
            }
            (Function::Size, &[all]) => Ok(Value::Int(members(all)?.len() as i64)),
            (Function::Sum, &[all]) => {
                let mut sum = 0i64;
                let values: Vec<Value> = match all.elements() {
                    Some(elements) => elements.to_vec(),
                    None => all
                        .entries()
                        .ok_or(RuntimeError::NotASet)?
                        .map(|(_, value)| value)
                        .collect(),
                };
                for value in values {
                    let value = value.integer().ok_or(RuntimeError::ArithmeticOnSymbol)?;
                    if value < 0 {
                        return Err(RuntimeError::NegativeElement);
                    }
                    sum = sum.checked_add(value).ok_or(RuntimeError::IntegerBeyond64Bits)?;
                }
                Ok(Value::Int(sum))
            }
            (Function::Min, &[a, b]) => Ok(a.min(b)),
            (Function::Max, &[a, b]) => Ok(a.max(b)),
            (Function::Entries, &[all]) => {
                let entries = all.entries().ok_or(RuntimeError::NotASet)?;
                let pairs: Result<Vec<Value>, TooLarge> =
                    entries.map(|(key, value)| Value::tuple(vec![key, value])).collect();
                Ok(Value::set(pairs?)?)
            }
            (Function::Above(lattice), &[a, b]) => {
                let admitted = (lattice.admit(a)?, lattice.admit(b)?);
                Ok(Value::Int(i64::from(match admitted {
                    (_, None) => true,
                    (None, Some(_)) => false,
                    (Some(a), Some(b)) => lattice.join(a, b)? == a,
                })))
            }
            (Function::Join(lattice), _) => {
                let mut joined = None;
                for &argument in arguments {
                    joined = match (joined, lattice.admit(argument)?) {
                        (Some(a), Some(b)) => Some(lattice.join(a, b)?),
                        (a, b) => a.or(b),
                    };
                }
                joined.map_or_else(|| Ok(Value::set(Vec::new())?), Ok)
            }
            (Function::Versions(Some(versions)), &[all]) => {
                let all: Vec<Value> = all
                    .entries()
                    .ok_or(RuntimeError::NotASet)?
                    .map(|(version, _)| version)
                    .collect();
                Function::Join((**versions).clone()).apply(&all)
            }
            (Function::Values, &[all]) => {
                let values = all.entries().ok_or(RuntimeError::NotASet)?.map(|(_, value)| value);
                let elements = values.flat_map(|value| {
                    members(value).map_or_else(|_| vec![value], Iterator::collect)
                });
                Ok(Value::set(elements.collect())?)
            }
            (Function::Own(own), _) => {
                if own.meaning.role.is_some() && own.meaning.proved.get().is_none() {
                    meet(&own.meaning.met, [arguments.to_vec()]);
                }
                own.meaning.body.call(arguments)
            }
            _ => unreachable!("internal error: a function with a wrong number of arguments"),
        }
    }
}

/// Returns the elements of a set, or the keys of a map.
///
/// # Errors
/// Fails if the value is neither.
pub fn members(all: Value) -> Result<impl ExactSizeIterator<Item = Value> + Clone, RuntimeError> {
    let compound = all
        .compound()
        .filter(|compound| compound.shape() != Shape::Tuple)
        .ok_or(RuntimeError::NotASet)?;
    let every = if compound.shape() == Shape::Map { 2 } else { 1 };
    Ok(compound.parts().iter().copied().step_by(every))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(elements: &[i64]) -> Value {
        Value::set(elements.iter().map(|&element| Value::Int(element)).collect())
            .expect("a small value")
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
