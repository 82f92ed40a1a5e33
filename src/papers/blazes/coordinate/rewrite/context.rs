//! Names the generated relations, and writes the rules that several rewrites share.
//!
//! Each relation that is generated for a channel (an async rule) has a *role*, which ends its name.
//! For messages `vote(X1)`, the outbox `vote_to(N, X1)` has the role `to`. In all generated rules,
//! `L` is the sender, `N` the addressee, and `F` the smallest node.

use crate::coordinate::rewrite::channels::{Awaits, ChannelGraph};
use crate::coordinate::rewrite::writer::{CoordinationWriter, column_variables};
use dedalus::program::{Program, Relation, RelationId, Spelling};
use itertools::Itertools;
use model::Model;
use model::Promises;
use questions::rewrite::names::UsedNames;
use questions::rewrite::plain_items;
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{self, Declaration, ItemKind};

/// The program and its channels, with the names of generated relations.
pub(super) struct RewriteContext<'p> {
    pub(super) program: &'p Program,
    pub(super) names: &'p UsedNames,
    pub(super) channels: &'p ChannelGraph,
    /// For each channel, the prefix of the names of its generated relations.
    channel_prefixes: Vec<String>,
    /// For each relation, the prefix of the names that are generated for it. No two relations have
    /// the same prefix.
    relation_prefixes: Vec<String>,
    lattices: Vec<ast::Lattice>,
}

impl<'p> RewriteContext<'p> {
    /// Chooses the names for `program`, which was resolved from `model`.
    pub(super) fn new(
        program: &'p Program,
        model: &Model,
        names: &'p UsedNames,
        channels: &'p ChannelGraph,
    ) -> Self {
        let mut taken: BTreeSet<String> =
            program.relations.iter().map(|relation| relation.name.clone()).collect();
        let mut make_unique = |mut name: String| {
            while !taken.insert(name.clone()) {
                name.push('_');
            }
            name
        };

        let mut relation_prefixes = Vec::new();
        for relation in &program.relations {
            // Programs for Molly may have these characters in names.
            let plain = relation.name.replace(['.', '@', '?'], "_");
            relation_prefixes.push(if plain == relation.name { plain } else { make_unique(plain) });
        }

        // Channels that send the same relation are numbered: `vote_1`, `vote_2`.
        let messages = channels.channels.iter().map(|channel| channel.relation);
        let channel_counts = messages.clone().counts();
        let mut last_numbers: BTreeMap<RelationId, usize> = BTreeMap::new();
        let mut channel_prefixes = Vec::new();
        for relation in messages {
            let prefix = &relation_prefixes[relation];
            if channel_counts[&relation] == 1 {
                channel_prefixes.push(prefix.clone());
            } else {
                let number = last_numbers.entry(relation).or_default();
                *number += 1;
                channel_prefixes.push(make_unique(format!("{prefix}_{number}")));
            }
        }

        let mut lattices = Vec::new();
        for item in plain_items(program, model, Promises::Declared) {
            if let ItemKind::Declaration(Declaration::Lattice(lattice)) = &item.kind {
                lattices.push(lattice.clone());
            }
        }
        RewriteContext { program, names, channels, channel_prefixes, relation_prefixes, lattices }
    }

    /// Returns the name of the generated relation that has this role for a channel.
    pub(super) fn name(&self, channel: usize, role: &str) -> String {
        self.names.fresh(&format!("{}_{role}", self.channel_prefixes[channel]))
    }

    /// Like [`Self::name`], for several roles.
    pub(super) fn names<const N: usize>(&self, channel: usize, roles: [&str; N]) -> [String; N] {
        roles.map(|role| self.name(channel, role))
    }

    /// Returns the relation of a channel's messages.
    pub(super) fn relation(&self, channel: usize) -> &Relation {
        self.program.relation(self.channels.channels[channel].relation)
    }

    /// Returns a variable for each column of a channel's messages, such as `, X1, X2`.
    pub(super) fn columns(&self, channel: usize) -> String {
        column_variables(self.relation(channel).arity)
    }

    /// Returns a wildcard for each column of a channel's messages, such as `, _, _`.
    pub(super) fn wildcards(&self, channel: usize) -> String {
        ", _".repeat(self.relation(channel).arity)
    }

    /// Returns whether the last column of a channel's messages merges.
    pub(super) fn is_lattice(&self, channel: usize) -> bool {
        self.relation(channel).lattice.is_some()
    }

    /// Returns the relation that the async rule of a channel derives instead of sending.
    pub(super) fn redirected_head(&self, channel: usize) -> String {
        self.name(channel, if self.is_lattice(channel) { "value" } else { "to" })
    }

    /// Returns the name of the relation that holds at a node when `relation` is complete there.
    pub(super) fn relation_done(&self, relation: RelationId) -> String {
        self.names.fresh(&format!("{}_done", self.relation_prefixes[relation]))
    }

    /// Returns the name of the relation that holds at a node when its events are over.
    pub(super) fn input_end(&self) -> String {
        self.names.fresh("input_end")
    }

