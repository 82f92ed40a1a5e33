//! Lists the negated atoms for a guessed cube, such as `notin kept acked(#source, I)` and
//! `notin (kept clock(#S, C), W < C)`.
//!
//! There are exponentially many, so a column gets only the values that it has had in simulated
//! states, and each table only its cheapest atoms.

use super::{Builder, Condition, Literal, NEGATION_COST, ROLE_COST};
use crate::cubes::{self, Aspect, Cube, NumericFacts, RelationAspect};
use crate::guess::generalize::is_recursion;
use crate::guess::generalize::prices::Prices;
use crate::guess::{BadState, Vocabulary};
use crate::translate::STAMP;
use dedalus::program::Comparator::{self, Eq, Ge, Gt, Le, Lt};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Variable};
use itertools::{Itertools as _, iproduct};
use smt::terms::Sort;
use std::collections::BTreeSet;

/// The further cost of a wildcard where a variable could stand, since it weakens the invariant.
const WILDCARD_COST: usize = 1;

/// The further cost of an atom that says "some row" without saying which. Such a cube is rarely
/// inductive, because a step can remove any one of the rows.
const VAGUENESS_COST: usize = 4;

/// The further cost of a variable that the atom has twice.
const REPETITION_COST: usize = 2;

/// The further cost of a column that a variable bounds.
const BOUND_COST: usize = 3;

/// The further cost of comparing when a message was sent.
const STAMP_COST: usize = 1;

/// The maximum number of negated atoms for each table, for cubes with 1, 2 and 3 positive atoms.
const MAX_NEGATIONS: [usize; 3] = [96, 64, 24];

/// What a negated atom has in one column. The numbers are those of variables.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Slot {
    Any,
    Variable(u8),
    /// An index into [`super::Conditions::constants`].
    Constant(u16),
    /// The variable plus 1.
    Successor(u8),
    /// The variable minus 1.
    Predecessor(u8),
    /// A value that compares in this way with the variable, which is on the right.
    Bounded(Comparator, u8),
}

impl Slot {
    /// Whether a value fits, given those of the variables and the constants.
    #[inline]
    pub(super) fn accepts(
        self,
        value: i64,
        facts: &NumericFacts,
        variables: &[i64],
        constants: &[i64],
    ) -> bool {
        let of = |variable: u8| variables[usize::from(variable)];
        match self {
            Slot::Any => true,
            Slot::Variable(variable) => value == of(variable),
            Slot::Constant(index) => value == constants[usize::from(index)],
            Slot::Successor(variable) => value == of(variable).saturating_add(1),
            Slot::Predecessor(variable) => value.saturating_add(1) == of(variable),
            Slot::Bounded(comparator, variable) => facts.passes(comparator, value, of(variable)),
        }
    }
}

/// Returns the cube that a table has no such row. It uses the variables from `first_unused` on.
pub(super) fn negation(
    table: RelationAspect,
    slots: &[Slot],
    constants: &[Value],
    first_unused: usize,
) -> Cube {
    let mut row = Vec::new();
    let mut tests = Vec::new();
    for (own, &slot) in (first_unused..).zip(slots) {
        row.push(match slot {
            Slot::Variable(variable) => Variable(variable.into()),
            Slot::Constant(index) => Constant(constants[usize::from(index)]),
            _ => Variable(own),
        });
        tests.extend(match slot {
            Slot::Any | Slot::Variable(_) | Slot::Constant(_) => None,
            Slot::Successor(other) => Some((Eq, Variable(own), Plus(other.into(), 1))),
            Slot::Predecessor(other) => Some((Eq, Variable(other.into()), Plus(own, 1))),
            Slot::Bounded(Gt, other) => Some((Lt, Variable(other.into()), Variable(own))),
            Slot::Bounded(Ge, other) => Some((Le, Variable(other.into()), Variable(own))),
            Slot::Bounded(less, other) => Some((less, Variable(own), Variable(other.into()))),
        });
    }
    if tests.is_empty() {
        return Cube { absent: vec![(table, row)], ..Cube::default() };
    }
    Cube { present: vec![(table, row)], tests, ..Cube::default() }.negated()
}

/// A way to fill a column.
#[derive(Clone, Copy)]
struct SlotOption {
    slot: Slot,
    cost: usize,
    /// Whether it computes, or is an integer. An atom has at most one such column.
    is_comparison: bool,
}

