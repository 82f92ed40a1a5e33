//! Symmetry for fair runs.
//!
//! A renaming of symmetric values maps fair runs to fair runs ([`crate::reduction::symmetry`]), so
//! the search for stems may go on from any image of a state. Loops are never renamed, which keeps
//! fairness simple. The search then finds an image of each step and of each outcome, so we close
//! both under the swaps that generate all renamings.
//!
//! **Orbits.** A node that collects 16 votes has 2¹⁶ local states in only 17 orbits, so its silent
//! paths and the images of its steps are the whole cost. If the known steps show that all runs fall
//! silent, we can do without both. Each reception becomes a move, and the search guesses neither
//! dead messages nor a partial order. What remains in need of images are the cyclic steps. But in
//! such a program these neither receive nor send, and we do not rename after a step of this kind,
//! so all cycles through a stored state are known as they are.

use super::configurations::{Buffer, Configuration, Pending};
use super::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use super::states::State;
use super::steps::{Local, Message, Step, Steps};
use super::tables::{Access, Tables};
use crate::Inline;
use crate::eval::store::FactId;
use crate::reduction::Mutation;
use crate::reduction::renaming::{Renaming, Scratch};
use crate::system::asynchronous::parts::{Item, Part, Parts};
use crate::system::local::LocalId;
use bytemuck::Pod;
use dedalus::program::{Fact, Feature, NodeId, Program, Value};
use semantics::budget::Bound;

/// Returns whether the argument for orbits covers programs with a feature.
pub fn orbits_support(feature: Feature) -> bool {
    use Feature::*;
    match feature {
        // Outcomes are closed under renaming afterwards, and a renaming preserves each property.
        Outcome | Choice | Finally | LocalNever | GlobalNever | Reachable | Lattices => true,
        // A renaming covers the channels, the history and the faults so far.
        Serial | Fifo | History | Omissions | Duplications | Restarts | Crashes | SeenCrashes => {
            true
        }
        // Timers and inputs are messages here, so a run that gets them forever does not fall
        // silent.
        Timers | Timely | Inputs | Must => true,
        // No step is silent.
        Drift => false,
    }
}

/// A renaming: the image of each node, and of each fact.
#[derive(Clone, Copy)]
struct Image<'r> {
    nodes: &'r [NodeId],
    fact: &'r dyn Fn(&Fact) -> Fact,
}

impl Image<'_> {
    fn fact(self, steps: &mut Steps<'_>, fact: FactId) -> FactId {
        let image = (self.fact)(steps.fact(fact));
        steps.system.steps.fact_id(&image)
    }

    fn message(self, steps: &mut Steps<'_>, message: MessageId) -> MessageId {
        let Message { to, fact, channel, .. } = *steps.message(message);
        let from = channel.map_or(to, |channel| channel.sender);
        let fact = self.fact(steps, fact);
        steps.number_message(self.nodes[from], self.nodes[to], fact)
    }

    fn local(self, steps: &mut Steps<'_>, local: LocalRef) -> LocalRef {
        let &Local { node, id, .. } = steps.local(local);
        let id = if steps.has_crashed(local) {
            id
        } else {
            LocalId(steps.system.renamed(Part::Local(node), id.0, self.nodes, self.fact))
        };
        steps.number_local(self.nodes[node], id)
    }
}

/// The parts are the local state and the configuration of each node. Lasting messages have no
/// color, so that states that can be joined get the same renaming.
impl Parts for Tables<'_> {
    fn program(&self) -> &Program {
        self.steps.program
    }

    fn parts(&self) -> Vec<Part> {
        let own =
            NodeId::range(self.nodes).flat_map(|node| [Part::Local(node), Part::Buffer(node)]);
        own.chain([Part::History, Part::Adversary]).collect()
    }

    fn visit(&self, part: Part, word: u32, each: &mut dyn FnMut(Item<'_>)) {
        match part {
            Part::Local(_) if self.steps.has_crashed(LocalRef(word)) => {}
            Part::Local(_) => {
                self.steps.system.visit(part, self.steps.local(LocalRef(word)).id.0, each)
            }
            Part::Buffer(node) => {
                for &Pending { message, rank: amount } in self.due(ConfigurationId(word)) {
                    let Message { fact, channel, .. } = *self.steps.message(message);
                    let sender = channel.map(|channel| channel.sender);
                    each(Item {
                        node: Some(node),
                        sender,
                        fact: Some(self.steps.fact(fact)),
                        amount,
                    });
                }
            }
            _ => self.steps.system.visit(part, word, each),
        }
    }

    fn renamed(
        &mut self,
        part: Part,
        word: u32,
        nodes: &[NodeId],
        fact: &dyn Fn(&Fact) -> Fact,
    ) -> u32 {
        let image = Image { nodes, fact };
        match part {
            Part::Local(_) => image.local(&mut self.steps, LocalRef(word)).0,
            Part::Buffer(node) => {
                let Configuration { local, counters, snapshot, .. } = self[ConfigurationId(word)];
                let Buffer { mut due, mut lasting } = self.buffer(ConfigurationId(word));
                let steps = &mut self.steps;
                for message in due.iter_mut().map(|copy| &mut copy.message).chain(&mut lasting) {
                    *message = image.message(steps, *message);
                }
                due.sort_unstable();
                let renamed = Configuration {
                    local: image.local(steps, local),
                    counters,
                    snapshot: steps.system.renamed(Part::Snapshot(node), snapshot, nodes, fact),
                    due: steps.intern(&due),
                    lasting: steps.set(lasting),
                };
                self.number(renamed).0
            }
            _ => self.steps.system.renamed(part, word, nodes, fact),
        }
    }
}

