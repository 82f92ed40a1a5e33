//! Writes seals: rules that negate or aggregate a relation wait until this relation is complete.
//! The method is that of *Confluence analysis for distributed programs*, §4.2.
//!
//! If a rule of the plan negates or aggregates `p`, the atom `p_done()` is added to its body. This
//! atom holds at a node when the channels that flow into `p` there are complete, and the events of
//! the node are over. The messages of these channels are sent only once, and name their sender.
//! There are three ways to find out that a channel is complete:
//!
//! - *Acknowledgements*, the published way. Addressees acknowledge each message. A sender tells all
//!   nodes when its body is complete and no acknowledgement is missing. A node has all messages
//!   when all nodes have told it so. To check this, it walks through all nodes in the order `<`.
//! - *Counts*. When its body is complete, a sender tells each node how many messages it has for it.
//!   A node has all messages when it has received this number from each sender. This needs no
//!   acknowledgements, and one round instead of three.
//! - *Votes*, for channels that feed each other ([`super::vote`]).
//!
//! **Why seals are correct** if all such rules wait:
//!
//! 1. Inductive rules other than exact persistence are read as deductive (Lemma 4). Otherwise a
//!    chain of steps would be sealed too early (semantics §6, item 5). Events and messages are made
//!    permanent. So within a node, everything that is derived without negation only grows. One
//!    local step derives everything that follows from the facts of the node.
//! 2. If a rule reads a relation through a negation, it has a guard for this relation. So it
//!    derives nothing until the relation is complete. From then on, it derives what the stratified
//!    semantics says.
//! 3. By induction along the channels: when `p_done()` holds, `p` has all facts that it will ever
//!    have, and these are the facts of the stratified model.
//! 4. In each fair run, `p_done()` holds at some time, because no seal waits for itself.
//!
//! If a plan guards only some of these rules, the argument holds only if the other rules do no
//! harm. So each rewritten program is explored.
//!
//! **Columns that merge.** A rule with `exact p` waits in the same way as one with `notin p`. If
//! the messages of a channel merge, each value that was to be sent counts as one message
//! ([`RewriteContext::values`]).
//!
//! **Differences from the paper.** Inductive rules are read as deductive, and each message counts
//! once. A relation is sealed by the channels that flow into it at a node, so relations on the way
//! need no seals. Messages carry their sender. A vote compares the numbers of received messages,
//! not rounds without news.

use crate::coordinate::rewrite::channels::{Awaits, Channels, given_as_events};
use crate::coordinate::rewrite::plan::{Acknowledge, Sealing};
use crate::coordinate::rewrite::surgery::{Guard, Surgery};
use crate::coordinate::rewrite::writer::{GeneratedLiteral, Suffix, Writer, at, exactly, no};
use crate::coordinate::rewrite::{order, vote};
use analysis::persistence;
use dedalus::program::{
    Expr, HeadTerm, NegatedTerm, Program, Relation, RelationId, RuleId, RuleKind, Spelling, Term,
    VariableId,
};
use dedalus::source::{FileId, Span};
use dedalus::syntax::ast;
use dedalus::syntax::ast::{Ast, Declaration, Item, ItemKind, TermKind};
use std::collections::{BTreeMap, BTreeSet};
use watershed::rewrite::names::Names;

/// The prefix of the names of a channel's relations.
#[derive(Debug, Clone)]
pub(super) struct ChannelNames {
    base: String,
}

impl ChannelNames {
    pub(super) fn get(&self, names: &Names, part: &str) -> String {
        names.fresh(&format!("{}_{part}", self.base))
    }
}

/// The program and its channels, with the names of generated relations. All rewrites use it.
pub(super) struct RewriteContext<'p> {
    pub(super) program: &'p Program,
    pub(super) names: &'p Names,
    pub(super) channels: &'p Channels,
    /// For each channel, the prefix of the names of its relations.
    pub(super) called: Vec<ChannelNames>,
    /// For each relation, the prefix of names that are derived from its name. No two relations have
    /// the same prefix.
    stems: Vec<String>,
    /// The declarations of relations that merge a column.
    lattices: Vec<ast::Lattice>,
}

