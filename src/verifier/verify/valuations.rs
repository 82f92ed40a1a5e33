//! Decides a problem for all values of its unknown inputs.
//!
//! We search the program for one *valuation* (one choice of values), and
//! [`path_conditions`] tells for which others that search stands. These form a *case*. Then
//! we take a valuation outside all cases so far, until there is none.
//!
//! For example, let node `a` send `bid(?v)` to `b`, which has the rule `high() :- bid(X), X > 10;`.
//! A search with `?v == 1` shows `never high` for the case `?v <= 10`. The next valuation is
//! `?v == 11`, which violates it.
//!
//! | Module | What it does |
//! |---|---|
//! | [`facts`] | Enumerates the choices of the `maybe` facts. |
//! | [`sampler`] | Chooses valuations, and keeps track of what their cases cover. |
//! | [`instance`] | Reads the program for a valuation, and adds the logs. |
//! | [`mod@search`] | Adds one case after another to the answer. |
//! | [`units`] | Searches the program for one valuation, on any thread or machine. |
//! | [`summary`] | Merges and simplifies the conditions for the answer. |

mod facts;
mod instance;
mod sampler;
mod search;
mod summary;
mod units;

use self::search::{CaseSearch, SampleSearcher};
use crate::answer::{ProblemAnswer, RuntimeFailure, Scope, Verdict};
use crate::family::{CaseWatcher, Family};
use crate::parallel::with_queue;
use crate::plan::{JobMethod, Plan, StopCondition, WorkClock};
use crate::problem::{Goals, InputDomain, Problem};
use crate::read::ReadResult;
use crate::read::open::OpenProgram;
use crate::restriction::Restriction;
use crate::scheduler::decide_by_rules;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, Value};
use facts::FactChoices;
pub use instance::Sample;
use instance::{Admission, TracedInstance};
use path_conditions::condition::PathCondition;
use prover::ProofAssumption;
use sampler::Sampler;
use semantics::budget::{Bound, Budget};
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use summary::Summary;
pub use units::CaseUnit;
use units::CaseWork;

/// The maximum number of excluded cases that [`first_allowed`] skips, since it delays the answer of
/// a theorem.
const MAX_SKIPPED: usize = 1 << 10;

/// The time for simplifying conditions after a timeout. It is short because the command line soon
/// gives up waiting for the answer, and printing long conditions takes time too.
const LATE_SUMMARY: Duration = Duration::from_millis(150);

/// The maximum [work](smt) for a query that only simplifies a condition. The verdict is
/// known by then, and should not wait for hard arithmetic.
const SUMMARY_WORK: u32 = 500_000;

/// A case and its result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DecidedCase {
    /// The valuation that was searched. The whole case has its choice of `maybe` facts.
    pub sample: Sample,
    /// The text of this valuation.
    pub valuation: String,
    /// The condition on the unknown constants, in addition to the program's assumptions.
    pub condition: PathCondition,
    /// The result for the case.
    pub verdict: Verdict,
    /// The size of its search.
    pub transitions: usize,
}

/// Cases with the same verdict, as an answer lists them. Groups can overlap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CaseGroup {
    /// The conditions that define the group, in addition to the program's assumptions. Conditions
    /// about which facts are given come first.
    pub conditions: Vec<String>,
    /// The text of the first valuation that was searched.
    pub valuation: String,
    /// The result for all values of the group.
    pub verdict: Verdict,
    /// The number of cases that were merged.
    pub size: usize,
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
    /// The same cases, merged.
    pub groups: Vec<CaseGroup>,
    /// The index of the case whose runs the answer shows. `None` if the answer is about all cases.
    pub answered: Option<usize>,
    /// Conditions that are true of that case's valuation, and under which the goals that it refutes
    /// always fail. They can also fail under others.
    pub cause: Vec<String>,
    /// The limit because of which some cases may be missing.
    pub bound: Option<Bound>,
    /// The number of queries to the solver.
    pub queries: u64,
}

