//! The literals of a rule's body. They are evaluated one at a time, so that a trace can say which
//! of them fails.

use crate::provenance::FactPattern;
use crate::provenance::rules::{forbidden_pattern, negated_pattern, required_pattern};
use crate::trace::facts::{Facts, Relations, has_match};
use dedalus::program::binding::apply_condition;
use dedalus::program::{Atom, Condition, Expr, NegatedAtom, RelationId, Rule, Term, VariableId};
use dedalus::source::Span;
use semantics::eval::naive::{Binding, match_atom, of_relation};

pub(crate) enum Literal {
    Positive(Atom),
    Negative(NegatedAtom),
    /// A comparison, an assignment or a membership test, with the position that the user knows.
    Test(Condition, Span),
}

impl Literal {
    /// Wraps one of the conditions of a rule.
    pub(super) fn test(rule: &Rule, condition: &Condition) -> Literal {
        let span = condition.span();
        // An expression inside an atom, as in `p(X + 1)`, has become a condition of its own. The
        // user knows it as part of the atom.
        let mut atom_spans = rule.positive.iter().map(|atom| atom.span);
        let enclosing = atom_spans.find(|atom| atom.start <= span.start && span.end <= atom.end);
        Literal::Test(condition.clone(), enclosing.unwrap_or(span))
    }

    /// Returns the relation of an atom, or `None` for a test.
    pub(crate) fn relation(&self) -> Option<RelationId> {
        match self {
            Literal::Positive(atom) => Some(atom.relation),
            Literal::Negative(atom) => Some(atom.relation),
            Literal::Test(..) => None,
        }
    }

    pub(crate) fn is_test(&self) -> bool {
        matches!(self, Literal::Test(..))
    }

    /// Whether it is a test that binds variables, such as `Y = X + 1`.
    pub(crate) fn is_binding_test(&self) -> bool {
        self.is_test() && !self.binds().is_empty()
    }

    /// Whether it is a test without variables, such as `bug == none`.
    pub(crate) fn is_constant_test(&self) -> bool {
        self.is_test() && self.variables().is_empty()
    }

    /// Whether it is a test such as `X in S`.
    pub(crate) fn is_membership(&self) -> bool {
        matches!(self, Literal::Test(Condition::Member { .. }, _))
    }

    pub(crate) fn is_positive(&self) -> bool {
        matches!(self, Literal::Positive(_))
    }

    /// Whether it is a positive atom of one of these relations.
    pub(crate) fn needs(&self, relations: &Relations) -> bool {
        matches!(self, Literal::Positive(atom) if relations.contains(&atom.relation))
    }

    pub(crate) fn span(&self) -> Span {
        match self {
            Literal::Positive(Atom { span, .. })
            | Literal::Negative(NegatedAtom { span, .. })
            | Literal::Test(_, span) => *span,
        }
    }

    /// Returns the columns of an atom, or the operands of a test. `None` is a column that is `_`,
    /// or a variable that occurs only in this negated atom.
    fn operands(&self) -> Vec<Option<Expr>> {
        match self {
            Literal::Positive(atom) => atom.terms.iter().copied().map(Term::to_expr).collect(),
            Literal::Negative(atom) => atom.terms.iter().map(|term| term.expr().cloned()).collect(),
            Literal::Test(condition, _) => match condition {
                Condition::Compare { left, right, .. } => {
                    vec![Some(left.clone()), Some(right.clone())]
                }
                Condition::Bind { variable, value, .. } => {
                    vec![Some(Expr::Variable(*variable)), Some(value.clone())]
                }
                Condition::Member { pattern, value, .. } => {
                    pattern.exprs().into_iter().chain([value]).cloned().map(Some).collect()
                }
            },
        }
    }

    /// Returns the variables that it mentions, apart from the location of an atom.
    pub(crate) fn variables(&self) -> Vec<VariableId> {
        let location_columns = if self.is_test() { 0 } else { 1 };
        self.operands().iter().skip(location_columns).flatten().flat_map(Expr::variables).collect()
    }

    pub(crate) fn mentions_any(&self, variables: &[VariableId]) -> bool {
        self.variables().iter().any(|variable| variables.contains(variable))
    }

    /// Whether it can be evaluated once these variables are bound.
    pub(super) fn is_ready(&self, bound: &[VariableId]) -> bool {
        let has_value = |variable| bound.contains(&variable) || self.binds().contains(&variable);
        self.operands().iter().flatten().flat_map(Expr::variables).all(has_value)
    }

    /// Whether a binding has all the values that it needs.
    pub(super) fn can_evaluate(&self, binding: &Binding) -> bool {
        let variables = VariableId::range(binding.len());
        self.is_ready(&Vec::from_iter(variables.filter(|&variable| binding[variable].is_some())))
    }

    /// Returns the variables to which it can give a value.
    pub(crate) fn binds(&self) -> Vec<VariableId> {
        match self {
            Literal::Positive(_) => {
                self.operands().iter().flatten().flat_map(Expr::variables).collect()
            }
            Literal::Negative(_) => Vec::new(),
            Literal::Test(condition, _) => match condition {
                Condition::Compare { .. } => Vec::new(),
                Condition::Bind { variable, .. } => vec![*variable],
                Condition::Member { pattern, .. } => pattern.binds(),
            },
        }
    }

    /// Substitutes a binding into an atom, leaving wildcards for unbound variables. Returns `None`
    /// for a test.
    pub(crate) fn pattern(&self, binding: &Binding) -> Option<FactPattern> {
        match self {
            Literal::Positive(atom) => Some(required_pattern(atom, binding)),
            Literal::Negative(atom) => Some(negated_pattern(atom, binding)),
            Literal::Test(..) => None,
        }
    }

    /// Returns the extensions of a binding with which it holds. There are none if the binding lacks
    /// a value that it needs.
    pub(crate) fn extend(&self, binding: &Binding, facts: &Facts) -> Vec<Binding> {
        self.extend_charging(binding, facts, |_| ())
    }

    /// Like [`Self::extend`], and calls `charge` with the number of values that a condition such as
    /// `I in 1..N` has enumerated.
    pub(super) fn extend_charging(
        &self,
        binding: &Binding,
        facts: &Facts,
        charge: impl FnOnce(usize),
    ) -> Vec<Binding> {
        match self {
            Literal::Positive(atom) => of_relation(facts, atom.relation)
                .filter_map(|fact| match_atom(atom, fact, binding))
                .collect(),
            _ if !self.can_evaluate(binding) => Vec::new(),
            Literal::Negative(atom) => match forbidden_pattern(atom, binding) {
                Some(forbidden) if !has_match(facts, &forbidden) => vec![binding.clone()],
                _ => Vec::new(),
            },
            Literal::Test(condition, _) => {
                // The head may have fixed a variable that this condition binds.
                let agrees = |new: &Binding| {
                    binding.iter().zip(new).all(|(old, new)| old.is_none() || old == new)
                };
                let mut extended = apply_condition(condition, vec![binding.clone()], &mut |_| {});
                charge(extended.len());
                extended.retain(agrees);
                extended
            }
        }
    }
}
