//! Lists the comparisons and negated atoms that a guessed cube may add to its positive atoms.
//!
//! The costs are heuristics: the more likely a condition is to be true by coincidence, the more it
//! costs. Only columns of the same [class](crate::translate::sorts) are compared.

use super::{BadState, NEGATION_COST, ROLE_COST};
use crate::commutativity::is_role;
use crate::induction::cubes::{self, Column, CubeComparison};
use crate::smt::terms::Sort;
use crate::translate::rules::{ClausalProgram, STAMP};
use dedalus::program::Comparator::{Eq, Gt, Le, Lt, Ne};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use dedalus::program::cube::{Cube, Operand, RelationAspect};
use itertools::Itertools as _;

/// The costs of comparing two columns: `X != Y`, and `X != Y + 1`.
const EQUALITY_COST: usize = 1;
const SUCCESSOR_COST: usize = 4;

/// The costs of comparing with a constant: `X != none`, `X % 2 == 0`, `X < 3`, and `X != 3`.
const SYMBOL_COST: usize = 2;
const REMAINDER_COST: usize = 2;
const BELOW_INTEGER_COST: usize = 5;
const OTHER_INTEGER_COST: usize = 6;

/// The further cost of negating a table that is not in [`BadState::absence_matters`].
const IRRELEVANT_ABSENCE_COST: usize = 4;

/// The maximum number of negated atoms for each table.
const MAX_NEGATIONS: usize = 64;

pub(super) struct Condition {
    pub cost: usize,
    /// A cube with just one comparison or negated atom.
    pub literal: Cube,
}

/// Returns the conditions on some atoms, whether true or not. The columns of the atoms must be the
/// variables 0, 1, 2, …. Of two conditions with the same cost, the weaker one comes first.
pub(super) fn candidates(
    rules: &ClausalProgram,
    atoms: &Cube,
    state: &BadState<'_>,
) -> Vec<Condition> {
    let columns: Vec<Column> =
        cubes::tables(atoms).flat_map(|table| rules.columns(table)).collect();
    let mut builder =
        Builder { rules, columns: &columns, next_wildcard: columns.len(), conditions: Vec::new() };
    for variable in 0..columns.len() {
        builder.compare_with_variables(variable);
        builder.compare_with_constants(variable);
    }
    for &table in state.facts.rows.keys() {
        builder.negate(table, state);
    }
    builder.conditions
}

struct Builder<'b> {
    rules: &'b ClausalProgram,
    /// The column that binds each variable. Greater variables are wildcards.
    columns: &'b [Column],
    next_wildcard: usize,
    conditions: Vec<Condition>,
}

