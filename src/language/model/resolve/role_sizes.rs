//! Finds the constants that give roles their sizes, and the places that read them.
//!
//! In one instance, such a constant is replaced by its value like any other. An answer about other
//! networks has to [vary](crate::Model::lower_for_any_size) it, so we record where it stood.

use dedalus::source::Span;
use std::collections::BTreeMap;
use syntax::ast::{Ast, Declaration, Item, ItemKind, NetworkMember, Time, all_items};
use syntax::visit::read::{Part, parts};

/// A constant that gives some roles their size, such as `n` in `nodes replica[n];`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SizeConstant {
    /// The name that has the value. With `const n = 3, m = n;`, this is `n`, even if only `m` sizes
    /// a role.
    pub name: String,
    /// All names of that value, including `name`.
    pub aliases: Vec<String>,
    /// The names of the roles, in order of declaration.
    pub roles: Vec<String>,
    /// The places that read it, under any of its names.
    pub uses: Vec<SizeUse>,
}

/// An occurrence of a [`SizeConstant`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SizeUse {
    /// The position of the name, or of the whole suffix in `r(X)@n`.
    pub span: Span,
    /// What it stands for there.
    pub position: SizePosition,
}

/// The kinds of place in which a size can stand.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum SizePosition {
    /// A location or a step. Its value can change what kind of rule or relation this is.
    Structure,
    /// A value in a fact of this relation, with or without a body.
    Fact(String),
    /// A value anywhere else.
    Value,
}

impl SizeConstant {
    /// Adds the uses in a tree whose constants have not been replaced yet.
    pub(crate) fn record_uses(&mut self, tree: &Ast) {
        for item in &tree.items {
            for (name, used) in names_read(item) {
                if self.aliases.iter().any(|alias| alias == name) {
                    self.uses.push(used);
                }
            }
        }
    }
}

/// Returns the constants that size roles, in trees whose constants have not been replaced yet.
/// `origins` maps each declared name to the one at the end of its chain of definitions.
pub(super) fn collect(trees: &[Ast], origins: &BTreeMap<&str, &str>) -> Vec<SizeConstant> {
    let mut constants: Vec<SizeConstant> = Vec::new();
    for (role, size) in sized_roles(trees) {
        let Some(&name) = origins.get(size) else { continue };
        match constants.iter_mut().find(|constant| constant.name == name) {
            Some(constant) => constant.roles.push(role.to_string()),
            None => constants.push(SizeConstant {
                name: name.to_string(),
                aliases: aliases_of(name, origins),
                roles: vec![role.to_string()],
                uses: Vec::new(),
            }),
        }
    }
    for constant in &mut constants {
        for tree in trees {
            constant.record_uses(tree);
        }
    }
    constants
}

fn aliases_of(name: &str, origins: &BTreeMap<&str, &str>) -> Vec<String> {
    let aliases = origins.iter().filter(|&(_, &origin)| origin == name);
    aliases.map(|(alias, _)| alias.to_string()).collect()
}

/// Returns each role whose size is a name, with that name.
fn sized_roles(trees: &[Ast]) -> Vec<(&str, &str)> {
    let mut roles = Vec::new();
    for item in all_items(trees) {
        let ItemKind::Declaration(Declaration::Roles(members)) = &item.kind else { continue };
        for member in members {
            if let NetworkMember::Role(role, size) = member
                && let Some(name) = size.kind.symbol()
            {
                roles.push((role.text.as_str(), name));
            }
        }
    }
    roles
}

/// Returns the symbols and named steps of an item, unless no answer about other networks could
/// depend on them.
fn names_read(item: &Item) -> Vec<(&str, SizeUse)> {
    let mut atoms = item.atoms();
    if let ItemKind::Fact(fact) = &item.kind {
        atoms.push(&fact.atom);
    }
    let is_location = |span| atoms.iter().flat_map(|atom| &atom.location).any(|it| it.span == span);
    let as_structure = |span| SizeUse { span, position: SizePosition::Structure };
    let as_term = |span| {
        if is_location(span) {
            return as_structure(span);
        }
        let position = relation_of_fact(item).map_or(SizePosition::Value, SizePosition::Fact);
        SizeUse { span, position }
    };

    let mut names = Vec::new();
    match &item.kind {
        // Proofs ignore `drift`, and vary the inputs whatever is assumed of their unknown values.
        ItemKind::Declaration(
            Declaration::Const(_) | Declaration::Drift(_) | Declaration::Assume(_),
        ) => {}
        ItemKind::Declaration(Declaration::Roles(members)) => {
            for member in members {
                if let NetworkMember::Node(node) = member {
                    names.extend(node.kind.symbol().map(|name| (name, as_structure(node.span))));
                }
            }
        }
        _ => {
            // The position of a suffix is the part that follows it.
            let mut step = None;
            parts([item], |part| match part {
                Part::Term(term, span) => {
                    names.extend(term.symbol().map(|name| (name, as_term(span))))
                }
                Part::Time(Time::Named(name)) => step = Some(name.as_str()),
                Part::Span(span) => {
                    names.extend(step.take().map(|name| (name, as_structure(*span))))
                }
                Part::Time(_) | Part::Aggregated(_) | Part::Relation(_) | Part::Type(_) => {}
            });
        }
    }
    names
}

fn relation_of_fact(item: &Item) -> Option<String> {
    let atom = match &item.kind {
        ItemKind::Fact(fact) => &fact.atom,
        _ => &item.fact_with_body()?.head,
    };
    Some(atom.name.text.clone())
}
