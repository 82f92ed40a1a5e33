//! The messages in flight, and the ways to deliver them (semantics §2).
//!
//! A node's *buffer* holds the messages in flight to it. A *delivery* splits a buffer into an
//! *inbox*, which is the set of facts that the node receives in its step, and the rest. Buffers and
//! inboxes are interned.
//!
//! A program that resends messages has unbounded buffers. A message is *pumped* if some loop
//! returns to the same local states with more copies of it in flight. Once a search has found such
//! a loop, the message is counted only up to a *cap*, and ω ([`search::system::OMEGA`]) stands for
//! any greater count. A buffer with ω is *saturated*.
//!
//! - [`unordered`] has buffers that are multisets, and the argument why ω loses no runs.
//! - [`fifo`] has the same for ordered channels, and [`lanes`] assigns messages to these channels.
//! - [`traffic`] puts both kinds of buffers behind one interface.
//! - [`deliveries`] has what both need to list deliveries.
//! - [`causal`] and [`durations`] remember the orders that reach across the buffers of several
//!   nodes.

pub(crate) mod causal;
pub(super) mod deliveries;
pub mod durations;
pub(crate) mod fifo;
pub(super) mod lanes;
pub mod traffic;
pub(crate) mod unordered;

pub use crate::eval::store::AddressedFact;
use search::system::BufferId;

/// The maximum number of deliveries to list for one buffer. If a buffer allows more, the search
/// ends with [`semantics::budget::Bound::Transitions`].
pub const MAX_DELIVERIES: u64 = 1 << 20;

/// The buffer without messages, on both kinds of network.
pub const EMPTY_BUFFER: BufferId = BufferId(0);

/// The inbox of an idle step, on both kinds of network.
pub const EMPTY_INBOX: u32 = 0;
