//! Collects the distinct outcomes of random runs, each with the simplest run that has led to it.
//!
//! The *outcome* of a fair run is the set of output facts that become permanently true (semantics
//! §3). In a lasso, these are the facts that hold in every step that their node takes in the loop.

use crate::log::{Event, logged_steps};
use crate::rounds::{FairLoop, RoundDelivery};
use crate::steps::Machine;
use dedalus::program::{LocatedFact, NodeId};
use dedalus::schedule::Schedule;
use itertools::Itertools;
use rustc_hash::FxHashMap;
use search::system::TransitionError;
use std::collections::BTreeSet;
use stepper::eval::store::FactId;
use stepper::system::network::AddressedFact;

/// The maximum number of outcomes. Further ones are ignored.
const MAX_OUTCOMES: usize = 1 << 10;

/// The outcome that some random runs have in common, along with their crashes and inputs.
#[derive(Debug, Clone)]
pub struct SampledOutcome {
    /// The output facts of running nodes that become permanently true.
    pub model: BTreeSet<LocatedFact>,
    /// The nodes that crash.
    pub crashed: BTreeSet<NodeId>,
    /// The inputs from `may` rules, as [`Schedule::inputs`] returns them.
    pub inputs: Vec<LocatedFact>,
    /// Whether every sampled run with this outcome has faults.
    pub has_faults: bool,
    /// The shortest of these runs, or the shortest without faults if there is one.
    witness: Lasso,
}

impl SampledOutcome {
    /// Returns a sort key that puts the outcome first whose run is easiest to read.
    pub fn complexity(&self) -> impl Ord + use<> {
        (self.has_faults, self.crashed.len(), self.witness.log.len())
    }

    pub(crate) fn schedule(&self, run: &Machine<'_>) -> Schedule {
        run.schedule(&self.witness.log, self.witness.stem_len)
    }
}

/// A copy of a run that ends in a [`FairLoop`].
#[derive(Debug, Clone)]
struct Lasso {
    log: Vec<Event>,
    stem_len: usize,
    delivery: RoundDelivery,
}

impl Lasso {
    fn new(run: &Machine<'_>, fair_loop: &FairLoop) -> Self {
        Lasso { log: run.log.clone(), stem_len: fair_loop.stem_len, delivery: fair_loop.delivery }
    }
}

/// Identifies a [`SampledOutcome`] by interned numbers, which are cheap to compare.
#[derive(Debug, PartialEq, Eq, Hash)]
struct OutcomeKey {
    /// For each node, the number of its set of ultimate output facts, or `None` if it has crashed.
    output_sets: Vec<Option<u32>>,
    inputs: Vec<AddressedFact>,
}

impl OutcomeKey {
    fn new(run: &mut Machine<'_>, fair_loop: &FairLoop) -> Result<Self, TransitionError> {
        let inputs = optional_inputs(run);
        let output_sets = ultimate_output_sets(run, fair_loop)?;
        Ok(OutcomeKey { output_sets, inputs })
    }

    /// Looks up the facts behind the numbers.
    fn to_outcome(&self, run: &Machine<'_>, witness: Lasso) -> SampledOutcome {
        let locate = |node, fact: FactId| LocatedFact { node, fact: run.fact(fact).clone() };
        let mut model = BTreeSet::new();
        let mut crashed = BTreeSet::new();
        let mut facts = Vec::new();
        for (node, &set) in NodeId::enumerate(&self.output_sets) {
            if let Some(set) = set {
                run.system.steps.read_output_set(node, set, &mut facts);
                model.extend(facts.iter().map(|&fact| locate(node, fact)));
            } else {
                crashed.insert(node);
            }
        }

        let inputs = self.inputs.iter().map(|input| locate(input.to, input.fact)).collect();
        let has_faults = witness.log.iter().any(|event| run.is_fault(event));
        SampledOutcome { model, crashed, inputs, has_faults, witness }
    }
}

/// The distinct outcomes so far, in the order in which they were found.
#[derive(Debug, Default)]
pub(crate) struct SampledOutcomes {
    outcomes: Vec<SampledOutcome>,
    indices: FxHashMap<OutcomeKey, usize>,
    /// Whether [`Self::forget_undisputed`] has stopped making much room.
    is_full: bool,
}

