//! Makes sure that two programs have the same inputs and outputs, so that they can be compared.

use crate::{Error, json};
use classifier::analyze;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeSet;
use verify::read::AnalyzedProgram;

/// Why two programs cannot be compared.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NotComparable {
    /// Only one program has this output.
    #[error("only one of the programs has the output `{0}`")]
    Output(String),
    /// An output has different numbers of columns in the programs.
    #[error("`{0}` has {1} columns in one program and {2} in the other, besides its location")]
    Columns(String, usize, usize),
    /// The programs have no output in common.
    #[error("there is no relation that both programs derive")]
    Nothing,
    /// Only the program with this index has a `may` rule for this relation with these columns.
    #[error("only one of the programs has the input `{0}`")]
    Input(String, usize, Span),
}

impl NotComparable {
    /// Returns the error to show.
    pub fn error(&self, sides: &[AnalyzedProgram; 2]) -> Error {
        let message = format!("the programs cannot be compared: {self}");
        let error = Diagnostic::new(codes::NOT_COMPARABLE, message);
        let NotComparable::Input(_, side, span) = *self else {
            return error.help("name the relations to compare: `--compare r,s`").into();
        };
        let help = "give the inputs of both programs the same names and columns; write `must` or \
                    a timer for an internal step";
        Error::new(&sides[side].sources, [error.or_at(span, "has no counterpart").help(help)])
    }
}

/// Sets the outputs of both programs to the relations that are compared, and analyzes the programs
/// again.
///
/// # Errors
/// Fails if the inputs or outputs of the programs do not match, or if they share no output.
pub fn align(sides: &mut [AnalyzedProgram; 2]) -> Result<(), NotComparable> {
    check_inputs(sides, 1)?;
    check_inputs(sides, 0)?;

    let outputs = shared_outputs(&sides[0].program, &sides[1].program)?;
    for AnalyzedProgram { program, analysis, .. } in sides {
        program.outputs = outputs.iter().filter_map(|name| program.relation_named(name)).collect();
        *analysis = analyze(program);
    }
    Ok(())
}

/// Returns the derived relations that only one program has, unless the user has chosen the outputs.
pub(crate) fn unmatched_relations(sides: &[AnalyzedProgram; 2]) -> Vec<String> {
    if sides.iter().any(|side| side.program.outputs_declared) {
        return Vec::new();
    }
    let [first, second] =
        sides.each_ref().map(|side| BTreeSet::from_iter(json::outputs(&side.program)));
    let is_missing =
        |name: &&String| sides.iter().any(|side| comparable_arity(&side.program, name).is_none());
    first.union(&second).filter(is_missing).cloned().collect()
}

/// Fails if `sides[side]` has an input that the other program lacks.
fn check_inputs(sides: &[AnalyzedProgram; 2], side: usize) -> Result<(), NotComparable> {
    let program = &sides[side].program;
    let other = &sides[1 - side].program;
    for rule in program.may_rules() {
        let input = program.relation(rule.relation);
        let mut others = other.may_rules().map(|rule| other.relation(rule.relation));
        if !others.any(|other| other.name == input.name && other.arity == input.arity) {
            return Err(NotComparable::Input(input.name.clone(), side, rule.span));
        }
    }
    Ok(())
}

/// Returns the outputs to compare. If both programs declare outputs, these must be the same. If one
/// program declares outputs, the other must have them. Otherwise, these are the relations that
/// both have, and that at least one derives.
fn shared_outputs(first: &Program, second: &Program) -> Result<Vec<String>, NotComparable> {
    let first_outputs = json::outputs(first);
    let second_outputs = json::outputs(second);
    if first.outputs_declared && second.outputs_declared {
        let only_in_first = first_outputs.iter().find(|name| !second_outputs.contains(name));
        let only_in_second = second_outputs.iter().find(|name| !first_outputs.contains(name));
        if let Some(name) = only_in_first.or(only_in_second) {
            return Err(NotComparable::Output(name.clone()));
        }
    }

    let are_declared = first.outputs_declared || second.outputs_declared;
    let candidates = match (first.outputs_declared, second.outputs_declared) {
        (true, _) => first_outputs,
        (false, true) => second_outputs,
        (false, false) => first_outputs.into_iter().chain(second_outputs).unique().collect(),
    };
    let mut outputs = Vec::new();
    for name in candidates {
        if !are_declared && (is_trigger(first, &name) || is_trigger(second, &name)) {
            continue;
        }
        match (comparable_arity(first, &name), comparable_arity(second, &name)) {
            (Some(left), Some(right)) if left == right => outputs.push(name),
            (Some(left), Some(right)) => return Err(NotComparable::Columns(name, left, right)),
            _ if are_declared => return Err(NotComparable::Output(name)),
            // An undeclared output that only one program has is not compared.
            _ => {}
        }
    }
    if outputs.is_empty() { Err(NotComparable::Nothing) } else { Ok(outputs) }
}

/// Returns the arity of a relation, unless it is missing, generated, or only for observers.
fn comparable_arity(program: &Program, name: &str) -> Option<usize> {
    let id = program.relation_named(name)?;
    let relation = program.relation(id);
    if program.is_helper(id) || relation.observer { None } else { Some(relation.arity) }
}

/// Returns whether a relation is a timer, or stands for the steps of a `may` or `must` rule.
fn is_trigger(program: &Program, name: &str) -> bool {
    let Some(id) = program.relation_named(name) else { return false };
    let is_input = program.takes_input(id);
    program.is_event(id) && (is_input || program.is_timer(id))
}
