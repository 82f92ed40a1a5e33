//! Collects reachable states from random runs, with the same tables as the [transition
//! system](crate::system). A guessed invariant that one of these states violates is discarded.
//!
//! A guess is only as good as these states are varied. So some of the instances come from a random
//! walk away from the program's own, and each counterexample of the solver adds its inputs.

use super::recorder::Recorder;
use super::{MAX_WORK, STEPS_PER_NODE};
use crate::context::Context;
use crate::cubes::{self, Aspect, Cube, CubeMatcher, NumericFacts, RelationAspect};
use crate::instances::generate::ORIGINAL_SEED;
use crate::instances::trace::random_steps;
use crate::instances::{GeneratedInstance, InstanceGenerator};
use crate::meter::Meter;
use crate::rations;
use bitvec::vec::BitVec;
use dedalus::program::Program;
use dedalus::schedule::ScheduledStep;
use itertools::Itertools as _;
use machine::{RandomSteps, RunPlan, SimulationEnd};
use rand::SeedableRng as _;
use rand::rngs::ChaCha8Rng;
use rustc_hash::{FxBuildHasher, FxHashSet, FxHasher};
use semantics::budget::Budget;
use semantics::{Simulation, StepRecord};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{BuildHasher as _, Hash as _, Hasher as _};
use std::rc::Rc;

/// A run ends when a state has this many rows, because matching would take too long.
pub(super) const MAX_ROWS: usize = 200;

/// After its random steps, a run has this many rounds in which to come to rest.
const MAX_ROUNDS: usize = 48;

/// Unless guesses are about an outcome, only one in this many runs gets these rounds.
const REST_PERIOD: u64 = 7;

/// The maximum number of runs in one portion.
const MAX_RUNS: u64 = 640;

/// One in this many runs has an instance with an unusually low integer.
const LOW_INTEGER_PERIOD: u64 = 9;

const MAX_FACTS_PER_STEP: usize = 1024;

/// The random walk through instances starts over after this many runs.
const WALK_LENGTH: u64 = 24;

/// The number of runs on the inputs of a counterexample, and on inputs near them.
const RUNS_PER_COUNTEREXAMPLE: u64 = 6;

/// The search for a match tries this many states that have matched other cubes, and then goes
/// through all states in strides of that length.
const MAX_REFUTING: usize = 128;
const STRIDE: usize = 16;

/// The number of states that tell which columns determine the others.
const STATES_FOR_KEYS: usize = 400;

// The prover's units of work that sampling is charged.
const WORK_PER_RUN: u64 = 1000;
const WORK_PER_STEP: u64 = 40;
const WORK_PER_FACT: u64 = 3;

pub(super) fn with_small_steps(budget: &Budget) -> Budget {
    Budget { max_facts: budget.max_facts.min(MAX_FACTS_PER_STEP), ..budget.clone() }
}

/// The states about which a cube makes a claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StateScope {
    All,
    /// The last states of the runs that have come to rest.
    AtRest,
}

pub(super) struct SampledRun {
    pub instance: Rc<GeneratedInstance>,
    /// Whether that is the program's own instance.
    pub is_own: bool,
    pub steps: Vec<ScheduledStep>,
    /// The index of the first state that this run has added.
    pub first_state: usize,
}

/// What the sampled states have in one table. The bits stand for these states.
#[derive(Default)]
struct TableIndex {
    is_filled: BitVec<u64>,
    /// Whether it differs from the state before.
    has_changed: BitVec<u64>,
    /// The values of each column.
    columns: Vec<BTreeSet<i64>>,
}

/// States of random runs.
pub(crate) struct StateSamples<'p> {
    pub(super) context: &'p Context<'p>,
    pub(super) budget: Budget,
    generator: InstanceGenerator,
    random: ChaCha8Rng,
    /// The number of seeds that have been used.
    seed: u64,
    /// The work that they have taken.
    work: u64,
    /// Where the random walk through instances is.
    wandering: Option<Rc<GeneratedInstance>>,
    pub(super) runs: Vec<SampledRun>,
    pub(super) states: Vec<NumericFacts>,
    at_rest: Vec<usize>,
    tables: BTreeMap<RelationAspect, TableIndex>,
    /// The hashes of the states, and of the inputs of counterexamples.
    known: FxHashSet<u64>,
    /// The indices of the states that have matched cubes, the latest first.
    refuting: RefCell<Vec<usize>>,
    /// The results of [`Self::is_ambiguous`].
    ambiguous: RefCell<BTreeMap<(RelationAspect, Vec<usize>), bool>>,
}

