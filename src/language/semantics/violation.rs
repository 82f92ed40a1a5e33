//! Checks that a run violates a property of the program.

use crate::budget::Budget;
use crate::facts::SortedFacts as _;
use crate::replay::{ClaimError, ImpossibleStep, LassoRun, check_lasso_in, take_step, take_steps};
use crate::simulate::{Simulation, StepError, StepRecord};
use crate::snapshot::VisibleNodes;
use dedalus::program::{Program, Property, PropertyKind, ReplicaDifference};
use dedalus::schedule::Schedule;

/// A run that violates a property.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Violation {
    /// All steps of the run. For `finally`, these are the steps before the loop and then those of
    /// the loop.
    pub records: Vec<StepRecord>,
    /// The number of steps before the loop. If there is no loop, this is the number of all steps.
    pub stem: usize,
    /// The index of the step after which the property is contradicted. For `finally`, this happens
    /// again in each iteration of the loop. It is 0 if the initial state violates `never`, so that
    /// there are no steps.
    pub at: usize,
    /// The facts of the relation in that step or in the global snapshot after it, as the program
    /// spells them. Empty for `finally r`, because there `r` has no fact.
    pub facts: Vec<String>,
    /// For `converge`, two replicas that disagree in that snapshot.
    pub difference: Option<ReplicaDifference>,
}

/// Checks that a schedule violates a property.
///
/// For `never`, the schedule must be finite, and the relation must have a fact in its last step.
/// For an observer relation, this must be true in the last global snapshot. For `finally` and
/// `finally never`, the schedule must be a fair run, and some snapshot in its loop must contradict
/// the property. No single run violates `reachable`.
///
/// # Errors
/// Fails if the schedule has the wrong form, if a step cannot be taken, or if the schedule does not
/// violate the property.
pub fn check_violation(
    program: &Program,
    schedule: &Schedule,
    property: &Property,
    budget: &Budget,
) -> Result<Violation, ClaimError> {
    check_violation_in(&mut Simulation::new(program, budget), schedule, property)
}

/// Returns the step of a finite schedule in which a rule fails with a runtime error. After the last
/// step, this may also be an observer rule.
pub fn failing_step(program: &Program, schedule: &Schedule) -> Option<ImpossibleStep> {
    failing_step_in(&mut Simulation::new(program, &Budget::default()), schedule)
}

/// Like [`failing_step`], with a simulation that is in its initial state.
pub fn failing_step_in(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
) -> Option<ImpossibleStep> {
    let program = simulation.program();
    match take_steps(simulation, schedule.steps(), 0) {
        Err(step) if matches!(step.why, StepError::Eval(_) | StepError::Observe(_)) => Some(step),
        Err(_) => None,
        Ok(records) => {
            for property in program.global_properties() {
                if let Err(step) =
                    facts_in_snapshot(simulation, property, records.last(), records.len())
                {
                    return Some(step);
                }
            }
            None
        }
    }
}

/// Returns `false` if the steps alone show that a run does not violate a property, which saves a
/// replay.
pub fn may_violate(program: &Program, records: &[StepRecord], property: &Property) -> bool {
    let mut facts = records.iter().flat_map(|record| record.derived.of_relation(property.relation));
    program.is_global(property) || facts.next().is_some()
}

/// Returns the part of a run that violates a property, or `None` if the run does not violate it.
///
/// For `never`, this is the run up to the first step that violates the property. For `finally` and
/// `finally never`, it is the whole schedule, which must be a fair run.
///
/// # Errors
/// Returns the first step that cannot be taken, or after which an observer rule fails.
pub fn violating_part(
    program: &Program,
    schedule: &Schedule,
    property: &Property,
    budget: &Budget,
) -> Result<Option<Schedule>, ImpossibleStep> {
    violating_part_in(&mut Simulation::new(program, budget), schedule, property)
}

/// Like [`violating_part`], with a simulation that is in its initial state.
pub fn violating_part_in(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
    property: &Property,
) -> Result<Option<Schedule>, ImpossibleStep> {
    if property.kind.is_eventual() {
        let Err(error) = eventual_violation(simulation, schedule, property) else {
            return Ok(Some(schedule.clone()));
        };
        return match error.impossible() {
            Some(step) => Err(step.clone()),
            None => Ok(None),
        };
    }
    if property.kind == PropertyKind::Reachable {
        return Ok(None);
    }

    // The second iteration of a loop can have snapshots that the first one does not have.
    let mut steps = schedule.steps().chain(&schedule.cycle);
    let mut prefix = Vec::new();
    let mut last = None;
    while !is_violated_now(simulation, property, last.as_ref(), prefix.len())? {
        let Some(step) = steps.next() else { return Ok(None) };
        last = Some(take_step(simulation, step, prefix.len())?);
        prefix.push(step);
    }
    Ok(Some(Schedule::without_loop(prefix.into_iter().cloned().collect())))
}

