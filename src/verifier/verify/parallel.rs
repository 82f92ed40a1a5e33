//! Spreads independent work over threads and processes, without changing any answer.
//!
//! A *unit* is a piece of [`Work`] whose output depends on nothing but the unit and the limits: a
//! size of `--const n=2..5`, a case of the unknown inputs, the part of a program for one key, or a
//! batch of random runs. The caller keeps its sequential loop, in which it
//! [takes](WorkQueue::take) one output after another. It also [offers](WorkQueue::offer) the units
//! that it expects to need, so that idle threads and [other processes](remote) can work ahead.
//!
//! **Why the answer is the same.** The caller sees only the outputs that it takes, in its own
//! order, and never that of a cancelled attempt. Each attempt gets a new thread, even with
//! `--threads 1`, because Z3 keeps state in its thread.
//!
//! **Memory.** All threads count toward the same limit. So work ahead is cancelled long before the
//! unit that the caller waits for could reach that limit, and starts over later.

pub mod remote;
#[cfg(test)]
mod tests;
mod updates;

pub use explorer::driver::{RemoteWorker, RemoteWorkers};
pub use updates::{UnitUpdate, UnitWatcher};

use remote::UnitRequest;
use semantics::budget::Budget;
use semantics::threads::{STACK_BYTES, ThreadPermit};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Scope, ScopedJoinHandle};
use std::time::Duration;
use tracing::{Span, info};

/// The maximum time between two checks of the limits while the caller waits.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// The bytes that we set aside for each thread that works ahead. They cover its solver, and what
/// it allocates until it notices a cancellation.
const THREAD_RESERVE: usize = 32 << 20;

/// One kind of independent work.
pub trait Work: Sync {
    /// Identifies a unit.
    type Unit: Clone + PartialEq + Send;
    /// The result of a unit.
    type Output: Send;

    /// Computes the output of a unit. If the unit is ever offered, this must have no effect that
    /// the caller or another unit could see.
    fn run(&self, unit: &Self::Unit, budget: &Budget, watcher: &mut UnitWatcher) -> Self::Output;

    /// Describes a unit for another process, or returns `None` if it must run in this one.
    fn request(&self, unit: &Self::Unit) -> Option<UnitRequest>;

    /// Turns the reply of another process into the output that [`Self::run`] would give. With
    /// `None`, the unit runs in this process.
    fn read_reply(&self, unit: &Self::Unit, reply: &[u8]) -> Option<Self::Output>;
}

/// Calls `body` with an empty queue, whose units each get `budget`. Afterward, cancels all
/// remaining work, and waits until it has stopped.
pub fn with_queue<W: Work, T>(
    work: &W,
    budget: &Budget,
    workers: &[Arc<dyn RemoteWorker>],
    body: impl FnOnce(&mut WorkQueue<'_, '_, W>) -> T,
) -> T {
    // A table needs room to double, and some searches may use only about half of the limit.
    let used = (budget.memory)();
    let memory_for_work_ahead = used + (budget.max_memory / 2).saturating_sub(used) / 2;

    let (end_sender, ends) = channel();
    thread::scope(|scope| {
        body(&mut WorkQueue {
            work,
            budget,
            workers,
            scope,
            entries: Vec::new(),
            attempts: Vec::new(),
            end_sender,
            ends,
            permits: Vec::new(),
            memory_for_work_ahead,
            max_threads_ahead: usize::MAX,
        })
    })
}

/// The units that a caller may need, and the threads and remote workers that are busy with them.
pub struct WorkQueue<'s, 'w, W: Work> {
    work: &'w W,
    budget: &'w Budget,
    workers: &'w [Arc<dyn RemoteWorker>],
    scope: &'s Scope<'s, 'w>,

    /// The offered units that have not been taken, oldest first.
    entries: Vec<Entry<W>>,
    attempts: Vec<Attempt<'s, W>>,
    /// Each thread announces its end, so that the caller need not wait for the next poll.
    end_sender: Sender<thread::ThreadId>,
    ends: Receiver<thread::ThreadId>,

    /// One for each local attempt but the first, which uses the processor of the waiting caller.
    permits: Vec<ThreadPermit>,
    /// Threads work ahead only while the process uses at most this many bytes.
    memory_for_work_ahead: usize,
    /// Halves whenever memory gets scarce, so that units do not start over again and again.
    max_threads_ahead: usize,
}

struct Entry<W: Work> {
    unit: W::Unit,
    output: Option<W::Output>,
    /// The updates of the latest local attempt.
    watcher: UnitWatcher,
    /// Whether a remote worker has had the unit. If that gave no output, no other one would.
    was_sent: bool,
}

