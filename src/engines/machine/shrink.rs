//! The loop of delta debugging, with which runs are shortened.
//!
//! See Zeller and Hildebrandt, *Simplifying and isolating failure-inducing input* (2002),
//! <https://doi.org/10.1109/32.988498>.

use std::ops::Range;

/// Proposes to remove all `length` items of a sequence, then its halves, its quarters, and so on
/// down to single items.
///
/// `try_removing` removes the items at these indices if it can do without them, and returns the
/// length of the sequence afterward. It can return 0 to stop.
///
/// ```
/// let mut steps = vec![1, 2, 3, 4, 5, 6];
/// machine::shrink::remove_chunks(steps.len(), |chunk| {
///     if steps[chunk.clone()].iter().all(|step| step % 3 != 0) {
///         steps.drain(chunk);
///     }
///     steps.len()
/// });
/// assert_eq!(steps, [3, 6]);
/// ```
pub fn remove_chunks(mut length: usize, mut try_removing: impl FnMut(Range<usize>) -> usize) {
    let mut chunk_length = length;
    while chunk_length > 0 {
        // Go backward, so that a removal does not shift the items that are still to be tried.
        let mut end = length;
        while end > 0 {
            let start = end.saturating_sub(chunk_length);
            length = try_removing(start..end);
            end = start.min(length);
        }
        chunk_length /= 2;
    }
}
