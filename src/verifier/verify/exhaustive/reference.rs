//! Runs the reference search with growing caps on the copies of messages.
//!
//! A node that resends a message forever makes the state space infinite. The remedy is a counter
//! abstraction, close to the ω of Karp and Miller's coverability tree (JCSS 1969,
//! <https://doi.org/10.1016/S0022-0000(69)80011-5>). The search counts copies exactly until it
//! finds a loop that adds copies of a message. It then starts over, and counts such a *pumped*
//! message only up to a *cap* K, above which the count is ω ([`stepper::system::network`]). The
//! resulting graph is read in two ways:
//!
//! - The whole graph contains all runs, and perhaps more. So a fact that is in all its outcomes is
//!   in all real ones: it is *certain*.
//! - The *exact part*, which is reachable without ω, contains only real runs, but none with more
//!   than K copies in flight. So a fact that is in only some of its outcomes is really *contested*.
//!
//! If neither decides a fact, K grows, up to [`MAX_CAP`], or further if a node is `serial`. If a
//! limit then ends the search, its exact part still counts.
//!
//! **Example.** Node `a` sends `ping` to `b` in every step, so `ping` is pumped. With K = 1, there
//! are 0, 1 or ω copies in flight, and the exact part has the runs in which `b` receives each copy
//! before `a` sends the next. A counterexample that needs two copies in flight at once appears only
//! in the whole graph, where it might be spurious, until the search with K = 2 confirms it.

use super::judge::Judge;
use crate::knowledge::{Evidence, KnownStatus, StopReason};
use crate::simplify::relaxation;
use crate::statistics::SearchStatistics;
use crate::task::Task;
use dedalus::program::Program;
use explorer::driver::Storage;
use search::explore::{
    Exploration, ExplorationStatistics, ExplorationStop, ReferenceSearch, SearchProgress,
};
use search::system::{System as _, SystemTables as _};
use semantics::budget::Bound;
use stepper::system::asynchronous::{AsynchronousSystem, CopyCounting};
use stepper::system::network::MAX_DELIVERIES;
use tracing::info;

/// The cap of the first search.
pub(super) const FIRST_CAP: u32 = 1;

/// The greatest cap on copies of a pumped message. If it is reached, facts may remain undecided.
const MAX_CAP: u32 = 4;

/// The greatest cap if a node is `serial` and the last search had at most [`FEW_STATES`] states.
/// Such a node needs more, because copies of a pumped message pile up while it receives its other
/// messages one by one, and they all stay in flight during the loop of the run.
const MAX_SERIAL_CAP: u32 = 16;
const FEW_STATES: usize = 10_000;

/// However small the budget is, this many outgoing transitions of a state may be listed.
const MIN_CHOICE_LIMIT: usize = 10_000;

fn max_cap(program: &Program, last_search: &SearchStatistics) -> u32 {
    let has_serial_node = program.node_ids().any(|node| program.is_serial(node));
    if has_serial_node && last_search.states <= FEW_STATES { MAX_SERIAL_CAP } else { MAX_CAP }
}

/// The reference searches for one task. Each learns from those before it which messages are pumped.
pub(super) struct ReferenceSearches<'d> {
    task: Task<'d>,
    /// The pumped messages and the cap, for the running search or else for the next one.
    counting: CopyCounting,
    statistics: SearchStatistics,
    running: Option<(AsynchronousSystem<'d>, ReferenceSearch)>,
    /// The result with the greatest cap so far.
    best: Option<Evidence>,
    /// Whether [`Self::add_relaxed`] has decided all that `best` had left open.
    is_decided_by_relaxation: bool,
}

/// The result of [`ReferenceSearches::step`].
pub(super) enum ReferenceStep {
    Continues,
    /// The search with the first cap has left a goal undecided. Before the next step, it is
    /// worth trying a relaxed program, which has fewer restrictions or rules.
    WantsRelaxation,
    Ended(Box<Evidence>),
}

