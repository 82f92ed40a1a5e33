//! The real messages in flight.
//!
//! We never read a real message. It belongs to the model's message from the same handler to the
//! same node, and shares its fate: it is lost, duplicated or delivered when that one is. Labels
//! tell several such messages apart.

use super::adapter::Message;
use super::failure::{Abort, FailureKind, Interruption};
use super::script::{Handler, Outgoing, share_channel};
use super::values::{excerpt, fact_to_json, is_label_of, node_name};
use dedalus::program::{LocatedFact, NodeId, Program};
use dedalus::schedule::Delivered;
use itertools::Itertools as _;
use runs::SendOrder;
use serde_json::json;
use std::collections::BTreeSet;

/// The real messages that belong to one copy of a message of the model.
#[derive(Clone)]
pub(super) struct Envelope<Body> {
    pub from: NodeId,
    pub bodies: Vec<Body>,
    message: LocatedFact,
    is_duplicate: bool,
}

pub(super) struct Wire<'p, Body> {
    program: &'p Program,
    /// Whether messages must keep the order of `sent`, which means nothing in a playback.
    checks_order: bool,
    show_body: fn(&Body) -> Option<String>,
    /// In the order in which the real system has sent them.
    in_flight: Vec<Envelope<Body>>,
}

impl<'p, Body: Clone> Wire<'p, Body> {
    pub(super) fn new(
        program: &'p Program,
        checks_order: bool,
        show_body: fn(&Body) -> Option<String>,
    ) -> Self {
        Wire { program, checks_order, show_body, in_flight: Vec::new() }
    }

    /// Returns how many of the model's messages are in flight.
    pub(super) fn backlog(&self) -> usize {
        self.in_flight.len()
    }

    /// Puts what a real node has sent in each phase in flight, and notes its order in `send_order`.
    pub(super) fn send(
        &mut self,
        handler: &Handler,
        real: Vec<Vec<Message<Body>>>,
        send_order: &mut SendOrder,
    ) -> Result<(), Interruption> {
        let from = handler.node;
        let expected = &handler.messages;
        // The model may finish the work of one phase during the next.
        let paired = self
            .pair_by_phase(handler, &real)
            .or_else(|_| self.pair(from, &real.concat(), expected))?;
        self.check_order(from, paired.iter().map(|&(index, _)| &expected[index]))?;

        let mut duplicates = Vec::new();
        let mut latest_step = None;
        for (place, (index, bodies)) in paired.into_iter().enumerate() {
            let Outgoing { message, copies, step } = &expected[index];
            // Duplicates follow all messages of their step.
            if latest_step.replace(step) != Some(step) {
                self.in_flight.append(&mut duplicates);
            }
            let on_channel =
                expected.iter().filter(|other| self.shares_channel(message, &other.message));
            if on_channel.count() > 1 {
                send_order.insert(message.fact.clone(), place);
            }
            let envelope = Envelope { from, bodies, message: message.clone(), is_duplicate: false };
            if *copies > 1 {
                duplicates.push(Envelope { is_duplicate: true, ..envelope.clone() });
            }
            if *copies > 0 {
                self.in_flight.push(envelope);
            }
        }
        self.in_flight.extend(duplicates);
        Ok(())
    }

    /// Like [`Self::pair`], but a message and its partner must belong to the same phase.
    fn pair_by_phase(
        &self,
        handler: &Handler,
        real: &[Vec<Message<Body>>],
    ) -> Result<Vec<(usize, Vec<Body>)>, Interruption> {
        let mut paired = Vec::new();
        for (phase, real) in handler.phases.iter().zip(real) {
            let first = paired.len();
            let end = handler
                .messages
                .partition_point(|sent| phase.end.is_none_or(|end| sent.step < end));
            let in_phase = self.pair(handler.node, real, &handler.messages[first..end])?;
            paired.extend(in_phase.into_iter().map(|(index, bodies)| (first + index, bodies)));
        }
        Ok(paired)
    }

    /// Returns the index of each expected message with its real bodies, in the real order.
    fn pair(
        &self,
        from: NodeId,
        real: &[Message<Body>],
        expected: &[Outgoing],
    ) -> Result<Vec<(usize, Vec<Body>)>, Interruption> {
        let sender = self.program.show_node(from);
        let mut paired: Vec<(usize, Vec<Body>)> = Vec::new();
        let mut unpaired = BTreeSet::from_iter(0..expected.len());
        for real in real {
            // Several steps of a handler can send the same fact.
            let partners = self.partners(from, real, expected)?;
            let is_due = |&index: &usize| {
                index == partners[0]
                    || !unpaired
                        .iter()
                        .any(|&other| self.must_precede(&expected[other], &expected[index]))
            };
            let next = partners.iter().copied().find(|index| unpaired.contains(index));
            if let Some(index) = next.filter(is_due) {
                unpaired.remove(&index);
                paired.push((index, vec![real.body.clone()]));
                continue;
            }

            let message = &expected[partners[0]].message;
            self.require_separated(&partners, expected)?;
            let latest = paired.iter_mut().rfind(|(index, _)| {
                partners.contains(index) || self.shares_channel(&expected[*index].message, message)
            });
            let Some((_, bodies)) = latest.filter(|(index, _)| partners.contains(index)) else {
                let message = self.show(message);
                return Err(FailureKind::Messages.because(format!(
                    "the real {sender} sends {message} again after another message, but the model \
                     sends it once"
                )));
            };
            bodies.push(real.body.clone());
        }

        let Some(&missing) = unpaired.first() else { return Ok(paired) };
        let message = &expected[missing].message;
        let addressee = self.program.show_node(message.node);
        Err(FailureKind::Messages.because(format!(
            "in the model, {sender} sends {} to {addressee}, but the real {sender} does not",
            self.show(message)
        )))
    }

