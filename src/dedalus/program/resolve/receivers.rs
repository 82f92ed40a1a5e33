//! Warns about messages to nodes at which no rule can read them, and about messages that are
//! probably timers.
//!
//! For each relation, it computes the nodes at which the relation may have a fact. A set of nodes
//! is a bit mask, so larger networks get no warning.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Destination, Expr, Feature, NodeId, Program, RelationId, Rule, RuleKind, Term, Value,
};
use std::collections::BTreeMap;

/// A set of nodes, with one bit for each.
type Nodes = u64;

/// Reports each `@async` rule whose messages have readers, but none at a node that gets them.
pub fn warnings(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let sends = |rule: &&Rule| rule.kind == RuleKind::Async;
    if !(2..=Nodes::BITS as usize).contains(&program.nodes.len())
        || !program.synchronous.is_empty()
        || !program.rules.iter().any(|rule| sends(&rule))
    {
        return;
    }
    let places = Locations::of(program);
    // Properties, observers and declared outputs read their relations at every node.
    let mut observed = vec![false; program.relations.len()];
    let declared = program
        .outputs
        .iter()
        .filter(|_| program.outputs_declared)
        .chain(&program.choices)
        .copied();
    let properties = program.properties.iter().map(|property| property.relation);
    for relation in declared.chain(properties).chain(program.observers.iter().flat_map(Rule::reads))
    {
        observed[index(relation)] = true;
    }
    let mut readers: Vec<Option<(&Rule, Nodes)>> = vec![None; program.relations.len()];
    for rule in &program.rules {
        let is_kept = |relation: &RelationId| {
            rule.kind == RuleKind::Inductive && rule.head.relation == *relation
        };
        for relation in rule.reads().filter(|relation| !is_kept(relation)) {
            readers[index(relation)].get_or_insert((rule, 0)).1 |=
                places.fires(rule, Some(relation));
        }
    }
    for rule in
        program.rules.iter().filter(sends).filter(|rule| !observed[index(rule.head.relation)])
    {
        let Some((reader, read_at)) = readers[index(rule.head.relation)] else { continue };
        let receivers = places.derives(rule);
        if receivers == 0 || read_at == 0 || receivers & read_at != 0 {
            continue;
        }
        let (name, to) = (&program.relation(rule.head.relation).name, places.show(receivers));
        let message = format!("`{name}` is sent to {to}, but no rule can read it there");
        let finding = Diagnostic::at(
            codes::NO_RECEIVER,
            rule.head.span,
            message,
            "expected a reader at the receiver",
        );
        let help = format!(
            "rules read `{name}` at {}: send it there, or read it at {to}",
            places.show(read_at)
        );
        diagnostics.push(finding.with(reader.span, "this rule reads it").help(help));
    }
}

/// Reports each relation whose messages all go to their sender, if a restart or `fifo` would treat
/// a timer differently.
pub fn undeclared_timers(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let restarts = program.has(Feature::Restarts);
    if !(restarts || program.has(Feature::Fifo)) || program.nodes.len() > Nodes::BITS as usize {
        return;
    }
    let places = Locations::of(program);
    let stays = |rule: &&Rule| {
        let from = places.fires(rule, None);
        matches!(rule.head.destination, Destination::Here)
            || from.count_ones() == 1 && places.derives(rule) == from
    };
    let mut senders: BTreeMap<RelationId, Vec<&Rule>> = BTreeMap::new();
    for rule in program.rules.iter().filter(|rule| rule.kind == RuleKind::Async) {
        senders.entry(rule.head.relation).or_default().push(rule);
    }
    senders.retain(|&relation, rules| program.is_message(relation) && rules.iter().all(stays));
    for (relation, rules) in senders {
        let at = rules.iter().fold(0, |nodes, rule| nodes | places.fires(rule, None));
        let can_fail =
            program.node_ids().any(|node| at >> node.0 & 1 == 1 && program.faults.allow(node));
        let difference = if restarts && can_fail && !program.is_durable(relation) {
            "survives a restart"
        } else if program.connection(relation).is_some() && at != 0 {
            "arrives in order"
        } else {
            continue;
        };
        let name = &program.relation(relation).name;
        let message =
            format!("`{name}` is only sent to its sender, and as a message it {difference}");
        let finding = Diagnostic::at(
            codes::UNDECLARED_TIMER,
            rules[0].head.span,
            message,
            "looks like a timer",
        );
        diagnostics.push(finding.help(format!("if it is a timer, declare it: `timer {name};`")));
    }
}

