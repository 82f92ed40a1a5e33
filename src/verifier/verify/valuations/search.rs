//! Searches one sample after another, and adds their cases to the answer.
//!
//! Each sample first gets a short search, in parallel with the others of its batch. The results are
//! then accepted in the order of the batch, as if there were one thread. A case that needs more
//! work is postponed until the small ones are decided, because one of them may have a
//! counterexample. The postponed cases are searched in parallel too.

use super::facts::FactChoices;
use super::instance::{Admission, Sample, TracedInstance};
use super::sampler::Sampler;
use super::units::{CaseResult, CaseSummary, CaseUnit, CaseWork};
use super::{DecidedCase, ValuationsError};
use crate::answer::{Basis, ProblemAnswer, Verdict};
use crate::family::{CaseWatcher, Family};
use crate::parallel::WorkQueue;
use crate::read::open::OpenProgram;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use path_conditions::condition::PathCondition;
use semantics::budget::{Bound, Budget};
use tracing::info;

/// The maximum number of postponed cases on which others may work ahead.
const MAX_AHEAD: usize = 256;

/// We give up after this many cases have reached a limit of the user, since more would hardly help.
const MAX_OVERSIZED: usize = 64;

/// Searches single samples, on any thread.
pub(super) struct SampleSearcher<'s> {
    pub open: &'s OpenProgram,
    pub family: &'s Family<'s>,
    pub admits: fn(&Program) -> bool,
}

pub(super) struct SearchedSample<'s> {
    pub instance: TracedInstance<'s>,
    /// `None` if the instance is not admitted, and so was not searched.
    pub answer: Option<ProblemAnswer>,
    pub condition: PathCondition,
}

impl SampleSearcher<'_> {
    pub(super) fn search<'o>(
        &self,
        instance: TracedInstance<'o>,
        budget: &Budget,
        watcher: &mut dyn CaseWatcher,
    ) -> Result<SearchedSample<'o>, ValuationsError> {
        let TracedInstance { text, read, program, admission, .. } = &instance;
        if !matches!(admission, Admission::Allowed) || !(self.admits)(program) {
            let condition = instance.condition(budget);
            return Ok(SearchedSample { instance, answer: None, condition });
        }

        let logging = instance.logging_program();
        let answer = match self.family.decide_logged_case(text, read, logging, budget, watcher) {
            Ok(answer) => answer,
            Err(failure) => {
                let read = Box::new(instance.read);
                return Err(ValuationsError::RuntimeError(failure, read, instance.text));
            }
        };
        if answer.basis == Basis::Bound(Bound::Law)
            && let Some(error) = program.broken_law()
        {
            return Err(ValuationsError::invalid_for(text, error));
        }

        let condition = instance.condition(budget);
        Ok(SearchedSample { instance, answer: Some(answer), condition })
    }
}

pub(super) struct CaseSearch<'s> {
    open: &'s OpenProgram,
    /// The user's limits, which apply to each case.
    budget: &'s Budget,
    watcher: &'s mut dyn CaseWatcher,
    /// Whether there is only one choice of the `maybe` facts, and no sample was searched yet.
    may_have_one_case: bool,

    pub family: Family<'s>,
    pub sampler: Sampler<'s>,
    pub cases: Vec<DecidedCase>,
    /// The cases that the assumptions about facts exclude, each with its choice of `maybe` facts.
    pub excluded: Vec<(Vec<bool>, PathCondition)>,
    /// Why the first of them is excluded.
    pub first_exclusion: Option<Box<Diagnostic>>,
    oversized_count: usize,
    /// Whether the remaining cases are left out.
    has_stopped: bool,
}

impl<'s> CaseSearch<'s> {
    pub(super) fn new(
        work: CaseWork<'s>,
        budget: &'s Budget,
        watcher: &'s mut dyn CaseWatcher,
    ) -> Self {
        let CaseWork { open, problem, plan, .. } = work;
        let choices = FactChoices::for_runs(open);
        CaseSearch {
            open,
            budget,
            watcher,
            may_have_one_case: !choices.has_several(),
            family: Family::new(problem, plan, budget),
            sampler: Sampler::new(open, choices, budget),
            cases: Vec::new(),
            excluded: Vec::new(),
            first_exclusion: None,
            oversized_count: 0,
            has_stopped: false,
        }
    }

