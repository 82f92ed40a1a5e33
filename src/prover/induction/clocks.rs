//! Guesses how the stamps of a replicated type relate to its logical clocks.
//!
//! A Lamport timestamp, a dot and an entry of a version vector all pair a node with a number that
//! this node's counter has reached. So the next one is fresh, which nearly every proof about them
//! needs.

use super::cubes;
use super::routine::{Templates, with_test};
use crate::translate::rules::ArrivalKind;
use crate::translate::sorts::{ClassIndex, ValuePart};
use dedalus::program::Comparator::{Le, Lt};
use dedalus::program::cube::Operand::Variable;
use dedalus::program::cube::{Aspect, Cube, Destructor};
use itertools::iproduct;

/// Values are taken apart to this depth, which reaches the dots in a set of rows.
const MAX_DEPTH: usize = 3;

impl Templates<'_> {
    /// Bounds the stamps in all tables and messages by those of the `tables` that look like a
    /// clock.
    pub(super) fn add_clock_bounds(&mut self, tables: &[usize]) {
        let rules = self.rules;
        let is_clock = |&table: &usize| {
            let Some((last, key)) = rules.predicates[table].classes.split_last() else {
                return false;
            };
            rules.numbers.contains(last) && key.iter().all(|&class| class == rules.node_class)
        };
        let clocks = Vec::from_iter(tables.iter().copied().filter(is_clock));

        for (predicate, declaration) in rules.predicates.iter().enumerate() {
            let is_message = declaration.arrival == Some(ArrivalKind::Message);
            if declaration.is_located && (is_message || rules.has_state(predicate)) {
                let aspect = if is_message { Aspect::Sent } else { Aspect::Kept };
                let payload =
                    Vec::from_iter(declaration.classes.iter().copied().enumerate().skip(1));
                self.bound_stamps(&cubes::any_fact(rules, (aspect, predicate)), &payload, &clocks);
            }
        }
    }

    /// `siblings` are the variables of one row, tuple or entry of the `context`, with their
    /// classes.
    fn bound_stamps(&mut self, context: &Cube, siblings: &[(usize, ClassIndex)], clocks: &[usize]) {
        let rules = self.rules;
        if !self.is_sampled(context) {
            return;
        }
        let fresh = context.bound_variables().max().unwrap_or(0) + 1;

        let nodes = siblings.iter().filter(|(_, class)| *class == rules.node_class);
        for (&(node, _), &(number, class), &clock) in iproduct!(nodes, siblings, clocks) {
            let classes = &rules.predicates[clock].classes;
            let mut own_entry = vec![Variable(node); classes.len() - 1];
            own_entry.push(Variable(fresh));
            let mut both = context.clone();
            both.present.push(((Aspect::Kept, clock), own_entry));
            if classes.last() == Some(&class) && self.is_sampled(&both) {
                self.add_first(
                    [Le, Lt].map(|order| with_test(&both, order, fresh, Variable(number))),
                );
            }
        }

        if context.patterns.len() == MAX_DEPTH {
            return;
        }
        for &(whole, class) in siblings {
            let Some(inner) = rules.compounds.get(&class) else { continue };
            let (destructor, arity) = match inner.first_key_value() {
                Some((&ValuePart::TupleField { arity, .. }, _)) => (Destructor::Fields, arity),
                _ if inner.len() > 1 => (Destructor::Entry, 2),
                _ => (Destructor::Member, 1),
            };
            let classes = ValuePart::read_by(destructor, arity)
                .into_iter()
                .filter_map(|part| inner.get(&part).copied());
            let row = std::iter::once(whole).chain(fresh..fresh + arity).map(Variable).collect();
            let mut inside = context.clone();
            inside.patterns.push((destructor, row));
            self.bound_stamps(&inside, &Vec::from_iter((fresh..).zip(classes)), clocks);
        }
    }
}
