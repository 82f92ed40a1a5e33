//! The search for fair runs, which decides confluence and `finally` on tables of local steps.
//!
//! We look for fair runs in the shape of a lasso: a finite *stem*, followed by a *loop* that
//! repeats forever. TLC stores the whole state graph in order to find the loops. We use two phases
//! instead:
//!
//! 1. The *search for stems* finds the states from which a loop may start. That is a safety
//!    question, so [`search::cover`] answers it without storing transitions.
//! 2. The *graph of loops* connects these states by the steps that can repeat forever. It is
//!    usually small, and only there do we check fairness, `finally` and outcomes.
//!
//! # Where to look
//!
//! | Files, in reading order | Subject |
//! |---|---|
//! | [`messages`], [`counters`], [`steps`] | the steps of one node, each evaluated once |
//! | [`configurations`], [`transitions`] | one node with the messages in flight to it |
//! | [`states`], [`faults`], [`observers`], [`causal`] | the whole system |
//! | [`ids`], [`tables`] | interning and memoization |
//! | [`stems`], [`expansion`] | the search for stems |
//! | [`restart`], [`warm_up`] | why it starts over |
//! | [`components`], [`cycles`], [`rest`], [`loops`], [`fairness`] | the graph of loops |
//! | [`judge`], [`contradictions`], [`outcomes`], [`comparison`] | what the loops show |
//! | [`witness`], [`walks`], [`plan`], [`execution`] | counterexamples as runs of the program |
//!
//! | Reduction | What it leaves out |
//! |---|---|
//! | [`moves`] | interleavings of *silent* steps, which no other node notices |
//! | [`partial_order`] | interleavings of independent steps |
//! | [`free_steps`], [`pumping`] | the number of copies of a *lasting* message, such as a retry |
//! | [`repetition`] | whether a message that is harmless to repeat has already arrived |
//! | [`stems`] | states that another one *covers*, because it can do all that they can |
//! | [`dead`] | *dead* messages, which their addressee will always ignore |
//! | [`monotonicity`] | batches of messages that a node stores, and delays of *early* facts |
//! | [`premature`] | deliveries long before a rule can read the message |
//! | [`symmetry`] | states that differ only in names |
//!
//! # Why no fair run is missed
//!
//! Take any fair run, and follow its stem through the search. The invariant is that some expanded
//! state represents the real state in which the remaining stem begins. If the remaining stem has a
//! step that is not silent, then the reductions rearrange it, without changing the loop, so that it
//! begins with a move that the search takes. The result of that move is covered by an expanded
//! state, which restores the invariant.
//!
//! Each such round makes progress: the new state has more early facts, or the remaining stem sends
//! fewer messages, spends fewer faults and inputs or records less history, or it is shorter. So we
//! end at an expanded state from which silent steps lead to the loop, and [`loops`] starts there.
//!
//! # Guesses
//!
//! Several reductions need to know what a node can do in the future, and guess it from the local
//! steps that are known so far. A search counts only after it has confirmed all guesses without
//! finding another step. The known steps then include those of all runs, as [`partial_order`]
//! shows. The graph of loops must not find another step either, because it needs dead messages and
//! cyclic steps to follow from the same table.
//!
//! # Spurious counterexamples
//!
//! Lasting messages add runs, so a counterexample counts only if it replays. If it does not, the
//! search is repeated with more [`Precision`](configurations::Precision), and then without
//! [`superseded`] messages. If that does not help either, or if the program exceeds a built-in
//! limit, the caller falls back on the reference search, which counts copies.

mod causal;
mod comparison;
mod components;
mod configurations;
mod contradictions;
mod counters;
mod cycles;
mod dead;
mod execution;
mod expansion;
mod fairness;
mod faults;
mod free_steps;
mod ids;
mod judge;
mod loops;
mod messages;
pub mod monotonicity;
mod moves;
mod observers;
mod outcomes;
pub mod partial_order;
mod plan;
mod premature;
mod pumping;
mod repetition;
mod rest;
mod restart;
mod states;
mod stems;
mod steps;
pub(crate) mod superseded;
pub(crate) mod symmetry;
mod tables;
mod transitions;
mod walks;
mod warm_up;
mod witness;

