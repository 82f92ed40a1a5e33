//! Finds confluence and `converge` goals that compare only initial facts.
//!
//! If `balance(#bank, 5)@1` is all that a table ever has because no withdrawal reaches the bank,
//! then all runs agree on it. But if one arrives and its handler refuses it, the goal was tested.

use super::{Depth, Subject, missing_faults};
use crate::check::vacuous::rules::{initial_state_updates, isolate_atom};
use dedalus::program::placement::possible_locations;
use dedalus::program::{Atom, NodeId, RelationId, Rule, RuleKind};
use verify::Goal;
use verify::answer::UntestedGoal;
use verify::probe::BodyTruth;

/// Returns a goal as untested if nothing triggers an update of the relations that it compares. With
/// `replicas`, only updates at these nodes count.
pub(super) fn find(
    subject: &Subject<'_>,
    goal: Goal,
    compared: &[RelationId],
    replicas: Option<&[NodeId]>,
) -> Option<UntestedGoal> {
    let program = subject.program;
    // An update may be waiting for other values of the unknowns, or for a fault.
    if subject.depth == Depth::Relations || missing_faults(program).is_some() {
        return None;
    }

    let mut updates = Vec::new();
    for &relation in compared {
        updates.extend(initial_state_updates(program, relation)?);
    }
    let (&relation, first_update) = compared.first().zip(updates.first())?;
    if !updates.iter().all(|rule| is_never_triggered(subject, rule, replicas)) {
        return None;
    }

    let place = if replicas.is_some() { " at a replica" } else { "" };
    Some(UntestedGoal {
        goal,
        reason: format!("no rule ever updates `{}`{place}", program.relation(relation).name),
        span: first_update.span,
        cause: None,
        help: "make sure that this rule can fire, with other inputs if necessary".to_string(),
    })
}

/// Returns whether a rule has an atom that is never true. A view does not count, because it may be
/// a guard with a name.
fn is_never_triggered(subject: &Subject<'_>, rule: &Rule, replicas: Option<&[NodeId]>) -> bool {
    let program = subject.program;
    let is_elsewhere = |atom: &Atom| {
        let holders = possible_locations(program, program.original(atom.relation));
        replicas.is_some_and(|replicas| !replicas.iter().any(|node| holders.contains(node)))
    };
    if subject.depth == Depth::Runs && rule.positive.iter().any(is_elsewhere) {
        return true;
    }

    let is_trigger = |atom: &&Atom| {
        let id = program.original(atom.relation);
        let is_view = program.rules_deriving(id).any(|rule| rule.kind == RuleKind::Deductive);
        !is_view && !program.is_helper(id)
    };
    let triggers = rule.positive.iter().filter(is_trigger);
    let probes = Vec::from_iter(triggers.map(|atom| isolate_atom(program, rule, atom)));
    subject.truths(&probes).contains(&BodyTruth::Never)
}
