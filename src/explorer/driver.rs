//! Advances a search on tables step by step, and keeps its states in memory, in a checkpoint or on
//! other machines.

use search::checkpoint::{Checkpoints, Reader, Writer};
use search::cover::{Shards, Store};
use search::explore::{Progress, Slot};
use semantics::budget::Bound;
use std::fmt::Debug;
use std::io;

/// Why a search has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// It has covered all runs, or all properties are violated.
    Complete,
    /// The caller does not need the rest.
    Dismissed,
    /// A rule fails with a runtime error.
    Failure,
    /// A limit was reached. [`Bound::Copies`] means that the program needs another search, for
    /// example because an ordered channel grows, or because a node can receive too many batches.
    Bound(Bound),
}

/// A search whose states are in a [`Store`]. Threads, checkpoints and other machines work the same
/// way for all of them.
pub trait Search {
    /// The size of the search. The transitions include those before it last started over, and the
    /// steps in its tables.
    fn progress(&self) -> Progress;

    /// Whether its states usually need more memory than its tables, which decides how two processes
    /// divide them.
    fn has_wide_states(&self) -> bool;

    /// Whether there is more to do, and this is a good time to let other jobs work.
    fn may_pause(&self) -> bool;

    /// Does some work, and returns why the search has ended, if it has.
    ///
    /// # Errors
    /// Returns a limit that was reached. With a greater one, the search can go on.
    fn advance(&mut self, store: &mut dyn Store) -> Result<Option<End>, Bound>;

    /// Reads what is needed later from the store. Returns `end`, or the limit that prevented this.
    fn finish(&mut self, store: &mut dyn Store, end: End) -> End;

    /// Saves everything but the store.
    ///
    /// # Errors
    /// Returns an error if writing fails.
    fn save(&self, to: &mut Writer) -> io::Result<()>;

    /// Restores what [`Self::save`] wrote. This search must be new, and have the same arguments.
    ///
    /// # Errors
    /// Returns an error if reading fails.
    fn restore(&mut self, from: &mut Reader) -> io::Result<()>;
}

/// A store that several workers share. It serves one search at a time.
pub trait SharedStore: Store + Debug {
    /// Empties the store for the next search. See [`Search::has_wide_states`].
    fn open(&mut self, has_wide_states: bool);

    /// Records that a search could not use the store, because the reference search is not
    /// distributed.
    fn note_unused(&mut self);
}

/// Where a search keeps its states.
#[derive(Debug)]
pub enum Storage<'c> {
    /// In this process.
    Memory,
    /// In this process, and from time to time in a file, from which it also resumes
    /// (`--checkpoint`).
    File(Checkpoints),
    /// With the workers of this and other processes.
    Cluster(&'c mut dyn SharedStore),
}

impl Storage<'_> {
    /// Returns the slot for the next search in the checkpoint file, if there is one. `identity`
    /// says what is searched, and how.
    pub fn slot(&self, identity: &dyn Debug) -> Option<Slot> {
        if let Storage::File(checkpoints) = self {
            Some(Slot::next(checkpoints, identity))
        } else {
            None
        }
    }
}

/// A search with its states.
#[derive(Debug)]
pub struct Driver<S> {
    /// The search.
    pub search: S,
    /// Its size when it could last pause, or at its end. This is saved too, so a resumed search
    /// reports the same sizes.
    pub progress: Progress,
    shards: Shards,
    slot: Option<Slot>,
    is_damaged: bool,
}

impl<S: Search> Driver<S> {
    /// Prepares a new search, or resumes it if the storage has a checkpoint with this identity.
    pub fn new(mut search: S, identity: &dyn Debug, storage: &mut Storage<'_>) -> Self {
        if let Storage::Cluster(store) = storage {
            store.open(search.has_wide_states());
        }
        let slot = storage.slot(identity);
        let mut shards = Shards::default();
        let mut progress = Progress::default();
        let restore = |from: &mut Reader| {
            search.restore(from)?;
            shards = from.get()?;
            progress = from.get()?;
            Ok(())
        };
        let is_damaged = slot.as_ref().is_some_and(|slot| !slot.resume(restore));
        // Counterexamples are not saved, so a search may have to find them again before it is
        // dismissed.
        progress.violates_invariant &= search.progress().violates_invariant;
        Driver { search, progress, shards, slot, is_damaged }
    }

    /// Works until the search can pause, and returns why it has ended, if it has. With `dismiss`,
    /// it ends at once. The storage must be the one that [`Self::new`] got.
    pub fn step(&mut self, storage: &mut Storage<'_>, dismiss: bool) -> Option<End> {
        if self.is_damaged {
            return Some(End::Bound(Bound::Interrupt));
        }
        let end = if dismiss { End::Dismissed } else { self.advance(storage)? };
        let bound = if let End::Bound(bound) = end {
            Some(bound).filter(|&bound| bound != Bound::Copies)
        } else {
            None
        };
        self.save_if(|slot| slot.keeps_ended(bound));
        let store = store(&mut self.shards, storage);
        let end = self.search.finish(store, end);
        store.clear();
        self.progress = self.search.progress();
        Some(end)
    }

    fn advance(&mut self, storage: &mut Storage<'_>) -> Option<End> {
        loop {
            match self.search.advance(store(&mut self.shards, storage)) {
                Err(bound) => return Some(End::Bound(bound)),
                Ok(Some(end)) => return Some(end),
                Ok(None) => {}
            }
            let may_pause = self.search.may_pause();
            if may_pause {
                self.progress = self.search.progress();
            }
            self.save_if(Slot::is_due);
            if may_pause {
                return None;
            }
        }
    }

    fn save_if(&self, is_wanted: impl Fn(&Slot) -> bool) {
        if let Some(slot) = self.slot.as_ref().filter(|slot| is_wanted(slot)) {
            slot.save(|to| {
                self.search.save(to)?;
                to.put(&self.shards)?;
                to.put(&self.progress)
            });
        }
    }
}

fn store<'s>(own: &'s mut Shards, storage: &'s mut Storage<'_>) -> &'s mut dyn Store {
    if let Storage::Cluster(shared) = storage { *shared } else { own }
}
