//! Matches *cubes*, which are conjunctions of literals like the body of a rule, against the facts
//! of a simulated state or run, or of a model of the solver.
//!
//! A model has only integers, so simulated values are mapped to integers too. That mapping may
//! confuse two values, which is harmless because matches only guide guesses and explanations.

use super::{CubeComparison, renumbered};
use crate::smt::instantiation::PartialModel;
use crate::smt::terms::TermHead;
use crate::translate::rules::ClausalProgram;
use dedalus::program::cube::{Aspect, Cube, Operand, RelationAspect};
use dedalus::program::{Comparator, Value};
use std::collections::BTreeMap;

/// A fact of a table.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct NumericRow {
    /// Its columns, as integers.
    pub values: Vec<i64>,
    /// In a run, the first step in which it holds. In a state, 0.
    pub first_step: u64,
    /// In a run, the last step in which it holds. In a state, 0.
    pub last_step: u64,
}

/// The facts of a run or of a state, with integers for their values.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct NumericFacts {
    pub rows: BTreeMap<RelationAspect, Vec<NumericRow>>,
    /// The integers that stand for the constants of the program, if a solver has chosen them.
    pub constants: BTreeMap<Value, i64>,
}

impl NumericFacts {
    /// Returns the facts that a model of the solver has in some tables. `copies` maps each table to
    /// the predicate that stands for it in the query.
    pub fn in_model(
        rules: &ClausalProgram,
        copies: &BTreeMap<RelationAspect, usize>,
        model: &PartialModel,
    ) -> NumericFacts {
        let rows = copies.keys().map(|&table| (table, Vec::new())).collect();
        let mut facts = NumericFacts { rows, constants: BTreeMap::new() };
        for entry in &model.facts {
            // The solver knows the predicate `p` as the function `r.p`, and "true" as 1.
            if let Some(name) = entry.function.name.strip_prefix("r.")
                && entry.value == 1
            {
                for (&table, &copy) in copies {
                    if rules.predicates[copy].name == name {
                        facts.add(table, entry.arguments.to_vec());
                    }
                }
            }

            for constant in &rules.constants {
                if let TermHead::Function(function) = constant.term.head()
                    && *function == entry.function
                {
                    facts.constants.insert(constant.value, entry.value);
                }
            }
        }
        facts
    }

    /// Returns the integer that stands for a simulated value. As in the language, symbols come
    /// after all integers of a reasonable size, and tuples and sets come last.
    pub fn encode(value: Value) -> i64 {
        const FIRST_SYMBOL: i64 = 1 << 60;
        const FIRST_COMPOUND: i64 = 1 << 61;
        match value {
            Value::Int(integer) => integer,
            Value::Symbol(_) => FIRST_SYMBOL + value.hash_word() as i64,
            Value::Compound(_) => FIRST_COMPOUND + encode_compound(value),
        }
    }

    /// Returns the facts of a table.
    pub fn rows_of(&self, table: RelationAspect) -> &[NumericRow] {
        self.rows.get(&table).map_or(&[], Vec::as_slice)
    }

    /// Adds a fact whose step does not matter.
    pub fn add(&mut self, table: RelationAspect, values: Vec<i64>) {
        self.add_in_step(table, values, 0);
    }

    /// Notes that a fact holds in a step, which becomes its last one.
    pub fn add_in_step(&mut self, table: RelationAspect, values: Vec<i64>, step: u64) {
        let rows = self.rows.entry(table).or_default();
        match rows.binary_search_by(|row| row.values.cmp(&values)) {
            Ok(index) => rows[index].last_step = step,
            Err(index) => {
                rows.insert(index, NumericRow { values, first_step: step, last_step: step })
            }
        }
    }

    /// Whether the comparisons and the negated atoms of a cube are true. `binding` has the values
    /// of its first variables, and the others are wildcards.
    pub fn satisfies(&self, cube: &Cube, binding: &[i64]) -> bool {
        cube.tests.iter().all(|test| self.may_pass(test, binding))
            && !cube.absent.iter().any(|(table, row)| self.contains(*table, row, binding))
    }

    fn contains(&self, table: RelationAspect, operands: &[Operand], binding: &[i64]) -> bool {
        let fits = |(&operand, &value): (&Operand, &i64)| {
            self.evaluate(operand, binding).is_none_or(|expected| expected == value)
        };
        self.rows_of(table).iter().any(|row| operands.iter().zip(&row.values).all(fits))
    }

