//! Warns about outputs and properties that no chain of rules can derive from the facts.
//!
//! The usual cause is a recursion without a base case. Another is a `count` or `sum` that is
//! expected to supply the base case, although an empty group has no row:
//!
//! ```text
//! size(count<X>) :- log(X);
//! log(N)@next :- append(), size(N);
//! ```

use super::empty_counts::empty_group_warning;
use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::resolve::declarations::NamedRelation;
use crate::program::resolve::drafts::{Drafts, LiteralDraft, RuleDraft};
use crate::program::{Property, PropertyKind, RelationId};
use crate::source::Span;
use crate::syntax::ast::Argument;

const ADD_BASE_CASE: &str = "add a fact as a base case";

/// Checks the outputs and properties. Outputs from `--compare` have no position, and are skipped.
pub(crate) fn check(
    drafts: &Drafts<'_>,
    outputs: &[NamedRelation],
    properties: &[Property],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let actual = derivable_relations(drafts, |_| false);
    // What would be derivable if an empty group had the result 0, as the author may think.
    let expected = derivable_relations(drafts, |rule| count_or_sum(rule).is_some());

    let mut has_reported_cause = false;
    for rule in &drafts.rules {
        let Some(function) = count_or_sum(rule) else { continue };
        let can_fire = |derivable: &[bool]| positive_relations(rule).all(|id| derivable[id]);
        if can_fire(&expected) && !can_fire(&actual) {
            let name = drafts.entry(rule.head.relation).name;
            let label = "no row can be derived before this result";
            diagnostics.push(empty_group_warning(function, name, rule.head.span, label));
            has_reported_cause = true;
        }
    }

    // What is missing only because of an empty group needs no second warning.
    let is_derivable = if has_reported_cause { &expected } else { &actual };
    for &NamedRelation { id, span } in outputs {
        if let Some(span) = span
            && !is_derivable[id]
        {
            diagnostics.push(underivable_output(drafts.entry(id).name, span));
        }
    }

    for property in properties {
        let entry = drafts.entry(property.relation);
        let is_defined = entry.first_head.is_some()
            || entry.first_fact.is_some()
            || ["crashed", "restarted"].contains(&entry.name);
        if !is_defined || !is_derivable[property.relation] {
            diagnostics.push(underivable_property(drafts, property));
        }
    }
}

fn underivable_output(name: &str, span: Span) -> Diagnostic {
    let message = format!(
        "nothing can derive the output `{name}`: each of its rules depends on `{name}` itself"
    );
    Diagnostic::at(codes::OUTPUT_UNDERIVABLE, span, message, "always empty").help(ADD_BASE_CASE)
}

fn underivable_property(drafts: &Drafts<'_>, property: &Property) -> Diagnostic {
    let warning =
        |message, label| Diagnostic::at(codes::NEVER_UNDERIVABLE, property.span, message, label);
    if let Some(replicated) = converging_relation(drafts, property) {
        let name = drafts.entry(replicated).name;
        let message = format!("nothing can derive `{name}`, so the replicas converge trivially");
        return warning(message, "always empty").help(ADD_BASE_CASE);
    }

    let entry = drafts.entry(property.relation);
    let message = format!("nothing can derive `{}`, so it is always empty", entry.name);
    let (label, add_rule) = match property.kind {
        PropertyKind::Never | PropertyKind::FinallyNever => {
            ("always satisfied", "write a rule that derives it in a bad state")
        }
        PropertyKind::Reachable => {
            ("never satisfied", "write a rule that derives it when this has happened")
        }
        PropertyKind::Finally => {
            ("never satisfied", "write a rule that derives it when the program is done")
        }
    };
    match entry.first_head {
        Some(head) => warning(message, label)
            .with_label(head, "this rule needs a fact that nothing derives first")
            .help(ADD_BASE_CASE),
        None => warning(message, label).help(add_rule),
    }
}

/// Returns `r` if a property was generated for `converge r;`. The rules of such a property have the
/// position of that name, and start with an atom of `r`.
fn converging_relation(drafts: &Drafts<'_>, property: &Property) -> Option<RelationId> {
    let generated = drafts.rules.iter().find(|rule| {
        rule.head.relation == property.relation
            && rule.head.span.file == property.span.file
            && property.span.start <= rule.head.span.start
            && rule.head.span.end <= property.span.end
    })?;
    positive_relations(generated).next()
}

/// Returns `count` or `sum` if the head of a rule has this aggregate.
fn count_or_sum(rule: &RuleDraft<'_>) -> Option<AggregateFunction> {
    let mut functions = rule.head.columns.iter().filter_map(|column| match column {
        Argument::Aggregate(aggregate) => Some(aggregate.function),
        Argument::Expr(_) => None,
    });
    functions.find(|function| matches!(function, AggregateFunction::Count | AggregateFunction::Sum))
}

fn positive_relations(rule: &RuleDraft<'_>) -> impl Iterator<Item = RelationId> {
    rule.body.iter().filter_map(|literal| match literal {
        LiteralDraft::Positive(atom) => Some(atom.relation),
        _ => None,
    })
}

/// Computes for each relation whether a chain of rules can derive it, by forward chaining in linear
/// time. The rules that `always_fires` selects need no facts.
///
/// Relations without rules count as derivable, because [`super::underived`] reports those.
fn derivable_relations(
    drafts: &Drafts<'_>,
    always_fires: impl Fn(&RuleDraft<'_>) -> bool,
) -> Vec<bool> {
    let is_base_case = |&id: &RelationId| {
        let entry = drafts.entry(id);
        entry.builtin || entry.first_head.is_none() || entry.given_at().is_some()
    };
    let mut worklist: Vec<RelationId> = drafts.ids().filter(is_base_case).collect();

    // For each rule, the number of its positive atoms that are not known to be derivable yet.
    let mut missing = vec![0; drafts.rules.len()];
    let mut readers: Vec<Vec<usize>> = vec![Vec::new(); drafts.relations.len()];
    for (index, rule) in drafts.rules.iter().enumerate() {
        for relation in positive_relations(rule) {
            missing[index] += 1;
            readers[relation].push(index);
        }
        if missing[index] == 0 || always_fires(rule) {
            worklist.push(rule.head.relation);
        }
    }

    let mut is_derivable = vec![false; drafts.relations.len()];
    while let Some(relation) = worklist.pop() {
        if is_derivable[relation] {
            continue;
        }
        is_derivable[relation] = true;
        for &reader in &readers[relation] {
            missing[reader] -= 1;
            if missing[reader] == 0 {
                worklist.push(drafts.rules[reader].head.relation);
            }
        }
    }
    is_derivable
}
