//! Witnesses: runs that are given as a schedule. This crate simulates runs, shortens them, explains
//! them and writes them to files, and it reads the logs of real systems. It executes runs with
//! [`semantics`] alone.

pub mod file;
pub mod provenance;
pub mod reorder;
pub mod run;
pub mod shrink;
pub mod trace;
pub mod why;
