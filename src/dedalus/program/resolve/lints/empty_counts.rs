//! Warns about a body that waits for a `count` of 0. An empty group has no row, so `idle` never
//! holds:
//!
//! ```text
//! jobs(count<J>) :- job(J);
//! idle() :- jobs(0);
//! ```

use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{
    Comparator, Condition, Expr, Head, HeadTerm, Program, RelationId, Rule, Term, Value,
};
use crate::source::Span;
use rustc_hash::{FxHashMap, FxHashSet};

pub(super) fn check(program: &Program, diagnostics: &mut Vec<Diagnostic>) {
    let mut heads = sole_heads(program);
    for rule in program.rules_and_observers() {
        for atom in &rule.positive {
            let Some(head) = heads.get(&atom.relation) else { continue };
            // Columns are paired from the end, because observer rules start with the location.
            let mut columns = head.terms.iter().rev().zip(atom.terms.iter().rev());
            let Some((_, &count)) = columns.find(|(column, _)| is_count(column)) else { continue };
            if requires_zero(rule, count) {
                let name = program.source_name(atom.relation);
                let warning =
                    empty_group_warning(AggregateFunction::Count, name, head.span, "is at least 1");
                diagnostics.push(warning.with_label(atom.span, "this rule needs the result 0"));
                // One warning for each relation is enough.
                heads.remove(&atom.relation);
            }
        }
    }
}

/// Returns the head for each relation with one rule and no facts, so that nothing else supplies
/// a 0.
fn sole_heads(program: &Program) -> FxHashMap<RelationId, &Head> {
    let mut defined: FxHashSet<_> = program.facts.iter().map(|given| given.fact.relation).collect();
    let mut heads = FxHashMap::default();
    for Rule { head, .. } in program.rules_and_observers() {
        if defined.insert(head.relation) {
            heads.insert(head.relation, head);
        } else {
            heads.remove(&head.relation);
        }
    }
    heads
}

fn is_count(term: &HeadTerm) -> bool {
    matches!(term, HeadTerm::Aggregate(aggregate) if aggregate.function == AggregateFunction::Count)
}

/// Returns whether a rule fires only if a term is less than 1.
fn requires_zero(rule: &Rule, term: Term) -> bool {
    use Comparator::{Eq, Ge, Gt, Le, Lt};
    let Term::Variable(variable) = term else { return term == Term::Constant(Value::Int(0)) };
    rule.conditions.iter().any(|condition| {
        let Condition::Compare { comparator, left, right, .. } = condition else { return false };
        match (left, comparator, right) {
            (Expr::Variable(compared), Eq | Le, Expr::Constant(Value::Int(0)))
            | (Expr::Variable(compared), Lt, Expr::Constant(Value::Int(1)))
            | (Expr::Constant(Value::Int(0)), Eq | Ge, Expr::Variable(compared))
            | (Expr::Constant(Value::Int(1)), Gt, Expr::Variable(compared)) => {
                *compared == variable
            }
            _ => false,
        }
    })
}

/// Returns the warning for a rule that counts or sums, if another rule needs its result for an
/// empty group.
pub(super) fn empty_group_warning(
    function: AggregateFunction,
    relation: &str,
    head: Span,
    label: &str,
) -> Diagnostic {
    let message = format!(
        "a {} over an empty group derives no `{relation}` fact, rather than 0",
        function.name()
    );
    Diagnostic::at(codes::NO_ZERO, head, message, label).help(format!(
        "add a rule for the empty case, such as `{relation}(0) :- start(), notin row(_);`"
    ))
}
