//! Which causal messages wait for which others (semantics §2, *Causal delivery*).
//!
//! The definition needs vector clocks, which grow forever. But a step can hold up a delivery only
//! while one of its copies is in flight, so we forget all other steps. A clock then becomes a
//! *past*, which says for each sender how many of its remaining steps are included. These are
//! always its oldest ones, and there are finitely many pasts if the buffers are bounded.
//!
//! # Example
//!
//! In one step, `a` sends `data` to `c` and `hint` to `b`. Once `b` has received the hint, its past
//! counts that step of `a`, and so does the past of the `notice` that `b` then sends to `c`. The
//! notice waits until `data` has arrived. At that moment, the step of `a` is forgotten, and all
//! counts for `a` drop back to 0.

use super::AddressedFact;
use dedalus::program::NodeId;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

/// For each node, a number of its oldest [`SendingStep`]s.
type Past = SmallVec<u32, 4>;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct CausalCopy {
    /// A duplicate waits for the originals that its step has sent to the same node.
    is_duplicate: bool,
    message: AddressedFact,
}

/// A step that still has causal copies in flight.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct SendingStep {
    sender: NodeId,
    /// The steps that precede this one.
    past: Past,
    /// Sorted, and never empty.
    copies: SmallVec<CausalCopy, 2>,
}

impl SendingStep {
    /// The number of steps of the same sender before this one.
    fn rank(&self) -> u32 {
        self.past[self.sender.index()]
    }

    fn precedes(&self, other: &SendingStep) -> bool {
        self.rank() < other.past[self.sender.index()]
    }

    fn copies_to(&self, node: NodeId) -> impl Iterator<Item = &CausalCopy> {
        self.copies.iter().filter(move |copy| copy.message.to == node)
    }
}

/// A causal message with its sender.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct CausalMessage {
    pub sender: NodeId,
    pub message: AddressedFact,
}

/// The causal copies in flight to all nodes, with their pasts and those of the nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct CausalOrder {
    /// Sorted by sender, and then from the oldest to the newest.
    steps: Vec<SendingStep>,
    /// For each node, the steps that precede its next one.
    pasts: Vec<Past>,
}

impl CausalOrder {
    /// Creates the order of a network in which nothing was sent.
    pub(crate) fn new(node_count: usize) -> Self {
        let empty_past = Past::from_iter(std::iter::repeat_n(0, node_count));
        CausalOrder { steps: Vec::new(), pasts: vec![empty_past; node_count] }
    }

    /// Returns the index of the step with the oldest copy of a message, and that of the copy.
    fn oldest_copy(&self, CausalMessage { sender, message }: CausalMessage) -> (usize, usize) {
        let mut own_steps = self.steps.iter().enumerate().filter(|(_, step)| step.sender == sender);
        let found = own_steps.find_map(|(index, step)| {
            Some((index, step.copies.iter().position(|copy| copy.message == message)?))
        });
        found.expect("internal error: a causal message is not in flight")
    }

    /// Returns whether the oldest copy of a message in flight has to wait for another copy.
    pub(crate) fn is_waiting(&self, causal: CausalMessage) -> bool {
        let node = causal.message.to;
        let (step, copy) = self.oldest_copy(causal);
        let step = &self.steps[step];

        let has_original = || step.copies_to(node).any(|other| !other.is_duplicate);
        if step.copies[copy].is_duplicate && has_original() {
            return true;
        }
        let mut earlier_steps = self.steps.iter().filter(|earlier| earlier.precedes(step));
        earlier_steps.any(|earlier| earlier.copies_to(node).next().is_some())
    }

    /// Returns whether one step can receive the oldest copies of these messages, each as often as
    /// it is listed.
    pub(crate) fn can_receive(&self, batch: &[CausalMessage]) -> bool {
        if batch.len() <= 1 {
            return batch.iter().all(|&causal| !self.is_waiting(causal));
        }

        // Copies can arrive together exactly if they can arrive one after another.
        let mut order = self.clone();
        let mut pending = batch.to_vec();
        while let Some(ready) = pending.iter().position(|&causal| !order.is_waiting(causal)) {
            order.receive(pending.swap_remove(ready));
        }
        pending.is_empty()
    }

