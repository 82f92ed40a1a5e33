//! Lets the searches of a round work ahead of their turn, on other threads.
//!
//! The scheduler goes through its table from the top, where the random runs and the proofs are,
//! while spare threads take the turns of the searches from the bottom. With two threads, for
//! example, one does the random runs and then the relaxed search, and the other the lead search.
//!
//! **Why the answer is the same.** The scheduler still merges the reports in the order of the
//! table. What a search does in its turn depends only on its task, its share, and the status of the
//! lead search, which reports last. So an earlier job of the round can affect it only by ending the
//! task. In that case the search is dropped unseen, however far it has got, and the answer has the
//! statistics of its previous report. With one thread, its turn would simply not have come. A lead
//! search that has raised an alarm waits for its turn, so that its counterexample is never dropped.
//!
//! Proofs never work ahead, because Z3 keeps state in its thread, which a cancelled attempt would
//! change.

use crate::plan::job::{Job, JobReport, JobRequest, Resources};
use explorer::driver::Storage;
use search::explore::SearchProgress;
use semantics::budget::Budget;
use semantics::threads::{STACK_BYTES, lock};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, ScopedJoinHandle};
use tracing::{Span, info, info_span};

/// A job that is ready, with its request.
pub(super) struct Turn<'r, 'd> {
    pub name: &'static str,
    pub job: Box<dyn Job<'d> + 'd>,
    pub request: JobRequest<'r, 'd>,
}

/// A job after its turn, with what it has found.
pub(super) type FinishedTurn<'d> = (Box<dyn Job<'d> + 'd>, JobReport);

impl<'d> Turn<'_, 'd> {
    /// Lets the job work on this thread.
    pub(super) fn run(self, resources: &mut Resources<'_>) -> FinishedTurn<'d> {
        let Turn { name, mut job, request } = self;
        info!(job = name, clock = request.clock.work, share = request.work, "running a job");
        let report = info_span!("job", name).in_scope(|| job.advance(&request, resources));
        (job, report)
    }
}

/// What another thread says about a turn. The scheduler reads it only when it gets to that turn.
enum Update<'d> {
    Progress(SearchProgress),
    Finished(Box<FinishedTurn<'d>>),
}

