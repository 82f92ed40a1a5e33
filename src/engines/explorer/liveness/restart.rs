//! When and why the search for stems starts over. (This has nothing to do with the fault in which a
//! node restarts.)
//!
//! The search begins with optimistic guesses, and without the techniques that only pay off for
//! large programs. When a guess turns out wrong or a technique is switched on, the stored states
//! are no longer valid, so it discards them. It keeps the table of local steps, which makes the
//! next attempt faster and its guesses better.
//!
//! Every restart goes through [`FairSearch::request_restart`], which logs a [`RestartReason`]. Set
//! `WATERSHED_LOG=info` to see these lines.

use super::configurations::Precision;
use super::ids::RelationSubset;
use super::stems::StemMove;
use super::tables::{ConfigurationCache, TableAccess};
use super::{FairSearch, OutcomeDetail};
use crate::driver::SearchEnd;
use search::cover::{CoverSearch, StateStore};
use search::system::SearchStop;
use semantics::mechanism::Mechanism;
use std::fmt;

/// The number of states at which a search is first [reviewed](FairSearch::review).
pub(super) const FIRST_REVIEW_STATES: usize = 1 << 6;

/// The factors by which the number of states must grow until the next review.
const GROWTH_AFTER_RIGHT_GUESSES: usize = 4;
const GROWTH_AFTER_WRONG_GUESS: usize = 2;

/// From this many states on, a review also looks for loops, because a counterexample needs no
/// complete search.
const MIN_STATES_FOR_LOOPS: usize = 1 << 10;

/// If a dropped message turns out to matter after more starts than this, even a small search gets a
/// warm-up, in which random runs fill the table of steps.
const MAX_COLD_STARTS: usize = 2;

/// A search in which at most this many states wait follows little more than one run. A warm-up
/// would find many steps that it never needs, and its tests would have to go through them.
const MAX_NARROW_FRONTIER: usize = 4;

/// Why the search discards its states. The log has the text of the `Display` implementation.
#[derive(Debug, Clone, Copy)]
enum RestartReason<'p> {
    /// See [`super::dead`].
    MessageRevived { relation: &'p str },
    /// See [`super::configurations::ConfigurationEntry::class`].
    FirstLastingMessage { relation: &'p str },
    /// See [`super::repetition`].
    NotIdempotent { relation: &'p str },
    /// See [`super::repetition`].
    RepetitionRefuted,
    /// See [`super::warm_up`].
    WarmUpNeeded,
    /// See [`super::symmetry`].
    SymmetryEnabled,
    /// See [`Precision`].
    PrecisionRaised,
    /// See [`super::superseded`].
    LastingOrdered,
    /// See [`super::superseded`].
    NotSuperseded,
    /// See [`super::premature`].
    PrematureMessages { relation: &'p str },
}

impl fmt::Display for RestartReason<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::MessageRevived { relation } => write!(
                f,
                "it dropped a `{relation}` message as dead, but has since found a later state in \
                 which that message has an effect"
            ),
            Self::FirstLastingMessage { relation } => write!(
                f,
                "`{relation}` may be resent any number of times, so its copies are no longer \
                 counted, which changes how states are compared"
            ),
            Self::NotIdempotent { relation } => write!(
                f,
                "a second copy of a `{relation}` message has an effect, so its copies are counted"
            ),
            Self::RepetitionRefuted => f.write_str(
                "a possible violation could not be confirmed, so only resent messages last",
            ),
            Self::WarmUpNeeded => f.write_str(
                "it has grown enough to be worth a warm-up, in which random runs find the steps \
                 that its reductions guess from",
            ),
            Self::SymmetryEnabled => {
                f.write_str("it has grown enough for symmetry reduction to pay off")
            }
            Self::LastingOrdered => f.write_str(
                "a possible violation or outcome could not be confirmed, so it keeps old resent \
                 messages from arriving after newer ones",
            ),
            Self::NotSuperseded => {
                f.write_str("it has found more messages that can follow another on its channel")
            }
            Self::PrematureMessages { relation } => write!(
                f,
                "several `{relation}` messages are in flight before a rule can read them, so it \
                 postpones such messages"
            ),
            Self::PrecisionRaised => f.write_str(
                "a possible violation or outcome could not be confirmed, so it tracks resent \
                 messages more precisely (level 2)",
            ),
        }
    }
}