impl SearchedCases {
    /// Creates a result without cases.
    fn new(open: &OpenProgram) -> Self {
        let has_assumptions =
            !open.unknowns.assumptions.is_empty() || !open.program.premises.assumptions.is_empty();
        SearchedCases {
            unknowns: open.distinct.to_string(),
            has_assumptions,
            cases: Vec::new(),
            groups: Vec::new(),
            answered: None,
            cause: Vec::new(),
            bound: None,
            queries: 0,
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
    /// No values satisfy the assumptions.
    Contradictory(Box<Diagnostic>),
    /// Some valuation makes the program invalid, for example because an assumption or the body of a
    /// fact divides by zero.
    Invalid(Box<Diagnostic>),
    /// A rule fails with a runtime error in a reachable step. Contains the program and the
    /// valuation for which it does.
    RuntimeError(Box<RuntimeFailure>, Box<ReadResult>, String),
}

impl ValuationsError {
    fn invalid_for(valuation: &str, error: Diagnostic) -> Self {
        Self::Invalid(Box::new(error.help(format!("this happens for `{valuation}`"))))
    }

    /// `exclusion` says why an assumption about facts excluded a valuation. If there is none, the
    /// comparisons after `assume` are to blame.
    fn without_valuations(open: &OpenProgram, exclusion: Option<Box<Diagnostic>>) -> Self {
        if let Some(error) = exclusion {
            return Self::Contradictory(error);
        }

        let message = "the assumptions contradict each other: no values of the unknown constants \
                       satisfy all of them";
        let mut error = match open.unknowns.assumptions.last() {
            Some(last) => {
                let span = last.left.span.to(last.right.span);
                Diagnostic::at(codes::CONTRADICTORY, span, message, "one of the assumptions")
            }
            None => Diagnostic::new(codes::CONTRADICTORY, message),
        };
        let integers = Vec::from_iter(open.domain.integers().map(|name| format!("?{name}")));
        if !integers.is_empty() {
            error = error.help(format!("only integers count for {}", integers.join(", ")));
        }
        Self::Contradictory(Box::new(error.help("remove or change an `assume` declaration")))
    }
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
    let program = with_typed_stand_ins(open);
    let problem = problem_for_all_values(open, &program, goals);
    if let Some(answer) = decide_without_cases(open, &problem, plan, WorkClock::default(), budget) {
        // Without any valuation, the answer would be vacuous.
        first_allowed(open, |_| true, budget)?;
        return Ok(answer);
    }

    let work = CaseWork { open, admits, problem: &problem, plan };
    let workers = watcher.remote_workers();
    let mut search = CaseSearch::new(work, budget, watcher);
    let large_case = with_queue(&work, budget, &workers, |queue| search.decide_small_cases(queue))?;

    // A search with logs cannot use the prover, so that gets its turn before the large cases do.
    let after_search = WorkClock { work: 0, has_ended: true };
    if large_case.is_some()
        && problem.goals.properties.is_empty()
        && let Some(answer) = decide_without_cases(open, &problem, plan, after_search, budget)
    {
        return Ok(answer);
    }

    if let Some(sample) = large_case {
        with_queue(&work, budget, &workers, |queue| search.decide_remaining_cases(sample, queue))?;
    }
    if search.cases.is_empty() && search.sampler.bound.is_none() {
        return Err(ValuationsError::without_valuations(open, search.first_exclusion));
    }
    Ok(conclude(open, search, &problem, plan, budget))
}

/// `program` is the result of [`with_typed_stand_ins`].
fn problem_for_all_values<'p>(
    open: &'p OpenProgram,
    program: &'p Program,
    goals: Goals,
) -> Problem<'p> {
    Problem { goals, inputs: InputDomain::Unknown, ..Problem::new(program, &open.analysis) }
}

/// Returns the program with a negative number for each unknown integer, and a new symbol for the
/// other unknowns. These are the worst cases for [`classifier::faultless`], which only
/// distinguishes natural numbers, integers and anything else.
fn with_typed_stand_ins(open: &OpenProgram) -> Program {
    let mut program = open.program.clone();
    let stand_in = |name| open.program.value(&open.stand_ins.constants[name]);
    let integers: Vec<Value> = open.domain.integers().filter_map(stand_in).collect();
    for value in program.facts.iter_mut().flat_map(|given| &mut given.fact.values) {
        if let Some(number) = integers.iter().position(|stand_in| stand_in == value) {
            *value = Value::Int(-1 - number as i64);
        }
    }
    program.facts.sort_unstable();
    program
}

