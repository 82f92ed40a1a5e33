//! Translates cubes for the solver.
//!
//! A body has no quantifier under a negation, so each negated conjunction gets a helper predicate.
//! For example, `p(X), notin (q(Y), X < Y)` becomes `p(X), notin h(X)` with `h(X) :- q(Y), X < Y`.

use super::{Column, Cube, CubeComparison, Destructor, Operand, RelationAspect, only_compares};
use crate::encoding::{PredicateCopy, StepEncoding};
use crate::translate::sorts::overloaded;
use crate::translate::{ClausalProgram, ClauseBody, ClauseLiteral, ValuePart, compare};
use dedalus::program::Value;
use dedalus::program::cube::Operand::{Constant, Plus, Remainder, Variable};
use smt::terms::{SmtTerm, Sort};
use std::collections::{BTreeMap, BTreeSet};

/// Returns for each variable the first column, or part of a value, in which it occurs. Returns
/// `None` if a pattern does not fit the class of its value.
pub(crate) fn variable_columns(
    cube: &Cube,
    rules: &ClausalProgram,
) -> Option<BTreeMap<usize, Column>> {
    let mut columns = BTreeMap::new();
    for (table, row) in cube.atoms() {
        add_variables(&mut columns, row, rules.columns(*table));
    }
    for (destructor, row) in cube.scopes().into_iter().flat_map(|scope| &scope.patterns) {
        let places = pattern_columns(*destructor, row, &columns, rules)?;
        add_variables(&mut columns, row, places);
    }
    Some(columns)
}

fn add_variables(variables: &mut BTreeMap<usize, Column>, row: &[Operand], columns: Vec<Column>) {
    for (operand, column) in row.iter().zip(columns) {
        if let Variable(variable) = *operand {
            variables.entry(variable).or_insert(column);
        }
    }
}

fn pattern_columns(
    destructor: Destructor,
    row: &[Operand],
    variables: &BTreeMap<usize, Column>,
    rules: &ClausalProgram,
) -> Option<Vec<Column>> {
    let whole @ (class, _) = variables.get(&row.first()?.variable()?)?;
    let mut columns = vec![whole.clone()];
    for part in ValuePart::read_by(destructor, row.len() - 1) {
        columns.push(rules.inner_column(*class, part)?);
    }
    Some(columns)
}

/// Returns the literal that a value has these fields, this member or this entry.
pub(crate) fn destructuring(
    destructor: Destructor,
    whole: &SmtTerm,
    parts: &[SmtTerm],
) -> ClauseLiteral {
    let name = match destructor {
        Destructor::Fields => {
            let tuple = overloaded("tuple", parts.to_vec(), whole.sort());
            return ClauseLiteral::Match {
                formula: whole.clone().equals(tuple.clone()),
                pattern: tuple,
            };
        }
        Destructor::Member => "in",
        Destructor::Entry => "entry",
    };
    let atom = overloaded(name, parts.iter().chain([whole]).cloned().collect(), Sort::Bool);
    ClauseLiteral::Match { formula: atom.clone().asked(0), pattern: atom }
}

/// A cube whose columns and sorts fit a program.
pub(crate) struct CubeTerms<'t> {
    cube: &'t Cube,
    rules: &'t ClausalProgram,
    /// The start of the names of its variables.
    prefix: String,
    columns: BTreeMap<usize, Column>,
}

impl<'t> CubeTerms<'t> {
    /// Returns `None` if columns or sorts do not fit. The predicates of the cube must exist.
    pub(crate) fn new(cube: &'t Cube, rules: &'t ClausalProgram, prefix: &str) -> Option<Self> {
        let columns = variable_columns(cube, rules)?;
        let terms = CubeTerms { cube, rules, prefix: prefix.to_string(), columns };
        let atoms_fit = cube.atoms().all(|(table, row)| terms.row(*table, row).is_some());
        let conditions_fit = cube.scopes().iter().all(|scope| terms.conditions(scope).is_some());
        (atoms_fit && conditions_fit).then_some(terms)
    }

    /// Returns the term for a variable of the cube.
    pub(crate) fn variable(&self, number: usize) -> SmtTerm {
        let (_, sort) = &self.columns[&number];
        SmtTerm::variable(format!("{}_{number}", self.prefix), sort.clone())
    }

    /// Returns the cube as a body about the state whose tables `copy_of` finds. The names of its
    /// helpers start with `name`.
    pub(crate) fn encode(
        &self,
        encoding: &mut StepEncoding,
        name: &str,
        copy_of: &dyn Fn(RelationAspect) -> PredicateCopy,
    ) -> ClauseBody {
        self.encode_scope(self.cube, BTreeSet::new(), encoding, name, copy_of)
            .expect("internal error: a cube that does not fit")
    }

