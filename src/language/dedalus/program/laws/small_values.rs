//! Enumerates small values of each lattice type, on which the parent module tests joins and
//! functions.

use crate::lattice::Lattice;
use crate::program::{SymbolId, Symbols, Value};
use itertools::{Itertools, iproduct};
use std::ops::RangeInclusive;

/// The maximum number of tuples of a type.
const MAX_TUPLES: usize = 1_000;

/// If there are more tuples, we step through them by this prime, so that every field varies.
const STRIDE: usize = 7_919;

/// The size of a [`Universe`].
struct Bounds {
    symbols: usize,
    integers: RangeInclusive<i64>,
    max_elements: usize,
}

const BOUNDS: [Bounds; 5] = [
    Bounds { symbols: 2, integers: 1..=1, max_elements: 1 },
    Bounds { symbols: 2, integers: 1..=2, max_elements: 1 },
    Bounds { symbols: 3, integers: 1..=1, max_elements: 2 },
    Bounds { symbols: 2, integers: -1..=2, max_elements: 1 },
    Bounds { symbols: 3, integers: 0..=2, max_elements: 2 },
];

/// A few symbols and integers, from which compound values are built.
pub(super) struct Universe {
    symbols: Vec<Value>,
    integers: Vec<Value>,
    /// The maximum size of sets and maps.
    max_elements: usize,
}

/// Returns the universes to try, starting with the smallest. They use the program's first symbols.
pub(super) fn universes(symbols: &Symbols) -> impl Iterator<Item = Universe> {
    BOUNDS.into_iter().map(|bounds| {
        let symbol_count = symbols.len().min(bounds.symbols) as u32;
        Universe {
            symbols: (0..symbol_count).map(SymbolId).map(Value::Symbol).collect(),
            integers: bounds.integers.map(Value::Int).collect(),
            max_elements: bounds.max_elements,
        }
    })
}

impl Universe {
    /// Returns small values of a type. Without a type, returns integers and symbols.
    pub(super) fn values(&self, lattice: Option<&Lattice>) -> Vec<Value> {
        let Some(lattice) = lattice else {
            return self.integers.iter().chain(&self.symbols).copied().collect();
        };
        match lattice {
            Lattice::Max | Lattice::Min => self.integers.clone(),
            Lattice::Bool(truth) => vec![*truth],
            Lattice::Set => {
                self.subsets(&self.symbols).filter_map(|set| Value::set(set).ok()).collect()
            }
            Lattice::Map(values) => self.maps(&self.symbols, &self.values(Some(values))),
            Lattice::Dom(types) => {
                let (versions, values) = &**types;
                let maps = self.maps(&self.values(Some(versions)), &self.values(Some(values)));
                // Keep those in normal form, where no version dominates another.
                maps.into_iter().filter(|&map| lattice.normalize(map) == Ok(Some(map))).collect()
            }
            Lattice::Finite(order) => order.definition.elements().to_vec(),
            Lattice::Record(fields) => self.tuples(fields.iter().map(Some)),
            Lattice::UserDefined(declared) => {
                self.tuples(declared.definition.fields.iter().map(Option::as_ref))
            }
        }
    }

    /// Returns the nonempty subsets of at most `max_elements` items, the smaller ones first.
    fn subsets<T: Copy>(&self, items: &[T]) -> impl Iterator<Item = Vec<T>> {
        (1..=self.max_elements).flat_map(|size| items.iter().copied().combinations(size))
    }

    fn maps(&self, keys: &[Value], values: &[Value]) -> Vec<Value> {
        let all_entries: Vec<_> =
            iproduct!(keys, values).map(|(&key, &value)| (key, value)).collect();
        let maps = self.subsets(&all_entries).filter_map(|mut entries| {
            entries.sort_unstable();
            entries.dedup_by_key(|(key, _)| *key);
            Value::map(entries).ok()
        });
        maps.unique().collect()
    }

    /// Returns the Cartesian product of the values of the fields, thinned out to [`MAX_TUPLES`].
    fn tuples<'l>(&self, fields: impl Iterator<Item = Option<&'l Lattice>>) -> Vec<Value> {
        let mut prefixes: Vec<Vec<Value>> = vec![Vec::new()];
        for field in fields {
            let values = self.values(field);
            let product_size = prefixes.len() * values.len();
            let stride = if product_size > MAX_TUPLES { STRIDE } else { 1 };

            let mut extended = Vec::new();
            for sample in 0..product_size.min(MAX_TUPLES) {
                let index = sample * stride % product_size;
                let mut tuple = prefixes[index / values.len()].clone();
                tuple.push(values[index % values.len()]);
                extended.push(tuple);
            }
            prefixes = extended;
        }
        prefixes.into_iter().filter_map(|fields| Value::tuple(fields).ok()).collect()
    }
}
