//! Warnings and advice about the *environment* of a program: its timers, and the inputs that its
//! `may` rules offer.
//!
//! The declaration `timely` assumes that timeouts are eventually long enough: from some point on, a
//! timer waits until the system is quiescent. It may also fire if the system is on a loop of states
//! that could keep it waiting forever. If messages pile up, the system is neither quiescent nor on
//! such a loop, so no timer can fire.

use super::CheckCase;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::TableUpdate;
use dedalus::program::When;
use dedalus::program::environment::InputRule;
use dedalus::program::placement::possible_locations;
use dedalus::program::{NegatedTerm, Program, RelationId, Rule, RuleKind, Term};
use semantics::budget::Budget;
use semantics::violation::check_violation;
use std::collections::BTreeSet;
use verify::answer::ReplayedViolation;
use verify::probe::SMALL_SEARCH;
use verify::{Goal, GoalStatus, Plan, Problem, Verdict, decide};

/// The maximum number of steps that [`survives_timely`] appends to the stem of a run.
const MAX_ENDING_STEPS: usize = 256;

/// Returns the warnings about the environment that an answer makes relevant.
pub fn warnings(case: &CheckCase<'_>) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    if matches!(case.answer.goal_status(Goal::Outcome), GoalStatus::Holds(_)) {
        for input in case.program.may_rules().filter(|input| !only_waits(case, input)) {
            warnings.extend(racing_input_warning(case.program, input));
        }
    }
    warnings.extend(pile_up_warning(case));
    warnings
}

/// Returns the warning that names the rules whose messages pile up, if `timely` leaves no fair
/// run because of them.
fn pile_up_warning(case: &CheckCase<'_>) -> Option<Diagnostic> {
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

/// Whether a guard becomes true for good in every run or in none, so that timing only delays the
/// input. All its literals must do so, since one that is true only for a while can miss the others.
fn only_waits(case: &CheckCase<'_>, input: &InputRule) -> bool {
    let flags = |relation| case.analysis.polarity.flags(relation);
    let lasts = |rule: &Rule| {
        rule.positive.iter().all(|atom| !atom.exact && flags(atom.relation).up)
            && rule.negative.iter().all(|atom| flags(atom.relation).down)
            && !rule.head.is_aggregated()
    };
    !case.program.faults.allow_any() && case.program.rules_deriving(input.offer).all(lasts)
}

/// Warns if the body of a `may` rule depends on a message, a timer, a `must` step or `restarted`.
/// These may then decide which inputs a run gets, and confluence compares only runs with the same
/// inputs.
fn racing_input_warning(program: &Program, input: &InputRule) -> Option<Diagnostic> {
    let dependencies = dependencies(program, input.offer);
    let received = dependencies.iter().find(|&&relation| is_received(program, relation));
    let cause = if let Some(&relation) = received {
        format!("when `{}` arrives", program.source_name(relation))
    } else if program.faults.restarts > 0
        && let Some(restarted) = program.environment.restarted
        && dependencies.contains(&restarted)
    {
        "a restart".to_string()
    } else {
        return None;
    };

    let message = format!("whether this input is enabled depends on {cause}");
    let help = "runs with different inputs are not compared; test the condition in the rule that \
        reads the input";
    Some(Diagnostic::at(codes::RACING_INPUT, input.span, message, "can hide a race").help(help))
}

/// Returns the relations through which timing could decide whether an input is offered, depth
/// first.
fn dependencies(program: &Program, offer: RelationId) -> Vec<RelationId> {
    let mut found = Vec::new();
    let mut stack = vec![offer];
    let mut visited = BTreeSet::from([offer]);
    while let Some(relation) = stack.pop() {
        found.push(relation);
        for rule in program.rules_deriving(relation).filter(|rule| !program.is_switched_off(rule)) {
            let mut reads = Vec::new();
            for atom in &rule.positive {
                let is_read = |column: usize| atom.terms[column] != Term::Anonymous;
                reads.extend(changes_of(program, atom.relation, is_read));
            }
            for atom in &rule.negative {
                // `notin t(X, X)` compares two columns, although it binds neither.
                let is_read = |column: usize| {
                    let NegatedTerm::Existential(own) = atom.terms[column] else { return true };
                    let is_same =
                        |it: &&NegatedTerm| matches!(**it, NegatedTerm::Existential(n) if n == own);
                    atom.terms.iter().filter(is_same).count() > 1
                };
                reads.extend(changes_of(program, atom.relation, is_read));
            }
            stack.extend(reads.into_iter().filter(|&read| visited.insert(read)));
        }
    }
    found
}

/// Returns the relations that can change what an atom finds. For a table, these are its updates,
/// except those of the columns that the atom does not read.
fn changes_of(
    program: &Program,
    relation: RelationId,
    is_read: impl Fn(usize) -> bool,
) -> Vec<RelationId> {
    let Some(key_count) = program.columns.get(&relation).and_then(|columns| columns.keys) else {
        return vec![relation];
    };
    let reads_values = (key_count..program.relation(relation).arity).any(&is_read);
    let is_seen = |helper, update| match update {
        TableUpdate::Column(index) => is_read(key_count + index),
        TableUpdate::Row => {
            reads_values || key_count > 0 || !has_initial_row(program, relation, helper)
        }
        TableUpdate::Deletion => true,
    };
    let writes = |helper: &RelationId| {
        program
            .table_update(*helper)
            .is_some_and(|(table, update)| table == relation && is_seen(*helper, update))
    };
    program.helpers().filter(writes).collect()
}

/// Returns whether a table without keys starts with its row at each node where `helper` can write
/// it.
fn has_initial_row(program: &Program, table: RelationId, helper: RelationId) -> bool {
    let initial =
        program.facts.iter().filter(|it| it.fact.relation == table && it.when == When::Step(1));
    let holders = BTreeSet::from_iter(initial.map(|given| given.node));
    possible_locations(program, helper).iter().all(|node| holders.contains(node))
}

/// Returns whether an async rule other than `may` derives a relation.
fn is_received(program: &Program, relation: RelationId) -> bool {
    let is_input = program.may_rules().any(|input| input.offer == relation);
    let sends = |rule: &Rule| rule.head.relation == relation && rule.kind == RuleKind::Async;
    !is_input && program.rules.iter().any(sends)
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
