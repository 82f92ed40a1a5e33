//! Searches all runs for a [`Task`], a little at a time, so that its job can pause.
//!
//! The safety and liveness searches over-approximate the runs of the program. If one of them can
//! neither show a goal nor replay a counterexample, the next [`Algorithm`] takes over:
//!
//! ```text
//! safety ──▶ liveness ──▶ reference search, which counts more and more copies of messages
//! ```

pub(crate) mod initial_state;
mod judge;
mod liveness;
mod reference;
mod safety;
mod shorten;

use crate::knowledge::{Evidence, StopReason};
use crate::simplify::relaxation;
use crate::simplify::windows::find_windows;
use crate::statistics::SearchStatistics;
use crate::task::{Algorithm, ProgramArena, Task};
use dedalus::program::{Fact, Feature};
use explorer::driver::{Driver, ResumableSearch, SearchEnd, Storage};
use explorer::liveness::FairSearch;
use explorer::safety::SafetySearch;
use reference::{ReferenceSearches, ReferenceStep};
use search::explore::SearchProgress;
use semantics::budget::Bound;
use semantics::mechanism::Mechanism;
use shorten::shorten_violations;
use stepper::system::asynchronous::AsynchronousSystem;
use stepper::system::local::windows::Window;
use tracing::{debug, info};

/// The search for one task, across all the algorithms that it goes through.
pub(crate) struct ExhaustiveSearch<'d> {
    task: Task<'d>,
    programs: &'d ProgramArena,
    stage: Stage<'d>,
    /// The windows of the task's program that no search has refuted.
    windows: Vec<Window>,
    /// What the liveness search found before the reference search took over.
    liveness_evidence: Option<Evidence>,
    /// The algorithms that have been started, in order.
    pub algorithms: Vec<Algorithm>,
    /// The size of the current algorithm's search after the latest step.
    pub progress: SearchProgress,
    /// The evaluation by the current algorithm that `work` includes.
    charged_evaluation: usize,
    /// The transitions of all algorithms together, and the evaluation of their local steps.
    pub work: usize,
    /// The part of `work` that came from a checkpoint.
    pub restored_work: usize,
}