    /// Fails unless other messages tell where the parts of each of these equal messages end.
    fn require_separated(&self, equal: &[usize], expected: &[Outgoing]) -> Result<(), Abort> {
        for (first, second) in equal.iter().map(|&index| &expected[index]).tuple_windows() {
            if !expected
                .iter()
                .any(|other| self.must_precede(first, other) && self.must_precede(other, second))
            {
                let message = format!(
                    "cannot tell which real messages belong to which {}",
                    self.show(&first.message)
                );
                return Err(Abort::broken_adapter(message, "send one for each of the model"));
            }
        }
        Ok(())
    }

    fn must_precede(&self, first: &Outgoing, second: &Outgoing) -> bool {
        self.checks_order && first.must_precede(second, self.program)
    }

    /// Fails if the model prescribes another order for two messages.
    fn check_order<'o>(
        &self,
        from: NodeId,
        sent: impl Iterator<Item = &'o Outgoing> + Clone,
    ) -> Result<(), Interruption> {
        for (first, second) in sent.tuple_combinations() {
            if self.must_precede(second, first) {
                return Err(FailureKind::Messages.because(format!(
                    "the real {} sends {} before {} on an ordered channel, unlike the model",
                    self.program.show_node(from),
                    self.show(&first.message),
                    self.show(&second.message)
                )));
            }
        }
        Ok(())
    }

    /// Returns the indices of the expected messages that a real one can belong to. There is at
    /// least one, and all have the same fact.
    fn partners(
        &self,
        from: NodeId,
        real: &Message<Body>,
        expected: &[Outgoing],
    ) -> Result<Vec<usize>, Interruption> {
        let program = self.program;
        let Some(to) = program.node_ids().find(|&node| node_name(program, node) == real.to) else {
            let message =
                format!("the adapter sends to `{}`, which is not a node", excerpt(&real.to));
            return Err(
                Abort::broken_adapter(message, "use the names in the request `reset`").into()
            );
        };
        let fits = |Outgoing { message, .. }: &Outgoing| {
            message.node == to && is_label_of(program, &real.label, &message.fact)
        };
        let partners = Vec::from_iter(expected.iter().positions(fits));
        if partners.iter().map(|&index| &expected[index].message).all_equal_value().is_ok() {
            return Ok(partners);
        }

        let [sender, addressee] = [from, to].map(|node| program.show_node(node));
        let candidates = expected.iter().filter(|sent| sent.message.node == to);
        let candidates = candidates.map(|sent| self.show(&sent.message)).join(" and ");
        let label = if real.label.is_empty() {
            let body = (self.show_body)(&real.body);
            body.map_or("a message".to_string(), |body| format!("the message {}", excerpt(&body)))
        } else {
            excerpt(&json!(real.label).to_string())
        };
        if partners.is_empty() {
            let candidates = if candidates.is_empty() {
                "nothing".to_string()
            } else {
                format!("only {candidates}")
            };
            let detail = format!(
                "the real {sender} sends {label} to {addressee}, where the model sends {candidates}"
            );
            return Err(FailureKind::Messages.because(detail));
        }
        let message = format!(
            "{sender} sends {label} to {addressee}, which is ambiguous, because the model \
             sends {candidates}"
        );
        let help =
            "label each message with enough of its fact to tell them apart, in the field `as`";
        Err(Abort::broken_adapter(message, help).into())
    }

    /// Removes the oldest envelope of a message that the model delivers.
    pub(super) fn take(
        &mut self,
        node: NodeId,
        delivered: &Delivered,
    ) -> Result<Envelope<Body>, Interruption> {
        let is_wanted = |envelope: &Envelope<Body>| {
            envelope.message.node == node
                && envelope.message.fact == delivered.fact
                && delivered.from.is_none_or(|from| from == envelope.from)
        };
        let index = self
            .in_flight
            .iter()
            .position(is_wanted)
            .expect("internal error: a message in flight has no partner");
        let envelope = self.in_flight.remove(index);

        // The model says where duplicates go, since no real code has sent them.
        let is_ahead = |earlier: &&Envelope<Body>| {
            !earlier.is_duplicate
                && !envelope.is_duplicate
                && earlier.from == envelope.from
                && self.shares_channel(&earlier.message, &envelope.message)
        };
        match self.in_flight[..index].iter().find(is_ahead) {
            None => Ok(envelope),
            Some(earlier) => Err(Interruption::Overtaking(format!(
                "{} arrives before {}, which the real {} sends first",
                self.show(&envelope.message),
                self.show(&earlier.message),
                self.program.show_node(envelope.from)
            ))),
        }
    }

    fn shares_channel(&self, a: &LocatedFact, b: &LocatedFact) -> bool {
        self.checks_order && share_channel(self.program, a, b)
    }

    /// Writes a message as an adapter would label it.
    fn show(&self, message: &LocatedFact) -> String {
        json!(fact_to_json(self.program, &message.fact)).to_string()
    }
}
