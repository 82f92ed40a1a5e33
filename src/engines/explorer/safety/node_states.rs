//! The table of node states and of the steps between them, which is filled on demand.
//!
//! A *node state* is the part of a global state on which the steps of one node depend: its local
//! state, its buffer of incoming messages, the `history` relations, the *precedence* among timers
//! and causal messages, and the *adversary*, which keeps track of faults, inputs and `drift`. Many
//! global states share a node state, so its steps are listed only once. [`super::moves`] then
//! merges them into the transitions of the search.

use super::moves::{MoveSummary, MoveTable};
use crate::driver::has_evaluated_too_much;
pub(super) use crate::invariants::RUNTIME_ERROR;
use crate::liveness::possible_listeners;
use crate::reduction::dead::{DeadMessages, LocalEdge};
use crate::reduction::renaming::Renaming;
use crate::reduction::{MIN_PREMATURE_MESSAGES, ReductionBug, Reductions};
use bytemuck::{Pod, Zeroable, cast_slice};
use dedalus::plant_bug;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::checkpoint::{CheckpointReader, CheckpointWriter};
use search::system::SearchStop;
use search::system::{
    BufferId, System as _, SystemOutcomes as _, SystemTables as _, TransitionChoice,
    TransitionError,
};
use search::words::{SliceInterner, growth_of, map_growth, number};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::io;
use std::ops::Range;
use stepper::system::asynchronous::adversary::NO_INJECTIONS;
use stepper::system::asynchronous::parts::{Parts as _, StatePart};
use stepper::system::asynchronous::{AsynchronousSystem, buffer, local, set_buffer, set_local};
use stepper::system::local::LocalId;
use stepper::system::local::windows::Timing;
use stepper::system::network::EMPTY_BUFFER;
use stepper::system::network::traffic::Traffic;

/// A listener with this many ordered messages in flight is better left to the liveness search.
const MIN_BACKLOG: usize = 6;

/// The maximum number of equal entries in an ordered channel. Loops that add such entries cannot be
/// accelerated (summed up by a count of ω, or "any number"), so the search gives up when they pile
/// up.
const MAX_ORDERED_COPIES: u32 = 4;

/// With more distinct steps between local states, finding dead messages costs more than it saves.
const MAX_NOTED_STEPS: usize = 1 << 18;

/// This many node states fit into the processor's cache.
const MAX_ENTRIES_OF_SINGLE_NODE: usize = 1 << 10;

/// The maximum number of batches of messages that a node can receive in one node state.
const MAX_BATCHES: usize = 1 << 12;

/// The number of steps that are evaluated between two checks of the limits.
const WORK_BETWEEN_CHECKS: usize = 256;

/// Takes the place of a node's snapshot if there is none, or if it need not be tested.
pub(super) const NO_SNAPSHOT: u32 = 0;

/// Everything that the steps of a node depend on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct NodeState {
    node: NodeId,
    local: LocalId,
    buffer: BufferId,
    /// Always 0 if the program has neither causal messages nor ordered timers.
    precedence: u32,
    /// Always 0 if the program has no history.
    history: u32,
    /// Always 0 if the program has no adversary.
    adversary: u32,
}

dedalus::define_id! {
    /// Identifies a [`NodeState`].
    pub struct NodeStateId;
}

/// What a step sends to one other node.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub(super) struct OutgoingMessages {
    pub to: NodeId,
    pub messages: BufferId,
}

/// Whether a step can be merged with the next step of its node ([`super::moves`]).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum NodeStepKind {
    /// No other node can notice the step.
    Silent,
    /// The step would be silent, but copies of a message pile up in the node's own buffer. It is
    /// not merged, so that the search can see and accelerate its loop.
    Growing,
    /// The step sends to another node, or affects the precedence, the history or the adversary.
    Visible,
}

/// A step from one node state to another.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct NodeStep {
    pub from: NodeStateId,
    pub to: NodeStateId,
    /// What observers see of the node after the step, or [`NO_SNAPSHOT`].
    pub snapshot: u32,
    /// Identifies what the step sends to other nodes. See [`NodeStates::sent`].
    pub sent: u32,
    /// The index of the step among the [`NodeStates::choices`] of `from`.
    pub choice: u32,
    pub kind: NodeStepKind,
}

