//! Recognizes rules in which `A < B` only says that A and B differ, such as
//! `two() :- value(A), value(B), A < B;`.
//!
//! Let R be the rule with `A != B` instead. Suppose that a permutation of the variables exchanges A
//! and B, and keeps the head, the location and the set of literals of R. Then for each binding that
//! satisfies R, the permuted binding does too, and derives the same fact. One of the two has A < B,
//! because the order of values is total. So the rule derives the same facts as R, which orders
//! nothing.

use dedalus::program::{
    Comparator, Condition, Destination, Expr, HeadTerm, NegatedTerm, RelationId, Rule, Term, Value,
    VariableId,
};
use search::sorting::SharedSort;

/// The maximum number of positive atoms in a rule that is recognized.
const MAX_ATOMS: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Argument {
    Constant(Value),
    Variable(VariableId),
    Anonymous,
    Existential(u32),
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Part {
    Head,
    Location,
    Positive(RelationId, Option<u64>),
    Negative(RelationId, Option<u64>),
    Equal,
    Different,
}

/// Returns whether a rule has exactly one comparison that orders values, and derives the same with
/// `!=` in its place.
pub fn orders_only_to_pair(rule: &Rule) -> bool {
    let mut ordering = rule.conditions.iter().filter(|condition| {
        !matches!(condition, Condition::Compare { comparator: Comparator::Eq | Comparator::Ne, .. })
    });
    let (Some(Condition::Compare { comparator, left, right, checked: false, .. }), None) =
        (ordering.next(), ordering.next())
    else {
        return false;
    };
    let (Comparator::Lt | Comparator::Gt, Expr::Variable(a), Expr::Variable(b)) =
        (comparator, left, right)
    else {
        return false;
    };
    let identity: Vec<VariableId> = (0..rule.variables.len() as u32).map(VariableId).collect();
    let Some(own) = parts(rule, &identity).filter(|_| rule.positive.len() <= MAX_ATOMS) else {
        return false;
    };
    let mut pairs = rule
        .positive
        .iter()
        .enumerate()
        .flat_map(|(at, one)| rule.positive[..at].iter().map(move |two| (one, two)));
    // The permutations that are tried exchange the variables of two atoms, and then A and B if they
    // are not among them.
    pairs.any(|(one, two)| {
        let mut image = identity.clone();
        let columns = one.terms.iter().zip(&two.terms).filter_map(|terms| match terms {
            (Term::Variable(x), Term::Variable(y)) => Some((x, y)),
            _ => None,
        });
        for (x, y) in columns.chain([(a, b)]) {
            if image[x.0 as usize] == *x && image[y.0 as usize] == *y {
                image.swap(x.0 as usize, y.0 as usize);
            }
        }
        image[a.0 as usize] == *b && parts(rule, &image).as_ref() == Some(&own)
    })
}

/// Returns the sorted parts of a rule with other variables, and with `!=` for each comparison but
/// `==`. Returns `None` if the rule computes values or aggregates.
fn parts(rule: &Rule, image: &[VariableId]) -> Option<Vec<(Part, Vec<Argument>)>> {
    let of_term = |term: &Term| match *term {
        Term::Constant(value) => Argument::Constant(value),
        Term::Variable(variable) => Argument::Variable(image[variable.0 as usize]),
        Term::Anonymous => Argument::Anonymous,
    };
    let of_expr = |expr: &Expr| match *expr {
        Expr::Constant(value) => Some(Argument::Constant(value)),
        Expr::Variable(variable) => Some(of_term(&Term::Variable(variable))),
        Expr::Negate(_) | Expr::Binary(..) | Expr::Apply(..) => None,
    };
    let head = rule
        .head
        .terms
        .iter()
        .map(|term| if let HeadTerm::Expr(expr) = term { of_expr(expr) } else { None });
    let addressee =
        if let Destination::At(expr) = &rule.head.destination { Some(of_expr(expr)) } else { None };
    let mut parts = vec![
        (Part::Head, head.chain(addressee).collect::<Option<_>>()?),
        (Part::Location, rule.location.iter().map(of_term).collect()),
    ];
    for atom in &rule.positive {
        parts.push((
            Part::Positive(atom.relation, atom.time),
            atom.terms.iter().map(of_term).collect(),
        ));
    }
    for atom in &rule.negative {
        let terms = atom.terms.iter().map(|term| match term {
            NegatedTerm::Expr(expr) => of_expr(expr),
            NegatedTerm::Existential(number) => Some(Argument::Existential(*number)),
        });
        parts.push((Part::Negative(atom.relation, atom.time), terms.collect::<Option<_>>()?));
    }
    for condition in &rule.conditions {
        let Condition::Compare { comparator, left, right, .. } = condition else { return None };
        let left = of_expr(left)?;
        let right = of_expr(right)?;
        let part = if *comparator == Comparator::Eq { Part::Equal } else { Part::Different };
        parts.push((part, vec![left.min(right), left.max(right)]));
    }
    parts.shared_sort();
    Some(parts)
}
