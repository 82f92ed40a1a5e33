//! Shrinks, explains and saves *witnesses*: concrete runs, such as counterexamples, that
//! back up a verdict.
//!
//! A run is given by its schedule, which says which node takes each step and what it receives. An
//! infinite run is a *lasso*: a finite *stem*, and then a loop that repeats forever. This crate
//! executes runs through [`semantics`], and depends on no search.
//!
//! | Module | Purpose |
//! |---|---|
//! | [`shrink`] | minimizes a schedule |
//! | [`narrow`], [`decision`] | make the two runs of a divergence differ in one choice |
//! | [`provenance`] | finds the rules that derive a fact from others, or fail to |
//! | [`trace`] | picks the steps and reasons that a reader needs |
//! | [`mod@file`] | writes, reads and checks witness files |

mod allowance;
pub mod decision;
pub mod file;
pub mod narrow;
pub mod provenance;
pub mod senders;
pub mod shrink;
pub mod trace;
pub mod unblock;
