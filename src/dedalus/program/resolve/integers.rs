//! Infers which columns must hold integers, and so which comparisons can fail (semantics §1).
//!
//! A column must hold integers if a rule uses its values in arithmetic or `sum`, or if a head
//! writes the result of arithmetic, `count` or `sum` into it. For example,
//! `next(N + 1) :- round(N);` marks the columns of both relations. The mark does not propagate to
//! further relations, so that a single rule explains each error. Locations do not count as columns
//! in either spelling.

use super::observers::RuleRole;
use super::rules::RulesByRole;
use crate::aggregate::AggregateBehavior;
use crate::function::Function;
use crate::program::{
    Condition, Destination, Expr, HeadTerm, NegatedTerm, Premise, Program, Relation, RelationId,
    Rule, Term,
};
use crate::syntax::ast::Comparator;

/// For each relation and column, whether it must hold integers.
pub(super) struct IntegerColumns(pub Vec<Vec<bool>>);

impl IntegerColumns {
    pub(super) fn infer(relations: &[Relation], rules: &RulesByRole) -> Self {
        let mut columns =
            IntegerColumns(relations.iter().map(|it| vec![false; it.arity]).collect());
        for (rules, role) in [
            (&rules.operational, RuleRole::Operational),
            (&rules.observers, RuleRole::Observer),
            (&rules.synchronous, RuleRole::Synchronous),
        ] {
            for rule in rules {
                columns.add_rule(rule, role);
            }
        }
        columns
    }

    fn add_rule(&mut self, rule: &Rule, role: RuleRole) {
        let is_operand = arithmetic_operands(rule);
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().skip(role.first_body_column()).enumerate() {
                if let Term::Variable(variable) = term
                    && is_operand[*variable]
                {
                    self.0[atom.relation][column] = true;
                }
            }
        }

        for (column, term) in rule.head.terms.iter().skip(role.first_head_column()).enumerate() {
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
    pub(crate) fn mark_fallible(&self, rule: &mut Rule, role: RuleRole) {
        let mut is_integer = vec![false; rule.variables.len()];
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().skip(role.first_body_column()).enumerate() {
                if let Term::Variable(variable) = term
                    && self.0[atom.relation].get(column) == Some(&true)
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
                let is_ordering = !matches!(comparator, Comparator::Eq | Comparator::Ne);
                *checked = is_ordering && (must_be_integer(left) || must_be_integer(right));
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
    let needed = |rules: &[Rule]| {
        rules.iter().filter(|rule| is_needed[rule.head.relation]).cloned().collect()
    };
    let mut rules = RulesByRole {
        operational: needed(&program.rules),
        observers: needed(&program.observers),
        synchronous: Vec::new(),
    };

    let integers = IntegerColumns::infer(&program.relations, &rules);
    for rule in &mut rules.operational {
        integers.mark_fallible(rule, RuleRole::Operational);
    }
    for rule in &mut rules.observers {
        integers.mark_fallible(rule, RuleRole::Observer);
    }

    let mut slice =
        Program { rules: rules.operational, observers: rules.observers, ..program.clone() };
    slice.facts.retain(|given| is_needed[given.fact.relation]);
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
    let mut negated_terms = rule.negative.iter().flat_map(|atom| &atom.terms);
    let in_negation =
        negated_terms.any(|term| matches!(term, NegatedTerm::Expr(expr) if expr.computes()));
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
    let operands = rule.exprs().flat_map(Expr::subexpressions).flat_map(|expr| match expr {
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
    for term in &rule.head.terms {
        if let HeadTerm::Aggregate(aggregate) = term
            && aggregate.function.behavior() == AggregateBehavior::Arithmetic
        {
            is_operand[aggregate.variable] = true;
        }
    }
    is_operand
}
