//! Compares the outcomes of a search, to decide confluence.
//!
//! The search may have outcomes that the program does not. So what all of its outcomes agree on is
//! certain, but only [real](super::outcomes) ones, which some run of the program has, can show a
//! difference or be listed.
//!
//! A *group* is a set of outcomes that have to agree. Usually all outcomes form one group. But a
//! `choice` may be decided by a race, and inputs by the environment, so with
//! [`FairSearchOptions::choices`] a group has only the outcomes with the same choices and inputs.

use super::ids::{List, OutcomeId};
use super::judge::StemCoverage;
use super::outcomes::{CRASHED, LocatedFactId, OutcomeReplayer, RunEnding};
use super::{FairSearchOptions, OutcomeDetail};
use bytemuck::cast_slice;
use dedalus::program::{LocatedFact, NodeId, RelationId};
use dedalus::schedule::Schedule;
use itertools::Itertools;
use search::system::SearchStop;
use search::words::SliceInterner;
use stepper::eval::store::FactId;

/// If a verdict is enough, we replay at most this many outcomes to see whether they are real.
const MAX_REPLAYS_FOR_VERDICT: usize = 64;

/// We stop replaying outcomes after this many failures.
const MAX_FAILED_REPLAYS: usize = 64;

/// We look for a divergence in this many groups, and among this many outcomes of each.
const MAX_DIVERGENCE_CANDIDATES: usize = 64;

/// Many sequences of inputs can lead to one model, so this many endings may be listed however few
/// models are wanted.
const MAX_ENDINGS: usize = 1 << 16;

/// What a search says about outcomes. All lists of facts are sorted.
#[derive(Debug, Clone, Default)]
pub struct ComparedOutcomes {
    /// The facts that all outcomes of the search have, unless their node has crashed.
    pub certain: Vec<LocatedFact>,
    /// The facts in which two real outcomes with the same choices and inputs differ.
    pub contested: Vec<LocatedFact>,
    /// The further facts that would be contested if all outcomes of the search were real.
    pub undecided: Vec<LocatedFact>,
    /// The facts in which real outcomes differ, but only if their choices or inputs do.
    pub chosen: Vec<LocatedFact>,
    /// The first real outcomes, with up to [`FairSearchOptions::max_models`] distinct models.
    pub endings: Vec<RunEnding>,
    /// The number of outcomes that are known to be real, whether they are listed or not.
    pub real_count: usize,
    /// Whether the program has no outcomes besides those that are known to be real.
    pub has_all_outcomes: bool,
    /// Whether it is proved that all fair runs with the same choices and inputs have the same
    /// outcome.
    pub agrees: bool,
    /// A contested fact, a run that ends with it, and a run that does not.
    pub divergence: Option<(LocatedFact, [Schedule; 2])>,
    /// A run with the ending of [`FairSearchOptions::wanted`].
    pub wanted_run: Option<Schedule>,
    /// Whether a more precise search could add nothing that the options ask for.
    pub is_sufficient: bool,
}

impl ComparedOutcomes {
    /// Returns the result for a program without outputs, whose only outcome is empty.
    pub(super) fn without_outputs(options: &FairSearchOptions, coverage: StemCoverage) -> Self {
        let is_complete = coverage == StemCoverage::Complete;
        ComparedOutcomes {
            endings: vec![RunEnding::default()],
            real_count: 1,
            has_all_outcomes: is_complete,
            agrees: is_complete,
            is_sufficient: options.wanted.is_none(),
            ..ComparedOutcomes::default()
        }
    }
}

/// Outcomes that have to agree.
type Group = Vec<OutcomeId>;

/// See [`ComparedOutcomes::divergence`].
type Divergence = (LocatedFact, [Schedule; 2]);

/// The facts of some outcomes, sorted. An outcome in which a node has crashed does not count for
/// the facts of that node.
#[derive(Default)]
struct FactPartition {
    /// The facts that all of the outcomes have.
    common: Vec<LocatedFactId>,
    /// The facts that only some have.
    varying: Vec<LocatedFactId>,
}

impl OutcomeReplayer<'_, '_> {
    /// Compares the outcomes, or looks for a run with the ending that the options want.
    pub(crate) fn judge_outcomes(
        &mut self,
        options: &FairSearchOptions,
        coverage: StemCoverage,
    ) -> Result<ComparedOutcomes, SearchStop> {
        match &options.wanted {
            Some(wanted) => self.find_ending(&|ending| wanted == ending),
            None => self.compare(options, coverage),
        }
    }

