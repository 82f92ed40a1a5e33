//! Writes seals: rules that negate or aggregate a relation wait until this relation is complete.
//! The method is the rewrite P(S) of Marczak et al., *Confluence analysis for distributed programs*
//! (2012), §4.2.
//!
//! For example, `a` sends `veto(1)` to `b`, which has the rule `ok(X) :- plan(X), notin veto(X)`.
//! Until the veto arrives, `b` wrongly derives `ok(1)`. With a seal by counts, `a` announces one
//! message for `b`, and `b` announces none for itself. The rule waits for `veto_done()`, which
//! needs both announcements and the veto, so `ok(1)` never holds.
//!
//! If a rule of the plan negates or aggregates `p`, the atom `p_done()` is added to its body. This
//! atom holds at a node when the channels (async rules) that flow into `p` there are complete, and
//! the events of the node are over. The messages of these channels name their sender.
//! There are three ways to find out that a channel is complete:
//!
//! - *Acknowledgements*, the published way. Addressees acknowledge each message. A sender tells all
//!   nodes when the relations that the async rule reads are complete at the sender, and no
//!   acknowledgement is missing. A node has all messages when all nodes have told it so.
//! - *Counts*. When those relations are complete, a sender tells each node how many messages it has
//!   for it. A node has all messages when it has received this number from each sender. This needs
//!   no acknowledgements, and one round instead of three.
//! - *Votes*, for channels that feed each other (see `vote.rs`).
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
//! the messages of a channel merge, each value that was to be sent counts as one message.
//!
//! **Differences from the paper.** Inductive rules are read as deductive, and each message counts
//! once. A relation is sealed by the channels that flow into it at a node, so relations on the way
//! need no seals. Messages carry their sender. A vote compares the numbers of received messages,
//! not rounds without news. The paper resends everything forever, which we do only if messages can
//! be lost ([`resends`]). Copies change nothing, because addressees persist all that they get.
//! "All nodes" is a `forall` instead of a walk along `<` (semantics §6, item 11).

use crate::coordinate::rewrite::channels::{Awaits, ChannelGraph, given_as_events};
use crate::coordinate::rewrite::context::RewriteContext;
use crate::coordinate::rewrite::editor::{RuleEditor, SealGuard};
use crate::coordinate::rewrite::once::OnceRules;
use crate::coordinate::rewrite::plan::{SealMethod, Sealing};
use crate::coordinate::rewrite::writer::{CoordinationWriter, column_variables};
use crate::coordinate::rewrite::{order, vote};
use classifier::persistence;
use dedalus::program::{Expr, NegatedTerm, Program, Relation, RelationId, Rule, RuleId, Term};
use itertools::Itertools;
use questions::rewrite::{NOWHERE, retain_items};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{self, Declaration, Item, ItemKind, TermKind};

/// Returns whether seals send their messages in every step instead of once, so as to survive loss.
/// A restart loses none of them, because they are durable, and resending cannot undo a crash.
pub(crate) fn resends(program: &Program) -> bool {
    program.faults.omissions > 0
}

/// Adds guards to the rules among `items` that wait, and writes the rules that seal their channels.
/// The `simplified` rules lose their memory.
pub(super) fn add_seals(
    context: &RewriteContext<'_>,
    editor: &mut RuleEditor<'_>,
    plan: &Sealing,
    simplified: &[OnceRules],
    items: &mut Vec<Item>,
    writer: &mut CoordinationWriter<'_>,
) {
    let RewriteContext { program, channels, .. } = context;
    let sealed = channels.awaited_by(&plan.points);
    let guards = Guards::new(context, plan);
    let transient =
        transient_inputs(program).into_iter().map(|id| program.relation(id)).collect_vec();

    // If events become permanent, their messages would be sent forever. So the channels without a
    // seal send each message only once, unless a fault can make their addressee miss or forget it.
    if !transient.is_empty() && !resends(program) && program.faults.restarts == 0 {
        let unsealed =
            (0..channels.channels.len()).filter(|channel| !sealed.contains(channel)).collect();
        order::redirect_to_outboxes(context, editor, &unsealed, items);
        order::write_send_once(context, &unsealed, writer);
    }
    make_permanent(&transient, items, writer);

    let made_deductive = plan.made_deductive(program);
    for (id, rule) in editor.rules(items) {
        if let Some(guards) = guards.by_rule.get(&id) {
            editor.add_guards(rule, guards);
        }
        if made_deductive.contains(&id) {
            rule.head.time = None;
        }
    }
    for &once in simplified {
        editor.remove_memory(once, items);
    }
    order::redirect_to_outboxes(context, editor, &sealed, items);

    for (&relation, awaits) in &guards.awaited {
        let name = &program.relation(relation).name;
        let done = context.relation_done(relation);
        let awaited = context.awaited_atoms(awaits, "N");
        writer.comment(&format!("`{name}` is complete at a node:"));
        writer.rule(&format!("{done}(#N) :- {}", awaited.trim_start_matches(", ")));
    }

    let awaits_events = sealed.iter().any(|&channel| channels.awaits_events(channel))
        || guards.awaited.values().any(|awaits| awaits.events);
    if awaits_events {
        context.write_input_end(writer);
    }
    write_seals(context, plan, &sealed, &guards, writer);
}

