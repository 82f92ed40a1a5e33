//! The errors and warnings of `faults` in synchronous rounds.

use crate::codes;
use crate::judge::Tuple;
use crate::{FailedRun, FaultsAnswer, view};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::{Destination, Expr, Program, Spelling, Value};
use questions::error::rule_failure;
use semantics::eval::EvalError;
use std::collections::BTreeSet;

/// Returns an error for each node of `--nodes` that no fact or rule mentions, if the `warnings` say
/// that the program has a node which the option leaves out. Otherwise such a node is just idle.
pub fn misspelled_nodes(program: &Program, warnings: &[Diagnostic]) -> Vec<Diagnostic> {
    let about_left_out = [codes::FACT_OUTSIDE_IGNORED, codes::RULE_OUTSIDE, codes::NODE_UNKNOWN];
    if !warnings.iter().any(|warning| about_left_out.contains(&warning.code)) {
        return Vec::new();
    }

    let mentioned = mentioned_values(program);
    let mut diagnostics = Vec::new();
    for &node in program.nodes.iter().filter(|node| !mentioned.contains(node)) {
        let name = program.show_value(node);
        let message = format!("`--nodes` names {name}, but no fact or rule mentions it");
        let help = "check the spelling, since `--nodes` also leaves out a node of the program";
        diagnostics.push(Diagnostic::new(codes::MISMATCHED_NODE, message).help(help));
    }
    diagnostics
}

/// Returns the constants that are a location or an argument in a fact, or in an atom of a rule.
fn mentioned_values(program: &Program) -> BTreeSet<Value> {
    let mut values = BTreeSet::new();
    for initial in &program.facts {
        values.insert(program.node_value(initial.node));
        values.extend(initial.fact.values.iter().copied());
    }

    for rule in program.rules.iter().chain(&program.synchronous).chain(&program.observers) {
        let terms = rule.positive_terms().chain(&rule.location);
        values.extend(terms.filter_map(|term| term.constant()));
        let exprs = rule.negated_exprs().chain(rule.head.exprs());
        values.extend(exprs.filter_map(|expr| expr.to_term().constant()));
        if let Destination::At(Expr::Constant(value)) = &rule.head.destination {
            values.insert(*value);
        }
    }
    values
}

/// Returns the diagnostic for a rule that fails with a runtime error in some run.
pub fn runtime_error(program: &Program, failure: &FailedRun) -> Diagnostic {
    let EvalError::RuntimeError { error, .. } = failure.error.error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };
    let round = failure.error.round;
    let faults = view::fault_list(program, &failure.faults);
    let cause = if faults.is_empty() {
        "without any fault".to_string()
    } else {
        format!("after {}", faults.join(", "))
    };
    rule_failure(error, failure.error.rule, &format!("in round {round} {cause}"))
}

/// Returns a warning if a `post` tuple is missing even without faults.
pub fn check_failure_free_run(program: &Program, answer: &FaultsAnswer) -> Option<Diagnostic> {
    let missing = answer.criteria.missing_tuples(&answer.failure_free);
    if missing.is_empty() || answer.criteria.achieves_nothing() {
        return None;
    }

    let post = answer.criteria.failure_free_post();
    let is_elsewhere =
        |missing: &Tuple| post.iter().any(|tuple| differ_only_in_location(missing, tuple));
    let help = if program.spelling == Spelling::Hash && missing.iter().any(is_elsewhere) {
        "the same `pre` and `post` tuple hold at different nodes: give both rules the same \
         location, such as `pre(#client, X)` and `post(#client, X)`"
    } else {
        "every set of faults is a counterexample: allow more rounds (`--eot`)"
    };
    let message = "the failure-free run has `pre` tuples that are not `post` tuples";
    Some(Diagnostic::new(codes::BAD_WITHOUT_FAULTS, message).help(help))
}

/// The location of a tuple is its first value.
fn differ_only_in_location(left: &Tuple, right: &Tuple) -> bool {
    left.first() != right.first() && left.get(1..) == right.get(1..)
}
