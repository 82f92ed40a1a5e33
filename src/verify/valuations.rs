//! Answers for all values of unknown inputs. [`prover::path_conditions`] divides the values into
//! cases, so that runs cannot distinguish the values of a case. Each case is decided with one
//! valuation.

mod cases;

use crate::answer::{Answer, RuntimeFailure, Verdict};
use crate::family::{Family, Watcher};
use crate::plan::{Clock, Plan, Until};
use crate::problem::{Goals, Inputs, Problem};
use crate::read::Read;
use crate::read::open::Open;
use crate::restriction::Restriction;
use crate::scheduler::decide_by_rules;
use cases::{Case, Cases, Next};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use prover::Assumption;
use prover::path_conditions::condition::Line;
use prover::path_conditions::oracle::Counts;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;

/// A case that needs more transitions waits until the others are decided, because one of them may
/// fail at once.
const BRIEF: usize = 1 << 16;

/// A case and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Decided {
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
pub struct Searched {
    /// The text of the unknown inputs.
    pub unknowns: String,
    /// Whether the program has assumptions, so that the cases need not cover all values.
    pub has_assumptions: bool,
    /// The decided cases, in the order of the search.
    pub cases: Vec<Decided>,
    /// The index of the case to which the answer belongs. `None` if the answer is about all cases.
    pub answered: Option<usize>,
    /// The limit because of which some cases may be missing.
    pub bound: Option<Bound>,
    /// Statistics about the questions that the search asked about unknown values.
    pub counts: Counts,
}

impl Searched {
    /// Creates a result without cases.
    fn new(open: &Open) -> Self {
        let has_assumptions =
            !open.unknowns.assumptions.is_empty() || !open.program.premises.assumptions.is_empty();
        Searched {
            unknowns: open.unknowns.distinct().to_string(),
            has_assumptions,
            cases: Vec::new(),
            answered: None,
            bound: None,
            counts: Counts::default(),
        }
    }

    /// The case to which the answer belongs. `None` if the answer is about all cases.
    pub fn answered(&self) -> Option<&Decided> {
        self.cases.get(self.answered?)
    }

    /// The valuation of the case to which the answer belongs.
    pub fn valuation(&self) -> Option<&str> {
        self.answered().map(|case| case.valuation.as_str())
    }
}

/// The result of the search.
#[derive(Debug)]
pub struct FamilyAnswer {
    /// The answer for the case that was found, or for all cases if there is none.
    pub answer: Answer,
    /// The program with the values of this case. `None` if the answer is about all cases.
    pub found: Option<Read>,
    /// The cases that were searched.
    pub searched: Searched,
}

/// Why there is no answer.
#[derive(Debug)]
pub enum NoAnswer {
    /// No values satisfy the comparisons after `assume`.
    Contradictory,
    /// The assumptions about facts allow no valuation, or one of them fails with a runtime error.
    Assumption(Box<Diagnostic>),
    /// A rule fails with a runtime error in a reachable step. Contains the program and the
    /// valuation for which it does.
    RuntimeError(Box<RuntimeFailure>, Box<Read>, String),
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
    open: &Open,
    admits: fn(&Program) -> bool,
    goals: Goals,
    plan: Plan,
    budget: &Budget,
    watcher: &mut dyn Watcher,
) -> Result<FamilyAnswer, NoAnswer> {
    let problem =
        Problem { goals, inputs: Inputs::Unknown, ..Problem::new(&open.program, &open.analysis) };
    let mut cases = Cases::of(open, budget);
    let mut searched = Searched::new(open);
    if cases.are_none() || cases.failure.is_some() {
        return Err(without_cases(cases));
    }
    if let Some(answer) = decide_by_rules(&problem, plan, Clock::default(), budget) {
        return Ok(FamilyAnswer { answer, found: None, searched });
    }
    let mut family = Family::new(&problem, plan, budget);
    let brief = Budget { max_transitions: BRIEF.min(budget.max_transitions), ..budget.clone() };
    let mut large: Vec<Case> = Vec::new();
    // Returns whether the case is decided.
    let mut decide = |family: &mut Family<'_>, cases: &Cases<'_>, case: &Case, within: &Budget| {
        let valuation = cases.unknowns.show(&case.valuation);
        let read = cases.with(&case.valuation);
        if read.program.as_ref().is_some_and(|(program, _)| !admits(program)) {
            return Ok(true);
        }
        let watcher: &mut dyn Watcher = if case.excluded.is_some() { &mut |_| () } else { watcher };
        let decided = decide_case(family, &valuation, &read, [within, budget], plan.until, watcher);
        let is_positive =
            |answer: &Answer| matches!(answer.verdict, Verdict::Holds | Verdict::Confluent);
        let verdict = match (decided, case.excluded) {
            (Ok(None), _) => return Ok(false),
            (Ok(Some(answer)), None) => family.add(&valuation, read, answer, case.unsettled),
            (Ok(Some(answer)), Some(_)) if is_positive(&answer) => {
                family.add(&valuation, read, answer, case.unsettled)
            }
            (_, Some(bound)) => {
                family.leave_open(bound);
                Verdict::Inconclusive
            }
            (Err(error), None) => {
                return Err(NoAnswer::RuntimeError(error, Box::new(read), valuation));
            }
        };
        searched.cases.push(Decided { conditions: case.conditions.clone(), valuation, verdict });
        Ok(true)
    };
    let any = cases.each(&mut |cases, case| {
        if !decide(&mut family, cases, case, &brief)? {
            large.push(case.clone());
        }
        Ok(if family.is_over() { Next::Stop } else { Next::Go })
    })?;
    if cases.failure.is_some() || !any && cases.bound.is_none() {
        return Err(without_cases(cases));
    }
    for case in &large {
        if !family.is_over() {
            decide(&mut family, &cases, case, budget)?;
        }
    }
    searched.counts = cases.counts;
    searched.bound = family.bound().or(cases.bound);
    let (mut answer, found) = family.finish(cases.bound);
    answer.known.count_solver_calls(searched.counts.solved);
    cover_all_values(&mut answer, open);
    searched.answered = found
        .as_ref()
        .and_then(|found| searched.cases.iter().position(|case| case.valuation == found.text));
    Ok(FamilyAnswer { answer, found: found.map(|found| found.read), searched })
}

