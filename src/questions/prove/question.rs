//! Decides whether a program is confluent for all instances.
//!
//! There are three answers: a theorem about the form of the rules, a proof from their meaning, or a counterexample.
//!
//! If no theorem applies, two runs of the program's own instance can still refute confluence. Most programs that are
//! not confluent have such runs among their first states. So a short search comes before the proofs, which take longer.
//! If neither decides, the instance is explored further. Then small instances are searched for a counterexample
//! ([`super::small`]). If a condition was not proved, some runs are searched for a state in which it fails
//! ([`super::reached`]).

use crate::prove::reached::{self, Sought};
use crate::prove::small::{self, Small};
use analysis::{Analysis, Theorem};
use dedalus::program::Program;
use logic::prover::ProofLimits;
use logic::semantic;
use logic::semantic::Semantic;
use search::explore::Progress;
use semantics::budget::Budget;
use verify::instance;
use verify::question::{Answer, Options, RuntimeFailure, Verdict, check};
use verify::read::bare::Bare;

/// The maximum number of states that are explored for a counterexample, unless the caller sets a lower one.
pub const STATES: usize = 200_000;

/// The maximum number of states of the search before the proofs.
const FIRST_STATES: usize = 1_000;

/// The result of `prove`.
#[derive(Debug, Clone)]
pub struct Found {
    /// The answer.
    pub outcome: Outcome,
    /// The proofs that were tried. `None` if a theorem applies, or if the program has tuples, sets or maps.
    pub semantic: Option<Box<Semantic>>,
    /// For each condition that was not proved: whether it fails in a reachable state of the program's instance.
    pub reached: Vec<Sought>,
    /// The small instances that were searched for a counterexample.
    pub small: Option<Box<Small>>,
}

impl Found {
    fn proved(theorem: Theorem, semantic: Option<Box<Semantic>>) -> Self {
        Found { outcome: Outcome::Proved(theorem), semantic, reached: Vec::new(), small: None }
    }
}

/// The answer of `prove`.
#[derive(Debug, Clone)]
pub enum Outcome {
    /// Every instance in which no rule fails with a runtime error is confluent.
    Proved(Theorem),
    /// The program's own instance was explored. It is diffluent, or the question remains open.
    Explored(Box<Answer>),
    /// The program has no network to explore.
    NoInstance,
}

impl Outcome {
    /// Returns whether two runs of the program's own instance have different outcomes.
    pub fn is_refuted(&self) -> bool {
        matches!(self, Outcome::Explored(answer) if answer.witness.is_some())
    }
}

/// Tries to prove confluence for all instances, and searches for a counterexample. `bare` is the program without its
/// own instance. If it is given, small instances are searched, too.
///
/// # Errors
/// Returns an error if a rule fails with a runtime error in a reachable step of the program's own instance.
///
/// # Panics
/// Panics if a run does not replay with the reference evaluator. This is an internal error.
pub fn prove(
    program: &Program,
    analysis: &Analysis,
    bare: Option<&Bare>,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Found, Box<RuntimeFailure>> {
    if let Some(theorem) = analysis.theorem {
        return Ok(Found::proved(theorem, None));
    }
    let first = refuted_early(program, analysis, budget, options, watch);
    // After a refutation, a proof attempt only helps to explain it.
    let limits = if first.is_some() { ProofLimits::EXPLAIN } else { ProofLimits::PROVE };
    // The solver is only asked about integers and symbols, and only they occur in small instances.
    let is_plain = program.first_compound().is_none();
    let semantic = is_plain.then(|| Box::new(semantic::prove(program, analysis, limits, &budget.half())));
    if first.is_none()
        && let Some(proof) = semantic.as_ref().and_then(|semantic| semantic.proof)
    {
        return Ok(Found::proved(proof, semantic));
    }
    let (mut outcome, mut reached) = (Outcome::NoInstance, Vec::new());
    if !program.nodes.is_empty() {
        outcome = match first {
            Some(outcome) => outcome,
            None => explored(program, analysis, budget, options, watch)?,
        };
        let attempts = semantic.iter().flat_map(|semantic| &semantic.attempts);
        reached = attempts.filter_map(|one| reached::look(program, one, budget)).collect();
    }
    let bare = bare.filter(|_| is_plain && !outcome.is_refuted() && budget.check().is_ok());
    let small = bare.and_then(|bare| small::refute(program, bare, budget, options, watch)).map(Box::new);
    Ok(Found { outcome, semantic, reached, small })
}

/// Searches the first states of the program's instance. Returns the outcome if they refute confluence. Runtime errors
/// are ignored here, because a proof also covers programs with a runtime error on this instance.
fn refuted_early(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Option<Outcome> {
    if program.nodes.is_empty() {
        return None;
    }
    let short = Budget {
        max_states: budget.max_states.min(FIRST_STATES),
        max_transitions: budget.max_transitions.min(10 * FIRST_STATES),
        checkpoints: None,
        ..budget.half()
    };
    explored(program, analysis, &short, options, watch).ok().filter(Outcome::is_refuted)
}

fn explored(
    program: &Program,
    analysis: &Analysis,
    budget: &Budget,
    options: instance::Options,
    watch: &mut dyn FnMut(Progress),
) -> Result<Outcome, Box<RuntimeFailure>> {
    let budget = Budget { max_states: budget.max_states.min(STATES), ..budget.clone() };
    let options = Options { theorems: false, instance: options, outcome: true, ..Options::default() };
    let answer = check(program, analysis, &budget, options, watch)?;
    assert!(
        answer.verdict != Verdict::Diffluent || answer.witness.is_some(),
        "internal error: diffluent without two runs"
    );
    Ok(Outcome::Explored(Box::new(answer)))
}
