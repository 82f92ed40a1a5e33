//! Finds the rules that fire for no values of the unknown inputs.
//!
//! All valuations of a case have the same runs, apart from their values, so one is enough for each.
//! Their programs number symbols and relations differently, which is why we identify rules and
//! literals by their positions.

use super::dead_rules::{common_explanation, find, not_seen_firing};
use super::rules::protocol_rules;
use super::{DeadRule, is_allowed_to_be_dead, variant_programs};
use crate::check::CheckCase;
use dedalus::program::{RelationId, Rule};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use verify::probe::{Prober, SMALL_SEARCH, SamplingGoal};
use verify::read::open::OpenProgram;
use verify::valuations::DecidedCase;

/// Returns the rules of `check.program` that are dead in each of these cases.
pub(super) fn dead_rules<'p>(
    check: &CheckCase<'p>,
    open: &OpenProgram,
    cases: &[DecidedCase],
    prober: &Prober<'_>,
) -> Vec<DeadRule<'p>> {
    let mut suspects = protocol_rules(check.program);
    suspects.retain(|rule| !is_allowed_to_be_dead(check, rule));
    for relation in never_given(open, cases) {
        suspects.retain(|rule| !check.program.cone_of_influence(rule.reads())[relation]);
    }
    let mut explanations: BTreeMap<Span, BTreeSet<(Span, bool)>> = BTreeMap::new();

    // Later cases have fewer coincidences and more facts, so they let more rules fire.
    for case in cases.iter().rev() {
        if suspects.is_empty() {
            break;
        }
        let read = open.with_valuation(&case.sample.valuation(open));
        let Some((program, _)) = &read.program else { return Vec::new() };
        let prober = prober.for_variant(program, case.transitions);

        let mut rules = protocol_rules(program);
        rules.retain(|rule| suspects.iter().any(|suspect| suspect.span == rule.span));
        let (_, mut dead) = find(&prober, &rules, SamplingGoal::FirstHits);
        for program in &variant_programs(&CheckCase { program, ..*check }) {
            let transitions = case.transitions.min(SMALL_SEARCH / 4);
            dead = not_seen_firing(&prober.for_variant(program, transitions), &dead);
        }

        suspects.retain(|suspect| dead.iter().any(|dead| dead.rule.span == suspect.span));
        for DeadRule { rule, literal, lacking } in dead {
            explanations.entry(rule.span).or_default().insert((literal, lacking.is_some()));
        }
    }

    let explain =
        |rule: &'p Rule| common_explanation(check.program, rule, explanations.get(&rule.span)?);
    suspects.into_iter().filter_map(explain).collect()
}

/// Returns the relations with a `maybe` fact that no case has, as happens if no goal depends on it.
pub(crate) fn never_given(open: &OpenProgram, cases: &[DecidedCase]) -> BTreeSet<RelationId> {
    let mut relations = BTreeSet::new();
    for (index, fact) in open.distinct.facts.iter().enumerate() {
        if !cases.iter().any(|case| case.sample.is_present[index]) {
            relations.extend(open.program.relation_named(&fact.name.text));
        }
    }
    relations
}
