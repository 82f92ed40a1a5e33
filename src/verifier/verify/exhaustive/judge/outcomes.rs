//! Decides confluence on the graph of a reference search, and lists its facts and ultimate models.
//!
//! The search refers to an output fact by a number ([`OutputNumber`]), and to a model by its index
//! in [`UltimateModels`].

use super::{FairRuns, Judge};
use crate::knowledge::{DivergentRuns, Evidence, KnownStatus, RunEnding, UltimateModel};
use dedalus::program::LocatedFact;
use dedalus::schedule::Schedule;
use itertools::Itertools;
use search::system::{OutputNumber, SystemOutcomes as _};
use search::ultimate::{FairRunAnalysis, UltimateModels};

/// A fact that is in the model `holds`, but not in the model `lacks`.
struct Difference {
    fact: LocatedFact,
    /// The number of `fact`.
    output: OutputNumber,
    holds: usize,
    lacks: usize,
}

impl Judge<'_> {
    /// Adds all that the graph says about outcomes, with the wanted run or else a divergence.
    pub(super) fn decide_outcome(&mut self, evidence: &mut Evidence, fair_runs: &FairRuns) {
        self.classify_facts(evidence, fair_runs);
        self.list_models(evidence, fair_runs);
        let all_runs_agree = evidence.contested.is_empty() && evidence.undecided.is_empty();
        if evidence.stop_reason.is_none() && all_runs_agree {
            evidence.outcome = KnownStatus::EXPLORED;
        }

        if let Some(wanted) = &self.task.wanted_run {
            evidence.run = self.find_wanted_run(wanted, &fair_runs.real.models);
        } else if let Some(divergence) = self.find_divergence(&fair_runs.real) {
            evidence.outcome = KnownStatus::Fails(divergence);
        }
    }

    /// Sets the facts that are *certain* (in every outcome), *contested* (real runs differ in them)
    /// and *undecided* (only runs with approximated counts differ in them).
    fn classify_facts(&self, evidence: &mut Evidence, fair_runs: &FairRuns) {
        if evidence.stop_reason.is_none() {
            evidence.certain = Some(self.sorted_facts(&fair_runs.widest().certain));
        }
        evidence.contested = self.sorted_facts(&fair_runs.real.contested());
        if let Some(approximate) = &fair_runs.approximate {
            evidence.undecided = self.sorted_facts(&approximate.contested());
            evidence.undecided.retain(|fact| evidence.contested.binary_search(fact).is_err());
        }
    }

    /// Sets the models and the *endings*, which pair a model with the crashed nodes and the inputs
    /// of its runs. The facts must have been classified.
    fn list_models(&mut self, evidence: &mut Evidence, fair_runs: &FairRuns) {
        let program = self.task.program;
        let max_models = self.task.options.max_models;
        let are_facts_decided = evidence.undecided.is_empty();

        // If the whole graph has a single model, all real runs have it. We take it from there,
        // because the exact part has no model at all if every loop has more copies of a message
        // than are counted exactly.
        let widest = &fair_runs.widest().models;
        let has_single_model = are_facts_decided && widest.complete && widest.len() == 1;
        let listed = if has_single_model { widest } else { &fair_runs.real.models };

        let has_all_models = listed.complete && widest.complete && widest.len() == listed.len();
        evidence.models_complete = evidence.stop_reason.is_none()
            && are_facts_decided
            && has_all_models
            && listed.len() <= max_models;

        let lists_endings = program.faults.crashes > 0 || program.compares_inputs();
        for model in 0..listed.len().min(max_models) {
            evidence.models.push(self.ultimate_model(listed, model));
            if lists_endings {
                evidence.endings.insert(self.ending(listed, model));
            }
        }

        // Models that differ only in their inputs, or in which nodes have crashed, have the same
        // facts.
        evidence.models.sort();
        evidence.models.dedup();
        evidence.models_found = if lists_endings { evidence.models.len() } else { listed.len() };
    }

    fn sorted_facts(&self, outputs: &[OutputNumber]) -> Vec<LocatedFact> {
        outputs.iter().map(|&output| self.system.output(output)).sorted().collect()
    }

    fn ultimate_model(&mut self, models: &UltimateModels, model: usize) -> UltimateModel {
        let outputs = models.facts(&mut self.system, model);
        outputs.into_iter().map(|output| self.system.output(output)).collect()
    }

    /// Returns a model together with the crashed nodes and the inputs of its runs.
    fn ending(&mut self, models: &UltimateModels, model: usize) -> RunEnding {
        let nodes = self.task.program.node_ids();
        let crashed = nodes.filter(|&node| models.has_stopped(model, node)).collect();
        let inputs = match models.inputs(model) {
            Some(number) => self.system.inputs_of(number),
            None => Vec::new(),
        };
        RunEnding { crashed, inputs, model: self.ultimate_model(models, model) }
    }

    fn find_wanted_run(&mut self, wanted: &RunEnding, models: &UltimateModels) -> Option<Schedule> {
        let model = (0..models.len()).find(|&model| *wanted == self.ending(models, model))?;
        self.run_with_model(models, model)
    }

    /// Returns two real runs with different outcomes, if it finds any.
    fn find_divergence(&mut self, real: &FairRunAnalysis) -> Option<DivergentRuns> {
        let Difference { fact, output, holds, lacks } = self.choose_difference(real)?;

        let models = &real.models;
        let relation = self.task.program.relation(fact.fact.relation);
        let (holding_run, lacking_run) = if relation.outcome_lattice().is_some() {
            // An arbitrary loop may settle on a greater lattice value than either model has, so
            // these runs must have exactly the two models.
            (self.run_with_model(models, holds)?, self.run_with_model(models, lacks)?)
        } else {
            (
                self.run_with_fact(output, models.first_state(holds))?,
                self.run_without_fact(output, models.first_state(lacks))?,
            )
        };
        Some(DivergentRuns { fact, holds: holding_run, lacks: lacking_run })
    }

    /// Returns a difference between two models. To get short runs, it prefers the two that are
    /// nearest to the initial state.
    fn choose_difference(&mut self, real: &FairRunAnalysis) -> Option<Difference> {
        let models = &real.models;
        let (nearest, second_nearest) = models.nearest_two()?;
        if let Some(difference) = self.compare_models(models, nearest, second_nearest) {
            return Some(difference);
        }

        // These two differ at most in the facts of crashed nodes, so try all pairs.
        if real.contested().is_empty() {
            return None;
        }
        for second in 0..models.len() {
            for first in 0..second {
                if let Some(difference) = self.compare_models(models, first, second) {
                    return Some(difference);
                }
            }
        }
        None
    }

    /// Returns the least fact that only the first model has, or else the least that only the second
    /// has. A fact does not count as missing from a model in which its node has crashed.
    fn compare_models(
        &mut self,
        models: &UltimateModels,
        first: usize,
        second: usize,
    ) -> Option<Difference> {
        let first_outputs = models.facts(&mut self.system, first);
        let second_outputs = models.facts(&mut self.system, second);
        let least_missing =
            |candidates: &[OutputNumber], model: usize, model_outputs: &[OutputNumber]| {
                candidates
                    .iter()
                    .copied()
                    .filter(|output| model_outputs.binary_search(output).is_err())
                    .filter(|&output| !models.has_stopped(model, self.system.output_node(output)))
                    .map(|output| (self.system.output(output), output))
                    .min()
            };

        if let Some((fact, output)) = least_missing(&first_outputs, second, &second_outputs) {
            return Some(Difference { fact, output, holds: first, lacks: second });
        }
        let (fact, output) = least_missing(&second_outputs, first, &first_outputs)?;
        Some(Difference { fact, output, holds: second, lacks: first })
    }
}