impl Tables<'_> {
    /// Calls `work` with the symmetries, which must be in use.
    fn with_renaming<T>(&mut self, work: impl FnOnce(&mut Self, &mut Renaming) -> T) -> T {
        let mut renaming =
            self.renaming.take().expect("internal error: a renaming without symmetry");
        let result = work(self, &mut renaming);
        self.renaming = Some(renaming);
        result
    }

    /// Returns the numbers of the permutations that generate all others.
    pub fn swaps(&self) -> std::ops::Range<u32> {
        self.renaming.as_ref().map_or(0..0, Renaming::swaps)
    }

    /// The values that are renamed.
    pub fn symmetric_values(&self) -> &[Value] {
        self.renaming.as_ref().map_or(&[], Renaming::values)
    }

    fn renamed_list<T: Pod + Ord>(
        &mut self,
        permutation: u32,
        list: List<T>,
        member: fn(Image<'_>, &mut Steps<'_>, T) -> T,
    ) -> List<T> {
        let Some(renaming) = &self.renaming else { return list };
        let image = Image {
            nodes: renaming.nodes(permutation),
            fact: &|fact| renaming.fact(permutation, fact),
        };
        let mut members = self.steps.list(list).to_vec();
        for one in members.iter_mut() {
            *one = member(image, &mut self.steps, *one);
        }
        members.sort_unstable();
        self.steps.intern(&members)
    }

    pub fn renamed_messages(
        &mut self,
        permutation: u32,
        messages: List<MessageId>,
    ) -> List<MessageId> {
        self.renamed_list(permutation, messages, |image, steps, message| {
            image.message(steps, message)
        })
    }

    pub fn renamed_facts(&mut self, permutation: u32, facts: List<FactId>) -> List<FactId> {
        self.renamed_list(permutation, facts, |image, steps, fact| image.fact(steps, fact))
    }

    pub fn renamed_adversary(&mut self, permutation: u32, adversary: u32) -> u32 {
        let last = 2 * self.nodes as u32 + 1;
        self.with_renaming(|tables, renaming| {
            renaming.image(tables, [permutation, last, adversary])
        })
    }

    pub fn renamed_step(&mut self, permutation: u32, step: StepId) -> Result<StepId, Bound> {
        let Step { from, action, inbox, .. } = self.steps[step];
        let at = 2 * self.steps.node(step).0;
        let from = self.with_renaming(|tables, renaming| {
            LocalRef(renaming.image(tables, [permutation, at, from.0]))
        });
        let inbox = self.renamed_messages(permutation, inbox);
        self.steps.step(from, action, inbox)
    }

    /// Makes all images of the known steps known, except for the first `done` steps, whose images
    /// are.
    pub fn learn_images(&mut self, done: &mut usize) -> Result<(), Bound> {
        let is_needed = self.renaming.is_some()
            && !self.learned.counts_orbits
            && !self.steps.has_bug(Mutation::DeadImages);
        while let Some(&step) = self.steps.table.known.get(*done).filter(|_| is_needed) {
            self.check_work()?;
            self.tick()?;
            for swap in self.swaps() {
                let image = self.renamed_step(swap, step)?;
                let [old, new] = [step, image].map(|step| self.steps[step].from);
                let locals = &mut self.steps.table.locals;
                locals[new].height = locals[new].height.max(locals[old].height);
                self.steps.learn(image);
            }
            *done += 1;
        }
        Ok(())
    }
}

impl Access<'_, '_> {
    /// Replaces the state after a step by the image that the search stores, and returns the number
    /// of the permutation. The identity has 0.
    pub fn represent(&mut self, state: &mut State, step: StepId) -> Result<u32, Bound> {
        if self.learned.counts_orbits
            && [self.steps[step].inbox, self.steps[step].effect.sent] == [List::EMPTY; 2]
        {
            return Ok(0);
        }
        while let Some(renaming) = &self.renaming {
            let mut words = Inline::new();
            words.extend(state.nodes.iter().flat_map(|&one| [self[one].local.0, one.0]));
            words.extend([state.history, state.adversary]);
            match renaming.represent(&mut words, &mut Scratch::default()) {
                Ok(permutation) => {
                    for (own, pair) in state.nodes.iter_mut().zip(words.chunks(2)) {
                        *own = ConfigurationId(pair[1]);
                    }
                    state.history = words[2 * self.nodes];
                    state.adversary = words[2 * self.nodes + 1];
                    return Ok(permutation);
                }
                Err(missing) => self
                    .write()?
                    .with_renaming(|tables, renaming| renaming.compute(tables, missing)),
            }
        }
        Ok(0)
    }
}
