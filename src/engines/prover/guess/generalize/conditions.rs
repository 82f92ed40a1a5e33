//! Lists the comparisons and negated atoms that a guessed cube may add to its positive atoms.
//!
//! The costs are heuristics: the more likely a condition is to be true by coincidence, the more it
//! costs. Only columns of the same [class](crate::translate::sorts) are compared.

mod absences;

use super::BadState;
use super::prices::Prices;
use crate::context::Context;
use crate::cubes::{
    self, Aspect, Column, Cube, CubeComparison, Destructor, NumericFacts, RelationAspect,
};
use crate::guess::{StateIndex, Vocabulary};
use crate::translate::{ClausalProgram, STAMP, ValuePart};
use absences::Slot;
use bitvec::vec::BitVec;
use dedalus::program::Comparator::{Eq, Ge, Gt, Le, Lt, Ne};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use itertools::Itertools as _;
use smt::terms::{SmtTerm, Sort, TermHead};

/// The cost of a negated atom.
pub(super) const NEGATION_COST: usize = 3;

/// The cost of `X in S`.
pub(super) const MEMBER_COST: usize = 2;

/// The cost of saying that a node has a role, or lacks it. Most proofs need such type invariants,
/// and they are easy to prove.
pub(super) const ROLE_COST: usize = 2;

/// The costs of comparing two columns: `X != Y`, `X < Y` unless they are numbers, and `X != Y + 1`.
const EQUALITY_COST: usize = 1;
const ORDER_COST: usize = 2;
const SUCCESSOR_COST: usize = 4;

/// The cost of `X == Y` within an atom, and of saying which node has a fact.
const SPECIAL_CASE_COST: usize = 8;

/// The costs of comparing with a constant: `X != none`, `X % 2 == 0`, and `X == 3`.
const SYMBOL_COST: usize = 2;
const REMAINDER_COST: usize = 2;
const INTEGER_COST: usize = 6;

/// The further cost of negating a table that is not in [`BadState::absence_matters`].
const IRRELEVANT_ABSENCE_COST: usize = 5;

/// The maximum number of conditions for some atoms.
const MAX_CONDITIONS: usize = 2048;

enum Literal {
    Test(CubeComparison),
    /// The table with this index in [`Conditions::tables`] has no such row.
    Absent(usize, Box<[Slot]>),
    /// A cube with just one negated pattern.
    Unless(Box<Cube>),
}

struct Condition {
    cost: usize,
    literal: Literal,
}

/// The conditions on some atoms, whether true or not.
#[derive(Default)]
pub(super) struct Conditions {
    /// The cheapest come first, and of two with the same cost, the weaker one.
    list: Vec<Condition>,
    /// The tables that they negate, each with whether it is a role.
    tables: Vec<(RelationAspect, bool)>,
    /// The constants that their slots refer to.
    constants: Vec<Value>,
    /// The number of variables of the atoms.
    variable_count: usize,
}

impl Conditions {
    /// The columns of the atoms must be the variables 0, 1, 2, and so on.
    pub(super) fn new(
        context: &Context<'_>,
        rules: &ClausalProgram,
        samples: &StateIndex,
        atoms: &Cube,
        state: &BadState<'_>,
    ) -> Conditions {
        let columns: Vec<Column> =
            cubes::variable_columns(atoms, rules).unwrap_or_default().into_values().collect();
        let conditions = Conditions { variable_count: columns.len(), ..Conditions::default() };
        let mut builder = Builder { context, rules, samples, atoms, columns: &columns, conditions };
        for (variable, (class, _)) in columns.iter().enumerate() {
            if *class != STAMP || state.compares_stamps {
                builder.compare_with_variables(variable);
                builder.compare_with_counts(variable);
                builder.compare_with_constants(variable);
                builder.deny_initial_tuples(variable);
                builder.deny_members(variable);
            }
        }
        builder.add_absences(state);

        let mut conditions = builder.conditions;
        conditions.list.sort_by_key(|condition| condition.cost);
        conditions.list.truncate(MAX_CONDITIONS);
        conditions
    }

    pub(super) fn len(&self) -> usize {
        self.list.len()
    }

    /// Returns the cost of each condition, if it is to exclude this state.
    pub(super) fn costs_in(&self, state: &BadState<'_>) -> Vec<usize> {
        let penalty = |&(table, is_role): &(RelationAspect, bool)| match state.vocabulary {
            _ if is_role || state.absence_matters.contains(&table) => 0,
            Vocabulary::History => 1,
            Vocabulary::Free => IRRELEVANT_ABSENCE_COST,
        };
        let penalties = Vec::from_iter(self.tables.iter().map(penalty));
        let cost = |condition: &Condition| match condition.literal {
            Literal::Absent(table, _) => condition.cost + penalties[table],
            Literal::Test(_) | Literal::Unless(_) => condition.cost,
        };
        self.list.iter().map(cost).collect()
    }

    /// Returns the number of conditions that may cost at most this much.
    pub(super) fn count_within(&self, max_cost: usize) -> usize {
        self.list.partition_point(|condition| condition.cost <= max_cost)
    }

    /// Returns which of those conditions a match of the atoms satisfies.
    pub(super) fn satisfied(
        &self,
        facts: &NumericFacts,
        binding: &mut [Option<i64>],
        max_cost: usize,
    ) -> BitVec<u64> {
        let tables = Vec::from_iter(self.tables.iter().map(|&(table, _)| facts.rows_of(table)));
        let constants = Vec::from_iter(self.constants.iter().map(|&value| facts.constant(value)));
        let values = Vec::from_iter(binding.iter().map(|value| value.unwrap_or_default()));

        let mut satisfied = BitVec::repeat(false, self.list.len());
        for (index, condition) in self.list[..self.count_within(max_cost)].iter().enumerate() {
            let holds = match &condition.literal {
                Literal::Test(test) => facts.passes_test(test, binding),
                Literal::Unless(cube) => facts.satisfies(cube, binding),
                Literal::Absent(table, slots) => !tables[*table].iter().any(|row| {
                    let mut columns = slots.iter().zip(&*row.values);
                    columns.all(|(slot, &value)| slot.accepts(value, facts, &values, &constants))
                }),
            };
            satisfied.set(index, holds);
        }
        satisfied
    }

