//! Desugars the *shorthands* `const`, `keep`, `once`, `table`, `converge`, named columns and roles
//! into plain rules (semantics §1, *Shorthands*).
//!
//! The loader does this before the program is resolved, so theorems, proofs and searches need not
//! know about them. Most rules are generated as text and then parsed, and they get the source
//! position of their shorthand. The relations that they introduce are called *helpers*, and get
//! fresh names from [`names`].
//!
//! The resolver runs three more passes later: [`environment`] for `may`, `must` and canceled
//! timers, [`promises`] for `key` and `seal`, and [`premises`] for assumptions, lemmas and stated
//! outcomes.

mod columns;
mod constants;
mod converge;
pub(crate) mod environment;
mod input_locations;
mod names;
mod once;
pub mod own_node;
pub(crate) mod premises;
pub mod promises;
mod role_sizes;
mod roles;
mod switches;
mod table;

use super::ast::{
    Argument, Ast, Atom, Declaration, DesugaredTable, Expr, ExprKind, Item, ItemKind, LiteralKind,
    Name, Rule, Shorthand, TermKind, Time, all_items,
};
use super::parser;
use crate::diagnostic::{Diagnostic, codes};
use crate::source::{SourceMap, Span};
pub(crate) use columns::{DeclaredColumns, declared_columns};
pub use constants::ConstDefinitions;
pub use converge::Convergence;
pub(crate) use names::VariableNames;
pub use names::{RelationCatalog, numbered_variables};
pub use role_sizes::{SizeConstant, SizePosition, SizeUse};
pub use roles::DeclaredRole;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use table::DeclaredTables;
pub use table::TableUpdate;

/// The precedence of a file's `const` declarations, of which the greatest wins. It consists of the
/// index of the input and the depth of includes below it, so later inputs override earlier ones,
/// and a file overrides those that it includes.
pub type ConstPrecedence = (usize, Reverse<usize>);

/// The precedence of ready-made files, whose constants any other file can override.
pub(super) const READY_MADE_PRECEDENCE: ConstPrecedence = (0, Reverse(usize::MAX));

/// Desugars the trees of a program in place, and returns the errors in its shorthands.
///
/// `precedences` has an entry for each tree, and `overrides` the arguments of `--const`, such
/// as `n=5`.
pub fn expand(
    trees: &mut [Ast],
    precedences: &[ConstPrecedence],
    overrides: &[&str],
) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    let uses_hash = trees.iter().any(Ast::marks_locations);
    for tree in trees.iter_mut() {
        diagnostics.extend(own_node::confine_to_rules(tree, uses_hash));
    }
    if overrides.is_empty() && !all_items(trees).any(is_shorthand) {
        keep_written_items(trees, precedences);
        columns::place_named_arguments(trees, &mut diagnostics);
        return diagnostics;
    }

    // Constants come first, because the size of a role can be one.
    let mut definitions =
        ConstDefinitions::collect(trees, precedences, overrides, &mut diagnostics);
    for tree in trees.iter_mut() {
        definitions.apply(tree);
    }
    definitions.roles = roles::expand(trees, &definitions, &mut diagnostics);
    keep_written_items(trees, precedences);
    columns::place_named_arguments(trees, &mut diagnostics);
    input_locations::move_to_bodies(trees);

    let mut relations = RelationCatalog::collect(trees);
    let tables = DeclaredTables::collect(trees, &mut relations, &mut diagnostics);
    let mut expander = Expander {
        memory_views: once::redirect_lemmas(trees, &mut relations),
        relations,
        tables,
        timers: timers(trees),
        definitions: &definitions,
        convergences: Vec::new(),
        diagnostics,
    };
    for tree in trees.iter_mut() {
        rewrite_items(&mut tree.items, |item| expander.expand_item(item));
    }
    let Expander { relations, tables, convergences, diagnostics, .. } = expander;

    // `table` declarations are desugared last, because their rules depend on the kinds of update
    // that the pass above has found.
    for tree in trees.iter_mut() {
        rewrite_items(&mut tree.items, |item| {
            let ItemKind::Declaration(Declaration::Table(table)) = &item.kind else { return None };
            let helpers = tables.helpers(&table.name.text);
            tree.tables.push(DesugaredTable { table: table.clone(), helpers });
            Some(parse_generated(&tables.declaration_text(&table.name.text), item.span))
        });
    }

    if let Some(first) = trees.first_mut() {
        first.helpers = relations.added;
        first.definitions = definitions;
        first.convergences = convergences;
    }
    diagnostics
}

