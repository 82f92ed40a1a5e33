//! Turns a transformed program back into source text, for commands such as `coordinate` and
//! `reclaim`.
//!
//! A rewrite starts from the author's [`merged_items`] with their comments, adds rules with [fresh
//! names](names), and formats the result like `watershed fmt`.
//!
//! The text is parsed and checked again like any other program.

pub mod names;
mod roles;

pub use roles::restore_roles;

use dedalus::program::{Delivery, Program, Relation, resolve};
use dedalus::source::{FileId, SourceMap, Span};
use dedalus::syntax::ast::{
    Argument, Ast, Comment, Declaration, Expr, ExprKind, Item, ItemKind, Literal, Name, Rule,
    Spacing, Term, TermKind, Time,
};
use dedalus::syntax::expand::{locate_head, own_node};
use dedalus::syntax::parser;
use dedalus::syntax::print::print;
use dedalus::syntax::singletons::singletons;
use dedalus::syntax::spelling::confirm_hash;
use dedalus::syntax::visit::{change, read};
use itertools::Itertools;
use names::is_node_fact;
use std::collections::{BTreeMap, BTreeSet};

/// Formats the text like `watershed fmt`, and without singleton variables.
pub fn format_rewritten(text: String) -> String {
    let mut sources = SourceMap::new();
    let file = sources.add("<rewritten>", text.clone());
    let (mut tree, findings) = parser::parse(&sources, file);
    anonymize_singletons(&mut tree.items);
    confirm_hash(&mut tree);
    // If the text does not parse, the code that reads it reports the errors.
    if findings.is_empty() { print(&tree) } else { text }
}

