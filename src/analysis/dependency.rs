//! The dependency graph of the operational rules, and queries that the other analyses share.
//!
//! The nodes of the graph are relations. Each literal of a rule is an edge from the relation that
//! it reads to the relation that the rule derives. So edges point in the direction of data flow.
//! The time of each query is linear in the size of the program. No query is recursive, because
//! programs may have chains of a million rules.

use dedalus::program::{Program, RelationId, RuleId, RuleKind};
use dedalus::source::Span;
use petgraph::Direction;
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::{EdgeFiltered, EdgeRef};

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
    pub fn is_temporal(&self) -> bool {
        self.kind != RuleKind::Deductive
    }
}

/// The dependency graph with its strongly connected components.
#[derive(Debug, Clone)]
pub struct Dependencies {
    graph: DiGraph<RelationId, Dependency>,
    components: Vec<Vec<RelationId>>,
    component: Vec<usize>,
}

impl Dependencies {
    /// Builds the graph of all operational rules of `program`, in linear time.
    pub fn of(program: &Program) -> Self {
        let mut graph = DiGraph::with_capacity(program.relations.len(), program.rules.len());
        for index in 0..program.relations.len() {
            graph.add_node(RelationId(index as u32));
        }
        for (index, rule) in program.rules.iter().enumerate() {
            let head = node(rule.head.relation);
            let positive =
                if rule.head.is_aggregated() { Sign::Aggregated } else { Sign::Positive };
            let sign =
                |exact| if exact && positive == Sign::Positive { Sign::Exact } else { positive };
            let literals =
                rule.positive.iter().map(|atom| (atom.relation, sign(atom.exact), atom.span));
            let negated =
                rule.negative.iter().map(|atom| (atom.relation, Sign::Negated, atom.span));
            for (relation, sign, span) in literals.chain(negated) {
                let dependency =
                    Dependency { kind: rule.kind, sign, rule: RuleId(index as u32), span };
                graph.add_edge(node(relation), head, dependency);
            }
        }
        // Kosaraju's algorithm is used because petgraph's implementation of it is not recursive,
        // unlike its implementation of Tarjan's algorithm.
        let components = in_order(kosaraju_scc(&graph));
        let mut component = vec![0; program.relations.len()];
        for (index, members) in components.iter().enumerate() {
            for member in members {
                component[member.0 as usize] = index;
            }
        }
        Dependencies { graph, components, component }
    }

    /// Iterates over all edges, with the relation that is read and the relation that is derived.
    /// The order is that of the rules, and positive literals come before negated ones.
    pub fn edges(&self) -> impl Iterator<Item = (RelationId, RelationId, &Dependency)> {
        self.graph
            .edge_references()
            .map(|e| (relation(e.source()), relation(e.target()), e.weight()))
    }

    /// Iterates over the edges into `head`, with the relation that each reads. The order is
    /// deterministic but otherwise unspecified.
    pub fn edges_into(&self, head: RelationId) -> impl Iterator<Item = (RelationId, &Dependency)> {
        self.graph
            .edges_directed(node(head), Direction::Incoming)
            .map(|e| (relation(e.source()), e.weight()))
    }

    /// Returns the strongly connected components, each sorted. A component comes after those that
    /// it reads.
    pub fn components(&self) -> &[Vec<RelationId>] {
        &self.components
    }

    /// Returns the component of a relation, as index into [`Self::components`].
    pub fn component(&self, relation: RelationId) -> usize {
        self.component[relation.0 as usize]
    }

    /// Returns the strongly connected components of a part of the graph: only the edges for which
    /// `keep` returns true. `keep` receives the relation that the edge derives. The order is that
    /// of [`Self::components`].
    pub fn components_where(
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
        while let Some(at) = stack.pop() {
            if !std::mem::replace(&mut reached[at.index()], true) {
                stack.extend(
                    self.graph.neighbors_directed(at, direction).filter(|n| !reached[n.index()]),
                );
            }
        }
        reached
    }
}

