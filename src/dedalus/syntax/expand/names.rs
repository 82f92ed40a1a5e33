//! Fresh names for generated relations and variables, which keep desugaring hygienic.
//!
//! All names are collected first. A generated name is one that the user has not written, so nothing
//! in the program can capture it or refer to it.

use super::{has_update_syntax, parse_generated};
use crate::source::Span;
use crate::syntax::ast::{
    Ast, Atom, Declaration, Helper, HelperKind, Item, ItemKind, Name, Rule, all_items,
};
use crate::syntax::visit::read::{Part, Visitor};
use std::collections::{BTreeMap, BTreeSet};

/// What shorthands need to know about the relations of a program.
#[derive(Default)]
pub struct RelationCatalog {
    /// The number of arguments of each relation. A location that is written with `#` does not
    /// count.
    arities: BTreeMap<String, usize>,
    /// The relations whose last column merges.
    merging: BTreeSet<String>,
    /// Whether the first column of each relation is its location.
    pub(crate) first_column: bool,
    /// All names of relations that the program writes, also in declarations, and those that were
    /// added.
    taken: BTreeSet<String>,
    /// The relations that have got a fresh name.
    pub(crate) added: Vec<Helper>,
    /// The result of `running_relation`, once it has been called.
    running: Option<String>,
}

impl RelationCatalog {
    /// Collects the relations of a program.
    pub fn collect(trees: &[Ast]) -> Self {
        let mut taken = BTreeSet::new();
        let mut visitor = Visitor(|part| {
            if let Part::Relation(name) = part
                && !taken.contains(name)
            {
                taken.insert(name.clone());
            }
        });
        for tree in trees {
            // A fact with a body is no longer an item, but proofs and valuations still read it.
            tree.items.iter().chain(&tree.deferred_facts).for_each(|item| visitor.item(item));
            tree.facts_with_body.iter().for_each(|rule| visitor.rule(rule));
        }

        let first_column = !trees.iter().any(Ast::marks_locations);
        let mut relations = RelationCatalog { first_column, taken, ..Self::default() };
        for item in all_items(trees) {
            relations.record_item(item);
        }
        relations
    }

    fn record_item(&mut self, item: &Item) {
        match &item.kind {
            ItemKind::Fact(fact) => self.record_arity(&fact.atom.name, fact.atom.arguments.len()),
            ItemKind::Rule(rule) => {
                // A head with `delete` or named columns need not list all columns.
                if !has_update_syntax(rule) {
                    self.record_arity(&rule.head.name, rule.head.arguments.len());
                }
                for atom in rule.atoms_read() {
                    self.record_arity(&atom.name, atom.arguments.len());
                }
            }
            ItemKind::Declaration(Declaration::Input(inputs)) => {
                for (name, columns) in inputs {
                    self.record_arity(name, columns.len());
                }
            }
            ItemKind::Declaration(Declaration::Table(table)) => {
                self.record_arity(&table.name, table.keys.len() + table.columns.len());
            }
            ItemKind::Declaration(Declaration::Message(name, columns)) => {
                self.record_arity(name, columns.len());
            }
            ItemKind::Declaration(Declaration::Lattice(lattice)) => {
                self.record_arity(&lattice.name, lattice.keys.len() + 1);
                self.merging.insert(lattice.name.text.clone());
            }
            ItemKind::Declaration(_) | ItemKind::Include(_) => {}
        }
    }

    /// Records the arity of a relation's first use. The resolver reports uses that disagree.
    fn record_arity(&mut self, name: &Name, arity: usize) {
        if !self.arities.contains_key(&name.text) {
            self.arities.insert(name.text.clone(), arity);
        }
    }

    /// Returns the number of arguments of a relation, or `None` if the program does not have it.
    pub fn arity(&self, name: &str) -> Option<usize> {
        self.arities.get(name).copied()
    }

    /// Returns whether the last column of a relation merges.
    pub fn merges(&self, name: &str) -> bool {
        self.merging.contains(name)
    }

    /// Returns the prefix with which a positive atom reads the relation's final value in a step:
    /// `"exact "` if its last column merges, and nothing otherwise.
    pub(crate) fn exact_prefix(&self, name: &str) -> &'static str {
        if self.merges(name) { "exact " } else { "" }
    }

    /// Returns the prefix of a location: `#`, or nothing in the first-column spelling.
    pub(crate) fn location_mark(&self) -> &'static str {
        if self.first_column { "" } else { "#" }
    }

    /// Returns a relation without columns that is true at every node. The first call adds its rule
    /// to `items`.
    pub(crate) fn running_relation(&mut self, span: Span, items: &mut Vec<Item>) -> String {
        if let Some(name) = &self.running {
            return name.clone();
        }
        let name = self.fresh("running");
        items.extend(parse_generated(
            &format!("{name}({}N) :- N == N;", self.location_mark()),
            span,
        ));
        self.running = Some(name.clone());
        name
    }

    /// Returns a name for a new relation: `wanted`, or `wanted` with a number if it is taken.
    pub fn fresh(&mut self, wanted: &str) -> String {
        let name = reserve_name(wanted, "", &mut self.taken);
        self.added.push(Helper { name: name.clone(), origin: None });
        name
    }

    /// Returns a fresh name such as `owner_suffix`, for a helper of the relation `owner`.
    pub(crate) fn helper(&mut self, kind: HelperKind, owner: &str, suffix: &str) -> String {
        let name = reserve_name(&format!("{owner}_{suffix}"), "", &mut self.taken);
        self.added.push(Helper { name: name.clone(), origin: Some((kind, owner.to_string())) });
        name
    }
}

/// The names of the variables of an item.
#[derive(Default)]
pub(crate) struct VariableNames(BTreeSet<String>);

impl VariableNames {
    /// Collects the variables of a rule.
    pub(crate) fn of_rule(rule: &Rule) -> Self {
        let mut variables = VariableNames::default();
        Visitor(|part| variables.record(&part)).rule(rule);
        variables
    }

    /// Records the name of `part` if it is a variable.
    pub(crate) fn record(&mut self, part: &Part<'_>) {
        if let Some(name) = part.variable() {
            self.0.insert(name.to_string());
        }
    }

    /// Returns a name for a new variable.
    pub(crate) fn fresh(&mut self, wanted: &str) -> String {
        reserve_name(wanted, "_", &mut self.0)
    }
}

/// Adds the first free name to `taken` and returns it: `wanted`, or else `wanted` followed by
/// `separator` and a number.
fn reserve_name(wanted: &str, separator: &str, taken: &mut BTreeSet<String>) -> String {
    let mut name = wanted.to_string();
    let mut number = 1;
    while taken.contains(&name) {
        number += 1;
        name = format!("{wanted}{separator}{number}");
    }
    taken.insert(name.clone());
    name
}

/// Returns `count` variables named after `letter`: `X1`, `X2` and so on, or just `X` if there is
/// only one.
pub fn numbered_variables(letter: &str, count: usize) -> Vec<String> {
    if count == 1 {
        vec![letter.to_string()]
    } else {
        (1..=count).map(|i| format!("{letter}{i}")).collect()
    }
}

/// Returns the distinct variables of some atoms, in source order.
pub(super) fn distinct_variables<'a>(atoms: impl IntoIterator<Item = &'a Atom>) -> Vec<&'a str> {
    let mut names = Vec::new();
    let mut visitor = Visitor(|part: Part<'a>| {
        if let Some(name) = part.variable()
            && !names.contains(&name)
        {
            names.push(name);
        }
    });
    for atom in atoms {
        visitor.atom(atom);
    }
    names
}
