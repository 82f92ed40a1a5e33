//! Evaluates global properties on snapshots (semantics §3).
//!
//! A *snapshot* shows each node after its latest step, together with the history and the crashes so
//! far. It *contradicts* `never r` and `finally never r` if it has a fact of `r`, and `finally r`
//! if it has none. For `never`, that is a violation. The other two are violated only if such
//! snapshots recur forever in a fair run, which is for the search to find out.
//!
//! Many states have the same snapshot, so the result for each one is memoized.
//! Properties are identified by their indices in [`Program::properties`].

use super::AsynchronousSystem;
use super::layout::adversary_index;
use crate::eval::observers::ObserverEvaluator;
use crate::system::local::{EMPTY_SNAPSHOT, UNDEFINED_SNAPSHOT};
use dedalus::program::{Feature, NodeId, Program, PropertyKind};
use rustc_hash::FxHashMap;
use search::system::{SystemOutcomes as _, TransitionError};
use search::words::equal;
use semantics::snapshot::VisibleNodes;
#[cfg(feature = "testing")]
use {dedalus::program::Fact, std::collections::BTreeSet};

/// The properties that each snapshot contradicts, by [`AsynchronousSystem::snapshot_key`].
#[derive(Debug, Clone, Default)]
pub(super) struct ContradictionMemo {
    /// For each key, its position in `results`.
    positions: FxHashMap<Box<[u32]>, usize>,
    results: Vec<Vec<u32>>,
    /// The key of the latest lookup, or empty before the first. Most steps leave the snapshot as it
    /// is, so comparing with this key saves hashing.
    latest_key: Vec<u32>,
    latest_position: usize,
}

/// Whether a snapshot matters even if it does not recur: for `never`, for history, or because an
/// observer rule may raise an error in it.
pub(super) fn every_snapshot_matters(program: &Program) -> bool {
    program.has(Feature::GlobalNever)
        || program.has(Feature::History)
        || program.can_observers_err()
}

