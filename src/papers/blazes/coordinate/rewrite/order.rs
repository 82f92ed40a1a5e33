//! Fixes the order in which messages are delivered. This helps if state is changed in place, where
//! seals do not help.
//!
//! **The queue.** Messages of the chosen channels go through a queue. In each step, the queue sends
//! on the smallest message that it has not sent yet. Messages are compared by the step in which the
//! program sent them, then by sender, channel, addressee and columns. The queue numbers the
//! messages for each addressee. An addressee takes message n + 1 in a later step than message n.
//!
//! A message that the program sends again and again enters the queue only once, or once for each
//! step until the events are over ([`Copies`]).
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
//! ([`can_end`]).

use crate::coordinate::rewrite::channels::Channels;
use crate::coordinate::rewrite::plan::{Copies, Queue};
use crate::coordinate::rewrite::seal::{RewriteContext, input_ends};
use crate::coordinate::rewrite::surgery::Surgery;
use crate::coordinate::rewrite::writer::{GeneratedLiteral, Suffix, Writer, at, holds, no};
use dedalus::program::{Program, RuleId, RuleKind};
use dedalus::syntax::ast::{Item, ItemKind};
use std::collections::{BTreeMap, BTreeSet};

/// Returns whether a sender knows all messages of a channel when its events are over. This requires
/// that the async rule depends only on static facts and events, through deductive rules.
///
/// There is an exception: a rule that negates an event may send its first message after the last
/// event. Then the sequencer may start too early. As with all plans, the check of the rewritten
/// program detects this.
pub fn can_end(program: &Program, channels: &Channels, channel: usize) -> bool {
    let channel = &channels.channels[channel];
    let mut seen = BTreeSet::new();
    let reads = |rule: RuleId| Vec::from_iter(program.rules[rule.0 as usize].reads());
    let mut stack = reads(channel.rule);
    while let Some(relation) = stack.pop() {
        if !seen.insert(relation) {
            continue;
        }
        for (id, rule) in
            (0..).map(RuleId).zip(&program.rules).filter(|(_, rule)| rule.head.relation == relation)
        {
            if rule.kind != RuleKind::Deductive {
                return false;
            }
            stack.extend(reads(id));
        }
    }
    true
}

/// Changes the async rules of the chosen channels: they derive which messages are to be sent, but
/// do not send them.
fn named(
    context: &RewriteContext<'_>,
    surgery: &Surgery<'_>,
    chosen: &BTreeSet<usize>,
    items: Vec<Item>,
) -> Vec<Item> {
    let by_rule: BTreeMap<RuleId, usize> =
        chosen.iter().map(|&channel| (context.channels.channels[channel].rule, channel)).collect();
    let renamed = |item: Item| match &item.kind {
        ItemKind::Rule(rule) => {
            match surgery.rule(rule).and_then(|id| Some((id, *by_rule.get(&id)?))) {
                Some((id, channel)) => {
                    let rule = surgery.sending(id, rule, &context.derived(channel));
                    Item { kind: ItemKind::Rule(Box::new(rule)), ..item }
                }
                None => item,
            }
        }
        _ => item,
    };
    items.into_iter().map(renamed).collect()
}

/// Sends each message of the chosen channels only once. Returns the changed items.
pub(super) fn once(
    context: &RewriteContext<'_>,
    surgery: &Surgery<'_>,
    chosen: &BTreeSet<usize>,
    items: Vec<Item>,
    writer: &mut Writer<'_>,
) -> Vec<Item> {
    if chosen.is_empty() {
        return items;
    }
    let kept = named(context, surgery, chosen, items);
    for &channel in chosen {
        let columns = context.columns(channel);
        let columns: Vec<&str> = columns.iter().map(String::as_str).collect();
        let to_columns: Vec<&str> = std::iter::once("N").chain(columns.iter().copied()).collect();
        let [to, sent] = ["to", "sent"].map(|part| context.part(channel, part));
        let name = context.relation(channel).name.clone();
        writer.comment(&format!("Each message of `{name}` is sent only once."));
        context.values(channel, writer);
        writer.rule(
            at("N", &name, &columns),
            Suffix::Async,
            &[at("L", &to, &to_columns), no("L", &sent, &to_columns)],
        );
        writer.rule(at("L", &sent, &to_columns), Suffix::Next, &[at("L", &to, &to_columns)]);
        writer.keep(&sent, &to_columns);
    }
    kept
}