impl NodeStep {
    pub(super) fn is_silent(&self) -> bool {
        self.kind == NodeStepKind::Silent
    }
}

/// What is known about a node state.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct NodeStateEntry {
    node_state: NodeState,
    /// Where its steps are in the table, once they have been listed.
    pub steps: Option<Range<u32>>,
    /// The set of goals that these steps violate, in [`NodeStates::lists`].
    violated: u32,
    pub summary: Option<MoveSummary>,
    /// The number of the latest [walk](NodeStates::walk_silent_paths) that has visited it.
    #[serde(skip)]
    pub last_walk: u32,
}

/// The indices of the optional words of a global state.
#[derive(Debug)]
pub(super) struct OptionalWords {
    precedence: Option<usize>,
    history: Option<usize>,
    adversary: Option<usize>,
    /// The snapshot of the first node, which those of the other nodes follow.
    pub first_snapshot: Option<usize>,
}

/// The table of the steps of a program, by node state.
#[derive(Debug)]
pub(super) struct NodeStates<'p> {
    pub system: AsynchronousSystem<'p>,
    pub layout: OptionalWords,
    /// `None` if the search does not drop *dead* messages, which can no longer have an effect.
    pub dead: Option<DeadMessages>,
    /// `None` without symmetry reduction.
    pub renaming: Option<Renaming>,
    pub reductions: Reductions,
    pub budget: Budget,
    /// The number of steps that were tried, plus the number of global snapshots that were tested.
    pub work: usize,
    /// Beyond this [`Self::total_work`], computations end with [`Bound::Transitions`], so that the
    /// search can let other jobs work.
    pub pause_at: usize,
    /// Whether to leave the program to the liveness search if premature messages pile up, because
    /// only that can postpone them.
    pub avoids_premature: bool,
    /// The nodes for which the same applies to a backlog on their ordered channels: those whose
    /// steps can be eager there, and which have so far sent nothing and had only one sender.
    listeners: Vec<bool>,
    /// For each node, the first that was seen to send to it.
    first_senders: Vec<Option<NodeId>>,

    /// Interns sets of snapshots, sets of goals, and what steps send. List 0 is empty.
    pub lists: SliceInterner,
    ids: FxHashMap<NodeState, NodeStateId>,
    pub entries: Vec<NodeStateEntry>,
    /// The steps of all node states, each of which owns a range.
    pub steps: Vec<NodeStep>,
    pub moves: MoveTable,
}

impl<'p> NodeStates<'p> {
    pub(super) fn new(
        mut system: AsynchronousSystem<'p>,
        budget: &Budget,
        reductions: Reductions,
    ) -> Self {
        // Delivering several copies at once is the same local step as delivering one, but leaves
        // fewer in flight, so it can lead to no further violation.
        if let (_, Traffic::Unordered(buffers)) = system.tables_mut() {
            buffers.takes_single_copies = true;
        }
        system.limit_choices(Some(MAX_BATCHES));

        let parts = system.parts();
        let index_of = |wanted: StatePart| parts.iter().position(|&part| part == wanted);
        let layout = OptionalWords {
            precedence: index_of(StatePart::Precedence),
            history: index_of(StatePart::History),
            adversary: index_of(StatePart::Adversary),
            first_snapshot: index_of(StatePart::Snapshot(NodeId(0))),
        };

        let lists = SliceInterner::starting_with(&[]);
        NodeStates {
            moves: MoveTable::new(system.program(), reductions),
            listeners: possible_listeners(system.program, reductions),
            first_senders: vec![None; system.nodes()],
            system,
            layout,
            dead: None,
            renaming: None,
            reductions,
            budget: budget.clone(),
            work: 0,
            pause_at: usize::MAX,
            avoids_premature: false,
            lists,
            ids: FxHashMap::default(),
            entries: Vec::new(),
            steps: Vec::new(),
        }
    }

