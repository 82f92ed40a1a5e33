//! Writes out the shorthands `const`, `keep`, `once`, `table`, `converge` and roles (semantics §1,
//! *Shorthands*).
//!
//! The loader does this before anything else reads a program. So the rest of the tool knows only
//! plain rules, and its theorems, proofs and searches apply to them. Generated rules have the
//! position of the shorthand.
//!
//! All names are collected first ([`Relations`], [`Variables`]). A generated name is one that the
//! program does not write anywhere, so nothing in the program can capture it or refer to it.

mod constants;
mod converge;
pub(crate) mod environment;
mod once;
pub(crate) mod premises;
pub mod promises;
mod roles;
mod table;

use super::ast::{
    Argument, Ast, Declaration, ExprKind, Item, ItemKind, Literal, Name, Rule, Shorthand, TermKind,
    Time,
};
use super::parser;
use super::visit::read::{Part, parts};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::{SourceMap, Span};
pub use constants::Definitions;
pub use converge::Convergence;
pub use roles::Role;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
pub use table::Change;
use table::Tables;

/// How much the `const` declarations of a file count: the number of the input, and how many
/// includes lead to the file from there. The greatest rank wins.
pub type Rank = (usize, Reverse<usize>);

/// Writes out all shorthands in the trees of a program. `ranks` has the rank of each tree, and
/// `given` the texts after `--const`.
pub fn expand(trees: &mut [Ast], ranks: &[Rank], given: &[&str]) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    if given.is_empty() && !trees.iter().flat_map(|tree| &tree.items).any(is_shorthand) {
        return diagnostics;
    }
    let mut definitions = Definitions::declared(trees, ranks, given, &mut diagnostics);
    trees.iter_mut().for_each(|tree| definitions.apply(tree));
    definitions.roles = roles::expand(trees, &definitions, &mut diagnostics);
    let mut relations = Relations::of(trees);
    let mut tables = Tables::declared(trees, &mut relations, &mut diagnostics);
    let timers = timers(trees);
    let mut convergences = Vec::new();
    // Rules are read before tables are written, because a table's rules depend on how it is
    // changed.
    for tree in trees.iter_mut() {
        let items = std::mem::take(&mut tree.items);
        tree.items.reserve(items.len());
        for item in items {
            let generated = match &item.kind {
                ItemKind::Rule(rule)
                    if rule.shorthand == Some(Shorthand::Delete)
                        && timers.contains(&rule.head.name.text) =>
                {
                    diagnostics.extend(misplaced_cancellation(rule));
                    tree.items.push(item);
                    continue;
                }
                ItemKind::Rule(rule)
                    if tables.has(&rule.head.name.text) && item.fact_with_body().is_none()
                        || is_change(rule) =>
                {
                    tables.rules(rule, &mut diagnostics)
                }
                ItemKind::Rule(rule) if rule.shorthand == Some(Shorthand::Once) => {
                    reported(once::rules(rule, item.span, &mut relations), &mut diagnostics)
                }
                ItemKind::Declaration(Declaration::Keep(names)) => names
                    .iter()
                    .flat_map(|name| reported(keep(name, &relations, &tables), &mut diagnostics))
                    .collect(),
                ItemKind::Declaration(Declaration::Converge(names, role)) => {
                    let items = |name| {
                        converge::items(
                            (name, role.as_ref()),
                            &definitions.roles,
                            &mut relations,
                            &mut convergences,
                        )
                    };
                    names
                        .iter()
                        .map(items)
                        .flat_map(|items| reported(items, &mut diagnostics))
                        .collect()
                }
                ItemKind::Declaration(Declaration::Const(_)) => Vec::new(),
                _ => {
                    tree.items.push(item);
                    continue;
                }
            };
            replace(&mut tree.items, item, generated);
        }
    }
    for tree in trees.iter_mut() {
        let items = std::mem::take(&mut tree.items);
        tree.items.reserve(items.len());
        for item in items {
            match &item.kind {
                ItemKind::Declaration(Declaration::Table(table)) => {
                    tree.tables.push((table.clone(), tables.helpers(&table.name.text)));
                    let text = tables.text(&table.name.text);
                    let rules = plain_at(&text, item.span);
                    replace(&mut tree.items, item, rules);
                }
                _ => tree.items.push(item),
            }
        }
    }
    if let Some(first) = trees.first_mut() {
        first.helpers = relations.added;
        first.definitions = definitions;
        first.convergences = convergences;
    }
    diagnostics
}

/// Returns the names of the timers.
fn timers(trees: &[Ast]) -> BTreeSet<String> {
    let declared = trees.iter().flat_map(|tree| &tree.items).flat_map(|item| match &item.kind {
        ItemKind::Declaration(Declaration::Timer(names)) => &names[..],
        _ => &[],
    });
    declared.map(|name| name.text.clone()).collect()
}

