//! Detects the termination of a *group* of channels (async rules) that feed each other, by a vote
//! in rounds that the smallest node leads. This is a variant of the vote in Marczak et al.,
//! *Confluence analysis for distributed programs* (2012), §4.2. Like Mattern's four-counter method,
//! it waits for two rounds in a row that count the same number of messages.
//!
//! For example, `a` sends a message to `b`, which reacts with a message to `a`. If `b` answers the
//! first question before that happens and `a` afterwards, the sum is 0 + 1. The next round has the
//! sum 2, and so has the one after it, which ends the vote.
//!
//! **The vote.** Messages are acknowledged. A node is *idle* in a step under two conditions:
//! everything for which the group waits is complete, and none of the node's own messages lacks its
//! acknowledgement. The smallest node asks all nodes a question, which has a number. The first
//! question has the number -1. A node answers each question once, in the first step in which it is
//! idle. Its answer is the number of messages that it has received. If the sum of all answers is
//! the number of the question, the group has ended. Otherwise, the sum is the number of the next
//! question.
//!
//! **Why the group has ended then.** Suppose that the answers to question T have the sum T. A sum
//! is never negative, so this is not the first question.
//!
//! 1. Question T was asked after all nodes had answered the previous question, also with the sum T.
//!    The number of messages that a node has received never shrinks. So each node gave the same
//!    answer to both questions, and received nothing between its two answers.
//! 2. Let t be a moment after the last answer to the previous question, and before the first answer
//!    to question T. For each node, t lies between its two answers.
//! 3. At its first answer, each node was idle, so all messages that it had sent had arrived. What a
//!    node derives and sends is a function of what it has received. So it has sent nothing new
//!    since then.
//! 4. So at t, no message of the group is in flight, and no node will send another one.
//!
//! **Why the vote ends.** Suppose that the group has finitely many messages. After the last one,
//! each question is still answered, and the second of these questions gets the same sum as the
//! first. The rounds before that differ from run to run, so the relations of the vote are not
//! outputs.

use crate::coordinate::rewrite::channels::ChannelGroup;
use crate::coordinate::rewrite::context::RewriteContext;
use crate::coordinate::rewrite::seal::resends;
use crate::coordinate::rewrite::writer::CoordinationWriter;
use itertools::Itertools;

/// Writes the rules for the vote of one group. Its relations are named after its first channel.
pub(super) fn write_vote(
    context: &RewriteContext<'_>,
    group: &ChannelGroup,
    writer: &mut CoordinationWriter<'_>,
) {
    let quoted_name = |&channel: &usize| format!("`{}`", context.relation(channel).name);
    let names = group.channels.iter().map(quoted_name).join(", ");
    let frequency = writer.frequency();
    writer.comment(&format!(
        "Messages of {names} can lead to more messages of the same kind. Each is sent \
         {frequency}, with its sender, and acknowledged."
    ));
    for &channel in &group.channels {
        context.write_messages(channel, writer);
        context.write_acknowledgements(channel, writer);
    }

    writer.comment(
        "A vote finds out when they are over. The smallest node asks how many messages each node \
         has received. A node answers when all its own messages are acknowledged. If two rounds \
         in a row have the same sum, no message is left.",
    );
    write_idle(context, group, writer);
    write_received(context, group, writer);
    write_rounds(context, group.channels[0], writer);
}

fn write_idle(
    context: &RewriteContext<'_>,
    group: &ChannelGroup,
    writer: &mut CoordinationWriter<'_>,
) {
    let idle = context.name(group.channels[0], "idle");
    let everyone = writer.everyone();
    let awaited = context.awaited_atoms(&group.awaits, "N");
    let not_waiting = |&channel: &usize| format!("notin {}(#N)", context.name(channel, "waiting"));
    let all_acknowledged = group.channels.iter().map(not_waiting).join(", ");
    writer.rule(&format!("{idle}(#N) :- {everyone}(#N, _){awaited}, {all_acknowledged}"));
}

