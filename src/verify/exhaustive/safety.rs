//! Turns the result of the search for violations of `never` ([`explorer::safety`]) into evidence.

use crate::knowledge::{Evidence, Status, StopReason};
use crate::statistics::SearchStatistics;
use crate::task::Task;
use dedalus::program::{Feature, Program};
use dedalus::schedule::{Delivered, Schedule, ScheduledStep};
use explorer::driver::{End, Search as _};
use explorer::safety::TableSearch;
use search::system::Stop;
use semantics::budget::{Bound, Budget};
use semantics::simulate::{Impossible, Simulation};
use semantics::violation::violating_part;

/// Returns what a search has found, or `None` if one of its runs is no run of the program.
pub fn evidence(task: &Task<'_>, mut search: TableSearch<'_>, end: End) -> Option<Evidence> {
    let program = task.program;
    let budget = &task.budget.with_grace_period();
    let statistics = SearchStatistics::of_tables(
        search.progress(),
        search.moves(),
        search.searches,
        search.savings(),
    );
    let mut known = Evidence { statistics, ..Evidence::open(program) };
    known.cut = StopReason::of_end(end);
    for goal in (0..program.properties.len()).map(Some).chain([None]) {
        let found = search.run_to(goal, budget).map_err(bound_of).and_then(|run| match run {
            Some(run) if program.has(Feature::Fifo) => {
                with_dead_messages(program, run, budget).map(Some)
            }
            run => Ok(run),
        });
        match (found, goal) {
            (Err(bound), _) => known.stop_at(bound),
            (Ok(None), Some(index)) if end == End::Complete => {
                known.properties[index] = Status::EXPLORED
            }
            (Ok(None), _) => {}
            (Ok(Some(run)), Some(index)) if !program.has(Feature::Fifo) => {
                known.properties[index] = Status::Fails(run)
            }
            (Ok(Some(run)), Some(index)) => {
                match violating_part(program, &run, &program.properties[index], budget) {
                    Err(step) => known.stop(StopReason::of_replay(&run, &step)?),
                    Ok(part) => known.properties[index] = Status::Fails(part?),
                }
            }
            (Ok(Some(run)), None) => known.cut = Some(StopReason::of_failing(program, &run)?),
        }
    }
    if known.is_too_large() && !known.has_violation() {
        known.profile = search.profile().map(Box::new);
    }
    Some(known)
}

/// Adds a step for each message that holds up one which the run delivers.
fn with_dead_messages(
    program: &Program,
    run: Schedule,
    budget: &Budget,
) -> Result<Schedule, Bound> {
    let mut simulation = Simulation::new(program, budget);
    let mut stem = Vec::new();
    let mut open: Vec<ScheduledStep> = run.stem.into_iter().rev().collect();
    while let Some(step) = open.pop() {
        budget.check()?;
        match simulation.deliver(&step) {
            Err(Impossible::OutOfOrder { earlier, from, .. }) => {
                let dead = ScheduledStep::of(
                    step.node,
                    [Delivered { fact: earlier, from: Some(from), copies: 1 }],
                );
                open.extend([step, dead]);
            }
            Ok(_) => stem.push(step),
            // The replay reports this.
            Err(_) => {
                stem.push(step);
                break;
            }
        }
    }
    Ok(Schedule { stem, cycle: Vec::new() })
}

fn bound_of(stop: Stop) -> Bound {
    let Stop::Bound(bound) = stop else {
        panic!("internal error: a step of the tables fails when it is taken again")
    };
    bound
}
