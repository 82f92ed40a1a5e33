//! Says what the searches should work on next, and turns their results into evidence about the
//! problem.
//!
//! The open goals become a [`Task`] through the simplifications. Most problems need a single task,
//! but `never` properties across nodes get one of their own, and `choice` can need several. If
//! examples and theorems have answered all goals, a task without goals may still have to rule out
//! runtime errors, because a program that has one has no answer.

use crate::knowledge::{ErrorFree, Evidence, Knowledge, Status, StopReason};
use crate::plan::{Clock, Plan, Until};
use crate::problem::{Goal, Goals, Inputs, Problem};
use crate::simplify::choice::Comparison;
use crate::simplify::{invariants, simplified};
use crate::task::{Detail, Programs, Task};
use dedalus::program::{Feature, Program};
use semantics::budget::{Bound, Budget};
use std::borrow::Cow;
use std::ops::ControlFlow;

/// The sequence of tasks for one problem.
pub(crate) struct Agenda<'d> {
    problem: &'d Problem<'d>,
    plan: Plan,
    programs: &'d Programs,
    budget: &'d Budget,
    /// See [`ErrorFree::required`].
    required: ErrorFree,
    task: Option<Task<'d>>,
    /// What the latest task is for. `None` for a task that the caller gave.
    purpose: Option<Purpose>,
    comparison: Option<Comparison<'d>>,
    /// The goals of the searches that ended by themselves. If one of them is still open, another
    /// search would do no better.
    searched: Vec<Goal>,
    /// Whether the task that ended last was the separate one for `never` properties.
    follows_invariants: bool,
    /// Whether no further task may start.
    is_closed: bool,
}

/// The goals of a task, kept to detect when it is outdated or would repeat the previous search.
#[derive(Clone, PartialEq, Eq)]
struct Purpose {
    /// The goals that were wanted when it started.
    wanted: Goals,
    /// Whether it is only about the `never` properties among them, and about errors of observers
    /// ([`invariants`]).
    is_for_invariants: bool,
}

impl Purpose {
    fn goals(&self, program: &Program) -> Goals {
        if self.is_for_invariants {
            invariants::among(&self.wanted, program)
        } else {
            self.wanted.clone()
        }
    }
}

impl<'d> Agenda<'d> {
    pub fn new(
        problem: &'d Problem<'d>,
        plan: Plan,
        programs: &'d Programs,
        budget: &'d Budget,
    ) -> Self {
        Agenda {
            problem,
            plan,
            programs,
            budget,
            required: ErrorFree::required(&problem.program),
            task: None,
            purpose: None,
            comparison: None,
            searched: Vec::new(),
            follows_invariants: false,
            is_closed: problem.inputs == Inputs::Any && !problem.has_instance(),
        }
    }

    /// Makes this the only task, whose result is passed on as it is.
    pub fn fix(&mut self, task: Task<'d>) {
        self.task = Some(task);
        self.is_closed = true;
    }

