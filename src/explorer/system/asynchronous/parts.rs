//! The parts of a state, for a search that takes states apart ([`crate::safety`]).

use super::{Asynchronous, Choice, Stop, buffer, local, set_buffer};
use crate::eval::store::FactId;
use crate::system::local::{LocalId, LocalSteps};
use crate::system::network::EMPTY;
use crate::system::network::traffic::Traffic;
use dedalus::program::{Fact, NodeId, Program, Rule};
use search::system::{BufferId, Copies, System as _};

/// What a word of a state stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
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
    /// Returns the index in a renamed state for this part at the index `at`. `nodes` has the image
    /// of each node.
    pub fn moved(self, at: usize, nodes: &[NodeId]) -> usize {
        match self {
            Part::Local(node) | Part::Buffer(node) => {
                at - 2 * node.index() + 2 * nodes[node].index()
            }
            Part::Snapshot(node) => at - node.index() + nodes[node].index(),
            Part::History | Part::Adversary => at,
        }
    }
}

/// Something that a part of a state contains.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Item<'f> {
    /// The node at which it is.
    pub node: Option<NodeId>,
    /// The sender, on an ordered channel.
    pub sender: Option<NodeId>,
    pub fact: Option<&'f Fact>,
    /// The number of copies, a clock or the like.
    pub amount: u32,
}

/// A system whose states can be renamed word by word.
pub(crate) trait Parts {
    fn program(&self) -> &Program;

    /// Returns what each word of a state stands for.
    fn parts(&self) -> Vec<Part>;

