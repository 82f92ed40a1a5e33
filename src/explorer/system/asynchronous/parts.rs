//! Lets symmetry reduction ([`crate::reduction::renaming`]) inspect and rename a state word by
//! word.
//!
//! A symmetry permutes the names of nodes and values, which affects a word in two ways. If it swaps
//! the nodes `a` and `b`, then the buffer `{vote(b)}` of `a` becomes `{vote(a)}`
//! ([`Parts::renamed`]), and moves to the position of the buffer of `b` ([`Part::moved`]).

use super::Asynchronous;
use super::layout::WORDS_PER_NODE;
use crate::eval::store::FactId;
use crate::system::local::{LocalId, LocalSteps, UNDEFINED_SNAPSHOT};
use crate::system::network::lanes::link_sender;
use dedalus::program::{Fact, NodeId, Program};
use search::system::{BufferId, System as _};

/// What a word of a state stands for. See [`super::layout`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
// RENAME: StatePart
pub(crate) enum Part {
    /// The local state of this node.
    Local(NodeId),
    /// The messages in flight to this node, and its timers.
    Buffer(NodeId),
    /// What observers see of this node.
    Snapshot(NodeId),
    History,
    Adversary,
}

impl Part {
    /// Given the position of this part in a state, returns its position after each node has been
    /// replaced by its image.
    // RENAME: renamed_position
    pub fn moved(self, position: usize, node_images: &[NodeId]) -> usize {
        let (node, stride) = match self {
            Self::Local(node) | Self::Buffer(node) => (node, WORDS_PER_NODE),
            Self::Snapshot(node) => (node, 1),
            Self::History | Self::Adversary => return position,
        };
        let position_for_first_node = position - stride * node.index();
        position_for_first_node + stride * node_images[node].index()
    }
}

/// One thing in a part of a state, such as a carried fact, a message or a clock. All have the same
/// form, so that symmetry reduction can see where each name occurs.
#[derive(Debug, Clone, Copy)]
// RENAME: StateItem
pub(crate) struct Item<'f> {
    /// The node that it belongs to, or `None` for history.
    pub node: Option<NodeId>,
    /// The sender of an ordered message.
    pub sender: Option<NodeId>,
    pub fact: Option<&'f Fact>,
    /// A number that no renaming changes, such as a count of copies or a clock. Otherwise 0.
    pub amount: u32,
}

impl Item<'_> {
    /// An item that says nothing but its node.
    fn at_node(node: NodeId) -> Self {
        Self { node: Some(node), sender: None, fact: None, amount: 0 }
    }
}

/// A system whose states can be inspected and renamed word by word.
pub(crate) trait Parts {
    fn program(&self) -> &Program;

    /// Returns what each word of a state stands for.
    fn parts(&self) -> Vec<Part>;

    /// Calls `visitor` with each item in `word`, which is a value of `part`.
    fn visit(&self, part: Part, word: u32, visitor: &mut dyn FnMut(Item<'_>));

    /// Returns the image of `word` under a symmetry, given the images of nodes and facts.
    fn renamed(
        &mut self,
        part: Part,
        word: u32,
        node_images: &[NodeId],
        fact_image: &dyn Fn(&Fact) -> Fact,
    ) -> u32;
}

impl Parts for Asynchronous<'_> {
    fn program(&self) -> &Program {
        self.program
    }

    fn parts(&self) -> Vec<Part> {
        let mut parts = Vec::with_capacity(self.width());
        for node in self.program.node_ids() {
            parts.extend([Part::Local(node), Part::Buffer(node)]);
        }
        if self.observers {
            parts.extend(self.program.node_ids().map(Part::Snapshot));
        }
        if self.histories.is_some() {
            parts.push(Part::History);
        }
        if self.adversary.is_some() {
            parts.push(Part::Adversary);
        }
        parts
    }

    fn visit(&self, part: Part, word: u32, visitor: &mut dyn FnMut(Item<'_>)) {
        let fact_item =
            |node, fact| Item { fact: Some(self.steps.fact(fact)), ..Item::at_node(node) };
        match part {
            Part::Local(node) => {
                let (clock, facts) = self.steps.carried(node, LocalId(word));
                visitor(Item { amount: clock, ..Item::at_node(node) });
                for fact in facts {
                    visitor(fact_item(node, fact));
                }
            }
            Part::Buffer(node) => {
                self.traffic.messages(BufferId(word), node, |link, fact, copies| {
                    let sender = link_sender(link, self.nodes());
                    visitor(Item { sender, amount: copies, ..fact_item(node, fact) });
                });
            }
            Part::Snapshot(_) if word == UNDEFINED_SNAPSHOT => {}
            Part::Snapshot(node) => {
                // This item distinguishes an empty snapshot from an undefined one.
                visitor(Item::at_node(node));
                for &fact in self.steps.snapshot_facts(word) {
                    visitor(fact_item(node, fact));
                }
            }
            Part::History => {
                let Some(histories) = &self.histories else { return };
                for fact in &histories.facts(word) {
                    visitor(Item { node: None, sender: None, fact: Some(fact), amount: 0 });
                }
            }
            Part::Adversary => {
                let Some(adversary) = &self.adversary else { return };
                for node in self.program.node_ids() {
                    let status = adversary.node_status(word, node);
                    visitor(Item { amount: status, ..Item::at_node(node) });
                }
            }
        }
    }

    fn renamed(
        &mut self,
        part: Part,
        word: u32,
        node_images: &[NodeId],
        fact_image: &dyn Fn(&Fact) -> Fact,
    ) -> u32 {
        let steps = &mut self.steps;
        let rename = |steps: &mut LocalSteps, fact: FactId| {
            let image = fact_image(steps.fact(fact));
            steps.fact_id(&image)
        };

        match part {
            Part::Local(node) => {
                let (clock, mut facts) = steps.carried(node, LocalId(word));
                for fact in &mut facts {
                    *fact = rename(steps, *fact);
                }
                steps.local_with(node_images[node], clock, &facts).0
            }
            Part::Buffer(_) => {
                self.traffic.renamed(BufferId(word), node_images, |fact| rename(steps, fact)).0
            }
            Part::Snapshot(_) if word == UNDEFINED_SNAPSHOT => word,
            Part::Snapshot(_) => {
                let mut facts = steps.snapshot_facts(word).to_vec();
                for fact in &mut facts {
                    *fact = rename(steps, *fact);
                }
                facts.sort_unstable();
                steps.intern_snapshot(&facts)
            }
            Part::History => {
                let Some(histories) = &mut self.histories else { return word };
                let facts = histories.facts(word).iter().map(fact_image).collect();
                histories.intern(&facts)
            }
            Part::Adversary => {
                let Some(adversary) = &mut self.adversary else { return word };
                adversary.renamed(word, node_images, &mut |fact| rename(steps, fact))
            }
        }
    }
}
