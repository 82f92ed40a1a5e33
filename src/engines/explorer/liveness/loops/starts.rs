//! Finds the states in which a loop can start.
//!
//! From a state of the search for stems, each node can reach some [`RestPoint`]s by *silent* steps,
//! which no other node notices. A rest point is a local state and buffer with which the node can
//! begin a loop. Every combination of one for each node is a start, with two exceptions:
//!
//! - The rest points must be *compatible*. If `a` is certain to send `ping` forever, then `b`
//!   cannot rest where no cyclic step (one that can repeat forever) receives `ping`, unless `b`
//!   will always ignore that message.
//! - For properties, a loop matters only if it passes a *bad* snapshot, one that contradicts a
//!   property. Since a stem can end anywhere on its loop, the loop may as well start there.
//!
//! A node is *inert* if it only idles in place at each of its rest points, and no cyclic step sends
//! to it. Its choice then affects nothing but its own output facts. If only outcomes are wanted,
//! one rest point for each set of these facts is enough. And if the inert nodes alone make more
//! outcomes than the caller wants, some combinations that have each such set show all facts.

use super::{LoopGraph, LoopOrigin, WantedLoops, state_key};
use crate::liveness::configurations::Configuration;
use crate::liveness::ids::{ConfigurationId, List, LocalRef, SliceSet, SnapshotWord, StemStateId};
use crate::liveness::messages::MessagesTo;
use crate::liveness::observers::cartesian_product;
use crate::liveness::rest::RestPoint;
use crate::liveness::states::GlobalState;
use crate::liveness::stems::{FETCHED_AT_ONCE, StoredStems, UncoveredState};
use crate::liveness::tables::{FairTables, TableAccess, TableQuery};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use dedalus::program::NodeId;
use rustc_hash::{FxHashMap, FxHashSet};
use search::system::SearchStop;
use search::words::number;
use std::collections::BTreeMap;
use stepper::system::local::EMPTY_SNAPSHOT;

/// The most combinations of snapshots, or of groups of them, that we test in order to save starts.
const MAX_SNAPSHOT_TESTS: usize = 1 << 8;

/// Returns a graph of loops that has the wanted starts, and no edges yet.
pub(super) fn graph_of_starts(
    tables: &mut FairTables<'_>,
    stems: &mut StoredStems<'_>,
    wanted: WantedLoops,
) -> Result<LoopGraph, SearchStop> {
    let mut finder = StartFinder::new(tables, wanted);
    let ids: Vec<StemStateId> = (0..number(stems.cover.states())).collect();
    for chunk in ids.chunks(FETCHED_AT_ONCE) {
        finder.tables.steps.budget.check()?;
        for UncoveredState { index, state } in stems.uncovered(chunk)? {
            finder.add_starts(&Stem { id: chunk[index], state })?;
        }
    }
    Ok(finder.graph)
}

/// A state of the search for stems.
struct Stem {
    id: StemStateId,
    state: GlobalState,
}

/// Rest points of one node that look alike to observers.
#[derive(Clone, Copy)]
struct SnapshotGroup {
    snapshots: List<SnapshotWord>,
    rest_points: List<RestPoint>,
}

struct StartFinder<'t, 'p> {
    tables: &'t mut FairTables<'p>,
    graph: LoopGraph,
    /// Whether only the starts with a bad snapshot are needed.
    needs_bad_snapshot: bool,
    /// The rest points of each stem so far, as a [`state_key`]. Many stems have the same.
    seen_rest_points: SliceSet,
    /// Memoizes [`Self::possible_snapshots`].
    snapshots_by_local: FxHashMap<LocalRef, List<SnapshotWord>>,
    /// Memoizes [`Self::may_be_bad`].
    may_be_bad: FxHashMap<Vec<u32>, bool>,
}

