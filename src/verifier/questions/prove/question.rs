//! Decides the goals of a program for all instances.
//!
//! Cheap things come first: theorems, the program's own instance, tiny instances and short proofs.
//! Then lemmas are guessed, and further instances are searched.

use dedalus::diagnostic::{Diagnostic, codes};
use itertools::Itertools as _;
use prover::{CandidateCounterexample, HintStatus};
use search::explore::SearchProgress;
use semantics::assumptions::is_excluded;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeMap;
use verify::jobs::refute_on_instance;
use verify::knowledge::{HoldsBy, KnownStatus};
use verify::other_instances::{OtherInstances, RandomCounterexample};
use verify::problem::Goals;
use verify::read::ReadResult;
use verify::read::open::OpenProgram;
use verify::scheduler::{SUDDEN_LIMITS, SchedulerContext, decide_in};
use verify::unprovable::unprovable_goals;
use verify::valuations::{self, ValuationsAnswer, ValuationsError};
use verify::{Goal, GoalStatus, Plan, Problem, ProblemAnswer, RuntimeFailure, Verdict, family};

/// The maximum number of transitions for each case of unknown inputs.
const MAX_TRANSITIONS_PER_CASE: usize = 1 << 17;

/// The maximum number of cases of unknown constants in which a counterexample is sought.
const MAX_CASES: usize = 200;

/// The maximum number of instances that violate lemmas and are tried against the goals.
const MAX_INSTANCES_OF_LEMMAS: usize = 2;

/// The result of `prove`.
#[derive(Debug)]
pub struct ProveResult {
    /// The answer from theorems, proofs and the program's own instance.
    pub own_answer: ProblemAnswer,
    /// For a refuted goal: a state and some updates that do not commute, if a run reaches them.
    pub cause: Option<CandidateCounterexample>,
    /// What was found in other instances.
    pub other_instances: OtherInstances,
    /// The lemmas that only proofs read and that a run violates, by their indices, each with the
    /// status [`HintStatus::False`]. It is empty if a goal is refuted.
    pub false_lemmas: BTreeMap<usize, HintStatus>,
    /// The limit on time or memory, or the interrupt, that ended the work early.
    pub cut: Option<Bound>,
    /// The value of `--effort`, if the prover has used it up and there is no verdict.
    pub exhausted_effort: Option<f64>,
    /// The goals that fail without a restriction which proofs ignore ([`Problem::unprovable`]).
    pub unprovable: Vec<(Goal, &'static str)>,
}

impl ProveResult {
    /// Returns the theorem that makes every instance confluent in which no rule fails with a
    /// runtime error.
    pub fn theorem(&self) -> Option<classifier::Theorem> {
        if let KnownStatus::Holds(HoldsBy::Theorem(theorem)) = self.own_answer.known.outcome {
            Some(theorem)
        } else {
            None
        }
    }

    /// Returns the verdict. A false lemma counts like a violated property.
    pub fn verdict(&self) -> Verdict {
        if self.false_lemmas.is_empty() { self.answer().verdict } else { Verdict::Violated }
    }

    /// Returns what is known about the lemma with this index among those that only proofs read.
    pub(crate) fn hint_status(&self, hint: usize) -> Option<&HintStatus> {
        let judged = || self.own_answer.known.findings.last()?.hints.get(hint);
        self.false_lemmas.get(&hint).or_else(judged)
    }

    /// Returns the other instance that refutes a goal, with its answer.
    pub fn refuting(&self) -> Option<(&family::RefutingCase, &ProblemAnswer)> {
        self.other_instances.refuting()
    }

