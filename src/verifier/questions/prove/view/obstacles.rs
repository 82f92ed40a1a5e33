//! Says which goals and rules the prover cannot handle, before it starts.

use crate::view::{MAX_GOALS, quoted_goal};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::role_size::FrozenSize;
use dedalus::program::{Program, PropertyKind};
use prover::obstacle::{MAX_CLAUSES, ProofObstacle, UntranslatedItem, untranslated};
use render::words::conjoined;
use std::collections::BTreeMap;
use verify::problem::Goals;
use verify::{Goal, Problem};

/// Returns a warning for each obstacle to the goals of a problem, and for each item that the other
/// goals need but the prover leaves out.
pub fn warnings(problem: &Problem<'_>) -> Vec<Diagnostic> {
    let Problem { program, analysis, .. } = problem;
    let needs_prover = |goal: &Goal| match *goal {
        Goal::Outcome => {
            analysis.theorem.is_none() || !program.is_supported_by(classifier::theorem::supports)
        }
        Goal::Property(index) => program.properties[index].kind != PropertyKind::Reachable,
    };

    let mut blocked: BTreeMap<ProofObstacle, Vec<Goal>> = BTreeMap::new();
    let mut attempted = Goals::default();
    for goal in problem.goals.iter().filter(needs_prover) {
        match (problem.obstacle(goal), goal) {
            (Some(obstacle), _) => blocked.entry(obstacle).or_default().push(goal),
            (None, Goal::Outcome) => attempted.outcome = true,
            (None, Goal::Property(index)) => attempted.properties.push(index),
        }
    }

    let mut warnings = Vec::from_iter(
        blocked.iter().map(|(obstacle, goals)| cannot_prove(program, *obstacle, goals)),
    );
    if attempted.count() > 0 {
        let task = problem.proof_task(&attempted);
        warnings.extend(untranslated(task).into_iter().map(|item| left_out(task.program, item)));
    }
    warnings
}

/// Warns that an obstacle rules out a proof of these goals, of which there must be at least one.
fn cannot_prove(program: &Program, obstacle: ProofObstacle, goals: &[Goal]) -> Diagnostic {
    let too_large = format!("in a program with more than {MAX_CLAUSES} rules and initial facts");
    let use_check = "`watershed check` decides it for one network";
    let (reason, help) = match obstacle {
        ProofObstacle::NoSolver => ("in a build without Z3", crate::solver::HOW_TO_GET_Z3),
        ProofObstacle::TooLarge => (too_large.as_str(), use_check),
        ProofObstacle::NoInstance => (
            "without an instance that satisfies the assumptions",
            "add a network and facts that satisfy them",
        ),
        ProofObstacle::Synchronous(_) => {
            ("in synchronous rounds", "`watershed faults` checks such programs")
        }
        ProofObstacle::EndlessRecursion(_) => (
            "if a recursion may compute new values forever",
            "let each recursive rule add a positive constant to a column, and find the old \
                 value in an input, as in `due(I + 1) :- due(I), record(I, _);`, or take the new \
                 value from one",
        ),
        ProofObstacle::FrozenSize(FrozenSize::Use(_)) => (
            "if the size of a role is used like this",
            "a proof can vary the size in rules, assumptions and the columns of facts, and where a \
             lemma compares it; the role must have a size such as `n` or `2 * f + 1`",
        ),
        ProofObstacle::FrozenSize(FrozenSize::OtherSize(_)) => (
            "if a role does not have the size that this constant says",
            "make them agree, with `--const` or `--instance`",
        ),
        ProofObstacle::LivenessWithCrashes => {
            ("if nodes can crash", "with `--crashes`, only `never` can be proved")
        }
        ProofObstacle::CrashesWithConnections(_) => (
            "if nodes with connections can crash",
            "`watershed check` supports this; for a proof, use `--disconnects` and `--restarts`",
        ),
    };

    let names: Vec<String> = goals.iter().map(|&goal| quoted_goal(program, goal)).collect();
    let message = format!("the prover cannot handle {} {reason}", conjoined(&names, MAX_GOALS));
    let warning = match (obstacle, goals[0]) {
        (ProofObstacle::Synchronous(span) | ProofObstacle::EndlessRecursion(span), _) => {
            Diagnostic::at(codes::CANNOT_PROVE, span, message, "in this rule")
        }
        (ProofObstacle::CrashesWithConnections(span), _) => {
            Diagnostic::at(codes::CANNOT_PROVE, span, message, "declared here")
        }
        (ProofObstacle::FrozenSize(FrozenSize::Use(span) | FrozenSize::OtherSize(span)), _) => {
            Diagnostic::at(codes::CANNOT_PROVE, span, message, "would keep its value")
        }
        (_, Goal::Property(index)) => Diagnostic::at(
            codes::CANNOT_PROVE,
            program.properties[index].span,
            message,
            "can only be refuted",
        ),
        (_, Goal::Outcome) => Diagnostic::new(codes::CANNOT_PROVE, message),
    };
    warning.help(help)
}

/// Warns that the prover ignores an item. That is sound, since it only adds runs, but may make a
/// proof fail.
fn left_out(
    program: &Program,
    UntranslatedItem { span, reason, relation }: UntranslatedItem,
) -> Diagnostic {
    let help = match relation {
        Some(relation) if !program.is_helper(relation) && !program.is_hidden(relation) => {
            format!("a proof has to hold whatever facts `{}` has", program.relation(relation).name)
        }
        Some(_) => "a proof has to hold whatever it derives".to_string(),
        None => "a proof has to hold without this assumption".to_string(),
    };
    let message = format!("the prover leaves out this item, because {reason}");
    Diagnostic::at(codes::NOT_TRANSLATED, span, message, "left out").help(help)
}
