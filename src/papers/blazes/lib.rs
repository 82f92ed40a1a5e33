//! Blazes: [`flow`] finds the anomalies of a dataflow, and [`coordinate`] adds the cheapest
//! coordination that removes them.

pub mod coordinate;
pub mod flow;
pub mod keywords;
