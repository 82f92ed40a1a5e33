//! Finds the messages of which a loop adds copies ([`crate::system::network`]).

use super::{Asynchronous, buffer, local};
use crate::system::network::EMPTY;
use dedalus::program::{LocatedFact, NodeId, RelationId};
use search::system::{Copies, MessageKey};
use std::collections::BTreeSet;

/// How copies of messages are counted ([`crate::system::network`]).
#[derive(Debug, Clone, Default)]
pub struct Counting {
    /// The messages that were found to be pumped. They are counted up to `cap`. On ordered
    /// channels, each one comes with its sender.
    pub pumped: BTreeSet<(Option<NodeId>, LocatedFact)>,
    /// The greatest count of a pumped message that is not ω.
    pub cap: Copies,
}

impl Counting {
    /// Returns whether all copies are counted.
    pub fn is_exact(&self) -> bool {
        self.pumped.is_empty()
    }
}

impl Asynchronous<'_> {
    /// Whether the copies of a message are counted only up to the cap.
    pub(super) fn is_pumped(&self, message: MessageKey) -> bool {
        self.pumped.contains(&message)
    }

    /// Returns the relations of the messages that were found to be pumped.
    pub fn pumped_relations(&self) -> BTreeSet<RelationId> {
        self.pumped.iter().map(|&(_, fact)| self.relation_of(fact)).collect()
    }

    /// See [`search::system::Counted::grew`].
    pub(super) fn has_grown(&self, state: &[u32], next: &[u32]) -> bool {
        self.program
            .node_ids()
            .filter(|&node| ![EMPTY, buffer(state, node)].contains(&buffer(next, node)))
            .any(|node| {
                let most = self.traffic.most(buffer(next, node));
                most >= 2 && most.is_power_of_two() && most > self.traffic.most(buffer(state, node))
            })
    }

    /// See [`search::system::Counted::pumped`].
    pub(super) fn pumped_between(&self, earlier: &[u32], later: &[u32]) -> Option<Vec<MessageKey>> {
        let mut more = Vec::new();
        if self.adversary.is_some() && earlier.last() != later.last() {
            return None;
        }
        if self.program.node_ids().any(|node| local(earlier, node) != local(later, node)) {
            return None;
        }
        for node in self.program.node_ids() {
            let before = buffer(earlier, node);
            let after = buffer(later, node);
            let grown = self.traffic.covered(before, after, node)?;
            more.extend(
                grown.into_iter().filter(|&pair| !self.is_pumped(pair) && !self.is_timer(pair.1)),
            );
        }
        (!more.is_empty()).then_some(more)
    }
}
