//! Random simulation, which finds violations and outcomes that are too deep for a search.
//!
//! A run goes through up to four phases:
//!
//! 1. It usually replays an earlier run up to a rare situation ([`archive`], [`cells`]).
//! 2. It takes random steps with faults ([`walk`]), from a distribution of its own ([`bias`]).
//! 3. For `finally` and for outcomes, it continues in rounds until they form a fair loop
//!    ([`crate::rounds`]).
//! 4. If it is a counterexample, it is shortened ([`shorten`]).
//!
//! The runs count all copies exactly and use no reduction, so whatever they find is real. If they
//! find nothing, that proves nothing.
//!
//! *Work* is counted instead of timed, so the same program always gets the same runs. Ten units
//! take about as long as a transition of a large search, and the amounts that these modules add
//! are estimates of their running time.

mod archive;
mod cells;
mod outcomes;
mod shorten;

pub use outcomes::SampledOutcome;

use crate::bias::{self, Bias, Focus};
use crate::log::Event;
use crate::random::SplitMix64;
use crate::rounds::{FairLoop, NO_FAIR_LOOP, RoundDelivery};
use crate::steps::{Machine, RUN_TOO_LARGE};
use crate::walk;
use archive::Archive;
use dedalus::program::{Fact, Feature, Program};
use dedalus::schedule::Schedule;
use outcomes::SampledOutcomes;
use search::system::TransitionError;
use semantics::budget::{Bound, Budget};

/// Returns whether the runs are real for programs with a feature. The caller must turn `reachable`
/// into `never`, whose counterexample is the wanted run.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        SortedSends | Causal | Durations => true,
        Serial | Fifo | Drift | Omissions | Crashes | Restarts | Duplications => true,
        Outcome | Choice | LocalNever | GlobalNever | Finally | Lattices => true,
        Timers | Timely | Inputs | Must | History | SeenCrashes | Reachable => true,
        Connections | Disconnects | CrashNotices => true,
    }
}

/// The maximum number of steps for each node in the first run, if it needs no fair loop.
const FIRST_RUN_STEPS_PER_NODE: u32 = 1 << 5;

/// The maximum number of steps for each node in a random walk.
const MAX_WALK_STEPS_PER_NODE: u32 = 1 << 7;

/// While no run has been long enough for a fair loop, the limit on their steps doubles up to this.
const MAX_STEPS_FOR_LOOP: u32 = 1 << 16;

/// After a long run, others may be this many times as long.
const LONG_RUN_FACTOR: u32 = 4;

/// The maximum number of facts in a step. Larger steps take the most work and show the least.
const MAX_FACTS: usize = 1 << 16;

/// The tables are emptied after this much work on evaluating rules, which limits their memory.
const MAX_EVALUATION_WORK: usize = 1 << 26;

/// The first walks are all long, since those find shallow bugs soonest. Episodes then take over:
/// the odds of a long walk rise by one after this many runs, up to [`MAX_LONG_WALK_ODDS`].
const RUNS_PER_ODDS: usize = 32;
const MAX_LONG_WALK_ODDS: usize = 50;

/// One in this many runs adds no faults, because outcomes are compared with the fault-free ones.
const FAULT_FREE_ODDS: u32 = 4;

/// What a run is taken for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Purpose {
    /// Violations of `never`, for which a finite run is enough.
    Safety,
    /// Outcomes and violations of `finally`, which need a fair loop.
    Liveness,
}

/// Takes random runs of a program, and collects their violations and outcomes.
///
/// ```
/// use machine::Sampler;
/// use semantics::budget::Budget;
///
/// let text = "
///     nodes a, b;
///     start(#a)@1;
///     ping(#b)@async :- start(#a);
///     pinged() :- ping();
///     never pinged;";
/// # let program = model::program(text).expect("the program is valid");
/// let mut sampler = Sampler::new(&program, &Budget::default());
/// sampler.seeks_violation.fill(true);
///
/// let counterexamples = sampler.sample(10_000);
/// let (property, run) = &counterexamples[0];
/// assert_eq!(*property, 0);
/// assert_eq!(run.stem.len(), 2);
/// ```
#[derive(Debug)]
pub struct Sampler<'p> {
    /// For each property, whether the caller wants a run that violates it.
    pub seeks_violation: Vec<bool>,
    /// Whether the caller wants [`Self::outcomes`].
    pub collects_outcomes: bool,
    /// The latest runtime error or limit that has ended a run, other than the limits on its length.
    pub error: Option<TransitionError>,

    run: Machine<'p>,
    random: SplitMix64,
    archive: Archive,
    outcomes: SampledOutcomes,
    /// The messages that still get a run of their own, which delivers them as early or as late as
    /// it can. They are taken from the first run.
    focuses: Vec<Focus>,
    is_first_run: bool,
    run_count: usize,
    /// The number of steps of the latest run, without its rounds.
    last_walk_length: u32,
    /// The length of the first run whose rounds have had more steps than a usual walk can have.
    /// Later runs have to vary the order of the messages in such a long stretch too.
    long_run_length: Option<u32>,
    /// Whether some run has ended in a fair loop.
    has_closed_loop: bool,
    /// Whether the latest run has had the first outcome, which shows nothing until it is compared.
    awaits_comparison: bool,
    /// The work before the tables were last emptied.
    earlier_work: usize,
    /// The part of all work that went into runs for [`Purpose::Liveness`].
    liveness_work: usize,
}

