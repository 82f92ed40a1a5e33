//! Decides the goals of a program for all instances.
//!
//! A theorem or a proof can show confluence. No method proves a property yet, so a program with one is at best not
//! proved. The program's own instance can refute any goal, and so can a small one. If a condition of a proof was not
//! shown, some runs are searched for a state in which it fails ([`super::reached`]).

use crate::prove::reached::{self, Sought};
use analysis::Analysis;
use dedalus::program::Program;
use logic::prover::ProofLimits;
use logic::semantic::{self, Semantic};
use search::explore::Progress;
use semantics::budget::Budget;
use verify::instances::{Bounds, Outcome, search_briefly};
use verify::knowledge::{Reason, Status};
use verify::read::bare::Bare;
use verify::{Answer, Plan, Problem, RuntimeFailure, Verdict, decide, instance};

/// The maximum number of states that are explored for a counterexample, unless the caller sets a lower one.
pub const STATES: usize = 200_000;

/// The maximum size of a small instance.
pub const SMALL: Bounds = Bounds { nodes: 2, values: 2, facts: 3, steps: 1 };

/// The maximum number of states for each small instance.
const SMALL_STATES: usize = 20_000;

/// The maximum work for all small instances together, in transitions.
const SMALL_WORK: usize = 1 << 22;

/// The result of `prove`.
#[derive(Debug)]
pub struct Found {
    /// The answer from theorems, proofs and the program's own instance.
    pub own: Answer,
    /// The proofs that were tried. `None` if a theorem applies, or if none can.
    pub semantic: Option<Box<Semantic>>,
    /// For each condition that was not proved: whether it fails in a reachable state of the program's instance.
    pub reached: Vec<Sought>,
    /// The small instances that were searched for a counterexample.
    pub small: Option<Box<Outcome>>,
}

impl Found {
    /// Returns the theorem that makes every instance confluent in which no rule fails with a runtime error.
    pub fn theorem(&self) -> Option<analysis::Theorem> {
        if let Status::Holds(Reason::Theorem(theorem)) = self.own.known.outcome { Some(theorem) } else { None }
    }

    /// Returns the answer with the counterexample if a small instance has one, and otherwise [`Self::own`].
    pub fn answer(&self) -> &Answer {
        self.small.as_ref().filter(|small| small.found.is_some()).map_or(&self.own, |small| &small.answer)
    }
}

/// Tries to prove the goals of a program for all instances, and searches for a counterexample. `bare` is the program
/// without its own instance. If it is given, small instances are searched, too.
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
    let within = |states: usize| Budget { max_states: budget.max_states.min(states), ..budget.clone() };
    let (mut problem, plan) = (Problem::new(program, analysis).for_any_inputs(), Plan::PROVE.searching(options));
    let mut own = decide(&problem, plan, &within(STATES), watch)?;
    let mut semantic = own.known.attempt.take();
    if semantic.is_none() && own.witness.is_some() && program.is_within(semantic::supports) {
        // The attempt fails, and the condition for which it does explains the refutation.
        semantic = Some(Box::new(semantic::prove(program, analysis, ProofLimits::EXPLAIN, &budget.half())));
        own.known.figures.solver_calls += semantic.as_ref().map_or(0, |attempt| attempt.questions as u64);
    }
    let mut found = Found { own, semantic, reached: Vec::new(), small: None };
    if found.theorem().is_some() {
        problem = problem.without_outcome();
    } else if problem.has_instance() {
        let attempts = found.semantic.iter().flat_map(|semantic| &semantic.attempts);
        found.reached = attempts.filter_map(|one| reached::look(program, one, budget)).collect();
    }
    // Small instances have only integers and symbols.
    let is_wanted = found.own.verdict == Verdict::Inconclusive && program.first_compound().is_none();
    if let Some(bare) = bare.filter(|_| is_wanted && budget.check().is_ok()) {
        let small = search_briefly(
            &problem,
            bare,
            (SMALL, SMALL_WORK),
            plan.without_theorems(),
            &within(SMALL_STATES),
            &mut &mut *watch,
        );
        found.small = small.ok().map(Box::new);
    }
    Ok(found)
}
