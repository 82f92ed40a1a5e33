//! Random runs of random instances, with the reference evaluator. They only discard guesses, so no
//! proof depends on them.
#![expect(
    clippy::disallowed_fields,
    clippy::disallowed_methods,
    reason = "this module runs single instances"
)]

use super::Generator;
use super::trace::{Trace, agree};
use crate::induction::cubes::{Facts, Row};
use crate::translate::rules::{Role, Rules, Summary, Time};
use dedalus::program::cube::Aspect;
use dedalus::program::{
    Affected, Fact, Fault, Feature, Kind, NodeId, Program, PropertyKind, RelationId, When,
};
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::collections::BTreeSet;

/// The number of instances, and of the runs of each.
const INSTANCES: u64 = 64;
const RUNS: u64 = 4;

/// The number of steps of a run, for each node.
const STEPS: usize = 14;

/// A fair run must repeat itself before it has evaluated this many rules and facts.
const MAX_FAIR_WORK: usize = 1 << 13;

/// No further run starts after this many facts were derived, or this many distinct states were met.
const MAX_FACTS: u64 = 1 << 21;
const MAX_STATES: usize = 12_000;

#[derive(Debug, Default)]
pub struct Samples {
    /// All facts of each run.
    pub runs: Vec<Facts>,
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
        return ScheduledStep::of(node, [])
            .with_input(Some(offers[random.random_range(..offers.len())].clone()));
    }
    let mut arriving = deliverable(simulation, node);
    arriving.retain(|message| {
        random.random_bool(if program.is_timer(message.fact.relation) { 0.25 } else { haste })
    });
    if program.is_serial(node) && !arriving.is_empty() {
        arriving = vec![Delivered {
            copies: 1,
            ..arriving.swap_remove(random.random_range(..arriving.len()))
        }];
    }
    let restarts = program.has(Feature::Restarts) && random.random_bool(0.04);
    let mut faults = Vec::from_iter(restarts.then_some(Fault::Restart));
    for to in program.node_ids().filter(|&to| to != node) {
        let kinds = [
            (Feature::Omissions, Fault::Omission(to, Affected::All)),
            (Feature::Duplications, Fault::Duplication(to, Affected::All)),
        ];
        faults.extend(
            kinds
                .into_iter()
                .find(|(kind, _)| program.has(*kind) && random.random_bool(0.1))
                .map(|(_, fault)| fault),
        );
    }
    ScheduledStep::of(node, arriving).with_faults(faults)
}

/// Returns the messages in flight to a node, without those that wait behind another one on an
/// ordered channel.
pub fn deliverable(simulation: &Simulation<'_>, node: NodeId) -> Vec<Delivered> {
    let channels = simulation.channels().into_iter().filter(|((_, to, _), _)| *to == node);
    let first = channels.flat_map(|((from, ..), mut steps)| {
        steps.swap_remove(0).into_iter().map(move |fact| Delivered {
            fact,
            from: Some(from),
            copies: 1,
        })
    });
    simulation
        .in_flight_to(node)
        .into_iter()
        .filter(|message| message.from.is_none())
        .chain(first)
        .collect()
}

