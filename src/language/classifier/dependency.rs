//! The dependency graph of the operational rules, and queries that the other analyses share.
//!
//! The nodes of the graph are relations. Each literal of a rule is an edge from the relation that
//! it reads to the relation that the rule derives. So edges point in the direction of data flow.
//! The time of each query is linear in the size of the program. No query is recursive, because
//! programs may have chains of a million rules.

use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use dedalus::source::Span;
use itertools::Itertools;
use petgraph::Direction;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{EdgeFiltered, EdgeRef};
use std::collections::VecDeque;
use std::iter::successors;

/// How a literal reads its relation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sign {
    /// A positive atom of a rule without aggregates.
    Positive,
    /// A negated atom.
    Negated,
    /// A positive atom of a rule whose head has an aggregate.
    Aggregated,
    /// A positive atom with `exact`, which reads the final value of a column that merges.
    Exact,
}

/// An edge of the dependency graph: one literal of one rule.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Dependency {
    /// When the head of the rule holds, relative to its body.
    pub kind: RuleKind,
    /// How the literal reads its relation.
    pub sign: Sign,
    /// The rule that contains the literal.
    pub rule: RuleId,
    /// The position of the literal in the source.
    pub span: Span,
}

impl Dependency {
    /// Returns whether the rule is inductive or async.
    pub(crate) fn is_temporal(&self) -> bool {
        self.kind != RuleKind::Deductive
    }
}

/// The dependency graph with its strongly connected components.
#[derive(Debug, Clone)]
pub struct Dependencies {
    graph: DiGraph<RelationId, Dependency>,
    components: Vec<Vec<RelationId>>,
    /// For each relation, its index in `components`.
    component: Vec<usize>,
}

impl Dependencies {
    /// Builds the graph of all operational rules of `program`, in linear time.
    pub fn of(program: &Program) -> Self {
        let mut graph = DiGraph::with_capacity(program.relations.len(), program.rules.len());
        for id in program.relation_ids() {
            graph.add_node(id);
        }

        for (id, rule) in RuleId::enumerate(&program.rules) {
            let head = node(rule.head.relation);
            let is_aggregated = rule.head.is_aggregated();
            let edge = |sign, span| Dependency { kind: rule.kind, sign, rule: id, span };
            for atom in &rule.positive {
                let sign = if is_aggregated {
                    Sign::Aggregated
                } else if atom.exact {
                    Sign::Exact
                } else {
                    Sign::Positive
                };
                graph.add_edge(node(atom.relation), head, edge(sign, atom.span));
            }
            for atom in &rule.negative {
                graph.add_edge(node(atom.relation), head, edge(Sign::Negated, atom.span));
            }
        }

        // In petgraph, Tarjan's algorithm is recursive, whereas Kosaraju's is not.
        let components = in_order(kosaraju_scc(&graph));
        let component = component_indices(&components);
        Dependencies { graph, components, component }
    }

    /// Iterates over all edges, with the relation that is read and the relation that is derived.
    /// The order is that of the rules, and positive literals come before negated ones.
    pub fn edges(&self) -> impl Iterator<Item = (RelationId, RelationId, &Dependency)> {
        self.graph
            .edge_references()
            .map(|edge| (relation(edge.source()), relation(edge.target()), edge.weight()))
    }

    /// Iterates over the edges into `head`, with the relation that each reads. The order is
    /// deterministic but otherwise unspecified.
    pub(crate) fn edges_into(
        &self,
        head: RelationId,
    ) -> impl Iterator<Item = (RelationId, &Dependency)> {
        self.graph
            .edges_directed(node(head), Direction::Incoming)
            .map(|edge| (relation(edge.source()), edge.weight()))
    }

    /// Returns the strongly connected components, each sorted. A component comes after those that
    /// it reads.
    pub fn components(&self) -> &[Vec<RelationId>] {
        &self.components
    }

    /// Returns the component of a relation, as index into [`Self::components`].
    pub fn component(&self, relation: RelationId) -> usize {
        self.component[relation]
    }

    /// Returns the strongly connected components of a part of the graph: only the edges for which
    /// `keep` returns true. `keep` receives the relation that the edge derives. The order is that
    /// of [`Self::components`].
    pub(crate) fn components_where(
        &self,
        keep: impl Fn(RelationId, &Dependency) -> bool,
    ) -> Vec<Vec<RelationId>> {
        let kept =
            EdgeFiltered::from_fn(&self.graph, |edge| keep(relation(edge.target()), edge.weight()));
        in_order(kosaraju_scc(&kept))
    }

    /// Returns whether an edge from `from` to `to` is on a cycle.
    pub fn on_cycle(&self, from: RelationId, to: RelationId) -> bool {
        self.component(from) == self.component(to)
    }

    /// Returns for each relation whether it depends on one of `seeds`, directly or indirectly. The
    /// seeds count, too. Indexed by [`RelationId`].
    pub fn depending_on(&self, seeds: impl IntoIterator<Item = RelationId>) -> Vec<bool> {
        self.reach(seeds, Direction::Outgoing)
    }

    /// Returns for each relation whether one of `seeds` depends on it, directly or indirectly. The
    /// seeds count, too. Indexed by [`RelationId`].
    pub fn read_by(&self, seeds: impl IntoIterator<Item = RelationId>) -> Vec<bool> {
        self.reach(seeds, Direction::Incoming)
    }

