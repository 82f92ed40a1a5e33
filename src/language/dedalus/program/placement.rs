//! Overapproximates the nodes at which each relation can have facts.
//!
//! This is a least fixpoint over the operational rules, which ignores negation, conditions and
//! time. Given `peer(#a, b);` and `ping(#P)@async :- peer(P);`, the rule can fire only at a, and
//! `ping` can hold only at b.

use crate::program::{Destination, Expr, NodeId, Program, RelationId, Rule, Term, Value};

/// Returns the nodes at which the rules may derive a relation, or the instance gives it. No run has
/// it at any other node.
pub fn possible_locations(program: &Program, relation: RelationId) -> Vec<NodeId> {
    if program.synchronous.is_empty()
        && let Some(placement) = Placement::new(program)
    {
        return placement.holds_at[relation].members(program).collect();
    }
    program.node_ids().collect()
}

/// A set of nodes, with one bit for each.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct NodeMask(u64);

impl NodeMask {
    /// The empty set.
    pub const NONE: Self = NodeMask(0);
    const ALL: Self = NodeMask(u64::MAX);
    const CAPACITY: usize = u64::BITS as usize;

    fn single(node: NodeId) -> Self {
        NodeMask(1 << node.0)
    }

    /// Returns the node with this name, or no node if it is not in the network.
    fn named(program: &Program, name: Value) -> Self {
        program.node_of(name).map_or(Self::NONE, Self::single)
    }

    /// Returns whether it has no node.
    pub fn is_empty(self) -> bool {
        self == Self::NONE
    }

    /// Returns whether it has exactly one node.
    pub fn is_single(self) -> bool {
        self.0.count_ones() == 1
    }

    /// Adds the members of another set.
    pub fn add(&mut self, nodes: Self) {
        self.0 |= nodes.0;
    }

    /// Returns the nodes that are in both sets.
    fn intersection(self, nodes: Self) -> Self {
        NodeMask(self.0 & nodes.0)
    }

    fn includes(self, nodes: Self) -> bool {
        self.intersection(nodes) == nodes
    }

    /// Iterates over its nodes.
    pub fn members(self, program: &Program) -> impl Iterator<Item = NodeId> {
        program.node_ids().filter(move |&node| self.includes(Self::single(node)))
    }
}

/// Where the relations of a program may have facts. The vectors are indexed by [`RelationId`].
pub struct Placement<'p> {
    program: &'p Program,
    /// The nodes at which each relation may have facts.
    pub holds_at: Vec<NodeMask>,
    /// For each column of an input with facts, the nodes among its values.
    nodes_in_columns: Vec<Vec<NodeMask>>,
}

impl<'p> Placement<'p> {
    /// Returns `None` if the network is too large for a [`NodeMask`].
    pub fn new(program: &'p Program) -> Option<Self> {
        if program.nodes.len() > NodeMask::CAPACITY {
            return None;
        }
        let count = program.relations.len();
        let mut placement = Placement {
            program,
            holds_at: vec![NodeMask::NONE; count],
            nodes_in_columns: vec![Vec::new(); count],
        };
        placement.add_facts();
        program.apply_until_fixpoint(&program.rules, |rule| placement.apply(rule));
        Some(placement)
    }

    fn add_facts(&mut self) {
        for given in &self.program.facts {
            let relation = given.fact.relation;
            self.holds_at[relation].add(NodeMask::single(given.node));
            if self.program.is_edb(relation) {
                let columns = &mut self.nodes_in_columns[relation];
                columns.resize(given.fact.values.len(), NodeMask::NONE);
                for (column, &value) in columns.iter_mut().zip(&given.fact.values) {
                    column.add(NodeMask::named(self.program, value));
                }
            }
        }

        // An input without facts is built in, or gets them from elsewhere, so it can hold anywhere.
        for (nodes, relation) in self.holds_at.iter_mut().zip(&self.program.relations) {
            if relation.is_edb() && nodes.is_empty() {
                *nodes = NodeMask::ALL;
            }
        }
    }

    /// Adds the nodes at which a rule may derive its head, and returns whether any is new.
    fn apply(&mut self, rule: &Rule) -> bool {
        let derived = self.head_nodes(rule);
        let known = &mut self.holds_at[rule.head.relation];
        let is_news = !known.includes(derived);
        known.add(derived);
        is_news
    }

    /// Returns the nodes at which a rule may fire.
    pub fn body_nodes(&self, rule: &Rule) -> NodeMask {
        let mut nodes = match rule.location {
            Some(Term::Constant(name)) => NodeMask::named(self.program, name),
            _ => NodeMask::ALL,
        };
        for atom in &rule.positive {
            nodes = nodes.intersection(self.holds_at[atom.relation]);
        }
        nodes
    }

    /// Returns the nodes at which a rule may derive its head.
    pub fn head_nodes(&self, rule: &Rule) -> NodeMask {
        let body_nodes = self.body_nodes(rule);
        if body_nodes.is_empty() {
            return NodeMask::NONE;
        }
        match &rule.head.destination {
            Destination::Here => body_nodes,
            Destination::At(Expr::Constant(name)) => NodeMask::named(self.program, *name),
            Destination::At(Expr::Variable(address)) => {
                let mut receivers = NodeMask::ALL;
                for atom in &rule.positive {
                    let columns = &self.nodes_in_columns[atom.relation];
                    for (term, &nodes) in atom.terms.iter().zip(columns) {
                        if *term == Term::Variable(*address) {
                            receivers = receivers.intersection(nodes);
                        }
                    }
                }
                receivers
            }
            Destination::At(_) | Destination::Everywhere => NodeMask::ALL,
        }
    }
}
