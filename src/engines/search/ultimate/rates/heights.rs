//! For given prices, finds heights that satisfy inequality (1) of the [parent module](super), or a
//! cycle with a positive gain. It searches for longest walks by label correction (Bellman, Ford,
//! Moore).
//!
//! The *gain* of a transition is the price of the messages that it sends, minus the price of those
//! that it delivers. (1) asks for a *height* h of each state, with gain ≤ h(to) − h(from) for every
//! transition.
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

use super::quotient::{Quotient, QuotientArc};
use crate::ultimate::adjacency::EdgeOffsets;
use semantics::budget::{Bound, Budget};
use std::collections::VecDeque;

/// The result of the search.
pub(super) enum HeightsResult {
    /// A height for each state of the quotient, such that (1) holds.
    Heights(Vec<i64>),
    /// For each message, the copies that a cycle sends minus those that it delivers. Their total
    /// price is positive.
    PositiveCycle(Vec<i128>),
    /// Some numbers may not fit into 64 bits.
    Overflow,
}

/// Searches for heights. `prices` contains one price for each message of the quotient.
///
/// # Errors
/// Returns an error if a limit is reached.
pub(super) fn search(
    quotient: &Quotient,
    prices: &[i64],
    budget: &Budget,
) -> Result<HeightsResult, Bound> {
    let Some(weights) = priced_gains(quotient, prices) else { return Ok(HeightsResult::Overflow) };
    let offsets = EdgeOffsets::new(quotient.group_count, quotient.arcs.iter().map(|arc| arc.from));

    let mut heights = vec![0i64; quotient.group_count];
    let mut parents: Vec<Option<&QuotientArc>> = vec![None; quotient.group_count];
    let mut queue: VecDeque<u32> = (0..quotient.group_count as u32).collect();
    let mut is_queued = vec![true; quotient.group_count];
    let mut processed = 0;
    while let Some(state) = queue.pop_front() {
        is_queued[state as usize] = false;
        for arc in &quotient.arcs[offsets.outgoing(state)] {
            let target = arc.to as usize;
            let height = heights[state as usize] + weights[arc.gain_index as usize];
            if height > heights[target] {
                heights[target] = height;
                parents[target] = Some(arc);
                if !is_queued[target] {
                    is_queued[target] = true;
                    queue.push_back(arc.to);
                }
            }
        }

        processed += 1;
        if processed % quotient.group_count == 0 {
            budget.check()?;
            if let Some(cycle) = find_parent_cycle(&parents) {
                let gain = quotient.total_gain(cycle.into_iter().map(|arc| (arc, 1)));
                return Ok(HeightsResult::PositiveCycle(gain));
            }
        }
    }
    Ok(HeightsResult::Heights(heights))
}

/// Without a cycle of parents, a height is at most the number of states times the greatest weight.
/// A cycle of parents may be found only after as many further steps, and one step may raise a state
/// twice. So we leave room for this multiple of that bound.
const OVERFLOW_MARGIN: u64 = 8;

/// Returns the *weight* of each entry of [`Quotient::gains`], which is the total price of its
/// copies, or `None` if heights may overflow.
fn priced_gains(quotient: &Quotient, prices: &[i64]) -> Option<Vec<i64>> {
    let mut weights = Vec::with_capacity(quotient.gains.len());
    for gain in &quotient.gains {
        let mut weight = 0i64;
        for (&copies, &price) in gain.iter().zip(prices) {
            weight = weight.checked_add(copies.checked_mul(price)?)?;
        }
        weights.push(weight);
    }

    let max_weight = weights.iter().map(|weight| weight.unsigned_abs()).max().unwrap_or(0);
    let max_height =
        max_weight.checked_mul(quotient.group_count as u64)?.checked_mul(OVERFLOW_MARGIN)?;
    if i64::try_from(max_height).is_ok() { Some(weights) } else { None }
}

/// Returns the transitions of a cycle of parents, if there is one.
fn find_parent_cycle<'q>(parents: &[Option<&'q QuotientArc>]) -> Option<Vec<&'q QuotientArc>> {
    let start = find_state_on_cycle(parents)?;
    let mut cycle = Vec::new();
    let mut state = start;
    loop {
        let arc = parents[state]?;
        cycle.push(arc);
        state = arc.from as usize;
        if state == start {
            return Some(cycle);
        }
    }
}

/// Follows the parents from each state in turn, until such a walk runs into itself.
fn find_state_on_cycle(parents: &[Option<&QuotientArc>]) -> Option<usize> {
    // For each state, the start of the walk that has visited it.
    let mut visited_from = vec![None; parents.len()];
    for start in 0..parents.len() {
        let mut state = start;
        while let Some(arc) = parents[state] {
            match visited_from[state] {
                None => visited_from[state] = Some(start),
                Some(walk) if walk == start => return Some(state),
                // An earlier walk has found no cycle from here.
                Some(_) => break,
            }
            state = arc.from as usize;
        }
    }
    None
}
