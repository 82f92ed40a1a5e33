//! A search that runs on several workers: threads, processes or machines. Their memory adds up.
//!
//! **How the work is divided.** Each state belongs to one worker, usually the one that found it ([`balance`]). Only that
//! worker stores the state and its transitions. To learn whether a successor is new, a worker sends only its fingerprint
//! to a [`directory`] that all workers share. Process 0 plans the same rounds as a search on threads
//! ([`search::explore::breadth_first`]), and sends each as a command to all workers ([`coordinator`]). The workers exchange
//! fingerprints and numbers in a timely dataflow ([`dataflow`], [`round`]), and work [`ahead`] while they wait.
//!
//! **Why the numbers are the same.** All copies of the system number facts alike, so a state has the same choices in
//! the same order everywhere. The home of a fingerprint receives all transitions of a round that lead to its state, so
//! it knows the first one. All workers learn these first transitions, and their order gives the numbers. This holds
//! unless two states have the same fingerprint, which has a probability below 10⁻¹⁹.
//!
//! **Fair components.** The workers together remove the states that lead to no cycle ([`trim`]). Process 0 then
//! receives only the states that the answer depends on ([`excerpt`]).
//!
//! The search for `never` divides its states in another way ([`store`]).
//!
//! This is a crate of its own, so that a build without `timely` shares all other crates with a build that has it.

mod ahead;
mod balance;
mod cluster;
pub mod connect;
mod coordinator;
mod dataflow;
mod dictionary;
mod directory;
mod excerpt;
mod round;
mod searcher;
mod store;
mod trim;
mod worker;

pub use cluster::{Cluster, Layout, Left, is_lost_connection};
pub use excerpt::Wanted;
pub use searcher::Workers;
pub use store::Shared;
