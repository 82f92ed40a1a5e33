//! Collects reachable states from random runs, with the same tables as the [transition
//! system](crate::induction::system). A guessed invariant that one of these states violates is
//! discarded.

use super::{MAX_WORK, encode_fact};
use crate::induction::cubes::{NumericFacts, NumericRow};
use crate::instances::InstanceGenerator;
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::random_steps::{STEPS_PER_NODE, Scheduler};
use crate::translate::rules::{AggregateKind, ClausalProgram, PredicateKind, TimeDomain};
use dedalus::program::cube::Aspect;
use dedalus::program::{Fact, NodeId, Program, RelationKind, When};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom as _;
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;

const MAX_RUNS: u64 = 512;

/// No further run starts after this many distinct states.
const MAX_STATES: usize = 12_000;

/// A run ends when a state has this many rows, because matching would take too long.
const MAX_ROWS: usize = 200;

const MAX_FACTS_PER_STEP: usize = 1024;

/// The prover's units of work that each row of a state is charged.
const WORK_PER_ROW: u64 = 2;

/// One of two sets of sampled states.
#[derive(Clone, Copy)]
pub enum SampleSet {
    /// The states to which guesses are fitted.
    Training,
    /// States of other and longer runs, which test a guess before it is suggested to the user.
    HeldOut,
}

/// Returns distinct states of random runs in a random order, and the work that they took.
pub fn sample_states(
    program: &Program,
    rules: &ClausalProgram,
    set: SampleSet,
    max_work: u64,
    budget: &Budget,
) -> (Vec<NumericFacts>, u64) {
    let mut generator = InstanceGenerator::with_rules(program, rules);
    let random = &mut ChaCha8Rng::seed_from_u64(set as u64);
    let max_work = max_work.min(MAX_WORK);
    let budget = Budget { max_facts: budget.max_facts.min(MAX_FACTS_PER_STEP), ..budget.clone() };

    let mut states = BTreeSet::new();
    let mut work = 0;
    for seed in 0..MAX_RUNS {
        if states.len() >= MAX_STATES || work >= max_work || budget.check().is_err() {
            break;
        }
        let Some(instance) = instance_for_run(&mut generator, seed, random) else { continue };
        let extra_steps = 4 * (seed as usize % 7);
        let steps_per_node = STEPS_PER_NODE + extra_steps;
        let scheduler = match set {
            SampleSet::Training => Scheduler::new(&instance, steps_per_node, seed),
            SampleSet::HeldOut => Scheduler::new(&instance, 2 * steps_per_node, MAX_RUNS + seed),
        };
        let simulation = Simulation::memoizing(&instance, &budget);
        work += add_states_of_run(&mut states, simulation, scheduler, rules);
    }
    tracing::debug!(states = states.len(), work, "sampled reachable states");

    let mut states = Vec::from_iter(states);
    states.shuffle(random);
    (states, work)
}

/// Returns the instance for the run with this seed. As in the transition system, `may` rules have
/// no limit, and the network may have an outsider, which is a node without a role.
fn instance_for_run(
    generator: &mut InstanceGenerator,
    seed: u64,
    random: &mut ChaCha8Rng,
) -> Option<Program> {
    // The seeds cycle through all combinations of these choices.
    let is_original = seed % 4 < 2;
    let is_enriched = seed % 2 == 1;
    let has_outsider = seed % 5 < 2;

    let mut instance = generator.instance(if is_original { ORIGINAL_SEED } else { seed })?;
    if is_enriched {
        instance = generator.enrich(&instance, has_outsider, random).unwrap_or(instance);
    }
    for rule in &mut instance.program.environment.inputs {
        rule.limit = None;
    }
    Some(instance.program)
}

/// Adds the first state of a run and the one after each step. Returns the work that this took.
fn add_states_of_run(
    states: &mut BTreeSet<NumericFacts>,
    mut simulation: Simulation<'_>,
    mut scheduler: Scheduler,
    rules: &ClausalProgram,
) -> u64 {
    let program = simulation.program();
    let mut recorder = Recorder { program, rules, past: NumericFacts::default(), position: 0 };
    states.insert(recorder.current_state(&mut simulation));

    let mut work = 0;
    while let Some(record) = scheduler.take_step(&mut simulation) {
        recorder.record_step(&record);
        let state = recorder.current_state(&mut simulation);
        let rows: usize = state.rows.values().map(Vec::len).sum();
        work += WORK_PER_ROW * rows as u64;
        states.insert(state);
        if rows >= MAX_ROWS {
            break;
        }
    }
    work
}

/// Follows a run, and describes its states as tables.
struct Recorder<'r> {
    program: &'r Program,
    rules: &'r ClausalProgram,
    /// The tables that are built up step by step: events, history, and messages with their
    /// *stamps*, which say who sent them and when.
    past: NumericFacts,
    /// The number of steps so far.
    position: i64,
}

