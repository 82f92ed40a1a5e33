//! Finds out how far a plan holds beyond what was asked: for every network, and with a single
//! fault.

use crate::coordinate::trial::{PlanCheck, read_like};
use dedalus::program::{FaultKind, Program};
use questions::rewrite::survival::{FaultComparison, FaultRegression, SingleFault};
use questions::view::scope;
use semantics::budget::Budget;
use verify::plan::WorkClock;
use verify::restriction::Restriction;
use verify::scheduler::decide_by_rules;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Plan, Problem};

/// A search with a fault may have this many states, plus [`STATE_GROWTH`] for each state in
/// the check of the plan.
const BASE_STATES: usize = 1 << 13;
const STATE_GROWTH: usize = 8;
const TRANSITIONS_PER_STATE: usize = 32;

/// How far a plan holds beyond the instance on which it was checked.
#[derive(Debug, Clone, Default)]
pub struct PlanRobustness {
    /// If it is proved: for which networks and inputs, as in "for any number of nodes".
    pub proved_scope: Option<String>,
    /// What that proof takes for granted, such as an `assume never`. Each one is a sentence.
    pub assumptions: Vec<String>,
    /// What single faults break with the plan, but are not known to break without it.
    pub regressions: Vec<FaultRegression>,
}

impl PlanRobustness {
    /// Returns the kinds of fault that the original is known to survive and the plan does not,
    /// apart from crashes. Against those, no rules help a node that waits for another.
    pub(super) fn curable_faults(&self) -> Vec<FaultKind> {
        let certain = self.regressions.iter().filter(|regression| regression.original_survives);
        certain.map(|regression| regression.kind).filter(|&kind| kind != FaultKind::Crash).collect()
    }
}

/// Tries to prove a plan for every network and input. Also looks for the goals that a single fault
/// breaks with the plan but not in `original`, for each kind of fault that its runs do not have.
pub fn check_robustness(
    original: &Program,
    trial: &PlanCheck,
    budget: &Budget,
    options: ExhaustiveOptions,
) -> PlanRobustness {
    let read = read_like(&trial.text, original);
    let Some((program, analysis)) = read.program else {
        return PlanRobustness::default();
    };
    let problem = Problem::new(&program, &analysis).for_any_inputs();
    // A rewrite may print the size of a role as a number, which a proof would not vary.
    let keeps_sizes = program.premises.sizes.len() == original.premises.sizes.len();
    let proof = if keeps_sizes {
        decide_by_rules(&problem, Plan::RECHECK, WorkClock::default(), &budget.with_half_the_time())
    } else {
        None
    };
    let proved_scope =
        proof.as_ref().map(|proof| scope::all_instances(&program, &proof.restrictions));
    let mut restrictions = proof.map(|proof| proof.restrictions).unwrap_or_default();
    restrictions.retain(Restriction::excludes_runs);
    let assumptions = scope::sentences(&program, &read.sources, &restrictions);
    let max_states = budget.max_states.min(BASE_STATES + STATE_GROWTH * trial.search.states);
    let max_transitions = budget.max_transitions.min(TRANSITIONS_PER_STATE * max_states);
    let budget = Budget { max_states, max_transitions, ..budget.with_half_the_time() };
    let mut regressions = Vec::new();
    // With `--faulty`, the user has said which faults can happen.
    let is_unchecked =
        |&kind: &FaultKind| original.faults.max(kind) == 0 && original.faults.nodes.is_none();
    for kind in original.fault_kinds().into_iter().filter(is_unchecked) {
        let fault = SingleFault { kind, node: None };
        if let FaultComparison::Worse(found) = fault.compare(original, &program, &budget, options) {
            regressions.push(found);
        }
    }
    PlanRobustness { proved_scope, assumptions, regressions }
}
