//! Matches *cubes*, which are conjunctions of literals like the body of a rule, against the facts
//! of a simulated state or run, or of a model of the solver.
//!
//! A model has only integers, so simulated values are mapped to integers too. Matches only guide
//! guesses and explanations, so no proof depends on that mapping.

use super::{Aspect, Cube, CubeComparison, Destructor, Operand, RelationAspect};
use crate::translate::{ClausalProgram, PredicateId};
use dedalus::program::{Comparator, Value};
use dedalus::value::CompoundShape;
use smt::instantiation::PartialModel;
use smt::terms::TermHead;
use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

const FIRST_SYMBOL: i64 = 1 << 60;
const FIRST_COMPOUND: i64 = 1 << 61;

/// A fact of a table.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct NumericRow {
    /// Its columns, as integers.
    pub values: Rc<[i64]>,
    /// In a run, the first step in which it holds. In a state, 0.
    pub first_step: u64,
    /// In a run, the last step in which it holds. In a state, 0.
    pub last_step: u64,
}

impl NumericRow {
    /// Returns a row of a state.
    pub(crate) fn new(values: Vec<i64>) -> NumericRow {
        NumericRow { values: values.into(), first_step: 0, last_step: 0 }
    }
}

/// The facts of a run or of a state, with integers for their values. Successive states share the
/// tables that have not changed.
#[derive(Debug, Clone, Default)]
pub(crate) struct NumericFacts {
    pub rows: BTreeMap<RelationAspect, Rc<Vec<NumericRow>>>,
    /// The integers that stand for the constants of the program, if a solver has chosen them. A
    /// constant has one for each of its sorts.
    pub constants: BTreeMap<Value, BTreeSet<i64>>,
    /// For each tuple, set and map, the rows of a destructor, which start with the whole value.
    pub parts: Rc<BTreeMap<(Destructor, i64), Vec<NumericRow>>>,
    /// The simulated values whose integers do not show their order: compound ones, and huge
    /// integers.
    pub originals: Rc<BTreeMap<i64, Value>>,
}

impl NumericFacts {
    /// Returns the facts that a model of the solver has in some tables. `copies` maps each table to
    /// the predicate that stands for it in the query.
    pub(crate) fn in_model(
        rules: &ClausalProgram,
        copies: &BTreeMap<RelationAspect, PredicateId>,
        model: &PartialModel,
    ) -> NumericFacts {
        let rows = copies.keys().map(|&table| (table, Rc::default())).collect();
        let mut facts = NumericFacts { rows, ..NumericFacts::default() };
        for entry in &model.facts {
            match (entry.function.name.split_once('/'), &entry.arguments[..]) {
                (Some(("tuple", _)), fields) => {
                    facts.add_parts(Destructor::Fields, entry.value, fields)
                }
                (Some(("in", _)), &[element, set]) if entry.value == 1 => {
                    facts.add_parts(Destructor::Member, set, &[element])
                }
                (Some(("entry", _)), &[key, value, map]) if entry.value == 1 => {
                    facts.add_parts(Destructor::Entry, map, &[key, value])
                }
                _ => {}
            }

            // The solver knows the predicate `p` as the function `r.p`, and "true" as 1.
            if let Some(name) = entry.function.name.strip_prefix("r.")
                && entry.value == 1
            {
                for (&table, &copy) in copies {
                    if rules[copy].name == name {
                        facts.add(table, entry.arguments.to_vec());
                    }
                }
            }

            for constant in &rules.constants {
                if let TermHead::Function(function) = constant.term.head()
                    && *function == entry.function
                {
                    facts.constants.entry(constant.value).or_default().insert(entry.value);
                }
            }
        }
        facts
    }

    /// Gives each constant the same integer in all sorts, which matching needs. That is the least
    /// one, because only the values of ordered sorts are small and must keep their order.
    pub(crate) fn with_merged_constants(mut self) -> NumericFacts {
        let parts = Rc::make_mut(&mut self.parts).values_mut();
        let rows = self.rows.values_mut().map(Rc::make_mut).chain(parts).flatten();
        for value in rows.flat_map(|row| Rc::make_mut(&mut row.values)) {
            let aliases = self.constants.values().find(|aliases| aliases.contains(value));
            *value = aliases.and_then(BTreeSet::first).copied().unwrap_or(*value);
        }
        self
    }

