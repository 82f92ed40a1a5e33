//! The rules that say which connections a node reads and writes, and how they end.
//!
//! A node stores the number of its newest connection to each peer, and those that it has closed.
//! Whoever gives up a connection sends a *reset*. That has no order, so it overtakes any suffix of
//! the messages, which the peer then drops. Until a fault happens, nothing is stored or sent.
//!
//! Exclusive connections share one channel, on which a *marker* ends each. So a node has closed a
//! connection before it reads the next, and its newest one is the only one that can be open.

use super::Writer;
use super::messages::Wire;
use crate::tree::build::variable;
use crate::tree::{Atom, Literal, LiteralKind};
use dedalus::plant_bug;
use dedalus::program::{ConnectionPart, RelationId};
use syntax::aggregate::AggregateFunction;
use syntax::ast::{
    Aggregate, Argument, BinaryOperator, Comparator, Expr, ExprKind, Function, Name, TermKind,
};

/// The helpers that other rules read. Their columns are `P, E`, unless noted.
pub(super) struct Lifecycle {
    /// A message arrives in this step.
    pub arrives: RelationId,
    /// The node reads that message.
    pub reads: RelationId,
    /// What the step sends to P goes on this connection.
    pub writes: RelationId,
    /// The node has closed the connection before this step. With exclusive connections, this is
    /// stored only for those that have no successor.
    closed: RelationId,
    /// The node has stopped reading the connection before this step, but has not been told.
    deaf: RelationId,
    /// The node stops reading the connection in this step.
    stops: RelationId,
    /// The node is told in this step, and closes the connection.
    told: RelationId,
    /// The node closes the connection in this step, because it is told or recovers.
    pub closes: RelationId,
    /// The newest connection before this step.
    current: RelationId,
    /// The newest connection after this step.
    newest: RelationId,
    /// The connections up to the current one that are not closed.
    open: RelationId,
    /// The node gives up the connection in this step, by a disconnect or a restart.
    aborts: RelationId,
    /// The peers, in one column, of which the node knows that they have crashed.
    gone: RelationId,
}

impl Lifecycle {
    pub(super) fn write(writer: &mut Writer<'_>, restarted: RelationId) -> Lifecycle {
        let peers = writer.peers;
        let lifecycle = Lifecycle {
            arrives: writer.shared("arrives", 2),
            reads: writer.helper(ConnectionPart::Reads, peers, "reads", 2),
            writes: writer.shared("writes", 2),
            closed: writer.shared("closed", 2),
            deaf: writer.shared("deaf", 2),
            stops: writer.helper(ConnectionPart::Loses, peers, "stops", 2),
            told: writer.shared("told", 2),
            closes: writer.helper(ConnectionPart::Loses, peers, "closes", 2),
            current: writer.shared("current", 2),
            newest: writer.shared("newest", 2),
            open: writer.shared("open", 2),
            aborts: writer.shared("aborts", 2),
            gone: writer.helper(ConnectionPart::Gone, peers, "gone", 1),
        };
        lifecycle.write_state(writer);
        if writer.is_exclusive {
            lifecycle.write_exclusive(writer);
        } else {
            lifecycle.write_overlapping(writer);
        }
        lifecycle.write_disconnects(writer);
        lifecycle.write_restarts(writer, restarted);
        lifecycle.write_crashes(writer);
        lifecycle.write_telling(writer);
        lifecycle
    }

    /// Stores the number of the newest connection, unless it is 0.
    fn write_state(&self, writer: &mut Writer<'_>) {
        let stored = writer.shared("number", 2);
        let [kept, current, newest] =
            [stored, self.current, self.newest].map(|id| writer.about_connection(id));
        let is_later = writer.build.compare(&variable("E"), Comparator::Ne, &0.into());
        writer.store(kept.clone(), [newest.holds(), is_later]);
        writer.derive(current, [kept.holds()]);
        writer.derive(
            writer.atom(self.current, &["P"]).and(&[0.into()]),
            [writer.atom(writer.peers, &["P"]).holds(), writer.atom(stored, &["P", "_"]).absent()],
        );

        let closed = writer.about_connection(self.closed);
        writer.store(closed.clone(), [closed.holds()]);
        writer.make_durable(stored);
        writer.make_durable(self.closed);
    }

