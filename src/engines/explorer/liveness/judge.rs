//! The second phase of the search: builds the graph of loops for the stems so far, and reads the
//! answers from its fair components.
//!
//! The search has more runs than the program. So a property holds if nothing in a complete search
//! contradicts it, but it is violated only if a counterexample replays. Otherwise it stays open.
//!
//! A *stem* is the finite prefix of a run, and a *fair component* is a strongly connected set of
//! edges in which a fair run can stay forever. The reductions *guess* from the *known* steps, those
//! that the search has found possible so far.

use super::comparison::ComparedOutcomes;
use super::contradictions::LoopContradiction;
use super::ids::GoalIndex;
use super::loops::{LoopEdge, LoopGraph, WantedLoops};
use super::outcomes::{OutcomeReplayer, OutcomeTable};
use super::stems::StoredStems;
use super::tables::FairTables;
use super::witness::{confirm_violation, lasso_run};
use super::{FAILURE, FairSearchOptions};
use dedalus::program::{Feature, Program};
use dedalus::schedule::Schedule;
use search::system::SearchStop;
use search::words::number;
use std::collections::BTreeMap;

/// For each property, we look for a run in at most this many of the components that contradict it.
const MAX_REPLAYED_COMPONENTS: usize = 16;

/// However few outcomes the caller wants listed, it takes two to show a difference.
const MIN_OUTCOMES: usize = 2;

/// Outcomes that are grouped by choices or inputs can only be shown to agree if all are known, so
/// we then enumerate up to this many.
const MIN_GROUPED_OUTCOMES: usize = 1 << 16;

/// This many symmetric images of outcomes take only a moment, so we never settle for fewer.
const MIN_IMAGES: usize = 1 << 10;

/// How far the search for stems has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum StemCoverage {
    /// States may be missing, and guesses may be wrong. The loops can refute, but not prove.
    Partial,
    /// The search has ended, and all its guesses are confirmed.
    Complete,
}

/// The result of [`FairFindings::judge`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum JudgingResult {
    Judged,
    /// The loops of a complete search have made more steps known. Nothing was judged, because the
    /// guesses need another confirmation first.
    FoundNewSteps,
}

/// What a search for fair runs has found. All runs in it are runs of the program.
#[derive(Debug, Clone, Default)]
pub struct FairFindings {
    /// A run for each violated property, by its index. The run for [`FAILURE`] ends with a runtime
    /// error.
    pub violations: BTreeMap<GoalIndex, Schedule>,
    /// The indices of the properties that hold.
    pub proved: Vec<GoalIndex>,
    /// What is known about outcomes.
    pub comparison: ComparedOutcomes,
    /// Whether the lists of facts in the comparison cover all runs.
    pub is_final: bool,
    /// The number of states in the latest graph of loops.
    pub loop_states: usize,
    /// The number of maximal fair components in that graph.
    pub components: usize,
}

impl FairFindings {
    /// Adds what the loops show.
    pub(super) fn judge(
        &mut self,
        tables: &mut FairTables<'_>,
        mut stems: StoredStems<'_>,
        options: &FairSearchOptions,
        coverage: StemCoverage,
    ) -> Result<JudgingResult, SearchStop> {
        let graph = if !tables.steps.program.outputs.is_empty() {
            let limit = combination_limit(tables.steps.program, options);
            let wanted = if has_loop_properties(tables) {
                WantedLoops::All
            } else {
                WantedLoops::ForOutcomes { limit }
            };
            LoopGraph::build(tables, &mut stems, wanted)?
        } else if has_loop_properties(tables) {
            LoopGraph::build(tables, &mut stems, WantedLoops::ForProperties)?
        } else {
            LoopGraph::default()
        };
        self.judge_graph(tables, stems, &graph, options, coverage)
    }

