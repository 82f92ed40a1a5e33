//! Recognizes rules in which `A < B` only says that A and B differ, and so does not break symmetry.
//!
//! This exception to condition 3 of [symmetry detection](super) is our own. Consider
//!
//! ```text
//! two() :- leader(#A), leader(#B), A < B;
//! ```
//!
//! If the nodes `a` and `b` both lead, the rule derives `two()` whichever of them is the lesser.
//! With the head `first(A)`, on the other hand, the result would depend on their order.
//!
//! **Soundness.** Let R be the rule with `A != B` instead. Suppose that a permutation of the
//! variables exchanges A and B, and preserves the head, the location and the set of literals of R.
//! Then for each binding that satisfies R, the permuted binding does too, and derives the same
//! fact. One of the two has A < B, because the order of values is total. So the rule derives the
//! same facts as R, which orders nothing.

use dedalus::program::{
    Atom, Comparator, Condition, Destination, Expr, HeadTerm, NegatedTerm, RelationId, Rule, Term,
    Value, VariableId,
};
use itertools::Itertools;

/// The maximum number of positive atoms in a rule that is recognized, since all pairs are tried.
const MAX_ATOMS: usize = 16;

/// Returns whether a rule has exactly one comparison that orders values, and can be shown to derive
/// the same facts with `!=` in its place.
pub(super) fn uses_order_as_inequality(rule: &Rule) -> bool {
    if rule.positive.len() > MAX_ATOMS {
        return false;
    }
    let Some((left, right)) = ordered_variables(rule) else { return false };
    let identity = VariablePermutation::identity(rule);
    let Some(original) = normal_form(rule, &identity) else { return false };

    // We try only the permutations that exchange the variables of two atoms, and then the ordered
    // variables if they are not among those.
    rule.positive.iter().array_combinations().any(|[first_atom, second_atom]| {
        let mut permutation = identity.clone();
        permutation.swap_atoms(first_atom, second_atom);
        permutation.swap_if_unmoved(left, right);
        permutation.image(left) == right
            && normal_form(rule, &permutation).as_ref() == Some(&original)
    })
}

/// Returns A and B if the only condition of a rule besides `==` and `!=` is `A < B` or `A > B`, and
/// this comparison cannot raise a runtime error.
fn ordered_variables(rule: &Rule) -> Option<(VariableId, VariableId)> {
    let other_conditions = rule.conditions.iter().filter(|condition| {
        !matches!(condition, Condition::Compare { comparator: Comparator::Eq | Comparator::Ne, .. })
    });
    match other_conditions.exactly_one().ok()? {
        Condition::Compare {
            comparator: Comparator::Lt | Comparator::Gt,
            left: Expr::Variable(left),
            right: Expr::Variable(right),
            checked: false,
            ..
        } => Some((*left, *right)),
        _ => None,
    }
}

/// A permutation of the variables of a rule that consists of disjoint swaps.
#[derive(Clone)]
struct VariablePermutation {
    images: Vec<VariableId>,
}

impl VariablePermutation {
    fn identity(rule: &Rule) -> Self {
        VariablePermutation { images: (0..rule.variables.len() as u32).map(VariableId).collect() }
    }

    fn image(&self, variable: VariableId) -> VariableId {
        self.images[variable]
    }

    fn swap_if_unmoved(&mut self, first: VariableId, second: VariableId) {
        if self.image(first) == first && self.image(second) == second {
            self.images.swap(first.index(), second.index());
        }
    }

    /// Swaps the variables that two atoms have in the same column, as far as possible.
    fn swap_atoms(&mut self, first_atom: &Atom, second_atom: &Atom) {
        for column in first_atom.terms.iter().zip(&second_atom.terms) {
            if let (&Term::Variable(first), &Term::Variable(second)) = column {
                self.swap_if_unmoved(first, second);
            }
        }
    }

    fn apply_to_term(&self, term: &Term) -> Argument {
        match *term {
            Term::Constant(value) => Argument::Constant(value),
            Term::Variable(variable) => Argument::Variable(self.image(variable)),
            Term::Anonymous => Argument::Anonymous,
        }
    }

    /// Returns `None` if the expression computes a value.
    fn apply_to_expr(&self, expr: &Expr) -> Option<Argument> {
        match *expr {
            Expr::Constant(value) => Some(Argument::Constant(value)),
            Expr::Variable(variable) => Some(Argument::Variable(self.image(variable))),
            Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(..) => None,
        }
    }
}

/// The head, the location or a literal of a rule, in a form that can be sorted and compared.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum RulePart {
    /// The columns, followed by the addressee if the head names one.
    Head(Vec<Argument>),
    Location(Argument),
    Positive {
        relation: RelationId,
        time: Option<u64>,
        columns: Vec<Argument>,
    },
    Negative {
        relation: RelationId,
        time: Option<u64>,
        columns: Vec<Argument>,
    },
    /// `==` or `!=`, with its sides in ascending order.
    Comparison {
        is_equality: bool,
        sides: [Argument; 2],
    },
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Argument {
    Constant(Value),
    Variable(VariableId),
    Anonymous,
    Existential(u32),
}

/// Returns the sorted parts of a rule after permuting its variables, and with `!=` for each
/// comparison other than `==`. Returns `None` if the rule computes values or aggregates.
fn normal_form(rule: &Rule, permutation: &VariablePermutation) -> Option<Vec<RulePart>> {
    let mut head = Vec::new();
    for term in &rule.head.terms {
        let HeadTerm::Expr(expr) = term else { return None };
        head.push(permutation.apply_to_expr(expr)?);
    }
    if let Destination::At(addressee) = &rule.head.destination {
        head.push(permutation.apply_to_expr(addressee)?);
    }

    let mut parts = vec![RulePart::Head(head)];
    if let Some(location) = &rule.location {
        parts.push(RulePart::Location(permutation.apply_to_term(location)));
    }

    for atom in &rule.positive {
        let columns = atom.terms.iter().map(|term| permutation.apply_to_term(term)).collect();
        parts.push(RulePart::Positive { relation: atom.relation, time: atom.time, columns });
    }

    for atom in &rule.negative {
        let mut columns = Vec::new();
        for term in &atom.terms {
            columns.push(match term {
                NegatedTerm::Expr(expr) => permutation.apply_to_expr(expr)?,
                NegatedTerm::Existential(number) => Argument::Existential(*number),
            });
        }
        parts.push(RulePart::Negative { relation: atom.relation, time: atom.time, columns });
    }

    for condition in &rule.conditions {
        let Condition::Compare { comparator, left, right, .. } = condition else { return None };
        let left = permutation.apply_to_expr(left)?;
        let right = permutation.apply_to_expr(right)?;
        parts.push(RulePart::Comparison {
            is_equality: *comparator == Comparator::Eq,
            sides: [left.min(right), left.max(right)],
        });
    }

    parts.sort();
    Some(parts)
}
