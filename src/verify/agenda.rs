//! Says what the searches should work on next, and turns their results into evidence about the problem.
//!
//! The open goals become a [`Task`] through the simplifications. Most problems need a single task, but `never` properties across
//! nodes get one of their own, and `choice` can need several.

use crate::knowledge::{Evidence, Knowledge, Status, StopReason};
use crate::plan::{Clock, Plan, Until};
use crate::problem::{Goals, Inputs, Problem};
use crate::simplify::choice::Comparison;
use crate::simplify::{invariants, simplified};
use crate::task::{Detail, Programs, Task};
use analysis::faultless::is_faultless;
use dedalus::program::Program;
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use std::ops::ControlFlow;

/// The sequence of tasks for one problem.
pub(crate) struct Agenda<'d> {
    problem: &'d Problem<'d>,
    plan: Plan,
    programs: &'d Programs,
    budget: &'d Budget,
    task: Option<Task<'d>>,
    /// The goals that were wanted when the latest task started, and those that it is about. `None` for a task that the caller gave.
    goals: Option<[Goals; 2]>,
    comparison: Option<Comparison<'d>>,
    invariants: Invariants,
    /// Whether some search has covered all runs, and so would have met any error in the rules of nodes.
    has_complete_search: bool,
    next: Next,
}

/// The state of the separate search for `never` properties ([`invariants`]).
#[derive(Clone, Copy, PartialEq, Eq)]
enum Invariants {
    NotSearched,
    Searching,
    /// If that search was complete, no observer rule fails in any run.
    Searched {
        is_complete: bool,
    },
}

/// Whether another task may follow.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Any,
    /// The latest search was dismissed, and would only be dismissed again for the same goals.
    OtherGoals,
    /// The latest search has done what it can for its goals.
    OnlyErrors,
    None,
}

impl<'d> Agenda<'d> {
    pub fn new(problem: &'d Problem<'d>, plan: Plan, programs: &'d Programs, budget: &'d Budget) -> Self {
        let next = if problem.inputs == Inputs::Any && !problem.has_instance() { Next::None } else { Next::Any };
        let invariants = Invariants::NotSearched;
        Agenda {
            problem,
            plan,
            programs,
            budget,
            task: None,
            goals: None,
            comparison: None,
            invariants,
            has_complete_search: false,
            next,
        }
    }

    /// Makes this the only task, whose result is passed on as it is.
    pub fn fix(&mut self, task: Task<'d>) {
        self.task = Some(task);
        self.next = Next::None;
    }

