//! Lets symmetry reduction (`explorer::reduction::renaming`) inspect and rename a state word by
//! word.
//!
//! A symmetry permutes the names of nodes and values, which affects a word in two ways. If it swaps
//! the nodes `a` and `b`, then the buffer `{vote(b)}` of `a` becomes `{vote(a)}`
//! ([`Parts::renamed`]), and moves to the position of the buffer of `b`
//! ([`StatePart::renamed_position`]).

use super::AsynchronousSystem;
use super::layout::WORDS_PER_NODE;
use crate::Inline;
use crate::eval::store::{FactId, SetId};
use crate::system::local::{LocalId, LocalSteps, UNDEFINED_SNAPSHOT};
use crate::system::network::AddressedFact;
use crate::system::network::causal::CausalMessage;
use crate::system::network::lanes::link_sender;
use dedalus::program::{Fact, NodeId, Program};
use search::system::{BufferId, System as _};

/// What a word of a state stands for. See [`super::layout`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StatePart {
    /// The local state of this node.
    Local(NodeId),
    /// The messages in flight to this node, and its timers.
    Buffer(NodeId),
    /// Which timers and causal messages wait for which others.
    Precedence,
    /// What observers see of this node.
    Snapshot(NodeId),
    /// The facts of the history relations.
    History,
    /// The state of the adversary.
    Adversary,
}

impl StatePart {
    /// Given the position of this part in a state, returns its position after each node has been
    /// replaced by its image.
    pub fn renamed_position(self, position: usize, node_images: &[NodeId]) -> usize {
        let (node, stride) = match self {
            Self::Local(node) | Self::Buffer(node) => (node, WORDS_PER_NODE),
            Self::Snapshot(node) => (node, 1),
            Self::Precedence | Self::History | Self::Adversary => return position,
        };
        let position_for_first_node = position - stride * node.index();
        position_for_first_node + stride * node_images[node].index()
    }
}

/// One thing in a part of a state, such as a carried fact, a message or a clock. All have the same
/// form, so that symmetry reduction can see where each name occurs.
#[derive(Debug, Clone, Copy)]
pub struct StateItem<'f> {
    /// The node that it belongs to, or `None` for history.
    pub node: Option<NodeId>,
    /// The sender of an ordered message, or the node of a timer that this one waits for.
    pub sender: Option<NodeId>,
    /// The fact or the message, if the item is about one.
    pub fact: Option<&'f Fact>,
    /// A number that no renaming changes, such as a count of copies or a clock. Otherwise 0.
    pub amount: u32,
}

impl StateItem<'_> {
    /// An item that says nothing but its node.
    fn at_node(node: NodeId) -> Self {
        Self { node: Some(node), sender: None, fact: None, amount: 0 }
    }
}

/// A system whose states can be inspected and renamed word by word.
pub trait Parts {
    /// Returns the program whose states these are.
    fn program(&self) -> &Program;

    /// Returns what each word of a state stands for.
    fn parts(&self) -> Vec<StatePart>;

