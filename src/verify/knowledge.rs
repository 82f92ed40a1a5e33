//! What is known about the goals of a problem.
//!
//! A job returns [`Evidence`], which is plain data. Once it is confirmed, it is merged into
//! [`Knowledge`], which others can only read.

use crate::problem::{Goal, Goals};
use crate::statistics::SearchStatistics;
use analysis::Theorem;
use analysis::faultless::{are_faultless, is_faultless};
use dedalus::program::{LocatedFact, Program, Property, PropertyKind, RelationId, Rule};
use dedalus::schedule::Schedule;
use dedalus::source::Span;
use explorer::driver::End;
pub use explorer::liveness::Ending;
pub use explorer::system::asynchronous::profile::StateProfile;
use search::system::Stop;
use semantics::budget::Bound;
use semantics::replay::ImpossibleStep;
use semantics::simulate::Impossible;
use semantics::violation::failing_step;
use std::collections::{BTreeMap, BTreeSet};

/// An ultimate model: the output facts that become permanently true in a run.
pub type UltimateModel = BTreeSet<LocatedFact>;

/// Why a goal holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// A search covered all runs of the instance.
    Explored,
    /// A theorem covers all instances, by the form of the rules or by a proof.
    Theorem(Theorem),
}

/// What is known about one goal. `C` is its kind of counterexample.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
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
pub trait Counterexample {
    /// Returns the number of steps of all its runs.
    fn length(&self) -> usize;
}

impl Counterexample for Schedule {
    fn length(&self) -> usize {
        self.stem.len() + self.cycle.len()
    }
}

/// Two runs with different outcomes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Divergence {
    /// The fact that becomes permanently true in the first run, but not in the second.
    pub fact: LocatedFact,
    /// A fair run in which the fact becomes permanently true.
    pub holds: Schedule,
    /// A fair run in which it does not.
    pub lacks: Schedule,
}

impl Counterexample for Divergence {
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

    /// Returns the runs that refute the goal, if there are any.
    pub fn counterexample(&self) -> Option<&C> {
        if let Status::Fails(runs) = self { Some(runs) } else { None }
    }

    /// Returns the status without its runs.
    pub fn summary(&self) -> Status<()> {
        match self {
            Status::Open => Status::Open,
            Status::Holds(reason) => Status::Holds(*reason),
            Status::Fails(_) => Status::Fails(()),
        }
    }
}

impl<C: Counterexample> Status<C> {
    /// Adds another result about the same goal. Keeps the reason that covers more, and the shorter
    /// counterexample.
    fn merge(&mut self, other: Self) {
        *self = match (std::mem::take(self), other) {
            (Status::Open, known) | (known, Status::Open) => known,
            (Status::Holds(Reason::Explored), wider @ Status::Holds(_))
            | (wider @ Status::Holds(_), Status::Holds(_)) => wider,
            (Status::Fails(one), Status::Fails(other)) => Status::Fails(shorter(one, other)),
            (Status::Holds(reason), Status::Fails(_))
            | (Status::Fails(_), Status::Holds(reason)) => {
                let reason =
                    if let Reason::Theorem(theorem) = reason { theorem.name } else { "a search" };
                panic!("internal error: a run contradicts {reason}")
            }
        }
    }
}

fn shorter<C: Counterexample>(one: C, other: C) -> C {
    if other.length() < one.length() { other } else { one }
}

/// Why a search is not complete.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StopReason {
    /// The rest of the search was not needed.
    Dismissed,
    /// A limit was reached.
    Bound(Bound),
    /// A rule fails with a runtime error at the end of this run.
    RuntimeError {
        /// The rule and the error.
        error: Stop,
        /// The run. Its last step is the one that fails.
        schedule: Schedule,
    },
}

impl StopReason {
    /// Returns why a search on tables is not complete, apart from a runtime error.
    pub(crate) fn of_end(end: End) -> Option<StopReason> {
        match end {
            End::Complete | End::Failure => None,
            End::Dismissed => Some(StopReason::Dismissed),
            End::Bound(bound) => Some(StopReason::Bound(bound)),
        }
    }

    /// Returns the runtime error of a finite run, if the reference evaluator finds one.
    pub(crate) fn of_failing(program: &Program, run: &Schedule) -> Option<StopReason> {
        StopReason::of_replay(
            run,
            &failing_step(program, run).filter(|step| step.why.bound().is_none())?,
        )
    }