    /// Returns the answer with the counterexample if another instance has one, and otherwise
    /// [`Self::own_answer`].
    pub fn answer(&self) -> &ProblemAnswer {
        self.refuting().map_or(&self.own_answer, |(_, answer)| answer)
    }
}

/// Tries to prove the goals of a problem [for all instances](Problem::for_any_inputs), and searches
/// for a counterexample.
///
/// `on_interim` gets the result so far whenever more is known. An inconclusive result names the
/// limit that ended the work, which is not known yet, so `on_interim` gets one version for each
/// limit that could end the process.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in a reachable step of the program's own
/// instance.
///
/// # Panics
/// Panics if a run does not replay with the reference evaluator. This is an internal error.
pub fn prove(
    problem: &Problem<'_>,
    plan: Plan,
    budget: &Budget,
    watch: &mut dyn FnMut(SearchProgress),
    on_interim: &mut dyn FnMut(&ProveResult),
) -> Result<ProveResult, Box<RuntimeFailure>> {
    let problem =
        &Problem { unprovable: unprovable_goals(problem, plan, budget), ..problem.clone() };
    let pass_on = &mut |answer: &ProblemAnswer| report_interim(problem, answer, on_interim);
    let limited = plan.effort.search_budget(budget);
    let context =
        SchedulerContext { on_interim: Some(pass_on), ..SchedulerContext::new(&limited, watch) };
    let (own, others) = decide_in(problem, plan, context)?;

    let mut result = ProveResult {
        own_answer: own,
        other_instances: others,
        false_lemmas: BTreeMap::new(),
        cause: None,
        cut: None,
        exhausted_effort: None,
        unprovable: problem.unprovable.clone(),
    };
    if !result.verdict().is_negative() {
        result.false_lemmas = false_lemmas(problem, &result, budget);
        if let Some(found) = refute_goals_like_lemmas(problem, plan, &result, budget) {
            result.other_instances.counterexample = Some(Box::new(found));
            result.false_lemmas.clear();
        }
    }
    if result.verdict() == Verdict::Inconclusive {
        // A search stops somewhat before these limits, so the budget may not show them.
        let of_search = result.own_answer.known.bound().filter(|it| SUDDEN_LIMITS.contains(it));
        result.cut = budget.check().err().or(of_search);
        if result.own_answer.known.is_out_of_proof_work() {
            result.exhausted_effort = Some(plan.effort.0);
        }
        return Ok(result);
    }
    on_interim(&result);

    // Looking for a cause takes time, which is why the verdict was reported first.
    let fails = |goal| result.answer().goal_status(goal) == GoalStatus::Fails;
    let properties =
        problem.goals.properties.iter().copied().filter(|&index| fails(Goal::Property(index)));
    let refuted = Goals { outcome: fails(Goal::Outcome), properties: properties.collect() };
    result.cause = prover::explain(problem.proof_task(&refuted), budget);
    Ok(result)
}

/// Tests the lemmas that only proofs read and that have no proof, unless `--property` has left out
/// some goals.
fn false_lemmas(
    problem: &Problem<'_>,
    result: &ProveResult,
    budget: &Budget,
) -> BTreeMap<usize, HintStatus> {
    let all_goals = Problem::new(&problem.program, problem.analysis).for_any_inputs().goals;
    if problem.goals != all_goals {
        return BTreeMap::new();
    }
    let mut hints = Vec::from_iter(0..problem.program.premises.hints.len());
    hints.retain(|&hint| !matches!(result.hint_status(hint), Some(HintStatus::Proved(_))));
    let runs = prover::refute_hints(problem.proof_task(&all_goals).program, &hints, budget);
    runs.into_iter().map(|(hint, run)| (hint, HintStatus::False(Box::new(run)))).collect()
}

/// Tries the open goals on the instances that violate lemmas. An input that the author of a lemma
/// has overlooked may well break the program too.
fn refute_goals_like_lemmas(
    problem: &Problem<'_>,
    plan: Plan,
    result: &ProveResult,
    budget: &Budget,
) -> Option<RandomCounterexample> {
    let is_open = |goal: Goal| {
        let status = result.own_answer.goal_status(goal);
        let is_proved = matches!(status, GoalStatus::Holds(HoldsBy::Theorem(_)));
        !is_proved && !goal.is_reachability(&problem.program)
    };
    let mut goals = problem.goals.clone();
    goals.outcome &= is_open(Goal::Outcome);
    goals.properties.retain(|&index| is_open(Goal::Property(index)));
    if goals.is_empty() {
        return None;
    }

    let problem = Problem { goals, ..problem.clone() };
    let hints = 0..problem.program.premises.hints.len();
    let runs = hints.filter_map(|hint| result.hint_status(hint)?.violation());
    let mut runs = runs.unique_by(|run| &run.instance).take(MAX_INSTANCES_OF_LEMMAS);
    runs.find_map(|run| refute_on_instance(&problem, plan, run, budget))
}

/// Passes on an interim answer of the scheduler, as [`prove`] describes.
fn report_interim(
    problem: &Problem<'_>,
    answer: &ProblemAnswer,
    on_interim: &mut dyn FnMut(&ProveResult),
) {
    let mut result = ProveResult {
        own_answer: answer.clone(),
        other_instances: OtherInstances::default(),
        false_lemmas: BTreeMap::new(),
        cause: None,
        cut: None,
        exhausted_effort: None,
        unprovable: problem.unprovable.clone(),
    };
    if answer.verdict == Verdict::Inconclusive {
        for bound in SUDDEN_LIMITS {
            result.cut = Some(bound);
            on_interim(&result);
        }
    } else {
        on_interim(&result);
    }
}

/// Gives unknown inputs values that satisfy the assumptions: if possible, values that refute a
/// goal. Returns them as a text for `--valuation`, and the program with them. A proof for all
/// instances covers all other values too.
///
/// # Errors
/// Returns an error if a fact of a derived relation is unknown, or if no such values were found.
pub fn choose_values(
    open: &OpenProgram,
    goals: Goals,
    budget: &Budget,
) -> Result<(String, ReadResult), Box<Diagnostic>> {
    let refusal = |message: &str| {
        Diagnostic::new(codes::VALUES_NEEDED, message).help("choose values with `--valuation`")
    };
    if let Some(relation) = open.derived_relation_with_unknowns() {
        let message = format!(
            "`prove` needs values for the facts of `{relation}`, because rules derive it too"
        );
        let help = "or give the unknown facts to an input, and derive them from it";
        return Err(Box::new(refusal(&message).help(help)));
    }

    if let Some(text) = search_valuation(open, goals, budget)?
        && let Ok(valuation) = open.parse_valuation(&text)
    {
        return Ok((text, open.with_valuation(&valuation)));
    }
    let message = "no values for the unknown inputs were found that satisfy the assumptions";
    Err(Box::new(refusal(message)))
}

/// Searches briefly for values that refute a goal or make a rule fail, and otherwise takes any that
/// satisfy the assumptions.
///
/// Only the values are used, never the verdict of this search, so skipping a case cannot lead to a
/// false proof.
fn search_valuation(
    open: &OpenProgram,
    goals: Goals,
    budget: &Budget,
) -> Result<Option<String>, Box<Diagnostic>> {
    let brief = Budget {
        max_transitions: budget.max_transitions.min(MAX_TRANSITIONS_PER_CASE),
        max_cases: Some(MAX_CASES),
        ..budget.with_half_the_time()
    };
    let plan = Plan::PROVE.without_theorems();
    let admits = |program: &_| !is_excluded(program);
    let searched = match valuations::search(open, admits, goals, plan, &brief, &mut |_| ()) {
        Ok(ValuationsAnswer { searched, .. }) => searched,
        Err(ValuationsError::RuntimeError(_, _, valuation)) => return Ok(Some(valuation)),
        Err(ValuationsError::Invalid(error)) => return Err(error),
        Err(ValuationsError::Contradictory(_)) => {
            // That is no error of the assumptions if only the key of an input excludes all values.
            return match valuations::first_allowed(open, |_| true, budget) {
                Err(ValuationsError::Contradictory(error)) => Err(error),
                _ => Ok(None),
            };
        }
    };

    if let Some(case) = searched.answered().or(searched.cases.first()) {
        return Ok(Some(case.valuation.clone()));
    }
    tracing::info!("sampling the unknown inputs, because their search ended without a case");
    Ok(valuations::first_allowed(open, admits, &budget.with_grace_period()).unwrap_or(None))
}