impl<'t, 'p> StartFinder<'t, 'p> {
    fn new(tables: &'t mut FairTables<'p>, wanted: WantedLoops) -> Self {
        // If timers wait for a quiet state, loops are made to start in one. We then cannot also
        // require a bad snapshot at the start, since it may occur elsewhere in the loop.
        let needs_bad_snapshot =
            wanted == WantedLoops::ForProperties && !tables.learned.cycles.timers_wait_for_quiet;
        StartFinder {
            tables,
            graph: LoopGraph { wanted, ..LoopGraph::default() },
            needs_bad_snapshot,
            seen_rest_points: SliceSet::default(),
            snapshots_by_local: FxHashMap::default(),
            may_be_bad: FxHashMap::default(),
        }
    }

    /// Adds the starts that silent paths lead to from a stem.
    fn add_starts(&mut self, stem: &Stem) -> Result<(), SearchStop> {
        let mut rest_points = Vec::new();
        for &configuration in &stem.state.nodes {
            let of_node: List<RestPoint> =
                self.tables.ask(TableQuery::RestPoints { configuration })?;
            if of_node.is_empty() {
                return Ok(());
            }
            rest_points.push(of_node);
        }

        let is_new = self.seen_rest_points.insert(&state_key(&rest_points, &stem.state));
        if !is_new {
            return Ok(());
        }

        if self.needs_bad_snapshot {
            self.add_combinations_by_snapshots(stem, &rest_points)
        } else if let WantedLoops::ForOutcomes { limit } = self.graph.wanted {
            self.add_combinations_by_outputs(stem, rest_points, limit)
        } else {
            self.add_combinations(stem, &rest_points)
        }
    }

    /// Adds starts that have all outcomes, or else at least `limit` that show all facts.
    fn add_combinations_by_outputs(
        &mut self,
        stem: &Stem,
        mut rest_points: Vec<List<RestPoint>>,
        limit: usize,
    ) -> Result<(), SearchStop> {
        // These inert nodes take their first rest points together, then their second, and so on.
        let mut in_lockstep = Vec::new();
        let mut outcome_count: usize = 1;
        for (node, of_node) in NodeId::enumerate(&mut rest_points) {
            let Some(distinct) = self.distinct_if_inert(node, *of_node) else { continue };
            *of_node = self.tables.steps.intern(&distinct);
            if outcome_count >= limit && distinct.len() > 1 {
                in_lockstep.push((node, distinct));
            } else {
                outcome_count = outcome_count.saturating_mul(distinct.len());
            }
        }
        self.graph.lacks_outcomes |= !in_lockstep.is_empty();

        let rounds = in_lockstep.iter().map(|(_, distinct)| distinct.len()).max().unwrap_or(1);
        plant_bug!(self.tables.steps.mutation, ReductionBug::InertOnce, rounds = 1);
        for round in 0..rounds {
            for (node, distinct) in &in_lockstep {
                rest_points[*node] = self.tables.steps.intern(&[distinct[round % distinct.len()]]);
            }
            self.add_combinations(stem, &rest_points)?;
        }
        Ok(())
    }

    /// If a node is inert, returns the first of its rest points for each set of output facts.
    fn distinct_if_inert(&self, node: NodeId, all: List<RestPoint>) -> Option<Vec<RestPoint>> {
        let FairTables { steps, learned, .. } = &*self.tables;
        let gets_mail = learned.cycles.gets_mail(node) || self.tables.may_get_early_facts(node);
        plant_bug!(steps.mutation, ReductionBug::InertWithMail, gets_mail = false);
        if gets_mail || steps.program.is_timely() {
            return None;
        }

        let mut seen = FxHashSet::default();
        let mut distinct = Vec::new();
        for &point in steps.list(all) {
            let local = self.tables[point.configuration].local;
            let &[step] = learned.cycles.steps_around(local) else { return None };
            if !steps.is_no_op(step) || !steps.inbox(step).is_empty() {
                return None;
            }
            if seen.insert(steps[step].effect.outputs) {
                distinct.push(point);
            }
        }
        Some(distinct)
    }