    fn write_overlapping(&self, writer: &mut Writer<'_>) {
        let known = writer.shared("known", 2);
        let [closed, closes, current, knows, newest, open, reads, stops, writes] = [
            self.closed,
            self.closes,
            self.current,
            known,
            self.newest,
            self.open,
            self.reads,
            self.stops,
            self.writes,
        ]
        .map(|id| writer.about_connection(id));

        writer.store(closed.clone(), [closes.clone().holds()]);
        let latest = writer.atom(self.current, &["P", "C"]).holds();
        writer.derive(open, [latest, is_up_to(writer, "E", "C"), closed.absent()]);

        for evidence in [current, reads.clone(), stops] {
            writer.derive(knows.clone(), [evidence.holds()]);
        }
        let is_alive = writer.atom(self.gone, &["P"]).absent();
        writer.derive(with_successor(writer, known), [closes.holds(), is_alive]);
        writer.derive(with_maximum(writer, self.newest), [knows.holds()]);

        let reads_nothing = writer.atom(self.reads, &["P", "_"]).absent();
        plant_bug!(
            writer.mutation(),
            "replies on the newest",
            return writer.derive(writes, [newest.holds()])
        );
        writer.derive(writes.clone(), [reads.holds()]);
        writer.derive(writes, [newest.holds(), reads_nothing]);
    }

    fn write_exclusive(&self, writer: &mut Writer<'_>) {
        let marker = writer.helper(ConnectionPart::Marker, writer.peers, "end", 2);
        let advances = writer.shared("advances", 2);
        let [advance, closed, closes, current, ends, newest, open, told, writes] = [
            advances,
            self.closed,
            self.closes,
            self.current,
            marker,
            self.newest,
            self.open,
            self.told,
            self.writes,
        ]
        .map(|id| writer.about_connection(id));
        let gone = writer.atom(self.gone, &["P"]);

        writer.store(closed.clone(), [closes.clone().holds(), gone.clone().holds()]);
        writer.derive(open.clone(), [current.clone().holds(), closed.absent()]);

        writer.derive(advance.clone(), [closes.clone().holds(), gone.absent()]);
        writer.derive(with_successor(writer, self.newest), [advance.clone().holds()]);
        writer.derive(newest.clone(), [current.holds(), advance.absent()]);
        writer.derive(writes, [newest.holds()]);

        // A peer that has sent a marker needs none. Neither does one that has sent a reset, unless
        // it may not have closed the connection yet.
        writer.derive(told, [ends.clone().holds(), open.holds()]);
        let cause = if writer.tells_later {
            vec![closes.holds(), ends.absent()]
        } else {
            vec![writer.about_connection(self.aborts).holds()]
        };
        plant_bug!(writer.mutation(), "no marker", return);
        writer.send(writer.to_peer(marker), cause);
    }

    /// Returns the literals that say that the node still reads the connection `E`.
    fn is_read(&self, writer: &Writer<'_>) -> Vec<Literal> {
        let is_open = if writer.is_exclusive {
            writer.about_connection(self.open).holds()
        } else {
            // The node may not know of it yet.
            writer.about_connection(self.closed).absent()
        };
        let is_heard = writer.tells_later.then(|| writer.about_connection(self.deaf).absent());
        [is_open].into_iter().chain(is_heard).collect()
    }

    /// Returns the literals that say that the node does not read the connection `E` after this
    /// step. Each suffices.
    pub(super) fn reasons_not_to_read(&self, writer: &Writer<'_>) -> [Atom; 4] {
        [self.stops, self.deaf, self.closes, self.closed].map(|id| writer.about_connection(id))
    }

