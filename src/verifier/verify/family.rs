//! Decides a problem for a *family* of instances of its program, one *case* after another. The
//! cases are either [other instances](crate::other_instances), or [valuations](crate::valuations)
//! of unknown inputs.
//!
//! A goal holds for the family only if it holds in every case, and it fails if it fails in one. An
//! answer can show the runs of one case only. This is the first case with a violation, or else the
//! first one with a divergence.

use crate::answer::{Basis, GoalStatus, ProblemAnswer, RuntimeFailure, Verdict};
use crate::knowledge::{ErrorFree, Evidence, Knowledge, KnownStatus, StopReason};
pub use crate::other_instances::RefutingCase;
use crate::parallel::{RemoteWorkers, UnitUpdate, UnitWatcher};
use crate::plan::{Plan, StopCondition};
use crate::problem::{Goal, Problem};
use crate::read::ReadResult;
use crate::scheduler::{SchedulerContext, Storage, decide_in};
use crate::statistics::SearchStatistics;
use classifier::Analysis;
use dedalus::program::Program;
use itertools::Itertools;
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use std::cell::RefCell;
use tracing::{info, info_span};

/// Callbacks for what happens while the cases of a family are decided. A closure can serve as a
/// watcher that only receives the progress.
pub trait CaseWatcher {
    /// Gets the progress of a search.
    fn progress(&mut self, progress: SearchProgress);

    /// Gets the answer so far whenever a counterexample is found, with the text and the program of
    /// its case.
    fn counterexample(&mut self, _answer: &ProblemAnswer, _text: &str, _read: &ReadResult) {}

    /// Returns the workers of other processes, if they have the same program, goals and plan.
    fn remote_workers(&mut self) -> RemoteWorkers {
        Vec::new()
    }
}

impl<F: FnMut(SearchProgress)> CaseWatcher for F {
    fn progress(&mut self, progress: SearchProgress) {
        self(progress);
    }
}

impl CaseWatcher for UnitWatcher {
    fn progress(&mut self, progress: SearchProgress) {
        self.send(UnitUpdate::Progress(progress));
    }

    fn counterexample(&mut self, answer: &ProblemAnswer, text: &str, read: &ReadResult) {
        let answer = Box::new(answer.clone());
        self.send(UnitUpdate::Counterexample(answer, text.to_string(), Box::new(read.clone())));
    }
}

/// What is known about the cases so far.
pub(crate) struct Family<'f> {
    problem: &'f Problem<'f>,
    plan: Plan,
    budget: &'f Budget,
    /// The goals that hold in all cases so far.
    holding: Vec<Goal>,
    /// The goals that fail in some case, each with the text of the first one.
    failing: Vec<(Goal, String)>,
    /// The refuting case whose runs the final answer will show, with its own answer.
    refutation: Option<(ProblemAnswer, RefutingCase)>,
    /// The first limit that left a goal open in some case.
    bound: Option<Bound>,
    statistics: SearchStatistics,
    /// Whether the remaining cases are left out, because the plan does not need them.
    stops_early: bool,
}

impl<'f> Family<'f> {
    pub(crate) fn new(problem: &'f Problem<'f>, plan: Plan, budget: &'f Budget) -> Self {
        Family {
            problem,
            // A case needs an answer only for itself, and no proof for all instances.
            plan: Plan { generalizes: false, ..plan },
            budget,
            holding: problem.goals.iter().collect(),
            failing: Vec::new(),
            refutation: None,
            bound: None,
            statistics: SearchStatistics::default(),
            stops_early: false,
        }
    }

    /// Decides one case within `budget`, without adding it yet. `text` is its instance or
    /// valuation, and `read` is the program combined with `text`.
    pub(crate) fn decide_case(
        &self,
        text: &str,
        read: &ReadResult,
        budget: &Budget,
        watcher: &mut dyn CaseWatcher,
    ) -> Result<ProblemAnswer, Box<RuntimeFailure>> {
        self.decide_logged_case(text, read, None, budget, watcher)
    }

