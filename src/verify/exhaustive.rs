//! Searches all runs for a [`Task`], one step at a time, so that its job can pause.
//!
//! The searches on tables have more runs than the program. So if one can neither show a goal nor
//! replay a counterexample, the next [`Algorithm`] takes over, and the reference search has the
//! last word.

mod fair;
pub(crate) mod initial;
mod judge;
mod reference;
mod safety;

use crate::knowledge::Evidence;
use crate::simplify::relaxation;
use crate::statistics::SearchStatistics;
use crate::task::{Algorithm, Programs, Task};
use dedalus::program::Feature;
use explorer::driver::{Driver, End, Storage};
use explorer::liveness::FairSearch;
use explorer::safety::TableSearch;
pub use reference::MAX_COPIES;
use reference::{Reference, shorten_violations};
use search::explore::Progress;
use semantics::budget::Bound;

/// A search in progress.
pub(crate) struct Exhaustive<'d> {
    task: Task<'d>,
    programs: &'d Programs,
    stage: Stage<'d>,
    /// What the search on tables found before the reference search took over.
    earlier: Option<Evidence>,
    /// The algorithms so far.
    pub algorithms: Vec<Algorithm>,
    /// The size of the current search when it could last pause.
    pub progress: Progress,
    /// The transitions of all its searches.
    pub work: usize,
    /// How many of these came from a checkpoint.
    pub restored: usize,
}

enum Stage<'d> {
    Start(Algorithm),
    Safety(Box<Driver<TableSearch<'d>>>),
    Fair(Box<Driver<FairSearch<'d>>>),
    Reference(Box<Reference<'d>>),
    /// The reference search has left facts undecided. Before it counts more copies, we try without
    /// the restrictions of the program.
    Relaxed(Box<Exhaustive<'d>>, Box<Reference<'d>>),
    Ended(Box<Evidence>),
}

impl<'d> Exhaustive<'d> {
    pub fn new(task: Task<'d>, programs: &'d Programs) -> Self {
        let stage = Stage::Start(task.algorithm);
        let progress = Progress::default();
        Exhaustive {
            task,
            programs,
            stage,
            earlier: None,
            algorithms: Vec::new(),
            progress,
            work: 0,
            restored: 0,
        }
    }

    /// Does a little work, and returns the result if the search has ended. With `dismiss`, it ends
    /// as soon as it can, which may take a few more calls.
    pub fn step(&mut self, storage: &mut Storage<'_>, dismiss: bool) -> Option<Evidence> {
        let is_starting = match &self.stage {
            Stage::Reference(search) => search.is_starting(),
            stage => matches!(stage, Stage::Start(_)),
        };
        let stage = match std::mem::replace(&mut self.stage, Stage::Start(self.task.algorithm)) {
            Stage::Start(algorithm) => self.start(algorithm, storage),
            Stage::Safety(driver) => self.step_safety(driver, storage, dismiss),
            Stage::Fair(driver) => self.step_fair(driver, storage, dismiss),
            Stage::Reference(search) => self.step_reference(search, storage, dismiss),
            Stage::Relaxed(mut relaxed, mut search) => match relaxed.step(storage, dismiss) {
                Some(found) => {
                    search.add_relaxed(found);
                    Stage::Reference(search)
                }
                None => Stage::Relaxed(relaxed, search),
            },
            ended @ Stage::Ended(_) => ended,
        };
        self.record(match &stage {
            Stage::Start(_) | Stage::Ended(_) => Progress::default(),
            Stage::Safety(driver) => driver.progress,
            Stage::Fair(driver) => driver.progress,
            Stage::Reference(search) => search.progress(),
            Stage::Relaxed(relaxed, _) => {
                Progress { violates_invariant: false, ..relaxed.progress }
            }
        });
        if is_starting {
            self.restored += self.progress.transitions;
        }
        if let Stage::Ended(found) = stage {
            return Some(*found);
        }
        self.stage = stage;
        None
    }

    fn record(&mut self, progress: Progress) {
        self.work += progress.transitions.saturating_sub(self.progress.transitions);
        self.progress = progress;
    }

    fn start(&mut self, algorithm: Algorithm, storage: &mut Storage<'_>) -> Stage<'d> {
        let Task { program, options, ref budget, .. } = self.task;
        let stage = match algorithm {
            Algorithm::Safety => {
                let search = TableSearch::new(program, &budget.search_share(), options.reductions);
                Stage::Safety(Box::new(Driver::new(search, &(program, options), storage)))
            }
            Algorithm::Fair => match fair::start(&self.task, storage) {
                Some(driver) => Stage::Fair(Box::new(driver)),
                None => return self.fall_back(Evidence::open(program)),
            },
            Algorithm::Reference => Stage::Reference(Box::new(Reference::new(self.task.clone()))),
        };
        self.algorithms.push(algorithm);
        stage
    }

    fn step_safety(
        &mut self,
        mut driver: Box<Driver<TableSearch<'d>>>,
        to: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        let Some(end) = driver.step(to, dismiss) else { return Stage::Safety(driver) };
        self.record(driver.progress);
        // Silent paths reach such limits of a step early. Another search may find a violation
        // before them.
        if matches!(end, End::Bound(Bound::Copies | Bound::Facts | Bound::Integer | Bound::Value)) {
            return Stage::Start(Algorithm::Fair);
        }
        if let Some(found) = safety::evidence(&self.task, driver.search, end) {
            return Stage::Ended(Box::new(shorten_violations(&self.task, found)));
        }
        let may_be_dead =
            self.task.program.has(Feature::Fifo) && self.task.options.reductions.eager;
        assert!(may_be_dead, "internal error: a run of the search on tables does not replay");
        self.task.options.reductions.eager = false;
        Stage::Start(Algorithm::Safety)
    }

    fn step_fair(
        &mut self,
        mut driver: Box<Driver<FairSearch<'d>>>,
        to: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        let Some(end) = driver.step(to, dismiss) else { return Stage::Fair(driver) };
        self.record(driver.progress);
        let found = fair::evidence(self.task.program, driver.search, end);
        if found.bound() == Some(Bound::Copies) {
            return self.fall_back(found);
        }
        Stage::Ended(Box::new(shorten_violations(&self.task, found)))
    }

    /// Lets the reference search take over, unless the task compares choices, which that search
    /// cannot do.
    fn fall_back(&mut self, mut found: Evidence) -> Stage<'d> {
        if self.task.choices.is_some() {
            found.stop_at(Bound::Copies);
            return Stage::Ended(Box::new(found));
        }
        let SearchStatistics { searches, local_steps, .. } = found.statistics;
        let statistics = SearchStatistics { searches, local_steps, ..SearchStatistics::default() };
        self.earlier = Some(Evidence { cut: None, statistics, ..found });
        Stage::Start(Algorithm::Reference)
    }

    fn step_reference(
        &mut self,
        mut search: Box<Reference<'d>>,
        to: &mut Storage<'_>,
        dismiss: bool,
    ) -> Stage<'d> {
        if let Some(mut found) = search.step(to, dismiss) {
            found.merge(self.earlier.take().unwrap_or_default());
            found.limit_models(self.task.options.max_models);
            return Stage::Ended(Box::new(found));
        }
        let relaxed = if search.wants_relaxation() {
            relaxation::relaxed(self.task.program)
        } else {
            Vec::new()
        };
        let Some(program) = relaxed.into_iter().next() else { return Stage::Reference(search) };
        let task =
            Task::new(self.programs.alloc(program), self.task.options, self.task.budget.clone());
        Stage::Relaxed(Box::new(Exhaustive::new(task, self.programs)), search)
    }
}