impl<'p> StateSamples<'p> {
    pub(crate) fn new(context: &'p Context<'p>) -> Self {
        StateSamples {
            context,
            budget: with_small_steps(context.budget),
            generator: InstanceGenerator::with_rules(context.program, &context.rules),
            random: ChaCha8Rng::seed_from_u64(0),
            seed: 0,
            work: 0,
            wandering: None,
            runs: Vec::new(),
            states: Vec::new(),
            at_rest: Vec::new(),
            tables: BTreeMap::new(),
            known: FxHashSet::default(),
            refuting: RefCell::default(),
            ambiguous: RefCell::default(),
        }
    }

    /// Adds the first runs, unless that has happened.
    pub(crate) fn fill(&mut self, meter: &mut Meter) {
        self.fill_to(1, meter);
    }

    /// Adds as many runs again, to which no guess has been fitted.
    pub(crate) fn add_fresh_runs(&mut self, meter: &mut Meter) {
        self.fill_to(2, meter);
    }

    fn drafts_outcome(&self) -> bool {
        self.context.limits.guesses && !self.context.program.outcomes.is_empty()
    }

    /// Adds runs until they have taken this many portions of work.
    fn fill_to(&mut self, portions: u64, meter: &mut Meter) {
        let limits = self.context.limits;
        let largest_limit = limits.work.max(limits.commuting).max(limits.quiescence);
        let mut portion = rations::SAMPLED_STATES.of(largest_limit).min(MAX_WORK);
        if !limits.guesses {
            portion = rations::SAMPLED_WITHOUT_GUESSES.of(portion);
        }

        let work_before = self.work;
        while self.work < portions * portion
            && self.seed < portions * MAX_RUNS
            && self.budget.check().is_ok()
        {
            let seed = self.seed;
            self.seed += 1;
            self.work += WORK_PER_RUN;
            if let Some(instance) = self.next_instance(seed) {
                self.work += self.add_run(instance, seed);
            }
        }
        if self.work > work_before {
            let (runs, states) = (self.runs.len(), self.states.len());
            tracing::debug!(runs, states, at_rest = self.at_rest.len(), "sampled states");
        }
        meter.spend(self.work - work_before);
    }

    /// Adds runs on the inputs of a model of the solver. These refute the guesses that are true
    /// only because no instance so far had such inputs.
    pub(crate) fn add_runs_like(&mut self, model: &NumericFacts, meter: &mut Meter) {
        let Some(instance) = self.generator.like_model(model, &mut self.random) else { return };
        meter.spend(WORK_PER_RUN);
        if !self.known.insert(FxBuildHasher.hash_one(self.generator.text(&instance))) {
            return;
        }

        let mut instance = Rc::new(without_limits(instance));
        for run in 0..RUNS_PER_COUNTEREXAMPLE {
            if 2 * run >= RUNS_PER_COUNTEREXAMPLE
                && let Some(near) = self.generator.neighbor(&instance, &mut self.random)
            {
                instance = Rc::new(without_limits(near));
            }
            let work = self.add_run(instance.clone(), self.runs.len() as u64);
            meter.spend(WORK_PER_RUN + work);
        }
    }

    fn next_instance(&mut self, seed: u64) -> Option<Rc<GeneratedInstance>> {
        let period = if self.drafts_outcome() { 2 } else { 5 };
        let (generator, random) = (&self.generator, &mut self.random);
        let turn = seed / period;
        if !(seed + 1).is_multiple_of(period) {
            let low = (seed + 1).is_multiple_of(LOW_INTEGER_PERIOD);
            let low = low.then(|| generator.with_low_integer(seed)).flatten().map(without_limits);
            return low.or_else(|| instance_for_run(generator, seed - turn, random)).map(Rc::new);
        }

        if turn.is_multiple_of(WALK_LENGTH) || self.wandering.is_none() {
            self.wandering = generator.original_or_random(1 + turn).map(Rc::new);
        }
        let next = generator.neighbor(self.wandering.as_ref()?, random)?;
        Some(self.wandering.insert(Rc::new(without_limits(next))).clone())
    }

