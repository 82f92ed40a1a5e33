//! For given prices, finds heights that satisfy (1), or a cycle with a positive gain. It searches
//! for longest walks by label correction (Bellman, Ford, Moore).
//!
//! Every height starts at 0. If a transition violates (1), the height of its target is raised to
//! h(from) + gain, and the transition becomes the *parent* of the target.
//!
//! A cycle of parents has a positive gain. To see this, consider the moment when its last
//! transition became a parent. At that moment, (1) failed for this transition, and held with ≥
//! instead of ≤ for the others. So the sum of the gains is greater than 0.
//!
//! As long as there is no cycle of parents, each height is the gain of a path of parents. So if
//! some cycle has a positive gain, the heights would grow without bound, and a cycle of parents
//! must appear. The algorithm looks for one each time it has processed as many states as there are.
//! That costs no more than processing them.

use super::quotient::{Arc, Quotient};
use semantics::budget::{Bound, Budget};
use std::collections::VecDeque;

/// The result of the search.
pub enum Search {
    /// A height for each state of the quotient, such that (1) holds.
    Heights(Vec<i64>),
    /// The gain of a cycle, as one number per message. At the given prices, its value is greater
    /// than 0.
    Cycle(Vec<i128>),
    /// Some numbers may not fit into 64 bits.
    OutOfRange,
}

/// Searches for heights. `prices` contains one price for each message of the quotient.
///
/// # Errors
/// Returns an error if a limit is reached.
pub fn search(quotient: &Quotient, prices: &[i64], budget: &Budget) -> Result<Search, Bound> {
    let Some(worth) = worth(quotient, prices) else { return Ok(Search::OutOfRange) };
    let mut starts = vec![0usize; quotient.groups + 1];
    for arc in &quotient.arcs {
        starts[arc.from as usize + 1] += 1;
    }
    for at in 0..quotient.groups {
        starts[at + 1] += starts[at];
    }
    let mut heights = vec![0i64; quotient.groups];
    let mut parents: Vec<Option<u32>> = vec![None; quotient.groups];
    let mut waits = vec![true; quotient.groups];
    let mut queue: VecDeque<u32> = (0..quotient.groups as u32).collect();
    let mut done = 0;
    while let Some(state) = queue.pop_front() {
        waits[state as usize] = false;
        for at in starts[state as usize]..starts[state as usize + 1] {
            let Arc { to, gain, .. } = quotient.arcs[at];
            let height = heights[state as usize] + worth[gain as usize];
            if height > heights[to as usize] {
                heights[to as usize] = height;
                parents[to as usize] = Some(at as u32);
                if !std::mem::replace(&mut waits[to as usize], true) {
                    queue.push_back(to);
                }
            }
        }
        done += 1;
        if done % quotient.groups == 0 {
            budget.check()?;
            if let Some(cycle) = cycle(quotient, &parents) {
                return Ok(Search::Cycle(cycle));
            }
        }
    }
    Ok(Search::Heights(heights))
}

/// Returns the value of each gain at these prices, or `None` if heights may overflow. Without a
/// cycle of parents, a height is at most the number of states times the greatest value. A cycle of
/// parents may be found only after as many further steps, and one step may raise a state twice.
fn worth(quotient: &Quotient, prices: &[i64]) -> Option<Vec<i64>> {
    let of = |gain: &Vec<i64>| {
        gain.iter()
            .zip(prices)
            .try_fold(0i64, |sum, (&gain, &price)| sum.checked_add(gain.checked_mul(price)?))
    };
    let worth: Vec<i64> = quotient.gains.iter().map(of).collect::<Option<_>>()?;
    let most = worth.iter().map(|worth| worth.unsigned_abs()).max().unwrap_or(0);
    let bound = most.checked_mul(quotient.groups as u64)?.checked_mul(8)?;
    i64::try_from(bound).ok().map(|_| worth)
}

/// Returns the gain of a cycle of parents, if there is one.
fn cycle(quotient: &Quotient, parents: &[Option<u32>]) -> Option<Vec<i128>> {
    let parent = |state: u32| parents[state as usize].map(|arc| &quotient.arcs[arc as usize]);
    let mut seen_from = vec![u32::MAX; parents.len()];
    for root in 0..parents.len() as u32 {
        let mut state = root;
        while seen_from[state as usize] == u32::MAX {
            seen_from[state as usize] = root;
            let Some(arc) = parent(state) else { break };
            state = arc.from;
        }
        if seen_from[state as usize] == root && parent(state).is_some() {
            let mut arcs = Vec::new();
            let mut at = state;
            while let Some(arc) = parent(at) {
                arcs.push(arc);
                at = arc.from;
                if at == state {
                    return Some(quotient.sum(arcs.into_iter().map(|arc| (arc, 1))));
                }
            }
        }
    }
    None
}
