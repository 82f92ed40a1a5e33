//! Finds the fair components of the graph of loops.
//!
//! The edges that a fair run takes infinitely often are strongly connected, and have no
//! [`FairnessDefect`]. We call such a set of edges a *fair component*, and find the maximal ones as
//! in the emptiness check for Streett automata (Emerson and Lei, *Modalities for model checking*,
//! 1987, <https://doi.org/10.1016/0167-6423(87)90036-0>): split the graph into strongly connected
//! components, remove the edges that a defect rules out, and split the rest again.
//!
//! # Example
//!
//! Node `a` resends `ping` in every step until it gets an `ack` from `b`. The steps before that
//! form a strongly connected component, in which `ack` is sent but never received. So we remove the
//! edge in which `b` answers. Now `ping` is sent but never received, so we remove the step of `a`.
//! What remains has no step of `a`, and so no fair run waits for the `ack` forever.
//!
//! We do not compare the rates at which lasting messages are sent and received, so a fair component
//! may belong to no real run.

use super::components::{VertexPair, component_numbers};
use super::ids::{LoopStateId, MessageId};
use super::loops::{LoopEdge, LoopGraph};
use super::tables::FairTables;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use search::system::SearchStop;
use search::words::number;

/// A reason why no fair run takes exactly the edges of some set infinitely often.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FairnessDefect {
    /// This running node takes no step.
    StarvedNode(NodeId),
    /// This message, timer or `must` offer is pending in all states, but never received.
    StarvedMessage(MessageId),
    /// This message is received but never sent, so its copies would run out.
    NeverSent(MessageId),
    /// This lasting message (one whose copies are not counted) is sent, but never received.
    NeverReceived(MessageId),
}

impl FairnessDefect {
    /// Returns whether no fair subset of the defective set can contain an edge.
    fn rules_out(self, tables: &FairTables<'_>, edge: &LoopEdge) -> bool {
        match self {
            // Every subset has the same defect.
            Self::StarvedNode(_) | Self::StarvedMessage(_) => true,
            Self::NeverSent(message) => tables.steps.receives(tables.step_of(edge), message),
            Self::NeverReceived(message) => tables.steps.sends(tables.step_of(edge), message),
        }
    }
}

/// What happens on a set of edges. The lists of messages are sorted sets, and include timers.
struct Activity {
    /// For each node, whether it takes a step.
    takes_step: Vec<bool>,
    received: Vec<MessageId>,
    sent: Vec<MessageId>,
    /// The sent messages that are lasting afterward. They may have no due (counted) copy, so the
    /// test for starved messages can miss them.
    sent_lasting: Vec<MessageId>,
}

impl Activity {
    fn new(graph: &LoopGraph, tables: &FairTables<'_>, edges: &[LoopEdge]) -> Self {
        let mut takes_step = vec![false; tables.node_count];
        let mut received = Vec::new();
        let mut sent = Vec::new();
        let mut sent_lasting = Vec::new();
        for edge in edges {
            let step = tables.step_of(edge);
            takes_step[tables.steps.node(step)] = true;
            received.extend(tables.steps.inbox(step));
            for message in tables.steps.sent_and_timers(step) {
                sent.push(message);
                let nodes = graph.nodes(edge.to);
                let addressee = tables[nodes[tables.steps.message(message).to]].local;
                let may_stay = tables.is_postponed(addressee, message);
                plant_bug!(
                    tables.steps.mutation,
                    ReductionBug::PrematureMustArrive,
                    may_stay = false
                );
                if !may_stay && tables.is_lasting(nodes, message) {
                    sent_lasting.push(message);
                }
            }
        }
        plant_bug!(tables.steps.mutation, ReductionBug::LastingMustArrive, {
            for &configuration in graph.nodes(edges[0].from) {
                sent_lasting.extend(tables.lasting(configuration));
            }
        });

        for messages in [&mut received, &mut sent, &mut sent_lasting] {
            messages.sort_unstable();
            messages.dedup();
        }
        Activity { takes_step, received, sent, sent_lasting }
    }

    fn receives(&self, message: MessageId) -> bool {
        self.received.binary_search(&message).is_ok()
    }

    fn sends(&self, message: MessageId) -> bool {
        self.sent.binary_search(&message).is_ok()
    }
}