impl<'d> ReferenceSearches<'d> {
    pub(super) fn new(task: Task<'d>) -> Self {
        ReferenceSearches {
            task,
            counting: CopyCounting { cap: FIRST_CAP, ..CopyCounting::default() },
            statistics: SearchStatistics::default(),
            running: None,
            best: None,
            is_decided_by_relaxation: false,
        }
    }

    pub(super) fn is_between_searches(&self) -> bool {
        self.running.is_none()
    }

    /// Returns the system of the running search, if there is one.
    pub(super) fn system(&self) -> Option<&AsynchronousSystem<'d>> {
        self.running.as_ref().map(|(system, _)| system)
    }

    pub(super) fn progress(&self) -> SearchProgress {
        let mut progress = match &self.running {
            Some((_, search)) => search.progress(),
            None => SearchProgress::default(),
        };
        if self.best.as_ref().is_some_and(Evidence::has_violation) {
            progress.violates_invariant = true;
        }
        progress
    }

    /// Returns the statistics so far, including the running search.
    pub(super) fn statistics(&self) -> SearchStatistics {
        let Some((_, search)) = &self.running else { return self.statistics };
        let sizes = search.statistics();
        self.totals_with(sizes).with_last_search(sizes, self.reported_cap())
    }

    /// Returns the statistics with the totals that include one more search.
    fn totals_with(&self, search: ExplorationStatistics) -> SearchStatistics {
        SearchStatistics {
            searches: self.statistics.searches + 1,
            local_steps: self.statistics.local_steps + search.transitions as u64,
            ..self.statistics
        }
    }

    fn reported_cap(&self) -> u32 {
        if self.counting.is_exact() { 0 } else { self.counting.cap }
    }

    /// Starts a search, expands a state or judges a search.
    pub(super) fn step(&mut self, storage: &mut Storage<'_>, dismiss: bool) -> ReferenceStep {
        if self.is_decided_by_relaxation {
            return self.finish();
        }
        let Some((system, search)) = &mut self.running else {
            self.start_search(storage);
            return ReferenceStep::Continues;
        };

        let goes_on = !dismiss && search.step(system);
        if goes_on { ReferenceStep::Continues } else { self.end_search(storage) }
    }

    fn finish(&mut self) -> ReferenceStep {
        let mut best = self.best.take().expect("internal error: no search was judged");

        // Messages that pile up under `timely` matter only if they have left something open.
        let is_open = best.has_open_property() || !best.undecided.is_empty();
        if !is_open {
            best.piling_relations.clear();
        }
        if !best.piling_relations.is_empty() && best.stop_reason.is_none() {
            best.stop_reason = Some(StopReason::Bound(Bound::Timely));
        }
        ReferenceStep::Ended(Box::new(best))
    }

    fn start_search(&mut self, storage: &mut Storage<'_>) {
        let Task { program, budget, .. } = &self.task;
        if let Storage::Shared(store) = storage {
            // The reference search cannot be distributed.
            store.note_unused();
        }

        let mut system = AsynchronousSystem::new(program, budget, &self.counting);
        let checkpoint_identity = (program, &self.counting);
        let search = ReferenceSearch::new(
            &mut system,
            budget.search_share(),
            storage.slot(&checkpoint_identity),
        );

        // It is pointless to list far more transitions of one state than the search may take.
        let max_choices = budget.max_transitions.clamp(MIN_CHOICE_LIMIT, MAX_DELIVERIES as usize);
        system.limit_choices(Some(max_choices));
        self.running = Some((system, search));
    }

    fn end_search(&mut self, storage: &Storage<'_>) -> ReferenceStep {
        let (mut system, search) =
            self.running.take().expect("internal error: no search is running");
        system.limit_choices(None);
        let exploration = search.finish(&system);
        system.release_caches();
        self.statistics = self.totals_with(exploration.statistics);

        match &exploration.stopped {
            Some(ExplorationStop::Pumped(messages)) => {
                info!(
                    messages = messages.len(),
                    "restarting the reference search, because a loop adds copies of messages"
                );
                self.counting
                    .pumped
                    .extend(messages.iter().map(|&key| system.sender_and_message(key)));
                ReferenceStep::Continues
            }
            // This search has ended early, but there is a result with a smaller cap.
            Some(stopped) if self.best.is_some() => {
                if let (Storage::File(checkpoints), ExplorationStop::At { .. }) = (storage, stopped)
                {
                    checkpoints.mark_incomplete();
                }
                self.add_incomplete_search(system, exploration);
                self.finish()
            }
            _ => self.judge_and_raise_cap(system, exploration),
        }
    }

    /// Adds the real runs of a search that ended early to the result with a smaller cap. That
    /// result stays valid, so the answer keeps its size and does not mention a limit.
    fn add_incomplete_search(&mut self, system: AsynchronousSystem<'d>, exploration: Exploration) {
        let Some(best) = &mut self.best else { return };
        info!(cap = self.counting.cap, "falling back on the previous cap: this search ended early");

        let task = &self.task;
        let statistics = SearchStatistics { searches: self.statistics.searches, ..best.statistics };
        let mut evidence =
            Judge::new(task, &task.budget, system, exploration, statistics).evidence();
        if !evidence.has_runtime_error() {
            evidence.stop_reason = None;
        }

        best.merge(evidence, task.program);
        best.statistics = statistics;
    }

    /// Judges a search, and prepares another with a greater cap if that may decide more.
    fn judge_and_raise_cap(
        &mut self,
        system: AsynchronousSystem<'d>,
        exploration: Exploration,
    ) -> ReferenceStep {
        let task = &self.task;
        let cap = self.counting.cap;
        let statistics =
            self.statistics.with_last_search(exploration.statistics, self.reported_cap());
        let budget = &task.budget.after_interrupt();
        let evidence = Judge::new(task, budget, system, exploration, statistics).evidence();

        let is_complete = evidence.stop_reason.is_none();
        let is_limited_by_cap = evidence.bound() == Some(Bound::Copies);
        let may_be_confluent = evidence.contested.is_empty();
        let is_outcome_undecided =
            !evidence.undecided.is_empty() || (is_limited_by_cap && may_be_confluent);
        let is_property_undecided = is_complete && evidence.has_open_property();
        let greater_cap_may_help = is_outcome_undecided || is_property_undecided;
        // With a precedence, the liveness search has had no turn, or one with fewer reductions.
        let is_worth_relaxing = is_outcome_undecided
            || (is_property_undecided && relaxation::has_precedence(task.program));
        let relaxation_may_help =
            (is_complete || is_limited_by_cap) && is_worth_relaxing && may_be_confluent;

        self.statistics = evidence.statistics;
        self.best = Some(evidence);
        if !greater_cap_may_help || cap >= max_cap(task.program, &self.statistics) {
            return self.finish();
        }

        // Only a program with a `serial` node goes beyond `MAX_CAP`, and it does so by doubling.
        self.counting.cap = if cap < MAX_CAP { cap + 1 } else { 2 * cap };
        info!(
            cap = self.counting.cap,
            "the reference search must restart with a greater cap, because a goal is undecided"
        );
        if cap == FIRST_CAP && relaxation_may_help {
            ReferenceStep::WantsRelaxation
        } else {
            ReferenceStep::Continues
        }
    }

    /// Adds the result for a relaxed program, provided that it shows confluence.
    pub(super) fn add_relaxed(&mut self, mut relaxed: Evidence) {
        if !relaxed.outcome.holds() || relaxed.has_runtime_error() {
            return;
        }
        let Some(best) = &mut self.best else { return };

        // Its counterexamples may be spurious.
        for status in &mut relaxed.properties {
            if status.fails() {
                *status = KnownStatus::Open;
            }
        }

        // The answer now rests on the relaxed search, and reports its size and limits.
        best.stop_reason = None;
        best.statistics =
            SearchStatistics { searches: best.statistics.searches, ..SearchStatistics::default() };
        best.merge(relaxed, self.task.program);
        self.is_decided_by_relaxation = !best.has_open_property();
    }
}
