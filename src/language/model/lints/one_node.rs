//! Warns about rules that seem to be about all nodes, but that each node evaluates on its own
//! facts.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::placement::Placement;
use dedalus::program::{Destination, HeadTerm, Program, Rule, Term};
use itertools::Itertools;
use std::cell::LazyCell;

/// Warns about an operational rule such as `ups(count<N>) :- up(#N);`, whose result is always 1.
pub(super) fn check_aggregates(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.nodes.len() < 2 {
        return;
    }
    for rule in &program.rules {
        let Some(Term::Variable(location)) = rule.location else { continue };
        let aggregates_location = rule.head.terms.iter().any(|term| match term {
            HeadTerm::Aggregate(aggregate) => {
                aggregate.variable == location && aggregate.keys.is_empty()
            }
            HeadTerm::Expr(_) => false,
        });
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

/// Warns about a property that names no location, although it seems to be about several nodes. It
/// either joins a relation with itself, as in `two() :- leader(X), leader(Y), X != Y;`, or joins
/// relations that no node has together.
pub(super) fn check_properties(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.nodes.len() < 2 {
        return;
    }
    let placement = LazyCell::new(|| Placement::new(program));
    let is_suspect = |rule: &&Rule| {
        if rule.location.is_some() || rule.positive.len() < 2 {
            return false;
        }
        let Some(placement) = &*placement else { return has_self_join(rule) };
        let nodes = placement.body_nodes(rule);
        if nodes.is_empty() {
            rule.positive.iter().all(|atom| !placement.holds_at[atom.relation].is_empty())
        } else {
            has_self_join(rule) && !nodes.is_single()
        }
    };

    for property in program.properties.iter().filter(|property| property.promise.is_none()) {
        let mut rules = program.rules.iter().filter(|rule| rule.head.relation == property.relation);
        if let Some(rule) = rules.find(is_suspect) {
            diagnostics.push(sees_one_node(rule, &program.relation(property.relation).name));
        }
    }
}

fn has_self_join(rule: &Rule) -> bool {
    !rule.positive.iter().map(|atom| atom.relation).all_unique()
}

fn sees_one_node(rule: &Rule, relation: &str) -> Diagnostic {
    let message = format!("`{relation}` compares only facts of the same node");
    Diagnostic::at(codes::SEES_ONE_NODE, rule.span, message, "reads one node at a time")
        .help(
            "to compare several nodes, write their locations: \
             `leader(#N, X), leader(#M, Y), N != M`",
        )
        .help("if you mean one node, write its location: `leader(#N, X), leader(#N, Y)`")
}