    /// Decides cases until only large ones are left, and returns the sample of the next of those.
    /// Returns `None` if no further case is needed.
    pub(super) fn decide_small_cases(
        &mut self,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<Option<Sample>, ValuationsError> {
        while !self.has_stopped {
            let batch = self.sampler.next_batch();
            if batch.is_empty() {
                return Ok(self.sampler.next_postponed());
            }
            self.decide_batch(batch, queue)?;
        }
        Ok(None)
    }

    /// Decides the large case of `first`, and all further cases that are needed.
    pub(super) fn decide_remaining_cases(
        &mut self,
        first: Sample,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<(), ValuationsError> {
        let mut large_case = Some(first);
        while let Some(sample) = large_case {
            for later in self.sampler.postponed().take(MAX_AHEAD) {
                queue.offer(CaseUnit::long(later));
            }
            self.decide(&CaseUnit::long(sample), queue)?;
            large_case = self.decide_small_cases(queue)?;
        }
        Ok(())
    }

    /// Decides or postpones each sample of a batch, which must not be empty.
    fn decide_batch(
        &mut self,
        batch: Vec<Sample>,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<(), ValuationsError> {
        if std::mem::take(&mut self.may_have_one_case) && self.covers_all_values(&batch[0])? {
            self.decide(&CaseUnit::long(batch[0].clone()), queue)?;
        }

        let units: Vec<CaseUnit> = batch.into_iter().map(CaseUnit::short).collect();
        units.iter().for_each(|unit| queue.offer(unit.clone()));
        for unit in &units {
            queue.retain(|other| self.is_needed(other));
            if self.is_needed(unit) {
                self.decide(unit, queue)?;
            }
        }
        Ok(())
    }

    /// Returns whether it is known before any search that the case of a sample has no condition.
    fn covers_all_values(&self, sample: &Sample) -> Result<bool, ValuationsError> {
        let instance = TracedInstance::new(self.open, sample.clone())?;
        Ok(!instance.tracer.has_logs() && instance.condition(self.budget).is_trivial())
    }

    fn is_needed(&self, unit: &CaseUnit) -> bool {
        let is_covered = unit.is_short && self.sampler.is_covered(&unit.sample);
        !self.has_stopped && !is_covered
    }

    fn take(
        &mut self,
        unit: &CaseUnit,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<CaseResult<'s>, ValuationsError> {
        queue.take(unit, &mut |update| self.family.forward(update, self.watcher))
    }

    /// Closes the case of a unit, or postpones it if more work would tell more.
    fn decide(
        &mut self,
        unit: &CaseUnit,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<(), ValuationsError> {
        match self.take(unit, queue)? {
            CaseResult::Summarized(instance, summary) if summary.verdict.is_positive() => {
                self.close_verified(instance, summary);
            }
            CaseResult::Summarized(instance, summary) => {
                let valuation = &instance.text;
                info!(valuation, "postponing a large case, whose search will start over");
                self.sampler.postpone(&instance, summary.condition);
            }
            CaseResult::Unfinished(short) => self.finish_refuted_case(short, queue)?,
            CaseResult::Final(searched) => self.close(searched),
        }
        Ok(())
    }

    fn finish_refuted_case(
        &mut self,
        short: SearchedSample<'s>,
        queue: &mut WorkQueue<'_, '_, CaseWork<'s>>,
    ) -> Result<(), ValuationsError> {
        let valuation = &short.instance.text;
        info!(valuation, "restarting a refuted case with the full budget, for its other goals");
        let long = self.take(&CaseUnit::long(short.instance.sample.clone()), queue)?;

        // The second search may run out of time before it finds all counterexamples of the first.
        let refuted = |searched: &SearchedSample<'_>| {
            let answer = searched.answer.as_ref()?;
            Some((answer.violations.len(), answer.witness.is_some()))
        };
        match long {
            CaseResult::Final(long) if refuted(&long) >= refuted(&short) => self.close(long),
            _ => self.close(short),
        }
        Ok(())
    }

    fn close_verified(&mut self, instance: TracedInstance<'s>, summary: CaseSummary) {
        let CaseSummary { verdict, statistics, condition } = summary;
        self.sampler.close(&instance, condition.clone());
        self.family.add_verified_case(&statistics);

        let TracedInstance { sample, text, .. } = instance;
        let transitions = statistics.transitions;
        self.cases.push(DecidedCase { sample, valuation: text, condition, verdict, transitions });
        self.watcher.progress(self.family.progress());
    }

    fn close(&mut self, searched: SearchedSample<'s>) {
        let SearchedSample { instance, answer, condition } = searched;
        self.sampler.close(&instance, condition.clone());
        let TracedInstance { sample, text, read, admission, .. } = instance;

        let (verdict, transitions) = match (answer, admission) {
            (Some(answer), _) => {
                self.count_if_oversized(&answer, &condition);
                let summary = (answer.verdict, answer.known.statistics.transitions);
                self.family.add_case(&text, read, answer);
                self.has_stopped |= self.family.stops_early();
                summary
            }
            (None, Admission::Undecided(limit)) => {
                self.family.leave_open(limit);
                (Verdict::Inconclusive, 0)
            }
            (None, admission) => {
                if let Admission::Excluded(reason) = admission {
                    self.first_exclusion.get_or_insert(reason);
                }
                self.excluded.push((sample.is_present, condition));
                return;
            }
        };
        self.cases.push(DecidedCase { sample, valuation: text, condition, verdict, transitions });
        self.watcher.progress(self.family.progress());
    }

    fn count_if_oversized(&mut self, answer: &ProblemAnswer, condition: &PathCondition) {
        let Basis::Bound(limit) = answer.basis else { return };
        // The choices of `maybe` facts do end, so they are all tried.
        if !condition.is_trivial() {
            self.oversized_count += 1;
        }
        if self.oversized_count >= MAX_OVERSIZED {
            self.sampler.bound.get_or_insert(limit);
            self.has_stopped = true;
        }
    }
}