/// Replaces each `never bad() :- …;` by `never bad;` and the plain rule. A property that has
/// several such rules is declared once.
pub(super) fn split_properties(trees: &mut [Ast]) {
    let mut declared = BTreeSet::new();
    for item in all_items(trees) {
        if let ItemKind::Declaration(Declaration::Property(kind, names)) = &item.kind {
            declared.extend(names.iter().map(|name| (*kind, name.text.clone())));
        }
    }

    for tree in trees {
        for mut item in std::mem::take(&mut tree.items) {
            if let ItemKind::Rule(rule) = &mut item.kind
                && let Some(Shorthand::Property(kind)) = rule.shorthand
            {
                rule.shorthand = None;
                if declared.insert((kind, rule.head.name.text.clone())) {
                    let declaration = Declaration::Property(kind, vec![rule.head.name.clone()]);
                    let mut first = generated_item(ItemKind::Declaration(declaration), item.span);
                    first.follows_empty_line = item.follows_empty_line && item.leading.is_empty();
                    item.follows_empty_line &= !first.follows_empty_line;
                    tree.items.push(first);
                }
            }
            tree.items.push(item);
        }
    }
}

/// Fills [`Ast::written`].
fn keep_written_items(trees: &mut [Ast], precedences: &[ConstPrecedence]) {
    let own_trees = trees.iter().zip(precedences).filter(|(_, it)| **it != READY_MADE_PRECEDENCE);
    let items = own_trees.flat_map(|(tree, _)| &tree.items);
    let written = items.filter(|item| !matches!(item.kind, ItemKind::Fact(_))).cloned().collect();
    if let Some(first) = trees.first_mut() {
        first.written = written;
    }
}

/// The pass that desugars `once`, `keep`, `converge` and the updates of tables.
struct Expander<'a> {
    memory_views: once::MemoryViews,
    relations: RelationCatalog,
    tables: DeclaredTables,
    timers: BTreeSet<String>,
    definitions: &'a ConstDefinitions,
    convergences: Vec<Convergence>,
    diagnostics: Vec<Diagnostic>,
}

impl Expander<'_> {
    /// Returns the items that replace `item`, or `None` if it stays as it is.
    fn expand_item(&mut self, item: &Item) -> Option<Vec<Item>> {
        match &item.kind {
            ItemKind::Rule(rule) if item.fact_with_body().is_none() => {
                self.expand_rule(rule, item.span)
            }
            ItemKind::Declaration(Declaration::Keep(names)) => {
                let mut generated = Vec::new();
                for name in names {
                    let result = expand_keep(name, &self.relations, &self.tables);
                    generated.extend(self.items_or_report(result));
                }
                Some(generated)
            }
            ItemKind::Declaration(Declaration::Converge(names, role)) => {
                let mut generated = Vec::new();
                for name in names {
                    let result = converge::expand(
                        name,
                        role.as_ref(),
                        &self.definitions.roles,
                        &mut self.relations,
                        &mut self.convergences,
                    );
                    generated.extend(self.items_or_report(result));
                }
                Some(generated)
            }
            ItemKind::Declaration(Declaration::Const(_)) => Some(Vec::new()),
            _ => None,
        }
    }

    fn expand_rule(&mut self, rule: &Rule, span: Span) -> Option<Vec<Item>> {
        let relation = &rule.head.name.text;
        if rule.shorthand == Some(Shorthand::Delete) && self.timers.contains(relation) {
            // `environment` desugars this rule later.
            self.check_cancellation(&rule.head);
            None
        } else if self.tables.contains(relation) || has_update_syntax(rule) {
            let result = self.tables.expand_update(rule, &mut self.diagnostics);
            Some(self.items_or_report(result))
        } else if rule.shorthand == Some(Shorthand::Once) {
            let result =
                once::expand(rule, span, self.definitions, &self.memory_views, &mut self.relations);
            Some(self.items_or_report(result))
        } else {
            None
        }
    }

    /// Checks that the head of a timer's `delete` rule has `@next`.
    fn check_cancellation(&mut self, head: &Atom) {
        if !matches!(head.time, Some((Time::Next, _))) {
            let message =
                format!("this rule cancels the timer `{}`, but has no `@next`", head.name);
            let error = Diagnostic::at(codes::WRONG_TIMER, head.span, message, "expected `@next`");
            self.diagnostics.push(error.help("write `@next` after the head"));
        }
    }

    fn items_or_report(&mut self, result: Result<Vec<Item>, Box<Diagnostic>>) -> Vec<Item> {
        match result {
            Ok(items) => items,
            Err(error) => {
                self.diagnostics.push(*error);
                Vec::new()
            }
        }
    }
}

/// Returns the names of the timers.
fn timers(trees: &[Ast]) -> BTreeSet<String> {
    let mut timers = BTreeSet::new();
    for item in all_items(trees) {
        if let ItemKind::Declaration(Declaration::Timer(chains)) = &item.kind {
            timers.extend(chains.iter().flatten().map(|name| name.text.clone()));
        }
    }
    timers
}

