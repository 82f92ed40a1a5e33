//! Turns the bindings of a body into facts, and routes them according to the kind of their rule.
//!
//! A fact is assembled in [`StepMachine::head_row`]. For `ack(#To, N + 1)@async`, that row has the
//! values of `To` and `N + 1`, although only the second is a column of the fact.

use super::StepMachine;
use crate::eval::plan::PlannedRule;
use crate::eval::store::{AddressedFact, FactId};
use dedalus::program::{Destination, Head, NodeId, RuleKind, Value};
use semantics::eval::{EvalError, RuntimeError};

impl StepMachine {
    /// Fills `head_row` from the registers. Aggregates are left out, so if the head has any, the
    /// row is the key of the binding's group.
    pub(super) fn evaluate_head(&mut self, head: &Head) -> Result<(), RuntimeError> {
        self.head_row.clear();
        if let Destination::At(expr) = &head.destination {
            self.head_row.push(self.evaluate(expr)?);
        }
        for expr in head.exprs() {
            self.head_row.push(self.evaluate(expr)?);
        }
        Ok(())
    }

    /// Derives one fact for each group, once all bindings of the rule have been collected.
    pub(super) fn derive_aggregates(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let head = &rule.head;
        let key_len = destination_len(head) + head.exprs().count();

        // The groups are moved out for a moment, because the callback needs all of `self`.
        let mut groups = std::mem::take(&mut self.groups);
        let result = groups.for_each_group(head, key_len, |key, aggregates| match aggregates {
            Ok(aggregates) => {
                self.assemble_head_row(head, key, aggregates);
                self.derive_head_row(rule)
            }
            Err(error) => {
                self.defer_error(rule.id, error);
                Ok(())
            }
        });
        self.groups = groups;
        result
    }

    /// Fills `head_row` with the key and the aggregates of a group, in the order of the head.
    fn assemble_head_row(&mut self, head: &Head, key: &[Value], aggregates: &[Value]) {
        let (destination, key_columns) = key.split_at(destination_len(head));

        self.head_row.clear();
        self.head_row.extend(destination);
        self.head_row.extend(head.interleave(key_columns, aggregates));
    }

    /// Interns the fact in `head_row`, and emits it.
    pub(super) fn derive_head_row(&mut self, rule: &PlannedRule) -> Result<(), EvalError> {
        let head = &rule.head;

        // A value of the wrong type is an error even in a message that is then dropped.
        if let Some(lattice) = self.cells.lattice(head.relation)
            && let Some(value) = self.head_row.last_mut()
        {
            match lattice.normalize(*value) {
                Ok(Some(normalized)) => *value = normalized,
                // The value is the bottom of the lattice, for which no fact is stored.
                Ok(None) => return Ok(()),
                Err(error) => {
                    self.defer_error(rule.id, error);
                    return Ok(());
                }
            }
        }

        let addressee = match head.destination {
            Destination::At(_) => match self.node_names.binary_search(&self.head_row[0]) {
                Ok(node) => NodeId::new(node),
                // A message to a name outside the network is dropped.
                Err(_) => return Ok(()),
            },
            Destination::Here | Destination::Everywhere => self.node,
        };

        let columns = &self.head_row[destination_len(head)..];
        let fact = self.table.intern_row(head.relation, columns);
        self.emit(rule, addressee, fact)
    }

    /// Adds a fact to those that hold in this step, are kept, or are sent. Only an `@async` rule
    /// that is not a broadcast uses `addressee`.
    #[inline]
    fn emit(
        &mut self,
        rule: &PlannedRule,
        addressee: NodeId,
        fact: FactId,
    ) -> Result<(), EvalError> {
        match rule.kind {
            RuleKind::Deductive => {
                if let Err(error) = self.insert(fact) {
                    self.defer_error(rule.id, error);
                }
                self.check_fact_limit()?;
            }
            RuleKind::Inductive => self.kept.push(fact),
            RuleKind::Async if matches!(rule.head.destination, Destination::Everywhere) => {
                for to in NodeId::range(self.node_names.len()) {
                    self.sent.push(AddressedFact { to, fact });
                }
            }
            RuleKind::Async => self.sent.push(AddressedFact { to: addressee, fact }),
        }
        Ok(())
    }
}

/// The number of values that the destination takes up at the start of `head_row`.
#[inline]
fn destination_len(head: &Head) -> usize {
    match head.destination {
        Destination::At(_) => 1,
        Destination::Here | Destination::Everywhere => 0,
    }
}
