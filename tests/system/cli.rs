//! Runs the `watershed` binary like a user, and checks its output and its exit codes.

mod answers;
mod bounds;
mod channels;
mod checkpoints;
mod conformance;
mod coordination;
mod corpus_schemas;
mod equivalence;
mod explanations;
mod faults;
mod file_errors;
mod files;
mod flow;
pub mod invocation;
mod lattices;
mod limits;
mod meanings;
mod merging;
mod mistakes;
mod newcomers;
mod pages;
mod pictures;
mod proofs;
mod questions;
mod reasons;
mod reclamation;
mod refutations;
mod reproduce;
mod runs;
mod schemas;
mod shorthands;
mod testing;
#[cfg(feature = "z3")]
mod unknowns;
mod witnesses;
