//! The exhaustive search, and other searches that may finish its task much sooner.
//!
//! Only the first one pauses, and only it is saved or distributed. The others start over each time,
//! so that they hold no memory in between, and one that never helps costs a fixed share.

use crate::exhaustive::{Exhaustive, initial};
use crate::knowledge::{Evidence, Status, StopReason};
use crate::plan::{Found, Job, Kind, Lead, Method, Report, Request, Resources, Until};
use crate::simplify::relaxation;
use crate::task::{Algorithm, Detail, LARGE, Programs, Task};
use dedalus::program::Feature;
use explorer::driver::Storage;
use search::explore::Progress;
use semantics::budget::{Bound, Budget};

/// The exhaustive search. Its last resort is the reference search, which knows every feature.
pub const SEARCH: Kind = Kind {
    name: "search",
    method: Method::Search,
    supports: |_| true,
    create: |programs| Box::new(Search { programs, search: None, ignores_alarms_until: 0 }),
};

/// Searches with fewer restrictions or rules, which can only show that all goals hold
/// ([`relaxation`]).
pub const RELAXED_SEARCH: Kind = Kind {
    name: "relaxed search",
    create: |programs| Alternatives::job(programs, relaxed),
    ..SEARCH
};

/// Lasting messages occasionally make the search on tables far larger than the reference search, or
/// even infinite.
pub const REFERENCE_SEARCH: Kind = Kind {
    name: "reference search",
    create: |programs| Alternatives::job(programs, reference),
    ..SEARCH
};

/// After a violation that ends the plan, a search goes on up to this many states, since it may
/// settle the other goals.
const SHORT: usize = 1 << 9;

struct Search<'d> {
    programs: &'d Programs,
    search: Option<Exhaustive<'d>>,
    /// Until it has done this much work, the search goes on despite an apparent violation, because
    /// an earlier one was not real.
    ignores_alarms_until: usize,
}

/// Returns whether a search of this size should end at an apparent violation, instead of finishing
/// its other goals.
fn is_worth_ending(task: &Task<'_>, until: Until, progress: Progress) -> bool {
    match (task.goals, until) {
        (None, _) => false,
        (Some(1), Until::Refuted | Until::Violated | Until::AllDecided) => true,
        (_, Until::Refuted | Until::Violated) => progress.states >= SHORT,
        (_, Until::AllDecided | Until::AllContested) => progress.transitions >= LARGE,
    }
}

/// Returns whether evidence has a counterexample that is a reason to end a task. A divergence is
/// none if more outcomes are wanted.
fn refutes(found: &Evidence, task: &Task<'_>) -> bool {
    let has_error = matches!(found.cut, Some(StopReason::RuntimeError { .. }));
    has_error
        || found.has_violation()
        || found.outcome.fails() && task.options.detail == Detail::Verdict
}

/// Displays the progress of a search on top of that of the earlier tasks.
fn show(progress: Progress, request: &Request<'_, '_>, resources: &mut Resources<'_>) {
    let progress =
        progress.after(request.known.statistics.states, request.known.statistics.transitions);
    (resources.watch)(Progress { violates_invariant: request.known.has_violation(), ..progress });
}

impl<'d> Job<'d> for Search<'d> {
    fn is_ready(&mut self, request: &Request<'_, 'd>) -> bool {
        request.task.is_some()
    }

    fn advance(&mut self, request: &Request<'_, 'd>, resources: &mut Resources<'_>) -> Report {
        let Some(task) = request.task else { return Report::default() };
        if let Some(found) = self.search.is_none().then(|| initial::evidence(task)).flatten() {
            return Report {
                found: Found::Dismissed(found),
                work: 0,
                stages: vec!["initial state"],
            };
        }
        let search =
            self.search.get_or_insert_with(|| Exhaustive::new(task.clone(), self.programs));
        let start = search.work;
        // With a head start, the other searches are due as soon as this one has begun.
        let end = start
            + if task.options.head_start > 0 && start == 0 {
                request.work.min(1)
            } else {
                request.work
            };
        let mut is_false_alarm = false;
        let found = loop {
            let Exhaustive { progress, restored, work, .. } = *search;
            if work >= end {
                break Found::Paused(Lead {
                    algorithm: search.algorithms.last().copied(),
                    progress,
                    restored,
                });
            }
            let is_alarmed = progress.violates_invariant && work >= self.ignores_alarms_until;
            let dismiss = is_alarmed && is_worth_ending(task, request.plan.until, progress);
            match search.step(&mut resources.storage, dismiss) {
                None => show(search.progress, request, resources),
                Some(found) if !dismiss => break Found::Searched(found),
                Some(found) if refutes(&found, task) || task.budget.check().is_err() => {
                    break Found::Dismissed(found);
                }
                Some(_) => {
                    is_false_alarm = true;
                    break Found::Paused(Lead::default());
                }
            }
        };
        let stages = task
            .simplifications
            .iter()
            .copied()
            .chain(search.algorithms.iter().map(|one| one.name()));
        let report = Report { found, work: search.work - start, stages: stages.collect() };
        if is_false_alarm {
            self.ignores_alarms_until = 8 * search.work.max(1);
            self.search = None;
        }
        report
    }

    fn dismiss(&mut self, resources: &mut Resources<'_>) -> Report {
        let mut found = None;
        while let Some(search) = self.search.as_mut().filter(|_| found.is_none()) {
            found = search.step(&mut resources.storage, true);
        }
        let found =
            found.unwrap_or(Evidence { cut: Some(StopReason::Dismissed), ..Evidence::default() });
        Report { found: Found::Dismissed(found), ..Report::default() }
    }
}

