//! Finds the components that are replicated on this instance: several copies of them see the same
//! inputs.
//!
//! A component is *replicated* if two conditions hold. Its rules may read changing relations at two
//! or more nodes. And its copies share inputs: a message goes to several copies at once, or the
//! copies send messages to each other. A message goes to several copies if it is sent to every
//! node, or if a membership relation alone decides the addressee. If a column of the data decides
//! which node gets it, the component is partitioned, not replicated.
//!
//! For example, if a component runs at `a` and `b`, the first rule below replicates it. The second
//! partitions it, provided that `shard` has only one node for each key.
//!
//! ```text
//! put(#N, K)@async :- request(K), replica(N);
//! put(#N, K)@async :- request(K), shard(K, N);
//! ```
//!
//! The nodes at which a rule may fire are over-approximated. For each relation, this file computes
//! the nodes at which it may hold. For each column, it computes the nodes that the column may name.
//! In doubt, a component counts as replicated, which can only make labels more severe.

use crate::flow::derive::owners::Ownership;
use dedalus::program::{
    Atom, Destination, Expr, HeadTerm, NodeId, Program, RelationId, Rule, RuleKind, Term,
    VariableId,
};
use std::collections::{BTreeMap, BTreeSet};

type Nodes = BTreeSet<NodeId>;

/// The nodes at which relations may hold, and the nodes that they may name.
#[derive(Debug)]
pub(super) struct NodePlacement<'a> {
    program: &'a Program,
    owners: &'a Ownership,
    /// For each relation, the nodes at which it may hold.
    locations: Vec<Nodes>,
    /// For each relation and column, the nodes that the column may name.
    column_values: Vec<Vec<Nodes>>,
}

impl<'a> NodePlacement<'a> {
    /// Computes the least fixpoint of all rules, starting from the facts of the instance.
    pub(super) fn new(program: &'a Program, owners: &'a Ownership) -> Self {
        let mut locations = Vec::new();
        let mut column_values = Vec::new();
        for relation in &program.relations {
            let nodes = if relation.builtin { program.node_ids().collect() } else { Nodes::new() };
            column_values.push(vec![nodes.clone(); relation.arity]);
            locations.push(nodes);
        }
        for given in &program.facts {
            let relation = given.fact.relation;
            locations[relation].insert(given.node);
            for (column, &value) in given.fact.values.iter().enumerate() {
                if let Some(node) = program.node_of(value) {
                    column_values[relation][column].insert(node);
                }
            }
        }

        let mut placement = NodePlacement { program, owners, locations, column_values };
        loop {
            let old_size = placement.size();
            for rule in &program.rules {
                placement.apply(rule);
            }
            if placement.size() == old_size {
                return placement;
            }
        }
    }

    /// Returns the total size of all sets, which only grow.
    fn size(&self) -> usize {
        self.locations.iter().chain(self.column_values.iter().flatten()).map(Nodes::len).sum()
    }

    fn apply(&mut self, rule: &Rule) {
        let firing_nodes = self.firing_nodes(rule);
        if firing_nodes.is_empty() {
            return;
        }

        let head = rule.head.relation;
        let destinations = self.destinations(rule, &firing_nodes);
        self.locations[head].extend(destinations);
        for (column, term) in rule.head.terms.iter().enumerate() {
            let values = match term {
                HeadTerm::Expr(expr) => self.expr_values(rule, &firing_nodes, expr),
                HeadTerm::Aggregate(_) => self.all_nodes(),
            };
            self.column_values[head][column].extend(values);
        }
    }

    fn all_nodes(&self) -> Nodes {
        self.program.node_ids().collect()
    }

    /// Returns the nodes at which a rule may fire.
    fn firing_nodes(&self, rule: &Rule) -> Nodes {
        let mut nodes = self.all_nodes();
        if let Some(Term::Constant(value)) = rule.location {
            nodes.retain(|&node| self.program.node_value(node) == value);
        }
        for atom in &rule.positive {
            nodes.retain(|node| self.locations[atom.relation].contains(node));
        }
        nodes
    }

    /// Returns the nodes at which the head of a rule may end up.
    fn destinations(&self, rule: &Rule, firing_nodes: &Nodes) -> Nodes {
        match &rule.head.destination {
            Destination::Here => firing_nodes.clone(),
            Destination::Everywhere => self.all_nodes(),
            Destination::At(expr) => self.expr_values(rule, firing_nodes, expr),
        }
    }

    /// Returns the nodes that an expression of a rule may name.
    fn expr_values(&self, rule: &Rule, firing_nodes: &Nodes, expr: &Expr) -> Nodes {
        match expr {
            Expr::Constant(value) => self.program.node_of(*value).into_iter().collect(),
            Expr::Variable(variable) => self.variable_values(rule, firing_nodes, *variable),
            _ => self.all_nodes(),
        }
    }

