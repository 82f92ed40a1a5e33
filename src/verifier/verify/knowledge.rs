//! What is known about the goals of a problem.
//!
//! A job returns [`Evidence`], which is plain data. Once it is confirmed, it is merged into
//! [`Knowledge`], which others can only read.
//!
//! An output fact is *certain* if it is in the ultimate model of every fair run, and *contested* if
//! it is in some of these models but not in others, which refutes confluence. It is *chosen* if a
//! `choice` or different inputs excuse that difference, and *undecided* if we cannot tell.

mod error_free;
mod status;
mod stop_reason;

use crate::problem::{Goal, Goals};
use crate::statistics::SearchStatistics;
use classifier::infinite::Counter;
use dedalus::program::{LocatedFact, Program, PropertyKind, RelationId};
use dedalus::schedule::Schedule;
use dedalus::source::Span;
pub use error_free::ErrorFree;
pub(crate) use error_free::evaluated_observers;
pub use explorer::liveness::RunEnding;
use semantics::budget::Bound;
pub use status::{DivergentRuns, HoldsBy, KnownStatus, RefutingRuns};
use std::collections::{BTreeMap, BTreeSet};
pub use stepper::system::asynchronous::profile::StateProfile;
pub use stop_reason::StopReason;

/// An ultimate model: the output facts that become permanently true in a run.
pub type UltimateModel = BTreeSet<LocatedFact>;

/// The confirmed evidence about a problem. It dereferences to [`Evidence`] for reading.
#[derive(Debug, Clone)]
pub struct Knowledge(Evidence);

impl std::ops::Deref for Knowledge {
    type Target = Evidence;

    fn deref(&self) -> &Evidence {
        &self.0
    }
}

impl Knowledge {
    pub(crate) fn new(confirmed: Evidence) -> Self {
        Knowledge(confirmed)
    }

    /// Adds confirmed evidence ([`Evidence::merge`]).
    pub(crate) fn merge(&mut self, confirmed: Evidence, program: &Program) {
        self.0.merge(confirmed, program);
    }

    /// Records that another search takes over from one that was dismissed (ended early on purpose),
    /// so the early end no longer makes the answer incomplete.
    pub(crate) fn forget_dismissal(&mut self) {
        if self.0.stop_reason == Some(StopReason::Dismissed) {
            self.0.stop_reason = None;
        }
    }

    /// Records that a counter keeps growing.
    pub(crate) fn note_growth(&mut self, counter: Counter) {
        self.0.growing_counter = Some(counter);
    }

    /// Adds calls of a solver to the statistics.
    pub(crate) fn count_solver_calls(&mut self, calls: u64) {
        self.0.statistics.solver_calls += calls;
    }

    /// Returns the evidence, for a caller that needs to change it.
    pub fn into_evidence(self) -> Evidence {
        self.0
    }
}