impl<'p> Sampler<'p> {
    /// Creates a sampler, which looks for nothing until [`Self::seeks_violation`] or
    /// [`Self::collects_outcomes`] is set. The limits on states and transitions both apply to the
    /// total number of steps.
    pub fn new(program: &'p Program, budget: &Budget) -> Self {
        let budget = Budget { max_facts: budget.max_facts.min(MAX_FACTS), ..budget.clone() };
        Sampler {
            seeks_violation: vec![false; program.properties.len()],
            collects_outcomes: false,
            error: None,
            run: Machine::new(program, &budget),
            random: SplitMix64::new(0),
            archive: Archive::new(program),
            outcomes: SampledOutcomes::default(),
            focuses: Vec::new(),
            is_first_run: true,
            run_count: 0,
            last_walk_length: 0,
            long_run_length: None,
            has_closed_loop: false,
            awaits_comparison: false,
            earlier_work: 0,
            liveness_work: 0,
        }
    }

    /// Selects other random runs than those of the default seed, which is 0.
    pub fn set_seed(&mut self, seed: u64) {
        self.random = SplitMix64::new(seed);
    }

    /// The [work](self) so far.
    pub fn work(&self) -> usize {
        self.earlier_work + self.run.total_work()
    }

    /// The number of steps of all runs.
    pub fn steps(&self) -> usize {
        self.run.total_steps
    }

    /// The number of distinct local steps in which a `never` property was violated.
    pub fn violating_steps(&self) -> usize {
        self.run.violating_steps.len()
    }

    /// For each `never` property, the number of distinct local steps in which it was violated, or
    /// `None` if no run has violated it.
    pub fn hits(&self) -> &[Option<usize>] {
        &self.run.hits
    }

    /// Iterates over the facts that nodes have had, sent or been offered so far, without locations.
    pub fn facts(&self) -> impl Iterator<Item = &Fact> {
        self.run.system.steps.all_facts()
    }

    /// The distinct outcomes of the runs so far.
    pub fn outcomes(&self) -> &[SampledOutcome] {
        self.outcomes.as_slice()
    }

    /// Returns a run with one of [`Self::outcomes`], without shortening it.
    pub fn schedule(&self, outcome: &SampledOutcome) -> Schedule {
        outcome.schedule(&self.run)
    }

    /// Returns a shortened run with the outcome that has this index in [`Self::outcomes`].
    pub fn short_schedule(&mut self, index: usize) -> Schedule {
        self.outcomes.short_schedule(&mut self.run, index)
    }

    /// Whether the limits allow another run. A step with too many facts ends the sampling, because
    /// other runs would reach such a step too.
    pub fn can_go_on(&self) -> bool {
        self.steps_left() > 0
            && self.error != Some(TransitionError::Bound(Bound::Facts))
            && self.run.budget.check().is_ok()
    }

    fn steps_left(&self) -> usize {
        let budget = &self.run.budget;
        budget.max_states.min(budget.max_transitions).saturating_sub(self.run.total_steps)
    }

    /// Takes runs until [`Self::work`] reaches `max_work`, or until one of them has
    /// counterexamples, which are returned as in [`Self::take_run`]. The first run with an outcome
    /// is followed by another, however much work it took.
    pub fn sample(&mut self, max_work: usize) -> Vec<(usize, Schedule)> {
        while (self.work() < max_work || self.awaits_comparison) && self.can_go_on() {
            let counterexamples = self.take_run();
            if !counterexamples.is_empty() {
                return counterexamples;
            }
        }
        Vec::new()
    }

