//! Random runs of random instances, with the reference evaluator. They only discard guesses, so no proof depends on them.
#![expect(clippy::disallowed_fields, clippy::disallowed_methods, reason = "this module runs single instances")]

use super::instances::Generator;
use super::rules::Rules;
use super::trace::{Trace, agree};
use dedalus::program::{Fact, Fault, Feature, NodeId, Order, Program, PropertyKind, RelationId, Value, When};
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::{BTreeMap, BTreeSet};

/// The number of instances, and of the runs of each.
const INSTANCES: u64 = 64;
const RUNS: u64 = 4;

/// The number of steps of a run, for each node.
const STEPS: usize = 14;

/// A fair run must repeat itself before it has evaluated this many rules and facts.
const MAX_FAIR_WORK: usize = 1 << 13;

/// No further run starts after this many facts were derived, or this many distinct states were met.
const MAX_FACTS: u64 = 1 << 21;
const MAX_STATES: usize = 1 << 12;

/// The columns of a fact as numbers in the order of their values, with the first and the last step in which it holds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Row {
    pub values: Vec<i64>,
    pub first: u64,
    pub last: u64,
}

/// Facts by predicate.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Facts {
    pub rows: BTreeMap<usize, Vec<Row>>,
    /// The numbers of the constants, if a solver has chosen them.
    pub constants: BTreeMap<Value, i64>,
}

impl Facts {
    pub fn of(&self, predicate: usize) -> &[Row] {
        self.rows.get(&predicate).map_or(&[], Vec::as_slice)
    }

    pub fn number(&self, value: Value) -> i64 {
        self.constants.get(&value).copied().unwrap_or_else(|| match value {
            Value::Int(integer) => integer,
            Value::Symbol(_) => (1 << 60) + value.hash_word() as i64,
            Value::Compound(_) => (1 << 61) + (value.hash_word() >> 4) as i64,
        })
    }

    /// Notes that a fact holds in a step.
    pub fn add(&mut self, predicate: usize, values: Vec<i64>, step: u64) {
        let rows = self.rows.entry(predicate).or_default();
        match rows.binary_search_by(|row| row.values.cmp(&values)) {
            Ok(at) => rows[at].last = step,
            Err(at) => rows.insert(at, Row { values, first: step, last: step }),
        }
    }
}

/// What a state knows about a relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Aspect {
    /// Its static facts.
    Given,
    /// The facts of the latest step of each node.
    Latest,
    /// The facts that nodes carry to their next step.
    Kept,
    /// The messages of which a copy is in flight, and those of which more may be.
    Flying,
    Twice,
    /// The events that have happened.
    Happened,
}

impl Aspect {
    pub const ALL: [Aspect; 6] =
        [Aspect::Given, Aspect::Latest, Aspect::Kept, Aspect::Flying, Aspect::Twice, Aspect::Happened];

    /// Returns the number under which states list this aspect of a predicate.
    pub fn of(self, predicate: usize) -> usize {
        predicate * Aspect::ALL.len() + self as usize
    }
}

#[derive(Debug, Default)]
pub struct Samples {
    /// All facts of each run.
    pub runs: Vec<Facts>,
    /// The states of these runs ([`Aspect::of`]).
    pub states: BTreeSet<Facts>,
    /// The indices of the `never` properties that some run violates.
    pub violated: BTreeSet<usize>,
    pub work: u64,
}

/// Returns a random step of a node. A message arrives with the probability `haste`.
pub fn random_step(
    simulation: &mut Simulation<'_>,
    node: NodeId,
    haste: f64,
    random: &mut ChaCha8Rng,
) -> ScheduledStep {
    let (program, offers) = (simulation.program(), simulation.offers(node).unwrap_or_default());
    if !offers.is_empty() && random.random_bool(0.25) {
        return ScheduledStep::of(node, []).with_input(Some(offers[random.random_range(..offers.len())].clone()));
    }
    let mut arriving = simulation.in_flight_to(node);
    arriving.retain(|message| random.random_bool(if program.is_timer(message.fact.relation) { 0.25 } else { haste }));
    if program.is_serial(node) && !arriving.is_empty() {
        arriving = vec![Delivered { copies: 1, ..arriving.swap_remove(random.random_range(..arriving.len())) }];
    }
    let restarts = program.has(Feature::Restarts) && random.random_bool(0.04);
    ScheduledStep::of(node, arriving).with_faults(restarts.then_some(Fault::Restart).into_iter().collect())
}

impl Samples {
    /// Takes runs until `work` is used up.
    pub fn simulate(program: &Program, rules: &Rules, work: u64, budget: &Budget) -> Samples {
        let (generator, mut samples) = (Generator::with_rules(program, rules), Samples::default());
        let budget = Budget { max_facts: budget.max_facts.min(1 << 12), ..budget.clone() };
        for seed in 0..INSTANCES {
            let is_wanted = samples.work < work.min(MAX_FACTS) && budget.check().is_ok();
            let Some(instance) = is_wanted.then(|| generator.instance(seed)).flatten() else { continue };
            let instance = Program { order: Order::Any, ..instance.program };
            let mut simulation = Simulation::remembering(&instance, &budget);
            for run in 0..if seed == 0 { 4 * RUNS } else { RUNS } {
                if samples.work < work.min(MAX_FACTS) {
                    simulation.restart();
                    samples.run(&mut simulation, rules, &mut ChaCha8Rng::seed_from_u64(seed << 8 | run));
                }
            }
        }
        samples
    }