    pub fn task(&self) -> Option<&Task<'d>> {
        self.task.as_ref()
    }

    /// Returns whether no more work is wanted or possible, although goals may be open.
    pub fn must_stop(&self, known: &Knowledge) -> bool {
        let Problem { program, goals, inputs, .. } = self.problem;
        let has_only_keys_left = || {
            let open = known.open_among(goals).properties;
            !open.is_empty()
                && open.iter().all(|&index| program.is_implicit_key(&program.properties[index]))
        };
        let is_refuted = match self.plan.until {
            Until::Refuted => known.has_violation() || known.outcome.fails(),
            Until::Violated => {
                known.has_violation() || known.outcome.fails() && has_only_keys_left()
            }
            Until::AllDecided | Until::AllContested => false,
        };
        // A step that is too large stops all but proofs for every input, and the second search,
        // which has fewer observers.
        let has_no_steps = known.bound() == Some(Bound::Facts)
            && *inputs != Inputs::Any
            && !self.follows_invariants;
        is_refuted || has_no_steps || matches!(known.cut, Some(StopReason::RuntimeError { .. }))
    }

    /// Returns what a search would be for: the open goals, and the outcome if its facts or models
    /// are to be listed.
    fn wanted(&self, known: &Knowledge, clock: Clock) -> Option<Goals> {
        let goals = &self.problem.goals;
        let lists = self.plan.search.every_model()
            || goals.outcome && self.plan.until == Until::AllContested;
        let mut open = known.open_among(goals);
        open.outcome |= lists && !known.outcome.holds();
        open.outcome &= !self.searched.contains(&Goal::Outcome);
        open.properties.retain(|&index| !self.searched.contains(&Goal::Property(index)));
        (open.count() > 0 || self.wants_errors(known, clock)).then_some(open)
    }

    /// Returns whether a search must still rule out runtime errors, which is unnecessary once a
    /// goal is refuted.
    ///
    /// A theorem for all inputs excludes those with errors, but we search until the first tick in
    /// case the user's own input has one.
    fn wants_errors(&self, known: &Knowledge, clock: Clock) -> bool {
        let is_refuted = self.problem.goals.iter().any(|goal| known.status(goal).fails());
        let is_too_late =
            known.bound().is_some() || self.problem.inputs == Inputs::Any && clock.work > 0;
        known.error_free < self.required && !is_refuted && !is_too_late
    }

    /// Returns whether another job has decided a goal since the current task started.
    pub fn is_outdated(&self, known: &Knowledge, clock: Clock) -> bool {
        self.purpose
            .as_ref()
            .is_some_and(|purpose| self.wanted(known, clock).as_ref() != Some(&purpose.wanted))
    }

    /// Starts the next task, and returns whether there is one.
    pub fn start(&mut self, known: &Knowledge, clock: Clock) -> bool {
        let Some(wanted) = self.wanted(known, clock).filter(|_| !self.is_closed) else {
            return false;
        };
        let (purpose, program) = self.first_part(wanted, known, clock);
        // The same search would end in the same way.
        if self.purpose.as_ref() == Some(&purpose) {
            return false;
        }
        let program = match program {
            Cow::Borrowed(same) => same,
            Cow::Owned(derived) => self.programs.alloc(derived),
        };
        let mut options = self.plan.search;
        if self.plan.until == Until::AllContested {
            options.detail = options.detail.max(Detail::Facts);
        }
        let budget = self.budget.after(known.statistics.states, known.statistics.transitions);
        let mut task =
            Task { goals: Some(purpose.wanted.count()), ..Task::new(program, options, budget) };
        task.simplifications.extend(purpose.is_for_invariants.then_some(invariants::NAME));
        task = simplified(task, self.programs);
        self.comparison = Comparison::start(&mut task, self.programs);
        self.task = Some(task);
        self.purpose = Some(purpose);
        true
    }

    /// Returns which of the wanted goals are searched first, and the program for them.
    fn first_part(
        &self,
        wanted: Goals,
        known: &Knowledge,
        clock: Clock,
    ) -> (Purpose, Cow<'d, Program>) {
        let program = &*self.problem.program;
        let whole = wanted.program(program);
        let helps = self.plan.search.reductions.tables && invariants::helps(&whole);
        let may_fail = known.error_free < self.required;
        let misses_errors =
            ErrorFree::after_search(&whole) < self.required && self.wants_errors(known, clock);
        let is_for_invariants = misses_errors
            || helps && (whole.has(Feature::GlobalNever) || may_fail && known.bound().is_none());
        let purpose = Purpose { wanted, is_for_invariants };
        let part = if is_for_invariants {
            invariants::for_snapshots(&purpose.goals(program), program)
        } else if helps || self.follows_invariants {
            let can_fail = may_fail || invariants::may_fail_unseen(&whole);
            invariants::for_fair_runs(whole.into_owned(), can_fail)
        } else {
            return (purpose, whole);
        };
        (purpose, Cow::Owned(part))
    }

    /// Takes the result of the current task. Returns evidence about the problem, unless that needs
    /// a further task.
    pub fn complete(&mut self, mut found: Evidence, is_dismissed: bool) -> Option<Evidence> {
        let task = self.task.take()?;
        let Some(purpose) = &self.purpose else { return Some(found) };
        let goals = purpose.goals(&self.problem.program);
        // A search that has refuted all its goals may have ended early.
        let is_unrefuted = !found.has_violation() && !found.outcome.fails();
        let has_all_runs = is_unrefuted
            || found.properties.iter().any(Status::holds)
            || goals.outcome && found.certain.is_some();
        if has_all_runs && found.cut.is_none() && task.goals.is_some() {
            found.error_free = ErrorFree::after_search(task.program);
        }
        match self
            .comparison
            .as_mut()
            .map(|comparison| comparison.add(std::mem::take(&mut found), is_dismissed))
        {
            Some(ControlFlow::Continue(task)) => {
                self.task = Some(task);
                return None;
            }
            Some(ControlFlow::Break(compared)) => found = compared,
            None => {}
        }
        if !is_dismissed {
            self.searched.extend(goals.iter());
        }
        self.follows_invariants = purpose.is_for_invariants;
        if goals != purpose.wanted {
            found.cut.get_or_insert(StopReason::Dismissed);
        }
        Some(found.widen(&goals, &self.problem.program))
    }
}
