//! Turns syntax trees into a [`Tree`] and an [`Instance`]. This is the only place that reads the
//! spelling of locations, the names of columns, constants, roles, and the relations of atoms.
//!
//! The first passes tidy the syntax: they give [`constants`] their values, and list the nodes of
//! [`roles`]. Then [`clauses`] resolves one item after another. An item with an error in its form
//! is reported and left out, like one with a syntax error.

pub(crate) mod clauses;
pub(crate) mod columns;
mod comprehensions;
mod computed;
mod constants;
mod input_locations;
pub(crate) mod own_node;
mod promises;
mod ready_made;
mod role_sizes;
mod roles;
pub(crate) mod spelling;
mod switches;
mod tables;

pub use constants::ConstDefinitions;
pub(crate) use role_sizes::ComputedSize;
pub use role_sizes::{SizeConstant, SizePosition, SizeUse};
pub use roles::DeclaredRole;

use crate::ResolveOptions;
use crate::instance::Instance;
use crate::tree::Tree;
use clauses::Resolver;
use dedalus::diagnostic::{Diagnostic, any_fatal, codes};
use dedalus::program::RelationOrigin;
use std::collections::BTreeSet;
use syntax::ast::{Ast, Declaration, Item, ItemKind, Shorthand, all_items};
use syntax::load::LoadedSources;

/// A program whose names are resolved.
pub(crate) struct Resolved {
    pub tree: Tree,
    pub instance: Instance,
    pub definitions: ConstDefinitions,
    /// The syntax of the items in the user's files, with the values of constants. Facts are
    /// missing.
    pub syntax: Vec<Item>,
    /// Whether it is unclear how the program writes locations, so that all errors may be spurious.
    pub doubts_spelling: bool,
}

/// Resolves a program. Problems that make an item drop out go to `omissions`, and all others to
/// `diagnostics`.
pub(crate) fn resolve(
    loaded: &LoadedSources,
    options: &ResolveOptions,
    omissions: &mut Vec<Diagnostic>,
    diagnostics: &mut Vec<Diagnostic>,
) -> Resolved {
    let mut trees = loaded.trees.clone();
    split_properties(&mut trees);
    declare_awaiting_timers(&mut trees);
    let (own_trees, ready_made) = trees.split_at_mut(loaded.user_file_count());
    let spelling_error = spelling::check(own_trees);
    let doubts_spelling = spelling_error.is_some();
    // An item with a syntax error is not in the trees, and may have had the `#`.
    if !any_fatal(&loaded.diagnostics) {
        omissions.extend(spelling_error);
    }
    omissions.extend(ready_made::captured_symbol_error(own_trees, ready_made));
    let private_names = ready_made::rename_private_relations(own_trees, ready_made);

    let mut errors = Vec::new();
    let definitions = define_names(&mut trees, loaded, options, &mut errors);
    let own_items = all_items(&trees[..loaded.user_file_count()]);
    let syntax =
        own_items.filter(|item| !matches!(item.kind, ItemKind::Fact(_))).cloned().collect();
    errors.extend(several_networks_warning(&trees));

    let mut resolver = Resolver::new(&trees, &definitions, &mut errors, diagnostics);
    let items = trees.into_iter().flat_map(|tree| tree.items).collect();
    resolver.add_all(items, options.is_driven);
    let (mut tree, instance) = resolver.finish();
    for name in &private_names {
        if let Some(private) = tree.relations.named(name) {
            tree.relations[private].origin = RelationOrigin::ReadyMade;
        }
    }

    if !doubts_spelling && !loaded.has_unreadable_file() {
        omissions.extend(errors);
    }
    Resolved { tree, instance, definitions, syntax, doubts_spelling }
}

/// Replaces the names that stand for something else: `self` outside of rules, constants and roles.
fn define_names(
    trees: &mut [Ast],
    loaded: &LoadedSources,
    options: &ResolveOptions,
    errors: &mut Vec<Diagnostic>,
) -> ConstDefinitions {
    let uses_hash = trees.iter().any(Ast::marks_locations);
    for tree in trees.iter_mut() {
        errors.extend(own_node::confine_to_rules(tree, uses_hash));
    }

    // Constants come first, because the size of a role can be one.
    let mut overrides = Vec::from_iter(loaded.overrides.iter().map(String::as_str));
    // A syntax error may hide the declaration of a constant, or its uses.
    if any_fatal(&loaded.diagnostics) {
        overrides.clear();
    }
    let mut definitions = ConstDefinitions::collect(trees, &loaded.precedences, &overrides, errors);
    for tree in trees.iter_mut() {
        definitions.apply(tree);
    }
    definitions.roles = roles::expand(trees, &definitions, &options.role_sizes, errors);
    definitions
}

/// Replaces each `never bad() :- …;` by `never bad;` and the plain rule. A property that has
/// several such rules is declared once.
fn split_properties(trees: &mut [Ast]) {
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
                    tree.items.push(Item::new(ItemKind::Declaration(declaration), item.span));
                }
            }
            tree.items.push(item);
        }
    }
}

/// Adds `timer t;` before each `timer t() awaits …;`.
fn declare_awaiting_timers(trees: &mut [Ast]) {
    for tree in trees {
        for item in std::mem::take(&mut tree.items) {
            if let ItemKind::Declaration(Declaration::AwaitingTimer(awaiting)) = &item.kind {
                let declaration = Declaration::Timer(vec![vec![awaiting.timer.name.clone()]]);
                tree.items.push(Item::new(ItemKind::Declaration(declaration), item.span));
            }
            tree.items.push(item);
        }
    }
}

/// Returns a warning if several files declare a network, because they are probably separate
/// programs.
fn several_networks_warning(trees: &[Ast]) -> Option<Diagnostic> {
    let is_network =
        |item: &&Item| matches!(item.kind, ItemKind::Declaration(Declaration::Nodes(_)));
    let mut networks = trees.iter().filter_map(|tree| tree.items.iter().find(is_network));
    let first = networks.next()?;
    let second = networks.next()?;

    let message = "several files declare a network, but all files are read as one program";
    let help = "to check several programs, run the command once for each, or use `watershed test`";
    let warning = Diagnostic::at(codes::SEVERAL_NETWORKS, second.span, message, "declared here");
    Some(warning.with_label(first.span, "and here").help(help))
}

/// The error for a relation that a shorthand names, but the program does not have.
pub(crate) fn not_declared(keyword: &str, name: &syntax::ast::Name) -> Diagnostic {
    let message = format!("`{keyword}` names `{name}`, but the program has no such relation");
    Diagnostic::at(codes::NOT_DECLARED, name.span, message, "unknown")
        .help("check the spelling of the name")
}
