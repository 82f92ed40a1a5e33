//! Guesses how the stamps of a replicated type relate to its logical clocks.
//!
//! A Lamport timestamp, a dot and an entry of a version vector all pair a node with a number that
//! this node's counter has reached. So the next one is fresh, which nearly every proof about them
//! needs.

use super::routine::{Templates, with_test};
use crate::cubes::{self, Aspect, Cube, Destructor, RelationAspect};
use crate::translate::{
    AggregateKind, ClassIndex, ClausalProgram, PredicateId, PredicateKind, ValuePart,
};
use dedalus::program::Comparator::{Eq, Le, Lt};
use dedalus::program::cube::Operand::Variable;
use itertools::{Itertools as _, iproduct};

/// Values are taken apart to this depth, which reaches the dots in a set of rows.
const MAX_DEPTH: usize = 3;

impl Templates<'_> {
    /// Bounds the stamps in all tables and messages by those of the `tables` that look like a
    /// clock.
    pub(super) fn add_clock_bounds(&mut self, tables: &[PredicateId]) {
        let rules = self.rules;
        let is_clock = |&table: &PredicateId| {
            let Some((last, key)) = rules[table].classes.split_last() else {
                return false;
            };
            rules.numbers.contains(last) && key.iter().all(|&class| class == rules.node_class)
        };
        let clocks = Vec::from_iter(tables.iter().copied().filter(is_clock));

        for table in self.tables_and_messages() {
            let classes = &rules[table.1].classes;
            let payload = Vec::from_iter(classes.iter().copied().enumerate().skip(1));
            self.bound_stamps(&cubes::any_fact(rules, table), &payload, &clocks);
        }
    }

    /// Says that no copy of an entry `(Owner, Value)` of a `max` lattice is ahead of its owner's.
    pub(super) fn add_owner_bounds(&mut self) {
        let rules = self.rules;
        let copies = self.tables_and_messages();
        for (lattice, declaration) in rules.declarations() {
            let is_stored = declaration.members().is_some_and(|parts| rules.has_state(parts));
            let is_max =
                matches!(declaration.kind, PredicateKind::Aggregate(AggregateKind::Greatest, _));
            let has_owner =
                matches!(declaration.classes[..], [_, owner, _] if owner == rules.node_class);
            if !is_stored || !is_max || !has_owner {
                continue;
            }

            for &table in [(Aspect::Kept, lattice)].iter().chain(&copies) {
                if rules[table.1].classes == declaration.classes {
                    let payload =
                        Vec::from_iter(declaration.classes.iter().copied().enumerate().skip(1));
                    self.bound_stamps(&cubes::any_fact(rules, table), &payload, &[lattice]);
                }
            }
        }
    }

    /// Says that a stamp determines the rest of its row, in all tables and messages with the same
    /// columns.
    pub(super) fn add_unique_stamps(&mut self) {
        let rules = self.rules;
        let is_stamp = |class: &ClassIndex| {
            let mut parts = rules.compounds.get(class).into_iter().flatten();
            parts.any(|(part, &class)| {
                matches!(part, ValuePart::TupleField { .. }) && class == rules.node_class
            })
        };

        let tables = self.tables_and_messages();
        for (&first, &second) in iproduct!(&tables, &tables) {
            let classes = &rules[first.1].classes;
            if first > second || classes.len() <= 2 || *classes != rules[second.1].classes {
                continue;
            }
            let candidates = classes
                .iter()
                .positions(is_stamp)
                .map(|stamp| reused_stamp(rules, [first, second], stamp));
            self.add_first(candidates);
        }
    }

    fn tables_and_messages(&self) -> Vec<RelationAspect> {
        let mut tables = Vec::new();
        for (predicate, declaration) in self.rules.declarations() {
            let is_message = declaration.is_message();
            if declaration.is_located && (is_message || self.rules.has_state(predicate)) {
                tables.push((if is_message { Aspect::Sent } else { Aspect::Kept }, predicate));
            }
        }
        tables.retain(|&table| self.is_sampled(&cubes::any_fact(self.rules, table)));
        tables
    }

    /// `siblings` are the variables of one row, tuple or entry of the `context`, with their
    /// classes.
    fn bound_stamps(
        &mut self,
        context: &Cube,
        siblings: &[(usize, ClassIndex)],
        clocks: &[PredicateId],
    ) {
        let rules = self.rules;
        if !self.is_sampled(context) {
            return;
        }
        let fresh = context.bound_variables().max().unwrap_or(0) + 1;

        let nodes = siblings.iter().filter(|(_, class)| *class == rules.node_class);
        for (&(node, _), &(number, class), &clock) in iproduct!(nodes, siblings, clocks) {
            let classes = &rules[clock].classes;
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

/// Returns the cube that two facts agree in the column `stamp`, but not in all other columns after
/// the location.
fn reused_stamp(
    rules: &ClausalProgram,
    [first, second]: [RelationAspect; 2],
    stamp: usize,
) -> Cube {
    let offset = rules.columns(first).len();
    let mut row = Vec::from_iter((offset..offset + rules.columns(second).len()).map(Variable));
    row[stamp] = Variable(stamp);
    let others = (1..rules[first.1].classes.len()).filter(|&column| column != stamp);
    let tests = others.map(|column| (Eq, Variable(column), row[column])).collect();

    let mut cube = cubes::any_fact(rules, first);
    cube.present.push((second, row));
    cube.unless.push(Cube { tests, ..Cube::default() });
    cube
}
