//! Fixes the order in which messages are delivered. This helps if state is changed in place, where
//! seals do not help. It is the *ordering* strategy of Alvaro et al., *Blazes* (ICDE 2014,
//! <https://arxiv.org/pdf/1309.3324>).
//!
//! For example, `a` sends `write(1)` and later `write(2)` to a register at `b`, which keeps the
//! value that arrives last. With a queue at `a`, the messages get the numbers 1 and 2. If the
//! second overtakes the first, `b` holds it back, so the register always ends with 2.
//!
//! **The queue.** Messages of the chosen channels (async rules) go through a queue. In each step,
//! the queue sends on the smallest message that it has not sent yet. Messages are compared by the
//! step in which the program sent them, then by sender, channel, addressee and columns. The queue
//! numbers the messages for each addressee. An addressee takes message n + 1 in a later step than
//! message n.
//!
//! A message that the program sends again and again enters the queue only once, or once for each
//! step until the events are over ([`QueuedCopies`]).
//!
//! **There are two places for queues.**
//!
//! - *At each sender.* This fixes the order of messages from one sender to one addressee. Messages
//!   from different senders can still arrive in any order.
//! - *At the sequencer*, which is the smallest node. It orders the messages of all senders. It
//!   starts when it has as many messages as the senders have announced. So what a node receives,
//!   and in which order, does not depend on when messages arrive.
//!
//! Senders must know how many messages they have when their events are over. So the sequencer
//! supports only channels that do not depend on other messages, or on what a node remembers
//! ([`supports_sequencer`]).

use crate::coordinate::rewrite::channels::ChannelGraph;
use crate::coordinate::rewrite::context::RewriteContext;
use crate::coordinate::rewrite::editor::RuleEditor;
use crate::coordinate::rewrite::plan::{QueueSite, QueuedCopies};
use crate::coordinate::rewrite::writer::CoordinationWriter;
use dedalus::graph::reachable;
use dedalus::program::{Program, RelationId, RelationKind, Rule, RuleKind};
use std::collections::BTreeSet;
use syntax::ast::Item;

/// Returns whether a sender knows all messages of a channel when its events are over. This requires
/// that the async rule depends only on static facts and events, through deductive rules.
///
/// There is an exception: a rule that negates an event may send its first message after the last
/// event. Then the sequencer may start too early. The plan then loses that message, and is
/// rejected.
pub(crate) fn supports_sequencer(
    program: &Program,
    channels: &ChannelGraph,
    channel: usize,
) -> bool {
    let sources = sources(program, channels, channel);
    let mut rules = program.rules.iter().filter(|rule| sources.contains(&rule.head.relation));
    rules.all(|rule| rule.kind == RuleKind::Deductive)
}

/// Returns the relations on which the async rule of a channel depends, directly or indirectly.
fn sources(program: &Program, channels: &ChannelGraph, channel: usize) -> BTreeSet<RelationId> {
    let sending_rule = &program.rules[channels.channels[channel].rule];
    let rules_of =
        |relation| program.rules.iter().filter(move |rule| rule.head.relation == relation);
    reachable(sending_rule.reads(), |id| rules_of(id).flat_map(|rule| rule.reads()))
}

/// Changes the async rules of the chosen channels, so that they fill an outbox instead of sending.
/// An outbox is a local relation from which generated rules send the messages.
pub(super) fn redirect_to_outboxes(
    context: &RewriteContext<'_>,
    editor: &RuleEditor<'_>,
    chosen: &BTreeSet<usize>,
    items: &mut [Item],
) {
    let channel_of_rule = context.channels.by_rule(chosen.iter().copied());
    for (id, rule) in editor.rules(items) {
        if let Some(&channel) = channel_of_rule.get(&id) {
            editor.redirect_to_outbox(id, rule, &context.redirected_head(channel));
        }
    }
}

