//! The search for stems as a system for [`search::cover`]: how its states are stored, and when one
//! covers another.
//!
//! Skipping covered states is the subsumption of coverability checking (Finkel and Schnoebelen,
//! *Well-structured transition systems everywhere!*, 2001,
//! <https://doi.org/10.1016/S0304-3975(00)00102-X>). Here, a state *covers* another if
//!
//! - it has the same local states, history and inputs so far,
//! - it has at least as many faults and inputs left, and
//! - it [represents](super::configurations) all real buffers that the other does.
//!
//! A *due* copy must arrive, whereas a *lasting* message can arrive any number of times or never.
//! Two states that differ only in lasting messages can be *joined*: we replace them by the state
//! with the union of these messages, which covers both. That can add runs, but loses none.
//!
//! # Example
//!
//! Take states that differ only in what is in flight from `a` to `b`. One in which `ping` is
//! lasting covers one with a due `ping`, and one with none. But in contrast to a search for safety,
//! the state with the due `ping` does not cover the state with none: a fair run has to deliver that
//! copy, so it cannot imitate a run in which `b` never gets a `ping`.
//!
//! If `yes` is lasting in one state and `no` in another, both are lasting in their join. There, `b`
//! can receive both even if no real run sends both, which is why counterexamples need a replay.

use super::configurations::{Configuration, Precision};
use super::ids::{ConfigurationId, GoalIndex, List, MessageId, StemStateId, TransitionId};
use super::observers::ObserverView;
use super::states::GlobalState;
use super::tables::{FairTables, TableAccess, TableQuery};
use crate::reduction::ReductionBug;
use bytemuck::{Pod, Zeroable, cast, cast_slice, cast_slice_mut};
use dedalus::plant_bug;
use rustc_hash::FxHashMap;
use search::cover::{CoverSearch, Expansion, MonotoneSystem, StateStore, WordOrder};
use search::system::OMEGA;
use search::system::SearchStop;
use search::words::{map_growth, number};
use semantics::mechanism::Mechanism;
use stepper::system::asynchronous::adversary::INITIAL_ADVERSARY_STATE;
use stepper::system::network::AddressedFact;

/// The number of states that are read from the store at a time.
pub(super) const FETCHED_AT_ONCE: usize = 1 << 10;

// The kinds of multisets by which states are compared, for `MonotoneSystem::multiset`.

/// The lower bound of a buffer: the copies that must arrive.
const MUST_ARRIVE: u32 = 0;
/// The upper bound of a buffer: the copies that can arrive.
const MAY_ARRIVE: u32 = 1;
/// The faults and inputs that are left.
const LIMITS_LEFT: u32 = 2;

/// A move with its faults.
#[derive(Debug, Clone, Copy, Default, Pod, Zeroable)]
#[repr(C)]
pub(super) struct StemMove {
    /// The last transition of the move.
    pub transition: TransitionId,
    /// The index for [`TableAccess::variant`].
    pub variant_index: u32,
}

/// A stored state begins with these words for each node. The first two come from its
/// [`super::configurations::ConfigurationEntry`], so that the store can compare them.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct NodeWords {
    class: List<u32>,
    coverable_due: List<MessageId>,
    configuration: ConfigurationId,
}

/// A stored state ends with these words.
#[derive(Clone, Copy, Pod, Zeroable)]
#[repr(C)]
struct SharedWords {
    inputs: List<AddressedFact>,
    history: u32,
    adversary: u32,
    /// The move that has led to the state, from which counterexamples are built.
    last_move: StemMove,
}

const SHARED_WORDS: usize = size_of::<SharedWords>() / size_of::<u32>();

fn node_words(state: &[u32]) -> &[NodeWords] {
    cast_slice(&state[..state.len() - SHARED_WORDS])
}

fn node_words_mut(state: &mut [u32]) -> &mut [NodeWords] {
    let end = state.len() - SHARED_WORDS;
    cast_slice_mut(&mut state[..end])
}

fn shared_words(state: &[u32]) -> SharedWords {
    let words: &[u32; SHARED_WORDS] =
        state.last_chunk().expect("internal error: a state without its shared words");
    cast(*words)
}

/// Reads a state that [`TableAccess::pack`] has written.
pub(super) fn unpack_state(words: &[u32]) -> GlobalState {
    let nodes = node_words(words).iter().map(|node| node.configuration).collect();
    let SharedWords { history, adversary, .. } = shared_words(words);
    GlobalState { nodes, history, adversary }
}

