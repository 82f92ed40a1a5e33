//! Proves the goals of a program for every network and every input, or finds a counterexample.
//!
//! The proofs themselves come from the crate `prover`. Here, [`question`] runs the scheduler,
//! [`proof`] interprets its result, and [`view`] puts that into words. [`certificate`] saves the
//! solver's queries, which [`recheck`] checks again later.
//!
//! The program's *own instance* is the network and the inputs in its files. A *story* is the
//! prover's account of a failed proof, such as a counterexample to induction, and need not be a
//! real run.

mod answer;
mod certificate;
pub mod proof;
pub mod question;
pub mod recheck;
pub mod view;
