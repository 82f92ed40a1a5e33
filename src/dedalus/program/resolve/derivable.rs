//! Warns about outputs and properties that no chain of rules can derive, and about counts that
//! block such a chain.

use super::relations::{Draft, Drafts, Entry, Literal};
use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::program::{Property, PropertyKind, RelationId};
use crate::source::Span;
use crate::syntax::ast::Argument;

/// Reports all warnings of this module. `outputs` has the position of each output that the program
/// declares.
pub fn warnings(
    drafts: &Drafts<'_>,
    outputs: &[(RelationId, Option<Span>)],
    properties: &[Property],
    diagnostics: &mut Vec<Diagnostic>,
) {
    let derivable = chains(drafts, |_| false);
    // What would be derivable if an empty group had the row 0, as its author may think.
    let expected = chains(drafts, |rule| total(rule).is_some());
    let mut is_explained = false;
    for rule in &drafts.rules {
        let is_blocked =
            positive(rule).any(|id| !derivable[id]) && positive(rule).all(|id| expected[id]);
        if let Some(function) = total(rule).filter(|_| is_blocked) {
            is_explained = true;
            let name = drafts.entry(rule.head.relation).name;
            diagnostics.push(no_zero(
                function,
                name,
                rule.head.span,
                "no row can be derived before this result",
            ));
        }
    }
    let derivable = if is_explained { expected } else { derivable };
    for &(id, span) in outputs {
        let Some(span) = span.filter(|_| !derivable[id.0 as usize]) else { continue };
        let name = drafts.entry(id).name;
        let message = format!(
            "nothing can derive the output `{name}`: each of its rules depends on `{name}` itself"
        );
        diagnostics.push(
            Diagnostic::at(codes::OUTPUT_UNDERIVABLE, span, message, "always empty").help(START),
        );
    }
    for property in properties {
        let entry = drafts.entry(property.relation);
        if (entry.derived.or(entry.fact).is_some()
            || ["crashed", "restarted"].contains(&entry.name))
            && derivable[property.relation.0 as usize]
        {
            continue;
        }
        // The rules that `converge` stands for are placed at its name, and start with an atom of
        // that relation.
        let is_generated = |rule: &&Draft<'_>| {
            rule.head.relation == property.relation
                && (property.span.start..=property.span.end).contains(&rule.head.span.start)
                && rule.head.span.file == property.span.file
        };
        if let Some(compared) =
            drafts.rules.iter().find(is_generated).and_then(|rule| positive(rule).next())
        {
            let message = format!(
                "nothing can derive `{}`, so the replicas converge trivially",
                drafts.relations[compared].name
            );
            diagnostics.push(
                Diagnostic::at(codes::NEVER_UNDERIVABLE, property.span, message, "always empty")
                    .help(START),
            );
            continue;
        }
        let message = format!("nothing can derive `{}`, so it is always empty", entry.name);
        let (label, help) = match property.kind {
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
        let finding = Diagnostic::at(codes::NEVER_UNDERIVABLE, property.span, message, label);
        diagnostics.push(match entry.derived {
            Some(rule) => {
                finding.with(rule, "this rule needs a fact that nothing derives first").help(START)
            }
            None => finding.help(help),
        });
    }
}

const START: &str = "add a fact as a base case";

/// Returns the warning for a rule that counts or sums, if another rule needs its result for an
/// empty group.
pub fn no_zero(function: AggregateFunction, relation: &str, head: Span, label: &str) -> Diagnostic {
    let message = format!(
        "a {} over an empty group derives no `{relation}` fact, rather than 0",
        function.name()
    );
    Diagnostic::at(codes::NO_ZERO, head, message, label).help(format!(
        "add a rule for the empty case, such as `{relation}(0) :- start(), notin row(_);`"
    ))
}

/// Returns `count` or `sum` if the head of a rule has this aggregate.
fn total(rule: &Draft<'_>) -> Option<AggregateFunction> {
    let mut functions = rule.head.columns.iter().filter_map(|column| match column {
        Argument::Aggregate(aggregate) => Some(aggregate.function),
        Argument::Expr(_) => None,
    });
    functions.find(|function| matches!(function, AggregateFunction::Count | AggregateFunction::Sum))
}

/// Iterates over the numbers of the relations in the positive atoms of a rule.
fn positive<'r>(rule: &'r Draft<'_>) -> impl Iterator<Item = usize> + 'r {
    rule.body.iter().filter_map(|literal| match literal {
        Literal::Positive(atom) => Some(atom.relation.0 as usize),
        Literal::Negative(_) | Literal::Comparison(..) | Literal::Member(..) => None,
    })
}

/// Computes for each relation whether a chain of rules can derive it. `starts` selects rules that
/// need no facts.
///
/// Relations without rules and facts count as derivable, because they have a diagnostic of their
/// own. The time is linear in the size of the program.
fn chains(drafts: &Drafts<'_>, starts: impl Fn(&Draft<'_>) -> bool) -> Vec<bool> {
    let mut missing: Vec<usize> = Vec::with_capacity(drafts.rules.len());
    let mut readers: Vec<Vec<usize>> = vec![Vec::new(); drafts.relations.len()];
    let mut open: Vec<usize> = Vec::new();
    for (number, rule) in drafts.rules.iter().enumerate() {
        missing.push(positive(rule).count());
        if missing[number] == 0 || starts(rule) {
            open.push(rule.head.relation.0 as usize);
        }
        positive(rule).for_each(|relation| readers[relation].push(number));
    }
    let given = |entry: &Entry<'_>| {
        entry.builtin
            || entry.derived.is_none()
            || entry.fact.or(entry.declared_input).or(entry.declared_event).is_some()
    };
    open.extend(
        (0..)
            .zip(&drafts.relations)
            .filter(|(_, entry)| given(entry))
            .map(|(relation, _)| relation),
    );
    let mut derivable = vec![false; drafts.relations.len()];
    while let Some(relation) = open.pop() {
        if std::mem::replace(&mut derivable[relation], true) {
            continue;
        }
        for &rule in &readers[relation] {
            missing[rule] -= 1;
            if missing[rule] == 0 {
                open.push(drafts.rules[rule].head.relation.0 as usize);
            }
        }
    }
    derivable
}