/// The turns that no thread has begun, by the index of their row.
type Queue<'r, 'd> = Mutex<BTreeMap<usize, (Turn<'r, 'd>, Sender<Update<'d>>)>>;

/// Calls `round` while spare threads work on some turns, which are given by the index of their row.
/// `budget` is that of their task.
pub(super) fn with_turns<'r, 'd, T>(
    turns: Vec<(usize, Turn<'r, 'd>)>,
    budget: &Budget,
    round: impl FnOnce(&mut TurnsAhead<'_, 'r, 'd>) -> T,
) -> T {
    let queue = Queue::default();
    let mut updates = BTreeMap::new();
    for (row, turn) in turns {
        let (sender, receiver) = channel();
        lock(&queue).insert(row, (turn, sender));
        updates.insert(row, receiver);
    }

    thread::scope(|scope| {
        let queue = &queue;
        let mut threads = Vec::new();
        while threads.len() < updates.len()
            && let Some(permit) = budget.threads.try_reserve()
        {
            let span = Span::current();
            let work = move || {
                span.in_scope(|| work_ahead(queue));
                drop(permit);
            };
            // If the system has no thread left, the scheduler takes these turns itself.
            let builder = thread::Builder::new().stack_size(STACK_BYTES);
            let Ok(thread) = builder.spawn_scoped(scope, work) else { break };
            threads.push(thread);
        }
        round(&mut TurnsAhead { queue, updates, threads, budget })
    })
}

/// Takes the last turn of the queue, until none is left.
fn work_ahead(queue: &Queue<'_, '_>) {
    let take_last = || lock(queue).pop_last();
    while let Some((_, (turn, sender))) = take_last() {
        // Nobody receives the updates of a cancelled turn.
        let send = |update| drop(sender.send(update));
        let watch = &mut |progress| send(Update::Progress(progress));
        let finished = turn.run(&mut Resources { storage: Storage::Memory, watch });
        send(Update::Finished(Box::new(finished)));
    }
}

/// The turns of one round that other threads may take.
pub(super) struct TurnsAhead<'s, 'r, 'd> {
    queue: &'s Queue<'r, 'd>,
    /// For each turn that is neither finished nor cancelled.
    updates: BTreeMap<usize, Receiver<Update<'d>>>,
    threads: Vec<ScopedJoinHandle<'s, ()>>,
    budget: &'s Budget,
}

impl<'d> TurnsAhead<'_, '_, 'd> {
    /// Returns whether the turn of this row is one of them.
    pub(super) fn has(&self, row: usize) -> bool {
        self.updates.contains_key(&row)
    }

    /// Waits for the turn of a row, or runs it if no other thread has begun to.
    pub(super) fn finish(&mut self, row: usize, resources: &mut Resources<'_>) -> FinishedTurn<'d> {
        let updates = self.updates.remove(&row).expect("the caller has asked `has`");
        let waiting = lock(self.queue).remove(&row);
        if let Some((turn, _)) = waiting {
            return turn.run(resources);
        }

        while let Ok(update) = self.budget.threads.idle(|| updates.recv()) {
            match update {
                Update::Progress(progress) => (resources.watch)(progress),
                Update::Finished(finished) => return *finished,
            }
        }
        self.cancel();
        unreachable!("only a panic ends a turn without a report, and `cancel` passes that on");
    }

    /// Drops the remaining turns with their jobs, and waits until their threads have stopped.
    pub(super) fn cancel(&mut self) {
        if self.updates.is_empty() && self.threads.is_empty() {
            return;
        }
        self.stop_threads();
        for thread in self.threads.drain(..) {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        }
        self.set_cancelled(false);
    }

    fn stop_threads(&mut self) {
        lock(self.queue).clear();
        self.updates.clear();
        self.set_cancelled(true);
    }

    fn set_cancelled(&self, is_cancelled: bool) {
        if let Some(flag) = &self.budget.cancelled {
            flag.store(is_cancelled, Ordering::Relaxed);
        }
    }
}

impl Drop for TurnsAhead<'_, '_, '_> {
    /// A round leaves no turn behind unless it panics, which must not wait for a long search.
    fn drop(&mut self) {
        if thread::panicking() {
            self.stop_threads();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::knowledge::{Evidence, Knowledge};
    use crate::plan::job::{JobResult, LeadStatus};
    use crate::plan::{Plan, WorkClock};
    use crate::problem::Problem;
    use semantics::threads::Threads;
    use std::num::NonZeroUsize;
    use std::sync::Arc;
    use support::load::Source;

    /// Announces that it has begun, and then reports what its function returns as its work.
    struct Probe(Sender<()>, fn(&Budget) -> usize);

    impl Job<'_> for Probe {
        fn is_ready(&mut self, _: &JobRequest<'_, '_>) -> bool {
            true
        }

        fn advance(&mut self, request: &JobRequest<'_, '_>, _: &mut Resources<'_>) -> JobReport {
            self.0.send(()).expect("the test is waiting");
            JobReport::new(JobResult::Nothing, self.1(request.budget))
        }
    }

    /// Starts a round on two threads, whose rows 0 and 1 do this work. Calls `round` once the spare
    /// thread has begun a turn.
    fn round_with(work: [fn(&Budget) -> usize; 2], round: fn(&mut TurnsAhead<'_, '_, '_>)) {
        let (program, analysis) = Source::text("nodes a; never p; p(#a);").analyzed();
        let threads = Threads::new(NonZeroUsize::new(2).expect("not 0"));
        let budget = &Budget { threads, cancelled: Some(Arc::default()), ..Budget::default() };
        let request = JobRequest {
            problem: &Problem::new(&program, &analysis),
            plan: Plan::CHECK,
            known: &Knowledge::new(Evidence::default()),
            task: None,
            lead: LeadStatus::default(),
            clock: WorkClock::default(),
            work: 0,
            budget,
        };

        let (sender, beginnings) = channel();
        let turn =
            |work| Turn { name: "probe", job: Box::new(Probe(sender.clone(), work)), request };
        let turns = work.into_iter().map(turn).enumerate().collect();
        with_turns(turns, budget, |ahead| {
            beginnings.recv().expect("a job begins");
            round(ahead);
        });
        assert_eq!(budget.check(), Ok(()));
    }

    fn work_of(ahead: &mut TurnsAhead<'_, '_, '_>, row: usize) -> usize {
        let (_, report) =
            ahead.finish(row, &mut Resources { storage: Storage::Memory, watch: &mut |_| () });
        report.work
    }

    fn until_cancelled(budget: &Budget) -> usize {
        while budget.check().is_ok() {
            thread::yield_now();
        }
        0
    }

    #[test]
    fn each_row_gets_the_report_of_its_own_turn() {
        round_with([|_| 10, |_| 11], |ahead| {
            assert_eq!([work_of(ahead, 0), work_of(ahead, 1)], [10, 11]);
        });
    }

    #[test]
    fn an_earlier_turn_does_not_wait_for_a_later_one_and_can_cancel_it() {
        round_with([|_| 10, until_cancelled], |ahead| {
            assert_eq!(work_of(ahead, 0), 10);
            ahead.cancel();
            assert!(!ahead.has(1));
        });
    }

    #[test]
    #[should_panic(expected = "a contradiction")]
    fn a_panic_reaches_the_scheduler() {
        round_with([|_| 10, |_| panic!("a contradiction")], |ahead| {
            work_of(ahead, 1);
        });
    }
}
