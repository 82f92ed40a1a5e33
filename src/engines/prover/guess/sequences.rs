//! The laws of a *sequence*, which is a static view that counts its steps:
//!
//! ```dedalus
//! total(0, 0);
//! total(I + 1, S + X) :- total(I, S), entry(I, X);
//! ```
//!
//! The solver cannot tell that each fact of such a view has a finite derivation. So these templates
//! say that it has a least index and one fact for each index, and that it goes on only from a fact
//! to which a rule applies. Like any other cube, each law is proved if a proof uses it.

use super::routine::{ClauseReader, Templates, with_test};
use crate::cubes::Aspect::Plain;
use crate::cubes::{self, Cube, Operand};
use crate::translate::{ClausalProgram, ClauseAtom, ClauseLiteral, NormalClause, PredicateId};
use dedalus::program::Comparator::{Eq, Le, Lt, Ne};
use dedalus::program::cube::Operand::{Constant, Plus, Variable};
use itertools::Itertools as _;
use smt::terms::{SmtOperator, SmtTerm, TermHead};

/// A view in which each rule that reads the view itself adds 1 to the same column.
struct Sequence<'r> {
    view: PredicateId,
    /// Those rules, each with its atom of the view.
    steps: Vec<(&'r NormalClause, &'r ClauseAtom)>,
    /// That column.
    index: usize,
    /// The columns that no such rule changes.
    key: Vec<usize>,
    width: usize,
}

impl<'r> Sequence<'r> {
    fn new(rules: &'r ClausalProgram, view: PredicateId) -> Option<Self> {
        let mut steps = Vec::new();
        for clause in rules.clauses_of(view) {
            let premises = clause.positive_atoms().filter(|atom| atom.predicate == view);
            steps.extend(premises.at_most_one().ok()?.map(|premise| (clause, premise)));
        }
        let width = rules[view].sorts.len();
        let index = (0..width).find(|&column| {
            !steps.is_empty() && steps.iter().all(|&(clause, it)| adds_one(clause, it, column))
        })?;
        let is_kept = |&column: &usize| {
            steps.iter().all(|(clause, it)| clause.head.arguments[column] == it.arguments[column])
        };
        Some(Sequence { view, index, key: (0..width).filter(is_kept).collect(), steps, width })
    }

    /// Returns the cube with two facts that share the key, of which the second is the earlier one.
    fn later_and_earlier(&self, rules: &ClausalProgram) -> Cube {
        let order = (Lt, Variable(self.width + self.index), Variable(self.index));
        cubes::pair(rules, (Plain, self.view), Plain, &self.key, vec![order])
    }
}

fn adds_one(clause: &NormalClause, premise: &ClauseAtom, column: usize) -> bool {
    let operands = [premise.arguments[column].clone(), SmtTerm::integer(1)];
    let (next, head) =
        (SmtTerm::operation(SmtOperator::Add, operands), &clause.head.arguments[column]);
    let equations = [head.clone().equals(next.clone()), next.clone().equals(head.clone())];
    *head == next || equations.map(ClauseLiteral::Test).iter().any(|it| clause.body.contains(it))
}