impl FairSearch<'_> {
    /// Makes the search start over when it next advances, and logs why. If one restart has several
    /// reasons, each gets a line with the same `attempt`.
    fn request_restart(&mut self, reason: RestartReason<'_>) {
        tracing::info!(
            attempt = self.control.starts,
            discarded_states = self.cover.states(),
            known_steps = self.stems.tables.steps.table.known.len(),
            "the search for fair runs starts over: {reason}"
        );
        self.control.is_started = false;
    }

    /// Discards all states, and begins with the initial one.
    pub(super) fn start(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        store.clear();
        self.reset_renaming();
        let tables = &mut self.stems.tables;
        // The discarded moves still count against the budget.
        tables.learned.work += self.cover.transitions;
        self.cover = CoverSearch::default();

        if self.control.needs_warm_up && !self.control.is_warmed_up {
            tables.warm_up()?;
            self.control.is_warmed_up = true;
        }
        tables.analyze_known_steps()?;
        tables.cache = ConfigurationCache::default();
        tables.learned.dead.forget_guesses();

        let mut initial = tables.initial_state()?;
        let mut words = Vec::new();
        TableAccess::Write(tables).saturate_all_nodes(&mut initial)?;
        TableAccess::Write(tables).pack(&initial, StemMove::default(), &mut words)?;
        self.cover = CoverSearch::new(&self.stems, words);

        self.control.reduced_states.clear();
        self.control.states_with_duplicates = 0;
        self.control.starts += 1;
        self.control.is_started = true;
        tracing::debug!(
            attempt = self.control.starts,
            known_steps = self.stems.tables.steps.table.known.len(),
            "the search for stems begins"
        );
        Ok(())
    }

    /// Gives the tables a fresh renaming if symmetry is switched on, and none otherwise.
    pub(super) fn reset_renaming(&mut self) {
        let tables = &mut self.stems.tables;
        tables.renaming = if self.control.uses_symmetry { tables.find_symmetries() } else { None };
    }

    /// Requests a restart if a relation has got its first lasting message, one whose copies are not
    /// counted.
    pub(super) fn restart_if_newly_lasting(&mut self) {
        if let Some(relation) = self.stems.tables.cache.newly_lasting {
            let relation = &self.program().relation(relation).name;
            self.request_restart(RestartReason::FirstLastingMessage { relation });
        }
    }

    /// Requests a restart if the messages of a relation have turned out harmful to repeat.
    pub(super) fn restart_if_newly_counted(&mut self) {
        if let Some(relation) = self.stems.tables.cache.newly_counted {
            let relation = &self.program().relation(relation).name;
            self.request_restart(RestartReason::NotIdempotent { relation });
        }
    }

    /// Requests a restart if it has become worthwhile to postpone premature messages.
    pub(super) fn restart_if_piling_up(&mut self) {
        if let Some(relation) = self.stems.tables.cache.piling_up.take() {
            self.stems.tables.begin_postponing();
            let relation = &self.program().relation(relation).name;
            self.request_restart(RestartReason::PrematureMessages { relation });
        }
    }

    /// Reviews a search that has grown: tests its guesses, looks for counterexamples, and switches
    /// on the techniques for large searches.
    pub(super) fn review(&mut self, store: &mut dyn StateStore) -> Result<(), SearchStop> {
        self.review_partial_order(store)?;

        let states = self.cover.states();
        let are_guesses_right = self.confirm_guesses()?;
        let is_counterexample_enough = self.options.detail == OutcomeDetail::Verdict;
        if are_guesses_right && is_counterexample_enough && states >= MIN_STATES_FOR_LOOPS {
            self.judge_partial_search(store)?;
        }

        // Either restart below runs the warm-up, unless an earlier start has.
        self.control.needs_warm_up |= self.cover.frontier() > MAX_NARROW_FRONTIER;
        if !self.control.uses_symmetry && self.symmetry_pays() {
            self.control.needs_warm_up = true;
            self.control.uses_symmetry = true;
            self.request_restart(RestartReason::SymmetryEnabled);
        } else if self.control.needs_warm_up && !self.control.is_warmed_up {
            self.request_restart(RestartReason::WarmUpNeeded);
        }

        let growth =
            if are_guesses_right { GROWTH_AFTER_RIGHT_GUESSES } else { GROWTH_AFTER_WRONG_GUESS };
        self.control.next_review = states * growth;
        Ok(())
    }

    /// Returns whether the guesses about messages hold for all known steps, and
    /// requests a restart if they do not.
    pub(super) fn confirm_guesses(&mut self) -> Result<bool, SearchStop> {
        let tables = &mut self.stems.tables;
        tables.analyze_known_steps()?;

        if tables.has_new_followers()? {
            self.request_restart(RestartReason::NotSuperseded);
            return Ok(false);
        }

        if let Some(message) = tables.learned.dead.find_revived(&mut tables.steps)? {
            if self.control.starts > MAX_COLD_STARTS {
                self.control.needs_warm_up = true;
            }
            let relation = tables.steps.relation_of(message);
            let relation = &self.program().relation(relation).name;
            self.request_restart(RestartReason::MessageRevived { relation });
            return Ok(false);
        }
        Ok(true)
    }

    /// Returns whether symmetry is likely to save more than it costs to rename all known steps.
    fn symmetry_pays(&self) -> bool {
        let tables = &self.stems.tables;
        let has_early_facts = tables.learned.has_early_facts.contains(&true);
        let has_more_moves_than_steps = self.cover.transitions > tables.steps.table.known.len();
        tables.reductions.uses(Mechanism::Symmetry)
            && !has_early_facts
            && has_more_moves_than_steps
            && tables.find_symmetries().is_some()
    }

    /// Reacts to a violation or an outcome that could not be confirmed. Requests a restart with
    /// more precision if that can help, and otherwise returns the end of the search.
    pub(super) fn refine_or_give_up(&mut self) -> Option<SearchEnd> {
        let tables = &mut self.stems.tables;
        if tables.learned.precision == Precision::Separate
            && !tables.learned.repeated_relations.is_empty()
            && tables.resends_messages()
        {
            tables.learned.repeated_relations = RelationSubset::empty(tables.steps.program);
            tables.learned.precision = Precision::Joined;
            // The argument for superseded messages does not cover joined states.
            tables.learned.orders_lasting = false;
            self.request_restart(RestartReason::RepetitionRefuted);
            return None;
        }

        if tables.learned.precision == Precision::Separate && tables.could_order_lasting() {
            tables.learned.orders_lasting = true;
            tables.learned.takes_all_moves = true;
            self.request_restart(RestartReason::LastingOrdered);
            return None;
        }

        let learned = &mut tables.learned;
        // Precision only concerns lasting messages.
        if learned.precision == Precision::Separate || learned.lasting_relations.is_empty() {
            return Some(SearchEnd::NeedsFallback(
                "a possible violation or outcome could not be confirmed, and no higher precision \
                 can help",
            ));
        }

        learned.precision = Precision::Separate;
        self.control.next_review = MIN_STATES_FOR_LOOPS;
        self.request_restart(RestartReason::PrecisionRaised);
        None
    }
}