    /// Returns the cube with the atoms, and with the conditions that have these indices.
    pub(super) fn added_to(&self, atoms: &Cube, chosen: &[u16]) -> Cube {
        let mut cube = atoms.clone();
        let mut next_variable = self.variable_count;
        for &index in chosen {
            match &self.list[usize::from(index)].literal {
                Literal::Test(test) => cube.tests.push(*test),
                Literal::Unless(literal) => cube.conjoin(Cube::clone(literal)),
                Literal::Absent(table, slots) => {
                    let (table, _) = self.tables[*table];
                    cube.conjoin(absences::negation(table, slots, &self.constants, next_variable));
                    next_variable += slots.len();
                }
            }
        }
        cube
    }
}

struct Builder<'b> {
    context: &'b Context<'b>,
    rules: &'b ClausalProgram,
    samples: &'b StateIndex,
    atoms: &'b Cube,
    /// The column that binds each variable.
    columns: &'b [Column],
    conditions: Conditions,
}

impl<'b> Builder<'b> {
    fn variables_of(&self, class: usize) -> impl Iterator<Item = usize> + use<'b> {
        self.columns.iter().positions(move |(column_class, _)| *column_class == class)
    }

    fn constants_of(&self, class: usize) -> impl Iterator<Item = Value> + use<'b> {
        let constants = self.rules.constants.iter().filter(move |constant| constant.class == class);
        constants.map(|constant| constant.value).sorted().dedup()
    }

    fn add_comparison(&mut self, cost: usize, comparison: CubeComparison) {
        self.conditions.list.push(Condition { cost, literal: Literal::Test(comparison) });
    }

    fn add_negation(&mut self, cost: usize, literal: Cube) {
        self.conditions.list.push(Condition { cost, literal: Literal::Unless(Box::new(literal)) });
    }

    fn compare_with_variables(&mut self, left: usize) {
        let (class, sort) = &self.columns[left];
        let order_cost = self.order_cost(*class);
        for right in self.variables_of(*class).filter(|&right| right != left) {
            // These are symmetric, so one direction is enough.
            if right < left {
                self.add_comparison(EQUALITY_COST, (Ne, Variable(left), Variable(right)));
                self.add_comparison(SPECIAL_CASE_COST, (Eq, Variable(left), Variable(right)));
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

    /// A counter may equal the size of a set that only a proof reads, so that no rule gives the two
    /// the same class.
    fn compare_with_counts(&mut self, count: usize) {
        let (rules, (class, _)) = (self.rules, self.columns[count].clone());
        let is_in_view = self.atoms.present.iter().any(|&((aspect, view), ref row)| {
            aspect == Aspect::Kept && !rules.is_stored(view) && row.last() == Some(&Variable(count))
        });
        if !is_in_view
            || !rules.numbers.contains(&class)
            || self.context.program.outcomes.is_empty()
        {
            return;
        }
        let is_other_number =
            |(other, _): &Column| *other != class && rules.numbers.contains(other);
        for counter in self.columns.iter().positions(is_other_number) {
            self.add_comparison(ORDER_COST, (Lt, Variable(count), Variable(counter)));
            self.add_comparison(ORDER_COST, (Lt, Variable(counter), Variable(count)));
        }
    }

    /// Returns the cost of `X < Y` in a class. For numbers, it is as cheap as `X == Y`, because
    /// equal numbers in a counterexample are usually just one case of an inequality.
    fn order_cost(&self, class: usize) -> usize {
        if self.rules.numbers.contains(&class) || self.rules.compounds.contains_key(&class) {
            EQUALITY_COST
        } else {
            ORDER_COST
        }
    }

    /// Whether a variable is the location of a static fact. Any node may have an input, although
    /// the rules read it at only one.
    fn is_input(&self, variable: usize) -> bool {
        self.atoms.present.iter().any(|((_, predicate), row)| {
            self.rules[*predicate].is_static() && row.first() == Some(&Variable(variable))
        })
    }

    fn compare_with_constants(&mut self, variable: usize) {
        let (class, _) = self.columns[variable];
        for value in self.constants_of(class) {
            let comparison = |comparator| (comparator, Variable(variable), Constant(value));
            if value.integer().is_some() {
                let Prices { bound, at_most, unlike, .. } = Prices::of(self.context);
                let is_least = self.constants_of(class).next() == Some(value);
                let bounds =
                    [(Le, at_most), (Lt, if is_least { bound } else { at_most }), (Ge, bound)];
                let others = [(Ne, unlike), (Gt, unlike), (Eq, INTEGER_COST)];
                for (comparator, cost) in bounds.into_iter().chain(others) {
                    self.add_comparison(cost, comparison(comparator));
                }
            } else {
                let is_special = class == self.rules.node_class && !self.is_input(variable);
                self.add_comparison(SYMBOL_COST, comparison(Ne));
                let cost = if is_special { SPECIAL_CASE_COST } else { SYMBOL_COST };
                self.add_comparison(cost, comparison(Eq));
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
                self.add_negation(EQUALITY_COST, literal);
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
            self.add_negation(MEMBER_COST + 1, literal);
        }
    }
}