    /// Returns the integer that stands for a simulated value. As in the language, symbols come
    /// after all integers of a reasonable size, and tuples and sets come last.
    pub(crate) fn encode(value: Value) -> i64 {
        match value {
            Value::Int(integer) => integer,
            Value::Symbol(_) => FIRST_SYMBOL + value.hash_word() as i64,
            Value::Compound(_) => FIRST_COMPOUND + (value.hash_word() >> 4) as i64,
        }
    }

    /// Returns the facts of a table.
    pub(crate) fn rows_of(&self, table: RelationAspect) -> &[NumericRow] {
        self.rows.get(&table).map_or(&[], |rows| rows)
    }

    /// Like [`Self::rows_of`], for changing them.
    pub(crate) fn rows_mut(&mut self, table: RelationAspect) -> &mut Vec<NumericRow> {
        Rc::make_mut(self.rows.entry(table).or_default())
    }

    /// Returns the integer that stands for a constant of the program.
    pub(crate) fn constant(&self, value: Value) -> i64 {
        let chosen = self.constants.get(&value).and_then(BTreeSet::first);
        chosen.copied().unwrap_or_else(|| NumericFacts::encode(value))
    }

    /// Returns the size of a state, without its ghosts.
    pub(crate) fn row_count(&self) -> usize {
        self.rows
            .iter()
            .filter(|((aspect, _), _)| *aspect != Aspect::Ever)
            .map(|(_, rows)| rows.len())
            .sum()
    }

    /// Adds a fact whose step does not matter.
    pub(crate) fn add(&mut self, table: RelationAspect, values: Vec<i64>) {
        self.add_in_step(table, values, 0);
    }

    /// Notes that a fact holds in a step, which becomes its last one.
    pub(crate) fn add_in_step(&mut self, table: RelationAspect, values: Vec<i64>, step: u64) {
        let rows = self.rows_of(table);
        match rows.binary_search_by(|row| row.values[..].cmp(&values)) {
            Ok(index) if rows[index].last_step == step => {}
            Ok(index) => self.rows_mut(table)[index].last_step = step,
            Err(index) => {
                let row = NumericRow { values: values.into(), first_step: step, last_step: step };
                self.rows_mut(table).insert(index, row);
            }
        }
    }

    /// Returns the ways to take a value apart.
    pub(crate) fn parts_of(&self, destructor: Destructor, whole: i64) -> &[NumericRow] {
        self.parts.get(&(destructor, whole)).map_or(&[], Vec::as_slice)
    }

    /// Notes how a simulated value can be taken apart, at any depth.
    pub(crate) fn add_value(&mut self, value: Value) {
        let whole = Self::encode(value);
        // Values share their parts, so visiting each occurrence could take exponential time.
        if whole < FIRST_SYMBOL || value.symbol().is_some() || self.originals.contains_key(&whole) {
            return;
        }
        Rc::make_mut(&mut self.originals).insert(whole, value);
        let Some(compound) = value.compound() else { return };
        let parts: Vec<i64> = compound.parts().iter().copied().map(Self::encode).collect();
        match compound.shape() {
            CompoundShape::Tuple => self.add_parts(Destructor::Fields, whole, &parts),
            CompoundShape::Set => {
                for element in parts {
                    self.add_parts(Destructor::Member, whole, &[element]);
                }
            }
            CompoundShape::Map => {
                for entry in parts.chunks(2) {
                    self.add_parts(Destructor::Member, whole, &entry[..1]);
                    self.add_parts(Destructor::Entry, whole, entry);
                }
            }
        }
        for &part in compound.parts() {
            self.add_value(part);
        }
    }

    /// Whether some integer is so large that it could be taken for another kind of value.
    pub(crate) fn has_huge_integer(&self) -> bool {
        self.originals.values().any(|value| value.integer().is_some())
    }

