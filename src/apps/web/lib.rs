//! The page of `watershed serve`, on which people edit a program and step through its runs.
//!
//! The [`server`] keeps no state. Each request of the [`page`] contains the whole program and
//! schedule, and a new process answers it. [`watershed::page`] has what that process does.

mod connections;
mod http;
pub mod page;
pub mod server;
mod worker;
