//! Witnesses: runs that are given as a schedule. This crate simulates runs, shortens them, explains them and writes them
//! to files. It executes runs with [`semantics`] alone.

pub mod file;
pub mod hold;
pub mod provenance;
pub mod reorder;
pub mod run;
pub mod shrink;
pub mod why;
