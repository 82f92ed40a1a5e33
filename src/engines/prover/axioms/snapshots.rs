//! What a snapshot shows, in terms of the steps of a run (semantics §3, *Snapshots*).
//!
//! A snapshot is defined by three sets of facts for each node. *During* has those of its latest
//! step. The others come from *idle* steps, in which nothing arrives, and which the run need not
//! take: *before* from one in place of the latest step, and *after* from one that follows it. The
//! axioms only know the steps that a run does take. They therefore describe one snapshot, the
//! counterexample at the position `now`, and it has one of two forms:
//!
//! - For `never`, we cut the run off at `now` and let all nodes take idle steps from there, even
//!   crashed ones. This is still a model of the axioms, and so of each proved lemma. It has the
//!   same snapshot and history at `now`, and *after* is a real step.
//! - For `finally`, the run must stay fair, so its next step may receive something. That step
//!   agrees with *after* on a relation only if nothing [disturbs](PredicateStructure::disturbances)
//!   it. In return, there are no restarts, and `now` is as late as we like.
//!
//! For example, let node b receive `put(1)` from node a, with `value(X)@next :- put(X)`. The
//! snapshot after this step shows both the event `put(1)`, which it reads in that step of b, and
//! `value(1)`, which it reads in the next one.
//!
//! At other positions, the clauses of observers merely define some predicates, which may differ
//! from the real snapshots. This is harmless, because history does not read them, and a claim about
//! snapshots is never used as a lemma or a hypothesis.

use crate::translate::{
    AggregateKind, ClausalProgram, NormalClause, PredicateId, PredicateKind, PredicateSet,
    PredicateStructure,
};
use dedalus::graph::reachable;

/// The step in which the snapshot of a counterexample reads a local predicate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SnapshotStep {
    /// The node's latest step, or its next one if it has just started or restarted.
    During,
    /// The node's next step.
    Next,
    /// It depends on the fact, so the axioms give only bounds on what is shown.
    Either,
}

impl PredicateStructure {
    /// Returns the step in which a snapshot reads a predicate. If `is_fair`, the snapshot is a late
    /// one of a fair run, and otherwise the run is cut off there.
    pub(crate) fn snapshot_step(
        &self,
        rules: &ClausalProgram,
        predicate: PredicateId,
        is_fair: bool,
    ) -> SnapshotStep {
        if rules[predicate].is_event {
            return SnapshotStep::During;
        }
        let is_next_step_idle = !is_fair;
        let ends_up_in_next_step = is_next_step_idle && self.accumulates(rules, predicate);
        if ends_up_in_next_step || self.disturbances(rules, predicate, is_fair).is_empty() {
            SnapshotStep::Next
        } else {
            SnapshotStep::Either
        }
    }

    /// Whether *before* ≤ *during* ≤ *after*, so that a snapshot shows *after*. The order is that
    /// of sets of facts, or of the lattice if the relation has one.
    fn accumulates(&self, rules: &ClausalProgram, predicate: PredicateId) -> bool {
        let derived = match rules[predicate].members() {
            Some(parts) if rules[parts].is_part => parts,
            _ => predicate,
        };
        self.grows[derived] && self.is_monotonic[derived]
    }

    /// Returns the predicates through which a step can have other facts of `predicate` than the
    /// idle step from the same state. Each is `predicate` itself or is read within a step to deduce
    /// it, and has facts that arrive or are arbitrary.
    ///
    /// With `is_late`, a finite predicate that accumulates is no longer disturbed. Two successive
    /// steps have the same facts of it by then, and the idle step lies between them.
    pub(crate) fn disturbances(
        &self,
        rules: &ClausalProgram,
        predicate: PredicateId,
        is_late: bool,
    ) -> PredicateSet {
        let changes = |&source: &PredicateId| {
            let has_settled = is_late && self.is_finite[source] && self.accumulates(rules, source);
            !has_settled && !rules[source].is_static()
        };
        let mut sources = reachable(Some(predicate).filter(changes), |source| {
            let deducing = rules.clauses_of(source).filter(|clause| clause.is_deductive());
            deducing
                .flat_map(NormalClause::body_predicates)
                .chain(rules[source].members())
                .filter(changes)
        });

        sources.retain(|&source| {
            let source = &rules[source];
            source.arrival.is_some() || source.kind == PredicateKind::Arbitrary
        });
        sources
    }

    /// Whether a snapshot may show a lattice value that no step has, as when it joins `{1}` from
    /// *during* with `{2}` from *after*.
    pub(crate) fn shows_joins(&self, rules: &ClausalProgram, predicate: PredicateId) -> bool {
        match rules[predicate].kind {
            PredicateKind::Aggregate(AggregateKind::Collection | AggregateKind::Join(_), parts) => {
                !self.grows[parts]
            }
            PredicateKind::Arbitrary => true,
            _ => false,
        }
    }
}
