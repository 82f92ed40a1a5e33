//! Finds out how far a plan holds beyond what was asked: for every network, and with a lost
//! message.

use crate::coordinate::trial::{Trial, read_like};
use dedalus::program::{FaultLimits, Program, PropertyKind};
use semantics::budget::Budget;
use verify::plan::{Clock, Until};
use verify::scheduler::decide_by_rules;
use verify::{Answer, Goal, GoalStatus, Plan, Problem, decide, instance};

/// The number of states that a search with a lost message may have, besides some for each state of
/// the plan's check.
const STATES: usize = 1 << 15;

/// What a plan that works on its instance does elsewhere.
#[derive(Debug, Clone, Default)]
pub struct Limits {
    /// Whether it is proved for every network and every input.
    pub is_proved: bool,
    /// What a lost message breaks with the plan, but is not known to break without it.
    pub loss: Option<Loss>,
}

/// A question on which a plan fails if one message is lost.
#[derive(Debug, Clone)]
pub struct Loss {
    /// The violated property. `None` if the outcome changes.
    pub property: Option<String>,
    /// Whether the program without the plan is known to survive it. Otherwise a limit ended that
    /// search.
    pub survived: bool,
}

/// Examines the plan of a trial for `original`.
pub fn limits(
    original: &Program,
    trial: &Trial,
    budget: &Budget,
    options: instance::Options,
) -> Limits {
    let Some((program, analysis)) = read_like(&trial.text, original).program else {
        return Limits::default();
    };
    let problem = Problem::new(&program, &analysis).with_single_outcome().for_any_inputs();
    let is_proved =
        decide_by_rules(&problem, Plan::RECHECK, Clock::default(), &budget.half()).is_some();
    if original.faults.allow_any() || original.nodes.len() < 2 {
        return Limits { is_proved, loss: None };
    }
    let max_states = budget.max_states.min(STATES + 8 * trial.search.states);
    let brief = Budget {
        max_states,
        max_transitions: budget.max_transitions.min(32 * max_states),
        ..budget.half()
    };
    // With its outputs as choices, a program is confluent if a fault leads to no new outcome.
    let with_loss = |program: &Program| -> Option<Answer> {
        let faults = FaultLimits { omissions: 1, ..FaultLimits::default() };
        let program = Program {
            faults,
            choices: program.outputs.clone(),
            outputs_declared: true,
            ..program.clone()
        };
        let (analysis, plan) =
            (analysis::analyse(&program), Plan::CHECK.without_theorems().until(Until::AllDecided));
        let problem = Problem::new(&program, &analysis)
            .with_properties(|one| one.kind != PropertyKind::Reachable);
        decide(&problem, plan.searching(options), &brief, &mut |_| ()).ok()
    };
    let Some(after) = with_loss(&program) else { return Limits { is_proved, loss: None } };
    let broken: Vec<Goal> =
        after.goals.iter().filter(|&goal| after.goal_status(goal) == GoalStatus::Fails).collect();
    let before = broken.first().and_then(|_| with_loss(original));
    let losses = broken.into_iter().filter_map(|goal| {
        let property = if let Goal::Property(at) = goal {
            Some(program.show_property(&program.properties[at]))
        } else {
            None
        };
        let same = original
            .properties
            .iter()
            .position(|own| Some(original.show_property(own)) == property);
        let held = before.as_ref().and_then(|before| {
            before.goal_status(same.map_or(Goal::Outcome, Goal::Property)).holds()
        });
        (held != Some(false)).then_some(Loss { property, survived: held.is_some() })
    });
    Limits { is_proved, loss: losses.max_by_key(|loss| loss.survived) }
}
