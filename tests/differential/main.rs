//! Combines all tests of the package into one executable. This saves time, because linking an
//! executable takes seconds. The tests also run in parallel.
//!
//! `cargo test syntax::` runs the tests of `syntax.rs`.
#![allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    clippy::print_stdout,
    clippy::print_stderr
)]

mod analysis;
mod answer_sets;
mod artifacts;
mod attempts;
mod book;
mod browser;
mod cases;
mod cli;
mod conform;
mod consistency;
mod constructions;
mod coordination;
mod coordination_cost;
mod corpus;
mod distributed;
mod editing;
mod eval;
mod fair;
mod faults;
mod features;
mod flow;
mod fuzz_corpus;
mod generators;
mod instances;
mod levels;
mod library;
mod loading;
mod lsp;
mod mixed;
mod packaging;
mod pages {
    pub mod commands;
    pub mod links;
}
mod pairs;
mod proofs;
mod properties;
mod protocols;
mod races;
mod readme;
mod reclaim;
mod reduction;
mod rendering;
mod replicated;
mod resolve;
mod sampling;
mod seeds;
mod serve;
mod syntax;
mod theorem;
mod theories;
mod traces;
mod unknowns;
mod unreduced;
mod witness;