/// What the rules of a plan wait for.
struct Guards {
    by_rule: BTreeMap<RuleId, Vec<SealGuard>>,
    /// The relations `p` for which some rule has the guard `p_done()`.
    awaited: BTreeMap<RelationId, Awaits>,
}

impl Guards {
    fn new(context: &RewriteContext<'_>, plan: &Sealing) -> Self {
        let RewriteContext { program, channels, .. } = context;
        let mut by_rule = BTreeMap::new();
        let mut awaited = BTreeMap::new();
        for &index in &plan.points {
            let point = &channels.points[index];
            let mut guards = Vec::new();
            if plan.by_sender.contains(&index)
                && let Some(sender) = named_sender(program, channels, index)
            {
                // The guard `whole(Sender)` holds once all messages of that sender have arrived.
                let channel =
                    *point.awaits().channels.first().expect("a named sender has a channel");
                guards.push(SealGuard {
                    relation: context.name(channel, "whole"),
                    columns: vec![sender],
                });
            } else {
                for (relation, awaits) in &point.reads {
                    awaited.insert(*relation, awaits.clone());
                    guards.push(SealGuard {
                        relation: context.relation_done(*relation),
                        columns: Vec::new(),
                    });
                }
            }
            by_rule.insert(point.rule, guards);
        }
        Guards { by_rule, awaited }
    }
}

/// Returns the relations of events and messages that do not have their exact persistence rule.
pub(crate) fn transient_inputs(program: &Program) -> Vec<RelationId> {
    let is_persisted = persistence::guarded(program);
    let mut is_input = given_as_events(program);
    for relation in program.async_heads() {
        is_input[relation] = true;
    }
    (0..program.relations.len())
        .filter(|&index| is_input[index] && !is_persisted[index])
        .map(RelationId::new)
        .collect()
}

/// Writes persistence rules for `relations`, and removes them from `event` declarations.
fn make_permanent(
    relations: &[&Relation],
    items: &mut Vec<Item>,
    writer: &mut CoordinationWriter<'_>,
) {
    let permanent: BTreeSet<&String> = relations.iter().map(|relation| &relation.name).collect();
    retain_items(items, |item| {
        let ItemKind::Declaration(Declaration::Event(names)) = &mut item.kind else { return true };
        names.retain(|name| !permanent.contains(&name.text));
        !names.is_empty()
    });

    if relations.is_empty() {
        return;
    }
    writer.comment(
        "Events and messages are kept, so that they are still there when the last one has arrived.",
    );
    for relation in relations {
        writer.persist(&relation.name, &column_variables(relation.arity));
    }
}

