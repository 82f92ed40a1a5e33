//! Rates: copies drawn from ω must be sent at least as fast as they are delivered (semantics §3).
//!
//! The count ω stands for "many copies", and can remain ω after a delivery. So the graph has cycles
//! that deliver more than they send, which no real run can repeat forever. Removing them amounts to
//! finding the nonnegative cycles of a vector addition system with states. The method is closest to
//! that of Kosaraju and Sullivan, *Detecting cycles in dynamic graphs in polynomial time*,
//! STOC 1988.
//!
//! **Example.** Node `a` sends `ping` to node `b` for a while and then stops, leaving ω copies in
//! flight. The graph now has a self-loop in which `b` receives a `ping`. Each iteration loses a
//! copy, and no cycle of the component gains one, so the self-loop is dropped. In the terms below,
//! the certificate has price 1 for `ping`, and height 0 for every state.
//!
//! **The condition.** Let E be the transitions that a fair run uses infinitely often. Choose
//! moments at which the run passes one state of E, and between which it uses all of E. By Dickson's
//! lemma, there are two of them where the later exact counts are no smaller than the earlier ones.
//! Let x(e) ≥ 1 be how often transition e is used between them. Then x is a *circulation* on E: it
//! enters each state as often as it leaves it. Let g_m(e) = [e sends m] − [e delivers m], the
//! *gain* of message m in transition e. Because a delivery takes at least one copy, Σ x(e)·g_m(e) ≥
//! 0 for each message m. A circulation with this property is *balanced*.
//!
//! So if no balanced circulation uses a transition, no fair run uses it infinitely often, and it
//! can be dropped. The rest may consist of smaller components, so the caller repeats this analysis.
//! If a message is counted exactly in the whole component, it always satisfies the condition,
//! because a closed walk returns to the same count.
//!
//! **Why only such transitions are dropped.** Transitions are dropped only because of a
//! [`Certificate`]. It consists of integers: a price λ_m ≥ 0 for each message, and a height h(v)
//! for each state, with
//!
//! > Σ_m λ_m·g_m(e) ≤ h(to e) − h(from e) for every transition e. (1)
//!
//! Sum (1) over a circulation x ≥ 0, taking each transition x(e) times. The heights cancel. If x is
//! balanced, the left side is Σ_m λ_m·(Σ_e x(e)·g_m(e)) ≥ 0. So (1) must hold with equality
//! wherever x(e) > 0. This means that no balanced circulation uses a transition for which (1) is
//! strict, and exactly these transitions are dropped. It does not matter how the prices and heights
//! were found. [`Certificate::tight`] checks (1) for every transition, in integers. If (1) fails
//! for some transition, nothing is dropped, which is always safe.
//!
//! **Why all such transitions are dropped.** By Farkas' lemma, if no balanced circulation uses a
//! transition, then (1) is strict for it in some certificate.
//!
//! - For given prices, heights exist if and only if no cycle has a positive gain: Σ_m
//!   λ_m·g_m(cycle) ≤ 0. Then (1) can be made strict for some transition if and only if some cycle
//!   has a negative gain.
//! - All cycles together form a circulation W that uses every transition. So the algorithm looks
//!   for prices at which W loses as much as possible and no cycle has a positive gain. That is a
//!   linear program with one variable per message and one constraint per cycle.
//! - The optimum is 0 if and only if W and some further cycles together are balanced. Then nothing
//!   can be dropped.
//! - The linear program is solved in integers ([`prices`]). The necessary constraints are found one
//!   by one, by a search for longest walks ([`heights`]). It finds a cycle with a positive gain, or
//!   else the heights.
//! - If transitions are dropped, every remaining cycle has gain 0 at the prices λ. So λ is of no
//!   further use for the rest. After at most as many rounds as there are messages, each remaining
//!   part has a balanced circulation that uses all its transitions.
//!
//! The computation uses a quotient of the component ([`quotient`]), which rarely has more than a
//! few states.

mod heights;
mod prices;
mod quotient;
#[cfg(test)]
mod tests;

use super::fairness::{ComponentEdge, GraphComponent, MessagePresence};
use crate::system::MessageNumber;
use crate::words::SetInterner;
use heights::HeightsResult;
use prices::Simplex;
use quotient::Quotient;
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};

/// The result of [`prune`].
pub(super) enum Pruning {
    Unchanged,
    /// Some transitions were dropped, and these remain.
    Reduced(Vec<ComponentEdge>),
}