    /// Delivers the oldest copy of a message, whose step thus enters the past of the addressee.
    pub(crate) fn receive(&mut self, causal: CausalMessage) {
        let (index, copy) = self.oldest_copy(causal);
        let step = &mut self.steps[index];
        step.copies.remove(copy);

        let past = &mut self.pasts[causal.message.to];
        for (count, &received) in past.iter_mut().zip(&step.past) {
            *count = received.max(*count);
        }
        let count = &mut past[causal.sender.index()];
        *count = (step.rank() + 1).max(*count);
        self.forget_finished_steps();
    }

    /// Records the causal messages that a step puts in flight, and those that a fault duplicates.
    pub(crate) fn send(
        &mut self,
        sender: NodeId,
        originals: impl Iterator<Item = AddressedFact>,
        duplicates: impl Iterator<Item = AddressedFact>,
    ) {
        let mut copies: SmallVec<_, _> =
            originals.map(|message| CausalCopy { is_duplicate: false, message }).collect();
        copies.extend(duplicates.map(|message| CausalCopy { is_duplicate: true, message }));
        if copies.is_empty() {
            return;
        }
        copies.sort_unstable();

        let position = self.steps.partition_point(|step| step.sender <= sender);
        let past = self.pasts[sender].clone();
        self.steps.insert(position, SendingStep { sender, past, copies });
        self.pasts[sender][sender.index()] += 1;
    }

    /// Drops the copies in flight to a node that crashes, and what it knows of other nodes.
    pub(crate) fn crash(&mut self, node: NodeId) {
        for (sender, count) in self.pasts[node].iter_mut().enumerate() {
            if sender != node.index() {
                *count = 0;
            }
        }
        self.retain(|causal| causal.message.to != node);
    }

    /// Drops the copies that `keeps` rejects, which then hold up nothing.
    pub(crate) fn retain(&mut self, keeps: impl Fn(CausalMessage) -> bool) {
        for SendingStep { sender, copies, .. } in &mut self.steps {
            copies.retain(|copy| keeps(CausalMessage { sender: *sender, message: copy.message }));
        }
        self.forget_finished_steps();
    }

    fn forget_finished_steps(&mut self) {
        while let Some(index) = self.steps.iter().position(|step| step.copies.is_empty()) {
            let finished = self.steps.remove(index);
            let pasts_of_steps = self.steps.iter_mut().map(|step| &mut step.past);
            for past in pasts_of_steps.chain(&mut self.pasts) {
                let count = &mut past[finished.sender.index()];
                if *count > finished.rank() {
                    *count -= 1;
                }
            }
        }
    }

    /// Iterates over the copies in flight, each with the number of steps that precede it.
    pub(crate) fn copies(&self) -> impl Iterator<Item = (CausalMessage, u32)> {
        self.steps.iter().flat_map(|SendingStep { sender, past, copies }| {
            let depth = past.iter().sum();
            let with_sender = |message| CausalMessage { sender: *sender, message };
            copies.iter().map(move |copy| (with_sender(copy.message), depth))
        })
    }

    /// Replaces each node and message by its image under a symmetry.
    pub(crate) fn rename(
        &mut self,
        node_images: &[NodeId],
        mut image: impl FnMut(AddressedFact) -> AddressedFact,
    ) {
        let renamed_past = |past: &Past| {
            let mut renamed = past.clone();
            for (&count, node_image) in past.iter().zip(node_images) {
                renamed[node_image.index()] = count;
            }
            renamed
        };

        for step in &mut self.steps {
            step.sender = node_images[step.sender];
            step.past = renamed_past(&step.past);
            for copy in &mut step.copies {
                copy.message = image(copy.message);
            }
            step.copies.sort_unstable();
        }
        // The sort is stable, so the steps of each sender stay in their order.
        self.steps.sort_by_key(|step| step.sender);

        for (past, &node_image) in self.pasts.clone().iter().zip(node_images) {
            self.pasts[node_image] = renamed_past(past);
        }
    }
}
