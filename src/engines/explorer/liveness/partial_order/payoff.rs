//! Switches partial-order reduction off if it costs much and saves hardly any states.
//!
//! The reduction leaves out moves, but other paths may lead to the same states. That happens if it
//! applies only late in a run, for example after the last restart. Its tests can then take most of
//! the time in vain. So once a search is large, we look at some of the moves that it has left out.
//!
//! Taking all moves is always sound, and the states that were reduced are still confirmed.

use crate::liveness::FairSearch;
use crate::liveness::states::GlobalState;
use crate::liveness::stems::unpack_state;
use crate::liveness::tables::{FairTables, TableAccess};
use rustc_hash::FxHashSet;
use search::cover::{Expansion, StateStore};
use search::system::SearchStop;
use search::words::number;
use std::ops::Range;

/// A smaller search says too little, and the states of a larger one are too many to copy.
const STATES: Range<usize> = 1 << 14..1 << 17;

/// The number of reduced states that we look at.
const SAMPLE_SIZE: usize = 1 << 6;

/// The reduction pays if at least one in this many of the moves that it leaves out saves a state.
const MOVES_PER_SAVED_STATE: usize = 3;

impl FairSearch<'_> {
    /// Switches the reduction off if the search has most of the states that it should have saved.
    pub(in crate::liveness) fn review_partial_order(
        &mut self,
        store: &mut dyn StateStore,
    ) -> Result<(), SearchStop> {
        let tables = &mut self.stems.tables;
        // Other paths have had no time yet to reach the successors of the latest states.
        let reduced = &self.control.reduced_states[..self.control.reduced_states.len() / 4];
        let count = self.cover.states();
        if tables.learned.takes_all_moves || !STATES.contains(&count) || reduced.len() < SAMPLE_SIZE
        {
            return Ok(());
        }

        // If most answers are memoized, the tests cost so little that any saving is welcome.
        if tables.computed_guesses() < count {
            return Ok(());
        }

        let words = self.cover.fetch(store, &Vec::from_iter(0..number(count)))?.words;
        let width = words.len() / count;
        let states: Vec<GlobalState> = words.chunks_exact(width).map(unpack_state).collect();
        let stored: FxHashSet<&GlobalState> = states.iter().collect();

        let mut left_out = 0;
        let mut saved = 0;
        for sample in reduced.iter().step_by(reduced.len() / SAMPLE_SIZE) {
            let skipped = skipped_successors(tables, &states[sample.state as usize], width)?;
            left_out += skipped.len();
            saved += skipped.iter().filter(|state| !stored.contains(state)).count();
        }

        tables.learned.takes_all_moves = saved * MOVES_PER_SAVED_STATE < left_out;
        let goes_on = !tables.learned.takes_all_moves;
        tracing::info!(left_out, saved, goes_on, "measured what partial-order reduction saves");
        Ok(())
    }
}

/// Returns the successors of a state that the reduction leaves out. A stored state has `width`
/// words.
fn skipped_successors(
    tables: &mut FairTables<'_>,
    state: &GlobalState,
    width: usize,
) -> Result<Vec<GlobalState>, SearchStop> {
    let mut successors = |takes_all_moves| {
        let mut expansion = Expansion::default();
        tables.learned.takes_all_moves = takes_all_moves;
        let result = TableAccess::Write(tables).expand(state, &mut expansion);
        tables.learned.takes_all_moves = false;
        result.map(|()| Vec::from_iter(expansion.successors.chunks_exact(width).map(unpack_state)))
    };

    let taken = successors(false)?;
    let mut all = successors(true)?;
    all.retain(|successor| !taken.contains(successor));
    Ok(all)
}