impl Recorder<'_> {
    fn encode_at(&self, node: NodeId, fact: &Fact) -> (usize, Vec<i64>) {
        encode_fact(self.program, self.rules, Some(node), fact)
    }

    fn encode_node(&self, node: NodeId) -> i64 {
        NumericFacts::encode(self.program.node_value(node))
    }

    fn record_step(&mut self, record: &StepRecord) {
        self.position += 1;
        for fact in &record.derived {
            if self.program.relation(fact.relation).kind == RelationKind::Event {
                let (predicate, values) = self.encode_at(record.node, fact);
                self.past.add((Aspect::Happened, predicate), values);
            }
        }
        for fact in &record.recorded {
            let (predicate, values) = encode_fact(self.program, self.rules, None, fact);
            self.past.add((Aspect::Plain, predicate), values);
        }
        self.remove_delivered(record);
        self.add_sent(record);
    }

    /// Removes the oldest copies in flight of what a step receives. A delivery names its sender
    /// only on an ordered channel, and never its step, so it gives just a prefix of a row.
    fn remove_delivered(&mut self, record: &StepRecord) {
        for message in &record.delivered {
            let (predicate, mut prefix) = self.encode_at(record.node, &message.fact);
            if let Some(sender) = message.from {
                prefix.push(self.encode_node(sender));
            }
            let flying = self.past.rows.entry((Aspect::Flying, predicate)).or_default();
            for _ in 0..message.copies {
                if let Some(oldest) = flying.iter().position(|row| row.values.starts_with(&prefix))
                {
                    flying.remove(oldest);
                }
            }
        }
    }

    fn add_sent(&mut self, record: &StepRecord) {
        let stamp = [self.encode_node(record.node), self.position];
        for message in &record.sent {
            if !self.program.is_message(message.fact.relation) {
                continue;
            }
            let (predicate, mut values) = self.encode_at(message.node, &message.fact);
            values.extend(stamp);

            // Unlike the other tables, this one is in the order of sending, and may have
            // duplicates.
            let flying = self.past.rows.entry((Aspect::Flying, predicate)).or_default();
            for _ in 0..record.copies(message) {
                flying.push(NumericRow { values: values.clone(), first_step: 0, last_step: 0 });
            }
            self.past.add((Aspect::Sent, predicate), values);
        }
    }

    /// Returns the past, along with what the nodes have now.
    fn current_state(&self, simulation: &mut Simulation<'_>) -> NumericFacts {
        let mut state = self.past.clone();
        for node in self.program.node_ids() {
            self.add_kept(&mut state, simulation, node);
            for fact in simulation.latest(node).into_iter().flatten() {
                self.add_fact(&mut state, Aspect::Latest, node, fact);
            }
            for timer in simulation.timers(node).iter() {
                self.add_fact(&mut state, Aspect::Flying, node, timer);
            }
        }
        state
    }

    /// Adds what `kept` reads at a node (semantics §1, *Lemmas*).
    fn add_kept(&self, state: &mut NumericFacts, simulation: &mut Simulation<'_>, node: NodeId) {
        // The next idle step has the views, and after a restart also the initial facts.
        let idle = simulation.idle_facts(node).unwrap_or_default();
        let has_boot_facts = simulation.boots(node) && !self.program.boot_facts(node).is_empty();
        for fact in idle.iter() {
            if has_boot_facts || !self.rules.has_state(fact.relation.index()) {
                self.add_fact(state, Aspect::Kept, node, fact);
            }
        }

        if simulation.steps_taken(node) == 0 {
            for given in &self.program.facts {
                if given.node == node && given.when == When::Step(1) {
                    self.add_fact(state, Aspect::Kept, node, &given.fact);
                }
            }
        }
        for fact in simulation.carried(node) {
            self.add_fact(state, Aspect::Kept, node, fact);
        }
    }

    fn add_fact(&self, state: &mut NumericFacts, aspect: Aspect, node: NodeId, fact: &Fact) {
        let (predicate, values) = self.encode_at(node, fact);
        let declaration = &self.rules.predicates[predicate];

        // If the last column merges as a set, the prover also has a row for each of its elements.
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) = declaration.kind
            && let Some(set) = fact.values.last().and_then(|set| set.compound())
        {
            let key = &values[..values.len() - 1];
            for &element in set.parts() {
                state.add((aspect, elements), [key, &[NumericFacts::encode(element)]].concat());
            }
        }

        let aspect = if declaration.time == TimeDomain::Static { Aspect::Plain } else { aspect };
        state.add((aspect, predicate), values);
    }
}