/// Takes random steps, and calls `visit` after each one for as long as it returns true.
fn random_run(
    simulation: &mut Simulation<'_>,
    steps: usize,
    seed: u64,
    visit: &mut dyn FnMut(&mut Simulation<'_>, StepRecord) -> bool,
) {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let haste = [0.3, 0.6, 0.9][random.random_range(..3usize)];
    // In long runs, each node in turn stalls for a while, so that old messages meet new ones.
    let count = simulation.program().nodes.len();
    let stalled = |position: usize| (position / 24 + seed as usize) % (count + 1);
    // Some nodes are slow, so that one leader can finish before another one starts.
    let weighted = |node| std::iter::repeat_n(node, [1, 3, 6][random.random_range(..3usize)]);
    let nodes: Vec<NodeId> = simulation.program().node_ids().flat_map(weighted).collect();
    for position in 0..steps * count {
        let is_busy =
            |node: &NodeId| simulation.buffer().keys().any(|message| message.node == *node);
        let busy: Vec<NodeId> = nodes.iter().copied().filter(is_busy).collect();
        let among = if busy.is_empty() || random.random_bool(0.3) { &nodes } else { &busy };
        let node = among[random.random_range(..among.len())];
        let step = random_step(
            simulation,
            node,
            if steps > STEPS && node.0 as usize == stalled(position) { 0.0 } else { haste },
            random,
        );
        if !simulation.deliver(&step).is_ok_and(|record| visit(simulation, record)) {
            break;
        }
    }
}

impl Samples {
    /// Takes runs until `work` is used up.
    pub fn simulate(program: &Program, rules: &Rules, work: u64, budget: &Budget) -> Samples {
        let (generator, mut samples) = (Generator::with_rules(program, rules), Samples::default());
        let budget = Budget { max_facts: budget.max_facts.min(1 << 12), ..budget.clone() };
        for seed in 0..INSTANCES {
            let is_wanted = samples.work < work.min(MAX_FACTS) && budget.check().is_ok();
            let Some(instance) = is_wanted.then(|| generator.instance(seed)).flatten() else {
                continue;
            };
            let instance = instance.program;
            let mut simulation = Simulation::remembering(&instance, &budget);
            for run in 0..if seed == 0 { 4 * RUNS } else { RUNS } {
                if samples.work < work.min(MAX_FACTS) {
                    simulation.restart();
                    samples.run(&mut simulation, rules, seed << 8 | run);
                }
            }
        }
        samples
    }

    fn run(&mut self, simulation: &mut Simulation<'_>, rules: &Rules, seed: u64) {
        let program = simulation.program();
        let mut all = Facts::default();
        random_run(
            simulation,
            STEPS,
            seed,
            &mut |_, StepRecord { node, step, derived, recorded, .. }| {
                self.work += 4 * derived.len() as u64;
                for (node, step, facts) in [(Some(node), step, derived), (None, 0, recorded)] {
                    facts
                        .iter()
                        .map(|fact| row(program, rules, node, fact))
                        .for_each(|(at, values)| all.add((Aspect::Plain, at), values, step));
                }
                true
            },
        );
        let seen = simulation.whole_snapshot(false).ok().flatten().unwrap_or_default();
        for (index, property) in
            program.properties.iter().enumerate().filter(|(_, one)| one.kind == PropertyKind::Never)
        {
            if !all.of((Aspect::Plain, property.relation.0 as usize)).is_empty()
                || seen.iter().any(|fact| fact.relation == property.relation)
            {
                self.violated.insert(index);
            }
        }
        self.runs.push(all);
    }
}

/// Returns the predicate of a fact, and its columns.
pub fn row(
    program: &Program,
    rules: &Rules,
    node: Option<NodeId>,
    fact: &Fact,
) -> (usize, Vec<i64>) {
    let (predicate, plain) = (fact.relation.0 as usize, Facts::default());
    let values: Vec<i64> = node
        .map(|node| program.node_value(node))
        .iter()
        .chain(&fact.values)
        .map(|&value| plain.number(value))
        .collect();
    (predicate, values[values.len() - rules.predicates[predicate].classes.len()..].to_vec())
}

/// If the last column of a fact merges as a set, returns a row of its parts for each element.
fn elements(program: &Program, rules: &Rules, node: NodeId, fact: &Fact) -> Vec<(usize, Vec<i64>)> {
    let Role::Aggregate(Summary::Collection, parts) =
        rules.predicates[fact.relation.0 as usize].role
    else {
        return Vec::new();
    };
    let (_, mut key) = row(program, rules, Some(node), fact);
    key.pop();
    let set = fact.values.last().and_then(|set| set.compound());
    let numbers =
        set.iter().flat_map(|set| set.parts()).map(|&element| Facts::default().number(element));
    numbers.map(|element| (parts, [&key[..], &[element]].concat())).collect()
}

/// Guesses are fitted to one batch of states. The other has longer runs, and tests a guess before
/// it is suggested to the user.
#[derive(Clone, Copy)]
pub enum Batch {
    Training,
    HeldOut,
}

/// Returns states of random runs, and the work that they took. As in the transition system, `may`
/// rules have no limit, and a network may have a node without a role.
pub fn states(
    program: &Program,
    rules: &Rules,
    batch: Batch,
    max_work: u64,
    budget: &Budget,
) -> (Vec<Facts>, u64) {
    /// A run ends when a state has this many facts, because matching would take too long.
    const MAX_ROWS: usize = 200;
    let mut generator = Generator::with_rules(program, rules);
    let random = &mut ChaCha8Rng::seed_from_u64(batch as u64);
    let budget = Budget { max_facts: budget.max_facts.min(1 << 10), ..budget.clone() };
    let (mut states, mut work) = (BTreeSet::new(), 0);
    for seed in 0..8 * INSTANCES {
        if states.len() >= MAX_STATES || work >= max_work.min(MAX_FACTS) || budget.check().is_err()
        {
            break;
        }
        let plain = generator.instance(if seed % 4 < 2 { 0 } else { seed });
        let rich = plain
            .clone()
            .filter(|_| seed % 2 == 1)
            .and_then(|plain| generator.enriched(plain, seed % 5 < 2, random));
        let Some(mut instance) = rich.or(plain) else { continue };
        instance.program.environment.inputs.iter_mut().for_each(|rule| rule.limit = None);
        let mut simulation = Simulation::remembering(&instance.program, &budget);
        let (mut past, mut position) = (Facts::default(), 0);
        states.insert(state(&mut simulation, rules, past.clone()));
        let steps = (STEPS + seed as usize % 7 * 4) * (1 + batch as usize);
        random_run(
            &mut simulation,
            steps,
            seed + 8 * INSTANCES * batch as u64,
            &mut |simulation, record| {
                position += 1;
                remember(&mut past, &instance.program, rules, &record, position);
                let state = state(simulation, rules, past.clone());
                let rows: usize = state.rows.values().map(Vec::len).sum();
                work += 2 * rows as u64;
                states.insert(state);
                rows < MAX_ROWS
            },
        );
    }
    let mut states = Vec::from_iter(states);
    states.shuffle(random);
    (states, work)
}

/// Adds the events and the messages of a step to those before it, and removes the copies that it
/// receives from those in flight.
fn remember(
    past: &mut Facts,
    program: &Program,
    rules: &Rules,
    record: &StepRecord,
    position: i64,
) {
    let number = |node: NodeId| Facts::default().number(program.node_value(node));
    for fact in
        record.derived.iter().filter(|fact| program.relation(fact.relation).kind == Kind::Event)
    {
        let (at, values) = row(program, rules, Some(record.node), fact);
        past.add((Aspect::Happened, at), values, 0);
    }
    record
        .recorded
        .iter()
        .map(|fact| row(program, rules, None, fact))
        .for_each(|(at, values)| past.add((Aspect::Plain, at), values, 0));
    for message in &record.delivered {
        let (at, mut values) = row(program, rules, Some(record.node), &message.fact);
        values.extend(message.from.map(number));
        let flying = past.rows.entry((Aspect::Flying, at)).or_default();
        flying
            .extract_if(.., |row| row.values.starts_with(&values))
            .take(message.copies as usize)
            .for_each(drop);
    }
    for message in record.sent.iter().filter(|message| program.is_message(message.fact.relation)) {
        let (at, mut values) = row(program, rules, Some(message.node), &message.fact);
        values.extend([number(record.node), position]);
        let copies =
            (0..record.copies(message)).map(|_| Row { values: values.clone(), first: 0, last: 0 });
        past.rows.entry((Aspect::Flying, at)).or_default().extend(copies);
        past.add((Aspect::Sent, at), values, 0);
    }
}

/// Adds what the nodes of a simulation have now to its past.
fn state(simulation: &mut Simulation<'_>, rules: &Rules, mut state: Facts) -> Facts {
    let program = simulation.program();
    for node in program.node_ids() {
        let mut add = |aspect: Aspect, fact: &Fact| {
            let (at, values) = row(program, rules, Some(node), fact);
            state.add(
                (
                    if rules.predicates[at].time == Time::Static { Aspect::Plain } else { aspect },
                    at,
                ),
                values,
                0,
            );
            for (at, values) in elements(program, rules, node, fact) {
                state.add((aspect, at), values, 0);
            }
        };
        let idle = simulation.idle_facts(node).unwrap_or_default();
        let views = idle
            .iter()
            .filter(|fact| simulation.boots(node) || !rules.has_state(fact.relation.0 as usize));
        let first = program.facts.iter().filter(|given| {
            simulation.steps_taken(node) == 0 && given.node == node && given.when == When::Step(1)
        });
        views
            .chain(first.map(|given| &given.fact))
            .chain(simulation.carried(node))
            .for_each(|fact| add(Aspect::Kept, fact));
        simulation.latest(node).into_iter().flatten().for_each(|fact| add(Aspect::Latest, fact));
        simulation.timers(node).iter().for_each(|fact| add(Aspect::Flying, fact));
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
            let instance = instance.program;
            let random = &mut ChaCha8Rng::seed_from_u64(seed);
            let run = |haste| {
                Trace::simulate(&instance, haste, MAX_FAIR_WORK, &|_| false, random, budget)
            };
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
