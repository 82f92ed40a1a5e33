//! Finds the symbols that can be exchanged without changing the instance, which consists of the
//! network and the given facts. This is condition 1 of [symmetry detection](super).
//!
//! For example, exchanging `a` and `b` maps the facts `peer(#a, b)` and `peer(#b, a)` to each
//! other, whereas an additional `leader(#a)` would have no counterpart.
//!
//! If the exchanges (a b) and (b c) preserve the instance, so does (a c) = (a b)(b c)(a b). So the
//! symbols form classes, and it is enough to compare a symbol with one member of a class. These
//! exchanges generate all permutations of the class. A hash that is the same for all members of a
//! class rules out most comparisons. Each comparison is exact, so the limits below can only lose a
//! symmetry, and never invent one.

use super::{SymbolDifference, exchange, for_each_symbol, located_values, renamed};
use dedalus::plant_bug;
use dedalus::program::{Program, RelationId, Value, When};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use std::hash::BuildHasher;

/// The maximum number of classes with the same hash that a symbol is compared with.
const MAX_TRIES: usize = 32;

/// With more classes than this, a symbol is compared with only one of them.
const MAX_THOROUGH_CLASSES: usize = 4096;

/// All comparisons together may do as much work as this many passes over the facts.
const MAX_PASSES: usize = 64;

/// Returns sorted classes of at least two symbols. Each symbol is a node or occurs in a fact.
/// `overlooked` is a deliberate bug for tests, and otherwise `None`.
pub(super) fn classes(program: &Program, overlooked: Option<SymbolDifference>) -> Vec<Vec<Value>> {
    let mut instance = Instance::new(program, overlooked);

    // Nodes come first, because the work is limited and their symmetry saves the most.
    let (nodes, other_symbols): (Vec<Value>, Vec<Value>) =
        instance.occurrences.keys().partition(|&&symbol| program.node_of(symbol).is_some());

    let mut classes: Vec<Vec<Value>> = Vec::new();
    let mut classes_by_hash: FxHashMap<u64, Vec<usize>> = FxHashMap::default();
    for symbol in nodes.into_iter().chain(other_symbols) {
        let hash = instance.occurrences[&symbol].hash;
        plant_bug!(overlooked, SymbolDifference::Facts, hash = 0);
        let candidates = classes_by_hash.entry(hash).or_default();

        let tries = if classes.len() <= MAX_THOROUGH_CLASSES { MAX_TRIES } else { 1 };
        let mut latest_candidates = candidates.iter().copied().rev().take(tries);
        match latest_candidates.find(|&class| instance.can_exchange(classes[class][0], symbol)) {
            Some(class) => classes[class].push(symbol),
            None => {
                candidates.push(classes.len());
                classes.push(vec![symbol]);
            }
        }
    }

    classes.retain(|class| class.len() > 1);
    classes
}

/// Where a symbol occurs.
#[derive(Default)]
struct Occurrences {
    /// The indices of the facts that have it in a column or as their location.
    facts: Vec<usize>,
    /// A hash of its positions in these facts, which does not depend on the names of symbols.
    hash: u64,
}

/// A given fact whose location is a value, so that it can be renamed like a column.
#[derive(PartialEq, Eq, Hash)]
struct FactKey<'v> {
    location: Value,
    when: When,
    relation: RelationId,
    columns: &'v [Value],
}

/// The given facts of a program, indexed for testing exchanges.
struct Instance<'p> {
    program: &'p Program,
    overlooked: Option<SymbolDifference>,
    facts: FxHashSet<FactKey<'p>>,
    occurrences: BTreeMap<Value, Occurrences>,
    /// The number of symbols in each fact, including its location.
    fact_sizes: Vec<usize>,
    /// The number of symbols that comparisons may still read.
    remaining_work: usize,
}

