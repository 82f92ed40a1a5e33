//! Rejects a static fact that an `@next` rule treats as state. Here, `round(#a, 0)` lacks its
//! `@1`, so it stays true after the rule has moved on to the next round:
//!
//! ```text
//! round(#a, 0);
//! round(N + 1)@next :- round(N), timeout();
//! ```

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{InitialFact, Program, RelationId, Rule, RuleKind, Term, Value, When};
use rustc_hash::FxHashMap;

pub(super) fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let mut updates = update_rules(program);
    for given in program.facts.iter().filter(|given| given.when == When::Always) {
        let Some(rules) = updates.get(&given.fact.relation) else { continue };
        let Some(rule) = rules.iter().find(|rule| may_read(program, rule, given)) else { continue };

        let fact = program.show_fact(given.node, &given.fact);
        let message =
            format!("`{fact}` is true in every step, so no rule can remove or replace it");
        diagnostics.push(
            Diagnostic::at(codes::STATIC_STATE, given.span, message, "missing `@1`")
                .with_label(rule.span, "this rule computes the next state")
                .help("if the fact is the initial state, write `@1` after it"),
        );
        // One error for each relation is enough.
        updates.remove(&given.fact.relation);
    }
}

/// Returns the `@next` rules of each relation that is meant to lose facts.
fn update_rules(program: &Program) -> FxHashMap<RelationId, Vec<&Rule>> {
    let mut updates: FxHashMap<RelationId, Vec<&Rule>> = FxHashMap::default();
    for rule in program.rules_of_kind(RuleKind::Inductive) {
        // A static fact can be meant to start a sequence, as in `c(N + 1)@next :- c(N), N < 7;`.
        let is_sequence = rule.reads().count() == 1 && rule.repeated_atom().is_none();
        if !is_sequence {
            updates.entry(rule.head.relation).or_default().push(rule);
        }
    }

    // In a relation that only grows, it makes no difference whether a fact has `@1`.
    updates.retain(|&relation, rules| {
        !program.merges(relation) && !rules.iter().any(|rule| rule.is_exact_persistence())
    });
    updates
}

/// Returns whether a positive atom of a rule matches a fact, judging by its constants.
fn may_read(program: &Program, rule: &Rule, given: &InitialFact) -> bool {
    let node = program.node_value(given.node);
    let mut atoms = rule.positive.iter().filter(|atom| atom.relation == given.fact.relation);
    rule.location.is_none_or(|location| may_match(location, node))
        && atoms.any(|atom| {
            atom.terms.iter().zip(&given.fact.values).all(|(&term, &value)| may_match(term, value))
        })
}

fn may_match(term: Term, value: Value) -> bool {
    match term {
        Term::Constant(constant) => constant == value,
        Term::Variable(_) | Term::Anonymous => true,
    }
}