/// Returns an error if a `delete` rule of a timer has no `@next`.
fn misplaced_cancellation(rule: &Rule) -> Option<Diagnostic> {
    (!matches!(rule.head.time, Some((Time::Next, _)))).then(|| {
        let message =
            format!("this rule cancels the timer `{}`, but has no `@next`", rule.head.name);
        Diagnostic::at(codes::WRONG_TIMER, rule.head.span, message, "expected `@next`")
            .help("write `@next` after the head")
    })
}

fn reported(
    items: Result<Vec<Item>, Box<Diagnostic>>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Item> {
    items.map_err(|finding| diagnostics.push(*finding)).unwrap_or_default()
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

fn is_change(rule: &Rule) -> bool {
    matches!(rule.shorthand, Some(Shorthand::Delete | Shorthand::Change(_)))
}

/// Adds the items that `item` stands for. The first of them gets its comments.
fn replace(items: &mut Vec<Item>, item: Item, generated: Vec<Item>) {
    let Item { span, leading, trailing, spaced, .. } = item;
    let first = items.len();
    items.extend(generated.into_iter().map(|new| Item { span, ..new }));
    // Other modules identify a rule by the position of its head, so no two heads have the same.
    for (number, item) in (0..).zip(&mut items[first..]) {
        if let ItemKind::Rule(rule) = &mut item.kind {
            let head = &mut rule.head.span;
            head.end = head.end.saturating_sub(number).max(head.start);
        }
    }
    let last = items.len();
    if first < last {
        items[first].leading = leading;
        items[first].spaced = spaced;
        items[last - 1].trailing = trailing;
    }
}

/// Parses generated text, and gives all of it the position `span`.
pub(crate) fn plain_at(text: &str, span: Span) -> Vec<Item> {
    let mut sources = SourceMap::new();
    let file = sources.add("<generated>", text);
    let (tree, findings) = parser::parse(&sources, file);
    debug_assert!(findings.is_empty(), "the generated text has a mistake: {text}");
    tree.with_span(span).items
}

/// What shorthands need to know about the relations of a program.
#[derive(Default)]
pub struct Relations {
    /// The number of arguments of each relation. A location that is written with `#` does not
    /// count.
    arguments: BTreeMap<String, usize>,
    /// The relations whose last column merges.
    merging: BTreeSet<String>,
    /// Whether the first column of each relation is its location.
    pub(crate) first_column: bool,
    /// All names of relations that the program writes, also in declarations, and those that were
    /// added.
    taken: BTreeSet<String>,
    /// The names that [`Relations::fresh`] returned.
    pub(crate) added: Vec<String>,
    /// The result of [`Relations::running`].
    running: Option<String>,
}

impl Relations {
    /// Collects the relations of a program.
    pub fn of(trees: &[Ast]) -> Self {
        let mut relations =
            Relations { first_column: !trees.iter().any(Ast::marks_locations), ..Self::default() };
        parts(trees.iter().flat_map(|tree| &tree.items), |part| match part {
            Part::Relation(name) if !relations.taken.contains(name) => {
                drop(relations.taken.insert(name.clone()))
            }
            _ => {}
        });
        for item in trees.iter().flat_map(|tree| &tree.items) {
            match &item.kind {
                ItemKind::Fact(fact) => relations.see(&fact.atom.name, fact.atom.arguments.len()),
                ItemKind::Rule(rule) => {
                    if !is_change(rule) {
                        relations.see(&rule.head.name, rule.head.arguments.len());
                    }
                    for atom in rule.body.iter().flat_map(Literal::atoms) {
                        relations.see(&atom.name, atom.arguments.len());
                    }
                }
                ItemKind::Declaration(Declaration::Input(inputs)) => {
                    inputs.iter().for_each(|(name, columns)| relations.see(name, columns.len()));
                }
                ItemKind::Declaration(Declaration::Table(table)) => {
                    relations.see(&table.name, table.keys.len() + table.columns.len());
                }
                ItemKind::Declaration(Declaration::Lattice(lattice)) => {
                    relations.see(&lattice.name, lattice.keys.len() + 1);
                    relations.merging.insert(lattice.name.text.clone());
                }
                ItemKind::Declaration(_) | ItemKind::Include(_) => {}
            }
        }
        relations
    }

    fn see(&mut self, name: &Name, arguments: usize) {
        if !self.arguments.contains_key(&name.text) {
            self.arguments.insert(name.text.clone(), arguments);
        }
    }

    /// Returns the number of arguments of a relation, or `None` if the program does not have it.
    pub fn arguments(&self, name: &str) -> Option<usize> {
        self.arguments.get(name).copied()
    }

    /// Returns whether the last column of a relation merges.
    pub fn merges(&self, name: &str) -> bool {
        self.merging.contains(name)
    }

    /// Returns the text before a positive atom of a relation that reads its facts at the end of the
    /// step.
    pub fn final_value(&self, name: &str) -> &'static str {
        if self.merges(name) { "exact " } else { "" }
    }

    /// Returns the text before the location of an atom.
    pub(crate) fn location_mark(&self) -> &'static str {
        if self.first_column { "" } else { "#" }
    }

    /// Returns a relation without columns that is true at every node. The first call adds its rule
    /// to `items`.
    pub(crate) fn running(&mut self, span: Span, items: &mut Vec<Item>) -> String {
        let name = self.running.take().unwrap_or_else(|| {
            let name = self.fresh("running");
            items.extend(plain_at(&format!("{name}({}N) :- N == N;", self.location_mark()), span));
            name
        });
        self.running.insert(name).clone()
    }

    /// Returns a name for a new relation: `wanted`, or `wanted` with a number if it is taken.
    pub fn fresh(&mut self, wanted: &str) -> String {
        let name = fresh(wanted, "", &mut self.taken);
        self.added.push(name.clone());
        name
    }
}

