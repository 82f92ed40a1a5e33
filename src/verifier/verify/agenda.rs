//! Says what the searches should work on next, and turns their results into evidence about the
//! problem.
//!
//! The open goals become a [`Task`] through the simplifications. Most problems need a single task,
//! but `never` properties across nodes get one of their own, and `choice` can need several. If
//! examples and theorems have answered all goals, a task without goals may still have to rule out
//! runtime errors, because a program that has one has no answer.

use crate::knowledge::{ErrorFree, Evidence, Knowledge, KnownStatus, StopReason};
use crate::plan::{Plan, StopCondition, WorkClock};
use crate::problem::{Goal, Goals, InputDomain, Problem};
use crate::simplify::choice::ChoiceComparison;
use crate::simplify::{history, invariants, simplified};
use crate::task::LARGE_SEARCH;
use crate::task::{OutcomeDetail, ProgramArena, Task, TaskAim, TaskEnd};
use dedalus::program::{Feature, Program, Promise, RelationKind};
use semantics::budget::{Bound, Budget};
use semantics::mechanism::Mechanism;
use std::borrow::Cow;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use tracing::{debug, info};

/// The sequence of tasks for one problem.
pub(crate) struct Agenda<'d> {
    problem: &'d Problem<'d>,
    plan: Plan,
    programs: &'d ProgramArena,
    budget: &'d Budget,
    /// The flag that [cancels](Budget::cancelled) the searches of all tasks.
    cancelled: Arc<AtomicBool>,
    /// The rules for which runtime errors must be ruled out before a goal can hold.
    required_error_free: ErrorFree,

    task: Option<Task<'d>>,
    /// What the latest task is for. `None` for a task that the caller gave.
    purpose: Option<Purpose>,
    /// The comparison of outcomes that the latest task is part of, if any.
    comparison: Option<ChoiceComparison<'d>>,
    /// If the latest task lacks some [`history`], the same task with all of it.
    task_with_history: Option<Task<'d>>,

    /// The goals of the searches that ran to their end or to a limit, instead of being *dismissed*
    /// as no longer needed. If one of these goals is still open, another search would do no better.
    searched_goals: Vec<Goal>,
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
    /// Returns those of the wanted goals that the task itself is about.
    fn task_goals(&self, program: &Program) -> Goals {
        if self.is_for_invariants {
            invariants::safety_goals(&self.wanted, program)
        } else {
            self.wanted.clone()
        }
    }
}

impl<'d> Agenda<'d> {
    pub(crate) fn new(
        problem: &'d Problem<'d>,
        plan: Plan,
        programs: &'d ProgramArena,
        budget: &'d Budget,
    ) -> Self {
        Agenda {
            problem,
            plan,
            programs,
            budget,
            cancelled: Arc::default(),
            required_error_free: ErrorFree::required(&problem.program),
            task: None,
            purpose: None,
            comparison: None,
            task_with_history: None,
            searched_goals: Vec::new(),
            follows_invariants: false,
            // A question about all instances may come without an instance to search.
            is_closed: problem.inputs == InputDomain::Any && !problem.has_instance(),
        }
    }

    /// Makes this the only task, whose result is passed on as it is.
    pub(crate) fn set_only_task(&mut self, mut task: Task<'d>) {
        task.budget.cancelled = Some(self.cancelled.clone());
        self.task = Some(task);
        self.is_closed = true;
    }

