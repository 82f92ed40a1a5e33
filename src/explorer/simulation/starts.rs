//! Beginnings of earlier runs, from which new runs go on.
//!
//! A distant violation needs several unlikely steps in one run. A run that has shown the observers
//! something new has taken some of them. So most runs start from such a point, with other speeds,
//! as in coverage-guided fuzzing.

use super::draw::Random;
use super::run::Event;
use std::rc::Rc;

/// The maximum number of beginnings. New ones replace others, so that runs keep moving on.
const MAX_STARTS: usize = 1 << 9;

/// The maximum number of events of a beginning.
const MAX_EVENTS: usize = 1 << 9;

/// Logs, each with the length of its beginning.
#[derive(Debug, Default)]
pub struct Starts(Vec<(Rc<[Event]>, usize)>);

impl Starts {
    /// Keeps the beginnings of a log that have these lengths, in ascending order.
    pub fn add(&mut self, log: &[Event], ends: &[usize], random: &mut Random) {
        let ends = &ends[..ends.partition_point(|&end| end <= MAX_EVENTS)];
        let Some(&last) = ends.last() else { return };
        let log: Rc<[Event]> = log[..last].into();
        for &end in ends {
            if self.0.len() == MAX_STARTS {
                self.0.swap_remove(random.below(MAX_STARTS as u64) as usize);
            }
            self.0.push((log.clone(), end));
        }
    }

    /// Returns one of the beginnings, or no events if there is none.
    pub fn pick(&self, random: &mut Random) -> &[Event] {
        self.0
            .get(random.below(self.0.len() as u64) as usize)
            .map_or(&[], |(log, end)| &log[..*end])
    }
}
