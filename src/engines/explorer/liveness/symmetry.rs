//! Symmetry reduction: stores one representative of the states that differ only in names.
//!
//! The method is that of Ip and Dill (*Better verification through symmetry*, 1996,
//! <https://doi.org/10.1007/BF00625968>), except that [`crate::reduction::symmetry`] finds the
//! interchangeable nodes and values without declarations. Renaming something by a permutation of
//! them gives its *image*. The *swaps* are a few permutations that generate all others.
//!
//! # Example
//!
//! Nodes `a` and `b` run the same election, with the same facts. The state in which only `a` has
//! asked for votes is an image of that in which only `b` has, so the search stores one of them. It
//! may then find only the outcome in which `a` wins. To see that the program is not confluent, we
//! have to add the image of that outcome, in which `b` wins.
//!
//! # Why it is sound
//!
//! A renaming maps fair runs to fair runs, so the search for stems may go on from any image of a
//! state. Renaming within a loop would obscure whether every node takes steps, so the graph of
//! loops never renames. The search thus finds some image of each step and of each outcome, and we
//! close both under the swaps: the steps because other reductions guess from them, and the outcomes
//! to compare them.

use super::configurations::{BufferDraft, Configuration};
use super::ids::{ConfigurationId, List, LocalRef, MessageId, StepId};
use super::messages::MessageInfo;
use super::states::GlobalState;
use super::steps::{LocalStateInfo, StepInfo, Steps};
use super::tables::{FairTables, TableAccess};
use crate::reduction::ReductionBug;
use crate::reduction::renaming::{IDENTITY, ImageKey, Renaming, RenamingScratch};
use bytemuck::Pod;
use dedalus::plant_bug;
use dedalus::program::Value;
use dedalus::program::{Fact, NodeId, Program};
use search::system::SearchStop;
use search::words::number;
use stepper::Inline;
use stepper::eval::store::{FactId, SetId};
use stepper::system::asynchronous::parts::{Parts, StateItem, StatePart};
use stepper::system::local::LocalId;

/// Applies one permutation to the entries of the tables.
#[derive(Clone, Copy)]
struct Renamer<'r> {
    node_images: &'r [NodeId],
    fact_image: &'r dyn Fn(&Fact) -> Fact,
}

impl Renamer<'_> {
    fn fact(self, steps: &mut Steps<'_>, fact: FactId) -> FactId {
        let image = (self.fact_image)(steps.fact(fact));
        steps.system.steps.intern_fact(&image)
    }

    fn message(self, steps: &mut Steps<'_>, message: MessageId) -> MessageId {
        let MessageInfo { to, fact, channel, .. } = *steps.message(message);
        // Without a channel, any sender will do.
        let sender = channel.map_or(to, |channel| channel.sender);
        let fact = self.fact(steps, fact);
        steps.intern_message(self.node_images[sender], self.node_images[to], fact)
    }

    /// Renames a word that belongs to the underlying system.
    fn system_word(self, steps: &mut Steps<'_>, part: StatePart, word: u32) -> u32 {
        steps.system.renamed(part, word, self.node_images, self.fact_image)
    }

    fn local(self, steps: &mut Steps<'_>, local: LocalRef) -> LocalRef {
        let &LocalStateInfo { node, id, .. } = steps.local(local);
        if steps.has_crashed(local) {
            return steps.crashed_local(self.node_images[node]);
        }
        let image = LocalId(self.system_word(steps, StatePart::Local(node), id.0));
        steps.intern_local(self.node_images[node], image)
    }

    fn configuration(
        self,
        tables: &mut FairTables<'_>,
        node: NodeId,
        configuration: ConfigurationId,
    ) -> ConfigurationId {
        let Configuration { local, counters, snapshot, past, .. } = tables[configuration];
        let BufferDraft { mut due, mut lasting } = tables.buffer(configuration);
        let steps = &mut tables.steps;
        for copy in &mut due {
            copy.message = self.message(steps, copy.message);
            copy.stamp = steps.renamed_past(copy.stamp, self.node_images);
        }
        due.sort_unstable();
        for message in &mut lasting {
            *message = self.message(steps, *message);
        }

        let image = Configuration {
            local: self.local(steps, local),
            counters,
            snapshot: self.system_word(steps, StatePart::Snapshot(node), snapshot),
            past: steps.renamed_past(past, self.node_images),
            due: steps.intern(&due),
            lasting: steps.intern_set(lasting),
        };
        tables.intern_configuration(image)
    }
}