impl<'p> RewriteContext<'p> {
    /// Chooses the names. `trees` are the trees of the program.
    pub(super) fn new(
        program: &'p Program,
        trees: &[Ast],
        names: &'p Names,
        channels: &'p Channels,
    ) -> Self {
        let head = |rule: RuleId| program.rules[rule.0 as usize].head.relation;
        let mut taken: BTreeSet<String> =
            program.relations.iter().map(|relation| relation.name.clone()).collect();
        let mut fresh = |wish: String| {
            let mut name = wish;
            while !taken.insert(name.clone()) {
                name.push('_');
            }
            name
        };
        // Programs for Molly may use characters that are only allowed inside of names.
        let plain = |name: &str| name.replace(['.', '@', '?'], "_");
        let stem = |relation: &dedalus::program::Relation| match plain(&relation.name) {
            same if same == relation.name => same,
            other => fresh(other),
        };
        let stems: Vec<String> = program.relations.iter().map(stem).collect();
        let mut count: BTreeMap<RelationId, usize> = BTreeMap::new();
        for channel in &channels.channels {
            *count.entry(head(channel.rule)).or_default() += 1;
        }
        let mut number: BTreeMap<RelationId, usize> = BTreeMap::new();
        let mut called = Vec::new();
        for channel in &channels.channels {
            let relation = head(channel.rule);
            let stem = &stems[relation.0 as usize];
            let base = if count[&relation] == 1 {
                stem.clone()
            } else {
                let number = number.entry(relation).or_default();
                *number += 1;
                fresh(format!("{stem}_{number}"))
            };
            called.push(ChannelNames { base });
        }
        let lattices =
            trees.iter().flat_map(|tree| &tree.items).filter_map(|item| match &item.kind {
                ItemKind::Declaration(Declaration::Lattice(lattice)) => Some(lattice.clone()),
                _ => None,
            });
        RewriteContext { program, names, channels, called, stems, lattices: lattices.collect() }
    }

    pub(super) fn part(&self, channel: usize, part: &str) -> String {
        self.called[channel].get(self.names, part)
    }

    pub(super) fn relation(&self, channel: usize) -> &dedalus::program::Relation {
        let rule = self.channels.channels[channel].rule;
        self.program.relation(self.program.rules[rule.0 as usize].head.relation)
    }

    pub(super) fn columns(&self, channel: usize) -> Vec<String> {
        (1..=self.relation(channel).arity).map(|column| format!("X{column}")).collect()
    }

    /// Returns whether the last column of a channel's messages merges.
    fn merges(&self, channel: usize) -> bool {
        self.relation(channel).lattice.is_some()
    }

    /// Returns the name of the relation that the changed async rule of a channel derives.
    pub(super) fn derived(&self, channel: usize) -> String {
        self.part(channel, if self.merges(channel) { "value" } else { "to" })
    }

    /// Writes what connects [`Self::derived`] with the relation `to`, from which the messages are
    /// sent.
    ///
    /// If a column merges, `to` has a fact for each value that the program would have sent. So all
    /// other rules can send, count and acknowledge values as if they were plain.
    pub(super) fn values(&self, channel: usize, writer: &mut Writer<'_>) {
        let name = &self.relation(channel).name;
        let Some(declared) = self.lattices.iter().find(|lattice| lattice.name.text == *name) else {
            return;
        };
        let mut lattice = declared.clone();
        let value = self.derived(channel);
        lattice.name.text.clone_from(&value);
        let addressee = ast::Name { text: self.names.fresh("To"), span: declared.name.span };
        lattice.keys.insert(usize::from(self.program.spelling == Spelling::FirstColumn), addressee);
        writer.declare(Declaration::Lattice(lattice));
        let columns = self.columns(channel);
        let columns: Vec<&str> =
            std::iter::once("N").chain(columns.iter().map(String::as_str)).collect();
        writer.rule(
            at("L", &self.part(channel, "to"), &columns),
            Suffix::Now,
            &[exactly("L", &value, &columns)],
        );
    }