    /// Like [`Self::decide_case`], but evaluates `logging` if it is given, which is the same
    /// program with the logs for [`path_conditions`].
    pub(crate) fn decide_logged_case(
        &self,
        text: &str,
        read: &ReadResult,
        logging: Option<&Program>,
        budget: &Budget,
        watcher: &mut dyn CaseWatcher,
    ) -> Result<ProblemAnswer, Box<RuntimeFailure>> {
        let _span = info_span!("case", text).entered();
        let (program, analysis) = expect_program(read, text);
        let problem = self.problem.for_instance(logging.unwrap_or(program), analysis);
        // The prover and its audit run other instances, whose values must not get into the logs.
        let plan = if logging.is_some() { self.plan.without_proofs() } else { self.plan };
        let earlier = self.progress();

        // Both callbacks need the watcher.
        let watcher = RefCell::new(watcher);
        let context = SchedulerContext {
            budget,
            storage: Storage::Memory,
            watch: &mut |progress| {
                watcher.borrow_mut().progress(progress.after(earlier.states, earlier.transitions))
            },
            on_interim: Some(&mut |answer| {
                if !answer.violations.is_empty() {
                    watcher.borrow_mut().counterexample(&self.interim_answer(answer), text, read);
                }
            }),
        };
        let (answer, _) = decide_in(&problem, plan, context)?;
        info!(verdict = answer.verdict.name(), "finished a case");

        self.announce(&answer, text, read, watcher.into_inner());
        Ok(answer)
    }

    /// Passes the answer for a case to the watcher, if it has the first counterexample.
    fn announce(
        &self,
        answer: &ProblemAnswer,
        text: &str,
        read: &ReadResult,
        watcher: &mut dyn CaseWatcher,
    ) {
        if self.refutation.is_none() && answer.verdict.is_negative() {
            watcher.counterexample(&self.interim_answer(answer), text, read);
        }
    }

    /// Passes on an update about a case that is decided without knowledge of the earlier ones.
    pub(crate) fn forward(&self, update: UnitUpdate, watcher: &mut dyn CaseWatcher) {
        match update {
            UnitUpdate::Progress(progress) => {
                watcher
                    .progress(progress.after(self.statistics.states, self.statistics.transitions));
            }
            UnitUpdate::Counterexample(answer, text, read) => {
                if self.refutation.is_none() || !answer.violations.is_empty() {
                    watcher.counterexample(&self.interim_answer(&answer), &text, &read);
                }
            }
            // What holds in one case says nothing about the family.
            UnitUpdate::Interim(_) => {}
        }
    }

    /// Returns the size of all searches so far.
    pub(crate) fn progress(&self) -> SearchProgress {
        SearchProgress::default().after(self.statistics.states, self.statistics.transitions)
    }

    /// Returns what the counterexamples of one case say about the family. No goal holds yet, since
    /// later cases may refute it, and so there are no restrictions either.
    fn interim_answer(&self, case_answer: &ProblemAnswer) -> ProblemAnswer {
        let mut interim = reopen_goals(case_answer.clone(), self.problem.goals.iter());
        interim.restrictions.clear();
        interim.failing_cases.clone_from(&self.failing);
        interim
    }

    /// Adds a case in which all goals hold.
    pub(crate) fn add_verified_case(&mut self, statistics: &SearchStatistics) {
        self.statistics.add(statistics);
    }

    /// Adds the answer for one case.
    pub(crate) fn add_case(&mut self, text: &str, read: ReadResult, answer: ProblemAnswer) {
        let verdict = answer.verdict;
        self.statistics.add(&answer.known.statistics);

        self.update_holding(&answer);
        self.update_failing(&answer, text);
        self.stops_early = self.can_stop_after(&answer);

        let shows_only_lemmas = |best: &ProblemAnswer| {
            best.violations.first().is_some_and(|run| run.property.is_lemma())
        };
        let is_best_refutation = match &self.refutation {
            None => verdict.is_negative(),
            Some((best, _)) if best.verdict == Verdict::Diffluent => verdict == Verdict::Violated,
            Some((best, _)) => {
                shows_only_lemmas(best)
                    && answer.violations.iter().any(|run| !run.property.is_lemma())
            }
        };
        if is_best_refutation {
            self.refutation = Some((answer, RefutingCase { text: text.to_string(), read }));
        }
    }

    /// Keeps only the goals that also hold in a new case, and records the limit that it reached.
    fn update_holding(&mut self, answer: &ProblemAnswer) {
        self.holding.retain(|&goal| matches!(answer.goal_status(goal), GoalStatus::Holds(_)));

        if let Basis::Bound(bound) = answer.basis {
            self.bound.get_or_insert(bound);
            // If the answer is inconclusive although no goal is open, a rule may fail in a run that
            // was not searched.
            let is_open = |goal| answer.goal_status(goal) == GoalStatus::Open;
            if !answer.goals.iter().any(is_open) {
                self.holding.clear();
            }
        }
    }

