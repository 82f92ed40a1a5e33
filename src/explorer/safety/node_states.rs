//! What one node can do by itself: its silent steps, and the moves that follow them.
//!
//! A *node state* is all that the steps of a node depend on: its local state, its buffer, the
//! history and the adversary. A step is *silent* if it sends nothing to other nodes, leaves the
//! history and the adversary as they are, and would also leave a later history as it is. A *move*
//! is a path of silent steps, and then one other step.
//!
//! **Silent steps can wait.** Let a silent step of x be followed by a step of another node y.
//! Neither reads what the other writes, except that y may add messages to the buffer of x, at the
//! end of their channels. So both orders lead to the same state, with the same two local steps.
//! Hence each finite run can be reordered into moves, followed by a silent path of each node. It
//! has the same local steps, and the same last snapshot. The search takes the moves, and tests the
//! properties on all ways to combine the snapshots on silent paths.
//!
//! **Snapshots.** The state after a move has the snapshot of its last step, because the node may
//! never take another. If some silent path from there has the same snapshot, the state needs none.
//!
//! A snapshot also stands for each one that shows *less*: it has no more facts that observers need,
//! and no fewer that they forbid. Whatever observers find with that one, they find with this one.
//!
//! **Moves that are left out.** Let two moves send the same, and let a silent path lead from the
//! end of the first to the end of the second. Then the second is needed only for its snapshot, and
//! is left out if the first or a silent path after it has this snapshot too.
//!
//! **Long silent paths.** A silent step is also taken as a move if it leaves the first
//! [`MAX_NODE_STATES`] node states, if the steps before it have too many snapshots, or if it adds
//! to several copies of a message, so that the search can accelerate its loop. Such a move keeps
//! its snapshot, and is never left out. It shortens the rest of a silent path, so the search
//! reaches each end of one.

use crate::reduction::Mutation;
use crate::reduction::dead::DeadMessages;
use crate::reduction::observed::{Reading, is_seen_early, readings};
use crate::reduction::renaming::Renaming;
use crate::system::asynchronous::parts::{Part, Parts as _};
use crate::system::asynchronous::{Asynchronous, buffer, local, set_buffer, set_local};
use crate::system::local::LocalId;
use crate::system::network::EMPTY;
use crate::system::network::traffic::Traffic;
use bytemuck::{Pod, Zeroable, cast_slice};
use dedalus::mutation::is_planted;
use dedalus::program::{NodeId, Rule};
use rustc_hash::{FxHashMap, FxHashSet};
use search::checkpoint::{Reader, Writer};
use search::sorting::SharedSort;
use search::system::{BufferId, Choice, Outcomes as _, Stop, Stored as _, System as _};
use search::words::{Slices, growth_of, map_growth, number};
use semantics::budget::{Bound, Budget};
use serde::{Deserialize, Serialize};
use std::io;
use std::ops::Range;

/// The maximum number of node states on the silent paths from one node state.
const MAX_NODE_STATES: usize = 1 << 10;

/// The silent paths of all nodes have about this many combinations of snapshots at most.
const MAX_COMBINATIONS: usize = 1 << 15;

/// The maximum number of equal entries in an ordered channel. Loops that add such entries are not
/// accelerated.
const MAX_ORDERED_COPIES: u32 = 4;

/// With more distinct steps between local states, finding dead messages costs more than it saves.
const MAX_STEPS: usize = 1 << 18;

/// The maximum number of batches that a node can receive in one node state.
const MAX_BATCHES: usize = 1 << 12;

/// Stands for a runtime error among the goals that a step or a snapshot violates.
pub const FAILURE: u32 = u32::MAX;

/// All that the steps of a node depend on. What a program lacks is 0.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct NodeState {
    pub node: NodeId,
    pub local: LocalId,
    pub buffer: BufferId,
    pub history: u32,
    pub adversary: u32,
}

dedalus::define_id! {
    /// Identifies a [`NodeState`].
    pub struct NodeStateId;
}

