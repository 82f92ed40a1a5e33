//! Answers from a sample of the loops, if independent nodes multiply their number.
//!
//! If each of 40 nodes can end in two ways, whatever the others do, a single stem leads to 2⁴⁰
//! starts of loops. Nobody wants that many outcomes listed, and 41 of them show every contested
//! fact. So once a stem has too many starts, the [graph of loops](super::loops) gets only a
//! *sample*: the starts so far, and one more for each [rest point](super::rest) that none of them
//! has. If the sample does not answer the question, we build the whole graph after all.
//!
//! # What a sample proves
//!
//! Its loops are loops of the whole graph, so it can refute confluence, but we never let it prove
//! that. Properties of loops get a graph of their own, as they would without outputs.
//!
//! It can also show that there are no further contested facts. In each loop of the whole graph, a
//! running node takes only [cyclic](super::cycles) steps around one of its rest points. If all
//! these steps have the facts that are certain in the sample, then so has every outcome. And if
//! their other outputs are all contested already, no outcome has a fact that the sample lacks. With
//! symmetry, both lists are closed under renaming, so this carries over to the renamed stems. The
//! missing loops need no unknown step, because a complete search knows those of all real runs.

use super::comparison::ComparedOutcomes;
use super::ids::{ConfigurationId, StepId};
use super::outcomes::LocatedFactId;
use super::tables::FairTables;
use super::{FairSearchOptions, OutcomeDetail};
use crate::reduction::ReductionBug;
use dedalus::plant_bug;
use semantics::mechanism::Mechanism;
use std::collections::BTreeSet;

/// This many starts or outcomes take only a moment, so we never settle for fewer.
const MIN_SAMPLE_SIZE: usize = 1 << 10;

/// A sample has this many starts for each model to list, because starts can share their model.
const STARTS_PER_MODEL: usize = 2;

/// If a single stem has this many times more combinations than a sample, a divergence is all that
/// we ask for. By default, the whole graph would then have millions of states.
const HOPELESS_FACTOR: usize = 1 << 11;

/// Returns how many starts of one stem, or images of outcomes, we list before we turn to a sample.
pub(super) fn sample_size(options: &FairSearchOptions) -> usize {
    let needs_every_outcome = options.choices.is_some() || options.wanted.is_some();
    if needs_every_outcome || !options.reductions.uses(Mechanism::LoopSamples) {
        return usize::MAX;
    }
    let at_least = if options.is_large { 1 } else { MIN_SAMPLE_SIZE };
    options.max_models.saturating_mul(STARTS_PER_MODEL).max(at_least)
}

/// What is known about all starts, including those that a sample leaves out.
#[derive(Debug, Default)]
pub(super) struct StartSummary {
    /// The rest points of all stems in which every node has one.
    pub rest_points: BTreeSet<ConfigurationId>,
    /// The number of combinations of rest points, compatible or not, of the stem that had too many.
    pub combinations: usize,
}

impl StartSummary {
    /// Returns whether a sample of a complete search has the certain and the contested facts of the
    /// whole graph.
    pub(super) fn confirms_facts(
        &self,
        tables: &FairTables<'_>,
        sample: &ComparedOutcomes,
    ) -> bool {
        if sample.divergence.is_none() || !sample.undecided.is_empty() {
            return false;
        }
        // A loop can end with the meet of two lattice values, which no single step outputs.
        let program = tables.steps.program;
        let mut contested = sample.contested.iter().map(|located| located.fact.relation);
        if contested.any(|relation| program.relation(relation).outcome_lattice().is_some()) {
            return false;
        }
        plant_bug!(tables.steps.mutation, ReductionBug::SampleHasAllFacts, return true);

        let cycles = &tables.learned.cycles;
        let mut components = BTreeSet::new();
        for &rest_point in &self.rest_points {
            // Without a component, the node takes no step in any loop.
            components.extend(cycles.component(tables[rest_point].local));
        }
        let mut steps = components.into_iter().flat_map(|component| cycles.steps_in(component));
        steps.all(|&step| has_expected_outputs(tables, step, sample))
    }

    /// Returns whether a sample makes the whole graph unnecessary. `has_all_facts` is the result of
    /// [`Self::confirms_facts`].
    pub(super) fn accepts(
        &self,
        sample: &ComparedOutcomes,
        has_all_facts: bool,
        options: &FairSearchOptions,
    ) -> bool {
        let exceeds_max_models = sample.endings.len() < sample.real_count;
        let has_detail = match options.detail {
            OutcomeDetail::Verdict => true,
            OutcomeDetail::Facts => has_all_facts,
            OutcomeDetail::Models => has_all_facts && exceeds_max_models,
        };
        let is_hopeless = self.combinations / HOPELESS_FACTOR > sample_size(options);
        sample.divergence.is_some() && (has_detail || is_hopeless)
    }
}

/// Returns whether a step outputs the certain facts of its node, and otherwise contested ones.
fn has_expected_outputs(tables: &FairTables<'_>, step: StepId, sample: &ComparedOutcomes) -> bool {
    let node = tables.steps.node(step);
    let outputs = tables.steps.list(tables.steps[step].effect.outputs);
    let uncontested: BTreeSet<_> = outputs
        .iter()
        .map(|&fact| LocatedFactId { node, fact }.resolve(tables))
        .filter(|fact| sample.contested.binary_search(fact).is_err())
        .collect();
    sample.certain.iter().filter(|fact| fact.node == node).eq(&uncontested)
}
