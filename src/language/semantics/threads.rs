//! The threads of one process, which apply one function to each element of a list.
//!
//! One thread works on each element. The order in which elements are processed is not specified.
//! The result may therefore depend on the number of threads, but only if the function or the way
//! the list is divided does. Callers must make sure that neither does.

use std::num::NonZeroUsize;
use std::sync::atomic::{AtomicIsize, Ordering};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, OnceLock, PoisonError};

/// The stack of a thread that we start. It is as large as that of a main thread, so that it does
/// not matter which of them gets some work.
pub const STACK_BYTES: usize = 8 << 20;

/// Locks a mutex, even if another thread panicked while it held the lock. That panic reaches the
/// caller anyway.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a function that hands out each of `shares` once, in order and with its index.
pub fn queue<'a, T: Send>(shares: &'a mut [T]) -> impl Fn() -> Option<(usize, &'a mut T)> + Sync {
    let queue = Mutex::new(shares.iter_mut().enumerate());
    move || lock(&queue).next()
}

/// A number of threads. The threads start when there is work for them. Clones share them.
#[derive(Debug, Clone)]
pub struct Threads {
    count: NonZeroUsize,
    /// The least number of transitions that is worth a thread.
    grain: usize,
    /// All threads except the caller's. `None` if the operating system provides none: then the
    /// caller's thread does all the work.
    pool: Arc<OnceLock<Option<rayon::ThreadPool>>>,
    /// The number of [`ThreadPermit`]s that exist, less the threads that are [idle](Self::idle).
    permits: Arc<AtomicIsize>,
}

/// The right to keep one more processor busy, until this is dropped.
#[derive(Debug)]
pub struct ThreadPermit(Arc<AtomicIsize>);

impl Drop for ThreadPermit {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl Threads {
    /// One thread: the caller's.
    pub const ONE: NonZeroUsize = NonZeroUsize::MIN;

    /// Creates a handle for `count` threads. They start when there is work for them.
    pub fn new(count: NonZeroUsize) -> Self {
        Threads { count, grain: 1 << 12, pool: Arc::default(), permits: Arc::default() }
    }

    /// The caller's thread alone.
    pub fn single() -> &'static Threads {
        static SINGLE: LazyLock<Threads> = LazyLock::new(Threads::default);
        &SINGLE
    }

    /// Sets the least number of transitions that is worth a thread. With a small one, tests get
    /// threads for small programs.
    #[must_use]
    #[cfg(feature = "testing")]
    pub fn with_grain(self, grain: NonZeroUsize) -> Self {
        Threads { grain: grain.get(), ..self }
    }

    /// Returns the threads for about this many transitions. For a few, waking other threads costs
    /// more than it saves.
    pub fn for_work(&self, transitions: usize) -> &Threads {
        if transitions < 2 * self.grain { Threads::single() } else { self }
    }

    /// The number of processors that this process may use at the same time, or 1 if that is
    /// unknown.
    pub fn available() -> NonZeroUsize {
        std::thread::available_parallelism().unwrap_or(Self::ONE)
    }

    /// The number of threads, including the caller's.
    pub fn count(&self) -> usize {
        self.count.get()
    }

    /// Reserves a processor for a thread that the caller starts itself, or returns `None` if all
    /// are taken. While they are, [`Self::share`] uses only the thread that calls it.
    pub fn try_reserve(&self) -> Option<ThreadPermit> {
        let earlier = self.permits.fetch_add(1, Ordering::Relaxed);
        let permit = ThreadPermit(self.permits.clone());
        if earlier + 1 < self.count() as isize { Some(permit) } else { None }
    }

    /// Calls `wait`, and leaves the caller's processor to other threads in the meantime.
    pub fn idle<T>(&self, wait: impl FnOnce() -> T) -> T {
        self.permits.fetch_sub(1, Ordering::Relaxed);
        let result = wait();
        self.permits.fetch_add(1, Ordering::Relaxed);
        result
    }

    /// Whether some processor besides the caller's is not reserved.
    #[inline]
    fn has_spare(&self) -> bool {
        self.permits.load(Ordering::Relaxed) + 1 < self.count() as isize
    }

    /// Calls `work` once on each thread that could be started, with the number of the thread. The
    /// caller has number 0.
    fn broadcast(&self, work: &(dyn Fn(usize) + Sync)) {
        if !self.has_spare() {
            return work(0);
        }
        let start = || {
            let builder = rayon::ThreadPoolBuilder::new().stack_size(STACK_BYTES);
            builder.num_threads(self.count() - 1).build().ok()
        };
        let Some(pool) = self.pool.get_or_init(start) else { return work(0) };
        pool.in_place_scope(|scope| {
            scope.spawn_broadcast(|_, thread| work(thread.index() + 1));
            work(0);
        });
    }

    /// Calls `work` once for each element of `shares`, with its index, on all threads. Returns when
    /// all calls have returned.
    pub fn share<T: Send>(&self, shares: &mut [T], work: impl Fn(usize, &mut T) + Sync) {
        // Behind `dyn`, the rest is compiled once per element type instead of once per closure.
        let work: &(dyn Fn(usize, &mut T) + Sync) = &work;
        if self.count() == 1 || shares.len() < 2 {
            for (index, share) in shares.iter_mut().enumerate() {
                work(index, share);
            }
            return;
        }

        let next_share = queue(shares);
        self.broadcast(&|_| {
            while let Some((index, share)) = next_share() {
                work(index, share);
            }
        });
    }
}

impl Default for Threads {
    fn default() -> Self {
        Threads::new(Self::ONE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_share_is_worked_on_once() {
        for count in [1, 2, 3, 8] {
            let threads = Threads::new(NonZeroUsize::new(count).expect("not 0"));
            let mut shares = vec![0; 100];
            threads.share(&mut shares, |at, share| *share += at);
            assert_eq!(shares, (0..100).collect::<Vec<_>>());
        }
    }
}