impl<'b> Builder<'b> {
    fn variables_of(&self, class: usize) -> impl Iterator<Item = usize> + use<'b> {
        self.columns.iter().positions(move |(column_class, _)| *column_class == class)
    }

    fn constants_of(&self, class: usize) -> impl Iterator<Item = Value> + use<'b> {
        let constants = self.rules.constants.iter().filter(move |constant| constant.class == class);
        constants.map(|constant| constant.value)
    }

    fn add_comparison(&mut self, cost: usize, comparison: CubeComparison) {
        let literal = Cube { tests: vec![comparison], ..Cube::default() };
        self.conditions.push(Condition { cost, literal });
    }

    fn compare_with_variables(&mut self, left: usize) {
        let (class, sort) = &self.columns[left];
        let order_cost = self.order_cost(*class);
        for right in self.variables_of(*class).filter(|&right| right != left) {
            // `!=` and `==` are symmetric, so one direction is enough.
            if right < left {
                self.add_comparison(EQUALITY_COST, (Ne, Variable(left), Variable(right)));
            }
            if *sort == Sort::Int {
                self.add_comparison(order_cost, (Le, Variable(left), Variable(right)));
                self.add_comparison(order_cost, (Lt, Variable(left), Variable(right)));
            }
            if right < left {
                self.add_comparison(EQUALITY_COST, (Eq, Variable(left), Variable(right)));
            }
            if self.rules.numbers.contains(class) {
                for comparator in [Ne, Gt, Eq] {
                    let comparison = (comparator, Variable(left), Plus(right, 1));
                    self.add_comparison(SUCCESSOR_COST, comparison);
                }
            }
        }
    }

    /// Returns the cost of `X < Y` in a class. For numbers, it is as cheap as `X == Y`, because
    /// equal numbers in a counterexample are usually just one case of an inequality. The order of
    /// other values is rarely of interest.
    fn order_cost(&self, class: usize) -> usize {
        if self.rules.numbers.contains(&class) || self.rules.compounds.contains_key(&class) {
            EQUALITY_COST
        } else if class == STAMP || class == self.rules.node_class {
            2
        } else {
            5
        }
    }

    fn compare_with_constants(&mut self, variable: usize) {
        let (class, _) = self.columns[variable];
        for value in self.constants_of(class) {
            let comparison = |comparator| (comparator, Variable(variable), Constant(value));
            if value.integer().is_some() {
                for comparator in [Le, Lt] {
                    self.add_comparison(BELOW_INTEGER_COST, comparison(comparator));
                }
                for comparator in [Ne, Gt, Eq] {
                    self.add_comparison(OTHER_INTEGER_COST, comparison(comparator));
                }
            } else {
                for comparator in [Ne, Eq] {
                    self.add_comparison(SYMBOL_COST, comparison(comparator));
                }
            }
        }

        for &(_, divisor) in self.rules.divisors.iter().filter(|(divided, _)| *divided == class) {
            let remainder = Remainder(variable, divisor);
            for (comparator, result) in [(Ne, 0), (Ne, 1), (Eq, 0), (Eq, 1)] {
                let result = Constant(Value::Int(result));
                self.add_comparison(REMAINDER_COST, (comparator, remainder, result));
            }
        }
    }

    /// Adds the negated atoms of a table.
    fn negate(&mut self, table: RelationAspect, state: &BadState<'_>) {
        let (_, predicate) = table;
        for row in self.negated_rows(table) {
            // Each wildcard makes the invariant weaker, so it has a cost.
            let wildcards = self.count_avoidable_wildcards(predicate, &row);
            let cost = if is_role(self.rules, predicate) && wildcards == 0 {
                ROLE_COST
            } else if state.absence_matters.contains(&table) {
                NEGATION_COST + wildcards
            } else {
                NEGATION_COST + wildcards + IRRELEVANT_ABSENCE_COST
            };
            let literal = Cube { absent: vec![(table, row)], ..Cube::default() };
            self.conditions.push(Condition { cost, literal });
        }
    }

    /// Returns the ways to fill each column of a table with a bound variable, a symbol or a
    /// wildcard. The stamp of a message, which is its sender and time, gets only wildcards.
    fn negated_rows(&mut self, table: RelationAspect) -> Vec<Vec<Operand>> {
        let (_, predicate) = table;
        let width = self.rules.predicates[predicate].sorts.len();
        let mut rows = vec![Vec::new()];
        for (column, (class, _)) in self.rules.columns(table).into_iter().enumerate() {
            let mut options = Vec::new();
            if column < width && class != STAMP {
                options.extend(self.variables_of(class).map(Variable));
                let symbols = self.constants_of(class).filter(|value| value.integer().is_none());
                options.extend(symbols.map(Constant));
            }
            options.push(Variable(self.next_wildcard));
            self.next_wildcard += 1;

            let combinations = rows.iter().cartesian_product(&options);
            rows = combinations.map(|(row, &option)| [&row[..], &[option]].concat()).collect();
            // Keep the last rows, which include the one that has only wildcards.
            let excess = rows.len().saturating_sub(MAX_NEGATIONS);
            rows.drain(..excess);
        }
        rows
    }

    /// Counts the wildcards of a row in whose place a bound variable could stand.
    fn count_avoidable_wildcards(&self, predicate: usize, row: &[Operand]) -> usize {
        let is_wildcard =
            |operand| matches!(operand, Variable(number) if number >= self.columns.len());
        let has_variables = |class| self.variables_of(class).next().is_some();
        std::iter::zip(row, &self.rules.predicates[predicate].classes)
            .filter(|&(&operand, &class)| is_wildcard(operand) && has_variables(class))
            .count()
    }
}