    /// Takes one run. For each property in [`Self::seeks_violation`] that it violates, returns the
    /// index and a shortened counterexample, and stops seeking that property.
    pub fn take_run(&mut self) -> Vec<(usize, Schedule)> {
        if self.run.evaluation_work() > MAX_EVALUATION_WORK {
            self.empty_tables();
        }

        let work_before = self.work();
        let purpose = self.next_purpose();
        self.awaits_comparison = false;
        let fair_loop = match self.simulate(purpose) {
            Ok(fair_loop) => fair_loop,
            // The steps so far still count.
            Err(RUN_TOO_LARGE) if purpose == Purpose::Liveness => {
                self.allow_longer_runs();
                None
            }
            Err(RUN_TOO_LARGE | NO_FAIR_LOOP) => None,
            Err(error) => {
                self.error = Some(error);
                None
            }
        };

        if self.is_first_run {
            self.focuses = bias::focuses(&self.run.log);
            self.is_first_run = false;
        }
        if purpose == Purpose::Liveness {
            self.liveness_work += self.work() - work_before;
        }
        self.extract_counterexamples(fair_loop.as_ref())
    }

    /// Reacts to a run that was cut off before its loop. A constant can make all runs long,
    /// although the instance has few facts.
    fn allow_longer_runs(&mut self) {
        if !self.has_closed_loop && self.run.max_steps < MAX_STEPS_FOR_LOOP {
            self.run.max_steps *= 2;
        }
    }

    /// Frees the tables, and forgets everything that refers to their entries.
    fn empty_tables(&mut self) {
        tracing::info!(
            runs = self.run_count,
            "random simulation starts over with empty tables, to limit its memory"
        );
        self.earlier_work = self.work();
        let Machine { total_steps, max_steps, .. } = self.run;
        self.run = Machine::new(self.run.system.program, &self.run.budget);
        self.run.total_steps = total_steps;
        self.run.max_steps = max_steps;

        self.focuses.clear();
        self.archive = Archive::new(self.run.system.program);
        self.outcomes = SampledOutcomes::default();
    }

    /// Decides what the next run is for. If both purposes are wanted, each gets half of the work.
    fn next_purpose(&self) -> Purpose {
        let mut wants_safety = false;
        let mut wants_liveness = self.collects_outcomes;
        for (property, &is_sought) in
            self.run.system.program.properties.iter().zip(&self.seeks_violation)
        {
            if !is_sought {
                continue;
            }
            if property.kind.is_eventual() {
                wants_liveness = true;
            } else {
                wants_safety = true;
            }
        }

        let is_safety_behind =
            wants_safety && !self.awaits_comparison && self.liveness_work > self.work() / 2;
        if wants_liveness && !is_safety_behind { Purpose::Liveness } else { Purpose::Safety }
    }

    /// Takes the steps of a run. If it gets a fair loop, records its outcome and returns the loop.
    ///
    /// The first run consists only of rounds, whatever its purpose. It shows which messages an
    /// undisturbed execution has, so that later runs can focus on them.
    fn simulate(&mut self, purpose: Purpose) -> Result<Option<FairLoop>, TransitionError> {
        // With the default bias, the walk takes no step.
        let bias = if self.is_first_run { Bias::default() } else { self.draw_bias(purpose) };
        let delivery = self.draw_round_delivery();
        self.walk(bias)?;

        if purpose == Purpose::Safety {
            if !self.is_first_run {
                return Ok(None);
            }
            let first_run_steps = FIRST_RUN_STEPS_PER_NODE * self.run.node_count();
            self.run.max_clock = self.run.max_clock.min(first_run_steps);
        }

        let fair_loop = self.run.close_loop(delivery)?;
        self.has_closed_loop = true;
        let steps_in_rounds = self.run.clock - self.last_walk_length;
        let is_long = steps_in_rounds > MAX_WALK_STEPS_PER_NODE * self.run.node_count();
        if is_long && self.long_run_length.is_none() {
            self.long_run_length = Some(self.run.clock);
            self.run.max_steps = self.run.max_steps.max(LONG_RUN_FACTOR * self.run.clock);
        }
        if self.collects_outcomes {
            self.awaits_comparison = self.outcomes.as_slice().is_empty();
            self.outcomes.record(&mut self.run, &fair_loop)?;
        }
        Ok(Some(fair_loop))
    }

    fn draw_bias(&mut self, purpose: Purpose) -> Bias {
        let focus = self.next_focus();
        let random = &mut self.random;
        let mut bias = if focus.is_some() { Bias::default() } else { Bias::draw(random) };
        bias.focus = focus;

        // If rounds finish the run anyway, even a very short walk is useful.
        let steps_per_node = if purpose == Purpose::Liveness && focus.is_none() {
            random.pick(&[1, 2, 4, 8, 16, 32, 64, MAX_WALK_STEPS_PER_NODE])
        } else {
            random.pick(&[8, 16, 32, 32, 64, MAX_WALK_STEPS_PER_NODE])
        };
        bias.max_steps = self.run.node_count() * steps_per_node;
        if let Some(length) = self.long_run_length
            && focus.is_none()
            && random.one_in(2)
        {
            bias.max_steps = length;
        }

        if purpose == Purpose::Liveness && !random.one_in(2) {
            bias.defers_no_ops = false;
        }

        let faults = &self.run.system.program.faults;
        let may_have_faults = faults.allow_any() && focus.is_none();
        if may_have_faults && !random.one_in(FAULT_FREE_ODDS) {
            bias.faults_left = faults.clone();
            // Odds up to the length of a run let faults happen late in it, too.
            bias.fault_odds = 2 + random.below(self.last_walk_length.into()) as u32;
        }
        bias
    }

