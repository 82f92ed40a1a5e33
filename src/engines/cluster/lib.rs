//! A search that runs on several workers: threads, processes or machines. Their memory adds up.
//!
//! Process 0 expands all states, and the workers store and compare them ([`store`]). They exchange
//! requests and replies in a timely dataflow ([`dataflow`]). So more machines let a search grow
//! larger, but they do not make it faster. They do speed up independent work ([`remote`]).
//!
//! This is a crate of its own, so that a build without `timely` shares all other crates with a
//! build that has it.

mod cluster;
pub mod connect;
mod dataflow;
mod remote;
mod store;

pub use cluster::{Cluster, EarlyExit, Layout, is_lost_connection};
pub use remote::RequestHandler;
pub use store::Workers;
