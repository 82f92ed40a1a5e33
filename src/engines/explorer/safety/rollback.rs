//! After a wrong guess about a [dead](crate::reduction::dead) message, redoes only the part of the
//! search that came after it.
//!
//! Most wrong guesses are about a local state at the frontier, whose steps are not known yet, so
//! they are recent when they are found out. Before each round, the search notes a [`Savepoint`].
//! A *rollback* returns to the last one before the first wrong guess: it forgets the later guesses
//! and entries of the tables, and queues all states again that were not yet expanded then. It
//! removes no state.
//!
//! # Soundness
//!
//! An entry of the tables, and so the expansion of a state, can only rest on guesses that were made
//! before it was finished. Each stored state is either queued after a rollback, or was expanded or
//! covered before the savepoint. So the latest expansion of each state rests only on guesses that
//! are still noted, and a confirmed search has tested all of those.
//!
//! The states that came from wrong guesses stay. Further states cannot hide a run, because they are
//! expanded or covered like all others. But the tables no longer have the moves that led to them.
//! So if the search meets a violation after a rollback, it starts over to find the path.
//!
//! Such a state is a reachable one with fewer messages in flight, unless channels are ordered.
//! There it can lack a message from the middle of a queue, and lead to endless runs that the
//! program does not have. So that search always starts over.

use super::SafetySearch;
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use serde::{Deserialize, Serialize};

/// How far the search had got between two rounds.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
struct Savepoint {
    guesses: usize,
    /// All states with lower numbers were expanded or covered.
    first_waiting: u32,
    steps: usize,
    moves: usize,
}

/// The points to which a search can return since it last started over.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Savepoints {
    /// The latest one for each number of guesses, in ascending order.
    points: Vec<Savepoint>,
    /// Whether there has been a rollback, so that the paths to some states are lost.
    pub has_lost_paths: bool,
}

impl SafetySearch<'_> {
    /// Notes how far the search has got, unless it is within a round or makes no guesses.
    pub(super) fn add_savepoint(&mut self) {
        let tables = &self.move_system.node_states;
        let Some(dead) = &tables.dead else { return };
        if !self.cover.is_between_rounds() {
            return;
        }

        let guesses = dead.guess_count();
        self.savepoints.points.pop_if(|last| last.guesses == guesses);
        self.savepoints.points.push(Savepoint {
            guesses,
            first_waiting: self.cover.first_waiting(),
            steps: tables.steps.len(),
            moves: tables.moves.last_steps.len(),
        });
    }

    /// Returns whether a rollback is possible and worthwhile.
    pub(super) fn may_roll_back(&self) -> bool {
        self.cover.violations.is_empty()
            && !self.system().is_ordered()
            && self.cover.states() >= self.min_states_for_rollback
    }

    /// Returns to the last savepoint before the guess with this index.
    pub(super) fn roll_back(&mut self, wrong_guess: usize) {
        let points = &mut self.savepoints.points;
        points.truncate(points.partition_point(|point| point.guesses <= wrong_guess));
        let &Savepoint { guesses, first_waiting, steps, moves } =
            points.last().expect("internal error: a guess precedes the first round");
        self.savepoints.has_lost_paths = true;

        let mutation = self.move_system.node_states.reductions.mutation;
        plant_bug!(mutation, ReductionBug::RollbackStates, first_waiting = u32::MAX);
        plant_bug!(
            mutation,
            ReductionBug::RollbackTables,
            moves = self.move_system.node_states.moves.last_steps.len() + 1
        );
        tracing::info!(
            kept_states = first_waiting,
            states = self.cover.states(),
            "the safety search expands states again: a message that it dropped can have an effect"
        );
        self.move_system.forget_since(guesses, steps, moves);
        self.cover.expand_again_from(first_waiting);
    }
}