/// Delivers the messages of the chosen channels in a fixed order. Returns the changed items.
pub(super) fn ordered(
    context: &RewriteContext<'_>,
    surgery: &Surgery<'_>,
    (chosen, queue, copies): (&BTreeSet<usize>, Queue, Copies),
    items: Vec<Item>,
    writer: &mut Writer<'_>,
) -> Vec<Item> {
    let kept = named(context, surgery, chosen, items);
    let events = copies != Copies::Retries
        && chosen.iter().any(|&channel| context.channels.awaits_events(channel));
    let line = Line { context, chosen, queue, copies, events };
    if events {
        input_ends(context, writer);
        line.clock(writer);
    }
    writer.comment("The first step of every node.");
    writer.fact_everywhere(&line.called("begin"), &[], "@1");
    line.log(writer);
    if queue == Queue::Sequencer {
        line.hand_over(writer);
    }
    line.take(writer);
    line.deliver(writer);
    if copies == Copies::Retries {
        line.retry(writer);
    }
    kept
}

/// Writes the rules of the queues.
struct Line<'a, 'p> {
    context: &'a RewriteContext<'p>,
    chosen: &'a BTreeSet<usize>,
    queue: Queue,
    copies: Copies,
    events: bool,
}

/// Returns the variables for an entry of the queue: sender, step, addressee, and the columns of the
/// message. The names end with `mark`, so that a rule can compare two entries.
fn item(mark: &str, columns: usize) -> Vec<String> {
    let fixed = ["L", "K", "N"].into_iter().map(|column| format!("{column}{mark}"));
    fixed.chain((1..=columns).map(|column| format!("X{column}{mark}"))).collect()
}

fn slices(columns: &[String]) -> Vec<&str> {
    columns.iter().map(String::as_str).collect()
}

impl Line<'_, '_> {
    fn called(&self, part: &str) -> String {
        self.context.names.fresh(&format!("queue_{part}"))
    }

    fn clock(&self, writer: &mut Writer<'_>) {
        let (clock, end) = (self.called("clock"), self.context.input_end());
        writer.comment("The clock of a node stops when its events are over.");
        writer.fact_everywhere(&clock, &["1"], "@1");
        writer.rule(
            at("L", &clock, &["K + 1"]),
            Suffix::Next,
            &[at("L", &clock, &["K"]), no("L", &end, &[])],
        );
        writer.rule(
            at("L", &clock, &["K"]),
            Suffix::Next,
            &[at("L", &clock, &["K"]), at("L", &end, &[])],
        );
    }

    /// Records which messages are to be sent, and the step in which the program would have sent
    /// them.
    fn log(&self, writer: &mut Writer<'_>) {
        for &channel in self.chosen {
            let columns = self.context.columns(channel);
            let with = |first: &[&'static str]| -> Vec<&str> {
                first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
            };
            let [to, log, logged] =
                ["to", "log", "logged"].map(|part| self.context.part(channel, part));
            let name = &self.context.relation(channel).name;
            // Without events, a node sends the same messages in every step.
            let once = self.copies != Copies::All || !self.events;
            let each = if once { "the first step" } else { "every step" };
            writer.comment(&format!(
                "The log has each message of `{name}`, with {each} in which the program would send it."
            ));
            self.context.values(channel, writer);
            let mut body = vec![at("L", &to, &with(&["N"]))];
            if self.events {
                body.push(at("L", &self.called("clock"), &["K"]));
            }
            if once {
                body.push(no("L", &logged, &with(&["N"])));
            }
            let step = if self.events { "K" } else { "1" };
            writer.rule(at("L", &log, &with(&[step, "N"])), Suffix::Next, &body);
            writer.keep(&log, &with(&["K", "N"]));
            if once {
                writer.rule(
                    at("L", &logged, &with(&["N"])),
                    Suffix::Now,
                    &[at("L", &log, &with(&["_", "N"]))],
                );
            }
        }
    }

