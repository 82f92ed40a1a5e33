//! The page of `watershed serve`, on which people edit a program and step through its runs.
//!
//! The [`server`] keeps no state. Each request of the [`page`] contains the whole program and
//! schedule, and a new process answers it. [`walk`] changes and replays the schedule with the
//! reference evaluator.

mod connections;
mod http;
pub mod offers;
pub mod page;
pub mod server;
mod state;
pub mod walk;
mod worker;