/// Returns the nodes at which the rules may derive a relation, or the instance gives it. No run has
/// it at any other node.
pub fn possible_locations(program: &Program, relation: RelationId) -> Vec<NodeId> {
    if program.nodes.len() > Nodes::BITS as usize || !program.synchronous.is_empty() {
        return program.node_ids().collect();
    }
    let nodes = Locations::of(program).holds[index(relation)];
    program.node_ids().filter(|node| nodes >> node.0 & 1 == 1).collect()
}

/// Where the relations of a program may have facts.
struct Locations<'p> {
    program: &'p Program,
    holds: Vec<Nodes>,
    /// For each column of an input with facts, the nodes that are its values.
    addresses: Vec<Vec<Nodes>>,
}

impl<'p> Locations<'p> {
    fn of(program: &'p Program) -> Self {
        let count = program.relations.len();
        let mut places =
            Locations { program, holds: vec![0; count], addresses: vec![Vec::new(); count] };
        for given in &program.facts {
            let relation = given.fact.relation;
            places.holds[index(relation)] |= 1 << given.node.0;
            if program.relation(relation).is_edb() {
                let columns = &mut places.addresses[index(relation)];
                columns.resize(given.fact.values.len(), 0);
                columns
                    .iter_mut()
                    .zip(&given.fact.values)
                    .for_each(|(nodes, &value)| *nodes |= node(program, value));
            }
        }
        for (holds, relation) in places.holds.iter_mut().zip(&program.relations) {
            if relation.is_edb() && *holds == 0 {
                *holds = Nodes::MAX;
            }
        }
        let mut readers: Vec<Vec<&Rule>> = vec![Vec::new(); count];
        for rule in &program.rules {
            rule.positive.iter().for_each(|atom| readers[index(atom.relation)].push(rule));
        }
        let mut open: Vec<&Rule> = program.rules.iter().collect();
        while let Some(rule) = open.pop() {
            let (head, derived) = (index(rule.head.relation), places.derives(rule));
            if derived & !places.holds[head] != 0 {
                places.holds[head] |= derived;
                open.extend(&readers[head]);
            }
        }
        places
    }

    /// Returns the nodes at which a rule may fire, if the relation `given` has facts everywhere.
    fn fires(&self, rule: &Rule, given: Option<RelationId>) -> Nodes {
        let own = match rule.location {
            Some(Term::Constant(value)) => node(self.program, value),
            _ => Nodes::MAX,
        };
        let others = rule.positive.iter().filter(|atom| Some(atom.relation) != given);
        others.fold(own, |nodes, atom| nodes & self.holds[index(atom.relation)])
    }

    /// Returns the nodes at which a rule may derive its head.
    fn derives(&self, rule: &Rule) -> Nodes {
        let fires = self.fires(rule, None);
        match &rule.head.destination {
            _ if fires == 0 => 0,
            Destination::Here => fires,
            Destination::At(Expr::Constant(value)) => node(self.program, *value),
            Destination::At(Expr::Variable(variable)) => {
                let columns = rule
                    .positive
                    .iter()
                    .flat_map(|atom| atom.terms.iter().zip(&self.addresses[index(atom.relation)]));
                columns
                    .filter(|(term, _)| **term == Term::Variable(*variable))
                    .fold(Nodes::MAX, |all, (_, nodes)| all & nodes)
            }
            Destination::At(_) | Destination::Everywhere => Nodes::MAX,
        }
    }

    fn show(&self, nodes: Nodes) -> String {
        let members = self.program.node_ids().filter(|node| nodes >> node.0 & 1 == 1);
        members
            .map(|node| format!("`{}`", self.program.show_node(node)))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

fn node(program: &Program, value: Value) -> Nodes {
    program.node_of(value).map_or(0, |node| 1 << node.0)
}

fn index(relation: RelationId) -> usize {
    relation.0 as usize
}