    /// `bound` has the variables of the enclosing scopes.
    fn encode_scope(
        &self,
        scope: &Cube,
        mut bound: BTreeSet<usize>,
        encoding: &mut StepEncoding,
        name: &str,
        copy_of: &dyn Fn(RelationAspect) -> PredicateCopy,
    ) -> Option<ClauseBody> {
        bound.extend(scope.bound_variables());
        let mut body = Vec::new();
        for (table, row) in &scope.present {
            body.push(encoding.has(copy_of(*table), &self.row(*table, row)?));
        }
        body.extend(self.conditions(scope)?);

        let atoms =
            scope.absent.iter().map(|atom| Cube { present: vec![atom.clone()], ..Cube::default() });
        let conjunctions = scope.unless.iter().filter(|nested| !only_compares(nested)).cloned();
        for (index, negated) in atoms.chain(conjunctions).enumerate() {
            let name = format!("{name}-{index}");
            let variables = BTreeSet::from_iter(negated.variables());
            let inner = self.encode_scope(&negated, bound.clone(), encoding, &name, copy_of)?;
            let has_match = match &inner[..] {
                [literal] if variables.is_subset(&bound) => literal.clone(),
                _ => {
                    let shared =
                        variables.intersection(&bound).map(|&number| self.variable(number));
                    let columns = encoding.parameters_in(&inner).into_iter().chain(shared);
                    encoding.project(&name, inner, &Vec::from_iter(columns))
                }
            };
            body.push(!has_match);
        }
        Some(body)
    }

    /// Returns the arguments of an atom.
    pub(crate) fn row(&self, table: RelationAspect, operands: &[Operand]) -> Option<Vec<SmtTerm>> {
        self.terms_in(operands, &self.rules.columns(table))
    }

    /// Returns the literals of a scope that need no predicate: its patterns and its comparisons,
    /// even negated ones.
    pub(crate) fn conditions(&self, scope: &Cube) -> Option<ClauseBody> {
        let mut literals = Vec::new();
        for (destructor, row) in &scope.patterns {
            let columns = pattern_columns(*destructor, row, &self.columns, self.rules)?;
            let terms = self.terms_in(row, &columns)?;
            literals.push(destructuring(*destructor, &terms[0], &terms[1..]));
        }
        literals.extend(self.comparisons(scope)?.into_iter().map(ClauseLiteral::Test));
        Some(literals)
    }

    fn comparisons(&self, scope: &Cube) -> Option<Vec<SmtTerm>> {
        let mut formulas: Vec<SmtTerm> =
            scope.tests.iter().map(|&test| self.comparison(test)).collect::<Option<_>>()?;
        for nested in scope.unless.iter().filter(|nested| only_compares(nested)) {
            formulas.push(SmtTerm::all(self.comparisons(nested)?).negated());
        }
        Some(formulas)
    }

    fn comparison(&self, (comparator, left, right): CubeComparison) -> Option<SmtTerm> {
        let (_, sort) = self.columns.get(&left.variable().or(right.variable())?)?;
        let needs_order = comparator.is_ordering();
        if needs_order && *sort != Sort::Int {
            return None;
        }
        Some(compare(comparator, self.term(left, sort)?, self.term(right, sort)?))
    }

    fn terms_in(&self, operands: &[Operand], columns: &[Column]) -> Option<Vec<SmtTerm>> {
        let are_plain = operands.iter().all(|operand| matches!(operand, Variable(_) | Constant(_)));
        if operands.len() != columns.len() || !are_plain {
            return None;
        }
        operands.iter().zip(columns).map(|(&operand, (_, sort))| self.term(operand, sort)).collect()
    }

    /// Returns an operand as a term, if it has this sort.
    fn term(&self, operand: Operand, sort: &Sort) -> Option<SmtTerm> {
        if let Some(number) = operand.variable()
            && self.columns.get(&number)?.1 != *sort
        {
            return None;
        }
        let term = match operand {
            Variable(number) => self.variable(number),
            Constant(Value::Int(integer)) => SmtTerm::integer(integer),
            Constant(value) => {
                let mut constants = self.rules.constants.iter();
                let constant = constants
                    .find(|constant| constant.value == value && constant.term.sort() == *sort)?;
                constant.term.clone()
            }
            Plus(number, offset) => self.variable(number).plus(offset),
            Remainder(_, divisor) if divisor <= 0 => return None,
            Remainder(number, divisor) => overloaded(
                "remainder",
                vec![self.variable(number), SmtTerm::integer(divisor)],
                Sort::Int,
            ),
        };
        (term.sort() == *sort).then_some(term)
    }
}