/// What jobs have found out about an instance. Its runs have not been replayed, unless it is part
/// of an answer.
#[derive(Debug, Clone, Default)]
pub struct Evidence {
    /// Whether the instance is confluent.
    pub outcome: KnownStatus<DivergentRuns>,
    /// The status of each property, in the order of [`Program::properties`].
    pub properties: Vec<KnownStatus<Schedule>>,
    /// The rules for which runtime errors are ruled out.
    pub error_free: ErrorFree,
    /// The facts that become permanently true in every fair run, sorted. `None` if not all runs are
    /// known.
    pub certain: Option<Vec<LocatedFact>>,
    /// The facts that become permanently true in some fair runs but not in others, sorted. Runs
    /// with exact message counts show this for each of them. If not all runs are known, there may
    /// be more.
    pub contested: Vec<LocatedFact>,
    /// The facts that differ between runs only because a race decides a `choice` relation, or
    /// because their inputs differ, sorted.
    pub chosen: Vec<LocatedFact>,
    /// The facts that may be contested, sorted. Only runs with approximated message counts differ
    /// in them, or too few runs are known to tell whether a choice or an input explains the
    /// difference.
    pub undecided: Vec<LocatedFact>,
    /// The first distinct ultimate models found, sorted.
    pub models: Vec<UltimateModel>,
    /// The number of distinct ultimate models found.
    pub models_found: usize,
    /// Whether `models` contains all ultimate models of the instance.
    pub models_complete: bool,
    /// Each of `models` with each combination of crashed nodes and inputs with which it occurs.
    /// It is empty unless nodes can crash or runs are compared by their inputs.
    pub endings: BTreeSet<RunEnding>,
    /// The runs that show `reachable` properties, by the index of their property.
    pub examples: BTreeMap<usize, Schedule>,
    /// The relations whose messages pile up, if the search stopped with [`Bound::Timely`].
    pub piling_relations: BTreeSet<RelationId>,
    /// A run with the requested ending ([`crate::ultimate_models::run_with_ending`]).
    pub run: Option<Schedule>,
    /// The results of the prover, one for each attempt, oldest first.
    pub findings: Vec<prover::ProverReport>,
    /// What contradicts the first proof that was withdrawn. That is a bug in Watershed.
    pub withdrawn: Option<String>,
    /// The rules whose translation the audit of a proof could not test.
    pub unaudited_rules: BTreeSet<Span>,
    /// Whether a limit has ended the audit of some proof early.
    pub is_audit_cut_short: bool,
    /// Why the latest search or replay is not complete. `None` if it is.
    pub stop_reason: Option<StopReason>,
    /// What varies most in the states of the latest search that was too large for a limit.
    pub profile: Option<Box<StateProfile>>,
    /// The first counter that was seen growing while a search was running.
    pub growing_counter: Option<Counter>,
    /// How much work the searches and the solver took.
    pub statistics: SearchStatistics,
}

impl Evidence {
    /// Creates the evidence in which all goals of a program are open.
    pub fn open(program: &Program) -> Self {
        Evidence {
            properties: vec![KnownStatus::Open; program.properties.len()],
            ..Evidence::default()
        }
    }

    /// Returns the status of a goal.
    pub fn status(&self, goal: Goal) -> KnownStatus<()> {
        match goal {
            Goal::Outcome => self.outcome.without_runs(),
            Goal::Property(index) => self.properties[index].without_runs(),
        }
    }

    /// Returns what the latest attempt of the prover has found for a goal.
    /// If the work ran out before that attempt had anything to show, an earlier one stands in.
    pub fn finding(&self, goal: Goal) -> Option<&prover::ProofStatus> {
        let statuses = self.findings.iter().filter_map(|report| report.status_of(goal.property()));
        statuses.max_by_key(|status| match status {
            _ if !self.is_out_of_proof_work() => true,
            prover::ProofStatus::Proved(_) => true,
            prover::ProofStatus::Open(story) => story.iter().any(|story| !story.lines.is_empty()),
        })
    }

    /// Returns whether the prover has used up its part of [`crate::Plan::effort`].
    pub fn is_out_of_proof_work(&self) -> bool {
        self.findings.iter().any(|report| report.has_run_out)
    }

    /// Returns whether some property is violated.
    pub fn has_violation(&self) -> bool {
        self.properties.iter().any(KnownStatus::fails)
    }

    /// Returns whether some property holds because it does in one run of a confluent instance.
    pub fn rests_on_one_run(&self) -> bool {
        self.properties.contains(&KnownStatus::Holds(HoldsBy::Confluence))
    }

    /// Returns whether some property is open.
    pub(crate) fn has_open_property(&self) -> bool {
        self.properties.iter().any(KnownStatus::is_open)
    }

    /// Returns the open ones among `goals`.
    pub(crate) fn open_among(&self, goals: &Goals) -> Goals {
        let mut open = goals.clone();
        open.retain(|goal| self.status(goal).is_open());
        open
    }

    /// Returns whether choices or inputs may change the outcome. [`Self::chosen`] does not tell if
    /// confluence was shown without computing any outcome.
    pub fn may_have_chosen_facts(&self) -> bool {
        !self.chosen.is_empty() || (self.outcome.holds() && self.certain.is_none())
    }