    /// Sends all messages to the sequencer, with their number, so that the sequencer knows when it
    /// has all of them.
    fn hand_over(&self, writer: &mut Writer<'_>) {
        let walk = writer.walk();
        let over = self.called("over");
        writer.comment("A sender knows all its messages in the step after its events are over.");
        let last = match self.events {
            true => at("L", &self.context.input_end(), &[]),
            false => at("L", &writer.everyone(), &["_"]),
        };
        writer.rule(at("L", &over, &[]), Suffix::Next, &[last]);
        let mut complete = Vec::new();
        for &channel in self.chosen {
            let columns = self.context.columns(channel);
            let with = |first: &[&'static str]| -> Vec<&str> {
                first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
            };
            let part = |part: &str| self.context.part(channel, part);
            let [log, queued, handed, total, told, have, some, size, whole, upto, done] = [
                "log", "queued", "handed", "total", "told", "have", "some", "size", "whole",
                "upto", "complete",
            ]
            .map(part);
            let name = &self.context.relation(channel).name;
            writer.comment(&format!(
                "The sequencer is the smallest node. Senders tell it all messages of `{name}`, and how many there are."
            ));
            let entry = with(&["K", "N"]);
            writer.rule(
                at("F", &queued, &with(&["L", "K", "N"])),
                Suffix::Async,
                &[at("L", &log, &entry), at("L", &walk.first, &["F"]), no("L", &handed, &entry)],
            );
            writer.rule(at("L", &handed, &entry), Suffix::Next, &[at("L", &log, &entry)]);
            writer.keep(&handed, &entry);
            writer.keep(&queued, &with(&["L", "K", "N"]));
            let tuples: String = columns.iter().map(|column| format!(", {column}")).collect();
            let count = format!("count<K; N{tuples}>");
            writer.rule(at("L", &size, &[&count]), Suffix::Now, &[at("L", &log, &entry)]);
            let anything: Vec<&str> =
                ["_", "_"].into_iter().chain(columns.iter().map(|_| "_")).collect();
            writer.rule(at("L", &some, &[]), Suffix::Now, &[at("L", &log, &anything)]);
            writer.rule(
                at("L", &size, &["0"]),
                Suffix::Now,
                &[at("L", &writer.everyone(), &["_"]), no("L", &some, &[])],
            );
            writer.rule(
                at("F", &total, &["L", "C"]),
                Suffix::Async,
                &[
                    at("L", &over, &[]),
                    at("L", &size, &["C"]),
                    at("L", &walk.first, &["F"]),
                    no("L", &told, &[]),
                ],
            );
            writer.rule(at("L", &told, &[]), Suffix::Next, &[at("L", &over, &[])]);
            writer.keep(&told, &[]);
            writer.keep(&total, &["L", "C"]);
            writer.rule(
                at("F", &have, &["L", &count]),
                Suffix::Now,
                &[at("F", &queued, &with(&["L", "K", "N"]))],
            );
            writer.rule(at("F", &whole, &["L"]), Suffix::Now, &[at("F", &total, &["L", "0"])]);
            writer.rule(
                at("F", &whole, &["L"]),
                Suffix::Now,
                &[at("F", &total, &["L", "C"]), at("F", &have, &["L", "C"])],
            );
            writer.rule(
                at("F", &upto, &["X"]),
                Suffix::Now,
                &[at("F", &walk.first, &["X"]), at("F", &whole, &["X"])],
            );
            writer.rule(
                at("F", &upto, &["Y"]),
                Suffix::Now,
                &[
                    at("F", &upto, &["X"]),
                    at("F", &walk.following, &["X", "Y"]),
                    at("F", &whole, &["Y"]),
                ],
            );
            writer.rule(
                at("F", &done, &[]),
                Suffix::Now,
                &[at("F", &upto, &["X"]), at("F", &walk.last, &["X"])],
            );
            complete.push(at("F", &done, &[]));
        }
        writer.comment("The sequencer starts when it has all messages.");
        writer.rule(at("F", &self.called("ready"), &[]), Suffix::Now, &complete);
    }

