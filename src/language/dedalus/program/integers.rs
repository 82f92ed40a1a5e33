//! Infers which columns must hold integers, and so which comparisons can fail (semantics §1).
//!
//! A column must hold integers if a rule uses its values in arithmetic or `sum`, or if a head
//! writes the result of arithmetic, `count` or `sum` into it. For example,
//! `next(N + 1) :- round(N);` marks the columns of both relations. The mark does not propagate to
//! further relations, so that a single rule explains each error. Locations do not count as columns
//! in either spelling.

use super::rule::AggregateBehavior;
use super::{
    Condition, Destination, Expr, HeadTerm, Premise, Program, Relation, RelationId, Rule, Term,
};
use crate::function::Function;

/// For each relation and column, whether it must hold integers.
#[derive(Debug)]
pub struct IntegerColumns(pub Vec<Vec<bool>>);

impl IntegerColumns {
    /// Infers them from all rules of a program.
    pub fn infer<'r>(relations: &[Relation], rules: impl IntoIterator<Item = &'r Rule>) -> Self {
        let mut columns =
            IntegerColumns(relations.iter().map(|it| vec![false; it.arity]).collect());
        for rule in rules {
            columns.add_rule(rule);
        }
        columns
    }

    /// Iterates over the terms of an atom or a head with their columns, without the location.
    fn columns<'t, T>(
        &self,
        relation: RelationId,
        terms: &'t [T],
    ) -> impl Iterator<Item = (usize, &'t T)> + use<'t, T> {
        terms[terms.len() - self.0[relation].len()..].iter().enumerate()
    }

    fn add_rule(&mut self, rule: &Rule) {
        let is_operand = arithmetic_operands(rule);
        for atom in &rule.positive {
            for (column, term) in self.columns(atom.relation, &atom.terms) {
                if let Term::Variable(variable) = term
                    && is_operand[*variable]
                    && !rule.is_size(*variable)
                {
                    self.0[atom.relation][column] = true;
                }
            }
        }

        for (column, term) in self.columns(rule.head.relation, &rule.head.terms) {
            let is_integer = match term {
                HeadTerm::Expr(expr) => expr.is_arithmetic(),
                // `min` and `max` select among values of any kind.
                HeadTerm::Aggregate(aggregate) => {
                    !matches!(aggregate.function.behavior(), AggregateBehavior::Best(_))
                }
            };
            if is_integer {
                self.0[rule.head.relation][column] = true;
            }
        }
    }

    /// Sets [`Rule::can_err`], and `checked` for each comparison that orders integers. A checked
    /// comparison raises a runtime error if only one side is an integer.
    pub fn mark_fallible(&self, rule: &mut Rule) {
        let mut is_integer = vec![false; rule.variables.len()];
        for atom in &rule.positive {
            for (column, term) in self.columns(atom.relation, &atom.terms) {
                if let Term::Variable(variable) = term
                    && self.0[atom.relation][column]
                    && !rule.is_size(*variable)
                {
                    is_integer[*variable] = true;
                }
            }
        }

        let must_be_integer = |expr: &Expr| match expr {
            Expr::Variable(variable) => is_integer[*variable],
            _ => expr.is_arithmetic(),
        };
        for condition in &mut rule.conditions {
            if let Condition::Compare { comparator, left, right, checked, .. } = condition {
                *checked =
                    comparator.is_ordering() && (must_be_integer(left) || must_be_integer(right));
            }
        }
        rule.can_err = can_fail(rule);
    }
}

/// Iterates over one program for each property and declared output, with only the rules and facts
/// on which that goal, the protocol or an assumption depends. Only these rules make its comparisons
/// checked.
pub fn goal_slices(program: &Program) -> impl Iterator<Item = Program> {
    let is_protocol = program.protocol_relations();
    let mut common = Vec::from_iter(RelationId::range(is_protocol.len()));
    common.retain(|&id| is_protocol[id]);
    for (premise, _) in &program.premises.assumptions {
        if let Premise::Never(rule) = premise {
            common.extend(rule.reads());
        }
    }

    let mut goals = Vec::from_iter(program.properties.iter().map(|goal| vec![goal.relation]));
    if program.outputs_declared {
        let with_choices = |&output| [&[output], &program.choices[..]].concat();
        goals.extend(program.outputs.iter().map(with_choices));
    }
    goals.into_iter().map(move |goal| {
        let is_needed = program.cone_of_influence(goal.iter().chain(&common).copied());
        slice(program, &is_needed)
    })
}

fn slice(program: &Program, is_needed: &[bool]) -> Program {
    let mut slice = program.clone();
    slice.rules.retain(|rule| is_needed[rule.head.relation]);
    slice.observers.retain(|rule| is_needed[rule.head.relation]);
    slice.facts.retain(|given| is_needed[given.fact.relation]);

    let integers = IntegerColumns::infer(&slice.relations, slice.rules_and_observers());
    for rule in slice.rules.iter_mut().chain(&mut slice.observers) {
        integers.mark_fallible(rule);
    }
    slice
}

/// Returns whether evaluating some part of a rule can raise a runtime error.
fn can_fail(rule: &Rule) -> bool {
    let in_condition = rule.conditions.iter().any(|condition| match condition {
        Condition::Compare { left, right, checked, .. } => {
            *checked || left.computes() || right.computes()
        }
        Condition::Bind { value, .. } => value.computes(),
        Condition::Member { .. } => true,
    });
    let in_negation = rule.negated_exprs().any(Expr::computes);
    let in_head = rule.head.terms.iter().any(|term| match term {
        HeadTerm::Expr(expr) => expr.computes(),
        HeadTerm::Aggregate(aggregate) => {
            aggregate.function.behavior() == AggregateBehavior::Arithmetic
        }
    });
    let in_address = matches!(&rule.head.destination, Destination::At(expr) if expr.computes());
    in_condition || in_negation || in_head || in_address
}

/// Returns for each variable whether the rule uses it in arithmetic or sums it. In
/// `size(S) + N`, that is only `N`.
fn arithmetic_operands(rule: &Rule) -> Vec<bool> {
    let mut is_operand = vec![false; rule.variables.len()];
    let operands = rule.subexpressions().flat_map(|expr| match expr {
        Expr::Negate(operand) => vec![&**operand],
        Expr::Binary(_, left, right) => vec![&**left, &**right],
        Expr::Apply(Function::Range, ends) => ends.iter().collect(),
        Expr::Constant(_) | Expr::Variable(_) | Expr::Apply(..) => Vec::new(),
    });
    for operand in operands {
        if let Expr::Variable(variable) = *operand {
            is_operand[variable] = true;
        }
    }
    for aggregate in rule.head.aggregates() {
        if aggregate.function.behavior() == AggregateBehavior::Arithmetic {
            is_operand[aggregate.variable] = true;
        }
    }
    is_operand
}