    /// Forgets all node states, whose buffers depend on which messages were taken to be dead.
    pub(super) fn clear(&mut self) {
        self.work = 0;
        if let Some(dead) = &mut self.dead {
            dead.forget_guesses(0);
        }
        self.forget();
    }

    /// Forgets the steps that were listed since the table had this many.
    pub(super) fn truncate_steps(&mut self, count: usize) {
        self.steps.truncate(count);
        for entry in &mut self.entries {
            entry.steps.take_if(|steps| steps.start as usize >= count);
        }
    }

    /// With a single node, a node state is a whole state, which the search expands only once. The
    /// table would just be a second copy of the graph, so it is emptied whenever it has grown.
    ///
    /// This invalidates all [`NodeStateId`]s. An entry that is needed again, such as for a
    /// counterexample, must get the same moves, which guesses about dead messages could change.
    pub(super) fn forget_if_single_node(&mut self) {
        let is_only_cache = self.system.nodes() == 1 && self.dead.is_none();
        if is_only_cache && self.entries.len() > MAX_ENTRIES_OF_SINGLE_NODE {
            self.forget();
        }
    }

    fn forget(&mut self) {
        self.ids.clear();
        self.entries.clear();
        self.steps.clear();
        self.moves.last_steps.clear();
    }

    /// The number of bytes that the tables may allocate at their next growth.
    pub(super) fn growth(&self) -> usize {
        self.system.growth()
            + self.renaming.as_ref().map_or(0, Renaming::growth)
            + self.lists.growth()
            + map_growth(&self.ids)
            + growth_of(&self.entries)
            + growth_of(&self.steps)
            + growth_of(&self.moves.last_steps)
    }

    /// The work on the tables, including the evaluation of local steps.
    pub(super) fn total_work(&self) -> usize {
        self.work + self.system.steps.charged_work()
    }

    /// Checks the limits, and whether it is time for a pause.
    ///
    /// The limits on states and transitions apply here too, because an unreduced search would have
    /// at least a state for each node state of a node, and about a transition for each unit of
    /// work.
    pub(super) fn check_limits(&self) -> Result<(), Bound> {
        if self.entries.len() > self.budget.max_states.saturating_mul(self.system.nodes()) {
            return Err(Bound::States);
        }
        if self.work > self.budget.max_transitions
            || has_evaluated_too_much(self.system.steps.charged_work(), &self.budget)
            || self.total_work() > self.pause_at
        {
            return Err(Bound::Transitions);
        }
        self.budget.check_growth(self.growth())
    }

    pub(super) fn set_budget(&mut self, budget: &Budget) {
        self.budget = budget.clone();
        if let Some(dead) = &mut self.dead {
            dead.budget = budget.clone();
        }
    }

    pub(super) fn save(&self, to: &mut CheckpointWriter) -> io::Result<()> {
        self.system.save(to)?;
        let last_steps = &self.moves.last_steps;
        to.put(&(&self.listeners, &self.first_senders))?;
        to.put(&(&self.dead, &self.lists, self.work, &self.entries, &self.steps, last_steps))
    }

    pub(super) fn restore(&mut self, from: &mut CheckpointReader) -> io::Result<()> {
        self.system.restore(from)?;
        (self.listeners, self.first_senders) = from.get()?;
        (self.dead, self.lists, self.work, self.entries, self.steps, self.moves.last_steps) =
            from.get()?;

        // A checkpoint has neither the budget nor the index of the entries.
        if let Some(dead) = &mut self.dead {
            dead.budget = self.budget.clone();
        }
        self.ids = NodeStateId::enumerate(&self.entries)
            .map(|(id, entry)| (entry.node_state, id))
            .collect();
        Ok(())
    }

    /// Reads the node state of a node from a global state.
    #[inline]
    pub(super) fn read(&self, state: &[u32], node: NodeId) -> NodeState {
        NodeState {
            node,
            local: local(state, node),
            buffer: buffer(state, node),
            precedence: self.layout.precedence.map_or(0, |index| state[index]),
            history: self.layout.history.map_or(0, |index| state[index]),
            adversary: self.layout.adversary.map_or(0, |index| state[index]),
        }
    }

