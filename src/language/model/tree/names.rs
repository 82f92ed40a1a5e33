//! Fresh names for generated relations and variables.
//!
//! They matter once a program is printed: a generated name is one that the author has not written,
//! so nothing in the text can capture it.

use super::Clause;
use super::visit::Visit;
use std::collections::BTreeSet;
use syntax::ast::{Ast, TermKind, all_items};
use syntax::visit::read::{Part, parts};

/// A source of names that are not in use.
#[derive(Debug, Clone, Default)]
pub(crate) struct FreshNames {
    taken: BTreeSet<String>,
    /// What stands between a name that is taken and the number that makes it new.
    separator: &'static str,
}

impl FreshNames {
    /// Avoids the relations that some files mention, also in declarations.
    pub(crate) fn of_relations(trees: &[Ast]) -> Self {
        let mut names = FreshNames::default();
        parts(all_items(trees), |part| {
            if let Part::Relation(name) = part
                && !names.taken.contains(name)
            {
                names.taken.insert(name.clone());
            }
        });
        names
    }

    /// Avoids these variables.
    pub(crate) fn of_variables(taken: BTreeSet<String>) -> Self {
        FreshNames { taken, separator: "_" }
    }

    /// Avoids the variables of a clause.
    pub(crate) fn of_clause(clause: &Clause) -> Self {
        Self::of_variables(clause.variables())
    }

    /// Reserves and returns `wanted`, with a number if that is taken.
    pub(crate) fn fresh(&mut self, wanted: &str) -> String {
        let mut name = wanted.to_string();
        let mut number = 1;
        while !self.taken.insert(name.clone()) {
            number += 1;
            name = format!("{wanted}{}{number}", self.separator);
        }
        name
    }

    /// Like [`Self::fresh`], for a variable.
    pub(crate) fn variable(&mut self, wanted: &str) -> TermKind {
        TermKind::Variable(self.fresh(wanted))
    }
}
