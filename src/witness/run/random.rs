//! Chooses the first steps of a run at random. A seed gives the same run on every machine.

use super::{Chooser, NodeChoices, SchedulingChoice};
use dedalus::program::Program;
use dedalus::schedule::{Delivered, ScheduledStep};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use semantics::channels::MessageCopy;

/// A run has at most this many random steps, times the number of nodes.
const MAX_STEPS_PER_NODE: usize = 12;

pub struct RandomChooser {
    generator: ChaCha8Rng,
    steps_left: usize,
}

impl RandomChooser {
    pub fn new(program: &Program, seed: u64) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        let max_steps = MAX_STEPS_PER_NODE.saturating_mul(program.nodes.len());
        let steps_left = generator.random_range(0..=max_steps);
        RandomChooser { generator, steps_left }
    }

    /// Returns true with probability `1 / n`.
    fn one_in(&mut self, n: i32) -> bool {
        self.generator.random_range(0..n) == 0
    }

    fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.generator.random_range(0..items.len())]
    }

    fn draw_deliveries(&mut self, choices: &NodeChoices) -> Vec<Delivered> {
        // Some steps deliver nothing, so that messages are delayed.
        if self.one_in(3) {
            return Vec::new();
        }
        if choices.serial {
            return self.pick(&choices.deliver_together()).deliver.clone();
        }

        let mut deliveries = self.draw_ordered(&choices.queue);
        for message in choices.unordered() {
            let is_delayed = self.one_in(2);
            if !is_delayed {
                let copies = self.generator.random_range(1..=message.copies);
                deliveries.push(Delivered { copies, ..message.clone() });
            }
        }
        deliveries
    }

    /// Draws some of the copies on ordered channels. Those behind a delayed copy are delayed too.
    fn draw_ordered(&mut self, queue: &[MessageCopy]) -> Vec<Delivered> {
        let mut deliveries = Vec::new();
        let mut delayed: Vec<&MessageCopy> = Vec::new();
        for copy in queue {
            let has_to_wait = delayed.iter().any(|other| other.order_ahead_of(copy).is_some());
            if has_to_wait || self.one_in(3) {
                delayed.push(copy);
            } else {
                deliveries.push(copy.delivery());
            }
        }
        deliveries
    }
}

impl Chooser for RandomChooser {
    fn choose(&mut self, _: &Program, choices: &[NodeChoices]) -> SchedulingChoice {
        if self.steps_left == 0 || choices.is_empty() {
            return SchedulingChoice::Finish;
        }
        self.steps_left -= 1;

        let chosen = self.pick(choices);
        if !chosen.inputs.is_empty() && self.one_in(4) {
            let input = self.pick(&chosen.inputs).clone();
            return SchedulingChoice::Step(
                ScheduledStep::new(chosen.node, []).with_input(Some(input)),
            );
        }
        let deliveries = self.draw_deliveries(chosen);
        SchedulingChoice::Step(ScheduledStep::new(chosen.node, deliveries))
    }
}