    /// Returns the name of the relation that holds at a node when `relation` is complete there.
    fn done(&self, relation: RelationId) -> String {
        self.names.fresh(&format!("{}_done", self.stems[relation.0 as usize]))
    }

    /// Returns the name of the relation that holds at a node when its events are over: `input_end`.
    pub(super) fn input_end(&self) -> String {
        self.names.fresh("input_end")
    }

    /// Returns the name of the relation that holds at a node when the channel is complete there.
    pub(super) fn complete(&self, channel: usize) -> String {
        match self.channels.channels[channel].group {
            Some(group) => self.part(self.channels.groups[group].channels[0], "over"),
            None => self.part(channel, "complete"),
        }
    }

    /// Returns atoms that all hold at `location` when everything in `awaits` is complete there.
    pub(super) fn awaited(&self, awaits: &Awaits, location: &str) -> Vec<GeneratedLiteral> {
        let mut literals = Vec::new();
        if awaits.events {
            literals.push(at(location, &self.input_end(), &[]));
        }
        let complete: BTreeSet<String> =
            awaits.channels.iter().map(|&channel| self.complete(channel)).collect();
        literals.extend(complete.iter().map(|relation| at(location, relation, &[])));
        literals
    }

    /// Writes the rules that send each message of a channel once, with its sender. The last rule
    /// derives the original fact from the message.
    pub(super) fn messages(&self, channel: usize, writer: &mut Writer<'_>) {
        let columns = self.columns(channel);
        let with = |first: &[&'static str]| -> Vec<&str> {
            first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
        };
        let [to, sent, message] = ["to", "sent", "msg"].map(|part| self.part(channel, part));
        let from_to = with(&["N"]);
        let named = with(&["L"]);
        let bare = with(&[]);
        writer.rule(
            at("N", &message, &named),
            Suffix::Async,
            &[at("L", &to, &from_to), no("L", &sent, &from_to)],
        );
        writer.rule(at("L", &sent, &from_to), Suffix::Next, &[at("L", &to, &from_to)]);
        writer.keep(&sent, &from_to);
        writer.keep(&message, &named);
        let anyone = with(&["_"]);
        writer.rule(
            at("N", &self.relation(channel).name, &bare),
            Suffix::Now,
            &[at("N", &message, &anyone)],
        );
    }

    /// Writes the rules that acknowledge the messages of a channel. Returns the name of the
    /// relation that holds at a sender while an acknowledgement is missing.
    pub(super) fn acknowledgements(&self, channel: usize, writer: &mut Writer<'_>) -> String {
        let columns = self.columns(channel);
        let with = |first: &[&'static str]| -> Vec<&str> {
            first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
        };
        let [to, message, ack, acked, waiting] =
            ["to", "msg", "ack", "acked", "waiting"].map(|part| self.part(channel, part));
        let (named, from_to) = (with(&["L"]), with(&["N"]));
        writer.rule(
            at("L", &ack, &from_to),
            Suffix::Async,
            &[at("N", &message, &named), no("N", &acked, &named)],
        );
        writer.rule(at("N", &acked, &named), Suffix::Next, &[at("N", &message, &named)]);
        writer.keep(&ack, &from_to);
        writer.rule(
            at("L", &waiting, &[]),
            Suffix::Now,
            &[at("L", &to, &from_to), no("L", &ack, &from_to)],
        );
        waiting
    }

    /// Writes the rules for `complete`, which holds at a node if `each` holds there for all nodes.
    /// The rules walk through all nodes in the order `<`.
    fn for_all_nodes(&self, channel: usize, each: &str, writer: &mut Writer<'_>) {
        let walk = writer.walk();
        let [upto, complete] = ["upto", "complete"].map(|part| self.part(channel, part));
        writer.rule(
            at("N", &upto, &["X"]),
            Suffix::Now,
            &[at("N", &walk.first, &["X"]), at("N", each, &["X"])],
        );
        writer.rule(
            at("N", &upto, &["Y"]),
            Suffix::Now,
            &[at("N", &upto, &["X"]), at("N", &walk.following, &["X", "Y"]), at("N", each, &["Y"])],
        );
        writer.rule(
            at("N", &complete, &[]),
            Suffix::Now,
            &[at("N", &upto, &["X"]), at("N", &walk.last, &["X"])],
        );
    }