    /// Whether a comparison of two values is true.
    #[inline]
    pub(crate) fn passes(&self, comparator: Comparator, left: i64, right: i64) -> bool {
        match comparator {
            Comparator::Eq => left == right,
            Comparator::Ne => left != right,
            Comparator::Lt => self.compare(left, right).is_lt(),
            Comparator::Le => self.compare(left, right).is_le(),
            Comparator::Gt => self.compare(left, right).is_gt(),
            Comparator::Ge => self.compare(left, right).is_ge(),
        }
    }

    fn compare(&self, left: i64, right: i64) -> Ordering {
        if left.min(right) >= FIRST_COMPOUND
            && let (Some(left), Some(right)) =
                (self.originals.get(&left), self.originals.get(&right))
        {
            return left.cmp(right);
        }
        left.cmp(&right)
    }

    fn add_parts(&mut self, destructor: Destructor, whole: i64, parts: &[i64]) {
        let rows = Rc::make_mut(&mut self.parts).entry((destructor, whole)).or_default();
        if !rows.iter().any(|row| row.values[1..] == *parts) {
            rows.push(NumericRow::new([&[whole], parts].concat()));
        }
    }

    /// Whether a cube has a match that extends a binding, which must have room for its variables.
    pub(crate) fn satisfies(&self, cube: &Cube, binding: &mut [Option<i64>]) -> bool {
        Join { facts: self, binding, visits: 0 }.has_match(cube)
    }

    /// Whether a comparison is true under a binding of its variables.
    pub(crate) fn passes_test(&self, test: &CubeComparison, binding: &mut [Option<i64>]) -> bool {
        Join { facts: self, binding, visits: 0 }.may_pass(test)
    }
}

/// Finds matches of a cube.
pub(crate) struct CubeMatcher {
    pub cube: Cube,
    /// The values of its variables, after a successful match.
    pub binding: Vec<Option<i64>>,
    /// The effort so far: 1 for each row that it has looked at, and 2 for each partial match.
    pub visits: u64,
}

impl CubeMatcher {
    pub(crate) fn new(cube: &Cube) -> CubeMatcher {
        let variable_count = cube.variables().into_iter().max().map_or(0, |last| last + 1);
        CubeMatcher { cube: cube.clone(), binding: vec![None; variable_count], visits: 0 }
    }

    /// Whether the cube has a match among some facts.
    pub(crate) fn matches(&mut self, facts: &NumericFacts) -> bool {
        self.binding.fill(None);
        let mut join = Join { facts, binding: &mut self.binding, visits: 0 };
        let has_match = join.extend(&self.cube, 0, NO_DEADLINE, OnMatch::KeepBinding);
        self.visits += join.visits;
        has_match
    }

    /// Returns the distinct values of some variables in all matches.
    pub(crate) fn project(&self, facts: &NumericFacts, variables: &[usize]) -> Vec<Vec<i64>> {
        // Each match is excluded in turn, until there is no other.
        let mut matcher =
            CubeMatcher { cube: self.cube.clone(), binding: self.binding.clone(), visits: 0 };
        let mut rows = Vec::new();
        while matcher.matches(facts) {
            let row: Vec<i64> =
                variables.iter().filter_map(|&variable| matcher.binding[variable]).collect();
            let is_same = variables.iter().zip(&row).map(|(&variable, &value)| {
                (Comparator::Eq, Operand::Variable(variable), Operand::Constant(Value::Int(value)))
            });
            matcher.cube.unless.push(Cube { tests: is_same.collect(), ..Cube::default() });
            rows.push(row);
        }
        rows
    }
}

const NO_DEADLINE: u64 = u64::MAX;

#[derive(Clone, Copy, PartialEq, Eq)]
enum OnMatch {
    KeepBinding,
    RestoreBinding,
}

/// A nested-loop join.
struct Join<'j> {
    facts: &'j NumericFacts,
    binding: &'j mut [Option<i64>],
    visits: u64,
}