/// A thread that runs a unit, or that waits for a remote worker to do so.
struct Attempt<'s, W: Work> {
    /// `None` once the attempt is cancelled, so that its output belongs to no unit.
    unit: Option<W::Unit>,
    /// The index of the remote worker, or `None` for a *local* attempt.
    worker: Option<usize>,
    interrupted: Arc<AtomicBool>,
    thread: ScopedJoinHandle<'s, Option<W::Output>>,
}

impl<W: Work> Attempt<'_, W> {
    fn is_for(&self, unit: &W::Unit) -> bool {
        self.unit.as_ref() == Some(unit)
    }

    fn is_running_locally(&self) -> bool {
        self.unit.is_some() && self.worker.is_none()
    }

    fn cancel(&mut self) {
        self.unit = None;
        self.interrupted.store(true, Ordering::Relaxed);
    }
}

impl<'s, W: Work> WorkQueue<'s, '_, W> {
    /// Says that a unit will probably be taken, after those that were offered before it. Offering
    /// it again has no effect.
    pub fn offer(&mut self, unit: W::Unit) {
        if self.position(&unit).is_none() {
            let watcher = UnitWatcher::default();
            self.entries.push(Entry { unit, output: None, watcher, was_sent: false });
        }
    }

    /// Withdraws the offers of the units that are no longer needed, and cancels the work on them.
    pub fn retain(&mut self, is_needed: impl Fn(&W::Unit) -> bool) {
        self.entries.retain(|entry| is_needed(&entry.unit));
        for attempt in &mut self.attempts {
            if !attempt.unit.as_ref().is_some_and(&is_needed) {
                attempt.cancel();
            }
        }
        self.release_spare_permits();
    }

    /// Returns the output of a unit, which need not have been offered. Until then, passes the
    /// updates of this unit to `watch`, and keeps the other threads and workers busy.
    ///
    /// # Panics
    /// Panics if the work on some unit has panicked.
    pub fn take(&mut self, unit: &W::Unit, watch: &mut dyn FnMut(UnitUpdate)) -> W::Output {
        self.offer(unit.clone());
        let wanted = self.position(unit).expect("the unit was just offered");
        loop {
            self.entries[wanted].watcher.drain().into_iter().for_each(&mut *watch);
            if let Some(output) = self.entries[wanted].output.take() {
                self.retain(|other| other != unit);
                return output;
            }

            self.forward_interrupt();
            self.relieve_memory(unit);
            self.start_attempts(wanted);
            self.collect_outputs();
        }
    }

    fn position(&self, unit: &W::Unit) -> Option<usize> {
        self.entries.iter().position(|entry| entry.unit == *unit)
    }

    fn local_attempts(&self) -> impl Iterator<Item = &Attempt<'s, W>> {
        self.attempts.iter().filter(|attempt| attempt.is_running_locally())
    }

    fn threads_ahead_of(&self, wanted: &W::Unit) -> usize {
        self.local_attempts().filter(|attempt| !attempt.is_for(wanted)).count()
    }

    /// Returns whether an entry has neither an output nor an attempt.
    fn is_waiting(&self, entry: &Entry<W>) -> bool {
        entry.output.is_none() && !self.attempts.iter().any(|attempt| attempt.is_for(&entry.unit))
    }

    fn forward_interrupt(&self) {
        if self.budget.interrupted.load(Ordering::Relaxed) {
            for attempt in &self.attempts {
                attempt.interrupted.store(true, Ordering::Relaxed);
            }
        }
    }

    fn has_memory_for(&self, threads_ahead: usize) -> bool {
        let needed = (self.budget.memory)().saturating_add(threads_ahead * THREAD_RESERVE);
        needed <= self.memory_for_work_ahead
    }

    /// If memory is getting scarce, leaves all of it to the wanted unit.
    fn relieve_memory(&mut self, wanted: &W::Unit) {
        let threads_ahead = self.threads_ahead_of(wanted);
        if threads_ahead == 0 || self.has_memory_for(threads_ahead) {
            return;
        }

        info!(threads_ahead, "cancelling the work ahead, because memory is getting scarce");
        self.max_threads_ahead = threads_ahead / 2;
        for attempt in &mut self.attempts {
            if attempt.is_running_locally() && !attempt.is_for(wanted) {
                attempt.cancel();
            }
        }
    }

    /// Makes sure that somebody works on the entry with the index `wanted`, and hands the next ones
    /// to those who are idle.
    fn start_attempts(&mut self, wanted: usize) {
        let unit = self.entries[wanted].unit.clone();
        if self.is_waiting(&self.entries[wanted]) {
            self.start_locally(wanted);
        }

        let is_within_limits = self.budget.check().is_ok();
        if is_within_limits {
            self.occupy_threads(&unit);
            self.occupy_workers();
        }

        // A remote worker may be slow, or end without a reply, so an idle processor races it. Only
        // a local attempt can say which limit was reached.
        let is_only_remote = self.entries[wanted].output.is_none()
            && !self.local_attempts().any(|attempt| attempt.is_for(&unit));
        if is_only_remote && (!is_within_limits || self.reserve_processor()) {
            self.start_locally(wanted);
        }
        self.release_spare_permits();
    }

    fn occupy_threads(&mut self, wanted: &W::Unit) {
        while self.reserve_processor()
            && self.threads_ahead_of(wanted) < self.max_threads_ahead
            && self.has_memory_for(self.threads_ahead_of(wanted) + 1)
            && let Some(index) = self.entries.iter().position(|entry| self.is_waiting(entry))
        {
            self.start_locally(index);
        }
    }

    fn occupy_workers(&mut self) {
        for worker in 0..self.workers.len() {
            if self.attempts.iter().any(|attempt| attempt.worker == Some(worker)) {
                continue;
            }
            let can_be_sent = |entry: &Entry<W>| !entry.was_sent && self.is_waiting(entry);
            let Some(index) = self.entries.iter().position(can_be_sent) else { return };
            self.start_remotely(index, worker);
        }
    }

    /// Tries to get the permits for one more local attempt, and returns whether it has them.
    fn reserve_processor(&mut self) -> bool {
        while self.permits.len() < self.local_attempts().count() {
            let Some(permit) = self.budget.threads.try_reserve() else { return false };
            self.permits.push(permit);
        }
        true
    }

    fn release_spare_permits(&mut self) {
        self.permits.truncate(self.local_attempts().count().saturating_sub(1));
    }

    fn start_locally(&mut self, index: usize) {
        let work = self.work;
        let mut watcher = UnitWatcher::default();
        self.entries[index].watcher = watcher.clone();
        if self.spawn(index, None, move |unit, budget| Some(work.run(unit, budget, &mut watcher))) {
            return;
        }

        // The operating system has no more threads, so the caller's must do what is left.
        let has_tried_alone = self.max_threads_ahead == 0;
        self.max_threads_ahead = 0;
        if has_tried_alone {
            let Entry { unit, output, watcher, .. } = &mut self.entries[index];
            *output = Some(work.run(unit, self.budget, watcher));
        }
    }

    fn start_remotely(&mut self, index: usize, worker: usize) {
        let work = self.work;
        let proxy = self.workers[worker].clone();
        self.entries[index].was_sent = true;
        self.spawn(index, Some(worker), move |unit, budget| {
            let reply = remote::call(&*proxy, work.request(unit)?, budget)?;
            work.read_reply(unit, &reply)
        });
    }

    /// Starts an attempt at the entry with this index. Returns whether there was a thread for it.
    fn spawn(
        &mut self,
        index: usize,
        worker: Option<usize>,
        compute: impl FnOnce(&W::Unit, &Budget) -> Option<W::Output> + Send + 's,
    ) -> bool {
        let is_interrupted = self.budget.interrupted.load(Ordering::Relaxed);
        let interrupted = Arc::new(AtomicBool::new(is_interrupted));
        let budget = Budget { interrupted: interrupted.clone(), ..self.budget.clone() };
        let unit = self.entries[index].unit.clone();
        let end_sender = self.end_sender.clone();
        let span = Span::current();

        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        let spawned = builder.spawn_scoped(self.scope, move || {
            let output = span.in_scope(|| compute(&unit, &budget));
            let _ = end_sender.send(thread::current().id());
            output
        });

        let Ok(thread) = spawned else { return false };
        let unit = Some(self.entries[index].unit.clone());
        self.attempts.push(Attempt { unit, worker, interrupted, thread });
        true
    }

    /// Waits a moment for an attempt to end, and stores the outputs of all that have.
    fn collect_outputs(&mut self) {
        let announced = self.ends.recv_timeout(POLL_INTERVAL).ok();
        let has_ended = |attempt: &Attempt<'s, W>| {
            attempt.thread.is_finished() || announced == Some(attempt.thread.thread().id())
        };

        while let Some(ended) = self.attempts.iter().position(has_ended) {
            let Attempt { unit, thread, .. } = self.attempts.remove(ended);
            let output = thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic));
            if let Some(index) = unit.and_then(|unit| self.position(&unit))
                && output.is_some()
            {
                self.entries[index].output = output;
            }
        }
    }
}

impl<W: Work> Drop for WorkQueue<'_, '_, W> {
    fn drop(&mut self) {
        self.retain(|_| false);
        // Unlike the scope, `join` also waits until a thread has freed its solver, which must not
        // happen while the process exits.
        for attempt in self.attempts.drain(..) {
            let _ = attempt.thread.join();
        }
    }
}
