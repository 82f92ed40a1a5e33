//! Shows that an outcome is real, by finding a run of the program that ends with it.

use super::{OutcomeTable, ReplayStatus, RunEnding, StepOutputs};
use crate::liveness::ids::OutcomeId;
use crate::liveness::loops::{LoopEdge, LoopGraph};
use crate::liveness::stems::StoredStems;
use crate::liveness::tables::FairTables;
use crate::liveness::walks::extend_walk;
use crate::liveness::witness::lasso_run;
use crate::reduction::names::ValuePermutation;
use dedalus::program::{Program, Value};
use dedalus::schedule::Schedule;
use rustc_hash::FxHashSet;
use search::system::SearchStop;
use semantics::simulate::Simulation;

/// The outcomes of a search, with all that it takes to find and replay their runs.
pub(crate) struct OutcomeReplayer<'a, 'p> {
    pub tables: &'a mut FairTables<'p>,
    pub outcomes: OutcomeTable,
    stems: StoredStems<'a>,
    graph: &'a LoopGraph,
    /// The reference evaluator. All replays share it, because their runs have many steps in common.
    simulation: Simulation<'p>,
}

impl<'a, 'p> OutcomeReplayer<'a, 'p> {
    pub(crate) fn new(
        tables: &'a mut FairTables<'p>,
        stems: StoredStems<'a>,
        graph: &'a LoopGraph,
        outcomes: OutcomeTable,
    ) -> Self {
        let simulation = Simulation::memoizing(tables.steps.program, &tables.steps.budget);
        OutcomeReplayer { tables, outcomes, stems, graph, simulation }
    }

    pub(crate) fn ending(&self, outcome: OutcomeId) -> RunEnding {
        self.outcomes.ending(self.tables, outcome)
    }

    /// Returns a run of the program with an outcome, if we find one.
    pub(crate) fn find_run(&mut self, outcome: OutcomeId) -> Result<Option<Schedule>, SearchStop> {
        // For an outcome that was found by symmetry, we rename the run of its original.
        let mut original = outcome;
        let mut swaps = Vec::new();
        while let Some(preimage) = self.outcomes.provenance[original].renamed_from {
            swaps.push(preimage.swap);
            original = preimage.outcome;
        }
        // We have followed the renamings backward, but must apply them from the original on.
        swaps.reverse();

        if let ReplayStatus::NotTried = self.outcomes.provenance[original].replay {
            self.outcomes.provenance[original].replay = self.replay_components(original)?;
        }
        match &self.outcomes.provenance[original].replay {
            ReplayStatus::Confirmed(run) => Ok(Some(self.renamed_run(run, &swaps))),
            ReplayStatus::NotTried | ReplayStatus::Failed => Ok(None),
        }
    }

    /// Tries the fair components of an outcome until one of them yields a run that ends with it.
    fn replay_components(&mut self, outcome: OutcomeId) -> Result<ReplayStatus, SearchStop> {
        let expected = self.ending(outcome);
        let OutcomeReplayer { tables, outcomes, stems, graph, simulation } = self;
        let program = tables.steps.program;
        let mut confirm = |run: Schedule| {
            let ending = replayed_ending(program, simulation, &run)?;
            if ending == expected { Some(run) } else { None }
        };

        for component in &outcomes.provenance[outcome].components {
            let mut walk = walk_through_all_outputs(tables, component)?;
            graph.close_fairly(tables, component, &mut walk)?;
            if let Some(run) = lasso_run(tables, stems, graph, &walk, &mut confirm)? {
                return Ok(ReplayStatus::Confirmed(Box::new(run)));
            }
        }
        Ok(ReplayStatus::Failed)
    }

    /// Applies a sequence of permutations to a run.
    fn renamed_run(&self, run: &Schedule, swaps: &[u32]) -> Schedule {
        let mut run = run.clone();
        let Some(renaming) = &self.tables.renaming else { return run };

        let image =
            |value: Value| swaps.iter().fold(value, |value, &swap| renaming.value(swap, value));
        let names = ValuePermutation {
            program: self.tables.steps.program,
            images: renaming.values().iter().map(|&value| (value, image(value))).collect(),
        };
        for step in run.stem.iter_mut().chain(&mut run.cycle) {
            *step = names.step(step.clone());
        }
        run
    }
}

/// Returns a walk in which each node shows each set of output facts that it has in a component. In
/// a walk that misses one, a fact that holds in only some steps could seem permanent.
fn walk_through_all_outputs(
    tables: &FairTables<'_>,
    component: &[LoopEdge],
) -> Result<Vec<LoopEdge>, SearchStop> {
    let outputs_of = |edge: &LoopEdge| StepOutputs::of_edge(tables, edge);
    let mut walk = Vec::new();
    let mut seen = FxHashSet::default();
    for outputs in StepOutputs::distinct(tables, component) {
        if seen.contains(&outputs) {
            continue;
        }
        tables.steps.budget.check()?;
        let old_length = walk.len();
        extend_walk(component, &mut walk, &mut |edge| outputs_of(edge) == outputs);
        seen.extend(walk[old_length..].iter().map(outputs_of));
    }
    Ok(walk)
}

/// Returns how a schedule ends according to the reference evaluator, or `None` if it does not
/// replay as a fair run.
fn replayed_ending(
    program: &Program,
    simulation: &mut Simulation<'_>,
    schedule: &Schedule,
) -> Option<RunEnding> {
    let run = semantics::replay::check_lasso_in(simulation, schedule).ok()?;
    let inputs = if program.compares_inputs() { run.inputs(program) } else { Vec::new() };
    Some(RunEnding { crashed: run.crashed(), inputs, model: run.ultimate_model(program) })
}
