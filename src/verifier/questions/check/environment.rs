//! Warnings and advice about the timers of a program.
//!
//! The declaration `timely` assumes that timeouts are eventually long enough: from some point on, a
//! timer waits until the system is quiescent. It may also fire if the system is on a loop of states
//! that could keep it waiting forever. If messages pile up, the system is neither quiescent nor on
//! such a loop, so no timer can fire.

use super::CheckCase;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, Rule, RuleKind};
use semantics::budget::Budget;
use semantics::violation::check_violation;
use verify::answer::ReplayedViolation;
use verify::probe::SMALL_SEARCH;
use verify::{Plan, Problem, Verdict, decide};

/// The maximum number of steps that [`survives_timely`] appends to the stem of a run.
const MAX_ENDING_STEPS: usize = 256;

/// Returns the warning that names the rules whose messages pile up, if `timely` leaves no fair
/// run because of them.
pub(super) fn pile_up_warning(case: &CheckCase<'_>) -> Option<Diagnostic> {
    let piles_up = |rule: &&Rule| {
        rule.kind == RuleKind::Async
            && case.answer.known.piling_relations.contains(&rule.head.relation)
    };
    let mut rules = case.program.rules.iter().filter(piles_up);
    let first = rules.next()?;

    let label = "its messages pile up";
    let message = format!(
        "the rule for `{}` keeps the system busy, so no timer can be timely",
        case.program.source_name(first.head.relation)
    );
    let mut warning = Diagnostic::at(codes::STAYS_BUSY, first.span, message, label);
    for rule in rules {
        warning = warning.with_label(rule.span, label);
    }
    Some(warning.help("let it apply when a timer fires, and not in every step; or remove `timely`"))
}

/// Returns whether a violated property would hold if the program declared `timely`. It is not
/// enough that `timely` excludes the run at hand, because a similar run often remains. So this
/// searches again, and gives up if that takes long.
pub fn needs_timely(case: &CheckCase<'_>, budget: &Budget) -> bool {
    if case.program.environment.timers.is_empty() || case.program.environment.timely {
        return false;
    }

    if case.program.memory_for_lemma().is_some() {
        return false;
    }
    let mut timely = case.program.clone();
    timely.environment.timely = true;
    let transitions = (case.answer.known.statistics.transitions / 4).max(SMALL_SEARCH);
    let budget = Budget {
        max_transitions: transitions.min(budget.max_transitions),
        ..budget.with_half_the_time()
    };

    for run in &case.answer.violations {
        // `timely` only restricts the loop of a run, so it cannot prevent a finite counterexample.
        if !run.property.kind.is_eventual() || survives_timely(&timely, run, &budget) {
            continue;
        }
        tracing::info!("searching again, to see whether `timely` would prevent a violation");
        let problem = Problem::new(&timely, case.analysis)
            .without_outcome()
            .with_properties(|property| *property == run.property);
        let answer = decide(&problem, Plan::CHECK.without_theorems(), &budget, &mut |_| ());
        if answer.is_ok_and(|answer| answer.verdict == Verdict::Holds) {
            return true;
        }
    }
    false
}

/// Returns whether a counterexample carries over to the program `timely`, either as it is or with a
/// new ending after its stem. The damage is often done before the loop, so this saves a search.
fn survives_timely(timely: &Program, run: &ReplayedViolation, budget: &Budget) -> bool {
    let stem = &run.schedule.stem;
    let short_budget = Budget { max_transitions: stem.len() + MAX_ENDING_STEPS, ..budget.clone() };
    let with_new_ending = machine::finish(timely, stem, &short_budget);
    let violates = |schedule| check_violation(timely, schedule, &run.property, budget).is_ok();
    violates(&run.schedule) || violates(&with_new_ending.schedule)
}
