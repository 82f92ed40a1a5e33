//! *Normalization* (semantics §1, *Facts*): makes a relation static if it only keeps its initial
//! facts. This simplification is our own, and is closest to constant propagation.
//!
//! ```text
//! peer(#a, b)@1;  peer(#b, a)@1;      becomes      peer(#a, b);  peer(#b, a);
//! peer(P)@next :- peer(P);
//! ```
//!
//! Either way, both nodes have the same `peer` facts in every step. There are two conditions:
//!
//! - All facts of the relation are `@1`, and it is not declared as an `event`. A relation without
//!   facts qualifies, because "all instances" includes those that give it some.
//! - Its only rule is its exact persistence `r(X̄)@next :- r(X̄)`, with distinct variables.

use super::drafts::Drafts;
use crate::program::Rule;

/// Removes the persistence rules of such relations from the operational `rules`, and returns for
/// each relation whether it has become static.
pub(super) fn normalize(drafts: &Drafts<'_>, rules: &mut Vec<Rule>) -> Vec<bool> {
    let mut is_normalized = vec![false; drafts.relations.len()];
    let mut rule_counts = vec![0; drafts.relations.len()];
    for rule in rules.iter() {
        rule_counts[rule.head.relation] += 1;
    }
    for rule in rules.iter() {
        let head = rule.head.relation;
        is_normalized[head] = rule_counts[head] == 1 && rule.is_exact_persistence();
    }

    // A relation must not become static just because its other rule has an error.
    for draft in drafts.rules.iter().filter(|draft| !draft.is_valid) {
        is_normalized[draft.head.relation] = false;
    }
    for id in drafts.ids() {
        let entry = drafts.entry(id);
        if entry.has_static_fact || entry.has_later_fact || entry.declared_event.is_some() {
            is_normalized[id] = false;
        }
    }

    rules.retain(|rule| !is_normalized[rule.head.relation]);
    is_normalized
}
