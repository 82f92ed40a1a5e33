//! Runs an exhaustive search in slices, so that the scheduler can let other jobs work in between.
//!
//! The safety search and the liveness search both implement [`ResumableSearch`]. A [`Driver`]
//! advances one of them, gives it a store for its states on this or other machines, and writes its
//! checkpoints.

use search::checkpoint::{CheckpointReader, CheckpointWriter, Checkpoints};
use search::cover::{ShardedStore, StateStore};
use search::explore::{CheckpointSlot, SearchProgress};
use search::system::SearchStop;
use semantics::budget::{Bound, Budget};
use std::fmt::Debug;
use std::io;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Why a search has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SearchEnd {
    /// It has covered all runs, or all properties are violated.
    Complete,
    /// The caller has stopped it, for example because another job has decided its goals.
    Dismissed,
    /// A rule fails with a runtime error.
    Failure,
    /// A limit was reached.
    Bound(Bound),
    /// The program needs another algorithm, for this reason.
    NeedsFallback(&'static str),
}

/// A long computation does at least this many units of work before it pauses for other jobs.
const MIN_WORK_BEFORE_PAUSE: usize = 1 << 13;

/// Returns the work at which a search interrupts a computation that it begins after `work` units.
/// It then begins that computation again, of which its tables keep most. Each attempt may do more
/// than the one before, so the repetitions cost little, and the computation ends eventually.
pub(crate) fn next_pause(work: usize) -> usize {
    work + MIN_WORK_BEFORE_PAUSE.max(work / 4)
}

/// Returns whether evaluating local steps has taken far more work than the limit on transitions
/// allows for. Without this test, a small limit would not bound the time of a search whose steps
/// have thousands of facts.
pub(crate) fn has_evaluated_too_much(evaluation_work: usize, budget: &Budget) -> bool {
    const EVALUATION_PER_TRANSITION: usize = 32;
    evaluation_work / EVALUATION_PER_TRANSITION > budget.max_transitions
}

/// A search that can pause and resume, and that keeps its states in a [`StateStore`].
pub trait ResumableSearch {
    /// Returns the size of the search. Its count of transitions measures all work so far, so it
    /// includes the steps of single nodes, which the search memoizes in its *tables*, and the work
    /// before the search last started over.
    fn progress(&self) -> SearchProgress;

    /// Whether its states usually need more memory than its tables, which decides how two processes
    /// divide the states between them.
    fn has_wide_states(&self) -> bool;

    /// Whether there is more to do, and this is a good time to let other jobs work.
    fn may_pause(&self) -> bool;

    /// Does some work, and returns why the search has ended, if it has.
    ///
    /// # Errors
    /// Returns why it cannot go on. After a limit, it can be resumed with a higher one.
    fn advance(&mut self, store: &mut dyn StateStore) -> Result<Option<SearchEnd>, SearchStop>;

    /// Copies the states that are still needed, such as those of counterexamples, before the store
    /// is cleared. Returns `end`, or the limit that was reached while copying.
    fn finish(&mut self, store: &mut dyn StateStore, end: SearchEnd) -> SearchEnd;

    /// Saves everything but the store.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    fn save(&self, to: &mut CheckpointWriter) -> io::Result<()>;

    /// Restores what [`Self::save`] wrote. This search must have just been created, with the same
    /// arguments as the saved one.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    fn restore(&mut self, from: &mut CheckpointReader) -> io::Result<()>;
}

/// A store that several workers share. It serves one search at a time.
pub trait SharedStore: StateStore + Debug {
    /// Empties the store for the next search. See [`ResumableSearch::has_wide_states`].
    fn open(&mut self, has_wide_states: bool);

    /// Records that a search could not use the store, because the reference search is not
    /// distributed.
    fn note_unused(&mut self);

    /// Returns the workers of the other processes.
    fn remote_workers(&self) -> RemoteWorkers;
}

/// A worker of another process, which can do independent work besides storing states.
pub trait RemoteWorker: Send + Sync {
    /// Sends a request and waits for the reply. Returns `None` if the worker has no reply, if it is
    /// lost, or if `cancelled` is set. Calls for one worker must not overlap.
    fn call(&self, request: Vec<u8>, cancelled: &AtomicBool) -> Option<Vec<u8>>;
}

/// The workers of all other processes.
pub type RemoteWorkers = Vec<Arc<dyn RemoteWorker>>;

/// Where a search keeps its states.
#[derive(Debug)]
pub enum Storage<'c> {
    /// In this process.
    Memory,
    /// In this process, and from time to time in a file, from which it also resumes
    /// (`--checkpoint`).
    File(Checkpoints),
    /// With the workers of this and other processes.
    Shared(&'c mut dyn SharedStore),
}

impl Storage<'_> {
    /// Returns the workers of the other processes, if there are any.
    pub fn remote_workers(&self) -> RemoteWorkers {
        if let Storage::Shared(store) = self { store.remote_workers() } else { Vec::new() }
    }

    /// Returns the slot for the next search in the checkpoint file, if there is one. `identity`
    /// describes the search, as in [`Driver::new`].
    pub fn slot(&self, identity: &dyn Debug) -> Option<CheckpointSlot> {
        if let Storage::File(checkpoints) = self {
            Some(CheckpointSlot::next(checkpoints, identity))
        } else {
            None
        }
    }
}

