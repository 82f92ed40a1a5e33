//! Builds cubes, and translates them for the solver.
//!
//! A [`Cube`] is a conjunction of literals, such as `kept vote(#N, X), notin sent ask(#N, X)`. Each
//! atom reads a *table*: an aspect, such as `kept` or `sent`, of a relation. In the prover, tables
//! have the numbers and the columns of the predicates in [`ClausalProgram`].

mod matching;
mod print;

pub use matching::{CubeMatcher, NumericFacts, NumericRow};
pub use print::{is_writable, show, show_atom};

use crate::claims::Lemma;
use crate::smt::terms::{SmtTerm, Sort};
use crate::translate::compare;
use crate::translate::rules::{ClausalProgram, ClauseAtom, ClauseLiteral, with_location};
use crate::translate::sorts::overloaded;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use dedalus::program::cube::{Aspect, Cube, Operand, RelationAspect};
use dedalus::program::{Comparator, Program, Value};
use std::collections::BTreeMap;

/// A comparison of a cube, with its left and its right side.
pub type CubeComparison = (Comparator, Operand, Operand);

/// The [class](crate::translate::sorts) and the sort of a column, as in
/// [`ClausalProgram::columns`].
pub(super) type Column = (usize, Sort);

/// Iterates over the tables of all atoms of a cube.
pub fn tables(cube: &Cube) -> impl Iterator<Item = RelationAspect> {
    cube.atoms().map(|(table, _)| *table)
}

/// Whether an operand is a constant, or has a variable that a positive atom binds. In a negated
/// atom, any other variable is a *wildcard*, like `_`.
pub fn is_bound(cube: &Cube, operand: Operand) -> bool {
    let Some(variable) = operand.variable() else { return true };
    cube.present.iter().any(|(_, row)| row.contains(&Variable(variable)))
}

/// Iterates over all occurrences of variables: in positive atoms, negated atoms and comparisons.
fn variables_mut(cube: &mut Cube) -> impl Iterator<Item = &mut usize> {
    let columns = cube.present.iter_mut().chain(&mut cube.absent).flat_map(|(_, row)| row);
    let sides = cube.tests.iter_mut().flat_map(|(_, left, right)| [left, right]);
    columns.chain(sides).filter_map(Operand::variable_mut)
}

/// Numbers the variables in the order in which they first occur.
fn renumbered(mut cube: Cube) -> Cube {
    let mut numbers = BTreeMap::new();
    for variable in variables_mut(&mut cube) {
        let next = numbers.len();
        *variable = *numbers.entry(*variable).or_insert(next);
    }
    cube
}

/// Tidies a cube whose positive atoms have the variables 0, 1, 2, … as their columns. For example,
/// `p(A), q(B), A == B` becomes `p(A), q(A)`.
pub fn normalized(mut cube: Cube) -> Cube {
    // Give each wildcard a variable of its own.
    let bound_count: usize = cube.present.iter().map(|(_, row)| row.len()).sum();
    let wildcards = variables_mut(&mut cube).filter(|variable| **variable >= bound_count);
    for (wildcard, number) in wildcards.zip(bound_count..) {
        *wildcard = number;
    }

    while let Some((left, right)) = remove_equation(&mut cube) {
        for variable in variables_mut(&mut cube).filter(|variable| **variable == left) {
            *variable = right;
        }
    }

    cube.tests.sort();
    cube.absent.sort();
    renumbered(cube)
}

/// Removes the first equation between two variables, and returns these.
fn remove_equation(cube: &mut Cube) -> Option<(usize, usize)> {
    for (index, &test) in cube.tests.iter().enumerate() {
        if let (Comparator::Eq, Variable(left), Variable(right)) = test {
            cube.tests.remove(index);
            return Some((left, right));
        }
    }
    None
}

/// Returns the cube that any fact of a table matches. Column c is the variable c.
pub fn any_fact(rules: &ClausalProgram, table: RelationAspect) -> Cube {
    let row = (0..rules.columns(table).len()).map(Variable).collect();
    Cube { present: vec![(table, row)], ..Cube::default() }
}

/// Returns a cube with two atoms of one predicate that agree in the `shared` columns. For the
/// `tests`, column c of the first atom is the variable c, and an unshared column c of the second
/// atom is the variable `width + c`.
pub fn pair(
    rules: &ClausalProgram,
    first: RelationAspect,
    second: Aspect,
    shared: &[usize],
    tests: Vec<CubeComparison>,
) -> Cube {
    let (_, predicate) = first;
    let width = rules.columns(first).len();
    let second_row = (0..width)
        .map(|column| Variable(if shared.contains(&column) { column } else { width + column }))
        .collect();

    let mut cube = Cube { tests, ..any_fact(rules, first) };
    cube.present.push(((second, predicate), second_row));
    cube
}

