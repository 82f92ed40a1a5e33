//! Builds cubes, and translates them for the solver.
//!
//! A [`Cube`] is a conjunction of literals, such as `kept vote(#N, X), notin sent ask(#N, X)`. Each
//! atom reads a *table*: an aspect, such as `kept` or `sent`, of a relation. In the prover, tables
//! have the numbers and the columns of the predicates in [`ClausalProgram`].

mod matching;
mod print;
mod terms;

pub(crate) use dedalus::program::cube::{Aspect, Cube, Destructor, Operand, RelationAspect};
pub(crate) use matching::{CubeMatcher, NumericFacts, NumericRow};
pub(crate) use print::{is_writable, show, show_atom};
pub(crate) use terms::{CubeTerms, destructuring, variable_columns};

use crate::translate::{ClausalProgram, predicate_of, with_location};
use dedalus::program::cube::Operand::Variable;
use dedalus::program::{Comparator, Program};
use itertools::Itertools as _;
use smt::terms::Sort;
use std::collections::BTreeMap;

/// A comparison of a cube, with its left and its right side.
pub(crate) type CubeComparison = (Comparator, Operand, Operand);

/// The [class](crate::translate::sorts) and the sort of a column, as in
/// [`ClausalProgram::columns`].
pub(crate) type Column = (usize, Sort);

/// Iterates over the tables of all atoms of a cube.
pub(crate) fn tables(cube: &Cube) -> impl Iterator<Item = RelationAspect> {
    cube.atoms().map(|(table, _)| *table)
}

/// Numbers the variables in the order in which they first occur.
fn renumbered(mut cube: Cube) -> Cube {
    let mut numbers = BTreeMap::new();
    for variable in cube.variables_mut() {
        let next = numbers.len();
        *variable = *numbers.entry(*variable).or_insert(next);
    }
    cube
}

/// Tidies a guessed cube, so that equal guesses are more likely to look the same.
pub(crate) fn normalized(mut cube: Cube) -> Cube {
    // A tuple need not be taken apart unless its fields are used.
    for index in (0..cube.patterns.len()).rev() {
        let occurrences = cube.variables().into_iter().counts();
        let (destructor, row) = &cube.patterns[index];
        let is_unused =
            |field: &Operand| field.variable().is_some_and(|name| occurrences[&name] == 1);
        if *destructor == Destructor::Fields && row[1..].iter().all(is_unused) {
            cube.patterns.remove(index);
        }
    }

    // An atom with only wildcards follows from any other atom of its table.
    for index in (0..cube.present.len()).rev() {
        let occurrences = cube.variables().into_iter().counts();
        let (table, row) = &cube.present[index];
        let is_blank =
            row.iter().all(|column| column.variable().is_some_and(|name| occurrences[&name] == 1));
        if is_blank && cube.present.iter().filter(|(other, _)| other == table).count() > 1 {
            cube.present.remove(index);
        }
    }
    cube.tests.sort();
    cube.absent.sort();
    cube.unless.sort();
    renumbered(cube)
}

/// Returns the cube that any fact of a table matches. Column c is the variable c.
pub(crate) fn any_fact(rules: &ClausalProgram, table: RelationAspect) -> Cube {
    let row = (0..rules.columns(table).len()).map(Variable).collect();
    Cube { present: vec![(table, row)], ..Cube::default() }
}

/// Returns a cube with two atoms of one predicate that agree in the `shared` columns. For the
/// `tests`, column c of the first atom is the variable c, and an unshared column c of the second
/// atom is the variable `width + c`.
pub(crate) fn pair(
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
pub(crate) fn key_violations(program: &Program, rules: &ClausalProgram) -> Vec<Cube> {
    let mut cubes = Vec::new();
    for key in &program.keys {
        let predicate = predicate_of(key.relation);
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

/// Returns the cubes that a node stores or has sent a fact which only switched-off rules derive.
pub(crate) fn dead_facts(rules: &ClausalProgram) -> Vec<Cube> {
    let mut tables = Vec::new();
    for predicate in rules.dead_predicates() {
        let declaration = &rules[predicate];
        let stored = if declaration.is_local() { Aspect::Kept } else { Aspect::Plain };
        tables.extend(rules.has_state(predicate).then_some((stored, predicate)));
        tables.extend(declaration.is_message_or_timer().then_some((Aspect::Flying, predicate)));
    }
    tables.into_iter().map(|table| any_fact(rules, table)).collect()
}

/// Whether a cube has neither atoms nor patterns.
pub(crate) fn only_compares(cube: &Cube) -> bool {
    cube.atoms().next().is_none() && cube.scopes().iter().all(|scope| scope.patterns.is_empty())
}

/// Whether a cube reads a step that may be still to come.
pub(crate) fn is_prophetic(cube: &Cube) -> bool {
    tables(cube).any(|(aspect, _)| aspect == Aspect::Sometime)
}
