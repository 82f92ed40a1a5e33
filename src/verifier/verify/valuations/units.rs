//! The search of one sample, as a unit of [parallel work](crate::parallel). Each attempt reads the
//! program anew, so it has logs of its own.

use super::ValuationsError;
use super::instance::{Sample, TracedInstance};
use super::search::{SampleSearcher, SearchedSample};
use crate::answer::{ProblemAnswer, Verdict};
use crate::family::Family;
use crate::parallel::remote::{UnitKind, UnitRequest, decode, encode};
use crate::parallel::{UnitWatcher, Work};
use crate::plan::Plan;
use crate::problem::{Goals, Problem};
use crate::read::open::OpenProgram;
use crate::statistics::SearchStatistics;
use dedalus::program::Program;
use path_conditions::condition::PathCondition;
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;
use serde::{Deserialize, Serialize};

/// The maximum number of transitions of a short search.
const SHORT_SEARCH: usize = 1 << 16;

/// One search of a sample.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CaseUnit {
    pub(super) sample: Sample,
    pub(super) is_short: bool,
}

impl CaseUnit {
    pub(super) fn short(sample: Sample) -> Self {
        CaseUnit { sample, is_short: true }
    }

    pub(super) fn long(sample: Sample) -> Self {
        CaseUnit { sample, is_short: false }
    }

    /// Searches the sample for another process, which has passed the same program, goals and plan
    /// to [`search`](super::search()). Replies if all goals hold, or if a short search ends
    /// without a verdict.
    pub fn reply(
        &self,
        open: &OpenProgram,
        goals: Goals,
        plan: Plan,
        budget: &Budget,
    ) -> Option<Vec<u8>> {
        let program = super::with_typed_stand_ins(open);
        let problem = super::problem_for_all_values(open, &program, goals);
        let work = CaseWork { open, admits: |_| true, problem: &problem, plan };
        match work.run(self, budget, &mut UnitWatcher::default()).ok()? {
            CaseResult::Summarized(_, summary) => encode(&summary),
            CaseResult::Unfinished(_) | CaseResult::Final(_) => None,
        }
    }
}

/// The result of a [`CaseUnit`].
pub(super) enum CaseResult<'s> {
    /// All goals hold, or a short search was too short for a verdict.
    Summarized(TracedInstance<'s>, CaseSummary),
    /// A short search has refuted a goal, but a longer one would tell more about the others.
    Unfinished(SearchedSample<'s>),
    /// Anything else, which more work would not change.
    Final(SearchedSample<'s>),
}

/// All that matters about a search without a counterexample.
#[derive(Serialize, Deserialize)]
pub(super) struct CaseSummary {
    pub verdict: Verdict,
    pub statistics: SearchStatistics,
    pub condition: PathCondition,
}

/// What the searches of all samples have in common.
#[derive(Clone, Copy)]
pub(super) struct CaseWork<'s> {
    pub open: &'s OpenProgram,
    pub admits: fn(&Program) -> bool,
    pub problem: &'s Problem<'s>,
    pub plan: Plan,
}

impl<'s> CaseWork<'s> {
    /// `can_grow` says whether the user's limits allow a longer search than this was.
    fn classify(&self, searched: SearchedSample<'s>, can_grow: bool) -> CaseResult<'s> {
        let Some(answer) = &searched.answer else { return CaseResult::Final(searched) };
        let verdict = answer.verdict;
        let needs_more_work = can_grow && self.was_cut_short(answer);
        let all_goals_hold = verdict.is_positive()
            && answer.goals.iter().all(|goal| answer.known.status(goal).holds());

        if all_goals_hold || (needs_more_work && verdict == Verdict::Inconclusive) {
            let statistics = answer.known.statistics;
            let summary = CaseSummary { verdict, statistics, condition: searched.condition };
            CaseResult::Summarized(searched.instance, summary)
        } else if needs_more_work {
            CaseResult::Unfinished(searched)
        } else {
            CaseResult::Final(searched)
        }
    }

    fn was_cut_short(&self, answer: &ProblemAnswer) -> bool {
        let is_enough = answer.verdict.is_positive()
            || (answer.known.has_violation() && self.plan.until.stops_at_violation());
        answer.known.bound() == Some(Bound::Transitions) && !is_enough
    }
}

impl<'s> Work for CaseWork<'s> {
    type Unit = CaseUnit;
    type Output = Result<CaseResult<'s>, ValuationsError>;

    fn run(&self, unit: &CaseUnit, budget: &Budget, watcher: &mut UnitWatcher) -> Self::Output {
        let mut limits = budget.clone();
        if unit.is_short {
            limits.max_transitions = SHORT_SEARCH.min(budget.max_transitions);
            limits.threads = Threads::default();
        }

        let family = Family::new(self.problem, self.plan, budget);
        let searcher = SampleSearcher { open: self.open, family: &family, admits: self.admits };
        let instance = TracedInstance::new(self.open, unit.sample.clone())?;
        let searched = searcher.search(instance, &limits, watcher)?;
        Ok(self.classify(searched, limits.max_transitions < budget.max_transitions))
    }

    fn request(&self, unit: &CaseUnit) -> Option<UnitRequest> {
        UnitRequest::new(UnitKind::Case, unit)
    }

    fn read_reply(&self, unit: &CaseUnit, reply: &[u8]) -> Option<Self::Output> {
        let instance = TracedInstance::new(self.open, unit.sample.clone()).ok()?;
        if !(self.admits)(&instance.program) {
            return None;
        }
        Some(Ok(CaseResult::Summarized(instance, decode(reply)?)))
    }
}
