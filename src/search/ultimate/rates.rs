//! Rates: copies drawn from ω must be sent at least as fast as they are delivered (semantics §3).
//!
//! **The condition.** Let E be the transitions that a fair run uses infinitely often. Choose
//! moments at which the run passes one state of E, and between which it uses all of E. By Dickson's
//! lemma, there are two of them where the later exact counts are no smaller than the earlier ones.
//! Let x(e) ≥ 1 be how often transition e is used between them. Then x is a circulation on E. Let
//! g_m(e) = [e sends m] − [e delivers m], the *gain* of message m in transition e. Because a
//! delivery takes at least one copy, Σ x(e)·g_m(e) ≥ 0 for each message m. A circulation with this
//! property is *balanced*.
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

use super::fairness::{Component, Edge, InFlight, Marks};
use crate::system::Message;
use heights::Search;
use prices::Prices;
use quotient::Quotient;
use rustc_hash::FxHashMap;
use semantics::budget::{Bound, Budget};

/// Returns the transitions of `part` that remain after dropping those that no balanced circulation
/// uses. Returns `None` if nothing is dropped.
///
/// # Errors
/// Returns an error if a limit is reached.
pub fn usable(
    part: &Component,
    in_flight: &[(Message, InFlight)],
    marks: &Marks,
    budget: &Budget,
) -> Result<Option<Vec<Edge>>, Bound> {
    let omega: Vec<Message> =
        in_flight.iter().filter(|(_, state)| state.omega).map(|&(message, _)| message).collect();
    let Some(quotient) = Quotient::of(part, &omega, marks) else { return Ok(None) };
    let Some(certificate) = certificate(&quotient, budget)? else { return Ok(None) };
    let Some(tight) = certificate.tight(part, marks) else { return Ok(None) };
    let kept: Vec<Edge> =
        part.edges.iter().zip(&tight).filter(|&(_, &tight)| tight).map(|(edge, _)| *edge).collect();
    Ok((kept.len() < part.edges.len()).then_some(kept))
}

/// A proof that no balanced circulation uses certain transitions.
struct Certificate {
    /// The prices λ, sorted by message. The price of every other message is 0.
    prices: Vec<(Message, i64)>,
    /// The heights h, by state.
    heights: Vec<i64>,
}

impl Certificate {
    /// For each transition, returns whether (1) holds with equality. Returns `None` if the
    /// certificate is invalid.
    fn tight(&self, part: &Component, marks: &Marks) -> Option<Vec<bool>> {
        if self.heights.len() != part.states.len()
            || self.prices.iter().any(|&(_, price)| price < 0)
        {
            return None;
        }
        let price = |set: u32| -> i128 {
            let at =
                |message| self.prices.binary_search_by_key(&message, |&(message, _)| message).ok();
            let priced = marks.messages.members(set).into_iter().filter_map(at);
            priced.map(|at| i128::from(self.prices[at].1)).sum()
        };
        let mut known: FxHashMap<(u32, u32), i128> = FxHashMap::default();
        let holds = |edge: &Edge| {
            let key = (edge.sent, edge.delivered);
            let gain =
                *known.entry(key).or_insert_with(|| price(edge.sent) - price(edge.delivered));
            let rise = i128::from(self.heights[edge.to as usize])
                - i128::from(self.heights[edge.from as usize]);
            (gain <= rise).then_some(gain == rise)
        };
        part.edges.iter().map(holds).collect()
    }
}

/// Returns a certificate in which (1) is strict for some transition. Returns `None` if there is
/// none, or if numbers become too large.
fn certificate(quotient: &Quotient, budget: &Budget) -> Result<Option<Certificate>, Bound> {
    let mut prices = Prices::against(&quotient.gain_of_all());
    let mut cycles: Vec<Vec<i128>> = Vec::new();
    loop {
        budget.check()?;
        if prices.all_is_paid() {
            return Ok(None);
        }
        let Some(list) = prices.current() else { return Ok(None) };
        let at_these = |gain: &[i128]| {
            gain.iter().zip(&list).map(|(gain, &price)| gain * i128::from(price)).sum()
        };
        let mut gaining: Option<&Vec<i128>> = cycles.iter().find(|cycle| 0i128 < at_these(cycle));
        if gaining.is_none() {
            match heights::search(quotient, &list, budget)? {
                Search::Cycle(cycle) => {
                    cycles.push(cycle);
                    gaining = cycles.last();
                }
                Search::Heights(heights) => {
                    let prices = quotient.messages.iter().copied().zip(list).collect();
                    let heights =
                        quotient.group.iter().map(|&group| heights[group as usize]).collect();
                    return Ok(Some(Certificate { prices, heights }));
                }
                Search::OutOfRange => return Ok(None),
            }
        }
        let entered = gaining.and_then(|cycle| prices.enter(cycle));
        if entered.is_none() {
            return Ok(None);
        }
    }
}
