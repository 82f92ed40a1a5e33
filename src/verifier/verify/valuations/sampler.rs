//! Chooses the samples to search, until their cases cover all values.
//!
//! Each choice of the `maybe` facts has cases of its own. The choices take turns, because the cases
//! of one may never end while another has a counterexample.
//!
//! Samples come in *batches*, so that they can be searched in parallel. Their cases are not known
//! by then, so we guess them in order to spread the samples out. A wrong guess only wastes a
//! sample, and a batch does not depend on the number of threads.

use super::facts::FactChoices;
use super::instance::{Sample, TracedInstance};
use crate::read::open::OpenProgram;
use path_conditions::condition::PathCondition;
use path_conditions::domain::Point;
use path_conditions::solver::{CaseSolver, radius};
use semantics::budget::{Bound, Budget};
use std::collections::{BTreeMap, VecDeque};
use tracing::info;

const MAX_BATCH: usize = 16;

/// The default of `--max-cases`, for a program whose cases may never end.
const DEFAULT_MAX_CASES: usize = 1000;

/// A choice of facts with this many postponed cases waits for them. Otherwise, ever larger cases
/// could be postponed forever.
const MAX_POSTPONED: usize = 16;

/// What is known about the unknown constants, for one choice of the `maybe` facts.
#[derive(Default)]
struct Coverage {
    /// The cases that need no further search.
    closed: Vec<PathCondition>,
    /// The samples that wait for a longer search. Each has the condition from its short search,
    /// which includes its case, and in which we take no further sample for now.
    postponed: VecDeque<(Point, PathCondition)>,
    /// The radius of the latest smallest sample.
    radius: i128,
    may_be_endless: bool,
    /// Whether `closed` covers all values.
    is_complete: bool,
}

pub(super) struct Sampler<'s> {
    pub solver: CaseSolver<'s>,
    /// The first limit because of which some values get no case.
    pub bound: Option<Bound>,
    untried: FactChoices,
    /// The choices that may have further cases, in the order of their turns.
    turns: VecDeque<Vec<bool>>,
    /// The choice of each postponed sample, oldest first.
    postponed: VecDeque<Vec<bool>>,
    coverage: BTreeMap<Vec<bool>, Coverage>,
}

impl<'s> Sampler<'s> {
    pub(super) fn new(open: &'s OpenProgram, choices: FactChoices, budget: &Budget) -> Self {
        Sampler {
            solver: CaseSolver::new(&open.domain, budget.clone()),
            bound: None,
            untried: choices,
            turns: VecDeque::new(),
            postponed: VecDeque::new(),
            coverage: BTreeMap::new(),
        }
    }

    /// Returns new samples. Before the next call, each must be closed or postponed, unless it [is
    /// covered](Self::is_covered) by then. The batch is empty if only postponed samples are left.
    pub(super) fn next_batch(&mut self) -> Vec<Sample> {
        let mut batch = Vec::new();
        let mut sampled = Vec::new();
        while batch.len() < MAX_BATCH
            && !self.is_out_of_budget()
            && let Some(is_present) = self.untried.next().or_else(|| self.turns.pop_front())
        {
            match self.new_points(&is_present, MAX_BATCH - batch.len()) {
                Ok(points) if points.is_empty() => {}
                Ok(points) => {
                    let sample = |point| Sample { is_present: is_present.clone(), point };
                    batch.extend(points.into_iter().map(sample));
                    sampled.push(is_present);
                }
                Err(limit) => {
                    info!(%limit, "leaving some values of the unknown inputs without a case");
                    self.bound.get_or_insert(limit);
                }
            }
        }
        self.turns.extend(sampled);
        batch
    }

    /// We never stop without a recorded limit, or the cases would seem complete.
    fn is_out_of_budget(&self) -> bool {
        self.bound.is_some() && self.solver.budget.check().is_err()
    }

