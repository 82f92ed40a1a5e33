//! Takes the random runs of a long search in independent *batches*, which can
//! [run in parallel](crate::parallel). Each has a new sampler with a seed of its own.

use super::{RandomRuns, SIMULATION, wanted_goals};
use crate::knowledge::Evidence;
use crate::parallel::remote::{UnitKind, UnitRequest, decode, encode};
use crate::parallel::{UnitWatcher, Work, with_queue};
use crate::plan::job::{Job, JobReport, JobRequest, JobResult, Resources};
use crate::plan::{JobKind, StopCondition};
use crate::problem::Goals;
use crate::task::ProgramArena;
use dedalus::program::Program;
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};

pub(crate) const SIMULATION_BATCHES: JobKind = JobKind {
    name: "batches of random runs",
    create: |_| Box::<BatchJob>::default(),
    ..SIMULATION
};

/// The work of one batch. Runs build on earlier ones, so a deep bug needs a long batch.
const BATCH_WORK: usize = 16 << 20;

/// Batches are due in multiples of this number, since a single one would leave processors idle. It
/// cannot be the number of threads, on which the answer must not depend.
const BATCHES_AT_ONCE: usize = 2;

#[derive(Default)]
struct BatchJob {
    /// The work of all requests so far.
    allowed_work: usize,
    /// The seed of the latest batch. They count from 1, because the early runs have the seed 0.
    last_seed: usize,
}

impl Job<'_> for BatchJob {
    fn is_ready(&mut self, request: &JobRequest<'_, '_>) -> bool {
        self.due_batches(request) > self.last_seed
            && !wanted_goals(request).is_empty()
            && request.problem.has_instance()
    }

    fn advance(
        &mut self,
        request: &JobRequest<'_, '_>,
        resources: &mut Resources<'_>,
    ) -> JobReport {
        let seeds = self.last_seed + 1..=self.due_batches(request);
        self.allowed_work += request.work;
        let batches = Batches {
            program: Program::clone(&request.problem.program),
            goals: wanted_goals(request),
            until: request.plan.until,
            work: BATCH_WORK,
        };

        with_queue(&batches, request.budget, &resources.storage.remote_workers(), |queue| {
            if batches.program.is_self_contained() {
                seeds.clone().for_each(|seed| queue.offer(seed));
            }

            let mut work = 0;
            for seed in seeds.take_while(|_| request.budget.check().is_ok()) {
                let batch = queue.take(&seed, &mut |_| ());
                self.last_seed = seed;
                work += batch.work;
                if let Some(evidence) = batch.evidence {
                    return JobReport::new(JobResult::Evidence(evidence), work);
                }
            }
            JobReport::new(JobResult::Nothing, work)
        })
    }
}

impl BatchJob {
    /// Returns the number of batches for which this request and the earlier ones have paid.
    fn due_batches(&self, request: &JobRequest<'_, '_>) -> usize {
        let affordable = (self.allowed_work + request.work) / BATCH_WORK;
        affordable - affordable % BATCHES_AT_ONCE
    }
}

/// What the batches of one request have in common. A unit is a seed.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Batches {
    program: Program,
    goals: Goals,
    until: StopCondition,
    /// The work of each batch.
    work: usize,
}

struct BatchResult {
    /// `None` if the runs decide no goal.
    evidence: Option<Evidence>,
    work: usize,
}

impl Work for Batches {
    type Unit = usize;
    type Output = BatchResult;

    fn run(&self, &seed: &usize, budget: &Budget, _: &mut UnitWatcher) -> BatchResult {
        let Batches { program, goals, until, work } = self;
        let programs = ProgramArena::default();
        let mut runs = RandomRuns::new(program, goals.clone(), budget, &programs);
        runs.sampler.set_seed(seed as u64);

        let evidence = runs.advance(goals, *work, *until);
        let has_decided_goal = evidence.open_among(goals) != *goals;
        BatchResult { evidence: has_decided_goal.then_some(evidence), work: runs.sampler.work() }
    }

    fn request(&self, &seed: &usize) -> Option<UnitRequest> {
        UnitRequest::new(UnitKind::Batch, &BatchRequest { batches: self.clone(), seed })
    }

    fn read_reply(&self, _: &usize, reply: &[u8]) -> Option<BatchResult> {
        Some(BatchResult { evidence: None, work: decode(reply)? })
    }
}

/// A batch of random runs for another process.
#[derive(Debug, Serialize, Deserialize)]
pub struct BatchRequest {
    batches: Batches,
    seed: usize,
}

impl BatchRequest {
    /// Takes the runs. Replies with their work if they find nothing and reach no limit.
    pub fn reply(&self, budget: &Budget) -> Option<Vec<u8>> {
        let batch = self.batches.run(&self.seed, budget, &mut UnitWatcher::default());
        if batch.evidence.is_none() && batch.work >= self.batches.work {
            encode(&batch.work)
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns small batches for a program whose property holds unless `limit` is below 3.
    fn batches(limit: usize) -> Batches {
        let program = support::load::program(&format!(
            "nodes a, b; never large; keep m; v(#a, 1)@1; v(#a, 2)@1; v(#a, 3)@1;
             m(#b, X)@async :- v(#a, X); large() :- m(X), X > {limit};"
        ));
        let goals = Goals { outcome: false, properties: vec![0] };
        Batches { program, goals, until: StopCondition::Violated, work: 5000 }
    }

    fn run_here(batches: &Batches, seed: usize) -> BatchResult {
        batches.run(&seed, &Budget::default(), &mut UnitWatcher::default())
    }

    fn run_remotely(batches: &Batches, seed: usize) -> Option<BatchResult> {
        let sent = batches.request(&seed).expect("a request");
        let request: BatchRequest = decode(&sent.unit).expect("a batch");
        batches.read_reply(&seed, &request.reply(&Budget::default())?)
    }

    #[test]
    fn a_batch_depends_on_its_seed_but_not_on_its_process() {
        let batches = batches(3);
        let here = [1, 2, 3, 4].map(|seed| run_here(&batches, seed).work);
        let remote = [1, 2, 3, 4].map(|seed| run_remotely(&batches, seed).expect("a reply").work);
        assert_eq!(here, remote);
        assert_ne!(here, [here[0]; 4]);
    }

    #[test]
    fn a_counterexample_is_left_to_process_zero() {
        let batches = batches(2);
        assert!(run_here(&batches, 1).evidence.expect("a counterexample").has_violation());
        assert!(run_remotely(&batches, 1).is_none());
    }
}