/// Writes the rules that send each message in the outboxes of the chosen channels only once.
pub(super) fn write_send_once(
    context: &RewriteContext<'_>,
    chosen: &BTreeSet<usize>,
    writer: &mut CoordinationWriter<'_>,
) {
    for &channel in chosen {
        let [to, sent] = context.names(channel, ["to", "sent"]);
        let name = &context.relation(channel).name;
        let xs = context.columns(channel);

        writer.comment(&format!("Each message of `{name}` is sent only once."));
        context.write_lattice_outbox(channel, writer);
        writer.rule(&format!("{name}(#N{xs})@async :- {to}(#L, N{xs}), notin {sent}(#L, N{xs})"));
        writer.rule(&format!("{sent}(#L, N{xs})@next :- {to}(#L, N{xs})"));
        writer.persist(&sent, &format!(", N{xs}"));
    }
}

/// Writes the rules that deliver the outboxes of the chosen channels in a fixed order.
pub(super) fn write_queues(
    context: &RewriteContext<'_>,
    chosen: &BTreeSet<usize>,
    site: QueueSite,
    copies: QueuedCopies,
    writer: &mut CoordinationWriter<'_>,
) {
    // The clock counts the steps until a sender's events are over, so it is only of use for
    // channels that depend on events.
    let has_clock = copies != QueuedCopies::Retries
        && chosen.iter().any(|&channel| context.channels.awaits_events(channel));
    let rules = QueueRules { context, chosen, site, copies, has_clock };

    if has_clock {
        context.write_input_end(writer);
        rules.write_clock(writer);
    }
    writer.comment("The first step of every node.");
    let begin = rules.name("begin");
    writer.fact_everywhere(&begin, &[], "@1");
    writer.assume(&format!("fixed {begin}"));

    for &channel in chosen {
        rules.write_log(channel, writer);
    }
    if site == QueueSite::Sequencer {
        rules.write_sequencer(writer);
    }
    rules.write_selection(writer);
    rules.write_delivery(writer);
    if copies == QueuedCopies::Retries {
        rules.write_retries(writer);
    }
}

/// Writes the rules of the queues.
///
/// An entry of a queue has the columns `L, K, N, X1, …`: sender, step, addressee and message. `Q`
/// is the node that has the queue, and `S` is a sequence number.
struct QueueRules<'a, 'p> {
    context: &'a RewriteContext<'p>,
    chosen: &'a BTreeSet<usize>,
    site: QueueSite,
    copies: QueuedCopies,
    /// Whether senders count their steps. Otherwise all entries have the step 1.
    has_clock: bool,
}

impl QueueRules<'_, '_> {
    /// Returns the name of a generated relation that all channels of the queue share.
    fn name(&self, role: &str) -> String {
        self.context.names.fresh(&format!("queue_{role}"))
    }

    fn entry_columns(&self, channel: usize) -> String {
        format!("L, K, N{}", self.context.columns(channel))
    }

    fn write_clock(&self, writer: &mut CoordinationWriter<'_>) {
        let clock = self.name("clock");
        let input_end = self.context.input_end();

        writer.comment("The clock of a node stops when its events are over.");
        writer.fact_everywhere(&clock, &["1"], "@1");
        writer.rule(&format!("{clock}(#L, K + 1)@next :- {clock}(#L, K), notin {input_end}(#L)"));
        writer.rule(&format!("{clock}(#L, K)@next :- {clock}(#L, K), {input_end}(#L)"));
    }

    /// Records each message of the outbox, with the step in which the program would have sent it.
    fn write_log(&self, channel: usize, writer: &mut CoordinationWriter<'_>) {
        let [to, log, logged] = self.context.names(channel, ["to", "log", "logged"]);
        let name = &self.context.relation(channel).name;
        let xs = self.context.columns(channel);

        // Without a clock, the copies of a message cannot be told apart.
        let logs_once = self.copies != QueuedCopies::All || !self.has_clock;
        let steps = if logs_once { "the first step" } else { "every step" };
        writer.comment(&format!(
            "The log has each message of `{name}`, with {steps} in which the program would send it."
        ));
        self.context.write_lattice_outbox(channel, writer);

        let mut body = vec![format!("{to}(#L, N{xs})")];
        if self.has_clock {
            body.push(format!("{}(#L, K)", self.name("clock")));
        }
        if logs_once {
            body.push(format!("notin {logged}(#L, N{xs})"));
        }
        let step = if self.has_clock { "K" } else { "1" };
        writer.rule(&format!("{log}(#L, {step}, N{xs})@next :- {}", body.join(", ")));
        writer.persist(&log, &format!(", K, N{xs}"));
        if logs_once {
            writer.rule(&format!("{logged}(#L, N{xs}) :- {log}(#L, _, N{xs})"));
        }
    }

