//! Warns about liveness properties that a crash can satisfy (semantics §3, *Crashed nodes*).
//!
//! `finally` sees no fact of a crashed node, so a premise such as `forall (node(N) => proposed(#N))` turns false at the first
//! crash, and the property passes without testing anything. If a crash works against the property instead, the
//! counterexample shows it, so that case needs no warning.

use super::moments::atoms;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Feature, NegatedAtom, Program, PropertyKind, RelationId, Rule, RuleKind, Term};
use std::collections::BTreeMap;

/// Returns a warning for each negated atom that a crash makes true, if that helps a `finally` or `finally never` property to hold.
pub fn vacuous_premises(program: &Program) -> Vec<Diagnostic> {
    if !program.has(Feature::Crashes) {
        return Vec::new();
    }
    // The author of a rule with `crashed` has thought of crashes, and an aggregate has no polarity.
    let reads_crashed = |rule: &Rule| rule.reads().any(|read| Some(read) == program.environment.crashed);
    let is_examined =
        |rule: &&Rule| rule.kind == RuleKind::Deductive && !rule.head.is_aggregated() && !reads_crashed(rule);
    let mut unvisited: BTreeMap<(RelationId, bool), Vec<&Rule>> = BTreeMap::new();
    for rule in program.observers.iter().filter(is_examined) {
        for helps in [false, true] {
            unvisited.entry((rule.head.relation, helps)).or_default().push(rule);
        }
    }
    let liveness = program.properties.iter().filter(|property| property.kind.is_eventual());
    let mut open: Vec<_> =
        liveness.map(|property| (property.relation, property.kind == PropertyKind::Finally)).collect();
    let mut warnings = BTreeMap::new();
    while let Some((relation, helps)) = open.pop() {
        for rule in unvisited.remove(&(relation, helps)).into_iter().flatten() {
            open.extend(rule.positive.iter().map(|atom| (atom.relation, helps)));
            open.extend(rule.negative.iter().map(|atom| (atom.relation, !helps)));
            if helps {
                warnings.extend(true_after_crash(program, rule).map(|atom| (atom.span, warning(program, atom))));
            }
        }
    }
    warnings.into_values().collect()
}

/// Returns the first negated atom about one node, of which no positive atom shows that it is running.
fn true_after_crash<'r>(program: &Program, rule: &'r Rule) -> Option<&'r NegatedAtom> {
    let atoms = atoms(rule);
    let (positive, negative) = atoms.split_at(rule.positive.len());
    let is_local = |relation| !program.relation(relation).observer;
    let is_running = |node| positive.iter().any(|&(relation, at)| at == node && is_local(relation));
    let index =
        negative.iter().position(|&(relation, at)| is_local(relation) && at != Term::Anonymous && !is_running(at))?;
    Some(&rule.negative[index])
}

fn warning(program: &Program, atom: &NegatedAtom) -> Diagnostic {
    let name = &program.relation(program.original(atom.relation)).name;
    let message = format!("a crash hides `{name}` from `finally`, so the property may pass vacuously");
    Diagnostic::at(codes::HIDDEN_BY_CRASH, atom.span, message, "has no fact once this node has crashed").help(format!(
        "record `{name}` in a `history` relation, which survives the node, or add `notin crashed(#…)` to skip crashed nodes"
    ))
}