impl Join<'_> {
    fn has_match(&mut self, cube: &Cube) -> bool {
        self.extend(cube, 0, NO_DEADLINE, OnMatch::RestoreBinding)
    }

    /// Extends the binding to the positive atoms and then the patterns, from the index `next` on.
    /// An `earlier` atom must hold by `deadline`, the last step in which the first atom does.
    fn extend(&mut self, cube: &Cube, next: usize, deadline: u64, on_match: OnMatch) -> bool {
        if !cube.tests.iter().all(|test| self.may_pass(test)) {
            return false;
        }
        self.visits += 2;

        let facts = self.facts;
        let (operands, rows, latest_start) = match cube.present.get(next) {
            Some(((Aspect::Earlier, predicate), row)) => {
                (row, facts.rows_of((Aspect::Plain, *predicate)), deadline)
            }
            Some(((Aspect::Sometime, predicate), row)) => {
                (row, facts.rows_of((Aspect::Ever, *predicate)), NO_DEADLINE)
            }
            Some((table, row)) => (row, facts.rows_of(*table), NO_DEADLINE),
            None => {
                let Some((destructor, row)) = cube.patterns.get(next - cube.present.len()) else {
                    return self.satisfies_negations(cube);
                };
                let Some(whole) = self.evaluate(row[0]) else { return false };
                (row, facts.parts_of(*destructor, whole), NO_DEADLINE)
            }
        };

        rows.iter().any(|row| {
            self.visits += 1;
            let deadline = if next == 0 { row.last_step } else { deadline };
            let is_pattern = next >= cube.present.len();
            let fits = row.first_step <= latest_start
                && (!is_pattern || row.values.len() == operands.len());
            fits && self.bind(operands, &row.values, on_match, |join| {
                join.extend(cube, next + 1, deadline, on_match)
            })
        })
    }

    /// Matches operands against values, and goes on with `rest` if they agree.
    fn bind(
        &mut self,
        operands: &[Operand],
        values: &[i64],
        on_match: OnMatch,
        rest: impl FnOnce(&mut Self) -> bool,
    ) -> bool {
        let ([operand, operands @ ..], [value, values @ ..]) = (operands, values) else {
            return rest(self);
        };
        match *operand {
            Operand::Variable(variable) if self.binding[variable].is_none() => {
                self.binding[variable] = Some(*value);
                let has_match = self.bind(operands, values, on_match, rest);
                if !has_match || on_match == OnMatch::RestoreBinding {
                    self.binding[variable] = None;
                }
                has_match
            }
            _ => {
                self.evaluate(*operand) == Some(*value)
                    && self.bind(operands, values, on_match, rest)
            }
        }
    }

    fn satisfies_negations(&mut self, cube: &Cube) -> bool {
        self.visits += 2 * cube.absent.len() as u64;
        !cube.absent.iter().any(|(table, row)| self.contains(*table, row))
            && !cube.unless.iter().any(|nested| self.has_match(nested))
    }

    fn contains(&self, table: RelationAspect, operands: &[Operand]) -> bool {
        let fits = |(&operand, &value): (&Operand, &i64)| {
            self.evaluate(operand).is_none_or(|expected| expected == value)
        };
        self.facts.rows_of(table).iter().any(|row| operands.iter().zip(&*row.values).all(fits))
    }

    /// Whether a comparison is true, or has a variable that is still unbound.
    fn may_pass(&self, &(comparator, left, right): &CubeComparison) -> bool {
        if self.computes_with_non_integer(left) || self.computes_with_non_integer(right) {
            return false;
        }
        let Some(left) = self.evaluate(left) else { return true };
        let Some(right) = self.evaluate(right) else { return true };
        self.facts.passes(comparator, left, right)
    }

    fn computes_with_non_integer(&self, operand: Operand) -> bool {
        match operand {
            Operand::Plus(variable, _) | Operand::Remainder(variable, _) => {
                self.binding[variable] >= Some(FIRST_SYMBOL)
            }
            Operand::Variable(_) | Operand::Constant(_) => false,
        }
    }

    /// Returns the value of an operand, or `None` if its variable is unbound.
    #[inline]
    fn evaluate(&self, operand: Operand) -> Option<i64> {
        Some(match operand {
            Operand::Variable(variable) => self.binding[variable]?,
            Operand::Constant(value) => self.facts.constant(value),
            Operand::Plus(variable, offset) => self.binding[variable]?.saturating_add(offset),
            Operand::Remainder(variable, divisor) => self.binding[variable]? % divisor,
        })
    }
}