impl SlotOption {
    fn plain(slot: Slot, cost: usize) -> SlotOption {
        SlotOption { slot, cost, is_comparison: false }
    }

    fn comparison(slot: Slot, cost: usize) -> SlotOption {
        SlotOption { slot, cost, is_comparison: true }
    }
}

/// The first columns of a negated atom.
#[derive(Clone, Default)]
struct PartialRow {
    slots: Vec<Slot>,
    cost: usize,
    has_comparison: bool,
}

impl PartialRow {
    fn cost_with(&self, option: &SlotOption) -> usize {
        let is_repeated =
            matches!(option.slot, Slot::Variable(_)) && self.slots.contains(&option.slot);
        self.cost + option.cost + if is_repeated { REPETITION_COST } else { 0 }
    }

    fn with(&self, option: &SlotOption) -> PartialRow {
        PartialRow {
            slots: [&self.slots[..], &[option.slot]].concat(),
            cost: self.cost_with(option),
            has_comparison: self.has_comparison || option.is_comparison,
        }
    }
}

impl<'b> Builder<'b> {
    pub(super) fn add_absences(&mut self, state: &BadState<'_>) {
        let atoms = self.atoms;
        let is_at_one_node = atoms.present.iter().all(|((aspect, _), row)| {
            matches!(aspect, Aspect::Kept | Aspect::Ever) && row.first() == Some(&Variable(0))
        });
        for &table in state.facts.rows.keys().filter(|&&table| self.samples.has_rows(table)) {
            let tables = BTreeSet::from_iter(cubes::tables(atoms).chain([table]));
            let is_local = matches!(table.0, Aspect::Kept | Aspect::Ever)
                && is_at_one_node
                && tables.len() > atoms.present.len();
            if is_local || state.vocabulary == Vocabulary::Free {
                self.negate(table, state);
            }
        }
    }

    /// Adds the negated atoms of a table.
    fn negate(&mut self, table: RelationAspect, state: &BadState<'_>) {
        let max_count = MAX_NEGATIONS[self.atoms.present.len() - 1];
        let mut rows = vec![PartialRow::default()];
        for column in 0..self.rules.columns(table).len() {
            let mut options = self.options(table, column, state);
            if state.vocabulary == Vocabulary::History && column == 0 {
                options = vec![SlotOption::plain(Slot::Variable(0), 0)];
            }

            let pairs = iproduct!(&rows, &options);
            let pairs = pairs.filter(|(row, option)| !(option.is_comparison && row.has_comparison));
            let cheapest = pairs.sorted_by_cached_key(|(row, option)| row.cost_with(option));
            rows = cheapest.take(max_count).map(|(row, option)| row.with(option)).collect();
        }

        let is_role = self.rules.is_role(table.1);
        let index = self.conditions.tables.len();
        self.conditions.tables.push((table, is_role));
        let is_view = table.0 == Aspect::Kept && !self.rules.is_stored(table.1);
        let least = NEGATION_COST + if is_view { Prices::of(self.context).view } else { 0 };
        for PartialRow { slots, cost, .. } in rows {
            let mut cost = if is_role && cost == 0 { ROLE_COST } else { least + cost };
            if state.vocabulary == Vocabulary::Free && self.is_vague(table, &slots) {
                cost += VAGUENESS_COST;
            }
            let literal = Literal::Absent(index, slots.into());
            self.conditions.list.push(Condition { cost, literal });
        }
    }

    /// Whether a negated atom has a wildcard that several rows can fill.
    fn is_vague(&self, table: RelationAspect, slots: &[Slot]) -> bool {
        let columns = &slots[..self.rules[table.1].sorts.len()];
        let bound = Vec::from_iter(columns.iter().positions(|&slot| slot != Slot::Any));
        bound.len() < columns.len() && self.samples.is_ambiguous(table, &bound, columns.len())
    }