    /// Selects the smallest waiting message in each step.
    fn take(&self, writer: &mut Writer<'_>) {
        writer.comment(
            "In each step, the queue takes the smallest message that is left. Messages are compared by step, sender, \
             channel, addressee and columns.",
        );
        for &channel in self.chosen {
            let arity = self.context.relation(channel).arity;
            let mine = item("", arity);
            let part = |part: &str| self.context.part(channel, part);
            let [pending, taken] = ["pending", "taken"].map(part);
            let source = match self.queue {
                Queue::Sequencer => vec![
                    at("Q", &part("queued"), &slices(&mine)),
                    at("Q", &self.called("ready"), &[]),
                ],
                // The sender is the location of this relation, so it is not repeated as a column.
                Queue::Sender => vec![at("L", &part("log"), &slices(&mine[1..]))],
            };
            let here = match self.queue {
                Queue::Sequencer => "Q",
                Queue::Sender => "L",
            };
            let body: Vec<GeneratedLiteral> =
                source.into_iter().chain([no(here, &taken, &slices(&mine))]).collect();
            writer.rule(at(here, &pending, &slices(&mine)), Suffix::Now, &body);
        }
        for (place, &channel) in self.chosen.iter().enumerate() {
            let mine = item("", self.context.relation(channel).arity);
            let part = |part: &str| self.context.part(channel, part);
            let [pending, beaten, next, taken] = ["pending", "beaten", "next", "taken"].map(part);
            for (other_place, &other) in self.chosen.iter().enumerate() {
                let theirs = item("b", self.context.relation(other).arity);
                let pair = [
                    at("Q", &pending, &slices(&mine)),
                    at("Q", &self.context.part(other, "pending"), &slices(&theirs)),
                ];
                let compared: Vec<usize> = [1, 0]
                    .into_iter()
                    .chain(if place == other_place { 2..mine.len() } else { 2..2 })
                    .collect();
                for (equal, &column) in compared.iter().enumerate() {
                    let mut body = pair.to_vec();
                    body.extend(
                        compared[..equal]
                            .iter()
                            .map(|&at| holds(format!("{} == {}", theirs[at], mine[at]))),
                    );
                    body.push(holds(format!("{} < {}", theirs[column], mine[column])));
                    writer.rule(at("Q", &beaten, &slices(&mine)), Suffix::Now, &body);
                }
                if other_place < place {
                    let mut body = pair.to_vec();
                    body.extend(
                        compared.iter().map(|&at| holds(format!("{} == {}", theirs[at], mine[at]))),
                    );
                    writer.rule(at("Q", &beaten, &slices(&mine)), Suffix::Now, &body);
                }
            }
            writer.rule(
                at("Q", &next, &slices(&mine)),
                Suffix::Now,
                &[at("Q", &pending, &slices(&mine)), no("Q", &beaten, &slices(&mine))],
            );
            writer.rule(
                at("Q", &taken, &slices(&mine)),
                Suffix::Next,
                &[at("Q", &next, &slices(&mine))],
            );
            writer.keep(&taken, &slices(&mine));
        }
    }

