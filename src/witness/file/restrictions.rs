//! The restrictions on deliveries and steps that a witness file names.

use dedalus::program::{Order, Program};
use serde::Deserialize;

/// The restrictions on deliveries and steps under which the runs of a witness file were found.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Restrictions {
    network: Option<String>,
    serial: Vec<String>,
    drift: Option<u32>,
}

impl Restrictions {
    /// Reads them from a witness file. Without valid JSON there are none.
    pub fn read(text: &str) -> Self {
        serde_json::from_str(text).unwrap_or_default()
    }

    /// Returns the order of deliveries, if the file specifies one.
    pub fn order(&self) -> Option<Order> {
        Order::named(self.network.as_ref()?)
    }

    /// Returns the declarations of `program` that the runs of the file need not respect, such as `serial`.
    pub fn ignored(&self, program: &Program) -> Vec<&'static str> {
        let is_free = |node| program.is_serial(node) && !self.serial.contains(&program.show_node(node));
        let is_faster = program.delivery.drift.is_some_and(|drift| self.drift.is_none_or(|own| own > drift));
        let is_unordered = program.order == Order::Fifo && self.order() == Some(Order::Any);
        let declared =
            [("serial", program.node_ids().any(is_free)), ("drift", is_faster), ("fifo", is_unordered)].into_iter();
        declared.filter(|(_, is_ignored)| *is_ignored).map(|(name, _)| name).collect()
    }

    /// Replaces the restrictions of `program`, except for the order of deliveries.
    pub fn apply(&self, program: &mut Program) {
        let is_serial = |node| self.serial.contains(&program.show_node(node));
        let serial = program.node_ids().map(is_serial).collect::<Vec<bool>>();
        program.delivery.serial = if serial.contains(&true) { serial } else { Vec::new() };
        program.delivery.drift = self.drift;
    }
}
