//! Measures how many facts a program stores.
//!
//! All runs count if the program has few states. Otherwise, some fair runs are simulated.

use crate::relations::RelationTable;
use dedalus::program::{NodeId, Program, RelationId};
use machine::{SchedulingPolicy, SimulationEnd, run};
use search::explore::{ExplorationStop, explore};
use search::system::SystemOutcomes as _;
use search::ultimate::fairness::GraphRegion;
use semantics::budget::Budget;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};

/// The number of random runs that are simulated after the one in rounds.
const RANDOM_RUNS: u64 = 8;

const MAX_SEARCH_STATES: usize = 20_000;
const MAX_SEARCH_TRANSITIONS: usize = 1_000_000;
const MAX_RUN_STATES: usize = 2_000;
const MAX_RUN_TRANSITIONS: usize = 20_000;

/// The number of stored facts over all nodes. Output relations and static relations do not count.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StorageUse {
    /// The greatest number in a state that a fair run visits infinitely often.
    pub end: usize,
    /// The greatest number in any state.
    pub peak: usize,
    /// Whether all runs count. Otherwise, another run may store more.
    pub is_exact: bool,
    /// The greatest number for each relation, in a state that a fair run visits infinitely often.
    pub relations: BTreeMap<String, usize>,
}

/// The stored facts of one node, by relation.
type Counts = BTreeMap<RelationId, usize>;

impl StorageUse {
    /// Takes a state into account. It is recurrent if a fair run visits it infinitely often.
    fn record_state(&mut self, program: &Program, nodes: &[&Counts], is_recurrent: bool) {
        let total = nodes.iter().flat_map(|counts| counts.values()).sum();
        self.peak = self.peak.max(total);
        if !is_recurrent {
            return;
        }

        self.end = self.end.max(total);
        let relations: BTreeSet<_> = nodes.iter().flat_map(|counts| counts.keys()).collect();
        for relation in relations {
            let count: usize = nodes.iter().filter_map(|counts| counts.get(relation)).sum();
            let name = program.relation(*relation).name.clone();
            let greatest = self.relations.entry(name).or_default();
            *greatest = count.max(*greatest);
        }
    }
}

/// Counts the facts that the nodes of a program store: the facts of stored relations that hold in a
/// step. Returns `None` if the program has too many states, and no simulated run repeats itself.
pub fn measure_storage(
    program: &Program,
    relations: &RelationTable,
    budget: &Budget,
) -> Option<StorageUse> {
    let is_stored = |relation: &RelationId| {
        let known = relations.all.get(&program.relation(*relation).name);
        known.is_some_and(|known| known.is_stored) && !program.outputs.contains(relation)
    };
    let stored: Vec<RelationId> = program.relation_ids().filter(is_stored).collect();

    measure_all_states(program, &stored, budget).or_else(|| {
        tracing::info!("measuring storage in simulated runs, because the search did not finish");
        measure_simulated_runs(program, &stored, budget)
    })
}

/// Counts the stored facts in all states. Returns `None` if a limit is reached.
fn measure_all_states(
    program: &Program,
    stored: &[RelationId],
    budget: &Budget,
) -> Option<StorageUse> {
    // The explorer reports only output facts, so the stored relations become the outputs.
    let program = &Program { outputs: stored.to_vec(), properties: Vec::new(), ..program.clone() };
    let budget = &Budget {
        max_states: MAX_SEARCH_STATES,
        max_transitions: MAX_SEARCH_TRANSITIONS,
        ..budget.clone()
    };

    // The search starts over whenever it finds messages whose copies pile up without bound. From
    // then on, it only tells apart no copy of them, one copy (the cap), and more.
    let mut counting = CopyCounting { cap: 1, ..CopyCounting::default() };
    let (mut system, exploration) = loop {
        let mut system = AsynchronousSystem::new(program, budget, &counting);
        let exploration = explore(&mut system, budget);
        match &exploration.stopped {
            Some(ExplorationStop::Pumped(messages)) => {
                counting
                    .pumped
                    .extend(messages.iter().map(|&message| system.sender_and_message(message)));
            }
            Some(_) => return None,
            None => break (system, exploration),
        }
    };

    let mut region = GraphRegion::new(&exploration.graph, &mut system, None, budget);
    let mut recurrent = BTreeSet::new();
    for states in region.strongly_connected() {
        let whole = region.component(states).ok()?;
        for part in region.fair_parts(whole).ok()? {
            recurrent.extend(part.states);
        }
    }

    let mut counts_by_local_state: BTreeMap<_, Counts> = BTreeMap::new();
    let mut storage = StorageUse { is_exact: true, ..StorageUse::default() };
    for state in 0..exploration.graph.states.len() as u32 {
        let words = exploration.graph.states.get(state);
        let nodes: Vec<_> =
            program.node_ids().map(|node| (node, system.local_state(words, node))).collect();
        for &(node, local) in &nodes {
            if let Entry::Vacant(new) = counts_by_local_state.entry((node, local)) {
                let outputs = system.idle_outputs(node, local).ok()?;
                let mut facts = Vec::new();
                system.members(node, outputs, &mut facts);
                let relations = facts.into_iter().map(|fact| system.output(fact).fact.relation);
                new.insert(count_by_relation(relations));
            }
        }
        let counts: Vec<&Counts> = nodes.iter().map(|node| &counts_by_local_state[node]).collect();
        storage.record_state(program, &counts, recurrent.contains(&state));
    }
    Some(storage)
}

fn count_by_relation(relations: impl Iterator<Item = RelationId>) -> Counts {
    let mut counts = Counts::new();
    for relation in relations {
        *counts.entry(relation).or_default() += 1;
    }
    counts
}

/// Counts the stored facts in simulated fair runs.
fn measure_simulated_runs(
    program: &Program,
    stored: &[RelationId],
    budget: &Budget,
) -> Option<StorageUse> {
    let budget = Budget {
        max_states: MAX_RUN_STATES,
        max_transitions: MAX_RUN_TRANSITIONS,
        ..budget.clone()
    };
    let mut measured: Option<StorageUse> = None;
    let random_policies = (1..=RANDOM_RUNS).map(SchedulingPolicy::Seeded);
    for policy in std::iter::once(SchedulingPolicy::Fifo).chain(random_policies) {
        let SimulationEnd::Closed(run) = run(program, policy, &budget).end else { continue };
        let storage = measured.get_or_insert_default();
        let mut latest: BTreeMap<NodeId, Counts> = BTreeMap::new();

        // During the first pass through the loop, `latest` may still hold counts from before the
        // loop. So only the states of a second pass count as recurrent.
        let second_pass = &run.records[run.stem..];
        for (step, record) in run.records.iter().chain(second_pass).enumerate() {
            let derived = record.derived.iter().map(|fact| fact.relation);
            let counts = count_by_relation(derived.filter(|relation| stored.contains(relation)));
            latest.insert(record.node, counts);
            let is_recurrent = step >= run.records.len();
            storage.record_state(program, &Vec::from_iter(latest.values()), is_recurrent);
        }
    }
    measured
}
