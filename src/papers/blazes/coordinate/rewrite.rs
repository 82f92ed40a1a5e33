//! Adds coordination to a program. The result is the text of a program (semantics §4).
//!
//! The rewrites follow Marczak et al., *Confluence analysis for distributed programs* (2012), §4.2,
//! and Alvaro et al., *Blazes* (2014). They take the syntax trees of a program and return text as a
//! person would write it. Comments say what each added rule is for. The text is parsed, resolved
//! and checked like any other program, so no answer relies on a rewrite being correct.
//!
//! - [`channels`] finds the messages and rules that may need coordination.
//! - [`plan`] defines plans: what to coordinate, and how.
//! - [`seal`] writes seals, and [`vote`] those of channels that feed each other.
//! - [`order`] writes queues that fix the order of deliveries.

mod channels;
pub(crate) mod order;
mod plan;
pub mod seal;
mod surgery;
mod vote;
mod writer;

pub use channels::{Channel, Channels, Group, Point};
pub use plan::{Acknowledge, Copies, Plan, Queue, Sealing};

use dedalus::program::Program;
use dedalus::syntax::ast::{Ast, Declaration, ItemKind};
use dedalus::syntax::print::print;
use seal::RewriteContext;
use surgery::Surgery;
use watershed::rewrite::names::Names;
use watershed::rewrite::{items, laid_out};
use writer::Writer;

/// A rewritten program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rewritten {
    /// The text of the program.
    pub text: String,
    /// The number of added rules.
    pub rules_added: usize,
}

/// Applies a plan to `program`, which was resolved from `trees`. The result has the same output
/// relations.
pub fn rewrite(program: &Program, trees: &[Ast], channels: &Channels, plan: &Plan) -> Rewritten {
    let names = Names::of(program, trees);
    let context = RewriteContext::new(program, trees, &names, channels);
    let surgery = Surgery::new(program, &names);
    let mut writer = Writer::new(program, &names);
    let items = items(program, trees);
    let (items, added) = match plan {
        Plan::Nothing => (items, None),
        Plan::Once(chosen) => {
            (order::once(&context, &surgery, chosen, items, &mut writer), Some(writer))
        }
        Plan::Seals(sealing) => {
            (seal::sealed(&context, &surgery, sealing, items, &mut writer), Some(writer))
        }
        Plan::Order(chosen, queue, copies) => (
            order::ordered(&context, &surgery, (chosen, *queue, *copies), items, &mut writer),
            Some(writer),
        ),
    };
    let changed = Ast { items, ..Ast::default() };
    let mut text = print(&changed);
    let mut rules_added = 0;
    if let Some(writer) = added {
        let (more, rules) = writer.finish(&changed);
        text.push_str(&more);
        rules_added = rules;
    }
    Rewritten { text: laid_out(text), rules_added }
}

/// Returns the text of the program with permanent events and messages. Facts lose their `@k`, and
/// message relations get their exact persistence rule if they have none. Seals lead to the
/// stratified model of this program.
pub fn lasting(program: &Program, trees: &[Ast]) -> String {
    use analysis::persistence;
    let names = Names::of(program, trees);
    let mut items = items(program, trees);
    items.retain(|item| !matches!(item.kind, ItemKind::Declaration(Declaration::Event(_))));
    for item in &mut items {
        if let ItemKind::Fact(fact) = &mut item.kind {
            fact.atom.time = None;
        }
    }
    let guarded = persistence::guarded(program);
    let mut writer = Writer::new(program, &names);
    let asynchronous =
        program.rules.iter().filter(|rule| rule.kind == dedalus::program::RuleKind::Async);
    let heads: std::collections::BTreeSet<_> =
        asynchronous.map(|rule| rule.head.relation).collect();
    for relation in
        heads.into_iter().filter(|id| !guarded[id.0 as usize]).map(|id| program.relation(id))
    {
        let columns: Vec<String> =
            (1..=relation.arity).map(|column| format!("X{column}")).collect();
        writer.keep(&relation.name, &columns.iter().map(String::as_str).collect::<Vec<_>>());
    }
    let changed = Ast { items, ..Ast::default() };
    format!("{}{}", print(&changed), writer.finish(&changed).0)
}
