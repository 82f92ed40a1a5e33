//! Explains why a state space is large, for the advice that comes with an inconclusive answer.
//!
//! We look at evenly spaced states of a search, and count the *variants* of each relation, that is,
//! the distinct sets of facts that it has in them. We also look for columns that behave like
//! unbounded counters, because they reach a new minimum or maximum late in the search. All of this
//! is heuristic, and no verdict depends on it.

use super::{AsynchronousSystem, buffer, local};
use crate::eval::store::FactId;
use crate::system::local::{LocalId, LocalSteps};
use dedalus::program::{NodeId, Program, RelationId, RuleKind, Value};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

const MAX_SAMPLES: usize = 1 << 11;

/// After this many facts, further local states are only counted, and not evaluated.
const MAX_FACTS: usize = 1 << 19;

/// A growing column has at least this many values, unless there are very few samples.
const MANY_VALUES: usize = 12;

/// A column has stopped growing if the number of states has grown by this factor since the column
/// last reached a new minimum or maximum.
const GROWTH_ENDS_AFTER: usize = 4;

/// The same factor for the stricter test whether a column has settled.
const SETTLED_AFTER: usize = 32;

/// What varies most in a sample of states. Each list starts with the greatest count, and has no
/// count below 2. A column is given by its relation and its index.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateProfile {
    /// The number of states in the sample.
    pub states: usize,
    /// For each node, the number of its distinct local states.
    pub nodes: Vec<(NodeId, usize)>,
    /// For each relation with an `@next` rule, the number of distinct sets of facts that it has, at
    /// the node where it has the most.
    pub relations: Vec<(RelationId, usize)>,
    /// For each relation of messages, the number of distinct combinations of them in flight.
    pub messages: Vec<(RelationId, usize)>,
    /// The columns that have many values, and reached a new minimum or maximum after the first
    /// quarter of the search.
    pub growing: BTreeSet<(RelationId, usize)>,
    /// The columns that may still be growing, each with its number of values. A wide search is too
    /// shallow for a counter to get far, so here it is enough that a column has three values, and
    /// did not reach its extremes at the very start.
    pub unsettled: BTreeMap<(RelationId, usize), usize>,
}

/// A fact at a node or in flight. `route` and `amount` only serve to tell variants apart, so each
/// search can encode them in its own way.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SampledFact {
    /// Identifies where a message is going. 0 for a fact at a node.
    pub route: u32,
    /// The fact, or the content of the message.
    pub fact: FactId,
    /// Stands for the copies of a message. 1 for a fact at a node.
    pub amount: u32,
}

/// What a profile needs to know about one state.
#[derive(Debug, Default)]
pub struct SampledState {
    /// The local state of each node, or `None` to ignore the node, for example after a crash.
    pub locals: Vec<Option<LocalId>>,
    /// The messages in flight.
    pub in_flight: Vec<SampledFact>,
}

/// Returns evenly spaced indices below `state_count`, which end with the last state.
pub fn sample_indices(state_count: usize) -> impl Iterator<Item = usize> {
    let sample_count = state_count.min(MAX_SAMPLES) as u64;
    (1..=sample_count).map(move |sample| (sample * state_count as u64 / sample_count) as usize - 1)
}

impl AsynchronousSystem<'_> {
    /// Profiles a search that has found `state_count` states. `state_at` returns them by index, in
    /// the order of discovery. Only local states and buffers are read, and a local state
    /// contributes no facts if its idle step fails or reaches a limit.
    pub fn profile<'s>(
        &mut self,
        state_count: usize,
        state_at: &dyn Fn(usize) -> &'s [u32],
    ) -> StateProfile {
        let states: Vec<SampledState> =
            sample_indices(state_count).map(|index| self.sample(state_at(index))).collect();
        self.profile_samples(&states)
    }

    fn sample(&self, state: &[u32]) -> SampledState {
        let mut sample = SampledState::default();
        for node in self.program.node_ids() {
            sample.locals.push(Some(local(state, node)));
            self.traffic.for_each_message(buffer(state, node), node, |link, fact, copies| {
                sample.in_flight.push(SampledFact { route: link, fact, amount: copies });
            });
        }
        sample
    }

    /// Like [`Self::profile`], for a search that has already picked its states with
    /// [`sample_indices`].
    pub fn profile_samples(&mut self, states: &[SampledState]) -> StateProfile {
        let mut profiler = Profiler::new(self.program, &mut self.steps);
        for state in states {
            profiler.add_sample(state);
        }
        profiler.finish()
    }

    /// Returns the first node with the most distinct messages in flight to it, and their number.
    /// Returns `None` if no message is in flight.
    pub fn fullest_buffer(&self, state: &[u32]) -> Option<(NodeId, usize)> {
        let mut fullest = None;
        let mut max_count = 0;
        for node in self.program.node_ids() {
            let mut count = 0;
            self.traffic.for_each_message(buffer(state, node), node, |_, _, _| count += 1);
            if count > max_count {
                max_count = count;
                fullest = Some((node, count));
            }
        }
        fullest
    }
}

/// Accumulates a [`StateProfile`], one sample at a time.
struct Profiler<'a> {
    steps: &'a mut LocalSteps,
    /// The relations with an `@next` rule.
    carried_relations: BTreeSet<RelationId>,
    /// The number of samples that are complete, which is also the index of the current one.
    sample_count: usize,
    facts_left: usize,
    /// The distinct local states of each node.
    locals: Vec<BTreeSet<LocalId>>,
    carried_variants: BTreeMap<(RelationId, NodeId), Variants>,
    message_variants: BTreeMap<RelationId, Variants>,
    /// For each column, its values, each with the index of the first sample that has it.
    columns: BTreeMap<(RelationId, usize), BTreeMap<Value, usize>>,
}

