//! Instances whose inputs have the numbers that certain rules need.
//!
//! Suppose that `heavy(W) :- weight(W);` feeds a rule with the condition `2 * W > 101`, which the
//! solver passes with `heavy(51)`. The columns of `heavy` and `weight` are in the same
//! [class](crate::translate::sorts), so an instance with `weight(51)` is likely to have runs that
//! fire the rule.

use super::{Generator, Input, Instance};
use dedalus::program::{Fact, RelationId, Value};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::{BTreeMap, BTreeSet};

/// The number of seeds that are tried, since the assumptions may exclude the numbers.
const TRIES: u64 = 32;

/// Integers for some classes of columns.
type Numbers = BTreeMap<usize, Vec<Value>>;

impl Generator {
    /// Iterates over instances whose inputs take numbers from `solutions`, which are sets of facts
    /// with their locations. There are none if no input can pass on such a number.
    pub(crate) fn directed(
        &self,
        solutions: &BTreeSet<BTreeSet<Fact>>,
    ) -> impl Iterator<Item = Instance> {
        let mut all: BTreeSet<Numbers> =
            solutions.iter().map(|facts| self.numbers_for_inputs(facts)).collect();
        all.remove(&Numbers::new());
        let all = Vec::from_iter(all);

        (0..TRIES).filter_map(move |seed| {
            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            // One rule comes first in turn. The other classes get numbers too, because one
            // comparison may guard another.
            let mut numbers = all.iter().cycle().nth(seed as usize)?.clone();
            for (class, values) in all.sample(random, all.len()).flatten() {
                numbers.entry(*class).or_insert_with(|| values.clone());
            }
            self.with_numbers(&numbers, seed, random).filter(Instance::is_small)
        })
    }

    /// Returns the integers of some facts, for those classes in which an input has integers.
    fn numbers_for_inputs(&self, facts: &BTreeSet<Fact>) -> Numbers {
        let mut numeric = BTreeSet::new();
        for (relation, columns) in &self.relations {
            for (class, domain) in self.classes_from_end(*relation).zip(columns.iter().rev()) {
                if domain.iter().flatten().any(|value| value.integer().is_some()) {
                    numeric.insert(class);
                }
            }
        }

        let mut numbers = Numbers::new();
        for fact in facts {
            for (class, &value) in
                self.classes_from_end(fact.relation).zip(fact.values.iter().rev())
            {
                if numeric.contains(&class) && value.integer().is_some() {
                    numbers.entry(class).or_default().push(value);
                }
            }
        }
        numbers
    }

    /// Adds random inputs to the program's own instance, or to a random one, and replaces most of
    /// their integers by `numbers`.
    fn with_numbers(
        &self,
        numbers: &Numbers,
        seed: u64,
        random: &mut ChaCha8Rng,
    ) -> Option<Instance> {
        let Instance { mut inputs, program } = self.own_or_random(seed)?;
        let nodes = program.nodes.into_iter().collect();
        let is_role =
            |(_, _, fact): &Input| self.roles.iter().any(|(role, _)| *role == fact.relation);
        inputs
            .extend(self.random_inputs(&nodes, random).into_iter().filter(|input| !is_role(input)));

        let mut changed = BTreeSet::new();
        for (node, when, mut fact) in inputs {
            for (class, value) in
                self.classes_from_end(fact.relation).zip(fact.values.iter_mut().rev())
            {
                if let Some(candidates) = numbers.get(&class)
                    && random.random_bool(0.8)
                {
                    *value = *candidates.choose(random)?;
                }
            }
            changed.insert((node, when, fact));
        }
        self.repair(&nodes, changed, random)
    }

    /// Iterates over the classes of a relation's columns, from the last one because only some
    /// predicates have a location.
    fn classes_from_end(&self, relation: RelationId) -> impl Iterator<Item = usize> {
        self.rules.predicates[relation.0 as usize].classes.iter().rev().copied()
    }
}
