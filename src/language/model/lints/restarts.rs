//! Reports a property of a step that cannot see a restart. Here, a restart lowers the term, but
//! it also erases the copy with which the invariant would have noticed:
//!
//! ```text
//! previous(T)@next :- term(T);
//! never regresses() :- previous(Old), term(New), New < Old;
//! ```

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::graph::reachable;
use dedalus::program::placement::possible_locations;
use dedalus::program::{Feature, Program, RelationId, Rule, RuleKind};
use itertools::Itertools as _;
use std::collections::BTreeSet;

/// Reports each copy that an invariant reads along with its original, if neither is durable.
pub(crate) fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if !program.has(Feature::Restarts) {
        return;
    }

    let invariants = Vec::from_iter(program.never_relations().map(|it| read_in_step(program, it)));
    for rule in &program.rules {
        let Some([copy, original]) = copied_state(program, rule) else { continue };
        let are_volatile = !program.durable.contains(&copy) && !program.durable.contains(&original);
        let are_compared =
            invariants.iter().any(|read| read.contains(&copy) && read.contains(&original));
        if !are_volatile || !are_compared {
            continue;
        }

        // The protocol may keep a copy for its own purposes, or only at nodes that do not restart.
        let can_restart =
            possible_locations(program, copy).into_iter().any(|node| program.faults.allow_at(node));
        let is_slip = can_restart && !is_read_by_protocol(program, copy);
        let code = if is_slip { codes::ERASED_EVIDENCE } else { codes::HIDDEN_BY_RESTART };

        let [copy, original] = [copy, original].map(|id| program.source_name(id));
        let message = format!("no invariant can see what a restart does to `{original}`");
        let label = "a restart erases this copy too";
        let problem = Diagnostic::at(code, rule.head.span, message, label);
        diagnostics.push(problem.help(format!("declare `durable {copy};`")));
    }
}

/// Returns whether a node sends something that depends on a relation, or stores it elsewhere.
fn is_read_by_protocol(program: &Program, copy: RelationId) -> bool {
    let name = program.source_name(copy);
    let acts = |rule: &&Rule| {
        rule.kind != RuleKind::Deductive && program.source_name(rule.head.relation) != name
    };
    program.cone_of_influence(program.rules.iter().filter(acts).flat_map(Rule::reads))[copy]
}

/// Returns the copy and the original, if a rule only stores another relation of the node's state.
fn copied_state(program: &Program, rule: &Rule) -> Option<[RelationId; 2]> {
    let head = rule.head.relation;
    let copy = match program.table_update(head) {
        Some((table, _)) => table,
        None if rule.kind == RuleKind::Inductive => head,
        None => return None,
    };
    let original = rule.reads().exactly_one().ok()?;
    let is_state =
        !program.is_event(original) && !program.is_edb(original) && !program.is_helper(original);
    if is_state && original != copy { Some([copy, original]) } else { None }
}

/// Returns the relations from which a step or a snapshot deduces one.
fn read_in_step(program: &Program, root: RelationId) -> BTreeSet<RelationId> {
    reachable([root], |relation| {
        let deduces =
            move |rule: &&Rule| rule.kind == RuleKind::Deductive && rule.head.relation == relation;
        program.rules_and_observers().filter(deduces).flat_map(Rule::reads)
    })
}
