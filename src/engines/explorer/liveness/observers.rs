//! Evaluates history rules and the properties about global snapshots (semantics §3).
//!
//! A global snapshot has one [`SnapshotWord`] for each node. It *contradicts* `never r` and
//! `finally never r` if it has a fact of `r`, and `finally r` if it has none. That violates `never`
//! at once, but the other two only if it happens again and again ([`super::contradictions`]).

use super::ids::{GoalIndex, List, NO_SNAPSHOT, SnapshotWord, StepId};
use super::moves::ClosureSummary;
use super::states::{GlobalState, error_to_stop};
use super::steps::FAILURE;
use super::tables::{FairTables, TableAccess, TableQuery};
use crate::invariants::{SnapshotViolations, test_combinations};
use search::system::SearchStop;
use search::system::TransitionError;
use serde::{Deserialize, Serialize};
use stepper::system::asynchronous::parts::{Parts as _, StatePart};

/// All that observers can see in a state and on its *silent paths*, which consist of steps that no
/// other node notices. The *silent closure* of a node is all that these paths reach.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct ObserverView {
    /// For each node, the snapshots in its silent closure. Nodes take silent steps independently,
    /// so every combination is reachable.
    snapshots: Vec<List<SnapshotWord>>,
    history: u32,
}

/// Iterates over all ways to take one member of each list. Unlike in `itertools`, the first list
/// varies fastest, and the length is known in advance (or is `usize::MAX` if it overflows).
pub(super) fn cartesian_product<T: Copy>(
    lists: &[Vec<T>],
) -> impl ExactSizeIterator<Item = Vec<T>> {
    let count = lists.iter().map(Vec::len).fold(1, usize::saturating_mul);
    (0..count).map(move |mut index| {
        // Read `index` as a number with one digit for each list.
        let mut chosen = Vec::with_capacity(lists.len());
        for list in lists {
            chosen.push(list[index % list.len()]);
            index /= list.len();
        }
        chosen
    })
}

impl TableAccess<'_, '_> {
    pub(crate) fn observer_view(
        &mut self,
        state: &GlobalState,
    ) -> Result<ObserverView, SearchStop> {
        let mut snapshots = Vec::with_capacity(state.nodes.len());
        for &configuration in &state.nodes {
            let summary: ClosureSummary =
                self.ask_struct(TableQuery::ClosureSummary { configuration })?;
            snapshots.push(summary.snapshots);
        }
        Ok(ObserverView { snapshots, history: state.history })
    }
}

impl FairTables<'_> {
    /// Returns a state in the format of the reference search, with only the parts that observers
    /// and history rules read.
    fn reference_state(
        &self,
        snapshots: &[SnapshotWord],
        history: u32,
        adversary: u32,
    ) -> Vec<u32> {
        let word = |part| match part {
            StatePart::Local(_) | StatePart::Buffer(_) | StatePart::Precedence => 0,
            StatePart::Snapshot(node) => snapshots[node],
            StatePart::History => history,
            StatePart::Adversary => adversary,
        };
        self.steps.system.parts().into_iter().map(word).collect()
    }

    /// Returns the history after a step. `adversary` must already include the faults of the step.
    pub(super) fn history_after(
        &mut self,
        step: StepId,
        history: u32,
        adversary: u32,
    ) -> Result<u32, SearchStop> {
        let Some(facts) = self.steps[step].effect.recorded else { return Ok(history) };
        let no_snapshots = vec![NO_SNAPSHOT; self.node_count];
        let state = self.reference_state(&no_snapshots, history, adversary);
        let node = self.steps.node(step);
        self.steps.system.history_after_step(node, facts, &state).map_err(error_to_stop)
    }

    /// Returns the properties that a global snapshot contradicts, given the history and the crashes
    /// of `state`. If an observer rule fails, returns only [`FAILURE`].
    pub(crate) fn contradicted_goals(
        &mut self,
        snapshots: &[SnapshotWord],
        state: &GlobalState,
    ) -> Result<Vec<GoalIndex>, SearchStop> {
        self.count_work()?;
        let words = self.reference_state(snapshots, state.history, state.adversary);
        match self.steps.system.contradictions(&words) {
            Ok(goals) => Ok(goals.to_vec()),
            Err(TransitionError::RuntimeError { .. }) => Ok(vec![FAILURE]),
            Err(error) => Err(error_to_stop(error)),
        }
    }

    /// Returns the safety goals that are violated on the silent paths of a state, each with the
    /// first global snapshot that violates it.
    pub(crate) fn snapshot_violations(
        &mut self,
        state: &GlobalState,
    ) -> Result<SnapshotViolations, SearchStop> {
        let view = TableAccess::Write(self).observer_view(state)?;
        let snapshots_by_node: Vec<Vec<SnapshotWord>> =
            view.snapshots.iter().map(|&set| self.steps.list(set).to_vec()).collect();
        let no_snapshots = vec![NO_SNAPSHOT; self.node_count];
        let words = self.reference_state(&no_snapshots, state.history, state.adversary);

        let steps = &mut self.steps;
        let violations =
            test_combinations(&mut steps.system, words, snapshots_by_node, &steps.budget).map_err(
                |stop| match stop {
                    SearchStop::Limit(bound) => error_to_stop(bound.into()),
                    SearchStop::NeedsFallback(_) => stop,
                },
            )?;
        self.learned.work += violations.work;
        Ok(violations)
    }
}