    /// Returns whether every fact of every ultimate model is certain, contested or chosen.
    pub fn has_all_facts(&self, program: &Program) -> bool {
        if self.certain.is_none() || !self.undecided.is_empty() {
            return false;
        }

        // A lattice value that keeps changing can settle on any join of its parts, and only a
        // complete list of models has all of these.
        let has_lattice_value = |located: &LocatedFact| {
            program.relation(located.fact.relation).outcome_lattice().is_some()
        };
        self.models_complete || !self.contested.iter().any(has_lattice_value)
    }

    /// Returns the limit that ended the latest search or replay.
    pub fn bound(&self) -> Option<Bound> {
        if let Some(StopReason::Bound(bound)) = self.stop_reason { Some(bound) } else { None }
    }

    /// Returns whether the latest search was too large for a limit, or for the user's patience.
    pub fn is_too_large(&self) -> bool {
        matches!(
            self.bound(),
            Some(
                Bound::States | Bound::Transitions | Bound::Time | Bound::Memory | Bound::Interrupt
            )
        )
    }

    pub(crate) fn has_runtime_error(&self) -> bool {
        matches!(self.stop_reason, Some(StopReason::RuntimeError { .. }))
    }

    /// Records why a search or a replay has stopped, unless an equally bad or
    /// [worse](StopReason::worse) reason is recorded.
    pub(crate) fn record_stop(&mut self, reason: StopReason) {
        self.stop_reason = StopReason::worse(self.stop_reason.take(), Some(reason));
    }

    /// Turns evidence about [`goals.narrow(program)`](Goals::narrow) into evidence about `program`.
    pub(crate) fn widen(mut self, goals: &Goals, program: &Program) -> Evidence {
        let mut properties = vec![KnownStatus::Open; program.properties.len()];
        for (&index, status) in goals.properties.iter().zip(self.properties.drain(..)) {
            properties[index] = match (program.properties[index].kind, status) {
                // `reachable r` was searched as `never r`, so its result is the opposite. If it
                // fails, there is no run to show.
                (PropertyKind::Reachable, KnownStatus::Holds(_)) => {
                    KnownStatus::Fails(Schedule::default())
                }
                (PropertyKind::Reachable, KnownStatus::Fails(example)) => {
                    self.examples.insert(index, example);
                    KnownStatus::EXPLORED
                }
                (_, status) => status,
            };
        }

        self.properties = properties;
        if goals.outcome { self } else { self.without_outcome() }
    }

    /// Keeps only what a search has found out about properties, errors and limits.
    #[must_use]
    pub fn without_outcome(self) -> Self {
        Evidence {
            properties: self.properties,
            error_free: self.error_free,
            examples: self.examples,
            piling_relations: self.piling_relations,
            stop_reason: self.stop_reason,
            profile: self.profile,
            statistics: self.statistics,
            ..Evidence::default()
        }
    }

    /// Discards everything but the statistics, if a declared join or function of the program has
    /// broken its laws. Such a program has no meaning. Returns whether that is so.
    pub(crate) fn discard_if_law_is_broken(&mut self, program: &Program) -> bool {
        if program.broken_law().is_none() {
            return false;
        }
        tracing::info!("discarding all evidence, because the program breaks a lattice law");
        let stop_reason = Some(StopReason::Bound(Bound::Law));
        *self = Evidence { stop_reason, statistics: self.statistics, ..Evidence::open(program) };
        true
    }

    /// Returns whether it says anything about a goal or about the outcomes.
    fn makes_claims(&self) -> bool {
        let knows_facts = self.certain.is_some() || !self.contested.is_empty();
        let has_decided =
            !self.outcome.is_open() || !self.properties.iter().all(KnownStatus::is_open);
        knows_facts || has_decided || !self.models.is_empty()
    }

