//! Finds out whether evaluating a program leaves a record in it.

use super::clauses::FunctionClauses;
use super::{Expr, HeadTerm, Program, Rule};
use crate::function::{Callable, Function};
use crate::lattice::Lattice;
use std::any::Any;
use std::collections::BTreeSet;

impl Program {
    /// Returns whether evaluating the program leaves no trace in it. Otherwise, it [logs
    /// operands](super::operand_log), or keeps samples for testing an unproved law. Its copies
    /// share these records, so work that a thread does ahead could change the answer.
    pub fn is_self_contained(&self) -> bool {
        let mut search = RecordSearch::default();
        search.pending.extend(self.rules_and_observers());
        for lattice in self.relations.iter().flat_map(|relation| &relation.lattice) {
            search.visit_lattice(lattice);
        }
        while let Some(rule) = search.pending.pop() {
            search.visit_rule(rule);
        }
        !search.has_record
    }
}

#[derive(Default)]
struct RecordSearch<'p> {
    /// The rules and clauses that are still to be visited.
    pending: Vec<&'p Rule>,
    seen_functions: BTreeSet<&'p str>,
    seen_joins: BTreeSet<&'p str>,
    has_record: bool,
}

impl<'p> RecordSearch<'p> {
    fn visit_rule(&mut self, rule: &'p Rule) {
        for term in &rule.head.terms {
            if let HeadTerm::Aggregate(aggregate) = term {
                self.has_record |= aggregate.log.is_some();
            }
        }
        for part in rule.subexpressions() {
            if let Expr::Apply(function, _) = part {
                self.visit_function(function);
            }
        }
    }

    fn visit_function(&mut self, function: &'p Function) {
        self.has_record |= function.has_unproved_law();
        match function {
            Function::Above(lattice) | Function::Join(lattice) => self.visit_lattice(lattice),
            Function::Versions(Some(lattice)) => self.visit_lattice(lattice),
            Function::UserDefined(declared) if self.seen_functions.insert(&declared.name) => {
                let definition = &declared.definition;
                for lattice in definition.parameters.iter().flatten().chain(&definition.result) {
                    self.visit_lattice(lattice);
                }
                self.visit_body(&*definition.body);
            }
            _ => {}
        }
    }

    fn visit_lattice(&mut self, lattice: &'p Lattice) {
        self.has_record |= !lattice.is_proved();
        for declared in lattice.declared_joins() {
            if self.seen_joins.insert(&declared.name) {
                for field in declared.definition.fields.iter().flatten() {
                    self.visit_lattice(field);
                }
                self.visit_body(&*declared.definition.join);
            }
        }
    }

    /// Any body other than clauses, such as a log of operands, may record its calls.
    fn visit_body(&mut self, body: &'p dyn Callable) {
        match (body as &dyn Any).downcast_ref::<FunctionClauses>() {
            Some(clauses) => self.pending.extend(clauses.evaluated()),
            None => self.has_record = true,
        }
    }
}
