//! Finds the differences between outcomes that no choice and no input excuses.
//!
//! An *ending* is the ultimate model of a run, together with the nodes that crash in it and the
//! inputs that it takes. The [parent module](super) says which endings must agree.

use crate::knowledge::{Evidence, RunEnding};
use dedalus::program::{FaultLimits, LocatedFact, Program};
use std::collections::{BTreeMap, BTreeSet};

/// Endings, grouped by their inputs. Each group is sorted.
pub(super) type EndingsByInputs = BTreeMap<Vec<LocatedFact>, Vec<RunEnding>>;

/// Returns the endings that a search has listed.
pub(super) fn endings_by_inputs(evidence: &Evidence) -> EndingsByInputs {
    let mut groups = EndingsByInputs::new();
    for ending in &evidence.endings {
        groups.entry(ending.inputs.clone()).or_default().push(ending.clone());
    }

    // Without crashes and inputs, a search lists only the models.
    if evidence.endings.is_empty() {
        for model in &evidence.models {
            let ending = RunEnding { model: model.clone(), ..RunEnding::default() };
            groups.entry(Vec::new()).or_default().push(ending);
        }
    }
    groups
}

/// A run that has yet to be found: how it ends, and which faults it may have.
pub(super) struct RunSpec {
    pub faults: FaultLimits,
    pub ending: RunEnding,
}

/// Two runs that should agree on `fact`, but of which only `holds` ends with it.
pub(super) struct Conflict {
    pub fact: LocatedFact,
    pub holds: RunSpec,
    pub lacks: RunSpec,
}

impl Conflict {
    /// Takes two runs that differ in `fact`, in either order.
    fn new(fact: &LocatedFact, first: RunSpec, second: RunSpec) -> Self {
        if first.ending.model.contains(fact) {
            Conflict { fact: fact.clone(), holds: first, lacks: second }
        } else {
            Conflict { fact: fact.clone(), holds: second, lacks: first }
        }
    }
}

/// The result of comparing endings.
#[derive(Default)]
pub(super) struct Differences {
    /// All facts in which two endings differ although they should agree.
    pub contested: BTreeSet<LocatedFact>,
    /// The first such difference.
    pub conflict: Option<Conflict>,
}

impl Differences {
    /// Compares the endings of a program with each other, and with those in `fault_free` that have
    /// the same inputs. For such inputs, `fault_free` must have all endings of runs without faults.
    pub(super) fn find(
        program: &Program,
        mut groups: EndingsByInputs,
        fault_free: &EndingsByInputs,
    ) -> Self {
        if program.faults.allow_any() && program.compares_inputs() {
            // Inputs that only a fault enables are not compared.
            groups.retain(|inputs, _| fault_free.contains_key(inputs));
        }

        let mut differences = Differences::default();
        for group in groups.values() {
            differences.compare_equal_choices(program, group);
        }
        for ending in groups.values().flatten() {
            if let Some(group) = fault_free.get(&ending.inputs) {
                differences.compare_with_fault_free(program, ending, group);
            }
        }
        differences
    }

    /// Compares each ending without crashes to the first one that makes the same choices.
    fn compare_equal_choices(&mut self, program: &Program, group: &[RunEnding]) {
        let run_to = |ending: &RunEnding| RunSpec {
            faults: FaultLimits { crashes: 0, ..program.faults.clone() },
            ending: ending.clone(),
        };

        let mut first_by_choices: BTreeMap<Vec<&LocatedFact>, &RunEnding> = BTreeMap::new();
        for ending in group.iter().filter(|ending| ending.crashed.is_empty()) {
            let choices = ending.model.iter().filter(|fact| is_choice(program, fact)).collect();
            let first = *first_by_choices.entry(choices).or_insert(ending);
            for fact in first.model.symmetric_difference(&ending.model) {
                if self.conflict.is_none() {
                    self.conflict = Some(Conflict::new(fact, run_to(first), run_to(ending)));
                }
                self.contested.insert(fact.clone());
            }
        }
    }

    /// Compares an ending, which may be due to faults, to the most similar one without faults.
    fn compare_with_fault_free(
        &mut self,
        program: &Program,
        ending: &RunEnding,
        fault_free: &[RunEnding],
    ) {
        // If a run without faults has the same model, the faults have changed nothing.
        if fault_free.binary_search_by(|candidate| candidate.model.cmp(&ending.model)).is_ok() {
            return;
        }

        // Equal choices count first, because different choices may explain the other differences.
        let distance = |candidate: &&RunEnding| {
            let facts = differing_facts(ending, candidate);
            let choices = facts.iter().filter(|fact| is_choice(program, fact)).count();
            (choices, facts.len())
        };
        let Some(nearest) = fault_free.iter().min_by_key(distance) else { return };

        for fact in differing_facts(ending, nearest) {
            if self.conflict.is_none() {
                let with_faults =
                    RunSpec { faults: program.faults.clone(), ending: ending.clone() };
                let without_faults =
                    RunSpec { faults: FaultLimits::default(), ending: nearest.clone() };
                self.conflict = Some(Conflict::new(fact, with_faults, without_faults));
            }
            self.contested.insert(fact.clone());
        }
    }
}

/// Returns the facts that only one of two endings has, apart from those of crashed nodes.
fn differing_facts<'e>(ending: &'e RunEnding, fault_free: &'e RunEnding) -> Vec<&'e LocatedFact> {
    let facts = ending.model.symmetric_difference(&fault_free.model);
    facts.filter(|fact| !ending.crashed.contains(&fact.node)).collect()
}

fn is_choice(program: &Program, located: &LocatedFact) -> bool {
    program.choices.contains(&located.fact.relation)
}