    /// Returns the limit or the runtime error that stopped the replay of a run at this step. `None`
    /// means that there is no such run.
    ///
    /// A replay can be the first to meet either, because searches leave out rules and snapshots
    /// that their goals do not need.
    pub(crate) fn of_replay(run: &Schedule, step: &ImpossibleStep) -> Option<StopReason> {
        let (Impossible::Eval(error) | Impossible::Observe(error)) = step.why else {
            return step.why.bound().map(StopReason::Bound);
        };
        let stem =
            run.stem.iter().chain(run.cycle.iter().cycle()).take(step.index + 1).cloned().collect();
        let failure = StopReason::RuntimeError {
            error: error.into(),
            schedule: Schedule { stem, cycle: Vec::new() },
        };
        Some(step.why.bound().map_or(failure, StopReason::Bound))
    }

    /// Returns the cut that matters more for an answer. Of two limits, that is the first one.
    pub fn worse(one: Option<StopReason>, other: Option<StopReason>) -> Option<StopReason> {
        let rank = |cut: &Option<StopReason>| match cut {
            None => 0,
            Some(StopReason::Dismissed) => 1,
            Some(StopReason::Bound(_)) => 2,
            Some(StopReason::RuntimeError { .. }) => 3,
        };
        if rank(&other) > rank(&one) { other } else { one }
    }
}

/// The rules that fail in no run of an instance. Each value includes those before it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum ErrorFree {
    /// No job has ruled out an error.
    #[default]
    None,
    /// The rules that nodes evaluate.
    Nodes,
    /// The history rules too, and the observer rules on every snapshot.
    Observers,
}

impl ErrorFree {
    /// Returns what jobs must show before the goals can hold, given what the form of the rules
    /// already shows.
    ///
    /// This does not depend on the goals, because a program that fails has no answer to any
    /// question.
    pub(crate) fn required(program: &Program) -> Self {
        if is_faultless(program) {
            ErrorFree::None
        } else if are_faultless(program, evaluated_observers(program)) {
            ErrorFree::Nodes
        } else {
            ErrorFree::Observers
        }
    }

    /// Returns what a complete search of a program shows. No simplification or reduction leaves out
    /// a rule that may fail.
    pub(crate) fn after_search(program: &Program) -> Self {
        let is_observed =
            program.properties.iter().any(|property| sees_all_snapshots(program, property));
        if is_observed { ErrorFree::Observers } else { ErrorFree::Nodes }
    }
}

/// Iterates over the observer rules that are evaluated after every step: all of them if the program
/// declares a property about every snapshot, and otherwise the history rules.
pub(crate) fn evaluated_observers(program: &Program) -> impl Iterator<Item = &Rule> {
    let is_observed =
        program.properties.iter().any(|property| sees_all_snapshots(program, property));
    program
        .observers
        .iter()
        .filter(move |rule| is_observed || program.is_history(rule.head.relation))
}

/// Returns whether a search for a property evaluates the observers on every snapshot. If nodes can
/// crash, `finally` has snapshots of its own, without these nodes. Errors in those need no record,
/// because only a search for that property can make it hold.
fn sees_all_snapshots(program: &Program, property: &Property) -> bool {
    program.is_global(property) && !(property.kind.is_eventual() && program.faults.crashes > 0)
}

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
    pub(crate) fn merge(&mut self, confirmed: Evidence) {
        self.0.merge(confirmed);
    }

    /// Records that another search takes over from one that was dismissed.
    pub(crate) fn resume(&mut self) {
        self.0.cut.take_if(|cut| *cut == StopReason::Dismissed);
    }

    /// Adds calls of a solver to the statistics.
    pub fn count_solver_calls(&mut self, calls: u64) {
        self.0.statistics.solver_calls += calls;
    }

    /// Returns the contents.
    pub fn into_evidence(self) -> Evidence {
        self.0
    }
}

