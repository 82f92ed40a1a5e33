//! Turns the graph of a finished reference search into evidence: which facts are certain (in every
//! outcome) or contested (in only some), which properties hold, and which runs show it.
//!
//! The graph may approximate message counts ([`super::reference`]). So a goal holds only if it does
//! in the whole graph, and a counterexample must lie in the *exact part*, the states that are
//! reachable without an approximated count.

mod outcomes;
mod properties;
mod runs;

use crate::knowledge::{Evidence, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::{LARGE_SEARCH, Task};
use bitvec::vec::BitVec;
use dedalus::schedule::Schedule;
use search::explore::{Exploration, ExplorationStop, StateGraph};
use search::system::{CountsMessages as _, System, TransitionError};
use search::ultimate::fairness::GraphRegion;
use search::ultimate::{FairRunAnalysis, analyze_fair_runs, lasso};
use semantics::budget::{Bound, Budget};
use semantics::violation::failing_step;
use stepper::system::asynchronous::AsynchronousSystem;
use stepper::system::asynchronous::profile::StateProfile;

/// A finished reference search, and what is needed to evaluate it.
pub(super) struct Judge<'p> {
    task: &'p Task<'p>,
    budget: &'p Budget,
    system: AsynchronousSystem<'p>,
    exploration: Exploration,
    /// Marks the states of the exact part, unless that is the whole graph.
    exact_states: Option<BitVec>,
    statistics: SearchStatistics,
}

/// The states that an analysis may use.
#[derive(Clone, Copy)]
enum GraphPart {
    /// The exact part, all of whose runs are real.
    Exact,
    /// All states, including those with approximated counts.
    Whole,
}

/// What the fair runs of the graph show.
struct FairRuns {
    /// The analysis of the exact part, all of whose runs are real.
    real: FairRunAnalysis,
    /// The analysis of the whole graph, whose runs may be spurious. `None` if the exact part is the
    /// whole graph, or if the search is not complete.
    approximate: Option<FairRunAnalysis>,
}

impl FairRuns {
    /// Returns the analysis that covers all runs of the program, if the search is complete.
    fn widest(&self) -> &FairRunAnalysis {
        self.approximate.as_ref().unwrap_or(&self.real)
    }
}

impl<'p> Judge<'p> {
    pub(super) fn new(
        task: &'p Task<'p>,
        budget: &'p Budget,
        system: AsynchronousSystem<'p>,
        exploration: Exploration,
        statistics: SearchStatistics,
    ) -> Self {
        let exact_states = find_exact_states(&system, &exploration.graph);
        Judge { task, budget, system, exploration, exact_states, statistics }
    }

    /// Returns what the search has found.
    pub(super) fn evidence(&mut self) -> Evidence {
        let mut evidence = Evidence::open(self.task.program);
        evidence.stop_reason = self.explain_stop();
        evidence.statistics = self.statistics;
        let is_complete = evidence.stop_reason.is_none();

        evidence.properties = self.decide_never(is_complete);
        if evidence.is_too_large() && !evidence.has_violation() {
            evidence.profile = Some(self.profile());
        }
        if self.should_skip_fair_runs(&evidence) {
            return evidence;
        }

        match self.analyze_fair_runs(is_complete) {
            Ok(fair_runs) => self.add_fair_runs(&mut evidence, &fair_runs),
            // The reason for which the search itself has stopped takes precedence.
            Err(_) if !is_complete => {}
            Err(TransitionError::Bound(bound)) => evidence.record_stop(StopReason::Bound(bound)),
            Err(error @ TransitionError::RuntimeError { .. }) => {
                let schedule = Schedule::default();
                evidence.record_stop(StopReason::RuntimeError { error, schedule });
            }
        }
        evidence
    }

    /// Returns whether the answer should not wait for the analysis of fair runs, which is slow on a
    /// large graph. `evidence` has the results for the `never` properties.
    fn should_skip_fair_runs(&self, evidence: &Evidence) -> bool {
        match evidence.stop_reason {
            None => false,
            Some(StopReason::RuntimeError { .. } | StopReason::Bound(Bound::Interrupt)) => true,
            Some(_) if evidence.has_violation() => self.statistics.transitions >= LARGE_SEARCH,
            // If a search with properties is dismissed halfway although it has no violation,
            // another job has decided a goal.
            Some(StopReason::Dismissed) => {
                !evidence.properties.is_empty() && self.statistics.frontier > 0
            }
            Some(StopReason::Bound(_) | StopReason::NeedsFallback(_)) => false,
        }
    }

    fn analyze_fair_runs(&mut self, is_complete: bool) -> Result<FairRuns, TransitionError> {
        let max_models = self.task.options.max_models;
        let real = analyze_fair_runs(&mut self.region(GraphPart::Exact), max_models)?;
        let mut approximate = None;
        if self.has_approximated_counts() && is_complete {
            approximate = Some(analyze_fair_runs(&mut self.region(GraphPart::Whole), max_models)?);
        }
        Ok(FairRuns { real, approximate })
    }

