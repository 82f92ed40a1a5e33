//! Searches for a run that explains a log, as [`semantics::log`] defines it.
//!
//! The transition system is the product of the program and the log: a state also says how many
//! logged steps each node has taken. A best-first search explores it. In most logs, the next step
//! can be taken as logged, so the search never backtracks. The time for such a step does not grow
//! with the run, because states share their sets of facts and only changes are evaluated.
//!
//! In these modules, a *line* is a logged step, even if the file spreads it over several lines of
//! text. A step of a run that matches no line is *unlogged*, and a message is *awaited* if a line
//! that is not yet explained receives it.
//!
//! - [`lines`] indexes the log, and guesses the order in which its lines happened.
//! - [`system`] defines states and steps.
//! - [`network`] holds the messages in flight, and chooses faults lazily.
//! - [`guide`] decides which steps to try first, and argues why a refusal is right.

mod guide;
mod lines;
mod network;
mod system;

pub(crate) use guide::DeliveryStrategy;

use crate::best_first::{Frontier, StateNumber};
use dedalus::program::{Fact, InitialFact, LocatedFact, Program};
use dedalus::schedule::ScheduledStep;
use guide::LogGuide;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use semantics::log::{LogGuarantees, LoggedStep};
use std::collections::BTreeSet;
use system::{LogSystem, RunEnd, Step};
use verify::statistics::SearchStatistics;

/// What varies between the searches for one log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct MatchSettings {
    /// How many copies of an unordered message in flight are counted exactly. If an unlogged step
    /// sends one more, the count becomes "any number". Without this, resending would create states
    /// forever.
    pub cap: u32,
    pub strategy: DeliveryStrategy,
    /// Whether steps that violate a `never` property are left out.
    pub avoids_violations: bool,
}

/// A step of a [`MatchedRun`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct MatchedStep {
    /// The step, with the faults that the run needs.
    pub step: ScheduledStep,
    /// The index of the logged step that this step explains.
    pub log_index: Option<usize>,
    /// What the async rules derive in the step.
    pub sent: BTreeSet<LocatedFact>,
}

/// A run that a search has found. It must be replayed, because it may receive more copies of a
/// message than were sent.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct MatchedRun {
    /// The steps that the search has taken.
    pub steps: Vec<MatchedStep>,
    /// A further step that the search rejected, because it fails, violates a property or
    /// contradicts the log. Its `sent` is empty.
    pub rejected: Option<MatchedStep>,
    /// The facts that the node carries into the rejected step.
    pub carried: BTreeSet<Fact>,
    /// Whether one of `steps` violates a `never` property, or makes the rules of such a property
    /// fail. This is only computed if there is no rejected step.
    pub violates: bool,
}

impl MatchedRun {
    /// Iterates over all steps, including the rejected one.
    pub(crate) fn all_steps(&self) -> impl Iterator<Item = &MatchedStep> {
        self.steps.iter().chain(&self.rejected)
    }
}

/// How a search ended.
#[derive(Debug)]
pub(crate) enum SearchEnd {
    /// This run explains the log.
    Found(MatchedRun),
    /// All states were expanded, and none explains the log.
    Exhausted,
    /// This limit was reached.
    Stopped(Bound),
}

/// One search. Call [`LogSearch::run`] once. If it finds nothing, the other methods say how far it
/// got.
#[derive(Debug)]
pub(crate) struct LogSearch<'a> {
    guide: LogGuide<'a>,
    frontier: Frontier<LogGuide<'a>>,
    budget: &'a Budget,
}

impl<'a> LogSearch<'a> {
    /// Creates a search. If the log has inputs, the program must have no events, and
    /// `initial_events` has those that the snapshot of the initial state shows.
    pub(crate) fn new(
        program: &'a Program,
        log: &[LoggedStep],
        initial_events: &[InitialFact],
        guarantees: LogGuarantees,
        settings: MatchSettings,
        budget: &'a Budget,
    ) -> Self {
        let mut system = LogSystem::new(program, log, guarantees, settings.cap, budget);
        if system.has_global_invariants {
            system.observe_initial_state(initial_events);
        }
        let guide = LogGuide::new(system, settings, budget);
        let frontier = guide.initial_frontier();
        LogSearch { guide, frontier, budget }
    }

    /// Searches for a run that explains the log.
    pub(crate) fn run(&mut self, report_progress: &mut dyn FnMut(SearchProgress)) -> SearchEnd {
        let goal = match self.frontier.search(&mut self.guide, self.budget, report_progress) {
            Ok(Some(goal)) => goal,
            Ok(None) => return SearchEnd::Exhausted,
            Err(bound) => return SearchEnd::Stopped(bound),
        };
        match self.run_to(goal, RunEnd::Goal) {
            Ok(run) => SearchEnd::Found(run),
            Err(bound) => SearchEnd::Stopped(bound),
        }
    }

    pub(crate) fn add_costs_to(&self, statistics: &mut SearchStatistics) {
        statistics.states += self.frontier.states().len();
        statistics.transitions += self.guide.transitions;
        statistics.local_steps += self.guide.system.evaluated_steps();
        statistics.searches += 1;
    }

    /// Returns the index of the line after the longest prefix of the log that a state explains.
    pub(crate) fn first_unexplained(&self) -> usize {
        self.guide.longest_prefix
    }

    /// Returns the first line of each node that no state explains, in ascending order.
    pub(crate) fn first_unexplained_of_each_node(&self) -> Vec<usize> {
        let system = &self.guide.system;
        let mut unexplained = BTreeSet::new();
        for node in system.program.node_ids() {
            let progress = self.frontier.states().map(|state| state.nodes[node].explained);
            if let Some(line) = system.lines.of_node(node, progress.max().unwrap_or(0)) {
                unexplained.insert(line as usize);
            }
        }
        unexplained.into_iter().collect()
    }

    /// Returns a few runs that explain everything before the first unexplained line, and then
    /// attempt it. Those with the fewest mismatches come first. At most `max_states` states are
    /// examined.
    ///
    /// # Errors
    /// Returns the limit that a step reached.
    pub(crate) fn near_miss_runs(&mut self, max_states: usize) -> Result<Vec<MatchedRun>, Bound> {
        let attempts = self.guide.best_attempts(&self.frontier, max_states)?;
        attempts
            .into_iter()
            .map(|(state, step)| self.run_to(state, RunEnd::Rejected(&step)))
            .collect()
    }

    /// Returns the run that gets furthest in the log before a rule fails with a runtime error.
    pub(crate) fn failing_run(&mut self) -> Option<MatchedRun> {
        let failure = self.guide.failure.clone()?;
        self.run_to(failure.state, RunEnd::Rejected(&failure.step)).ok()
    }

    /// Returns the run that gets furthest in the log before it violates a `never` property.
    ///
    /// # Errors
    /// Returns the limit that a step reached.
    pub(crate) fn violating_run(&mut self) -> Result<Option<MatchedRun>, Bound> {
        let Some(violation) = self.guide.violation.clone() else { return Ok(None) };
        self.run_to(violation.state, RunEnd::Rejected(&violation.step)).map(Some)
    }

    fn run_to(&mut self, state: StateNumber, end: RunEnd<'_>) -> Result<MatchedRun, Bound> {
        let mut steps: Vec<&Step> = self.frontier.steps_back(state).collect();
        steps.reverse();
        self.guide.system.reconstruct(&steps, end)
    }
}