/// Drops the transitions of `part` that no balanced circulation uses.
///
/// # Errors
/// Returns an error if a limit is reached.
pub(super) fn prune(
    part: &GraphComponent,
    in_flight: &[(MessageNumber, MessagePresence)],
    message_sets: &SetInterner,
    budget: &Budget,
) -> Result<Pruning, Bound> {
    let omega: Vec<MessageNumber> = in_flight
        .iter()
        .filter(|(_, presence)| presence.has_omega)
        .map(|&(message, _)| message)
        .collect();
    let Some(quotient) = Quotient::new(part, &omega, message_sets) else {
        return Ok(Pruning::Unchanged);
    };
    let Some(certificate) = find_certificate(&quotient, budget)? else {
        return Ok(Pruning::Unchanged);
    };

    // The check uses the original part, so soundness does not depend on the two steps above.
    let Some(is_tight) = certificate.tight(part, message_sets) else {
        return Ok(Pruning::Unchanged);
    };
    let mut kept = Vec::new();
    for (edge, is_tight) in part.edges.iter().zip(is_tight) {
        if is_tight {
            kept.push(*edge);
        }
    }
    if kept.len() < part.edges.len() { Ok(Pruning::Reduced(kept)) } else { Ok(Pruning::Unchanged) }
}

/// A proof that no balanced circulation uses certain transitions.
struct Certificate {
    /// The prices λ, sorted by message. The price of every other message is 0.
    prices: Vec<(MessageNumber, i64)>,
    /// The heights h, by state.
    heights: Vec<i64>,
}

impl Certificate {
    /// Turns prices and heights for a quotient into a certificate for its component.
    fn lift(quotient: &Quotient, prices: Vec<i64>, heights: &[i64]) -> Self {
        Certificate {
            prices: quotient.messages.iter().copied().zip(prices).collect(),
            heights: quotient.group_of.iter().map(|&group| heights[group as usize]).collect(),
        }
    }

    /// For each transition, returns whether it is *tight*, which means that (1) holds with
    /// equality. Returns `None` if the certificate is invalid.
    fn tight(&self, part: &GraphComponent, message_sets: &SetInterner) -> Option<Vec<bool>> {
        let has_negative_price = self.prices.iter().any(|&(_, price)| price < 0);
        if has_negative_price || self.heights.len() != part.states.len() {
            return None;
        }

        let mut cached_gains = FxHashMap::default();
        let mut is_tight = Vec::with_capacity(part.edges.len());
        for edge in &part.edges {
            let gain = *cached_gains.entry((edge.sent, edge.delivered)).or_insert_with(|| {
                let sent = self.total_price(&message_sets.members(edge.sent));
                let delivered = self.total_price(&message_sets.members(edge.delivered));
                sent - delivered
            });
            let rise = self.height(edge.to) - self.height(edge.from);
            if gain > rise {
                return None;
            }
            is_tight.push(gain == rise);
        }
        Some(is_tight)
    }

    fn height(&self, state: u32) -> i128 {
        i128::from(self.heights[state as usize])
    }

    fn total_price(&self, messages: &[MessageNumber]) -> i128 {
        let mut total = 0;
        for message in messages {
            if let Ok(index) = self.prices.binary_search_by_key(message, |&(priced, _)| priced) {
                let (_, price) = self.prices[index];
                total += i128::from(price);
            }
        }
        total
    }
}

/// Returns a certificate in which (1) is strict for some transition. Returns `None` if there is
/// none, or if numbers become too large.
fn find_certificate(quotient: &Quotient, budget: &Budget) -> Result<Option<Certificate>, Bound> {
    let mut simplex = Simplex::new(&quotient.full_circulation_gain());
    // Each cycle found so far, as its gain of each message.
    let mut cycles: Vec<Vec<i128>> = Vec::new();
    loop {
        budget.check()?;
        if simplex.is_balanced() {
            return Ok(None);
        }
        let Some(prices) = simplex.next_prices() else { return Ok(None) };

        // A cycle with a positive gain refutes these prices. Try known cycles before searching.
        let refuting = match cycles.iter().position(|cycle| priced_gain(cycle, &prices) > 0) {
            Some(known) => known,
            None => match heights::search(quotient, &prices, budget)? {
                HeightsResult::PositiveCycle(cycle) => {
                    cycles.push(cycle);
                    cycles.len() - 1
                }
                HeightsResult::Heights(heights) => {
                    return Ok(Some(Certificate::lift(quotient, prices, &heights)));
                }
                HeightsResult::Overflow => return Ok(None),
            },
        };

        let has_overflowed = simplex.add_cycle(&cycles[refuting]).is_none();
        if has_overflowed {
            return Ok(None);
        }
    }
}

/// Returns Σ_m λ_m·g_m.
fn priced_gain(gains: &[i128], prices: &[i64]) -> i128 {
    gains.iter().zip(prices).map(|(gain, &price)| gain * i128::from(price)).sum()
}
