//! Writes changed programs: the author's items with their comments, free names, and the layout of
//! `watershed fmt`.
//!
//! The text is parsed and checked again like any other program, so no answer relies on a rewrite
//! being correct.

pub mod names;

use dedalus::program::{Delivery, Program, resolve};
use dedalus::source::{FileId, SourceMap, Span};
use dedalus::syntax::ast::{
    Argument, Ast, Comment, Declaration, Expr, ExprKind, Item, ItemKind, Literal, Name, Spacing,
    Term, TermKind, Time,
};
use dedalus::syntax::expand::locate_head;
use dedalus::syntax::parser;
use dedalus::syntax::print::print;
use dedalus::syntax::singletons::singletons;
use dedalus::syntax::visit::{change, read};
use names::names_network;
use std::collections::BTreeSet;

/// Formats the text like `watershed fmt`, and without singleton variables.
pub fn laid_out(text: String) -> String {
    let mut sources = SourceMap::new();
    let file = sources.add("<rewritten>", text.clone());
    let (mut tree, findings) = parser::parse(&sources, file);
    anonymize_singletons(&mut tree.items);
    // If the text does not parse, the code that reads it reports the errors.
    if findings.is_empty() { print(&tree) } else { text }
}

/// Renames the variables that would get warning W0214. Generated rules have many, because they copy
/// parts of other rules.
pub fn anonymize_singletons(items: &mut [Item]) {
    if !items.iter().any(Item::marks_locations) {
        return;
    }
    for item in items {
        let names: Vec<String> =
            singletons(item).into_iter().map(|(name, _)| name.to_string()).collect();
        let ItemKind::Rule(rule) = &mut item.kind else { continue };
        for argument in
            rule.body.iter_mut().flat_map(Literal::atoms_mut).flat_map(|atom| &mut atom.arguments)
        {
            if let Argument::Expr(Expr { kind: ExprKind::Term(term), .. }) = argument
                && matches!(term, TermKind::Variable(name) if names.contains(name))
            {
                *term = TermKind::Anonymous;
            }
        }

        // An equation needs a named variable, so the others get a prefix.
        let mut taken = BTreeSet::new();
        read::parts([&*item], |part| taken.extend(part.variable().map(str::to_string)));
        change::parts([item], |part| {
            if let change::Part::Term(TermKind::Variable(name), _) = part
                && names.contains(name)
            {
                while taken.contains(name) {
                    name.insert(0, '_');
                }
            }
        });
    }
}

/// Returns the options with which a text that [`items`] gives has the restrictions of `program`,
/// which the command line may have set.
pub fn options_like(program: &Program) -> resolve::Options {
    let Delivery { serial, drift, connections, .. } = &program.delivery;
    resolve::Options {
        // The text declares what is about single relations or nodes.
        order: connections.is_empty().then_some(program.order),
        serial: serial.iter().all(|&one| one == serial[0]).then(|| serial.contains(&true)),
        drift: *drift,
        ..resolve::Options::default()
    }
}