    /// Adds the results for `finally` and for the outcome.
    fn add_fair_runs(&mut self, evidence: &mut Evidence, fair_runs: &FairRuns) {
        // If the exact part has no fair component, every fair run exceeds the exact counts.
        let messages_pile_up = fair_runs.approximate.is_some() && fair_runs.real.components == 0;
        if self.task.program.is_timely() && messages_pile_up {
            evidence.piling_relations = self.system.pumped_relations();
        }
        evidence.statistics.components = fair_runs.widest().components;

        self.decide_finally(evidence, fair_runs);
        self.decide_outcome(evidence, fair_runs);
    }

    fn has_approximated_counts(&self) -> bool {
        self.exact_states.is_some()
    }

    fn region(&mut self, part: GraphPart) -> GraphRegion<'_> {
        let within = match part {
            GraphPart::Exact => self.exact_states.as_ref(),
            GraphPart::Whole => None,
        };
        GraphRegion::new(&self.exploration.graph, &mut self.system, within, self.budget)
    }

    /// Returns what varies most in the states, which tells the user why there are so many.
    fn profile(&mut self) -> Box<StateProfile> {
        let states = &self.exploration.graph.states;
        Box::new(self.system.profile(states.len(), &|state| states.get(state as u32)))
    }

    /// Returns why the search is not complete, or `None` if it is.
    fn explain_stop(&mut self) -> Option<StopReason> {
        match self.exploration.stopped {
            None if self.has_overflowing_channel() => Some(StopReason::Bound(Bound::Copies)),
            // A search that has found a pumped message (a loop adds copies of it) starts over
            // instead of being judged.
            None | Some(ExplorationStop::Pumped(_)) => None,
            Some(ExplorationStop::Dismissed) => Some(StopReason::Dismissed),
            Some(ExplorationStop::At { stop: TransitionError::Bound(bound), state }) => {
                if bound == Bound::Transitions {
                    self.record_fullest_buffer(state);
                }
                Some(StopReason::Bound(bound))
            }
            Some(ExplorationStop::At { stop: error, state }) => {
                Some(self.confirm_error(error, state))
            }
        }
    }

    /// Returns whether some state has no successors only because an ordered channel is too long.
    fn has_overflowing_channel(&self) -> bool {
        let states = &self.exploration.graph.states;
        let has_pumped_messages = self.statistics.cap > 0;
        let may_overflow = has_pumped_messages && self.system.is_ordered();
        let overflows = |state| self.system.overflows(states.get(state));
        may_overflow && (0..states.len() as u32).any(overflows)
    }

    /// If this state alone has too many transitions to list, records which node's messages are to
    /// blame.
    fn record_fullest_buffer(&mut self, state: u32) {
        let words = self.exploration.graph.states.get(state);
        let listing = self.system.enabled(words, &mut Vec::new());
        let has_too_many = listing == Err(TransitionError::Bound(Bound::Transitions));
        self.statistics.fullest_buffer =
            if has_too_many { self.system.fullest_buffer(words) } else { None };
    }

    /// Builds the run to a runtime error in a step from `state`, and replays it.
    fn confirm_error(&mut self, error: TransitionError, state: u32) -> StopReason {
        let graph = &self.exploration.graph;
        let mut path = lasso::path_to(graph, &mut self.system, |state| graph.parent(state), state);

        // Append the failing step. If the steps cannot be listed, the replay will find no error.
        let words = graph.states.get(state);
        let mut choices = Vec::new();
        let _ = self.system.enabled(words, &mut choices);
        for choice in choices {
            if self.system.step(words, choice, &mut Vec::new()) == Err(error) {
                path.push((state, choice));
                break;
            }
        }

        // If the path has approximated message counts, the error may not occur in any real run. The
        // approximation is then to blame, which `Bound::Copies` says.
        let schedule = self.finite_schedule(&path);
        if failing_step(self.task.program, &schedule).is_some() {
            StopReason::RuntimeError { error, schedule }
        } else {
            StopReason::Bound(Bound::Copies)
        }
    }
}

/// Marks the states that can be reached without approximated message counts. Returns `None` if
/// these are all states.
fn find_exact_states(system: &AsynchronousSystem<'_>, graph: &StateGraph) -> Option<BitVec> {
    let is_approximate = |state: u32| system.saturated(graph.states.get(state));
    if !(0..graph.states.len() as u32).any(is_approximate) {
        return None;
    }

    let mut exact = BitVec::repeat(false, graph.states.len());
    for state in lasso::breadth_first_tree(graph, |state| !is_approximate(state)).order {
        exact.set(state as usize, true);
    }
    Some(exact)
}