/// Returns the answer of a theorem or a proof that is due at `clock`, and needs no assumptions.
fn decide_without_cases(
    open: &OpenProgram,
    problem: &Problem<'_>,
    mut plan: Plan,
    clock: WorkClock,
    budget: &Budget,
) -> Option<ValuationsAnswer> {
    // Runtime errors cannot be ruled out while some facts are missing.
    if open.has_deferred_facts() {
        return None;
    }
    // The prover varies only the inputs, so it would take other stand-ins at face value.
    if open.derived_relation_with_unknowns().is_some() {
        plan.max_method = plan.max_method.min(JobMethod::Theorem);
    }

    let mut answer = decide_by_rules(problem, plan, clock, budget)?;
    if answer.scope != Scope::AllInstances {
        return None;
    }
    if answer.restrictions.contains(&Restriction::NoRuntimeError) {
        answer.restrictions.extend(integer_restriction(open));
    }
    Some(ValuationsAnswer { answer, refuting: None, searched: SearchedCases::new(open) })
}

fn conclude<'s>(
    open: &'s OpenProgram,
    search: CaseSearch<'s>,
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
) -> ValuationsAnswer {
    let CaseSearch { family, mut sampler, cases, excluded, .. } = search;
    let mut searched = SearchedCases::new(open);
    searched.bound = family.bound().or(sampler.bound);
    let (mut answer, refuting) = family.finish(sampler.bound);
    cover_all_values(&mut answer, open);
    if let Some(refuting) = &refuting {
        searched.answered = cases.iter().position(|case| case.valuation == refuting.text);
    }

    // After a timeout, it is worth another moment to say what was covered.
    if budget.check().is_err() {
        let deadline = Some(Instant::now() + LATE_SUMMARY);
        sampler.solver.budget = Budget { deadline, ..budget.with_grace_period() };
    }
    sampler.solver.work_limit = SUMMARY_WORK;
    let mut summary =
        Summary { open, cases: &cases, excluded: BTreeMap::new(), sampler: &mut sampler };
    for (is_present, condition) in excluded {
        summary.excluded.entry(is_present).or_default().push(condition);
    }
    // `prove`, whose plan stops earliest, only wants values.
    if plan.until > StopCondition::Refuted {
        if let Some(index) = searched.answered {
            let family = Family::new(problem, plan.searches_only(), budget);
            let searcher = SampleSearcher { open, family: &family, admits: |_| true };
            searched.cause = summary.cause(&cases[index], &answer, &searcher);
        }
        searched.groups = summary.groups();
    }

    searched.cases = cases;
    searched.queries = sampler.solver.queries;
    answer.known.count_solver_calls(searched.queries);
    ValuationsAnswer { answer, refuting: refuting.map(|case| case.read), searched }
}

/// Returns the text of some valuation that the assumptions allow and that `admits` accepts, without
/// searching any runs. Returns `None` if a limit comes first.
///
/// # Errors
/// Returns an error if there is no such valuation, or if an assumption fails.
pub fn first_allowed(
    open: &OpenProgram,
    admits: fn(&Program) -> bool,
    budget: &Budget,
) -> Result<Option<String>, ValuationsError> {
    let mut sampler = Sampler::new(open, FactChoices::for_assumptions(open), budget);
    let mut first_exclusion = None;
    let mut skipped = 0;
    while skipped < MAX_SKIPPED {
        let batch = sampler.next_batch();
        match (batch.is_empty(), sampler.bound) {
            (true, None) => return Err(ValuationsError::without_valuations(open, first_exclusion)),
            (true, Some(_)) => break,
            (false, _) => skipped += batch.len(),
        }

        for sample in batch {
            let instance = TracedInstance::new(open, sample)?;
            sampler.close(&instance, instance.condition(budget));
            match instance.admission {
                Admission::Allowed if admits(&instance.program) => return Ok(Some(instance.text)),
                Admission::Allowed => {}
                Admission::Excluded(reason) => first_exclusion = first_exclusion.or(Some(reason)),
                Admission::Undecided(limit) => sampler.bound = Some(limit),
            }
        }
    }
    Ok(None)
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
    let declared = (0..open.program.premises.assumptions.len()).map(ProofAssumption::Declared);
    let mut restrictions: BTreeSet<Restriction> = declared.map(Restriction::Assumed).collect();
    for comparison in &open.unknowns.assumptions {
        restrictions.insert(Restriction::Comparison(comparison.to_string()));
    }
    restrictions.extend(integer_restriction(open));
    restrictions
}

fn integer_restriction(open: &OpenProgram) -> Option<Restriction> {
    let names: Vec<String> = open.domain.integers().cloned().collect();
    if names.is_empty() { None } else { Some(Restriction::IntegerUnknowns(names)) }
}
