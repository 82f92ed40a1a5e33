//! Lists the comparisons and negated atoms that a guessed cube may add to its positive atoms.
//!
//! The costs are heuristics: the more likely a condition is to be true by coincidence, the more it
//! costs. Only columns of the same [class](crate::translate::sorts) are compared.

use super::{MEMBER_COST, NEGATION_COST, ROLE_COST};
use crate::cubes::{
    self, Aspect, Column, Cube, CubeComparison, Destructor, Operand, RelationAspect,
};
use crate::guess::{BadState, Vocabulary};
use crate::translate::{ClausalProgram, PredicateId, STAMP, ValuePart};
use dedalus::program::Comparator::{Eq, Gt, Le, Lt, Ne};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use itertools::Itertools as _;
use smt::terms::{SmtTerm, Sort, TermHead};
use std::collections::BTreeSet;

/// The costs of comparing two columns: `X != Y`, and `X != Y + 1`.
const EQUALITY_COST: usize = 1;
const SUCCESSOR_COST: usize = 4;

/// The costs of comparing with a constant: `X != none`, `X % 2 == 0`, `X < 3`, and `X != 3`.
const SYMBOL_COST: usize = 2;
const REMAINDER_COST: usize = 2;
const BELOW_INTEGER_COST: usize = 5;
const OTHER_INTEGER_COST: usize = 6;

/// The further cost of negating a table that is not in [`BadState::absence_matters`].
const IRRELEVANT_ABSENCE_COST: usize = 5;

/// The maximum number of negated atoms for each table.
const MAX_NEGATIONS: usize = 64;

pub(super) struct Condition {
    pub cost: usize,
    /// A cube with just one comparison or negated atom.
    pub literal: Cube,
}