    /// Adds the states of some random steps, and of the rounds after them. Returns the work.
    fn add_run(&mut self, instance: Rc<GeneratedInstance>, seed: u64) -> u64 {
        let (program, budget) = (&instance.program, self.budget.clone());
        let simulation = &mut Simulation::memoizing(program, &budget);
        let Some(mut recorder) = Recorder::new(simulation, &self.context.rules) else { return 0 };
        let first_state = self.states.len();
        self.add_if_new(&recorder.state);

        let may_rest = self.drafts_outcome() || seed.is_multiple_of(REST_PERIOD);
        let max_rounds = if may_rest { MAX_ROUNDS } else { 0 };
        let mut work = 0;
        let watcher = &mut |simulation: &mut Simulation<'_>, record: &StepRecord, round| {
            work += WORK_PER_STEP + WORK_PER_FACT * record.derived.len() as u64;
            if recorder.record(simulation, record).is_none() {
                return false;
            }
            self.add_if_new(&recorder.state);
            round <= max_rounds && recorder.state.row_count() < MAX_ROWS
        };
        let plan = RunPlan { random: Some(steps_of_run(program, seed)), ..RunPlan::default() };
        let run = machine::execute(simulation, &plan, &budget, watcher);
        if matches!(run.end, SimulationEnd::Closed(_)) {
            self.at_rest.push(self.states.len());
            self.add(&recorder.state);
        }