pub use comparison::ComparedOutcomes;
pub use judge::FairFindings;
pub use outcomes::RunEnding;
pub use steps::FAILURE;

use crate::driver::{ResumableSearch, SearchEnd, next_pause};
use crate::reduction::{Reductions, Savings};
use dedalus::program::{Feature, Program, RelationId};
use expansion::ExpansionNote;
use ids::{List, StemStateId};
use judge::{JudgingResult, StemCoverage};
use restart::FIRST_REVIEW_STATES;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::cover::{CoverSearch, StateStore};
use search::explore::SearchProgress;
use search::system::SearchStop;
use search::system::SystemTables as _;
use search::words::number;
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use serde::{Deserialize, Serialize};
use std::io;
use stems::{FETCHED_AT_ONCE, StemSystem, StoredStems, UncoveredState, unpack_state};
use stepper::system::asynchronous::AsynchronousSystem;
use stepper::system::asynchronous::profile::{self, SampledState, StateProfile};
use stepper::system::local::windows::Window;
use tables::{FairTables, TableAccess};

/// Returns whether the search covers programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        Outcome | Choice | Finally | LocalNever | GlobalNever | Reachable | Lattices | History
        | SeenCrashes => true,
        Serial | Fifo | Timers | Timely | Inputs | Must | Omissions | Duplications | Restarts
        | Crashes => true,
        // Whether a node may step depends on the step counts of the others, so no step is silent.
        Drift => false,
        // The messages of a step get successive ranks, if `FairSearch::new` finds that this fits.
        SortedSends => true,
        // Configurations have vector clocks.
        Causal => true,
        // A timer waits for those of other nodes, but a configuration is about one node.
        Durations => false,
        // A message has the channel of its fact, and the notices are part of a crash's variant.
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Returns why the search cannot handle a program, or `None` if it can.
pub(crate) fn obstacle(program: &Program) -> Option<&'static str> {
    if program.nodes.is_empty() || !program.is_supported_by(supports) {
        return Some("an unsupported feature, or no nodes");
    }
    if program.has_partly_sorted_connection() {
        return Some("a connection sorts only some of its messages");
    }
    // We forget the last snapshot of a node that crashes, but `never` can still see it.
    if program.has(Feature::Crashes) && monotonicity::needs_every_snapshot(program) {
        return Some("a property may observe a crashed node");
    }
    None
}

/// Returns whether this search suits a program with only `never` properties better than
/// [`crate::safety`] does: its nodes receive batches, and some messages can be staged, that is,
/// added to the local state one by one (see [`monotonicity`]).
pub fn reduces_batches(program: &Program, reductions: Reductions) -> bool {
    let can_fail = true;
    let treatments = monotonicity::treatments(program, reductions, can_fail);
    let stages_messages =
        program.async_heads().any(|relation| treatments[relation].staged_as.is_some());

    stages_messages
        && !program.has(Feature::Serial)
        && !program.has(Feature::Fifo)
        && !program.has(Feature::Crashes)
        && program.is_supported_by(partial_order::supports)
}

/// Returns for each node whether this search would keep its backlog short, should the node turn out
/// to be a [listener](partial_order). The safety search cannot do that.
pub(crate) fn possible_listeners(program: &Program, reductions: Reductions) -> Vec<bool> {
    let has_eager_steps = reductions.uses(Mechanism::Listeners)
        && reductions.uses(Mechanism::EagerSteps)
        && obstacle(program).is_none()
        && program.is_supported_by(partial_order::eager_steps_support)
        && program.is_supported_by(partial_order::supports)
        && !monotonicity::needs_every_snapshot(program)
        && !program.has(Feature::Crashes)
        && !program.has(Feature::Restarts);
    let may_listen = has_eager_steps && program.has(Feature::Fifo);
    program.node_ids().map(|node| may_listen && program.is_serial(node)).collect()
}

/// A look at the loops gets at least this many units of work.
const MIN_JUDGING_WORK: usize = 1 << 15;

/// Judging the loops of a complete search pauses once the total work has grown by this factor.
const JUDGING_WORK_FACTOR: usize = 8;

