//! Adds coordination to a program. The result is the text of a program (semantics §4).
//!
//! The rewrites follow Marczak et al., *Confluence analysis for distributed programs* (2012), §4.2,
//! and Alvaro et al., *Blazes* (2014). They take the model of a program and return text as a
//! person would write it. Comments say what each added rule is for. The text is parsed, resolved
//! and checked like any other program. That cannot show that its properties still mean the same,
//! which `specification` and the check of each plan see to.
//!
//! - `channels` finds the messages and rules that may need coordination.
//! - `specification` finds the rules that state properties, which must stay as they are.
//! - `plan` defines plans: what to coordinate, and how.
//! - [`seal`] writes seals, and `vote` those of channels that feed each other.
//! - `once` simplifies the `once` rules that a seal replaces.
//! - `order` writes queues that fix the order of deliveries.
//! - `editor` changes the user's rules, `writer` adds new ones, and `context` names their
//!   relations.

mod channels;
mod context;
mod editor;
mod once;
pub(crate) mod order;
mod plan;
pub mod seal;
pub(crate) mod specification;
mod vote;
mod writer;

pub use channels::{ChannelGraph, ChannelGroup, RuleChannel, WaitPoint};
pub use plan::{CoordinationPlan, QueueSite, QueuedCopies, SealMethod, Sealing};

use classifier::persistence;
use context::RewriteContext;
use dedalus::program::{Program, RelationId};
use editor::RuleEditor;
use model::Model;
use once::OnceRules;
use questions::rewrite::names::UsedNames;
use questions::rewrite::{Draft, drop_stale_sorting, parse_added, print_as_written, print_plain};
use std::collections::BTreeSet;
use syntax::ast::{Declaration, ItemKind};
use writer::{CoordinationWriter, column_variables};

/// A rewritten program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rewritten {
    /// The text of the program.
    pub text: String,
    /// The number of added rules.
    pub rules_added: usize,
}

/// Applies a plan to `program`, which was lowered from `model`. The result has the same output
/// relations.
pub fn rewrite(
    program: &Program,
    model: &Model,
    channels: &ChannelGraph,
    plan: &CoordinationPlan,
) -> Rewritten {
    let simplified = match plan {
        CoordinationPlan::Seals(sealing) => OnceRules::sealed_by(sealing, program, channels),
        CoordinationPlan::Once(_) | CoordinationPlan::Order(..) => Vec::new(),
    };
    let mut names = UsedNames::of(program, model);
    for once in &simplified {
        names.release(&program.relation(program.rules[once.memory].head.relation).name);
    }

    let context = RewriteContext::new(program, model, &names, channels);
    let Draft { mut items, rule_ids } = Draft::new(program, model);
    let mut editor = RuleEditor::new(program, &names, rule_ids);
    let mut writer = CoordinationWriter::new(program, &names);

    match plan {
        CoordinationPlan::Once(chosen) => {
            order::redirect_to_outboxes(&context, &editor, chosen, &mut items);
            order::write_send_once(&context, chosen, &mut writer);
        }
        CoordinationPlan::Seals(sealing) => {
            seal::add_seals(&context, &mut editor, sealing, &simplified, &mut items, &mut writer);
        }
        CoordinationPlan::Order(chosen, site, copies) => {
            order::redirect_to_outboxes(&context, &editor, chosen, &mut items);
            order::write_queues(&context, chosen, *site, *copies, &mut writer);
        }
    }

    drop_stale_sorting(&mut items);
    let generated = writer.finish(&items);
    let text = print_as_written(program, model, items, parse_added(&generated.text));
    Rewritten { text, rules_added: generated.rule_count }
}

/// Returns the text of the program with permanent events and messages. Facts lose their `@k`, and
/// message relations get their exact persistence rule, `m(X)@next :- m(X)`, if they have none.
/// Seals lead to the stratified model of this program.
pub(crate) fn with_permanent_inputs(program: &Program, model: &Model) -> String {
    let names = UsedNames::of(program, model);
    let mut items = Draft::new(program, model).items;
    items.retain(|item| !matches!(item.kind, ItemKind::Declaration(Declaration::Event(_))));
    for item in &mut items {
        if let ItemKind::Fact(fact) = &mut item.kind {
            fact.atom.time = None;
        }
    }

    let is_persisted = persistence::guarded(program);
    let transient_messages: BTreeSet<RelationId> =
        program.async_heads().filter(|&id| !is_persisted[id]).collect();
    let mut writer = CoordinationWriter::new(program, &names);
    for id in transient_messages {
        let relation = program.relation(id);
        writer.persist(&relation.name, &column_variables(relation.arity));
    }

    items.extend(parse_added(&writer.finish(&items).text));
    print_plain(program, items)
}