    fn sealed_by_acknowledgements(&self, channel: usize, writer: &mut Writer<'_>) {
        let waiting = self.acknowledgements(channel, writer);
        let [all, told] = ["all", "told"].map(|part| self.part(channel, part));
        let everyone = writer.everyone();
        let mut body = vec![at("L", &everyone, &["N"])];
        body.extend(self.awaited(&self.channels.channels[channel].awaits, "L"));
        body.push(no("L", &waiting, &[]));
        let mut once = body.clone();
        once.push(no("L", &told, &[]));
        writer.rule(at("N", &all, &["L"]), Suffix::Async, &once);
        body[0] = at("L", &everyone, &["_"]);
        writer.rule(at("L", &told, &[]), Suffix::Next, &body);
        writer.keep(&told, &[]);
        writer.keep(&all, &["X"]);
        self.for_all_nodes(channel, &all, writer);
    }

    /// Writes the rules of the relation `count(node, number)`, which counts a sender's messages for
    /// each node. Returns its name.
    pub(super) fn counted(&self, channel: usize, from: &str, writer: &mut Writer<'_>) -> String {
        let columns = self.columns(channel);
        let [some, count] = ["some", "count"].map(|part| self.part(channel, part));
        let everyone = writer.everyone();
        let with = |first: &[&'static str]| -> Vec<&str> {
            first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
        };
        writer.rule(
            at("L", &count, &["N", &number_of(&columns)]),
            Suffix::Now,
            &[at("L", from, &with(&["N"]))],
        );
        let anything: Vec<&str> = std::iter::once("N").chain(columns.iter().map(|_| "_")).collect();
        writer.rule(at("L", &some, &["N"]), Suffix::Now, &[at("L", from, &anything)]);
        writer.rule(
            at("L", &count, &["N", "0"]),
            Suffix::Now,
            &[at("L", &everyone, &["N"]), no("L", &some, &["N"])],
        );
        count
    }

    fn sealed_by_counts(&self, channel: usize, for_all: bool, writer: &mut Writer<'_>) {
        let columns = self.columns(channel);
        let [to, message, total, told, have, whole] =
            ["to", "msg", "total", "told", "have", "whole"].map(|part| self.part(channel, part));
        let count = self.counted(channel, &to, writer);
        let awaited = self.awaited(&self.channels.channels[channel].awaits, "L");
        let mut body = vec![at("L", &count, &["N", "C"])];
        body.extend(awaited.iter().cloned());
        body.push(no("L", &told, &[]));
        writer.rule(at("N", &total, &["L", "C"]), Suffix::Async, &body);
        let mut body = vec![at("L", &count, &["_", "_"])];
        body.extend(awaited);
        writer.rule(at("L", &told, &[]), Suffix::Next, &body);
        writer.keep(&told, &[]);
        writer.keep(&total, &["X", "C"]);
        let named: Vec<&str> =
            std::iter::once("L").chain(columns.iter().map(String::as_str)).collect();
        writer.rule(
            at("N", &have, &["L", &number_of(&columns)]),
            Suffix::Now,
            &[at("N", &message, &named)],
        );
        writer.rule(at("N", &whole, &["L"]), Suffix::Now, &[at("N", &total, &["L", "0"])]);
        writer.rule(
            at("N", &whole, &["L"]),
            Suffix::Now,
            &[at("N", &total, &["L", "C"]), at("N", &have, &["L", "C"])],
        );
        if for_all {
            self.for_all_nodes(channel, &whole, writer);
        }
    }
}