/// Writes the rules that find out when each of the `sealed` channels is complete.
fn write_seals(
    context: &RewriteContext<'_>,
    plan: &Sealing,
    sealed: &BTreeSet<usize>,
    guards: &Guards,
    writer: &mut CoordinationWriter<'_>,
) {
    let ChannelGraph { channels, groups, .. } = context.channels;
    // This leaves out the channels on which rules wait only for single senders.
    let awaited_from_all_senders: BTreeSet<&usize> = sealed
        .iter()
        .map(|&channel| &channels[channel].awaits)
        .chain(guards.awaited.values())
        .flat_map(|awaits| &awaits.channels)
        .collect();

    let mut written_groups = BTreeSet::new();
    for &channel in sealed {
        if let Some(group) = channels[channel].group {
            if written_groups.insert(group) {
                for &member in &groups[group].channels {
                    write_outbox(context, plan, member, writer);
                }
                vote::write_vote(context, &groups[group], writer);
            }
        } else if plan.channels.get(&channel) == Some(&SealMethod::Counts) {
            seal_by_counts(context, plan, channel, writer);
            if awaited_from_all_senders.contains(&channel) {
                context.write_completion(channel, &context.name(channel, "whole"), "N", writer);
            }
        } else {
            seal_by_acknowledgements(context, plan, channel, writer);
        }
    }
}

/// Makes sure that messages stay in the outbox, so that later steps can count and acknowledge them.
///
/// If inductive rules keep `@next`, a message may be derived in one step only. The same is true of
/// a lattice value, which the next value replaces, and of a `once` rule.
fn write_outbox(
    context: &RewriteContext<'_>,
    plan: &Sealing,
    channel: usize,
    writer: &mut CoordinationWriter<'_>,
) {
    context.write_lattice_outbox(channel, writer);
    let program = context.program;
    let sends_once = program.sends_once(&program.rules[context.channels.channels[channel].rule]);
    if plan.keeps_next || context.is_lattice(channel) || sends_once || resends(program) {
        let xs = context.columns(channel);
        writer.persist(&context.name(channel, "to"), &format!(", N{xs}"));
    }
}

fn seal_by_acknowledgements(
    context: &RewriteContext<'_>,
    plan: &Sealing,
    channel: usize,
    writer: &mut CoordinationWriter<'_>,
) {
    let name = &context.relation(channel).name;
    let frequency = writer.frequency();
    writer.comment(&format!(
        "Each message of `{name}` is sent {frequency}, with its sender, and acknowledged. A sender \
         tells all nodes when it has sent all its messages and all are acknowledged."
    ));
    write_outbox(context, plan, channel, writer);
    context.write_messages(channel, writer);
    context.write_acknowledgements(channel, writer);

    let [all, told, waiting] = context.names(channel, ["all", "told", "waiting"]);
    let everyone = writer.everyone();
    let awaited = context.awaited_atoms(&context.channels.channels[channel].awaits, "L");
    let finished = format!("{awaited}, notin {waiting}(#L)");
    let rule = format!("{all}(#N, L)@async :- {everyone}(#L, N){finished}");
    writer.send(&rule, &format!("{told}(#L)"), &format!("{everyone}(#L, _){finished}"));
    writer.persist_sent(&told, "");
    writer.persist(&all, ", X");
    context.write_completion(channel, &all, "N", writer);
}

/// Writes the rules for `whole(L)`, which holds at a node that has all messages of the sender `L`.
fn seal_by_counts(
    context: &RewriteContext<'_>,
    plan: &Sealing,
    channel: usize,
    writer: &mut CoordinationWriter<'_>,
) {
    let name = &context.relation(channel).name;
    let frequency = writer.frequency();
    writer.comment(&format!(
        "Each message of `{name}` is sent {frequency}, with its sender. A sender also tells each \
         node how many messages it has for this node. A node that has received this number has \
         all messages of the sender."
    ));
    write_outbox(context, plan, channel, writer);
    context.write_messages(channel, writer);

    // A sender counts its messages for each node.
    let [to, some, count] = context.names(channel, ["to", "some", "count"]);
    let everyone = writer.everyone();
    let xs = context.columns(channel);
    let wildcards = context.wildcards(channel);
    let aggregate = count_aggregate(context.relation(channel).arity);
    writer.rule(&format!("{count}(#L, N, {aggregate}) :- {to}(#L, N{xs})"));
    writer.rule(&format!("{some}(#L, N) :- {to}(#L, N{wildcards})"));
    writer.rule(&format!("{count}(#L, N, 0) :- {everyone}(#L, N), notin {some}(#L, N)"));

    // It announces the counts once they are final.
    let [total, told] = context.names(channel, ["total", "told"]);
    let awaited = context.awaited_atoms(&context.channels.channels[channel].awaits, "L");
    let rule = format!("{total}(#N, L, C)@async :- {count}(#L, N, C){awaited}");
    writer.send(&rule, &format!("{told}(#L)"), &format!("{count}(#L, _, _){awaited}"));
    writer.persist_sent(&told, "");
    writer.persist(&total, ", X, C");

    // An addressee compares them with what it has.
    let [msg, have, whole] = context.names(channel, ["msg", "have", "whole"]);
    writer.rule(&format!("{have}(#N, L, {aggregate}) :- {msg}(#N, L{xs})"));
    writer.rule(&format!("{whole}(#N, L) :- {total}(#N, L, 0)"));
    writer.rule(&format!("{whole}(#N, L) :- {total}(#N, L, C), {have}(#N, L, C)"));
}

