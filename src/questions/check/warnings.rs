//! The warnings that an answer makes relevant. `check`, `test` and the library all report these.

use super::view::vacuous;
use super::{Case, environment, replicas};
use crate::view::advice;
use analysis::classify::persistence_rule;
use analysis::infinite;
use analysis::polarity::distributive;
use analysis::recurrence::Recurrence;
use dedalus::diagnostic::{Code, Diagnostic, codes};
use semantics::budget::Bound;
use verify::{Basis, Verdict};

/// Returns the warnings about an answer that no comment allows. Those about a vacuous answer are left out if one of the
/// `reported` codes may already name the cause.
pub fn warnings(case: &Case<'_>, reported: &[Code]) -> Vec<Diagnostic> {
    let mut warnings = match (case.answer.verdict, case.answer.basis) {
        (Verdict::Confluent | Verdict::Holds, _) => Vec::new(),
        // These warnings guess why a search does not end, but this one was not allowed to.
        (Verdict::Inconclusive, Basis::Bound(Bound::Interrupt | Bound::Timely)) => Vec::new(),
        (Verdict::Inconclusive, Basis::Bound(bound)) if bound != Bound::Proof => {
            let growing = advice::growing_counters(case.analysis, case.answer, bound);
            let others: Vec<_> = case.analysis.counters.iter().filter(|one| !growing.contains(one)).cloned().collect();
            let unfounded = infinite::warnings(case.program, &others);
            case.analysis.warnings(case.program).into_iter().filter(|warning| !unfounded.contains(warning)).collect()
        }
        (Verdict::Inconclusive, _) => case.analysis.warnings(case.program),
        (Verdict::Diffluent | Verdict::Violated, _) => distributive::warnings(case.program),
    };
    warnings.extend(replicas::warning(case));
    warnings.extend(case.answer.withdrawal());
    warnings.extend(environment::warnings(case));
    if !reported.iter().any(|&code| code.questions_answer() && code != codes::NEVER_DERIVED) {
        warnings.extend(empty_outcomes(case));
        warnings.extend(vacuous::dead_rules(case));
        let literals = case.vacuity.iter().flat_map(|found| &found.false_literals);
        warnings.extend(literals.map(|literal| vacuous::false_literal(case, literal)));
    }
    warnings.extend(vacuous::reached_limits(case));
    warnings.retain(|warning| !case.sources.silences(warning));
    warnings
}

/// Warns if the program is confluent, but no output fact becomes permanently true, or none of a declared output can.
fn empty_outcomes(case: &Case<'_>) -> Vec<Diagnostic> {
    let Case { program, answer, .. } = *case;
    if answer.verdict != Verdict::Confluent || program.facts.is_empty() {
        return Vec::new();
    }
    let help = |output| {
        let keep = persistence_rule(program, output);
        format!("to keep an outcome, write a rule such as `{keep};`, and check that the rules before it can fire")
    };
    if answer.known.certain.as_ref().is_some_and(Vec::is_empty) && answer.known.chosen.is_empty() {
        let message = "all runs agree, but on an empty outcome: no output fact becomes permanently true";
        let warning = |&output| Diagnostic::new(codes::EMPTY_OUTCOME, message).help(help(output));
        return program.outputs.first().map(warning).into_iter().collect();
    }
    // An output that is merely empty in this instance, like `abort` if all vote yes, is no mistake.
    let recurrence = Recurrence::of(program, &case.analysis.dependencies);
    let fleeting = program.outputs.iter().filter(|&&output| program.outputs_declared && !recurrence.relation(output));
    let warning = |&output| {
        let relation = program.relation(output);
        let rule = program.rules.iter().find(|rule| rule.head.relation == output);
        let message =
            format!("the output `{}` is empty in every outcome, because no rule keeps its facts", relation.name);
        let span = rule.map_or(relation.span, |rule| rule.head.span);
        Diagnostic::at(codes::EMPTY_OUTCOME, span, message, "only transiently true").help(help(output))
    };
    fleeting.map(warning).collect()
}