/// Advances a search, and manages its states and checkpoints. The [crate] has an example.
#[derive(Debug)]
pub struct Driver<S> {
    /// The search, from which the caller reads the results once it has ended.
    pub search: S,
    /// The size of the search at its latest pause, or at its end. Checkpoints include it, so that a
    /// resumed search reports the same sizes as an uninterrupted one.
    pub progress: SearchProgress,
    /// The states, unless they are in a shared store.
    shards: ShardedStore,
    /// Where checkpoints are written.
    slot: Option<CheckpointSlot>,
    /// Whether reading the checkpoint has failed, which leaves the search half restored.
    is_damaged: bool,
}

impl<S: ResumableSearch> Driver<S> {
    /// Prepares a new search, or resumes it from a checkpoint.
    ///
    /// `identity` describes the search, usually by its program and options. A checkpoint that was
    /// written with another identity is ignored.
    pub fn new(mut search: S, identity: &dyn Debug, storage: &mut Storage<'_>) -> Self {
        if let Storage::Shared(store) = storage {
            store.open(search.has_wide_states());
        }

        let slot = storage.slot(identity);
        let mut shards = ShardedStore::default();
        let mut progress = SearchProgress::default();
        let mut is_damaged = false;
        if let Some(slot) = &slot {
            let is_intact = slot.resume(|from| {
                search.restore(from)?;
                shards = from.get()?;
                progress = from.get()?;
                tracing::info!(states = progress.states, "resuming a search from its checkpoint");
                Ok(())
            });
            is_damaged = !is_intact;
        }

        // The saved `progress` may report a violation whose counterexample was not saved. Clear the
        // flag until the search finds the violation again, or the caller might stop the search
        // without a counterexample.
        if !search.progress().violates_invariant {
            progress.violates_invariant = false;
        }
        Driver { search, progress, shards, slot, is_damaged }
    }

    /// Works until the search can pause, and returns why it has ended, if it has. The storage must
    /// be the one that was passed to [`Self::new`].
    pub fn step(&mut self, storage: &mut Storage<'_>) -> Option<SearchEnd> {
        if self.is_damaged {
            return Some(SearchEnd::Bound(Bound::Interrupt));
        }
        let end = self.advance_to_pause(storage)?;
        Some(self.finish(storage, end))
    }

    /// Ends the search at once. The storage must be the one that was passed to [`Self::new`].
    pub fn dismiss(&mut self, storage: &mut Storage<'_>) -> SearchEnd {
        if self.is_damaged {
            return SearchEnd::Bound(Bound::Interrupt);
        }
        self.finish(storage, SearchEnd::Dismissed)
    }

    /// Returns `None` at the next pause, unless the search ends before it.
    fn advance_to_pause(&mut self, storage: &mut Storage<'_>) -> Option<SearchEnd> {
        loop {
            match self.search.advance(select_store(&mut self.shards, storage)) {
                Err(SearchStop::Limit(bound)) => return Some(SearchEnd::Bound(bound)),
                Err(SearchStop::NeedsFallback(reason)) => {
                    return Some(SearchEnd::NeedsFallback(reason));
                }
                Ok(Some(end)) => return Some(end),
                Ok(None) => {}
            }

            let may_pause = self.search.may_pause();
            if may_pause {
                self.progress = self.search.progress();
            }
            if let Some(slot) = &self.slot
                && slot.is_due()
            {
                self.save(slot);
            }
            if may_pause {
                return None;
            }
        }
    }

    /// Writes a last checkpoint if that is worthwhile, and frees the states.
    fn finish(&mut self, storage: &mut Storage<'_>, end: SearchEnd) -> SearchEnd {
        let raisable_limit = match end {
            SearchEnd::Bound(bound) => Some(bound),
            _ => None,
        };
        if let Some(slot) = &self.slot
            && slot.should_save_at_end(raisable_limit)
        {
            self.save(slot);
        }

        let store = select_store(&mut self.shards, storage);
        let end = self.search.finish(store, end);
        store.clear();

        self.progress = self.search.progress();
        let SearchProgress { states, transitions, .. } = self.progress;
        tracing::debug!(?end, states, transitions, "the search has ended");
        end
    }

    fn save(&self, slot: &CheckpointSlot) {
        slot.save(|to| {
            self.search.save(to)?;
            to.put(&self.shards)?;
            to.put(&self.progress)
        });
    }
}

fn select_store<'s>(
    shards: &'s mut ShardedStore,
    storage: &'s mut Storage<'_>,
) -> &'s mut dyn StateStore {
    match storage {
        Storage::Shared(shared) => *shared,
        Storage::Memory | Storage::File(_) => shards,
    }
}
