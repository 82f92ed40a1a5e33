//! Finds out when channels that feed each other have ended, by a vote in rounds. The smallest node
//! leads the vote (*Confluence analysis for distributed programs*, §4.2).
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

use crate::coordinate::rewrite::seal::RewriteContext;
use crate::coordinate::rewrite::writer::{GeneratedLiteral, Suffix, Writer, at, holds, no};

/// Writes the rules for the vote of one group.
pub(super) fn voted(context: &RewriteContext<'_>, group: usize, writer: &mut Writer<'_>) {
    let members = &context.channels.groups[group].channels;
    let names: Vec<String> =
        members.iter().map(|&channel| format!("`{}`", context.relation(channel).name)).collect();
    writer.comment(&format!(
        "Messages of {} can lead to more messages of the same kind. Each is sent once, with its sender, and \
         acknowledged.",
        names.join(", ")
    ));
    let mut waiting = Vec::new();
    for &channel in members {
        context.messages(channel, writer);
        waiting.push(context.acknowledgements(channel, writer));
    }
    let first = members[0];
    let part = |part: &str| context.part(first, part);
    let [idle, received, ask, asked, answer, answered, tally, begun, over, ended] = [
        "idle", "received", "ask", "asked", "answer", "answered", "tally", "begun", "over", "ended",
    ]
    .map(part);
    let everyone = writer.everyone();
    let walk = writer.walk();

    writer.comment(
        "A vote finds out when they are over. The smallest node asks how many messages each node has received. A node \
         answers when all its own messages are acknowledged. If two rounds in a row have the same sum, no message is \
         left.",
    );
    let mut body: Vec<GeneratedLiteral> = vec![at("N", &everyone, &["_"])];
    body.extend(context.awaited(&context.channels.groups[group].awaits, "N"));
    body.extend(waiting.iter().map(|waiting| no("N", waiting, &[])));
    writer.rule(at("N", &idle, &[]), Suffix::Now, &body);

    count_received(context, members, &received, writer);

    let leads = [at("F", &walk.first, &["F"]), at("F", &everyone, &["N"])];
    writer.rule(
        at("N", &ask, &["-1"]),
        Suffix::Async,
        &[leads[0].clone(), leads[1].clone(), no("F", &begun, &[])],
    );
    writer.rule(at("F", &begun, &[]), Suffix::Next, &[at("F", &walk.first, &["_"])]);
    writer.keep(&ask, &["T"]);
    writer.rule(
        at("F", &answer, &["T", "N", "K"]),
        Suffix::Async,
        &[
            at("N", &ask, &["T"]),
            at("N", &idle, &[]),
            at("N", &received, &["K"]),
            at("N", &walk.first, &["F"]),
            no("N", &answered, &["T"]),
        ],
    );
    writer.rule(
        at("N", &answered, &["T"]),
        Suffix::Next,
        &[at("N", &ask, &["T"]), at("N", &idle, &[])],
    );
    writer.keep(&answered, &["T"]);
    writer.keep(&answer, &["T", "X", "K"]);
    writer.rule(
        at("F", &tally, &["T", "X", "K"]),
        Suffix::Now,
        &[at("F", &walk.first, &["X"]), at("F", &answer, &["T", "X", "K"])],
    );
    writer.rule(
        at("F", &tally, &["T", "Y", "S + K"]),
        Suffix::Now,
        &[
            at("F", &tally, &["T", "X", "S"]),
            at("F", &walk.following, &["X", "Y"]),
            at("F", &answer, &["T", "Y", "K"]),
        ],
    );
    let more = [
        at("F", &tally, &["T", "X", "S"]),
        at("F", &walk.last, &["X"]),
        holds("S != T".to_string()),
    ];
    let mut body = more.to_vec();
    body.extend([at("F", &everyone, &["N"]), no("F", &asked, &["S"])]);
    writer.rule(at("N", &ask, &["S"]), Suffix::Async, &body);
    writer.rule(at("F", &asked, &["S"]), Suffix::Next, &more);
    writer.keep(&asked, &["S"]);
    let end = [at("F", &tally, &["T", "X", "T"]), at("F", &walk.last, &["X"])];
    let mut body = end.to_vec();
    body.extend([at("F", &everyone, &["N"]), no("F", &ended, &[])]);
    writer.rule(at("N", &over, &[]), Suffix::Async, &body);
    writer.rule(at("F", &ended, &[]), Suffix::Next, &end);
    writer.keep(&ended, &[]);
    writer.keep(&over, &[]);
}

/// Writes the rules for `received`, the number of messages of these channels that a node has
/// received.
fn count_received(
    context: &RewriteContext<'_>,
    members: &[usize],
    received: &str,
    writer: &mut Writer<'_>,
) {
    let everyone = writer.everyone();
    let mut sizes = Vec::new();
    for (number, &channel) in (1..).zip(members) {
        let columns = context.columns(channel);
        let [size, any, message] = ["size", "any", "msg"].map(|part| context.part(channel, part));
        let rest: String = columns.iter().map(|column| format!(", {column}")).collect();
        let count = if columns.is_empty() {
            "count<L>".to_string()
        } else {
            format!("count<L; {}>", &rest[2..])
        };
        let named: Vec<&str> =
            std::iter::once("L").chain(columns.iter().map(String::as_str)).collect();
        writer.rule(at("N", &size, &[&count]), Suffix::Now, &[at("N", &message, &named)]);
        let anything: Vec<&str> = std::iter::once("_").chain(columns.iter().map(|_| "_")).collect();
        writer.rule(at("N", &any, &[]), Suffix::Now, &[at("N", &message, &anything)]);
        writer.rule(
            at("N", &size, &["0"]),
            Suffix::Now,
            &[at("N", &everyone, &["_"]), no("N", &any, &[])],
        );
        sizes.push((size, format!("K{number}")));
    }
    let body: Vec<GeneratedLiteral> =
        sizes.iter().map(|(size, column)| at("N", size, &[column])).collect();
    let sum = sizes.iter().map(|(_, column)| column.as_str()).collect::<Vec<_>>().join(" + ");
    writer.rule(at("N", received, &[&sum]), Suffix::Now, &body);
}
