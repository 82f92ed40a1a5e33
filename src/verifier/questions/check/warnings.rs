//! The warnings that an answer makes relevant. `check`, `test` and the library all report these.

use super::view::vacuous;
use super::{CheckCase, environment, replicas};
use crate::view::advice;
use classifier::classify::persistence_rule;
use classifier::infinite::{self, Counter, CounterExtent};
use classifier::polarity::distributive;
use classifier::recurrence::Recurrence;
use classifier::safety::{self, Instability};
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::{Program, RelationId};
use semantics::budget::Bound;
use std::cmp::Reverse;
use verify::{Basis, Verdict};

/// Returns the warnings about an answer that no `// allow:` comment suppresses. Warnings that a
/// verdict is vacuous are left out if an earlier diagnostic, whose code is in `reported`, may
/// already name the cause.
pub fn warnings(case: &CheckCase<'_>, reported: &[Code]) -> Vec<Diagnostic> {
    let mut warnings = match (case.answer.verdict, case.answer.basis) {
        (Verdict::Confluent | Verdict::Holds, _) => Vec::new(),
        // `Bound::Proof` only says that no proof was found, and is not a limit of a search.
        (Verdict::Inconclusive, Basis::Bound(bound)) if bound != Bound::Proof => {
            Vec::from_iter(cause_of_limit(case, bound))
        }
        (Verdict::Inconclusive, _) => case.analysis.warnings(case.program),
        (Verdict::Diffluent | Verdict::Violated, _) => distributive::warnings(case.program),
    };
    warnings.extend(replicas::warning(case));
    warnings.extend(case.answer.withdrawal());
    warnings.extend(environment::warnings(case));

    if !reported.iter().any(may_explain_vacuity) {
        warnings.extend(empty_outcomes(case));
        warnings.extend(vacuous::dead_rules(case));
        if let Some(vacuity) = case.vacuity {
            for literal in &vacuity.false_literals {
                warnings.push(vacuous::false_literal(case, literal));
            }
        }
    }
    warnings.extend(vacuous::reached_limits(case));

    warnings.retain(|warning| !case.sources.silences(warning));
    warnings
}

fn may_explain_vacuity(code: &Code) -> bool {
    let unrelated =
        [codes::NEVER_DERIVED, codes::UNREAD_HEAD, codes::SINGLETON_VARIABLE, codes::VACUOUS_GOAL];
    code.is_essential() && !unrelated.contains(code)
}

/// Returns the unsuppressed warning that best explains why a search reached a limit.
fn cause_of_limit(case: &CheckCase<'_>, bound: Bound) -> Option<Diagnostic> {
    let counters = suspect_counters(case, bound)
        .into_iter()
        .map(|counter| infinite::warning(case.program, &counter));
    let instabilities = suspect_instabilities(case)
        .into_iter()
        .map(|instability| safety::warning(case.program, &instability));
    let candidates: Vec<Diagnostic> = match bound {
        Bound::States | Bound::Transitions | Bound::Time | Bound::Memory | Bound::Models => {
            counters.chain(instabilities).collect()
        }
        Bound::Facts | Bound::Integer | Bound::Value => counters.collect(),
        Bound::Copies => instabilities.collect(),
        Bound::Interrupt
        | Bound::Timely
        | Bound::Law
        | Bound::Cases
        | Bound::Inputs
        | Bound::Rounds
        | Bound::Solver
        | Bound::Proof
        | Bound::Process => Vec::new(),
    };
    candidates.into_iter().find(|warning| !case.sources.silences(warning))
}

/// Returns the counters that may have caused a limit, the most likely first.
fn suspect_counters(case: &CheckCase<'_>, bound: Bound) -> Vec<Counter> {
    let CheckCase { program, analysis, answer, .. } = *case;
    let values_seen = |counter: &Counter| {
        let profile = answer.known.profile.as_ref()?;
        counter.columns().filter_map(|column| profile.unsettled.get(&column)).max()
    };

    // If no counter clearly grows, fall back on those that had not settled when the search ended.
    let mut counters = advice::growing_counters(program, analysis, answer, bound);
    if counters.is_empty() {
        counters = infinite::unlimited(program, &analysis.dependencies, &analysis.counters);
        counters.retain(|counter| values_seen(counter).is_some());
    }

    // A counter that grows within one step best explains a step with too many facts. Apart from
    // that, the counter that took the most values comes first.
    counters.sort_by_key(|counter| {
        let fills_step = bound == Bound::Facts && counter.extent == CounterExtent::OneStep;
        Reverse((fills_step, values_seen(counter)))
    });
    counters
}

