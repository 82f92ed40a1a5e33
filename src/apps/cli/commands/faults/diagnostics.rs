//! The errors and warnings of `watershed faults`.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Destination, Expr, HeadTerm, NegatedTerm, Program, Spelling, Term, Value};
use ldfi::judge::Tuple;
use ldfi::{FailedRun, FaultsAnswer, FaultsQuestion, LdfiVerdict, VerdictRule, view};
use questions::error::rule_failure;
use semantics::eval::EvalError;
use std::collections::BTreeSet;

/// Returns an error if `pre` or `post` is missing, or else a warning if the program has properties,
/// which this command ignores.
pub(super) fn check_specification(program: &Program) -> Option<Diagnostic> {
    let missing: Vec<String> = ["pre", "post"]
        .into_iter()
        .filter(|name| program.relation_named(name).is_none())
        .map(|name| format!("`{name}`"))
        .collect();
    if !missing.is_empty() {
        let message = format!("the program has no relation {}", missing.join(" or "));
        let fix =
            "define both: in the last round, each tuple of `pre` must also be a tuple of `post`";
        let alternative = "to check `never`, `finally` or the outcome, \
                           declare them, and leave out options for rounds such as `--eot`";
        return Some(Diagnostic::new(codes::NOTHING_PROMISED, message).help(fix).help(alternative));
    }

    let property = program.properties.iter().find(|property| !program.is_implicit_key(property))?;
    let message = "`faults` checks only `pre` and `post`, and not the properties of the program";
    let warning =
        Diagnostic::at(codes::PROPERTIES_UNCHECKED, property.span, message, "not checked");
    Some(warning.help("`watershed check --omissions 1` checks them"))
}

/// Returns a diagnostic for each node of `--nodes` that no fact or rule mentions.
pub(super) fn unmentioned_nodes(program: &Program) -> Vec<Diagnostic> {
    let mentioned = mentioned_values(program);
    let mut diagnostics = Vec::new();
    for &node in program.nodes.iter().filter(|node| !mentioned.contains(node)) {
        let name = program.show_value(node);
        let message = format!("`--nodes` names {name}, but no fact or rule mentions it");
        let help =
            "check the spelling, or give this node facts: without any, it cannot send or receive";
        diagnostics.push(Diagnostic::new(codes::UNMENTIONED_NODE, message).help(help));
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
        for term in rule.positive.iter().flat_map(|atom| &atom.terms).chain(&rule.location) {
            if let Term::Constant(value) = term {
                values.insert(*value);
            }
        }
        for term in rule.negative.iter().flat_map(|atom| &atom.terms) {
            if let NegatedTerm::Expr(Expr::Constant(value)) = term {
                values.insert(*value);
            }
        }
        for term in &rule.head.terms {
            if let HeadTerm::Expr(Expr::Constant(value)) = term {
                values.insert(*value);
            }
        }
        if let Destination::At(Expr::Constant(value)) = &rule.head.destination {
            values.insert(*value);
        }
    }
    values
}

/// Returns the diagnostic for a rule that fails with a runtime error in some run.
pub(super) fn runtime_error(program: &Program, failure: &FailedRun) -> Diagnostic {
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

/// Returns a warning if the specification is vacuous, or fails even without faults.
pub(super) fn check_failure_free_run(
    program: &Program,
    question: &FaultsQuestion,
    answer: &FaultsAnswer,
) -> Option<Diagnostic> {
    let pre = answer.criteria.failure_free_pre();
    let post = answer.criteria.failure_free_post();
    if answer.verdict == LdfiVerdict::Vacuous {
        let lack = if pre.is_empty() && post.is_empty() {
            "neither a `pre` nor a `post` tuple"
        } else if pre.is_empty() {
            "no `pre` tuple"
        } else {
            "no `post` tuple"
        };
        let eot = question.specification.eot;
        let message = format!("the failure-free run has {lack} in round {eot}");
        let help = "allow more rounds (`--eot`), or check the rules for `pre` and `post`";
        return Some(Diagnostic::new(codes::VACUOUS, message).help(help));
    }
    if pre.is_subset(post) {
        return None;
    }

    let is_elsewhere =
        |missing: &Tuple| post.iter().any(|tuple| differ_only_in_location(missing, tuple));
    let has_location_mismatch =
        || program.spelling == Spelling::Hash && pre.difference(post).any(is_elsewhere);
    let help = match question.rule {
        VerdictRule::Invariant if has_location_mismatch() => {
            "the same `pre` and `post` tuple hold at different nodes: give both rules the same \
             location, such as `pre(#client, X)` and `post(#client, X)`"
        }
        VerdictRule::Invariant => {
            "every set of faults is a counterexample: allow more rounds (`--eot`)"
        }
        VerdictRule::Baseline => "`--verdict baseline` ignores these tuples",
    };
    let message = "the failure-free run has `pre` tuples that are not `post` tuples";
    Some(Diagnostic::new(codes::BAD_WITHOUT_FAULTS, message).help(help))
}

/// The location of a tuple is its first value.
fn differ_only_in_location(left: &Tuple, right: &Tuple) -> bool {
    left.first() != right.first() && left.get(1..) == right.get(1..)
}