impl LoopGraph {
    /// Returns the maximal fair components among some edges. These must be sorted by their sources,
    /// and so is each component.
    pub(super) fn fair_components(
        &self,
        tables: &mut FairTables<'_>,
        edges: &[LoopEdge],
    ) -> Result<Vec<Vec<LoopEdge>>, SearchStop> {
        tables.learned.work += edges.len();
        tables.check_work()?;
        tables.steps.budget.check()?;

        let mut fair = Vec::new();
        let mut stack = strongly_connected_components(edges);
        // Reversed here and below, so that the stack yields components in their original order.
        stack.reverse();
        while let Some(mut component) = stack.pop() {
            tables.count_work()?;
            let defects = self.defects(tables, &component)?;
            if defects.is_empty() {
                fair.push(component);
                continue;
            }

            let size_before = component.len();
            component.retain(|edge| !defects.iter().any(|defect| defect.rules_out(tables, edge)));
            if !component.is_empty() && component.len() < size_before {
                stack.extend(strongly_connected_components(&component).into_iter().rev());
            }
        }
        Ok(fair)
    }

    /// Returns the defects of a nonempty set of edges.
    pub(crate) fn defects(
        &self,
        tables: &mut FairTables<'_>,
        edges: &[LoopEdge],
    ) -> Result<Vec<FairnessDefect>, SearchStop> {
        let activity = Activity::new(self, tables, edges);
        let mut defects = Vec::new();

        for message in self.starved_messages(tables, edges, &activity)? {
            defects.push(FairnessDefect::StarvedMessage(message));
        }
        for &message in &activity.received {
            if !tables.steps.message(message).is_offer() && !activity.sends(message) {
                defects.push(FairnessDefect::NeverSent(message));
            }
        }
        for &message in &activity.sent_lasting {
            if !activity.receives(message) {
                defects.push(FairnessDefect::NeverReceived(message));
            }
        }
        for (node, &configuration) in NodeId::enumerate(self.nodes(edges[0].from)) {
            if !activity.takes_step[node] && !tables.has_crashed(configuration) {
                defects.push(FairnessDefect::StarvedNode(node));
            }
        }
        Ok(defects)
    }

    /// Returns what is pending at the source of every edge, and received by none.
    fn starved_messages(
        &self,
        tables: &mut FairTables<'_>,
        edges: &[LoopEdge],
        activity: &Activity,
    ) -> Result<Vec<MessageId>, SearchStop> {
        let mut starved = self.pending(tables, edges[0].from)?;
        starved.retain(|&message| !activity.receives(message));

        for same_source in edges.chunk_by(|edge, next| edge.from == next.from).skip(1) {
            if starved.is_empty() {
                break;
            }
            let pending = self.pending(tables, same_source[0].from)?;
            starved.retain(|message| pending.contains(message));
        }
        Ok(starved)
    }

    /// Returns the due messages, the timers and the offers of `must` rules in a state.
    pub(super) fn pending(
        &self,
        tables: &mut FairTables<'_>,
        state: LoopStateId,
    ) -> Result<Vec<MessageId>, SearchStop> {
        let mut pending = Vec::new();
        for &configuration in self.nodes(state) {
            pending.extend(tables.due_messages(configuration));
            let local = tables[configuration].local;
            pending.extend(tables.steps.obligations(local)?);
        }
        Ok(pending)
    }
}

/// Returns the edges within each strongly connected component that has any. `edges` must be sorted
/// by their sources, and keep their order.
fn strongly_connected_components(edges: &[LoopEdge]) -> Vec<Vec<LoopEdge>> {
    // Number the sources from 0. All other states lie on no cycle, and share one more vertex.
    let mut sources: Vec<LoopStateId> = edges.iter().map(|edge| edge.from).collect();
    sources.dedup();
    let sink = sources.len();
    let vertex = |state| number(sources.binary_search(&state).unwrap_or(sink));
    let pairs: Vec<VertexPair> = edges
        .iter()
        .map(|edge| VertexPair { from: vertex(edge.from), to: vertex(edge.to) })
        .collect();
    let numbers = component_numbers(sink + 1, &pairs);

    // List the components in the order of their first edges.
    let mut components = Vec::new();
    let mut position_by_number = vec![None; numbers.len()];
    for (&edge, pair) in edges.iter().zip(pairs) {
        let component = numbers[pair.from as usize];
        if component != numbers[pair.to as usize] {
            continue;
        }
        match position_by_number[component as usize] {
            None => {
                position_by_number[component as usize] = Some(components.len());
                components.push(vec![edge]);
            }
            Some(position) => components[position].push(edge),
        }
    }
    components
}
