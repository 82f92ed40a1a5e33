//! The warnings that an answer makes relevant. `check`, `test` and the library all report these.

use super::view::vacuous;
use super::{CheckCase, environment, replicas};
use crate::view::advice;
use classifier::infinite::{self, Counter, CounterExtent};
use classifier::polarity::distributive;
use classifier::safety::{self, Instability};
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::RelationId;
use semantics::budget::Bound;
use std::cmp::Reverse;
use verify::{Basis, Verdict};

/// Returns the warnings about an answer that no `// allow:` comment suppresses. Rules that never
/// fire are left out if `reported`, the codes of the earlier diagnostics, has theirs already.
pub fn warnings(case: &CheckCase<'_>, reported: &[Code]) -> Vec<Diagnostic> {
    let mut warnings = match (case.answer.verdict, case.answer.basis) {
        (Verdict::Confluent | Verdict::Holds | Verdict::Vacuous, _) => Vec::new(),
        // `Bound::Proof` only says that no proof was found, and is not a limit of a search.
        (Verdict::Inconclusive, Basis::Bound(bound)) if bound != Bound::Proof => {
            Vec::from_iter(cause_of_limit(case, bound))
        }
        (Verdict::Inconclusive, _) => case.analysis.warnings(case.program),
        (Verdict::Diffluent | Verdict::Violated, _) => distributive::warnings(case.program),
    };
    warnings.extend(replicas::warning(case));
    warnings.extend(case.answer.withdrawal());
    warnings.extend(environment::pile_up_warning(case));

    if !reported.contains(&codes::VACUOUS_PROPERTY) {
        warnings.extend(vacuous::dead_rules(case));
    }
    let false_literals = case.vacuity.iter().flat_map(|vacuity| &vacuity.false_literals);
    warnings.extend(false_literals.map(|literal| vacuous::false_literal(case, literal)));
    warnings.extend(vacuous::reached_limits(case));

    warnings.retain(|warning| !case.sources.silences(warning));
    warnings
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
