//! Compares lineage-driven fault injection with simulations of all fault sets.

mod circuits;
mod completeness;
mod published;