/// Returns the aggregate that counts tuples of these columns, or 1 if there are no columns.
fn number_of(columns: &[String]) -> String {
    match columns.split_first() {
        None => "1".to_string(),
        Some((only, [])) => format!("count<{only}>"),
        Some((first, rest)) => format!("count<{first}; {}>", rest.join(", ")),
    }
}

/// Returns the sender that the rule of a point names, if the rule has to wait for this sender only.
/// The result is a variable or a constant of the rule.
///
/// This requires that all facts of the relation are messages of one channel, which is in no group
/// and sends its sender in a column. All atoms of the rule on this relation must have the same
/// sender there. If the rule aggregates them, it must group by the sender.
pub fn named_sender(program: &Program, channels: &Channels, point: usize) -> Option<ast::Expr> {
    let point = &channels.points[point];
    let [(relation, awaits)] = point.reads.as_slice() else { return None };
    let mut awaited = awaits.channels.iter();
    let (Some(&channel), None, false) = (awaited.next(), awaited.next(), awaits.events) else {
        return None;
    };
    let channel = &channels.channels[channel];
    let sending = &program.rules[channel.rule.0 as usize];
    let heads = |(id, rule): (RuleId, &dedalus::program::Rule)| {
        rule.head.relation == *relation && id != channel.rule && !rule.is_exact_persistence()
    };
    let given = program.facts.iter().any(|fact| fact.fact.relation == *relation);
    if sending.head.relation != *relation
        || channel.group.is_some()
        || given
        || (0..).map(RuleId).zip(&program.rules).any(heads)
    {
        return None;
    }
    let Some(Term::Variable(sender)) = sending.location else { return None };
    let is_sender = |term: &HeadTerm| matches!(term, HeadTerm::Expr(Expr::Variable(variable)) if *variable == sender);
    let column = sending.head.terms.iter().position(is_sender)?;
    let rule = &program.rules[point.rule.0 as usize];
    let negated = rule.negative.iter().filter(|atom| atom.relation == *relation).map(|atom| {
        match &atom.terms[column] {
            NegatedTerm::Expr(Expr::Variable(variable)) => {
                written(program, rule, Term::Variable(*variable))
            }
            NegatedTerm::Expr(Expr::Constant(value)) => {
                written(program, rule, Term::Constant(*value))
            }
            _ => None,
        }
    });
    let grouped = |variable: VariableId| {
        rule.head
            .terms
            .iter()
            .any(|term| matches!(term, HeadTerm::Expr(Expr::Variable(other)) if *other == variable))
    };
    let aggregated =
        rule.positive.iter().filter(|atom| rule.head.is_aggregated() && atom.relation == *relation);
    let aggregated = aggregated.map(|atom| match atom.terms[column] {
        Term::Variable(variable) if grouped(variable) => written(program, rule, atom.terms[column]),
        _ => None,
    });
    let senders: Option<Vec<ast::Expr>> = negated.chain(aggregated).collect();
    let senders = senders?;
    let first = senders.first()?.clone();
    senders.iter().all(|other| other.kind == first.kind).then_some(first)
}

/// Returns a term as the text of the rule writes it. Returns `None` for a variable without a name.
fn written(program: &Program, rule: &dedalus::program::Rule, term: Term) -> Option<ast::Expr> {
    let kind = match term {
        Term::Constant(value) => TermKind::Constant(program.constant(value)),
        Term::Variable(variable) => {
            let name = &rule.variables[variable.0 as usize];
            if name.starts_with('_') {
                return None;
            }
            TermKind::Variable(name.clone())
        }
        Term::Anonymous => return None,
    };
    Some(ast::Expr { kind: ast::ExprKind::Term(kind), span: Span::new(FileId(0), 0, 0) })
}