    /// Looks for a run with a wanted ending.
    fn find_ending(
        &mut self,
        is_wanted: &dyn Fn(&RunEnding) -> bool,
    ) -> Result<ComparedOutcomes, SearchStop> {
        let mut has_unconfirmed_match = false;
        for outcome in OutcomeId::range(self.outcomes.count()) {
            self.tables.count_work()?;
            if !is_wanted(&self.ending(outcome)) {
                continue;
            }
            let run = self.find_run(outcome)?;
            if run.is_some() {
                return Ok(ComparedOutcomes {
                    wanted_run: run,
                    is_sufficient: true,
                    ..ComparedOutcomes::default()
                });
            }
            has_unconfirmed_match = true;
        }

        let is_ruled_out = self.outcomes.is_complete && !has_unconfirmed_match;
        Ok(ComparedOutcomes { is_sufficient: is_ruled_out, ..ComparedOutcomes::default() })
    }

    fn compare(
        &mut self,
        options: &FairSearchOptions,
        coverage: StemCoverage,
    ) -> Result<ComparedOutcomes, SearchStop> {
        let program = self.tables.steps.program;
        let is_search_complete = coverage == StemCoverage::Complete;
        let outcome_count = self.outcomes.count();

        // All outcomes of the search give an upper bound on the differences.
        let mut groups = self.groups(options);
        let certain = self.partition_facts(&groups.concat()).common;
        let maybe_contested = self.varying_within(&groups);

        // Every program has a fair run, so the only outcome of a complete search is real. But a
        // program need not have a timely run.
        let is_trivially_real = is_search_complete && outcome_count <= 1 && !program.is_timely();
        if !is_trivially_real {
            // A partial search can only refute confluence, which takes outcomes that differ.
            let max_replays = if !is_search_complete && maybe_contested.is_empty() {
                0
            } else if options.detail == OutcomeDetail::Verdict {
                MAX_REPLAYS_FOR_VERDICT
            } else {
                usize::MAX
            };
            self.retain_real(&mut groups, max_replays)?;
        }
        let real = groups.concat();

        // The real outcomes give a lower bound.
        let disagreeing = self.disagreeing_groups(groups, options);
        let divergence = self.find_divergence(&disagreeing)?;
        let contested = self.varying_within(&disagreeing);

        // An incomplete table still shows every fact that varies, but not within every group.
        let shows_all_differences = self.outcomes.is_complete || options.choices.is_none();
        let covers_all_runs = is_search_complete && outcome_count > 0 && shows_all_differences;
        let agrees = covers_all_runs && maybe_contested.is_empty();
        let varying_overall =
            if covers_all_runs { self.partition_facts(&real).varying } else { Vec::new() };

        let are_all_real = real.len() == outcome_count;
        let has_verdict = agrees || divergence.is_some();
        let has_detail = match options.detail {
            OutcomeDetail::Verdict => true,
            OutcomeDetail::Facts => contested == maybe_contested,
            OutcomeDetail::Models => are_all_real,
        };
        Ok(ComparedOutcomes {
            certain: self.resolve_facts(&certain),
            contested: self.resolve_facts(&contested),
            undecided: self.resolve_facts(&difference(&maybe_contested, &contested)),
            chosen: self.resolve_facts(&difference(&varying_overall, &maybe_contested)),
            endings: self.first_endings(&real, options.max_models),
            real_count: real.len(),
            has_all_outcomes: covers_all_runs && self.outcomes.is_complete && are_all_real,
            agrees,
            divergence,
            wanted_run: None,
            is_sufficient: has_verdict && has_detail,
        })
    }

    /// Divides all outcomes into groups.
    ///
    /// Only the first outcomes may be replayed and listed, so those that say the most go first:
    /// groups with several members, and within a group the outcomes without a crash.
    fn groups(&self, options: &FairSearchOptions) -> Vec<Group> {
        let (with_crash, without_crash): (Group, Group) = OutcomeId::range(self.outcomes.count())
            .partition(|&outcome| self.outcomes.outputs(outcome).contains(&CRASHED));
        let outcomes = [without_crash, with_crash].concat();
        let Some(choices) = &options.choices else { return vec![outcomes] };

        let mut keys = SliceInterner::default();
        let mut groups = Vec::new();
        for outcome in outcomes {
            let index = keys.intern(&self.group_key(outcome, choices)) as usize;
            if index == groups.len() {
                groups.push(Group::new());
            }
            groups[index].push(outcome);
        }
        let (singletons, larger): (Vec<Group>, Vec<Group>) =
            groups.into_iter().partition(|group| group.len() == 1);
        larger.into_iter().chain(singletons).collect()
    }

    /// Returns the inputs of an outcome and its facts of the `choices`, as words.
    fn group_key(&self, outcome: OutcomeId, choices: &[RelationId]) -> Vec<u32> {
        let steps = &self.tables.steps;
        let mut key = vec![self.outcomes.inputs(outcome).0];
        for (node, &facts) in NodeId::enumerate(self.outcomes.outputs(outcome)) {
            if facts == CRASHED {
                continue;
            }
            for &fact in steps.list(facts) {
                if choices.contains(&steps.fact(fact).relation) {
                    key.extend([node.0, fact.0]);
                }
            }
        }
        key
    }