/// Finds shortest cycles for messages. The total time is linear in the size of the graph.
///
/// One breadth-first search for each literal would take quadratic time in a large component. So
/// after a certain amount of work, messages list members of the component instead of a cycle.
#[derive(Debug)]
pub struct CycleFinder<'a> {
    dependencies: &'a Dependencies,
    /// For each relation, the number of the last search that reached it, and the previous relation
    /// on the path.
    reached: Vec<(u32, NodeIndex)>,
    search: u32,
    effort: usize,
}

impl<'a> CycleFinder<'a> {
    /// Creates a finder with a new limit on the amount of work.
    pub fn new(dependencies: &'a Dependencies) -> Self {
        let graph = &dependencies.graph;
        CycleFinder {
            dependencies,
            reached: vec![(0, NodeIndex::end()); graph.node_count()],
            search: 0,
            effort: 1000 + 8 * (graph.edge_count() + graph.node_count()),
        }
    }

    /// Finds a shortest cycle through an edge from `from` to `to`. It starts with `from` and `to`,
    /// and ends with `from`. Returns `None` if there is no cycle or if the limit on work is
    /// reached.
    pub fn through(&mut self, from: RelationId, to: RelationId) -> Option<Vec<RelationId>> {
        if !self.dependencies.on_cycle(from, to) {
            return None;
        }
        self.search += 1;
        let (start, goal) = (node(to), node(from));
        self.reached[start.index()] = (self.search, NodeIndex::end());
        let mut queue = std::collections::VecDeque::from([start]);
        while let Some(at) = queue.pop_front() {
            if at == goal {
                return Some(self.path_to(goal, from));
            }
            for next in self.dependencies.graph.neighbors(at) {
                self.effort = self.effort.checked_sub(1)?;
                let inside = self.dependencies.on_cycle(relation(next), from);
                if inside && self.reached[next.index()].0 != self.search {
                    self.reached[next.index()] = (self.search, at);
                    queue.push_back(next);
                }
            }
        }
        None
    }

    fn path_to(&self, goal: NodeIndex, from: RelationId) -> Vec<RelationId> {
        let mut path = Vec::new();
        let mut at = goal;
        while at != NodeIndex::end() {
            path.push(relation(at));
            at = self.reached[at.index()].1;
        }
        path.push(from);
        path.reverse();
        path
    }

    /// Describes the cycle as text, such as `a → b → a`. Long cycles are shortened. If no cycle was
    /// found, the text lists members of the component.
    pub fn describe(&mut self, program: &Program, from: RelationId, to: RelationId) -> String {
        const SHOWN: usize = 8;
        let name = |id: &RelationId| program.relation(*id).name.clone();
        match self.through(from, to) {
            Some(path) if path.len() <= SHOWN => {
                path.iter().map(name).collect::<Vec<_>>().join(" → ")
            }
            Some(path) => {
                let start: Vec<String> = path[..SHOWN - 2].iter().map(name).collect();
                let end: Vec<String> = path[path.len() - 2..].iter().map(name).collect();
                format!(
                    "{} → … ({} more) → {}",
                    start.join(" → "),
                    path.len() - SHOWN,
                    end.join(" → ")
                )
            }
            None => {
                let members = &self.dependencies.components[self.dependencies.component(from)];
                let shown: Vec<String> = members.iter().take(SHOWN).map(name).collect();
                format!(
                    "{} relations that depend on each other, among them {}",
                    members.len(),
                    shown.join(", ")
                )
            }
        }
    }
}

/// Sorts the members of each component, and puts components after those that they read.
fn in_order(components: Vec<Vec<NodeIndex>>) -> Vec<Vec<RelationId>> {
    let sorted = |members: Vec<NodeIndex>| {
        let mut members: Vec<RelationId> = members.into_iter().map(relation).collect();
        members.sort_unstable();
        members
    };
    components.into_iter().rev().map(sorted).collect()
}

fn node(relation: RelationId) -> NodeIndex {
    NodeIndex::new(relation.0 as usize)
}

fn relation(node: NodeIndex) -> RelationId {
    RelationId(node.index() as u32)
}
