//! What the tests of all crates share. `tests/README.md` says where the tests themselves are.
//!
//! Most of this crate is behind features, so that the tests of the parser compile in seconds.
#![allow(missing_docs, clippy::disallowed_methods, clippy::print_stdout, clippy::print_stderr)]

pub mod clock;
pub mod load;
pub mod repository;
pub mod seeds;

#[cfg(feature = "commands")]
pub mod command;
#[cfg(feature = "commands")]
pub mod editor;
#[cfg(feature = "commands")]
pub mod golden;

#[cfg(feature = "verify")]
pub mod campaign;
#[cfg(feature = "verify")]
pub mod cost;
#[cfg(feature = "verify")]
pub mod generators;
#[cfg(feature = "verify")]
pub mod oracles;