    fn variable_values(&self, rule: &Rule, firing_nodes: &Nodes, variable: VariableId) -> Nodes {
        let is_location = rule.location == Some(Term::Variable(variable));
        let mut nodes = if is_location { firing_nodes.clone() } else { self.all_nodes() };
        for atom in &rule.positive {
            let columns = &self.column_values[atom.relation];
            for (term, values) in atom.terms.iter().zip(columns) {
                if *term == Term::Variable(variable) {
                    nodes.retain(|node| values.contains(node));
                }
            }
        }
        nodes
    }

    /// Returns the nodes at which a component runs: where its rules may read changing relations.
    pub(super) fn component_nodes(&self, component: usize) -> Nodes {
        let mut nodes = Nodes::new();
        for id in self.owners.rules(component) {
            let rule = &self.program.rules[id];
            if rule.reads().any(|relation| !self.owners.is_constant[relation]) {
                nodes.extend(self.firing_nodes(rule));
            }
        }
        nodes
    }

    /// Returns whether a component runs at several nodes, which share one of its inputs.
    pub(super) fn is_replicated(&self, component: usize, inputs: &BTreeSet<RelationId>) -> bool {
        let copies = self.component_nodes(component);
        copies.len() > 1 && inputs.iter().any(|&input| self.is_shared(input, component, &copies))
    }

    /// Returns whether a message of `input` may go to several copies, or from one to another.
    fn is_shared(&self, input: RelationId, component: usize, copies: &Nodes) -> bool {
        // A broadcast can also be written as one rule for each addressee: `m(#a)` and `m(#b)`.
        let mut constant_receivers = Nodes::new();
        for (rule, &owner) in self.program.rules.iter().zip(&self.owners.rule_owners) {
            if rule.kind != RuleKind::Async || rule.head.relation != input {
                continue;
            }
            let senders = self.firing_nodes(rule);
            let receivers = &self.destinations(rule, &senders) & copies;
            let is_sent_by_copy = owner == Some(component);

            let is_shared = match &rule.head.destination {
                Destination::Here => false,
                Destination::Everywhere => receivers.len() > 1,
                Destination::At(Expr::Constant(_)) => {
                    constant_receivers.extend(&receivers);
                    let is_sole_sender = |node| senders.len() == 1 && senders.contains(node);
                    let only_sends_to_itself = receivers.iter().all(is_sole_sender);
                    is_sent_by_copy && !only_sends_to_itself
                }
                Destination::At(address) => {
                    receivers.len() > 1 && (is_sent_by_copy || self.may_multicast(rule, address))
                }
            };
            if is_shared {
                return true;
            }
        }
        constant_receivers.len() > 1
    }

    /// Returns whether a rule may send the same message to several addressees.
    fn may_multicast(&self, rule: &Rule, address: &Expr) -> bool {
        let &Expr::Variable(addressee) = address else { return true };
        let is_in_payload = rule.head.column_of(addressee).is_some();
        let is_sender = rule.location == Some(Term::Variable(addressee));
        // Either each addressee gets a different fact, or the sender is the only addressee.
        if is_in_payload || is_sender {
            return false;
        }

        // If a changing relation supplies the addressee, as in a reply to a request, each row is
        // meant for the one copy that it names.
        let binding_atoms: Vec<&Atom> = rule
            .positive
            .iter()
            .filter(|atom| atom.terms.contains(&Term::Variable(addressee)))
            .collect();
        if binding_atoms.iter().any(|atom| !self.owners.is_constant[atom.relation]) {
            return false;
        }

        rule.assigns(addressee)
            || binding_atoms.iter().all(|atom| self.has_several_addressees(atom, addressee))
    }

    /// Returns whether the constant relation of `atom` may have two facts at one node that differ
    /// only in the addressee, like `shard(k, a)` and `shard(k, b)`.
    fn has_several_addressees(&self, atom: &Atom, addressee: VariableId) -> bool {
        let relation = self.program.relation(atom.relation);
        if !relation.is_edb() || relation.builtin {
            // The instance does not list its facts.
            return true;
        }

        let is_address = |column: usize| atom.terms[column] == Term::Variable(addressee);
        let mut address_by_data = BTreeMap::new();
        for given in self.program.facts_of(atom.relation) {
            let values = given.fact.values.iter().copied().enumerate();
            let (address, data): (Vec<_>, Vec<_>) =
                values.partition(|&(column, _)| is_address(column));
            let earlier = address_by_data.insert((given.node, data), address.clone());
            if earlier.is_some_and(|earlier| earlier != address) {
                return true;
            }
        }
        false
    }
}
