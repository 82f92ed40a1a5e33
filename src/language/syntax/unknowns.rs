//! Unknown inputs: constants `?v`, facts that may be absent (`maybe`), and assumptions about them
//! (`assume`).
//!
//! A program with unknown inputs stands for a set of programs, one for each valuation. A valuation
//! is written like the body of a rule: `?v == 1, p(#a, x), notin q(#a, y)`. It gives each constant
//! a value, and says which of the `maybe` facts are present.

use crate::ast::{
    Assumption, Atom, BinaryOperator, Comparator, Expr, ExprKind, LiteralKind, TermKind,
};
use crate::constant::Constant;
use crate::source::Span;
use itertools::Itertools;
use std::collections::BTreeMap;
use std::fmt;

/// The unknown inputs of a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Unknowns {
    /// The unknown constants: name without question mark, and first position. Sorted by first
    /// appearance in a fact.
    pub constants: Vec<(String, Span)>,
    /// The `maybe` facts, in source order.
    pub facts: Vec<Atom>,
    /// The assumptions about the constants, in source order.
    pub assumptions: Vec<Assumption>,
}

/// Values for all unknown inputs of a program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Valuation {
    /// The value of each constant, by name: an integer or a symbol.
    pub constants: BTreeMap<String, TermKind>,
    /// Whether each fact is present, with the indices of [`Unknowns::facts`].
    pub is_present: Vec<bool>,
}

/// Returns whether a symbol looks like a *stand-in*, which takes the place of an unknown constant
/// while a program is checked for errors.
pub fn is_stand_in(symbol: &str) -> bool {
    symbol.starts_with('?')
}

impl Unknowns {
    /// Returns whether the program has no unknown inputs.
    pub fn is_empty(&self) -> bool {
        self.constants.is_empty() && self.facts.is_empty()
    }

    /// Returns the same unknown inputs, but only the first of several `maybe` facts with the same
    /// text.
    #[must_use]
    pub fn distinct(&self) -> Unknowns {
        let facts = self.facts.iter().unique_by(|fact| fact.to_string()).cloned().collect();
        Unknowns { facts, ..self.clone() }
    }

    /// Converts a valuation of `distinct`, the result of [`Self::distinct`], into a valuation of
    /// `self`, in which facts with the same text are all present or all absent.
    #[must_use]
    pub fn valuation_from_distinct(&self, distinct: &Unknowns, valuation: &Valuation) -> Valuation {
        let is_present =
            |fact: &Atom| distinct.fact_index(fact).is_none_or(|index| valuation.is_present[index]);
        Valuation {
            constants: valuation.constants.clone(),
            is_present: self.facts.iter().map(is_present).collect(),
        }
    }

    /// The index of the first fact with the same text as `atom`.
    fn fact_index(&self, atom: &Atom) -> Option<usize> {
        self.facts.iter().position(|known| have_same_text(known, atom))
    }

    /// Converts the literals of a valuation. Each unknown must have exactly one value.
    ///
    /// # Errors
    /// Returns one sentence that describes the problem.
    pub fn read_valuation(&self, literals: &[LiteralKind]) -> Result<Valuation, String> {
        let mut constants = BTreeMap::new();
        let mut presence = vec![None; self.facts.len()];
        for literal in literals {
            match literal {
                LiteralKind::Comparison(left, Comparator::Eq, right) => {
                    self.assign_constant(left, right, &mut constants)?;
                }
                LiteralKind::Positive(atom) | LiteralKind::Negative(atom) => {
                    let is_present = matches!(literal, LiteralKind::Positive(_));
                    self.assign_fact(atom, is_present, &mut presence)?;
                }
                LiteralKind::Comparison(..)
                | LiteralKind::Member(..)
                | LiteralKind::NonMember(..)
                | LiteralKind::Forall(..) => {
                    return Err(format!("expected `?v == value` or a fact, found `{literal}`"));
                }
            }
        }

        // Check that nothing is left out.
        for (name, _) in &self.constants {
            if !constants.contains_key(name) {
                return Err(format!("no value for `?{name}`"));
            }
        }
        let mut decided = Vec::new();
        for (fact, is_present) in self.facts.iter().zip(presence) {
            let Some(is_present) = is_present else {
                return Err(format!("it does not say whether `{fact}` is given"));
            };
            decided.push(is_present);
        }
        Ok(Valuation { constants, is_present: decided })
    }

