//! What made a search large: the nodes, relations and messages that have the most variants in a
//! sample of its states.

use super::{Asynchronous, buffer, local};
use crate::eval::store::FactId;
use crate::system::local::LocalId;
use dedalus::program::{NodeId, RelationId, RuleKind, Value};
use search::sorting::{InsertAll, SharedSort};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of states in the sample.
const MAX_STATES: usize = 1 << 11;

/// The maximum number of facts that are read from local states.
const MAX_FACTS: usize = 1 << 19;

/// A column with fewer values has not grown, unless the search has hardly more states than that.
const MANY_VALUES: usize = 12;

/// A column has settled if the search went on to this many times as many states without finding a
/// new extreme.
const SETTLED_AFTER: usize = 32;

/// The numbers of variants in a sample of states. Each list starts with the greatest number, and
/// has none below 2.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateProfile {
    /// The number of states in the sample.
    pub states: usize,
    /// For each node, the number of its local states.
    pub nodes: Vec<(NodeId, usize)>,
    /// For each relation that nodes carry, the number of its contents at the node where it has the
    /// most.
    pub relations: Vec<(RelationId, usize)>,
    /// For each relation of messages, the number of combinations of them that are in flight.
    pub messages: Vec<(RelationId, usize)>,
    /// The relations and columns that have many values, and had not reached their extremes in the
    /// first quarter of the search.
    pub growing: BTreeSet<(RelationId, usize)>,
    /// The columns that may still be growing, each with its number of values. A wide search is too
    /// shallow for a counter to get far, so it is enough that a column has changed twice, and did
    /// not reach its extremes at the very start.
    pub unsettled: BTreeMap<(RelationId, usize), usize>,
}

/// A fact in a local state or in flight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Occurrence {
    /// A number for the route of a message, or 0.
    pub route: u32,
    pub fact: FactId,
    /// A number for its copies.
    pub amount: u32,
}

/// What is examined of one state.
#[derive(Debug, Default)]
pub(crate) struct Sample {
    /// The local state of each node that has one.
    pub locals: Vec<Option<LocalId>>,
    pub in_flight: Vec<Occurrence>,
}

/// For each thing, its distinct contents, each with the number of samples that have it.
type Contents<K> = BTreeMap<K, BTreeMap<Vec<Occurrence>, usize>>;

/// For each column, its values, each with the first sample that has it.
type Columns = BTreeMap<(RelationId, usize), BTreeMap<Value, usize>>;

/// Returns the numbers of the states that are examined, of a search with this many.
pub(crate) fn samples(count: usize) -> impl Iterator<Item = usize> {
    let states = count.min(MAX_STATES) as u64;
    (1..=states).map(move |sample| (sample * count as u64 / states) as usize - 1)
}

