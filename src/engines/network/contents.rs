//! Describes what is in flight without the numbers of steps, so that a run can return to it.

use crate::{Envelope, Network};
use dedalus::program::NodeId;
use std::hash::Hash;

/// All that decides what can arrive from now on, except the numbers of copies.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Contents<M> {
    entries: Vec<Entry<M>>,
    /// For each node, the indices of the causal messages in its past.
    node_pasts: Vec<Vec<usize>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Entry<M> {
    to: NodeId,
    ordered_sender: Option<NodeId>,
    message: M,
    /// Whether it was sent after the entry before it, or on another channel.
    begins_group: bool,
    /// The indices of the causal messages in its past, or of the timers for which it waits.
    predecessors: Vec<usize>,
}

impl<M: Clone + Ord + Hash, N: Default> Network<'_, M, N> {
    /// Returns the contents, and the number of copies of each of their entries.
    pub fn contents(&self) -> (Contents<M>, Vec<u32>) {
        // On an ordered channel, the messages with one stamp form a group. The order of the groups
        // matters, but the stamps themselves differ in each repetition of a loop.
        let group_of = |it: &Envelope<M, N>| it.channel().map(|channel| (channel, it.stamp));
        let mut sorted = Vec::from_iter(&self.envelopes);
        sorted.sort_by_key(|&it| (group_of(it), it.to, &it.message));
        let indices_of = |is_wanted: &dyn Fn(&Envelope<M, N>) -> bool| {
            Vec::from_iter((0..sorted.len()).filter(|&index| is_wanted(sorted[index])))
        };

        let mut entries = Vec::new();
        let mut previous_group = None;
        for &envelope in &sorted {
            let predecessors = if envelope.route.is_causal() {
                indices_of(&|other| other.causally_precedes(envelope))
            } else if envelope.is_timer() && envelope.is_blocked() {
                indices_of(&|other| self.timer_waits_for(envelope, other))
            } else {
                Vec::new()
            };
            entries.push(Entry {
                to: envelope.to,
                ordered_sender: envelope.ordered_sender(),
                message: envelope.message.clone(),
                begins_group: group_of(envelope) != previous_group,
                predecessors,
            });
            previous_group = group_of(envelope);
        }

        let clocks = self.clocks.iter().filter(|clock| !clock.is_empty());
        let node_pasts = clocks.map(|clock| indices_of(&|other| other.is_in(clock))).collect();
        (Contents { entries, node_pasts }, sorted.iter().map(|it| it.copies).collect())
    }
}