/// The names of the variables of an item.
#[derive(Default)]
pub(crate) struct Variables(BTreeSet<String>);

impl Variables {
    pub(crate) fn see(&mut self, part: &Part<'_>) {
        self.0.extend(part.variable().map(str::to_string));
    }

    /// Returns a name for a new variable.
    pub(crate) fn fresh(&mut self, wanted: &str) -> String {
        fresh(wanted, "_", &mut self.0)
    }
}

/// Takes the first name that is free: `wanted`, or `wanted` with `separator` and a number.
fn fresh(wanted: &str, separator: &str, taken: &mut BTreeSet<String>) -> String {
    let numbered = (2..).map(|number| format!("{wanted}{separator}{number}"));
    let mut names = std::iter::once(wanted.to_string()).chain(numbered);
    names.find(|name| taken.insert(name.clone())).expect("there are infinitely many names")
}

/// The error for a relation that the program does not have.
pub fn not_declared(word: &str, name: &Name) -> Diagnostic {
    let message = format!("`{word}` names `{}`, but the program has no such relation", name.text);
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "unknown")
        .help("check the spelling of the name")
}

/// `keep r;` stands for `r(X̄)@next :- r(X̄);`.
fn keep(name: &Name, relations: &Relations, tables: &Tables) -> Result<Vec<Item>, Box<Diagnostic>> {
    if tables.has(&name.text) {
        let message = format!(
            "`keep` names the table `{}`, whose rows persist until a rule changes them",
            name.text
        );
        let finding = Diagnostic::at(
            codes::MISPLACED_SHORTHAND,
            name.span,
            message,
            "expected a plain relation",
        );
        return Err(Box::new(finding.help(format!("remove `{}` from `keep`", name.text))));
    }
    let count = relations.arguments(&name.text).ok_or_else(|| not_declared("keep", name))?;
    let columns = numbered("X", count).join(", ");
    Ok(plain_at(&format!("{0}({columns})@next :- {0}({columns});", name.text), name.span))
}

/// Returns `X1, X2, …`, or `X` if there is only one.
pub fn numbered(letter: &str, count: usize) -> Vec<String> {
    if count == 1 {
        vec![letter.to_string()]
    } else {
        (1..=count).map(|i| format!("{letter}{i}")).collect()
    }
}

pub(crate) fn item(kind: ItemKind, span: Span) -> Item {
    Item { kind, span, leading: Vec::new(), trailing: Vec::new(), spaced: false }
}

/// Returns the term if an argument is nothing else.
pub(crate) fn term(argument: &Argument) -> Option<&TermKind> {
    match argument {
        Argument::Expr(expr) => match &expr.kind {
            ExprKind::Term(kind) => Some(kind),
            _ => None,
        },
        Argument::Aggregate(_) => None,
    }
}

/// Gives a head without `#` the location that its body names, if any. The body must be at one node.
pub fn locate_head(rule: &mut super::ast::Rule) {
    use super::ast::LiteralKind::{Negative, Positive};
    let mut variables = Variables::default();
    super::visit::read::Visitor(|part| variables.see(&part)).rule(rule);
    for literal in &mut rule.body {
        if let Positive(atom) | Negative(atom) = &mut literal.kind
            && let Some(location) = atom.location.as_mut().filter(|_| rule.head.location.is_none())
        {
            if location.kind == TermKind::Anonymous {
                location.kind = TermKind::Variable(variables.fresh("Node"));
            }
            rule.head.location = Some(location.clone());
        }
    }
}
