//! The safety search, which explores all finite runs for violations of invariants (`never`).
//!
//! An invariant needs no fairness, so no message ever has to be delivered, and having more messages
//! in flight can only help to violate it. That makes the question one of coverability, as in a
//! Petri net, and [`search::cover`] has the algorithm. The *goals* that a state can violate are the
//! properties, identified by their indices, and the absence of runtime errors.
//!
//! | Module | What it does |
//! |---|---|
//! | [`node_states`] | memoizes the steps of single nodes |
//! | [`moves`] | merges *silent* steps, which no other node notices, into larger *moves* |
//! | [`system`] | applies moves to global states, and tests the properties |
//! | [`coverability`] | skips states that have fewer messages or faults left than another one |
//! | [`crate::reduction::dead`] | drops messages that can no longer have an effect |
//! | [`rollback`] | redoes what rests on a wrong guess about such a message |
//! | [`crate::reduction::renaming`] | merges states that differ only in names |
//! | [`counterexample`] | turns a path of the search back into a run of the program |
//!
//! # Why the reductions are sound together
//!
//! Each reduction has its own argument. By induction over the moves of a run, they combine to the
//! following. Let S be the state that the run has reached, without its dead messages. Then there
//! are states E, C and S′ such that
//!
//! - the search has expanded E,
//! - silent steps lead from E to C,
//! - S′ is an *image* of S, which differs from S only in names, and
//! - C *covers* S′, meaning that it can do all that S′ can.
//!
//! Hence the local steps of the run are images of steps in the tables, and its snapshots are images
//! of those that the search tests.
//!
//! # Starting over
//!
//! The search has to guess which messages are dead. After a wrong guess, it [rolls back](rollback).
//! Where it cannot, it discards its states and starts over. `WATERSHED_LOG=info` shows why.

mod counterexample;
mod coverability;
mod moves;
mod node_states;
mod rollback;
mod system;

use crate::driver::{ResumableSearch, SearchEnd, next_pause};
use crate::reduction::dead::{DeadMessages, PendingMessage};
use crate::reduction::renaming::Renaming;
use crate::reduction::{Reductions, Savings, symmetry};
use dedalus::program::{Feature, Program};
use dedalus::schedule::Schedule;
use node_states::{NodeStates, RUNTIME_ERROR};
use rollback::Savepoints;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::cover::{CoverSearch, StateStore};
use search::explore::SearchProgress;
use search::system::SearchStop;
use search::system::System as _;
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use std::collections::BTreeMap;
use std::io;
use stepper::system::asynchronous::profile::{self, StateProfile};
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};
use stepper::system::local::windows::Window;
use system::MoveSystem;

/// Returns whether the safety search is sound for programs with a feature.
pub fn supports(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        LocalNever | GlobalNever | Reachable | Lattices => true,
        // These are about fair runs.
        Outcome | Choice | Finally | Timely => false,
        // The steps of a node state are those of the program, with their restrictions, timers,
        // inputs and faults.
        Serial | Fifo | SortedSends | Timers | Omissions | Duplications | Restarts => true,
        // A state covers only those with the same precedence, a step that reads or changes it is
        // not silent, and nothing that it tracks is dropped as dead.
        Causal | Durations => true,
        // A step that changes the history or the adversary is not silent.
        Drift | Crashes | SeenCrashes | Inputs | Must | History => true,
        // What a step sends is read from the buffers after it.
        Connections | Disconnects | CrashNotices => true,
    }
}

/// Dead messages are first confirmed at this many states, and then whenever the number has doubled.
const FIRST_CONFIRMATION: usize = 1 << 6;

/// With fewer states, starting over costs too little to give up their paths.
const MIN_STATES_FOR_ROLLBACK: usize = 1 << 10;

/// The words of some states, by their numbers in the search.
type FetchedStates = BTreeMap<u32, Vec<u32>>;

