//! Warns about messages that go to the wrong node, and about messages that are probably timers.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::resolve::placement::{NodeMask, Placement};
use crate::program::{Destination, Expr, Feature, HeadTerm, Program, RelationId, Rule, RuleKind};
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};

/// Warns once if all messages go to their own senders. Otherwise, warns about each message that its
/// receivers cannot read.
pub(super) fn check_destinations(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.nodes.len() < 2 || async_rules(program).next().is_none() {
        return;
    }
    match nothing_leaves(program) {
        Some(warning) => diagnostics.push(warning),
        None => check_readers(program, diagnostics),
    }
}

fn async_rules(program: &Program) -> impl Iterator<Item = &Rule> {
    program.rules.iter().filter(|rule| rule.kind == RuleKind::Async)
}

fn has_no_address(rule: &Rule) -> bool {
    matches!(rule.head.destination, Destination::Here)
}

/// Warns if each node sends only to itself, probably because `put(S, V)@async` lacks its `#`.
fn nothing_leaves(program: &Program) -> Option<Diagnostic> {
    let senders =
        async_rules(program).filter(|rule| program.is_message(rule.head.relation)).collect_vec();
    let head = &senders.first()?.head;
    let may_name_receiver =
        head.terms.iter().any(|term| matches!(term, HeadTerm::Expr(Expr::Variable(_))));
    if !may_name_receiver || !senders.into_iter().all(has_no_address) {
        return None;
    }

    let message = "every message is sent to its own sender";
    let warning =
        Diagnostic::at(codes::NOTHING_LEAVES, head.span, message, "sent to the same node");
    Some(warning.help("write the receiver first, with `#`: `put(#S, V)@async :- …`"))
}

/// Reports each `@async` rule whose messages have readers, but none at a node that gets them.
fn check_readers(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    // `Placement` follows only operational rules, so it would miss what synchronous rules derive.
    if !program.synchronous.is_empty() {
        return;
    }
    let Some(placement) = Placement::new(program) else { return };
    let observed = read_at_every_node(program);
    let all_readers = find_readers(program, &placement);

    for rule in async_rules(program).filter(|rule| !observed.contains(&rule.head.relation)) {
        let Some(readers) = all_readers.get(&rule.head.relation) else { continue };
        let receivers = placement.head_nodes(rule);
        let is_read = !receivers.intersection(readers.nodes).is_empty();
        if is_read || receivers.is_empty() || readers.nodes.is_empty() {
            continue;
        }

        let name = program.source_name(rule.head.relation);
        let sent_to = show_nodes(program, receivers);
        let read_at = show_nodes(program, readers.nodes);
        let message = format!("`{name}` is sent to {sent_to}, but no rule can read it there");
        let label = "expected a reader at the receiver";
        let help =
            format!("rules read `{name}` at {read_at}: send it there, or read it at {sent_to}");
        let warning = Diagnostic::at(codes::NO_RECEIVER, rule.head.span, message, label);
        diagnostics.push(warning.with_label(readers.first.span, "this rule reads it").help(help));
    }
}

/// Returns the relations whose facts matter at any node, because an observer rule or a declaration
/// reads them.
fn read_at_every_node(program: &Program) -> BTreeSet<RelationId> {
    let mut relations: BTreeSet<_> = program.observers.iter().flat_map(Rule::reads).collect();
    relations.extend(program.properties.iter().map(|property| property.relation));
    relations.extend(&program.choices);
    if program.outputs_declared {
        relations.extend(&program.outputs);
    }
    relations
}

/// The rules that read a relation, other than to keep it.
struct Readers<'p> {
    first: &'p Rule,
    /// Where one of them could fire if the relation had a fact there.
    nodes: NodeMask,
}

fn find_readers<'p>(
    program: &'p Program,
    placement: &Placement<'_>,
) -> BTreeMap<RelationId, Readers<'p>> {
    let mut all_readers = BTreeMap::new();
    for rule in &program.rules {
        for relation in rule.reads() {
            if rule.kind == RuleKind::Inductive && rule.head.relation == relation {
                continue;
            }
            let readers = all_readers
                .entry(relation)
                .or_insert(Readers { first: rule, nodes: NodeMask::NONE });
            readers.nodes.add(placement.body_nodes_ignoring(rule, relation));
        }
    }
    all_readers
}

fn show_nodes(program: &Program, nodes: NodeMask) -> String {
    nodes.members(program).map(|node| format!("`{}`", program.show_node(node))).join(", ")
}

/// Reports each relation whose messages all go to their sender, if a restart or `fifo` would treat
/// a timer differently.
pub(super) fn check_undeclared_timers(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let has_restarts = program.has(Feature::Restarts);
    if !has_restarts && !program.has(Feature::Fifo) {
        return;
    }
    let Some(placement) = Placement::new(program) else { return };
    let sends_to_itself = |rule: &&Rule| {
        let senders = placement.body_nodes(rule);
        has_no_address(rule) || (senders.is_single() && placement.head_nodes(rule) == senders)
    };
    let mut rules_of: BTreeMap<RelationId, Vec<&Rule>> = BTreeMap::new();
    for rule in async_rules(program) {
        rules_of.entry(rule.head.relation).or_default().push(rule);
    }

    for (relation, rules) in rules_of {
        if !program.is_message(relation) || !rules.iter().all(sends_to_itself) {
            continue;
        }
        let mut senders = NodeMask::NONE;
        for rule in &rules {
            senders.add(placement.body_nodes(rule));
        }
        let can_restart =
            has_restarts && senders.members(program).any(|node| program.faults.allow_at(node));
        let difference = if can_restart && !program.is_durable(relation) {
            "survives a restart"
        } else if program.connection(relation).is_some() && !senders.is_empty() {
            "arrives in order"
        } else {
            continue;
        };

        let name = program.source_name(relation);
        let span = rules[0].head.span;
        let message =
            format!("`{name}` is only sent to its sender, and as a message it {difference}");
        let warning = Diagnostic::at(codes::UNDECLARED_TIMER, span, message, "looks like a timer");
        diagnostics.push(warning.help(format!("if it is a timer, declare it: `timer {name};`")));
    }
}
