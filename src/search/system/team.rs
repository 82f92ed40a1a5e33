//! A system with a fork for each further thread.

use super::Explorable;
use semantics::budget::Budget;
use semantics::threads::Threads;

/// The copies of a system that work on the same states.
pub struct Team<'s> {
    /// The system of the calling thread.
    pub system: &'s mut dyn Explorable,
    /// The system of each thread except the first. Empty until there is work for several threads.
    forks: Vec<Option<Box<dyn Explorable + 's>>>,
    budget: &'s Budget,
}

impl<'s> Team<'s> {
    /// Creates a team for the threads of `budget`.
    pub fn new(system: &'s mut dyn Explorable, budget: &'s Budget) -> Self {
        Team { system, forks: Vec::new(), budget }
    }

    /// Calls `work` once for each of `shares`, with a system and a counter that belong to the thread. Each thread takes
    /// its shares in ascending order, and its counter starts at 0. `threads` must be those of the budget, or a single
    /// one.
    pub fn share<T: Send>(
        &mut self,
        threads: &Threads,
        shares: &mut [T],
        work: impl Fn(&mut dyn Explorable, &mut usize, usize, &mut T) + Sync,
    ) {
        if self.forks.is_empty() && threads.count() > 1 {
            // Each thread allocates its own fork, so that no cache line contains buffers of two threads.
            self.forks.resize_with(threads.count(), || None);
            let (system, budget) = (&*self.system, self.budget);
            threads.on_each(&mut self.forks, |thread, fork| {
                *fork = (thread > 0 && budget.check().is_ok()).then(|| system.fork()).flatten();
            });
            self.forks.remove(0);
        }
        let mut systems: Vec<Option<&mut (dyn Explorable + 's)>> = vec![Some(&mut *self.system)];
        systems.extend(self.forks.iter_mut().map(Option::as_deref_mut));
        let next = semantics::threads::queue(shares);
        threads.on_each(&mut systems, |_, system| {
            let mut counter = 0;
            while let Some(system) = system
                && let Some((at, share)) = next()
            {
                work(*system, &mut counter, at, share);
            }
        });
    }
}
