//! Generators of random programs. The same seed always gives the same program.
//!
//! Some tests name the seed that reveals a deliberate bug, and quotas are exact for the default
//! seeds. So if you change the random draws of a generator, expect to update its tests.
//!
//! Most generators write text. Those that build a [`model::Model`] can also [`shrink`] a program
//! that fails.

pub mod edge_cases;
pub mod event_logs;
pub mod general;
pub mod guarded;
pub mod keyed;
pub mod lattices;
pub mod liveness;
pub mod local_steps;
pub mod mixed;
pub mod model;
pub mod overwriting;
pub mod proof_samples;
pub mod protocols;
pub mod relays;
pub mod replicas;
pub mod retries;
pub mod rounds;
pub mod shrink;
pub mod stores;
pub mod symmetric;
pub mod unknowns;
