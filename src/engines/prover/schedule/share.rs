//! The fractions into which the schedule divides the limits of an attempt.

/// The fraction 1/n.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Share(u64);

impl Share {
    pub(crate) fn of(self, work: u64) -> u64 {
        work / self.0
    }
}

pub(crate) const ALL: Share = Share(1);

// Of the work for one query on the route.

/// The consecution of a lemma, before it is split into cases.
pub(crate) const WHOLE_LEMMA: Share = Share(5);
/// An obligation without which the proof may still succeed, such as a measure that is not written.
pub(crate) const FIRST_TRY: Share = Share(3);
/// A query that has a counterexample unless facts of recursive views need derivations.
pub(crate) const BEHIND_RECURSION: Share = Share(4);
/// Any other query about something that the user has not written, such as a routine invariant.
pub(crate) const ROUTINE_QUERY: Share = Share(12);
/// All other rules together, after the route to a stated outcome has failed.
pub(crate) const AFTER_ROUTE: Share = Share(5);

// Of the work for one query, for `never` and lemmas from the axioms about runs.

/// The first of two passes, if no guesses follow.
pub(crate) const STATED_FIRST: Share = Share(6);
/// The only pass before the guesses, and the one after the easy guesses.
pub(crate) const STATED_BEFORE_GUESSES: Share = Share(64);
/// The first pass instead, if the program has lemmas.
pub(crate) const WRITTEN_BEFORE_GUESSES: Share = Share(32);
/// A pass once written lemmas or a round of guesses may help.
pub(crate) const STATED_WITH_LEMMAS: Share = Share(8);
/// A pass after each promising guess that is proved.
pub(crate) const STATED_AFTER_GUESS: Share = Share(16);
/// Each guess in the first round.
pub(crate) const EASY_GUESS: Share = Share(256);
/// Each promising guess in the second round.
pub(crate) const PROMISING_GUESS: Share = Share(32);
/// The same in the third round.
pub(crate) const HARD_GUESS: Share = Share(6);

// Of the work for one query, for goals about fair runs from the same axioms.

/// A `converge` of state that is updated in place.
pub(crate) const MUTABLE_CONVERGENCE: Share = Share(16);
/// The claim that facts reach all replicas.
pub(crate) const SPREADING: Share = Share(6);

// Of the general work.

/// Guessing invariants for a lemma, of the work that is left.
pub(crate) const GUESSES_FOR_LEMMA: Share = Share(2);
/// The same for a property.
pub(crate) const GUESSES_FOR_GOAL: Share = Share(3);
/// Simulating the runs that discard guesses.
pub(crate) const SAMPLED_RUNS: Share = Share(4);
/// The same for states, of the largest limit.
pub(crate) const SAMPLED_STATES: Share = Share(8);

// Of the work that is left for commuting updates.

/// The short first try of the plan for growth.
pub(crate) const GROWTH_FIRST: Share = Share(10);
/// What the other plans must leave for that plan.
pub(crate) const GROWTH_RESERVE: Share = Share(4);
/// An output that depends on counting.
pub(crate) const COUNTING_OUTPUT: Share = Share(16);
/// The guesses for each obligation.
pub(crate) const COMMUTING_GUESSES: Share = Share(3);
/// The part of those guesses that any but the most promising plans get.
pub(crate) const UNLIKELY_PLAN: Share = Share(3);
/// The part that the obligation about idle steps gets.
pub(crate) const IDLE_GUESSES: Share = Share(6);

// Of the work for quiescence.

/// The short first try, if nodes work in the background.
pub(crate) const QUIESCENCE_FIRST: Share = Share(6);
/// The try that guesses about the history of operations.
pub(crate) const QUIESCENCE_WITH_HISTORY: Share = Share(2);
/// The guesses for one measure, of the work of the current try.
pub(crate) const MEASURE_GUESSES: Share = Share(8);
/// The same for showing that late steps leave a view alone.
pub(crate) const STEADY_GUESSES: Share = Share(8);
/// The same for the agreement of replicas, if the goal does not ask for it.
pub(crate) const AGREEMENT_GUESSES: Share = Share(16);
/// The same for a `converge` after that agreement has failed.
pub(crate) const DISAGREEMENT_GUESSES: Share = Share(32);