    fn write_disconnects(&self, writer: &mut Writer<'_>) {
        let peers = writer.peers;
        let disconnect = writer.helper(ConnectionPart::Disconnect, peers, "break", 1);
        let reset = writer.helper(ConnectionPart::Reset, peers, "reset", 2);
        let [aborts, current, is_reset, stops] =
            [self.aborts, self.current, reset, self.stops].map(|id| writer.about_connection(id));
        let breaks = writer.atom(disconnect, &["P"]);
        let is_read = self.is_read(writer);

        writer.may(breaks.clone(), [vec![current.clone().holds()], is_read.clone()].concat());
        for effect in [&stops, &aborts] {
            writer.derive(effect.clone(), [breaks.clone().holds(), current.clone().holds()]);
        }
        writer.send(writer.to_peer(reset), [aborts.holds()]);
        writer.derive(stops, [vec![is_reset.holds()], is_read].concat());
    }

    fn write_restarts(&self, writer: &mut Writer<'_>, restarted: RelationId) {
        let cause =
            [writer.atom(restarted, &[]).holds(), writer.about_connection(self.open).holds()];
        writer.derive(writer.about_connection(self.closes), cause.clone());
        plant_bug!(writer.mutation(), "silent restart", return);
        writer.derive(writer.about_connection(self.aborts), cause);
    }

    fn write_crashes(&self, writer: &mut Writer<'_>) {
        let peers = writer.peers;
        let crash = writer.helper(ConnectionPart::Crash, peers, "crash", 0);
        let notice = writer.helper(ConnectionPart::CrashNotice, peers, "crashed", 1);
        let learned = writer.shared("learned", 1);
        let abandon = writer.shared("abandon", 2);
        let [gone, has_learned, is_notified, is_peer] =
            [self.gone, learned, notice, peers].map(|id| writer.atom(id, &["P"]));

        let crashes = writer.atom(crash, &[]);
        writer.may(crashes.clone(), [writer.atom(peers, &["_"]).holds()]);
        let to_peer = writer.atom(notice, &["self"]).at(&variable("P"));
        writer.send(to_peer, [crashes.holds(), is_peer.holds()]);
        writer.store(has_learned.clone(), [is_notified.holds()]);
        writer.store(has_learned.clone(), [has_learned.clone().holds()]);
        writer.make_durable(learned);
        writer.derive(gone.clone(), [has_learned.holds()]);

        let [abandons, deaf, open, stops] =
            [abandon, self.deaf, self.open, self.stops].map(|id| writer.about_connection(id));
        let is_heard = writer.tells_later.then(|| deaf.absent());
        writer.must(
            abandons.clone(),
            [gone.clone().holds(), open.holds()].into_iter().chain(is_heard),
        );
        writer.derive(stops, [abandons.holds(), gone.holds()]);
    }

    /// Adds the rules by which a node that stops reading is told, at once or in a later step.
    fn write_telling(&self, writer: &mut Writer<'_>) {
        let [closes, deaf, stops, told] =
            [self.closes, self.deaf, self.stops, self.told].map(|id| writer.about_connection(id));
        writer.derive(closes.clone(), [told.clone().holds()]);
        if !writer.tells_later {
            return writer.derive(told, [stops.holds()]);
        }

        let notice = writer.shared("notice", 2);
        let notices = writer.about_connection(notice);
        writer.store(deaf.clone(), [stops.holds()]);
        writer.store(deaf.clone(), [deaf.clone().holds(), closes.absent()]);
        writer.must(notices.clone(), [deaf.holds()]);
        writer.derive(told, [notices.holds()]);
    }

