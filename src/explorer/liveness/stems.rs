//! The search for stems, as a system for [`search::cover`].
//!
//! A state covers another if it stands for all its real buffers, and has the same local states,
//! history and inputs, and at least as many faults and inputs left. Two states that differ only in
//! lasting messages can be joined, because the state with their union covers both.

use super::Precision;
use super::configurations::{Configuration, Sending};
use super::ids::{ConfigurationId, List, LocalRef, MessageId};
use super::moves::{Kind, Summary, Transition};
use super::states::State;
use super::steps::FAILURE;
use super::tables::{Access, Query, Tables};
use crate::Inline;
use crate::reduction::Mutation;
use bytemuck::cast_slice;
use dedalus::program::NodeId;
use rustc_hash::FxHashMap;
use search::cover::{Expansion, Monotone, Word};
use search::system::{OMEGA, Stop};
use search::words::{map_growth, number};
use semantics::budget::Bound;

/// The kinds of multisets in a state: the lower and the upper bound of a buffer, and what is left
/// of the limits.
const OWED: u32 = 0;
const POSSIBLE: u32 = 1;
const LEFT: u32 = 2;

/// The first word of a note says what the others are: an eager transition, or the nodes of a
/// persistent set.
pub const EAGER: u32 = 0;
pub const PERSISTENT: u32 = 1;
/// This note has no other words, and says that some message is due twice.
pub const COPIES: u32 = 2;

/// If the snapshots of one state have more combinations, the program needs the reference search.
const MAX_COMBINATIONS: usize = 1 << 18;

/// The last transition of a move, and the index of its variant.
#[derive(Debug, Clone, Copy, Default)]
pub struct Move {
    pub transition: u32,
    pub variant: u32,
}

/// The tables as a transition system.
#[derive(Debug)]
pub struct Stems<'p> {
    pub tables: Tables<'p>,
    /// The goals that observers find violated, by the set of snapshots of each node and the
    /// history.
    pub observed: FxHashMap<Vec<u32>, List>,
}

/// Returns the state that some words stand for, and the move that has led to it.
pub fn unpack(words: &[u32]) -> (State, Move) {
    let Some((nodes, &[_, history, adversary, transition, variant])) = words.split_last_chunk()
    else {
        unreachable!("internal error: a state without its shared words");
    };
    let nodes = nodes
        .as_chunks()
        .0
        .iter()
        .map(|&[_, _, configuration]| ConfigurationId(configuration))
        .collect();
    (State { nodes, history, adversary }, Move { transition, variant })
}

/// Iterates over all ways to take one member of each list.
pub fn combinations<T: Copy>(lists: &[Vec<T>]) -> impl ExactSizeIterator<Item = Vec<T>> {
    let count = lists.iter().fold(1usize, |count, list| count.saturating_mul(list.len()));
    (0..count).map(move |mut index| {
        let pick = |list: &Vec<T>| {
            let member = list[index % list.len()];
            index /= list.len();
            member
        };
        lists.iter().map(pick).collect()
    })
}

impl Access<'_, '_> {
    /// Appends the words of a state.
    pub fn pack(&mut self, state: &State, last: Move, words: &mut Vec<u32>) -> Result<(), Bound> {
        let inputs = if state.adversary == 0 {
            0
        } else {
            self.ask(Query::Inputs { adversary: state.adversary })?
        };
        for &configuration in &state.nodes {
            let entry = self.entry(configuration);
            words.extend([entry.class.0, entry.owed.0, configuration.0]);
        }
        words.extend([inputs, state.history, state.adversary, last.transition, last.variant]);
        Ok(())
    }

    /// Returns the last transitions of the moves that the search takes in a state.
    fn select(&mut self, state: &State, expansion: &mut Expansion) -> Result<Inline<u32>, Bound> {
        let reorders = self.may_reorder && !self.learned.counts_orbits;
        if reorders
            && self.reductions.eager
            && let Some(transition) = self.eager_transition(state)?
        {
            expansion.notes.push(vec![EAGER, transition]);
            return Ok(Inline::from_elem(transition, 1));
        }
        let mut moves = Inline::new();
        for &configuration in &state.nodes {
            let Summary { moves: own, violated, .. } =
                self.ask_for(Query::Summary { configuration })?;
            expansion.violated.extend(self.steps.list(violated));
            moves.push(own);
        }
        let counts: Inline<usize> = moves.iter().map(|&own| self.steps.list(own).len()).collect();
        let held = if reorders && self.reductions.persistent {
            self.persistent_set(state, &counts)?
        } else {
            None
        };
        let [.., crashes] = self.faults_left(state.adversary);
        let mut selected = Inline::new();
        for node in NodeId::range(self.nodes)
            .filter(|&node| held.as_ref().is_none_or(|held| held.contains(&node)))
        {
            selected.extend_from_slice(self.steps.list(moves[node.index()]));
            if crashes > 0 {
                selected.extend(self.silent_step(state.nodes[node])?);
            }
        }
        expansion.notes.extend(held.map(|held| [&[PERSISTENT], cast_slice(&held)].concat()));
        Ok(selected)
    }