impl<'p> Instance<'p> {
    fn new(program: &'p Program, overlooked: Option<SymbolDifference>) -> Self {
        let facts = program.facts.iter().map(|given| FactKey {
            location: program.node_value(given.node),
            when: given.when,
            relation: given.fact.relation,
            columns: &given.fact.values,
        });
        let symbolic_nodes = program.nodes.iter().filter(|node| node.symbol().is_some());
        let mut instance = Instance {
            program,
            overlooked,
            facts: facts.collect(),
            occurrences: symbolic_nodes.map(|&node| (node, Occurrences::default())).collect(),
            fact_sizes: vec![0; program.facts.len()],
            remaining_work: 0,
        };

        for index in 0..program.facts.len() {
            instance.note_occurrences(index);
        }
        instance.remaining_work = MAX_PASSES * instance.fact_sizes.iter().sum::<usize>();
        instance
    }

    /// Records the symbols of the given fact with this index.
    fn note_occurrences(&mut self, index: usize) {
        let program = self.program;
        let given = &program.facts[index];

        // Of the values, only integers count, because no exchange changes them.
        let mut fact_hash = FxBuildHasher.hash_one((given.when, given.fact.relation));
        for value in located_values(program, given) {
            fact_hash = FxBuildHasher.hash_one((fact_hash, value.integer()));
        }

        for (column, value) in located_values(program, given).enumerate() {
            // The hash of a symbol is a sum over its occurrences. FxHash is nearly linear, so
            // without scrambling, `a` could get the same sum from `p(a, _), q(_, a)` as from
            // `p(_, a), q(a, _)`.
            let linear_hash = FxBuildHasher.hash_one((fact_hash, column));
            let scrambled_hash = linear_hash.wrapping_mul((linear_hash >> 32) | 1);
            for_each_symbol(value, &mut |symbol| {
                let occurrences = self.occurrences.entry(symbol).or_default();
                occurrences.hash = occurrences.hash.wrapping_add(scrambled_hash);
                if occurrences.facts.last() != Some(&index) {
                    occurrences.facts.push(index);
                }
                self.fact_sizes[index] += 1;
            });
        }
    }

    /// Whether exchanging two symbols preserves the instance. Returns `false` if the work runs out.
    fn can_exchange(&mut self, first: Value, second: Value) -> bool {
        if !self.preserves_network(first, second) {
            return false;
        }
        plant_bug!(self.overlooked, SymbolDifference::Facts, return true);
        self.preserves_facts(first, second)
    }

    /// Whether an exchange maps nodes to nodes with the same restrictions and faults.
    fn preserves_network(&self, first: Value, second: Value) -> bool {
        let program = self.program;
        match (program.node_of(first), program.node_of(second)) {
            (None, None) => true,
            (Some(_), None) | (None, Some(_)) => {
                plant_bug!(self.overlooked, SymbolDifference::Network, return true);
                false
            }
            (Some(first), Some(second)) => {
                let same_delivery = program.is_serial(first) == program.is_serial(second);
                let same_faults = program.faults.allow_at(first) == program.faults.allow_at(second);
                plant_bug!(self.overlooked, SymbolDifference::Serial, same_delivery = true);
                plant_bug!(self.overlooked, SymbolDifference::Faulty, same_faults = true);
                same_delivery && same_faults
            }
        }
    }

    /// Whether an exchange maps each given fact with one of its symbols to a given fact.
    fn preserves_facts(&mut self, first: Value, second: Value) -> bool {
        let swap = |symbol| exchange((first, second), symbol);
        let affected =
            self.occurrences[&first].facts.iter().chain(&self.occurrences[&second].facts);
        for &index in affected {
            if self.remaining_work < self.fact_sizes[index] {
                return false;
            }
            self.remaining_work -= self.fact_sizes[index];

            let given = &self.program.facts[index];
            let columns: Vec<Value> =
                given.fact.values.iter().map(|&value| renamed(value, &swap)).collect();
            let image = FactKey {
                location: swap(self.program.node_value(given.node)),
                when: given.when,
                relation: given.fact.relation,
                columns: &columns,
            };
            if !self.facts.contains(&image) {
                return false;
            }
        }
        true
    }
}
