//! Checks the atoms of observer rules that do not say at which node they are (semantics §1,
//! *Observer rules*). That is allowed only if it makes no difference in the instance.

use super::{Program, RelationId, RelationKind, Rule, RuleKind};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;

/// Returns an error for each atom that an observer rule reads at an unspecified node
/// ([`anywhere`](super::Environment::anywhere)), unless its relation is static and the same at all
/// nodes.
///
/// The relations named in `may_differ` count as differing, whatever facts the program has.
pub fn ambiguous_locations(program: &Program, may_differ: &[&str]) -> Vec<Diagnostic> {
    let mut errors = Vec::new();
    for &(relation, span) in &program.environment.anywhere {
        let name = program.relation(relation).name.as_str();
        if may_differ.contains(&name) || !is_same_at_all_nodes(program, relation) {
            errors.push(missing_location(program, relation, span));
        }
    }
    errors
}

fn is_same_at_all_nodes(program: &Program, id: RelationId) -> bool {
    let relation = program.relation(id);
    if relation.kind != RelationKind::Static || relation.observer {
        return false;
    }
    let facts_at = |node| {
        let at_node = program.facts.iter().filter(move |given| given.node == node);
        at_node.map(|given| &given.fact).filter(move |fact| fact.relation == id)
    };
    let Some(first) = program.node_ids().next() else { return true };
    program.node_ids().all(|node| facts_at(node).eq(facts_at(first)))
}

fn missing_location(program: &Program, relation: RelationId, span: Span) -> Diagnostic {
    let name = &program.relation(relation).name;
    let message = format!("this rule does not say at which node it reads `{name}`");
    let help =
        format!("write `{name}(#N, …)` for the node N, or `{name}(#_, …)` for at least one node");
    let mut error =
        Diagnostic::at(codes::OBSERVER_LOCATION, span, message, "expected a location").help(help);

    // A definition such as `idle() :- notin busy();` may be meant for the whole network.
    let negation = program
        .operational_rules_for(relation)
        .filter(|rule| rule.kind == RuleKind::Deductive && rule.location.is_none())
        .flat_map(|rule| &rule.negative)
        .find(|atom| !program.is_helper(atom.relation));
    if let Some(atom) = negation {
        let negated = &program.relation(atom.relation).name;
        error = error.help(format!(
            "each node derives `{name}` from its own `{negated}`; if you mean all nodes at once, \
             write locations in that rule instead, as in `{negated}(#_, …)`"
        ));
    }

    // Conversely, a network-wide relation in the same body may be meant for one node.
    let network_wide = program
        .observers
        .iter()
        .filter(|rule| span.starts_within(rule.span))
        .flat_map(Rule::reads)
        .filter(|id| program.environment.unlocated.contains(id))
        .find(|id| !program.is_history(*id) && !program.is_helper(*id));
    if let Some(id) = network_wide {
        let global = &program.relation(id).name;
        error = error.help(format!(
            "`{global}` is about the whole network; if you mean the same node, also write \
             `{global}(#N, …)` here and in its heads"
        ));
    }
    error
}
