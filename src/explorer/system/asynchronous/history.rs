//! History (semantics §3). If a program has history, a state has the number of its facts after the
//! snapshots.

use super::{Asynchronous, Stop};
use dedalus::program::{Fact, NodeId, Program, RelationId, Rule, Term, Value};
use search::sorting::InsertAll;
use search::words::Slices;
use semantics::eval::naive::Naive;
use semantics::snapshot::Snapshot;
use std::collections::BTreeSet;

/// All histories that the search has met.
#[derive(Debug, Clone)]
pub struct Histories {
    /// Each fact is its relation, its number of values, and these values. Number 0 is the empty
    /// history.
    pub table: Slices,
}

impl Histories {
    /// Creates the table for a program, if it has history.
    pub fn new(program: &Program) -> Option<Histories> {
        (!program.environment.history.is_empty())
            .then(|| Histories { table: Slices::starting_with(&[]) })
    }

    pub fn number(&mut self, facts: &BTreeSet<Fact>) -> u32 {
        let mut words = Vec::new();
        for Fact { relation, values } in facts {
            words.push(u64::from(relation.0) << 32 | values.len() as u64);
            for value in values.iter() {
                value.encode(&mut words);
            }
        }
        self.table.intern(
            &words
                .into_iter()
                .flat_map(|word| [word as u32, (word >> 32) as u32])
                .collect::<Vec<_>>(),
        )
    }

    /// Returns the facts of the history with this number.
    pub fn facts(&self, number: u32) -> BTreeSet<Fact> {
        let mut words = self
            .table
            .get(number)
            .as_chunks()
            .0
            .iter()
            .map(|&[low, high]| u64::from(high) << 32 | u64::from(low));
        let mut facts = BTreeSet::new();
        while let Some(word) = words.next() {
            let values = (0..word as u32).filter_map(|_| Value::decode(&mut words)).collect();
            facts.insert(Fact { relation: RelationId((word >> 32) as u32), values });
        }
        facts
    }
}

impl Asynchronous<'_> {
    /// Applies the history rules to the step of `node` that led to `next`, and has the facts
    /// `shown`.
    pub(super) fn record(
        &mut self,
        node: NodeId,
        shown: u32,
        next: &mut [u32],
    ) -> Result<(), Stop> {
        let nodes = self.program.nodes.len();
        let key = (node, shown, next[3 * nodes], self.crash_word(next));
        next[3 * nodes] = match self.caches.recorded.get(key) {
            Some(known) => known,
            None => {
                let found = self.record_anew(node, shown, next)?;
                self.caches.recorded.put(key, found)
            }
        };
        Ok(())
    }

    /// Returns the history after a step.
    #[cold]
    pub(crate) fn record_anew(
        &mut self,
        node: NodeId,
        shown: u32,
        next: &[u32],
    ) -> Result<u32, Stop> {
        let program = self.program;
        let mut history = next[3 * self.program.nodes.len()];
        let ids = self.steps.snapshot(shown).to_vec();
        if let Some(histories) = self.histories.as_ref().filter(|_| self.may_record(node, shown)) {
            let facts: BTreeSet<Fact> =
                ids.iter().map(|&id| self.steps.fact(id).clone()).insert_all();
            let latest =
                program.node_ids().map(|other| (other == node).then_some(&facts)).collect();
            let snapshot = Snapshot {
                latest,
                crashed: self.crashed(next),
                history: &histories.facts(history),
            };
            let evaluator = &mut Naive::within(program, self.budget.clone());
            let after = snapshot.history_after(evaluator, node)?;
            history = self.histories.as_mut().map_or(history, |histories| histories.number(&after));
            self.observing += program.observers.len() + ids.len() + snapshot.history.len();
        }
        Ok(history)
    }

    /// Whether a step of `node` with the facts `shown` adds to some history. If not, no history
    /// rule can notice when it is taken: each of them is about another node, or needs a relation of
    /// which the step has no fact.
    pub(crate) fn may_record(&self, node: NodeId, shown: u32) -> bool {
        let program = self.program;
        let has = |relation| {
            self.steps
                .snapshot(shown)
                .iter()
                .any(|&fact| self.steps.fact(fact).relation == relation)
        };
        let may_apply = |rule: &Rule| {
            !matches!(rule.location, Some(Term::Constant(at)) if at != program.node_value(node))
                && rule
                    .positive
                    .iter()
                    .all(|atom| program.relation(atom.relation).observer || has(atom.relation))
        };
        self.histories.is_some() && program.history_rules().any(may_apply)
    }
}
