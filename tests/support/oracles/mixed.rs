//! A second implementation of the language, for the programs of `generators::mixed`. It has its own
//! syntax trees, evaluator and search, and gives shorthands their meaning without expanding them.

pub mod connections;
pub mod enumerate;
pub mod evaluate;
pub mod judge;
pub mod network_wide;
pub mod print;
pub mod program;