/// Returns the cubes that violate the keys of the relations that nodes carry, one for each column
/// outside a key. For `table t(k -> v)`, this is `kept t(#N, K, V), kept t(#N, K, W), V != W`.
pub fn key_violations(program: &Program, rules: &ClausalProgram) -> Vec<Cube> {
    let mut cubes = Vec::new();
    for key in &program.keys {
        let predicate = key.relation.index();
        if !rules.has_state(predicate) {
            continue;
        }
        let shared = with_location(&key.columns);
        let table = (Aspect::Kept, predicate);
        let width = rules.columns(table).len();
        for column in (0..width).filter(|column| !shared.contains(column)) {
            let differs = (Comparator::Ne, Variable(column), Variable(width + column));
            cubes.push(pair(rules, table, Aspect::Kept, &shared, vec![differs]));
        }
    }
    cubes
}

/// Returns the lemma for a cube about whole runs, if it is one that induction on the time of its
/// first atom can prove. The cube may come from a certificate, so it is not trusted.
pub fn lemma(cube: &Cube, rules: &ClausalProgram) -> Option<Lemma> {
    let &((first_aspect, _), _) = cube.present.first()?;
    if first_aspect != Aspect::Plain || !cube.absent.is_empty() || cube.is_about_states() {
        return None;
    }
    for (_, predicate) in tables(cube) {
        if !rules.predicates.get(predicate)?.has_first_step() {
            return None;
        }
    }

    let CubeTerms { rows, comparisons } = terms(cube, rules, "G")?;
    let mut body = Vec::new();
    let mut earlier = Vec::new();
    for ((aspect, predicate), arguments) in tables(cube).zip(rows) {
        let atom = ClauseAtom { predicate, arguments };
        if aspect == Aspect::Earlier {
            earlier.push(atom);
        } else {
            body.push(ClauseLiteral::Positive(atom));
        }
    }
    body.extend(comparisons);
    Some(Lemma { earlier, ..Lemma::new(rules, body) })
}

/// A cube in the terms of the solver.
pub struct CubeTerms {
    /// The arguments of each atom, in the order of [`Cube::atoms`].
    pub rows: Vec<Vec<SmtTerm>>,
    pub comparisons: Vec<ClauseLiteral>,
}

/// Translates a cube, with variables whose names start with `prefix`. Returns `None` if columns or
/// sorts do not fit, or if a comparison has an unbound variable.
pub fn terms(cube: &Cube, rules: &ClausalProgram, prefix: &str) -> Option<CubeTerms> {
    let translator = Translator { cube, rules, prefix };
    let rows = cube.atoms().map(|(table, operands)| translator.row(*table, operands));
    let comparisons = cube.tests.iter().map(|&test| translator.comparison(test));
    Some(CubeTerms {
        rows: rows.collect::<Option<_>>()?,
        comparisons: comparisons.collect::<Option<_>>()?,
    })
}

/// The arguments of [`terms`].
struct Translator<'t> {
    cube: &'t Cube,
    rules: &'t ClausalProgram,
    prefix: &'t str,
}

impl Translator<'_> {
    fn row(&self, table: RelationAspect, operands: &[Operand]) -> Option<Vec<SmtTerm>> {
        let columns = self.rules.columns(table);
        let are_plain = operands.iter().all(|operand| matches!(operand, Variable(_) | Constant(_)));
        if operands.len() != columns.len() || !are_plain {
            return None;
        }
        operands
            .iter()
            .zip(&columns)
            .map(|(&operand, (_, sort))| self.term(operand, sort))
            .collect()
    }

    fn comparison(&self, (comparator, left, right): CubeComparison) -> Option<ClauseLiteral> {
        if !is_bound(self.cube, left) || !is_bound(self.cube, right) {
            return None;
        }
        let sort = self.sort_of_variable(left).or(self.sort_of_variable(right))?;
        let needs_order = !matches!(comparator, Comparator::Eq | Comparator::Ne);
        if needs_order && sort != Sort::Int {
            return None;
        }
        Some(ClauseLiteral::Test(compare(
            comparator,
            self.term(left, &sort)?,
            self.term(right, &sort)?,
        )))
    }

    /// Returns an operand as a term, if it can have this sort.
    fn term(&self, operand: Operand, sort: &Sort) -> Option<SmtTerm> {
        let variable =
            |number| SmtTerm::variable(format!("{}_{number}", self.prefix), sort.clone());
        let term = match operand {
            Variable(number) => variable(number),
            Constant(Value::Int(integer)) => SmtTerm::integer(integer),
            Constant(value) => {
                let mut constants = self.rules.constants.iter();
                let constant = constants
                    .find(|constant| constant.value == value && constant.term.sort() == *sort)?;
                constant.term.clone()
            }
            Plus(number, offset) => variable(number).plus(offset),
            Remainder(_, divisor) if divisor <= 0 => return None,
            Remainder(number, divisor) => overloaded(
                "remainder",
                vec![variable(number), SmtTerm::integer(divisor)],
                Sort::Int,
            ),
        };

        let is_consistent = self.sort_of_variable(operand).is_none_or(|first| first == *sort);
        if term.sort() == *sort && is_consistent { Some(term) } else { None }
    }

    /// Returns the sort of the first column in which the variable of an operand occurs.
    fn sort_of_variable(&self, operand: Operand) -> Option<Sort> {
        let variable = Variable(operand.variable()?);
        for (table, row) in self.cube.atoms() {
            for (&column, (_, sort)) in row.iter().zip(self.rules.columns(*table)) {
                if column == variable {
                    return Some(sort);
                }
            }
        }
        None
    }
}