/// Returns the resent messages and the recursions that may have made a search large. They are
/// ranked by their *variants*: how many different contents their relations have in a sample of the
/// states. After a small search, the sample says too little, so it is not used.
fn suspect_instabilities(case: &CheckCase<'_>) -> Vec<Instability> {
    let program = case.program;
    let heads = |instability: &Instability| -> Vec<RelationId> {
        let (Instability::Cycle { rules, .. } | Instability::Resent { rules, .. }) = instability;
        rules.iter().map(|rule| program.rules[*rule].head.relation).collect()
    };
    let mut instabilities = safety::unintended(program, case.analysis);
    // Every table carries its rows to the next step by recursion, so a recursion through tables
    // alone explains nothing.
    instabilities
        .retain(|instability| !heads(instability).into_iter().all(|head| program.is_table(head)));
    let Some(profile) = advice::profile_of_large_search(case.answer) else { return instabilities };

    let varied = || profile.messages.iter().chain(&profile.relations);
    let most_variants = varied().map(|&(_, count)| count).max();
    let variants = |instability: &Instability| {
        let heads = heads(instability);
        varied().filter(|(relation, _)| heads.contains(relation)).map(|&(_, count)| count).max()
    };
    instabilities.retain(|instability| match instability {
        Instability::Resent { .. } => variants(instability).is_some(),
        // Most mutable state is recursive, so a recursion is to blame only if nothing varies more.
        Instability::Cycle { .. } => variants(instability) == most_variants,
    });
    instabilities.sort_by_cached_key(|instability| Reverse(variants(instability)));
    instabilities
}

/// Warns if confluence says little, because the outcome is empty, or because no rule keeps the
/// facts of a declared output.
fn empty_outcomes(case: &CheckCase<'_>) -> Vec<Diagnostic> {
    let CheckCase { program, answer, .. } = *case;
    if answer.verdict != Verdict::Confluent || program.facts.is_empty() {
        return Vec::new();
    }

    // A proof may have answered after a search that left some facts undecided.
    let known = &answer.known;
    let is_outcome_empty = known.certain.as_ref().is_some_and(Vec::is_empty)
        && known.chosen.is_empty()
        && known.undecided.is_empty();
    if is_outcome_empty {
        let Some(output) = program.outputs_with_facts().next() else { return Vec::new() };
        let message =
            "all runs agree, but on an empty outcome: no output fact becomes permanently true";
        let warning = Diagnostic::new(codes::EMPTY_OUTCOME, message);
        return vec![warning.help(persistence_help(program, output))];
    }
    if !program.outputs_declared {
        return Vec::new();
    }

    // An output that is merely empty in this instance, like `abort` if all vote yes, is no mistake.
    let recurrence = Recurrence::of(program, &case.analysis.dependencies);
    let transient = program.outputs_with_facts().filter(|&output| !recurrence.is_recurrent(output));
    transient.map(|output| transient_output_warning(program, output)).collect()
}

fn transient_output_warning(program: &Program, output: RelationId) -> Diagnostic {
    let relation = program.relation(output);
    let rule = program.rules.iter().find(|rule| rule.head.relation == output);
    let span = rule.map_or(relation.span, |rule| rule.head.span);
    let message = format!(
        "the output `{}` is empty in every outcome, because no rule keeps its facts",
        relation.name
    );
    Diagnostic::at(codes::EMPTY_OUTCOME, span, message, "only transiently true")
        .help(persistence_help(program, output))
}

fn persistence_help(program: &Program, output: RelationId) -> String {
    let mut rules = program.rules.iter().filter(|rule| rule.head.relation == output);
    if program.is_table(output) || rules.any(|rule| rule.is_exact_persistence()) {
        let name = &program.relation(output).name;
        return format!("if you expect facts of `{name}`, check that its rules can fire");
    }

    let keep = persistence_rule(program, output);
    format!(
        "to keep an outcome, write a rule such as `{keep};`, and check that the rules before \
         it can fire"
    )
}
