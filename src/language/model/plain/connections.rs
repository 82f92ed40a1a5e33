//! Lowers `connection` and `timer … awaits` to rules (semantics §2, *Connections*).
//!
//! | Module | Rules for |
//! |---|---|
//! | [`lifecycle`] | which connections a node reads and writes, and how they end |
//! | [`messages`] | putting the written messages on a connection, and taking them off |
//! | [`awaits`] | suspending a timer while an answer is coming |
//!
//! The rules are the same for all limits on faults. [`dedalus::program::connections`] lists what
//! the engines add. `tests/differential/connections.rs` compares the result with an evaluator that
//! follows the definition, and has no hidden messages.

mod awaits;
mod lifecycle;
mod messages;

use crate::lower::Context;
use crate::tree::build::{Builder, variable};
use crate::tree::{Action, Atom, Item, ItemKind, Literal, RelationEntry, Relations, Tree};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::connections::Connections;
use dedalus::program::{ConnectionPart, HelperKind, RelationId};
use dedalus::source::Span;
use lifecycle::Lifecycle;
use syntax::ast::{self, Comparator, Declaration, Name, Term, TermKind};

/// Adds the rules, and returns what the program declares. [`Connections::ends`] is still empty,
/// because it needs the values of the symbols.
pub(super) fn encode(
    tree: &mut Tree,
    context: Context<'_>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<Connections> {
    let mut declared = Vec::new();
    let mut timers = Vec::new();
    for Item { kind, source } in &tree.items {
        match kind {
            ItemKind::Declaration(Declaration::Connection(it)) => {
                declared.push((it.clone(), *source))
            }
            ItemKind::Declaration(Declaration::AwaitingTimer(it)) => {
                timers.push((ast::AwaitingTimer::clone(it), *source))
            }
            _ => {}
        }
    }
    let Some(&(ast::Connection { is_exclusive, .. }, span)) = declared.first() else {
        diagnostics.extend(timers.iter().map(|(timer, _)| awaits::without_connection(timer)));
        return None;
    };
    if let Some(&(_, other)) = declared.iter().find(|(it, _)| it.is_exclusive != is_exclusive) {
        diagnostics.push(mixed_kinds(other, span));
    }

    let restarted = restarted(&mut tree.relations, span, diagnostics)?;
    let connected = built_in(&tree.relations, "connected", diagnostics);
    let disconnected = built_in(&tree.relations, "disconnected", diagnostics);
    let peers = tree.relations.add_internal("connection", 1, span);
    let mut writer = Writer {
        written_items: tree.items.len(),
        tree,
        context,
        build: Builder(span),
        peers,
        is_exclusive,
        tells_later: !timers.is_empty(),
    };
    for (connection, _) in &declared {
        writer.connect(&connection.ends);
    }

    let lifecycle = Lifecycle::write(&mut writer, restarted);
    let ends = Vec::from_iter(declared.into_iter().flat_map(|(it, _)| it.ends));
    let wires = messages::write(&mut writer, &lifecycle, &ends, diagnostics);
    lifecycle.write_events(&mut writer, connected, disconnected, &wires);
    let awaiting_timers = awaits::write(&mut writer, &lifecycle, &wires, &timers, diagnostics);
    Some(Connections {
        ends: Vec::new(),
        are_exclusive: is_exclusive,
        imply_serial: false,
        awaiting_timers,
        peers,
        connected,
        disconnected,
        span,
    })
}

fn mixed_kinds(other: Span, first: Span) -> Diagnostic {
    let message = "only some of the connections are `exclusive`";
    Diagnostic::at(codes::WRONG_CONNECTION, other, message, "expected the same kind")
        .with_label(first, "the first one")
        .help("make all of them exclusive, or none, which allows more runs")
}

fn is_undefined(entry: &RelationEntry) -> bool {
    entry.first_head.is_none() && entry.given.position().is_none() && entry.table.is_none()
}

/// Returns the built-in `restarted()`, unless the program has a relation of its own with that name.
fn restarted(
    relations: &mut Relations,
    span: Span,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<RelationId> {
    let restarted = relations.intern(&Name { text: "restarted".to_string(), span }, 0);
    let entry = &relations[restarted];
    if is_undefined(entry) && entry.arity == 0 {
        return Some(restarted);
    }
    let message = "connections need the built-in `restarted()`, but the program defines this name";
    let error = Diagnostic::at(codes::WRONG_CONNECTION, entry.span, message, "not the built-in");
    diagnostics.push(error.help("rename the relation"));
    None
}

/// Finds `connected` or `disconnected`. They are built in unless the program says where their facts
/// come from.
fn built_in(
    relations: &Relations,
    name: &str,
    diagnostics: &mut Vec<Diagnostic>,
) -> Option<RelationId> {
    let relation = relations.named(name).filter(|&id| is_undefined(&relations[id]))?;
    let entry = &relations[relation];
    if entry.arity == 2 && entry.merge.is_none() {
        return Some(relation);
    }
    let message = format!("`{name}` has two columns: the peer, and the number of the connection");
    let error = Diagnostic::at(codes::WRONG_CONNECTION, entry.span, message, "expected two");
    diagnostics.push(error.help(format!("write `{name}(Peer, _)` if the number does not matter")));
    None
}

/// Appends rules to a tree. In all of them, `P` is the peer and `E` the number of a connection.
struct Writer<'w> {
    tree: &'w mut Tree,
    /// The number of items that the tree had at first.
    written_items: usize,
    context: Context<'w>,
    /// Has the position of the declaration for which rules are being written.
    build: Builder,
    peers: RelationId,
    is_exclusive: bool,
    /// Whether a node that stops reading a connection gets `disconnected` only in a later step, so
    /// that a timer can fire in between.
    tells_later: bool,
}

