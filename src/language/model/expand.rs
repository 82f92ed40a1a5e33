//! Replaces the *shorthands* by plain rules (semantics §1, *Shorthands*), so that theorems, proofs
//! and searches need not know about them. The result does not depend on the instance.
//!
//! Each shorthand has a file, which builds resolved rules with a [`Builder`]. The relations that it
//! introduces are called *helpers*. This module has the passes that look at one item at a time, and
//! [`nested`] runs after them. `docs/CONTRIBUTING.md` has a recipe for a new shorthand.

mod converge;
pub(crate) mod nested;
mod once;
mod promises;
pub(crate) mod table;

use crate::resolve::{ConstDefinitions, not_declared};
use crate::tree::build::Builder;
use crate::tree::{Action, ItemKind, Relations, Tree};
use converge::Convergences;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::Span;
use once::MemoryViews;
use syntax::ast::{Declaration, Name};
use table::Tables;

/// Expands `keep`, `once`, `table`, `converge`, `key` and `seal`. A shorthand with an error drops
/// out.
pub(crate) fn expand(
    written: &Tree,
    definitions: &ConstDefinitions,
    errors: &mut Vec<Diagnostic>,
) -> Tree {
    let mut tree = written.clone();
    let tables = Tables::new(&mut tree);
    let views = MemoryViews::redirect_hints(&mut tree);
    let mut convergences = Convergences::default();

    for item in std::mem::take(&mut tree.items) {
        let relations = &mut tree.relations;
        let generated = match item.kind {
            ItemKind::Clause(clause) => match clause.action {
                Action::SendOnce => once::expand(clause, definitions, &views, relations),
                Action::WriteRow | Action::UpdateRow(_) | Action::DeleteRow => {
                    tables.update(clause)
                }
                _ => vec![ItemKind::Clause(clause)],
            },
            ItemKind::Declaration(Declaration::Table(table)) => {
                tables.next_step(&table.name, item.source, relations)
            }
            ItemKind::Declaration(Declaration::Keep(names)) => {
                for_each_name(&names, item.source, errors, |name| keep(name, relations))
            }
            ItemKind::Declaration(Declaration::Converge(names, role)) => {
                for_each_name(&names, item.source, errors, |name| {
                    convergences.expand(name, role.as_ref(), &definitions.roles, relations)
                })
            }
            kind => vec![kind],
        };
        tree.append(item.source, generated);
    }

    promises::expand(&mut tree);
    tree
}

/// The items that a shorthand stands for, or its error.
type Expansion = Result<Vec<ItemKind>, Box<Diagnostic>>;

/// Expands a declaration at `source`, which becomes the position of its rules.
fn for_each_name(
    names: &[Name],
    source: Span,
    errors: &mut Vec<Diagnostic>,
    mut expand: impl FnMut(&Name) -> Expansion,
) -> Vec<ItemKind> {
    let mut items = Vec::new();
    for name in names {
        match expand(name) {
            Ok(generated) => items.extend(generated),
            Err(error) => errors.push(*error),
        }
    }
    for item in &mut items {
        if let ItemKind::Clause(clause) = item {
            clause.span = source;
        }
    }
    items
}

/// `keep r;` stands for `r(X̄)@next :- r(X̄);`.
fn keep(name: &Name, relations: &Relations) -> Expansion {
    let relation = relations.named(&name.text).ok_or_else(|| not_declared("keep", name))?;
    if relations[relation].table.is_some() {
        let message = format!(
            "`keep` names the table `{name}`, whose rows persist until a rule changes them"
        );
        let label = "expected a plain relation";
        let error = Diagnostic::at(codes::MISPLACED_SHORTHAND, name.span, message, label);
        return Err(Box::new(error.help(format!("remove `{name}` from `keep`"))));
    }
    Ok(vec![Builder(name.span).keep(relation, relations)])
}
