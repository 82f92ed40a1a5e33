//! A program as a [`search::system::System`] (semantics §2).
//!
//! [`local`] takes the steps of single nodes, and [`asynchronous`] connects the nodes by a network.

pub mod asynchronous;
pub(crate) mod cache;
pub mod local;
pub mod network;