    fn update_failing(&mut self, answer: &ProblemAnswer, text: &str) {
        for goal in answer.goals.iter() {
            let has_failed_before = self.failing.iter().any(|(failing, _)| *failing == goal);
            if answer.goal_status(goal) == GoalStatus::Fails && !has_failed_before {
                self.failing.push((goal, text.to_string()));
            }
        }
    }

    /// Returns whether the plan needs no further case after the one with this answer.
    fn can_stop_after(&self, answer: &ProblemAnswer) -> bool {
        if self.plan.search.lists_all_models() {
            return false;
        }
        let all_goals_fail = self.failing.len() == answer.goals.count();
        match self.plan.until {
            StopCondition::Refuted | StopCondition::Violated => !self.failing.is_empty(),
            StopCondition::AllDecided | StopCondition::AllContested => all_goals_fail,
        }
    }

    /// Records that no goal is known to hold in some case, because this limit was reached.
    pub(crate) fn leave_open(&mut self, bound: Bound) {
        self.bound.get_or_insert(bound);
        self.holding.clear();
    }

    /// Returns whether no further case is needed.
    pub(crate) fn stops_early(&self) -> bool {
        self.stops_early
    }

    /// Returns the first limit that left a goal open in some case.
    pub(crate) fn bound(&self) -> Option<Bound> {
        self.bound
    }

    /// Returns the answer for the family, and the case whose runs it shows. `enumeration_limit` is
    /// the limit that kept the caller from adding all cases, if any.
    pub(crate) fn finish(
        mut self,
        enumeration_limit: Option<Bound>,
    ) -> (ProblemAnswer, Option<RefutingCase>) {
        let may_lack_cases = enumeration_limit.is_some() || self.stops_early;
        if may_lack_cases {
            self.holding.clear();
        }
        let Some((case_answer, case)) = self.refutation else {
            return (self.unrefuted_answer(enumeration_limit), None);
        };

        // A goal that holds in this case need not hold in the others.
        let unproved = self.problem.goals.iter().filter(|goal| !self.holding.contains(goal));
        let answer = reopen_goals(case_answer, unproved);
        let mut known = answer.known.into_evidence();
        known.statistics = self.statistics;
        (
            ProblemAnswer { known: Knowledge::new(known), failing_cases: self.failing, ..answer },
            Some(case),
        )
    }

    /// Returns the answer for a family in which no case has a counterexample.
    fn unrefuted_answer(&self, enumeration_limit: Option<Bound>) -> ProblemAnswer {
        let mut known = Evidence::open(&self.problem.program);
        known.statistics = self.statistics;
        match self.bound.or(enumeration_limit) {
            Some(bound) => known.record_stop(StopReason::Bound(bound)),
            // Each case has a verdict of its own, for which errors were ruled out.
            None => known.error_free = ErrorFree::NodesAndObservers,
        }

        for &goal in &self.holding {
            match goal {
                Goal::Outcome => known.outcome = KnownStatus::EXPLORED,
                Goal::Property(index) => known.properties[index] = KnownStatus::EXPLORED,
            }
        }
        ProblemAnswer::new(self.problem, known, None, Vec::new(), self.budget)
    }
}

/// Forgets that these goals hold. Those that fail keep their counterexamples.
fn reopen_goals(answer: ProblemAnswer, goals: impl Iterator<Item = Goal>) -> ProblemAnswer {
    let mut known = answer.known.into_evidence();
    for goal in goals {
        match goal {
            Goal::Outcome => reopen_if_holds(&mut known.outcome),
            Goal::Property(index) => reopen_if_holds(&mut known.properties[index]),
        }
    }
    ProblemAnswer { known: Knowledge::new(known), ..answer }
}

fn reopen_if_holds<C>(status: &mut KnownStatus<C>) {
    if status.holds() {
        *status = KnownStatus::Open;
    }
}

/// Returns the program that was read with the generated instance or valuation `text`.
///
/// # Panics
/// Panics if it has errors. That is an internal error.
pub fn expect_program<'a>(read: &'a ReadResult, text: &str) -> &'a (Program, Analysis) {
    let Some(program) = &read.program else {
        let messages = read.diagnostics.iter().map(|diagnostic| &diagnostic.message).join("; ");
        panic!("internal error: a case that cannot be read: {text}: {messages}")
    };
    program
}