/// Returns the conditions on some atoms, whether true or not. The columns of the atoms must be the
/// variables 0, 1, 2, …. Of two conditions with the same cost, the weaker one comes first.
/// Also returns the number of variables, including those that only a condition has.
pub(super) fn candidates(
    rules: &ClausalProgram,
    atoms: &Cube,
    state: &BadState<'_>,
) -> (Vec<Condition>, usize) {
    let columns: Vec<Column> =
        cubes::variable_columns(atoms, rules).unwrap_or_default().into_values().collect();
    let mut builder =
        Builder { rules, columns: &columns, next_wildcard: columns.len(), conditions: Vec::new() };
    for variable in columns.iter().positions(|(class, _)| *class != STAMP || state.compares_stamps)
    {
        builder.compare_with_variables(variable);
        builder.compare_with_constants(variable);
        builder.deny_initial_tuples(variable);
        builder.deny_members(variable);
    }
    let is_at_one_node = atoms.present.iter().all(|((aspect, _), row)| {
        matches!(aspect, Aspect::Kept | Aspect::Ever) && row.first() == Some(&Variable(0))
    });
    for &table in state.facts.rows.keys() {
        let are_distinct =
            BTreeSet::from_iter(cubes::tables(atoms).chain([table])).len() > atoms.present.len();
        let is_local =
            matches!(table.0, Aspect::Kept | Aspect::Ever) && is_at_one_node && are_distinct;
        if is_local || state.vocabulary == Vocabulary::Free {
            builder.negate(table, state);
        }
    }
    (builder.conditions, builder.next_wildcard)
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
            // `!=` is symmetric, so one direction is enough.
            if right < left {
                self.add_comparison(EQUALITY_COST, (Ne, Variable(left), Variable(right)));
            }
            if *sort == Sort::Int {
                self.add_comparison(order_cost, (Le, Variable(left), Variable(right)));
                self.add_comparison(order_cost, (Lt, Variable(left), Variable(right)));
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

    /// Adds `notin (X == (0, 0))` for each tuple of constants with which a table starts.
    fn deny_initial_tuples(&mut self, variable: usize) {
        let rules = self.rules;
        let heads =
            rules.clauses.iter().filter(|clause| clause.step == Some(1)).map(|clause| &clause.head);
        let values =
            heads.flat_map(|head| head.arguments.iter().zip(&rules[head.predicate].classes));
        let constant = |term: &SmtTerm| {
            Some(Constant(rules.constants.iter().find(|constant| constant.term == *term)?.value))
        };

        for (term, &class) in values {
            let TermHead::Function(function) = term.head() else { continue };
            let is_tuple = function.name.starts_with("tuple/");
            if is_tuple
                && class == self.columns[variable].0
                && let Some(mut row) = term.parts().iter().map(constant).collect::<Option<Vec<_>>>()
            {
                row.insert(0, Variable(variable));
                let literal =
                    Cube { patterns: vec![(Destructor::Fields, row)], ..Cube::default() }.negated();
                self.conditions.push(Condition { cost: EQUALITY_COST, literal });
            }
        }
    }

    /// Adds `notin (X in S)` if a variable is a set.
    fn deny_members(&mut self, set: usize) {
        let (class, _) = self.columns[set];
        let Some((element_class, _)) = self.rules.inner_column(class, ValuePart::SetElement) else {
            return;
        };
        for element in self.variables_of(element_class) {
            let patterns = vec![(Destructor::Member, vec![Variable(set), Variable(element)])];
            let literal = Cube { patterns, ..Cube::default() }.negated();
            self.conditions.push(Condition { cost: MEMBER_COST + 1, literal });
        }
    }

    /// Adds the negated atoms of a table.
    fn negate(&mut self, table: RelationAspect, state: &BadState<'_>) {
        let (_, predicate) = table;
        for row in self.negated_rows(table) {
            let is_history = state.vocabulary == Vocabulary::History;
            if is_history && row.first() != Some(&Variable(0)) {
                continue;
            }
            // Each wildcard makes the invariant weaker, so it has a cost.
            let wildcards = self.count_avoidable_wildcards(predicate, &row);
            let cost = if self.rules.is_role(predicate) && wildcards == 0 {
                ROLE_COST
            } else if state.absence_matters.contains(&table) {
                NEGATION_COST + wildcards
            } else if is_history {
                NEGATION_COST + wildcards + 1
            } else {
                NEGATION_COST + wildcards + IRRELEVANT_ABSENCE_COST
            };
            let row = row.into_iter().map(|operand| self.with_own_wildcard(operand)).collect();
            let atom = Cube { present: vec![(table, row)], ..Cube::default() };
            self.conditions.push(Condition {
                cost,
                literal: Cube { absent: atom.present.clone(), ..Cube::default() },
            });
            if table.0 == Aspect::Flying && state.absence_matters.contains(&table) {
                self.deny_later(&atom, cost + EQUALITY_COST);
            }
        }
    }

    /// Adds `notin (flying m(…) at U, T < U)`. On an ordered channel, a stale message is harmless
    /// if its repair is behind it.
    fn deny_later(&mut self, atom: &Cube, cost: usize) {
        let (table, row) = &atom.present[0];
        let has_stamp = self.rules.columns(*table).last().is_some_and(|(class, _)| *class == STAMP);
        if !has_stamp || !self.rules.has_fifo() {
            return;
        }
        let position = row[row.len() - 1];
        for earlier in self.variables_of(STAMP) {
            let literal =
                Cube { tests: vec![(Lt, Variable(earlier), position)], ..atom.clone() }.negated();
            self.conditions.push(Condition { cost, literal });
        }
    }

    /// Renames a wildcard, because no two may be the same variable.
    fn with_own_wildcard(&mut self, operand: Operand) -> Operand {
        if operand != Variable(self.columns.len()) {
            return operand;
        }
        self.next_wildcard += 1;
        Variable(self.next_wildcard - 1)
    }

    /// Returns the ways to fill each column of a table with a bound variable, a symbol or a
    /// wildcard. The stamp of a message, which is its sender and time, gets only wildcards.
    fn negated_rows(&self, table: RelationAspect) -> Vec<Vec<Operand>> {
        let (_, predicate) = table;
        let width = self.rules[predicate].sorts.len();
        let mut rows = vec![Vec::new()];
        for (column, (class, _)) in self.rules.columns(table).into_iter().enumerate() {
            let mut options = Vec::new();
            if column < width && class != STAMP {
                options.extend(self.variables_of(class).map(Variable));
                let symbols = self.constants_of(class).filter(|value| value.integer().is_none());
                options.extend(symbols.map(Constant));
            }
            options.push(Variable(self.columns.len()));

            let combinations = rows.iter().cartesian_product(&options);
            rows = combinations.map(|(row, &option)| [&row[..], &[option]].concat()).collect();
            // Keep the last rows, which include the one that has only wildcards.
            let excess = rows.len().saturating_sub(MAX_NEGATIONS);
            rows.drain(..excess);
        }
        rows
    }

    /// Counts the wildcards of a row in whose place a bound variable could stand.
    fn count_avoidable_wildcards(&self, predicate: PredicateId, row: &[Operand]) -> usize {
        let is_wildcard =
            |operand| matches!(operand, Variable(number) if number >= self.columns.len());
        let has_variables = |class| self.variables_of(class).next().is_some();
        std::iter::zip(row, &self.rules[predicate].classes)
            .filter(|&(&operand, &class)| is_wildcard(operand) && has_variables(class))
            .count()
    }
}