/// Whether the relation of a `never` property has a fact after `steps` steps, which end with
/// `last`.
fn is_violated_now(
    simulation: &mut Simulation<'_>,
    property: &Property,
    last: Option<&StepRecord>,
    steps: usize,
) -> Result<bool, ImpossibleStep> {
    if simulation.program().is_global(property) {
        let facts = facts_in_snapshot(simulation, property, last, steps)?;
        return Ok(facts.is_some_and(|facts| !facts.is_empty()));
    }
    Ok(last.is_some_and(|last| last.derived.iter().any(|fact| fact.relation == property.relation)))
}

/// Like [`check_violation`], with an existing simulation that is reset first.
pub fn check_violation_in(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
    property: &Property,
) -> Result<Violation, ClaimError> {
    if property.kind.is_eventual() {
        return eventual_violation(simulation, schedule, property);
    }
    if !schedule.cycle.is_empty() {
        return Err(ClaimError::NotFinite);
    }

    simulation.reset();
    let program = simulation.program();
    let records = take_steps(simulation, schedule.stem.iter(), 0)?;
    let facts: Vec<String> = if program.is_observer(property.relation) {
        facts_in_snapshot(simulation, property, records.last(), records.len())?.unwrap_or_default()
    } else if let Some(last) = records.last() {
        let forbidden = last.derived.iter().filter(|fact| fact.relation == property.relation);
        forbidden.map(|fact| program.show_fact(last.node, fact)).collect()
    } else {
        Vec::new()
    };

    if facts.is_empty() || property.kind == PropertyKind::Reachable {
        return Err(ClaimError::NotViolated(*property));
    }
    let stem = records.len();
    Ok(Violation { records, stem, at: stem.saturating_sub(1), facts, difference: None })
}

/// Checks a fair run against a `finally` property.
///
/// A snapshot depends on the latest step of each node. From the second iteration of the loop on,
/// these are all steps of the loop, so the snapshots of each iteration are the same. So the
/// snapshots of the second iteration are checked. If the first iteration does not show the same
/// contradiction at the same step, that iteration counts as part of the steps before the loop.
fn eventual_violation(
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
    property: &Property,
) -> Result<Violation, ClaimError> {
    let LassoRun { mut records, mut stem, .. } =
        check_lasso_in(simulation, schedule).map_err(ClaimError::Lasso)?;
    let second_iteration_start = records.len();

    // Take the loop a second time, and note its first snapshot that contradicts the property.
    let mut contradiction = None;
    for (offset, step) in schedule.cycle.iter().enumerate() {
        records.push(take_step(simulation, step, records.len())?);
        let Some(facts) = facts_in_snapshot(simulation, property, records.last(), records.len())?
        else {
            continue;
        };
        let is_contradicted = match property.kind {
            PropertyKind::Finally => facts.is_empty(),
            _ => !facts.is_empty(),
        };
        if is_contradicted && contradiction.is_none() {
            let nodes = VisibleNodes::for_property(simulation.program(), property);
            let snapshot = simulation.snapshot(property.relation, nodes).ok().flatten();
            let difference =
                snapshot.and_then(|facts| simulation.program().replica_difference(&facts));
            contradiction = Some((offset, facts, difference));
        }
    }
    let (offset, facts, difference) = contradiction.ok_or(ClaimError::NotViolated(*property))?;

    // If the first iteration already shows the same, the second one is not needed.
    simulation.reset();
    let prefix = take_steps(simulation, schedule.steps().take(stem + offset + 1), 0)?;
    let in_first_iteration = facts_in_snapshot(simulation, property, prefix.last(), prefix.len())?;
    if in_first_iteration.as_ref() == Some(&facts) {
        records.truncate(second_iteration_start);
    } else {
        stem = second_iteration_start;
    }
    Ok(Violation { records, stem, at: stem + offset, facts, difference })
}

/// Returns the facts of a property in the current global snapshot, or `None` if it is undefined.
/// `last` is the last step, and `steps` is the number of steps so far.
fn facts_in_snapshot(
    simulation: &mut Simulation<'_>,
    property: &Property,
    last: Option<&StepRecord>,
    steps: usize,
) -> Result<Option<Vec<String>>, ImpossibleStep> {
    let program = simulation.program();
    // Local step 0 stands for the initial state, where the node and the index mean nothing.
    let (node, step) = last.map(|last| (last.node, last.step)).unwrap_or_default();
    let snapshot = simulation
        .snapshot(property.relation, VisibleNodes::for_property(program, property))
        .map_err(|error| {
            let why = StepError::Observe(error);
            ImpossibleStep { index: steps.saturating_sub(1), node, step, why }
        })?;
    Ok(snapshot.map(|facts| facts.iter().map(|fact| program.show_global_fact(fact)).collect()))
}
