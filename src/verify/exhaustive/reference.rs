//! Runs the reference search with growing caps on the copies of messages.
//!
//! The search counts the copies of messages in flight exactly, until it finds a loop that adds
//! copies of a message. From then on, only such a *pumped* message is counted up to a cap K
//! ([`explorer::system::network`]). The graph of this search is read in two ways:
//!
//! - The whole graph contains all runs, and perhaps more. So what is certain there is certain.
//! - The part without ω contains only real runs, but none with more than K copies in flight. So
//!   what is contested there is contested.
//!
//! If neither decides a fact, K grows, up to [`MAX_COPIES`], or further if a node is `serial`. If a
//! limit then cuts the search, its exactly counted part still counts.

use super::judge::Judge;
use crate::knowledge::{Evidence, Status, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use dedalus::program::Program;
use explorer::driver::Storage;
use explorer::system::asynchronous::{Asynchronous, Counting};
use explorer::system::network::MAX_DELIVERIES;
use search::explore::{Exploration, Progress, ReferenceSearch, Stopped};
use search::system::{Stored as _, System as _};
use semantics::budget::{Bound, Budget};

/// The greatest cap on copies of a pumped message. If it is reached, facts may remain undecided.
pub const MAX_COPIES: u32 = 4;

/// The greatest cap if a node is `serial` and the last search had at most [`FEW_STATES`] states.
/// While such a node receives other messages one by one, the copies of a pumped message pile up.
/// All of them stay in flight in the loop.
const MAX_SERIAL_COPIES: u32 = 16;
const FEW_STATES: usize = 10_000;

fn max_copies(program: &Program, last: &SearchStatistics) -> u32 {
    let is_serial = program.node_ids().any(|node| program.is_serial(node));
    if is_serial && last.states <= FEW_STATES { MAX_SERIAL_COPIES } else { MAX_COPIES }
}

/// The reference searches for one task. Each learns from those before it which messages are pumped.
pub struct Reference<'d> {
    task: Task<'d>,
    counting: Counting,
    statistics: SearchStatistics,
    running: Option<(Asynchronous<'d>, ReferenceSearch)>,
    /// The result with the greatest cap so far.
    best: Option<Evidence>,
    wants_relaxation: bool,
    is_finished: bool,
}

impl<'d> Reference<'d> {
    pub fn new(task: Task<'d>) -> Self {
        let counting = Counting { cap: 1, ..Counting::default() };
        let statistics = SearchStatistics::default();
        Reference {
            task,
            counting,
            statistics,
            running: None,
            best: None,
            wants_relaxation: false,
            is_finished: false,
        }
    }

    /// Returns whether it is between two searches.
    pub fn is_starting(&self) -> bool {
        self.running.is_none()
    }

    /// Returns whether the latest step has judged a complete search with the least cap, which left
    /// the outcome undecided.
    pub fn wants_relaxation(&self) -> bool {
        self.wants_relaxation
    }

    pub fn progress(&self) -> Progress {
        let mut progress =
            self.running.as_ref().map(|(_, search)| search.progress()).unwrap_or_default();
        progress.violates_invariant |= self.best.as_ref().is_some_and(Evidence::has_violation);
        progress
    }

    /// Starts a search, expands a state or judges a search. Returns the result if no further search
    /// is needed.
    pub fn step(&mut self, storage: &mut Storage<'_>, dismiss: bool) -> Option<Evidence> {
        self.wants_relaxation = false;
        match &mut self.running {
            None if self.is_finished => {}
            None => self.start(storage),
            Some((system, search)) => {
                if !dismiss && search.step(system) {
                    return None;
                }
                self.end(storage);
            }
        }
        let mut best = self.best.take_if(|_| self.is_finished)?;
        if !best.busy.is_empty() && (best.has_open_property() || !best.undecided.is_empty()) {
            best.cut.get_or_insert(StopReason::Bound(Bound::Timely));
        } else {
            best.busy.clear();
        }
        Some(best)
    }

    fn start(&mut self, storage: &mut Storage<'_>) {
        let Task { program, budget, .. } = &self.task;
        if let Storage::Cluster(store) = storage {
            store.note_unused();
        }
        let mut system = Asynchronous::new(program, budget, &self.counting);
        let search = ReferenceSearch::new(
            &mut system,
            budget.search_share(),
            storage.slot(&(program, &self.counting)),
        );
        // Listing far more choices than the search may take would be in vain.
        system
            .limit_choices(Some(budget.max_transitions.clamp(FEW_STATES, MAX_DELIVERIES as usize)));
        self.running = Some((system, search));
    }

    fn end(&mut self, storage: &Storage<'_>) {
        let Some((mut system, search)) = self.running.take() else { return };
        system.limit_choices(None);
        let found = search.finish(&system);
        system.release_caches();
        self.statistics.searches += 1;
        self.statistics.local_steps += found.statistics.transitions as u64;
        match (&found.stopped, &mut self.best) {
            (Some(Stopped::Pumped(messages)), _) => {
                self.counting.pumped.extend(messages.iter().map(|&key| system.sent_message(key)));
            }
            // The exactly counted part of a cut search consists of real runs. All that the complete
            // search with a smaller cap has found stays valid, so the answer does not mention a
            // limit.
            (Some(stopped), Some(best)) => {
                if let (Storage::File(checkpoints), Stopped::At { .. }) = (storage, stopped) {
                    checkpoints.note_cut();
                }
                let statistics =
                    SearchStatistics { searches: self.statistics.searches, ..best.statistics };
                let more = Judge {
                    task: &self.task,
                    budget: &self.task.budget,
                    system,
                    found,
                    statistics,
                }
                .evidence();
                let error = more.cut.filter(|cut| matches!(cut, StopReason::RuntimeError { .. }));
                best.merge(Evidence { cut: error, ..more });
                best.statistics = statistics;
                self.is_finished = true;
            }
            _ => self.judge(system, found),
        }
    }

    /// Judges a search, and raises the cap if that may decide more.
    fn judge(&mut self, system: Asynchronous<'d>, found: Exploration) {
        let cap = self.counting.cap;
        let statistics =
            self.statistics.with_search(&found, if self.counting.is_exact() { 0 } else { cap });
        let budget = &self.task.budget.after_interrupt();
        let best = self
            .best
            .insert(Judge { task: &self.task, budget, system, found, statistics }.evidence());
        let overflows = best.bound() == Some(Bound::Copies);
        let is_undecided = !best.undecided.is_empty() || overflows && best.contested.is_empty();
        let is_open = is_undecided || best.has_open_property() && best.cut.is_none();
        let is_complete = best.cut.is_none() || overflows;
        self.statistics = best.statistics;
        self.is_finished = !is_open || cap >= max_copies(self.task.program, &best.statistics);
        self.wants_relaxation =
            cap == 1 && is_complete && is_undecided && best.contested.is_empty();
        self.counting.cap += if cap < MAX_COPIES { 1 } else { cap };
    }

    /// Adds what holds with fewer restrictions or rules. No counterexample carries over.
    pub fn add_relaxed(&mut self, mut found: Evidence) {
        let has_error = matches!(found.cut, Some(StopReason::RuntimeError { .. }));
        let Some(best) = self.best.as_mut().filter(|_| found.outcome.holds() && !has_error) else {
            return;
        };
        for status in found.properties.iter_mut().filter(|status| status.fails()) {
            *status = Status::Open;
        }
        // The answer is now about the other search.
        best.cut = None;
        best.statistics =
            SearchStatistics { searches: best.statistics.searches, ..SearchStatistics::default() };
        best.merge(found);
        self.is_finished = !best.has_open_property();
    }
}

/// The maximum size of the search for shorter violations, as a multiple of the size of the reduced
/// system.
const WHOLE_TO_REDUCED: usize = 8;

/// The search for shorter violations may always have this many states.
const SHORTENING_STATES: usize = 1 << 12;

/// Replaces violating runs by shorter ones. A reduction may leave out the shortest run to a
/// violation. So this searches the whole system, up to a limit that depends on the size of the
/// reduced system if that is complete.
pub fn shorten_violations(task: &Task<'_>, mut known: Evidence) -> Evidence {
    let budget = &task.budget;
    let mut goals = task.program.properties.iter().zip(&known.properties);
    if !goals.any(|(property, status)| status.fails() && !property.kind.is_eventual()) {
        return known;
    }
    let reduced = if known.cut.is_none() { known.statistics.states } else { 0 };
    let states = (WHOLE_TO_REDUCED * reduced).max(SHORTENING_STATES);
    let short = Budget {
        max_states: states.min(budget.max_states),
        max_transitions: (WHOLE_TO_REDUCED * states).min(budget.max_transitions),
        ..budget.half()
    };
    let counting = Counting { cap: 1, ..Counting::default() };
    let mut system = Asynchronous::new(task.program, &short, &counting);
    let is_single = known.properties.iter().filter(|status| !status.holds()).count() == 1;
    let mut search = ReferenceSearch::new(&mut system, short, None);
    while !(is_single && search.progress().violates_invariant) && search.step(&mut system) {}
    let found = search.finish(&system);
    let mut judge = Judge { task, budget, system, found, statistics: known.statistics };
    let exact = judge.exact_part();
    // Properties with `finally` stay as they are, because this search does not look for fair runs.
    for (status, shorter) in known.properties.iter_mut().zip(judge.nevers(exact.as_ref(), false)) {
        if status.fails() && shorter.fails() {
            *status = shorter;
        }
    }
    known
}