    /// Writes a node state into a global state.
    #[inline]
    pub(super) fn write(&self, id: NodeStateId, state: &mut [u32]) {
        let NodeState { node, local, buffer, precedence, history, adversary } =
            self.entries[id].node_state;
        set_local(state, node, local);
        set_buffer(state, node, buffer);
        if let Some(index) = self.layout.precedence {
            state[index] = precedence;
        }
        if let Some(index) = self.layout.history {
            state[index] = history;
        }
        if let Some(index) = self.layout.adversary {
            state[index] = adversary;
        }
    }

    pub(super) fn intern(&mut self, node_state: NodeState) -> NodeStateId {
        *self.ids.entry(node_state).or_insert_with(|| {
            self.entries.push(NodeStateEntry { node_state, ..NodeStateEntry::default() });
            NodeStateId::new(self.entries.len() - 1)
        })
    }

    /// Returns the number in [`Self::lists`] of the set with these members.
    pub(super) fn intern_set(&mut self, mut members: Vec<u32>) -> u32 {
        members.sort_unstable();
        members.dedup();
        self.lists.intern(&members)
    }

    /// The summary of a node state, if [`Self::summarize`] has computed it.
    #[inline]
    pub(super) fn summary(&self, node_state: &NodeState) -> Option<&MoveSummary> {
        let &id = self.ids.get(node_state)?;
        self.entries[id].summary.as_ref()
    }

    /// The indices of the steps from a node state, which are empty until [`Self::list_steps`].
    pub(super) fn step_indices(&self, from: NodeStateId) -> Range<usize> {
        let range = self.entries[from].steps.clone().unwrap_or_default();
        range.start as usize..range.end as usize
    }

    /// The listed steps from a node state.
    pub(super) fn steps_from(&self, from: NodeStateId) -> &[NodeStep] {
        &self.steps[self.step_indices(from)]
    }

    /// The goals that the listed steps from a node state violate.
    pub(super) fn violated_from(&self, from: NodeStateId) -> &[u32] {
        self.lists.get(self.entries[from].violated)
    }

    /// What a step sends to other nodes.
    #[inline]
    pub(super) fn sent(&self, step: &NodeStep) -> &[OutgoingMessages] {
        cast_slice(self.lists.get(step.sent))
    }

    /// Returns an *isolated state*, which has this node state and is blank otherwise, and the
    /// choices of deliveries, inputs and faults that the node has in it.
    ///
    /// After a step from this state, the buffers of the other nodes hold exactly what it has sent.
    pub(super) fn choices(
        &mut self,
        id: NodeStateId,
    ) -> Result<(Vec<u32>, Vec<TransitionChoice>), SearchStop> {
        let mut isolated = vec![0; self.system.width()];
        self.write(id, &mut isolated);

        let node = self.entries[id].node_state.node;
        let mut choices = Vec::new();
        match self.system.add_choices(&isolated, node, &mut choices) {
            // No channel can overflow, because this search caps no counts.
            Ok(_) => Ok((isolated, choices)),
            // There are more than `MAX_BATCHES`.
            Err(TransitionError::Bound(Bound::Transitions)) => {
                Err(SearchStop::NeedsFallback("a node can receive too many batches"))
            }
            Err(error) => Err(error.into()),
        }
    }

    /// Takes a step from an isolated state, and returns the goals that it violates. Properties
    /// across nodes need the snapshots of all nodes, so [`super::system`] tests those.
    pub(super) fn take_step(
        &mut self,
        isolated: &[u32],
        choice: TransitionChoice,
        next: &mut Vec<u32>,
    ) -> Result<Vec<u32>, SearchStop> {
        let violates_invariant = match self.system.step(isolated, choice, next) {
            Err(TransitionError::RuntimeError { .. }) => return Ok(vec![RUNTIME_ERROR]),
            result => result?,
        };
        if violates_invariant {
            Ok(self.system.violated_invariants(isolated, choice)?)
        } else {
            Ok(Vec::new())
        }
    }