    /// Adds the same starts as [`Self::add_combinations`]. If many rest points look alike to
    /// observers, it is cheaper to choose bad snapshots first, and only then their rest points.
    fn add_combinations_by_snapshots(
        &mut self,
        stem: &Stem,
        rest_points: &[List<RestPoint>],
    ) -> Result<(), SearchStop> {
        let mut groups_by_node = Vec::new();
        let mut ungrouped_count: usize = 1;
        for &of_node in rest_points {
            groups_by_node.push(self.group_by_snapshots(of_node));
            ungrouped_count = ungrouped_count.saturating_mul(self.tables.steps.list(of_node).len());
        }

        let combinations = cartesian_product(&groups_by_node);
        let grouping_pays = combinations.len() <= MAX_SNAPSHOT_TESTS.min(ungrouped_count / 2);
        if !grouping_pays {
            self.add_combinations(stem, rest_points)?;
            return Ok(());
        }

        for groups in combinations {
            let snapshots: Vec<_> = groups.iter().map(|group| group.snapshots).collect();
            if self.may_be_bad(&snapshots, &stem.state)? {
                let rest_points: Vec<_> = groups.iter().map(|group| group.rest_points).collect();
                self.add_combinations(stem, &rest_points)?;
            }
        }
        Ok(())
    }

    fn group_by_snapshots(&mut self, rest_points: List<RestPoint>) -> Vec<SnapshotGroup> {
        let mut groups: BTreeMap<List<SnapshotWord>, Vec<RestPoint>> = BTreeMap::new();
        for rest_point in self.tables.steps.list(rest_points).to_vec() {
            let snapshots = self.possible_snapshots(rest_point.configuration);
            groups.entry(snapshots).or_default().push(rest_point);
        }

        let steps = &mut self.tables.steps;
        let members: Vec<_> = groups.values().map(|group| steps.intern(group)).collect();
        let keys = steps.intern(&Vec::from_iter(groups.into_keys()));
        let members = steps.intern(&members);
        std::iter::zip(steps.list(keys), steps.list(members))
            .map(|(&snapshots, &rest_points)| SnapshotGroup { snapshots, rest_points })
            .collect()
    }

    /// Tries all compatible choices of one rest point for each node, by backtracking.
    fn add_combinations(
        &mut self,
        stem: &Stem,
        rest_points: &[List<RestPoint>],
    ) -> Result<(), SearchStop> {
        // The rest points of the first nodes.
        let mut chosen: Vec<RestPoint> = Vec::new();
        // For each node up to the one that chooses next, the index of its next rest point to try.
        let mut cursors = vec![0];
        while !cursors.is_empty() {
            let node = cursors.len() - 1;
            let options = self.tables.steps.list(rest_points[node]);
            let Some(&rest_point) = options.get(cursors[node]) else {
                cursors.pop();
                continue;
            };
            cursors[node] += 1;
            chosen.truncate(node);
            chosen.push(rest_point);

            self.tables.count_work()?;
            self.tables.check_work()?;
            if !self.is_last_compatible(&chosen)? {
                continue;
            }
            if chosen.len() < rest_points.len() {
                cursors.push(0);
            } else {
                self.add_start(stem, &chosen)?;
            }
        }
        Ok(())
    }

