//! Decides the goals of a program for all instances.
//!
//! Cheap things come first: theorems, the program's own instance, tiny instances and short proofs.
//! Then lemmas are guessed, and further instances are searched.

use dedalus::diagnostic::{Diagnostic, codes};
use prover::Story;
use search::explore::Progress;
use semantics::assumptions::is_excluded;
use semantics::budget::{Bound, Budget};
use verify::elsewhere::OtherInstances;
use verify::knowledge::{Reason, Status};
use verify::problem::Goals;
use verify::read::Read;
use verify::read::open::Open;
use verify::scheduler::{Context, SUDDEN_LIMITS, decide_in};
use verify::valuations::{self, FamilyAnswer, NoAnswer};
use verify::{Answer, Goal, GoalStatus, Plan, Problem, RuntimeFailure, Verdict, family, instance};

/// The maximum number of states that are explored for a counterexample, unless the caller sets a
/// lower one.
pub const MAX_STATES: usize = 200_000;

/// The maximum number of transitions for each case of unknown inputs.
const MAX_TRANSITIONS_PER_CASE: usize = 1 << 17;

/// The result of `prove`.
#[derive(Debug)]
// RENAME: ProveResult
pub struct Found {
    /// The answer from theorems, proofs and the program's own instance.
    // RENAME: own_answer
    pub own: Answer,
    /// For a refuted goal: a state and some updates that do not commute, if a run reaches them.
    pub cause: Option<Story>,
    /// What was found in other instances.
    // RENAME: other_instances
    pub others: OtherInstances,
    /// The limit on time or memory, or the interrupt, that ended the work early.
    pub cut: Option<Bound>,
}

impl Found {
    /// Returns the theorem that makes every instance confluent in which no rule fails with a
    /// runtime error.
    pub fn theorem(&self) -> Option<analysis::Theorem> {
        if let Status::Holds(Reason::Theorem(theorem)) = self.own.known.outcome {
            Some(theorem)
        } else {
            None
        }
    }

    /// Returns the other instance that refutes a goal, with its answer.
    pub fn refuting(&self) -> Option<(&family::Found, &Answer)> {
        self.others.refuting()
    }

    /// Returns the answer with the counterexample if another instance has one, and otherwise
    /// [`Self::own`].
    pub fn answer(&self) -> &Answer {
        self.refuting().map_or(&self.own, |(_, answer)| answer)
    }
}

/// Tries to prove the goals of a problem [for all instances](Problem::for_any_inputs), and searches
/// for a counterexample.
///
/// `on_interim` gets the result so far whenever more is known. If that is inconclusive, it gets one
/// version for each limit that could end the process.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in a reachable step of the program's own
/// instance.
///
/// # Panics
/// Panics if a run does not replay with the reference evaluator. This is an internal error.
pub fn prove(
    problem: &Problem<'_>,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
    on_interim: &mut dyn FnMut(&Found),
) -> Result<Found, Box<RuntimeFailure>> {
    let pass_on = &mut |answer: &Answer| report_interim(answer, on_interim);
    let limited = Budget { max_states: budget.max_states.min(MAX_STATES), ..budget.clone() };
    let context = Context { on_interim: Some(pass_on), ..Context::new(&limited, watch) };
    let (own, others) = decide_in(problem, Plan::PROVE.searching(options), context)?;

    let mut result = Found { own, others, cause: None, cut: None };
    if result.answer().verdict == Verdict::Inconclusive {
        result.cut = budget.check().err();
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

/// Passes on an interim answer of the scheduler, as [`prove`] describes.
fn report_interim(answer: &Answer, on_interim: &mut dyn FnMut(&Found)) {
    let mut result =
        Found { own: answer.clone(), others: OtherInstances::default(), cause: None, cut: None };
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
    open: &Open,
    goals: Goals,
    budget: &Budget,
) -> Result<(String, Read), Box<Diagnostic>> {
    let refusal = |message: &str| {
        Diagnostic::new(codes::VALUES_NEEDED, message).help("choose values with `--valuation`")
    };
    if let Some(relation) = open.unknown_derived() {
        let message = format!(
            "`prove` needs values for the facts of `{relation}`, because rules derive it too"
        );
        let help = "or give the unknown facts to an input, and derive them from it";
        return Err(Box::new(refusal(&message).help(help)));
    }

    if let Some(text) = search_valuation(open, goals, budget)?
        && let Ok(valuation) = open.valuation(&text)
    {
        return Ok((text, open.with(&valuation)));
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
    open: &Open,
    goals: Goals,
    budget: &Budget,
) -> Result<Option<String>, Box<Diagnostic>> {
    let brief = Budget {
        max_transitions: budget.max_transitions.min(MAX_TRANSITIONS_PER_CASE),
        ..budget.half()
    };
    let plan = Plan::PROVE.without_theorems();
    let admits = |program: &_| !is_excluded(program);
    let searched = match valuations::search(open, admits, goals, plan, &brief, &mut |_| ()) {
        Ok(FamilyAnswer { searched, .. }) => searched,
        Err(NoAnswer::RuntimeError(_, _, valuation)) => return Ok(Some(valuation)),
        Err(NoAnswer::Contradictory) => return Ok(None),
        Err(NoAnswer::Assumption(error)) => return Err(error),
    };

    if let Some(case) = searched.answered().or(searched.cases.first()) {
        return Ok(Some(case.valuation.clone()));
    }
    tracing::info!("sampling the unknown inputs, because their search ended without a case");
    Ok(valuations::sample(open, admits, &budget.with_grace_period()))
}