/// Why the search has to discard its states.
#[derive(Debug, Clone, Copy)]
enum RestartReason {
    /// This message was dropped as dead, but steps that were found later let it have an effect.
    MessageRevived(PendingMessage),
    /// Messages were dropped as dead, and confirming that would be too expensive.
    TooManySteps,
    /// A state has a violation, but a [`rollback`] has lost the path to it.
    PathLost,
}

/// A search of all runs of a program for violations of its `never` properties.
///
/// A [`Driver`](crate::driver::Driver) runs it, as in the example of the [crate].
#[derive(Debug)]
pub struct SafetySearch<'p> {
    move_system: MoveSystem<'p>,
    cover: CoverSearch,
    /// The states that outlive the store: those on the paths to violations, and the samples for
    /// [`Self::profile`]. This is empty until the search ends.
    fetched_states: FetchedStates,
    /// The number of states at which dead messages are confirmed next.
    next_confirmation: usize,
    savepoints: Savepoints,
    /// The number of states from which a wrong guess leads to a [`rollback`].
    min_states_for_rollback: usize,
    /// The work before the search last started over, in transitions.
    discarded_work: usize,
    /// How often the search has started, including the first time.
    pub searches: usize,
}

impl<'p> SafetySearch<'p> {
    /// Prepares a search. The program must have a node, and only features that [`supports`] allows.
    pub fn new(program: &'p Program, budget: &Budget, reductions: Reductions) -> Self {
        // The system counts all copies exactly. Only `coverability` turns a count into ω.
        let system = AsynchronousSystem::new(program, budget, &CopyCounting::default());
        let mut node_states = NodeStates::new(system, budget, reductions);
        if reductions.uses(Mechanism::DeadMessages) {
            node_states.dead = DeadMessages::new(program, budget, reductions.mutation);
        }
        if reductions.uses(Mechanism::Symmetry) {
            let classes = symmetry::classes(program, reductions.mutation);
            node_states.renaming = Renaming::new(&node_states.system, &classes);
        }

        let mut move_system = MoveSystem::new(node_states);
        let cover = move_system.start_search();
        SafetySearch {
            move_system,
            cover,
            fetched_states: FetchedStates::new(),
            next_confirmation: FIRST_CONFIRMATION,
            savepoints: Savepoints::default(),
            min_states_for_rollback: MIN_STATES_FOR_ROLLBACK,
            discarded_work: 0,
            searches: 1,
        }
    }

    /// Lets a new search use the windows in which rules read stored facts. The caller must discard
    /// all results if one is [refuted](stepper::system::local::LocalSteps::refuted_window).
    #[must_use]
    pub fn with_windows(mut self, windows: &[Window]) -> Self {
        let node_states = &mut self.move_system.node_states;
        node_states.system.steps.set_windows(windows);
        node_states.avoids_premature = node_states.system.steps.opening_windows().next().is_some()
            && crate::liveness::obstacle(node_states.system.program).is_none();
        self
    }

    /// Treats even a small search as a large one, so that tests can exercise its rollbacks.
    #[must_use]
    pub fn as_if_large(self) -> Self {
        SafetySearch { min_states_for_rollback: 0, ..self }
    }

