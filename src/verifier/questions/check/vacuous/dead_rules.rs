//! Finds the rules that fire in no step of any run, and the literal to blame in each.
//!
//! For `won() :- votes(N), quorum(Q), N >= Q`, we probe each of the two atoms, then their join, and
//! then the whole body. The first of these that is never true is the explanation. To *probe* a body
//! is to ask whether it is true in some reachable step.

use super::DeadRule;
use super::rules::{contributing_rules, isolate_atom, written_rules};
use dedalus::program::{Condition, Program, RelationId, Rule};
use dedalus::source::Span;
use std::collections::BTreeSet;
use verify::probe::{BodyTruth, Prober, SampledProbes, SamplingGoal};

/// A possible explanation for a dead rule, which is right if the body of `probe` is never true.
struct Hypothesis<'p> {
    explanation: DeadRule<'p>,
    probe: Rule,
}

/// Finds out whether each rule fires, and explains those that never do.
pub(super) fn find<'p>(
    prober: &Prober<'_>,
    rules: &[&'p Rule],
    sampling: SamplingGoal,
) -> (SampledProbes, Vec<DeadRule<'p>>) {
    let bodies: Vec<Rule> = rules.iter().map(|&rule| rule.clone()).collect();
    let mut probed = prober.sample(&bodies, sampling);

    // One search tests the hypotheses for all rules that the random runs have missed.
    let mut missed = Vec::new();
    let mut probes = Vec::new();
    for (rule, body_truth) in rules.iter().zip(&mut probed.truths) {
        if *body_truth == BodyTruth::Unknown {
            let hypotheses = hypotheses(prober.program, rule);
            probes.extend(hypotheses.iter().map(|hypothesis| hypothesis.probe.clone()));
            missed.push((hypotheses, body_truth));
        }
    }
    let mut results = prober.probe_with(&probes, SamplingGoal::EasyHits).into_iter();

    let mut dead = Vec::new();
    for (hypotheses, body_truth) in missed {
        let truths: Vec<BodyTruth> = results.by_ref().take(hypotheses.len()).collect();
        if let Some(first) = truths.iter().position(|&truth| truth == BodyTruth::Never) {
            *body_truth = BodyTruth::Never;
            dead.push(hypotheses[first].explanation);
        } else if truths.last() != Some(&BodyTruth::Unknown) {
            // The last probe is the whole body. The count is 0 because the first random runs missed
            // the rule.
            *body_truth = BodyTruth::Sometimes(0);
        }
    }
    (probed, dead)
}

/// Returns the dead rules that are not known to fire in a variant of the instance.
pub(super) fn not_seen_firing<'p>(
    variant: &Prober<'_>,
    dead: &[DeadRule<'p>],
) -> Vec<DeadRule<'p>> {
    let bodies: Vec<Rule> = dead.iter().map(|dead| dead.rule.clone()).collect();
    dead.iter()
        .zip(variant.probe(&bodies))
        .filter(|(_, truth)| !matches!(truth, BodyTruth::Sometimes(_)))
        .map(|(dead, _)| *dead)
        .collect()
}

/// Returns the dead rule that best explains why `goal` has no facts.
///
/// From `goal`, this goes back to the nearest dead rule. If that rule has an atom that is never
/// true, the walk goes on from the relation of the atom, and so on.
pub(crate) fn root_cause<'p>(
    program: &'p Program,
    prober: &Prober<'_>,
    goal: RelationId,
) -> Option<DeadRule<'p>> {
    let rules = written_rules(contributing_rules(program, goal));
    let (_, mut dead) = find(prober, &rules, SamplingGoal::FirstHits);

    let mut cause = None;
    let mut lacking = Some(goal);
    while let Some(relation) = lacking {
        let dead_index = |rule: &Rule| dead.iter().position(|dead| dead.rule.span == rule.span);
        let Some(index) = contributing_rules(program, relation).into_iter().find_map(dead_index)
        else {
            break;
        };
        // Removing the rule ends the loop even if dead rules wait for each other.
        let nearest = dead.remove(index);
        lacking = nearest.lacking;
        cause = Some(nearest);
    }
    cause
}

/// Combines the explanations that several instances give for one dead rule into one that is true of
/// all. That is the literal which is evaluated last, since a longer body is false whenever a
/// shorter one is. Each explanation is a literal, and whether it is never true even by itself.
pub(super) fn common_explanation<'p>(
    program: &Program,
    rule: &'p Rule,
    explanations: &BTreeSet<(Span, bool)>,
) -> Option<DeadRule<'p>> {
    let is_blamed = |dead: &DeadRule<'_>| {
        if explanations.len() == 1 {
            explanations.contains(&(dead.literal, dead.lacking.is_some()))
        } else {
            explanations.iter().any(|&(literal, _)| literal == dead.literal)
        }
    };
    hypotheses(program, rule).into_iter().map(|hypothesis| hypothesis.explanation).rfind(is_blamed)
}

/// Returns the possible explanations for a dead rule, the best one first.
fn hypotheses<'p>(program: &Program, rule: &'p Rule) -> Vec<Hypothesis<'p>> {
    let empty =
        Rule { positive: Vec::new(), conditions: Vec::new(), negative: Vec::new(), ..rule.clone() };
    let mut hypotheses = Vec::new();

    // First, each positive atom by itself.
    for atom in &rule.positive {
        let relation = program.original(atom.relation);
        // A hidden copy is a generated relation for the benefit of observer rules. We probe the
        // user's relation instead.
        let reads_hidden_copy = relation != atom.relation;
        let probe = if reads_hidden_copy {
            isolate_atom(program, rule, atom)
        } else {
            Rule { positive: vec![atom.clone()], ..empty.clone() }
        };
        let explanation = DeadRule { rule, literal: atom.span, lacking: Some(relation) };
        hypotheses.push(Hypothesis { explanation, probe });
    }

    // Then ever longer prefixes of the body, in the order of evaluation.
    let blame = |literal, prefix: &Rule| Hypothesis {
        explanation: DeadRule { rule, literal, lacking: None },
        probe: prefix.clone(),
    };
    let mut prefix = empty;
    for atom in &rule.positive {
        prefix.positive.push(atom.clone());
        if prefix.positive.len() > 1 {
            hypotheses.push(blame(atom.span, &prefix));
        }
    }
    for condition in &rule.conditions {
        prefix.conditions.push(condition.clone());
        hypotheses.push(blame(literal_span(rule, condition), &prefix));
    }
    for atom in &rule.negative {
        prefix.negative.push(atom.clone());
        hypotheses.push(blame(atom.span, &prefix));
    }

    if hypotheses.is_empty() {
        hypotheses.push(blame(rule.span, &prefix));
    }
    hypotheses
}

/// Returns the literal that a condition comes from. For an expression in an atom, as in
/// `round(N + 1)`, that is the atom.
fn literal_span(rule: &Rule, condition: &Condition) -> Span {
    let span = condition.span();
    let mut atoms = rule.positive.iter().map(|atom| atom.span);
    atoms.find(|atom| (atom.start..atom.end).contains(&span.start)).unwrap_or(span)
}