/// The number of reduced states that a thread confirms at a time.
const STATES_PER_CHUNK: usize = 1 << 6;

/// How much a caller wants to know about outcomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum OutcomeDetail {
    /// Whether they differ.
    Verdict,
    /// All facts in which they differ.
    Facts,
    /// All ultimate models.
    Models,
}

/// What a [`FairSearch`] should find out, and what it may assume.
#[derive(Debug, Clone)]
pub struct FairSearchOptions {
    /// The reductions that the search may use.
    pub reductions: Reductions,
    /// Whether a rule of a node may have a runtime error. `true` is always safe.
    pub can_fail: bool,
    /// How much the search should find out about outcomes.
    pub detail: OutcomeDetail,
    /// The maximum number of outcomes to list.
    pub max_models: usize,
    /// The `choice` relations. With `Some`, two outcomes are compared only if they have the same
    /// inputs and the same facts of these relations. The list must be empty if faults are allowed.
    pub choices: Option<Vec<RelationId>>,
    /// A run to look for instead of comparing outcomes.
    pub wanted: Option<RunEnding>,
    /// Whether to use the warm-up and symmetry from the start. They only pay off in large
    /// searches, so tests set this to exercise them on small programs.
    pub is_large: bool,
    /// Whether to let messages arrive any number of times where that seems harmless
    /// (`liveness/repetition.rs`). This suits a search for invariants only.
    pub repeats_messages: bool,
    /// The windows in which rules read stored facts. The caller must discard all results if one is
    /// [refuted](stepper::system::local::LocalSteps::refuted_window).
    pub windows: Vec<Window>,
}

/// A state in which partial-order reduction has left out some moves.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct ReducedState {
    state: StemStateId,
    /// The encoded [`ExpansionNote`], which says which moves were taken.
    note: List<u32>,
}

/// Where a search stands, apart from its tables and states.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Control {
    /// False before the first start, and from [`FairSearch::request_restart`] to the next start.
    is_started: bool,
    /// The number of starts so far.
    starts: usize,
    /// Whether the next start should run the [`warm_up`], unless an earlier one has.
    needs_warm_up: bool,
    is_warmed_up: bool,
    uses_symmetry: bool,
    /// Whether [`FairSearch::conclude`] has had to leave work for later, although no state waits.
    has_paused_conclusion: bool,
    /// The number of states at which [`FairSearch::review`] is next called.
    next_review: usize,
    reduced_states: Vec<ReducedState>,
    /// The number of expanded states in which two copies of a message are due (must arrive),
    /// counted since [`pumping`] last marked a message.
    states_with_duplicates: usize,
}

/// A search of all fair runs of a program.
///
/// ```
/// use explorer::driver::ResumableSearch as _;
/// use explorer::liveness::{FairSearch, FairSearchOptions, OutcomeDetail};
/// use explorer::reduction::Reductions;
/// use search::cover::ShardedStore;
/// use semantics::budget::Budget;
///
/// let text = "nodes a, b; start(#a)@1; hello(#b)@async :- start(#a); keep hello; output hello;";
/// let program = model::program(text).expect("the program is valid");
///
/// let options = FairSearchOptions {
///     reductions: Reductions::ALL,
///     can_fail: true,
///     detail: OutcomeDetail::Verdict,
///     max_models: 1,
///     choices: None,
///     wanted: None,
///     is_large: false,
///     repeats_messages: false,
///     windows: Vec::new(),
/// };
/// let mut search = FairSearch::new(&program, &Budget::default(), options).unwrap();
/// let mut store = ShardedStore::default();
/// while search.advance(&mut store).unwrap().is_none() {}
///
/// // Every fair run ends with `hello` at `b`.
/// assert!(search.findings.comparison.agrees);
/// assert_eq!(search.findings.comparison.certain.len(), 1);
/// ```
#[derive(Debug)]
pub struct FairSearch<'p> {
    stems: StemSystem<'p>,
    cover: CoverSearch,
    options: FairSearchOptions,
    control: Control,
    /// What the search has found so far.
    pub findings: FairFindings,
    /// What varies most in its states, if it has reached a limit.
    pub profile: Option<StateProfile>,
}

