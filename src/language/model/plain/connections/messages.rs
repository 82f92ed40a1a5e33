//! Puts the written messages on connections. `add(#S, I)@async :- B;` becomes:
//!
//! ```text
//! add_out(S, I) :- B;
//! add(#P, X)@async :- add_out(P, X), notin connection(P);
//! add_on(#P, self, E, X)@async :- add_out(P, X), connection_writes(P, E);
//! connection_arrives(P, E) :- add_on(P, E, _);
//! add(X) :- add_on(P, E, X), connection_reads(P, E);
//! ```
//!
//! `add_on` is the *wire* of the message. An end is `serial`, so a step has at most one such fact.

use super::Writer;
use super::lifecycle::Lifecycle;
use crate::lower::head::broadcast_warning;
use crate::resolve::ConstDefinitions;
use crate::tree::build::{Builder, numbered, variable};
use crate::tree::names::FreshNames;
use crate::tree::visit::Visit;
use crate::tree::{Action, Clause, ItemKind, Location, Relations};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::connections::WIRE_COLUMNS;
use dedalus::program::{ConnectionPart, RelationId};
use itertools::Itertools;
use syntax::ast::{Declaration, Term, TermKind};

/// The helpers of a message that can travel on a connection.
#[derive(Clone, Copy)]
pub(super) struct Wire {
    pub message: RelationId,
    /// The number of columns of the message.
    pub arity: usize,
    pub outbox: RelationId,
    pub wire: RelationId,
}

/// Redirects each rule that may send to one of the `ends`, and returns the wires.
pub(super) fn write(
    writer: &mut Writer<'_>,
    lifecycle: &Lifecycle,
    ends: &[Term],
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Wire> {
    let definitions = writer.context.definitions;
    let mut timers = Vec::new();
    for declaration in writer.tree.declarations() {
        if let Declaration::Timer(chains) = declaration {
            let names = chains.iter().flatten();
            timers.extend(names.filter_map(|name| writer.tree.relations.named(&name.text)));
        }
    }
    let is_redirected = |clause: &Clause| {
        !timers.contains(&clause.head.relation) && may_send_to_end(clause, ends, definitions)
    };

    let written_items = writer.written_items;
    let senders = writer.tree.items[..written_items].iter().filter_map(|item| match &item.kind {
        ItemKind::Clause(clause) if is_redirected(clause) => Some(clause),
        _ => None,
    });
    let first_heads = senders.map(|clause| (clause.head.relation, clause.head.span));
    let first_heads = first_heads.unique_by(|&(message, _)| message).collect_vec();
    let mut wires = Vec::new();
    let declaration = writer.build;
    for (message, span) in first_heads {
        writer.build = Builder(span);
        wires.push(write_wire(writer, lifecycle, message));
    }
    writer.build = declaration;

    let wire_of = |message| wires.iter().find(|wire| wire.message == message);
    for item in &mut writer.tree.items[..written_items] {
        if let ItemKind::Clause(clause) = &mut item.kind
            && is_redirected(clause)
            && let Some(wire) = wire_of(clause.head.relation)
        {
            redirect(clause, wire.outbox, &mut writer.tree.relations, diagnostics);
        }
    }
    wires
}

/// Returns whether a rule sends, and its addressee may be another node that is one of the `ends`.
fn may_send_to_end(clause: &Clause, ends: &[Term], definitions: &ConstDefinitions) -> bool {
    let Some(addressee) = clause.head.location.term() else { return false };
    let is_sender = clause.atoms().iter().any(|it| it.location.is_same_node(&clause.head.location));
    let is_addressee = |end: &Term| match definitions.role(&end.kind) {
        // Another instance may give the role to any node.
        Some(_) => true,
        None => !addressee.is_constant() || *addressee == end.kind,
    };
    clause.action == Action::Send && clause.is_valid && !is_sender && ends.iter().any(is_addressee)
}

fn write_wire(writer: &mut Writer<'_>, lifecycle: &Lifecycle, message: RelationId) -> Wire {
    let arity = writer.tree.relations[message].arity;
    let outbox = writer.helper(ConnectionPart::Outbox, message, "out", 1 + arity);
    let wire = writer.helper(ConnectionPart::Wire, message, "on", WIRE_COLUMNS + arity);
    for helper in [outbox, wire] {
        writer.tree.relations[helper].merge = writer.tree.relations[message].merge.clone();
    }

    let row = numbered("X", arity);
    let plain = writer.build.atom(message, &row);
    let is_sent = writer.atom(outbox, &["P"]).and(&row).holds();
    let [arrives, reads, writes, on_wire] =
        [lifecycle.arrives, lifecycle.reads, lifecycle.writes, wire]
            .map(|id| writer.about_connection(id));

    let is_no_peer = writer.atom(writer.peers, &["P"]).absent();
    writer.send(plain.clone().at(&variable("P")), [is_sent.clone(), is_no_peer]);
    writer.send(writer.to_peer(wire).and(&row), [is_sent, writes.holds()]);
    writer.derive(arrives, [on_wire.clone().and(&vec![TermKind::Anonymous; arity]).holds()]);
    writer.derive(plain, [on_wire.and(&row).holds(), reads.holds()]);
    Wire { message, arity, outbox, wire }
}

/// Lets a rule derive the outbox of its message, with the addressee as its first column.
fn redirect(
    clause: &mut Clause,
    outbox: RelationId,
    relations: &mut Relations,
    diagnostics: &mut Vec<Diagnostic>,
) {
    let Location::Named(Term { kind: mut addressee, span }) = clause.head.location.clone() else {
        unreachable!("internal error: a redirected rule without an addressee")
    };
    let is_broadcast = match addressee.variable() {
        Some(name) => !clause.body.variables().contains(name),
        None => addressee == TermKind::Anonymous,
    };
    let is_unsafe =
        addressee.variable().is_some_and(|it| clause.head.columns.variables().contains(it));
    if is_broadcast && !is_unsafe {
        diagnostics.extend(addressee.variable().and_then(|name| broadcast_warning(name, span)));
        addressee = FreshNames::of_clause(clause).variable("To");
        let nodes = Builder(span).atom(relations.node(span), std::slice::from_ref(&addressee));
        clause.body.push(nodes.holds());
    }

    clause.action = Action::Derive;
    clause.head.relation = outbox;
    clause.head.location = Location::Omitted;
    clause.head.columns.insert(0, addressee.argument(span));
}
