//! Generates `causal`, `fifo … by` and the durations of timers, with races that they can decide.

use super::environment::positive;
use super::{Feature, Generator, Readable, X, Y, atom};
use crate::oracles::mixed::program::{
    Atom, Comparison, Literal, Node, Property, RelationId, RuleKind, Storage, Term,
};
use rand::RngExt;
use rand::seq::SliceRandom;

/// A relation whose facts come and go at one node.
#[derive(Clone, Copy)]
struct Happening {
    relation: RelationId,
    node: Node,
}

impl Generator {
    /// Adds two chains of messages and timers that start together and race to one node. The orders
    /// mostly let the direct one win.
    pub(super) fn add_relays(&mut self) {
        let source = self.source(self.readable.iter().any(|readable| readable.transient));
        let start = Happening { relation: source, node: 0 };
        let mut direct = start;
        let mut detour = start;
        if self.has(Feature::Causal) {
            let via = if self.chance(85) { self.program.nodes - 1 } else { self.node() };
            direct = self.add_hop(direct, 1);
            detour = self.add_hop(detour, via);
            detour = self.add_hop(detour, 1);
        } else if self.chance(60) {
            detour = self.add_hop(detour, 1);
        }

        if self.has(Feature::Durations) {
            direct = self.add_delay(direct);
            detour = self.add_delay(detour);
            if self.chance(15) {
                detour = self.add_delay(detour);
            }
        } else if self.has(Feature::Timers) || self.has(Feature::Timely) {
            detour = self.add_delay(detour);
        }
        if detour.node != direct.node {
            detour = self.add_hop(detour, direct.node);
        }

        let arrival = self.relation("got", 1);
        for (end, value) in [(direct, 1), (detour, 2)] {
            let body = vec![positive(end.relation, Term::Anonymous)];
            self.rule(RuleKind::Deductive, atom(arrival, vec![Term::Integer(value)]), body);
        }
        self.readable.push(Readable { relation: arrival, transient: true });
    }

    /// Adds a message to a node, which is sent whenever `cause` happens.
    fn add_hop(&mut self, cause: Happening, to: Node) -> Happening {
        let relation = self.relation("m", 1);
        let head = Atom { relation, location: Term::Node(to), terms: vec![X] };
        self.add_consequence(cause, head);
        Happening { relation, node: to }
    }

    /// Adds a timer, which is set whenever `cause` happens.
    fn add_delay(&mut self, cause: Happening) -> Happening {
        let relation = self.timer(1);
        self.add_consequence(cause, atom(relation, vec![X]));
        Happening { relation, ..cause }
    }

    fn add_consequence(&mut self, cause: Happening, head: Atom) {
        let is_lasting = self
            .readable
            .iter()
            .any(|readable| readable.relation == cause.relation && !readable.transient);
        // Now and then, a message is sent in every step.
        let kind = if is_lasting && self.chance(75) { RuleKind::Once } else { RuleKind::Async };
        self.readable.push(Readable { relation: head.relation, transient: true });
        let body = vec![Literal::Positive(self.reading(cause.relation, X))];
        self.rule(kind, head, body);
    }

    /// Mostly adds a relation that remembers if a value came in a later step than a greater one.
    pub(super) fn add_overtaking(&mut self) {
        if self.chance(10) {
            return;
        }
        let source = self.readable.last().expect("a relation").relation;
        let (seen, late) = (self.relation("seen", 1), self.relation("late", 1));
        let arrives = Literal::Positive(self.reading(source, X));
        self.rule(RuleKind::Next, atom(seen, vec![X]), vec![arrives.clone()]);
        let body = vec![arrives, positive(seen, Y), Literal::Compare(X, Comparison::Less, Y)];
        self.rule(RuleKind::Deductive, atom(late, vec![X]), body);

        self.program.relations[seen].kept = true;
        self.program.relations[late].kept = true;
        if self.chance(75) {
            let property = self.pick(&[Property::Never, Property::Never, Property::FinallyNever]);
            self.program.relations[late].property = Some(property);
        }
        self.readable.push(Readable { relation: late, transient: false });
    }

    /// Declares the orders among the features, once the program has its connections.
    pub(super) fn add_orders(&mut self) {
        let program = &self.program;
        let (timers, mut messages): (Vec<RelationId>, Vec<RelationId>) =
            (0..program.relations.len()).partition(|&id| program.is_timer(id));
        messages.retain(|&id| {
            program.has_rule(RuleKind::Async, id) || program.has_rule(RuleKind::Once, id)
        });

        if self.has(Feature::Durations) {
            self.order_timers(timers);
        }
        if self.has(Feature::Causal) {
            let mut listed = if self.chance(50) { Vec::new() } else { messages.clone() };
            listed.retain(|_| self.chance(85));
            self.program.causal = Some(listed);
        }
        if self.has(Feature::Sorted) {
            messages.retain(|&id| self.program.relations[id].storage == Storage::Plain);
            self.sort_messages(messages);
        }
    }

    fn order_timers(&mut self, mut timers: Vec<RelationId>) {
        if self.chance(15) {
            timers.shuffle(&mut self.rng);
        }
        if self.chance(50) {
            self.program.timer_chains.push(timers);
            return;
        }
        for pair in timers.windows(2) {
            if self.chance(85) {
                self.program.timer_chains.push(pair.to_vec());
            }
        }
    }

    fn sort_messages(&mut self, mut messages: Vec<RelationId>) {
        messages.truncate(self.rng.random_range(1..=3));
        for &relation in &messages {
            let column = self.rng.random_range(0..self.program.relations[relation].columns);
            self.program.sorted.push((relation, column));
        }

        // A relation can be on one connection only, unless `fifo;` joins them all.
        let connections = &mut self.program.connections;
        if !messages.is_empty() && !connections.contains(&Vec::new()) {
            for connection in &mut *connections {
                connection.retain(|relation| !messages.contains(relation));
            }
            connections.retain(|connection| !connection.is_empty());
            connections.push(messages);
        }
    }
}
