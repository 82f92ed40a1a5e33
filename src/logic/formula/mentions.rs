//! Collects what formulas need to know about rules: constants, arithmetic, comparisons, and searches for greater or
//! smaller values.

use dedalus::program::rule::Comparator;
use dedalus::program::{Condition, Destination, Expr, HeadTerm, NegatedTerm, RelationId, Rule, RuleKind, Term, Value};
use std::collections::BTreeSet;

/// A rule asks whether some row has a greater (or smaller) value in `column` than an expression. The values in the
/// columns `key` are given.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Beyond {
    pub relation: RelationId,
    pub column: usize,
    pub key: Vec<usize>,
    pub greatest: bool,
}

/// The parts of rules that affect their formulas.
#[derive(Debug, Default)]
pub(super) struct Mentions {
    pub values: BTreeSet<Value>,
    pub computes: bool,
    pub orders: bool,
    pub beyond: BTreeSet<Beyond>,
    pub located: bool,
}

impl Mentions {
    /// Adds the parts of a rule.
    pub fn rule(&mut self, rule: &Rule) {
        self.beyond(rule);
        self.located |= match &rule.location {
            Some(Term::Variable(variable)) => mentions(rule, variable.0),
            Some(Term::Constant(_)) => true,
            Some(Term::Anonymous) | None => {
                rule.kind == RuleKind::Async && matches!(rule.head.destination, Destination::Here)
            }
        };
        if let Some(term) = &rule.location {
            self.term(term);
        }
        for atom in &rule.positive {
            atom.terms.iter().for_each(|term| self.term(term));
        }
        for condition in &rule.conditions {
            match condition {
                Condition::Compare { comparator, left, right, .. } => {
                    self.orders |= !matches!(comparator, Comparator::Eq | Comparator::Ne);
                    self.expression(left);
                    self.expression(right);
                }
                Condition::Member { .. } => dedalus::program::rule::refused_before(),
                Condition::Bind { value, .. } => self.expression(value),
            }
        }
        for term in rule.negative.iter().flat_map(|atom| &atom.terms) {
            if let NegatedTerm::Expr(expr) = term {
                self.expression(expr);
            }
        }
        for term in &rule.head.terms {
            match term {
                HeadTerm::Expr(expr) => self.expression(expr),
                HeadTerm::Aggregate(_) => self.orders = true,
            }
        }
        if let Destination::At(expr) = &rule.head.destination {
            self.expression(expr);
        }
    }

    fn beyond(&mut self, rule: &Rule) {
        let mut fixed: BTreeSet<u32> = rule.location.iter().filter_map(variable_of).collect();
        for term in &rule.head.terms {
            match term {
                HeadTerm::Expr(expr) => fixed.extend(expr.variables().map(|variable| variable.0)),
                HeadTerm::Aggregate(_) => {}
            }
        }
        for condition in &rule.conditions {
            let Condition::Compare { comparator, left, right, .. } = condition else { continue };
            let (small, large) = match comparator {
                Comparator::Lt | Comparator::Le => (left, right),
                Comparator::Gt | Comparator::Ge => (right, left),
                Comparator::Eq | Comparator::Ne => continue,
            };
            for (side, greatest) in [(small, false), (large, true)] {
                for variable in side.variables().map(|variable| variable.0).filter(|variable| !fixed.contains(variable))
                {
                    for (index, atom) in rule.positive.iter().enumerate() {
                        let Some(column) = atom.terms.iter().position(|term| variable_of(term) == Some(variable))
                        else {
                            continue;
                        };
                        let elsewhere = |variable: u32| {
                            let others = rule.positive.iter().enumerate().filter(|(other, _)| *other != index);
                            fixed.contains(&variable)
                                || others.flat_map(|(_, atom)| &atom.terms).any(|t| variable_of(t) == Some(variable))
                        };
                        let key = (0..atom.terms.len())
                            .filter(|other| match atom.terms[*other] {
                                Term::Constant(_) => true,
                                Term::Variable(other) => other.0 != variable && elsewhere(other.0),
                                Term::Anonymous => false,
                            })
                            .collect();
                        self.beyond.insert(Beyond { relation: atom.relation, column, key, greatest });
                    }
                }
            }
        }
    }

    fn term(&mut self, term: &Term) {
        if let Term::Constant(value) = term {
            self.values.insert(*value);
        }
    }

    fn expression(&mut self, expr: &Expr) {
        match expr {
            Expr::Constant(value) => {
                self.values.insert(*value);
            }
            Expr::Variable(_) => {}
            Expr::Apply(..) => dedalus::program::rule::refused_before(),
            Expr::Negate(inner) => {
                self.computes = true;
                self.expression(inner);
            }
            Expr::Binary(_, left, right) => {
                self.computes = true;
                self.expression(left);
                self.expression(right);
            }
        }
    }
}
/// Returns whether a rule uses the variable of its location anywhere else.
fn mentions(rule: &Rule, variable: u32) -> bool {
    let in_expr = |expr: &Expr| expr.variables().any(|other| other.0 == variable);
    rule.positive.iter().flat_map(|atom| &atom.terms).any(|term| variable_of(term) == Some(variable))
        || rule.negative.iter().flat_map(|atom| &atom.terms).any(|term| match term {
            NegatedTerm::Expr(expr) => in_expr(expr),
            NegatedTerm::Existential(_) => false,
        })
        || rule.conditions.iter().any(|condition| match condition {
            Condition::Compare { left, right, .. } => in_expr(left) || in_expr(right),
            Condition::Member { .. } => dedalus::program::rule::refused_before(),
            Condition::Bind { value, .. } => in_expr(value),
        })
        || matches!(&rule.head.destination, Destination::At(expr) if in_expr(expr))
        || rule.head.terms.iter().any(|term| match term {
            HeadTerm::Expr(expr) => in_expr(expr),
            HeadTerm::Aggregate(aggregate) => aggregate.variable.0 == variable,
        })
}

pub(super) fn variable_of(term: &Term) -> Option<u32> {
    match term {
        Term::Variable(variable) => Some(variable.0),
        Term::Constant(_) | Term::Anonymous => None,
    }
}
