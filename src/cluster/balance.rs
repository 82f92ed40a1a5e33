//! Decides which worker owns a new state. All workers decide alike, from the same numbers.
//!
//! A state stays with its *finder*: the owner of its parent. That saves sending it, and keeps similar states together.
//! But a round expands a range of numbers, so each range must be divided evenly. If a worker is too far ahead of another
//! one in the number of its states, it hands some new ones over.

/// The number of blocks by which a worker may be ahead.
const SLACK: usize = 4;

/// The number of states of each worker so far.
pub struct Balance {
    counts: Vec<usize>,
    /// The number of new states for which one decision holds.
    block: usize,
}

impl Balance {
    /// `block` must be at least 1.
    pub fn new(workers: usize, block: usize) -> Self {
        Balance { counts: vec![0; workers], block }
    }

    /// Returns the owners of the next states, which have these finders.
    pub fn owners(&mut self, finders: &[u32]) -> Vec<u32> {
        let mut owners = finders.to_vec();
        for block in owners.chunks_mut(self.block) {
            let (least, behind) = self.counts.iter().copied().zip(0..).min().unwrap_or_default();
            let is_ahead = |worker: &&mut u32| self.counts[**worker as usize] > least + SLACK * self.block;
            block.iter_mut().filter(is_ahead).for_each(|worker| *worker = behind);
            block.iter().for_each(|&owner| self.counts[owner as usize] += 1);
        }
        owners
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_states_of_one_finder_are_divided_evenly() {
        let owners = Balance::new(3, 10).owners(&[1; 3000]);
        for (range, worker) in owners.chunks(600).zip([0, 1, 2, 0, 1]) {
            assert!(range.iter().filter(|&&owner| owner == worker).count().abs_diff(200) <= 50);
        }
    }

    #[test]
    fn states_stay_with_finders_that_take_turns() {
        let finders: Vec<u32> = (0..3000).map(|state| state / 30 % 3).collect();
        assert_eq!(Balance::new(3, 10).owners(&finders), finders);
    }
}
