//! Recognizes recursions that compute values, and still end because their inputs bound them.
//!
//! ```dedalus
//! nodes a;  price(#a, 0, 4);  funds(#a, 0, 10);
//! funds(I + 1, B - N) :- funds(I, B), price(I, N), B >= N;
//! ```
//!
//! A *cursor* is a column that each recursive rule either copies or raises by a positive constant,
//! like the first one of `funds`. A rule *advances* if it raises some cursor whose old value it
//! also finds outside the recursion, here in `price`.
//!
//! **Soundness.** Suppose that all recursive rules advance, and that each has one recursive atom.
//! A derivation is then a chain, along which no cursor falls. Each link leaves behind for good one
//! of the finitely many values that the other relations have, so the chains have a greatest length.
//! Each fact has finitely many successors, so there are finitely many facts.

use dedalus::graph::reachable;
use dedalus::plant_bug;
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{
    Atom, Condition, Expr, HeadTerm, Program, RelationId, Rule, RuleKind, Term, VariableId,
};
use itertools::Itertools as _;

/// What a recursive rule does to a column.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Copied,
    /// It adds a positive constant to this variable.
    Raised(VariableId),
    Other,
}

/// Returns whether the deductive rules of a relation derive finitely many facts in a step or a
/// snapshot, provided that the other relations are finite.
///
/// The answer is `false` if the relation merges or aggregates, or shares its recursion with another
/// one. `omitted` names a condition that a test leaves out, to show that it is needed.
pub fn is_bounded(program: &Program, relation: RelationId, omitted: Option<&str>) -> bool {
    let deducing =
        |head| program.rules_deriving(head).filter(|rule: &&Rule| rule.kind == RuleKind::Deductive);
    let others = deducing(relation).flat_map(Rule::reads).filter(|&read| read != relation);
    let below = reachable(others, |head| deducing(head).flat_map(Rule::reads));
    let is_alone = !below.contains(&relation);
    plant_bug!(omitted, "one relation", is_alone = true);
    if !is_alone || program.merges(relation) {
        return false;
    }

    let mut recursive = Vec::new();
    for rule in deducing(relation) {
        let atoms = Vec::from_iter(rule.positive.iter().filter(|atom| atom.relation == relation));
        let Some(&atom) = atoms.first() else { continue };
        let is_linear = atoms.len() == 1;
        plant_bug!(omitted, "one atom", is_linear = true);
        if !is_linear || rule.head.is_aggregated() {
            return false;
        }
        recursive.push((rule, changes(rule, atom, omitted)));
    }

    let is_cursor = |column: usize| {
        plant_bug!(omitted, "never lowered", return true);
        recursive.iter().all(|(_, changes)| changes[column] != Change::Other)
    };
    recursive.iter().all(|(rule, changes)| {
        changes.iter().enumerate().any(|(column, &change)| {
            let Change::Raised(old) = change else { return false };
            plant_bug!(omitted, "found below", return is_cursor(column));
            let mut lower = rule.positive.iter().filter(|atom| atom.relation != relation);
            is_cursor(column) && lower.any(|atom| atom.terms.contains(&Term::Variable(old)))
        })
    })
}

/// Compares each column of the head of a rule with that of its recursive atom.
fn changes(rule: &Rule, atom: &Atom, omitted: Option<&str>) -> Vec<Change> {
    let change = |(new, &old): (&HeadTerm, &Term)| match (new, old) {
        (HeadTerm::Expr(Expr::Constant(new)), Term::Constant(old)) if *new == old => Change::Copied,
        (HeadTerm::Expr(Expr::Variable(new)), Term::Variable(old)) if *new == old => Change::Copied,
        (HeadTerm::Expr(new), Term::Variable(old))
            if equal_expressions(rule, new).any(|expr| raises(expr, old, omitted)) =>
        {
            Change::Raised(old)
        }
        _ => Change::Other,
    };
    rule.head.terms.iter().zip_eq(&atom.terms).map(change).collect()
}

/// Iterates over an expression, and over those that the body equates with it, as in `J == I + 1`.
fn equal_expressions<'r>(rule: &'r Rule, expr: &'r Expr) -> impl Iterator<Item = &'r Expr> {
    let equated = rule.conditions.iter().filter_map(move |condition| match condition {
        Condition::Bind { variable, value, .. } if *expr == Expr::Variable(*variable) => {
            Some(value)
        }
        Condition::Compare { comparator: Comparator::Eq, left, right, .. } if left == expr => {
            Some(right)
        }
        _ => None,
    });
    std::iter::once(expr).chain(equated)
}

/// Whether an expression adds a positive constant to a variable.
fn raises(expr: &Expr, variable: VariableId, omitted: Option<&str>) -> bool {
    let Expr::Binary(BinaryOperator::Add, left, right) = expr else { return false };
    match (&**left, &**right) {
        (Expr::Variable(old), Expr::Constant(step))
        | (Expr::Constant(step), Expr::Variable(old)) => {
            let is_positive = step.integer().is_some_and(|step| step > 0);
            plant_bug!(omitted, "positive", is_positive = true);
            *old == variable && is_positive
        }
        _ => false,
    }
}
