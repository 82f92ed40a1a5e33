//! Infers which columns must hold integers, and so which comparisons can fail (semantics §1).
//!
//! There are two reasons. Either a rule computes with a variable that a positive atom binds in this
//! column, by arithmetic or `sum`. Or a head writes the result of arithmetic, `count` or `sum`
//! there. The property does not propagate from one relation to another, so that an error is always
//! explained by a single rule. Locations do not count as columns in either spelling.

use super::Rules;
use crate::aggregate::Behavior;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Condition, Destination, Expr, Head, HeadTerm, NegatedTerm, Relation, RelationId, Rule, Term,
    VariableId,
};
use crate::source::Span;
use crate::syntax::ast::Comparator;

/// For each relation and column, the position of the rule or head that requires integers.
pub struct IntegerColumns {
    places: Vec<Vec<Option<Span>>>,
}

impl IntegerColumns {
    pub fn infer(relations: &[Relation], rules: &Rules) -> Self {
        let places = relations.iter().map(|relation| vec![None; relation.arity]).collect();
        let mut columns = IntegerColumns { places };
        rules.operational.iter().for_each(|rule| columns.read(rule, 0, 0));
        rules.observers.iter().for_each(|rule| columns.read(rule, 1, 1));
        rules.synchronous.iter().for_each(|rule| columns.read(rule, 1, 0));
        columns
    }

    /// Returns the position of the rule or head that requires integers in a column, if there is
    /// one.
    pub fn place(&self, relation: RelationId, column: usize) -> Option<Span> {
        self.places[relation.0 as usize].get(column).copied().flatten()
    }

    /// Returns for each relation and column whether it must hold integers.
    pub fn columns(&self) -> Vec<Vec<bool>> {
        self.places.iter().map(|columns| columns.iter().map(Option::is_some).collect()).collect()
    }

    /// `skip` is 1 if body atoms have their location as first term. `head_skip` is the same for the
    /// head.
    fn read(&mut self, rule: &Rule, skip: usize, head_skip: usize) {
        let operands = operands(rule);
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().skip(skip).enumerate() {
                if let Term::Variable(variable) = term
                    && operands[variable.0 as usize]
                {
                    self.places[atom.relation.0 as usize][column].get_or_insert(rule.span);
                }
            }
        }
        for (column, term) in rule.head.terms.iter().skip(head_skip).enumerate() {
            let integer = match term {
                HeadTerm::Expr(expr) => expr.is_arithmetic(),
                HeadTerm::Aggregate(aggregate) => {
                    !matches!(aggregate.function.behavior(), Behavior::Best(_))
                }
            };
            if integer {
                self.places[rule.head.relation.0 as usize][column].get_or_insert(rule.head.span);
            }
        }
    }

    /// Sets [`Rule::can_err`], and `checked` for the comparisons of the rule. `skip` is 1 if body
    /// atoms have their location as first term.
    pub fn mark(&self, rule: &mut Rule, skip: usize) {
        let mut integer = vec![false; rule.variables.len()];
        for atom in &rule.positive {
            for (column, term) in atom.terms.iter().skip(skip).enumerate() {
                if let Term::Variable(variable) = term {
                    integer[variable.0 as usize] |= self.place(atom.relation, column).is_some();
                }
            }
        }
        let integral = |expr: &Expr| match expr {
            Expr::Variable(variable) => integer[variable.0 as usize],
            Expr::Constant(_) | Expr::Apply(..) => false,
            Expr::Negate(_) | Expr::Binary(..) => true,
        };
        let mut can_err = can_err_outside_conditions(&rule.head, rule);
        for condition in &mut rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, checked, .. } => {
                    let ordering = !matches!(comparator, Comparator::Eq | Comparator::Ne);
                    *checked = ordering && (integral(left) || integral(right));
                    can_err |= *checked || left.computes() || right.computes();
                }
                Condition::Bind { value, .. } => can_err |= value.computes(),
                Condition::Member { .. } => can_err = true,
            }
        }
        rule.can_err = can_err;
    }
}

/// The warning about a symbol in a fact where rules require an integer.
pub fn symbol_in_fact(name: &str, relation: &str, at: Span, place: Span) -> Diagnostic {
    let message =
        format!("the symbol `{name}` is in a column of `{relation}` that must hold integers");
    Diagnostic::at(codes::SYMBOL_AMONG_INTEGERS, at, message, "not an integer")
        .with(place, "this needs integers")
}

fn can_err_outside_conditions(head: &Head, rule: &Rule) -> bool {
    let terms = head.terms.iter().any(|term| match term {
        HeadTerm::Expr(expr) => expr.computes(),
        HeadTerm::Aggregate(aggregate) => aggregate.function.behavior() == Behavior::Arithmetic,
    });
    let negated = rule
        .negative
        .iter()
        .flat_map(|atom| &atom.terms)
        .any(|term| matches!(term, NegatedTerm::Expr(expr) if expr.computes()));
    terms || negated || matches!(&head.destination, Destination::At(expr) if expr.computes())
}

/// Returns for each variable whether the rule uses it in arithmetic.
fn operands(rule: &Rule) -> Vec<bool> {
    let mut found = vec![false; rule.variables.len()];
    let parts = rule.exprs().flat_map(Expr::parts);
    for variable in parts.filter(|expr| expr.is_arithmetic()).flat_map(Expr::variables) {
        found[index(variable)] = true;
    }
    for term in &rule.head.terms {
        if let HeadTerm::Aggregate(aggregate) = term
            && aggregate.function.behavior() == Behavior::Arithmetic
        {
            found[index(aggregate.variable)] = true;
        }
    }
    found
}

fn index(variable: VariableId) -> usize {
    variable.0 as usize
}
