//! Reports rules that seem to be about all nodes, but that each node evaluates on its own facts.

use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::placement::Placement;
use dedalus::program::{Atom, Destination, Program, Rule, Term};
use itertools::Itertools;
use std::cell::LazyCell;

/// Rejects an operational rule such as `ups(count<N>) :- up(#N);`, whose result is always 1.
pub(super) fn check_aggregates(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.nodes.len() < 2 {
        return;
    }
    for rule in &program.rules {
        let Some(Term::Variable(location)) = rule.location else { continue };
        let aggregates_location = rule
            .head
            .aggregates()
            .any(|aggregate| aggregate.variable == location && aggregate.keys.is_empty());
        if aggregates_location && matches!(rule.head.destination, Destination::Here) {
            diagnostics.push(counts_itself(rule, &rule.variables[location]));
        }
    }
}

fn counts_itself(rule: &Rule, location: &str) -> Diagnostic {
    let message = format!("this aggregate over `{location}` reads one node at a time");
    let label = "each node reads only its own facts";
    Diagnostic::at(codes::COUNTS_ITSELF, rule.head.span, message, label)
        .help(
            "to aggregate over all nodes, use a relation that only properties read, and write it \
             without `#`",
        )
        .help("in a protocol, send the facts to one node with an `@async` rule")
}

/// Reports a property that names no location, although it seems to be about several nodes. It is an
/// error if it joins relations that no node has together. A join of a relation with itself, as in
/// `two() :- leader(X), leader(Y), X != Y;`, may be meant for each node, so it gets a warning.
pub(super) fn check_properties(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.nodes.len() < 2 {
        return;
    }
    let placement = LazyCell::new(|| Placement::new(program));
    let suspicion = |rule: &Rule| {
        if rule.location.is_some() || rule.positive.len() < 2 {
            return None;
        }
        let self_join = has_self_join(rule).then_some(codes::SEES_ONE_NODE);
        let Some(placement) = &*placement else { return self_join };
        let nodes = placement.body_nodes(rule);
        if nodes.is_empty() {
            let is_somewhere = |atom: &Atom| !placement.holds_at[atom.relation].is_empty();
            rule.positive.iter().all(is_somewhere).then_some(codes::GOAL_AT_ONE_NODE)
        } else {
            self_join.filter(|_| !nodes.is_single())
        }
    };

    for property in program.stated_properties() {
        let rules = program.operational_rules_for(property.relation);
        let suspects = rules.filter_map(|rule| Some((suspicion(rule)?, rule)));
        if let Some((code, rule)) = suspects.min_by_key(|(code, _)| code.severity()) {
            diagnostics.push(sees_one_node(code, rule, &program.relation(property.relation).name));
        }
    }
}

fn has_self_join(rule: &Rule) -> bool {
    !rule.positive.iter().map(|atom| atom.relation).all_unique()
}

fn sees_one_node(code: Code, rule: &Rule, relation: &str) -> Diagnostic {
    let message = format!("`{relation}` compares only facts of the same node");
    Diagnostic::at(code, rule.span, message, "reads one node at a time")
        .help(
            "to compare several nodes, write their locations: \
             `leader(#N, X), leader(#M, Y), N != M`",
        )
        .help("if you mean one node, write its location: `leader(#N, X), leader(#N, Y)`")
}