    /// Collects all logs at the sequencer, which is `ready` when they are complete.
    fn write_sequencer(&self, writer: &mut CoordinationWriter<'_>) {
        let over = self.name("over");
        writer.comment("A sender knows all its messages in the step after its events are over.");
        let events_are_over = if self.has_clock {
            format!("{}(#L)", self.context.input_end())
        } else {
            format!("{}(#L, _)", writer.everyone())
        };
        writer.rule(&format!("{over}(#L)@next :- {events_are_over}"));
        self.assume_fixed_events(writer);

        let mut all_complete = Vec::new();
        for &channel in self.chosen {
            self.write_handover(channel, writer);
            all_complete.push(format!("{}(#F)", self.context.name(channel, "complete")));
        }

        writer.comment("The sequencer starts when it has all messages.");
        writer.rule(&format!("{}(#F) :- {}", self.name("ready"), all_complete.join(", ")));
    }

    /// Rules out the instances with an event after `input_end`, whose message the sender would not
    /// have announced. An assumption cannot compare steps, so it has to fix the events.
    fn assume_fixed_events(&self, writer: &mut CoordinationWriter<'_>) {
        let RewriteContext { program, channels, .. } = self.context;
        let read = self.chosen.iter().flat_map(|&channel| sources(program, channels, channel));
        for id in BTreeSet::from_iter(read) {
            let relation = program.relation(id);
            if relation.kind == RelationKind::Event && !program.is_built_in(id) {
                writer.assume(&format!("fixed {}", relation.name));
            }
        }
    }

    /// Sends the log of one channel to the sequencer, and announces its size.
    fn write_handover(&self, channel: usize, writer: &mut CoordinationWriter<'_>) {
        let context = self.context;
        let first = writer.first_node();
        let everyone = writer.everyone();
        let name = &context.relation(channel).name;
        let xs = context.columns(channel);
        writer.comment(&format!(
            "The sequencer is the smallest node. Senders tell it all messages of `{name}`, and \
             how many there are."
        ));

        // A sender hands over each entry once.
        let [log, queued, handed] = context.names(channel, ["log", "queued", "handed"]);
        writer.rule(&format!(
            "{queued}(#F, L, K, N{xs})@async :- \
             {log}(#L, K, N{xs}), {first}(#L, F), notin {handed}(#L, K, N{xs})"
        ));
        writer.rule(&format!("{handed}(#L, K, N{xs})@next :- {log}(#L, K, N{xs})"));
        writer.persist(&handed, &format!(", K, N{xs}"));
        writer.persist(&queued, &format!(", L, K, N{xs}"));

        // It counts its entries, and announces the total once its log is final.
        let [size, some, total, told] = context.names(channel, ["size", "some", "total", "told"]);
        let over = self.name("over");
        let wildcards = context.wildcards(channel);
        writer.rule(&format!("{size}(#L, count<K; N{xs}>) :- {log}(#L, K, N{xs})"));
        writer.rule(&format!("{some}(#L) :- {log}(#L, _, _{wildcards})"));
        writer.rule(&format!("{size}(#L, 0) :- {everyone}(#L, _), notin {some}(#L)"));
        writer.rule(&format!(
            "{total}(#F, L, C)@async :- {over}(#L), {size}(#L, C), {first}(#L, F), notin {told}(#L)"
        ));
        writer.rule(&format!("{told}(#L)@next :- {over}(#L)"));
        writer.persist(&told, "");
        writer.persist(&total, ", L, C");

        // The sequencer compares the totals with what it has.
        let [have, whole] = context.names(channel, ["have", "whole"]);
        writer.rule(&format!("{have}(#F, L, count<K; N{xs}>) :- {queued}(#F, L, K, N{xs})"));
        writer.rule(&format!("{whole}(#F, L) :- {total}(#F, L, 0)"));
        writer.rule(&format!("{whole}(#F, L) :- {total}(#F, L, C), {have}(#F, L, C)"));
        context.write_completion(channel, &whole, "F", writer);
    }

