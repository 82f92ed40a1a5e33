//! Compares the outcomes of a search. What all of them agree on is certain, but only real ones can
//! differ or be listed.

use super::ids::List;
use super::outcomes::{CRASHED, Ending, Outcomes, Replayer};
use super::tables::Tables;
use super::{Detail, Options};
use crate::eval::store::FactId;
use bytemuck::cast_slice;
use dedalus::program::{LocatedFact, NodeId};
use dedalus::schedule::Schedule;
use search::sorting::SharedSort;
use search::words::Slices;
use semantics::budget::Bound;

/// The number of outcomes that we replay if a verdict is enough, and the number of replays that may
/// fail.
const MAX_REPLAYS: usize = 64;

/// Many sequences of inputs can lead to one model, so this many endings may be listed however few
/// models are wanted.
const MAX_ENDINGS: usize = 1 << 16;

/// What a search says about outcomes. All lists of facts are sorted.
#[derive(Debug, Clone, Default)]
pub struct Comparison {
    /// The facts that all outcomes of the search have, unless their node has crashed.
    pub certain: Vec<LocatedFact>,
    /// The facts in which two real outcomes with the same choices and inputs differ.
    pub contested: Vec<LocatedFact>,
    /// The further facts in which such outcomes differ that may not be real.
    pub undecided: Vec<LocatedFact>,
    /// The facts in which real outcomes differ only if their choices or inputs do.
    pub chosen: Vec<LocatedFact>,
    /// The first real outcomes.
    pub endings: Vec<Ending>,
    /// The number of all outcomes that are known to be real.
    pub real: usize,
    /// Whether each outcome of the search is among these.
    pub has_all: bool,
    /// Whether no two outcomes of the search differ, given their choices and inputs.
    pub agrees: bool,
    /// A contested fact, a run that ends with it, and a run that does not.
    pub divergence: Option<(LocatedFact, [Schedule; 2])>,
    /// A run with the outcome of [`Options::wanted`].
    pub run: Option<Schedule>,
    /// Whether a more precise search could add nothing that the options ask for.
    pub is_sufficient: bool,
}

/// A node and one of its facts.
type Output = (NodeId, FactId);

/// Returns the facts that all of some outcomes have, and those that only some have. Crashed nodes
/// do not count.
fn partition(tables: &Tables<'_>, outcomes: &Outcomes, among: &[usize]) -> [Vec<Output>; 2] {
    let mut common = Vec::new();
    let mut varying = Vec::new();
    for node in NodeId::range(tables.nodes) {
        let mut sets: Vec<List<FactId>> = among
            .iter()
            .map(|&one| outcomes.row(one).0[node])
            .filter(|&set| set != CRASHED)
            .collect();
        sets.sort_unstable();
        sets.dedup();
        let mut facts: Vec<FactId> =
            sets.iter().flat_map(|&set| tables.steps.list(set)).copied().collect();
        facts.sort_unstable();
        for same in facts.chunk_by(FactId::eq) {
            let side = if same.len() == sets.len() { &mut common } else { &mut varying };
            side.push((node, same[0]));
        }
    }
    [common, varying]
}

/// Returns the facts that vary within some group, sorted.
fn varying(tables: &Tables<'_>, outcomes: &Outcomes, groups: &[Vec<usize>]) -> Vec<Output> {
    let mut facts = Vec::new();
    for group in groups.iter().filter(|group| group.len() > 1) {
        let [_, varying] = partition(tables, outcomes, group);
        facts.extend(varying);
    }
    facts.sort_unstable();
    facts.dedup();
    facts
}

/// Returns the groups of outcomes that have to agree, those with several members first.
fn groups(tables: &Tables<'_>, outcomes: &Outcomes, options: &Options) -> Vec<Vec<usize>> {
    // Only the first outcomes may be replayed and listed, and those without a crash say the most.
    let mut all: Vec<usize> = (0..outcomes.count()).collect();
    all.shared_sort_by_key(|&outcome| outcomes.row(outcome).0.contains(&CRASHED));
    let Some(choices) = &options.choices else { return vec![all] };
    let mut keys = Slices::default();
    let mut groups = Vec::new();
    for outcome in all {
        let (outputs, inputs) = outcomes.row(outcome);
        let mut key = vec![inputs.0];
        for (node, &facts) in NodeId::enumerate(outputs).filter(|&(_, &facts)| facts != CRASHED) {
            let chosen = tables
                .steps
                .list(facts)
                .iter()
                .filter(|&&fact| choices.contains(&tables.steps.fact(fact).relation));
            key.extend(chosen.flat_map(|&fact| [node.0, fact.0]));
        }
        let group = keys.intern(&key) as usize;
        groups.resize(keys.len(), Vec::new());
        groups[group].push(outcome);
    }
    groups.shared_sort_by_key(|group| group.len() == 1);
    groups
}

/// Returns the facts of `facts` that are not in the sorted list `except`.
fn located(tables: &Tables<'_>, facts: &[Output], except: &[Output]) -> Vec<LocatedFact> {
    let remaining = facts.iter().filter(|fact| except.binary_search(fact).is_err());
    let mut facts: Vec<_> = remaining
        .map(|&(node, fact)| LocatedFact { node, fact: tables.steps.fact(fact).clone() })
        .collect();
    facts.shared_sort();
    facts
}

/// Returns the endings of the first of some outcomes, as long as they have at most `max_models`
/// distinct models.
fn first_endings(
    tables: &Tables<'_>,
    outcomes: &Outcomes,
    among: &[usize],
    max_models: usize,
) -> Vec<Ending> {
    let mut models = Slices::default();
    let is_listed = |&&outcome: &&usize| {
        let sets = outcomes
            .row(outcome)
            .0
            .iter()
            .map(|&set| if set == CRASHED { List::EMPTY } else { set });
        (models.intern(cast_slice(&Vec::from_iter(sets))) as usize) < max_models
    };
    let listed = among.iter().take(max_models.max(MAX_ENDINGS)).take_while(is_listed);
    listed.map(|&outcome| outcomes.ending(tables, outcome)).collect()
}

