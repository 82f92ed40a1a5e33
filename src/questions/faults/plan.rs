//! Faults in asynchronous runs, and *plans*: sets of faults for one run. Plans are listed by size, smallest first.
//!
//! A fault happens in one local step of one node, its *turn*. This is either the first step of the node, or a later
//! step that the schedule chooses. These cases differ, because a later fault is a message of the node to itself
//! ([`super::lossy`]). No message can arrive in a first step.

use dedalus::program::NodeId;
use std::collections::BTreeSet;

/// A fault in a local step of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fault {
    /// All messages that the node sends to another node in this step are lost.
    Omission {
        /// The sender.
        from: NodeId,
        /// The addressee, which is another node.
        to: NodeId,
    },
    /// All messages that the node sends to other nodes in this step and later are lost.
    Crash {
        /// The node that crashes.
        node: NodeId,
    },
    /// The facts that the node would carry to the next step are lost.
    Restart {
        /// The node that restarts.
        node: NodeId,
    },
    /// All messages that the node sends to another node in this step arrive twice.
    Duplication {
        /// The sender.
        from: NodeId,
        /// The addressee, which is another node.
        to: NodeId,
    },
}

/// The local step of the node in which a fault happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Turn {
    /// The first step.
    First,
    /// A later step, which the schedule chooses.
    Later,
}

/// A fault and its turn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Planned {
    /// The fault.
    pub fault: Fault,
    /// The turn in which it happens.
    pub turn: Turn,
}

/// The maximum number of faults of each kind in one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Tolerance {
    /// The maximum number of omissions.
    pub omissions: usize,
    /// The maximum number of nodes that crash.
    pub crashes: usize,
    /// The maximum number of restarts.
    pub restarts: usize,
    /// The maximum number of duplications.
    pub duplications: usize,
}

/// The faults of one run, sorted. If a plan contains the same fault twice, it happens in two steps. It may also happen
/// twice in one step, which has the same effect as once.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Plan {
    /// The faults with their turns.
    pub planned: Vec<Planned>,
}

impl Fault {
    /// Returns the node in whose step the fault happens.
    pub fn node(self) -> NodeId {
        match self {
            Fault::Omission { from, .. } | Fault::Duplication { from, .. } => from,
            Fault::Crash { node } | Fault::Restart { node } => node,
        }
    }
}

impl Tolerance {
    /// Returns the maximum number of faults in one run.
    pub fn total(&self) -> usize {
        let kinds = [self.omissions, self.crashes, self.restarts, self.duplications];
        kinds.into_iter().fold(0, usize::saturating_add)
    }

    fn of(&self, fault: Fault) -> usize {
        match fault {
            Fault::Omission { .. } => self.omissions,
            Fault::Crash { .. } => self.crashes,
            Fault::Restart { .. } => self.restarts,
            Fault::Duplication { .. } => self.duplications,
        }
    }

    /// Returns every allowed fault with each turn, in order. `channels` has the pairs of different nodes such that the
    /// first node may send to the second.
    fn single(&self, nodes: usize, channels: &BTreeSet<(NodeId, NodeId)>) -> Vec<Planned> {
        let ends = || channels.iter().copied();
        let all = || (0..nodes as u32).map(NodeId);
        let omissions = ends().map(|(from, to)| Fault::Omission { from, to });
        let crashes = all().map(|node| Fault::Crash { node });
        let restarts = all().map(|node| Fault::Restart { node });
        let duplications = ends().map(|(from, to)| Fault::Duplication { from, to });
        let faults = omissions.chain(crashes).chain(restarts).chain(duplications);
        let allowed = faults.filter(|&fault| self.of(fault) > 0);
        allowed.flat_map(|fault| [Turn::First, Turn::Later].map(|turn| Planned { fault, turn })).collect()
    }

    /// Calls `meet` for each allowed plan with exactly `size` faults, in order, until `meet` returns false. `single`
    /// has the faults of plans with size 1. Returns false if `meet` did.
    fn of_size(&self, single: &[Planned], size: usize, meet: &mut dyn FnMut(Plan) -> bool) -> bool {
        fn grow(
            of: &Tolerance,
            single: &[Planned],
            size: usize,
            plan: &mut Plan,
            meet: &mut dyn FnMut(Plan) -> bool,
        ) -> bool {
            if plan.planned.len() == size {
                return meet(plan.clone());
            }
            for (at, &next) in single.iter().enumerate() {
                if plan.takes(of, next) {
                    plan.planned.push(next);
                    let on = grow(of, &single[at..], size, plan, meet);
                    plan.planned.pop();
                    if !on {
                        return false;
                    }
                }
            }
            true
        }
        grow(self, single, size, &mut Plan::default(), meet)
    }

