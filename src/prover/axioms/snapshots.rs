//! What a snapshot shows, in terms of the steps of a run (semantics §3, *Snapshots*).
//!
//! A snapshot is defined by the facts *during* the latest step of a node, and by two idle steps
//! that the run need not take: *before* in place of that step, and *after* behind it. The axioms
//! only know the steps that a run does take. They therefore describe one snapshot, the
//! counterexample at the position `now`, and it has one of two forms:
//!
//! - For `never`, we cut the run off at `now` and let all nodes take idle steps from there, even
//!   crashed ones. This is still a model of the axioms, and so of each proved lemma. It has the
//!   same snapshot and history at `now`, and *after* is a real step.
//! - For `finally`, the run must stay fair, so its next step may receive something. That step
//!   agrees with *after* on a relation only if nothing [disturbs](Structure::disturbances) it. In
//!   return, there are no restarts, and `now` is as late as we like.
//!
//! At other positions, the clauses of observers merely define some predicates, which may differ
//! from the real snapshots. This is harmless, because history does not read them, and a claim about
//! snapshots is never used as a lemma or a hypothesis.

use crate::translate::rules::{Role, Rules, Structure, Summary, Time};
use dedalus::program::RuleKind;
use std::collections::BTreeSet;

/// The step in which the counterexample reads a local predicate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadAt {
    /// The latest one, or the next one if the node has just started or restarted.
    During,
    Next,
    /// It depends on the fact, so the axioms give only bounds.
    Either,
}

impl Structure {
    pub fn read_at(&self, rules: &Rules, predicate: usize, is_fair: bool) -> ReadAt {
        if rules.predicates[predicate].is_event {
            ReadAt::During
        } else if !is_fair && self.accumulates(rules, predicate)
            || self.disturbances(rules, predicate, is_fair).is_empty()
        {
            ReadAt::Next
        } else {
            ReadAt::Either
        }
    }

    /// Whether *before* ≤ *during* ≤ *after*, so that a snapshot shows *after*. This also holds for
    /// the value of a cell.
    fn accumulates(&self, rules: &Rules, predicate: usize) -> bool {
        let written = match rules.predicates[predicate].role {
            Role::Aggregate(_, parts) if rules.predicates[parts].is_part => parts,
            _ => predicate,
        };
        self.grows[written] && self.is_monotonic[written]
    }

    /// Returns the predicates through which a step can have other facts of `predicate` than the
    /// idle step from the same state. These are the arriving and the arbitrary ones from which it
    /// is deduced.
    ///
    /// With `is_late`, a finite predicate that accumulates is no longer disturbed. Two successive
    /// steps have the same facts of it by then, and the idle step lies between them.
    pub fn disturbances(&self, rules: &Rules, predicate: usize, is_late: bool) -> BTreeSet<usize> {
        let mut open = vec![predicate];
        let mut read = BTreeSet::new();
        while let Some(at) = open.pop() {
            let has_settled = is_late && self.is_finite[at] && self.accumulates(rules, at);
            if has_settled || rules.predicates[at].time == Time::Static || !read.insert(at) {
                continue;
            }
            let deductive =
                rules.clauses_of(at).filter(|clause| clause.kind == RuleKind::Deductive);
            open.extend(
                deductive
                    .flat_map(|clause| &clause.body)
                    .filter_map(|literal| Some(literal.atom()?.predicate)),
            );
            if let Role::Aggregate(_, members) = rules.predicates[at].role {
                open.push(members);
            }
        }
        read.retain(|&at| {
            rules.predicates[at].arrival.is_some() || rules.predicates[at].role == Role::Arbitrary
        });
        read
    }

    /// Whether a snapshot may join two values of a cell into a third one, which no step has.
    pub fn shows_joins(&self, rules: &Rules, predicate: usize) -> bool {
        match rules.predicates[predicate].role {
            Role::Aggregate(Summary::Collection | Summary::Join(_), parts) => !self.grows[parts],
            role => role == Role::Arbitrary,
        }
    }
}