    /// Selects the smallest pending entry in each step.
    fn write_selection(&self, writer: &mut CoordinationWriter<'_>) {
        writer.comment(
            "In each step, the queue takes the smallest message that is left. Messages are \
             compared by step, sender, channel, addressee and columns.",
        );
        let ready = self.name("ready");
        for &channel in self.chosen {
            let [log, queued, pending, taken] =
                self.context.names(channel, ["log", "queued", "pending", "taken"]);
            let entry = self.entry_columns(channel);
            match self.site {
                QueueSite::Sequencer => writer.rule(&format!(
                    "{pending}(#Q, {entry}) :- \
                     {queued}(#Q, {entry}), {ready}(#Q), notin {taken}(#Q, {entry})"
                )),
                // The first column of an entry, its sender, is the location of the log.
                QueueSite::Sender => writer.rule(&format!(
                    "{pending}(#L, {entry}) :- {log}(#{entry}), notin {taken}(#L, {entry})"
                )),
            }
        }

        for &channel in self.chosen {
            for &rival in self.chosen {
                self.write_comparison(channel, rival, writer);
            }

            let [pending, beaten, next, taken] =
                self.context.names(channel, ["pending", "beaten", "next", "taken"]);
            let entry = self.entry_columns(channel);
            writer.rule(&format!(
                "{next}(#Q, {entry}) :- {pending}(#Q, {entry}), notin {beaten}(#Q, {entry})"
            ));
            writer.rule(&format!("{taken}(#Q, {entry})@next :- {next}(#Q, {entry})"));
            writer.persist(&taken, &format!(", {entry}"));
        }
    }

    /// Marks an entry of `channel` as `beaten` if a lexicographically smaller entry of the channel
    /// `rival` is pending. The variables of the rival end with `b`.
    fn write_comparison(&self, channel: usize, rival: usize, writer: &mut CoordinationWriter<'_>) {
        let [pending, beaten] = self.context.names(channel, ["pending", "beaten"]);
        let entry = self.entry_columns(channel);
        let rival_pending = self.context.name(rival, "pending");
        let rival_arity = self.context.relation(rival).arity;
        let rival_xs: String = (1..=rival_arity).map(|column| format!(", X{column}b")).collect();

        let mut sort_key = vec!["K".to_string(), "L".to_string()];
        if rival == channel {
            sort_key.push("N".to_string());
            sort_key.extend((1..=rival_arity).map(|column| format!("X{column}")));
        }

        let mut tied_so_far =
            format!("{pending}(#Q, {entry}), {rival_pending}(#Q, Lb, Kb, Nb{rival_xs})");
        for column in sort_key {
            writer.rule(&format!("{beaten}(#Q, {entry}) :- {tied_so_far}, {column}b < {column}"));
            tied_so_far = format!("{tied_so_far}, {column}b == {column}");
        }
        // If step and sender are equal, the channel with the lower index goes first.
        if rival < channel {
            writer.rule(&format!("{beaten}(#Q, {entry}) :- {tied_so_far}"));
        }
    }

