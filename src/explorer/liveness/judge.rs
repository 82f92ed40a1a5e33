//! Judges the loops of the states that the search for stems has found so far.

use super::comparison::Comparison;
use super::loops::Loops;
use super::outcomes::{Ending, Outcomes, Replayer};
use super::plan::Paths;
use super::tables::Tables;
use super::witness::{lasso, violating};
use super::{FETCHED_AT_ONCE, Options};
use dedalus::program::Feature;
use dedalus::schedule::Schedule;
use search::words::number;
use semantics::budget::Bound;
use semantics::simulate::Simulation;
use std::collections::BTreeMap;

/// The number of components that contradict one property in which we look for a run.
const MAX_COMPONENTS: usize = 16;

/// With `choice` or inputs, the outcomes of facts that flicker are listed up to this number.
const MAX_GROUPED_MODELS: usize = 1 << 16;

/// What a search has found. All runs are runs of the program.
#[derive(Debug, Clone, Default)]
pub struct Findings {
    /// A run for each violated property, by its index. The run for [`super::FAILURE`] ends with a
    /// runtime error.
    pub violations: BTreeMap<u32, Schedule>,
    /// The indices of the properties that hold.
    pub proved: Vec<u32>,
    /// What is known about outcomes.
    pub comparison: Comparison,
    /// Whether the comparison covers all runs.
    pub is_final: bool,
    /// The number of states in the latest graph of loops.
    pub loop_states: usize,
    /// The number of its maximal fair components.
    pub components: usize,
}

fn graph(tables: &mut Tables<'_>, paths: &mut Paths<'_>) -> Result<Loops, Bound> {
    let mut loops = Loops::default();
    let states: Vec<u32> = (0..number(paths.cover.states())).collect();
    for chunk in states.chunks(FETCHED_AT_ONCE) {
        tables.steps.budget.check()?;
        for (at, state) in paths.uncovered(chunk)? {
            loops.add_starts(tables, chunk[at], &state)?;
        }
    }
    loops.complete(tables)?;
    Ok(loops)
}

impl Findings {
    /// Adds what the loops show. With `is_final`, the search for stems must be complete, and all
    /// its guesses confirmed. If the loops then have a new step, this adds nothing and returns
    /// `false`, because the guesses need another confirmation.
    pub(super) fn judge(
        &mut self,
        tables: &mut Tables<'_>,
        mut paths: Paths<'_>,
        options: &Options,
        is_final: bool,
    ) -> Result<bool, Bound> {
        let program = tables.steps.program;
        let budget = tables.steps.budget.clone();
        let observes = program.has(Feature::Finally)
            || program.has(Feature::GlobalNever) && !tables.tests_snapshots;
        let loops = if observes || !program.outputs.is_empty() {
            graph(tables, &mut paths)?
        } else {
            Loops::default()
        };
        if is_final && tables.has_new_steps() {
            return Ok(false);
        }
        let components = loops.fair_components(tables, &loops.edges)?;
        self.loop_states = loops.origins.len();
        self.components = components.len();
        let max_models =
            options.max_models.max(options.choices.as_ref().map_or(2, |_| MAX_GROUPED_MODELS));
        // This must follow the graph, in which a message may become lasting for the first time.
        let mut outcomes = Outcomes::new(tables, is_final);
        // For each goal, the number of components that contradict it.
        let mut alarms: BTreeMap<u32, usize> = BTreeMap::new();
        for part in components {
            for (goal, mut walk) in
                if observes { loops.contradictions(tables, &part)? } else { Vec::new() }
            {
                let count = alarms.entry(goal).or_default();
                *count += 1;
                if *count <= MAX_COMPONENTS && !self.violations.contains_key(&goal) {
                    loops.close_fairly(tables, &part, &mut walk)?;
                    let run = lasso(tables, &mut paths, &loops, &walk, &mut |run| {
                        violating(program, goal, run, &budget)
                    })?;
                    self.violations.extend(run.map(|run| (goal, run)));
                }
            }
            if !program.outputs.is_empty() {
                outcomes.add(tables, &loops, part, max_models)?;
            }
        }
        if alarms.contains_key(&super::FAILURE) {
            return Err(Bound::Copies);
        }
        let is_proved =
            |goal: &u32| !alarms.contains_key(goal) && !paths.cover.violations.contains_key(goal);
        self.proved
            .extend((0..number(program.properties.len())).filter(|_| is_final).filter(is_proved));
        outcomes.add_images(tables)?;
        let comparison = if program.outputs.is_empty() {
            let endings = vec![Ending::default()];
            let is_sufficient = options.wanted.is_none();
            Comparison {
                endings,
                real: 1,
                has_all: is_final,
                agrees: is_final,
                is_sufficient,
                ..Comparison::default()
            }
        } else {
            let simulation = Simulation::remembering(program, &budget);
            let paths = Paths { cover: paths.cover, store: &mut *paths.store };
            Replayer { tables, paths, loops: &loops, simulation }.compare(
                &mut outcomes,
                options,
                is_final,
            )?
        };
        let is_refuted = comparison.divergence.is_some();
        let was_refuted = self.comparison.divergence.is_some();
        if (is_refuted, is_final) >= (was_refuted, self.is_final) {
            self.comparison = comparison;
            self.is_final = is_final;
        }
        Ok(true)
    }
}