    /// Calls `meet` for each allowed plan, until `meet` returns false. Smaller plans come first, and plans of one size
    /// in order.
    pub fn plans(&self, nodes: usize, channels: &BTreeSet<(NodeId, NodeId)>, meet: &mut dyn FnMut(Plan) -> bool) {
        let single = self.single(nodes, channels);
        for size in 0..=self.total() {
            let mut any = false;
            let on = self.of_size(&single, size, &mut |plan| {
                any = true;
                meet(plan)
            });
            // If there is no plan of this size, there is no larger plan.
            if !on || !any {
                return;
            }
        }
    }
}

impl Plan {
    /// Returns whether one more fault can be added. A node crashes only once, and the same fault happens only once in a
    /// first step.
    fn takes(&self, of: &Tolerance, next: Planned) -> bool {
        let same_kind = |other: &&Planned| std::mem::discriminant(&other.fault) == std::mem::discriminant(&next.fault);
        let again = |other: &Planned| {
            let once = matches!(next.fault, Fault::Crash { .. }) || next.turn == Turn::First;
            other.fault == next.fault && once && (other.turn == next.turn || matches!(next.fault, Fault::Crash { .. }))
        };
        self.planned.iter().filter(same_kind).count() < of.of(next.fault) && !self.planned.iter().any(again)
    }

    /// Returns the plan with other nodes: `of` maps each node to its replacement.
    #[must_use]
    pub fn exchanged(&self, of: impl Fn(NodeId) -> NodeId) -> Plan {
        let fault = |fault| match fault {
            Fault::Omission { from, to } => Fault::Omission { from: of(from), to: of(to) },
            Fault::Crash { node } => Fault::Crash { node: of(node) },
            Fault::Restart { node } => Fault::Restart { node: of(node) },
            Fault::Duplication { from, to } => Fault::Duplication { from: of(from), to: of(to) },
        };
        let mut planned: Vec<Planned> =
            self.planned.iter().map(|planned| Planned { fault: fault(planned.fault), ..*planned }).collect();
        planned.sort_unstable();
        Plan { planned }
    }

    /// Returns whether this plan contains all faults of `other`, at least as often.
    pub fn covers(&self, other: &Plan) -> bool {
        let count = |plan: &Plan, one: &Planned| plan.planned.iter().filter(|planned| *planned == one).count();
        other.planned.iter().all(|one| count(self, one) >= count(other, one))
    }

    /// Returns the nodes that crash.
    pub fn crashed(&self) -> impl Iterator<Item = NodeId> + '_ {
        let crash = |planned: &Planned| if let Fault::Crash { node } = planned.fault { Some(node) } else { None };
        self.planned.iter().filter_map(crash)
    }
}

#[cfg(test)]
mod tests {
    use super::{Plan, Tolerance};
    use dedalus::program::NodeId;
    use std::collections::BTreeSet;

    fn sizes(tolerance: Tolerance, nodes: usize) -> Vec<usize> {
        let ids = || (0..nodes as u32).map(NodeId);
        let channels: BTreeSet<_> = ids().flat_map(|a| ids().map(move |b| (a, b))).filter(|(a, b)| a != b).collect();
        let mut sizes = Vec::new();
        let mut seen = BTreeSet::new();
        tolerance.plans(nodes, &channels, &mut |plan: Plan| {
            sizes.push(plan.planned.len());
            assert!(seen.insert(plan), "a plan twice");
            true
        });
        sizes
    }

    #[test]
    fn every_plan_comes_once_and_smaller_ones_first() {
        let count = |tolerance, nodes| {
            let sizes = sizes(tolerance, nodes);
            assert!(sizes.is_sorted());
            sizes.len()
        };
        assert_eq!(count(Tolerance::default(), 3), 1);
        assert_eq!(count(Tolerance { omissions: 1, ..Tolerance::default() }, 3), 1 + 12);
        // Two omissions: any two of twelve, or one of the six later ones twice.
        assert_eq!(count(Tolerance { omissions: 2, ..Tolerance::default() }, 3), 1 + 12 + 66 + 6);
        // Each node crashes at most once, in its first step or later.
        assert_eq!(count(Tolerance { crashes: 5, ..Tolerance::default() }, 2), 1 + 4 + 4);
        assert_eq!(count(Tolerance { restarts: 1, duplications: 1, ..Tolerance::default() }, 2), 1 + 8 + 16);
    }
}
