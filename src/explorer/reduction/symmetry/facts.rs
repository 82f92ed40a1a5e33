//! Finds the symbols that can be exchanged without changing the instance.
//!
//! If the exchanges (a b) and (b c) keep the instance, so does (a c) = (a b)(b c)(a b). So the
//! symbols form classes, and it is enough to compare a symbol with one member of a class. These
//! exchanges generate all permutations of the class. A hash that is the same for all members of a
//! class rules out most comparisons. Each comparison is exact.

use super::{Difference, each_symbol, exchange, renamed};
use dedalus::mutation::is_planted;
use dedalus::program::{Program, RelationId, Value, When};
use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use search::sorting::InsertAll;
use std::collections::BTreeMap;
use std::hash::BuildHasher;

/// The maximum number of classes with the same hash that a symbol is compared with.
const MAX_TRIES: usize = 32;

/// The maximum number of classes for which [`MAX_TRIES`] applies. With more, a symbol is compared
/// with one class.
const MAX_THOROUGH_CLASSES: usize = 4096;

/// The maximum number of times that comparisons read each symbol of the facts, on average.
const MAX_READINGS: usize = 64;

/// Where a symbol occurs.
#[derive(Default)]
struct Occurrences {
    /// The indexes of the facts that contain it, or that hold at it.
    facts: Vec<usize>,
    /// A hash of these facts that does not depend on names.
    hash: u64,
}

struct Instance<'p> {
    program: &'p Program,
    overlooked: Option<Difference>,
    facts: FxHashSet<(Value, When, RelationId, &'p [Value])>,
    /// The number of symbols in each fact, with its location.
    sizes: Vec<usize>,
    /// The number of symbols that comparisons may still read.
    work: usize,
}

/// Returns sorted classes of at least two symbols. Each is a node or occurs in a fact.
pub fn classes(program: &Program, overlooked: Option<Difference>) -> Vec<Vec<Value>> {
    let (symbols, sizes) = occurrences(program);
    let facts = program.facts.iter();
    let facts = facts.map(|given| {
        (program.node_value(given.node), given.when, given.fact.relation, &*given.fact.values)
    });
    let work = MAX_READINGS * sizes.iter().sum::<usize>();
    let mut instance = Instance { program, overlooked, facts: facts.collect(), sizes, work };
    let mut classes: Vec<Vec<Value>> = Vec::new();
    let mut by_hash: FxHashMap<u64, Vec<usize>> = FxHashMap::default();
    // Nodes come first, because the work is limited and their symmetry saves most.
    let (nodes, others): (Vec<_>, Vec<_>) =
        symbols.iter().partition(|(symbol, _)| program.node_of(**symbol).is_some());
    for (&symbol, own) in nodes.into_iter().chain(others) {
        let alike = by_hash
            .entry(if is_planted(overlooked, Difference::Facts) { 0 } else { own.hash })
            .or_default();
        let tries = if classes.len() <= MAX_THOROUGH_CLASSES { MAX_TRIES } else { 1 };
        let found = alike.iter().rev().take(tries).find(|&&class| {
            let pair = (classes[class][0], symbol);
            instance.keeps_network(pair) && instance.keeps_facts(pair, [&symbols[&pair.0], own])
        });
        if let Some(&class) = found {
            classes[class].push(symbol);
        } else {
            alike.push(classes.len());
            classes.push(vec![symbol]);
        }
    }
    classes.retain(|class| class.len() > 1);
    classes
}

/// Returns where each symbol occurs, and the number of symbols in each fact.
fn occurrences(program: &Program) -> (BTreeMap<Value, Occurrences>, Vec<usize>) {
    let nodes = program.nodes.iter().filter(|node| node.symbol().is_some());
    let mut symbols: BTreeMap<Value, Occurrences> =
        nodes.map(|&node| (node, Occurrences::default())).insert_all();
    let mut sizes = vec![0; program.facts.len()];
    for (index, given) in program.facts.iter().enumerate() {
        let values = || {
            std::iter::once(program.node_value(given.node)).chain(given.fact.values.iter().copied())
        };
        let start = FxBuildHasher.hash_one((given.when, given.fact.relation));
        let shape =
            values().fold(start, |hash, value| FxBuildHasher.hash_one((hash, value.integer())));
        for (column, value) in values().enumerate() {
            let hash = FxBuildHasher.hash_one((shape, column));
            each_symbol(value, &mut |symbol| {
                let own = symbols.entry(symbol).or_default();
                // A sum of linear hashes would not tell which column belongs to which fact.
                own.hash = own.hash.wrapping_add(hash.wrapping_mul(hash >> 32 | 1));
                if own.facts.last() != Some(&index) {
                    own.facts.push(index);
                }
                sizes[index] += 1;
            });
        }
    }
    (symbols, sizes)
}

impl Instance<'_> {
    /// Returns whether an exchange maps nodes to nodes with the same restrictions and faults.
    fn keeps_network(&self, pair: (Value, Value)) -> bool {
        let program = self.program;
        let same = |difference, is_same: bool| is_same || is_planted(self.overlooked, difference);
        let (a, b) = match (program.node_of(pair.0), program.node_of(pair.1)) {
            (Some(a), Some(b)) => (a, b),
            (a, b) => return same(Difference::Network, a == b),
        };
        same(Difference::Serial, program.is_serial(a) == program.is_serial(b))
            && same(Difference::Faulty, program.faults.allow(a) == program.faults.allow(b))
    }

    /// Returns whether an exchange maps each fact with one of its symbols to a fact. Returns
    /// `false` if no work is left.
    fn keeps_facts(&mut self, pair: (Value, Value), occurrences: [&Occurrences; 2]) -> bool {
        let image = |symbol| exchange(pair, symbol);
        let mut facts = occurrences.into_iter().flat_map(|own| &own.facts);
        is_planted(self.overlooked, Difference::Facts)
            || facts.all(|&index| {
                let Some(work) = self.work.checked_sub(self.sizes[index]) else { return false };
                self.work = work;
                let given = &self.program.facts[index];
                let values: Vec<Value> =
                    given.fact.values.iter().map(|&value| renamed(value, &image)).collect();
                let node = image(self.program.node_value(given.node));
                self.facts.contains(&(node, given.when, given.fact.relation, &values))
            })
    }
}