    fn partition_facts(&self, outcomes: &[OutcomeId]) -> FactPartition {
        let mut partition = FactPartition::default();
        for node in NodeId::range(self.tables.node_count) {
            let mut sets: Vec<List<FactId>> = outcomes
                .iter()
                .map(|&outcome| self.outcomes.outputs(outcome)[node])
                .filter(|&set| set != CRASHED)
                .collect();
            sets.sort_unstable();
            sets.dedup();

            let mut facts: Vec<FactId> =
                sets.iter().flat_map(|&set| self.tables.steps.list(set)).copied().collect();
            facts.sort_unstable();
            for occurrences in facts.chunk_by(FactId::eq) {
                let fact = LocatedFactId { node, fact: occurrences[0] };
                if occurrences.len() == sets.len() {
                    partition.common.push(fact);
                } else {
                    partition.varying.push(fact);
                }
            }
        }
        partition
    }

    /// Returns the facts that vary within some group, sorted.
    fn varying_within(&self, groups: &[Group]) -> Vec<LocatedFactId> {
        let mut facts = Vec::new();
        for group in groups.iter().filter(|group| group.len() > 1) {
            facts.extend(self.partition_facts(group).varying);
        }
        facts.sort_unstable();
        facts.dedup();
        facts
    }

    /// Keeps only the outcomes that are exact (known to be real without a replay), or that one of
    /// the first `max_replays` replays confirms.
    fn retain_real(&mut self, groups: &mut [Group], max_replays: usize) -> Result<(), SearchStop> {
        let mut replays = 0;
        let mut failures = 0;
        for group in groups {
            for outcome in std::mem::take(group) {
                if self.outcomes.is_exact(outcome) {
                    group.push(outcome);
                } else if replays < max_replays && failures < MAX_FAILED_REPLAYS {
                    replays += 1;
                    match self.find_run(outcome)? {
                        Some(_) => group.push(outcome),
                        None => failures += 1,
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the groups of real outcomes that refute confluence.
    fn disagreeing_groups(
        &self,
        mut groups: Vec<Group>,
        options: &FairSearchOptions,
    ) -> Vec<Group> {
        // Inputs that only a fault enables are not compared (semantics §3), and finding them takes
        // another search. So with faults, groups by inputs can agree, but refute nothing.
        if options.choices.is_some() && self.tables.steps.program.faults.allow_any() {
            return Vec::new();
        }
        groups.retain(|group| group.len() > 1 && !self.partition_facts(group).varying.is_empty());
        groups
    }

    /// Looks for two runs with different outcomes in the same group.
    fn find_divergence(&mut self, groups: &[Group]) -> Result<Option<Divergence>, SearchStop> {
        for group in groups.iter().take(MAX_DIVERGENCE_CANDIDATES) {
            let mut replayed: Vec<(RunEnding, Schedule)> = Vec::new();
            for &outcome in group.iter().take(MAX_DIVERGENCE_CANDIDATES) {
                let Some(run) = self.find_run(outcome)? else { continue };
                let ending = self.ending(outcome);
                for (earlier_ending, earlier_run) in &replayed {
                    if let Some(fact) = distinguishing_fact(earlier_ending, &ending) {
                        return Ok(Some((fact, [earlier_run.clone(), run])));
                    }
                    if let Some(fact) = distinguishing_fact(&ending, earlier_ending) {
                        return Ok(Some((fact, [run, earlier_run.clone()])));
                    }
                }
                replayed.push((ending, run));
            }
        }
        Ok(None)
    }

    /// Returns the endings of the first outcomes, as long as they have at most `max_models`
    /// distinct models.
    fn first_endings(&self, outcomes: &[OutcomeId], max_models: usize) -> Vec<RunEnding> {
        let mut models = SliceInterner::default();
        let mut endings = Vec::new();
        for &outcome in outcomes.iter().take(max_models.max(MAX_ENDINGS)) {
            let outputs = self.outcomes.outputs(outcome).iter();
            let model: Vec<List<FactId>> =
                outputs.map(|&facts| if facts == CRASHED { List::EMPTY } else { facts }).collect();
            models.intern(cast_slice(&model));
            if models.len() > max_models {
                break;
            }
            endings.push(self.ending(outcome));
        }
        endings
    }

    /// Looks up interned facts, and sorts them.
    fn resolve_facts(&self, facts: &[LocatedFactId]) -> Vec<LocatedFact> {
        facts.iter().map(|fact| fact.resolve(self.tables)).sorted().collect()
    }
}

/// Returns the facts that are not in the sorted list `removed`.
fn difference(facts: &[LocatedFactId], removed: &[LocatedFactId]) -> Vec<LocatedFactId> {
    facts.iter().copied().filter(|fact| removed.binary_search(fact).is_err()).collect()
}

/// Returns the first fact that one ending has, and that another lacks at a running node.
fn distinguishing_fact(has: &RunEnding, lacks: &RunEnding) -> Option<LocatedFact> {
    has.model.difference(&lacks.model).find(|fact| !lacks.crashed.contains(&fact.node)).cloned()
}
