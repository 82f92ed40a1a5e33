//! History relations (semantics §3), which play the role of history variables in TLA+.
//!
//! The *history* is a global set of facts that only grows, and that the protocol cannot read. After
//! each step, the history rules are applied once. They see the earlier history, the crashes so far,
//! and the facts of this step. Of the step's facts, we keep only those that history rules read, and
//! pass them around as `recorded` ([`crate::system::local::LocalTransition::recorded`]).

use super::AsynchronousSystem;
use super::layout::adversary_state;
use dedalus::program::{Atom, Fact, NodeId, RelationId, Rule, Term, Value};
use search::system::{TransitionChoice, TransitionError};
use search::words::SliceInterner;
use semantics::eval::naive::Naive;
use semantics::snapshot::Snapshot;
use std::collections::BTreeSet;

/// The number of the history with which every run starts.
pub(super) const EMPTY_HISTORY: u32 = 0;

/// Interns histories.
#[derive(Debug, Clone)]
pub(super) struct HistoryTable {
    /// Each fact is a 64-bit header with its arity and relation, followed by its
    /// [encoded](Value::encode) values. All of these are stored as pairs of 32-bit halves.
    pub encoded: SliceInterner,
}

impl HistoryTable {
    pub(super) fn new() -> Self {
        HistoryTable { encoded: SliceInterner::starting_with(&[]) }
    }

    pub(super) fn intern(&mut self, facts: &BTreeSet<Fact>) -> u32 {
        let mut words = Vec::new();
        for Fact { relation, values } in facts {
            words.push(from_halves([values.len() as u32, relation.0]));
            for value in values {
                value.encode(&mut words);
            }
        }

        let halves: Vec<u32> = words.into_iter().flat_map(to_halves).collect();
        self.encoded.intern(&halves)
    }

    pub(super) fn facts(&self, history: u32) -> BTreeSet<Fact> {
        let (halves, _) = self.encoded.get(history).as_chunks();
        let mut words = halves.iter().copied().map(from_halves);

        let mut facts = BTreeSet::new();
        while let Some(header) = words.next() {
            let [arity, relation] = to_halves(header);
            let values = (0..arity).filter_map(|_| Value::decode(&mut words)).collect();
            facts.insert(Fact { relation: RelationId(relation), values });
        }
        facts
    }
}

fn to_halves(word: u64) -> [u32; 2] {
    [word as u32, (word >> u32::BITS) as u32]
}

fn from_halves([low, high]: [u32; 2]) -> u64 {
    (u64::from(high) << u32::BITS) | u64::from(low)
}

/// What determines the history after a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct HistoryKey {
    node: NodeId,
    recorded: u32,
    earlier_history: u32,
    /// The adversary's state if rules read `crashed`, and otherwise 0.
    adversary: u32,
}

impl AsynchronousSystem<'_> {
    /// Reads the number of the history from a global state, if states have one.
    pub fn history(&self, state: &[u32]) -> Option<u32> {
        if self.histories.is_some() { Some(state[self.history_index()]) } else { None }
    }

    /// Returns the facts of the history with this number.
    pub fn history_facts(&self, history: u32) -> BTreeSet<Fact> {
        self.histories.as_ref().map(|table| table.facts(history)).unwrap_or_default()
    }

    /// Applies the history rules to a step of `node`. `next` must be the state after this step,
    /// except that it still has the earlier history.
    pub(super) fn update_history(
        &mut self,
        node: NodeId,
        recorded: u32,
        next: &mut [u32],
    ) -> Result<(), TransitionError> {
        let reads_crashes = self.adversary.is_some() && self.program.environment.crashed.is_some();
        let key = HistoryKey {
            node,
            recorded,
            earlier_history: next[self.history_index()],
            adversary: if reads_crashes { adversary_state(next) } else { 0 },
        };

        next[self.history_index()] = match self.caches.histories.get(key) {
            Some(history) => history,
            None => {
                let history = self.history_after_step(node, recorded, next)?;
                self.caches.histories.put(key, history)
            }
        };
        Ok(())
    }

    /// Like [`Self::update_history`], but bypasses the cache and returns the new history.
    #[cold]
    pub fn history_after_step(
        &mut self,
        node: NodeId,
        recorded: u32,
        next: &[u32],
    ) -> Result<u32, TransitionError> {
        let earlier_history = next[self.history_index()];
        if !self.may_record(node, recorded) {
            return Ok(earlier_history);
        }
        let crashed = self.crashed_nodes(next);
        let histories = self.histories.as_mut().expect("`may_record` implies a history");

        // History rules see no other node than the one that takes the step.
        let step_facts = self.steps.to_fact_set(self.steps.observed_set(recorded));
        let mut latest = vec![None; self.program.nodes.len()];
        latest[node] = Some(&step_facts);
        let earlier_facts = histories.facts(earlier_history);
        let snapshot = Snapshot { latest, crashed, history: &earlier_facts };

        let mut evaluator = Naive::within(self.program, self.budget.clone());
        let new_facts = snapshot.history_after(&mut evaluator, node)?;
        self.observer_work += self.program.observers.len() + step_facts.len() + earlier_facts.len();
        Ok(histories.intern(&new_facts))
    }

    /// Whether a history rule might apply to a step, given a suitable earlier history. If not, the
    /// history cannot depend on when the step is taken: each rule is about another node, or needs a
    /// relation of which the step has no fact.
    pub fn may_record(&self, node: NodeId, recorded: u32) -> bool {
        self.histories.is_some()
            && self.program.history_rules().any(|rule| self.may_apply(rule, node, recorded))
    }

    fn may_apply(&self, history_rule: &Rule, node: NodeId, recorded: u32) -> bool {
        if let Some(Term::Constant(location)) = history_rule.location
            && location != self.program.node_value(node)
        {
            return false;
        }

        let step_facts = self.steps.observed_set(recorded);
        let may_match = |atom: &Atom| {
            let is_global = self.program.is_observer(atom.relation);
            is_global
                || step_facts.iter().any(|&fact| self.steps.relation_of(fact) == atom.relation)
        };
        history_rule.positive.iter().all(may_match)
    }

    /// Whether a step that adds nothing to the history now might do so if it were postponed. That
    /// takes a history rule which reads something that other nodes change: history or `crashed`.
    pub fn may_record_later(
        &mut self,
        state: &[u32],
        choice: TransitionChoice,
    ) -> Result<bool, TransitionError> {
        if self.histories.is_none() {
            return Ok(false);
        }
        let program = self.program;
        let is_shared = |relation| {
            program.is_history(relation) || program.environment.crashed == Some(relation)
        };
        if !program.history_rules().flat_map(Rule::reads).any(is_shared) {
            return Ok(false);
        }

        let transition = self.local_step(state, choice)?;
        Ok(self.may_record(choice.node, transition.recorded))
    }
}