/// Adds guards to the rules that wait, and writes the rules that seal their channels. Returns the
/// changed items.
pub(super) fn sealed(
    context: &RewriteContext<'_>,
    surgery: &Surgery<'_>,
    plan: &Sealing,
    items: Vec<Item>,
    writer: &mut Writer<'_>,
) -> Vec<Item> {
    let RewriteContext { program, channels, .. } = context;
    let needed = channels.needed(plan.points.iter().copied());
    let channel_of: BTreeMap<RuleId, usize> =
        needed.iter().map(|&index| (channels.channels[index].rule, index)).collect();
    let (guards, done) = guards(context, plan);
    // If events become permanent, their messages would be sent forever. So the channels without a
    // seal send each message only once.
    let once: BTreeSet<usize> = match lacking(program).is_empty() {
        true => BTreeSet::new(),
        false => (0..channels.channels.len()).filter(|channel| !needed.contains(channel)).collect(),
    };
    let items = order::once(context, surgery, &once, items, writer);
    let lasting: BTreeSet<&str> =
        lacking(program).iter().map(|relation| relation.name.as_str()).collect();
    let mut kept = Vec::new();
    for mut item in items {
        if let ItemKind::Declaration(Declaration::Event(names)) = &mut item.kind {
            // A relation that gets a persistence rule is no longer an event relation.
            names.retain(|name| !lasting.contains(name.text.as_str()));
            if names.is_empty() {
                continue;
            }
        }
        let ItemKind::Rule(rule) = &item.kind else {
            kept.push(item);
            continue;
        };
        let Some(id) = surgery.rule(rule) else {
            kept.push(item);
            continue;
        };
        let mut rule = surgery.guarded(rule, guards.get(&id).map_or(&[], Vec::as_slice));
        let resolved = &program.rules[id.0 as usize];
        if let Some(&channel) = channel_of.get(&id) {
            rule = surgery.sending(id, &rule, &context.derived(channel));
        } else if !plan.keeps_steps
            && resolved.kind == RuleKind::Inductive
            && !resolved.is_exact_persistence()
        {
            rule.head.time = None;
        }
        kept.push(Item { kind: ItemKind::Rule(Box::new(rule)), ..item });
    }
    keep_what_comes(context, writer);
    for (relation, awaits) in &done {
        let name = &program.relation(*relation).name;
        writer.comment(&format!("`{name}` is complete at a node:"));
        writer.rule(
            at("N", &context.done(*relation), &[]),
            Suffix::Now,
            &context.awaited(awaits, "N"),
        );
    }
    if needed.iter().any(|&channel| channels.awaits_events(channel))
        || done.values().any(|awaits| awaits.events)
    {
        input_ends(context, writer);
    }
    write_seals(context, plan, &needed, &done, writer);
    kept
}

/// Returns the guards of the rules that wait, and what each relation awaits until it is complete.
fn guards(
    context: &RewriteContext<'_>,
    plan: &Sealing,
) -> (BTreeMap<RuleId, Vec<Guard>>, BTreeMap<RelationId, Awaits>) {
    let RewriteContext { program, channels, .. } = context;
    let mut guards: BTreeMap<RuleId, Vec<Guard>> = BTreeMap::new();
    let mut done: BTreeMap<RelationId, Awaits> = BTreeMap::new();
    for &index in &plan.points {
        let point = &channels.points[index];
        let mine = guards.entry(point.rule).or_default();
        if plan.by_sender.contains(&index)
            && let Some(sender) = named_sender(program, channels, index)
        {
            let channel = *point.reads[0].1.channels.first().expect("a named sender has a channel");
            mine.push(Guard { relation: context.part(channel, "whole"), columns: vec![sender] });
            continue;
        }
        for (relation, awaits) in &point.reads {
            done.insert(*relation, awaits.clone());
            mine.push(Guard { relation: context.done(*relation), columns: Vec::new() });
        }
    }
    (guards, done)
}

