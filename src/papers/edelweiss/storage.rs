//! Measures how many facts a program stores.
//!
//! All runs count if the program has few states. Otherwise, some fair runs are simulated.

use crate::relations::Relations;
use dedalus::program::{Fact, NodeId, Program, RelationId};
use explorer::system::asynchronous::{Asynchronous, Counting};
use search::explore::{Stopped, explore};
use search::system::Outcomes as _;
use search::ultimate::fairness::Region;
use semantics::budget::Budget;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use witness::run::{End, Policy, run};

/// The number of simulated runs: one in rounds, and the others at random.
const RUNS: u64 = 9;

/// The maximum number of states and transitions of a search.
const STATES: usize = 20_000;
const TRANSITIONS: usize = 1_000_000;

/// The number of stored facts over all nodes. Output relations and static relations do not count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stored {
    /// The greatest number in a state that a fair run passes forever.
    pub end: usize,
    /// The greatest number in any state.
    pub peak: usize,
    /// Whether all runs count. Otherwise, another run may store more.
    pub is_exact: bool,
    /// The greatest number for each relation, in a state that a fair run passes forever.
    pub relations: BTreeMap<String, usize>,
}

/// The stored facts of one node, by relation.
type Counts = BTreeMap<RelationId, usize>;

impl Stored {
    fn add(&mut self, program: &Program, nodes: &[&Counts], is_forever: bool) {
        let all = nodes.iter().flat_map(|counts| counts.values()).sum();
        self.peak = self.peak.max(all);
        if !is_forever {
            return;
        }
        self.end = self.end.max(all);
        for relation in nodes.iter().flat_map(|counts| counts.keys()).collect::<BTreeSet<_>>() {
            let count: usize = nodes.iter().filter_map(|counts| counts.get(relation)).sum();
            let greatest =
                self.relations.entry(program.relation(*relation).name.clone()).or_default();
            *greatest = count.max(*greatest);
        }
    }
}

/// Counts the facts that the nodes of a program store: the facts of stored relations that hold in a
/// step. Returns `None` if the program has too many states, and no simulated run repeats itself.
pub fn stored(program: &Program, relations: &Relations, budget: &Budget) -> Option<Stored> {
    let is_stored = |relation: &RelationId| {
        let known = relations.all.get(&program.relation(*relation).name);
        known.is_some_and(|known| known.is_stored) && !program.outputs.contains(relation)
    };
    let stored: Vec<RelationId> =
        (0..program.relations.len() as u32).map(RelationId).filter(is_stored).collect();
    explored(program, &stored, budget).or_else(|| simulated(program, &stored, budget))
}

/// Counts the stored facts in all states. Returns `None` if a limit is reached.
fn explored(program: &Program, stored: &[RelationId], budget: &Budget) -> Option<Stored> {
    let program = &Program { outputs: stored.to_vec(), properties: Vec::new(), ..program.clone() };
    let budget = &Budget { max_states: STATES, max_transitions: TRANSITIONS, ..budget.clone() };
    let mut counting = Counting { cap: 1, ..Counting::default() };
    let (mut system, found) = loop {
        let mut system = Asynchronous::new(program, budget, &counting);
        let found = explore(&mut system, budget);
        match &found.stopped {
            Some(Stopped::Pumped(messages)) => {
                counting
                    .pumped
                    .extend(messages.iter().map(|&message| system.sent_message(message)));
            }
            Some(_) => return None,
            None => break (system, found),
        }
    };
    let mut region = Region::new(&found.graph, &mut system, None, budget);
    let mut forever = BTreeSet::new();
    for states in region.strongly_connected() {
        let whole = region.component(states).ok()?;
        forever.extend(region.fair_parts(whole).ok()?.into_iter().flat_map(|part| part.states));
    }
    let mut known: BTreeMap<_, Counts> = BTreeMap::new();
    let mut most = Stored { is_exact: true, ..Stored::default() };
    for state in 0..found.graph.states.len() as u32 {
        let words = found.graph.states.get(state);
        let nodes: Vec<_> =
            program.node_ids().map(|node| (node, system.local_state(words, node))).collect();
        for &(node, local) in &nodes {
            if let Entry::Vacant(new) = known.entry((node, local)) {
                let outputs = system.idle_outputs(node, local).ok()?;
                let mut facts = Vec::new();
                system.members(node, outputs, &mut facts);
                let relations = facts.into_iter().map(|fact| system.output(fact).fact.relation);
                new.insert(counted(relations));
            }
        }
        let counts: Vec<&Counts> = nodes.iter().filter_map(|node| known.get(node)).collect();
        most.add(program, &counts, forever.contains(&state));
    }
    Some(most)
}

fn counted(relations: impl Iterator<Item = RelationId>) -> Counts {
    let mut counts = Counts::new();
    relations.for_each(|relation| *counts.entry(relation).or_default() += 1);
    counts
}

/// Counts the stored facts in simulated fair runs.
fn simulated(program: &Program, stored: &[RelationId], budget: &Budget) -> Option<Stored> {
    let budget = Budget { max_states: 2_000, max_transitions: 20_000, ..budget.clone() };
    let mut found: Option<Stored> = None;
    for seed in 0..RUNS {
        let policy = if seed == 0 { Policy::Fifo } else { Policy::Seeded(seed) };
        let End::Closed(run) = run(program, policy, &budget).end else { continue };
        let most = found.get_or_insert_default();
        let mut latest: BTreeMap<NodeId, Counts> = BTreeMap::new();
        // Two rounds of the loop, so that the latest steps of all nodes are in the loop.
        let again = &run.records[run.stem..];
        for (at, record) in run.records.iter().chain(again).enumerate() {
            let is_stored = |fact: &&Fact| stored.contains(&fact.relation);
            latest.insert(
                record.node,
                counted(record.derived.iter().filter(is_stored).map(|fact| fact.relation)),
            );
            most.add(program, &latest.values().collect::<Vec<_>>(), at >= run.records.len());
        }
    }
    found
}
