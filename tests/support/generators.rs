//! Generators of random programs. The same seed always gives the same program.
//!
//! Some tests name the seed that reveals a deliberate bug, and quotas are exact for the default
//! seeds. So if you change the random draws of a generator, expect to update its tests.
//!
//! Most generators write text. Those that build a [`model::Model`] can also [`shrink`] a program
//! that fails.

pub mod connections;
pub mod counting;
pub mod edge_cases;
pub mod event_logs;
pub mod general;
pub mod guarantees;
pub mod guarded;
pub mod keyed;
pub mod lattices;
pub mod liveness;
pub mod local_steps;
pub mod mixed;
pub mod model;
pub mod outcomes;
pub mod overwriting;
pub mod proof_samples;
pub mod protocols;
pub mod replicas;
pub mod retries;
pub mod role_sizes;
pub mod rounds;
pub mod seals;
pub mod services;
pub mod short_forms;
pub mod shrink;
pub mod stores;
pub mod unknowns;

/// A ring that scrambles numbers, with more states than fit into memory. `bad` never holds, and
/// there is no property yet.
pub const HUGE_RING: &str = "nodes r[4]; serial; start()@1; n(#R, 0)@1 :- r(#R, R);
    next(#r1, r2); next(#r2, r3); next(#r3, r4); next(#r4, r1);
    m(#R, 1)@async :- start(), next(R); m(#R, (X + N + 1) % 23)@async :- m(X), n(N), next(R);
    n((3 * N + X) % 23)@next :- m(X), n(N); n(N)@next :- n(N), notin m(_); bad() :- n(23);";