    fn reach(
        &self,
        seeds: impl IntoIterator<Item = RelationId>,
        direction: Direction,
    ) -> Vec<bool> {
        let mut reached = vec![false; self.graph.node_count()];
        let mut stack: Vec<NodeIndex> = seeds.into_iter().map(node).collect();
        while let Some(current) = stack.pop() {
            if reached[current.index()] {
                continue;
            }
            reached[current.index()] = true;
            let neighbors = self.graph.neighbors_directed(current, direction);
            stack.extend(neighbors.filter(|neighbor| !reached[neighbor.index()]));
        }
        reached
    }
}

/// Finds shortest cycles for diagnostics. The total time is linear in the size of the graph.
///
/// One breadth-first search for each literal would take quadratic time in a large component. So
/// after a certain amount of work, diagnostics list members of the component instead of a cycle.
#[derive(Debug)]
pub struct CycleFinder<'a> {
    dependencies: &'a Dependencies,
    /// For each relation, how it was last reached.
    visits: Vec<Visit>,
    /// The number of the current search, which saves clearing `visits` between searches.
    search: u32,
    /// How many more edges all searches together may follow.
    edges_left: usize,
}

#[derive(Debug, Clone, Copy, Default)]
struct Visit {
    search: u32,
    parent: Option<RelationId>,
}

impl<'a> CycleFinder<'a> {
    /// Creates a finder with a new limit on the amount of work.
    pub fn new(dependencies: &'a Dependencies) -> Self {
        let graph = &dependencies.graph;
        CycleFinder {
            dependencies,
            visits: vec![Visit::default(); graph.node_count()],
            search: 0,
            edges_left: 1000 + 8 * (graph.edge_count() + graph.node_count()),
        }
    }

    /// Finds a shortest cycle through an edge from `from` to `to`, as the list
    /// `[from, to, …, from]`. Returns `None` if there is no cycle or if the limit on work is
    /// reached.
    pub fn through(&mut self, from: RelationId, to: RelationId) -> Option<Vec<RelationId>> {
        if !self.dependencies.on_cycle(from, to) {
            return None;
        }

        let component = self.dependencies.component(from);

        // The rest of the cycle is a shortest path back from `to` to `from`.
        self.search += 1;
        self.visits[to] = Visit { search: self.search, parent: None };
        let mut queue = VecDeque::from([to]);
        while let Some(current) = queue.pop_front() {
            if current == from {
                return Some(self.cycle_back_to(from));
            }
            for next in self.dependencies.graph.neighbors(node(current)).map(relation) {
                self.edges_left = self.edges_left.checked_sub(1)?;
                let is_new = self.visits[next].search != self.search;
                if is_new && self.dependencies.component(next) == component {
                    self.visits[next] = Visit { search: self.search, parent: Some(current) };
                    queue.push_back(next);
                }
            }
        }
        None
    }

    /// Returns `from`, followed by the path on which the current search reached it.
    fn cycle_back_to(&self, from: RelationId) -> Vec<RelationId> {
        let mut cycle = Vec::from_iter(successors(Some(from), |&child| self.visits[child].parent));
        cycle.push(from);
        cycle.reverse();
        cycle
    }

    /// Describes the cycle as text, such as `a → b → a`. Long cycles are shortened. If no cycle was
    /// found, the text lists members of the component.
    pub fn describe(&mut self, program: &Program, from: RelationId, to: RelationId) -> String {
        const SHOWN: usize = 8;
        let name = |&id: &RelationId| program.source_name(id);

        let Some(cycle) = self.through(from, to) else {
            let members = &self.dependencies.components[self.dependencies.component(from)];
            let count = members.len();
            let examples = members.iter().take(SHOWN).map(name).unique().join(", ");
            return format!("{count} relations that depend on each other, among them {examples}");
        };

        // A helper has the name of the relation that it serves, which is often next to it.
        let mut cycle: Vec<&str> = cycle.iter().map(name).dedup().collect();
        if let [only] = cycle[..] {
            cycle.push(only);
        }
        if cycle.len() <= SHOWN {
            return cycle.join(" → ");
        }

        let start = cycle[..SHOWN - 2].join(" → ");
        let end = cycle[cycle.len() - 2..].join(" → ");
        format!("{start} → … ({} more) → {end}", cycle.len() - SHOWN)
    }
}

/// Returns for each relation the index of its component. The components must cover all relations.
pub(crate) fn component_indices(components: &[Vec<RelationId>]) -> Vec<usize> {
    let mut indices = vec![0; components.iter().map(Vec::len).sum()];
    for (index, members) in components.iter().enumerate() {
        for &member in members {
            indices[member] = index;
        }
    }
    indices
}

/// Sorts the members of each component, and puts components after those that they read.
fn in_order(components: Vec<Vec<NodeIndex>>) -> Vec<Vec<RelationId>> {
    let sorted = |members: Vec<NodeIndex>| {
        let mut members: Vec<RelationId> = members.into_iter().map(relation).collect();
        members.sort_unstable();
        members
    };
    // `kosaraju_scc` returns the components in reverse topological order.
    components.into_iter().rev().map(sorted).collect()
}

fn node(relation: RelationId) -> NodeIndex {
    NodeIndex::new(relation.index())
}

fn relation(node: NodeIndex) -> RelationId {
    RelationId::new(node.index())
}
