//! Shortens a run: drops steps, and then single deliveries and faults, as long as the run still
//! shows what it showed.
//!
//! A replay skips what has become impossible. So dropping a step also drops the steps that depend
//! on it.

use super::rounds::Loop;
use super::run::{Event, Run};
use crate::system::local::StepKey;
use dedalus::schedule::Schedule;
use search::system::Stop;

/// The maximum work for one run.
const MAX_WORK: usize = 1 << 22;

impl Run<'_> {
    /// Starts over, and takes those steps of a log that are possible. Stops after a violation of
    /// the property `until`.
    pub fn replay(&mut self, log: &[Event], until: Option<usize>) -> Result<(), Stop> {
        self.reset();
        for events in log.split_inclusive(Event::is_step) {
            let Some(&Event::Step { key: StepKey { node, .. }, .. }) = events.last() else {
                continue;
            };
            if !self.may_step(node) {
                continue;
            }
            let mut faults = Vec::new();
            let mut is_missing = false;
            let logged = self.log.len();
            for &event in events {
                match event {
                    Event::Receive { fact, from, copies } => {
                        let found = self.envelopes.iter().position(|envelope| {
                            (envelope.to, envelope.fact, envelope.waits) == (node, fact, false)
                                && from.is_none_or(|from| from == envelope.from)
                        });
                        is_missing |= found.map(|at| self.receive(at, copies)).is_none();
                    }
                    Event::Input { offer } if self.offers(node)?.contains(&offer) => {
                        self.accept(offer)
                    }
                    Event::Input { .. } => is_missing = true,
                    _ => faults.extend(event.is_fault().then_some(event)),
                }
            }
            if !is_missing || self.log.len() > logged {
                let step = self.evaluate(node)?;
                self.complete(step, &faults)?;
            }
            if until.is_some_and(|index| self.violated[index]) {
                break;
            }
        }
        Ok(())
    }

    /// Replays a log and ends the run fairly. Returns the number of events before the loop, if the
    /// run `shows` what is wanted. Rounds with a step for each message are longer, so they are
    /// tried last, and only with `apart`.
    pub fn replay_fairly(
        &mut self,
        log: &[Event],
        apart: bool,
        shows: &dyn Fn(&mut Self, &Loop) -> bool,
    ) -> Option<usize> {
        std::iter::once(false).chain(apart.then_some(true)).find_map(|apart| {
            let closed = self.replay(log, None).and_then(|()| self.close(apart)).ok()?;
            shows(self, &closed).then_some(closed.stem)
        })
    }

    /// Returns a short schedule for a log whose loop starts at `stem`. `shows` takes a run that
    /// begins with some events. If the run shows what is wanted, it returns the number of events
    /// before the loop.
    pub fn shorten(
        &mut self,
        mut log: Vec<Event>,
        mut stem: usize,
        shows: &mut dyn FnMut(&mut Self, &[Event]) -> Option<usize>,
    ) -> Schedule {
        let end = self.all_work() + MAX_WORK;
        let mut try_without =
            |run: &mut Self, log: &mut Vec<Event>, stem: &mut usize, from: usize, to: usize| {
                if to <= *stem && run.all_work() < end && run.budget.check().is_ok() {
                    let candidate = [&log[..from], &log[to..*stem]].concat();
                    if let Some(shorter) =
                        shows(run, &candidate).filter(|_| run.log.len() < log.len())
                    {
                        *log = run.log.clone();
                        *stem = shorter;
                    }
                }
            };
        let starts = |events: &[Event]| -> Vec<usize> {
            std::iter::once(0)
                .chain((1..=events.len()).filter(|&at| events[at - 1].is_step()))
                .collect()
        };
        loop {
            let before = log.len();
            let mut size = starts(&log[..stem]).len() - 1;
            while size > 0 {
                let mut last = usize::MAX;
                while last > 0 && self.all_work() < end {
                    let starts = starts(&log[..stem]);
                    last = last.min(starts.len() - 1);
                    let first = last.saturating_sub(size);
                    try_without(self, &mut log, &mut stem, starts[first], starts[last]);
                    last = first;
                }
                size /= 2;
            }
            for at in (0..stem).rev() {
                if log.get(at).is_some_and(|event| !event.is_step()) {
                    try_without(self, &mut log, &mut stem, at, at + 1);
                }
            }
            if log.len() == before {
                return self.schedule(&log, stem);
            }
        }
    }
}
