//! The published table of lineage-driven fault injection, and all fault sets of its rows.
//!
//! These tests evaluate circuits many million times. They belong to this crate because it is optimized.

mod exhaustive;
mod rows;
mod table;
