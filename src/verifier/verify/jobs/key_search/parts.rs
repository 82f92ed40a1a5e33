//! The search of the part for one key, as a unit of [parallel work](crate::parallel).

use super::{is_verified, needs_more_work, split_count};
use crate::family::CaseWatcher;
use crate::knowledge::Evidence;
use crate::parallel::remote::{UnitKind, UnitRequest, decode, encode};
use crate::parallel::{UnitWatcher, Work};
use crate::plan::{Plan, StopCondition};
use crate::problem::Problem;
use crate::scheduler::{SchedulerContext, search_without_replay};
use crate::simplify::keys::{self, Part};
use crate::statistics::SearchStatistics;
use crate::task::{Algorithm, ExhaustiveOptions, Task, TaskAim};
use dedalus::program::{LocatedFact, Program, RelationId};
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use tracing::info_span;

/// The searches of some parts of a task. A unit is an index into `parts`.
pub(super) struct PartSearches<'p> {
    pub parts: &'p [Part],
    pub task: &'p Task<'p>,
    pub plan: Plan,
}

/// The result for a part that is verified, or that needs more work.
#[derive(Serialize, Deserialize)]
pub(super) struct PartSummary {
    pub is_verified: bool,
    pub statistics: SearchStatistics,
    /// The facts of every outcome. `None` if they are unknown, or if inputs or choices matter.
    pub certain: Option<Vec<LocatedFact>>,
}

/// The error is the evidence about a part that more work would not verify.
pub(super) type PartResult = Result<PartSummary, Box<Evidence>>;

impl PartSearches<'_> {
    fn describe(&self, index: usize) -> PartRequest {
        let PartSearches { parts, task, plan } = self;
        PartRequest {
            program: parts[index].program.clone(),
            options: task.options,
            algorithm: task.algorithm,
            aim: task.aim,
            choices: task.choices.map(<[RelationId]>::to_vec),
            splits: split_count(task) + 1,
            until: plan.until,
            plan_options: plan.search,
        }
    }
}

impl Work for PartSearches<'_> {
    type Unit = usize;
    type Output = PartResult;

    fn run(&self, &index: &usize, budget: &Budget, watcher: &mut UnitWatcher) -> PartResult {
        self.describe(index).search(budget, watcher)
    }

    fn request(&self, &index: &usize) -> Option<UnitRequest> {
        UnitRequest::new(UnitKind::Part, &self.describe(index))
    }

    fn read_reply(&self, _: &usize, reply: &[u8]) -> Option<PartResult> {
        decode(reply).map(Ok)
    }
}

/// The task for one part, in a form that can be sent to another process.
#[derive(Debug, Serialize, Deserialize)]
pub struct PartRequest {
    program: Program,
    options: ExhaustiveOptions,
    algorithm: Algorithm,
    aim: TaskAim,
    choices: Option<Vec<RelationId>>,
    /// How often the original program was split to get this one.
    splits: usize,
    until: StopCondition,
    plan_options: ExhaustiveOptions,
}

impl PartRequest {
    /// Searches the part. Replies if it is verified, or if it needs more work.
    pub fn reply(&self, budget: &Budget) -> Option<Vec<u8>> {
        encode(&self.search(budget, &mut UnitWatcher::default()).ok()?)
    }

    fn search(&self, budget: &Budget, watcher: &mut UnitWatcher) -> PartResult {
        let _span = info_span!("part").entered();
        let task = Task {
            program: &self.program,
            options: self.options,
            budget: budget.clone(),
            algorithm: self.algorithm,
            aim: self.aim,
            choices: self.choices.as_deref(),
            wanted_run: None,
            simplifications: vec![keys::NAME; self.splits],
        };
        // Only the searches of a plan matter here, and all plans have the same.
        let plan = Plan { until: self.until, search: self.plan_options, ..Plan::CHECK };

        let analysis = classifier::analyze(task.program);
        let problem = Problem::new(task.program, &analysis);
        let watch = &mut |progress| watcher.progress(progress);
        let context = SchedulerContext::new(budget, watch);
        summarize(search_without_replay(&problem, plan, Some(task.clone()), context), &task)
    }
}

fn summarize(evidence: Evidence, task: &Task<'_>) -> PartResult {
    let is_verified = is_verified(&evidence, task);
    if !is_verified && !needs_more_work(&evidence) {
        return Err(Box::new(evidence));
    }
    let certain = if evidence.chosen.is_empty() { evidence.certain } else { None };
    Ok(PartSummary { is_verified, statistics: evidence.statistics, certain })
}