// A `Renaming` sees a state as one word for each part: the local state and the configuration of
// each node in turn, and then the history and the adversary. These functions give their positions.

fn local_position(node: NodeId) -> usize {
    2 * node.index()
}

fn configuration_position(node: NodeId) -> usize {
    2 * node.index() + 1
}

fn history_position(node_count: usize) -> usize {
    2 * node_count
}

fn adversary_position(node_count: usize) -> usize {
    2 * node_count + 1
}

/// The word of a [`StatePart::Local`] is a [`LocalRef`], and that of a [`StatePart::Buffer`] is a
/// [`ConfigurationId`].
impl Parts for FairTables<'_> {
    fn program(&self) -> &Program {
        self.steps.program
    }

    fn parts(&self) -> Vec<StatePart> {
        NodeId::range(self.node_count)
            .flat_map(|node| [StatePart::Local(node), StatePart::Buffer(node)])
            .chain([StatePart::History, StatePart::Adversary])
            .collect()
    }

    fn visit(&self, part: StatePart, word: u32, each: &mut dyn FnMut(StateItem<'_>)) {
        match part {
            StatePart::Local(_) => {
                let local = LocalRef(word);
                if !self.steps.has_crashed(local) {
                    self.steps.system.visit(part, self.steps.local(local).id.0, each);
                }
            }
            // The visited items decide which permutation a state gets. We leave out the lasting
            // messages, whose copies are not counted. The search can merge states that differ only
            // in these, provided that it has renamed them by the same permutation.
            StatePart::Buffer(node) => {
                for copy in self.due(ConfigurationId(word)) {
                    let message = self.steps.message(copy.message);
                    each(StateItem {
                        node: Some(node),
                        sender: message.channel.map(|channel| channel.sender),
                        fact: Some(self.steps.fact(message.fact)),
                        amount: copy.rank,
                    });
                }
            }
            _ => self.steps.system.visit(part, word, each),
        }
    }

    fn carried(&self, node: NodeId, word: u32) -> &[SetId] {
        let local = LocalRef(word);
        if self.steps.has_crashed(local) {
            return &[];
        }
        self.steps.system.carried(node, self.steps.local(local).id.0)
    }

    fn visit_set(&self, node: NodeId, set: SetId, each: &mut dyn FnMut(StateItem<'_>)) {
        self.steps.system.visit_set(node, set, each);
    }

    fn renamed(
        &mut self,
        part: StatePart,
        word: u32,
        node_images: &[NodeId],
        fact_image: &dyn Fn(&Fact) -> Fact,
    ) -> u32 {
        let renamer = Renamer { node_images, fact_image };
        match part {
            StatePart::Local(_) => renamer.local(&mut self.steps, LocalRef(word)).0,
            StatePart::Buffer(node) => renamer.configuration(self, node, ConfigurationId(word)).0,
            _ => renamer.system_word(&mut self.steps, part, word),
        }
    }
}

impl FairTables<'_> {
    /// Returns the symmetries of the program, or `None` if it has none.
    pub(crate) fn find_symmetries(&self) -> Option<Renaming> {
        let classes = crate::reduction::symmetry::classes(self.steps.program, self.steps.mutation);
        Renaming::new(self, &classes)
    }

    /// Lets `work` borrow both the tables and their renaming mutably. Symmetry must be on.
    fn with_renaming<T>(&mut self, work: impl FnOnce(&mut Self, &mut Renaming) -> T) -> T {
        let mut renaming =
            self.renaming.take().expect("internal error: a renaming without symmetry");
        let result = work(self, &mut renaming);
        self.renaming = Some(renaming);
        result
    }

    /// The nodes and other values that are renamed, if symmetry is on.
    pub(super) fn symmetric_values(&self) -> &[Value] {
        self.renaming.as_ref().map_or(&[], Renaming::values)
    }

    /// Returns the numbers of the permutations that generate all others, if symmetry is on.
    pub(super) fn swaps(&self) -> std::ops::Range<u32> {
        self.renaming.as_ref().map_or(0..0, Renaming::swaps)
    }

    pub(crate) fn renamed_node(&self, permutation: u32, node: NodeId) -> NodeId {
        self.renaming.as_ref().map_or(node, |renaming| renaming.nodes(permutation)[node])
    }

    /// Returns the images of the members of a list, sorted.
    fn renamed_list<T: Pod + Ord>(
        &mut self,
        permutation: u32,
        list: List<T>,
        rename_member: fn(Renamer<'_>, &mut Steps<'_>, T) -> T,
    ) -> List<T> {
        let Some(renaming) = &self.renaming else { return list };
        let renamer = Renamer {
            node_images: renaming.nodes(permutation),
            fact_image: &|fact| renaming.fact(permutation, fact),
        };

        let mut members = self.steps.list(list).to_vec();
        for member in &mut members {
            *member = rename_member(renamer, &mut self.steps, *member);
        }
        members.sort_unstable();
        self.steps.intern(&members)
    }

    pub(crate) fn renamed_messages(
        &mut self,
        permutation: u32,
        messages: List<MessageId>,
    ) -> List<MessageId> {
        self.renamed_list(permutation, messages, |renamer, steps, id| renamer.message(steps, id))
    }

    pub(crate) fn renamed_facts(&mut self, permutation: u32, facts: List<FactId>) -> List<FactId> {
        self.renamed_list(permutation, facts, |renamer, steps, id| renamer.fact(steps, id))
    }

    /// Returns the image of the word at a position of a state.
    fn renamed_word(&mut self, permutation: u32, position: usize, word: u32) -> u32 {
        self.with_renaming(|tables, renaming| {
            renaming.image(tables, ImageKey { permutation, position: number(position), word })
        })
    }

    pub(crate) fn renamed_adversary(&mut self, permutation: u32, adversary: u32) -> u32 {
        self.renamed_word(permutation, adversary_position(self.node_count), adversary)
    }

    pub(crate) fn renamed_step(
        &mut self,
        permutation: u32,
        step: StepId,
    ) -> Result<StepId, SearchStop> {
        let StepInfo { from, action, inbox, .. } = self.steps[step];
        let position = local_position(self.steps.node(step));
        let from = LocalRef(self.renamed_word(permutation, position, from.0));
        let inbox = self.renamed_messages(permutation, inbox);
        self.steps.step(from, action, inbox)
    }

    /// Makes all images of the known steps known. A step is *known* once the search
    /// has found it possible.
    pub(crate) fn learn_images(&mut self) -> Result<(), SearchStop> {
        if self.renaming.is_none() {
            return Ok(());
        }
        plant_bug!(self.steps.mutation, ReductionBug::DeadImages, return Ok(()));

        // New images join the end of the list, so the loop applies the swaps to them too.
        while let Some(&step) = self.steps.table.known.get(self.learned.renamed_steps) {
            self.check_work()?;
            self.count_work()?;
            for swap in self.swaps() {
                let image = self.renamed_step(swap, step)?;
                self.inherit_height(self.steps[image].from, self.steps[step].from);
                self.steps.learn(image);
            }
            self.learned.renamed_steps += 1;
        }
        Ok(())
    }

    /// Raises the [`LocalStateInfo::height`] of an image to that of its original.
    fn inherit_height(&mut self, image: LocalRef, original: LocalRef) {
        let locals = &mut self.steps.table.locals;
        locals[image].height = locals[image].height.max(locals[original].height);
    }
}

impl TableAccess<'_, '_> {
    /// Replaces a state by the image that the search stores, and returns the number of the
    /// permutation.
    pub(super) fn canonicalize(&mut self, state: &mut GlobalState) -> Result<u32, SearchStop> {
        // The renaming only uses memoized results. If one is missing, we compute it and try again.
        loop {
            let Some(renaming) = &self.renaming else { return Ok(IDENTITY) };
            let mut words = Inline::new();
            words.extend(state.nodes.iter().flat_map(|&id| [self[id].local.0, id.0]));
            words.extend([state.history, state.adversary]);

            match renaming.normalize(&mut words, &mut RenamingScratch::default()) {
                Ok(permutation) => {
                    for (node, configuration) in NodeId::enumerate(&mut state.nodes) {
                        *configuration = ConfigurationId(words[configuration_position(node)]);
                    }
                    state.history = words[history_position(self.node_count)];
                    state.adversary = words[adversary_position(self.node_count)];
                    return Ok(permutation);
                }
                Err(missing) => {
                    let tables = self.write()?;
                    tables.with_renaming(|tables, renaming| renaming.compute(tables, missing));
                }
            }
        }
    }
}
