//! Causal delivery (semantics §2), by vector clocks inside the configurations.
//!
//! Each node has a [`Past`], and each due causal copy is *stamped* with the past of the step that
//! sent it. All copies that can hold up another were sent before it, to the same node. So a
//! configuration alone decides what its node can receive, and a reception can be silent.
//!
//! A step matters only while one of its copies is due. After each move, we forget all others and
//! renumber the rest, so bounded buffers have finitely many pasts.
//!
//! # Example
//!
//! Node `a` sends `data` to `b` and `c`, with the stamp (1, 0, 0). Then `b` receives it, and sends
//! `notice` to `c` with (1, 1, 0). That waits, because its stamp counts the step of `data`.
//!
//! # Why it is sound
//!
//! If the pasts say that one step precedes another, it really does. They may say less, which only
//! adds runs, so outcomes always need a replay.
//!
//! - A lasting message holds up nothing, and passes on no past. Even its due copy loses its stamp,
//!   because we cannot tell which of the real copies a step receives.
//! - A silent step can still wait, since that changes no past, and since a copy that is sent in the
//!   meantime cannot precede the older one that it receives. Persistent sets also keep the steps of
//!   each node in their order, and so change no past.
//! - A [redundant move](super::moves) is replaced by one from whose end a silent path leads to its
//!   own. Pasts only grow along that path, so the replacement sends no greater stamp.
//!
//! Eager steps are off, because a node that receives sooner sends greater stamps. A causal message
//! is never dead, since even one that its addressee ignores passes on a past.

use super::configurations::{Configuration, MessageCopy};
use super::ids::{ConfigurationId, List, MessageId};
use super::states::GlobalState;
use super::steps::Steps;
use super::tables::{FairTables, TableAccess, TableQuery};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::system::SearchStop;
use serde::{Deserialize, Serialize};
use stepper::Inline;

/// For each node, how many of its [`SendingStep`]s are included. Zeros at the end are left out.
pub(super) type Past = List<u32>;

/// A step that has sent causal copies, and is not yet forgotten.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct SendingStep {
    sender: NodeId,
    /// Its position among these steps of its sender, from 1.
    number: u32,
}

impl Steps<'_> {
    pub(super) fn is_causal(&self, message: MessageId) -> bool {
        self.program.is_causal(self.relation_of(message))
    }

    fn count_in(&self, past: Past, node: NodeId) -> u32 {
        self.list(past).get(node.index()).copied().unwrap_or(0)
    }

    /// Returns the past that has this count for each node.
    fn intern_past(&mut self, count: &dyn Fn(&Self, NodeId) -> u32) -> Past {
        let mut counts = Inline::from_iter(self.program.node_ids().map(|node| count(self, node)));
        while counts.last() == Some(&0) {
            counts.pop();
        }
        self.intern(&counts)
    }

    /// Returns the past of a node after it has received these copies.
    pub(super) fn past_after(&mut self, mut past: Past, received: &[MessageCopy]) -> Past {
        for copy in received.iter().filter(|copy| !copy.stamp.is_empty()) {
            past = self.intern_past(&|steps, node| {
                steps.count_in(past, node).max(steps.count_in(copy.stamp, node))
            });
        }
        past
    }

    pub(super) fn renamed_past(&mut self, past: Past, node_images: &[NodeId]) -> Past {
        if past.is_empty() {
            return past;
        }
        self.intern_past(&|steps, image| {
            let original = node_images.iter().position(|&node| node == image);
            original.map_or(0, |node| steps.count_in(past, NodeId::new(node)))
        })
    }

    fn past_without(&mut self, past: Past, step: SendingStep) -> Past {
        if self.count_in(past, step.sender) < step.number {
            return past;
        }
        self.intern_past(&|steps, node| steps.count_in(past, node) - u32::from(node == step.sender))
    }

    /// Returns the step that has sent a copy, unless the copy has no stamp.
    fn sending_step(&self, copy: MessageCopy) -> Option<SendingStep> {
        let sender = self.message(copy.message).channel?.sender;
        let number = self.count_in(copy.stamp, sender);
        if number > 0 { Some(SendingStep { sender, number }) } else { None }
    }

    fn precedes(&self, earlier: MessageCopy, later: MessageCopy) -> bool {
        let Some(SendingStep { sender, number }) = self.sending_step(earlier) else { return false };
        plant_bug!(self.mutation, ReductionBug::CausalConcurrent, return earlier < later);
        earlier.stamp != later.stamp && number <= self.count_in(later.stamp, sender)
    }
}

impl FairTables<'_> {
    /// Returns whether causal order lets a node receive these copies in one step.
    pub(super) fn is_causally_ready(&self, from: ConfigurationId, batch: &[MessageCopy]) -> bool {
        batch.iter().filter(|copy| !copy.stamp.is_empty()).all(|&later| {
            let mut left_behind = self.due(from).iter().filter(|copy| !batch.contains(copy));
            !left_behind.any(|&earlier| self.steps.precedes(earlier, later))
        })
    }

    /// Returns a configuration whose past counts one more step of its own node.
    pub(super) fn with_sending_step(&mut self, configuration: ConfigurationId) -> ConfigurationId {
        let Configuration { local, past, .. } = self[configuration];
        let sender = self.steps.local(local).node;
        let count =
            |steps: &Steps<'_>, node| steps.count_in(past, node) + u32::from(node == sender);
        let past = self.steps.intern_past(&count);
        self.intern_configuration(Configuration { past, ..self[configuration] })
    }

    /// Returns a configuration after a step without due copies was forgotten.
    pub(super) fn without_sending_step(
        &mut self,
        configuration: ConfigurationId,
        step: SendingStep,
    ) -> ConfigurationId {
        let past = self.steps.past_without(self[configuration].past, step);
        let mut due = self.due(configuration).to_vec();
        for copy in &mut due {
            copy.stamp = self.steps.past_without(copy.stamp, step);
        }
        let due = self.steps.intern(&due);
        self.intern_configuration(Configuration { past, due, ..self[configuration] })
    }

    /// Returns the steps that some past counts, but that have no due copy. Later ones come first,
    /// so that forgetting one does not change the numbers of the rest.
    fn finished_steps(&self, state: &GlobalState) -> Inline<SendingStep> {
        let copies = state.nodes.iter().flat_map(|&configuration| self.due(configuration));
        let pending = copies.clone().filter_map(|&copy| self.steps.sending_step(copy));
        let pending = Inline::from_iter(pending);
        let of_nodes = state.nodes.iter().map(|&configuration| self[configuration].past);
        let pasts = of_nodes.chain(copies.map(|copy| copy.stamp));

        let mut finished = Inline::new();
        for sender in NodeId::range(self.node_count) {
            let counts = pasts.clone().map(|past| self.steps.count_in(past, sender));
            let numbers = (1..=counts.max().unwrap_or(0)).rev();
            let steps = numbers.map(|number| SendingStep { sender, number });
            finished.extend(steps.filter(|step| !pending.contains(step)));
        }
        finished
    }
}

impl TableAccess<'_, '_> {
    /// Removes the steps without a due copy from all pasts of a state.
    pub(super) fn forget_finished_steps(
        &mut self,
        state: &mut GlobalState,
    ) -> Result<(), SearchStop> {
        if !self.has_pasts {
            return Ok(());
        }
        for step in self.finished_steps(state) {
            for node in &mut state.nodes {
                *node = self.ask(TableQuery::WithoutSendingStep { configuration: *node, step })?;
            }
        }
        Ok(())
    }
}
