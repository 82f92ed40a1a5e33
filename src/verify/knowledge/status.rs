//! What is known about a single goal, and how two results about it combine.

use analysis::Theorem;
use dedalus::program::LocatedFact;
use dedalus::schedule::Schedule;

/// Why a goal holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
// RENAME: HoldsBy
pub enum Reason {
    /// A search covered all runs of the instance.
    Explored,
    /// A theorem covers all instances, by the form of the rules or by a proof.
    Theorem(Theorem),
}

/// What is known about one goal. `C` is its kind of counterexample.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
// RENAME: KnownStatus
pub enum Status<C> {
    /// Nothing is known.
    #[default]
    Open,
    /// The goal holds in every run.
    Holds(Reason),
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
// RENAME: DivergentRuns
pub struct Divergence {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// A fair run in which the fact becomes permanently true.
    pub holds: Schedule,
    /// A fair run in which it does not.
    pub lacks: Schedule,
}

impl RefutingRuns for Divergence {
    fn length(&self) -> usize {
        self.holds.length() + self.lacks.length()
    }
}

impl<C> Status<C> {
    /// The status of a goal that a complete search did not refute.
    pub const EXPLORED: Self = Status::Holds(Reason::Explored);

    /// Returns whether nothing is known.
    pub fn is_open(&self) -> bool {
        matches!(self, Status::Open)
    }

    /// Returns whether the goal is known to hold.
    pub fn holds(&self) -> bool {
        matches!(self, Status::Holds(_))
    }

    /// Returns whether the goal is known to fail.
    pub fn fails(&self) -> bool {
        matches!(self, Status::Fails(_))
    }

    /// Returns the theorem by which the goal holds, if there is one.
    pub(crate) fn theorem(&self) -> Option<Theorem> {
        match self {
            Status::Holds(Reason::Theorem(theorem)) => Some(*theorem),
            _ => None,
        }
    }

    /// Returns the runs that refute the goal, if there are any.
    pub fn counterexample(&self) -> Option<&C> {
        if let Status::Fails(runs) = self { Some(runs) } else { None }
    }

    /// Returns the status without its runs.
    // RENAME: without_runs
    pub fn summary(&self) -> Status<()> {
        match self {
            Status::Open => Status::Open,
            Status::Holds(reason) => Status::Holds(*reason),
            Status::Fails(_) => Status::Fails(()),
        }
    }
}

impl<C: RefutingRuns> Status<C> {
    /// Adds another result about the same goal. Prefers a theorem to a search, because it covers
    /// all instances, and a shorter counterexample to a longer one.
    ///
    /// # Panics
    /// Panics if the goal holds in one result and fails in the other.
    pub(super) fn merge(&mut self, other: Self) {
        use Status::{Fails, Holds, Open};
        *self = match (std::mem::take(self), other) {
            (Open, status) | (status, Open) => status,
            (Holds(Reason::Explored), Holds(new)) => Holds(new),
            (Holds(theorem), Holds(_)) => Holds(theorem),
            (Fails(old), Fails(new)) if new.length() < old.length() => Fails(new),
            (Fails(old), Fails(_)) => Fails(old),
            (Holds(reason), Fails(_)) | (Fails(_), Holds(reason)) => {
                let contradicted = match reason {
                    Reason::Theorem(theorem) => theorem.name,
                    Reason::Explored => "a search",
                };
                panic!("internal error: a run contradicts {contradicted}")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use analysis::theorem::DEDALUS_PLUS;
    use dedalus::schedule::ScheduledStep;

    fn fails(steps: usize) -> Status<Schedule> {
        Status::Fails(Schedule {
            stem: vec![ScheduledStep::of(dedalus::program::NodeId(0), []); steps],
            cycle: Vec::new(),
        })
    }

    /// Merges two statuses, and checks that their order does not matter.
    fn merged(left: Status<Schedule>, right: Status<Schedule>) -> Status<Schedule> {
        let mut forward = left.clone();
        let mut backward = right.clone();
        forward.merge(right);
        backward.merge(left);
        assert_eq!(forward, backward);
        forward
    }

    #[test]
    fn results_about_one_goal_add_up() {
        let proved = || Status::Holds(Reason::Theorem(DEDALUS_PLUS));
        assert_eq!(merged(Status::Open, Status::EXPLORED), Status::EXPLORED);
        assert_eq!(merged(Status::EXPLORED, proved()), proved());
        assert_eq!(merged(fails(3), fails(2)), fails(2));
    }

    #[test]
    #[should_panic(expected = "internal error: a run contradicts a search")]
    fn a_contradiction_is_an_internal_error() {
        fails(1).merge(Status::EXPLORED);
    }
}