    /// The unreduced transition system, whose local steps the search takes.
    pub fn system(&self) -> &AsynchronousSystem<'p> {
        &self.move_system.node_states.system
    }

    /// The number of transitions between global states since the search last started over.
    pub fn moves(&self) -> usize {
        self.cover.transitions
    }

    /// The work of evaluating rules, in transitions. [`Self::progress`] does not include it.
    pub fn evaluation_work(&self) -> usize {
        self.system().steps.charged_work()
    }

    /// Returns what the reductions have left out.
    pub fn savings(&self) -> Savings {
        let NodeStates { dead, renaming, .. } = &self.move_system.node_states;
        Savings {
            covered: self.cover.covered(),
            dead: dead.as_ref().map_or(0, DeadMessages::dropped_count),
            symmetric: renaming.as_ref().map_or(0, |renaming| renaming.values().len()),
            ..Savings::default()
        }
    }

    /// Returns what varies most in the states of a search that has reached a limit, or `None` if
    /// the sampled states were not fetched from the store.
    pub fn profile(&mut self) -> Option<StateProfile> {
        let count = self.cover.states();
        let fetched = &self.fetched_states;
        if !profile::sample_indices(count).all(|state| fetched.contains_key(&(state as u32))) {
            return None;
        }
        Some(self.move_system.node_states.system.profile(count, &|state| &fetched[&(state as u32)]))
    }

    /// Returns a run that violates the property with this index, if the search has found one. If
    /// `property` is `None`, the run ends with a runtime error instead. The search must have ended.
    ///
    /// The caller has to replay the run. On ordered channels, it lacks the steps that deliver dead
    /// messages, and it may be spurious even after they are added.
    ///
    /// # Errors
    /// Returns an error if a limit is reached, or if the run needs too many copies of a message.
    pub fn counterexample(
        &mut self,
        property: Option<usize>,
        budget: &Budget,
    ) -> Result<Option<Schedule>, SearchStop> {
        self.move_system.node_states.set_budget(budget);
        let goal = property.map_or(RUNTIME_ERROR, |index| index as u32);
        let Some(&state) = self.cover.violations.get(&goal) else { return Ok(None) };
        counterexample::build(&mut self.move_system, &self.cover, &self.fetched_states, state, goal)
            .map(Some)
    }

    /// Returns how the search ends if the violations so far make the remaining states irrelevant.
    fn early_end(&self) -> Option<SearchEnd> {
        let violations = &self.cover.violations;
        if violations.contains_key(&RUNTIME_ERROR) {
            Some(SearchEnd::Failure)
        } else if violations.len() == self.system().program.properties.len() {
            Some(SearchEnd::Complete)
        } else {
            None
        }
    }

    /// Whether to confirm the dead messages now, although the search is not complete.
    fn is_confirmation_due(&self) -> bool {
        // A violation is real even if a guess is wrong, and starting over would lose it.
        self.cover.violations.is_empty()
            && self.cover.states() >= self.next_confirmation
            && self.cover.is_between_rounds()
    }

    /// Returns whether all dropped messages are dead. Otherwise, rolls back or starts over.
    fn confirm_dead_messages(&mut self, store: &mut dyn StateStore) -> Result<bool, Bound> {
        let node_states = &mut self.move_system.node_states;
        let max_steps = node_states.max_noted_steps();
        let Some(dead) = &mut node_states.dead else { return Ok(true) };

        if dead.known_steps() > max_steps {
            tracing::info!(max_steps, "no longer dropping dead messages: too many local steps");
            let has_dropped = dead.guess_count() > 0;
            node_states.dead = None;
            if has_dropped {
                self.start_over(store, RestartReason::TooManySteps);
            }
            return Ok(!has_dropped);
        }

        let Some((guess, revived)) = dead.find_revived(&mut node_states.system.steps)? else {
            return Ok(true);
        };
        if self.may_roll_back() {
            self.roll_back(guess);
        } else {
            self.start_over(store, RestartReason::MessageRevived(revived));
        }
        Ok(false)
    }

    fn start_over(&mut self, store: &mut dyn StateStore, reason: RestartReason) {
        self.log_restart(reason);
        self.discarded_work = self.progress().transitions;
        self.searches += 1;
        self.savepoints = Savepoints::default();
        self.move_system.clear();
        self.cover = self.move_system.start_search();
        store.clear();
    }

    fn log_restart(&self, reason: RestartReason) {
        let discarded_states = self.cover.states();
        let program = self.system().program;
        match reason {
            RestartReason::MessageRevived(PendingMessage { node, fact, .. }) => tracing::info!(
                discarded_states,
                relation = %program.relation(self.system().steps.fact(fact).relation).name,
                addressee = %program.symbols.show(program.node_value(node)),
                "the safety search starts over: a message that it dropped can still have an effect"
            ),
            RestartReason::TooManySteps => tracing::info!(
                discarded_states,
                "the safety search starts over: there are too many local steps to confirm that \
                 the dropped messages are dead"
            ),
            RestartReason::PathLost => tracing::info!(
                discarded_states,
                "the safety search starts over: it needs the path to a violation"
            ),
        }
    }

    fn fetch_states(
        &self,
        store: &mut dyn StateStore,
        states: &[u32],
    ) -> Result<FetchedStates, Bound> {
        if states.is_empty() {
            return Ok(FetchedStates::new());
        }
        let fetched = self.cover.fetch(store, states)?;
        let words_by_state = fetched.words.chunks_exact(self.system().width()).map(<[u32]>::to_vec);
        Ok(states.iter().copied().zip(words_by_state).collect())
    }
}

