//! Finds the steps that the two runs of a divergence share, and the race at which they part.
//!
//! Runs A and B are compared node by node, so the interleaving of different nodes does not matter.
//! The steps of a node are shared until one differs, belongs to a loop, or receives a message from
//! a step that is not shared.

use super::claim::Claim;
use super::steps::{Run, Step};
use dedalus::program::Value;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// What two runs have in common. For a single run, it is empty.
#[derive(Default)]
pub(crate) struct RunComparison {
    /// Maps the index of each shared step in run A to its index in run B.
    pub shared: BTreeMap<usize, usize>,
    /// The step of each run at which the two part.
    pub race: Option<[usize; 2]>,
}

impl RunComparison {
    pub(super) fn new(runs: &[Run<'_>], claim: &Claim) -> Self {
        let [run_a, run_b] = runs else { return Self::default() };
        let without_idle_steps = Self::align(run_a, run_b, |step| !step.is_idle());
        if claim.faultless_run.is_some() {
            // These runs part because of a fault, and not in a race.
            Self { race: None, ..without_idle_steps }
        } else if without_idle_steps.race.is_some() {
            without_idle_steps
        } else {
            // The runs may differ only in whether a node takes an idle step before a message
            // arrives.
            Self::align(run_a, run_b, |_| true)
        }
    }

    /// Returns the indices that the shared steps have in one of the runs.
    pub(crate) fn shared_in(&self, run_index: usize) -> BTreeSet<usize> {
        if run_index == 0 {
            self.shared.keys().copied().collect()
        } else {
            self.shared.values().copied().collect()
        }
    }

    fn align(run_a: &Run<'_>, run_b: &Run<'_>, is_compared: fn(&Step<'_>) -> bool) -> Self {
        let mut unpaired_in_b = BTreeMap::<Value, VecDeque<&Step<'_>>>::new();
        for step in run_b.steps.iter().filter(|step| is_compared(step)) {
            unpaired_in_b.entry(step.node).or_default().push_back(step);
        }

        let mut comparison = Self::default();
        let mut partings = Vec::new();
        for a in run_a.steps.iter().filter(|step| is_compared(step)) {
            let Some(b) = unpaired_in_b.get_mut(&a.node).and_then(VecDeque::pop_front) else {
                continue;
            };
            if comparison.can_share(run_a, a, b) {
                comparison.shared.insert(a.index, b.index);
            } else {
                // No later step of this node can be shared.
                unpaired_in_b.remove(&a.node);
                if a.triggers != b.triggers {
                    partings.push((a, b));
                }
            }
        }

        // A parting is the first unshared step of a node, if it handles different messages or
        // inputs in the two runs. If those messages come from unshared steps, the parting is
        // probably just a consequence of the race.
        let shared_in_a = comparison.shared_in(0);
        let shared_in_b = comparison.shared_in(1);
        let race = partings.into_iter().min_by_key(|(a, b)| {
            unshared_senders(run_a, a, &shared_in_a) + unshared_senders(run_b, b, &shared_in_b)
        });
        comparison.race = race.map(|(a, b)| [a.index, b.index]);
        comparison
    }

    fn can_share(&self, run_a: &Run<'_>, a: &Step<'_>, b: &Step<'_>) -> bool {
        let is_alike = a.triggers == b.triggers
            && a.record.faults == b.record.faults
            && a.after_writes == b.after_writes
            && a.sent == b.sent;
        let has_shared_senders = a.received.iter().zip(&b.received).all(|(in_a, in_b)| {
            let is_from_itself = run_a.steps[in_a.sending_step].node == a.node;
            is_from_itself || self.shared.get(&in_a.sending_step) == Some(&in_b.sending_step)
        });
        is_alike && has_shared_senders && !a.in_loop && !b.in_loop
    }
}

/// Counts the messages that a step receives from unshared steps of other nodes.
fn unshared_senders(run: &Run<'_>, step: &Step<'_>, shared: &BTreeSet<usize>) -> usize {
    let senders = step.received.iter().map(|received| &run.steps[received.sending_step]);
    senders.filter(|sender| sender.node != step.node && !shared.contains(&sender.index)).count()
}
