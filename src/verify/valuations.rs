//! Decides a problem for all values of its unknown inputs.
//!
//! As in symbolic execution, [`prover::path_conditions`] divides the values into *cases*, such that
//! runs cannot distinguish the values of one case. It is then enough to search one *valuation* (one
//! choice of values) for each case.
//!
//! For example, let node `a` send `bid(?v)` to `b`, which has the rule `high() :- bid(X), X > 10;`.
//! There are two cases, `?v > 10` and `?v <= 10`, and a search with `?v == 11` shows that the first
//! one violates `never high`.

mod cases;

use crate::answer::{ProblemAnswer, RuntimeFailure, Verdict};
use crate::family::{CaseWatcher, Family};
use crate::plan::{Plan, StopCondition, WorkClock};
use crate::problem::{Goals, InputDomain, Problem};
use crate::read::ReadResult;
use crate::read::open::OpenProgram;
use crate::restriction::Restriction;
use crate::scheduler::decide_by_rules;
use cases::{Case, Cases, ValuationStatus};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use prover::ProofAssumption;
use prover::path_conditions::condition::ValueEncoding;
use prover::path_conditions::oracle::OracleStatistics;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use std::ops::ControlFlow::{Break, Continue};
use tracing::info;

/// A case that needs more transitions than this is postponed until the others are decided, because
/// one of them may have a counterexample that is found at once.
const FIRST_PASS_TRANSITIONS: usize = 1 << 16;

/// A case and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecidedCase {
    /// The conditions that define the case, in addition to the program's assumptions. Conditions
    /// about which facts are given come first.
    pub conditions: Vec<String>,
    /// The text of the valuation that was searched.
    pub valuation: String,
    /// The result for the case.
    pub verdict: Verdict,
}

/// The cases that were searched.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SearchedCases {
    /// The text of the unknown inputs.
    pub unknowns: String,
    /// Whether the program has assumptions, so that the cases need not cover all values.
    pub has_assumptions: bool,
    /// The decided cases, in the order of the search.
    pub cases: Vec<DecidedCase>,
    /// The index of the case whose runs the answer shows. `None` if the answer is about all cases.
    pub answered: Option<usize>,
    /// The limit because of which some cases may be missing.
    pub bound: Option<Bound>,
    /// Statistics about the questions that the search asked about unknown values.
    pub counts: OracleStatistics,
}

impl SearchedCases {
    /// Creates a result without cases.
    fn new(open: &OpenProgram) -> Self {
        let has_assumptions =
            !open.unknowns.assumptions.is_empty() || !open.program.premises.assumptions.is_empty();
        SearchedCases {
            unknowns: open.unknowns.distinct().to_string(),
            has_assumptions,
            cases: Vec::new(),
            answered: None,
            bound: None,
            counts: OracleStatistics::default(),
        }
    }

    /// Returns the case whose runs the answer shows, or `None` if the answer is about all cases.
    pub fn answered(&self) -> Option<&DecidedCase> {
        self.cases.get(self.answered?)
    }

    /// Returns the valuation of the case whose runs the answer shows.
    pub fn valuation(&self) -> Option<&str> {
        self.answered().map(|case| case.valuation.as_str())
    }
}

/// The result of deciding a problem for all values of its unknown inputs.
#[derive(Debug)]
pub struct ValuationsAnswer {
    /// The answer for the case that refutes a goal, or for all cases if there is none.
    pub answer: ProblemAnswer,
    /// The program with the values of this case. `None` if the answer is about all cases.
    pub refuting: Option<ReadResult>,
    /// The cases that were searched.
    pub searched: SearchedCases,
}

/// Why there is no answer.
#[derive(Debug)]
pub enum ValuationsError {
    /// No values satisfy the comparisons after `assume`.
    Contradictory,
    /// The assumptions about facts allow no valuation, or one of them fails with a runtime error.
    Assumption(Box<Diagnostic>),
    /// A rule fails with a runtime error in a reachable step. Contains the program and the
    /// valuation for which it does.
    RuntimeError(Box<RuntimeFailure>, Box<ReadResult>, String),
}

