//! Stores reachable states, and finds one that matches a cube.

use crate::cubes::{self, Aspect, Cube, CubeMatcher, NumericFacts, RelationAspect};
use bitvec::vec::BitVec;
use itertools::Itertools as _;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

/// The search for a match tries this many states that have matched other cubes, and then goes
/// through all states in strides of that length.
const MAX_REFUTING: usize = 256;
const STRIDE: usize = 16;

/// The number of further states that a hasty search tries.
const STATES_IN_HASTE: usize = 800;

/// The number of states that tell which columns determine the others.
const STATES_FOR_KEYS: usize = 400;

/// The states about which a cube makes a claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StateScope {
    All,
    /// The last states of the runs that have come to rest.
    AtRest,
}

/// What the sampled states have in one table. The bits stand for these states.
#[derive(Default)]
struct TableIndex {
    is_filled: BitVec<u64>,
    /// Whether it differs from the state before.
    has_changed: BitVec<u64>,
    /// The values of each column.
    columns: Vec<BTreeSet<i64>>,
}

/// Some reachable states.
#[derive(Default)]
pub(crate) struct StateIndex {
    pub states: Vec<NumericFacts>,
    at_rest: Vec<usize>,
    tables: BTreeMap<RelationAspect, TableIndex>,
    /// The indices of the states that have matched cubes, the latest first.
    refuting: RefCell<Vec<usize>>,
    /// The results of [`Self::is_ambiguous`].
    ambiguous: RefCell<BTreeMap<(RelationAspect, Vec<usize>), bool>>,
}

impl StateIndex {
    /// Adds a state in which a run has come to rest.
    pub(crate) fn add_at_rest(&mut self, state: NumericFacts) {
        self.at_rest.push(self.states.len());
        self.add(state);
    }

    /// Adds a state. The search is fastest if it shares most of its tables with the previous one.
    pub(crate) fn add(&mut self, state: NumericFacts) {
        let count = self.states.len();
        let previous = self.states.last();
        for &table in state.rows.keys() {
            self.tables.entry(table).or_default();
        }
        for (table, index) in &mut self.tables {
            let rows = state.rows.get(table);
            let before = previous.and_then(|previous| previous.rows.get(table));
            let has_changed = rows.map(Rc::as_ptr) != before.map(Rc::as_ptr);
            index.is_filled.resize(count, false);
            index.is_filled.push(rows.is_some_and(|rows| !rows.is_empty()));
            index.has_changed.resize(count, false);
            index.has_changed.push(has_changed);

            if has_changed && !matches!(table.0, Aspect::Sent | Aspect::Latest) {
                for row in state.rows_of(*table) {
                    index.columns.resize(row.values.len(), BTreeSet::new());
                    for (seen, &value) in index.columns.iter_mut().zip(&*row.values) {
                        seen.insert(value);
                    }
                }
            }
        }
        self.states.push(state);
    }

    /// Returns the values that a column of a table has had, if it has had any.
    pub(crate) fn values_in(&self, table: RelationAspect, column: usize) -> Option<&BTreeSet<i64>> {
        let table = match table {
            (Aspect::Sent, predicate) => (Aspect::Flying, predicate),
            (Aspect::Latest, predicate) => (Aspect::Ever, predicate),
            other => other,
        };
        self.tables.get(&table)?.columns.get(column)
    }

    /// Whether two rows of a table have agreed on some columns, and differed in another one of the
    /// first `width`. It looks at only some of the states.
    pub(crate) fn is_ambiguous(
        &self,
        table: RelationAspect,
        columns: &[usize],
        width: usize,
    ) -> bool {
        let has_twins = |state: &NumericFacts| {
            state.rows_of(table).iter().array_combinations().any(|[first, second]| {
                let is_same = |column: usize| first.values[column] == second.values[column];
                columns.iter().copied().all(is_same) && !(0..width).all(is_same)
            })
        };
        let mut states = self.states.iter().step_by(1 + self.states.len() / STATES_FOR_KEYS);
        let mut known = self.ambiguous.borrow_mut();
        *known.entry((table, columns.to_vec())).or_insert_with(|| states.any(has_twins))
    }

    /// Whether some state has a row in a table.
    pub(crate) fn has_rows(&self, table: RelationAspect) -> bool {
        self.tables.get(&table).is_some_and(|index| index.is_filled.any())
    }

    /// Returns the indices of the states that could be the first in a row to match a cube: they
    /// have rows for all its positive atoms, and differ from the state before in what it reads.
    pub(super) fn candidates(&self, cube: &Cube, scope: StateScope) -> Vec<usize> {
        if scope == StateScope::AtRest {
            return self.at_rest.clone();
        }
        let index_of = |(aspect, predicate): RelationAspect| {
            let aspect = if aspect == Aspect::Sometime { Aspect::Ever } else { aspect };
            self.tables.get(&(aspect, predicate))
        };

        let mut states = BitVec::<u64>::repeat(false, self.states.len());
        if let Some(mut first) = states.first_mut() {
            *first = true;
        }
        for index in cubes::tables(cube).filter_map(index_of) {
            let words = states.as_raw_mut_slice().iter_mut().zip(index.has_changed.as_raw_slice());
            words.for_each(|(word, changed)| *word |= changed);
        }
        for &(table, _) in &cube.present {
            let Some(index) = index_of(table) else { return Vec::new() };
            let words = states.as_raw_mut_slice().iter_mut().zip(index.is_filled.as_raw_slice());
            words.for_each(|(word, filled)| *word &= filled);
        }
        states.iter_ones().collect()
    }

    /// Returns a state in which the cube of a matcher has a match, unless the matcher first makes
    /// this many visits.
    pub(crate) fn find_match(
        &self,
        matcher: &mut CubeMatcher,
        scope: StateScope,
        max_visits: u64,
    ) -> Option<&NumericFacts> {
        let candidates = self.candidates(&matcher.cube, scope);
        matcher.visits += candidates.len() as u64 / 8;

        // Neighbors are much alike.
        let spread =
            (0..STRIDE).flat_map(|offset| candidates.iter().rev().skip(offset).step_by(STRIDE));
        self.first_match(matcher, scope, spread.copied(), max_visits)
    }

    /// Like [`Self::find_match`], but it tries few states. These are always the same, and so stay
    /// in the processor's cache.
    pub(crate) fn find_match_hastily(&self, matcher: &mut CubeMatcher) -> Option<&NumericFacts> {
        let some = (0..self.states.len()).step_by(1 + self.states.len() / STATES_IN_HASTE);
        self.first_match(matcher, StateScope::All, some, u64::MAX)
    }

    fn first_match(
        &self,
        matcher: &mut CubeMatcher,
        scope: StateScope,
        candidates: impl Iterator<Item = usize>,
        max_visits: u64,
    ) -> Option<&NumericFacts> {
        // Few states refute most guesses.
        let mut refuting = self.refuting.borrow_mut();
        let known = if scope == StateScope::All { &refuting[..] } else { &[] };
        let mut indices = known.iter().copied().chain(candidates);
        let found =
            indices.find(|&it| matcher.visits < max_visits && matcher.matches(&self.states[it]))?;

        refuting.retain(|&other| other != found);
        refuting.insert(0, found);
        refuting.truncate(MAX_REFUTING);
        Some(&self.states[found])
    }

    /// Whether a search with a limit on its effort finds a state that matches a cube.
    pub(crate) fn has_match(&self, cube: &Cube) -> bool {
        const MAX_VISITS: u64 = 20_000_000;
        self.find_match(&mut CubeMatcher::new(cube), StateScope::All, MAX_VISITS).is_some()
    }
}
