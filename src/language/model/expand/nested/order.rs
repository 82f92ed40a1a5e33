//! Sorts a body into the order in which it is evaluated, to find the literals that come before a
//! comprehension. They give values to the variables that it shares with the body, and protect it
//! from runtime errors.

use super::{is_binding, variables};
use crate::tree::visit::Visit;
use crate::tree::{Literal, LiteralKind};
use dedalus::source::Span;
use std::collections::BTreeSet;
use syntax::ast::{Argument, Comparator, Expr, ExprKind, Function, TermKind};

/// A comprehension that needs the value of a variable, which in turn needs a comprehension.
pub(super) struct CircularVariable {
    pub name: String,
    /// The position of the comprehension.
    pub span: Span,
}

/// Sorts a body into the order in which its conditions are evaluated: next comes always the first
/// literal whose operands have values (semantics §1, *Evaluation*). An atom with expressions counts
/// as a condition here, although its other variables have values from the start.
///
/// `given` has the variables that have values before the body is evaluated, and `shared` those that
/// have one afterwards. All other variables of a comprehension are local to it.
pub(super) fn sort_for_evaluation(
    body: &mut Vec<Literal>,
    given: &BTreeSet<String>,
    shared: &BTreeSet<String>,
) -> Result<(), CircularVariable> {
    let mut bound = given | &column_variables(body);
    let mut waiting = std::mem::take(body);
    while let Some(index) = waiting.iter().position(|next| is_ready(next, &bound, shared)) {
        let next = waiting.remove(index);
        if let LiteralKind::Comprehension(comprehension) = &next.kind {
            bound.extend(comprehension.variable.variables());
        } else if is_binding(&&next) {
            bound.extend(next.variables());
        }
        body.push(next);
    }

    for stuck in &waiting {
        if let Some(name) = missing_operand(stuck, &bound, shared) {
            return Err(CircularVariable { name, span: stuck.span });
        }
    }
    // Whatever else still waits has an unbound variable, which lowering will report.
    body.append(&mut waiting);
    Ok(())
}

/// Returns a body without the conditions and expressions whose operands get no value, either from
/// the other literals or as `given` variables. The body must consist of positive atoms and
/// conditions, without a nested body.
pub(super) fn evaluable_part(body: &[Literal], given: &BTreeSet<String>) -> Vec<Literal> {
    let shared = BTreeSet::new();
    let mut bound = given | &column_variables(body);
    loop {
        let ready = body.iter().filter(|literal| is_ready(literal, &bound, &shared));
        let now_bound = variables(ready);
        if now_bound.is_subset(&bound) {
            break;
        }
        bound.extend(now_bound);
    }

    let evaluable = |literal: &Literal| {
        if is_ready(literal, &bound, &shared) {
            Some(literal.clone())
        } else {
            without_expressions(literal)
        }
    };
    body.iter().filter_map(evaluable).collect()
}

/// Returns the variables that are a whole column of a positive atom. They have values before any
/// condition is evaluated.
pub(super) fn column_variables(body: &[Literal]) -> BTreeSet<String> {
    variables(&Vec::from_iter(body.iter().filter_map(without_expressions)))
}

/// Returns a positive atom with `_` in place of each expression. That is the part of the atom which
/// is evaluated before all conditions.
pub(super) fn without_expressions(original: &Literal) -> Option<Literal> {
    let LiteralKind::Positive(atom) = &original.kind else { return None };
    let mut atom = atom.clone();
    for argument in atom.columns.iter_mut().filter(|argument| argument.as_term().is_none()) {
        *argument = TermKind::Anonymous.argument(original.span);
    }
    Some(Literal { kind: LiteralKind::Positive(atom), span: original.span })
}

/// Returns a variable for which a comprehension still waits, or `None` for any other literal.
fn missing_operand(
    literal: &Literal,
    bound: &BTreeSet<String>,
    shared: &BTreeSet<String>,
) -> Option<String> {
    let LiteralKind::Comprehension(comprehension) = &literal.kind else { return None };
    let operands = &literal.variables() - &comprehension.variable.variables();
    operands.into_iter().find(|name| shared.contains(name) && !bound.contains(name))
}

fn is_ready(literal: &Literal, bound: &BTreeSet<String>, shared: &BTreeSet<String>) -> bool {
    let has_value = |expr: &Expr| expr.variables().is_subset(bound);
    let can_match = |pattern: &Expr| {
        let mut known = bound.clone();
        add_pattern_variables(pattern, &mut known);
        pattern.variables().is_subset(&known)
    };
    match &literal.kind {
        LiteralKind::Positive(atom) => atom.columns.iter().all(|argument| match argument {
            Argument::Expr(pattern) => can_match(pattern),
            Argument::Aggregate(_) => true,
        }),
        LiteralKind::Comparison(left, Comparator::Eq, right) => {
            (has_value(left) && can_match(right)) || (has_value(right) && can_match(left))
        }
        LiteralKind::Comparison(left, _, right) | LiteralKind::NonMember(left, right) => {
            has_value(left) && has_value(right)
        }
        LiteralKind::Member(pattern, collection) => has_value(collection) && can_match(pattern),
        LiteralKind::Comprehension(_) => missing_operand(literal, bound, shared).is_none(),
        // These bind nothing, and are evaluated last wherever they stand.
        LiteralKind::Negative(_) | LiteralKind::Forall(..) => true,
    }
}

/// Adds the variables that a pattern can bind, such as `X` but not `Y` in `(X, Y + 1)`.
fn add_pattern_variables(pattern: &Expr, names: &mut BTreeSet<String>) {
    match &pattern.kind {
        ExprKind::Term(TermKind::Variable(name)) => {
            names.insert(name.clone());
        }
        ExprKind::Apply(Function::Tuple, fields) => {
            for field in fields {
                add_pattern_variables(field, names);
            }
        }
        _ => {}
    }
}