impl Templates<'_> {
    pub(super) fn add_sequence_laws(&mut self) {
        let rules = self.rules;
        let views = rules.predicates_where(|it| it.is_static() && it.relation.is_some());
        for sequence in views.filter_map(|view| Sequence::new(rules, view)) {
            self.add_least_index(&sequence);
            if self.add_one_fact_per_index(&sequence) {
                self.add_first([without_reason(rules, &sequence)]);
                self.add_growing_columns(&sequence);
            }
        }
    }

    fn add_least_index(&mut self, sequence: &Sequence<'_>) {
        let any_fact = cubes::any_fact(self.rules, (Plain, sequence.view));
        let class = self.rules[sequence.view].classes[sequence.index];
        let constants = self.rules.constants.iter().filter(|constant| constant.class == class);
        let integers = constants.map(|it| it.value).filter(|value| value.integer().is_some());
        let bounds = integers.sorted().rev().map(Constant);
        self.add_first(bounds.map(|least| with_test(&any_fact, Lt, sequence.index, least)));
    }

    /// Returns whether the law seems to hold.
    fn add_one_fact_per_index(&mut self, sequence: &Sequence<'_>) -> bool {
        let Sequence { view, index, ref key, width, .. } = *sequence;
        let shared = [key, &[index][..]].concat();
        let others = (0..width).filter(|column| !shared.contains(column));
        let tests = Vec::from_iter(others.map(|it| (Eq, Variable(it), Variable(width + it))));
        let mut twins = cubes::pair(self.rules, (Plain, view), Plain, &shared, Vec::new());
        match tests[..] {
            [] => return true,
            [(_, left, right)] => twins.tests.push((Ne, left, right)),
            _ => twins.unless.push(Cube { tests, ..Cube::default() }),
        }
        self.add_first([twins])
    }

    /// Says of each column which rules only add constants to that it never falls.
    fn add_growing_columns(&mut self, sequence: &Sequence<'_>) {
        let Sequence { index, ref key, ref steps, width, .. } = *sequence;
        for column in (0..width).filter(|column| *column != index && !key.contains(column)) {
            let grows = steps.iter().all(|&(clause, it)| {
                clause.head.arguments[column] == it.arguments[column]
                    || adds_one(clause, it, column)
            });
            if grows {
                let pair = sequence.later_and_earlier(self.rules);
                self.add_first([with_test(&pair, Lt, column, Variable(width + column))]);
            }
        }
    }
}

/// Returns the cube in which a sequence has a later fact than one to which no rule applies.
fn without_reason(rules: &ClausalProgram, sequence: &Sequence<'_>) -> Cube {
    let mut cube = sequence.later_and_earlier(rules);
    let (_, earlier) = cube.present[1].clone();
    let mut first_unused = 2 * sequence.width;
    for &(clause, premise) in &sequence.steps {
        let mut reader = ClauseReader::new(rules);
        let Some((_, row)) = reader.atom(Plain, premise) else { continue };
        let mut body = reader.static_part(clause);
        body.present.retain(|((_, read), _)| *read != sequence.view && *read != rules.node);
        body.tests.extend(clause.body.iter().filter_map(|it| comparison(&mut reader, it)));

        let bound =
            Vec::from_iter(body.bound_variables().chain(row.iter().filter_map(|it| it.variable())));
        let is_bound = |it: &Operand| it.variable().is_none_or(|it| bound.contains(&it));
        body.tests.retain(|(_, left, right)| is_bound(left) && is_bound(right));
        for variable in body.variables_mut() {
            let column = row.iter().position(|&it| it == Variable(*variable));
            *variable =
                column.and_then(|it| earlier[it].variable()).unwrap_or(first_unused + *variable);
        }
        first_unused += reader.wildcards().next().and_then(Operand::variable).unwrap_or(0);
        cube.unless.push(body);
    }
    cube
}

/// Reads an order or an equation between variables and constants, such as `J == I + 1`.
fn comparison(
    reader: &mut ClauseReader<'_>,
    literal: &ClauseLiteral,
) -> Option<cubes::CubeComparison> {
    let ClauseLiteral::Test(formula) = literal else { return None };
    let mut side = |term: &SmtTerm| match (term.head(), term.parts()) {
        (TermHead::Operator(SmtOperator::Add), [left, right]) => match right.head() {
            TermHead::Integer(offset) => Some(Plus(reader.operand(left)?.variable()?, *offset)),
            _ => None,
        },
        _ => reader.operand(term),
    };
    let opposite = formula.clone().negated();
    match (formula.head(), formula.parts(), opposite.head(), opposite.parts()) {
        (TermHead::Operator(SmtOperator::Equal), [left, right], ..) => {
            Some((Eq, side(left)?, side(right)?))
        }
        (TermHead::Operator(SmtOperator::AtMost), [left, right], ..) => {
            Some((Le, side(left)?, side(right)?))
        }
        (.., TermHead::Operator(SmtOperator::AtMost), [left, right]) => {
            Some((Lt, side(right)?, side(left)?))
        }
        _ => None,
    }
}