    /// Returns whether the known steps still justify the partial expansion that a note describes.
    pub fn is_justified(&mut self, state: &State, note: &[u32]) -> Result<bool, Bound> {
        match *note {
            _ if self.steps.has_bug(Mutation::StaleReductions) => Ok(true),
            [EAGER, transition] => self.is_eager(state, transition),
            _ => self.is_persistent(state, cast_slice(&note[1..])),
        }
    }

    /// Returns a transition that stands for all silent ones in which a node could crash, unless a
    /// move does.
    fn silent_step(&mut self, start: ConfigurationId) -> Result<Option<u32>, Bound> {
        let idle = self.entry(start).transitions.clone().and_then(|mut all| all.next());
        match idle.map(|idle| self.transition(idle)) {
            Some(Transition { kind: Kind::Silent, .. }) => Ok(idle),
            // A crash can lose all that the idle step sends, but not what it records.
            Some(Transition { step, .. }) if self.steps[step].effect.recorded.is_some() => {
                self.write()?.find_transition(start, &|tables, Transition { step, kind, .. }| {
                    kind == Kind::Silent
                        && tables.steps[step].action == super::steps::Action::Evaluate
                })
            }
            _ => Ok(None),
        }
    }

    fn expand(&mut self, state: &State, expansion: &mut Expansion) -> Result<(), Bound> {
        expansion.clear();
        if state.nodes.iter().any(|&configuration| self.entry(configuration).has_copies) {
            expansion.notes.push(vec![COPIES]);
        }
        let mut next = state.clone();
        let mut done = Vec::new();
        for transition in self.select(state, expansion)? {
            let Transition { to, step, kind, .. } = self.transition(transition);
            let node = self.steps.node(step);
            for index in 0.. {
                let Some(variant) = self.variant(state, step, index)? else { break };
                // Lasting messages can be lost or doubled anyway.
                if kind == Kind::Free && index > 0 && !variant.crashes {
                    continue;
                }
                next.nodes.copy_from_slice(&state.nodes);
                next.history = state.history;
                self.take(&mut next, transition, variant, Sending::Once)?;
                done.clone_from(&state.nodes);
                done[node] = to;
                // A free step that adds nothing ends where a silent path does.
                if kind == Kind::Free && next.nodes == done && next.history == state.history {
                    continue;
                }
                done[node] = state.nodes[node];
                self.saturate(&mut next, &mut done, None)?;
                self.represent(&mut next, step)?;
                self.pack(&next, Move { transition, variant: index }, &mut expansion.successors)?;
            }
        }
        Ok(())
    }

    /// Returns the key of a state in [`Stems::observed`].
    fn view(&mut self, state: &State) -> Result<Vec<u32>, Bound> {
        let shown = |&configuration: &ConfigurationId| {
            self.ask_for(Query::Summary { configuration })
                .map(|summary: Summary| summary.snapshots.0)
        };
        state.nodes.iter().map(shown).chain([Ok(state.history)]).collect()
    }
}