impl AsynchronousSystem<'_> {
    /// Returns the global `never` properties that the snapshot of a state violates, as sorted
    /// indices into the program's properties.
    ///
    /// # Errors
    /// Fails if an observer rule raises a runtime error, or at a limit.
    pub fn observed_violations(&mut self, state: &[u32]) -> Result<Vec<u32>, TransitionError> {
        self.contradictions_of_kind(state, |kind| kind == PropertyKind::Never)
    }

    /// Whether [`Self::observed_violations`] would find any. This is cheap enough for every step.
    #[inline(always)]
    pub(super) fn snapshot_violates_invariant(
        &mut self,
        state: &[u32],
    ) -> Result<bool, TransitionError> {
        if !self.tests_every_snapshot {
            return Ok(false);
        }
        // Only observer rules and the built-in `crashed` can make a global `never` relation true.
        let program = self.program;
        if program.observers.is_empty() && program.environment.crashed.is_none() {
            return Ok(false);
        }

        let is_never =
            |&index: &u32| program.properties[index as usize].kind == PropertyKind::Never;
        Ok(self.contradictions(state)?.iter().any(is_never))
    }

    pub(super) fn contradictions_of_kind(
        &mut self,
        state: &[u32],
        is_wanted: impl Fn(PropertyKind) -> bool,
    ) -> Result<Vec<u32>, TransitionError> {
        let properties = &self.program.properties;
        let contradicted = self.contradictions(state)?.iter().copied();
        Ok(contradicted.filter(|&index| is_wanted(properties[index as usize].kind)).collect())
    }

    /// Returns the properties that the snapshot of a state contradicts, sorted.
    #[inline]
    pub fn contradictions(&mut self, state: &[u32]) -> Result<&[u32], TransitionError> {
        let key = self.snapshot_key(state);
        // An empty key must not match the initial `latest_key`, which has no result.
        let is_latest = equal(&self.contradiction_memo.latest_key, key) && !key.is_empty();
        let position = if is_latest {
            self.contradiction_memo.latest_position
        } else {
            self.look_up_contradictions(state, key)?
        };
        Ok(&self.contradiction_memo.results[position])
    }

    /// Returns the words of a state that determine its snapshot. The adversary is among them only
    /// if it is needed to tell which nodes have crashed.
    #[inline]
    fn snapshot_key<'s>(&self, state: &'s [u32]) -> &'s [u32] {
        let omits_adversary = self.adversary.is_some() && self.program.faults.crashes == 0;
        let end = if omits_adversary { adversary_index(state) } else { state.len() };
        &state[self.end_of_buffers()..end]
    }

    /// Returns the position of a state's result in the memo, and computes it if it is missing.
    #[inline(never)]
    fn look_up_contradictions(
        &mut self,
        state: &[u32],
        key: &[u32],
    ) -> Result<usize, TransitionError> {
        let position = match self.contradiction_memo.positions.get(key) {
            Some(&position) => position,
            None => {
                let contradicted = self.evaluate_properties(state)?;
                self.count_observer_work(state);

                let memo = &mut self.contradiction_memo;
                let position = memo.results.len();
                memo.positions.insert(key.into(), position);
                memo.results.push(contradicted);
                position
            }
        };

        key.clone_into(&mut self.contradiction_memo.latest_key);
        self.contradiction_memo.latest_position = position;
        Ok(position)
    }

    fn count_observer_work(&mut self, state: &[u32]) {
        self.observer_work += self.program.observers.len();
        for &word in &state[self.snapshot_range()] {
            self.observer_work += self.steps.snapshot_facts(word).len();
        }
    }

    /// Computes [`Self::contradictions`] without the memo.
    fn evaluate_properties(&mut self, state: &[u32]) -> Result<Vec<u32>, TransitionError> {
        let words = &state[self.snapshot_range()];
        if words.is_empty() || words.contains(&UNDEFINED_SNAPSHOT) {
            return Ok(Vec::new());
        }

        let program = self.program;
        let crashed = self.crashed_nodes(state);
        let mut evaluated_view = None;
        let mut contradicted = Vec::new();
        for (index, property) in (0..).zip(&program.properties) {
            let view = if crashed.contains(&true) {
                VisibleNodes::for_property(program, property)
            } else {
                VisibleNodes::All
            };
            let sees_no_node = view == VisibleNodes::Running && !crashed.contains(&false);
            if !program.is_global(property) || sees_no_node {
                continue;
            }

            if evaluated_view != Some(view) {
                self.evaluate_observers(state, &crashed, view)?;
                evaluated_view = Some(view);
            }
            let has_fact =
                self.observers.as_ref().is_some_and(|all| all.has_fact(property.relation));
            if has_fact != (property.kind == PropertyKind::Finally) {
                contradicted.push(index);
            }
        }
        Ok(contradicted)
    }

    /// Applies the observer rules to the snapshot of a state. The result stays in the evaluator.
    fn evaluate_observers(
        &mut self,
        state: &[u32],
        crashed: &[bool],
        view: VisibleNodes,
    ) -> Result<(), TransitionError> {
        let program = self.program;
        let words = &state[self.snapshot_range()];
        let history_index = self.history_index();
        let observers =
            self.observers.get_or_insert_with(|| ObserverEvaluator::new(program, &self.budget));

        if let Some(histories) = &self.histories {
            for fact in histories.facts(state[history_index]) {
                observers.add_global(fact.relation, &fact.values);
            }
        }
        for (node, &name) in NodeId::enumerate(&program.nodes) {
            if crashed[node]
                && let Some(relation) = program.environment.crashed
            {
                observers.add_global(relation, &[name]);
            }
            if !crashed[node] || view == VisibleNodes::All {
                for &fact in self.steps.snapshot_facts(words[node]) {
                    let fact = self.steps.fact(fact);
                    if !(crashed[node] && program.ends_with_crash(fact.relation)) {
                        observers.add_shown(name, fact);
                    }
                }
            }
        }
        Ok(observers.evaluate()?)
    }

    #[cfg(feature = "testing")]
    fn decode_snapshot_words(&self, words: &[u32]) -> Vec<BTreeSet<Fact>> {
        words.iter().map(|&word| self.steps.to_fact_set(self.steps.snapshot_facts(word))).collect()
    }

    /// Returns for each node whether it has crashed.
    pub(super) fn crashed_nodes(&self, state: &[u32]) -> Vec<bool> {
        self.program.node_ids().map(|node| self.has_stopped(state, node)).collect()
    }

    /// Empties the snapshot of a crashed node, so that states which differ only there are merged.
    /// It is kept if some property could read it.
    pub(super) fn clear_snapshot_if_crashed(&self, node: NodeId, state: &mut [u32]) {
        let program = self.program;
        let is_read = program.has_global_invariants() || !program.outcomes.is_empty();
        if !is_read && self.has_stopped(state, node) {
            state[self.snapshot_index(node)] = EMPTY_SNAPSHOT;
        }
    }

    /// Returns all snapshots on which properties have been evaluated, so that tests can compare
    /// searches. Each lists the facts of every node, and then the history.
    #[cfg(feature = "testing")]
    pub fn tested_snapshots(&self) -> BTreeSet<Vec<BTreeSet<Fact>>> {
        if !self.has_snapshots {
            return BTreeSet::new();
        }
        self.contradiction_memo.positions.keys().filter_map(|key| self.decode_key(key)).collect()
    }

    /// Returns a member of [`Self::tested_snapshots`], or `None` if the snapshot is undefined.
    #[cfg(feature = "testing")]
    fn decode_key(&self, key: &[u32]) -> Option<Vec<BTreeSet<Fact>>> {
        let (snapshot_words, later_words) = key.split_at(self.program.nodes.len());
        if snapshot_words.contains(&UNDEFINED_SNAPSHOT) {
            return None;
        }

        let mut fact_sets = self.decode_snapshot_words(snapshot_words);
        fact_sets.push(match &self.histories {
            Some(histories) => histories.facts(later_words[0]),
            None => BTreeSet::new(),
        });
        Some(fact_sets)
    }
}