/// What a step sends to one other node.
#[derive(Debug, Clone, Copy, Pod, Zeroable)]
#[repr(C)]
pub struct Sent {
    pub to: NodeId,
    pub messages: BufferId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    Silent,
    /// The step is silent, but is taken as a move.
    Growing,
    Visible,
}

/// A step from a node state.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Step {
    /// The numbers of the node states before and after it.
    pub from: NodeStateId,
    pub to: NodeStateId,
    /// The word for its snapshot, or 0.
    pub snapshot: u32,
    /// The number of what it sends to other nodes, for [`NodeStates::sent`].
    pub sent: u32,
    /// Its index among the choices of the node.
    pub choice: u32,
    pub kind: Kind,
}

impl Step {
    pub fn is_silent(&self) -> bool {
        self.kind == Kind::Silent
    }
}

/// What the silent paths from a node state lead to.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Summary {
    /// The number of the set of their snapshots.
    pub snapshots: u32,
    /// The number of the set of goals that their steps, or the steps after them, violate.
    pub violated: u32,
    /// The last steps of the moves, as indices for [`NodeStates::moves`].
    moves: Range<u32>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Entry {
    node_state: NodeState,
    /// The indices of its steps, if they are known, and the number of the set of goals that they
    /// violate.
    steps: Option<Range<u32>>,
    violated: u32,
    summary: Option<Summary>,
    /// The latest walk that has visited it.
    #[serde(skip)]
    walk: u32,
}

/// The table of local steps of a program, by node state.
#[derive(Debug)]
pub struct NodeStates<'p> {
    pub system: Asynchronous<'p>,
    pub dead: Option<DeadMessages>,
    pub renaming: Option<Renaming>,
    /// Sets of snapshots, sets of goals, and what steps send. Number 0 is empty.
    pub lists: Slices,
    /// The indices of the history and of the adversary in a state.
    pub shared: [Option<usize>; 2],
    /// The index of the first snapshot in a state, if it has snapshots.
    pub snapshots: Option<usize>,
    pub mutation: Option<Mutation>,
    pub budget: Budget,
    /// The number of steps in the table, and of the snapshots that were tested.
    pub work: usize,
    /// How observers read each relation. `None` if they may find less although a snapshot shows
    /// more.
    readings: Option<Vec<Reading>>,
    /// For sets of snapshots, the set of those that no other one stands for.
    greatest: FxHashMap<u32, u32>,
    numbers: FxHashMap<NodeState, NodeStateId>,
    entries: Vec<Entry>,
    steps: Vec<Step>,
    moves: Vec<Step>,
    walks: u32,
    /// The snapshots of the silent steps in the latest walk, and their maximum number.
    shown: Vec<u32>,
    max_shown: usize,
}

impl<'p> NodeStates<'p> {
    pub fn new(mut system: Asynchronous<'p>, budget: &Budget, mutation: Option<Mutation>) -> Self {
        if let (_, Traffic::Any(buffers)) = system.tables_mut() {
            buffers.takes_single_copies = true;
        }
        system.limit_choices(Some(MAX_BATCHES));
        let parts = system.parts();
        let mut lists = Slices::default();
        let index = |wanted: Part| parts.iter().position(|&part| part == wanted);
        lists.intern(&[]);
        let program = system.program();
        let fits = |&count: &usize| {
            count.checked_pow(program.nodes.len() as u32).is_some_and(|all| all <= MAX_COMBINATIONS)
        };
        let max_shown = (2..=MAX_NODE_STATES / 4).take_while(fits).last().unwrap_or(2);
        // An error must not be missed, and `exact` can read a column that merges.
        let is_plain =
            |rule: &Rule| !rule.can_err && program.relation(rule.head.relation).lattice.is_none();
        NodeStates {
            readings: program.observers.iter().all(is_plain).then(|| readings(program)),
            greatest: FxHashMap::default(),
            system,
            dead: None,
            renaming: None,
            lists,
            shared: [index(Part::History), index(Part::Adversary)],
            snapshots: index(Part::Snapshot(NodeId(0))),
            mutation,
            budget: budget.clone(),
            work: 0,
            numbers: FxHashMap::default(),
            entries: Vec::new(),
            steps: Vec::new(),
            moves: Vec::new(),
            walks: 0,
            shown: Vec::new(),
            max_shown,
        }
    }

