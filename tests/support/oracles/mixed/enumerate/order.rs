//! Causal delivery and the durations of timers, as semantics §2 words them.
//!
//! Watershed stores counts and pairs for these. Here, each copy has the plain set of the steps that
//! precede its own, and the running timers are simply listed in the order in which they started.

use crate::oracles::mixed::program::Node;
use std::collections::BTreeSet;

/// A step that has sent causal messages: its node, and a number that grows with each such step.
type Step = (Node, usize);

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct CausalCopy {
    step: Step,
    is_duplicate: bool,
    to: Node,
    message: usize,
    /// The steps that precede `step`.
    past: BTreeSet<Step>,
}

/// The causal copies in flight, and what precedes them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Causality {
    copies: BTreeSet<CausalCopy>,
    /// For each node, the steps that precede its next one.
    pasts: [BTreeSet<Step>; 3],
}

impl Causality {
    /// Lets a step of `node` receive the oldest copies of these messages from these senders.
    /// Returns `false` if it would leave a copy that must not arrive later.
    pub(super) fn receive(&mut self, node: Node, arrived: &[(Node, usize)]) -> bool {
        let mut received = Vec::new();
        for &(from, message) in arrived {
            let is_wanted = |copy: &&CausalCopy| copy.step.0 == from && copy.message == message;
            let oldest = self.copies.iter().find(is_wanted).expect("a copy in flight").clone();
            self.copies.remove(&oldest);
            received.push(oldest);
        }

        for copy in received {
            let is_overtaken = |left: &CausalCopy| {
                let is_its_original =
                    left.step == copy.step && copy.is_duplicate && !left.is_duplicate;
                left.to == node && (copy.past.contains(&left.step) || is_its_original)
            };
            if self.copies.iter().any(is_overtaken) {
                return false;
            }
            self.pasts[node].insert(copy.step);
            self.pasts[node].extend(copy.past);
        }
        true
    }

    /// Adds a copy that the current step of `from` sends.
    pub(super) fn send(&mut self, from: Node, to: Node, message: usize, is_duplicate: bool) {
        let past = self.pasts[from].clone();
        self.copies.insert(CausalCopy {
            step: (from, usize::MAX),
            is_duplicate,
            to,
            message,
            past,
        });
    }

    /// Ends the current step of a node. To keep the states finite, this forgets the steps that have
    /// no copy in flight, and numbers the others from 0 again.
    pub(super) fn end_step(&mut self, node: Node, crashes: bool) {
        if crashes {
            self.copies.retain(|copy| copy.to != node);
            self.pasts[node].retain(|step| step.0 == node);
        }
        self.pasts[node].insert((node, usize::MAX));

        let live: BTreeSet<Step> = self.copies.iter().map(|copy| copy.step).collect();
        let renumber = |&step: &Step| (step.0, live.range((step.0, 0)..step).count());
        let renumber_all = |past: &BTreeSet<Step>| past.intersection(&live).map(renumber).collect();
        let renumbered = |copy: &CausalCopy| CausalCopy {
            step: renumber(&copy.step),
            past: renumber_all(&copy.past),
            ..*copy
        };
        self.copies = self.copies.iter().map(renumbered).collect();
        self.pasts = self.pasts.each_ref().map(renumber_all);
    }
}

/// The running timers that have a duration: for each step that started some, those that still run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct StartedTimers(Vec<BTreeSet<usize>>);

impl StartedTimers {
    /// Iterates over the running timers that started no later than this one.
    pub(super) fn not_after(&self, timer: usize) -> impl Iterator<Item = usize> {
        let steps =
            self.0.iter().position(|started| started.contains(&timer)).map_or(0, |at| at + 1);
        self.0[..steps].iter().flatten().copied()
    }

    /// Takes a step in which the timers `fired` fire, and after which the timers `running` are set.
    pub(super) fn step(&mut self, fired: &[usize], mut running: BTreeSet<usize>) {
        for started in &mut self.0 {
            started.retain(|timer| !fired.contains(timer) && running.remove(timer));
        }
        self.0.push(running);
        self.0.retain(|started| !started.is_empty());
    }
}
