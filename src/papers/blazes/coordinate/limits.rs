//! Finds out how far a plan holds beyond what was asked: for every network, and with a lost
//! message.

use crate::coordinate::trial::{PlanCheck, read_like};
use dedalus::program::{FaultLimits, Program, PropertyKind};
use questions::view::scope;
use semantics::budget::Budget;
use verify::plan::{StopCondition, WorkClock};
use verify::restriction::Restriction;
use verify::scheduler::decide_by_rules;
use verify::ultimate_models::ExhaustiveOptions;
use verify::{Goal, GoalStatus, Plan, Problem, ProblemAnswer, decide};

/// A search with a lost message may have this many states, plus [`STATE_GROWTH`] for each state in
/// the check of the plan.
const BASE_STATES: usize = 1 << 15;
const STATE_GROWTH: usize = 8;
const TRANSITIONS_PER_STATE: usize = 32;

/// How far a plan holds beyond the instance on which it was checked.
#[derive(Debug, Clone, Default)]
pub struct PlanRobustness {
    /// If it is proved: for which networks and inputs, as in "for any number of nodes".
    pub proved_scope: Option<String>,
    /// What that proof takes for granted, such as an `assume never`. Each one is a sentence.
    pub assumptions: Vec<String>,
    /// What a lost message breaks with the plan, but is not known to break without it.
    pub loss: Option<LossRegression>,
}

/// A goal on which a plan fails if one message is lost.
#[derive(Debug, Clone)]
pub struct LossRegression {
    /// The violated property. `None` if the outcome changes.
    pub property: Option<String>,
    /// Whether the program without the plan is known to meet the goal despite a lost message.
    /// Otherwise a limit or a runtime error left this open.
    pub original_survives: bool,
}

/// Tries to prove a plan for every network and input. If the user asked for no faults, also looks
/// for a goal that one lost message breaks with the plan, but not in `original`.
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
    if original.faults.allow_any() || original.nodes.len() < 2 {
        return PlanRobustness { proved_scope, assumptions, loss: None };
    }

    let max_states = budget.max_states.min(BASE_STATES + STATE_GROWTH * trial.search.states);
    let max_transitions = budget.max_transitions.min(TRANSITIONS_PER_STATE * max_states);
    let budget = Budget { max_states, max_transitions, ..budget.with_half_the_time() };
    let loss = find_regression(original, &program, &budget, options);
    PlanRobustness { proved_scope, assumptions, loss }
}

/// Returns a goal that a lost message breaks in `coordinated`, but is not known to break in
/// `original`. Prefers a goal that is known to survive the loss in `original`.
fn find_regression(
    original: &Program,
    coordinated: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
) -> Option<LossRegression> {
    let after = check_with_one_omission(coordinated, budget, options)?;
    let broken: Vec<Goal> =
        after.goals.iter().filter(|&goal| after.goal_status(goal) == GoalStatus::Fails).collect();
    if broken.is_empty() {
        return None;
    }

    let before = check_with_one_omission(original, budget, options);
    let mut certain = None;
    let mut possible = None;
    for goal in broken {
        let property = match goal {
            Goal::Property(index) => {
                Some(coordinated.show_property(&coordinated.properties[index]))
            }
            _ => None,
        };
        // The rewritten program may number its properties differently, so match them by text.
        let original_index = property.as_ref().and_then(|text| {
            original.properties.iter().position(|other| original.show_property(other) == *text)
        });
        let original_goal = original_index.map_or(Goal::Outcome, Goal::Property);
        match before.as_ref().and_then(|before| before.goal_status(original_goal).holds()) {
            Some(true) => certain = Some(LossRegression { property, original_survives: true }),
            None => possible = Some(LossRegression { property, original_survives: false }),
            // The loss breaks this goal without the plan too.
            Some(false) => {}
        }
    }
    certain.or(possible)
}

/// Returns `None` if a rule fails with a runtime error.
fn check_with_one_omission(
    program: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
) -> Option<ProblemAnswer> {
    // Declaring the outputs as `choice` relations allows races to decide them. The program then
    // counts as confluent as long as a fault leads to no new outcome.
    let program = Program {
        faults: FaultLimits { omissions: 1, ..FaultLimits::default() },
        choices: program.outputs.clone(),
        outputs_declared: program.asks_for_confluence(),
        ..program.clone()
    };
    let analysis = classifier::analyze(&program);
    let problem = Problem::new(&program, &analysis)
        .with_properties(|property| property.kind != PropertyKind::Reachable);
    let plan = Plan::CHECK
        .without_theorems()
        .until(StopCondition::AllDecided)
        .with_search_options(options);
    decide(&problem, plan, budget, &mut |_| ()).ok()
}
