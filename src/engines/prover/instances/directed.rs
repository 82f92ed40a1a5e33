//! Instances whose inputs have the numbers that certain rules need.
//!
//! Suppose that `heavy(W) :- weight(W);` feeds a rule with the condition `2 * W > 101`, which the
//! solver satisfies with `heavy(51)`. The columns of `heavy` and `weight` are in the same
//! [class](crate::translate::sorts), so an instance with `weight(51)` is likely to have runs that
//! fire the rule.

use super::inputs::{Domain, classes_from_end};
use super::{GeneratedInstance, InstanceGenerator};
use dedalus::program::{Fact, Value};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::{BTreeMap, BTreeSet};

/// The number of seeds that are tried, since the assumptions may exclude the numbers.
const TRIES: u64 = 32;

/// The probability that a value is replaced by one of the numbers for its class.
const REPLACEMENT_RATE: f64 = 0.8;

/// Integers for some classes of columns.
type Numbers = BTreeMap<usize, Vec<Value>>;

impl InstanceGenerator {
    /// Iterates over instances whose inputs take numbers from `solutions`, which are sets of facts
    /// with their locations. There are none if no input can pass on such a number.
    pub(crate) fn directed(
        &self,
        solutions: &BTreeSet<BTreeSet<Fact>>,
    ) -> impl Iterator<Item = GeneratedInstance> {
        let mut candidates: Vec<Numbers> =
            solutions.iter().map(|facts| self.numbers_for_inputs(facts)).collect();
        candidates.retain(|numbers| !numbers.is_empty());
        candidates.sort();
        candidates.dedup();

        (0..TRIES).filter_map(move |seed| {
            // The solutions take turns in having priority. The others fill in the remaining
            // classes, because one comparison may guard another.
            let mut numbers = candidates.iter().cycle().nth(seed as usize)?.clone();
            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            let shuffled = candidates.sample(random, candidates.len());
            for (class, values) in shuffled.flatten() {
                numbers.entry(*class).or_insert_with(|| values.clone());
            }
            self.with_numbers(&numbers, seed, random).filter(GeneratedInstance::is_small)
        })
    }

    /// Returns the integers of some facts, for those classes in which an input has integers.
    fn numbers_for_inputs(&self, facts: &BTreeSet<Fact>) -> Numbers {
        let numeric_classes = self.numeric_input_classes();
        let mut numbers = Numbers::new();
        for fact in facts {
            let classes = classes_from_end(&self.rules, fact.relation);
            for (class, &value) in classes.zip(fact.values.iter().rev()) {
                if numeric_classes.contains(&class) && value.integer().is_some() {
                    numbers.entry(class).or_default().push(value);
                }
            }
        }
        numbers
    }

    fn numeric_input_classes(&self) -> BTreeSet<usize> {
        let mut numeric = BTreeSet::new();
        for relation in &self.relations {
            let classes = classes_from_end(&self.rules, relation.id);
            for (class, domain) in classes.zip(relation.domains.iter().rev()) {
                if let Domain::Values(values) = domain
                    && values.iter().any(|value| value.integer().is_some())
                {
                    numeric.insert(class);
                }
            }
        }
        numeric
    }

    /// Adds random inputs to the program's own instance, or to a random one, and replaces most of
    /// their integers by `numbers`.
    fn with_numbers(
        &self,
        numbers: &Numbers,
        seed: u64,
        random: &mut ChaCha8Rng,
    ) -> Option<GeneratedInstance> {
        let base = self.original_or_random(seed)?;
        let nodes = base.nodes();
        let mut inputs = base.inputs;
        inputs.extend(self.random_inputs_without_roles(&nodes, random));

        let mut changed = BTreeSet::new();
        for mut input in inputs {
            let classes = classes_from_end(&self.rules, input.fact.relation);
            for (class, value) in classes.zip(input.fact.values.iter_mut().rev()) {
                if let Some(candidates) = numbers.get(&class)
                    && random.random_bool(REPLACEMENT_RATE)
                {
                    *value = *candidates.choose(random)?;
                }
            }
            changed.insert(input);
        }
        self.repair(&nodes, changed, random)
    }
}
