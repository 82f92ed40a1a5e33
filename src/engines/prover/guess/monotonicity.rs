//! Guesses that the numbers in a node's messages follow a table whose values only rise.
//!
//! An acceptor overwrites its vote, so nothing in its state says that a promise reported the latest
//! one. But its ballot never falls, so a later promise has at least the ballot of an earlier `ack`.
//! Kondo derives similar *monotonicity invariants* from annotated types (Zhang et al., OSDI 2024).

use super::routine::{Templates, with_test};
use crate::cubes::{self, Aspect, Cube, RelationAspect};
use crate::translate::{Predicate, PredicateId, PredicateSet};
use dedalus::program::Comparator::{Le, Lt};
use dedalus::program::cube::Operand::Variable;
use itertools::Itertools as _;
use smt::terms::Sort;

/// An ordered column of a table.
#[derive(Clone, Copy)]
struct OrderedColumn {
    table: RelationAspect,
    index: usize,
    class: usize,
    /// The column with the node that has stored or sent the fact.
    owner: usize,
}

impl Templates<'_> {
    /// Compares the values of `tables` with each other, and with those of messages and `events`.
    pub(super) fn add_monotonicity(&mut self, tables: &[PredicateId], events: &PredicateSet) {
        let stored = self.ordered_columns(tables.iter().map(|&table| (Aspect::Kept, table)));
        for (left, right) in stored.iter().cartesian_product(&stored) {
            if left.table == right.table && left.class == right.class && left.index != right.index {
                let any_fact = cubes::any_fact(self.rules, left.table);
                self.add_first([with_test(&any_fact, Lt, left.index, Variable(right.index))]);
            }
        }

        let messages = self.rules.predicates_where(Predicate::is_message);
        let sent = messages.map(|message| (Aspect::Sent, message));
        let mut bounded = Vec::new();
        for past in
            self.ordered_columns(sent.chain(events.iter().map(|&event| (Aspect::Ever, event))))
        {
            let bounds =
                stored.iter().filter(|&&present| self.add_first(self.falls(past, present)));
            if bounds.count() > 0 && past.table.0 == Aspect::Sent {
                bounded.push(past);
            }
        }

        for (&earlier, &later) in bounded.iter().cartesian_product(&bounded) {
            if earlier.table != later.table
                && let Some(falls) = self.falls(earlier, later)
            {
                // A stamp ends with the position, right after the sender.
                let later_position = falls.present[1].1[later.owner + 1];
                self.add_first(
                    [Le, Lt]
                        .map(|order| with_test(&falls, order, earlier.owner + 1, later_position)),
                );
            }
        }
    }

    fn ordered_columns(&self, tables: impl Iterator<Item = RelationAspect>) -> Vec<OrderedColumn> {
        let mut columns = Vec::new();
        for table @ (aspect, predicate) in tables {
            let declaration = &self.rules[predicate];
            let owner = if aspect == Aspect::Sent { declaration.classes.len() } else { 0 };
            for (index, &class) in declaration.classes.iter().enumerate() {
                if declaration.sorts[index] == Sort::Int && class != self.rules.node_class {
                    columns.push(OrderedColumn { table, index, class, owner });
                }
            }
        }
        columns
    }

    /// Returns the cube that a node has a smaller value in `second` than in `first`, if some
    /// simulated node has comparable values in both.
    fn falls(&self, first: OrderedColumn, second: OrderedColumn) -> Option<Cube> {
        let mut both = cubes::any_fact(self.rules, first.table);
        let offset = self.rules.columns(first.table).len();
        let mut row = Vec::from_iter(
            (0..self.rules.columns(second.table).len()).map(|column| Variable(offset + column)),
        );
        row[second.owner] = Variable(first.owner);
        both.present.push((second.table, row));

        let are_comparable = first.class == second.class && self.is_sampled(&both);
        are_comparable.then(|| with_test(&both, Lt, offset + second.index, Variable(first.index)))
    }
}