    pub(crate) fn task(&self) -> Option<&Task<'d>> {
        self.task.as_ref()
    }

    /// Returns why no more work is wanted or possible although goals may be open, in words for the
    /// log. Returns `None` if the work should go on.
    pub(crate) fn reason_to_stop(
        &self,
        known: &Knowledge,
        clock: WorkClock,
    ) -> Option<&'static str> {
        if known.has_runtime_error() {
            return Some("a rule fails with a runtime error");
        }

        if self.plan.until.stops_at_violation() && self.ends_at_violation(known, clock) {
            return Some("a property is violated");
        }
        if known.outcome.fails() && self.ends_at_divergence(known) {
            return Some("two runs have different outcomes");
        }

        // A step with too many facts would stop the other jobs too, with two exceptions. A proof
        // for all instances does not take the step, and the search that follows the one for
        // invariants evaluates fewer observer rules.
        let may_avoid_step = self.problem.inputs == InputDomain::Any || self.follows_invariants;
        if known.bound() == Some(Bound::Facts) && !may_avoid_step {
            return Some("a single step derives too many facts");
        }
        None
    }

    /// Returns whether a violation is a reason to give up on the other goals. A bug often breaks
    /// a lemma before the property that matters, so after a false lemma, a small search goes on.
    fn ends_at_violation(&self, known: &Knowledge, clock: WorkClock) -> bool {
        let program = &self.problem.program;
        let mut required = self.problem.goals.properties.clone();
        required.retain(|&index| !program.properties[index].is_lemma());
        let fails = |&index: &usize| known.properties[index].fails();
        let is_open = |&index: &usize| {
            known.properties[index].is_open()
                && !program.is_implicit_key(&program.properties[index])
        };
        let goes_on = required.iter().any(is_open) && !clock.has_ended && clock.work < LARGE_SEARCH;
        known.has_violation() && (required.iter().any(fails) || !goes_on)
    }

    /// Returns whether a divergence is a reason to give up on the properties that are still open.
    fn ends_at_divergence(&self, known: &Knowledge) -> bool {
        match self.plan.until {
            StopCondition::Refuted => true,
            StopCondition::Violated => {
                let program = &self.problem.program;
                let open = known.open_among(&self.problem.goals).properties;
                let is_routine_key = |&index: &usize| {
                    let property = &program.properties[index];
                    // Any run would have shown that static facts break their key.
                    let is_static_key = matches!(property.promise, Some(Promise::Key(relation))
                        if program.relation(relation).kind == RelationKind::Static);
                    is_static_key || program.is_implicit_key(property)
                };
                !open.is_empty() && open.iter().all(is_routine_key)
            }
            StopCondition::AllDecided | StopCondition::AllContested => false,
        }
    }

    /// Returns the goals for a search that starts now, or `None` if no search is needed. They are
    /// empty if the search only has to rule out runtime errors.
    fn wanted_goals(&self, known: &Knowledge, clock: WorkClock) -> Option<Goals> {
        let goals = &self.problem.goals;
        let mut wanted = known.open_among(goals);

        // A list of all models or contested facts needs a search even after a divergence is known.
        let lists_contested = goals.outcome && self.plan.until == StopCondition::AllContested;
        let needs_all_outcomes = lists_contested || self.plan.search.lists_all_models();
        if needs_all_outcomes && !known.outcome.holds() {
            wanted.outcome = true;
        }
        wanted.retain(|goal| !self.searched_goals.contains(&goal));

        if wanted.is_empty() && !self.must_rule_out_errors(known, clock) {
            return None;
        }
        Some(wanted)
    }

    /// Returns whether a search must still rule out runtime errors.
    fn must_rule_out_errors(&self, known: &Knowledge, clock: WorkClock) -> bool {
        let is_refuted = self.problem.goals.iter().any(|goal| known.status(goal).fails());
        if is_refuted || known.bound().is_some() {
            return false;
        }

        // An answer about all instances excludes those with errors. We still search until the first
        // tick of the scheduler's clock, in case the user's own instance has an error.
        let has_ticked = clock.work > 0;
        if self.problem.inputs == InputDomain::Any && has_ticked {
            return false;
        }
        known.error_free < self.required_error_free
    }

    /// Returns why the current task no longer fits what is wanted, or `None` if it still does.
    pub(crate) fn why_outdated(&self, known: &Knowledge, clock: WorkClock) -> Option<&'static str> {
        let purpose = self.purpose.as_ref()?;
        match self.wanted_goals(known, clock) {
            Some(wanted) if wanted == purpose.wanted => None,
            Some(_) => Some("another job has decided a goal, so a smaller search will do"),
            None => Some("no goal needs a search any more"),
        }
    }

    /// Sets the current task, unless no further search is needed or none would help.
    pub(crate) fn start_next_task(&mut self, known: &Knowledge, clock: WorkClock) {
        if self.is_closed {
            return;
        }
        let Some(wanted) = self.wanted_goals(known, clock) else { return };
        let (purpose, program) = self.choose_next_search(wanted, known, clock);
        if self.purpose.as_ref() == Some(&purpose) {
            debug!("not searching again, because the same search would end in the same way");
            return;
        }

        let mut task = simplified(self.new_task(&purpose, program, known), self.programs);
        if self.plan.mechanisms().contains(Mechanism::UnreadHistory)
            && let Some(smaller) = history::without_unread_history(task.program)
        {
            self.task_with_history = Some(task.clone());
            task.program = self.programs.alloc(smaller);
            task.simplifications.push(history::NAME);
        }
        self.comparison = ChoiceComparison::start(&mut task, self.programs);
        info!(
            goals = ?purpose.task_goals(&self.problem.program),
            algorithm = task.algorithm.name(),
            simplifications = ?task.simplifications,
            "starting a search on a new task"
        );
        self.task = Some(task);
        self.purpose = Some(purpose);
    }

    /// Creates the task of searching a program with what earlier searches have left of the budget.
    fn new_task(
        &self,
        purpose: &Purpose,
        program: Cow<'d, Program>,
        known: &Knowledge,
    ) -> Task<'d> {
        let program = match program {
            Cow::Borrowed(original) => original,
            Cow::Owned(derived) => self.programs.alloc(derived),
        };
        let mut options = self.plan.search;
        if self.plan.until == StopCondition::AllContested {
            options.detail = options.detail.max(OutcomeDetail::Facts);
        }
        let mut budget = self.budget.after(known.statistics.states, known.statistics.transitions);
        budget.cancelled = Some(self.cancelled.clone());

        let mut task = Task::new(program, options, budget);
        task.aim = TaskAim::Verdict { goal_count: purpose.wanted.count() };
        if purpose.is_for_invariants {
            task.simplifications.push(invariants::NAME);
        }
        task
    }

    /// Decides whether the next search is for all wanted goals or only for the [`invariants`] among
    /// them, and returns the program for it.
    fn choose_next_search(
        &self,
        wanted: Goals,
        known: &Knowledge,
        clock: WorkClock,
    ) -> (Purpose, Cow<'d, Program>) {
        let program = &*self.problem.program;
        let narrowed = wanted.narrow(program);
        let split_helps = self.plan.search.reductions.uses(Mechanism::SeparateInvariants)
            && invariants::split_helps(&narrowed);
        let may_have_errors = known.error_free < self.required_error_free;

        // The search for invariants evaluates the observer rules on every snapshot. That search is
        // necessary if a search for the wanted goals would skip observer rules that may fail. It is
        // also worthwhile if the liveness search then need not test every snapshot.
        let would_miss_errors = ErrorFree::after_search(&narrowed) < self.required_error_free
            && self.must_rule_out_errors(known, clock);
        let still_seeks_errors = may_have_errors && known.bound().is_none();
        let has_snapshots_to_test = narrowed.has(Feature::GlobalNever) || still_seeks_errors;
        let saves_snapshot_tests = split_helps && has_snapshots_to_test;
        let is_for_invariants = would_miss_errors || saves_snapshot_tests;
        let purpose = Purpose { wanted, is_for_invariants };

        let searched_program = if is_for_invariants {
            Cow::Owned(invariants::safety_program(&purpose.task_goals(program), program))
        } else if split_helps || self.follows_invariants {
            let observers_can_fail = may_have_errors || invariants::may_fail_after_crash(&narrowed);
            Cow::Owned(invariants::liveness_program(narrowed.into_owned(), observers_can_fail))
        } else {
            narrowed
        };
        (purpose, searched_program)
    }

    /// Takes the result of the current task, and returns it as evidence about the problem. Returns
    /// `None` if that takes a further task, which then becomes current.
    pub(crate) fn end_task(&mut self, mut evidence: Evidence, end: TaskEnd) -> Option<Evidence> {
        let task = self.task.take()?;
        let Some(purpose) = &self.purpose else { return Some(evidence) };
        let goals = purpose.task_goals(&self.problem.program);
        if let Some(full) = self.task_with_history.take()
            && history::has_false_alarm(&evidence, full.program, &self.budget.with_grace_period())
        {
            info!("searching again with all history, because the loop of a run adds to it");
            self.task = Some(full);
            return None;
        }

        if task.is_for_verdict() && covers_all_runs(&evidence, &goals) {
            evidence.error_free = ErrorFree::after_search(task.program);
        }

        if let Some(comparison) = &mut self.comparison {
            match comparison.add_result(evidence, end) {
                ControlFlow::Continue(next_task) => {
                    self.task = Some(next_task);
                    return None;
                }
                ControlFlow::Break(compared) => evidence = compared,
            }
        }

        if end == TaskEnd::Finished {
            self.searched_goals.extend(goals.iter());
        }
        self.follows_invariants = purpose.is_for_invariants;
        if goals != purpose.wanted {
            // The problem is not fully searched until the other goals have had their task.
            evidence.record_stop(StopReason::Dismissed);
        }
        Some(evidence.widen(&goals, &self.problem.program))
    }
}

/// Returns whether the search for `goals` that found this evidence has covered all runs.
fn covers_all_runs(evidence: &Evidence, goals: &Goals) -> bool {
    if evidence.stop_reason.is_some() {
        return false;
    }

    // A search that has refuted all its goals may end early without saying so. After a
    // counterexample, we therefore need some result that only a search of all runs can give.
    if evidence.has_violation() || evidence.outcome.fails() {
        let has_certain_facts = goals.outcome && evidence.certain.is_some();
        return has_certain_facts || evidence.properties.iter().any(KnownStatus::holds);
    }
    true
}