/// Decides `goals` in the cases of `open` that its assumptions allow, until the plan needs no other
/// case.
///
/// A case is also skipped unless `admits` accepts the program with its sample values, and then a
/// positive answer says nothing about that case.
///
/// # Errors
/// Returns an error if no values satisfy the assumptions, or if a rule fails.
///
/// # Panics
/// Panics if the reference evaluator cannot replay a run of the answer. That is an internal error,
/// and better than a wrong verdict.
pub fn search(
    open: &OpenProgram,
    admits: fn(&Program) -> bool,
    goals: Goals,
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn CaseWatcher,
) -> Result<ValuationsAnswer, ValuationsError> {
    let problem = Problem {
        goals,
        inputs: InputDomain::Unknown,
        ..Problem::new(&open.program, &open.analysis)
    };
    let mut cases = Cases::new(open, budget);
    let has_no_valuation = cases.probe_for_contradiction();
    if has_no_valuation || cases.assumption_error.is_some() {
        return Err(explain_missing_cases(cases));
    }

    let searched = SearchedCases::new(open);
    if let Some(answer) = decide_by_rules(&problem, plan, WorkClock::default(), budget) {
        return Ok(ValuationsAnswer { answer, refuting: None, searched });
    }

    let mut search = CaseSearch {
        family: Family::new(&problem, plan, budget),
        searched,
        postponed: Vec::new(),
        admits,
        until: plan.until,
        budget,
        watcher,
    };
    search.run_first_pass(&mut cases)?;
    let are_all_excluded = !cases.has_allowed_valuation && cases.bound.is_none();
    if are_all_excluded || cases.assumption_error.is_some() {
        return Err(explain_missing_cases(cases));
    }
    search.run_second_pass(&cases)?;
    Ok(search.finish(&cases, open))
}

/// The result of searching the valuation of a case.
enum CaseAttempt {
    Answered(Box<ProblemAnswer>),
    /// The first pass has run out of transitions without finding a violation.
    NeedsFullBudget,
}

/// Decides one case after another.
struct CaseSearch<'s> {
    family: Family<'s>,
    searched: SearchedCases,
    /// The cases that were too large for the first pass.
    postponed: Vec<Case>,
    admits: fn(&Program) -> bool,
    until: StopCondition,
    /// The user's limits, which apply to each case.
    budget: &'s Budget,
    watcher: &'s mut dyn CaseWatcher,
}

impl CaseSearch<'_> {
    /// Gives each case a short search, until no further case is needed.
    fn run_first_pass(&mut self, cases: &mut Cases<'_>) -> Result<(), ValuationsError> {
        let max_transitions = FIRST_PASS_TRANSITIONS.min(self.budget.max_transitions);
        let pass_budget = Budget { max_transitions, ..self.budget.clone() };

        let early_end = cases.visit_all(&mut |cases, case| {
            let result = self.add_or_postpone(cases, case, &pass_budget);
            if result.is_err() || self.family.stops_early() { Break(result) } else { Continue(()) }
        });
        early_end.unwrap_or(Ok(()))
    }

    /// Searches the postponed cases with the full budget.
    fn run_second_pass(&mut self, cases: &Cases<'_>) -> Result<(), ValuationsError> {
        for case in std::mem::take(&mut self.postponed) {
            if self.family.stops_early() {
                break;
            }
            // With the full budget, no case is postponed again.
            self.add_or_postpone(cases, &case, self.budget)?;
        }
        Ok(())
    }

    /// Decides a case and records its verdict, or postpones it if `pass_budget` is not enough.
    fn add_or_postpone(
        &mut self,
        cases: &Cases<'_>,
        case: &Case,
        pass_budget: &Budget,
    ) -> Result<(), ValuationsError> {
        let valuation = cases.unknowns.show(&case.valuation);
        let read = cases.instantiate(&case.valuation);
        if let Some((program, _)) = &read.program
            && !(self.admits)(program)
        {
            return Ok(());
        }

        let result = match self.decide(case, &valuation, &read, pass_budget) {
            Ok(CaseAttempt::Answered(answer)) => Ok(*answer),
            Err(failure) => Err(failure),
            Ok(CaseAttempt::NeedsFullBudget) => {
                info!(%valuation, "postponing a large case, whose search will start over");
                self.postponed.push(case.clone());
                return Ok(());
            }
        };

        let verdict = match (result, case.status) {
            (Ok(answer), ValuationStatus::Allowed) => {
                self.family.add_case(&valuation, read, answer, case.unsettled)
            }
            (Err(failure), ValuationStatus::Allowed) => {
                return Err(ValuationsError::RuntimeError(failure, Box::new(read), valuation));
            }
            // The assumptions do not allow this valuation, but may allow others of its case. A
            // positive answer can speak for those too, whereas a counterexample needs allowed
            // values.
            (Ok(answer), ValuationStatus::Excluded { .. }) if answer.verdict.is_positive() => {
                self.family.add_case(&valuation, read, answer, case.unsettled)
            }
            (_, ValuationStatus::Excluded { limit }) => {
                info!(%valuation, %limit, "leaving a case open, for lack of an allowed valuation");
                self.family.leave_open(limit);
                Verdict::Inconclusive
            }
        };

        let conditions = case.conditions.clone();
        self.searched.cases.push(DecidedCase { conditions, valuation, verdict });
        Ok(())
    }

    /// Searches the valuation of a case.
    fn decide(
        &mut self,
        case: &Case,
        valuation: &str,
        read: &ReadResult,
        pass_budget: &Budget,
    ) -> Result<CaseAttempt, Box<RuntimeFailure>> {
        // The user must not be shown a counterexample that the assumptions exclude.
        let watcher: &mut dyn CaseWatcher = match case.status {
            ValuationStatus::Allowed => self.watcher,
            ValuationStatus::Excluded { .. } => &mut |_| (),
        };
        let mut decide_within = |budget| {
            self.family.decide_case(valuation, read, budget, watcher).map_err(|case| case.failure)
        };

        let answer = decide_within(pass_budget)?;
        let full_budget_may_help = answer.known.bound() == Some(Bound::Transitions)
            && pass_budget.max_transitions < self.budget.max_transitions;
        if !full_budget_may_help {
            return Ok(CaseAttempt::Answered(Box::new(answer)));
        }
        if !answer.known.has_violation() {
            return Ok(CaseAttempt::NeedsFullBudget);
        }
        // These plans stop at the first violation, so the goals that are still open do not matter.
        if self.until <= StopCondition::Violated {
            return Ok(CaseAttempt::Answered(Box::new(answer)));
        }

        // The second search may run out of time before it finds all violations of the first.
        info!(valuation, "restarting a violated case with the full budget, for its other goals");
        let second_answer = decide_within(self.budget)?;
        let has_lost_violations = second_answer.violations.len() < answer.violations.len();
        let better = if has_lost_violations { answer } else { second_answer };
        Ok(CaseAttempt::Answered(Box::new(better)))
    }

    fn finish(self, cases: &Cases<'_>, open: &OpenProgram) -> ValuationsAnswer {
        let CaseSearch { family, mut searched, .. } = self;
        searched.counts = cases.counts;
        searched.bound = family.bound().or(cases.bound);

        let (mut answer, refuting) = family.finish(cases.bound);
        answer.known.count_solver_calls(searched.counts.solved);
        cover_all_values(&mut answer, open);
        if let Some(refuting) = &refuting {
            searched.answered =
                searched.cases.iter().position(|case| case.valuation == refuting.text);
        }
        ValuationsAnswer { answer, refuting: refuting.map(|case| case.read), searched }
    }
}