impl TableAccess<'_, '_> {
    /// Appends a state to `words`, in the form in which it is stored.
    pub(super) fn pack(
        &mut self,
        state: &GlobalState,
        last_move: StemMove,
        words: &mut Vec<u32>,
    ) -> Result<(), SearchStop> {
        let GlobalState { history, adversary, .. } = *state;
        let inputs = if adversary == INITIAL_ADVERSARY_STATE {
            List::EMPTY
        } else {
            self.ask(TableQuery::InputsTaken { adversary })?
        };

        for &configuration in &state.nodes {
            let entry = self.entry(configuration);
            let node =
                NodeWords { class: entry.class, coverable_due: entry.coverable_due, configuration };
            words.extend_from_slice(cast_slice(&[node]));
        }
        let shared = SharedWords { inputs, history, adversary, last_move };
        words.extend_from_slice(cast_slice(&[shared]));
        Ok(())
    }
}

/// The tables as a transition system.
#[derive(Debug)]
pub(super) struct StemSystem<'p> {
    pub tables: FairTables<'p>,
    /// Memoizes the goals of [`FairTables::snapshot_violations`].
    pub violations_by_view: FxHashMap<ObserverView, List<GoalIndex>>,
}

impl<'p> StemSystem<'p> {
    pub(super) fn new(tables: FairTables<'p>) -> Self {
        StemSystem { tables, violations_by_view: FxHashMap::default() }
    }

    /// Returns the goals that the global snapshots on the silent paths of a state violate.
    fn observed_violations(&mut self, state: &GlobalState) -> Result<List<GoalIndex>, SearchStop> {
        let view = TableAccess::Write(&mut self.tables).observer_view(state)?;
        if let Some(&goals) = self.violations_by_view.get(&view) {
            return Ok(goals);
        }

        let violations = self.tables.snapshot_violations(state)?;
        let goals = violations.by_goal.into_keys().collect();
        let goals = self.tables.steps.intern_set(goals);
        self.violations_by_view.insert(view, goals);
        Ok(goals)
    }

    /// Expands a state with memoized answers only. Returns `None` if one is missing.
    fn expand_from_memory(&self, state: &GlobalState, expansion: &mut Expansion) -> Option<()> {
        let mut access = TableAccess::Read(&self.tables);
        access.expand(state, expansion).ok()?;
        if self.tables.tests_every_snapshot {
            let view = access.observer_view(state).ok()?;
            let goals = *self.violations_by_view.get(&view)?;
            expansion.violated.extend(self.tables.steps.list(goals));
        }
        Some(())
    }

    /// Returns `[message, count]` for each distinct message of a sorted list.
    fn count_copies(&self, messages: List<MessageId>) -> Vec<[u32; 2]> {
        let groups = self.tables.steps.list(messages).chunk_by(MessageId::eq);
        groups.map(|copies| [copies[0].0, number(copies.len())]).collect()
    }

    /// Returns the multiset [`MAY_ARRIVE`], in which lasting messages have the count ω.
    fn upper_bound(&self, configuration: ConfigurationId) -> Vec<[u32; 2]> {
        let tables = &self.tables;
        let lasting = tables[configuration].lasting;
        let mut counts = self.count_copies(tables.entry(configuration).coverable_due);
        counts.retain(|&[message, _]| !tables.steps.contains(lasting, MessageId(message)));
        counts.extend(tables.steps.list(lasting).iter().map(|message| [message.0, OMEGA]));
        counts.sort_unstable();
        counts
    }

    /// Returns the multiset [`LIMITS_LEFT`].
    fn limits_left(&self, adversary_state: u32) -> Vec<[u32; 2]> {
        let Some(adversary) = &self.tables.steps.system.adversary else { return Vec::new() };
        let counts = adversary.faults_and_inputs_left(adversary_state).enumerate();
        counts.map(|(limit, count)| [number(limit), count]).collect()
    }
}

