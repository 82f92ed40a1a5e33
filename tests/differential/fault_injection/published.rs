//! The published table of lineage-driven fault injection, and all fault sets of its rows.

mod exhaustive;
mod rows;
mod table;
