//! Finds and shortens the simulated runs that violate a lemma.

use super::index::StateScope;
use super::reachable::{MAX_ROWS, StateSamples};
use super::recorder::Replay;
use crate::cubes::{self, Aspect, Cube, CubeMatcher, RelationAspect};
use crate::instances::GeneratedInstance;
use crate::translate::ClausalProgram;
use dedalus::program::Program;
use dedalus::schedule::{Schedule, ScheduledStep};
use itertools::Itertools as _;
use semantics::StepRecord;
use std::collections::BTreeMap;

/// Leaving out steps finds only a local minimum, so this many runs are shortened and compared.
const MAX_VIOLATIONS: usize = 8;

/// A run that ends in a state which a lemma forbids.
#[derive(Debug, Clone)]
pub struct SimulatedViolation {
    /// The instance of the run. Its `may` rules may lack their limits, which proofs do not assume.
    pub program: Program,
    /// That instance as `--instance` reads it, unless it is the program's own.
    pub instance: Option<String>,
    /// The steps of the run.
    pub records: Vec<StepRecord>,
}

impl SimulatedViolation {
    pub(super) fn new(
        instance: &GeneratedInstance,
        is_own: bool,
        records: Vec<StepRecord>,
    ) -> Self {
        let text = if is_own { None } else { Some(instance.text_with(&BTreeMap::new())) };
        SimulatedViolation { program: instance.program.clone(), instance: text, records }
    }

    /// Returns the schedule of the run.
    pub fn schedule(&self) -> Schedule {
        Schedule::without_loop(self.records.iter().map(StepRecord::scheduled).collect())
    }
}

/// Returns whether the states of a run have all that a cube reads. They have only the join of the
/// lattice values that a step sends.
pub(super) fn is_recorded(rules: &ClausalProgram, cube: &Cube) -> bool {
    let reads_sent_parts = |(aspect, predicate): RelationAspect| {
        matches!(aspect, Aspect::Flying | Aspect::Sent) && rules[predicate].is_part
    };
    !cubes::tables(cube).any(reads_sent_parts)
}

impl StateSamples<'_> {
    /// Returns a short run in which a state matches a cube. It prefers the program's own instance.
    pub(crate) fn find_violation(&self, cube: &Cube) -> Option<SimulatedViolation> {
        let rules = &self.context.rules;
        if !is_recorded(rules, cube) {
            return None;
        }

        let mut matcher = CubeMatcher::new(cube);
        let matching = self.index.candidates(cube, StateScope::All).into_iter();
        let matching = matching.filter(|&index| matcher.matches(&self.index.states[index]));
        let run_of = |state| self.runs.partition_point(|run| run.first_state <= state) - 1;
        let runs = matching.map(run_of).dedup().map(|index| &self.runs[index]);

        let violations = runs.sorted_by_key(|run| !run.is_own).filter_map(|run| {
            let records = shortened(run.steps.clone(), |steps| {
                let replay = Replay::new(&run.instance.program, rules, steps, &self.budget)?;
                run_until_match(replay, cube)
            })?;
            Some(SimulatedViolation::new(&run.instance, run.is_own, records))
        });
        let length = |run: &SimulatedViolation| (run.instance.is_some(), run.records.len());
        violations.take(MAX_VIOLATIONS).min_by_key(length)
    }
}

pub(super) fn run_until_match(mut replay: Replay<'_>, cube: &Cube) -> Option<Vec<StepRecord>> {
    let mut matcher = CubeMatcher::new(cube);
    let mut records = Vec::new();
    loop {
        let state = replay.state();
        if matcher.matches(state) {
            return (!state.has_huge_integer()).then_some(records);
        }
        if state.row_count() >= MAX_ROWS {
            return None;
        }
        records.push(replay.take_step()?);
    }
}

/// If `replay` finds a violation, leaves out one step after the other, as long as it still does.
pub(super) fn shortened(
    steps: Vec<ScheduledStep>,
    replay: impl Fn(Vec<ScheduledStep>) -> Option<Vec<StepRecord>>,
) -> Option<Vec<StepRecord>> {
    let mut records = replay(steps)?;
    for index in (0..records.len()).rev() {
        let others = records.iter().enumerate().filter(|&(position, _)| position != index);
        if let Some(shorter) = replay(others.map(|(_, record)| record.scheduled()).collect()) {
            records = shorter;
        }
    }
    Some(records)
}
