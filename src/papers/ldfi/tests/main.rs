//! Tests synchronous runs with faults, and their explanations. The search is compared with all
//! fault sets in `tests/differential/fault_injection.rs`.
#![allow(clippy::disallowed_methods)]

mod explanations;
mod molly_dialect;
mod rounds;
mod running;
