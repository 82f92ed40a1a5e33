//! What global properties and history rules read of a local step (semantics §3, *Snapshots*).
//!
//! A *snapshot* shows the state that each node's latest step left behind, together with whatever
//! arrived in that step. A node's part is computed from three sets of facts:
//!
//! - *during*: those of the latest step,
//! - *before*: those that this step would have had if it had been idle,
//! - *after*: those that the next step will have if it is idle.
//!
//! The snapshot shows *after*, except for the facts of event relations, and the facts on which
//! *during* and *before* disagree. These are shown exactly if *during* has them. So if `put(1)`
//! arrives and is stored by `stored(X)@next :- put(X);`, the snapshot shows both `put(1)` and
//! `stored(1)`.
//!
//! A global state stores a node's part as a *snapshot word*, which is [`UNDEFINED_SNAPSHOT`], or
//! the number of the set of facts plus 1. If properties read only tables and their views, the word
//! is a function of the node's local state, so it adds no states.

use super::{LocalId, LocalSteps};
use crate::eval::store::{EMPTY_SET, FactId};
use dedalus::lattice::Lattice;
use dedalus::program::{Fact, NodeId, Program, RelationId, Rule, RuleKind, Visibility};
use itertools::Itertools as _;
use search::system::TransitionError;
use semantics::budget::Bound;
use std::collections::BTreeSet;

/// The snapshot word if one of the idle steps fails. A search that meets this word also takes the
/// failing step, and reports its error.
pub const UNDEFINED_SNAPSHOT: u32 = 0;

/// The snapshot word of a node that shows no facts.
pub const EMPTY_SNAPSHOT: u32 = EMPTY_SET.0 + 1;

/// The relations that global properties and history rules read. To evaluate those, it is enough to
/// remember the facts of these relations from each step.
#[derive(Debug, Clone, Default)]
pub struct ObservedRelations {
    /// For each relation, the moment at which snapshots read it, or `None` if they do not need it.
    visibility: Vec<Option<Visibility>>,
    /// The relations that snapshots read, sorted.
    shown: Vec<RelationId>,
    /// The relations that history rules read, sorted.
    recorded: Vec<RelationId>,
    /// For each relation, the lattice of its last column.
    lattices: Vec<Option<Lattice>>,
    /// Whether a snapshot always equals *after*, so that it depends on the local state alone.
    shows_only_state: bool,
}

impl ObservedRelations {
    /// Returns what a program observes, or `None` if it has no [global](Program::is_global)
    /// property.
    pub fn for_program(program: &Program) -> Option<Self> {
        let mut shown: Vec<RelationId> =
            program.global_properties().map(|property| property.relation).collect();
        if shown.is_empty() {
            return None;
        }
        for rule in &program.observers {
            if rule.kind == RuleKind::Deductive {
                shown.extend(rule.reads());
            }
        }
        shown.sort_unstable();
        shown.dedup();

        let moments = program.visibility();
        let mut visibility = vec![None; program.relations.len()];
        for &relation in &shown {
            visibility[relation] = Some(moments[relation]);
        }
        let shows_only_state =
            visibility.iter().flatten().all(|&moment| moment == Visibility::After);

        let recorded = program.history_rules().flat_map(Rule::reads).sorted().dedup().collect();
        let lattices = program.relations.iter().map(|relation| relation.lattice.clone()).collect();
        Some(Self { visibility, shown, recorded, lattices, shows_only_state })
    }

    /// Returns for each relation of the program whether a global property, an observer rule or a
    /// history rule reads it.
    pub fn relations(&self) -> Vec<bool> {
        let mut is_read = vec![false; self.visibility.len()];
        for &relation in self.shown.iter().chain(&self.recorded) {
            is_read[relation] = true;
        }
        is_read
    }

    /// Whether this is the default value, which observes nothing.
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.visibility.is_empty()
    }
}

impl LocalSteps {
    /// The set of observed facts with this number, sorted. For a snapshot word, use
    /// [`Self::snapshot_facts`].
    pub(crate) fn observed_set(&self, set: u32) -> &[FactId] {
        self.observed_sets.get(set)
    }

    /// The facts that a snapshot word shows, sorted. An undefined snapshot has none.
    pub fn snapshot_facts(&self, word: u32) -> &[FactId] {
        if word == UNDEFINED_SNAPSHOT { &[] } else { self.observed_sets.get(word - 1) }
    }

    /// Returns the snapshot word that shows these facts.
    pub(crate) fn intern_snapshot(&mut self, sorted_facts: &[FactId]) -> u32 {
        self.observed_sets.intern(sorted_facts) + 1
    }

    /// Returns facts in the form that the reference evaluator needs.
    pub(crate) fn to_fact_set(&self, facts: &[FactId]) -> BTreeSet<Fact> {
        facts.iter().map(|&fact| self.fact(fact).clone()).collect()
    }