/// Another way to do a task.
struct Alternative<'d> {
    task: Task<'d>,
    /// Whether it has runs that the program lacks, so that its counterexamples do not count.
    is_relaxed: bool,
}

/// Returns the alternatives to a task on which the exhaustive search uses this algorithm.
type Propose = for<'d> fn(&Task<'d>, Algorithm, &'d Programs) -> Vec<Alternative<'d>>;

fn relaxed<'d>(task: &Task<'d>, _: Algorithm, programs: &'d Programs) -> Vec<Alternative<'d>> {
    // An ordered channel covers no other one, so the safety search is often smaller without the
    // order.
    let relaxed = match task.algorithm {
        Algorithm::Safety => Vec::from_iter(
            task.program.has(Feature::Fifo).then(|| relaxation::unordered(task.program)),
        ),
        _ if task.wanted.is_some() => Vec::new(),
        _ => relaxation::promising(task.program, task.options.reductions),
    };
    let tasks = relaxed
        .into_iter()
        .map(|program| Task { program: programs.alloc(program), ..task.clone() });
    tasks.map(|task| Alternative { task, is_relaxed: true }).collect()
}

fn reference<'d>(task: &Task<'d>, leading: Algorithm, _: &'d Programs) -> Vec<Alternative<'d>> {
    let task = Task { algorithm: Algorithm::Reference, ..task.clone() };
    Vec::from_iter((leading == Algorithm::Fair).then_some(Alternative { task, is_relaxed: false }))
}

impl<'d> Alternative<'d> {
    /// Searches with the work of a request. Returns the evidence, unless the search gave up, and
    /// the work that it took.
    fn search(
        &self,
        programs: &'d Programs,
        request: &Request<'_, 'd>,
        resources: &mut Resources<'_>,
    ) -> (Option<Evidence>, usize) {
        let budget = Budget { max_states: self.task.budget.max_states, ..request.limits() };
        let task = Task { budget, ..self.task.clone() };
        let may_refute = task.goals.is_some();
        let mut search = Exhaustive::new(task, programs);
        while !search.algorithms.ends_with(&[Algorithm::Safety, Algorithm::Fair]) {
            let is_alarmed = search.progress.violates_invariant && (may_refute || self.is_relaxed);
            if let found @ Some(_) =
                search.step(&mut Storage::Memory, is_alarmed || search.work > request.work)
            {
                return (found, search.work);
            }
            show(request.lead.progress.after(0, search.work), request, resources);
        }
        (None, search.work)
    }

    /// Returns what the evidence means for the task: [`Found::Nothing`] if more work may help, and
    /// `None` if it cannot.
    fn judge(&self, mut found: Evidence) -> Option<Found> {
        let Task { options, algorithm, goals, .. } = self.task;
        let has_models = found.models_complete || !options.every_model();
        let has_one_outcome = algorithm == Algorithm::Safety || found.outcome.holds() && has_models;
        let is_unfinished = matches!(
            found.cut,
            Some(StopReason::Dismissed | StopReason::Bound(Bound::Transitions))
        );
        if self.is_relaxed {
            if found.cut.is_none() && has_one_outcome && found.properties.iter().all(Status::holds)
            {
                return Some(Found::Searched(found));
            }
            return (is_unfinished && !found.has_violation() && found.contested.is_empty())
                .then_some(Found::Nothing);
        }
        match found.cut {
            None if found.undecided.is_empty() && !found.has_open_property() => {
                Some(Found::Searched(found))
            }
            Some(StopReason::RuntimeError { .. }) => Some(Found::Searched(found)),
            _ if refutes(&found, &self.task) && goals.is_some() => {
                found.cut = Some(StopReason::Dismissed);
                Some(Found::Dismissed(found))
            }
            _ => Some(Found::Nothing),
        }
    }
}

struct Alternatives<'d> {
    programs: &'d Programs,
    propose: Propose,
    /// The alternatives that may still help, and the leading algorithm for which they were
    /// proposed.
    open: Vec<Alternative<'d>>,
    leading: Option<Algorithm>,
}

impl<'d> Alternatives<'d> {
    fn job(programs: &'d Programs, propose: Propose) -> Box<dyn Job<'d> + 'd> {
        Box::new(Alternatives { programs, propose, open: Vec::new(), leading: None })
    }
}

impl<'d> Job<'d> for Alternatives<'d> {
    fn is_ready(&mut self, request: &Request<'_, 'd>) -> bool {
        // Once the exhaustive search has begun, it has also tested the initial state.
        let Some((task, leading)) = request.task.zip(request.lead.algorithm) else { return false };
        if task.choices.is_none() && self.leading != Some(leading) {
            self.leading = Some(leading);
            self.open = (self.propose)(task, leading, self.programs);
        }
        !self.open.is_empty() && !request.lead.progress.violates_invariant
    }

    fn advance(&mut self, request: &Request<'_, 'd>, resources: &mut Resources<'_>) -> Report {
        let mut report = Report::default();
        for alternative in std::mem::take(&mut self.open) {
            let (evidence, work) = alternative.search(self.programs, request, resources);
            report.work += work;
            match evidence.and_then(|evidence| alternative.judge(evidence)) {
                Some(Found::Nothing) => self.open.push(alternative),
                Some(found) => return Report { found, ..report },
                None => {}
            }
        }
        report
    }
}