    /// Returns the name of the relation that holds at a node when the channel is complete there.
    fn channel_complete(&self, channel: usize) -> String {
        match self.channels.channels[channel].group {
            Some(group) => self.name(self.channels.groups[group].channels[0], "over"),
            None => self.name(channel, "complete"),
        }
    }

    /// Returns atoms that all hold at `location` when everything in `awaits` is complete there,
    /// such as `, input_end(#L), vote_complete(#L)`.
    pub(super) fn awaited_atoms(&self, awaits: &Awaits, location: &str) -> String {
        let mut relations = Vec::new();
        if awaits.events {
            relations.push(self.input_end());
        }
        let complete: BTreeSet<String> =
            awaits.channels.iter().map(|&channel| self.channel_complete(channel)).collect();
        relations.extend(complete);
        relations.iter().map(|relation| format!(", {relation}(#{location})")).collect()
    }

    /// If the messages of a channel merge, fills its outbox from [`Self::redirected_head`].
    ///
    /// The outbox has a plain fact for each value that the program would have sent, so the rules
    /// that send, count and acknowledge need not know about lattices.
    pub(super) fn write_lattice_outbox(&self, channel: usize, writer: &mut CoordinationWriter<'_>) {
        let name = &self.relation(channel).name;
        let Some(declared) = self.lattices.iter().find(|lattice| lattice.name.text == *name) else {
            return;
        };

        let value = self.redirected_head(channel);
        let addressee = ast::Name { text: self.names.fresh("To"), span: declared.name.span };
        let after_location = match self.program.spelling {
            Spelling::Hash => 0,
            Spelling::FirstColumn => 1,
        };
        let mut lattice = declared.clone();
        lattice.name.text.clone_from(&value);
        lattice.keys.insert(after_location, addressee);
        writer.declare(&Declaration::Lattice(lattice));

        let to = self.name(channel, "to");
        let xs = self.columns(channel);
        writer.rule(&format!("{to}(#L, N{xs}) :- exact {value}(#L, N{xs})"));
    }

    /// Writes the rules that send each message of a channel with its sender, and derive the
    /// original fact from it.
    pub(super) fn write_messages(&self, channel: usize, writer: &mut CoordinationWriter<'_>) {
        let [to, sent, msg] = self.names(channel, ["to", "sent", "msg"]);
        let original = &self.relation(channel).name;
        let xs = self.columns(channel);

        let due = format!("{to}(#L, N{xs})");
        let rule = format!("{msg}(#N, L{xs})@async :- {due}");
        writer.send(&rule, &format!("{sent}(#L, N{xs})"), &due);
        writer.persist_sent(&sent, &format!(", N{xs}"));
        writer.persist(&msg, &format!(", L{xs}"));
        writer.rule(&format!("{original}(#N{xs}) :- {msg}(#N, _{xs})"));
    }

    /// Writes the rules that acknowledge the messages of a channel. The relation with the role
    /// `waiting` holds at a sender while an acknowledgement is missing.
    pub(super) fn write_acknowledgements(
        &self,
        channel: usize,
        writer: &mut CoordinationWriter<'_>,
    ) {
        let [to, msg, ack, acked, waiting] =
            self.names(channel, ["to", "msg", "ack", "acked", "waiting"]);
        let xs = self.columns(channel);

        let arrived = format!("{msg}(#N, L{xs})");
        let rule = format!("{ack}(#L, N{xs})@async :- {arrived}");
        writer.send(&rule, &format!("{acked}(#N, L{xs})"), &arrived);
        writer.persist(&ack, &format!(", N{xs}"));
        writer.rule(&format!("{waiting}(#L) :- {to}(#L, N{xs}), notin {ack}(#L, N{xs})"));
    }

    /// Writes the rule by which a channel is `complete` at a node once `sender_done(X)` holds there
    /// for every node `X`. `here` is the variable for the location.
    pub(super) fn write_completion(
        &self,
        channel: usize,
        sender_done: &str,
        here: &str,
        writer: &mut CoordinationWriter<'_>,
    ) {
        let everyone = writer.everyone();
        let complete = self.name(channel, "complete");

        let mut body = format!("forall ({everyone}(#{here}, X) => {sender_done}(#{here}, X))");
        // As an input, `everyone` can be empty, and then the `forall` would hold from the start.
        if !writer.has_builtin_node() {
            body = format!("{everyone}(#{here}, _), {body}");
        }
        writer.rule(&format!("{complete}(#{here}) :- {body}"));
    }

    /// Writes the facts that say when the events of each node are over. Such a fact is an event
    /// itself, and is given together with the last event. A node without events gets it in step 1.
    pub(super) fn write_input_end(&self, writer: &mut CoordinationWriter<'_>) {
        let input_end = self.input_end();
        writer.comment(&format!(
            "`{input_end}` says that the events of a node are over. It is given together with the \
             last event. If you change the events, change these facts, too."
        ));
        for node in self.program.node_ids() {
            let last = self.program.last_event(node).max(1);
            writer.fact(node, &input_end, &[], &format!("@{last}"));
        }
        writer.persist(&input_end, "");
    }
}