impl SampledOutcomes {
    pub(crate) fn as_slice(&self) -> &[SampledOutcome] {
        &self.outcomes
    }

    /// Records the outcome of the current run, which ends in this loop.
    pub(crate) fn record(
        &mut self,
        run: &mut Machine<'_>,
        fair_loop: &FairLoop,
    ) -> Result<(), TransitionError> {
        if self.outcomes.len() == MAX_OUTCOMES && !self.is_full {
            self.forget_undisputed();
        }

        let key = OutcomeKey::new(run, fair_loop)?;
        if let Some(&index) = self.indices.get(&key) {
            let known = &mut self.outcomes[index];
            let has_faults = run.log.iter().any(|event| run.is_fault(event));
            let is_simpler = if has_faults == known.has_faults {
                run.log.len() < known.witness.log.len()
            } else {
                !has_faults
            };
            if is_simpler {
                known.has_faults = has_faults;
                known.witness = Lasso::new(run, fair_loop);
            }
        } else if self.outcomes.len() < MAX_OUTCOMES {
            let outcome = key.to_outcome(run, Lasso::new(run, fair_loop));
            run.scheduling_work += 2 * outcome.model.len();
            self.indices.insert(key, self.outcomes.len());
            self.outcomes.push(outcome);
        }
        Ok(())
    }

    /// Forgets each outcome that is the only one for its inputs. Otherwise, a program with many
    /// sequences of inputs would leave no room for a divergence that takes long to find.
    fn forget_undisputed(&mut self) {
        let counts = self.indices.keys().counts_by(|key| key.inputs.clone());
        let keys = self.indices.drain().sorted_by_key(|&(_, index)| index);
        for ((key, _), outcome) in keys.zip(std::mem::take(&mut self.outcomes)) {
            if counts[&key.inputs] > 1 {
                self.indices.insert(key, self.outcomes.len());
                self.outcomes.push(outcome);
            }
        }
        self.is_full = self.outcomes.len() > MAX_OUTCOMES / 2;
    }

    /// Returns a shortened run with the outcome that has this index.
    pub(crate) fn short_schedule(&self, run: &mut Machine<'_>, index: usize) -> Schedule {
        let has_same_outcome = |run: &mut Machine<'_>, fair_loop: &FairLoop| {
            OutcomeKey::new(run, fair_loop).is_ok_and(|key| self.indices.get(&key) == Some(&index))
        };
        let witness = &self.outcomes[index].witness;
        run.shorten(witness.log.clone(), witness.stem_len, &mut |run, events| {
            run.replay_fairly(events, witness.delivery, &has_same_outcome)
        })
    }
}

/// Returns the inputs that the run has taken from `may` rules, sorted by node and then by time.
fn optional_inputs(run: &mut Machine<'_>) -> Vec<AddressedFact> {
    let mut inputs = Vec::new();
    for step in logged_steps(&run.log) {
        if let Event::Input { offer } = step.events[0]
            && run.system.program.is_offered_by_may(run.fact(offer).relation)
        {
            let input = run.system.program.input_of(run.fact(offer));
            inputs
                .push(AddressedFact { to: step.node, fact: run.system.steps.intern_fact(&input) });
        }
    }
    inputs.sort_by_key(|input| input.to);
    inputs
}

/// Returns for each node the number of the set of output facts that hold in all its steps in the
/// loop, or `None` if it takes no step there.
fn ultimate_output_sets(
    run: &mut Machine<'_>,
    fair_loop: &FairLoop,
) -> Result<Vec<Option<u32>>, TransitionError> {
    let mut sets_by_node = vec![Vec::new(); run.node_count() as usize];
    for index in fair_loop.stem_len..run.log.len() {
        let Event::Step { key, .. } = run.log[index] else { continue };
        let set = run.output_set(key)?;
        if !sets_by_node[key.node].contains(&set) {
            sets_by_node[key.node].push(set);
        }
    }

    let intersections = NodeId::enumerate(sets_by_node).map(|(node, sets)| match sets[..] {
        [] => None,
        [set] => Some(set),
        _ => Some(run.system.steps.common_outputs(node, &sets).intersection),
    });
    Ok(intersections.collect())
}
