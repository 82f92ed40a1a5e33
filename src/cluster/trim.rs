//! Removes the states that lead to no cycle. Transitions stay where they are, and each worker has a bit for each state.
//!
//! A state is removed after all its successors except itself. So no state on a cycle of several states is ever removed,
//! and it is safe to stop at any time. If all runs stabilize, nothing remains.

use crate::dataflow::Mail;
use crate::worker::Worker;
use std::hint::select_unpredictable;

/// A sweep removes at least one state of each path that leads to no cycle. Longer paths are left to process 0.
const MAX_SWEEPS: usize = 1 << 9;

/// The workers exchange the removed states after this many states.
const STRETCH: usize = 1 << 16;

impl Worker<'_> {
    /// Selects the own states that remain, and the partially expanded ones with a self-loop. `expanded` is the number
    /// of expanded states of all workers.
    pub fn trim(&mut self, expanded: usize, mail: &mut Mail<'_>) {
        let mut live = vec![u64::MAX; expanded / 64];
        live.extend([(1 << (expanded % 64)) - 1, 0]);
        let has = |live: &[u64], state: u32| live[(state as usize / 64).min(live.len() - 1)] >> (state % 64) & 1 > 0;
        let remove = |live: &mut [u64], state: u32| live[state as usize / 64] &= !(1 << (state % 64));
        let before = |end: usize| self.numbers.partition_point(|&state| (state as usize) < end.min(expanded)) as u32;
        // The own live states of each stretch, from the last. Each has a successor that was live when it was checked.
        let stretch = |start| (before(start)..before(start + STRETCH)).rev().map(|place| (place, u32::MAX)).collect();
        let mut stretches: Vec<Vec<(u32, u32)>> = Vec::new();
        for _ in 0..MAX_SWEEPS {
            let mut is_changed = false;
            for (at, start) in (0..expanded).step_by(STRETCH).rev().enumerate() {
                if at == stretches.len() {
                    stretches.push(stretch(start));
                }
                if live[start / 64..].iter().take(STRETCH / 64).all(|&bits| bits == 0) {
                    continue;
                }
                let mut removed = Vec::new();
                stretches[at].retain_mut(|(place, successor)| {
                    if has(&live, *successor) {
                        return true;
                    }
                    let state = self.numbers[*place as usize];
                    // The least successor is likely to be removed last.
                    let rank = |&next: &u32| select_unpredictable((next != state) & has(&live, next), next, u32::MAX);
                    *successor = self.graph.successors(*place).iter().map(rank).min().unwrap_or(u32::MAX);
                    if *successor == u32::MAX {
                        remove(&mut live, state);
                        removed.push(state);
                    }
                    *successor != u32::MAX
                });
                stretches[at].shrink_to_fit();
                let removed = mail.share_words(removed);
                is_changed |= !removed.is_empty();
                removed.into_iter().for_each(|state| remove(&mut live, state));
            }
            if !is_changed {
                break;
            }
        }
        self.selected = stretches.into_iter().flatten().map(|(place, _)| place).collect();
        self.selected.extend(self.graph.labeled(|label| label.is_partial() && label.loops()));
        self.selected.sort_unstable();
        self.selected.dedup();
    }
}