    /// Takes all steps from a node state, and adds them to the table.
    pub(super) fn list_steps(&mut self, from: NodeStateId) -> Result<(), SearchStop> {
        let before = self.entries[from].node_state;
        let node = before.node;
        let (isolated, choices) = self.choices(from)?;

        let first_step = self.steps.len();
        let mut violated = Vec::new();
        let mut next = Vec::new();
        let mut sent = Vec::new();
        for (index, &choice) in choices.iter().enumerate() {
            if (index + 1).is_multiple_of(WORK_BETWEEN_CHECKS) || self.total_work() > self.pause_at
            {
                self.check_limits()?;
            }
            self.work += 1;
            // A delivery without effect is covered by the idle step, which leaves more messages in
            // flight and can have the same faults.
            if !self.system.is_ordered() && self.system.is_like_idle(&isolated, choice) {
                continue;
            }

            let goals = self.take_step(&isolated, choice, &mut next)?;
            violated.extend(&goals);
            if goals == [RUNTIME_ERROR] {
                continue;
            }

            let after = self.pruned_successor(before, choice, &next)?;
            self.collect_sent(node, &next, &mut sent);
            self.rule_out_listeners(node, &sent);
            let is_visible =
                !sent.is_empty() || self.affects_shared_state(before, after, &isolated, choice)?;
            let kind = if is_visible {
                NodeStepKind::Visible
            } else if self.piles_up_copies(before.buffer, after.buffer) {
                NodeStepKind::Growing
            } else {
                NodeStepKind::Silent
            };

            let snapshot =
                self.layout.first_snapshot.map_or(NO_SNAPSHOT, |first| next[first + node.index()]);
            let to = self.intern(after);
            let sent = self.lists.intern(cast_slice(&sent));
            self.steps.push(NodeStep { from, to, snapshot, sent, choice: index as u32, kind });
        }

        self.system.steps.charge(node, before.local, choices.len());
        self.entries[from].violated = self.intern_set(violated);
        self.entries[from].steps = Some(number(first_step)..number(self.steps.len()));
        Ok(())
    }

    /// Notes the step that has led to `next`, and returns the new node state without dead messages.
    fn pruned_successor(
        &mut self,
        before: NodeState,
        choice: TransitionChoice,
        next: &[u32],
    ) -> Result<NodeState, SearchStop> {
        let node = before.node;
        let mut after = self.read(next, node);

        // A node that has crashed receives nothing more, so its last step cannot make a dropped
        // message matter again.
        let may_revive = !self.system.has_stopped(next, node);
        plant_bug!(
            self.reductions.mutation,
            ReductionBug::DeadAfterRestart,
            may_revive = may_revive && choice.injections == NO_INJECTIONS
        );
        if may_revive {
            self.note_step(LocalEdge { node, from: before.local, to: after.local });
        }

        after.buffer = self.prune(node, after.local, after.buffer)?;
        Ok(after)
    }

    /// Fills `sent` with the messages to other nodes, after a step from an isolated state to
    /// `next`.
    fn collect_sent(&self, sender: NodeId, next: &[u32], sent: &mut Vec<OutgoingMessages>) {
        sent.clear();
        for to in NodeId::range(self.system.nodes()) {
            let messages = buffer(next, to);
            if to != sender && messages != EMPTY_BUFFER {
                sent.push(OutgoingMessages { to, messages });
            }
        }
    }

    /// Takes note that a sender is no listener, and neither is an addressee with a second sender.
    fn rule_out_listeners(&mut self, sender: NodeId, sent: &[OutgoingMessages]) {
        for &OutgoingMessages { to, .. } in sent {
            self.listeners[sender] = false;
            if *self.first_senders[to].get_or_insert(sender) != sender {
                self.listeners[to] = false;
            }
        }
    }