impl Asynchronous<'_> {
    /// Examines some of the `count` states of a search. `state` returns them by their numbers, in
    /// the order in which the search has found them. Only the local states and the buffers are
    /// read. Local states are left out if their idle step fails, or once a limit is reached.
    pub fn profile<'s>(
        &mut self,
        count: usize,
        state: &dyn Fn(usize) -> &'s [u32],
    ) -> StateProfile {
        let sample = |state: &[u32]| {
            let mut sample = Sample::default();
            for node in self.program.node_ids() {
                sample.locals.push(Some(local(state, node)));
                self.traffic.messages(buffer(state, node), node, |link, fact, copies| {
                    sample.in_flight.push(Occurrence { route: link, fact, amount: copies })
                });
            }
            sample
        };
        self.profile_of(&samples(count).map(state).map(sample).collect::<Vec<_>>())
    }

    /// Like [`Self::profile`], for the states that [`samples`] names.
    pub(crate) fn profile_of(&mut self, samples: &[Sample]) -> StateProfile {
        let program = self.program;
        let states = samples.len();
        let carried: BTreeSet<RelationId> = program
            .rules
            .iter()
            .filter(|rule| rule.kind == RuleKind::Inductive)
            .map(|rule| rule.head.relation)
            .insert_all();
        let mut locals = vec![BTreeSet::new(); program.nodes.len()];
        let mut relations = Contents::new();
        let mut messages = Contents::new();
        let mut columns = Columns::new();
        let mut facts_left = MAX_FACTS;
        for (sample, state) in samples.iter().enumerate() {
            let mut in_flight: BTreeMap<RelationId, Vec<Occurrence>> = BTreeMap::new();
            for &message @ Occurrence { fact, .. } in &state.in_flight {
                in_flight
                    .entry(self.note_values(fact, sample, &mut columns))
                    .or_default()
                    .push(message);
            }
            for (node, local) in NodeId::enumerate(&state.locals) {
                let Some(local) =
                    local.filter(|&local| locals[node].insert(local) && facts_left > 0)
                else {
                    continue;
                };
                let facts = self.steps.derived(node, local, &[]).unwrap_or_default();
                facts_left = facts_left.saturating_sub(facts.len());
                let mut held: BTreeMap<(RelationId, NodeId), Vec<Occurrence>> = BTreeMap::new();
                for fact in facts {
                    let relation = self.note_values(fact, sample, &mut columns);
                    held.entry((relation, node)).or_default().push(Occurrence {
                        route: 0,
                        fact,
                        amount: 1,
                    });
                }
                held.retain(|(relation, _), _| carried.contains(relation));
                add(&mut relations, held);
            }
            add(&mut messages, in_flight);
        }
        let mut most: BTreeMap<RelationId, usize> = BTreeMap::new();
        for (&(relation, node), contents) in &relations {
            let most = most.entry(relation).or_default();
            *most = variants(contents, locals[node].len()).max(*most);
        }

        let mut growing = BTreeSet::new();
        let mut unsettled = BTreeMap::new();
        for (&column, values) in &columns {
            let extremes = values.first_key_value().into_iter().chain(values.last_key_value());
            let latest_extreme = extremes.map(|(_, &sample)| sample).max().unwrap_or(0);
            if values.len() >= MANY_VALUES.min(states / 2).max(2) && latest_extreme > states / 4 {
                growing.insert(column);
            }
            if values.len() > 2 && latest_extreme > states / SETTLED_AFTER {
                unsettled.insert(column, values.len());
            }
        }
        StateProfile {
            states,
            nodes: ranked(program.node_ids().zip(locals.iter().map(BTreeSet::len))),
            relations: ranked(most.into_iter()),
            messages: ranked(
                messages.iter().map(|(&relation, contents)| (relation, variants(contents, states))),
            ),
            growing,
            unsettled,
        }
    }

    /// Returns the node with the most messages in flight to it, and their number. Returns `None` if
    /// no message is in flight.
    pub fn fullest_buffer(&self, state: &[u32]) -> Option<(NodeId, usize)> {
        let count = |node: NodeId| {
            let mut count = 0;
            self.traffic.messages(buffer(state, node), node, |_, _, _| count += 1);
            count
        };
        let counted =
            self.program.node_ids().map(|node| (node, count(node))).filter(|&(_, count)| count > 0);
        counted.min_by_key(|&(_, count)| Reverse(count))
    }

    /// Adds the values of a fact to its columns, and returns its relation.
    fn note_values(&self, fact: FactId, sample: usize, columns: &mut Columns) -> RelationId {
        let fact = self.steps.fact(fact);
        for (column, &value) in fact.values.iter().enumerate() {
            columns.entry((fact.relation, column)).or_default().entry(value).or_insert(sample);
        }
        fact.relation
    }
}

fn add<K: Ord>(all: &mut Contents<K>, sample: BTreeMap<K, Vec<Occurrence>>) {
    for (thing, mut content) in sample {
        content.shared_sort();
        *all.entry(thing).or_default().entry(content).or_default() += 1;
    }
}

/// Returns the number of contents in `samples` samples. The empty content is not listed.
fn variants(contents: &BTreeMap<Vec<Occurrence>, usize>, samples: usize) -> usize {
    contents.len() + usize::from(contents.values().sum::<usize>() < samples)
}

fn ranked<T>(counts: impl Iterator<Item = (T, usize)>) -> Vec<(T, usize)> {
    let mut counts: Vec<(T, usize)> = counts.filter(|&(_, count)| count > 1).collect();
    counts.shared_sort_by_key(|&(_, count)| Reverse(count));
    counts
}