impl ResumableSearch for SafetySearch<'_> {
    fn progress(&self) -> SearchProgress {
        let table_work = self.move_system.node_states.work;
        SearchProgress {
            states: self.cover.states(),
            // Progress counts all dequeued states, even those that were skipped as covered.
            expanded: self.cover.states() - self.cover.frontier(),
            transitions: self.discarded_work + self.cover.transitions + table_work,
            violates_invariant: !self.cover.violations.is_empty(),
        }
    }

    fn has_wide_states(&self) -> bool {
        false
    }

    fn may_pause(&self) -> bool {
        self.cover.is_between_rounds() && self.cover.frontier() > 0 && self.early_end().is_none()
    }

    fn advance(&mut self, store: &mut dyn StateStore) -> Result<Option<SearchEnd>, SearchStop> {
        if let Some(end) = self.early_end() {
            return Ok(Some(end));
        }

        let is_complete = self.cover.is_complete();
        if is_complete || self.is_confirmation_due() {
            let states = self.cover.states();
            let are_guesses_right = self.confirm_dead_messages(store)?;
            self.next_confirmation = 2 * states;
            if are_guesses_right && is_complete {
                return Ok(Some(SearchEnd::Complete));
            }
        }
        self.add_savepoint();

        // A single state can take very long, so the round can pause.
        let node_states = &mut self.move_system.node_states;
        node_states.pause_at = next_pause(node_states.total_work());
        let budget = node_states.budget.clone();
        let result = self.cover.advance(&mut self.move_system, store, &budget);

        let node_states = &mut self.move_system.node_states;
        let is_pause = node_states.total_work() > node_states.pause_at;
        node_states.pause_at = usize::MAX;

        if self.savepoints.has_lost_paths && !self.cover.violations.is_empty() {
            self.min_states_for_rollback = usize::MAX;
            self.start_over(store, RestartReason::PathLost);
            return Ok(None);
        }

        match result {
            Err(SearchStop::Limit(Bound::Transitions)) if is_pause => {
                self.move_system.node_states.check_limits()?;
                Ok(None)
            }
            result => result.map(|()| None),
        }
    }

    fn finish(&mut self, store: &mut dyn StateStore, end: SearchEnd) -> SearchEnd {
        let mut needed_states = Vec::new();
        for &state in self.cover.violations.values() {
            needed_states.extend(self.cover.path(state));
        }
        if matches!(end, SearchEnd::Bound(_)) {
            needed_states
                .extend(profile::sample_indices(self.cover.states()).map(|state| state as u32));
        }

        match self.fetch_states(store, &needed_states) {
            Ok(states) => {
                self.fetched_states = states;
                end
            }
            Err(bound) => {
                // Without their paths, the violations cannot become counterexamples.
                self.cover.violations.clear();
                SearchEnd::Bound(bound)
            }
        }
    }

    fn save(&self, to: &mut CheckpointWriter) -> io::Result<()> {
        self.move_system.save(to)?;
        to.put(&self.cover)?;
        to.put(&self.next_confirmation)?;
        to.put(&(&self.savepoints, self.min_states_for_rollback))?;
        to.put(&self.discarded_work)?;
        to.put(&self.searches)
    }

    fn restore(&mut self, from: &mut CheckpointReader) -> io::Result<()> {
        self.move_system.restore(from)?;
        self.cover = from.get()?;
        self.next_confirmation = from.get()?;
        (self.savepoints, self.min_states_for_rollback) = from.get()?;
        self.discarded_work = from.get()?;
        self.searches = from.get()?;
        Ok(())
    }
}