    /// Adds the rules for reading the `wires`, and for those built-in relations that the program
    /// has.
    pub(super) fn write_events(
        &self,
        writer: &mut Writer<'_>,
        connected: Option<RelationId>,
        disconnected: Option<RelationId>,
        wires: &[Wire],
    ) {
        let [arrives, reads, told, writes] = [self.arrives, self.reads, self.told, self.writes]
            .map(|id| writer.about_connection(id));
        let is_read = self.is_read(writer);
        plant_bug!(writer.mutation(), "reads after the end", is_read = Vec::new());
        writer.derive(reads, [vec![arrives.clone().holds()], is_read].concat());
        if wires.is_empty() {
            // Without a rule, the relation would be an input.
            let current = writer.about_connection(self.current);
            writer.derive(arrives, [current.clone().holds(), current.absent()]);
        }

        if let Some(connected) = connected {
            writer.derive(writer.about_connection(connected), [writes.holds()]);
        }
        // Logs and traces have the event even if no rule reads it.
        let event = disconnected.unwrap_or_else(|| writer.shared("ended", 2));
        writer.derive(writer.about_connection(event), [told.holds()]);
        self.write_refusals(writer, event, wires);
        let summary = writer.helper(ConnectionPart::Event, writer.peers, "event", 1);
        writer.derive(writer.atom(summary, &["P"]), [writer.atom(event, &["P", "_"]).holds()]);
    }

    /// Adds the rules by which a write to a crashed peer repeats `disconnected`.
    fn write_refusals(&self, writer: &mut Writer<'_>, disconnected: RelationId, wires: &[Wire]) {
        if wires.is_empty() {
            return;
        }
        let [attempt, refuse, refusal] =
            ["attempt", "refused", "refusal"].map(|suffix| writer.shared(suffix, 1));
        let [attempts, gone, refused, is_refusal] =
            [attempt, self.gone, refuse, refusal].map(|id| writer.atom(id, &["P"]));
        for wire in wires {
            let sends =
                writer.atom(wire.outbox, &["P"]).and(&vec![TermKind::Anonymous; wire.arity]);
            writer.derive(attempts.clone(), [gone.clone().holds(), sends.holds()]);
        }

        for is_over in [self.closed, self.closes] {
            let [writes, is_over] = [self.writes, is_over].map(|id| writer.about_connection(id));
            writer.store(refused.clone(), [attempts.clone(), writes, is_over].map(Atom::holds));
        }
        writer.store(refused.clone(), [refused.clone().holds(), is_refusal.clone().absent()]);
        writer.must(is_refusal.clone(), [refused.holds(), gone.clone().holds()]);
        let current = writer.about_connection(self.current);
        let event = writer.about_connection(disconnected);
        writer.derive(event, [is_refusal, gone, current].map(Atom::holds));
    }
}

/// Returns the literal `number in 0..last`.
fn is_up_to(writer: &Writer<'_>, number: &str, last: &str) -> Literal {
    let span = writer.build.0;
    let bounds = vec![TermKind::from(0).expr(span), variable(last).expr(span)];
    let range = Expr { kind: ExprKind::Apply(Function::Range, bounds), span };
    Literal { kind: LiteralKind::Member(variable(number).expr(span), range), span }
}

/// Returns the head `relation(P, E + 1)`.
fn with_successor(writer: &Writer<'_>, relation: RelationId) -> Atom {
    let span = writer.build.0;
    let [number, one] = [variable("E"), 1.into()].map(|term| Box::new(term.expr(span)));
    let kind = ExprKind::Binary(BinaryOperator::Add, number, one);
    let mut head = writer.atom(relation, &["P"]);
    head.columns.push(Argument::Expr(Expr { kind, span }));
    head
}

/// Returns the head `relation(P, max<E>)`.
fn with_maximum(writer: &Writer<'_>, relation: RelationId) -> Atom {
    let span = writer.build.0;
    let variables = vec![Name { text: "E".to_string(), span }];
    let maximum = Aggregate { function: AggregateFunction::Max, variables, keys: Vec::new(), span };
    let mut head = writer.atom(relation, &["P"]);
    head.columns.push(Argument::Aggregate(Box::new(maximum)));
    head
}
