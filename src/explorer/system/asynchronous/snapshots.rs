//! Global snapshots: what each node shows after its latest step, and the properties that this
//! contradicts.

use super::Asynchronous;
use dedalus::program::{Fact, Feature, NodeId, Program, PropertyKind};
use rustc_hash::FxHashMap;
use search::sorting::InsertAll;
use search::system::{Outcomes as _, Stop, System as _};
use search::words::equal;
use semantics::eval::naive::Naive;
use semantics::snapshot::{Snapshot, contradicts};
use std::collections::BTreeSet;

/// The properties that snapshots contradict.
#[derive(Debug, Clone, Default)]
pub struct Contradictions {
    numbers: FxHashMap<Box<[u32]>, usize>,
    /// For each numbered key, the properties as sorted indices.
    properties: Vec<Vec<u32>>,
    /// The latest key with its number. A key is the part of a state after the buffers, which most
    /// steps leave as it is.
    latest: (Vec<u32>, usize),
}

/// Returns whether snapshots matter although they do not recur: for `never`, for history, or
/// because a rule may fail in one.
pub fn are_always_needed(program: &Program) -> bool {
    program.has(Feature::GlobalNever)
        || program.has(Feature::History)
        || program.observers.iter().any(|rule| rule.can_err)
}

impl Asynchronous<'_> {
    /// See [`search::system::Outcomes::contradicted`].
    pub(super) fn eventual_contradictions(&mut self, state: &[u32]) -> Result<Vec<u32>, Stop> {
        let program = self.program;
        if !program.has(Feature::Finally) {
            return Ok(Vec::new());
        }
        let is_eventual = |&&index: &&u32| program.properties[index as usize].kind.is_eventual();
        Ok(self.contradictions(state)?.iter().filter(is_eventual).copied().collect())
    }

    /// For each node, the number of its part of the snapshot plus 1, or 0 if that is undefined.
    pub(super) fn snapshots<'s>(&self, state: &'s [u32]) -> &'s [u32] {
        let nodes = self.program.nodes.len();
        if self.observers { &state[2 * nodes..3 * nodes] } else { &[] }
    }

    /// Returns for each node whether it has crashed.
    pub(super) fn crashed(&self, state: &[u32]) -> Vec<bool> {
        self.program.node_ids().map(|node| self.has_stopped(state, node)).collect()
    }

    /// Returns a word that determines the facts of `crashed` in a state.
    pub(super) fn crash_word(&self, state: &[u32]) -> u32 {
        if self.adversary.is_some() && self.program.environment.crashed.is_some() {
            state[state.len() - 1]
        } else {
            0
        }
    }

    /// Empties the snapshot of a node that has crashed, unless a `never` property may read it.
    pub(super) fn forget_if_crashed(&self, node: NodeId, state: &mut [u32]) {
        let program = self.program;
        let is_read = program.nevers().any(|relation| program.relation(relation).observer);
        if !is_read && self.has_stopped(state, node) {
            state[2 * program.nodes.len() + node.index()] = 1;
        }
    }

    /// Returns the properties that the snapshot of a state contradicts, as sorted indices. Results
    /// are stored for reuse.
    #[inline]
    pub(crate) fn contradictions(&mut self, state: &[u32]) -> Result<&[u32], Stop> {
        // The adversary matters only because it says which nodes have crashed.
        let unseen = usize::from(self.adversary.is_some() && self.program.faults.crashes == 0);
        let key = &state[2 * self.program.nodes.len()..state.len() - unseen];
        if equal(&self.contradictions.latest.0, key) && !key.is_empty() {
            return Ok(&self.contradictions.properties[self.contradictions.latest.1]);
        }
        self.look_up_contradictions(state, key)
    }

    #[inline(never)]
    fn look_up_contradictions(&mut self, state: &[u32], key: &[u32]) -> Result<&[u32], Stop> {
        let number = match self.contradictions.numbers.get(key) {
            Some(&number) => number,
            None => {
                let found = self.observe(state)?;
                let facts = self
                    .snapshots(state)
                    .iter()
                    .map(|shown| self.steps.snapshot(shown.saturating_sub(1)).len());
                self.observing += self.program.observers.len() + facts.sum::<usize>();
                let Contradictions { numbers, properties, .. } = &mut self.contradictions;
                numbers.insert(key.into(), properties.len());
                properties.push(found);
                properties.len() - 1
            }
        };
        self.contradictions.latest.0.clear();
        self.contradictions.latest.0.extend_from_slice(key);
        self.contradictions.latest.1 = number;
        Ok(&self.contradictions.properties[number])
    }

    /// Returns the `never` relations of observers that hold in the snapshot of a state, as sorted
    /// indices into the properties.
    ///
    /// # Errors
    /// Fails if an observer rule does, or at a limit.
    pub fn observed_violations(&mut self, state: &[u32]) -> Result<Vec<u32>, Stop> {
        let program = self.program;
        let is_never =
            |&&index: &&u32| program.properties[index as usize].kind == PropertyKind::Never;
        Ok(self.contradictions(state)?.iter().filter(is_never).copied().collect())
    }

    /// Returns all snapshots in which observers have looked for violations: the facts of each node,
    /// and then the history. Tests compare them between searches.
    pub fn tested_snapshots(&self) -> BTreeSet<Vec<BTreeSet<Fact>>> {
        let nodes = self.program.nodes.len();
        let facts = |&shown: &u32| {
            self.steps
                .snapshot(shown - 1)
                .iter()
                .map(|&id| self.steps.fact(id).clone())
                .insert_all()
        };
        let history = |key: &[u32]| {
            self.histories.as_ref().map(|histories| histories.facts(key[nodes])).unwrap_or_default()
        };
        let keys = self
            .contradictions
            .numbers
            .keys()
            .filter(|key| self.observers && !key[..nodes].contains(&0));
        keys.map(|key| key[..nodes].iter().map(facts).chain([history(key)]).collect()).insert_all()
    }

    /// Computes what [`Self::contradictions`] returns.
    fn observe(&self, state: &[u32]) -> Result<Vec<u32>, Stop> {
        let program = self.program;
        let snapshots = &state[2 * self.nodes()..3 * self.nodes()];
        if snapshots.is_empty() || snapshots.contains(&0) {
            return Ok(Vec::new());
        }
        let facts = |&shown: &u32| -> BTreeSet<Fact> {
            self.steps
                .snapshot(shown - 1)
                .iter()
                .map(|&id| self.steps.fact(id).clone())
                .insert_all()
        };
        let latest: Vec<BTreeSet<Fact>> = snapshots.iter().map(facts).collect();
        let history = self
            .histories
            .as_ref()
            .map(|histories| histories.facts(state[3 * snapshots.len()]))
            .unwrap_or_default();
        let snapshot = Snapshot {
            latest: latest.iter().map(Some).collect(),
            crashed: self.crashed(state),
            history: &history,
        };
        let evaluator = &mut Naive::within(program, self.budget.clone());
        // What properties see of all nodes, and of the running ones.
        let mut views = [None, None];
        let mut found = Vec::new();
        for (index, property) in
            (0u32..).zip(&program.properties).filter(|(_, property)| program.is_global(property))
        {
            let running_only = property.kind.is_eventual() && snapshot.crashed.contains(&true);
            let view = match &mut views[usize::from(running_only)] {
                Some(view) => view,
                unknown => unknown.insert(snapshot.facts(evaluator, running_only)?),
            };
            found.extend(
                view.as_ref().is_some_and(|facts| contradicts(facts, property)).then_some(index),
            );
        }
        Ok(found)
    }
}
