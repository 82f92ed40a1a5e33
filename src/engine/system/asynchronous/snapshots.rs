//! Global snapshots: the latest step of each node, as observer rules see it, and the properties that it contradicts.
//!
//! There is a snapshot only once every node has taken its first step. Before that, no property is contradicted.

use super::Asynchronous;
use crate::eval::store::FactId;
use crate::reduce::observed;
use dedalus::program::{Fact, Program, Property, PropertyKind, RelationId};
use rustc_hash::FxHashMap;
use search::system::Stop;
use search::words::equal;
use semantics::eval::naive;
use std::collections::BTreeSet;

/// The properties that snapshots contradict.
#[derive(Debug, Clone, Default)]
pub struct Contradictions {
    numbers: FxHashMap<Box<[u32]>, usize>,
    /// For each numbered snapshot, the properties as sorted indices.
    properties: Vec<Vec<u32>>,
    /// The latest snapshot with its number. Most steps leave the snapshot as it is.
    latest: (Vec<u32>, usize),
}

/// Returns which relations of nodes a snapshot contains: those that observer rules read, and those of properties.
pub fn relations(program: &Program) -> Vec<bool> {
    let mut read = vec![false; program.relations.len()];
    let of_properties = program.properties.iter().filter(|property| property.kind.is_eventual());
    let of_rules = program.observers.iter().flat_map(|rule| {
        let positive = rule.positive.iter().map(|atom| atom.relation);
        positive.chain(rule.negative.iter().map(|atom| atom.relation))
    });
    for relation in of_properties.map(|property| property.relation).chain(of_rules) {
        read[relation.0 as usize] |= !program.relation(relation).observer;
    }
    read
}

impl Asynchronous<'_> {
    /// Whether observers may find less if the step of `node` from `state` to `next` is taken before steps of other
    /// nodes.
    pub(super) fn is_seen_early(&self, state: &[u32], next: &[u32], node: u32) -> bool {
        let Some(readings) = self.reduced.observed().filter(|_| self.observers) else { return false };
        // Snapshot 0 has no facts, like a node before its first step.
        let shown = |state| self.steps.snapshot(self.snapshots(state)[node as usize].saturating_sub(1));
        observed::is_seen_early(readings, shown(state), shown(next), |fact| self.steps.fact(FactId(fact)).relation)
    }

    /// For each node, the number of its part of the snapshot plus 1, or 0 if it has not taken a step.
    pub(super) fn snapshots<'s>(&self, state: &'s [u32]) -> &'s [u32] {
        let nodes = self.program.nodes.len();
        if self.observers { &state[2 * nodes..3 * nodes] } else { &[] }
    }

    /// Returns the properties that a snapshot contradicts, as sorted indices. Results are stored for reuse.
    #[inline]
    pub(super) fn contradictions(&mut self, snapshots: &[u32]) -> Result<&[u32], Stop> {
        if equal(&self.contradictions.latest.0, snapshots) && !snapshots.is_empty() {
            return Ok(&self.contradictions.properties[self.contradictions.latest.1]);
        }
        self.look_up_contradictions(snapshots)
    }

    #[inline(never)]
    fn look_up_contradictions(&mut self, snapshots: &[u32]) -> Result<&[u32], Stop> {
        let number = match self.contradictions.numbers.get(snapshots) {
            Some(&number) => number,
            None => {
                let found = self.observe(snapshots)?;
                let Contradictions { numbers, properties, .. } = &mut self.contradictions;
                numbers.insert(snapshots.into(), properties.len());
                properties.push(found);
                properties.len() - 1
            }
        };
        self.contradictions.latest.0.clear();
        self.contradictions.latest.0.extend_from_slice(snapshots);
        self.contradictions.latest.1 = number;
        Ok(&self.contradictions.properties[number])
    }

    /// Returns the `never` relations of observers that hold in a snapshot, as sorted indices into the properties.
    pub(super) fn observed_violations(&mut self, snapshots: &[u32]) -> Result<Vec<u32>, Stop> {
        let program = self.program;
        let is_never = |&&index: &&u32| program.properties[index as usize].kind == PropertyKind::Never;
        Ok(self.contradictions(snapshots)?.iter().filter(is_never).copied().collect())
    }

    /// Computes what [`Self::contradictions`] returns.
    fn observe(&self, snapshots: &[u32]) -> Result<Vec<u32>, Stop> {
        if snapshots.is_empty() || snapshots.contains(&0) {
            return Ok(Vec::new());
        }
        let facts = |&shown: &u32| -> BTreeSet<Fact> {
            self.steps.snapshot(shown - 1).iter().map(|&id| self.steps.fact(FactId(id)).clone()).collect()
        };
        let latest: Vec<BTreeSet<Fact>> = snapshots.iter().map(facts).collect();
        let seen: Vec<Option<&BTreeSet<Fact>>> = latest.iter().map(Some).collect();
        let observed = naive::observe(self.program, &seen)?;
        let holds = |relation: RelationId| {
            let mut all = observed.iter().chain(latest.iter().flatten());
            all.any(|fact| fact.relation == relation)
        };
        let program = self.program;
        let is_contradicted = |&(_, property): &(u32, &Property)| {
            program.is_global(property) && holds(property.relation) == (property.kind != PropertyKind::Finally)
        };
        Ok((0u32..).zip(&program.properties).filter(is_contradicted).map(|(index, _)| index).collect())
    }
}
