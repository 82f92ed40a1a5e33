//! Finds unused names for generated relations and variables, and recognizes facts that declare
//! nodes.

use dedalus::program::{Program, Spelling};
use model::Model;
use std::collections::BTreeSet;
use syntax::ast::Atom;
use syntax::lexer::words;
use syntax::print::print;

/// The names that a program uses.
#[derive(Debug, Clone)]
pub struct UsedNames {
    used: BTreeSet<String>,
}

impl UsedNames {
    /// Collects all names of relations and variables in a program and its model. The result may
    /// contain other words of the text, too.
    pub fn of(program: &Program, model: &Model) -> Self {
        let mut used =
            BTreeSet::from_iter(program.relations.iter().map(|relation| relation.name.clone()));
        let variables = program.all_rules().flat_map(|rule| &rule.variables);
        used.extend(variables.cloned());
        for tree in &model.parsed {
            used.extend(words(&print(tree)).map(str::to_string));
        }
        UsedNames { used }
    }

    /// Frees the name of a helper that a rewrite removes.
    pub fn release(&mut self, name: &str) {
        self.used.remove(name);
    }

    /// Returns `name`, followed by underscores if the program uses this name. The same `name`
    /// always gives the same result.
    pub fn fresh(&self, name: &str) -> String {
        fresh_name(name, &self.used)
    }
}

/// Returns `wanted`, followed by as many underscores as it takes to differ from the `taken` names.
pub fn fresh_name(wanted: &str, taken: &BTreeSet<String>) -> String {
    let mut name = wanted.to_string();
    while taken.contains(&name) {
        name.push('_');
    }
    name
}

/// Returns whether a fact declares a node of the network: `node(n)` in a program that marks
/// locations with `#`.
pub(crate) fn is_node_fact(program: &Program, atom: &Atom) -> bool {
    program.spelling == Spelling::Hash
        && atom.is_built_in_node()
        && program.relations.iter().any(|relation| relation.builtin)
}
