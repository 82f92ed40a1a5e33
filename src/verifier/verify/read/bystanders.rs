//! Rejects a `finally` or `reachable` that a node satisfies without taking part (E0312).
//!
//! Every node evaluates a rule that names no location, and one is enough for these properties. So
//! `finally done() :- forall (job(J) => finished(J));` is true at a client, which has no jobs,
//! whatever the server does. To notice this in any form, we evaluate the rule on nothing but the
//! initial facts that all nodes share.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Fact, Program, PropertyKind, Rule, RuleKind, When};
use itertools::Itertools;
use model::Model;
use semantics::eval::LocalStep as _;
use semantics::eval::naive::Naive;
use std::collections::BTreeSet;

/// Reading must stay quick, so a step with more facts is not examined.
const MAX_FACTS: usize = 256;

pub(super) fn slips(program: &Program, model: &Model) -> Vec<Diagnostic> {
    let goals = program
        .properties
        .iter()
        .filter(|it| matches!(it.kind, PropertyKind::Finally | PropertyKind::Reachable));
    let goals = BTreeSet::from_iter(goals.map(|it| it.relation));
    let rules = program.rules.iter().filter(|rule| {
        goals.contains(&rule.head.relation)
            && rule.kind == RuleKind::Deductive
            && rule.location.is_none()
            && !asks_for_any_node(model, rule)
    });
    rules.filter(|rule| fires_at_bystanders(program, rule)).map(|it| slip(program, it)).collect()
}

/// Whether the author has written `#_` in each atom of a rule.
fn asks_for_any_node(model: &Model, rule: &Rule) -> bool {
    let written = model.written.clauses().find(|clause| clause.span == rule.span);
    written.is_some_and(|clause| clause.atoms().iter().all(|atom| atom.location.is_written()))
}

/// Whether a rule fires on the shared facts alone, although it can read others. That must happen at
/// two nodes, because a helper may well select a single one.
fn fires_at_bystanders(program: &Program, rule: &Rule) -> bool {
    let is_read = program.cone_of_influence(rule.reads());
    let shared = shared_facts(program, &is_read);

    let is_static = program.static_relations();
    let mut given = program.facts.iter().filter(|given| is_read[given.fact.relation]);
    let reads_only_shared = rule.reads().all(|relation| is_static[relation])
        && given.all(|given| shared.contains(&given.fact));
    if reads_only_shared || shared.len() > MAX_FACTS {
        return false;
    }

    let mut views = program.clone();
    views.rules.retain(|it| it.kind == RuleKind::Deductive && is_read[it.head.relation]);
    let mut evaluator = Naive::new(&views, MAX_FACTS);
    let mut satisfied = program.node_ids().filter(|&node| {
        let step = evaluator.step(node, &shared);
        step.and_then(|step| evaluator.fires(rule, node, &step.derived)) == Ok(true)
    });
    satisfied.nth(1).is_some()
}

/// Returns the static facts and the initial state that every node has of some relations.
fn shared_facts(program: &Program, is_read: &[bool]) -> BTreeSet<Fact> {
    let initial = program.facts.iter().filter(|given| {
        is_read[given.fact.relation]
            && !program.is_event(given.fact.relation)
            && matches!(given.when, When::Always | When::Step(1))
    });
    let holders = initial.map(|it| (&it.fact, it.node)).unique().counts_by(|(fact, _)| fact);
    let shared = holders.into_iter().filter(|&(_, count)| count == program.nodes.len());
    shared.map(|(fact, _)| fact.clone()).collect()
}

fn slip(program: &Program, rule: &Rule) -> Diagnostic {
    let name = &program.relation(rule.head.relation).name;
    let message = format!("`{name}` is true at any node that takes no part in the protocol");
    let label = "each node evaluates this on its own facts, and one node is enough";
    Diagnostic::at(codes::GOAL_AT_ONE_NODE, rule.span, message, label)
        .help("for all nodes, write `forall (job(#N, J) => done(#N, J))` or `notin busy(#_)`")
        .help("for one node, write its location: `notin busy(#server)`")
}
