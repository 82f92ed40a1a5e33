//! Runs the `watershed` binary like a user, and checks its output and its exit codes.
//!
//! These tests read JSON, send signals or compare several commands. A test that only needs to see
//! what a command prints belongs in `tests/golden`.

mod adapters;
mod answers;
mod asynchronous_faults;
mod channels;
mod charts;
mod checkpoints;
mod classification;
mod conformance;
mod coordination;
mod corpus_schemas;
mod editing;
mod equivalence;
mod expand;
mod expectations;
mod explanations;
mod fault_options;
mod faults;
mod file_errors;
mod files;
mod flow;
mod generated_names;
mod html;
mod inconclusive;
mod invalid_input;
mod lattice_commands;
mod lattices;
mod limits;
mod newcomers;
mod pictures;
mod proofs;
mod reclamation;
mod refutations;
mod reproduce;
mod runs;
mod schemas;
mod shorthand_semantics;
mod unknowns;
mod witnesses;
