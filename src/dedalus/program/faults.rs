//! The faults of a step, and limits on the faults of a run (semantics §5).

use super::{NodeId, Program};
use serde::{Deserialize, Serialize};

/// A fault of a step (semantics §5).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Fault {
    /// What the step sends to this node is lost.
    Omission(NodeId),
    /// What the step sends to this node is doubled.
    Duplication(NodeId),
    /// The node loses what it carries to its next step, and starts again.
    Restart,
    /// The node stops after the step, and what the step sends to other nodes is lost.
    Crash,
}

impl Fault {
    /// Formats the fault as in a schedule.
    pub fn show(self, program: &Program) -> String {
        match self {
            Fault::Omission(to) => format!("omission {}", program.show_node(to)),
            Fault::Duplication(to) => format!("duplication {}", program.show_node(to)),
            Fault::Restart => "restart".to_string(),
            Fault::Crash => "crash".to_string(),
        }
    }
}

/// The maximum number of faults of each kind in one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct FaultLimits {
    /// Messages that one node sends another in one step, and that are lost.
    pub omissions: u32,
    /// Nodes that stop.
    pub crashes: u32,
    /// Nodes that lose what they carry to their next step, and start again.
    pub restarts: u32,
    /// Messages that one node sends another in one step, and that are doubled.
    pub duplications: u32,
    /// The nodes whose steps can have faults. `None` if all nodes can fail.
    pub nodes: Option<Vec<NodeId>>,
    /// The channels on which messages can be lost, each as its sender and its addressee. `None` if these are all
    /// channels.
    pub lossy: Option<Vec<(NodeId, NodeId)>>,
}

impl FaultLimits {
    /// Returns whether a run can have a fault.
    pub fn allow_any(&self) -> bool {
        self.omissions + self.crashes + self.restarts + self.duplications > 0
            && self.nodes.as_ref().is_none_or(|nodes| !nodes.is_empty())
    }

    /// Returns whether a message from one node to another can be lost.
    pub fn can_lose(&self, from: NodeId, to: NodeId) -> bool {
        let is_lossy = self.lossy.as_ref().is_none_or(|lossy| lossy.contains(&(from, to)));
        self.omissions > 0 && from != to && self.allow(from) && is_lossy
    }

    /// Returns whether a step of this node can have faults.
    pub fn allow(&self, node: NodeId) -> bool {
        self.nodes.as_ref().is_none_or(|nodes| nodes.contains(&node))
    }
}

impl Program {
    /// Returns whether a node still has the facts of a relation after a restart.
    pub fn is_durable(&self, relation: super::RelationId) -> bool {
        self.durable.contains(&relation)
    }
}
