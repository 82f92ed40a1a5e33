//! Puts the steps of a program with connections into the user's terms.
//!
//! A record has the messages and inputs that connections are
//! [lowered](dedalus::program::connections) to. A trace shows only the written messages, where each
//! connection ends, and what is lost with it.

use super::clauses::Clauses;
use super::facts::Located;
use super::steps::{Received, Sent, Step};
use super::words::spell_fact;
use dedalus::program::{ConnectionPart, Fact, LocatedFact, Program, Value};
use semantics::snapshot::located;
use std::collections::BTreeSet;

/// Says that the node of a step stops reading a connection.
pub(crate) struct Ending {
    peer: Value,
    number: Value,
    /// Whether the step breaks it, as opposed to finding it broken.
    is_disconnect: bool,
    /// The messages on their way to the node, which it will never read.
    pub lost: Vec<Fact>,
}

impl Ending {
    /// Returns `connection 0 to server`.
    pub(super) fn name(&self, program: &Program) -> String {
        let [number, peer] = [self.number, self.peer].map(|value| program.show_value(value));
        format!("connection {number} to {peer}")
    }

    /// Returns the effect for the row of its step.
    pub(super) fn describe(&self, clauses: &Clauses<'_>) -> String {
        let verb = if self.is_disconnect { "BREAKS" } else { "ends" };
        let text = format!("{} {verb}", self.name(clauses.program));
        if self.lost.is_empty() {
            return text;
        }
        format!("{text}, losing {}", clauses.show_facts(&self.lost))
    }
}

/// What is known of the connections after some steps of a run.
#[derive(Clone, Default)]
pub(super) struct ConnectionTracker {
    /// The facts of wires that are in flight, each with the index of the step that has sent it.
    in_flight: Vec<(usize, LocatedFact)>,
    /// The node, the peer and the number of each connection that the node no longer reads.
    unread: BTreeSet<[Value; 3]>,
    /// The awaiting timers that are running, each with the index of the step that has set it.
    timers: Vec<(usize, Fact)>,
    /// The messages that were lost in flight, each with the index of the step that has sent it.
    pub lost: Vec<(usize, Fact)>,
}

impl ConnectionTracker {
    /// Completes the next step of the run.
    pub(super) fn follow(&mut self, program: &Program, step: &mut Step<'_>) {
        if program.connections().is_some() {
            self.follow_endings(program, step);
            self.follow_sends(program, step);
            self.follow_timers(program, step);
        }
    }

    fn follow_endings(&mut self, program: &Program, step: &mut Step<'_>) {
        let record = step.record;
        for delivered in &record.delivered {
            let is_it = |it: &LocatedFact| it.node == record.node && it.fact == delivered.fact;
            if let Some(oldest) = self.in_flight.iter().position(|(_, it)| is_it(it)) {
                self.in_flight.remove(oldest);
            }
        }

        for fact in record.connection_facts(program, ConnectionPart::Loses) {
            let (peer, number) = (fact.values[0], fact.values[1]);
            if !self.unread.insert([step.node, peer, number]) {
                continue;
            }
            let is_on_it = |(_, it): &mut (usize, LocatedFact)| {
                it.node == record.node && it.fact.values.starts_with(&[peer, number])
            };
            let mut lost = Vec::new();
            for (sending_step, wire) in self.in_flight.extract_if(.., is_on_it) {
                let message = written(program, &wire);
                self.lost.push((sending_step, message.clone()));
                lost.push(message);
            }
            step.endings.push(Ending { peer, number, is_disconnect: record.disconnects, lost });
        }
    }

    fn follow_sends(&mut self, program: &Program, step: &mut Step<'_>) {
        let record = step.record;
        for wire in record.sent.iter().filter(|it| program.message_on_wire(&it.fact).is_some()) {
            let addressee = program.node_value(wire.node);
            if self.unread.contains(&[addressee, step.node, wire.fact.values[1]]) {
                mark_lost(&mut step.sent, &written(program, wire));
            } else if record.copies(wire) > 0 {
                self.in_flight.push((step.index, wire.clone()));
            }
        }
    }

    /// For the engines, an awaiting timer is set only while it can fire. Replaces that by what the
    /// written rules do.
    fn follow_timers(&mut self, program: &Program, step: &mut Step<'_>) {
        let record = step.record;
        let awaiting = program.connections().map_or(&[][..], |it| &it.awaiting_timers);
        for timers in [&mut step.timers, &mut step.cancelled_timers, &mut step.erased_timers] {
            timers.retain(|timer| !awaiting.contains(&timer.relation));
        }
        let as_timer = |fact: &Fact| {
            let timer = Fact { relation: program.source_relation(fact.relation), ..fact.clone() };
            located(program, record.node, &timer)
        };

        for Received { message, sending_step } in &mut step.received {
            if let Some(index) = self.timers.iter().position(|(_, timer)| timer == message) {
                *sending_step = self.timers.remove(index).0;
            }
        }
        for timer in record.connection_facts(program, ConnectionPart::TimerSet).map(as_timer) {
            if self.timers.iter().all(|(_, running)| *running != timer) {
                self.timers.push((step.index, timer.clone()));
                step.timers.push(timer);
            }
        }

        let is_kept =
            |it: &&Fact| program.connection_part(it.relation) == Some(ConnectionPart::TimerKept);
        let kept = Vec::from_iter(record.carried.iter().filter(is_kept).map(as_timer));
        let ends =
            |(_, timer): &mut (usize, Fact)| timer.location() == step.node && !kept.contains(timer);
        let ended = Vec::from_iter(self.timers.extract_if(.., ends).map(|(_, timer)| timer));
        let stopped =
            if record.restarts() { &mut step.erased_timers } else { &mut step.cancelled_timers };
        stopped.extend(ended);
    }
}

fn written(program: &Program, wire: &LocatedFact) -> Fact {
    let message = program.message_on_wire(&wire.fact).expect("internal error: not on a wire");
    located(program, wire.node, &message)
}

/// Notes that one of the messages of a step never arrives.
pub(super) fn mark_lost(sent: &mut [Sent], message: &Fact) {
    for sent in sent.iter_mut().filter(|sent| sent.message == *message) {
        sent.copies = 0;
    }
}

/// Says what a node does if it takes a message or an offer that belongs to connections, as a verb
/// and its object. Returns `None` for any other.
pub fn spell_connection_event(program: &Program, fact: &Fact) -> Option<(&'static str, String)> {
    if !program.serves_connections(fact.relation) {
        return None;
    }
    let peer = program.show_value(*fact.values.first()?);
    let connection = match fact.values.get(1) {
        Some(&number) => format!("connection {}", program.show_value(number)),
        None => "the connection".to_string(),
    };
    Some(match program.connection_part(fact.relation) {
        Some(ConnectionPart::Wire) => {
            let message = spell_fact(program, &program.message_on_wire(fact)?);
            ("Deliver ", format!("{message} from {peer} on {connection}"))
        }
        Some(ConnectionPart::Receipt) => {
            let request = program.source_name(fact.relation);
            ("Learn that ", format!("{peer} has answered {request} on {connection}"))
        }
        Some(ConnectionPart::CrashNotice) => ("Learn that ", format!("{peer} has crashed")),
        _ if program.is_disconnect(fact.relation) => ("Break ", format!("{connection} to {peer}")),
        _ => ("Learn that ", format!("{connection} to {peer} is broken")),
    })
}
