//! Finds properties that look in the wrong place: they read a relation at a named node that never
//! has it, although another node does (semantics §3).
//!
//! For example, `bad() :- decided(#client, abort)` can never fire if only the server decides.

use super::CheckCase;
use dedalus::diagnostic::codes;
use dedalus::program::resolve::possible_locations;
use dedalus::program::{
    Atom, Expr, Head, NegatedTerm, NodeId, Program, Property, RelationId, Rule, RuleKind, Spelling,
    Term,
};
use dedalus::source::Span;
use std::collections::BTreeSet;
use verify::probe::{BodyTruth, Prober, SamplingGoal};

/// An atom with which a property reads a relation at a named node.
#[derive(Debug, Clone, Copy)]
pub struct LocatedRead<'p> {
    /// The property that depends on the atom.
    pub property: &'p Property,
    /// The rule that has the atom.
    pub rule: &'p Rule,
    /// The position of the atom.
    pub span: Span,
    /// The relation of the atom, or its original if the atom reads a hidden copy.
    pub relation: RelationId,
    /// The node at which the atom reads.
    pub node: NodeId,
}

/// A read at a node that has no fact of the relation in any run.
#[derive(Debug, Clone)]
pub struct WrongNode<'p> {
    /// The atom that never matches.
    pub read: LocatedRead<'p>,
    /// Nodes that have such a fact in some run. There is at least one.
    pub holders: Vec<NodeId>,
}

/// Returns the atoms at named nodes in the rules of these properties and of their helpers, except
/// those with an `// allow:` comment. A helper is a relation that a property depends on, but the
/// protocol does not.
pub(crate) fn located_reads<'p>(
    case: &CheckCase<'p>,
    properties: &[&'p Property],
) -> Vec<LocatedRead<'p>> {
    let program = case.program;
    if program.spelling == Spelling::FirstColumn {
        return Vec::new();
    }

    // A relation that feeds a message or the next state is part of the protocol, and not a helper.
    let is_goal =
        |relation| program.properties.iter().any(|property| property.relation == relation);
    let effects = program
        .rules
        .iter()
        .filter(|rule| rule.kind != RuleKind::Deductive && !is_goal(rule.head.relation));
    let is_protocol = case.analysis.dependencies.read_by(effects.map(|rule| rule.head.relation));

    let mut reads = Vec::new();
    let mut visited = BTreeSet::new();
    for &property in properties {
        let mut stack = vec![property.relation];
        while let Some(head) = stack.pop() {
            if !visited.insert(head) {
                continue;
            }
            let rules = program.rules_and_observers();
            for rule in rules.filter(|rule| rule.head.relation == head) {
                stack.extend(rule.reads().filter(|read| !is_protocol[*read]));
                reads.extend(reads_of_rule(program, property, rule));
            }
        }
    }

    // A shorthand can expand to several rules with the same atom.
    reads.sort_by_key(|read| read.span);
    reads.dedup_by_key(|read| read.span);
    reads.retain(|read| !case.sources.allows(codes::VACUOUS_GOAL, read.span));
    reads
}

fn reads_of_rule<'p>(
    program: &Program,
    property: &'p Property,
    rule: &'p Rule,
) -> Vec<LocatedRead<'p>> {
    let positive =
        rule.positive.iter().map(|atom| (atom.relation, atom.span, atom.terms.first().copied()));
    let negative = rule.negative.iter().map(|atom| match atom.terms.first() {
        Some(NegatedTerm::Expr(Expr::Constant(value))) => {
            (atom.relation, atom.span, Some(Term::Constant(*value)))
        }
        _ => (atom.relation, atom.span, None),
    });

    let mut reads = Vec::new();
    for (relation, span, first_term) in positive.chain(negative) {
        // Each atom of an observer rule has its own location, as its first term.
        let location =
            if program.relation(rule.head.relation).observer { first_term } else { rule.location };
        let relation = program.original(relation);
        let is_generated = program.is_hidden(relation) || program.helpers.contains(&relation);
        if is_generated || program.is_built_in(relation) || program.relation(relation).observer {
            continue;
        }
        if let Some(Term::Constant(name)) = location
            && let Some(node) = program.node_of(name)
        {
            reads.push(LocatedRead { property, rule, span, relation, node });
        }
    }
    reads
}

/// Returns the reads at a wrong node. A node is not wrong if it gets the relation in one of the
/// `variants` of the instance, such as one that allows a restart.
pub fn find<'p>(
    reads: &[LocatedRead<'p>],
    prober: &Prober<'_>,
    variants: &[Prober<'_>],
) -> Vec<WrongNode<'p>> {
    let program = prober.program;
    let bodies: Vec<Rule> =
        reads.iter().map(|read| any_fact_probe(program, read, read.node)).collect();
    let sampled = prober.sample(&bodies, SamplingGoal::FirstHits).truths;

    let mut wrong_nodes = Vec::new();
    for ((&read, body), truth) in reads.iter().zip(bodies).zip(sampled) {
        if is_seen(truth) {
            continue;
        }
        let possible = Vec::from_iter(possible_locations(program, read.relation));
        let holders = find_holders(&read, &possible, prober);
        if holders.is_empty() {
            continue;
        }

        let probe = [body];
        let never_has_fact =
            !possible.contains(&read.node) || prober.probe(&probe) == [BodyTruth::Never];
        let has_fact_in = |variant: &Prober<'_>| {
            is_seen(variant.sample(&probe, SamplingGoal::FirstHits).truths[0])
        };
        if never_has_fact && !variants.iter().any(has_fact_in) {
            wrong_nodes.push(WrongNode { read, holders });
        }
    }
    wrong_nodes
}

/// Returns those `possible` nodes that are seen to have a fact of the relation that is read.
fn find_holders(read: &LocatedRead<'_>, possible: &[NodeId], prober: &Prober<'_>) -> Vec<NodeId> {
    let probes: Vec<Rule> =
        possible.iter().map(|&node| any_fact_probe(prober.program, read, node)).collect();
    let mut truths = prober.sample(&probes, SamplingGoal::FirstHits).truths;

    // A relation that `never` forbids is empty everywhere, so an exhaustive search for a holder
    // pays only if the rules alone show that the node is wrong.
    if !possible.contains(&read.node) && !truths.iter().copied().any(is_seen) {
        truths = prober.probe(&probes);
    }
    possible
        .iter()
        .zip(truths)
        .filter(|&(_, truth)| is_seen(truth))
        .map(|(&node, _)| node)
        .collect()
}

fn is_seen(truth: BodyTruth) -> bool {
    matches!(truth, BodyTruth::Sometimes(_))
}

/// Returns a rule whose body is true if `node` has any fact of the relation that is read.
fn any_fact_probe(program: &Program, read: &LocatedRead<'_>, node: NodeId) -> Rule {
    let LocatedRead { relation, span, rule, .. } = *read;
    let terms = vec![Term::Anonymous; program.relation(relation).arity];
    Rule {
        kind: RuleKind::Deductive,
        head: Head { relation, terms: Vec::new(), ..rule.head.clone() },
        location: Some(Term::Constant(program.node_value(node))),
        positive: vec![Atom { relation, terms, time: None, exact: false, span }],
        conditions: Vec::new(),
        negative: Vec::new(),
        variables: Vec::new(),
        can_err: false,
        span: rule.span,
    }
}
