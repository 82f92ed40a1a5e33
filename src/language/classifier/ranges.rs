//! Finds the variables of a rule that have an upper bound, a lower bound, or finitely many values.
//!
//! A value is *fixed* if it comes from a constant, a column of an EDB relation, or a location. Each
//! instance has finitely many such values, and rules do not add any. A variable N is bounded by
//! conditions such as `N < 10`, `N + 1 <= M` with fixed M, or `M = N + 1, M < 10`. No other
//! conditions are considered, so a variable without a known bound may still have one.
//!
//! An upper bound counts only if it is an integer. All integers are below every symbol, so `N < L`
//! allows infinitely many values if an instance gives L a symbol, and infinitely many tuples lie
//! between two others. A lower bound needs no such condition: it is used only for a variable that
//! is known to be an integer, and no integer is above another kind of value.

use dedalus::function::Function;
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{Condition, Expr, Program, Rule, Term, Value, VariableId};

/// An expression of the form "variable plus constant".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Linear {
    /// The variable. It gets its value from a positive atom, from the location, or from an
    /// expression that is not of this form.
    pub root: VariableId,
    /// The constant.
    pub offset: i128,
}

/// The known bounds of the variables of a rule.
#[derive(Debug, Clone)]
pub(crate) struct Ranges {
    /// Each variable in terms of its root. After `M = N + 1`, the root of M is N.
    linear: Vec<Linear>,
    /// Whether a root has an upper bound.
    upper: Vec<bool>,
    /// Whether a root has a lower bound.
    lower: Vec<bool>,
    /// Whether the variable is an integer whenever the rule derives a fact without a runtime error.
    integer: Vec<bool>,
}

impl Ranges {
    /// Analyzes a rule, in time linear in its size.
    pub(crate) fn of(program: &Program, rule: &Rule) -> Self {
        let count = rule.variables.len();
        let linear = VariableId::range(count).map(|root| Linear { root, offset: 0 }).collect();
        let mut ranges = Ranges {
            linear,
            upper: vec![false; count],
            lower: vec![false; count],
            integer: vec![false; count],
        };

        // Arithmetic fails on all other values. A pattern may reject a value before it evaluates
        // its expressions, but then the rule derives nothing.
        for operand in rule.subexpressions().flat_map(operands) {
            if let Expr::Variable(variable) = operand {
                ranges.integer[*variable] = true;
            }
        }

        if let Some(Term::Variable(location)) = rule.location {
            ranges.mark_finite(location);
        }
        for atom in rule.positive.iter().filter(|atom| program.is_edb(atom.relation)) {
            for term in &atom.terms {
                if let Term::Variable(variable) = term {
                    ranges.mark_finite(*variable);
                }
            }
        }

        // Bindings come first, because a comparison bounds the root of its variable.
        for condition in &rule.conditions {
            ranges.bind(condition);
        }
        for condition in &rule.conditions {
            if let Condition::Compare { comparator, left, right, checked, .. } = condition {
                ranges.record_bound(left, *comparator, right, *checked);
                ranges.record_bound(right, comparator.mirrored(), left, *checked);
            }
        }
        ranges
    }

    /// Returns `expr` as variable plus constant, or `None` if it does not have this form. A
    /// constant alone does not have it.
    pub(crate) fn linear(&self, expr: &Expr) -> Option<Linear> {
        // Sums associate to the left, so only left operands can be sums.
        let mut offset: i128 = 0;
        let mut remaining = expr;
        loop {
            match remaining {
                Expr::Variable(variable) => {
                    let base = self.linear[*variable];
                    return Some(Linear {
                        root: base.root,
                        offset: base.offset.checked_add(offset)?,
                    });
                }
                Expr::Binary(BinaryOperator::Add, left, right) => match (&**left, &**right) {
                    (rest, Expr::Constant(Value::Int(c)))
                    | (Expr::Constant(Value::Int(c)), rest) => {
                        offset = offset.checked_add(i128::from(*c))?;
                        remaining = rest;
                    }
                    _ => return None,
                },
                Expr::Binary(BinaryOperator::Subtract, rest, right) => match &**right {
                    Expr::Constant(Value::Int(c)) => {
                        offset = offset.checked_sub(i128::from(*c))?;
                        remaining = rest;
                    }
                    _ => return None,
                },
                _ => return None,
            }
        }
    }

