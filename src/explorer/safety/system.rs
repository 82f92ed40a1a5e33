//! A program as a monotone system, whose transitions are the moves of its nodes.
//!
//! States have the words of [`Asynchronous`](crate::system::asynchronous::Asynchronous). A snapshot
//! is 0 if the node needs none beside those of its silent paths.
//!
//! **Covering.** A state covers another if both have the same local states, history, crashes and
//! ordered channels, and if it has at least their snapshots, messages, timers, and faults and
//! inputs that are left. No step needs a message or a timer to be absent, and no message has to be
//! delivered. So it can take the same local steps, and covers their results.
//!
//! **Acceleration.** A loop that adds copies of a message adds them each time. If it also renames
//! the state, a multiple of it does not, and adds these copies and their images. A timer has one
//! copy at most, and is never accelerated.

use super::node_states::{FAILURE, NodeState, NodeStates, Sent, Step, Summary};
use crate::eval::store::FactId;
use crate::reduction::Mutation;
use crate::reduction::renaming::{Missing, Scratch};
use crate::system::asynchronous::parts::{Part, Parts as _};
use crate::system::asynchronous::{buffer, local, set_buffer};
use crate::system::local::LocalId;
use crate::system::network::traffic::Traffic;
use dedalus::mutation::is_planted;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::checkpoint::{Reader, Writer};
use search::cover::{Cover, Expansion, Monotone, Word};
use search::system::{BufferId, OMEGA, Stop, System as _};
use search::words::map_growth;
use semantics::budget::Bound;
use std::io;

/// If the snapshots of one state have more combinations, the program needs another search.
const MAX_COMBINATIONS: usize = 1 << 18;

/// The kinds of multisets in a state.
const BUFFER: u32 = 0;
const SNAPSHOT: u32 = 1;
const ADVERSARY: u32 = 2;

/// A node in a local state, whose buffer gets the messages of another buffer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Reception {
    node: NodeId,
    local: LocalId,
    buffer: BufferId,
    sent: BufferId,
}

/// A result that [`Tables::compute`] must add first.
#[derive(Debug)]
pub enum Need {
    Summary(NodeState),
    /// What observers find in these snapshots ([`Tables::view`]).
    Verdict(Box<[u32]>),
    /// The buffer after a reception.
    Reception(Reception),
    Renaming(Missing),
}

/// The moves of a program, and what they do to states.
#[derive(Debug)]
pub struct Tables<'p> {
    pub node_states: NodeStates<'p>,
    nodes: usize,
    receptions: FxHashMap<Reception, BufferId>,
    /// For each view, the number of the set of goals that it violates.
    verdicts: FxHashMap<Box<[u32]>, u32>,
    scratch: Scratch,
}

impl<'p> Tables<'p> {
    pub fn new(node_states: NodeStates<'p>) -> Self {
        Tables {
            nodes: node_states.system.nodes(),
            node_states,
            receptions: FxHashMap::default(),
            verdicts: FxHashMap::default(),
            scratch: Scratch::default(),
        }
    }

    /// Returns a search that starts in the initial state.
    pub fn start(&mut self) -> Cover {
        let mut state = Vec::new();
        self.node_states.system.initial(&mut state);
        Cover::new(self, state)
    }

    /// Forgets what depends on which messages are dead.
    pub fn clear(&mut self) {
        self.node_states.clear();
        self.receptions.clear();
    }

    pub fn save(&self, to: &mut Writer) -> io::Result<()> {
        self.node_states.save(to)?;
        to.put(&self.verdicts)
    }

    pub fn restore(&mut self, from: &mut Reader) -> io::Result<()> {
        self.node_states.restore(from)?;
        self.verdicts = from.get()?;
        Ok(())
    }

    /// Calls `attempt` until it has all that it needs.
    pub fn retry<T>(
        &mut self,
        mut attempt: impl FnMut(&Self) -> Result<T, Need>,
    ) -> Result<T, Stop> {
        loop {
            match attempt(self) {
                Ok(result) => return Ok(result),
                Err(need) => self.compute(need)?,
            }
        }
    }

    #[inline(never)]
    fn compute(&mut self, need: Need) -> Result<(), Stop> {
        let node_states = &mut self.node_states;
        match need {
            Need::Summary(node_state) => node_states.summarize(node_state)?,
            Need::Verdict(view) => {
                let mut violated = Vec::new();
                let count = self.observe(&view, |_, goals| violated.extend(goals))?;
                self.node_states.work += count;
                self.verdicts.insert(view, self.node_states.set_of(violated));
            }
            Need::Reception(key @ Reception { node, local, buffer, sent }) => {
                let all = node_states.system.tables_mut().1.append(buffer, sent);
                self.receptions.insert(key, node_states.prune(node, local, all)?);
            }
            Need::Renaming(missing) => {
                if let Some(renaming) = &mut node_states.renaming {
                    renaming.compute(&mut node_states.system, missing);
                }
            }
        }
        Ok(())
    }

