//! Detects *pumped* messages: those of which a loop leaves more copies in flight than it found.
//!
//! If `a` sends `ping` to `b` in every step, then a step of `a` leads from a state with one ping to
//! the same local states with two. The reference search looks for such a pair on the path to a new
//! state, and then starts over with a [`CopyCounting`] that caps these messages.
//! [`crate::system::network::unordered`] explains why that loses no runs.

use super::layout::adversary_state;
use super::{AsynchronousSystem, buffer, local};
use crate::system::network::EMPTY_BUFFER;
use dedalus::program::{LocatedFact, NodeId, RelationId};
use search::system::{CopyCount, CountsMessages, MessageKey, MessageNumber};
use std::collections::BTreeSet;

/// How the copies of messages in flight are counted. By default, all counts are exact.
#[derive(Debug, Clone, Default)]
pub struct CopyCounting {
    /// The messages that are counted only up to `cap`, each with its sender if it is ordered.
    pub pumped: BTreeSet<(Option<NodeId>, LocatedFact)>,
    /// The greatest exact count of a pumped message. Greater counts become ω, which stands for all
    /// of them.
    pub cap: CopyCount,
}

impl CopyCounting {
    /// Returns whether no count can become ω.
    pub fn is_exact(&self) -> bool {
        self.pumped.is_empty()
    }
}

impl AsynchronousSystem<'_> {
    /// Returns the relations of the messages that are counted only up to the cap.
    pub fn pumped_relations(&self) -> BTreeSet<RelationId> {
        self.pumped.iter().map(|&(_, fact)| self.steps.relation_of(fact)).collect()
    }

    /// Whether some buffer of a state contains ω, or has overflowed.
    pub(super) fn has_saturated_buffer(&self, state: &[u32]) -> bool {
        self.program.node_ids().any(|node| self.traffic.is_saturated(buffer(state, node)))
    }
}

impl CountsMessages for AsynchronousSystem<'_> {
    fn in_flight(&mut self, state: &[u32], messages: &mut Vec<(MessageNumber, CopyCount)>) {
        messages.clear();
        for node in self.program.node_ids() {
            self.traffic.for_each_message(buffer(state, node), node, |link, fact, copies| {
                messages.push((self.message_numbers.intern(link, fact), copies));
            });
        }
        messages.sort_unstable();
    }

    fn at_rest(&self, state: &[u32]) -> bool {
        self.program.node_ids().all(|node| buffer(state, node) == EMPTY_BUFFER)
    }

    fn saturated(&self, state: &[u32]) -> bool {
        self.has_saturated_buffer(state) || self.has_approximate_precedence(state)
    }

    fn grew(&self, state: &[u32], next: &[u32]) -> bool {
        for node in self.program.node_ids() {
            let before = buffer(state, node);
            let after = buffer(next, node);
            if after == EMPTY_BUFFER || after == before {
                continue;
            }

            // Looking for a loop is costly, so ask for it only when a count reaches 2, 4, 8, ….
            let count = self.traffic.max_finite_count(after);
            let is_milestone = count >= 2 && count.is_power_of_two();
            if is_milestone && count > self.traffic.max_finite_count(before) {
                return true;
            }
        }
        false
    }

    fn pumped(&self, earlier: &[u32], later: &[u32]) -> Option<Vec<MessageKey>> {
        if self.adversary.is_some() && adversary_state(earlier) != adversary_state(later) {
            return None;
        }
        if self.program.node_ids().any(|node| local(earlier, node) != local(later, node)) {
            return None;
        }

        let mut newly_pumped = Vec::new();
        for node in self.program.node_ids() {
            let surplus = self.traffic.surplus(buffer(earlier, node), buffer(later, node), node)?;
            for (link, fact) in surplus {
                // A timer has at most one copy, so it cannot pile up.
                if !self.pumped.contains(&(link, fact)) && !self.is_timer(fact) {
                    newly_pumped.push((link, fact));
                }
            }
        }
        if newly_pumped.is_empty() { None } else { Some(newly_pumped) }
    }
}
