//! Keeps the names of ready-made properties apart from those of the program that includes them.

use crate::tree::names::FreshNames;
use dedalus::diagnostic::{Diagnostic, codes};
use std::collections::{BTreeMap, BTreeSet};
use syntax::ast::{Ast, Declaration, Expr, ItemKind, all_items};
use syntax::ready_made::PUBLIC_RELATIONS;
use syntax::visit::{change, read};

/// Gives the private relations of the ready-made files names that the program does not write.
/// Returns these names.
pub(super) fn rename_private_relations(
    program: &[Ast],
    ready_made: &mut [Ast],
) -> BTreeSet<String> {
    if ready_made.is_empty() {
        return BTreeSet::new();
    }

    let mut names = FreshNames::of_relations(program);
    let mut new_names = BTreeMap::new();
    change::parts(ready_made.iter_mut().flat_map(|tree| &mut tree.items), |part| {
        if let change::Part::Relation(name) = part
            && !PUBLIC_RELATIONS.contains(&name.as_str())
        {
            let new_name = new_names.entry(name.clone()).or_insert_with(|| names.fresh(name));
            name.clone_from(new_name);
        }
    });
    new_names.into_values().collect()
}

/// Returns an error if the program has a symbol that only the ready-made files declare as a
/// constant, since including a property must not change the program's rules.
pub(super) fn captured_symbol_error(program: &[Ast], ready_made: &[Ast]) -> Option<Diagnostic> {
    let own = declared_constants(program);
    let mut defaults = declared_constants(ready_made);
    defaults.retain(|name, _| !own.contains_key(name));

    let mut first_use = None;
    read::parts(all_items(program), |part| {
        if let read::Part::Term(term, span) = part
            && let Some(default) = term.symbol().and_then(|name| defaults.get_key_value(name))
        {
            first_use.get_or_insert((span, default));
        }
    });

    let (span, (name, value)) = first_use?;
    let message = format!("`{name}` is a constant of the ready-made properties");
    let error = Diagnostic::at(codes::NO_VALUE, span, message, "not declared in your program");
    Some(error.help(format!("add `const {name} = {value};`, or rename this symbol")))
}

fn declared_constants(trees: &[Ast]) -> BTreeMap<&str, &Expr> {
    let mut constants = BTreeMap::new();
    for item in all_items(trees) {
        if let ItemKind::Declaration(Declaration::Const(list)) = &item.kind {
            constants.extend(list.iter().map(|(name, value)| (name.text.as_str(), value)));
        }
    }
    constants
}
