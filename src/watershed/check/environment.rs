//! What an answer must say about timers and inputs.

use super::Case;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::environment::InputRule;
use dedalus::program::{Program, RelationId, Rule, RuleKind};
use semantics::budget::Budget;
use semantics::violation::check_violation;
use std::collections::BTreeSet;
use verify::answer::ReplayedViolation;
use verify::probe::SMALL;
use verify::{Goal, GoalStatus, Plan, Problem, Verdict, decide};
use witness::run::{Rounds, interact};

/// The maximum number of steps in which [`needs_timely`] ends a run.
const MAX_END: usize = 256;

/// Returns the warnings about the environment that an answer makes relevant.
pub fn warnings(case: &Case<'_>) -> Vec<Diagnostic> {
    let is_confluent = matches!(case.answer.goal_status(Goal::Outcome), GoalStatus::Holds(_));
    let inputs = case.program.may_rules().filter(|_| is_confluent);
    inputs.filter_map(|input| racing_input(case.program, input)).chain(busy_rules(case)).collect()
}

/// Returns the warning that names the rules which keep the system busy, if `timely` leaves no fair
/// run because of them.
fn busy_rules(case: &Case<'_>) -> Option<Diagnostic> {
    let is_busy = |rule: &&Rule| {
        rule.kind == RuleKind::Async && case.answer.known.busy.contains(&rule.head.relation)
    };
    let mut rules = case.program.rules.iter().filter(is_busy);
    let first = rules.next()?;
    let label = "its messages pile up";
    let message = format!(
        "the rule for `{}` keeps the system busy, so no timer can be timely",
        case.program.relation(first.head.relation).name
    );
    let finding = Diagnostic::at(codes::STAYS_BUSY, first.span, message, label);
    let finding = rules.fold(finding, |finding, rule| finding.with(rule.span, label));
    Some(finding.help("let it apply when a timer fires, and not in every step; or remove `timely`"))
}

/// Returns a warning if the body of a `may` rule depends on a message, a timer or a `must` step.
fn racing_input(program: &Program, input: &InputRule) -> Option<Diagnostic> {
    let (mut open, mut seen) = (vec![input.offer], BTreeSet::<RelationId>::new());
    while let Some(relation) = open.pop() {
        for rule in program.rules.iter().filter(|rule| rule.head.relation == relation) {
            if rule.kind == RuleKind::Async
                && program.may_rules().all(|rule| rule.offer != relation)
            {
                let message = format!(
                    "whether this input is enabled depends on when `{}` arrives",
                    program.relation(relation).name
                );
                let finding =
                    Diagnostic::at(codes::RACING_INPUT, input.span, message, "can hide a race");
                return Some(finding.help(
                    "runs with different inputs are not compared; test the condition in the rule that reads the input",
                ));
            }
            open.extend(rule.reads().filter(|&relation| seen.insert(relation)));
        }
    }
    None
}

/// Returns whether a violated property holds if the program declares `timely`. It is not enough
/// that `timely` excludes the run at hand, because a similar run often remains. So this searches
/// again, and gives up if that takes long.
pub fn needs_timely(case: &Case<'_>, budget: &Budget) -> bool {
    if case.program.environment.timers.is_empty() || case.program.environment.timely {
        return false;
    }
    let mut timely = case.program.clone();
    timely.environment.timely = true;
    let transitions = (case.answer.known.statistics.transitions / 4).max(SMALL);
    let budget =
        Budget { max_transitions: transitions.min(budget.max_transitions), ..budget.half() };
    // Often the damage is done before the loop, so that the same run with a timely end settles the
    // question.
    let survives = |found: &ReplayedViolation| {
        let short =
            Budget { max_transitions: found.schedule.stem.len() + MAX_END, ..budget.clone() };
        let ended = interact(&timely, &mut Rounds(found.schedule.stem.clone().into_iter()), &short)
            .schedule;
        [&found.schedule, &ended]
            .iter()
            .any(|run| check_violation(&timely, run, &found.property, &budget).is_ok())
    };
    case.answer
        .violations
        .iter()
        .filter(|found| found.property.kind.is_eventual() && !survives(found))
        .any(|found| {
            let problem = Problem::new(&timely, case.analysis)
                .without_outcome()
                .with_properties(|one| *one == found.property);
            let answer = decide(&problem, Plan::CHECK.without_theorems(), &budget, &mut |_| ());
            answer.is_ok_and(|answer| answer.verdict == Verdict::Holds)
        })
}
