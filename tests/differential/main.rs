//! Compares fast code with the oracles of `tests/support`, on the corpus and on random programs.
//!
//! Cargo runs one test executable after another, so the long campaigns share this one to keep all
//! cores busy. `cargo test --test differential liveness::` runs the tests of `liveness.rs`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr
)]

// The allocator of the command saves these tests a tenth of their time.
use allocator as _;

mod answer_sets;
mod benchmark_families;
mod confluent_outputs;
mod conform;
mod connections;
mod consistency_models;
mod coordination;
mod corpus;
mod datalog_model;
mod decisions;
mod declarations;
mod drive;
mod evaluators;
mod fault_injection;
mod keyed;
mod listed_outcomes;
mod liveness;
mod mixed;
mod one_run;
mod other_questions;
mod proofs;
mod protocols;
mod random_programs;
mod reclaim;
mod renaming;
mod rendering;
mod replicated_types;
mod rewrites;
mod short_forms;
mod simulation;
mod unknowns;
