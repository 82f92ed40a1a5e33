//! Remembers the results of local steps in a [`Cache`].
//!
//! Evaluating a step again gives the same numbers, so forgetting only costs time. Without forgetting, this table
//! would need most of the memory of a search in which every local step is new.
//!
//! The table doubles while too many steps are replaced, up to a fixed size. At that size, each lookup misses the
//! caches and may cost as much as the step itself. So if the steps of a node hardly ever repeat in time, the table
//! ignores that node for a while. Then it tries again. Meanwhile, it keeps a queue of steps that were evaluated ahead.

use super::Moved;
use crate::system::cache::{Cache, MAX_ENTRIES};
use search::words::equal;

/// How useful it was to remember the steps of one node.
#[derive(Debug, Clone)]
struct Trial {
    asked: usize,
    hits: usize,
    /// Whether the steps are remembered now.
    pays: bool,
    /// The steps that are expected next, with their results. The first one is at the end.
    prepared: Vec<([u32; 3], Moved)>,
}

const NEW_TRIAL: Trial = Trial { asked: 0, hits: 0, pays: true, prepared: Vec::new() };

/// The number of steps requested during a trial. This is also the maximum number of entries.
const TRIAL: usize = MAX_ENTRIES;

/// A trial ends after this many steps if almost none of them was remembered.
const GLANCE: usize = TRIAL / 16;

/// The number of steps requested from the start of one trial to the next.
const ROUND: usize = 8 * TRIAL;

/// A trial succeeds if at least one of this many steps was remembered.
const WORTH: usize = 16;

impl Trial {
    #[cold]
    fn judge(&mut self) {
        match self.asked {
            GLANCE => self.pays = self.hits >= GLANCE / (WORTH * WORTH),
            TRIAL => self.pays = self.hits >= TRIAL / WORTH,
            ROUND => *self = NEW_TRIAL,
            _ => {}
        }
    }
}

/// The table of remembered steps.
#[derive(Debug, Clone)]
pub struct Memo {
    cache: Cache<3, Moved>,
    trials: Vec<Trial>,
}

impl Memo {
    /// Creates an empty table for `nodes` nodes.
    pub fn new(nodes: usize) -> Self {
        Memo { cache: Cache::default(), trials: vec![NEW_TRIAL; nodes] }
    }

    /// Returns the remembered result of a step: node, local state and inbox.
    #[inline(always)]
    pub fn get(&mut self, key: [u32; 3]) -> Option<Moved> {
        let trial = &mut self.trials[key[0] as usize];
        trial.asked += 1;
        if trial.asked.is_multiple_of(GLANCE) {
            trial.judge();
        }
        if !trial.pays {
            return trial.prepared.pop_if(|(next, _)| equal(next, &key)).map(|(_, moved)| moved);
        }
        let found = self.cache.get(key);
        trial.hits += usize::from(found.is_some());
        found
    }

    /// Whether the steps of a node are not remembered now, and all its prepared steps were used. If a reduction skips
    /// one, none are prepared until the next trial.
    pub fn wants_prepared(&self, node: u32) -> bool {
        let trial = &self.trials[node as usize];
        !trial.pays && trial.prepared.is_empty()
    }

    /// Keeps the results of the steps of a node that are expected next, in this order.
    pub fn put_prepared(&mut self, node: u32, mut steps: Vec<([u32; 3], Moved)>) {
        steps.reverse();
        self.trials[node as usize].prepared = steps;
    }

    /// Remembers the result of a step.
    #[inline]
    pub fn put(&mut self, key: [u32; 3], moved: Moved) {
        if self.trials[key[0] as usize].pays {
            self.cache.put(key, moved);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_remembered_is_what_was_put_last() {
        let mut memo = Memo::new(3);
        let moved = |next| Moved { next, ..Moved::default() };
        let key = |i: u32| [i % 3, i / 3, i % 7];
        let mut kept = 0;
        for i in 0..200_000 {
            memo.put(key(i), moved(i));
            assert_eq!(memo.get(key(i)), Some(moved(i)));
        }
        for i in 0..200_000 {
            if let Some(found) = memo.get(key(i)) {
                assert_eq!(found, moved(i));
                kept += 1;
            }
        }
        assert!(kept > 50_000, "{kept} of 200,000 kept");
    }

    #[test]
    fn what_never_comes_again_is_remembered_during_trials_only() {
        let mut memo = Memo::new(2);
        let mut remembered = 0;
        for i in 1..2 * ROUND as u32 {
            assert_eq!(memo.get([1, i, 0]), None);
            memo.put([1, i, 0], Moved::default());
            remembered += usize::from(memo.cache.get([1, i, 0]).is_some());
            if memo.get([0, i % 7, 0]).is_none() {
                memo.put([0, i % 7, 0], Moved::default());
            }
        }
        assert_eq!(remembered, 2 * GLANCE - 1);
        assert!(memo.trials[0].pays && !memo.trials[1].pays);
    }
}