impl Writer<'_> {
    /// Adds the rules by which each of two ends has the other as a peer.
    fn connect(&mut self, [a, b]: &[Term; 2]) {
        let directions = if a.kind == b.kind { &[[a, b]][..] } else { &[[a, b], [b, a]] };
        let (own, peer) = (TermKind::OwnNode, variable("P"));
        for [here, there] in directions {
            let body = [
                self.membership(&own, here),
                self.membership(&peer, there),
                self.build.compare(&peer, Comparator::Ne, &own),
            ];
            self.derive(self.atom(self.peers, &["P"]), body);
        }
    }

    /// Returns the literal that a node is an end, or has its role.
    fn membership(&mut self, node: &TermKind, end: &Term) -> Literal {
        let relations = &mut self.tree.relations;
        let role = self.context.definitions.role(&end.kind).map(|role| match &*role.name.text {
            "node" => relations.node(end.span),
            _ => relations.intern(&role.name, 1),
        });
        match role {
            Some(role) => self.build.atom(role, std::slice::from_ref(node)).holds(),
            None => self.build.compare(node, Comparator::Eq, &end.kind),
        }
    }

    /// Adds a helper that serves all connections.
    fn shared(&mut self, suffix: &str, arity: usize) -> RelationId {
        self.helper(ConnectionPart::Other, self.peers, suffix, arity)
    }

    fn helper(
        &mut self,
        part: ConnectionPart,
        owner: RelationId,
        suffix: &str,
        arity: usize,
    ) -> RelationId {
        self.tree.relations.add_helper(HelperKind::Connection(part), owner, suffix, arity)
    }

    /// Returns an atom whose columns are variables, `_` or `self`.
    fn atom(&self, relation: RelationId, names: &[&str]) -> Atom {
        let term = |&name: &&str| match name {
            "_" => TermKind::Anonymous,
            "self" => TermKind::OwnNode,
            _ => variable(name),
        };
        self.build.atom(relation, &Vec::from_iter(names.iter().map(term)))
    }

    /// Returns the atom `relation(P, E)`.
    fn about_connection(&self, relation: RelationId) -> Atom {
        self.atom(relation, &["P", "E"])
    }

    /// Returns the head `relation(#P, self, E)`.
    fn to_peer(&self, relation: RelationId) -> Atom {
        self.atom(relation, &["self", "E"]).at(&variable("P"))
    }

    fn rule(&mut self, action: Action, head: Atom, body: impl IntoIterator<Item = Literal>) {
        let clause = self.build.clause(action, head, Vec::from_iter(body));
        self.tree.append(self.build.0, [ItemKind::Clause(clause)]);
    }

    fn derive(&mut self, head: Atom, body: impl IntoIterator<Item = Literal>) {
        self.rule(Action::Derive, head, body);
    }

    fn store(&mut self, head: Atom, body: impl IntoIterator<Item = Literal>) {
        self.rule(Action::Store, head, body);
    }

    fn send(&mut self, head: Atom, body: impl IntoIterator<Item = Literal>) {
        self.rule(Action::Send, head, body);
    }

    fn must(&mut self, head: Atom, body: impl IntoIterator<Item = Literal>) {
        self.rule(Action::Offer { limit: None, is_fair: true }, head, body);
    }

    /// Adds a `may` rule for a fault. The limits on faults replace its limit.
    fn may(&mut self, head: Atom, body: impl IntoIterator<Item = Literal>) {
        let limit = Some(Term { kind: 0.into(), span: self.build.0 });
        self.rule(Action::Offer { limit, is_fair: false }, head, body);
    }

    fn make_durable(&mut self, relation: RelationId) {
        let name = self.tree.relations.name_at(relation, self.build.0);
        self.tree.append(self.build.0, [ItemKind::Declaration(Declaration::Durable(vec![name]))]);
    }

    /// Returns the deliberate bug that a test has switched on.
    fn mutation(&self) -> Option<&'static str> {
        self.context.options.mutation
    }
}

impl Atom {
    /// Returns the atom with further columns.
    fn and(mut self, terms: &[TermKind]) -> Atom {
        let span = self.span;
        self.columns.extend(terms.iter().map(|term| term.clone().argument(span)));
        self
    }
}