/// Returns the items of all files in order, without repeated rules. If the program does not declare
/// its network or its outputs in one place, or the command line replaces them, new declarations
/// come first.
pub fn items(program: &Program, trees: &[Ast]) -> Vec<Item> {
    let rules: BTreeSet<Span> = program.rules.iter().map(|rule| rule.head.span).collect();
    let is_repeated = |name: &Name, head: Span| {
        let relation = program.relation_named(&name.text).map(|id| program.relation(id));
        !rules.contains(&head)
            && relation.is_some_and(|relation| !relation.observer && !relation.normalised)
    };
    let span = Span::new(FileId(0), 0, 0);
    let node = |&node| Term { kind: TermKind::Constant(program.constant(node)), span };
    let network = Declaration::Nodes(program.nodes.iter().map(node).collect());
    let output = |&id| Name { text: program.relation(id).name.clone(), span };
    let outputs = Declaration::Output(program.outputs.iter().map(output).collect());
    let all = || trees.iter().flat_map(|tree| &tree.items);
    let is_network = |item: &&Item| match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(_)) => true,
        ItemKind::Fact(fact) => names_network(program, &fact.atom),
        _ => false,
    };
    let is_output =
        |item: &&Item| matches!(item.kind, ItemKind::Declaration(Declaration::Output(_)));
    let is_only = |declaration: &Declaration, mut same: Vec<&Item>| {
        let only = same.pop().filter(|_| same.is_empty());
        only.is_some_and(|item| matches!(&item.kind, ItemKind::Declaration(one) if names(one) == names(declaration)))
    };
    let keeps_network = is_only(&network, all().filter(is_network).collect());
    let keeps_outputs = is_only(&outputs, all().filter(is_output).collect());
    let mut kept: Vec<Item> = Vec::new();
    // The comments of an item that is left out move to the next item.
    let mut comments = Vec::new();
    for item in all() {
        let is_left_out = match &item.kind {
            // A rewrite renames messages and adds columns to them, so the names of their columns
            // would no longer fit.
            ItemKind::Include(_) | ItemKind::Declaration(Declaration::Message(..)) => true,
            ItemKind::Rule(rule) => is_repeated(&rule.head.name, rule.head.span),
            _ => is_network(&item) && !keeps_network || is_output(&item) && !keeps_outputs,
        };
        let mut item = item.clone();
        comments.append(&mut item.leading);
        if !is_left_out {
            item.leading = std::mem::take(&mut comments);
            kept.push(item);
        }
    }
    let declared = |declaration| Item {
        kind: ItemKind::Declaration(declaration),
        span,
        leading: Vec::new(),
        trailing: Vec::new(),
        spaced: false,
    };
    let network = (!keeps_network).then(|| declared(network));
    let outputs = (!keeps_outputs && !program.outputs.is_empty()).then(|| declared(outputs));
    let mut items: Vec<Item> = network.into_iter().chain(outputs).collect();
    if let (Some(first), Some(next)) = (items.first_mut(), kept.first_mut()) {
        next.spaced = true;
        // The comment at the top of the first file stays at the top.
        first.leading = std::mem::take(&mut next.leading);
    }
    items.extend(kept);
    locate_heads(program, &mut items);
    for item in &mut items {
        // These comments describe the original program.
        item.leading.retain(|comment| {
            !comment.text.trim_start_matches('/').trim_start().starts_with("expect:")
        });
    }
    items
}

/// Writes the location of a body into its head, wherever a relation of each node could otherwise
/// turn into a helper about the whole network, because the new text lacks the output, the key or
/// the `@next` that keeps it local.
pub fn locate_heads(program: &Program, items: &mut [Item]) {
    let persisted = analysis::persistence::guarded(program);
    for item in items.iter_mut().filter(|_| !program.properties.is_empty()) {
        let ItemKind::Rule(rule) = &mut item.kind else { continue };
        let Some(id) = program.relation_named(&rule.head.name.text) else { continue };
        let is_plain =
            rule.shorthand.is_none() && !matches!(rule.head.time, Some((Time::Async, _)));
        if is_plain
            && !program.relation(id).observer
            && !persisted[id.0 as usize]
            && !program.helpers.contains(&id)
        {
            locate_head(rule);
        }
    }
}

/// Returns what a declaration lists, in order of the names.
fn names(declaration: &Declaration) -> BTreeSet<String> {
    match declaration {
        Declaration::Nodes(nodes) => nodes.iter().map(|node| node.kind.to_string()).collect(),
        Declaration::Output(names) => names.iter().map(|name| name.text.clone()).collect(),
        _ => BTreeSet::new(),
    }
}

/// Returns a text as comments of at most 100 columns.
pub fn comments(text: &str) -> Vec<Comment> {
    const WIDTH: usize = 97;
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + 1 + word.chars().count() <= WIDTH => {
                line.push(' ');
                line.push_str(word);
            }
            _ => lines.push(word.to_string()),
        }
    }
    let span = Span::new(FileId(0), 0, 0);
    lines
        .into_iter()
        .map(|line| Comment { text: format!("// {line}"), spacing: Spacing::NewLine, span })
        .collect()
}
