//! Reports messages that go to their own sender: they lack an address, or are meant as timers.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::placement::{NodeMask, Placement};
use dedalus::program::{Destination, Expr, Feature, HeadTerm, Program, RelationId, Rule, RuleKind};
use itertools::Itertools;
use std::collections::BTreeMap;

fn has_no_address(rule: &Rule) -> bool {
    matches!(rule.head.destination, Destination::Here)
}

/// Rejects a program whose nodes send only to themselves, as if `put(S, V)@async` lacks its `#`.
pub(super) fn check_addresses(program: &Program) -> Option<Diagnostic> {
    let senders = program
        .rules_of_kind(RuleKind::Async)
        .filter(|rule| program.is_message(rule.head.relation))
        .collect_vec();
    let head = &senders.first()?.head;
    let may_name_receiver =
        head.terms.iter().any(|term| matches!(term, HeadTerm::Expr(Expr::Variable(_))));
    if program.nodes.len() < 2 || !may_name_receiver || !senders.into_iter().all(has_no_address) {
        return None;
    }

    let message = "every message is sent to its own sender";
    let warning =
        Diagnostic::at(codes::NOTHING_LEAVES, head.span, message, "sent to the same node");
    Some(warning.help("write the receiver first, with `#`: `put(#S, V)@async :- …`"))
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
    for rule in program.rules_of_kind(RuleKind::Async) {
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
