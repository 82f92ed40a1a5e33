//! What observers see in each state of the transition system (semantics §3, *Snapshots*).
//!
//! A snapshot shows a mix of each node's latest step and its next idle step. The idle step is
//! computed from what the node keeps. The snapshot also depends on the events of the node's next
//! step, on whether the node has just started, and on which facts an arrival has changed. These
//! three are arbitrary, and change only when the node takes a step. One choice for them gives the
//! real snapshot, and a goal must hold for every choice.
//!
//! A *copy* ([`PredicateCopy`]) is the predicate of the encoding that has the facts of a table, or
//! `None` if the table is empty.

use super::{SymbolicSystem, Version, Versions, insert_versions};
use crate::axioms::snapshots::SnapshotStep;
use crate::encoding::{EncodedFacts, PredicateCopy, insert_copy};
use crate::translate::{PredicateId, PredicateSet};
use dedalus::program::cube::Aspect;

impl SymbolicSystem {
    /// Whether a snapshot may show facts of a predicate from the latest step.
    pub(crate) fn shows_latest(&self, predicate: PredicateId) -> bool {
        self.snapshot.contains_key(&predicate)
            && self.snapshot_step(predicate) != SnapshotStep::Next
    }

    fn snapshot_step(&self, predicate: PredicateId) -> SnapshotStep {
        let is_fair = false;
        self.encoding.structure.snapshot_step(&self.encoding.program, predicate, is_fair)
    }

    /// Adds the history and the facts of the observers, as [`Aspect::Plain`].
    pub(super) fn add_snapshots(&mut self, wanted: &PredicateSet, history: &PredicateSet) {
        let Versions { mut before, mut after, start } = self.local_snapshots(wanted);

        for &predicate in history {
            let arbitrary =
                self.encoding.subset(predicate, &self.encoding.row(predicate), Vec::new());
            insert_copy(&mut before, predicate, arbitrary);
        }
        self.add_observers(Version::Before, &before, history);

        // History rules read the facts of the step, and the history before it, which
        // `add_observers` has just stored in the `Plain` tables.
        let mut facts = self.state(Aspect::Plain, Version::Before);
        facts.retain(|predicate, _| !self.local.contains(predicate));
        facts.extend(&self.step.facts);
        for &predicate in history {
            let recorded = self.encoding.history_after(predicate, &self.actor, &facts);
            insert_copy(&mut after, predicate, recorded);
        }
        self.add_observers(Version::After, &after, history);

        self.add_observers(Version::Start, &start, history);
        self.snapshot = before;
    }

    /// Evaluates the observers on a snapshot, and adds their tables and those of the history.
    fn add_observers(&mut self, version: Version, snapshot: &EncodedFacts, history: &PredicateSet) {
        let guard = self.encoding.guard_at(&self.actor);
        let facts = self.encoding.idle_step(&guard, snapshot, &self.observers).facts;
        for predicate in &self.observers | history {
            self.set_copy((Aspect::Plain, predicate), version, facts.get(&predicate).copied());
        }
    }

    /// Returns what snapshots show of the local predicates that are wanted or that observers read.
    fn local_snapshots(&mut self, wanted: &PredicateSet) -> Versions<EncodedFacts> {
        let mut read = wanted.clone();
        for &observer in &self.observers {
            read.extend(self.encoding.structure.reads(observer));
        }

        // Any set of nodes may have just started. The predicate `node` only supplies the column.
        let just_started = self.arbitrary_versions(self.encoding.program.node);
        let mut snapshots = Versions::<EncodedFacts>::default();
        for predicate in &read & &self.local {
            let mut copies = match self.snapshot_step(predicate) {
                SnapshotStep::Next => self.tables[&self.idle_table(predicate)],
                // The location alone decides: a node that has just started shows its idle step.
                SnapshotStep::During => self.idle_or_latest(predicate, just_started, 1),
                SnapshotStep::Either => {
                    let selector = self.arbitrary_versions(predicate);
                    let width = self.encoding.program[predicate].sorts.len();
                    self.idle_or_latest(predicate, selector, width)
                }
            };
            // A snapshot may show the join of two values, which neither step has.
            if self.encoding.structure.shows_joins(&self.encoding.program, predicate) {
                copies = self.arbitrary_versions(predicate);
            }
            insert_versions(&mut snapshots, predicate, copies);
        }
        snapshots
    }

    /// Returns copies that read a fact in the next idle step if its first `key_width` columns are
    /// in `selector`, and otherwise in the latest step. The first state has only the idle step.
    fn idle_or_latest(
        &mut self,
        predicate: PredicateId,
        selector: Versions<PredicateCopy>,
        key_width: usize,
    ) -> Versions<PredicateCopy> {
        let idle = self.tables[&self.idle_table(predicate)];
        let latest = self.tables[&(Aspect::Latest, predicate)];
        let encoding = &mut self.encoding;
        let row = encoding.row(predicate);

        let mut mixed = idle;
        for version in [Version::Before, Version::After] {
            let reads_idle = encoding.has(selector[version], &row[..key_width]);
            let from_idle = vec![encoding.has(idle[version], &row), reads_idle.clone()];
            let from_latest = vec![encoding.has(latest[version], &row), !reads_idle];
            mixed[version] = encoding.union(predicate, &row, [from_idle, from_latest]);
        }
        mixed
    }
}
