//! Warns about `may` and `must` rules that are never enabled.
//!
//! The body of such a rule must hold in an *idle step*, in which nothing arrives (semantics §2). So
//! `may reply() :- request();` can never happen if `request` is a message. Nor can a rule that
//! needs `restarted()` at a `serial` node, whose recovery step takes no input.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Atom, Feature, Program, RelationId, Rule, RuleKind};
use std::collections::BTreeSet;

pub(crate) fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.environment.inputs.is_empty() {
        return;
    }

    let arrivals = arrival_relations(program);
    let empty_when_idle = empty_without(program, arrivals.clone());
    let mut unseen = arrivals;
    if program.has(Feature::Serial) && program.node_ids().all(|node| program.is_serial(node)) {
        unseen.extend(program.environment.restarted);
    }
    let empty_unless_recovering = empty_without(program, unseen);

    for rule in &program.rules {
        if program.input_rule(rule.head.relation).is_none() {
            continue;
        }
        let first_in = |empty: &BTreeSet<RelationId>| {
            rule.positive.iter().find(|atom| empty.contains(&atom.relation))
        };
        if let Some(atom) = first_in(&empty_when_idle) {
            diagnostics.push(needs_arrival(program, rule, atom));
        } else if let Some(atom) = first_in(&empty_unless_recovering) {
            diagnostics.push(needs_recovery(program, rule, atom));
        }
    }
}

/// Returns the event relations that have no given facts.
fn arrival_relations(program: &Program) -> BTreeSet<RelationId> {
    let mut events = program.environment.events.clone();
    events.retain(|&event| !program.relation(event).is_edb());
    for (given, _) in program.given_in_any_instance() {
        events.remove(&given);
    }
    events
}

/// Removes from a set of event relations those that rules can derive without any of the rest.
fn empty_without(program: &Program, mut empty: BTreeSet<RelationId>) -> BTreeSet<RelationId> {
    loop {
        let old_size = empty.len();
        for rule in program.rules.iter().filter(|rule| rule.kind == RuleKind::Deductive) {
            let may_fire = rule.positive.iter().all(|atom| !empty.contains(&atom.relation));
            if may_fire {
                empty.remove(&rule.head.relation);
            }
        }
        if empty.len() == old_size {
            return empty;
        }
    }
}

fn needs_arrival(program: &Program, rule: &Rule, atom: &Atom) -> Diagnostic {
    let input = program.source_name(rule.head.relation);
    let read = program.source_name(atom.relation);
    let message =
        format!("`{input}` can never happen, because `{read}` holds only when something arrives");
    let label = "false in a step that receives nothing";
    Diagnostic::at(codes::INPUT_NEEDS_ARRIVAL, atom.span, message, label)
        .help("store what arrives with `@next`, and read the stored fact here")
}

fn needs_recovery(program: &Program, rule: &Rule, atom: &Atom) -> Diagnostic {
    let input = program.source_name(rule.head.relation);
    let read = program.source_name(atom.relation);
    let message = format!("`{input}` can never happen, because `{read}` needs a restart");
    let label = "a `serial` node takes no input while it recovers";
    Diagnostic::at(codes::INPUT_NEEDS_ARRIVAL, atom.span, message, label)
        .help("remember the restart with `@next`, and read the stored fact here")
}
