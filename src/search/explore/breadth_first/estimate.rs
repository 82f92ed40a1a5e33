//! Estimates how much of a search is done, from the sizes of its levels.
//!
//! The number of states is unknown until the search ends. But in most finite systems, levels shrink in the second
//! half of the search. The estimate assumes that all further levels shrink by the same factor as the last one. The
//! remaining states then form a geometric series. While levels grow or stay the same, there is no estimate.

/// The sizes of the latest levels.
#[derive(Debug, Default)]
pub struct ProgressEstimate {
    /// The sizes of the last two complete levels.
    last: Option<[usize; 2]>,
    /// The number of states before the current level, and in the current level.
    before: usize,
    level: usize,
}

/// A level must have at most this percentage of the previous level's size.
const SHRINKS: usize = 95;

impl ProgressEstimate {
    /// Records that a new level begins. It contains the states from `start` to `end`.
    pub fn begin_level(&mut self, start: usize, end: usize) {
        self.last = (self.level > 0).then_some([self.level, end - start]);
        (self.before, self.level) = (start, end - start);
    }

    /// Returns the estimated fraction of all states that is expanded, between 0 and 1, when `expanded` states are
    /// expanded. Returns `None` if there is no basis for an estimate.
    pub fn share(&self, expanded: usize) -> Option<f64> {
        let [earlier, later] = self.last?;
        if later == 0 || later * 100 > earlier * SHRINKS {
            return None;
        }
        let ratio = later as f64 / earlier as f64;
        let all = self.before as f64 + self.level as f64 / (1.0 - ratio);
        Some((expanded as f64 / all).min(1.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shrinking_levels_tell_how_much_is_left_and_growing_ones_do_not() {
        let mut estimate = ProgressEstimate::default();
        let mut start = 0;
        let sizes = [1, 8, 64, 64, 32, 16, 8, 4, 2, 1];
        let all: usize = sizes.iter().sum();
        for (number, size) in sizes.into_iter().enumerate() {
            estimate.begin_level(start, start + size);
            let share = estimate.share(start);
            assert_eq!(share.is_some(), number >= 4, "level {number}");
            let truth = start as f64 / all as f64;
            assert!(share.is_none_or(|share| (share - truth).abs() < 0.02), "level {number}: {share:?}, not {truth}");
            start += size;
        }
    }
}
