//! What is known about a single goal, and how two results about it combine.

use classifier::Theorem;
use dedalus::program::LocatedFact;
use dedalus::schedule::Schedule;

/// Why a goal holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HoldsBy {
    /// A search covered all runs of the instance.
    Explored,
    /// The instance is confluent, the goal depends only on its outcome, and one run has shown it.
    Confluence,
    /// A theorem covers all instances, by the form of the rules or by a proof.
    Theorem(Theorem),
}

/// What is known about one goal. `C` is its kind of counterexample.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum KnownStatus<C> {
    /// Nothing is known.
    #[default]
    Open,
    /// The goal holds in every run.
    Holds(HoldsBy),
    /// These runs refute the goal.
    Fails(C),
}

/// Runs that refute a goal.
pub trait RefutingRuns {
    /// Returns the number of steps of all its runs.
    fn length(&self) -> usize;
}

impl RefutingRuns for Schedule {
    fn length(&self) -> usize {
        self.stem.len() + self.cycle.len()
    }
}

/// Two runs with different outcomes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DivergentRuns {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// A fair run in which the fact becomes permanently true.
    pub holds: Schedule,
    /// A fair run in which it does not.
    pub lacks: Schedule,
}

impl RefutingRuns for DivergentRuns {
    fn length(&self) -> usize {
        self.holds.length() + self.lacks.length()
    }
}

impl<C> KnownStatus<C> {
    /// The status of a goal that a complete search did not refute.
    pub const EXPLORED: Self = KnownStatus::Holds(HoldsBy::Explored);

    /// Returns whether nothing is known.
    pub fn is_open(&self) -> bool {
        matches!(self, KnownStatus::Open)
    }

    /// Returns whether the goal is known to hold.
    pub fn holds(&self) -> bool {
        matches!(self, KnownStatus::Holds(_))
    }

    /// Returns whether the goal is known to fail.
    pub fn fails(&self) -> bool {
        matches!(self, KnownStatus::Fails(_))
    }

    /// Returns the theorem by which the goal holds, if there is one.
    pub(crate) fn theorem(&self) -> Option<Theorem> {
        match self {
            KnownStatus::Holds(HoldsBy::Theorem(theorem)) => Some(*theorem),
            _ => None,
        }
    }

    /// Returns the runs that refute the goal, if there are any.
    pub fn counterexample(&self) -> Option<&C> {
        if let KnownStatus::Fails(runs) = self { Some(runs) } else { None }
    }

    /// Returns the status without its runs.
    pub(crate) fn without_runs(&self) -> KnownStatus<()> {
        match self {
            KnownStatus::Open => KnownStatus::Open,
            KnownStatus::Holds(reason) => KnownStatus::Holds(*reason),
            KnownStatus::Fails(_) => KnownStatus::Fails(()),
        }
    }
}

impl<C: RefutingRuns> KnownStatus<C> {
    /// Adds another result about the same goal. Prefers a theorem to a search, because it covers
    /// all instances, and a shorter counterexample to a longer one.
    ///
    /// # Panics
    /// Panics if the goal holds in one result and fails in the other.
    pub(super) fn merge(&mut self, other: Self) {
        use KnownStatus::{Fails, Holds, Open};
        *self = match (std::mem::take(self), other) {
            (Open, status) | (status, Open) => status,
            (Holds(HoldsBy::Explored | HoldsBy::Confluence), Holds(new)) => Holds(new),
            (Holds(theorem), Holds(_)) => Holds(theorem),
            (Fails(old), Fails(new)) if new.length() < old.length() => Fails(new),
            (Fails(old), Fails(_)) => Fails(old),
            (Holds(reason), Fails(_)) | (Fails(_), Holds(reason)) => {
                let contradicted = match reason {
                    HoldsBy::Theorem(theorem) => theorem.name(),
                    HoldsBy::Explored => "a search".to_string(),
                    HoldsBy::Confluence => "another run of a confluent instance".to_string(),
                };
                panic!("internal error: a run contradicts {contradicted}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dedalus::schedule::ScheduledStep;

    fn fails(steps: usize) -> KnownStatus<Schedule> {
        KnownStatus::Fails(Schedule {
            stem: vec![ScheduledStep::new(dedalus::program::NodeId(0), []); steps],
            cycle: Vec::new(),
        })
    }

    /// Merges two statuses, and checks that their order does not matter.
    fn merged(left: KnownStatus<Schedule>, right: KnownStatus<Schedule>) -> KnownStatus<Schedule> {
        let mut forward = left.clone();
        let mut backward = right.clone();
        forward.merge(right);
        backward.merge(left);
        assert_eq!(forward, backward);
        forward
    }

    #[test]
    fn results_about_one_goal_add_up() {
        let proved = || KnownStatus::Holds(HoldsBy::Theorem(Theorem::DedalusPlus));
        assert_eq!(merged(KnownStatus::Open, KnownStatus::EXPLORED), KnownStatus::EXPLORED);
        assert_eq!(merged(KnownStatus::EXPLORED, proved()), proved());
        assert_eq!(merged(fails(3), fails(2)), fails(2));
    }

    #[test]
    #[should_panic(expected = "internal error: a run contradicts a search")]
    fn a_contradiction_is_an_internal_error() {
        fails(1).merge(KnownStatus::EXPLORED);
    }
}