    /// Returns up to `count` points outside the cases of a choice, starting with a smallest one.
    fn new_points(&mut self, is_present: &[bool], count: usize) -> Result<Vec<Point>, Bound> {
        let coverage = self.coverage.entry(is_present.to_vec()).or_default();
        if coverage.postponed.len() >= MAX_POSTPONED {
            return Ok(Vec::new());
        }
        let mut outside = coverage.closed.clone();
        outside.extend(coverage.postponed.iter().map(|(_, condition)| condition.clone()));

        let anywhere = PathCondition::default();
        let start = coverage.radius.max(1);
        let Some(mut point) = self.solver.smallest_point(&anywhere, &outside, start)? else {
            coverage.is_complete = coverage.postponed.is_empty();
            return Ok(Vec::new());
        };
        coverage.radius = start.max(radius(&point));

        let case_count = outside.len();
        let default = if coverage.may_be_endless { DEFAULT_MAX_CASES } else { usize::MAX };
        let max_cases = self.solver.budget.max_cases.unwrap_or(default);
        if case_count >= max_cases {
            return Err(Bound::Cases);
        }

        let mut points = vec![point.clone()];
        while points.len() < count.min(max_cases - case_count) {
            outside.push(PathCondition::guess(&point, &outside[..case_count]));
            match self.solver.point_within(&anywhere, &outside, coverage.radius + 1) {
                Some(next) => point = next,
                None => break,
            }
            points.push(point.clone());
        }
        Ok(points)
    }

    /// Returns the oldest postponed sample, which must then be closed.
    pub(super) fn next_postponed(&mut self) -> Option<Sample> {
        if self.is_out_of_budget() {
            return None;
        }
        let is_present = self.postponed.pop_front()?;
        let (point, _) = self.coverage.get_mut(&is_present)?.postponed.pop_front()?;
        // Its case may turn out smaller than the condition that has stood for it.
        self.turns.push_back(is_present.clone());
        Some(Sample { is_present, point })
    }

    /// Returns the postponed samples, in the order of [`Self::next_postponed`].
    pub(super) fn postponed(&self) -> impl Iterator<Item = Sample> {
        let mut remaining = BTreeMap::new();
        self.postponed.iter().filter_map(move |is_present| {
            let of_choice = &self.coverage[is_present].postponed;
            let (point, _) = remaining.entry(is_present).or_insert(of_choice.iter()).next()?;
            Some(Sample { is_present: is_present.clone(), point: point.clone() })
        })
    }

    /// Returns whether a sample of the current batch lies in the case of an earlier one.
    pub(super) fn is_covered(&self, sample: &Sample) -> bool {
        let Coverage { closed, postponed, .. } = &self.coverage[&sample.is_present];
        let latest = closed.iter().rev().take(MAX_BATCH);
        let mut conditions = latest.chain(postponed.iter().map(|(_, condition)| condition));
        conditions.any(|condition| condition.holds_at(&sample.point))
    }

    /// Returns whether all values have a case, for one choice of the `maybe` facts.
    pub(super) fn is_complete(&self, is_present: &[bool]) -> bool {
        self.coverage[is_present].is_complete
    }

    /// Returns the indices of the `maybe` facts that can matter.
    pub(super) fn varying_facts(&self) -> &[usize] {
        &self.untried.varying
    }

    /// Records that the case of an instance needs no further search.
    pub(super) fn close(&mut self, instance: &TracedInstance<'_>, condition: PathCondition) {
        self.coverage_of(instance).closed.push(condition);
    }

    /// Puts off an instance until no smaller case is left.
    pub(super) fn postpone(&mut self, instance: &TracedInstance<'_>, condition: PathCondition) {
        let Sample { is_present, point } = instance.sample.clone();
        self.coverage_of(instance).postponed.push_back((point, condition));
        self.postponed.push_back(is_present);
    }

    fn coverage_of(&mut self, instance: &TracedInstance<'_>) -> &mut Coverage {
        let coverage = self.coverage.entry(instance.sample.is_present.clone()).or_default();
        coverage.may_be_endless = instance.tracer.meets_computed_values();
        coverage
    }
}
