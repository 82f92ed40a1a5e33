//! Recognizes tables whose key holds by the form of their rules, so that its check need not see
//! their rows.
//!
//! A step keeps the old row of a key only if it writes no new one. So the key holds if no step
//! writes two rows, as in `buffer(N, V)@next :- entry(N, V);` at a `serial` node.

use super::bounds::{atom_arguments, head_arguments};
use super::rule_index::RuleIndex;
use dedalus::plant_bug;
use dedalus::program::{
    Atom, NegatedAtom, Promise, Property, RelationId, Rule, RuleKind, Term, VariableId,
};
use explorer::reduction::ReductionBug;
use itertools::Itertools;

/// Views are followed back to an arrival through at most this many rules.
const MAX_DEPTH: usize = 4;

/// Returns whether a property is the key of a table, and holds in each step of each run.
pub(super) fn is_evident_key(rules: &RuleIndex<'_>, property: &Property) -> bool {
    let program = rules.program;
    let Some(Promise::Key(table)) = property.promise else { return false };
    let Ok(key) = program.keys.iter().filter(|key| key.relation == table).exactly_one() else {
        return false;
    };
    if !key.is_implicit || rules.has_facts(table) || program.merges(table) {
        return false;
    }

    let (keeping, writing): (Vec<&Rule>, Vec<&Rule>) =
        rules.writers(table).partition(|rule| rule.repeated_atom().is_some());
    let (&[keeping], &[writing]) = (&keeping[..], &writing[..]) else { return false };
    let [written] = &writing.positive[..] else { return false };
    let copies_rows = writing.kind == RuleKind::Inductive
        && head_arguments(writing) == atom_arguments(written)
        && !written.terms.contains(&Term::Anonymous);

    let excludes_written_key = |atom: &NegatedAtom| {
        let is_right = |column: usize| match atom.terms[column].expr() {
            Some(expr) => {
                key.columns.contains(&column) && keeping.head.terms[column].expr() == Some(expr)
            }
            None => true,
        };
        atom.relation == written.relation && (0..atom.terms.len()).all(is_right)
    };
    let is_serial = program.node_ids().all(|node| program.is_serial(node));
    let writes_one_row = is_serial && arrivals(rules, written.relation, MAX_DEPTH).is_some();
    plant_bug!(rules.mutation, ReductionBug::WindowTableKey, writes_one_row = true);
    copies_rows && keeping.negative.iter().any(excludes_written_key) && writes_one_row
}

/// If a relation has at most one fact in a step of a `serial` node, because each fact is computed
/// from the one that arrives, returns the relations of such arrivals.
fn arrivals(rules: &RuleIndex<'_>, relation: RelationId, depth: usize) -> Option<Vec<RelationId>> {
    if depth == 0 || rules.has_facts(relation) {
        return None;
    }
    if rules.writers(relation).all(|rule| rule.kind == RuleKind::Async) {
        return Some(vec![relation]);
    }

    let mut all_arrivals = Vec::new();
    for rule in rules.writers(relation) {
        if rule.kind != RuleKind::Deductive {
            return None;
        }
        let determines_head = |atom: &&Atom| {
            let is_bound = |variable: VariableId| atom.terms.contains(&Term::Variable(variable));
            !rule.head.is_aggregated() && rule.head.variables().all(is_bound)
        };
        let mut causes = rule.positive.iter().filter(determines_head);
        all_arrivals.extend(causes.find_map(|atom| arrivals(rules, atom.relation, depth - 1))?);
    }
    if all_arrivals.iter().all_unique() { Some(all_arrivals) } else { None }
}