    /// Returns the ways to fill a column, the more specific ones first.
    fn options(
        &mut self,
        table: RelationAspect,
        column: usize,
        state: &BadState<'_>,
    ) -> Vec<SlotOption> {
        let (class, sort) = self.rules.columns(table).swap_remove(column);
        let seen = self.samples.values_in(table, column);
        let is_seen =
            |value: &Value| seen.is_none_or(|it| it.contains(&NumericFacts::encode(*value)));
        let constants = Vec::from_iter(self.constants_of(class).filter(is_seen));
        let is_fixed = seen.is_some_and(|seen| seen.len() == 1) && !constants.is_empty();
        let variables =
            Vec::from_iter(self.variables_of(class).filter_map(|it| u8::try_from(it).ok()));

        if column >= self.rules[table.1].sorts.len() {
            let is_ordered = self.rules.has_fifo() && state.compares_stamps;
            let variables = if is_ordered && !is_fixed { &variables[..] } else { &[] };
            return stamp_options(class == STAMP, variables);
        }
        if is_fixed {
            return vec![SlotOption::plain(self.constant_slot(constants[0]), 0)];
        }

        let prices = Prices::of(self.context);
        let mut options = Vec::new();
        for &variable in variables.iter().filter(|&&variable| self.may_equal(variable, seen)) {
            options.push(SlotOption::plain(Slot::Variable(variable), 0));
        }
        let mut wildcard_cost = if options.is_empty() { 0 } else { WILDCARD_COST };
        for value in constants {
            let slot = self.constant_slot(value);
            options.extend(match value {
                Value::Int(_) if state.vocabulary == Vocabulary::History => None,
                Value::Int(_) => Some(SlotOption::comparison(slot, prices.integer)),
                _ => Some(SlotOption::plain(slot, 0)),
            });
        }
        // The solver would follow the derivations of a fact about which it knows nothing.
        let is_number = self.rules.numbers.contains(&class);
        if is_number && is_recursion(self.context, table) {
            wildcard_cost += WILDCARD_COST;
        }
        options.push(SlotOption::plain(Slot::Any, wildcard_cost));

        // It would also follow "r(I), so r(I + 1)" forever.
        let may_loop = self.atoms.present.iter().any(|&(other, _)| other == table);
        let is_view = self.rules[table.1].is_static() && !self.rules[table.1].is_input();
        if may_loop || sort != Sort::Int || state.vocabulary == Vocabulary::History {
            return options;
        }
        for variable in variables {
            if is_number {
                let slots = [Slot::Successor(variable), Slot::Predecessor(variable)];
                options.extend(slots.map(|slot| SlotOption::comparison(slot, prices.successor)));
            }
            if !is_view && class != self.rules.node_class {
                let slots = [Gt, Lt, Ge, Le].map(|order| Slot::Bounded(order, variable));
                options.extend(slots.map(|slot| SlotOption::comparison(slot, BOUND_COST)));
            }
        }
        options
    }

    /// Whether a variable has had one of these values, and is no constant in disguise.
    fn may_equal(&self, variable: u8, values: Option<&BTreeSet<i64>>) -> bool {
        let source = self.atoms.present.iter().find_map(|(table, row)| {
            let column = row.iter().position(|&operand| operand == Variable(variable.into()))?;
            self.samples.values_in(*table, column)
        });
        let (Some(source), Some(values)) = (source, values) else { return true };
        let (class, _) = self.columns[usize::from(variable)];
        let is_constant = source.len() == 1
            && self.constants_of(class).any(|it| source.contains(&NumericFacts::encode(it)));
        !is_constant && !source.is_disjoint(values)
    }

    fn constant_slot(&mut self, value: Value) -> Slot {
        let constants = &mut self.conditions.constants;
        let index = constants.iter().position(|&known| known == value).unwrap_or_else(|| {
            constants.push(value);
            constants.len() - 1
        });
        Slot::Constant(index as u16)
    }
}

/// Returns the options for the sender of a message, or for its time. On an ordered channel, a stale
/// message is harmless if its repair is behind it.
fn stamp_options(is_time: bool, variables: &[u8]) -> Vec<SlotOption> {
    let has_sender = !is_time && !variables.is_empty();
    let mut options =
        vec![SlotOption::plain(Slot::Any, if has_sender { WILDCARD_COST } else { 0 })];
    for &variable in variables {
        if is_time {
            let slots = [Gt, Lt].map(|order| Slot::Bounded(order, variable));
            options.extend(slots.map(|slot| SlotOption::comparison(slot, STAMP_COST)));
        } else {
            options.push(SlotOption::plain(Slot::Variable(variable), 0));
        }
    }
    options
}