    /// Returns the snapshot word for the facts of an idle step from a local state. A node shows
    /// these before its first step and after a restart.
    ///
    /// # Errors
    /// Fails at a limit on time or memory, and at an interrupt. If the step itself is at fault, the
    /// result is [`UNDEFINED_SNAPSHOT`] instead.
    pub fn idle_snapshot(&mut self, node: NodeId, local: LocalId) -> Result<u32, TransitionError> {
        if let Some(word) = self.idle_snapshots.get((node, local)) {
            return Ok(word);
        }

        let nothing_delivered = &[];
        let word = match self.evaluate(node, local, nothing_delivered) {
            Ok(()) => {
                let shown = self.latest_facts(node, &self.observation.shown);
                self.intern_snapshot(&shown)
            }
            Err(TransitionError::RuntimeError { .. }) => UNDEFINED_SNAPSHOT,
            Err(TransitionError::Bound(Bound::Facts | Bound::Integer | Bound::Value)) => {
                UNDEFINED_SNAPSHOT
            }
            Err(error) => return Err(error),
        };
        Ok(self.idle_snapshots.put((node, local), word))
    }

    /// Returns the facts of some relations in the latest step of a node, sorted.
    fn latest_facts(&self, node: NodeId, relations: &[RelationId]) -> Vec<FactId> {
        let mut facts = Vec::new();
        self.evaluator.latest(node).write_facts(relations, &mut facts);
        facts
    }

    /// Returns the number of the set of facts that history rules read in the latest step of a node.
    pub(super) fn intern_recorded_facts(&mut self, node: NodeId) -> u32 {
        let recorded = self.latest_facts(node, &self.observation.recorded);
        if recorded.is_empty() { EMPTY_SET.0 } else { self.observed_sets.intern(&recorded) }
    }

    /// Returns the snapshot word after the latest step of `node`, which leads from `local` to
    /// `next`. This is [`semantics::snapshot::shown`] on interned facts.
    pub(super) fn snapshot_after_latest_step(
        &mut self,
        node: NodeId,
        local: LocalId,
        next: LocalId,
    ) -> Result<u32, TransitionError> {
        // The idle steps will replace the latest one.
        let read_during: &[RelationId] =
            if self.observation.shows_only_state { &[] } else { &self.observation.shown };
        let during = self.latest_facts(node, read_during);

        let before = self.idle_snapshot(node, local)?;
        let after = self.idle_snapshot(node, next)?;
        if before == UNDEFINED_SNAPSHOT || after == UNDEFINED_SNAPSHOT {
            return Ok(UNDEFINED_SNAPSHOT);
        }
        if self.observation.shows_only_state {
            return Ok(after);
        }

        let before = self.snapshot_facts(before);
        let after = self.snapshot_facts(after);
        let is_read_during = |fact: &FactId| match self.visibility(*fact) {
            Some(Visibility::During) => true,
            Some(Visibility::Mixed) => {
                let holds_before = before.binary_search(fact).is_ok();
                let holds_during = during.binary_search(fact).is_ok();
                holds_before != holds_during
            }
            Some(Visibility::After) | None => false,
        };

        let from_during: Vec<FactId> = during.iter().copied().filter(is_read_during).collect();
        let mut shown: Vec<FactId> =
            after.iter().copied().filter(|fact| !is_read_during(fact)).collect();
        for fact in from_during {
            self.merge_into(&mut shown, fact);
        }
        shown.sort_unstable();
        Ok(self.intern_snapshot(&shown))
    }

    fn visibility(&self, fact: FactId) -> Option<Visibility> {
        self.observation.visibility[self.relation_of(fact)]
    }

    /// Adds a fact to `facts`, or joins it with one that differs only in its lattice column.
    fn merge_into(&mut self, facts: &mut Vec<FactId>, added: FactId) {
        if let Some(lattice) = &self.observation.lattices[self.relation_of(added)] {
            for existing in facts.iter_mut() {
                if let Some(joined) = join_facts(lattice, self.fact(added), self.fact(*existing)) {
                    *existing = self.intern_fact(&joined);
                    return;
                }
            }
        }
        facts.push(added);
    }
}

/// Joins the last columns of two facts. Returns `None` if they differ elsewhere, or the join fails.
fn join_facts(lattice: &Lattice, left: &Fact, right: &Fact) -> Option<Fact> {
    if left.relation != right.relation {
        return None;
    }
    let (&left_value, key) = left.values.split_last()?;
    let &right_value = right.values.strip_prefix(key)?.first()?;
    let joined = lattice.join(left_value, right_value).ok()?;
    Some(Fact { relation: left.relation, values: [key, &[joined]].concat().into() })
}