/// Returns the text of some valuation that the assumptions allow and that `admits` accepts, without
/// searching any runs.
pub fn sample(open: &Open, admits: fn(&Program) -> bool, budget: &Budget) -> Option<String> {
    let mut cases = Cases::of(open, budget);
    cases.follows_runs = false;

    // The first such valuation ends the enumeration, as an error would.
    let found = cases.each(&mut |cases, case| {
        let is_admitted =
            cases.with(&case.valuation).program.is_some_and(|(program, _)| admits(&program));
        if case.excluded.is_none() && is_admitted {
            Err(cases.unknowns.show(&case.valuation))
        } else {
            Ok(Next::Go)
        }
    });
    found.err()
}

/// Explains why the assumptions leave no cases to answer for.
fn without_cases(cases: Cases<'_>) -> NoAnswer {
    match cases.failure.or(cases.contradiction) {
        Some(finding) => NoAnswer::Assumption(Box::new(finding)),
        None => NoAnswer::Contradictory,
    }
}

/// Replaces the valuation among the restrictions of an answer by what limits all values. A goal
/// holds only if it does in all cases, even if the answer shows the runs of one.
pub fn cover_all_values(answer: &mut Answer, open: &Open) {
    answer.restrictions.retain(|restriction| !matches!(restriction, Restriction::Valuation(_)));
    if answer.goals.iter().any(|goal| answer.known.status(goal).holds()) {
        answer.restrictions.extend(restrictions(open));
    }
}

/// Returns what limits the values of the unknown inputs.
fn restrictions(open: &Open) -> BTreeSet<Restriction> {
    let Open { program, unknowns, stand_ins, .. } = open;
    let declared = (0..program.premises.assumptions.len()).map(Assumption::Declared);
    let mut restrictions: BTreeSet<Restriction> = declared.map(Restriction::Assumed).collect();
    restrictions.extend(
        unknowns
            .assumptions
            .iter()
            .map(|comparison| Restriction::Comparison(comparison.to_string())),
    );

    let are_integers = Line::new(program, unknowns, stand_ins).integers(program);
    for ((name, _), is_integer) in unknowns.constants.iter().zip(are_integers) {
        if is_integer {
            restrictions.insert(Restriction::IntegerUnknown(name.clone()));
        }
    }
    restrictions
}

/// Decides one case within the first budget. Returns `None` if it has to wait, because only the
/// second one may be enough.
fn decide_case(
    family: &Family<'_>,
    valuation: &str,
    read: &Read,
    [within, budget]: [&Budget; 2],
    until: Until,
    watcher: &mut dyn Watcher,
) -> Result<Option<Answer>, Box<RuntimeFailure>> {
    let mut decide =
        |budget| family.decide(valuation, read, budget, watcher).map_err(|(error, _)| error);
    let answer = decide(within)?;
    let is_cut = answer.known.bound() == Some(Bound::Transitions)
        && within.max_transitions < budget.max_transitions;
    if is_cut && !answer.known.has_violation() {
        return Ok(None);
    }
    let again = (is_cut && until > Until::Violated).then(|| decide(budget)).transpose()?;
    Ok(again.filter(|again| again.violations.len() >= answer.violations.len()).or(Some(answer)))
}