impl Tables<'_> {
    /// Returns the first transition after a silent path from `start` that passes a test.
    pub fn find_transition(
        &mut self,
        start: ConfigurationId,
        test: &dyn Fn(&Self, Transition) -> bool,
    ) -> Result<Option<u32>, Bound> {
        for (configuration, _) in self.closure(start)? {
            if let Some(found) =
                self.transitions(configuration)?.find(|&index| test(self, self.transition(index)))
            {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    /// Returns the `never` properties that the snapshots on the silent paths of a state violate,
    /// each with such a snapshot.
    pub fn observe(&mut self, state: &State) -> Result<Vec<(u32, Vec<u32>)>, Bound> {
        let view = Access::Write(self).view(state)?;
        let shown: Vec<Vec<u32>> = view[..self.nodes]
            .iter()
            .map(|&set| self.steps.list(List::from_word(set)).to_vec())
            .collect();
        if combinations(&shown).len() > MAX_COMBINATIONS {
            return Err(Bound::Copies);
        }
        let mut found: Vec<(u32, Vec<u32>)> = Vec::new();
        for snapshots in combinations(&shown) {
            for goal in self.contradicted(&snapshots, state)? {
                let counts = goal == FAILURE
                    || !self.steps.program.properties[goal as usize].kind.is_eventual();
                if counts && found.iter().all(|known| known.0 != goal) {
                    found.push((goal, snapshots.clone()));
                }
            }
        }
        Ok(found)
    }

    /// Marks the messages as pumped of which a part of `path` adds copies, if it ends with the
    /// local states with which it starts and with no fewer copies of anything. A fixed limit on
    /// copies would not do: a node that adds up eight real copies of a message would count forever
    /// if the fifth one made it lasting. Returns whether a mark is new.
    pub fn find_pumped(&mut self, path: &[State]) -> bool {
        let mut is_new = false;
        let mut earlier: FxHashMap<(Vec<LocalRef>, u32), Vec<Vec<MessageId>>> =
            FxHashMap::default();
        for state in path {
            let locals = state.nodes.iter().map(|&one| self[one].local).collect();
            let mut due: Vec<MessageId> = state
                .nodes
                .iter()
                .flat_map(|&one| self.due(one))
                .map(|copy| copy.message)
                .collect();
            due.sort_unstable();
            let count = |due: &[MessageId], id: MessageId| {
                due.partition_point(|&one| one <= id) - due.partition_point(|&one| one < id)
            };
            let lasts = |id: MessageId| {
                self.steps.contains(self[state.nodes[self.steps.message(id).to]].lasting, id)
            };
            let alike = earlier.entry((locals, state.adversary)).or_default();
            let mut pumped: Vec<MessageId> = Vec::new();
            for old in alike
                .iter()
                .filter(|old| old.iter().all(|&id| lasts(id) || count(old, id) <= count(&due, id)))
            {
                pumped.extend(due.iter().filter(|&&id| count(old, id) < count(&due, id)));
            }
            for id in pumped {
                is_new |= !std::mem::replace(&mut self.steps.table.messages[id].is_pumped, true);
            }
            alike.push(due);
        }
        is_new
    }
}

impl Monotone for Stems<'_> {
    fn expand(&mut self, words: &[u32], expansion: &mut Expansion) -> Result<(), Stop> {
        let (state, _) = unpack(words);
        Access::Write(&mut self.tables).expand(&state, expansion)?;
        if self.tables.tests_snapshots {
            let view = Access::Write(&mut self.tables).view(&state)?;
            if !self.observed.contains_key(&view) {
                let goals =
                    self.tables.observe(&state)?.into_iter().map(|(goal, _)| goal).collect();
                self.observed.insert(view.clone(), self.tables.steps.set(goals));
            }
            expansion.violated.extend(self.tables.steps.list(self.observed[&view]));
        }
        Ok(())
    }

    fn try_expand(&self, words: &[u32], expansion: &mut Expansion) -> bool {
        let (state, _) = unpack(words);
        let mut access = Access::Read(&self.tables);
        let mut is_complete = access.expand(&state, expansion).is_ok();
        if is_complete && self.tables.tests_snapshots {
            let goals = access.view(&state).ok().and_then(|view| self.observed.get(&view));
            expansion
                .violated
                .extend(goals.into_iter().flat_map(|&goals| self.tables.steps.list(goals)));
            is_complete = goals.is_some();
        }
        if !is_complete {
            expansion.clear();
        }
        is_complete
    }

    fn words(&self) -> Vec<Word> {
        let has_bug = |bug| self.tables.steps.has_bug(bug);
        let joins =
            self.tables.learned.precision == Precision::Joined && !has_bug(Mutation::CoverDue);
        let owed = if has_bug(Mutation::CoverDue) { Word::Ignored } else { Word::Fewer(OWED) };
        let possible = if joins { Word::Joined(POSSIBLE) } else { Word::More(POSSIBLE) };
        let left = if has_bug(Mutation::CoverFaults) { Word::Ignored } else { Word::More(LEFT) };
        let mut words = [Word::Equal, owed, possible].repeat(self.tables.nodes);
        words.extend([Word::Equal, Word::Equal, left, Word::Ignored, Word::Ignored]);
        words
    }

    fn multiset(&self, kind: u32, word: u32) -> Vec<[u32; 2]> {
        let steps = &self.tables.steps;
        let counted = |list| {
            steps
                .list(list)
                .chunk_by(MessageId::eq)
                .map(|copies| [copies[0].0, number(copies.len())])
        };
        match kind {
            OWED => counted(List::from_word(word)).collect(),
            POSSIBLE => {
                let entry = self.tables.entry(ConfigurationId(word));
                let lasting = entry.configuration.lasting;
                let due = counted(entry.owed)
                    .filter(|&[message, _]| !steps.contains(lasting, MessageId(message)));
                let mut all: Vec<_> = due
                    .chain(steps.list(lasting).iter().map(|&message| [message.0, OMEGA]))
                    .collect();
                all.sort_unstable();
                all
            }
            _ => (0..)
                .zip(steps.system.adversary.iter().flat_map(|adversary| adversary.left(word)))
                .map(Into::into)
                .collect(),
        }
    }

    fn join(&mut self, stored: &[u32], new: &mut [u32]) {
        let tables = &mut self.tables;
        for at in (0..tables.nodes).map(|node| 3 * node + 2) {
            if stored[at] != new[at] {
                let [old, added] = [stored[at], new[at]].map(|word| tables[ConfigurationId(word)]);
                let both =
                    [tables.steps.list(old.lasting), tables.steps.list(added.lasting)].concat();
                let lasting = tables.steps.set(both);
                new[at] = tables.number(Configuration { lasting, ..added }).0;
            }
        }
    }

    /// States with little progress go first, so that most joins happen before a state is expanded.
    fn priority(&self, words: &[u32]) -> u32 {
        let height = |node: usize| {
            self.tables.steps.local(self.tables[ConfigurationId(words[3 * node + 2])].local).height
        };
        (0..self.tables.nodes).map(height).fold(0, u32::saturating_add)
    }

    fn growth(&self) -> usize {
        self.tables.next_growth() + map_growth(&self.observed)
    }
}
