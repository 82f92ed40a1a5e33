//! Formats values, nodes and facts as the program spells them (interface, *JSON*).

use super::{Constant, Fact, LocatedFact, NodeId, Program, RelationId, Spelling, Value};
use itertools::Itertools;
use std::fmt::Write as _;
use syntax::ast::TermKind;

impl LocatedFact {
    /// Formats it with [`Program::show_fact`].
    pub fn show(&self, program: &Program) -> String {
        program.show_fact(self.node, &self.fact)
    }
}

impl Program {
    /// Returns a value in a form that does not depend on the symbol table of this program.
    pub fn constant(&self, value: Value) -> Constant {
        self.symbols.constant(value)
    }

    /// Returns the value of a constant term, or `None` for other terms and symbols that the program
    /// does not have.
    pub fn value(&self, term: &TermKind) -> Option<Value> {
        term.constant().and_then(|constant| self.symbols.value(constant))
    }

    /// Formats a value in Dedalus syntax.
    pub fn show_value(&self, value: Value) -> String {
        self.symbols.show(value)
    }

    /// Formats the name of a node.
    pub fn show_node(&self, node: NodeId) -> String {
        self.show_value(self.node_value(node))
    }

    /// Formats the names of some nodes.
    pub fn show_nodes<'n>(&self, nodes: impl IntoIterator<Item = &'n NodeId>) -> Vec<String> {
        nodes.into_iter().map(|&node| self.show_node(node)).collect()
    }

    /// Formats the names of all nodes.
    pub fn node_names(&self) -> Vec<String> {
        self.node_ids().map(|node| self.show_node(node)).collect()
    }

    /// Returns the names of some relations.
    pub fn relation_names(&self, relations: &[RelationId]) -> Vec<String> {
        relations.iter().map(|&id| self.relation(id).name.clone()).collect()
    }

    /// Returns the name of a relation between backticks.
    pub fn quote_relation(&self, relation: RelationId) -> String {
        format!("`{}`", self.relation(relation).name)
    }

    /// Formats a fact with its location: `r(#n1, a, 2)` in the hash spelling, `r(n1, a, 2)` in the
    /// first-column spelling.
    pub fn show_fact(&self, node: NodeId, fact: &Fact) -> String {
        self.show_at(fact.relation, self.node_value(node), &fact.values)
    }

    /// Formats a fact of a global snapshot. Its first value is its location.
    pub fn show_global_fact(&self, fact: &Fact) -> String {
        // A violation of `converge` names a replica that has a row, and one that lacks it.
        if let Some(convergence) = self.convergence(fact.relation)
            && let [has, lacks, row @ ..] = &fact.values[..]
        {
            let present = self.show_at(convergence.relation, *has, row);
            let missing = self.show_at(convergence.relation, *lacks, row);
            return format!("{present} without {missing}");
        }

        if let Some(outcome) = self.stated_outcome(fact.relation) {
            return self.show_difference(outcome, &fact.values);
        }

        if let Some(promise) = self.promise_name(fact.relation)
            && let [location, columns @ ..] = &fact.values[..]
        {
            let columns = columns.iter().map(|&value| self.show_value(value)).join(", ");
            return format!("{promise}({columns}) at {}", self.show_value(*location));
        }

        let name = &self.relation(fact.relation).name;
        match fact.values.split_first() {
            Some((_, columns)) if self.is_unlocated(fact.relation) => {
                let columns = columns.iter().map(|&value| self.show_value(value)).join(", ");
                format!("{name}({columns})")
            }
            Some((&location, columns)) => self.show_at(fact.relation, location, columns),
            None => format!("{name}()"),
        }
    }

    /// Like [`Program::show_fact`], for a location that is given as a value.
    pub(super) fn show_at(
        &self,
        relation: RelationId,
        location: Value,
        values: &[Value],
    ) -> String {
        let mark = match self.spelling {
            Spelling::Hash => "#",
            Spelling::FirstColumn => "",
        };
        let mut text =
            format!("{}({mark}{}", self.relation(relation).name, self.show_value(location));
        for &value in values {
            let _ = write!(text, ", {}", self.show_value(value));
        }
        text.push(')');
        text
    }
}
