//! Finds out whether two programs agree only because the comparison had nothing to compare.

use super::question::{EquivResult, OutcomeComparison};
use crate::check::coverage::is_allowed;
use dedalus::program::Program;
use verify::Goal;
use verify::read::AnalyzedProgram;

/// Why the agreement of two programs says nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EmptyComparison {
    /// The first program refines the second, but takes none of its inputs.
    NoInputs,
    /// Each program has a result that the other lacks, and they share none. These are the names.
    OtherResults([String; 2]),
    /// No compared fact becomes permanently true in any run.
    NoFacts,
}

/// Returns why a positive answer is vacuous, unless an author says that this is meant. `unmatched`
/// are the relations that were left out because only one program has them.
pub(super) fn examine(
    sides: &[AnalyzedProgram; 2],
    unmatched: &[String],
    compared: &EquivResult,
) -> Option<EmptyComparison> {
    let allows = |side: &AnalyzedProgram| is_allowed(&side.sources, &side.program, Goal::Outcome);
    if !matches!(compared.comparison, OutcomeComparison::Same) || sides.iter().any(allows) {
        return None;
    }
    if !compared.takes_inputs && !compared.unaccepted.is_empty() {
        return Some(EmptyComparison::NoInputs);
    }

    let programs = sides.each_ref().map(|side| &side.program);
    let shares_result = programs.iter().any(|program| {
        program.outputs.iter().any(|&output| is_result(program, &program.relation(output).name))
    });
    let own_results = programs.map(|it| unmatched.iter().find(|name| is_result(it, name)));
    if !shares_result && let [Some(first), Some(second)] = own_results {
        return Some(EmptyComparison::OtherResults([first.clone(), second.clone()]));
    }

    let expects_facts = programs.iter().all(|it| it.outputs_with_facts().next().is_some());
    if expects_facts && !compared.has_facts { Some(EmptyComparison::NoFacts) } else { None }
}

/// Returns whether a program has this relation, and computes no other one from it.
fn is_result(program: &Program, name: &str) -> bool {
    let Some(relation) = program.relation_named(name) else { return false };
    let mut readers = program.rules.iter().filter(|rule| rule.reads().any(|id| id == relation));
    readers.all(|rule| program.source_name(rule.head.relation) == name)
}
