//! Turns what the search has found into runs of the program, in three stages:
//!
//! 1. [`super::plan`] writes out the steps behind a path of the search.
//! 2. [`super::execution`] takes them with exact buffers, and adds the deliveries that the
//!    reductions have left out.
//! 3. The reference evaluator replays the result.
//!
//! The search has more runs than the program, so any stage can fail, and then there is no run. Only
//! the last stage has to be correct for a counterexample to be real.

use super::execution::{ConfirmRun, PlanExecution};
use super::faults::FaultVariant;
use super::ids::{GoalIndex, MessageId, StemStateId};
use super::loops::{LoopEdge, LoopGraph};
use super::plan::{PlanError, RunPlanner};
use super::stems::StoredStems;
use super::steps::FAILURE;
use super::tables::FairTables;
use super::transitions::Transition;
use dedalus::program::{NodeId, Program};
use dedalus::schedule::Schedule;
use search::system::SearchStop;
use semantics::budget::Budget;
use semantics::violation::{failing_step, violating_part};

/// Turns the error [`PlanError::Infeasible`] into `None`.
fn if_feasible<T>(result: Result<T, PlanError>) -> Result<Option<T>, SearchStop> {
    match result {
        Ok(value) => Ok(Some(value)),
        Err(PlanError::Infeasible) => Ok(None),
        Err(PlanError::Stopped(stop)) => Err(stop),
    }
}

/// Replays a run with the reference evaluator. Returns the part of it that violates a property, or
/// for [`FAILURE`] the part that ends with a runtime error.
pub(super) fn confirm_violation(
    program: &Program,
    goal: GoalIndex,
    run: Schedule,
    budget: &Budget,
) -> Option<Schedule> {
    if goal != FAILURE {
        let property = &program.properties[goal as usize];
        return violating_part(program, &run, property, budget).ok().flatten();
    }

    let failing = failing_step(program, &run)?;
    let is_only_a_limit = failing.why.bound().is_some();
    if is_only_a_limit {
        return None;
    }
    let stem = run.steps().take(failing.index + 1).cloned().collect();
    Some(Schedule::without_loop(stem))
}

/// Returns a finite run for a goal that is violated in a state, or after steps from there that no
/// other node notices. Returns `None` if one of the three stages fails.
pub(super) fn finite_run(
    tables: &mut FairTables<'_>,
    stems: &mut StoredStems<'_>,
    state: StemStateId,
    goal: GoalIndex,
) -> Result<Option<Schedule>, SearchStop> {
    if goal == FAILURE && tables.steps.table.has_huge_step {
        return Err(SearchStop::NeedsFallback("a step has exceeded the limit on facts"));
    }

    let mut planner = RunPlanner::to_stem_state(tables, stems, state)?;
    plan_violation(&mut planner, goal)?;
    let no_spare_copies = &[];
    let Some(plan) = if_feasible(planner.finish(no_spare_copies))? else { return Ok(None) };
    let Some(execution) = if_feasible(PlanExecution::from_plan(tables, &plan))? else {
        return Ok(None);
    };

    let Some(run) = if_feasible(execution.into_finite_run())? else { return Ok(None) };
    let budget = tables.steps.budget.with_grace_period();
    Ok(confirm_violation(tables.steps.program, goal, run, &budget))
}

/// Extends a plan from its last state to the step or the global snapshot that violates a goal.
fn plan_violation(planner: &mut RunPlanner<'_, '_>, goal: GoalIndex) -> Result<(), SearchStop> {
    let violates_goal = |tables: &FairTables<'_>, transition: Transition| {
        tables.steps.contains(tables.steps[transition.step].effect.violated, goal)
    };
    for &start in &planner.state.nodes {
        if let Some(transition) = planner.tables.find_after_silent_path(start, &violates_goal)? {
            return planner.add_move(transition, FaultVariant::default());
        }
    }

    // No single step violates the goal, so lead each node to its part of a snapshot that does.
    let mut violations = planner.tables.snapshot_violations(&planner.state)?;
    if let Some(snapshots) = violations.by_goal.remove(&goal) {
        for (node, snapshot) in NodeId::enumerate(snapshots) {
            planner.add_silent_path(node, &|tables, end| tables[end].snapshot == snapshot)?;
        }
    }
    Ok(())
}

/// Returns a fair run that repeats a closed walk forever, if `confirm` accepts one.
pub(super) fn lasso_run(
    tables: &mut FairTables<'_>,
    stems: &mut StoredStems<'_>,
    graph: &LoopGraph,
    walk: &[LoopEdge],
    confirm: &mut ConfirmRun<'_>,
) -> Result<Option<Schedule>, SearchStop> {
    // The walk may need copies that the stem leaves in flight. A run without such a stock is easier
    // to read, so we try that first.
    let stocks = [Vec::new(), received_before_sent(tables, walk)];

    let mut previous_length = None;
    for stock in stocks {
        let planner = RunPlanner::to_loop_state(tables, stems, graph, walk[0].from)?;
        let Some(plan) = if_feasible(planner.finish(&stock))? else { break };

        // If the stock has added no step, this is the plan that has just failed.
        let length: u32 = plan.iter().map(|planned| planned.repetitions).sum();
        if previous_length == Some(length) {
            break;
        }
        previous_length = Some(length);

        let Some(execution) = if_feasible(PlanExecution::from_plan(tables, &plan))? else {
            continue;
        };
        if let Some(run) = if_feasible(execution.into_lasso(graph, walk, confirm))? {
            return Ok(Some(run));
        }
    }
    Ok(None)
}

/// Returns the copies that a walk receives before it has sent their message.
fn received_before_sent(tables: &FairTables<'_>, walk: &[LoopEdge]) -> Vec<MessageId> {
    let mut sent = Vec::new();
    let mut needed = Vec::new();
    for edge in walk {
        let Transition { step, received, .. } = tables.transition(edge.transition);
        for &message in tables.steps.list(received) {
            if !sent.contains(&message) {
                needed.push(message);
            }
        }
        sent.extend(tables.steps.sent_and_timers(step));
    }
    needed
}