/// Returns the aggregate that counts tuples `X1, X2, …`. Without columns, there is only one tuple.
fn count_aggregate(arity: usize) -> String {
    match arity {
        0 => "1".to_string(),
        1 => "count<X1>".to_string(),
        _ => format!("count<X1; {}>", (2..=arity).map(|column| format!("X{column}")).join(", ")),
    }
}

/// Returns the sender that a point (a rule that may have to wait) names, if waiting for this sender
/// is enough. The result is a variable or a constant of the rule, such as `B` in
/// `notin ballot(B, _)`.
///
/// This requires that all facts of the relation are messages of one channel, which is on no cycle
/// of channels and puts its sender in a column. All atoms of the rule on this relation must have
/// the same sender there. If the rule aggregates them, it must group by the sender.
pub fn named_sender(program: &Program, channels: &ChannelGraph, point: usize) -> Option<ast::Expr> {
    let point = &channels.points[point];
    let [(relation, awaits)] = point.reads.as_slice() else { return None };
    let column = sender_column(program, channels, *relation, awaits)?;
    let rule = &program.rules[point.rule];

    let mut senders = Vec::new();
    for atom in rule.negative.iter().filter(|atom| atom.relation == *relation) {
        let sender = match &atom.terms[column] {
            NegatedTerm::Expr(Expr::Variable(variable)) => Term::Variable(*variable),
            NegatedTerm::Expr(Expr::Constant(value)) => Term::Constant(*value),
            _ => return None,
        };
        senders.push(source_term(program, rule, sender)?);
    }
    if rule.head.is_aggregated() {
        for atom in rule.positive.iter().filter(|atom| atom.relation == *relation) {
            let sender = atom.terms[column];
            let groups_by_sender =
                sender.variable().is_some_and(|it| rule.head.column_of(it).is_some());
            if !groups_by_sender {
                return None;
            }
            senders.push(source_term(program, rule, sender)?);
        }
    }
    senders.into_iter().all_equal_value().ok().map(|sender| sender.expr(NOWHERE))
}

/// Returns the column that names the sender, if all facts of `relation` are messages of one channel
/// that is in no group.
fn sender_column(
    program: &Program,
    channels: &ChannelGraph,
    relation: RelationId,
    awaits: &Awaits,
) -> Option<usize> {
    let &only_channel = awaits.channels.iter().exactly_one().ok()?;
    let channel = &channels.channels[only_channel];
    if awaits.events || channel.relation != relation || channel.group.is_some() {
        return None;
    }

    let has_given_facts = program.facts_of(relation).next().is_some();
    let has_other_rules = RuleId::enumerate(&program.rules).any(|(id, rule)| {
        rule.head.relation == relation && id != channel.rule && !rule.is_exact_persistence()
    });
    if has_given_facts || has_other_rules {
        return None;
    }

    let sending_rule = &program.rules[channel.rule];
    let Some(Term::Variable(sender)) = sending_rule.location else { return None };
    sending_rule.head.column_of(sender)
}

/// Returns a term as the text of the rule writes it. Returns `None` for a variable without a name.
fn source_term(program: &Program, rule: &Rule, term: Term) -> Option<TermKind> {
    match term {
        Term::Constant(value) => Some(TermKind::Constant(program.constant(value))),
        Term::Variable(variable) => {
            let name = &rule.variables[variable];
            if name.starts_with('_') { None } else { Some(TermKind::Variable(name.clone())) }
        }
        Term::Anonymous => None,
    }
}
