//! Warns about `choice`, `fifo`, `causal` and `durable` declarations that have no effect, since
//! their author probably relies on one.

use crate::plain::Plain;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, RelationId, RuleKind, When};
use syntax::ast::Declaration;

/// Why a declaration has no effect on a relation, and what to do about it.
struct Reason {
    because: &'static str,
    help: &'static str,
}

/// Returns why one kind of declaration has no effect on a relation, or `None` if it may have one.
type FindReason = fn(&Program, RelationId) -> Option<Reason>;

pub(super) fn check(program: &Program, plain: &Plain, diagnostics: &mut Vec<Diagnostic>) {
    for declaration in plain.declarations() {
        let (keyword, names, find_reason): (_, _, FindReason) = match declaration {
            Declaration::Choice(names) => ("choice", names, ineffective_choice),
            Declaration::Fifo(names, _) => ("fifo", names, ineffective_order),
            Declaration::Causal(names) => ("causal", names, ineffective_order),
            Declaration::Durable(names) => ("durable", names, ineffective_durable),
            _ => continue,
        };
        for name in names {
            let Some(relation) = plain.relations.named(&name.text) else { continue };
            let is_order = matches!(declaration, Declaration::Fifo(..) | Declaration::Causal(_));
            // A declared message without a rule is either an error, or sent by real code.
            if is_order && !program.is_timer(relation) && is_declared_message(plain, &name.text) {
                continue;
            }
            if let Some(Reason { because, help }) = find_reason(program, relation) {
                let message = format!("`{keyword} {name}` has no effect, because {because}");
                let warning = Diagnostic::at(codes::NO_EFFECT, name.span, message, "ignored");
                diagnostics.push(warning.help(help));
            }
        }
    }
}

fn is_declared_message(plain: &Plain, relation: &str) -> bool {
    plain
        .declarations()
        .any(|it| matches!(it, Declaration::Message(name, _) if name.text == relation))
}

fn ineffective_choice(program: &Program, _: RelationId) -> Option<Reason> {
    if program.asks_for_confluence() {
        return None;
    }
    Some(Reason {
        because: "the program does not ask for confluence",
        help: "a program with properties asks for it only if it declares an `output`",
    })
}

fn ineffective_order(program: &Program, relation: RelationId) -> Option<Reason> {
    if program.is_timer(relation) {
        Some(Reason {
            because: "timers do not use the network",
            help: "to order two timers, say which is shorter: `timer short < long;`",
        })
    } else if has_rule(program, relation, RuleKind::Async) {
        None
    } else {
        Some(Reason {
            because: "no rule sends this relation",
            help: "name the head of an `@async` rule",
        })
    }
}

fn ineffective_durable(program: &Program, relation: RelationId) -> Option<Reason> {
    let is_stored = program.is_timer(relation) || has_rule(program, relation, RuleKind::Inductive);
    // No restart changes these, so the declaration is redundant but true.
    let survives = program.static_relations()[relation] || program.is_history(relation);
    // The declaration keeps these facts from holding again after a restart.
    let has_initial_facts =
        program.given_in_any_instance().any(|given| given == (relation, When::Step(1)));
    if is_stored || survives || has_initial_facts {
        return None;
    }
    Some(Reason {
        because: "no rule keeps this relation for the next step",
        help: "persist it with `keep`, or name the stored relations from which it is derived",
    })
}

fn has_rule(program: &Program, relation: RelationId, kind: RuleKind) -> bool {
    program
        .rules
        .iter()
        .chain(&program.synchronous)
        .any(|rule| rule.head.relation == relation && rule.kind == kind)
}
