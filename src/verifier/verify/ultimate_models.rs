//! Searches the runs of one instance, for questions that need its ultimate models and not a
//! verdict.

use crate::knowledge::{Evidence, RunEnding};
use crate::plan::Plan;
use crate::problem::Problem;
use crate::scheduler::{SchedulerContext, search_without_replay};
use crate::task::Task;
pub use crate::task::{ExhaustiveOptions, OutcomeDetail};
use dedalus::program::Program;
use dedalus::schedule::Schedule;
use search::explore::SearchProgress;
use semantics::budget::Budget;

/// Searches all runs of `program` for its ultimate models and its violations. It ignores `choice`,
/// and replays no run. Verdicts come from [`crate::decide`].
pub fn explore_instance(
    program: &Program,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Evidence {
    explore_instance_in(program, options, SchedulerContext::new(budget, watch))
}

/// Like [`explore_instance`], in a given context.
pub fn explore_instance_in(
    program: &Program,
    options: ExhaustiveOptions,
    context: SchedulerContext<'_>,
) -> Evidence {
    search_task(Task::new(program, options, context.budget.clone()), context)
}

/// Returns a fair run of `program` with exactly this ending, if there is one and no limit is
/// reached first. The run has not been replayed yet.
pub fn run_with_ending(
    program: &Program,
    ending: &RunEnding,
    budget: &Budget,
    options: ExhaustiveOptions,
    watch: &mut dyn FnMut(SearchProgress),
) -> Option<Schedule> {
    let mut task = Task::new(program, options, budget.clone());
    task.wanted_run = Some(ending.clone());
    search_task(task, SchedulerContext::new(budget, watch)).run
}

fn search_task(task: Task<'_>, context: SchedulerContext<'_>) -> Evidence {
    let analysis = classifier::analyze(task.program);
    let problem = Problem::new(task.program, &analysis);
    let plan = Plan::CHECK.with_search_options(task.options);
    search_without_replay(&problem, plan, Some(task), context)
}
