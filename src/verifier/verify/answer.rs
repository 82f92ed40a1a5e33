//! The answer that follows from what is known: the verdict, its scope and its basis, and the
//! replayed runs.
//!
//! [`verdict`] judges the knowledge, and [`replay`] confirms every run that an answer shows.

mod coverage;
mod replay;
mod verdict;

use crate::knowledge::{Evidence, HoldsBy, Knowledge, KnownStatus};
use crate::problem::{Goal, Goals, InputDomain, Problem};
use crate::restriction::{self, Restriction};
pub use coverage::{GoalCoverage, UntestedGoal};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::schedule::Schedule;
pub use replay::{ReplayedDivergence, ReplayedViolation, settle_history};
pub(crate) use replay::{replay_divergence, replay_violation};
use search::system::TransitionError;
use semantics::budget::Budget;
use std::collections::BTreeSet;
pub use verdict::{Basis, Scope, Verdict};
use verdict::{Judgment, judge};

/// A runtime error: a rule fails in a reachable step. The program is wrong (exit code 2).
#[derive(Debug, Clone)]
pub struct RuntimeFailure {
    /// The rule and the error.
    pub error: TransitionError,
    /// A shortest run to the error that the search found. Its last step is the one that fails.
    pub schedule: Schedule,
}

/// A verdict with everything that supports it.
#[derive(Debug, Clone)]
pub struct ProblemAnswer {
    /// The verdict on all goals together.
    pub verdict: Verdict,
    /// The instances to which the verdict applies.
    pub scope: Scope,
    /// The reason for the verdict.
    pub basis: Basis,
    /// What the goals that hold take for granted.
    pub restrictions: BTreeSet<Restriction>,
    /// The questions that were asked.
    pub goals: Goals,
    /// What is known. If a theorem answered, this contains the single ultimate model, if it could
    /// be computed.
    pub known: Knowledge,
    /// Two runs with different outcomes.
    pub witness: Option<ReplayedDivergence>,
    /// The violations found, in the order in which the properties are declared.
    pub violations: Vec<ReplayedViolation>,
    /// A run for each `reachable` property that holds, in the same order. It ends with a fact of
    /// the relation. A `reachable` property that does not hold has no run, neither here nor in
    /// `violations`.
    pub examples: Vec<ReplayedViolation>,
    /// For an answer about [many cases](crate::family): the goals that fail in any of them, each
    /// with the text of the first such case. It need not be the case whose runs this answer shows.
    pub failing_cases: Vec<(Goal, String)>,
    /// What each job did, in the order in which they began. It is empty for an answer that sums up
    /// many instances.
    pub jobs: Vec<JobSummary>,
    /// How far the goals were put to the test. It is empty until [`Self::set_coverage`].
    pub coverage: GoalCoverage,
}

/// What one job has contributed to an answer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JobSummary {
    /// The name of the job.
    pub name: &'static str,
    /// Its counted work, in transitions or their equivalent. It is 0 for theorems and proofs.
    pub work: usize,
    /// The simplifications and algorithms that it went through.
    pub stages: Vec<&'static str>,
    /// The goals that it decided, or proved for all instances.
    pub decided: Vec<Goal>,
}

/// The answer to one question.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GoalStatus<'a> {
    /// The question was not asked.
    NotAsked,
    /// The question was not decided.
    Open,
    /// The goal holds.
    Holds(HoldsBy),
    /// The runs of the answer refute the goal.
    Fails,
    /// The goal fails for this other instance or valuation.
    FailsFor(&'a str),
}

impl GoalStatus<'_> {
    /// Returns whether the goal holds, or `None` if that is not known.
    pub fn holds(self) -> Option<bool> {
        match self {
            GoalStatus::NotAsked | GoalStatus::Open => None,
            GoalStatus::Holds(_) => Some(true),
            GoalStatus::Fails | GoalStatus::FailsFor(_) => Some(false),
        }
    }
}

impl ProblemAnswer {
    /// Derives the verdict from `known`, given the replays of its divergence and its violations.
    pub(crate) fn new(
        problem: &Problem<'_>,
        mut known: Evidence,
        mut witness: Option<ReplayedDivergence>,
        mut violations: Vec<ReplayedViolation>,
        budget: &Budget,
    ) -> ProblemAnswer {
        let program = &*problem.program;
        if known.discard_if_law_is_broken(program) {
            witness = None;
            violations = Vec::new();
        }

        violations.sort_by_key(|violation| {
            let position =
                program.properties.iter().position(|property| *property == violation.property);
            (violation.property.is_lemma(), position)
        });
        let Judgment { verdict, scope, basis } = judge(problem, &known, budget);
        ProblemAnswer {
            verdict,
            scope,
            basis,
            restrictions: restrictions_of(problem, &known, scope),
            goals: problem.goals.clone(),
            known: Knowledge::new(known),
            witness,
            violations,
            examples: Vec::new(),
            failing_cases: Vec::new(),
            jobs: Vec::new(),
            coverage: GoalCoverage::default(),
        }
    }

    /// Records how far the goals were put to the test, which can turn a yes into `vacuous`.
    pub fn set_coverage(&mut self, coverage: GoalCoverage) {
        self.verdict = self.verdict.given(&coverage);
        self.coverage = coverage;
    }

    /// Returns the answer to one question.
    pub fn goal_status(&self, goal: Goal) -> GoalStatus<'_> {
        if !self.goals.iter().any(|asked| asked == goal) {
            return GoalStatus::NotAsked;
        }

        let failure_elsewhere = self.failing_cases.iter().find(|(failing, _)| *failing == goal);
        match (self.known.status(goal), failure_elsewhere) {
            (KnownStatus::Fails(()), _) => GoalStatus::Fails,
            (_, Some((_, case))) => GoalStatus::FailsFor(case),
            (KnownStatus::Holds(reason), None) => GoalStatus::Holds(reason),
            (KnownStatus::Open, None) => GoalStatus::Open,
        }
    }

    /// Returns the runs about properties that the answer shows: the violations if a goal is
    /// refuted, and otherwise the runs for `reachable` properties.
    pub fn property_runs(&self) -> &[ReplayedViolation] {
        if self.verdict.is_negative() { &self.violations } else { &self.examples }
    }

    /// Returns the report of an internal error if a proof was withdrawn, because a test against the
    /// reference evaluator contradicted it. The answer does not rest on that proof.
    pub fn withdrawal(&self) -> Option<Diagnostic> {
        let reason = self.known.withdrawn.as_ref()?;
        let message = format!("internal error: a proof was withdrawn, because {reason}");
        let help = "this is a bug in watershed, not in your program; \
                    please report it with the input files";
        Some(Diagnostic::new(codes::PROOF_WITHDRAWN, message).help(help))
    }

    /// Returns whether a search ended at a limit that the user can raise, or at an interrupt, and
    /// no theorem made up for it.
    pub fn needs_greater_limits(&self) -> bool {
        if matches!(self.basis, Basis::Theorem(_)) {
            return false;
        }
        self.known.is_too_large()
    }
}

/// Returns what the goals that hold take for granted, in an answer with this scope.
fn restrictions_of(problem: &Problem<'_>, known: &Evidence, scope: Scope) -> BTreeSet<Restriction> {
    if scope == Scope::AllInstances || problem.inputs == InputDomain::Any {
        restriction::of_proved_goals(&problem.program, &problem.goals, known)
    } else {
        restriction::of_searched_goals(&problem.program, &problem.goals, known)
    }
}
