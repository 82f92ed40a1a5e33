//! Runs of the program for what the search has found. The search has more runs than the program, so
//! each function here returns `None` unless the reference evaluator confirms its result.

use super::execution::{Accept, Execution};
use super::loops::{Edge, Loops};
use super::moves::Transition;
use super::plan::{Paths, Planner};
use super::states::Variant;
use super::steps::FAILURE;
use super::tables::Tables;
use dedalus::program::{NodeId, Program};
use dedalus::schedule::Schedule;
use semantics::budget::{Bound, Budget};
use semantics::violation::{failing_step, violating_part};

fn unless_impossible<T>(result: Result<T, Bound>) -> Result<Option<T>, Bound> {
    match result {
        Err(Bound::Copies) => Ok(None),
        other => other.map(Some),
    }
}

/// Returns the part of a run that violates the property with this index, or that ends with a
/// runtime error.
pub fn violating(program: &Program, goal: u32, run: Schedule, budget: &Budget) -> Option<Schedule> {
    if goal != FAILURE {
        return violating_part(program, &run, &program.properties[goal as usize], budget).ok()?;
    }
    let failing = failing_step(program, &run).filter(|step| step.why.bound().is_none())?;
    Some(Schedule {
        stem: run.steps().take(failing.index + 1).cloned().collect(),
        cycle: Vec::new(),
    })
}

/// Returns a finite run for a goal that the search has found violated after the silent paths of a
/// state.
pub fn finite_run(
    tables: &mut Tables<'_>,
    paths: &mut Paths<'_>,
    state: u32,
    goal: u32,
) -> Result<Option<Schedule>, Bound> {
    if goal == FAILURE && tables.steps.table.has_huge_step {
        return Err(Bound::Copies);
    }
    let mut planner = Planner::to_state(tables, paths, state)?;
    let violates = |tables: &Tables<'_>, one: Transition| {
        tables.steps.contains(tables.steps[one.step].effect.violated, goal)
    };
    let mut steps =
        planner.state.nodes.iter().map(|&start| planner.tables.find_transition(start, &violates));
    if let Some(transition) = steps.find_map(Result::transpose) {
        planner.add_move(transition?, Variant::default())?;
    } else if let Some((_, snapshots)) =
        planner.tables.observe(&planner.state)?.into_iter().find(|found| found.0 == goal)
    {
        for (node, snapshot) in NodeId::enumerate(snapshots) {
            planner.add_silent_path(node, &|tables, configuration| {
                tables[configuration].snapshot == snapshot
            })?;
        }
    }
    let Some(plan) = unless_impossible(planner.finish(&[]))? else { return Ok(None) };
    let Some(stem) = unless_impossible(Execution::of(tables, &plan))?.map(|run| run.steps) else {
        return Ok(None);
    };
    let budget = tables.steps.budget.with_grace_period();
    Ok(violating(tables.steps.program, goal, Schedule { stem, cycle: Vec::new() }, &budget))
}

/// Returns a fair run that repeats a closed walk forever, if `accept` confirms it.
pub fn lasso(
    tables: &mut Tables<'_>,
    paths: &mut Paths<'_>,
    loops: &Loops,
    walk: &[Edge],
    accept: &mut Accept<'_>,
) -> Result<Option<Schedule>, Bound> {
    // The copies that the walk receives before it sends them. A loop without them is easier to
    // read, so we try that first.
    let mut sent = Vec::new();
    let mut needed = Vec::new();
    for Transition { step, received, .. } in
        walk.iter().map(|edge| tables.transition(edge.transition))
    {
        needed
            .extend(tables.steps.list(received).iter().filter(|message| !sent.contains(*message)));
        sent.extend(tables.steps.posted(step));
    }
    let mut tried = None;
    for needed in [&[], &needed[..]] {
        let plan = Planner::to_loop(tables, paths, loops, walk[0].from)?.finish(needed);
        let Some(plan) = unless_impossible(plan)? else { break };
        let length: u32 = plan.iter().map(|planned| planned.times).sum();
        if tried.replace(length) == Some(length) {
            break;
        }
        let run = Execution::of(tables, &plan).and_then(|run| run.close(loops, walk, accept));
        if let Some(run) = unless_impossible(run)? {
            return Ok(Some(run));
        }
    }
    Ok(None)
}
