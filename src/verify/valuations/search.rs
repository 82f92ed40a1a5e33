//! Searches one sample after another, and adds their cases to the answer.
//!
//! Each sample first gets a short search, in parallel with the others of its batch. The results are
//! then accepted in the order of the batch, as if there were one thread. A case that needs more
//! work is postponed until the small ones are decided, because one of them may have a
//! counterexample.

use super::facts::FactChoices;
use super::instance::{Admission, Sample, TracedInstance};
use super::sampler::Sampler;
use super::{DecidedCase, ValuationsError};
use crate::answer::{Basis, ProblemAnswer, Verdict};
use crate::family::{CaseWatcher, Family};
use crate::plan::Plan;
use crate::problem::Problem;
use crate::read::open::OpenProgram;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Program;
use prover::path_conditions::condition::PathCondition;
use semantics::budget::{Bound, Budget};
use semantics::threads::Threads;
use tracing::info;

/// The maximum number of transitions of a short search.
const SHORT_SEARCH: usize = 1 << 16;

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
    pub fn search<'o>(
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
            Err(case) => {
                let read = Box::new(instance.read);
                return Err(ValuationsError::RuntimeError(case.failure, read, instance.text));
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
    admits: fn(&Program) -> bool,
    plan: Plan,
    /// The user's limits, which apply to each case.
    budget: &'s Budget,
    watcher: &'s mut dyn CaseWatcher,
    has_several_choices: bool,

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
    pub fn new(
        open: &'s OpenProgram,
        admits: fn(&Program) -> bool,
        problem: &'s Problem<'s>,
        plan: Plan,
        budget: &'s Budget,
        watcher: &'s mut dyn CaseWatcher,
    ) -> Self {
        let choices = FactChoices::for_runs(open);
        CaseSearch {
            open,
            admits,
            plan,
            budget,
            watcher,
            has_several_choices: choices.has_several(),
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
    pub fn decide_small_cases(&mut self) -> Result<Option<Sample>, ValuationsError> {
        while !self.has_stopped {
            let batch = self.sampler.next_batch();
            if batch.is_empty() {
                return Ok(self.sampler.next_postponed());
            }
            self.decide_batch(batch)?;
        }
        Ok(None)
    }

    pub fn decide_large_case(&mut self, sample: Sample) -> Result<(), ValuationsError> {
        let searched = self.search_here(TracedInstance::new(self.open, sample)?, self.budget)?;
        self.close(searched);
        Ok(())
    }

    fn decide_batch(&mut self, batch: Vec<Sample>) -> Result<(), ValuationsError> {
        let mut remaining = batch.into_iter();
        while !self.has_stopped {
            let uncovered = remaining.by_ref().filter(|sample| !self.sampler.is_covered(sample));
            let samples: Vec<Sample> = uncovered.take(self.budget.threads.count()).collect();
            match &samples[..] {
                [] => break,
                [sample] => self.decide_alone(sample.clone())?,
                _ => self.decide_in_parallel(&samples)?,
            }
        }
        Ok(())
    }

    fn decide_alone(&mut self, sample: Sample) -> Result<(), ValuationsError> {
        let instance = TracedInstance::new(self.open, sample)?;
        let is_only_case = !self.has_several_choices
            && !instance.tracer.has_logs()
            && instance.condition(self.budget).is_trivial();
        if is_only_case {
            let searched = self.search_here(instance, self.budget)?;
            self.close(searched);
            return Ok(());
        }

        let searched = self.search_here(instance, &self.short_budget())?;
        self.accept_short_search(searched)
    }

    fn decide_in_parallel(&mut self, samples: &[Sample]) -> Result<(), ValuationsError> {
        let open = self.open;
        let searcher = SampleSearcher { open, family: &self.family, admits: self.admits };
        let budget = self.short_budget();
        let mut results = Vec::from_iter(samples.iter().map(|_| None));
        self.budget.threads.share(&mut results, |index, result| {
            let instance = TracedInstance::new(open, samples[index].clone());
            *result = Some(instance.and_then(|new| searcher.search(new, &budget, &mut |_| ())));
        });

        for (sample, result) in samples.iter().zip(results.into_iter().flatten()) {
            // A single thread would not have searched such a sample.
            if self.has_stopped || self.sampler.is_covered(sample) {
                continue;
            }
            let searched = result?;
            if let Some(answer) = &searched.answer {
                let TracedInstance { text, read, .. } = &searched.instance;
                self.family.announce(answer, text, read, self.watcher);
            }
            self.accept_short_search(searched)?;
        }
        Ok(())
    }

    fn short_budget(&self) -> Budget {
        let max_transitions = SHORT_SEARCH.min(self.budget.max_transitions);
        Budget { max_transitions, threads: Threads::default(), ..self.budget.clone() }
    }

    fn search_here(
        &mut self,
        instance: TracedInstance<'s>,
        budget: &Budget,
    ) -> Result<SearchedSample<'s>, ValuationsError> {
        let searcher =
            SampleSearcher { open: self.open, family: &self.family, admits: self.admits };
        searcher.search(instance, budget, self.watcher)
    }

    /// Closes the case of a short search, or postpones it if more work would tell more.
    fn accept_short_search(&mut self, short: SearchedSample<'s>) -> Result<(), ValuationsError> {
        let Some(answer) = short.answer.as_ref().filter(|answer| self.needs_more_work(answer))
        else {
            self.close(short);
            return Ok(());
        };

        let valuation = &short.instance.text;
        if answer.verdict == Verdict::Inconclusive {
            info!(valuation, "postponing a large case, whose search will start over");
            self.sampler.postpone(&short.instance, short.condition);
            return Ok(());
        }

        // The second search may run out of time before it finds all counterexamples of the first.
        info!(valuation, "restarting a refuted case with the full budget, for its other goals");
        let instance = TracedInstance::new(self.open, short.instance.sample.clone())?;
        let long = self.search_here(instance, self.budget)?;
        let refuted = |answer: &ProblemAnswer| (answer.violations.len(), answer.witness.is_some());
        let has_lost_runs = long.answer.as_ref().map(refuted) < Some(refuted(answer));
        self.close(if has_lost_runs { short } else { long });
        Ok(())
    }

    fn needs_more_work(&self, answer: &ProblemAnswer) -> bool {
        let was_cut_short = answer.known.bound() == Some(Bound::Transitions)
            && SHORT_SEARCH < self.budget.max_transitions;
        let is_enough = answer.verdict.is_positive()
            || (answer.known.has_violation() && self.plan.until.stops_at_violation());
        was_cut_short && !is_enough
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