/// Returns the text of some valuation that the assumptions allow and that `admits` accepts, without
/// searching any runs.
pub fn sample(open: &OpenProgram, admits: fn(&Program) -> bool, budget: &Budget) -> Option<String> {
    let mut cases = Cases::for_sampling(open, budget);
    cases.visit_all(&mut |cases, case| {
        let read = cases.instantiate(&case.valuation);
        let is_admitted = read.program.is_some_and(|(program, _)| admits(&program));
        if case.status == ValuationStatus::Allowed && is_admitted {
            Break(cases.unknowns.show(&case.valuation))
        } else {
            Continue(())
        }
    })
}

/// Explains why the assumptions leave no cases to answer for.
fn explain_missing_cases(cases: Cases<'_>) -> ValuationsError {
    match cases.assumption_error.or(cases.contradiction_error) {
        Some(error) => ValuationsError::Assumption(Box::new(error)),
        None => ValuationsError::Contradictory,
    }
}

/// Restates the restrictions of an answer for one valuation as those of an answer for all values.
/// The goals that hold in `answer` must hold in all cases, even if it shows the runs of one.
pub fn cover_all_values(answer: &mut ProblemAnswer, open: &OpenProgram) {
    answer.restrictions.retain(|restriction| !matches!(restriction, Restriction::Valuation(_)));
    if answer.goals.iter().any(|goal| answer.known.status(goal).holds()) {
        answer.restrictions.extend(restrictions_on_values(open));
    }
}

/// Returns what limits the values of the unknown inputs.
fn restrictions_on_values(open: &OpenProgram) -> BTreeSet<Restriction> {
    let OpenProgram { program, unknowns, stand_ins, .. } = open;
    let declared = (0..program.premises.assumptions.len()).map(ProofAssumption::Declared);
    let mut restrictions: BTreeSet<Restriction> = declared.map(Restriction::Assumed).collect();
    for comparison in &unknowns.assumptions {
        restrictions.insert(Restriction::Comparison(comparison.to_string()));
    }

    let are_integers = ValueEncoding::new(program, unknowns, stand_ins).must_be_integers(program);
    for ((name, _), is_integer) in unknowns.constants.iter().zip(are_integers) {
        if is_integer {
            restrictions.insert(Restriction::IntegerUnknown(name.clone()));
        }
    }
    restrictions
}
