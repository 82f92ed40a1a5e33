//! Compiles the *conditions* of a body, by which we mean everything except its positive atoms.
//!
//! By definition, conditions are evaluated after all positive atoms (semantics §1, *Evaluation*).
//! Testing them earlier is faster, but the bindings that reach an expression determine which
//! runtime errors occur. In `p(X) :- q(X), r(X), 6 / X > 1;`, dividing before the join with `r`
//! would fail on `q(0)` even if `r(0)` does not hold.
//!
//! So only the conditions before the first one that can raise an error are *movable*. That one and
//! all later ones are *pinned*: they follow the last positive atom, in the order of the definition.

use super::{JoinOperation, KeyOperand, Probe, can_match};
use dedalus::program::{Condition, Expr, NegatedAtom, NegatedTerm, Program, Rule, VariableId};

/// The conditions of one rule. The definition evaluates `movable` and then `pinned`, in order.
#[derive(Debug, Default)]
pub(super) struct BodyConditions {
    pub movable: Vec<JoinOperation>,
    pub pinned: Vec<JoinOperation>,
    /// The number of registers: one for each variable, and one for each computed argument of a
    /// negated atom.
    pub register_count: usize,
}

impl BodyConditions {
    pub(super) fn compile(program: &Program, rule: &Rule) -> Self {
        let mut conditions = Self { register_count: rule.variables.len(), ..Self::default() };
        for condition in &rule.conditions {
            let operation = to_operation(condition.clone());
            if can_raise_error(condition) {
                conditions.pinned.push(operation);
            } else {
                conditions.push_infallible(operation);
            }
        }

        for atom in &rule.negative {
            // The arguments are computed even if the atom cannot match, because they may raise an
            // error.
            let probe = conditions.compile_negated_atom(atom);
            if can_match(program, atom.relation, atom.terms.len(), atom.time) {
                conditions.push_infallible(JoinOperation::Absent(probe));
            }
        }
        conditions
    }

    /// Adds an operation that cannot raise an error. After a pinned one, it is pinned too, because
    /// testing it earlier could discard a binding on which the pinned operation raises an error.
    fn push_infallible(&mut self, operation: JoinOperation) {
        if self.pinned.is_empty() {
            self.movable.push(operation);
        } else {
            self.pinned.push(operation);
        }
    }

    /// Adds the operations that compute the arguments of `atom`, and returns its probe.
    fn compile_negated_atom(&mut self, atom: &NegatedAtom) -> Probe {
        let mut key = Vec::new();
        let mut equal_columns = Vec::new();
        // Each existential variable, with the first column in which it occurs.
        let mut existentials: Vec<(u32, usize)> = Vec::new();

        for (column, term) in atom.terms.iter().enumerate() {
            match term {
                NegatedTerm::Expr(argument) => key.push((column, self.compile_argument(argument))),
                NegatedTerm::Existential(variable) => {
                    match existentials.iter().find(|(seen, _)| seen == variable) {
                        Some(&(_, first_column)) => equal_columns.push((first_column, column)),
                        None => existentials.push((*variable, column)),
                    }
                }
            }
        }

        Probe {
            relation: atom.relation,
            key: key.into(),
            equal_columns: equal_columns.into(),
            index: None,
        }
    }

    /// A computed argument, as in `notin p(X + 1)`, is assigned to a fresh register.
    fn compile_argument(&mut self, argument: &Expr) -> KeyOperand {
        match argument {
            Expr::Constant(value) => KeyOperand::Constant(*value),
            Expr::Variable(variable) => KeyOperand::Register(*variable),
            _ => {
                let register = VariableId(self.register_count as u32);
                self.register_count += 1;
                self.pinned.push(JoinOperation::Assign(register, argument.clone()));
                KeyOperand::Register(register)
            }
        }
    }
}

fn to_operation(condition: Condition) -> JoinOperation {
    match condition {
        Condition::Compare { comparator, left, right, checked, .. } => {
            JoinOperation::Compare { comparator, left, right, checks_types: checked }
        }
        Condition::Bind { variable, value, .. } => JoinOperation::Assign(variable, value),
        Condition::Member { pattern, value, each, .. } => {
            JoinOperation::Match { pattern, value, each_element: each }
        }
    }
}

/// Whether evaluating a condition might raise a runtime error.
fn can_raise_error(condition: &Condition) -> bool {
    match condition {
        Condition::Compare { comparator, left, right, checked, .. } => {
            left.computes() || right.computes() || (*checked && comparator.is_ordering())
        }
        Condition::Bind { value, .. } => value.computes(),
        Condition::Member { .. } => true,
    }
}
