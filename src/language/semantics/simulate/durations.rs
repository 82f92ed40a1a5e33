//! Timers that are shorter than others (semantics §2, *Durations*).

use super::{Simulation, StepError, StepRecord};
use dedalus::program::{Fact, Feature, LocatedFact, NodeId};
use dedalus::schedule::ScheduledStep;
use std::collections::BTreeSet;

/// The pairs of a timer and a shorter one that it waits for.
pub(super) type TimerWaits = BTreeSet<(LocatedFact, LocatedFact)>;

impl Simulation<'_> {
    /// Returns a shorter timer that has to end before this timer of a node can fire, if there is
    /// one. Returns `None` for any other fact.
    pub fn awaited_timer(&self, node: NodeId, timer: &Fact) -> Option<&LocatedFact> {
        let mut waits = self.past.timer_waits.iter();
        let (_, shorter) = waits.find(|(long, _)| long.node == node && long.fact == *timer)?;
        Some(shorter)
    }

    /// Checks that no timer fires in a step while it waits.
    pub(super) fn check_durations(&self, step: &ScheduledStep) -> Result<(), StepError> {
        for delivery in step.deliver.iter().filter(|delivery| delivery.copies > 0) {
            if let Some(shorter) = self.awaited_timer(step.node, &delivery.fact) {
                let timer = delivery.fact.clone();
                return Err(StepError::TimerWaits { timer, shorter: shorter.clone() });
            }
        }
        Ok(())
    }

    /// Updates which timers wait, once the buffer has the timers that are set after a step.
    pub(super) fn update_timer_waits(&mut self, record: &StepRecord) {
        let program = self.program;
        if !program.has(Feature::Durations) {
            return;
        }

        // A timer that fires has ended, even if the step sets it again.
        let goes_on = |timer: &LocatedFact| {
            let was_waiting = timer.node != record.node || record.waiting.contains(&timer.fact);
            was_waiting && self.buffer.contains_key(timer)
        };
        self.past.timer_waits.retain(|(long, short)| goes_on(long) && goes_on(short));

        let started = record.sent.iter().filter(|&sent| self.buffer.contains_key(sent));
        for long in started.filter(|sent| program.is_timer(sent.fact.relation)) {
            for short in self.buffer.keys() {
                if program.is_shorter(short.fact.relation, long.fact.relation) {
                    self.past.timer_waits.insert((long.clone(), short.clone()));
                }
            }
        }
    }
}