/// What jobs have found out about an instance. Its runs have not been replayed, unless it is part
/// of an answer.
#[derive(Debug, Clone, Default)]
pub struct Evidence {
    /// Whether the instance is confluent.
    pub outcome: Status<Divergence>,
    /// The status of each property, in the order of [`Program::properties`].
    pub properties: Vec<Status<Schedule>>,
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
    /// If nodes can crash, or if runs are compared by their inputs: each of `models` with each way
    /// in which it occurs.
    pub endings: BTreeSet<Ending>,
    /// The runs that show `reachable` properties, by the index of their property.
    pub examples: BTreeMap<usize, Schedule>,
    /// If the cut is [`Bound::Timely`]: the relations whose messages pile up.
    pub busy: BTreeSet<RelationId>,
    /// A run with the requested ultimate model ([`crate::instance::run_with_model`]).
    pub run: Option<Schedule>,
    /// The attempts at proofs from the axioms about runs, in their order.
    pub findings: Vec<prover::Findings>,
    /// What contradicts the first proof that was withdrawn. That is a bug in Watershed.
    pub withdrawn: Option<String>,
    /// The rules whose translation the audit of a proof could not test.
    pub unexamined: BTreeSet<Span>,
    /// Why the latest search or replay is not complete. `None` if it is.
    pub cut: Option<StopReason>,
    /// What varies most in the states of the latest search that a limit on its size has cut.
    pub profile: Option<Box<StateProfile>>,
    /// The search statistics.
    pub statistics: SearchStatistics,
}

impl Evidence {
    /// Returns whether every fact of every ultimate model is certain, contested or chosen. If a
    /// value that merges flickers, it can settle on any join of its parts, and only a complete list
    /// of models has all of these.
    pub fn has_all_facts(&self, program: &Program) -> bool {
        let merges =
            |one: &LocatedFact| program.relation(one.fact.relation).outcome_lattice().is_some();
        self.certain.is_some()
            && self.undecided.is_empty()
            && (self.models_complete || !self.contested.iter().any(merges))
    }

    /// Creates the evidence in which all goals of a program are open.
    pub fn open(program: &Program) -> Self {
        Evidence { properties: vec![Status::Open; program.properties.len()], ..Evidence::default() }
    }

    /// Returns the status of a goal.
    pub fn status(&self, goal: Goal) -> Status<()> {
        match goal {
            Goal::Outcome => self.outcome.summary(),
            Goal::Property(index) => self.properties[index].summary(),
        }
    }

    /// Returns what the latest attempt from the axioms about runs has found for a goal.
    pub fn finding(&self, goal: Goal) -> Option<&prover::Finding> {
        self.findings.iter().rev().find_map(|findings| findings.of(goal.property()))
    }

    /// Returns whether some property is violated.
    pub fn has_violation(&self) -> bool {
        self.properties.iter().any(Status::fails)
    }

    /// Returns those of some goals that are open.
    pub(crate) fn open_among(&self, goals: &Goals) -> Goals {
        let properties =
            goals.properties.iter().copied().filter(|&index| self.properties[index].is_open());
        Goals { outcome: goals.outcome && self.outcome.is_open(), properties: properties.collect() }
    }

    /// Records a limit, unless an earlier one or an error is recorded.
    pub(crate) fn stop_at(&mut self, bound: Bound) {
        self.stop(StopReason::Bound(bound));
    }

    /// Records why a search or a replay has stopped, unless a [worse](StopReason::worse) reason is
    /// recorded.
    pub(crate) fn stop(&mut self, reason: StopReason) {
        self.cut = StopReason::worse(self.cut.take(), Some(reason));
    }

    /// Turns evidence about [`Goals::program`] into evidence about `program`. For `reachable`, a
    /// violation becomes an example.
    pub(crate) fn widen(mut self, goals: &Goals, program: &Program) -> Evidence {
        let mut properties = vec![Status::Open; program.properties.len()];
        for (&index, status) in goals.properties.iter().zip(self.properties.drain(..)) {
            properties[index] = match (program.properties[index].kind, status) {
                (PropertyKind::Reachable, Status::Holds(_)) => Status::Fails(Schedule::default()),
                (PropertyKind::Reachable, Status::Fails(example)) => {
                    self.examples.insert(index, example);
                    Status::EXPLORED
                }
                (_, status) => status,
            };
        }
        Evidence { properties, ..if goals.outcome { self } else { self.without_outcome() } }
    }

    /// Returns whether some property is open.
    pub fn has_open_property(&self) -> bool {
        self.properties.iter().any(Status::is_open)
    }

    /// Returns the limit that ended the latest search or replay.
    pub fn bound(&self) -> Option<Bound> {
        if let Some(StopReason::Bound(bound)) = self.cut { Some(bound) } else { None }
    }

    /// Returns whether the latest search was too large for a limit.
    pub fn is_too_large(&self) -> bool {
        matches!(
            self.bound(),
            Some(Bound::States | Bound::Transitions | Bound::Time | Bound::Memory)
        )
    }