impl<'p> FairSearch<'p> {
    /// Prepares a search, or returns `None` if it does not support the program.
    pub fn new(program: &'p Program, budget: &Budget, options: FairSearchOptions) -> Option<Self> {
        if let Some(reason) = obstacle(program) {
            tracing::info!("no search for fair runs: {reason}");
            return None;
        }

        let mut tables = FairTables::new(program, budget, &options);
        if options.is_large && tables.steps.system.steps.opening_windows().next().is_some() {
            tables.begin_postponing();
        }

        let control = Control {
            needs_warm_up: options.is_large,
            uses_symmetry: options.is_large && options.reductions.uses(Mechanism::Symmetry),
            next_review: FIRST_REVIEW_STATES,
            ..Control::default()
        };
        Some(FairSearch {
            stems: StemSystem::new(tables),
            cover: CoverSearch::default(),
            options,
            control,
            findings: FairFindings::default(),
            profile: None,
        })
    }

    /// The unreduced transition system, whose local steps the search takes.
    pub fn system(&self) -> &AsynchronousSystem<'p> {
        &self.stems.tables.steps.system
    }

    /// The number of times that the search has started, including the first.
    pub fn searches(&self) -> usize {
        self.control.starts
    }

    /// The number of moves that the search has taken since its last start.
    pub fn moves(&self) -> usize {
        self.cover.transitions
    }

    /// The work of computing local steps, in transitions. [`Self::progress`] does not include it,
    /// although the tests for dead messages can need far more steps than the search takes.
    pub fn evaluation_work(&self) -> usize {
        self.stems.tables.steps.evaluation_work()
    }

    /// Returns what the reductions have left out.
    pub fn savings(&self) -> Savings {
        let tables = &self.stems.tables;
        let reduced_states = &self.control.reduced_states;
        let eager_states = reduced_states
            .iter()
            .map(|reduced| ExpansionNote::decode(tables.steps.list(reduced.note)))
            .filter(|note| matches!(note, ExpansionNote::Eager(_)))
            .count();

        Savings {
            covered: self.cover.covered(),
            dead: tables.learned.dead.dropped_count(),
            symmetric: tables.symmetric_values().len(),
            early: tables.steps.table.messages.iter().filter(|message| message.is_early).count(),
            lasting: tables.learned.lasting_relations.len(),
            eager: eager_states,
            persistent: reduced_states.len() - eager_states,
            level: tables.learned.precision.level(),
        }
    }

    fn program(&self) -> &'p Program {
        self.stems.tables.steps.program
    }

    /// Starts, expands, reviews or concludes the search, whichever is next.
    fn take_next_action(
        &mut self,
        store: &mut dyn StateStore,
    ) -> Result<Option<SearchEnd>, SearchStop> {
        self.restart_if_newly_lasting();
        self.restart_if_newly_counted();
        self.restart_if_piling_up();
        if !self.control.is_started {
            self.start(store)?;
            return Ok(None);
        }
        if !self.cover.is_between_rounds() {
            self.expand(store)?;
            return Ok(None);
        }

        // A round has ended, so see what it has found.
        self.process_notes(store)?;
        let are_violations_real = self.replay_violations(store)?;
        if !are_violations_real {
            return Ok(self.refine_or_give_up());
        }
        if self.findings.violations.contains_key(&FAILURE) {
            return Ok(Some(SearchEnd::Failure));
        }
        if self.has_all_wanted_runs() {
            return Ok(Some(SearchEnd::Complete));
        }
        if self.cover.is_complete() {
            return self.conclude(store);
        }

        if self.cover.states() >= self.control.next_review {
            self.review(store)?;
        } else {
            self.expand(store)?;
        }
        Ok(None)
    }

    /// Expands one round of states. A single state can take very long, so this can pause.
    fn expand(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        let tables = &mut self.stems.tables;
        tables.learn_images()?;
        tables.pause_at = tables.pause_at.min(next_pause(tables.total_work()));

        let budget = tables.steps.budget.clone();
        self.cover.advance(&mut self.stems, store, &budget)
    }

    /// Handles the notes that the latest round has left about its states.
    fn process_notes(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        for (state, words) in std::mem::take(&mut self.cover.notes) {
            match ExpansionNote::decode(&words) {
                ExpansionNote::Eager(_) | ExpansionNote::Persistent(_) => {
                    let note = self.stems.tables.steps.intern(&words);
                    self.control.reduced_states.push(ReducedState { state, note });
                }
                ExpansionNote::Duplicates => self.look_for_pumping(store, state)?,
            }
        }
        Ok(())
    }

    /// Looks for [`pumping`] on the path to a state with two due copies of a message. Reading a
    /// whole path is costly, so we back off, and only look at the 1st, 4th, 9th, … such state.
    fn look_for_pumping(
        &mut self,
        store: &mut dyn StateStore,
        state: StemStateId,
    ) -> Result<(), SearchStop> {
        self.control.states_with_duplicates += 1;
        let count = self.control.states_with_duplicates;
        let is_square = count.isqrt().pow(2) == count;
        if !is_square {
            return Ok(());
        }

        let path = StoredStems::new(&self.cover, store).path_to(state)?;
        let has_new_marks = self.stems.tables.mark_pumped_messages(&path);
        if has_new_marks {
            self.control.states_with_duplicates = 0;
        }
        Ok(())
    }

    /// Builds a run of the program for each goal that a state has violated. Returns `false` as soon
    /// as one of them does not replay.
    fn replay_violations(&mut self, store: &mut dyn StateStore) -> Result<bool, SearchStop> {
        let mut stems = StoredStems::new(&self.cover, store);
        for (&goal, &state) in &self.cover.violations {
            if self.findings.violations.contains_key(&goal) {
                continue;
            }
            let run = witness::finite_run(&mut self.stems.tables, &mut stems, state, goal)?;
            let Some(run) = run else {
                tracing::debug!(goal, state, "a violation does not replay");
                return Ok(false);
            };
            self.findings.violations.insert(goal, run);
        }
        Ok(true)
    }

    /// Returns whether the runs that were found already answer everything that the caller asks.
    fn has_all_wanted_runs(&self) -> bool {
        let program = self.program();
        let violations = self.findings.violations.len();
        let are_all_violated = violations > 0 && violations == program.properties.len();
        let has_wanted_ending = self.findings.comparison.wanted_run.is_some();
        (are_all_violated && program.outputs.is_empty()) || has_wanted_ending
    }

    /// Tests the reduced states against all known steps, and queues those again whose partial-order
    /// reduction is no longer justified. They only lack successors, so no restart is needed.
    fn confirm_reductions(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        let mut stems = StoredStems::new(&self.cover, store);
        let mut unjustified = Vec::new();
        // The test of an eager step learns steps from the state after it. So along a chain of them,
        // going backward learns in one pass what would otherwise take a pass for each.
        for chunk in self.control.reduced_states.chunks(FETCHED_AT_ONCE).rev() {
            unjustified.extend(unjustified_states(&mut self.stems.tables, &mut stems, chunk)?);
        }
        if unjustified.is_empty() {
            return Ok(());
        }

        tracing::info!(
            states = unjustified.len(),
            "expanding states again: new steps refute their partial-order reduction"
        );
        unjustified.sort_unstable();
        let reduced_states = &mut self.control.reduced_states;
        reduced_states.retain(|reduced| unjustified.binary_search(&reduced.state).is_err());
        self.cover.expand_again(&unjustified);
        Ok(())
    }

    fn judge(
        &mut self,
        store: &mut dyn StateStore,
        coverage: StemCoverage,
    ) -> Result<JudgingResult, SearchStop> {
        let stems = StoredStems::new(&self.cover, store);
        self.findings.judge(&mut self.stems.tables, stems, &self.options, coverage)
    }

    /// Looks for counterexamples in the loops of the states so far, with about a quarter of the
    /// work that these states took.
    fn judge_partial_search(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        let allowance = self.progress().transitions / 4 + MIN_JUDGING_WORK;
        let with_evaluation = 2 * allowance + self.evaluation_work() / 4;
        let tables = &mut self.stems.tables;
        tables.max_work = tables.learned.work + allowance;
        let pause_at = tables.pause_at;
        tables.pause_at = pause_at.min(tables.total_work() + with_evaluation);

        let result = self.judge(store, StemCoverage::Partial);
        self.stems.tables.pause_at = pause_at;
        match result {
            Ok(_) => Ok(()),
            Err(
                stop @ (SearchStop::Limit(Bound::States | Bound::Transitions)
                | SearchStop::NeedsFallback(_)),
            ) => {
                tracing::info!(?stop, "going on, because this only ends an optional look at loops");
                Ok(())
            }
            Err(stop) => Err(stop),
        }
    }

    /// Confirms the guesses of a search whose queue is empty, and judges its loops if they were
    /// right. Returns `None` if the search has to go on.
    fn conclude(&mut self, store: &mut dyn StateStore) -> Result<Option<SearchEnd>, SearchStop> {
        let are_guesses_right = self.confirm_guesses()?;
        if !are_guesses_right {
            return Ok(None);
        }
        self.confirm_reductions(store)?;
        let tables = &mut self.stems.tables;
        let has_requeued_states = !self.cover.is_complete();
        if has_requeued_states {
            return Ok(None);
        }
        if tables.has_new_steps() {
            self.control.has_paused_conclusion = true;
            return Ok(None);
        }

        // Outputs that flicker (hold in only some steps of a loop) can make the loops far larger
        // than the stems, so we pause for other jobs. The next attempt gets a higher limit, because
        // its `work_so_far` includes this attempt.
        let work_so_far = tables.learned.work + self.cover.transitions;
        let pause_at = JUDGING_WORK_FACTOR * (work_so_far + MIN_JUDGING_WORK);
        tables.max_work = tables.max_work.min(pause_at);

        match self.judge(store, StemCoverage::Complete) {
            Ok(JudgingResult::Judged) if self.is_decided() => Ok(Some(SearchEnd::Complete)),
            Ok(JudgingResult::Judged) => Ok(self.refine_or_give_up()),
            Ok(JudgingResult::FoundNewSteps) => Ok(None),
            Err(SearchStop::Limit(Bound::Transitions))
                if self.stems.tables.learned.work > pause_at =>
            {
                tracing::debug!(work = pause_at, "judging the loops pauses for other jobs");
                self.control.has_paused_conclusion = true;
                Ok(None)
            }
            Err(stop) => Err(stop),
        }
    }

    /// Returns whether each property is proved or violated, and enough is known about outcomes.
    fn is_decided(&self) -> bool {
        let FairFindings { violations, proved, comparison, .. } = &self.findings;
        let mut goals = 0..number(self.program().properties.len());
        comparison.is_sufficient
            && goals.all(|goal| violations.contains_key(&goal) || proved.contains(&goal))
    }

    /// Samples the stored states to find out what varies most in them.
    fn profile_states(&mut self, store: &mut dyn StateStore) {
        let states: Vec<StemStateId> =
            profile::sample_indices(self.cover.states()).map(number).collect();
        let Ok(fetched) = self.cover.fetch(store, &states) else { return };

        let rows = fetched.words.chunks_exact(fetched.words.len() / states.len());
        let samples: Vec<SampledState> =
            rows.map(|words| self.stems.tables.sample(&unpack_state(words))).collect();
        self.profile = Some(self.stems.tables.steps.system.profile_samples(&samples));
    }
}

