//! Overapproximates the nodes at which each rule can fire.
//!
//! All nodes run all rules, but most rules are meant for one role. If only the node `s` has
//! `server()`, an explanation of a missing reply should not report that
//! `reply(#C)@async :- server(), request(C);` fails at every client.

use dedalus::program::{Destination, Expr, NodeId, Program, RelationId, Rule, Term};
use std::collections::BTreeSet;

type Nodes = BTreeSet<NodeId>;

/// Returns, for each of [`Program::rules`], the nodes at which all its positive atoms can have
/// facts. A rule that can fire nowhere gets all nodes, so that an explanation says what it lacks.
pub(super) fn nodes_by_rule(program: &Program) -> Vec<Nodes> {
    let by_relation = nodes_by_relation(program);
    let mut by_rule = Vec::new();
    for rule in &program.rules {
        let nodes = body_nodes(program, rule, &by_relation);
        by_rule.push(if nodes.is_empty() { program.node_ids().collect() } else { nodes });
    }
    by_rule
}

/// Computes the nodes at which each relation can have facts, as a least fixpoint.
fn nodes_by_relation(program: &Program) -> Vec<Nodes> {
    let mut by_relation = vec![Nodes::new(); program.relations.len()];
    for (relation, nodes) in RelationId::enumerate(&mut by_relation) {
        if program.is_built_in(relation) {
            nodes.extend(program.node_ids());
        }
    }
    for initial in &program.facts {
        by_relation[initial.fact.relation].insert(initial.node);
    }

    loop {
        let mut has_grown = false;
        for rule in &program.rules {
            for node in head_nodes(program, rule, &by_relation) {
                if by_relation[rule.head.relation].insert(node) {
                    has_grown = true;
                }
            }
        }
        if !has_grown {
            return by_relation;
        }
    }
}

fn body_nodes(program: &Program, rule: &Rule, by_relation: &[Nodes]) -> Nodes {
    let mut nodes: Nodes = match rule.location {
        Some(Term::Constant(name)) => program.node_of(name).into_iter().collect(),
        _ => program.node_ids().collect(),
    };
    for atom in &rule.positive {
        nodes.retain(|node| by_relation[atom.relation].contains(node));
    }
    nodes
}

fn head_nodes(program: &Program, rule: &Rule, by_relation: &[Nodes]) -> Nodes {
    let origins = body_nodes(program, rule, by_relation);
    if origins.is_empty() {
        return Nodes::new();
    }
    match rule.head.destination {
        Destination::Here => origins,
        Destination::At(Expr::Constant(name)) => program.node_of(name).into_iter().collect(),
        Destination::At(_) | Destination::Everywhere => program.node_ids().collect(),
    }
}
