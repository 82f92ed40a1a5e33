//! Writes out the shorthands `const`, `keep`, `once` and `table` (semantics §1, *Shorthands*).
//!
//! The loader does this before anything else reads a program. So the rest of the tool knows only plain rules, and its
//! theorems, proofs and searches apply to them. Generated rules have the position of the shorthand.

pub mod promises;
mod table;

use super::ast::{
    Argument, Ast, Atom, Comparator, Declaration, Expr, ExprKind, Item, ItemKind, LiteralKind, Name, Rule, Shorthand,
    TermKind,
};
use super::parser;
use super::unknowns::terms;
use crate::diagnostic::{Diagnostic, codes};
use crate::source::{SourceMap, Span};
use crate::value::Constant;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use table::Tables;

/// How much the `const` declarations of a file count: the number of the input, and how many includes lead to the file
/// from there. The greatest rank wins.
pub type Rank = (usize, Reverse<usize>);

/// Writes out all shorthands in the trees of a program. `ranks` has the rank of each tree.
pub fn expand(trees: &mut [Ast], ranks: &[Rank]) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    if !trees.iter().flat_map(|tree| &tree.items).any(is_shorthand) {
        return diagnostics;
    }
    replace_constants(trees, ranks, &mut diagnostics);
    let mut relations = Relations::of(trees);
    let mut tables = Tables::declared(trees, &mut relations, &mut diagnostics);
    let first_column = !trees.iter().any(Ast::marks_locations);
    // Rules are read before tables are written, because a table's rules depend on how it is changed.
    for tree in trees.iter_mut() {
        let items = std::mem::take(&mut tree.items);
        tree.items.reserve(items.len());
        for item in items {
            let generated = match &item.kind {
                ItemKind::Rule(rule) if tables.has(&rule.head.name.text) || is_change(rule) => {
                    tables.rules(rule, &mut diagnostics)
                }
                ItemKind::Rule(rule) if rule.shorthand == Some(Shorthand::Once) => {
                    once(rule, item.span, first_column, &mut relations)
                }
                ItemKind::Declaration(Declaration::Keep(names)) => {
                    names.iter().flat_map(|name| keep(name, &relations, &mut diagnostics)).collect()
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
    }
    diagnostics
}

fn is_shorthand(item: &Item) -> bool {
    match &item.kind {
        ItemKind::Rule(rule) => rule.shorthand.is_some(),
        ItemKind::Declaration(declaration) => {
            matches!(declaration, Declaration::Const(_) | Declaration::Keep(_) | Declaration::Table(_))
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
fn plain_at(text: &str, span: Span) -> Vec<Item> {
    let mut sources = SourceMap::new();
    let file = sources.add("<generated>", text);
    let (tree, findings) = parser::parse(&sources, file);
    debug_assert!(findings.is_empty(), "the generated text has a mistake: {text}");
    tree.with_span(span).items
}

/// The names of all relations, with the number of arguments of each. A location that is written with `#` does not
/// count.
pub struct Relations {
    arguments: BTreeMap<String, usize>,
    /// The relations whose last column merges.
    merging: BTreeSet<String>,
    /// The names that [`Relations::fresh`] returned.
    added: Vec<String>,
}

impl Relations {
    /// Collects the relations of a program.
    pub fn of(trees: &[Ast]) -> Self {
        let mut relations = Relations { arguments: BTreeMap::new(), merging: BTreeSet::new(), added: Vec::new() };
        for item in trees.iter().flat_map(|tree| &tree.items) {
            match &item.kind {
                ItemKind::Fact(fact) => relations.see(&fact.atom.name, fact.atom.arguments.len()),
                ItemKind::Rule(rule) => {
                    if !is_change(rule) {
                        relations.see(&rule.head.name, rule.head.arguments.len());
                    }
                    for literal in &rule.body {
                        if let LiteralKind::Positive(atom) | LiteralKind::Negative(atom) = &literal.kind {
                            relations.see(&atom.name, atom.arguments.len());
                        }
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

    /// Returns the text before a positive atom of a relation that reads its facts at the end of the step.
    pub fn final_value(&self, name: &str) -> &'static str {
        if self.merging.contains(name) { "exact " } else { "" }
    }

    /// Returns a name for a new relation: `wanted`, or `wanted` with a number if it is taken.
    pub fn fresh(&mut self, wanted: &str) -> String {
        let numbered = (2..).map(|number| format!("{wanted}{number}"));
        let mut names = std::iter::once(wanted.to_string()).chain(numbered);
        let name = names.find(|name| !self.arguments.contains_key(name)).expect("there are infinitely many names");
        self.arguments.insert(name.clone(), 0);
        self.added.push(name.clone());
        name
    }
}

/// The error for a relation that the program does not have.
pub fn not_declared(word: &str, name: &Name) -> Diagnostic {
    let message = format!("`{word}` names `{}`, but the program has no such relation", name.text);
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "unknown").help("check the spelling of the name")
}

/// Replaces the names of constants by their values.
fn replace_constants(trees: &mut [Ast], ranks: &[Rank], diagnostics: &mut Vec<Diagnostic>) {
    let mut values: BTreeMap<String, (Rank, Span, TermKind)> = BTreeMap::new();
    for (tree, &rank) in trees.iter().zip(ranks) {
        for item in &tree.items {
            let ItemKind::Declaration(Declaration::Const(list)) = &item.kind else { continue };
            for (name, value) in list {
                let new = (rank, name.span, value.kind.clone());
                match values.get(&name.text) {
                    Some((known, before, _)) if *known == rank => {
                        let message = format!("`{}` has two values", name.text);
                        let finding = Diagnostic::at(codes::TWO_VALUES, name.span, message, "the second value");
                        let help = "remove one of the two, or give the value in a file that you name after this one";
                        diagnostics.push(finding.with(*before, "the first value").help(help));
                    }
                    Some((known, ..)) if *known > rank => {}
                    _ => {
                        values.insert(name.text.clone(), new);
                    }
                }
            }
        }
    }
    if values.is_empty() {
        return;
    }
    // A constant may stand for another one. A chain of names is no longer than the list.
    let value = |kind: &TermKind| {
        let mut found = kind;
        for _ in 0..=values.len() {
            match found {
                TermKind::Constant(Constant::Symbol(name)) => match values.get(name) {
                    Some((.., next)) => found = next,
                    None => break,
                },
                _ => break,
            }
        }
        found.clone()
    };
    for tree in trees {
        tree.each_term(&mut |term| *term = value(term));
        for item in &mut tree.items {
            match &mut item.kind {
                ItemKind::Declaration(Declaration::Assume(assumptions)) => {
                    for assumption in assumptions {
                        terms(&mut assumption.left, &mut |term| *term = value(term));
                        terms(&mut assumption.right, &mut |term| *term = value(term));
                    }
                }
                ItemKind::Declaration(Declaration::Drift(steps)) => steps.kind = value(&steps.kind),
                _ => {}
            }
        }
    }
}

/// `keep r;` stands for `r(X̄)@next :- r(X̄);`.
fn keep(name: &Name, relations: &Relations, diagnostics: &mut Vec<Diagnostic>) -> Vec<Item> {
    let Some(count) = relations.arguments(&name.text) else {
        diagnostics.push(not_declared("keep", name));
        return Vec::new();
    };
    let columns = numbered("X", count).join(", ");
    plain_at(&format!("{0}({columns})@next :- {0}({columns});", name.text), name.span)
}

/// Returns `X1, X2, …`, or `X` if there is only one.
pub fn numbered(letter: &str, count: usize) -> Vec<String> {
    if count == 1 { vec![letter.to_string()] } else { (1..=count).map(|i| format!("{letter}{i}")).collect() }
}

/// `once m(X)@async :- B;` remembers for one step what it derived:
///
/// ```text
/// m_due(X) :- B;
/// m_sent(X)@next :- m_due(X);
/// m(X)@async :- m_due(X), notin m_sent(X);
/// ```
///
/// The destination is a column of `m_due`, unless the body does not bind it: then the message goes to every node.
fn once(rule: &Rule, span: Span, first_column: bool, relations: &mut Relations) -> Vec<Item> {
    let due = relations.fresh(&format!("{}_due", rule.head.name.text));
    let sent = relations.fresh(&format!("{}_sent", rule.head.name.text));
    let location = rule.head.location.as_ref();
    let to_everyone = location.filter(|term| match &term.kind {
        TermKind::Variable(name) => !binds(rule, name),
        _ => false,
    });
    // In the first-column spelling, the first column of `m_due` is the sender.
    let sender = if first_column { sender(rule) } else { None };
    let mut used: BTreeSet<String> = sender.iter().map(Argument::to_string).collect();
    let destination = location.filter(|_| to_everyone.is_none());
    let destination =
        destination.map(|term| Argument::Expr(Expr { kind: ExprKind::Term(term.kind.clone()), span: term.span }));
    let values: Vec<Argument> = destination.iter().chain(&rule.head.arguments).cloned().collect();
    let columns: Vec<String> = (1..)
        .zip(&values)
        .map(|(number, argument)| match variable(argument) {
            Some(name) if used.insert(name.to_string()) => name.to_string(),
            _ => format!("C{number}"),
        })
        .collect();
    let message = match (destination.is_some(), to_everyone) {
        (true, _) => format!("#{}", columns.join(", ")),
        (false, Some(everyone)) => {
            std::iter::once(format!("#{everyone}")).chain(columns.iter().cloned()).collect::<Vec<_>>().join(", ")
        }
        (false, None) => columns.join(", "),
    };
    let remembered = sender.iter().map(Argument::to_string).chain(columns).collect::<Vec<_>>().join(", ");
    let text = format!(
        "{sent}({remembered})@next :- {due}({remembered}); \
         {0}({message})@async :- {due}({remembered}), notin {sent}({remembered});",
        rule.head.name.text
    );
    let name = Name { text: due, span: rule.head.name.span };
    let arguments = sender.into_iter().chain(values).collect();
    let head = Atom { exact: false, name, location: None, arguments, time: None, span: rule.head.span };
    let due = Rule { shorthand: None, head, ..rule.clone() };
    std::iter::once(item(ItemKind::Rule(Box::new(due)), span)).chain(plain_at(&text, span)).collect()
}

fn item(kind: ItemKind, span: Span) -> Item {
    Item { kind, span, leading: Vec::new(), trailing: Vec::new(), spaced: false }
}

fn variable(argument: &Argument) -> Option<&str> {
    match argument {
        Argument::Expr(expr) => match &expr.kind {
            ExprKind::Term(TermKind::Variable(name)) => Some(name),
            _ => None,
        },
        Argument::Aggregate(_) => None,
    }
}

/// Returns whether a positive atom of the body names the variable.
fn binds(rule: &Rule, name: &str) -> bool {
    rule.body.iter().any(|literal| match &literal.kind {
        LiteralKind::Positive(atom) => {
            let is_location = |term: &TermKind| matches!(term, TermKind::Variable(own) if own == name);
            atom.location.as_ref().is_some_and(|term| is_location(&term.kind))
                || atom.arguments.iter().any(|argument| variable(argument) == Some(name))
        }
        LiteralKind::Comparison(left, Comparator::Eq, right) => [left, right]
            .into_iter()
            .any(|side| matches!(&side.kind, ExprKind::Term(TermKind::Variable(own)) if own == name)),
        LiteralKind::Member(pattern, _) => pattern.to_string() == name,
        LiteralKind::Comparison(..) | LiteralKind::Negative(_) => false,
    })
}

/// Returns the location that the body of a rule names, in the first-column spelling.
fn sender(rule: &Rule) -> Option<Argument> {
    rule.body.iter().find_map(|literal| match &literal.kind {
        LiteralKind::Positive(atom) => atom.arguments.first().cloned(),
        _ => None,
    })
}