/// Renames the variables that occur only once in their rule, which would get warning W0214.
/// Generated rules have many, because they copy parts of other rules.
pub fn anonymize_singletons(items: &mut [Item]) {
    if !items.iter().any(Item::marks_locations) {
        return;
    }
    for item in items {
        let names: Vec<String> =
            singletons(item).into_iter().map(|(name, _)| name.to_string()).collect();
        let ItemKind::Rule(rule) = &mut item.kind else { continue };
        let atoms = rule.body.iter_mut().flat_map(Literal::atoms_mut);
        for argument in atoms.flat_map(|atom| &mut atom.arguments) {
            if let Argument::Expr(Expr { kind: ExprKind::Term(term), .. }) = argument
                && matches!(term, TermKind::Variable(name) if names.contains(name))
            {
                *term = TermKind::Anonymous;
            }
        }

        // Elsewhere, as in an equation, a variable needs a name, so `X` becomes `_X`.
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

/// Returns the options with which to read a rewrite of `program`, so that it keeps the restrictions
/// on delivery that the command line may have set.
pub fn options_like(program: &Program) -> resolve::ResolveOptions {
    let Delivery { serial, drift, connections, causal, .. } = &program.delivery;
    let mut options =
        resolve::ResolveOptions { drift: *drift, ..resolve::ResolveOptions::default() };
    // Options apply to the whole network. Restrictions on single relations or nodes come from
    // declarations, which the rewrite keeps.
    if connections.is_empty() && causal.is_empty() {
        options.order = Some(program.order);
    }
    if serial.iter().all_equal() {
        options.serial = Some(serial.contains(&true));
    }
    options
}

/// Returns the items of all files in order, without repeated rules. If the program does not declare
/// its network or its outputs in one place, or the command line replaces them, new declarations
/// come first.
pub fn merged_items(program: &Program, trees: &[Ast]) -> Vec<Item> {
    let written: Vec<&Item> = trees.iter().flat_map(|tree| &tree.items).collect();
    let network = network_declaration(program);
    let outputs = output_declaration(program);
    let replaces_network =
        !is_declared_once(&network, &written, |item| declares_nodes(program, item));
    let replaces_outputs = !is_declared_once(&outputs, &written, declares_outputs);

    let resolved_heads: BTreeSet<Span> = program.rules.iter().map(|rule| rule.head.span).collect();
    let mut kept = copy_except(&written, |item| match &item.kind {
        ItemKind::Include(_) => true,
        // These help to prove things about the states and messages of the original.
        ItemKind::Declaration(
            Declaration::Hint(_) | Declaration::FinalHint(_) | Declaration::Rank(..),
        ) => true,
        // A rewrite renames messages and adds columns to them, so the names of their columns would
        // no longer fit. But `fifo … by` needs them, so see `drop_stale_sorting`.
        ItemKind::Declaration(Declaration::Message(name, _)) => !is_sorted(&written, name),
        ItemKind::Rule(rule) => is_duplicate(program, &resolved_heads, rule),
        _ if declares_nodes(program, item) => replaces_network,
        _ if declares_outputs(item) => replaces_outputs,
        _ => false,
    });
    if !program.premises.hints.is_empty() || !program.premises.ranks.is_empty() {
        drop_spare_observers(program, &mut kept);
    }
    if replaces_outputs {
        for item in &mut kept {
            if let ItemKind::Declaration(declaration) = &mut item.kind {
                declaration.drop_unstated_outputs();
            }
        }
    }

    let mut items = Vec::new();
    if replaces_network {
        items.push(generated_item(network));
    }
    // Declaring outputs would add the goal of confluence to a program that has only properties.
    if replaces_outputs && program.asks_for_confluence() && !program.outputs.is_empty() {
        items.push(generated_item(outputs));
    }
    if let (Some(first_new), Some(first_kept)) = (items.first_mut(), kept.first_mut()) {
        first_kept.follows_empty_line = true;
        // The comment at the top of the first file stays at the top.
        first_new.leading = std::mem::take(&mut first_kept.leading);
    }
    items.extend(kept);

    // A rewrite may copy a column into the rule of another node, where `self` would mean that node.
    own_node::spell_out(&mut items);
    locate_heads(program, &mut items);
    drop_stale_sorting(&mut items);
    for item in &mut items {
        // The expectations for `watershed test` describe the original program.
        item.leading.retain(|comment| !is_expectation(comment));
    }
    items
}

/// Removes the rules, facts and declarations of the observer relations that at most hints need.
fn drop_spare_observers(program: &Program, items: &mut Vec<Item>) {
    let observers = program.spare_observers();
    let is_dropped =
        |name: &str| program.relation_named(name).is_some_and(|id| observers.contains(&id));

    items.retain_mut(|item| {
        if let ItemKind::Declaration(Declaration::History(names) | Declaration::Durable(names)) =
            &mut item.kind
        {
            names.retain(|name| !is_dropped(&name.text));
            return !names.is_empty();
        }
        let mut is_about_them = false;
        let mut visitor = read::Visitor(|part| {
            is_about_them |= matches!(part, read::Part::Relation(name) if is_dropped(name));
        });
        visitor.item(item);
        !is_about_them
    });
}

/// Returns whether a `fifo … by` names this message. That counts even if `--network any` has
/// switched it off, because the rewritten file is used without that option too.
fn is_sorted(items: &[&Item], message: &Name) -> bool {
    items.iter().any(|item| match &item.kind {
        ItemKind::Declaration(Declaration::Fifo(names, Some(_))) => {
            names.iter().any(|name| name.text == message.text)
        }
        _ => false,
    })
}

/// Removes the `message` declarations of the messages that a rewrite has replaced, and the `by` of
/// each `fifo` declaration that is left without the names of columns.
pub fn drop_stale_sorting(items: &mut Vec<Item>) {
    let mut sent = BTreeSet::new();
    for item in &*items {
        if let ItemKind::Rule(rule) = &item.kind
            && matches!(rule.head.time, Some((Time::Async, _)))
        {
            sent.insert((rule.head.name.text.clone(), rule.head.arguments.len()));
        }
    }

    let mut declared = BTreeSet::new();
    items.retain(|item| {
        let ItemKind::Declaration(Declaration::Message(name, columns)) = &item.kind else {
            return true;
        };
        let still_fits = sent.contains(&(name.text.clone(), columns.len()));
        if still_fits {
            declared.insert(name.text.clone());
        }
        still_fits
    });

    for item in items {
        if let ItemKind::Declaration(Declaration::Fifo(names, column)) = &mut item.kind
            && !names.iter().all(|name| declared.contains(&name.text))
        {
            *column = None;
        }
    }
}

/// Copies the items that are not left out. Comments above an omitted item move to the next item.
fn copy_except(items: &[&Item], is_left_out: impl Fn(&Item) -> bool) -> Vec<Item> {
    let mut kept = Vec::new();
    let mut comments = Vec::new();
    for &item in items {
        comments.extend_from_slice(&item.leading);
        if !is_left_out(item) {
            kept.push(Item { leading: std::mem::take(&mut comments), ..item.clone() });
        }
    }
    kept
}

/// Returns whether a rule repeats another, which shows in its absence from the resolved rules.
/// Observer rules, and persistence rules that became static facts, are absent for other reasons.
fn is_duplicate(program: &Program, resolved_heads: &BTreeSet<Span>, rule: &Rule) -> bool {
    let Some(id) = program.relation_named(&rule.head.name.text) else { return false };
    let relation = program.relation(id);
    !resolved_heads.contains(&rule.head.span) && !relation.observer && !relation.normalised
}

/// Returns whether exactly one of the items is of the same kind as `declaration`, and lists the
/// same names.
fn is_declared_once(
    declaration: &Declaration,
    items: &[&Item],
    is_same_kind: impl Fn(&Item) -> bool,
) -> bool {
    let Ok(item) = items.iter().filter(|item| is_same_kind(item)).exactly_one() else {
        return false;
    };
    match &item.kind {
        ItemKind::Declaration(written) => declared_names(written) == declared_names(declaration),
        _ => false,
    }
}

fn declares_nodes(program: &Program, item: &Item) -> bool {
    match &item.kind {
        ItemKind::Declaration(Declaration::Nodes(_)) => true,
        ItemKind::Fact(fact) => is_node_fact(program, &fact.atom),
        _ => false,
    }
}

fn declares_outputs(item: &Item) -> bool {
    matches!(item.kind, ItemKind::Declaration(Declaration::Output(_)))
}

fn is_expectation(comment: &Comment) -> bool {
    comment.text.trim_start_matches('/').trim_start().starts_with("expect:")
}

fn network_declaration(program: &Program) -> Declaration {
    let term = |&node| Term { kind: TermKind::Constant(program.constant(node)), span: no_span() };
    Declaration::Nodes(program.nodes.iter().map(term).collect())
}

fn output_declaration(program: &Program) -> Declaration {
    let name = |&id| Name { text: program.relation(id).name.clone(), span: no_span() };
    Declaration::Output(program.outputs.iter().map(name).collect())
}

fn generated_item(declaration: Declaration) -> Item {
    Item {
        kind: ItemKind::Declaration(declaration),
        span: no_span(),
        leading: Vec::new(),
        trailing: Vec::new(),
        follows_empty_line: false,
    }
}

/// Returns a placeholder for the span of generated syntax.
fn no_span() -> Span {
    Span::new(FileId(0), 0, 0)
}

/// Makes the locations of heads explicit, so that `r(X) :- s(#N, X)` becomes
/// `r(#N, X) :- s(#N, X)`.
///
/// If a property reads a relation whose head has no location, that relation can be taken to
/// describe the whole network instead of one node. An output declaration, a key or `@next` prevents
/// this, but a rewrite may remove them.
pub fn locate_heads(program: &Program, items: &mut [Item]) {
    if program.properties.is_empty() {
        return;
    }

    let is_persisted = analysis::persistence::guarded(program);
    for item in items {
        let ItemKind::Rule(rule) = &mut item.kind else { continue };
        let Some(id) = program.relation_named(&rule.head.name.text) else { continue };
        let is_plain =
            rule.shorthand.is_none() && !matches!(rule.head.time, Some((Time::Async, _)));
        let may_become_global = !program.relation(id).observer && !is_persisted[id];
        if is_plain && may_become_global {
            locate_head(rule);
        }
    }
}

/// Returns a relation that describes one node in a program and the whole network in its rewrite, or
/// the other way around. A property that reads it would mean something else.
pub fn relocated_relation<'p>(program: &'p Program, rewritten: &Program) -> Option<&'p str> {
    let has_moved = |relation: &&Relation| {
        rewritten
            .relation_named(&relation.name)
            .is_some_and(|id| rewritten.relation(id).observer != relation.observer)
    };
    program.relations.iter().find(has_moved).map(|relation| relation.name.as_str())
}

