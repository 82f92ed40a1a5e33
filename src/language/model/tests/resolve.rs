//! Tests the resolver: all diagnostics E02 to E05, and the resolved programs.

mod explanations;
mod lattices;
mod locations;
mod mistakes;
mod programs;
mod reading;
mod rewording;
mod role_sizes;
mod rules;
mod warnings;