/// Returns the first fact that one ending has, and another lacks at a running node.
fn surplus(has: &Ending, lacks: &Ending) -> Option<LocatedFact> {
    has.model.difference(&lacks.model).find(|fact| !lacks.crashed.contains(&fact.node)).cloned()
}

impl Replayer<'_, '_> {
    /// Removes the outcomes that are not known to be real.
    fn retain_real(
        &mut self,
        outcomes: &mut Outcomes,
        groups: &mut [Vec<usize>],
        max_replays: usize,
    ) -> Result<(), Bound> {
        let mut replays = 0;
        let mut failures = 0;
        for group in groups {
            for outcome in std::mem::take(group) {
                if outcomes.is_exact(outcome) {
                    group.push(outcome);
                } else if replays < max_replays && failures < MAX_REPLAYS {
                    match outcomes.run(self, outcome)? {
                        Some(_) => group.push(outcome),
                        None => failures += 1,
                    }
                    replays += 1;
                }
            }
        }
        Ok(())
    }

    /// Returns two runs with different outcomes of one group.
    fn divergence(
        &mut self,
        outcomes: &mut Outcomes,
        group: &[usize],
    ) -> Result<Option<(LocatedFact, [Schedule; 2])>, Bound> {
        let mut earlier: Vec<(Ending, Schedule)> = Vec::new();
        for &outcome in group.iter().take(MAX_REPLAYS) {
            let Some(run) = outcomes.run(self, outcome)? else { continue };
            let ending = outcomes.ending(self.tables, outcome);
            for (other, other_run) in &earlier {
                if let Some(fact) = surplus(other, &ending) {
                    return Ok(Some((fact, [other_run.clone(), run])));
                } else if let Some(fact) = surplus(&ending, other) {
                    return Ok(Some((fact, [run, other_run.clone()])));
                }
            }
            earlier.push((ending, run));
        }
        Ok(None)
    }

    /// Looks for a run with the outcome of [`Options::wanted`].
    fn find_wanted(
        &mut self,
        outcomes: &mut Outcomes,
        (wanted, is_whole): &(Ending, bool),
    ) -> Result<Comparison, Bound> {
        let mut is_absent = outcomes.is_complete;
        for outcome in 0..outcomes.count() {
            self.tables.tick()?;
            let ending = outcomes.ending(self.tables, outcome);
            if ending.model == wanted.model && (!is_whole || ending == *wanted) {
                is_absent = false;
                if let run @ Some(_) = outcomes.run(self, outcome)? {
                    return Ok(Comparison { run, is_sufficient: true, ..Comparison::default() });
                }
            }
        }
        Ok(Comparison { is_sufficient: is_absent, ..Comparison::default() })
    }

    /// Compares outcomes. `is_final` says that the search for stems is complete.
    pub fn compare(
        &mut self,
        outcomes: &mut Outcomes,
        options: &Options,
        is_final: bool,
    ) -> Result<Comparison, Bound> {
        if let Some(wanted) = &options.wanted {
            return self.find_wanted(outcomes, wanted);
        }
        let mut groups = groups(self.tables, outcomes, options);
        let [certain, _] = partition(self.tables, outcomes, &groups.concat());
        let disputed = varying(self.tables, outcomes, &groups);
        let max_replays = match options.detail {
            _ if !is_final && disputed.is_empty() => 0,
            Detail::Facts | Detail::Models => usize::MAX,
            Detail::Verdict => MAX_REPLAYS,
        };
        // Every program has a fair run, so a single outcome is real. But it need not have a timely
        // one.
        if !is_final || outcomes.count() > 1 || self.tables.steps.program.is_timely() {
            self.retain_real(outcomes, &mut groups, max_replays)?;
        }
        let real = groups.concat();
        // Whether inputs are possible without faults takes another search, so such groups can
        // agree, but refute nothing.
        if options.choices.is_some() && self.tables.steps.program.faults.allow_any() {
            groups.clear();
        }
        groups.retain(|group| {
            !varying(self.tables, outcomes, std::slice::from_ref(group)).is_empty()
        });
        let mut pairs =
            groups.iter().take(MAX_REPLAYS).map(|group| self.divergence(outcomes, group));
        let divergence = pairs.find_map(Result::transpose).transpose()?;
        let contested = varying(self.tables, outcomes, &groups);
        let are_groups_whole =
            is_final && outcomes.count() > 0 && (outcomes.is_complete || options.choices.is_none());
        let agrees = are_groups_whole && disputed.is_empty();
        let has_detail = match options.detail {
            Detail::Verdict => true,
            Detail::Facts => contested == disputed,
            Detail::Models => real.len() == outcomes.count(),
        };
        let [_, differing] =
            partition(self.tables, outcomes, if are_groups_whole { &real } else { &[] });
        Ok(Comparison {
            certain: located(self.tables, &certain, &[]),
            contested: located(self.tables, &contested, &[]),
            undecided: located(self.tables, &disputed, &contested),
            chosen: located(self.tables, &differing, &disputed),
            endings: first_endings(self.tables, outcomes, &real, options.max_models),
            real: real.len(),
            has_all: are_groups_whole && outcomes.is_complete && real.len() == outcomes.count(),
            agrees,
            is_sufficient: has_detail && (agrees || divergence.is_some()),
            divergence,
            run: None,
        })
    }
}