    /// Whether a step changes the adversary, the precedence or the history, or might change one of
    /// them if it were taken later.
    fn affects_shared_state(
        &mut self,
        before: NodeState,
        after: NodeState,
        isolated: &[u32],
        choice: TransitionChoice,
    ) -> Result<bool, SearchStop> {
        if after.history != before.history || after.adversary != before.adversary {
            return Ok(true);
        }
        // A timer that fires and is set again may look the same now, but not after other nodes have
        // set theirs.
        if after.precedence != before.precedence || self.system.receives_with_precedence(choice) {
            return Ok(true);
        }
        plant_bug!(self.reductions.mutation, ReductionBug::SilentHistory, return Ok(false));
        Ok(self.system.may_record_later(isolated, choice)?)
    }

    /// Whether the greatest number of copies of a message in a buffer has risen, to 2 or more.
    fn piles_up_copies(&self, before: BufferId, after: BufferId) -> bool {
        let traffic = self.system.traffic();
        after != before && traffic.max_finite_count(after) > traffic.max_finite_count(before).max(1)
    }

    /// Returns a buffer without the messages that seem dead in a local state.
    ///
    /// # Errors
    /// Returns an error if a limit is reached, which includes [`MAX_ORDERED_COPIES`].
    pub(super) fn prune(
        &mut self,
        node: NodeId,
        local: LocalId,
        mut buffer: BufferId,
    ) -> Result<BufferId, SearchStop> {
        if let Some(dead) = &mut self.dead {
            let (steps, traffic) = self.system.tables_mut();
            buffer = dead.prune(steps, traffic, node, local, buffer)?;
        }
        if self.system.is_ordered()
            && self.system.traffic().max_finite_count(buffer) > MAX_ORDERED_COPIES
        {
            return Err(SearchStop::NeedsFallback("an ordered channel keeps growing"));
        }
        if self.listeners[node] && self.ordered_backlog(buffer) >= MIN_BACKLOG {
            return Err(SearchStop::NeedsFallback("a node that only listens has a backlog"));
        }
        if self.avoids_premature && self.system.program.is_serial(node) {
            let mut messages = self.system.traffic().facts(buffer);
            messages.retain(|&fact| self.system.steps.timing(node, local, fact) == Timing::Later);
            if messages.len() >= MIN_PREMATURE_MESSAGES {
                return Err(SearchStop::NeedsFallback("premature messages pile up"));
            }
        }
        Ok(buffer)
    }

    /// Returns the number of distinct messages that a buffer has on ordered channels.
    fn ordered_backlog(&self, buffer: BufferId) -> usize {
        let AsynchronousSystem { program, steps, .. } = &self.system;
        let messages = self.system.traffic().facts(buffer).into_iter();
        messages.filter(|&fact| program.connection(steps.relation_of(fact)).is_some()).count()
    }

    /// The number of noted steps above which the search stops dropping dead messages. It is lower
    /// with many symmetric values, which give each step very many images.
    pub(super) fn max_noted_steps(&self) -> usize {
        let values = self.renaming.as_ref().map_or(0, |renaming| renaming.values().len());
        let cost_per_step = (values * values / 32).max(1);
        MAX_NOTED_STEPS / cost_per_step
    }

    /// Tells [`DeadMessages`] about a step and all its symmetric images. The search may take only
    /// one of them, but a run of the program can take any.
    fn note_step(&mut self, step: LocalEdge) {
        let max_steps = self.max_noted_steps();
        let Some(dead) = &mut self.dead else { return };

        let mut worklist = vec![step];
        while let Some(step) = worklist.pop() {
            let is_new = dead.note_step(step);
            plant_bug!(self.reductions.mutation, ReductionBug::DeadImages, continue);
            if is_new && let Some(renaming) = &mut self.renaming {
                for swap in renaming.swaps() {
                    worklist.push(LocalEdge {
                        node: renaming.nodes(swap)[step.node],
                        from: renaming.local_state(&mut self.system, swap, step.node, step.from),
                        to: renaming.local_state(&mut self.system, swap, step.node, step.to),
                    });
                }
                // The next confirmation will switch the reduction off, so the rest is not needed.
                if dead.known_steps() > max_steps {
                    break;
                }
            }
        }
    }
}
