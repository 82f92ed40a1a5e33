//! Fault specifications, and the fault sets that they allow.

use dedalus::program::NodeId;
use std::collections::BTreeSet;

/// The effect of a crash on a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum CrashMode {
    /// From the round of the crash on, everything that the node sends to others is lost. It
    /// continues to compute and to receive messages. Molly does the same.
    #[default]
    LosesSends,
    /// From the round of the crash on, the node takes no steps. Observer rules see its last step.
    Stops,
}

impl CrashMode {
    /// Returns the name that the command line uses.
    pub fn name(self) -> &'static str {
        match self {
            CrashMode::LosesSends => "sends",
            CrashMode::Stops => "stop",
        }
    }
}

/// The limits ⟨EOT, EFF, crashes⟩ of Molly: the *end of time*, the *end of finite failures*, and
/// the number of crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Specification {
    /// The last round, whose outcome is judged (EOT). At least 1.
    pub eot: u64,
    /// Messages may be lost if they are sent before this round (EFF). At most `eot`.
    pub eff: u64,
    /// Maximum number of nodes that crash. Each crashes in a round from 1 to EOT − 1.
    pub crashes: usize,
    /// The effect of a crash.
    pub crash_mode: CrashMode,
}

/// The loss of all messages from one node to another in one round. Omissions are ordered by round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Omission {
    /// The round in which the messages are sent.
    pub time: u64,
    /// The sender.
    pub from: NodeId,
    /// The addressee, which is another node.
    pub to: NodeId,
}

/// A crash of a node. Crashes are ordered by round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Crash {
    /// The first round that the crash affects.
    pub time: u64,
    /// The node that crashes.
    pub node: NodeId,
}

/// A single fault. Omissions are ordered before crashes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum RoundFault {
    /// Messages are lost.
    Omission(Omission),
    /// A node crashes.
    Crash(Crash),
}

/// Faults that happen in the same run. Each node crashes at most once.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FaultSet {
    faults: BTreeSet<RoundFault>,
}

impl Specification {
    /// Returns all single faults that the specification allows, in order.
    pub fn faults(&self, nodes: usize) -> Vec<RoundFault> {
        let nodes = || (0..nodes as u32).map(NodeId);
        let mut faults = Vec::new();
        for time in 1..self.eff {
            for from in nodes() {
                faults.extend(
                    nodes()
                        .filter(|&to| to != from)
                        .map(|to| RoundFault::Omission(Omission { time, from, to })),
                );
            }
        }
        if self.crashes > 0 {
            for time in 1..self.eot {
                faults.extend(nodes().map(|node| RoundFault::Crash(Crash { time, node })));
            }
        }
        faults
    }

    /// Returns whether the specification allows a fault set.
    pub fn allows(&self, faults: &FaultSet, nodes: usize) -> bool {
        let allowed: BTreeSet<RoundFault> = self.faults(nodes).into_iter().collect();
        let crashed: Vec<NodeId> = faults.crashes().map(|crash| crash.node).collect();
        let distinct: BTreeSet<NodeId> = crashed.iter().copied().collect();
        faults.faults.is_subset(&allowed)
            && crashed.len() == distinct.len()
            && crashed.len() <= self.crashes
    }
}

impl FaultSet {
    /// Creates a set of faults.
    pub fn new(faults: impl IntoIterator<Item = RoundFault>) -> Self {
        FaultSet { faults: faults.into_iter().collect() }
    }

    /// Creates the empty set, for a failure-free run.
    pub fn none() -> Self {
        Self::default()
    }

    /// Iterates over the faults in order.
    pub fn iter(&self) -> impl Iterator<Item = RoundFault> + '_ {
        self.faults.iter().copied()
    }

    /// Returns the number of faults.
    pub fn len(&self) -> usize {
        self.faults.len()
    }

    /// Returns whether the set is empty, so that the run is failure-free.
    pub fn is_empty(&self) -> bool {
        self.faults.is_empty()
    }

    /// Returns whether `other` contains all faults of this set.
    pub fn is_subset(&self, other: &FaultSet) -> bool {
        self.faults.is_subset(&other.faults)
    }

    /// Returns a copy without one fault.
    #[must_use]
    pub fn without(&self, fault: RoundFault) -> FaultSet {
        FaultSet::new(self.iter().filter(|&other| other != fault))
    }

    /// Iterates over the omissions in order.
    pub fn omissions(&self) -> impl Iterator<Item = Omission> + '_ {
        self.iter().filter_map(|fault| {
            if let RoundFault::Omission(omission) = fault { Some(omission) } else { None }
        })
    }

    /// Iterates over the crashes in order.
    pub fn crashes(&self) -> impl Iterator<Item = Crash> + '_ {
        self.iter().filter_map(|fault| {
            if let RoundFault::Crash(crash) = fault { Some(crash) } else { None }
        })
    }

    /// Returns whether `node` crashes in round `time` or earlier.
    pub fn crashed(&self, node: NodeId, time: u64) -> bool {
        self.crashes().any(|crash| crash.node == node && crash.time <= time)
    }

    /// Returns whether messages from `from` to `to` in round `time` are lost. Messages of a node to
    /// itself are never lost.
    pub fn loses(&self, from: NodeId, to: NodeId, time: u64) -> bool {
        from != to
            && (self.crashed(from, time)
                || self.faults.contains(&RoundFault::Omission(Omission { time, from, to })))
    }
}
