//! Proves the goals of a program for every network and every input, or finds a counterexample.

pub(crate) mod grounds;
pub mod proof;
pub mod question;
pub mod recheck;
pub mod view;