    /// Numbers the selected messages, and delivers them in this order.
    fn write_delivery(&self, writer: &mut CoordinationWriter<'_>) {
        let [begin, number, serves, turn, arrived] =
            ["begin", "number", "serves", "turn", "arrived"].map(|role| self.name(role));
        let everyone = writer.everyone();
        writer.comment(
            "The queue numbers the messages to each node. The node takes them in this order, one \
             in each step.",
        );

        // The number that the queue gives to its next message for `N`.
        writer.rule(&format!("{number}(#Q, N, 1) :- {begin}(#Q), {everyone}(#Q, N)"));
        writer.rule(&format!("{number}(#Q, N, S + 1)@next :- {number}(#Q, N, S), {serves}(#Q, N)"));
        writer
            .rule(&format!("{number}(#Q, N, S)@next :- {number}(#Q, N, S), notin {serves}(#Q, N)"));

        // The number that the addressee expects next from `Q`.
        writer.rule(&format!("{turn}(#N, Q, 1) :- {begin}(#N), {everyone}(#N, Q)"));
        writer.rule(&format!("{turn}(#N, Q, S + 1)@next :- {turn}(#N, Q, S), {arrived}(#N, Q, S)"));
        writer
            .rule(&format!("{turn}(#N, Q, S)@next :- {turn}(#N, Q, S), notin {arrived}(#N, Q, S)"));

        for &channel in self.chosen {
            let [next, numbered] = self.context.names(channel, ["next", "numbered"]);
            let name = &self.context.relation(channel).name;
            let xs = self.context.columns(channel);
            let wildcards = self.context.wildcards(channel);

            writer.rule(&format!(
                "{numbered}(#N, Q, S{xs})@async :- {next}(#Q, L, K, N{xs}), {number}(#Q, N, S)"
            ));
            writer.rule(&format!("{serves}(#Q, N) :- {next}(#Q, _, _, N{wildcards})"));
            writer.persist(&numbered, &format!(", Q, S{xs}"));
            writer.rule(&format!("{arrived}(#N, Q, S) :- {numbered}(#N, Q, S{wildcards})"));
            writer.rule(&format!("{name}(#N{xs}) :- {numbered}(#N, Q, S{xs}), {turn}(#N, Q, S)"));
        }
    }

    /// Resends a message with its old number. If the addressee is past this number, it delivers
    /// the message again, unless the next numbered message is delivered in this step.
    fn write_retries(&self, writer: &mut CoordinationWriter<'_>) {
        writer.comment(
            "A message that the program sends again has the same number. It arrives again if its \
             turn is over.",
        );
        let [number, turn, arrived] = ["number", "turn", "arrived"].map(|role| self.name(role));
        for &channel in self.chosen {
            let [to, next, given, again, numbered] =
                self.context.names(channel, ["to", "next", "given", "again", "numbered"]);
            let name = &self.context.relation(channel).name;
            let xs = self.context.columns(channel);

            writer.rule(&format!(
                "{given}(#Q, N, S{xs})@next :- {next}(#Q, L, K, N{xs}), {number}(#Q, N, S)"
            ));
            writer.persist(&given, &format!(", N, S{xs}"));
            writer.rule(&format!(
                "{again}(#N, Q, S{xs})@async :- {to}(#Q, N{xs}), {given}(#Q, N, S{xs})"
            ));
            writer.rule(&format!("{numbered}(#N, Q, S{xs}) :- {again}(#N, Q, S{xs})"));
            writer.rule(&format!(
                "{name}(#N{xs}) :- \
                 {again}(#N, Q, S{xs}), {turn}(#N, Q, T), S < T, notin {arrived}(#N, Q, T)"
            ));
        }
    }
}

/// Returns the channels that send only in steps with an input event. A queue can tell their
/// repeated messages apart, because its clock runs until the events are over.
pub(crate) fn clocked_channels(program: &Program, channels: &ChannelGraph) -> BTreeSet<usize> {
    let mut needs_input: Vec<bool> = RelationId::enumerate(&program.relations)
        .map(|(id, _)| program.is_event(id) && !program.is_built_in(id))
        .collect();
    let reads_input = |rule: &Rule, needs_input: &[bool]| {
        rule.positive.iter().any(|atom| needs_input[atom.relation])
    };
    while let Some(rule) = program.rules.iter().find(|rule| {
        let is_triggered = rule.kind == RuleKind::Deductive && reads_input(rule, &needs_input);
        needs_input[rule.head.relation] && !is_triggered
    }) {
        needs_input[rule.head.relation] = false;
    }

    let is_clocked = |&channel: &usize| {
        reads_input(&program.rules[channels.channels[channel].rule], &needs_input)
    };
    (0..channels.channels.len()).filter(is_clocked).collect()
}