/// Returns the members of `reduced_states` whose reduction the known steps no longer justify.
/// States that another state covers are skipped.
fn unjustified_states(
    tables: &mut FairTables<'_>,
    stems: &mut StoredStems<'_>,
    reduced_states: &[ReducedState],
) -> Result<Vec<StemStateId>, SearchStop> {
    tables.steps.budget.check()?;
    let ids: Vec<StemStateId> = reduced_states.iter().map(|reduced| reduced.state).collect();
    let uncovered = stems.uncovered(&ids)?;

    // In parallel, remove the states that memoized answers justify.
    let mut chunks: Vec<Vec<&UncoveredState>> =
        uncovered.chunks(STATES_PER_CHUNK).map(Vec::from_iter).collect();
    tables.steps.budget.threads.share(&mut chunks, |_, chunk| {
        chunk.retain(|UncoveredState { index, state }| {
            let note = tables.steps.list(reduced_states[*index].note);
            // An error means that an answer is not memoized.
            TableAccess::Read(tables).is_justified(state, ExpansionNote::decode(note)) != Ok(true)
        });
    });

    // The others may need new answers, which only one thread can compute.
    let mut unjustified = Vec::new();
    for UncoveredState { index, state } in chunks.into_iter().flatten().rev() {
        let note = tables.steps.list(reduced_states[*index].note).to_vec();
        if !TableAccess::Write(tables).is_justified(state, ExpansionNote::decode(&note))? {
            unjustified.push(ids[*index]);
        }
    }
    Ok(unjustified)
}

