//! Keeps `{}` out of the places where it would make a rule nonmonotonic (lattices §4).
//!
//! In the types `max` and `min`, `{}` is ⊥, but comparisons and the functions `min` and `max` put
//! it between tuples and other sets. So `S >= 100` would be true of a record's field that is still
//! ⊥, and become false when the field gets the value 1. A fact whose lattice column is ⊥ counts as
//! absent, and likewise a rule does not apply if it would order ⊥ together with a value that grows.

use super::Checker;
use dedalus::function::Function;
use dedalus::lattice::Lattice;
use dedalus::program::{Comparator, Condition, Expr, Relation, Rule, Term, Value, VariableId};

impl Checker<'_> {
    /// Returns the conditions `E != {}` that a checked rule needs.
    pub(super) fn bottom_guards(&self, rule: &Rule, relations: &[Relation]) -> Vec<Condition> {
        let mut ordered: Vec<&Expr> =
            rule.exprs().flat_map(|expr| self.ordered_operands(expr)).collect();
        for condition in &rule.conditions {
            if let Condition::Compare { left, right, .. } = condition {
                for side in [left, right] {
                    if self.grows_in_total_order(side) {
                        ordered.extend(self.parts_to_guard(side));
                    }
                }
            }
        }

        // A value that comes straight from a lattice column is never ⊥.
        let is_never_bottom = |variable| {
            let mut lattice_atoms =
                rule.positive.iter().filter(|atom| relations[atom.relation].lattice.is_some());
            lattice_atoms.any(|atom| atom.terms.last() == Some(&Term::Variable(variable)))
        };
        let guard = |expr: &Expr| Condition::Compare {
            comparator: Comparator::Ne,
            left: expr.clone(),
            right: Expr::Constant(Value::set(Vec::new()).expect("the empty set is small")),
            checked: false,
            span: rule.span,
        };
        ordered
            .into_iter()
            .filter(|expr| !self.is_size(expr) && may_be_bottom(expr, &is_never_bottom))
            .map(guard)
            .collect()
    }

    /// Returns the operands that a call with a growing result compares: those of `min` and `max`,
    /// and the totally ordered arguments of declared functions.
    pub(super) fn ordered_operands<'e>(&self, expr: &'e Expr) -> Vec<&'e Expr> {
        let mut operands = Vec::new();
        for part in expr
            .subexpressions()
            .filter(|part| self.infer(part).is_ok_and(|inferred| inferred.grows))
        {
            match part {
                Expr::Apply(Function::Min | Function::Max, _) => {
                    operands.extend(self.parts_to_guard(part))
                }
                Expr::Apply(Function::UserDefined(declared), arguments) => {
                    for (argument, lattice) in arguments.iter().zip(&declared.definition.parameters)
                    {
                        if lattice.as_ref().is_some_and(Lattice::is_total) {
                            operands.extend(self.parts_to_guard(argument));
                        }
                    }
                }
                _ => {}
            }
        }
        operands
    }

    /// Returns the parts of an operand that need a guard.
    ///
    /// Integers sort below `{}`. So `max(X, 1 / N)` is `{}` only if `X` is, and `min(X, 1 / N)`
    /// never is. The arithmetic must stay out of the guard, because conditions are evaluated before
    /// negated atoms: the guard could divide by an `N` of 0 that a `notin` would have excluded.
    fn parts_to_guard<'e>(&self, expr: &'e Expr) -> Vec<&'e Expr> {
        let Expr::Apply(function @ (Function::Min | Function::Max), parts) = expr else {
            return vec![expr];
        };
        let has_integer = parts.iter().any(|part| {
            part.is_arithmetic()
                || self.is_size(part)
                || matches!(part, Expr::Constant(Value::Int(_)))
        });
        if self.grows_in_total_order(expr) || (has_integer && *function == Function::Max) {
            parts.iter().flat_map(|part| self.parts_to_guard(part)).collect()
        } else if has_integer {
            Vec::new()
        } else {
            vec![expr]
        }
    }

    fn grows_in_total_order(&self, expr: &Expr) -> bool {
        self.infer(expr).is_ok_and(|inferred| {
            inferred.grows && inferred.lattice.as_ref().is_some_and(Lattice::is_total)
        })
    }
}

/// Returns whether an expression can be `{}`, given the variables that cannot.
pub(super) fn may_be_bottom(expr: &Expr, is_never_bottom: &dyn Fn(VariableId) -> bool) -> bool {
    match expr {
        Expr::Constant(value) => value.elements() == Some(&[]),
        Expr::Variable(variable) => !is_never_bottom(*variable),
        Expr::Negate(_)
        | Expr::Binary(..)
        | Expr::Apply(Function::Size | Function::Sum | Function::Tuple, _) => false,
        Expr::Apply(..) => true,
    }
}