/// Writes the rules that seal the `needed` channels.
fn write_seals(
    context: &RewriteContext<'_>,
    plan: &Sealing,
    needed: &BTreeSet<usize>,
    done: &BTreeMap<RelationId, Awaits>,
    writer: &mut Writer<'_>,
) {
    let channels = &context.channels;
    // If inductive rules keep `@next`, a message may be due in one step only. It is kept, so that
    // later steps can count and acknowledge it. The same is true of values that merge: when the
    // last one is due, the earlier ones must still be counted.
    let said_stays = |channel: usize, writer: &mut Writer<'_>| {
        context.values(channel, writer);
        if plan.keeps_steps || context.merges(channel) {
            let columns = context.columns(channel);
            let columns: Vec<&str> =
                std::iter::once("N").chain(columns.iter().map(String::as_str)).collect();
            writer.keep(&context.part(channel, "to"), &columns);
        }
    };
    // If rules wait for single senders only, no rule needs to know whether all nodes have sent
    // their messages.
    let awaited_by_points: BTreeSet<usize> =
        done.values().flat_map(|awaits| &awaits.channels).copied().collect();
    let for_all = |channel: usize| {
        let by_channels = || {
            needed.iter().any(|&other| channels.channels[other].awaits.channels.contains(&channel))
        };
        awaited_by_points.contains(&channel) || by_channels()
    };
    let mut voted = BTreeSet::new();
    for &channel in needed {
        if let Some(group) = channels.channels[channel].group {
            if voted.insert(group) {
                channels.groups[group]
                    .channels
                    .iter()
                    .for_each(|&channel| said_stays(channel, writer));
                vote::voted(context, group, writer);
            }
            continue;
        }
        let name = &context.relation(channel).name;
        match plan.channels.get(&channel).copied().unwrap_or(Acknowledge::Messages) {
            Acknowledge::Messages => {
                writer.comment(&format!(
                    "Each message of `{name}` is sent once, with its sender, and acknowledged. A sender tells all \
                     nodes when it has sent all its messages and all are acknowledged."
                ));
                said_stays(channel, writer);
                context.messages(channel, writer);
                context.sealed_by_acknowledgements(channel, writer);
            }
            Acknowledge::Counts => {
                writer.comment(&format!(
                    "Each message of `{name}` is sent once, with its sender. A sender also tells each node how many \
                     messages it has for this node. A node that has received this number has all \
                     messages of the sender."
                ));
                said_stays(channel, writer);
                context.messages(channel, writer);
                context.sealed_by_counts(channel, for_all(channel), writer);
            }
        }
    }
}

/// Returns the relations of events and messages that do not have their exact persistence rule.
fn lacking(program: &Program) -> Vec<&Relation> {
    let guarded = persistence::guarded(program);
    let mut comes = given_as_events(program);
    for rule in program.rules.iter().filter(|rule| rule.kind == RuleKind::Async) {
        comes[rule.head.relation.0 as usize] = true;
    }
    let lacks = |&(index, _): &(usize, &Relation)| comes[index] && !guarded[index];
    program.relations.iter().enumerate().filter(lacks).map(|(_, relation)| relation).collect()
}

/// Writes the missing persistence rules, so that all events and messages are permanent.
fn keep_what_comes(context: &RewriteContext<'_>, writer: &mut Writer<'_>) {
    let program = context.program;
    let lacking = lacking(program);
    if lacking.is_empty() {
        return;
    }
    writer.comment(
        "Events and messages are kept, so that they are still there when the last one has arrived.",
    );
    for relation in lacking {
        let columns: Vec<String> =
            (1..=relation.arity).map(|column| format!("X{column}")).collect();
        let columns: Vec<&str> = columns.iter().map(String::as_str).collect();
        writer.keep(&relation.name, &columns);
    }
}

/// Writes the facts that say when the events of each node are over. Such a fact is an event itself,
/// and is given together with the last event. A node without events gets it in step 1.
pub(super) fn input_ends(context: &RewriteContext<'_>, writer: &mut Writer<'_>) {
    let input_end = context.input_end();
    writer.comment(&format!(
        "`{input_end}` says that the events of a node are over. It is given together with the last event. If you \
         change the events, change these facts, too."
    ));
    for node in context.program.node_ids() {
        let last = context.program.last_event(node).max(1);
        writer.fact(node, &input_end, &[], &format!("@{last}"));
    }
    writer.keep(&input_end, &[]);
}