    /// Forgets all node states, because other messages are dead now.
    pub fn clear(&mut self) {
        self.work = 0;
        self.numbers.clear();
        self.entries.clear();
        self.steps.clear();
        self.moves.clear();
    }

    pub fn growth(&self) -> usize {
        let tables = growth_of(&self.entries) + growth_of(&self.steps) + growth_of(&self.moves);
        self.system.growth()
            + self.lists.growth()
            + map_growth(&self.numbers)
            + self.renaming.as_ref().map_or(0, Renaming::growth)
            + tables
    }

    /// Checks the limits with `more` work. An unreduced search would have at least a state for each
    /// node state of a node, and about a transition for each unit of work.
    pub fn check_limits(&self, more: usize) -> Result<(), Bound> {
        if self.entries.len() > self.budget.max_states.saturating_mul(self.system.nodes()) {
            return Err(Bound::States);
        }
        if self.work + more > self.budget.max_transitions {
            return Err(Bound::Transitions);
        }
        self.budget.check_growth(self.growth())
    }

    pub fn set_budget(&mut self, budget: &Budget) {
        self.budget = budget.clone();
        if let Some(dead) = &mut self.dead {
            dead.budget = budget.clone();
        }
    }

    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.system.save(to)?;
        to.put(&(&self.dead, &self.lists, self.work, &self.entries, &self.steps, &self.moves))
    }

    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.system.restore(from)?;
        (self.dead, self.lists, self.work, self.entries, self.steps, self.moves) = from.get()?;
        self.set_budget(&self.budget.clone());
        self.numbers = NodeStateId::enumerate(&self.entries)
            .map(|(id, entry)| (entry.node_state, id))
            .collect();
        Ok(())
    }

    /// Returns the node state of a node in a state.
    #[inline]
    pub fn of(&self, state: &[u32], node: NodeId) -> NodeState {
        let [history, adversary] = self.shared.map(|at| at.map_or(0, |at| state[at]));
        NodeState {
            node,
            local: local(state, node),
            buffer: buffer(state, node),
            history,
            adversary,
        }
    }

    /// Writes a node state into a state.
    #[inline]
    pub fn write(&self, node_state: NodeStateId, state: &mut [u32]) {
        let NodeState { node, local, buffer, history, adversary } =
            self.entries[node_state].node_state;
        set_local(state, node, local);
        set_buffer(state, node, buffer);
        for (at, word) in self.shared.into_iter().zip([history, adversary]) {
            if let Some(at) = at {
                state[at] = word;
            }
        }
    }

    pub fn number(&mut self, node_state: NodeState) -> NodeStateId {
        *self.numbers.entry(node_state).or_insert_with(|| {
            self.entries.push(Entry { node_state, ..Entry::default() });
            NodeStateId::new(self.entries.len() - 1)
        })
    }

    /// The summary of a node state, if [`Self::summarize`] has computed it.
    #[inline]
    pub fn summary(&self, node_state: &NodeState) -> Option<&Summary> {
        self.entries[*self.numbers.get(node_state)?].summary.as_ref()
    }

    /// The last steps of the moves from a node state. Their snapshots are those that states need.
    #[inline]
    pub fn moves(&self, summary: &Summary) -> &[Step] {
        &self.moves[summary.moves.start as usize..summary.moves.end as usize]
    }

    /// The steps from a node state that a walk has visited.
    pub fn steps(&self, node_state: NodeStateId) -> &[Step] {
        let range = self.entries[node_state].steps.clone().unwrap_or_default();
        &self.steps[range.start as usize..range.end as usize]
    }

    /// What a step sends to other nodes.
    #[inline]
    pub fn sent(&self, step: &Step) -> &[Sent] {
        cast_slice(self.lists.get(step.sent))
    }

    /// The goals that the steps from a visited node state violate.
    pub fn violated(&self, node_state: NodeStateId) -> &[u32] {
        self.lists.get(self.entries[node_state].violated)
    }

    /// Returns a state with only this node state, and the choices of its node.
    pub fn choices(&mut self, node_state: NodeStateId) -> Result<(Vec<u32>, Vec<Choice>), Stop> {
        let mut state = vec![0; self.system.width()];
        let mut choices = Vec::new();
        self.write(node_state, &mut state);
        match self.system.add_choices(
            &state,
            self.entries[node_state].node_state.node,
            &mut choices,
        ) {
            Err(Stop::Bound(Bound::Transitions)) => Err(Bound::Copies.into()),
            listed => listed.map(|_| (state, choices)),
        }
    }

    /// Takes a step. Returns the goals that it violates, without those of observers.
    pub fn take(
        &mut self,
        state: &[u32],
        choice: Choice,
        next: &mut Vec<u32>,
    ) -> Result<Vec<u32>, Stop> {
        match self.system.step(state, choice, next) {
            Ok(false) => Ok(Vec::new()),
            Ok(true) => self.system.violated_invariants(state, choice),
            Err(Stop::RuntimeError { .. }) => Ok(vec![FAILURE]),
            Err(bound) => Err(bound),
        }
    }

    /// Returns a buffer without the messages that are dead in a local state.
    pub fn prune(
        &mut self,
        node: NodeId,
        local: LocalId,
        buffer: BufferId,
    ) -> Result<BufferId, Stop> {
        let buffer = match &mut self.dead {
            Some(dead) => dead.prune(self.system.tables_mut(), node, local, buffer)?,
            None => buffer,
        };
        let piles_up =
            self.system.is_ordered() && self.system.traffic().most(buffer) > MAX_ORDERED_COPIES;
        if piles_up { Err(Bound::Copies.into()) } else { Ok(buffer) }
    }

    /// With more distinct steps between local states, no message counts as dead. Many symmetric
    /// values give each step very many images.
    pub fn max_steps(&self) -> usize {
        let values = self.renaming.as_ref().map_or(0, |renaming| renaming.values().len());
        MAX_STEPS / (values * values / 32).max(1)
    }

    /// Notes a step for [`DeadMessages`], with all its images. A run of the program may take any of
    /// them.
    fn note_step(&mut self, node: NodeId, from: LocalId, to: LocalId) -> Result<(), Stop> {
        let max_steps = self.max_steps();
        let NodeStates { dead: Some(dead), renaming, system, .. } = self else { return Ok(()) };
        let mut open = vec![(node, from, to)];
        while let Some((node, from, to)) = open.pop() {
            if dead.note_step(node, from, to)
                && let Some(renaming) =
                    renaming.as_mut().filter(|_| !is_planted(self.mutation, Mutation::DeadImages))
            {
                open.extend(renaming.swapped_steps(system, node, from, to));
                if dead.known_steps() > max_steps {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Takes the steps from a node state.
    fn list_steps(&mut self, from: NodeStateId) -> Result<(), Stop> {
        let before @ NodeState { node, local, .. } = self.entries[from].node_state;
        let (state, choices) = self.choices(from)?;
        let start = self.steps.len();
        let mut violated = Vec::new();
        let mut next = Vec::new();
        let mut sent = Vec::new();
        for (index, &choice) in (0..).zip(&choices) {
            if index % 256 == 255 {
                self.check_limits(index as usize)?;
            }
            // The idle step leaves more in flight, and can have the same faults.
            if !self.system.is_ordered() && self.system.is_like_idle(&state, choice) {
                continue;
            }
            let goals = self.take(&state, choice, &mut next)?;
            violated.extend(&goals);
            if goals == [FAILURE] {
                continue;
            }
            let mut after = self.of(&next, node);
            let is_hidden =
                is_planted(self.mutation, Mutation::DeadAfterRestart) && choice.injections != 0;
            if !self.system.has_stopped(&next, node) && !is_hidden {
                self.note_step(node, local, after.local)?;
            }
            after.buffer = self.prune(node, after.local, after.buffer)?;
            sent.clear();
            let others = NodeId::range(self.system.nodes())
                .filter(|&to| to != node && buffer(&next, to) != EMPTY);
            sent.extend(others.map(|to| Sent { to, messages: buffer(&next, to) }));
            let most = |buffer| self.system.traffic().most(buffer);
            let grows =
                after.buffer != before.buffer && most(after.buffer) > most(before.buffer).max(1);
            let is_visible = !sent.is_empty()
                || after.history != before.history
                || after.adversary != before.adversary
                || !is_planted(self.mutation, Mutation::SilentHistory)
                    && self.system.may_record_later(&state, choice)?;
            let kind = if is_visible {
                Kind::Visible
            } else if grows {
                Kind::Growing
            } else {
                Kind::Silent
            };
            let snapshot = self.snapshots.map_or(0, |first| next[first + node.index()]);
            let to = self.number(after);
            let sent = self.lists.intern(cast_slice(&sent));
            self.steps.push(Step { from, to, snapshot, sent, choice: index, kind });
        }
        self.work += choices.len();
        let violated = self.set_of(violated);
        let entry = &mut self.entries[from];
        entry.steps = Some(number(start)..number(self.steps.len()));
        entry.violated = violated;
        Ok(())
    }

    pub fn set_of(&mut self, mut members: Vec<u32>) -> u32 {
        members.sort_unstable();
        members.dedup();
        self.lists.intern(&members)
    }

    /// Returns the first node states on the silent paths from `start`, breadth first, each with the
    /// step that leads to it.
    pub fn walk(&mut self, start: NodeStateId) -> Result<Vec<(NodeStateId, Option<Step>)>, Stop> {
        self.walks += 1;
        self.shown.clear();
        self.entries[start].walk = self.walks;
        let mut node_states = vec![(start, None)];
        let mut at = 0;
        while let Some(&(node_state, _)) = node_states.get(at) {
            if self.entries[node_state].steps.is_none() {
                if node_state.index().is_multiple_of(16) {
                    self.check_limits(0)?;
                }
                self.list_steps(node_state)?;
            }
            let range = self.entries[node_state].steps.clone().unwrap_or_default();
            for step in &self.steps[range.start as usize..range.end as usize] {
                let is_known = self.shown.contains(&step.snapshot);
                if !step.is_silent() || !is_known && self.shown.len() == self.max_shown {
                    continue;
                }
                self.shown.extend((!is_known).then_some(step.snapshot));
                let target = &mut self.entries[step.to];
                if target.walk != self.walks && node_states.len() < MAX_NODE_STATES {
                    target.walk = self.walks;
                    node_states.push((step.to, Some(*step)));
                }
            }
            at += 1;
        }
        Ok(node_states)
    }

    fn was_walked(&self, node_state: NodeStateId) -> bool {
        self.entries[node_state].walk == self.walks
    }

    /// Whether observers find with one snapshot of a node all that they find with another. With 0,
    /// they find nothing.
    pub fn stands_for(&self, snapshot: u32, other: u32) -> bool {
        let steps = self.system.local_steps();
        let mutation = self.mutation;
        let shows_more = |readings: &Vec<Reading>| {
            let more = steps.snapshot(snapshot - 1);
            let less = steps.snapshot(other - 1);
            let ignores_negation = is_planted(mutation, Mutation::ShowsMore)
                && less.iter().all(|fact| more.contains(fact));
            ignores_negation
                || !is_seen_early(readings, less, more, |fact| steps.fact(fact).relation)
        };
        other == 0
            || snapshot == other
            || snapshot != 0 && self.readings.as_ref().is_some_and(shows_more)
    }

    /// Returns the number of a set of snapshots that stand for all those of the latest walk.
    fn silent_snapshots(&mut self) -> u32 {
        let mut snapshots = self.shown.clone();
        snapshots.truncate(if is_planted(self.mutation, Mutation::SilentUnseen) {
            1
        } else {
            usize::MAX
        });
        let all = self.set_of(snapshots);
        if self.readings.is_none() || self.lists.get(all).len() < 2 {
            return all;
        }
        if let Some(&greatest) = self.greatest.get(&all) {
            return greatest;
        }
        let mut kept: Vec<u32> = Vec::new();
        for &snapshot in self.lists.get(all) {
            if !kept.iter().any(|&other| self.stands_for(other, snapshot)) {
                kept.retain(|&other| !self.stands_for(snapshot, other));
                kept.push(snapshot);
            }
        }
        let greatest = self.set_of(kept);
        self.greatest.insert(all, greatest);
        greatest
    }

    /// Computes the summary of a node state.
    pub fn summarize(&mut self, node_state: NodeState) -> Result<(), Stop> {
        self.check_limits(0)?;
        let start = self.number(node_state);
        let node_states = self.walk(start)?;
        let snapshots = self.silent_snapshots();
        let violated = node_states
            .iter()
            .flat_map(|&(node_state, _)| self.violated(node_state))
            .copied()
            .collect();
        let mut moves = Vec::new();
        let mut visible = Vec::new();
        let mut seen = FxHashSet::default();
        for step in node_states.iter().flat_map(|&(node_state, _)| self.steps(node_state)) {
            let is_move = !(step.is_silent()
                && self.was_walked(step.to)
                && self.shown.contains(&step.snapshot));
            if is_move
                && seen.insert((step.to, step.snapshot, step.sent, step.kind == Kind::Visible))
            {
                if step.kind == Kind::Visible { visible.push(*step) } else { moves.push(*step) }
            }
        }
        visible.shared_sort_by_key(|step| step.sent);
        for alike in visible.chunk_by(|one, other| one.sent == other.sent) {
            self.add_needed(alike, &mut moves)?;
        }
        let range = number(self.moves.len())..number(self.moves.len() + moves.len());
        self.moves.extend(moves);
        let summary = Summary { snapshots, violated: self.set_of(violated), moves: range };
        self.entries[start].summary = Some(summary);
        Ok(())
    }

    /// Adds the needed ones among moves that send the same.
    fn add_needed(&mut self, alike: &[Step], moves: &mut Vec<Step>) -> Result<(), Stop> {
        let mut open: Vec<Step> = alike.iter().rev().copied().collect();
        let mut kept: Vec<Step> = Vec::new();
        while let Some(step) = open.pop() {
            if open.len() % 64 == 63 {
                self.budget.check()?;
            }
            if alike.len() == 1 && self.snapshots.is_none() {
                kept.push(step);
                break;
            }
            self.walk(step.to)?;
            let later = self.silent_snapshots();
            let is_shown = |snapshot| {
                snapshot == 0
                    || self.lists.get(later).iter().any(|&one| self.stands_for(one, snapshot))
            };
            let ignores = is_planted(self.mutation, Mutation::MoveUnseen);
            let is_needed = |other: &Step| {
                let is_seen =
                    || self.stands_for(step.snapshot, other.snapshot) || is_shown(other.snapshot);
                !(self.was_walked(other.to) && (ignores || is_seen()))
            };
            open.retain(is_needed);
            kept.retain(is_needed);
            kept.push(Step {
                snapshot: if is_shown(step.snapshot) { 0 } else { step.snapshot },
                ..step
            });
        }
        moves.extend(kept);
        Ok(())
    }
}
