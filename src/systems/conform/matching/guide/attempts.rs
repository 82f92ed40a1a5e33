//! Finds the near misses that are shown when a search cannot explain a line.
//!
//! An *attempt* is a step that imitates the first unexplained line, from a state that explains all
//! lines before it. It need not be possible: its messages may not even be in flight.

use super::LogGuide;
use crate::best_first::{Frontier, StateNumber};
use crate::incremental::StoredFacts;
use crate::matching::lines::LineIndex;
use crate::matching::network::Delivery;
use crate::matching::system::{State, Step};
use itertools::Itertools;
use semantics::budget::Bound;

const MAX_ATTEMPTS: usize = 3;

/// How many unlogged timers are tried in each state.
const MAX_TIMERS: usize = 8;

struct RatedAttempt {
    state: StateNumber,
    step: Step,
    /// In how many respects the step differs from the line, including the `obstacles` of its
    /// signature.
    mismatches: usize,
    signature: Signature,
}

/// Attempts with the same signature would look alike to the user, so only one is shown.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Signature {
    stored_before: StoredFacts,
    stored_after: StoredFacts,
    /// The number of logged messages that cannot arrive, plus 1 if no step has exactly the line's
    /// messages and input.
    obstacles: usize,
}

impl LogGuide<'_> {
    /// Returns the attempts with the fewest mismatches, each with the state before it. At most
    /// `max_states` states are examined.
    pub(crate) fn best_attempts(
        &mut self,
        frontier: &Frontier<Self>,
        max_states: usize,
    ) -> Result<Vec<(StateNumber, Step)>, Bound> {
        if self.longest_prefix >= self.system.lines.len() {
            return Ok(Vec::new());
        }

        let line = self.longest_prefix as LineIndex;
        let mut attempts = Vec::new();
        for number in self.furthest_states.clone().into_iter().take(max_states) {
            attempts.extend(self.attempts_from(frontier.state(number), number, line)?);
        }

        attempts.sort_by_key(|attempt| (attempt.mismatches, attempt.state));
        let distinct = attempts.into_iter().unique_by(|attempt| attempt.signature);
        Ok(distinct.take(MAX_ATTEMPTS).map(|attempt| (attempt.state, attempt.step)).collect())
    }

    /// Rates the step that a line describes, and its variants with one more message or timer.
    fn attempts_from(
        &mut self,
        state: &State,
        number: StateNumber,
        line: LineIndex,
    ) -> Result<Vec<RatedAttempt>, Bound> {
        let mut obstacles = self.count_unavailable_messages(state, line);
        let mut as_logged = self.system.steps_as_logged(state, line).into_iter();
        let base = match as_logged.next() {
            Some(step) => step,
            None => {
                obstacles += 1;
                self.forced_step(line)
            }
        };

        let mut extras = Vec::new();
        if self.system.lines[line].received.is_none() {
            let batch_size = 1;
            extras = self.system.unlogged_messages(state, base.node, batch_size);
        }
        extras.extend(self.likely_timers(state, &base).into_iter().take(MAX_TIMERS));
        let mut steps = vec![base.clone()];
        steps.extend(extras.into_iter().map(|extra| base.also_receiving(&[extra])));
        if self.system.lines[line].has_disconnected {
            steps.extend(as_logged);
        }

        let node = &state.nodes[base.node];
        let mut attempts = Vec::new();
        for step in steps {
            let mut mismatches = obstacles;
            let mut stored_after = node.stored;
            match self.system.evaluate(node, &step) {
                Ok(local) => {
                    mismatches += self.system.count_mismatches(&step, &local, node.inbox.timers);
                    stored_after = local.derived.stored;
                }
                // The attempt may be impossible, so a runtime error says nothing about the program.
                Err(error) => {
                    if let Some(bound) = error.bound() {
                        return Err(bound);
                    }
                }
            }

            // The same attempt is also made after the recovery. So this one is only worth showing
            // if the line would fit a step that recovers and receives at once.
            if self.system.is_recovering(state, step.node) && !step.receives_nothing() {
                if mismatches > 0 {
                    continue;
                }
                mismatches += 1;
            }

            let signature = Signature { stored_before: node.stored, stored_after, obstacles };
            attempts.push(RatedAttempt { state: number, step, mismatches, signature });
        }
        Ok(attempts)
    }

    /// Counts the messages of a line that could not arrive, even on their own.
    fn count_unavailable_messages(&mut self, state: &State, line: LineIndex) -> usize {
        let node = self.system.lines[line].node;
        let received = self.system.lines[line].received.clone().unwrap_or_default();
        received
            .into_iter()
            .filter(|&fact| self.system.ways_to_receive(state, node, &[fact]).is_empty())
            .count()
    }

    /// Returns the step that a line describes, pretending that its messages are in flight.
    fn forced_step(&self, index: LineIndex) -> Step {
        let line = &self.system.lines[index];
        Step {
            node: line.node,
            deliveries: line.received.iter().flatten().copied().map(Delivery::direct).collect(),
            offer: line.offers.first().copied().flatten(),
            line: Some(index),
            ending: line.ending,
            penalty: 0,
        }
    }
}
