//! Warns about `may` and `must` rules that are never enabled.
//!
//! The body of such a rule must hold in an *idle step*, in which nothing arrives (semantics §2). So
//! `may reply() :- request();` can never happen if `request` is a message.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Program, RelationId, RuleKind};
use std::collections::BTreeSet;

pub fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    if program.environment.inputs.is_empty() {
        return;
    }
    let empty = empty_in_idle_steps(program);
    for rule in &program.rules {
        if program.input_rule(rule.head.relation).is_none() {
            continue;
        }
        let Some(atom) = rule.positive.iter().find(|atom| empty.contains(&atom.relation)) else {
            continue;
        };

        let input = &program.relation(rule.head.relation).name;
        let read = &program.relation(atom.relation).name;
        let message = format!(
            "`{input}` can never happen, because `{read}` holds only when something arrives"
        );
        let label = "false in a step that receives nothing";
        diagnostics.push(
            Diagnostic::at(codes::INPUT_NEEDS_ARRIVAL, atom.span, message, label)
                .help("store what arrives with `@next`, and read the stored fact here"),
        );
    }
}

/// Returns the event relations, except for those that given facts can make true in an idle step.
fn empty_in_idle_steps(program: &Program) -> BTreeSet<RelationId> {
    let mut empty = program.environment.events.clone();
    empty.retain(|&event| !program.relation(event).is_edb());
    for (given, _) in program.given_in_any_instance() {
        empty.remove(&given);
    }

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
