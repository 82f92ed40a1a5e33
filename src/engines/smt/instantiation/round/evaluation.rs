//! Evaluates terms in two ways: in the solver's model, where each ground term has a value, and on
//! the [noted facts](super) alone, where a value can be unknown as in Kleene's three-valued logic.
//!
//! The *noted* facts are the part of the model that the round has found relevant so far, together
//! with what it has tentatively derived from that part.

use super::{Binding, CachedValue, InstantiationRound};
use crate::instantiation::arena::{FunctionId, InternedHead, TermRef};
use crate::terms::SmtOperator;

// All values of a model are encoded as integers, including truth values.
pub(super) const FALSE: i64 = 0;
pub(super) const TRUE: i64 = 1;

const EVALUATIONS_PER_WORK_UNIT: u64 = 8;

/// Apart from `and` and `or`, no operator has more operands than `ite`.
const MAX_OPERANDS: usize = 3;

/// What to make of an atom that is not among the noted facts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum World {
    /// Its value is unknown.
    Open,
    /// It is false, provided that its arguments have known values.
    Closed,
}

impl InstantiationRound<'_> {
    /// Returns the value of a ground term in the solver's model.
    pub(super) fn model_value(&mut self, term: TermRef) -> i64 {
        if let Some(cached) = self.model_values.get(&term) {
            return cached.value;
        }
        self.table.work += 1;

        let parts = self.table.arena.parts(term).to_vec();
        let value = match self.table.arena.head(term) {
            InternedHead::Integer(value) => value,
            InternedHead::Operator(SmtOperator::And) => {
                truth_value(parts.iter().all(|&part| self.model_value(part) == TRUE))
            }
            InternedHead::Operator(SmtOperator::Or) => {
                truth_value(parts.iter().any(|&part| self.model_value(part) == TRUE))
            }
            InternedHead::Operator(operator) => {
                let operands: Vec<i64> = parts.iter().map(|&part| self.model_value(part)).collect();
                apply_operator(operator, &operands)
            }
            InternedHead::Function(_) | InternedHead::Slot(_) => {
                self.solver.value(&self.table.arena, term)
            }
        };
        self.model_values.insert(term, CachedValue { value, is_noted: false });
        value
    }

    /// Returns the value of a term if the noted facts determine it.
    pub(super) fn noted_value(&mut self, term: TermRef, binding: &Binding) -> Option<i64> {
        self.evaluate(term, binding, World::Open)
    }

    /// Like [`Self::noted_value`], with a choice of what other atoms mean.
    pub(super) fn evaluate(
        &mut self,
        term: TermRef,
        binding: &Binding,
        world: World,
    ) -> Option<i64> {
        if let Some(cached) = self.model_values.get(&term)
            && cached.is_noted
        {
            return Some(cached.value);
        }
        self.evaluations += 1;
        if self.evaluations.is_multiple_of(EVALUATIONS_PER_WORK_UNIT) {
            self.table.work += 1;
        }

        match self.table.arena.head(term) {
            InternedHead::Slot(slot) => binding[slot].map(|bound| bound.value),
            InternedHead::Integer(value) => Some(value),
            InternedHead::Operator(SmtOperator::And) => {
                self.evaluate_connective(term, FALSE, binding, world)
            }
            InternedHead::Operator(SmtOperator::Or) => {
                self.evaluate_connective(term, TRUE, binding, world)
            }
            InternedHead::Operator(operator) => {
                let mut buffer = [0; MAX_OPERANDS];
                let operands = &mut buffer[..self.table.arena.parts(term).len()];
                for (index, operand) in operands.iter_mut().enumerate() {
                    *operand =
                        self.evaluate(self.table.arena.parts(term)[index], binding, world)?;
                }
                Some(apply_operator(operator, operands))
            }
            InternedHead::Function(function) => {
                self.evaluate_application(term, function, binding, world)
            }
        }
    }

    /// Evaluates an `and` or an `or`, which a single operand with the value `decisive` decides.
    fn evaluate_connective(
        &mut self,
        term: TermRef,
        decisive: i64,
        binding: &Binding,
        world: World,
    ) -> Option<i64> {
        let mut has_unknown_operand = false;
        for index in 0..self.table.arena.parts(term).len() {
            match self.evaluate(self.table.arena.parts(term)[index], binding, world) {
                Some(value) if value == decisive => return Some(decisive),
                Some(_) => {}
                None => has_unknown_operand = true,
            }
        }
        if has_unknown_operand { None } else { Some(negate(decisive)) }
    }

    fn evaluate_application(
        &mut self,
        term: TermRef,
        function: FunctionId,
        binding: &Binding,
        world: World,
    ) -> Option<i64> {
        if let Some(&(_, value)) = self.witnesses.iter().find(|&&(skolem, _)| skolem == term) {
            return Some(value);
        }
        // A constant, such as the name of a node, has its value whether or not it is noted.
        if self.table.arena.parts(term).is_empty() && !self.table.arena.is_predicate(function) {
            return Some(self.model_value(term));
        }

        let arguments = self.evaluate_arguments(term, binding, world)?;
        match self.find_fact(function, &arguments) {
            Some(fact) => Some(self.facts[fact].value),
            None if world == World::Closed && self.table.arena.is_predicate(function) => {
                Some(FALSE)
            }
            None => None,
        }
    }

    /// Returns the values of the arguments of a term, if the noted facts determine all of them.
    pub(super) fn evaluate_arguments(
        &mut self,
        term: TermRef,
        binding: &Binding,
        world: World,
    ) -> Option<Vec<i64>> {
        let arity = self.table.arena.parts(term).len();
        (0..arity)
            .map(|index| self.evaluate(self.table.arena.parts(term)[index], binding, world))
            .collect()
    }
}

/// Applies an operator other than `and` and `or`. Saturating is harmless, because these values only
/// guide the selection of instances.
fn apply_operator(operator: SmtOperator, operands: &[i64]) -> i64 {
    match (operator, operands) {
        (SmtOperator::Not, &[operand]) => negate(operand),
        (SmtOperator::Equal, &[left, right]) => truth_value(left == right),
        (SmtOperator::AtMost, &[left, right]) => truth_value(left <= right),
        (SmtOperator::Add, &[left, right]) => left.saturating_add(right),
        (SmtOperator::Subtract, &[left, right]) => left.saturating_sub(right),
        (SmtOperator::Multiply, &[left, right]) => left.saturating_mul(right),
        (SmtOperator::Divide, &[left, right]) => left.div_euclid(right),
        (SmtOperator::IfThenElse, &[TRUE, then, _]) => then,
        (SmtOperator::IfThenElse, &[_, _, otherwise]) => otherwise,
        // This leaves `Ask`, which has the value of its operand.
        _ => operands[0],
    }
}

fn truth_value(is_true: bool) -> i64 {
    if is_true { TRUE } else { FALSE }
}

fn negate(value: i64) -> i64 {
    TRUE - value
}
