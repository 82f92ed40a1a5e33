//! A program as a transition system (semantics §2), without partial-order or symmetry reduction.
//!
//! - [`local`] takes the steps of single nodes.
//! - [`network`] stores the messages in flight, and lists the ways to deliver them.
//! - [`asynchronous`] combines both into a [`search::system::System`], and adds faults, inputs,
//!   timers and the observers of global properties.
//!
//! Nearly everything here is *interned*: a table stores each distinct local state, buffer or set of
//! facts once, and a 32-bit number, or *word*, stands for it. A global state is a short list of
//! words, as with SPIN's collapse compression, and most transitions need only cache lookups.

pub mod asynchronous;
pub mod cache;
pub mod local;
pub mod network;
