//! Shortens a run by delta debugging, while preserving its violation or outcome.
//!
//! See Zeller and Hildebrandt, *Simplifying and isolating failure-inducing input* (2002),
//! <https://doi.org/10.1109/32.988498>. We remove ever smaller chunks of steps from the stem (the
//! part before the loop), and then single deliveries, inputs and faults. The loop, if there is one,
//! is found anew each time.
//!
//! A replay skips what has become impossible. So removing the step in which `a` sends a ping also
//! removes the step in which `b` receives it, and the one in which `a` receives the answer.

use crate::log::Event;
use crate::rounds::{FairLoop, RoundDelivery};
use crate::shrink::remove_chunks;
use crate::steps::Machine;
use dedalus::schedule::Schedule;
use itertools::Itertools;
use std::ops::Range;

/// The maximum work for shortening one run.
const MAX_WORK: usize = 1 << 22;

/// Shortening also ends after this much work that has removed nothing.
const MAX_FRUITLESS_WORK: usize = 1 << 20;

/// Performs a run that begins with the given events, and leaves it in the log of the [`Machine`].
/// If the run still has the wanted violation or outcome, returns the number of events in its stem,
/// which is the whole log of a finite run.
type Reproduce<'f, 'p> = &'f mut dyn FnMut(&mut Machine<'p>, &[Event]) -> Option<usize>;

impl<'p> Machine<'p> {
    /// Returns a short schedule for a log whose loop begins after `stem_len` events.
    pub(crate) fn shorten(
        &mut self,
        log: Vec<Event>,
        stem_len: usize,
        reproduce: Reproduce<'_, 'p>,
    ) -> Schedule {
        let start = self.total_work();
        let mut shortener =
            Shortener { run: self, reproduce, log, stem_len, start, last_success: start };
        loop {
            let len_before = shortener.log.len();
            shortener.remove_steps();
            shortener.remove_single_events();
            if shortener.log.len() == len_before {
                return shortener.run.schedule(&shortener.log, shortener.stem_len);
            }
        }
    }

    /// Replays a log and ends the run in a fair loop. If the result `is_wanted`, returns the number
    /// of events before the loop.
    ///
    /// Batched rounds are shorter, so they are tried first whatever the original run has used.
    pub(crate) fn replay_fairly(
        &mut self,
        log: &[Event],
        original_delivery: RoundDelivery,
        is_wanted: &dyn Fn(&mut Self, &FairLoop) -> bool,
    ) -> Option<usize> {
        let mut attempt = |delivery| {
            self.replay(log).ok()?;
            let fair_loop = self.close_loop(delivery).ok()?;
            if is_wanted(self, &fair_loop) { Some(fair_loop.stem_len) } else { None }
        };

        let stem_len = attempt(RoundDelivery::Batched);
        if stem_len.is_none() && original_delivery != RoundDelivery::Batched {
            return attempt(original_delivery);
        }
        stem_len
    }
}

struct Shortener<'s, 'p> {
    run: &'s mut Machine<'p>,
    reproduce: Reproduce<'s, 'p>,
    /// The shortest log so far.
    log: Vec<Event>,
    /// The number of its events before the loop.
    stem_len: usize,
    /// The total work of `run` when shortening began, and when it last removed something.
    start: usize,
    last_success: usize,
}

impl Shortener<'_, '_> {
    fn remove_steps(&mut self) {
        let mut offsets = self.step_offsets();
        remove_chunks(offsets.len() - 1, |steps| {
            self.try_removing(offsets[steps.start]..offsets[steps.end]);
            offsets = self.step_offsets();
            if self.has_work_left() { offsets.len() - 1 } else { 0 }
        });
    }

    /// Returns where each step of the stem begins in the log, and finally where the last one ends.
    fn step_offsets(&self) -> Vec<usize> {
        // A step logs its deliveries, inputs and faults first, and ends with `Event::Step`.
        let last_events = self.log[..self.stem_len].iter().positions(Event::is_step);
        std::iter::once(0).chain(last_events.map(|index| index + 1)).collect()
    }

    /// Tries to remove each delivery, input and fault of the stem, while keeping its step.
    fn remove_single_events(&mut self) {
        for index in (0..self.stem_len).rev() {
            if self.log.get(index).is_some_and(|event| !event.is_step()) {
                self.try_removing(index..index + 1);
            }
        }
    }

    /// Replays the stem without these events, and keeps the result if it is wanted and shorter.
    fn try_removing(&mut self, events: Range<usize>) {
        if events.end > self.stem_len || !self.has_work_left() || self.run.budget.check().is_err() {
            return;
        }

        let candidate = [&self.log[..events.start], &self.log[events.end..self.stem_len]].concat();
        let Some(stem_len) = (self.reproduce)(self.run, &candidate) else { return };
        if self.run.log.len() < self.log.len() {
            self.log.clone_from(&self.run.log);
            self.stem_len = stem_len;
            self.last_success = self.run.total_work();
        }
    }

    fn has_work_left(&self) -> bool {
        let work = self.run.total_work();
        work < self.start + MAX_WORK && work < self.last_success + MAX_FRUITLESS_WORK
    }
}
