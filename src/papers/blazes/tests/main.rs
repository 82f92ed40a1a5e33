//! Tests the labels of dataflows and the cost of coordination. The rewrites are checked by searches
//! in `tests/differential/coordination.rs`.
#![allow(clippy::disallowed_methods, clippy::print_stdout)]

mod coordination_cost;
mod flow;
