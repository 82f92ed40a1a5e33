//! The faults of a step, and limits on the faults of a run (semantics §5).

use super::{LocatedFact, NodeId, Program};
use itertools::Itertools;
use serde::{Deserialize, Serialize};

/// A fault of a step (semantics §5).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fault {
    /// Messages that the step sends to this node are lost.
    Omission(NodeId, AffectedMessages),
    /// Messages that the step sends to this node are duplicated.
    Duplication(NodeId, AffectedMessages),
    /// The node loses its state and its timers, unless they are `durable`, and starts again.
    Restart,
    /// The node stops after the step, and messages that the step sends to other nodes are lost.
    Crash(AffectedMessages),
}

/// The kinds of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FaultKind {
    /// Messages are lost.
    Omission,
    /// A node stops.
    Crash,
    /// A node starts again.
    Restart,
    /// Messages are duplicated.
    Duplication,
    /// A connection breaks. This is no [`Fault`] of a step, but the
    /// [input](Program::is_disconnect) of one.
    Disconnect,
}

impl FaultKind {
    /// All kinds.
    pub const ALL: [FaultKind; 5] = [
        FaultKind::Omission,
        FaultKind::Crash,
        FaultKind::Restart,
        FaultKind::Duplication,
        FaultKind::Disconnect,
    ];

    /// Returns whether a program with connections, or one without, can have such a fault.
    pub fn applies(self, has_connections: bool) -> bool {
        match self {
            FaultKind::Omission | FaultKind::Duplication => !has_connections,
            FaultKind::Crash | FaultKind::Restart => true,
            FaultKind::Disconnect => has_connections,
        }
    }

    /// Returns the option that limits such faults.
    pub fn option(self) -> &'static str {
        match self {
            FaultKind::Omission => "--omissions",
            FaultKind::Crash => "--crashes",
            FaultKind::Restart => "--restarts",
            FaultKind::Duplication => "--duplications",
            FaultKind::Disconnect => "--disconnects",
        }
    }

    /// Returns its name in schedules and answers.
    pub fn name(self) -> &'static str {
        match self {
            FaultKind::Omission => "omission",
            FaultKind::Crash => "crash",
            FaultKind::Restart => "restart",
            FaultKind::Duplication => "duplication",
            FaultKind::Disconnect => "disconnect",
        }
    }
}

/// The messages that a fault loses or duplicates.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AffectedMessages {
    /// All that the fault can affect.
    All,
    /// Only these, sorted.
    Only(Vec<LocatedFact>),
}

impl AffectedMessages {
    fn contains(&self, message: &LocatedFact) -> bool {
        match self {
            AffectedMessages::All => true,
            AffectedMessages::Only(messages) => messages.contains(message),
        }
    }

    /// Formats the list that follows a fault in a schedule. It is left out if all are affected.
    fn show(&self, program: &Program) -> String {
        let AffectedMessages::Only(messages) = self else { return String::new() };
        format!("{{{}}}", messages.iter().map(|message| message.show(program)).join(", "))
    }
}

impl Fault {
    /// Formats the fault as in a schedule.
    pub fn show(&self, program: &Program) -> String {
        let name = self.kind().name();
        match self {
            Fault::Omission(to, affected) | Fault::Duplication(to, affected) => {
                format!("{name} {}{}", program.show_node(*to), affected.show(program))
            }
            Fault::Restart => name.to_string(),
            Fault::Crash(lost) => format!("{name}{}", lost.show(program)),
        }
    }

    /// Returns its kind.
    pub fn kind(&self) -> FaultKind {
        match self {
            Fault::Omission(..) => FaultKind::Omission,
            Fault::Duplication(..) => FaultKind::Duplication,
            Fault::Restart => FaultKind::Restart,
            Fault::Crash(_) => FaultKind::Crash,
        }
    }

    /// Returns whether this is a crash.
    pub fn is_crash(&self) -> bool {
        matches!(self, Fault::Crash(_))
    }

    /// Returns whether the fault loses a message that its step sends to another node.
    pub fn loses(&self, message: &LocatedFact) -> bool {
        match self {
            Fault::Omission(to, lost) => *to == message.node && lost.contains(message),
            Fault::Crash(lost) => lost.contains(message),
            Fault::Duplication(..) | Fault::Restart => false,
        }
    }

    /// Returns whether the fault duplicates a message that its step sends to another node.
    pub fn duplicates(&self, message: &LocatedFact) -> bool {
        match self {
            Fault::Duplication(to, duplicated) => {
                *to == message.node && duplicated.contains(message)
            }
            Fault::Omission(..) | Fault::Crash(_) | Fault::Restart => false,
        }
    }
}

/// The maximum number of faults of each kind in one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FaultLimits {
    /// Each omission loses some of the messages that one node sends another in one step.
    pub omissions: u32,
    /// Nodes that stop.
    pub crashes: u32,
    /// Nodes that lose their volatile state and start again.
    pub restarts: u32,
    /// Each duplication duplicates some of the messages that one node sends another in one step.
    pub duplications: u32,
    /// Connections that break while both ends keep running.
    pub disconnects: u32,
    /// The nodes whose steps can have faults. `None` if all nodes can fail. A disconnect belongs to
    /// no node, so any connection can have one.
    pub nodes: Option<Vec<NodeId>>,
}

impl FaultLimits {
    /// Returns the limits that allow one fault of each of these kinds, at any node.
    pub fn one_of_each(kinds: &[FaultKind]) -> Self {
        FaultLimits::default().with_one_of_each(kinds)
    }

    /// Returns these limits, raised where necessary to allow one fault of each of these kinds.
    pub fn with_one_of_each(&self, kinds: &[FaultKind]) -> Self {
        let limit = |kind| self.max(kind).max(u32::from(kinds.contains(&kind)));
        FaultLimits {
            omissions: limit(FaultKind::Omission),
            crashes: limit(FaultKind::Crash),
            restarts: limit(FaultKind::Restart),
            duplications: limit(FaultKind::Duplication),
            disconnects: limit(FaultKind::Disconnect),
            nodes: self.nodes.clone(),
        }
    }

    /// Returns whether a run can have a fault.
    pub fn allow_any(&self) -> bool {
        let max_faults = self.omissions + self.crashes + self.restarts + self.duplications;
        let some_node_can_fail = self.nodes.as_ref().is_none_or(|nodes| !nodes.is_empty());
        (max_faults > 0 && some_node_can_fail) || self.disconnects > 0
    }

    /// Returns whether a message from one node to another can be lost.
    pub fn can_lose(&self, from: NodeId, to: NodeId) -> bool {
        self.omissions > 0 && from != to && self.allow_at(from)
    }

    /// Returns the maximum number of faults of a kind.
    pub fn max(&self, kind: FaultKind) -> u32 {
        match kind {
            FaultKind::Omission => self.omissions,
            FaultKind::Crash => self.crashes,
            FaultKind::Restart => self.restarts,
            FaultKind::Duplication => self.duplications,
            FaultKind::Disconnect => self.disconnects,
        }
    }

    /// Returns whether a step of this node can have faults.
    pub fn allow_at(&self, node: NodeId) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node))
    }
}

impl Program {
    /// Returns whether a node still has the facts of a relation after a restart.
    pub fn is_durable(&self, relation: super::RelationId) -> bool {
        self.durable.contains(&relation)
    }
}