    #[inline]
    pub fn summary(&self, state: &[u32], node: NodeId) -> Result<&Summary, Need> {
        let node_state = self.node_states.of(state, node);
        self.node_states.summary(&node_state).ok_or(Need::Summary(node_state))
    }

    /// Returns all that observers can see in a state: for each node its set of silent snapshots,
    /// and then the words of the state from its snapshots on.
    pub fn view(&self, state: &[u32]) -> Result<Vec<u32>, Need> {
        let mut view = Vec::with_capacity(state.len());
        for node in NodeId::range(self.nodes) {
            view.push(self.summary(state, node)?.snapshots);
        }
        view.extend_from_slice(&state[2 * self.nodes..]);
        Ok(view)
    }

    /// Calls `found` with each combination of snapshots in a view that violates goals. Returns the
    /// number of all combinations.
    pub fn observe(
        &mut self,
        view: &[u32],
        mut found: impl FnMut(&[u32], Vec<u32>),
    ) -> Result<usize, Stop> {
        let node_states = &mut self.node_states;
        let nodes = self.nodes;
        let shown = |node: usize| {
            let silent = node_states.lists.get(view[node]);
            let is_needed =
                |&own: &u32| !silent.iter().any(|&other| node_states.stands_for(other, own));
            let own = Some(view[nodes + node]).filter(is_needed);
            own.into_iter()
                .chain(silent.iter().copied())
                .filter(|&snapshot| snapshot != 0)
                .collect()
        };
        let options: Vec<Vec<u32>> = (0..nodes).map(shown).collect();
        if options.iter().any(Vec::is_empty) {
            return Ok(0);
        }
        if options.iter().fold(1usize, |all, shown| all.saturating_mul(shown.len()))
            > MAX_COMBINATIONS
        {
            return Err(Bound::Copies.into());
        }
        let mut state = [&vec![0; 2 * nodes], &view[nodes..]].concat();
        let mut digits = vec![0; nodes];
        let mut count = 0usize;
        loop {
            for node in 0..nodes {
                state[2 * nodes + node] = options[node][digits[node]];
            }
            match node_states.system.observed_violations(&state) {
                Ok(goals) if goals.is_empty() => {}
                Ok(goals) => found(&state[2 * nodes..3 * nodes], goals),
                Err(Stop::RuntimeError { .. }) => {
                    found(&state[2 * nodes..3 * nodes], vec![FAILURE])
                }
                Err(bound) => return Err(bound),
            }
            count += 1;
            if count.is_multiple_of(256) {
                node_states.check_limits(count)?;
            }
            let Some(node) = (0..nodes).find(|&node| digits[node] + 1 < options[node].len()) else {
                return Ok(count);
            };
            digits[node] += 1;
            digits[..node].fill(0);
        }
    }

    /// Writes the goals that a state violates.
    fn judge(&self, state: &[u32], violated: &mut Vec<u32>) -> Result<(), Need> {
        violated.clear();
        for node in NodeId::range(self.nodes) {
            violated.extend(self.node_states.lists.get(self.summary(state, node)?.violated));
        }
        if self.node_states.snapshots.is_some() {
            let view = self.view(state)?;
            let goals =
                self.verdicts.get(&view[..]).ok_or_else(|| Need::Verdict(view[..].into()))?;
            violated.extend(self.node_states.lists.get(*goals));
        }
        Ok(())
    }

    /// Writes the state after a move into `next`. Returns the number of the permutation that has
    /// renamed it.
    #[inline]
    pub fn follow(
        &self,
        state: &[u32],
        (node, last): (NodeId, &Step),
        next: &mut [u32],
        scratch: &mut Scratch,
    ) -> Result<u32, Need> {
        next.copy_from_slice(state);
        self.node_states.write(last.to, next);
        if let Some(first) = self.node_states.snapshots {
            next[first + node.index()] = last.snapshot;
        }
        for &Sent { to, messages } in self.node_states.sent(last) {
            let key = Reception {
                node: to,
                local: local(next, to),
                buffer: buffer(next, to),
                sent: messages,
            };
            set_buffer(next, to, *self.receptions.get(&key).ok_or(Need::Reception(key))?);
        }
        self.node_states
            .renaming
            .as_ref()
            .map_or(Ok(0), |renaming| renaming.represent(next, scratch).map_err(Need::Renaming))
    }