    pub fn task(&self) -> Option<&Task<'d>> {
        self.task.as_ref()
    }

    /// Returns whether no more work is wanted or possible, although goals may be open.
    pub fn must_stop(&self, known: &Knowledge) -> bool {
        let Problem { program, goals, inputs, .. } = self.problem;
        let has_only_keys_left = || {
            let open = known.open_among(goals).properties;
            !open.is_empty() && open.iter().all(|&index| program.is_implicit_key(&program.properties[index]))
        };
        let is_refuted = match self.plan.until {
            Until::Refuted => known.has_violation() || known.outcome.fails(),
            Until::Violated => known.has_violation() || known.outcome.fails() && has_only_keys_left(),
            Until::AllDecided | Until::AllContested => false,
        };
        // A step that is too large stops all but proofs for every input, and the second search, which has fewer observers.
        let is_second = matches!(self.invariants, Invariants::Searched { .. }) && self.next == Next::Any;
        let has_no_steps = known.bound() == Some(Bound::Facts) && *inputs != Inputs::Any && !is_second;
        is_refuted || has_no_steps || matches!(known.cut, Some(StopReason::RuntimeError { .. }))
    }

    /// Returns what a search would be for: the open goals, and the outcome if its facts or models are to be listed.
    ///
    /// A search without goals looks for runtime errors, because a program that has one has no answer. That is necessary if single runs
    /// have answered all goals. A theorem for all inputs leaves out those with errors, which would mislead if the user's own input
    /// were among them, so we then look until the first tick.
    fn wanted(&self, known: &Knowledge, clock: Clock) -> Option<Goals> {
        let Problem { program, goals, inputs, .. } = self.problem;
        let lists = self.plan.search.every_model() || goals.outcome && self.plan.until == Until::AllContested;
        let mut open = known.open_among(goals);
        // Without outputs, an example ends a search although its outcome stays open.
        open.outcome |= lists && !known.outcome.holds() && (!program.outputs.is_empty() || known.examples.is_empty());
        let has_only_examples = !known.examples.is_empty() && known.examples.len() == goals.count();
        let may_miss_errors = || match inputs {
            Inputs::Any => clock.work == 0 && !self.has_complete_search && !is_faultless(program),
            Inputs::Given | Inputs::Unknown => self.hides_errors(known) || has_only_examples && !is_faultless(program),
        };
        (open.count() > 0 || may_miss_errors()).then_some(open)
    }

    /// Returns whether an example has ended the search for a `reachable` property whose observers may still fail in another run.
    fn hides_errors(&self, known: &Knowledge) -> bool {
        let program = &*self.problem.program;
        !matches!(self.invariants, Invariants::Searched { .. })
            && known.examples.keys().any(|&index| program.is_global(&program.properties[index]))
            && program.observers.iter().any(|rule| rule.can_err)
            && !is_faultless(program)
    }

    /// Returns whether another job has decided a goal since the current task started.
    pub fn is_outdated(&self, known: &Knowledge, clock: Clock) -> bool {
        self.goals.as_ref().is_some_and(|[wanted, _]| self.wanted(known, clock).as_ref() != Some(wanted))
    }

    /// Starts the next task, and returns whether there is one.
    pub fn start(&mut self, known: &Knowledge, clock: Clock) -> bool {
        let Some(wanted) = self.wanted(known, clock) else { return false };
        let is_allowed = match self.next {
            Next::Any => true,
            Next::OtherGoals => self.is_outdated(known, clock),
            Next::OnlyErrors => self.is_outdated(known, clock) && wanted.count() == 0,
            Next::None => false,
        };
        let Some((goals, program)) = is_allowed.then(|| self.first_part(&wanted, known)).flatten() else {
            return false;
        };
        let mut options = self.plan.search;
        if self.plan.until == Until::AllContested {
            options.detail = options.detail.max(Detail::Facts);
        }
        let budget = self.budget.after(known.statistics.states, known.statistics.transitions);
        let mut task = Task { goals: Some(wanted.count()), ..Task::new(program, options, budget) };
        task.simplifications.extend((self.invariants != Invariants::NotSearched).then_some(invariants::NAME));
        task = simplified(task, self.programs);
        self.comparison = Comparison::start(&mut task, self.programs);
        self.task = Some(task);
        self.goals = Some([wanted, goals]);
        true
    }

    /// Returns those of the wanted goals that are searched first, and the program for them.
    fn first_part(&mut self, wanted: &Goals, known: &Knowledge) -> Option<(Goals, &'d Program)> {
        let program = &*self.problem.program;
        let whole = match wanted.program(program) {
            Cow::Borrowed(same) => same,
            Cow::Owned(narrowed) => self.programs.alloc(narrowed),
        };
        let [nevers, others] = invariants::split(wanted, program);
        let helps = self.plan.search.reductions.tables && invariants::helps(whole);
        let can_fail = match self.invariants {
            Invariants::Searched { is_complete } => !is_complete || invariants::may_fail_unseen(whole),
            _ if self.hides_errors(known) || helps && !invariants::one_search_suffices(whole) => {
                self.invariants = Invariants::Searching;
                let first = invariants::for_snapshots(&nevers, program);
                return Some((nevers, self.programs.alloc(first)));
            }
            _ if helps => {
                return Some((wanted.clone(), self.programs.alloc(invariants::for_fair_runs(whole.clone(), false))));
            }
            _ => return Some((wanted.clone(), whole)),
        };
        let second = invariants::for_fair_runs(others.program(program).into_owned(), can_fail);
        (others.count() > 0).then(|| (others, &*self.programs.alloc(second)))
    }

    /// Takes the result of the current task. Returns evidence about the problem, unless that needs a further task.
    pub fn complete(&mut self, mut found: Evidence, is_dismissed: bool) -> Option<Evidence> {
        self.task = None;
        match self.comparison.as_mut().map(|comparison| comparison.add(std::mem::take(&mut found), is_dismissed)) {
            Some(ControlFlow::Continue(task)) => {
                self.task = Some(task);
                return None;
            }
            Some(ControlFlow::Break(compared)) => found = compared,
            None => {}
        }
        let Some([wanted, goals]) = &self.goals else { return Some(found) };
        self.next = if is_dismissed { Next::OtherGoals } else { Next::OnlyErrors };
        let program = &*self.problem.program;
        // A search that has refuted all its goals may have ended early.
        let has_all_runs = found.properties.iter().any(Status::holds) || goals.outcome && found.certain.is_some();
        let is_complete = has_all_runs && found.cut.is_none() && !found.has_open_property();
        self.has_complete_search |= is_complete;
        if self.invariants != Invariants::Searching {
            let [nevers, _] = invariants::split(goals, program);
            if is_complete && nevers.properties.iter().any(|&index| program.is_global(&program.properties[index])) {
                self.invariants = Invariants::Searched { is_complete };
            }
        } else {
            self.invariants = Invariants::NotSearched;
            if is_complete || !is_dismissed && (found.cut.is_some() || !found.has_violation()) {
                self.invariants = Invariants::Searched { is_complete };
                self.next = Next::Any;
            } else if found.cut.is_none() {
                self.next = Next::OtherGoals;
            }
            if goals != wanted {
                found.cut.get_or_insert(StopReason::Dismissed);
            }
        }
        Some(found.widen(goals, program))
    }
}
