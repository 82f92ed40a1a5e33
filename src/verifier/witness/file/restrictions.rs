//! The assumptions under which the runs of a witness file were found: restrictions such as `fifo`,
//! `serial` and `drift`, and limits on faults.
//!
//! A file records them because command-line options can override what the program declares.

use dedalus::program::{DeliveryOrder, FaultLimits, Program};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The maximum number of faults of each kind in a run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FaultLimitsObject {
    /// The maximum number of omissions.
    pub omissions: u32,
    /// The maximum number of crashes.
    pub crashes: u32,
    /// The maximum number of restarts.
    pub restarts: u32,
    /// The maximum number of duplications.
    pub duplications: u32,
    /// The maximum number of disconnects. Left out if it is 0.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub disconnects: u32,
    /// The nodes whose steps can have faults. `null` if all can.
    pub faulty: Option<Vec<String>>,
}

fn is_zero(count: &u32) -> bool {
    *count == 0
}

impl FaultLimitsObject {
    /// Describes the limits of a program. Returns `None` if its runs have no faults.
    pub fn new(program: &Program) -> Option<Self> {
        if !program.faults.allow_any() {
            return None;
        }
        let FaultLimits {
            omissions, crashes, restarts, duplications, disconnects, ref nodes, ..
        } = program.faults;
        let faulty = nodes.as_ref().map(|nodes| program.show_nodes(nodes));
        Some(FaultLimitsObject { omissions, crashes, restarts, duplications, disconnects, faulty })
    }
}

/// The restrictions on deliveries and steps under which the runs of a witness file were found.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct WitnessRestrictions {
    network: Option<String>,
    /// Whether [`Self::order`] covers all messages.
    pub orders_all: bool,
    serial: Vec<String>,
    drift: Option<u32>,
    faults: Option<FaultLimitsObject>,
}

impl WitnessRestrictions {
    /// Reads the restrictions from the text of a witness file. Invalid JSON yields none.
    pub fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    /// Returns the order of deliveries, if the file specifies one.
    pub fn order(&self) -> Option<DeliveryOrder> {
        DeliveryOrder::named(self.network.as_ref()?)
    }

    /// Returns the declarations of `program` that the runs of the file need not respect, such as
    /// `serial`.
    pub fn ignored_declarations(&self, program: &Program) -> Vec<&'static str> {
        let mut ignored = Vec::new();
        if program.serial_nodes().any(|node| !self.serial.contains(&program.show_node(node))) {
            ignored.push("serial");
        }
        if let Some(declared) = program.delivery.drift
            && self.drift.is_none_or(|drift| drift > declared)
        {
            ignored.push("drift");
        }
        if self.order().is_some_and(|order| order < program.order) {
            ignored.push(program.order.name());
        }
        ignored
    }

    /// Returns the limits on the faults of the runs. A file that states none allows none.
    pub fn faults(&self, program: &Program) -> FaultLimits {
        let FaultLimitsObject { omissions, crashes, restarts, duplications, disconnects, faulty } =
            self.faults.clone().unwrap_or_default();
        let nodes = faulty.map(|names| {
            program.node_ids().filter(|&node| names.contains(&program.show_node(node))).collect()
        });
        FaultLimits { omissions, crashes, restarts, duplications, disconnects, nodes }
    }

    /// Replaces the restrictions of `program`, except for the order of deliveries.
    pub fn apply(&self, program: &mut Program) {
        let is_serial = |node| self.serial.contains(&program.show_node(node));
        let serial = program.node_ids().map(is_serial).collect::<Vec<bool>>();
        program.delivery.serial = if serial.contains(&true) { serial } else { Vec::new() };
        program.delivery.drift = self.drift;
    }
}