impl ResumableSearch for FairSearch<'_> {
    fn progress(&self) -> SearchProgress {
        let is_refuted = self.findings.comparison.divergence.is_some()
            && self.options.detail == OutcomeDetail::Verdict;
        SearchProgress {
            states: self.cover.states(),
            // Progress counts all dequeued states, even those that were skipped as covered.
            expanded: self.cover.states() - self.cover.frontier(),
            transitions: self.cover.transitions + self.stems.tables.learned.work,
            violates_invariant: is_refuted || !self.findings.violations.is_empty(),
        }
    }

    fn has_wide_states(&self) -> bool {
        true
    }

    fn may_pause(&self) -> bool {
        let has_work = self.cover.frontier() > 0 || self.control.has_paused_conclusion;
        self.options.repeats_messages || (has_work && self.cover.is_between_rounds())
    }

    fn advance(&mut self, store: &mut dyn StateStore) -> Result<Option<SearchEnd>, SearchStop> {
        // Moves and work on the tables share the limit on transitions.
        let tables = &mut self.stems.tables;
        tables.max_work =
            tables.steps.budget.max_transitions.saturating_sub(self.cover.transitions);
        tables.check_work()?;

        // A search that only races another must not make it wait for any long computation.
        if self.options.repeats_messages {
            tables.pause_at = next_pause(tables.total_work());
        }
        let result = self.take_next_action(store);

        let tables = &mut self.stems.tables;
        let is_pause = tables.check_pause().is_err() || tables.cache.piling_up.is_some();
        tables.pause_at = usize::MAX;
        match result {
            Err(SearchStop::Limit(Bound::Transitions)) if is_pause => Ok(None),
            result => result,
        }
    }

    fn finish(&mut self, store: &mut dyn StateStore, end: SearchEnd) -> SearchEnd {
        let is_too_large = matches!(end, SearchEnd::Bound(Bound::States | Bound::Transitions));
        let is_out_of_resources =
            matches!(end, SearchEnd::Bound(Bound::Time | Bound::Memory | Bound::Interrupt));
        // If the search was about to start over, its states no longer fit its tables.
        let has_valid_states = self.control.is_started && self.cover.states() > 0;

        if (is_too_large || is_out_of_resources) && has_valid_states {
            // The states so far may show a counterexample. We ignore any further limit that this
            // runs into, because the answer should name the first one.
            let _ = self.replay_violations(store);
            if is_too_large {
                let analyzed = self.stems.tables.analyze_known_steps();
                if analyzed.is_ok() {
                    let _ = self.judge_partial_search(store);
                }
            }
            self.profile_states(store);
        }
        end
    }

    fn save(&self, to: &mut CheckpointWriter) -> io::Result<()> {
        let FairTables { steps, cache, learned, .. } = &self.stems.tables;
        steps.system.save(to)?;
        to.put(&steps.table)?;
        to.put(cache)?;
        to.put(learned)?;
        to.put(&self.stems.violations_by_view)?;
        to.put(&self.cover)?;
        to.put(&self.control)
    }

    fn restore(&mut self, from: &mut CheckpointReader) -> io::Result<()> {
        let FairTables { steps, cache, learned, .. } = &mut self.stems.tables;
        steps.system.restore(from)?;
        steps.table = from.get()?;
        *cache = from.get()?;
        *learned = from.get()?;
        self.stems.violations_by_view = from.get()?;
        self.cover = from.get()?;
        self.control = from.get()?;
        self.reset_renaming();
        Ok(())
    }
}