    /// Returns whether the chosen nodes can consume what they are certain to send each other. Only
    /// mail to or from the last of them is tested, because earlier calls have tested the mail among
    /// the others.
    fn is_last_compatible(&mut self, chosen: &[RestPoint]) -> Result<bool, SearchStop> {
        let last = chosen.len() - 1;
        for (sender, &RestPoint { certain_mail, .. }) in chosen.iter().enumerate() {
            for index in 0..self.tables.steps.list(certain_mail).len() {
                let MessagesTo { to, messages } = self.tables.steps.list(certain_mail)[index];
                let Some(addressee) = chosen.get(to.index()) else { continue };
                if sender != last && to.index() != last {
                    continue;
                }

                let Configuration { local, counters, .. } = self.tables[addressee.configuration];
                let can_consume = TableQuery::LoopCanConsume { local, counters, messages };
                if !TableAccess::Write(self.tables).ask_whether(can_consume)? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Adds the state in which each node is at its chosen rest point, if it is needed.
    fn add_start(&mut self, stem: &Stem, chosen: &[RestPoint]) -> Result<(), SearchStop> {
        let nodes: Vec<ConfigurationId> = chosen.iter().map(|point| point.configuration).collect();
        if self.needs_bad_snapshot {
            let snapshots: Vec<_> = nodes.iter().map(|&id| self.possible_snapshots(id)).collect();
            if !self.may_be_bad(&snapshots, &stem.state)? {
                return Ok(());
            }
        }

        let mut start = GlobalState { nodes: nodes.clone(), ..stem.state };
        TableAccess::Write(self.tables).forget_finished_steps(&mut start)?;
        let counts_exactly = self.tables.learned.cycles.timers_wait_for_quiet;
        if !counts_exactly {
            TableAccess::Write(self.tables).saturate_all_nodes(&mut start)?;
        }
        // If early facts are still to come, the run has not yet reached its loop.
        if !self.tables.have_same_locals(&nodes, &start.nodes) {
            return Ok(());
        }

        let rest_points = self.tables.steps.intern(&nodes);
        let origin = LoopOrigin::Stem { state: stem.id, rest_points };
        self.graph.intern_state(self.tables, &start, origin)?;
        Ok(())
    }

    /// Returns the snapshots that a node can show when a cyclic step has led to a configuration.
    fn possible_snapshots(&mut self, configuration: ConfigurationId) -> List<SnapshotWord> {
        let local = self.tables[configuration].local;
        if let Some(&snapshots) = self.snapshots_by_local.get(&local) {
            return snapshots;
        }

        // One pass answers the question for all local states of the component.
        let steps = &mut self.tables.steps;
        let initial = if steps.has_crashed(local) { vec![EMPTY_SNAPSHOT] } else { Vec::new() };
        let mut by_target = BTreeMap::from([(local, initial)]);
        for &step in self.tables.learned.cycles.steps_around(local) {
            let effect = &steps[step].effect;
            by_target.entry(effect.to).or_default().push(effect.snapshot);
        }
        for (target, snapshots) in by_target {
            self.snapshots_by_local.insert(target, steps.intern_set(snapshots));
        }
        self.snapshots_by_local[&local]
    }

    /// Given a set of snapshots for each node, returns `false` only if no combination of them
    /// contradicts a property, with the history and the crashes of `state`.
    fn may_be_bad(
        &mut self,
        snapshots: &[List<SnapshotWord>],
        state: &GlobalState,
    ) -> Result<bool, SearchStop> {
        let key = state_key(snapshots, state);
        if let Some(&may_be_bad) = self.may_be_bad.get(&key) {
            return Ok(may_be_bad);
        }
        let may_be_bad = self.compute_may_be_bad(snapshots, state)?;
        self.may_be_bad.insert(key, may_be_bad);
        Ok(may_be_bad)
    }

    fn compute_may_be_bad(
        &mut self,
        snapshots: &[List<SnapshotWord>],
        state: &GlobalState,
    ) -> Result<bool, SearchStop> {
        let snapshots_by_node: Vec<Vec<SnapshotWord>> =
            snapshots.iter().map(|&set| self.tables.steps.list(set).to_vec()).collect();
        let global_snapshots = cartesian_product(&snapshots_by_node);
        if global_snapshots.len() > MAX_SNAPSHOT_TESTS {
            return Ok(true);
        }

        for global_snapshot in global_snapshots {
            if !self.tables.contradicted_goals(&global_snapshot, state)?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