/// Writes the rules for `received`, the number of messages of the group that a node has received.
fn write_received(
    context: &RewriteContext<'_>,
    group: &ChannelGroup,
    writer: &mut CoordinationWriter<'_>,
) {
    let everyone = writer.everyone();
    let mut size_atoms = Vec::new();
    let mut summands = Vec::new();
    for (number, &channel) in (1..).zip(&group.channels) {
        let [size, any, msg] = context.names(channel, ["size", "any", "msg"]);
        let xs = context.columns(channel);
        let wildcards = context.wildcards(channel);
        let count = match xs.strip_prefix(", ") {
            Some(columns) => format!("count<L; {columns}>"),
            None => "count<L>".to_string(),
        };

        writer.rule(&format!("{size}(#N, {count}) :- {msg}(#N, L{xs})"));
        writer.rule(&format!("{any}(#N) :- {msg}(#N, _{wildcards})"));
        writer.rule(&format!("{size}(#N, 0) :- {everyone}(#N, _), notin {any}(#N)"));
        size_atoms.push(format!("{size}(#N, K{number})"));
        summands.push(format!("K{number}"));
    }

    let received = context.name(group.channels[0], "received");
    writer.rule(&format!("{received}(#N, {}) :- {}", summands.join(" + "), size_atoms.join(", ")));
}

/// Writes the questions and answers. `T` is the number of a question, `K` an answer, and `S` a sum.
fn write_rounds(context: &RewriteContext<'_>, channel: usize, writer: &mut CoordinationWriter<'_>) {
    let everyone = writer.everyone();
    let first = writer.first_node();

    // The leader asks the first question.
    let [ask, begun] = context.names(channel, ["ask", "begun"]);
    let rule = format!("{ask}(#N, -1)@async :- {first}(#F, F), {everyone}(#F, N)");
    writer.send(&rule, &format!("{begun}(#F)"), &format!("{first}(#F, _)"));
    writer.persist(&ask, ", T");

    write_answers(context, channel, writer);

    // The leader adds up the answers once it has them all.
    let [answer, tally] = context.names(channel, ["answer", "tally"]);
    writer.rule(&format!(
        "{tally}(#F, T, sum<K; X>) :- \
         {answer}(#F, T, X, K), forall ({everyone}(#F, Y) => {answer}(#F, T, Y, _))"
    ));

    // A new sum is the number of the next question.
    let asked = context.name(channel, "asked");
    let new_sum = format!("{tally}(#F, T, S), S != T");
    let rule = format!("{ask}(#N, S)@async :- {new_sum}, {everyone}(#F, N)");
    writer.send(&rule, &format!("{asked}(#F, S)"), &new_sum);
    writer.persist_sent(&asked, ", S");

    // A repeated sum ends the vote.
    let [over, ended] = context.names(channel, ["over", "ended"]);
    let same_sum = format!("{tally}(#F, T, T)");
    let rule = format!("{over}(#N)@async :- {same_sum}, {everyone}(#F, N)");
    writer.send(&rule, &format!("{ended}(#F)"), &same_sum);
    writer.persist_sent(&ended, "");
    writer.persist(&over, "");
}

/// Writes the rules by which an idle node gives one answer to each question.
fn write_answers(
    context: &RewriteContext<'_>,
    channel: usize,
    writer: &mut CoordinationWriter<'_>,
) {
    let first = writer.first_node();
    let [ask, idle, received, answer, answered] =
        context.names(channel, ["ask", "idle", "received", "answer", "answered"]);
    let message = format!("{answer}(#F, T, N, K)@async");
    let ready = format!("{ask}(#N, T), {idle}(#N), {received}(#N, K)");

    if resends(context.program) {
        // All copies must agree, although the node may receive more messages between them.
        let reply = context.name(channel, "reply");
        writer.rule(&format!("{reply}(#N, T, K) :- {ready}, notin {answered}(#N, T)"));
        writer.persist(&reply, ", T, K");
        writer.rule(&format!("{message} :- {reply}(#N, T, K), {first}(#N, F)"));
    } else {
        writer.rule(&format!("{message} :- {ready}, {first}(#N, F), notin {answered}(#N, T)"));
    }
    writer.rule(&format!("{answered}(#N, T)@next :- {ask}(#N, T), {idle}(#N)"));
    writer.persist(&answered, ", T");
    writer.persist(&answer, ", T, X, K");
}