    /// Sets the status of the outcome from what a search has found.
    #[must_use]
    pub fn with_divergence(self, divergence: Option<Divergence>) -> Self {
        let is_single =
            self.cut.is_none() && self.contested.is_empty() && self.undecided.is_empty();
        let otherwise = if is_single { Status::EXPLORED } else { Status::Open };
        Evidence { outcome: divergence.map_or(otherwise, Status::Fails), ..self }
    }

    /// Forgets everything about outcomes.
    #[must_use]
    pub fn without_outcome(self) -> Self {
        let Evidence { properties, error_free, examples, busy, cut, profile, statistics, .. } =
            self;
        Evidence {
            properties,
            error_free,
            examples,
            busy,
            cut,
            profile,
            statistics,
            ..Evidence::default()
        }
    }

    /// Adds another result about the same problem.
    ///
    /// # Panics
    /// Panics if the results contradict each other. That is an internal error, and better than a
    /// wrong verdict.
    pub fn merge(&mut self, mut other: Evidence) {
        // Only a result about all runs has certain and undecided facts. One that is decided has
        // more certain facts.
        if other.certain.is_some()
            && (self.certain.is_none() || other.outcome.holds() && !self.outcome.holds())
        {
            self.certain = other.certain.take();
            self.undecided = std::mem::take(&mut other.undecided);
        }
        if !self.models_complete && other.models_complete {
            self.models = Vec::new();
            self.models_found = 0;
            self.models_complete = true;
        } else if self.models_complete {
            other.models = Vec::new();
            other.models_found = 0;
        }
        self.outcome.merge(std::mem::take(&mut other.outcome));
        for (mine, other) in self.properties.iter_mut().zip(other.properties.drain(..)) {
            mine.merge(other);
        }
        self.error_free = self.error_free.max(other.error_free);
        self.statistics = self.statistics.followed_by(other.statistics);
        self.add_runs(other);
        if self.outcome.holds() {
            self.undecided.clear();
        }
        let is_certain =
            |fact| self.certain.as_ref().is_some_and(|certain| certain.binary_search(fact).is_ok());
        let is_contradicted = self.outcome.holds() && !self.contested.is_empty()
            || self.contested.iter().any(is_certain);
        assert!(!is_contradicted, "internal error: a fact is both certain and contested");
    }

    /// Adds what some runs show, whichever other runs there are.
    fn add_runs(&mut self, mut other: Evidence) {
        unite(&mut self.contested, other.contested);
        unite(&mut self.chosen, other.chosen);
        for facts in [&mut self.undecided, &mut self.chosen] {
            facts.retain(|fact| self.contested.binary_search(fact).is_err());
        }
        unite(&mut self.models, other.models);
        self.models_found = self.models_found.max(other.models_found).max(self.models.len());
        self.endings.append(&mut other.endings);
        self.examples.append(&mut other.examples);
        self.busy.append(&mut other.busy);
        self.run = self.run.take().or(other.run);
        self.findings.append(&mut other.findings);
        self.withdrawn = self.withdrawn.take().or(other.withdrawn);
        self.unexamined.append(&mut other.unexamined);
        self.profile = other.profile.or(self.profile.take());
        self.cut = StopReason::worse(self.cut.take(), other.cut);
    }

    /// Lists at most `max` models.
    pub fn limit_models(&mut self, max: usize) {
        self.models.truncate(max);
        self.models_complete &= self.models_found <= max;
    }
}

/// Adds the elements of a sorted list to another one.
fn unite<T: Ord>(sorted: &mut Vec<T>, more: Vec<T>) {
    if sorted.is_empty() {
        *sorted = more;
    } else if !more.is_empty() {
        sorted.extend(more);
        sorted.sort();
        sorted.dedup();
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

    fn merged([one, other]: [Status<Schedule>; 2]) -> Status<Schedule> {
        let mut forward = one.clone();
        let mut backward = other.clone();
        forward.merge(other);
        backward.merge(one);
        assert_eq!(forward, backward);
        forward
    }

    #[test]
    fn results_about_one_goal_add_up() {
        let proved = || Status::Holds(Reason::Theorem(DEDALUS_PLUS));
        assert_eq!(merged([Status::Open, Status::EXPLORED]), Status::EXPLORED);
        assert_eq!(merged([Status::EXPLORED, proved()]), proved());
        assert_eq!(merged([fails(3), fails(2)]), fails(2));
    }

    #[test]
    #[should_panic(expected = "internal error: a run contradicts a search")]
    fn a_contradiction_is_an_internal_error() {
        fails(1).merge(Status::EXPLORED);
    }
}