impl<'a> Profiler<'a> {
    fn new(program: &Program, steps: &'a mut LocalSteps) -> Self {
        let inductive_rules = program.rules_of_kind(RuleKind::Inductive);
        Profiler {
            steps,
            carried_relations: inductive_rules.map(|rule| rule.head.relation).collect(),
            sample_count: 0,
            facts_left: MAX_FACTS,
            locals: vec![BTreeSet::new(); program.nodes.len()],
            carried_variants: BTreeMap::new(),
            message_variants: BTreeMap::new(),
            columns: BTreeMap::new(),
        }
    }

    fn add_sample(&mut self, sample: &SampledState) {
        self.add_column_values(&sample.in_flight);
        for (relation, messages) in self.group_by_relation(&sample.in_flight) {
            self.message_variants.entry(relation).or_default().add(messages);
        }

        for (node, &local) in NodeId::enumerate(&sample.locals) {
            if let Some(local) = local {
                self.add_local_state(node, local);
            }
        }
        self.sample_count += 1;
    }

    /// Adds the facts of the idle step from a local state, unless that state was seen before.
    fn add_local_state(&mut self, node: NodeId, local: LocalId) {
        let is_new = self.locals[node].insert(local);
        if !is_new || self.facts_left == 0 {
            return;
        }

        let nothing_delivered = &[];
        let derived = self.steps.derived(node, local, nothing_delivered).unwrap_or_default();
        self.facts_left = self.facts_left.saturating_sub(derived.len());
        let facts: Vec<SampledFact> =
            derived.into_iter().map(|fact| SampledFact { route: 0, fact, amount: 1 }).collect();

        self.add_column_values(&facts);
        for (relation, facts) in self.group_by_relation(&facts) {
            if self.carried_relations.contains(&relation) {
                self.carried_variants.entry((relation, node)).or_default().add(facts);
            }
        }
    }

    fn add_column_values(&mut self, facts: &[SampledFact]) {
        for sampled in facts {
            let fact = self.steps.fact(sampled.fact);
            for (column, &value) in fact.values.iter().enumerate() {
                let first_seen = self.columns.entry((fact.relation, column)).or_default();
                first_seen.entry(value).or_insert(self.sample_count);
            }
        }
    }

    fn group_by_relation(&self, facts: &[SampledFact]) -> BTreeMap<RelationId, Vec<SampledFact>> {
        let mut groups: BTreeMap<RelationId, Vec<SampledFact>> = BTreeMap::new();
        for &sampled in facts {
            groups.entry(self.steps.relation_of(sampled.fact)).or_default().push(sampled);
        }
        groups
    }

    fn finish(self) -> StateProfile {
        let states = self.sample_count;

        let mut max_variants: BTreeMap<RelationId, usize> = BTreeMap::new();
        for (&(relation, node), variants) in &self.carried_variants {
            let count = variants.count(self.locals[node].len());
            let max = max_variants.entry(relation).or_default();
            *max = count.max(*max);
        }
        let message_counts = self
            .message_variants
            .iter()
            .map(|(&relation, variants)| (relation, variants.count(states)));

        let many_values = (states / 2).clamp(2, MANY_VALUES);
        let mut growing = BTreeSet::new();
        let mut unsettled = BTreeMap::new();
        for (&column, first_seen) in &self.columns {
            let value_count = first_seen.len();
            let latest_extreme = latest_extreme(first_seen);
            if value_count >= many_values && latest_extreme > states / GROWTH_ENDS_AFTER {
                growing.insert(column);
            }
            if value_count > 2 && latest_extreme > states / SETTLED_AFTER {
                unsettled.insert(column, value_count);
            }
        }

        StateProfile {
            states,
            nodes: ranked(NodeId::enumerate(self.locals.iter().map(BTreeSet::len))),
            relations: ranked(max_variants.into_iter()),
            messages: ranked(message_counts),
            growing,
            unsettled,
        }
    }
}

/// The distinct sets of facts that one relation has had.
#[derive(Default)]
struct Variants {
    nonempty: BTreeSet<Vec<SampledFact>>,
    /// In how many states the relation had any facts.
    states_with_facts: usize,
}

impl Variants {
    fn add(&mut self, mut facts: Vec<SampledFact>) {
        facts.sort();
        self.nonempty.insert(facts);
        self.states_with_facts += 1;
    }

    /// The number of variants in `state_count` states, including the empty one.
    fn count(&self, state_count: usize) -> usize {
        let is_sometimes_empty = self.states_with_facts < state_count;
        if is_sometimes_empty { self.nonempty.len() + 1 } else { self.nonempty.len() }
    }
}

/// Returns the index of the sample by which a column had reached both its minimum and its maximum.
fn latest_extreme(first_seen: &BTreeMap<Value, usize>) -> usize {
    let minimum_seen = first_seen.first_key_value().map_or(0, |(_, &sample)| sample);
    let maximum_seen = first_seen.last_key_value().map_or(0, |(_, &sample)| sample);
    minimum_seen.max(maximum_seen)
}

/// Drops whatever does not vary, and sorts the rest by descending count.
fn ranked<T>(counts: impl Iterator<Item = (T, usize)>) -> Vec<(T, usize)> {
    let mut counts: Vec<(T, usize)> = counts.filter(|&(_, count)| count > 1).collect();
    counts.sort_by_key(|&(_, count)| Reverse(count));
    counts
}
