//! A search that runs on several workers: threads, processes or machines. Their memory adds up.
//!
//! **How the work is divided.** Each state belongs to one worker, chosen by a hash of what the state means
//! ([`dictionary`]). Only that worker stores the state and its transitions. Process 0 plans the same rounds as a search
//! on threads ([`super::breadth_first`]), and sends each as a command to all workers ([`coordinator`]). The workers
//! exchange successors and their numbers in a timely dataflow ([`dataflow`], [`round`]).
//!
//! **Why the numbers are the same.** All copies of the system number facts alike, so a state has the same choices in
//! the same order everywhere. The owner of a state receives all transitions of a round that lead to it, so it knows the
//! first one. All workers learn these first transitions, and their order gives the numbers. Whole states are compared,
//! not fingerprints, so the search is exact.
//!
//! **Fair components.** The workers together remove the states that lead to no cycle ([`trim`]). Process 0 then
//! receives only the states that the answer depends on ([`excerpt`]).

pub mod cluster;
pub mod connect;
mod coordinator;
mod dataflow;
mod dictionary;
mod excerpt;
mod round;
mod trim;
mod worker;

pub use cluster::{Cluster, Layout, Left, is_lost_connection};
pub use excerpt::Wanted;