    fn judge_graph(
        &mut self,
        tables: &mut FairTables<'_>,
        mut stems: StoredStems<'_>,
        graph: &LoopGraph,
        options: &FairSearchOptions,
        coverage: StemCoverage,
    ) -> Result<JudgingResult, SearchStop> {
        let program = tables.steps.program;
        let shows_outcomes = graph.wanted != WantedLoops::ForProperties;
        let has_loop_properties = has_loop_properties(tables);
        if coverage == StemCoverage::Complete && tables.has_new_steps() {
            tracing::debug!("the graph of loops has new steps, so all guesses are tested again");
            return Ok(JudgingResult::FoundNewSteps);
        }

        let components = graph.fair_components(tables, &graph.edges)?;
        self.loop_states = graph.state_count();
        self.components = components.len();
        tracing::debug!(
            ?coverage,
            states = self.loop_states,
            fair_components = self.components,
            "judging the graph of loops"
        );

        // The new table notes whether any message is lasting (has uncounted copies). Building the
        // graph can make a message lasting, so it has to come first.
        let mut outcomes = OutcomeTable::new(tables, coverage, outcome_limit(options));
        outcomes.is_complete = !graph.lacks_outcomes;
        // For each contradicted goal, the number of components that contradict it.
        let mut contradicted = BTreeMap::new();
        for component in components {
            if has_loop_properties {
                self.check_properties(tables, &mut stems, graph, &component, &mut contradicted)?;
            }
            if shows_outcomes {
                outcomes.add_maximal_component(tables, graph, component)?;
            }
        }

        if contradicted.contains_key(&FAILURE) {
            return Err(SearchStop::NeedsFallback("an observer rule fails in a loop"));
        }
        if coverage == StemCoverage::Complete {
            for goal in 0..number(program.properties.len()) {
                let fails_in_loop = contradicted.contains_key(&goal);
                let fails_in_stem = stems.cover.violations.contains_key(&goal);
                if !fails_in_loop && !fails_in_stem {
                    self.proved.push(goal);
                }
            }
        }

        if shows_outcomes {
            outcomes.add_images(tables, combination_limit(program, options))?;
            let mut replayer = OutcomeReplayer::new(tables, stems.reborrow(), graph, outcomes);
            let comparison = replayer.judge_outcomes(options, coverage)?;
            self.keep_better_comparison(comparison, coverage == StemCoverage::Complete);
        } else if program.outputs.is_empty() {
            let comparison = ComparedOutcomes::without_outputs(options, coverage);
            self.keep_better_comparison(comparison, coverage == StemCoverage::Complete);
        }
        Ok(JudgingResult::Judged)
    }

    /// Counts the goals that a fair component contradicts, and looks for runs that violate them.
    fn check_properties(
        &mut self,
        tables: &mut FairTables<'_>,
        stems: &mut StoredStems<'_>,
        graph: &LoopGraph,
        component: &[LoopEdge],
        contradicted: &mut BTreeMap<GoalIndex, usize>,
    ) -> Result<(), SearchStop> {
        for LoopContradiction { goal, mut walk } in graph.contradictions(tables, component)? {
            let component_count = contradicted.entry(goal).or_default();
            *component_count += 1;
            if *component_count > MAX_REPLAYED_COMPONENTS || self.violations.contains_key(&goal) {
                continue;
            }

            graph.close_fairly(tables, component, &mut walk)?;
            let program = tables.steps.program;
            let budget = tables.steps.budget.clone();
            let mut confirm = |run| confirm_violation(program, goal, run, &budget);
            if let Some(run) = lasso_run(tables, stems, graph, &walk, &mut confirm)? {
                self.violations.insert(goal, run);
            }
        }
        Ok(())
    }

    /// Prefers a comparison with a divergence, then one that covers all runs, then the newer one.
    fn keep_better_comparison(&mut self, new: ComparedOutcomes, is_final: bool) {
        let is_new_better = match (&self.comparison.divergence, &new.divergence) {
            (None, Some(_)) => true,
            (Some(_), None) => false,
            _ => is_final || !self.is_final,
        };
        if is_new_better {
            self.comparison = new;
            self.is_final = is_final;
        }
    }
}

/// Returns the number of outcomes at which we stop enumerating combinations of flickering facts,
/// which hold in only some steps of a loop.
fn outcome_limit(options: &FairSearchOptions) -> usize {
    let needed = if options.choices.is_some() { MIN_GROUPED_OUTCOMES } else { MIN_OUTCOMES };
    options.max_models.max(needed)
}

/// Returns the number of outcomes from which on we add only those symmetric images, and those
/// combinations of inert nodes, that show a new fact.
fn combination_limit(program: &Program, options: &FairSearchOptions) -> usize {
    // If many outcomes can share a model, a limit might cut a list of models that fits.
    let may_share_models = program.has(Feature::Crashes) || program.compares_inputs();
    if may_share_models || options.choices.is_some() || options.wanted.is_some() {
        return usize::MAX;
    }
    let at_least = if options.is_large { 1 } else { MIN_IMAGES };
    options.max_models.saturating_mul(2).max(at_least)
}

/// Returns whether some property is decided in the graph of loops.
fn has_loop_properties(tables: &FairTables<'_>) -> bool {
    let program = tables.steps.program;
    let tests_never_in_loops = program.has(Feature::GlobalNever) && !tables.tests_every_snapshot;
    program.has(Feature::Finally) || tests_never_in_loops
}