    /// Sends a message again with its number, and delivers it again if its turn is over.
    fn retry(&self, writer: &mut Writer<'_>) {
        writer.comment(
            "A message that the program sends again has the same number. It arrives again if its turn is over.",
        );
        let [number, turn, arrived] = ["number", "turn", "arrived"].map(|part| self.called(part));
        for &channel in self.chosen {
            let (columns, mine) =
                (self.context.columns(channel), item("", self.context.relation(channel).arity));
            let with = |first: &[&'static str]| -> Vec<&str> {
                first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
            };
            let [to, next, given, again, numbered] = ["to", "next", "given", "again", "numbered"]
                .map(|part| self.context.part(channel, part));
            let (entry, copy) = (with(&["N", "S"]), with(&["Q", "S"]));
            writer.rule(
                at("Q", &given, &entry),
                Suffix::Next,
                &[at("Q", &next, &slices(&mine)), at("Q", &number, &["N", "S"])],
            );
            writer.keep(&given, &entry);
            writer.rule(
                at("N", &again, &copy),
                Suffix::Async,
                &[at("Q", &to, &with(&["N"])), at("Q", &given, &entry)],
            );
            writer.rule(at("N", &numbered, &copy), Suffix::Now, &[at("N", &again, &copy)]);
            let is_over = [
                at("N", &again, &copy),
                at("N", &turn, &["Q", "T"]),
                holds("S < T".to_string()),
                no("N", &arrived, &["Q", "T"]),
            ];
            writer.rule(
                at("N", &self.context.relation(channel).name, &with(&[])),
                Suffix::Now,
                &is_over,
            );
        }
    }

    /// Numbers the selected messages, and delivers them in this order.
    fn deliver(&self, writer: &mut Writer<'_>) {
        let [begin, number, serves, turn, arrived] =
            ["begin", "number", "serves", "turn", "arrived"].map(|part| self.called(part));
        let everyone = writer.everyone();
        writer.comment(
            "The queue numbers the messages to each node. The node takes them in this order, one in each step.",
        );
        writer.rule(
            at("Q", &number, &["N", "1"]),
            Suffix::Now,
            &[at("Q", &begin, &[]), at("Q", &everyone, &["N"])],
        );
        writer.rule(
            at("Q", &number, &["N", "S + 1"]),
            Suffix::Next,
            &[at("Q", &number, &["N", "S"]), at("Q", &serves, &["N"])],
        );
        writer.rule(
            at("Q", &number, &["N", "S"]),
            Suffix::Next,
            &[at("Q", &number, &["N", "S"]), no("Q", &serves, &["N"])],
        );
        writer.rule(
            at("N", &turn, &["Q", "1"]),
            Suffix::Now,
            &[at("N", &begin, &[]), at("N", &everyone, &["Q"])],
        );
        writer.rule(
            at("N", &turn, &["Q", "S + 1"]),
            Suffix::Next,
            &[at("N", &turn, &["Q", "S"]), at("N", &arrived, &["Q", "S"])],
        );
        writer.rule(
            at("N", &turn, &["Q", "S"]),
            Suffix::Next,
            &[at("N", &turn, &["Q", "S"]), no("N", &arrived, &["Q", "S"])],
        );
        for &channel in self.chosen {
            let arity = self.context.relation(channel).arity;
            let columns = self.context.columns(channel);
            let with = |first: &[&'static str]| -> Vec<&str> {
                first.iter().copied().chain(columns.iter().map(String::as_str)).collect()
            };
            let [next, numbered] =
                ["next", "numbered"].map(|part| self.context.part(channel, part));
            let mine = item("", arity);
            writer.rule(
                at("N", &numbered, &with(&["Q", "S"])),
                Suffix::Async,
                &[at("Q", &next, &slices(&mine)), at("Q", &number, &["N", "S"])],
            );
            let anything: Vec<&str> =
                ["_", "_", "N"].into_iter().chain(columns.iter().map(|_| "_")).collect();
            writer.rule(at("Q", &serves, &["N"]), Suffix::Now, &[at("Q", &next, &anything)]);
            writer.keep(&numbered, &with(&["Q", "S"]));
            let held: Vec<&str> =
                ["Q", "S"].into_iter().chain(columns.iter().map(|_| "_")).collect();
            writer.rule(at("N", &arrived, &["Q", "S"]), Suffix::Now, &[at("N", &numbered, &held)]);
            writer.rule(
                at("N", &self.context.relation(channel).name, &with(&[])),
                Suffix::Now,
                &[at("N", &numbered, &with(&["Q", "S"])), at("N", &turn, &["Q", "S"])],
            );
        }
    }
}