    /// Whether a comparison is true, or has a variable that is still unbound.
    fn may_pass(&self, &(comparator, left, right): &CubeComparison, binding: &[i64]) -> bool {
        let Some(left) = self.evaluate(left, binding) else { return true };
        let Some(right) = self.evaluate(right, binding) else { return true };
        match comparator {
            Comparator::Eq => left == right,
            Comparator::Ne => left != right,
            Comparator::Lt => left < right,
            Comparator::Le => left <= right,
            Comparator::Gt => left > right,
            Comparator::Ge => left >= right,
        }
    }

    /// Returns the value of an operand, or `None` if its variable is unbound.
    fn evaluate(&self, operand: Operand, binding: &[i64]) -> Option<i64> {
        Some(match operand {
            Operand::Variable(variable) => *binding.get(variable)?,
            Operand::Constant(value) => {
                self.constants.get(&value).copied().unwrap_or_else(|| NumericFacts::encode(value))
            }
            Operand::Plus(variable, offset) => binding.get(variable)?.saturating_add(offset),
            Operand::Remainder(variable, divisor) => binding.get(variable)? % divisor,
        })
    }
}

/// Packs the first three fields of a value and its hash into 60 bits. Tuples such as timestamps
/// thus keep their order, as long as these fields are small.
fn encode_compound(value: Value) -> i64 {
    const FIELDS: usize = 3;
    const FIELD_BITS: u32 = 10;
    const HASH_BITS: u32 = 30;

    let fields = value.fields().unwrap_or_default();
    let mut packed = 0;
    for index in 0..FIELDS {
        // Integers get the lower half of the 1024 digits, and symbols the upper half.
        let digit = match fields.get(index) {
            None => 0,
            Some(&Value::Int(integer)) => 256 + integer.clamp(-255, 255),
            Some(field) => 512 + field.hash_word() as i64 % 512,
        };
        packed = (packed << FIELD_BITS) + digit;
    }
    (packed << HASH_BITS) + (value.hash_word() >> (u64::BITS - HASH_BITS)) as i64
}

/// Finds matches of a cube, with a nested-loop join.
pub struct CubeMatcher {
    /// Its variables are numbered in the order in which atoms bind them.
    cube: Cube,
    /// The values of these variables, after a successful match.
    pub binding: Vec<i64>,
    /// The effort so far: 1 for each row that it has looked at, and 2 for each partial match.
    pub visits: u64,
}

impl CubeMatcher {
    pub fn new(cube: &Cube) -> CubeMatcher {
        CubeMatcher { cube: renumbered(cube.clone()), binding: Vec::new(), visits: 0 }
    }

    /// Whether the cube has a match among some facts.
    pub fn matches(&mut self, facts: &NumericFacts) -> bool {
        self.binding.clear();
        let no_deadline = u64::MAX;
        self.matches_from(facts, 0, no_deadline)
    }

    /// Whether the cube has a match in one of the states. It gives up after `max_visits`.
    pub fn matches_any(&mut self, states: &[NumericFacts], max_visits: u64) -> bool {
        states.iter().any(|state| self.visits < max_visits && self.matches(state))
    }

    /// Extends the binding to the positive atoms from the index `atom` on. An `earlier` atom must
    /// hold by `deadline`, the last step in which the first atom does.
    fn matches_from(&mut self, facts: &NumericFacts, atom: usize, deadline: u64) -> bool {
        self.visits += 2;
        let Some(&((aspect, predicate), _)) = self.cube.present.get(atom) else {
            return facts.satisfies(&self.cube, &self.binding);
        };
        let is_earlier = aspect == Aspect::Earlier;
        let table = if is_earlier { (Aspect::Plain, predicate) } else { (aspect, predicate) };

        let bound_count = self.binding.len();
        for row in facts.rows_of(table) {
            self.visits += 1;
            if is_earlier && row.first_step > deadline {
                continue;
            }
            self.binding.truncate(bound_count);
            if !self.bind(facts, atom, row) {
                continue;
            }
            let deadline = if atom == 0 { row.last_step } else { deadline };
            if self.matches_from(facts, atom + 1, deadline) {
                return true;
            }
        }
        false
    }

    /// Binds the new variables of an atom to the values of a row. Returns whether its other columns
    /// agree with the row, and no comparison is false so far.
    fn bind(&mut self, facts: &NumericFacts, atom: usize, row: &NumericRow) -> bool {
        let (_, operands) = &self.cube.present[atom];
        for (&operand, &value) in operands.iter().zip(&row.values) {
            match facts.evaluate(operand, &self.binding) {
                None => self.binding.push(value),
                Some(expected) if expected != value => return false,
                Some(_) => {}
            }
        }
        self.cube.tests.iter().all(|test| facts.may_pass(test, &self.binding))
    }
}
