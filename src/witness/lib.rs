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
//! | [`reorder`] | moves deliveries within a run, to isolate a race |
//! | [`provenance`], [`why`] | find out why a fact holds, or why it does not |
//! | [`trace`] | picks the steps and reasons that a reader needs |
//! | [`mod@file`] | writes, reads and checks witness files |

pub mod file;
pub mod provenance;
pub mod reorder;
pub mod shrink;
pub mod trace;
pub mod unblock;
pub mod why;
