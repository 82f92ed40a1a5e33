//! Names the columns of streams, because seals and gates refer to columns by name.
//!
//! Unless the description lists a stream's `columns`, they are named after variables, so
//! `click(#N, Id, Campaign)@async :- …` gives `id` and `campaign`. A column without a name of its
//! own gets its number, counted from 1.

use crate::codes;
use crate::flow::derive::owners::StreamRelation;
use crate::flow::read::program::{ProgramDescription, StreamAnnotation};
use crate::flow::read::shape::suggestion_or;
use crate::flow::yaml::clipped;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Expr, HeadTerm, Program, Relation, RelationId, Rule, Term};
use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};

/// The column names of each relation that is a stream.
pub(super) type StreamColumns = BTreeMap<RelationId, Vec<String>>;

/// Names the columns of all streams. Reports `columns` of the wrong length, and seals on unknown
/// columns.
pub(super) fn name_columns(
    program: &Program,
    description: &ProgramDescription,
    streams: &[StreamRelation],
    diagnostics: &mut Vec<Diagnostic>,
) -> StreamColumns {
    let mut columns = StreamColumns::new();
    for stream in streams {
        let relation = program.relation(stream.relation);
        let annotation = description.stream(&relation.name);
        let names = match annotation.and_then(|annotation| annotation.columns.as_ref()) {
            Some((declared, span)) => declared_names(relation, declared, *span, diagnostics),
            None => variable_names(program, stream.relation),
        };
        let names = number_unnamed_columns(names);

        if let Some(annotation) = annotation {
            check_seal(annotation, &names, diagnostics);
        }
        columns.insert(stream.relation, names);
    }
    columns
}

fn declared_names(
    relation: &Relation,
    declared: &[String],
    span: Span,
    diagnostics: &mut Vec<Diagnostic>,
) -> Vec<Option<String>> {
    let Relation { name, arity, .. } = relation;
    if declared.len() != *arity {
        let message = format!("expected {arity} columns of `{name}`, found {}", declared.len());
        diagnostics.push(
            Diagnostic::at(codes::NO_SUCH_COLUMN, span, message, "wrong number of columns")
                .help("name the columns in order, without the location; `_` skips a name"),
        );
    }
    (0..*arity).map(|column| declared.get(column).filter(|name| *name != "_").cloned()).collect()
}

/// Takes the names from the first rule that derives a relation or, if it has at most a persistence
/// rule, from the atoms that read it.
fn variable_names(program: &Program, relation: RelationId) -> Vec<Option<String>> {
    let columns = 0..program.relation(relation).arity;
    let first_rule = program
        .rules
        .iter()
        .find(|rule| rule.head.relation == relation && !rule.is_exact_persistence());
    match first_rule {
        Some(rule) => columns.map(|column| variable_of_head(rule, column)).collect(),
        None => columns.map(|column| variable_of_first_reader(program, relation, column)).collect(),
    }
}

fn variable_of_head(rule: &Rule, column: usize) -> Option<String> {
    match rule.head.terms.get(column)? {
        HeadTerm::Expr(Expr::Variable(variable)) => Some(rule.variables[*variable].to_lowercase()),
        HeadTerm::Expr(_) | HeadTerm::Aggregate(_) => None,
    }
}

fn variable_of_first_reader(
    program: &Program,
    relation: RelationId,
    column: usize,
) -> Option<String> {
    for rule in &program.rules {
        for atom in rule.positive.iter().filter(|atom| atom.relation == relation) {
            if let Some(Term::Variable(variable)) = atom.terms.get(column) {
                return Some(rule.variables[*variable].to_lowercase());
            }
        }
    }
    None
}

/// Replaces missing and repeated names by the number of their column.
fn number_unnamed_columns(candidates: Vec<Option<String>>) -> Vec<String> {
    let mut used = BTreeSet::new();
    let mut names = Vec::new();
    for (column, candidate) in candidates.into_iter().enumerate() {
        match candidate {
            Some(name) if !used.contains(&name) => {
                used.insert(name.clone());
                names.push(name);
            }
            _ => names.push((column + 1).to_string()),
        }
    }
    names
}

fn check_seal(stream: &StreamAnnotation, names: &[String], diagnostics: &mut Vec<Diagnostic>) {
    let Some(key) = &stream.seal else { return };
    for unknown in key.iter().filter(|column| !names.contains(column)) {
        let message =
            format!("expected a column of `{}`, found `{}`", stream.relation, clipped(unknown));
        let fallback =
            format!("its columns are {}; to rename them, write `columns: […]`", names.join(", "));
        let help = suggestion_or(unknown, names.iter().map(String::as_str), &fallback);
        diagnostics.push(
            Diagnostic::at(codes::NO_SUCH_COLUMN, stream.span, message, "unknown column")
                .help(help),
        );
    }
}