    /// Appends the successors of a state that are not in `successors` yet.
    fn add_successors(
        &self,
        state: &[u32],
        successors: &mut Vec<u32>,
        scratch: &mut Scratch,
    ) -> Result<(), Need> {
        let mut known = successors.len() / state.len();
        for node in NodeId::range(self.nodes) {
            let moves = self.node_states.moves(self.summary(state, node)?);
            for last in moves.iter().skip(known) {
                let start = successors.len();
                successors.resize(start + state.len(), 0);
                let followed = self.follow(state, (node, last), &mut successors[start..], scratch);
                followed.inspect_err(|_| successors.truncate(start))?;
            }
            known = known.saturating_sub(moves.len());
        }
        Ok(())
    }
}

impl Monotone for Tables<'_> {
    fn expand(&mut self, state: &[u32], expansion: &mut Expansion) -> Result<(), Stop> {
        self.retry(|tables| tables.judge(state, &mut expansion.violated))?;
        let mut scratch = std::mem::take(&mut self.scratch);
        self.retry(|tables| tables.add_successors(state, &mut expansion.successors, &mut scratch))?;
        self.scratch = scratch;
        Ok(())
    }

    fn try_expand(&self, state: &[u32], expansion: &mut Expansion) -> bool {
        self.add_successors(state, &mut expansion.successors, &mut Scratch::default()).is_ok()
            && self.judge(state, &mut expansion.violated).is_ok()
    }

    fn words(&self) -> Vec<Word> {
        let kind = |part: Part| match part {
            Part::Buffer(_) if !self.node_states.system.is_ordered() => Word::More(BUFFER),
            Part::Snapshot(_) => Word::More(SNAPSHOT),
            Part::Adversary => Word::More(ADVERSARY),
            Part::Local(_) | Part::Buffer(_) | Part::History => Word::Equal,
        };
        self.node_states.system.parts().into_iter().map(kind).collect()
    }

    fn multiset(&self, kind: u32, word: u32) -> Vec<[u32; 2]> {
        let system = &self.node_states.system;
        let is = |mistake| is_planted(self.node_states.mutation, mistake);
        match (kind, system.traffic(), &system.adversary) {
            (BUFFER, Traffic::Any(buffers), _) => {
                let max_copies = if is(Mutation::CoverCopies) { 1 } else { OMEGA };
                buffers
                    .contents(BufferId(word))
                    .map(|(fact, copies)| [fact.0, copies.min(max_copies)])
                    .collect()
            }
            (SNAPSHOT, ..) if word != 0 && !is(Mutation::CoverUnseen) => vec![[word, 1]],
            (ADVERSARY, _, Some(adversary)) => {
                // A number and its complement are both at least those of another number only if the
                // two are equal.
                let status =
                    |node| (0..2).map(move |half| (node, half, adversary.node_status(word, node)));
                let statuses =
                    NodeId::range(self.nodes).flat_map(status).map(|(node, half, status)| {
                        [2 * node.0 + half, if half == 0 { status } else { !status }]
                    });
                let left = (2 * self.nodes as u32..)
                    .zip(adversary.left(word))
                    .filter(|_| !is(Mutation::CoverFaults));
                statuses.chain(left.map(<[u32; 2]>::from)).filter(|&[_, count]| count > 0).collect()
            }
            _ => Vec::new(),
        }
    }

    fn accelerate(&mut self, earlier: &[u32], later: &mut [u32]) -> bool {
        let program = self.node_states.system.program();
        let is_careless = is_planted(self.node_states.mutation, Mutation::Accelerated);
        let (steps, Traffic::Any(buffers)) = self.node_states.system.tables_mut() else {
            return false;
        };
        let mut is_changed = false;
        for node in program.node_ids() {
            let exact = buffer(later, node);
            let grown = buffers.covered(buffer(earlier, node), exact).unwrap_or_default();
            let is_pumped = |fact: FactId| {
                (grown.contains(&fact) || is_careless)
                    && !program.is_timer(steps.fact(fact).relation)
            };
            let limit = |(fact, copies)| (fact, if is_pumped(fact) { OMEGA } else { copies });
            let accelerated = buffers.number_of(buffers.contents(exact).map(limit).collect());
            set_buffer(later, node, accelerated);
            is_changed |= accelerated != exact;
        }
        is_changed
    }

    fn growth(&self) -> usize {
        self.node_states.growth() + map_growth(&self.receptions) + map_growth(&self.verdicts)
    }
}
