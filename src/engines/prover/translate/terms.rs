//! Builds the constants and variables that formulas need besides those of the program.

use smt::terms::{SmtTerm, Sort};

/// Returns the uninterpreted constant with this name.
pub(crate) fn nullary(name: impl Into<String>, sort: Sort) -> SmtTerm {
    SmtTerm::apply(name, Vec::new(), sort)
}

/// Returns the variables `{prefix}0`, `{prefix}1`, and so on, with these sorts.
pub(crate) fn numbered_variables(prefix: &str, sorts: impl Iterator<Item = Sort>) -> Vec<SmtTerm> {
    let variable = |(index, sort)| SmtTerm::variable(format!("{prefix}{index}"), sort);
    sorts.enumerate().map(variable).collect()
}
