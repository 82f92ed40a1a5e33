//! Finds persistence rules, which copy facts of a relation to the next step.
//!
//! *Exact* persistence is a rule `p(X̄)@next :- p(X̄)` with distinct variables, and copies every
//! fact ([`Rule::is_exact_persistence`]). A relation that is the head of an async rule is *guarded*
//! if it has this rule (semantics §4).
//!
//! *Narrowing* persistence is a rule `p(X̄)@next :- p(X̄), …`. It copies only the facts that meet
//! the rest of the body, and never creates a new one. Mutable relations in Dedalus use such a rule
//! with `notin p_del(X̄)`.

use dedalus::program::{Atom, Program, RelationId, RelationKind, Rule};
use std::collections::BTreeSet;

/// Returns for each relation whether it has its exact persistence rule. Indexed by
/// [`dedalus::program::RelationId`].
pub fn guarded(program: &Program) -> Vec<bool> {
    heads(program, |rule| rule.is_exact_persistence())
}

/// Returns for each relation whether its facts persist until a rule explicitly ends that. Indexed
/// by [`dedalus::program::RelationId`].
///
/// This is so if it has a narrowing persistence rule whose other positive atoms are on static EDB
/// relations. So all guarded relations are included.
pub fn persisted(program: &Program) -> Vec<bool> {
    heads(program, |rule| {
        let Some(copied) = rule.repeated_atom() else { return false };
        let is_static = |atom: &Atom| program.relation(atom.relation).kind == RelationKind::Static;
        rule.positive.iter().enumerate().all(|(index, atom)| index == copied || is_static(atom))
    })
}

/// Returns for each relation whether it is the head of a `wanted` rule.
fn heads(program: &Program, wanted: impl Fn(&Rule) -> bool) -> Vec<bool> {
    let mut marked = vec![false; program.relations.len()];
    for rule in program.rules.iter().filter(|rule| wanted(rule)) {
        marked[rule.head.relation] = true;
    }
    marked
}

/// Returns the messages that some rule carries into the next step, if only at one node or under a
/// condition.
pub(crate) fn carried_messages(program: &Program) -> BTreeSet<RelationId> {
    let carrying = program.rules.iter().filter(|rule| rule.repeated_atom().is_some());
    carrying.map(|rule| rule.head.relation).filter(|&id| program.is_message(id)).collect()
}