    /// Calls `visitor` with each item in `word`, which is a value of `part`, except for the facts
    /// that a node carries.
    fn visit(&self, part: StatePart, word: u32, visitor: &mut dyn FnMut(StateItem<'_>));

    /// Returns the sets of facts in the word of a [local state](StatePart::Local). Many local
    /// states share a set, so what a symmetry does with it is worth remembering.
    fn carried(&self, node: NodeId, word: u32) -> &[SetId];

    /// Calls `visitor` with each fact in a set that a node carries.
    fn visit_set(&self, node: NodeId, set: SetId, visitor: &mut dyn FnMut(StateItem<'_>));

    /// Returns the image of `word` under a symmetry, given the images of nodes and facts.
    fn renamed(
        &mut self,
        part: StatePart,
        word: u32,
        node_images: &[NodeId],
        fact_image: &dyn Fn(&Fact) -> Fact,
    ) -> u32;
}

impl Parts for AsynchronousSystem<'_> {
    fn program(&self) -> &Program {
        self.program
    }

    fn parts(&self) -> Vec<StatePart> {
        let mut parts = Vec::with_capacity(self.width());
        for node in self.program.node_ids() {
            parts.extend([StatePart::Local(node), StatePart::Buffer(node)]);
        }
        if self.precedences.is_some() {
            parts.push(StatePart::Precedence);
        }
        if self.has_snapshots {
            parts.extend(self.program.node_ids().map(StatePart::Snapshot));
        }
        if self.histories.is_some() {
            parts.push(StatePart::History);
        }
        if self.adversary.is_some() {
            parts.push(StatePart::Adversary);
        }
        parts
    }

    fn visit(&self, part: StatePart, word: u32, visitor: &mut dyn FnMut(StateItem<'_>)) {
        let fact_item = |node, fact| StateItem {
            fact: Some(self.steps.fact(fact)),
            ..StateItem::at_node(node)
        };
        match part {
            StatePart::Local(node) => {
                let clock = self.steps.clock(node, LocalId(word));
                visitor(StateItem { amount: clock, ..StateItem::at_node(node) });
            }
            StatePart::Buffer(node) => {
                self.traffic.for_each_message(BufferId(word), node, |link, fact, copies| {
                    let sender = link_sender(link, self.nodes());
                    visitor(StateItem { sender, amount: copies, ..fact_item(node, fact) });
                });
            }
            StatePart::Precedence => {
                let Some(precedences) = &self.precedences else { return };
                let precedence = precedences.get(word);
                for &(long, short) in precedence.timers.waits() {
                    let sender = Some(short.to);
                    visitor(StateItem { sender, ..fact_item(long.to, long.fact) });
                }
                for (CausalMessage { sender, message }, depth) in precedence.causal.copies() {
                    let item = fact_item(message.to, message.fact);
                    visitor(StateItem { sender: Some(sender), amount: depth, ..item });
                }
            }
            StatePart::Snapshot(_) if word == UNDEFINED_SNAPSHOT => {}
            StatePart::Snapshot(node) => {
                // This item distinguishes an empty snapshot from an undefined one.
                visitor(StateItem::at_node(node));
                for &fact in self.steps.snapshot_facts(word) {
                    visitor(fact_item(node, fact));
                }
            }
            StatePart::History => {
                let Some(histories) = &self.histories else { return };
                for fact in &histories.facts(word) {
                    visitor(StateItem { node: None, sender: None, fact: Some(fact), amount: 0 });
                }
            }
            StatePart::Adversary => {
                let Some(adversary) = &self.adversary else { return };
                for node in self.program.node_ids() {
                    let status = adversary.node_status(word, node);
                    visitor(StateItem { amount: status, ..StateItem::at_node(node) });
                }
            }
        }
    }

    fn carried(&self, node: NodeId, word: u32) -> &[SetId] {
        self.steps.carried(node, LocalId(word))
    }

    fn visit_set(&self, node: NodeId, set: SetId, visitor: &mut dyn FnMut(StateItem<'_>)) {
        for &fact in self.steps.set(set) {
            visitor(StateItem { fact: Some(self.steps.fact(fact)), ..StateItem::at_node(node) });
        }
    }

    fn renamed(
        &mut self,
        part: StatePart,
        word: u32,
        node_images: &[NodeId],
        fact_image: &dyn Fn(&Fact) -> Fact,
    ) -> u32 {
        let steps = &mut self.steps;
        let rename = |steps: &mut LocalSteps, fact: FactId| {
            let image = fact_image(steps.fact(fact));
            steps.intern_fact(&image)
        };

        match part {
            StatePart::Local(node) => {
                let set_image = |steps: &mut LocalSteps, set| {
                    let mut facts = Inline::from(steps.set(set));
                    for fact in &mut facts {
                        *fact = rename(steps, *fact);
                    }
                    facts.sort_unstable();
                    steps.intern_set(&facts)
                };
                steps.renamed_local([node, node_images[node]], LocalId(word), set_image).0
            }
            StatePart::Buffer(_) => {
                self.traffic.renamed(BufferId(word), node_images, |fact| rename(steps, fact)).0
            }
            StatePart::Precedence => {
                let Some(precedences) = &mut self.precedences else { return word };
                let mut image = |AddressedFact { to, fact }| AddressedFact {
                    to: node_images[to],
                    fact: rename(steps, fact),
                };
                let mut precedence = precedences.get(word).clone();
                precedence.timers.rename(&mut image);
                precedence.causal.rename(node_images, &mut image);
                precedences.intern(precedence)
            }
            StatePart::Snapshot(_) if word == UNDEFINED_SNAPSHOT => word,
            StatePart::Snapshot(_) => {
                let mut facts = steps.snapshot_facts(word).to_vec();
                for fact in &mut facts {
                    *fact = rename(steps, *fact);
                }
                facts.sort_unstable();
                steps.intern_snapshot(&facts)
            }
            StatePart::History => {
                let Some(histories) = &mut self.histories else { return word };
                let facts = histories.facts(word).iter().map(fact_image).collect();
                histories.intern(&facts)
            }
            StatePart::Adversary => {
                let Some(adversary) = &mut self.adversary else { return word };
                adversary.renamed(word, node_images, &mut |fact| rename(steps, fact))
            }
        }
    }
}
