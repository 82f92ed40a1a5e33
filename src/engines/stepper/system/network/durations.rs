//! Which timers wait for shorter ones (semantics §2, *Durations*).
//!
//! A declaration such as `timer trust < hold;` needs no clocks. If `trust` is running when `hold`
//! starts, then it started no later and is shorter, so it ends first. We store just these pairs,
//! and drop each as soon as one of its timers ends.

use super::AddressedFact;
use crate::eval::store::FactId;
use dedalus::program::NodeId;
use serde::{Deserialize, Serialize};

/// The [ordered timers](dedalus::program::Program::is_ordered_timer) that are set, at all nodes.
///
/// ```
/// use dedalus::program::NodeId;
/// use stepper::eval::store::FactId;
/// use stepper::system::network::durations::TimerOrder;
///
/// let (client, server) = (NodeId(0), NodeId(1));
/// let (trust, hold) = (FactId(0), FactId(1));
/// let is_shorter = |short, long| (short, long) == (trust, hold);
///
/// let mut order = TimerOrder::default();
/// order.update(client, &[], &[trust], is_shorter);
/// order.update(server, &[], &[hold], is_shorter);
/// assert!(order.is_waiting(server, hold));
///
/// // `trust` fires and is set again, which does not count for `hold`.
/// order.update(client, &[trust], &[trust], is_shorter);
/// assert!(!order.is_waiting(server, hold));
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TimerOrder {
    /// Sorted.
    timers: Vec<AddressedFact>,
    /// The pairs of a timer and a shorter one that it waits for, sorted.
    waits: Vec<(AddressedFact, AddressedFact)>,
}

impl TimerOrder {
    /// Returns whether a fact is a timer of this node that cannot fire yet.
    pub fn is_waiting(&self, node: NodeId, fact: FactId) -> bool {
        self.waits.iter().any(|&(long, _)| long == AddressedFact { to: node, fact })
    }

    /// Records a step of `node` that receives the facts `received`, and after which exactly the
    /// ordered timers `set` are set there.
    pub fn update(
        &mut self,
        node: NodeId,
        received: &[FactId],
        set: &[FactId],
        is_shorter: impl Fn(FactId, FactId) -> bool,
    ) {
        let goes_on = |timer: &AddressedFact| {
            timer.to != node || (set.contains(&timer.fact) && !received.contains(&timer.fact))
        };
        self.timers.retain(goes_on);
        self.waits.retain(|(long, short)| goes_on(long) && goes_on(short));

        let first_started = self.timers.len();
        for &fact in set {
            let timer = AddressedFact { to: node, fact };
            if !self.timers.contains(&timer) {
                self.timers.push(timer);
            }
        }
        for &long in &self.timers[first_started..] {
            let shorter = self.timers.iter().filter(|short| is_shorter(short.fact, long.fact));
            self.waits.extend(shorter.map(|&short| (long, short)));
        }
        self.sort();
    }

    /// Returns the pairs of a timer and a shorter one that it waits for.
    pub(crate) fn waits(&self) -> &[(AddressedFact, AddressedFact)] {
        &self.waits
    }

    /// Replaces each timer by its image under a symmetry.
    pub(crate) fn rename(&mut self, mut image: impl FnMut(AddressedFact) -> AddressedFact) {
        for timer in &mut self.timers {
            *timer = image(*timer);
        }
        for (long, short) in &mut self.waits {
            *long = image(*long);
            *short = image(*short);
        }
        self.sort();
    }

    fn sort(&mut self) {
        self.timers.sort_unstable();
        self.waits.sort_unstable();
    }
}