/// Returns the names that a `nodes` or `output` declaration lists.
fn declared_names(declaration: &Declaration) -> BTreeSet<String> {
    match declaration {
        Declaration::Nodes(nodes) => nodes.iter().map(|node| node.kind.to_string()).collect(),
        Declaration::Output(names) => names.iter().map(|name| name.text.clone()).collect(),
        _ => BTreeSet::new(),
    }
}

/// Returns a text as comments of at most 100 columns.
pub fn wrap_as_comments(text: &str) -> Vec<Comment> {
    const WIDTH: usize = 100 - "// ".len();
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

    let span = no_span();
    lines
        .into_iter()
        .map(|line| Comment { text: format!("// {line}"), spacing: Spacing::NewLine, span })
        .collect()
}

/// Returns the lines of a rewritten program that its sources do not have, counted from 1.
pub fn new_lines(sources: &SourceMap, text: &str) -> Vec<usize> {
    let mut unmatched: BTreeMap<&str, usize> = BTreeMap::new();
    for line in sources.files().flat_map(|(_, file)| file.text.lines()) {
        *unmatched.entry(line.trim()).or_default() += 1;
    }

    let mut numbers = Vec::new();
    for (number, line) in (1..).zip(text.lines().map(str::trim)) {
        if line.is_empty() {
            continue;
        }
        match unmatched.get_mut(line) {
            Some(count) if *count > 0 => *count -= 1,
            _ => numbers.push(number),
        }
    }
    numbers
}
