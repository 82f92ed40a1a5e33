//! Warns about `converge` over a relation that nothing keeps, on which replicas agree as soon as
//! they fall idle.

use crate::dependency::Dependencies;
use crate::recurrence::Recurrence;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Program, RuleKind, Spelling};

/// Returns a warning for each `converge` whose relation must become empty once no message, timer or
/// input arrives. A table that rules happen to drain gets none, because it could keep its rows.
pub fn warnings(program: &Program, dependencies: &Dependencies) -> Vec<Diagnostic> {
    // Programs in Molly's dialect get no such warning.
    if program.convergences.is_empty() || program.spelling == Spelling::FirstColumn {
        return Vec::new();
    }
    // Find what can go on holding if async rules, which also implement timers and inputs, take
    // effect only finitely often.
    let while_idle =
        Recurrence::with_ending_rules(program, dependencies, |rule| rule.kind == RuleKind::Async);

    let mut warnings = Vec::new();
    for property in &program.properties {
        let Some(convergence) = program.convergence(property.relation) else { continue };
        let relation = convergence.relation;
        let name = &program.relation(relation).name;
        if program.relation(relation).observer || while_idle.is_recurrent(relation) {
            continue;
        }

        let message = format!("nothing keeps `{name}`, so idle replicas agree on it trivially");
        let warning = Diagnostic::at(
            codes::VACUOUS_GOAL,
            property.span,
            message,
            "empty once nothing more arrives",
        );
        warnings.push(warning.help(format!(
            "if its facts stay forever, write `keep {name};`; otherwise, use a table"
        )));
    }
    warnings
}