    /// Returns a focus for one run in eight, or in two if outcomes are wanted, while any are left.
    fn next_focus(&mut self) -> Option<Focus> {
        let period = if self.collects_outcomes { 2 } else { 8 };
        if self.run_count % period != 1 {
            return None;
        }
        self.focuses.pop()
    }

    fn draw_round_delivery(&mut self) -> RoundDelivery {
        let prefers_single_messages = self.random.one_in(2);
        let is_unordered = !self.run.system.program.has_ordered_channels();
        if self.long_run_length.is_some() && is_unordered && self.run_count % 2 == 1 {
            RoundDelivery::NewestFirst
        } else if prefers_single_messages && is_unordered && !self.is_first_run {
            RoundDelivery::OneByOne
        } else {
            RoundDelivery::Batched
        }
    }

    /// Starts a run, perhaps with a prefix of an earlier one, and takes its random steps.
    fn walk(&mut self, mut bias: Bias) -> Result<(), TransitionError> {
        let steps_left = self.steps_left();
        let long_walk_odds = (1 + self.run_count / RUNS_PER_ODDS).min(MAX_LONG_WALK_ODDS);
        let is_long = bias.focus.is_some() || self.random.one_in(long_walk_odds as u32);
        let starts_fresh = bias.focus.is_some() || (is_long && self.random.one_in(2));
        let prefix = if starts_fresh { &[] } else { self.archive.pick(&mut self.random) };
        self.run.replay(prefix)?;
        self.run.max_clock = steps_left.min(self.run.max_steps as usize) as u32;

        if !is_long && !prefix.is_empty() {
            bias.restrict_to_episode(&mut self.random, self.run.node_count());
            // Outcomes are compared only among runs with the same inputs.
            if self.collects_outcomes && self.random.one_in(2) {
                bias.inputs_left = Some(0);
            }
        }
        bias.account_for_prefix(prefix, self.run.clock);

        // Even a walk that ends with an error may have entered new cells.
        self.archive.begin_walk(&self.run);
        let visit = &mut |run: &mut Machine<'_>, node| self.archive.visit(run, node);
        let result = walk::take_random_steps(&mut self.run, visit, &mut self.random, bias);
        self.archive.end_walk(&self.run.log);
        self.run_count += 1;
        self.last_walk_length = self.run.clock;
        result
    }

    /// Returns a short counterexample for each sought property that the latest run violates.
    fn extract_counterexamples(&mut self, fair_loop: Option<&FairLoop>) -> Vec<(usize, Schedule)> {
        let violating_loop =
            |property: usize| fair_loop.filter(|fair_loop| fair_loop.contradicted[property]);
        let violated: Vec<usize> = (0..self.seeks_violation.len())
            .filter(|&property| self.seeks_violation[property])
            .filter(|&property| self.run.violated[property] || violating_loop(property).is_some())
            .collect();
        if violated.is_empty() {
            return Vec::new();
        }

        // Shortening takes further runs, which overwrite the log.
        let log = self.run.log.clone();
        let mut counterexamples = Vec::new();
        for property in violated {
            let schedule = match violating_loop(property) {
                Some(fair_loop) => Some(self.shorten_lasso(&log, fair_loop, property)),
                None => self.shorten_finite_run(&log, property),
            };
            if let Some(schedule) = schedule {
                self.seeks_violation[property] = false;
                counterexamples.push((property, schedule));
            }
        }
        counterexamples
    }

    /// Shortens a run whose loop violates a property.
    fn shorten_lasso(&mut self, log: &[Event], fair_loop: &FairLoop, property: usize) -> Schedule {
        self.run.shorten(log.to_vec(), fair_loop.stem_len, &mut |run, events| {
            run.replay_fairly(events, fair_loop.delivery, &|_, new_loop| {
                new_loop.contradicted[property]
            })
        })
    }

    /// Shortens a run that violates a `never` property. Returns `None` if it cannot be replayed,
    /// for example because time has run out.
    fn shorten_finite_run(&mut self, log: &[Event], property: usize) -> Option<Schedule> {
        let length = self.run.replay_to_violation(log, property)?;
        let log_to_violation = self.run.log.clone();
        Some(self.run.shorten(log_to_violation, length, &mut |run, events| {
            run.replay_to_violation(events, property)
        }))
    }
}