    fn run(&mut self, simulation: &mut Simulation<'_>, rules: &Rules, random: &mut ChaCha8Rng) {
        let (program, mut all, mut happened) = (simulation.program(), Facts::default(), Facts::default());
        let haste = [0.3, 0.6, 0.9][random.random_range(..3usize)];
        // Some nodes are slow, so that one leader can finish before another one starts.
        let weighted = |node| std::iter::repeat_n(node, [1, 3, 6][random.random_range(..3usize)]);
        let nodes: Vec<NodeId> = program.node_ids().flat_map(weighted).collect();
        for _ in 0..STEPS * program.nodes.len() {
            let busy: Vec<NodeId> = nodes
                .iter()
                .copied()
                .filter(|&node| simulation.buffer().keys().any(|message| message.node == node))
                .collect();
            let among = if busy.is_empty() || random.random_bool(0.3) { &nodes } else { &busy };
            let step = random_step(simulation, among[random.random_range(..among.len())], haste, random);
            let Ok(StepRecord { node, step, derived, recorded, .. }) = simulation.deliver(&step) else { break };
            self.work += 4 * derived.len() as u64;
            for fact in &derived {
                let (predicate, values) = row(program, rules, Some(node), fact);
                if program.relation(fact.relation).kind == dedalus::program::Kind::Event {
                    happened.add(Aspect::Happened.of(predicate), values.clone(), 0);
                }
                all.add(predicate, values, step);
            }
            recorded
                .iter()
                .map(|fact| row(program, rules, None, fact))
                .for_each(|(predicate, values)| all.add(predicate, values, 0));
            if self.states.len() < MAX_STATES {
                self.states.insert(state(simulation, rules, happened.clone()));
            }
        }
        let seen = simulation.whole_snapshot(false).ok().flatten().unwrap_or_default();
        for (index, property) in
            program.properties.iter().enumerate().filter(|(_, one)| one.kind == PropertyKind::Never)
        {
            if !all.of(property.relation.0 as usize).is_empty()
                || seen.iter().any(|fact| fact.relation == property.relation)
            {
                self.violated.insert(index);
            }
        }
        self.runs.push(all);
    }
}

/// Returns the predicate of a fact, and its columns.
pub fn row(program: &Program, rules: &Rules, node: Option<NodeId>, fact: &Fact) -> (usize, Vec<i64>) {
    let (predicate, plain) = (fact.relation.0 as usize, Facts::default());
    let values: Vec<i64> = node
        .map(|node| program.node_value(node))
        .iter()
        .chain(&fact.values)
        .map(|&value| plain.number(value))
        .collect();
    (predicate, values[values.len() - rules.predicates[predicate].classes.len()..].to_vec())
}

/// Adds the current state of a simulation to the events that have happened.
fn state(simulation: &Simulation<'_>, rules: &Rules, mut state: Facts) -> Facts {
    let program = simulation.program();
    let mut add = |aspect: Aspect, node: NodeId, fact: &Fact| {
        let (predicate, values) = row(program, rules, Some(node), fact);
        state.add(aspect.of(predicate), values, 0);
    };
    for node in program.node_ids() {
        simulation.latest(node).into_iter().flatten().for_each(|fact| add(Aspect::Latest, node, fact));
        simulation.carried(node).iter().for_each(|fact| add(Aspect::Kept, node, fact));
    }
    for given in &program.facts {
        match given.when {
            When::Always => add(Aspect::Given, given.node, &given.fact),
            When::Step(1) if simulation.steps_taken(given.node) == 0 => add(Aspect::Kept, given.node, &given.fact),
            When::Step(_) => {}
        }
    }
    for (message, &copies) in simulation.buffer() {
        [Aspect::Flying, Aspect::Twice]
            .into_iter()
            .take(copies.min(2) as usize)
            .for_each(|aspect| add(aspect, message.node, &message.fact));
    }
    state
}

/// The relations about which simulated fair runs refute a claim.
#[derive(Debug, Default)]
pub struct Doubts {
    /// Two runs differ in the facts that hold at some time.
    pub ever: BTreeSet<usize>,
    /// Two runs differ in the facts that become permanently true.
    pub late: BTreeSet<usize>,
    /// A run loses a fact for good.
    pub stays: BTreeSet<usize>,
    pub work: u64,
}

impl Doubts {
    pub fn simulate(program: &Program, rules: &Rules, budget: &Budget) -> Doubts {
        let generator = Generator::with_rules(program, rules);
        let mut doubts = Doubts::default();
        for seed in 0..INSTANCES / 4 {
            if doubts.work >= MAX_FACTS / 16 || budget.check().is_err() {
                break;
            }
            let Some(instance) = generator.instance(seed) else { continue };
            let instance = Program { order: Order::Any, ..instance.program };
            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            let run = |haste| Trace::simulate(&instance, haste, MAX_FAIR_WORK, &|_| false, random, budget);
            let traces: Vec<Trace> = [0.9, 0.2, 0.5, 0.5].into_iter().map_while(run).collect();
            doubts.work += 4 * traces.iter().map(|trace| trace.work as u64).sum::<u64>();
            doubts.compare(&instance, &traces);
        }
        doubts
    }

    fn compare(&mut self, instance: &Program, traces: &[Trace]) {
        // Runs with other inputs or choices may differ.
        let are_comparable = instance.choices.is_empty() && !instance.compares_inputs();
        for at in 0..instance.relations.len() {
            let relation = RelationId(at as u32);
            if traces.iter().any(|trace| trace.occurring(relation) != trace.ultimate(relation)) {
                self.stays.insert(at);
            }
            if are_comparable && !agree(traces, relation, Trace::occurring) {
                self.ever.insert(at);
            }
            if are_comparable && !agree(traces, relation, Trace::ultimate) {
                self.late.insert(at);
            }
        }
    }
}
