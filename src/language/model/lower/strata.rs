//! Computes the strata of the deductive rules, which must not be recursive through negation or
//! aggregation (semantics §1, *Safety*).
//!
//! The dependency graph has an edge from each relation of a body to the head. The edge is *strict*
//! if the atom is negated or `exact`, or if the head has an aggregate. A strict edge inside a
//! strongly connected component is an error. Otherwise, the stratum of a relation is the maximum
//! number of strict edges on a path to it.
//!
//! Components are computed with Kosaraju's algorithm, because its implementation is not recursive
//! and programs may have chains of 10,000 rules. The time is linear in the size of the rules.

use crate::plain::Plain;
use crate::tree::RelationEntry;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{RelationId, Rule, RuleKind};
use dedalus::source::Span;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, EdgeIndex, NodeIndex};
use petgraph::visit::EdgeRef;
use rustc_hash::FxHashMap;
use std::collections::VecDeque;

/// Maximum number of literals of a cycle that a diagnostic shows.
const MAX_SHOWN: usize = 8;

#[derive(Clone, Copy)]
struct Edge {
    /// The reason why the edge is strict, if it is.
    strict: Option<Strict>,
    literal: Span,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Strict {
    Negation,
    Aggregation,
    Exactness,
}

/// Returns the stratum of each relation for the deductive rules among `rules`. The lowest stratum
/// is 0. Reports one cycle for each component with a strict edge. In an outline, a negated atom
/// that stands in for one of a comprehension is reported as aggregated.
pub(super) fn stratify<'r>(
    plain: &Plain,
    rules: impl IntoIterator<Item = &'r Rule>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<usize> {
    let relations = plain.relations.entries();
    let graph = dependency_graph(relations.len(), rules, &plain.outlined_comprehensions);
    // `kosaraju_scc` returns components in reverse topological order, but bodies must come first.
    let mut components = kosaraju_scc(&graph);
    components.reverse();
    let mut component_of = vec![0; relations.len()];
    for (component, members) in components.iter().enumerate() {
        for member in members {
            component_of[member.index()] = component;
        }
    }

    let mut strata = vec![0; relations.len()];
    let mut offending_edges = Vec::new();
    for (component, members) in components.iter().enumerate() {
        let mut stratum = 0;
        let mut strict_inner_edges = Vec::new();
        for edge in
            members.iter().flat_map(|member| graph.edges_directed(*member, petgraph::Incoming))
        {
            let source = edge.source().index();
            let is_strict = edge.weight().strict.is_some();
            if component_of[source] != component {
                let lowest_allowed = if is_strict { strata[source] + 1 } else { strata[source] };
                stratum = stratum.max(lowest_allowed);
            } else if is_strict {
                strict_inner_edges.push(edge.id());
            }
        }
        for member in members {
            strata[member.index()] = stratum;
        }
        offending_edges.extend(strict_inner_edges.into_iter().min());
    }

    offending_edges.sort_unstable();
    for edge in offending_edges {
        let cycle = shortest_cycle(&graph, &component_of, edge);
        diagnostics.push(unstratifiable(&graph, relations, &cycle));
    }
    strata
}

fn dependency_graph<'r>(
    relation_count: usize,
    rules: impl IntoIterator<Item = &'r Rule>,
    comprehensions: &[Span],
) -> DiGraph<(), Edge> {
    let mut graph = DiGraph::with_capacity(relation_count, relation_count);
    for _ in 0..relation_count {
        graph.add_node(());
    }

    let vertex = |id: RelationId| NodeIndex::new(id.index());
    for rule in rules.into_iter().filter(|rule| rule.kind == RuleKind::Deductive) {
        let head = vertex(rule.head.relation);
        let is_aggregated = rule.head.is_aggregated();
        for atom in &rule.positive {
            let strict = if is_aggregated {
                Some(Strict::Aggregation)
            } else if atom.exact {
                Some(Strict::Exactness)
            } else {
                None
            };
            graph.add_edge(vertex(atom.relation), head, Edge { strict, literal: atom.span });
        }
        for atom in &rule.negative {
            let is_collected = comprehensions.iter().any(|&span| atom.span.starts_within(span));
            let strict = Some(if is_collected { Strict::Aggregation } else { Strict::Negation });
            graph.add_edge(vertex(atom.relation), head, Edge { strict, literal: atom.span });
        }
    }
    graph
}

/// Returns a shortest cycle that starts with `first`, by a breadth-first search of its component.
fn shortest_cycle(
    graph: &DiGraph<(), Edge>,
    component_of: &[usize],
    first: EdgeIndex,
) -> Vec<EdgeIndex> {
    let (goal, start) = endpoints(graph, first);
    let mut reached_by = FxHashMap::default();
    let mut queue = VecDeque::from([start]);
    while let Some(vertex) = queue.pop_front() {
        if vertex == goal {
            break;
        }
        for edge in graph.edges(vertex) {
            let target = edge.target();
            let is_new = target != start && !reached_by.contains_key(&target);
            if is_new && component_of[target.index()] == component_of[start.index()] {
                reached_by.insert(target, edge);
                queue.push_back(target);
            }
        }
    }

    let mut cycle = Vec::new();
    let mut vertex = goal;
    while vertex != start {
        let edge = reached_by[&vertex];
        cycle.push(edge.id());
        vertex = edge.source();
    }
    cycle.push(first);
    cycle.reverse();
    cycle
}

fn endpoints(graph: &DiGraph<(), Edge>, edge: EdgeIndex) -> (NodeIndex, NodeIndex) {
    graph.edge_endpoints(edge).expect("an edge of this graph")
}

fn unstratifiable(
    graph: &DiGraph<(), Edge>,
    relations: &[RelationEntry],
    cycle: &[EdgeIndex],
) -> Diagnostic {
    let names = |edge: EdgeIndex| {
        let (from, to) = endpoints(graph, edge);
        (&relations[from.index()].name, &relations[to.index()].name)
    };
    let label = |edge: EdgeIndex| {
        let (from, to) = names(edge);
        match graph[edge].strict {
            None => format!("`{to}` depends on `{from}`"),
            Some(Strict::Negation) => format!("`{to}` depends on the absence of `{from}`"),
            Some(Strict::Aggregation) => format!("`{to}` aggregates over `{from}`"),
            Some(Strict::Exactness) => format!("`{to}` reads the final value of `{from}`"),
        }
    };

    let first = cycle[0];
    let (_, head) = names(first);
    let how = match graph[first].strict {
        Some(Strict::Aggregation) => "aggregation",
        Some(Strict::Exactness) => "`exact`",
        _ => "negation",
    };
    let message = format!("`{head}` depends on itself through {how} in one step");
    let mut diagnostic =
        Diagnostic::at(codes::NOT_STRATIFIABLE, graph[first].literal, message, label(first));
    for &edge in cycle[1..].iter().take(MAX_SHOWN - 1) {
        diagnostic = diagnostic.with_label(graph[edge].literal, label(edge));
    }
    if cycle.len() > MAX_SHOWN {
        diagnostic = diagnostic
            .help(format!("the cycle has {} rules; the first {MAX_SHOWN} are shown", cycle.len()));
    }
    diagnostic.help("let one rule of the cycle take effect later, with `@next` or `@async`")
}
