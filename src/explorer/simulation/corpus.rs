//! A corpus of prefixes of earlier runs, from which new runs continue.
//!
//! A deep violation needs several unlikely steps in one run, and a run that has reached a new
//! snapshot or local state has probably taken some of them. So most runs start from such a point
//! and continue with another bias, as in coverage-guided fuzzing.

use super::log::Event;
use super::random::SplitMix64;
use std::rc::Rc;

/// The maximum number of prefixes. New ones replace random old ones, so that runs keep moving on.
const MAX_PREFIXES: usize = 1 << 9;

/// The maximum number of events in a prefix.
const MAX_EVENTS: usize = 1 << 9;

/// The first `len` events of a log, which all prefixes of one run share.
#[derive(Debug)]
struct Prefix {
    log: Rc<[Event]>,
    len: usize,
}

#[derive(Debug, Default)]
pub(super) struct PrefixCorpus {
    prefixes: Vec<Prefix>,
}

impl PrefixCorpus {
    /// Adds the prefixes of a log that have these lengths, which must be in ascending order.
    pub(super) fn add(&mut self, log: &[Event], lengths: &[usize], random: &mut SplitMix64) {
        let short_count = lengths.partition_point(|&len| len <= MAX_EVENTS);
        let lengths = &lengths[..short_count];
        let Some(&longest) = lengths.last() else { return };

        let log: Rc<[Event]> = log[..longest].into();
        for &len in lengths {
            if self.prefixes.len() == MAX_PREFIXES {
                self.prefixes.swap_remove(random.index(MAX_PREFIXES));
            }
            self.prefixes.push(Prefix { log: Rc::clone(&log), len });
        }
    }

    /// Returns a random prefix, or no events if the corpus is empty.
    pub(super) fn pick(&self, random: &mut SplitMix64) -> &[Event] {
        match self.prefixes.get(random.index(self.prefixes.len())) {
            Some(prefix) => &prefix.log[..prefix.len],
            None => &[],
        }
    }
}