enum Stage<'d> {
    /// The next step starts this algorithm.
    Start(Algorithm),
    Safety(Box<Driver<SafetySearch<'d>>>),
    Liveness(Box<Driver<FairSearch<'d>>>),
    Reference(Box<ReferenceSearches<'d>>),
    /// The reference search has left facts undecided. Before it counts more copies, it waits for a
    /// search of a [relaxed](relaxation) program, which has fewer rules or fewer restrictions on
    /// its network.
    Relaxed {
        relaxed: Box<ExhaustiveSearch<'d>>,
        reference: Box<ReferenceSearches<'d>>,
    },
    Ended(Box<Evidence>),
}

impl Stage<'_> {
    /// Returns whether the next step creates a search, or restores one from a checkpoint.
    fn is_starting(&self) -> bool {
        match self {
            Stage::Start(_) => true,
            Stage::Reference(reference) => reference.is_between_searches(),
            _ => false,
        }
    }

    /// What a search on tables has spent on computing local steps, in transitions.
    fn evaluation_work(&self) -> usize {
        match self {
            Stage::Safety(driver) => driver.search.evaluation_work(),
            Stage::Liveness(driver) => driver.search.evaluation_work(),
            _ => 0,
        }
    }

    fn progress(&self) -> SearchProgress {
        match self {
            Stage::Start(_) | Stage::Ended(_) => SearchProgress::default(),
            Stage::Safety(driver) => driver.progress,
            Stage::Liveness(driver) => driver.progress,
            Stage::Reference(reference) => reference.progress(),
            // A violation in the relaxed program says nothing about the original.
            Stage::Relaxed { relaxed, .. } => {
                SearchProgress { violates_invariant: false, ..relaxed.progress }
            }
        }
    }
}

impl<'d> ExhaustiveSearch<'d> {
    pub(crate) fn new(task: Task<'d>, programs: &'d ProgramArena) -> Self {
        ExhaustiveSearch {
            stage: Stage::Start(task.algorithm),
            windows: find_windows(task.program, task.options.reductions),
            task,
            programs,
            liveness_evidence: None,
            algorithms: Vec::new(),
            progress: SearchProgress::default(),
            charged_evaluation: 0,
            work: 0,
            restored_work: 0,
        }
    }

    /// Does a little work, and returns the result if the search has ended. With `dismiss`, it ends
    /// as soon as it can, which may take a few more calls.
    pub(crate) fn step(&mut self, storage: &mut Storage<'_>, dismiss: bool) -> Option<Evidence> {
        let placeholder = Stage::Start(self.task.algorithm);
        let stage = std::mem::replace(&mut self.stage, placeholder);
        let is_starting = stage.is_starting();
        let next_stage = match stage {
            Stage::Start(algorithm) => self.start(algorithm, storage),
            Stage::Safety(driver) => self.step_safety(driver, storage, dismiss),
            Stage::Liveness(driver) => self.step_liveness(driver, storage, dismiss),
            Stage::Reference(reference) => self.step_reference(reference, storage, dismiss),
            Stage::Relaxed { mut relaxed, mut reference } => match relaxed.step(storage, dismiss) {
                Some(evidence) => {
                    reference.add_relaxed(evidence);
                    Stage::Reference(reference)
                }
                None => Stage::Relaxed { relaxed, reference },
            },
            ended @ Stage::Ended(_) => ended,
        };

        self.record_progress(next_stage.progress());
        if is_starting {
            // Whatever a search has right after its start comes from a checkpoint.
            self.charged_evaluation = 0;
            self.charge_evaluation(next_stage.evaluation_work());
            self.restored_work += self.progress.transitions + self.charged_evaluation;
        }

        if let Stage::Ended(evidence) = next_stage {
            return Some(*evidence);
        }
        self.stage = next_stage;
        None
    }

    /// Ends the search as soon as possible, and returns what it has found.
    pub(crate) fn dismiss(&mut self, storage: &mut Storage<'_>) -> Evidence {
        loop {
            let dismiss = true;
            if let Some(evidence) = self.step(storage, dismiss) {
                return evidence;
            }
        }
    }

    /// Returns the statistics of the current algorithm.
    pub(crate) fn statistics(&self) -> SearchStatistics {
        match &self.stage {
            Stage::Safety(driver) => safety::statistics(&driver.search),
            Stage::Liveness(driver) => liveness::statistics(&driver.search),
            Stage::Reference(reference) => reference.statistics(),
            Stage::Relaxed { relaxed, .. } => relaxed.statistics(),
            Stage::Start(_) | Stage::Ended(_) => SearchStatistics::default(),
        }
    }

    /// Iterates over the facts that the current algorithm has seen.
    pub(crate) fn seen_facts(&self) -> impl Iterator<Item = &Fact> {
        let system = match &self.stage {
            Stage::Safety(driver) => Some(driver.search.system()),
            Stage::Liveness(driver) => Some(driver.search.system()),
            Stage::Reference(reference) => reference.system(),
            Stage::Start(_) | Stage::Relaxed { .. } | Stage::Ended(_) => None,
        };
        system.into_iter().flat_map(AsynchronousSystem::seen_facts)
    }

    fn record_progress(&mut self, progress: SearchProgress) {
        // The count drops to 0 between two searches.
        self.work += progress.transitions.saturating_sub(self.progress.transitions);
        self.progress = progress;
    }

    fn charge_evaluation(&mut self, total: usize) {
        self.work += total.saturating_sub(self.charged_evaluation);
        self.charged_evaluation = total;
    }

    fn start(&mut self, algorithm: Algorithm, storage: &mut Storage<'_>) -> Stage<'d> {
        let stage = match algorithm {
            Algorithm::Safety => {
                Stage::Safety(Box::new(safety::start(&self.task, &self.windows, storage)))
            }
            Algorithm::Liveness | Algorithm::Repeating => {
                let Some(driver) = liveness::start(&self.task, &self.windows, storage) else {
                    let reason = "the liveness search is off, or does not support the program";
                    return self.fall_back_on_reference(Evidence::open(self.task.program), reason);
                };
                Stage::Liveness(Box::new(driver))
            }
            Algorithm::Reference => {
                Stage::Reference(Box::new(ReferenceSearches::new(self.task.clone())))
            }
        };
        debug!(algorithm = algorithm.name(), "started an algorithm");
        self.algorithms.push(algorithm);
        stage
    }

    fn step_safety(
        &mut self,
        mut driver: Box<Driver<SafetySearch<'d>>>,
        storage: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        let end = if dismiss { Some(driver.dismiss(storage)) } else { driver.step(storage) };
        self.charge_evaluation(driver.search.evaluation_work());
        if self.drop_refuted_window(driver.search.system()) {
            return self.start_over(Algorithm::Safety, &mut driver, end, storage);
        }
        let Some(end) = end else { return Stage::Safety(driver) };
        self.record_progress(driver.progress);

        // The safety search lets each node run far ahead through steps that no other node notices,
        // so it meets these limits early. Another search may find a violation before them.
        let is_too_far =
            matches!(end, SearchEnd::Bound(Bound::Facts | Bound::Integer | Bound::Value));
        if is_too_far || matches!(end, SearchEnd::NeedsFallback(_)) {
            info!(?end, "falling back on the liveness search");
            return Stage::Start(Algorithm::Liveness);
        }
        match safety::evidence(&self.task, driver.search, end) {
            Ok(evidence) => Stage::Ended(Box::new(shorten_violations(&self.task, evidence))),
            Err(safety::SpuriousRun) => self.restart_with_dead_messages(),
        }
    }

    /// Removes a window that a search has relied on and then refuted. Returns whether there was
    /// one, in which case nothing that the search has found counts.
    fn drop_refuted_window(&mut self, system: &AsynchronousSystem<'_>) -> bool {
        let Some(index) = system.steps.refuted_window() else { return false };
        let Window { edge, counter, .. } = self.windows.remove(index);
        let counter = &self.task.program.relation(counter.relation).name;
        info!(counter, ?edge, "restarting the search, because a step has refuted a window");
        true
    }

    /// Discards a search, which may have ended already, and starts its algorithm again.
    fn start_over<S: ResumableSearch>(
        &mut self,
        algorithm: Algorithm,
        driver: &mut Driver<S>,
        end: Option<SearchEnd>,
        storage: &mut Storage<'_>,
    ) -> Stage<'d> {
        if end.is_none() {
            driver.dismiss(storage);
        }
        self.record_progress(driver.progress);
        Stage::Start(algorithm)
    }

    /// Removes the last legitimate cause of a spurious run: the safety search has dropped dead
    /// messages (which can no longer affect their addressee) from an ordered channel, where they
    /// hold up the later ones.
    fn restart_with_dead_messages(&mut self) -> Stage<'d> {
        let reductions = &mut self.task.options.reductions;
        let may_be_spurious =
            self.task.program.has(Feature::Fifo) && reductions.uses(Mechanism::DeadMessages);
        assert!(may_be_spurious, "internal error: a run of the search on tables does not replay");
        info!("restarting the safety search with its dead messages, because a run did not replay");
        *reductions = reductions.without(Mechanism::DeadMessages);
        Stage::Start(Algorithm::Safety)
    }

    fn step_liveness(
        &mut self,
        mut driver: Box<Driver<FairSearch<'d>>>,
        storage: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        let end = if dismiss { Some(driver.dismiss(storage)) } else { driver.step(storage) };
        self.charge_evaluation(driver.search.evaluation_work());
        if self.drop_refuted_window(driver.search.system()) {
            return self.start_over(Algorithm::Liveness, &mut driver, end, storage);
        }
        let Some(end) = end else { return Stage::Liveness(driver) };
        if matches!(end, SearchEnd::NeedsFallback(_))
            && driver.search.system().steps.relies_on_windows()
        {
            info!("restarting the search without windows, which may be why a run does not replay");
            self.windows.clear();
            return self.start_over(Algorithm::Liveness, &mut driver, Some(end), storage);
        }
        self.record_progress(driver.progress);

        let evidence = liveness::evidence(self.task.program, driver.search, end);
        if let Some(StopReason::NeedsFallback(reason)) = evidence.stop_reason {
            return self.fall_back_on_reference(evidence, reason);
        }
        Stage::Ended(Box::new(shorten_violations(&self.task, evidence)))
    }

    /// Lets the reference search take over from the liveness search, which has found `evidence`.
    fn fall_back_on_reference(
        &mut self,
        mut evidence: Evidence,
        reason: &'static str,
    ) -> Stage<'d> {
        // The reference search can neither compare choices nor repeat messages.
        if self.task.choices.is_some() || self.task.algorithm == Algorithm::Repeating {
            info!(reason, "ending the task, because no other search can take over");
            evidence.record_stop(StopReason::NeedsFallback(reason));
            return Stage::Ended(Box::new(evidence));
        }
        info!(reason, "falling back on the reference search");

        // The answer will report the size of the reference search, so only the totals are kept.
        let SearchStatistics { searches, local_steps, .. } = evidence.statistics;
        let statistics = SearchStatistics { searches, local_steps, ..SearchStatistics::default() };
        self.liveness_evidence = Some(Evidence { stop_reason: None, statistics, ..evidence });
        Stage::Start(Algorithm::Reference)
    }

    fn step_reference(
        &mut self,
        mut reference: Box<ReferenceSearches<'d>>,
        storage: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        match reference.step(storage, dismiss) {
            ReferenceStep::Continues => Stage::Reference(reference),
            ReferenceStep::WantsRelaxation => self.try_relaxation(reference),
            ReferenceStep::Ended(mut evidence) => {
                evidence
                    .merge(self.liveness_evidence.take().unwrap_or_default(), self.task.program);
                evidence.limit_models(self.task.options.max_models);
                Stage::Ended(evidence)
            }
        }
    }

    /// Makes the reference search wait for the search of a relaxed program, if there is one.
    fn try_relaxation(&self, reference: Box<ReferenceSearches<'d>>) -> Stage<'d> {
        let Some(program) = relaxation::candidates(self.task.program).into_iter().next() else {
            return Stage::Reference(reference);
        };
        info!("falling back on a relaxed program: the reference search left facts undecided");
        let program = self.programs.alloc(program);
        let task = Task::new(program, self.task.options, self.task.budget.clone());
        let relaxed = Box::new(ExhaustiveSearch::new(task, self.programs));
        Stage::Relaxed { relaxed, reference }
    }
}