        let steps = run.records.iter().map(StepRecord::scheduled).collect();
        let is_own = self.generator.is_own(&instance);
        self.runs.push(SampledRun { instance: instance.clone(), is_own, steps, first_state });
        work
    }

    fn add_if_new(&mut self, state: &NumericFacts) {
        let mut hasher = FxHasher::default();
        for (&(aspect, predicate), rows) in &state.rows {
            if aspect != Aspect::Sent && !rows.is_empty() {
                (aspect as u8, predicate, rows).hash(&mut hasher);
            }
        }
        if self.known.insert(hasher.finish()) {
            self.add(state);
        }
    }

    fn add(&mut self, state: &NumericFacts) {
        let count = self.states.len();
        let previous = self.states.last();
        for &table in state.rows.keys() {
            self.tables.entry(table).or_default();
        }
        for (table, index) in &mut self.tables {
            let rows = state.rows.get(table);
            let before = previous.and_then(|previous| previous.rows.get(table));
            let has_changed = rows.map(Rc::as_ptr) != before.map(Rc::as_ptr);
            index.is_filled.resize(count, false);
            index.is_filled.push(rows.is_some_and(|rows| !rows.is_empty()));
            index.has_changed.resize(count, false);
            index.has_changed.push(has_changed);

            if has_changed && !matches!(table.0, Aspect::Sent | Aspect::Latest) {
                for row in state.rows_of(*table) {
                    index.columns.resize(row.values.len(), BTreeSet::new());
                    for (seen, &value) in index.columns.iter_mut().zip(&*row.values) {
                        seen.insert(value);
                    }
                }
            }
        }
        self.states.push(state.clone());
    }

    /// Returns the values that a column of a table has had, if it has had any.
    pub(crate) fn values_in(&self, table: RelationAspect, column: usize) -> Option<&BTreeSet<i64>> {
        let table = match table {
            (Aspect::Sent, predicate) => (Aspect::Flying, predicate),
            (Aspect::Latest, predicate) => (Aspect::Ever, predicate),
            other => other,
        };
        self.tables.get(&table)?.columns.get(column)
    }

    /// Whether two rows of a table have agreed on some columns, and differed in another one that is
    /// no stamp. It looks at only some of the states.
    pub(crate) fn is_ambiguous(&self, table: RelationAspect, columns: &[usize]) -> bool {
        let width =
            self.context.rules.predicates.get(table.1.index()).map_or(0, |it| it.sorts.len());
        let has_twins = |state: &NumericFacts| {
            state.rows_of(table).iter().array_combinations().any(|[first, second]| {
                let is_same = |column: usize| first.values[column] == second.values[column];
                columns.iter().copied().all(is_same) && !(0..width).all(is_same)
            })
        };
        let mut states = self.states.iter().step_by(1 + self.states.len() / STATES_FOR_KEYS);
        let mut known = self.ambiguous.borrow_mut();
        *known.entry((table, columns.to_vec())).or_insert_with(|| states.any(has_twins))
    }

    /// Whether some state has a row in a table.
    pub(crate) fn has_rows(&self, table: RelationAspect) -> bool {
        self.tables.get(&table).is_some_and(|index| index.is_filled.any())
    }

    /// Returns the indices of the states that could be the first in a row to match a cube: they
    /// have rows for all its positive atoms, and differ from the state before in what it reads.
    pub(super) fn candidates(&self, cube: &Cube, scope: StateScope) -> Vec<usize> {
        if scope == StateScope::AtRest {
            return self.at_rest.clone();
        }
        let index_of = |(aspect, predicate): RelationAspect| {
            let aspect = if aspect == Aspect::Sometime { Aspect::Ever } else { aspect };
            self.tables.get(&(aspect, predicate))
        };

        let mut states = BitVec::<u64>::repeat(false, self.states.len());
        if let Some(mut first) = states.first_mut() {
            *first = true;
        }
        for index in cubes::tables(cube).filter_map(index_of) {
            let words = states.as_raw_mut_slice().iter_mut().zip(index.has_changed.as_raw_slice());
            words.for_each(|(word, changed)| *word |= changed);
        }
        for &(table, _) in &cube.present {
            let Some(index) = index_of(table) else { return Vec::new() };
            let words = states.as_raw_mut_slice().iter_mut().zip(index.is_filled.as_raw_slice());
            words.for_each(|(word, filled)| *word &= filled);
        }
        states.iter_ones().collect()
    }

    /// Returns a state in which the cube of a matcher has a match, unless the matcher first makes
    /// this many visits.
    pub(crate) fn find_match(
        &self,
        matcher: &mut CubeMatcher,
        scope: StateScope,
        max_visits: u64,
    ) -> Option<&NumericFacts> {
        let candidates = self.candidates(&matcher.cube, scope);
        matcher.visits += candidates.len() as u64 / 8;

        // Neighbors are much alike, and few states refute most guesses.
        let mut refuting = self.refuting.borrow_mut();
        let known = if scope == StateScope::All { &refuting[..] } else { &[] };
        let spread =
            (0..STRIDE).flat_map(|offset| candidates.iter().rev().skip(offset).step_by(STRIDE));
        let mut indices = known.iter().chain(spread).copied();
        let found =
            indices.find(|&it| matcher.visits < max_visits && matcher.matches(&self.states[it]))?;

        refuting.retain(|&other| other != found);
        refuting.insert(0, found);
        refuting.truncate(MAX_REFUTING);
        Some(&self.states[found])
    }

    /// Whether a search with a limit on its effort finds a state that matches a cube.
    pub(crate) fn has_match(&self, cube: &Cube) -> bool {
        const MAX_VISITS: u64 = 20_000_000;
        self.find_match(&mut CubeMatcher::new(cube), StateScope::All, MAX_VISITS).is_some()
    }
}

/// Returns the instance for the run with this seed.
pub(super) fn instance_for_run(
    generator: &InstanceGenerator,
    seed: u64,
    random: &mut ChaCha8Rng,
) -> Option<GeneratedInstance> {
    // The seeds cycle through all combinations of these choices.
    let is_original = seed % 4 < 2;
    let is_enriched = seed % 2 == 1;

    let mut instance = generator.instance(if is_original { ORIGINAL_SEED } else { seed })?;
    if is_enriched {
        instance = generator.enrich(&instance, random).unwrap_or(instance);
    }
    Some(without_limits(instance))
}

/// As in the transition system, `may` rules have no limit.
fn without_limits(mut instance: GeneratedInstance) -> GeneratedInstance {
    for rule in &mut instance.program.environment.inputs {
        rule.limit = None;
    }
    instance
}

pub(super) fn steps_of_run(instance: &Program, seed: u64) -> RandomSteps {
    let extra_steps = 4 * (seed as u32 % 7);
    random_steps(instance, STEPS_PER_NODE + extra_steps, seed)
}
