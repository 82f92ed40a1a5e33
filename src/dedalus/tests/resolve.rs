//! Tests the resolver: all diagnostics E02 to E05, and the resolved programs.

mod corpus;
mod explanations;
mod lattices;
mod locations;
mod mistakes;
mod programs;
mod reading;
mod renaming;
mod rewording;
mod rules;
mod surprises;