fn is_shorthand(item: &Item) -> bool {
    match &item.kind {
        ItemKind::Rule(rule) => rule.shorthand.is_some(),
        ItemKind::Declaration(declaration) => {
            matches!(
                declaration,
                Declaration::Const(_)
                    | Declaration::Keep(_)
                    | Declaration::Roles(_)
                    | Declaration::Table(_)
                    | Declaration::Converge(..)
            )
        }
        ItemKind::Include(_) | ItemKind::Fact(_) => false,
    }
}

/// Whether the rule has `delete` or named columns, so that its head need not list all columns.
fn has_update_syntax(rule: &Rule) -> bool {
    rule.shorthand == Some(Shorthand::Delete) || !rule.head.named.is_empty()
}

/// Replaces each item for which `expand` returns a list by that list.
fn rewrite_items(items: &mut Vec<Item>, mut expand: impl FnMut(&Item) -> Option<Vec<Item>>) {
    let originals = std::mem::take(items);
    items.reserve(originals.len());
    for original in originals {
        match expand(&original) {
            Some(generated) => items.extend(inherit_source(original, generated)),
            None => items.push(original),
        }
    }
}

/// Gives generated items the position and the comments of the item that they replace.
fn inherit_source(original: Item, mut generated: Vec<Item>) -> Vec<Item> {
    for (index, item) in (0..).zip(&mut generated) {
        item.span = original.span;
        // Other modules identify a rule by the span of its head, but generated rules may share one.
        // So shorten the head of the item at `index` by that many bytes.
        if let ItemKind::Rule(rule) = &mut item.kind {
            let head = &mut rule.head.span;
            head.end = head.end.saturating_sub(index).max(head.start);
        }
    }

    if let Some(first) = generated.first_mut() {
        first.leading = original.leading;
        first.follows_empty_line = original.follows_empty_line;
    }
    if let Some(last) = generated.last_mut() {
        last.trailing = original.trailing;
    }
    generated
}

/// Parses generated text, and gives all of it the position `span`.
pub(crate) fn parse_generated(text: &str, span: Span) -> Vec<Item> {
    let mut sources = SourceMap::new();
    let file = sources.add("<generated>", text);
    let (tree, errors) = parser::parse(&sources, file);
    debug_assert!(errors.is_empty(), "the generated text has a mistake: {text}");
    tree.with_span(span).items
}

/// The error for a relation that the program does not have.
fn not_declared(keyword: &str, name: &Name) -> Diagnostic {
    let message =
        format!("`{keyword}` names `{}`, but the program has no such relation", name.text);
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "unknown")
        .help("check the spelling of the name")
}

/// `keep r;` stands for `r(X̄)@next :- r(X̄);`.
fn expand_keep(
    name: &Name,
    relations: &RelationCatalog,
    tables: &DeclaredTables,
) -> Result<Vec<Item>, Box<Diagnostic>> {
    if tables.contains(&name.text) {
        let message = format!(
            "`keep` names the table `{}`, whose rows persist until a rule changes them",
            name.text
        );
        let error = Diagnostic::at(
            codes::MISPLACED_SHORTHAND,
            name.span,
            message,
            "expected a plain relation",
        );
        return Err(Box::new(error.help(format!("remove `{}` from `keep`", name.text))));
    }

    let count = relations.arity(&name.text).ok_or_else(|| not_declared("keep", name))?;
    let columns = numbered_variables("X", count).join(", ");
    Ok(parse_generated(&format!("{0}({columns})@next :- {0}({columns});", name.text), name.span))
}

/// Creates an item without comments.
pub(crate) fn generated_item(kind: ItemKind, span: Span) -> Item {
    Item { kind, span, leading: Vec::new(), trailing: Vec::new(), follows_empty_line: false }
}

fn term_argument(kind: TermKind, span: Span) -> Argument {
    Argument::Expr(Expr { kind: ExprKind::Term(kind), span })
}

/// Returns the argument as a term, unless it is a compound expression or an aggregate.
pub(crate) fn as_term(argument: &Argument) -> Option<&TermKind> {
    match argument {
        Argument::Expr(expr) => match &expr.kind {
            ExprKind::Term(kind) => Some(kind),
            _ => None,
        },
        Argument::Aggregate(_) => None,
    }
}

/// Gives a head without `#` the location that its body names, if any. The body must be at one node.
pub fn locate_head(rule: &mut Rule) {
    if own_node::named_location(&rule.head).is_some() {
        return;
    }
    let mut variables = VariableNames::of_rule(rule);
    for literal in &mut rule.body {
        if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &mut literal.kind
            && let Some(location) = &mut atom.location
            && location.kind != TermKind::OwnNode
        {
            if location.kind == TermKind::Anonymous {
                location.kind = TermKind::Variable(variables.fresh("Node"));
            }
            rule.head.location = Some(location.clone());
            return;
        }
    }
}