    /// Calls `each` with the contents of a word.
    fn visit(&self, part: Part, word: u32, each: &mut dyn FnMut(Item<'_>));

    /// Returns the word for the image of a part under a symmetry. `nodes` has the image of each
    /// node.
    fn renamed(
        &mut self,
        part: Part,
        word: u32,
        nodes: &[NodeId],
        image: &dyn Fn(&Fact) -> Fact,
    ) -> u32;
}

impl Parts for Asynchronous<'_> {
    fn program(&self) -> &Program {
        self.program
    }

    fn parts(&self) -> Vec<Part> {
        let nodes = || NodeId::range(self.nodes());
        let own = nodes().flat_map(|node| [Part::Local(node), Part::Buffer(node)]);
        let shared = [
            self.histories.as_ref().map(|_| Part::History),
            self.adversary.as_ref().map(|_| Part::Adversary),
        ];
        own.chain(nodes().filter(|_| self.observers).map(Part::Snapshot))
            .chain(shared.into_iter().flatten())
            .collect()
    }

    fn visit(&self, part: Part, word: u32, each: &mut dyn FnMut(Item<'_>)) {
        let fact = |id: FactId| Some(self.steps.fact(id));
        let at = |node| Item { node: Some(node), sender: None, fact: None, amount: 0 };
        match (part, &self.histories, &self.adversary) {
            (Part::Local(node), ..) => {
                let (clock, carried) = self.steps.carried(node, LocalId(word));
                each(Item { amount: clock, ..at(node) });
                for id in carried {
                    each(Item { fact: fact(id), ..at(node) });
                }
            }
            (Part::Buffer(node), ..) => {
                self.traffic.messages(BufferId(word), node, |link, id, amount| {
                    each(Item {
                        sender: self.traffic.ends(self.nodes(), link).0,
                        fact: fact(id),
                        amount,
                        ..at(node)
                    });
                })
            }
            (Part::Snapshot(node), ..) if word > 0 => {
                each(at(node));
                for &id in self.steps.snapshot(word - 1).iter() {
                    each(Item { fact: fact(id), ..at(node) });
                }
            }
            (Part::History, Some(histories), _) => {
                for fact in histories.facts(word).iter() {
                    each(Item { node: None, sender: None, fact: Some(fact), amount: 0 });
                }
            }
            (Part::Adversary, _, Some(adversary)) => {
                for node in NodeId::range(self.nodes()) {
                    each(Item { amount: adversary.node_status(word, node), ..at(node) });
                }
            }
            _ => {}
        }
    }

    fn renamed(
        &mut self,
        part: Part,
        word: u32,
        nodes: &[NodeId],
        image: &dyn Fn(&Fact) -> Fact,
    ) -> u32 {
        let steps = &mut self.steps;
        let rename = |steps: &mut LocalSteps, id: FactId| {
            let fact = image(steps.fact(id));
            steps.fact_id(&fact)
        };
        match (part, &mut self.histories, &mut self.adversary) {
            (Part::Local(node), ..) => {
                let (clock, carried) = steps.carried(node, LocalId(word));
                let carried: Vec<FactId> =
                    carried.into_iter().map(|id| rename(steps, id)).collect();
                steps.local_with(nodes[node], clock, &carried).0
            }
            (Part::Buffer(_), ..) => {
                self.traffic.renamed(BufferId(word), nodes, |id| rename(steps, id)).0
            }
            (Part::Snapshot(_), ..) if word > 0 => {
                let mut facts = steps.snapshot(word - 1).to_vec();
                for id in facts.iter_mut() {
                    *id = rename(steps, *id);
                }
                facts.sort_unstable();
                steps.snapshot_of(&facts) + 1
            }
            (Part::History, Some(histories), _) => {
                histories.number(&histories.facts(word).iter().map(image).collect())
            }
            (Part::Adversary, _, Some(adversary)) => {
                adversary.renamed(word, nodes, &mut |id| rename(steps, id))
            }
            _ => word,
        }
    }
}

impl<'p> Asynchronous<'p> {
    pub(crate) fn program(&self) -> &'p Program {
        self.program
    }

    pub(crate) fn local_steps(&self) -> &LocalSteps {
        &self.steps
    }

    pub(crate) fn traffic(&self) -> &Traffic {
        &self.traffic
    }

    pub(crate) fn tables_mut(&mut self) -> (&mut LocalSteps, &mut Traffic) {
        (&mut self.steps, &mut self.traffic)
    }

    /// Whether it matters for history when a step is taken, even if the step adds nothing to it
    /// now.
    pub(crate) fn may_record_later(&mut self, state: &[u32], choice: Choice) -> Result<bool, Stop> {
        let program = self.program;
        let is_shared = |relation| {
            program.is_history(relation) || program.environment.crashed == Some(relation)
        };
        if self.histories.is_none() || !program.history_rules().flat_map(Rule::reads).any(is_shared)
        {
            return Ok(false);
        }
        let facts = self.moved(state, choice)?.recorded;
        Ok(self.may_record(choice.node, facts))
    }

    /// Returns the messages that a step puts in flight, each with its addressee and once for each
    /// copy.
    pub(crate) fn posted(
        &mut self,
        state: &[u32],
        choice: Choice,
    ) -> Result<Vec<(NodeId, Fact)>, Stop> {
        let mut alone = state.to_vec();
        for node in self.program.node_ids() {
            set_buffer(&mut alone, node, EMPTY);
        }
        let mut next = alone.clone();
        let moved = self.moved(state, choice)?;
        if self.adversary.is_some() {
            self.apply_injections(choice.node, moved, choice.injections, &mut next);
        } else {
            self.send(choice.node, moved.sent, &mut next);
        }
        let mut posted = Vec::new();
        for node in self.program.node_ids() {
            self.traffic.messages(buffer(&next, node), node, |_, fact, copies: Copies| {
                posted.extend((0..copies).map(|_| (node, self.steps.fact(fact).clone())));
            });
        }
        Ok(posted)
    }

    /// Whether a step delivers something, and has the same result as the idle step.
    pub(crate) fn is_like_idle(&mut self, state: &[u32], choice: Choice) -> bool {
        let idle = self.steps.moved(choice.node, local(state, choice.node), 0, &[]);
        choice.inbox != 0
            && idle.is_ok_and(|idle| !idle.violates_invariant)
            && self.moved(state, choice) == idle
    }
}
