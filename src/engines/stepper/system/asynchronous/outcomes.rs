//! What a search needs to know about states and steps in order to find the fair runs and their
//! outcomes. [`SystemOutcomes`] documents most of these methods.
//!
//! The search sees messages and output facts only as numbers, which this file also translates back.

use super::layout::adversary_state;
use super::{AsynchronousSystem, local};
use crate::system::local::{LocalId, StepKey};
use crate::system::network::AddressedFact;
use crate::system::network::lanes::{Lanes, link_addressee, link_sender, unordered_link};
use dedalus::program::{Feature, LocatedFact, NodeId, PropertyKind};
use search::system::{
    MessageKey, MessageNumber, OutputBounds, OutputNumber, OutputSet, SystemOutcomes,
    TransitionChoice, TransitionEffect, TransitionError,
};

impl AsynchronousSystem<'_> {
    /// Returns the message with this number, located at its addressee.
    pub fn message(&self, message: MessageNumber) -> LocatedFact {
        let (_sender, message) = self.sender_and_message(self.message_numbers.get(message));
        message
    }

    /// Returns the sender of a message if that is ordered, and the message at its addressee.
    pub fn sender_and_message(&self, (link, fact): MessageKey) -> (Option<NodeId>, LocatedFact) {
        let node_count = self.program.nodes.len();
        let addressee = link_addressee(link, node_count);
        (link_sender(link, node_count), self.located(addressee, fact))
    }

    /// Returns the output fact with this number.
    pub fn output(&self, output: OutputNumber) -> LocatedFact {
        let (node, fact) = self.output_numbers.get(output);
        self.located(node, fact)
    }

    /// Returns the inputs for which [`SystemOutcomes::inputs`] has returned this number.
    pub fn inputs_of(&mut self, number: u32) -> Vec<LocatedFact> {
        let inputs = self.expect_adversary().input_log(number);
        inputs.iter().map(|input| self.located(input.to, input.fact)).collect()
    }

    /// Returns the output facts that hold in an idle step from a local state.
    ///
    /// # Errors
    /// Fails if a rule raises a runtime error, or at a limit.
    pub fn idle_outputs(
        &mut self,
        node: NodeId,
        local: LocalId,
    ) -> Result<OutputSet, TransitionError> {
        let nothing_delivered = &[];
        self.steps.outputs(node, local, nothing_delivered)
    }
}

impl SystemOutcomes for AsynchronousSystem<'_> {
    fn has_stopped(&self, state: &[u32], node: NodeId) -> bool {
        match &self.adversary {
            Some(adversary) => adversary.has_crashed(adversary_state(state), node),
            None => false,
        }
    }

    fn obligations(&mut self, state: &[u32]) -> Result<Vec<MessageNumber>, TransitionError> {
        if !self.program.has(Feature::Must) {
            return Ok(Vec::new());
        }

        // A `must` step is possible if the idle step of a running node offers it, unless that node
        // has to recover first.
        let mut obligations = Vec::new();
        for node in self.program.node_ids() {
            if self.has_stopped(state, node) || self.is_recovering(state, node) {
                continue;
            }
            let idle = self.steps.idle_step(node, local(state, node))?;
            for sent in self.steps.sent(idle.sent) {
                if self.program.is_obligation(self.steps.relation_of(sent.fact)) {
                    obligations.push(self.message_numbers.intern(unordered_link(node), sent.fact));
                }
            }
        }
        Ok(obligations)
    }

    fn is_early(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<bool, TransitionError> {
        if !self.program.environment.timely || !self.fires_timer(choice) {
            return Ok(false);
        }
        Ok(!self.is_quiet(state)?)
    }

    fn is_timeout(&self, message: MessageNumber) -> bool {
        let (_, fact) = self.message_numbers.get(message);
        self.is_timer(fact)
    }

    fn has_history(&self) -> bool {
        self.histories.is_some()
    }

    fn without_observations(&self, state: &[u32]) -> Vec<u32> {
        let locals_and_buffers = &state[..self.end_of_buffers()];
        if self.adversary.is_some() {
            [locals_and_buffers, &[adversary_state(state)]].concat()
        } else {
            locals_and_buffers.to_vec()
        }
    }

    fn has_approximate_order(&self, state: &[u32]) -> bool {
        self.has_approximate_precedence(state)
    }

    fn without_order(&self, state: &[u32]) -> Vec<u32> {
        let mut words = self.without_observations(state);
        if self.precedences.is_some() {
            words.remove(self.precedence_index());
        }
        words
    }

    fn inputs(&mut self, state: &[u32]) -> Option<u32> {
        let adversary = self.adversary.as_mut()?;
        adversary.intern_input_log(adversary_state(state))
    }

    fn contradicted(&mut self, state: &[u32]) -> Result<Vec<u32>, TransitionError> {
        if !self.program.has(Feature::Finally) {
            return Ok(Vec::new());
        }
        self.contradictions_of_kind(state, PropertyKind::is_eventual)
    }

    fn effect(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
        effect: &mut TransitionEffect,
    ) -> Result<(), TransitionError> {
        let TransitionChoice { node, inbox, .. } = choice;
        let transition = self.local_step(state, choice)?;

        effect.delivered.clear();
        let is_obligation = |fact| self.program.is_obligation(self.steps.relation_of(fact));
        self.traffic.for_each_delivered(inbox, node, is_obligation, |link, fact| {
            effect.delivered.push(self.message_numbers.intern(link, fact));
        });
        effect.delivered.sort_unstable();

        effect.sent.clear();
        for &AddressedFact { to, fact } in self.steps.sent(transition.sent) {
            let lane_of =
                |lanes: &Lanes| lanes.lane(self.program, node, self.steps.fact(fact), fact);
            let link = self.traffic.link(to, lane_of);
            effect.sent.push(self.message_numbers.intern(link, fact));
        }
        effect.sent.sort_unstable();

        effect.outputs = self.outputs(state, choice)?;
        Ok(())
    }

    fn outputs(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<OutputSet, TransitionError> {
        let TransitionChoice { node, inbox, .. } = choice;
        let key = StepKey { node, local: local(state, node), inbox };
        if let Some(outputs) = self.caches.outputs.get(key) {
            return Ok(outputs);
        }
        let outputs = self.steps.outputs(node, key.local, self.traffic.inbox(inbox))?;
        Ok(self.caches.outputs.put(key, outputs))
    }

    fn members(&mut self, node: NodeId, set: OutputSet, outputs: &mut Vec<OutputNumber>) {
        let facts = &mut self.output_scratch;
        self.steps.read_output_set(node, set, facts);
        outputs.extend(facts.iter().map(|&fact| self.output_numbers.intern(node, fact)));
    }

    fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.output_bounds(node, sets)
    }

    fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.common_outputs(node, sets)
    }

    fn is_below(&self, lower: OutputNumber, upper: OutputNumber) -> bool {
        if lower == upper {
            return true;
        }
        let (lower_node, lower_fact) = self.output_numbers.get(lower);
        let (upper_node, upper_fact) = self.output_numbers.get(upper);
        if lower_node != upper_node {
            return false;
        }
        self.program.is_implied_output(self.steps.fact(lower_fact), self.steps.fact(upper_fact))
    }

    fn output_node(&self, output: OutputNumber) -> NodeId {
        let (node, _) = self.output_numbers.get(output);
        node
    }
}