    /// Returns whether the variable has an upper bound that the rules cannot change.
    pub(crate) fn has_upper(&self, variable: VariableId) -> bool {
        self.upper[self.linear[variable].root]
    }

    /// Returns whether the variable has a lower bound that the rules cannot change.
    pub(crate) fn has_lower(&self, variable: VariableId) -> bool {
        self.lower[self.linear[variable].root]
    }

    /// Returns whether the variable has finitely many values.
    pub(crate) fn is_finite(&self, variable: VariableId) -> bool {
        self.has_upper(variable) && self.has_lower(variable)
    }

    /// Returns whether the expression has finitely many values because each of its variables has.
    pub(crate) fn is_finite_expr(&self, expr: &Expr) -> bool {
        unbounded_variables(expr).into_iter().all(|variable| self.is_finite(variable))
    }

    /// Returns whether the expression is an integer whenever the rule derives a fact without a
    /// runtime error.
    pub(crate) fn is_integer(&self, expr: &Expr) -> bool {
        match expr {
            Expr::Constant(value) => value.integer().is_some(),
            Expr::Variable(variable) => self.integer[*variable],
            Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(Function::Size | Function::Sum, _) => {
                true
            }
            Expr::Apply(Function::Min, parts) => parts.iter().any(|part| self.is_integer(part)),
            Expr::Apply(..) => false,
        }
    }

    /// Passes what is known about a value on to the variables that a condition binds to it.
    fn bind(&mut self, condition: &Condition) {
        match condition {
            Condition::Member { pattern, value, .. } if self.is_finite_expr(value) => {
                for variable in pattern.binds() {
                    self.mark_finite(variable);
                }
            }
            Condition::Bind { variable, value, .. } => {
                if self.is_integer(value) {
                    self.integer[*variable] = true;
                }
                if let Some(linear) = self.linear(value) {
                    self.linear[*variable] = linear;
                } else if self.is_finite_expr(value) {
                    self.mark_finite(*variable);
                }
            }
            Condition::Member { .. } | Condition::Compare { .. } => {}
        }
    }

    /// Records that a variable has finitely many values.
    fn mark_finite(&mut self, variable: VariableId) {
        let root = self.linear[variable].root;
        self.upper[root] = true;
        self.lower[root] = true;
    }

    /// Records the bound from a condition such as `N < 10`, where `bounded` is `N` and `limit` is
    /// `10`. A `checked` comparison is a runtime error unless both sides are integers or neither
    /// is.
    fn record_bound(
        &mut self,
        bounded: &Expr,
        comparator: Comparator,
        limit: &Expr,
        checked: bool,
    ) {
        let Some(Linear { root, .. }) = self.linear(bounded) else { return };
        if !self.is_finite_expr(limit) {
            return;
        }

        match comparator {
            Comparator::Lt | Comparator::Le => {
                let is_integer_limit =
                    self.is_integer(limit) || (checked && self.is_integer(bounded));
                if is_integer_limit {
                    self.upper[root] = true;
                }
            }
            Comparator::Gt | Comparator::Ge => self.lower[root] = true,
            Comparator::Eq => {
                self.upper[root] = true;
                self.lower[root] = true;
            }
            Comparator::Ne => {}
        }
    }
}

/// Returns the operands of an arithmetic operation, and nothing for other expressions.
fn operands(expr: &Expr) -> Vec<&Expr> {
    match expr {
        Expr::Negate(operand) => vec![operand],
        Expr::Binary(_, left, right) => vec![left, right],
        Expr::Constant(_) | Expr::Variable(_) | Expr::Apply(..) => Vec::new(),
    }
}

/// Returns the variables through which an expression may have infinitely many values, perhaps with
/// repetitions. Variables inside `… % c` with a constant c are omitted.
pub(crate) fn unbounded_variables(expr: &Expr) -> Vec<VariableId> {
    let mut variables = Vec::new();
    let mut stack = vec![expr];
    while let Some(expr) = stack.pop() {
        match expr {
            Expr::Constant(_) => {}
            Expr::Variable(variable) => variables.push(*variable),
            Expr::Negate(inner) => stack.push(inner),
            Expr::Binary(BinaryOperator::Remainder, _, divisor)
                if matches!(**divisor, Expr::Constant(_)) => {}
            Expr::Binary(_, left, right) => stack.extend([&**left, &**right]),
            Expr::Apply(_, parts) => stack.extend(parts),
        }
    }
    variables
}