impl MonotoneSystem for StemSystem<'_> {
    fn expand(&mut self, words: &[u32], expansion: &mut Expansion) -> Result<(), SearchStop> {
        let state = unpack_state(words);
        TableAccess::Write(&mut self.tables).expand(&state, expansion)?;
        if self.tables.tests_every_snapshot {
            let goals = self.observed_violations(&state)?;
            expansion.violated.extend(self.tables.steps.list(goals));
        }
        Ok(())
    }

    fn try_expand(&self, words: &[u32], expansion: &mut Expansion) -> bool {
        let is_complete = self.expand_from_memory(&unpack_state(words), expansion).is_some();
        if !is_complete {
            expansion.clear();
        }
        is_complete
    }

    fn words(&self) -> Vec<WordOrder> {
        let mutation = self.tables.steps.mutation;

        // The fields of `NodeWords`.
        let class = WordOrder::Equal;
        let coverable_due = WordOrder::Fewer(MUST_ARRIVE);
        let configuration = match self.tables.learned.precision {
            Precision::Joined => WordOrder::Joined(MAY_ARRIVE),
            Precision::Separate => WordOrder::More(MAY_ARRIVE),
        };
        plant_bug!(mutation, ReductionBug::CoverDue, coverable_due = WordOrder::Ignored);
        plant_bug!(mutation, ReductionBug::CoverDue, configuration = WordOrder::More(MAY_ARRIVE));
        let mut words = [class, coverable_due, configuration].repeat(self.tables.node_count);

        // The fields of `SharedWords`.
        let inputs = WordOrder::Equal;
        let history = WordOrder::Equal;
        let adversary = WordOrder::More(LIMITS_LEFT);
        let last_move = [WordOrder::Ignored; 2];
        plant_bug!(mutation, ReductionBug::CoverFaults, adversary = WordOrder::Ignored);
        words.extend([inputs, history, adversary]);
        if !self.tables.reductions.uses(Mechanism::Covering) {
            words.fill(WordOrder::Equal);
        }
        words.extend(last_move);
        words
    }

    fn multiset(&self, kind: u32, word: u32) -> Vec<[u32; 2]> {
        match kind {
            MUST_ARRIVE => self.count_copies(List::from_word(word)),
            MAY_ARRIVE => self.upper_bound(ConfigurationId(word)),
            LIMITS_LEFT => self.limits_left(word),
            _ => unreachable!("internal error: an unknown kind of multiset"),
        }
    }

    fn join(&mut self, stored: &[u32], new: &mut [u32]) {
        let tables = &mut self.tables;
        for (stored_node, new_node) in node_words(stored).iter().zip(node_words_mut(new)) {
            if stored_node.configuration == new_node.configuration {
                continue;
            }
            let stored = tables[stored_node.configuration];
            let new = tables[new_node.configuration];
            let lasting = tables.steps.union(stored.lasting, new.lasting);
            new_node.configuration = tables.intern_configuration(Configuration { lasting, ..new });
        }
    }

    /// States with little progress go first, so that most joins happen before a state is expanded.
    fn priority(&self, words: &[u32]) -> u32 {
        let tables = &self.tables;
        node_words(words)
            .iter()
            .map(|node| tables.steps.local(tables[node.configuration].local).height)
            .fold(0, u32::saturating_add)
    }

    fn growth(&self) -> usize {
        self.tables.next_growth() + map_growth(&self.violations_by_view)
    }
}

/// Reads the states that the search for stems has stored.
pub(super) struct StoredStems<'a> {
    pub cover: &'a CoverSearch,
    store: &'a mut dyn StateStore,
}

/// A state on a path of the search for stems.
pub(super) struct StemPathEntry {
    pub state: GlobalState,
    /// The move that leads to it. For the initial state, this means nothing.
    pub last_move: StemMove,
}

/// A state that no other covers.
pub(super) struct UncoveredState {
    /// Its position in the argument of [`StoredStems::uncovered`].
    pub index: usize,
    pub state: GlobalState,
}

impl<'a> StoredStems<'a> {
    pub(super) fn new(cover: &'a CoverSearch, store: &'a mut dyn StateStore) -> Self {
        StoredStems { cover, store }
    }

    /// Returns the same reader with a shorter lifetime.
    pub(super) fn reborrow(&mut self) -> StoredStems<'_> {
        StoredStems::new(self.cover, self.store)
    }

    /// Returns the path from the initial state to `end`, including both.
    pub(super) fn path_to(&mut self, end: StemStateId) -> Result<Vec<StemPathEntry>, SearchStop> {
        let backward: Vec<StemStateId> = self.cover.path(end).collect();
        let words = self.cover.fetch(self.store, &backward)?.words;
        let rows = words.chunks_exact(words.len() / backward.len());
        let entry = |row| StemPathEntry {
            state: unpack_state(row),
            last_move: shared_words(row).last_move,
        };
        Ok(rows.rev().map(entry).collect())
    }

    /// Returns those of a nonempty list of states that nothing covers.
    pub(super) fn uncovered(
        &mut self,
        states: &[StemStateId],
    ) -> Result<Vec<UncoveredState>, SearchStop> {
        let fetched = self.cover.fetch(self.store, states)?;
        let rows = fetched.words.chunks_exact(fetched.words.len() / states.len());
        Ok(rows
            .enumerate()
            .filter(|&(index, _)| !fetched.is_covered[index])
            .map(|(index, row)| UncoveredState { index, state: unpack_state(row) })
            .collect())
    }
}
