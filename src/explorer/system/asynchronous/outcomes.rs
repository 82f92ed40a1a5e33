//! What a search for fair runs asks about states and steps: output facts, and the messages in
//! flight.

use super::{Asynchronous, buffer, local};
use crate::system::local::StepKey;
use crate::system::network::Addressed;
use crate::system::network::traffic::Lanes;
use dedalus::program::{Feature, NodeId};
use search::system::{
    Choice, Copies, Counted, Effect, Message, MessageKey, Outcomes, Output, OutputBounds,
    OutputSet, Stop,
};

impl Outcomes for Asynchronous<'_> {
    fn has_stopped(&self, state: &[u32], node: NodeId) -> bool {
        match (&self.adversary, state.last()) {
            (Some(adversary), Some(&entry)) => adversary.has_crashed(entry, node),
            _ => false,
        }
    }

    fn obligations(&mut self, state: &[u32]) -> Result<Vec<Message>, Stop> {
        let mut obligations = Vec::new();
        for node in self.program.node_ids() {
            if self.program.has(Feature::Must) && !self.has_stopped(state, node) {
                let idle = self.steps.moved(node, local(state, node), 0, &[])?;
                for &Addressed { fact: offer, .. } in self.steps.sent(idle.sent) {
                    if self.program.is_obligation(self.relation_of(offer)) {
                        obligations.push(self.messages.intern((node.0, offer)));
                    }
                }
            }
        }
        Ok(obligations)
    }

    fn is_early(&mut self, state: &[u32], choice: Choice) -> Result<bool, Stop> {
        Ok(self.program.environment.timely && self.fires_while_busy(state, choice)?)
    }

    fn is_timeout(&self, message: Message) -> bool {
        self.is_timer(self.messages.get(message).1)
    }

    fn has_history(&self) -> bool {
        self.histories.is_some()
    }

    fn without_observations(&self, state: &[u32]) -> Vec<u32> {
        let entry = state.last().filter(|_| self.adversary.is_some());
        state[..2 * self.program.nodes.len()].iter().chain(entry).copied().collect()
    }

    fn inputs(&mut self, state: &[u32]) -> Option<u32> {
        self.adversary.as_mut()?.inputs(*state.last()?)
    }

    fn contradicted(&mut self, state: &[u32]) -> Result<Vec<u32>, Stop> {
        self.eventual_contradictions(state)
    }

    fn effect(&mut self, state: &[u32], choice: Choice, effect: &mut Effect) -> Result<(), Stop> {
        let Choice { node, inbox, .. } = choice;
        let delivered = self.traffic.inbox(inbox);
        let moved = self.steps.moved(node, local(state, node), inbox, delivered)?;
        effect.delivered.clear();
        let Asynchronous { traffic, steps, messages, .. } = self;
        // An obligation comes from no channel.
        let is_obligation = |fact| self.program.is_obligation(steps.fact(fact).relation);
        let note = |link, fact| effect.delivered.push(messages.intern((link, fact)));
        traffic.delivered(inbox, node, is_obligation, note);
        effect.delivered.sort_unstable();
        effect.sent.clear();
        effect.sent.extend(steps.sent(moved.sent).iter().map(|&Addressed { to, fact }| {
            let lane = |lanes: &Lanes| lanes.of(node, steps.fact(fact).relation, fact);
            let link = traffic.link(to, lane);
            messages.intern((link, fact))
        }));
        effect.sent.sort_unstable();
        effect.outputs = self.outputs(state, choice)?;
        Ok(())
    }

    fn outputs(&mut self, state: &[u32], choice: Choice) -> Result<OutputSet, Stop> {
        let Choice { node, inbox, .. } = choice;
        let key = StepKey { node, local: local(state, node), inbox };
        match self.caches.outputs.get(key) {
            Some(known) => Ok(known),
            None => Ok(self
                .caches
                .outputs
                .put(key, self.steps.outputs(node, key.local, self.traffic.inbox(inbox))?)),
        }
    }

    fn members(&mut self, node: NodeId, set: OutputSet, outputs: &mut Vec<Output>) {
        self.steps.members(node, set, &mut self.shown);
        outputs.extend(self.shown.iter().map(|&id| self.outputs.intern((node, id))));
    }

    fn output_bounds(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.output_bounds(node, sets)
    }

    fn common_outputs(&mut self, node: NodeId, sets: &[OutputSet]) -> OutputBounds {
        self.steps.common_outputs(node, sets)
    }

    fn is_below(&self, output: Output, other: Output) -> bool {
        if output == other {
            return true;
        }
        let (node, fact) = self.outputs.get(output);
        let (at, greater) = self.outputs.get(other);
        node == at
            && self.program.is_implied_output(self.steps.fact(fact), self.steps.fact(greater))
    }

    fn output_node(&self, output: Output) -> NodeId {
        self.outputs.get(output).0
    }
}

impl Counted for Asynchronous<'_> {
    fn in_flight(&mut self, state: &[u32], messages: &mut Vec<(Message, Copies)>) {
        messages.clear();
        for node in self.program.node_ids() {
            self.traffic.messages(buffer(state, node), node, |link, fact, copies| {
                messages.push((self.messages.intern((link, fact)), copies));
            });
        }
        messages.sort_unstable();
    }

    fn at_rest(&self, state: &[u32]) -> bool {
        self.program.node_ids().all(|node| buffer(state, node) == crate::system::network::EMPTY)
    }

    fn saturated(&self, state: &[u32]) -> bool {
        self.program.node_ids().any(|node| self.traffic.saturated(buffer(state, node)))
    }

    fn grew(&self, state: &[u32], next: &[u32]) -> bool {
        self.has_grown(state, next)
    }

    fn pumped(&self, earlier: &[u32], later: &[u32]) -> Option<Vec<MessageKey>> {
        self.pumped_between(earlier, later)
    }
}