    /// Adds a later result about the same problem, which is about this program.
    ///
    /// # Panics
    /// Panics if the results contradict each other. That is an internal error, and better than a
    /// wrong verdict.
    pub fn merge(&mut self, mut later: Evidence, program: &Program) {
        // With a broken law, results depend on the order of evaluation, and so may well disagree.
        // The test is too slow for the many results that say nothing.
        if later.makes_claims() && later.discard_if_law_is_broken(program) {
            self.discard_if_law_is_broken(program);
        }

        self.merge_facts(&mut later);
        self.merge_models(&mut later);

        self.outcome.merge(later.outcome);
        if self.outcome.holds() {
            self.undecided.clear();
        }
        for (status, later_status) in self.properties.iter_mut().zip(later.properties) {
            status.merge(later_status);
        }
        self.error_free = self.error_free.max(later.error_free);
        self.examples.append(&mut later.examples);
        self.run = self.run.take().or(later.run);

        self.findings.append(&mut later.findings);
        self.withdrawn = self.withdrawn.take().or(later.withdrawn);
        self.unaudited_rules.append(&mut later.unaudited_rules);
        self.is_audit_cut_short |= later.is_audit_cut_short;

        self.stop_reason = StopReason::worse(self.stop_reason.take(), later.stop_reason);
        self.piling_relations.append(&mut later.piling_relations);
        self.profile = later.profile.or(self.profile.take());
        self.growing_counter = self.growing_counter.or(later.growing_counter);
        self.statistics = self.statistics.followed_by(later.statistics);

        assert!(!self.is_contradictory(), "internal error: a fact is both certain and contested");
    }

    /// Takes over the certain, undecided, contested and chosen facts of `later`. This compares the
    /// two statuses of the outcome, so it must happen before they are merged.
    fn merge_facts(&mut self, later: &mut Evidence) {
        // Certain and undecided facts come from a result about all runs. Of two such results, one
        // that shows confluence has more certain facts than one that does not.
        let newly_shows_confluence = later.outcome.holds() && !self.outcome.holds();
        if later.certain.is_some() && (self.certain.is_none() || newly_shows_confluence) {
            self.certain = later.certain.take();
            self.undecided = std::mem::take(&mut later.undecided);
        }

        // A difference between two runs remains one, whichever other runs there are.
        merge_sorted(&mut self.contested, std::mem::take(&mut later.contested));
        merge_sorted(&mut self.chosen, std::mem::take(&mut later.chosen));
        for facts in [&mut self.undecided, &mut self.chosen] {
            facts.retain(|fact| self.contested.binary_search(fact).is_err());
        }
    }

    /// Takes over the models of `later`. Partial lists add up, until a complete one replaces them.
    fn merge_models(&mut self, later: &mut Evidence) {
        let later_models = std::mem::take(&mut later.models);
        match (self.models_complete, later.models_complete) {
            (true, _) => {}
            (false, true) => {
                self.models = later_models;
                self.models_found = later.models_found;
                self.models_complete = true;
            }
            (false, false) => {
                merge_sorted(&mut self.models, later_models);
                self.models_found = self.models_found.max(later.models_found);
            }
        }
        self.models_found = self.models_found.max(self.models.len());
        self.endings.append(&mut later.endings);
    }

    /// Returns whether a fact is contested although it is certain, or the instance is confluent.
    fn is_contradictory(&self) -> bool {
        if self.outcome.holds() {
            return !self.contested.is_empty();
        }
        let Some(certain) = &self.certain else { return false };
        self.contested.iter().any(|fact| certain.binary_search(fact).is_ok())
    }

    /// Shortens the list of models to at most `max`.
    pub(crate) fn limit_models(&mut self, max: usize) {
        self.models.truncate(max);
        if self.models_found > max {
            self.models_complete = false;
        }
    }
}

/// Adds the elements of a sorted list to another one.
fn merge_sorted<T: Ord>(sorted: &mut Vec<T>, more: Vec<T>) {
    if sorted.is_empty() {
        *sorted = more;
    } else if !more.is_empty() {
        sorted.extend(more);
        sorted.sort();
        sorted.dedup();
    }
}