    /// Records the equation `left == right` of a valuation in `constants`.
    fn assign_constant(
        &self,
        left: &Expr,
        right: &Expr,
        constants: &mut BTreeMap<String, TermKind>,
    ) -> Result<(), String> {
        let ExprKind::Term(TermKind::Unknown(name)) = &left.kind else {
            return Err(format!("expected an unknown before `==`, found `{left}`"));
        };
        let ExprKind::Term(value @ TermKind::Constant(_)) = &right.kind else {
            let expected = format!("an integer or a symbol as the value of `?{name}`");
            return Err(format!("expected {expected}, found `{right}`"));
        };
        if !self.constants.iter().any(|(known, _)| known == name) {
            return Err(format!("the program has no unknown `?{name}`"));
        }
        if constants.contains_key(name) {
            return Err(format!("`?{name}` is given two values"));
        }
        constants.insert(name.clone(), value.clone());
        Ok(())
    }

    /// Records whether the `maybe` facts with the text of `atom` are present. `presence` has `None`
    /// for each fact that the valuation has not mentioned yet.
    fn assign_fact(
        &self,
        atom: &Atom,
        is_present: bool,
        presence: &mut [Option<bool>],
    ) -> Result<(), String> {
        let indices: Vec<usize> =
            self.facts.iter().positions(|fact| have_same_text(fact, atom)).collect();
        if indices.is_empty() {
            return Err(format!("the program has no fact `maybe {atom}`"));
        }
        for index in indices {
            if presence[index] == Some(!is_present) {
                return Err(format!("`{atom}` is listed as both present and absent"));
            }
            presence[index] = Some(is_present);
        }
        Ok(())
    }

    /// Returns the first assumption that the valuation violates, if any.
    pub fn violated_assumption(&self, valuation: &Valuation) -> Option<&Assumption> {
        self.assumptions.iter().find(|assumption| !valuation.satisfies(assumption))
    }

    /// Returns the valuation as text. Its literals can be converted back with
    /// [`Unknowns::read_valuation`].
    pub fn show(&self, valuation: &Valuation) -> String {
        let mut literals = Vec::new();
        for (name, _) in &self.constants {
            if let Some(value) = valuation.constants.get(name) {
                literals.push(format!("?{name} == {value}"));
            }
        }
        for (fact, &is_present) in self.facts.iter().zip(&valuation.is_present) {
            literals.push(if is_present { fact.to_string() } else { format!("notin {fact}") });
        }
        literals.join(", ")
    }
}

fn have_same_text(left: &Atom, right: &Atom) -> bool {
    left.to_string() == right.to_string()
}

impl Valuation {
    /// Whether an assumption holds. It does not if either side has no value.
    fn satisfies(&self, assumption: &Assumption) -> bool {
        let Some(left) = self.evaluate(&assumption.left) else { return false };
        let Some(right) = self.evaluate(&assumption.right) else { return false };
        match assumption.comparator {
            Comparator::Eq => left == right,
            Comparator::Ne => left != right,
            Comparator::Lt => left < right,
            Comparator::Le => left <= right,
            Comparator::Gt => left > right,
            Comparator::Ge => left >= right,
        }
    }

    /// Evaluates an expression. Returns `None` if it has no value, for example after a division by
    /// zero.
    fn evaluate(&self, expr: &Expr) -> Option<Scalar> {
        let integer = |expr: &Expr| match self.evaluate(expr)? {
            Scalar::Integer(integer) => Some(integer),
            Scalar::Other(_) => None,
        };
        let value = match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => {
                return self.constants.get(name)?.constant().map(Scalar::from);
            }
            ExprKind::Term(term) => return term.constant().map(Scalar::from),
            ExprKind::Apply(..) | ExprKind::Comprehension(_) => return None,
            ExprKind::Negate(inner) => integer(inner)?.checked_neg()?,
            ExprKind::Binary(operator, left, right) => {
                let left = integer(left)?;
                let right = integer(right)?;
                match operator {
                    BinaryOperator::Add => left.checked_add(right)?,
                    BinaryOperator::Subtract => left.checked_sub(right)?,
                    BinaryOperator::Multiply => left.checked_mul(right)?,
                    BinaryOperator::Divide => left.checked_div(right)?,
                    BinaryOperator::Remainder => left.checked_rem(right)?,
                }
            }
        };
        Some(Scalar::Integer(value))
    }
}

/// A value of an assumption. The order is that of the language (semantics §1). An expression that
/// exceeds 128 bits has no value.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Scalar {
    Integer(i128),
    Other(Constant),
}

impl From<&Constant> for Scalar {
    fn from(constant: &Constant) -> Self {
        match constant.integer() {
            Some(integer) => Scalar::Integer(integer.into()),
            None => Scalar::Other(constant.clone()),
        }
    }
}

/// Lists the unknown constants and the `maybe` facts as the program writes them, without values.
impl fmt::Display for Unknowns {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let constants = self.constants.iter().map(|(name, _)| format!("?{name}"));
        let facts = self.facts.iter().map(|fact| format!("maybe {fact}"));
        f.write_str(&constants.chain(facts).join(", "))
    }
}
