//! Finds where a distributed program needs coordination, and adds it.
//!
//! This crate follows Peter Alvaro, Neil Conway, Joseph M. Hellerstein and David Maier, *Blazes:
//! Coordination Analysis for Distributed Programs* (ICDE 2014, <https://arxiv.org/abs/1309.3324>).
//! The paper offers two cures for a component whose output depends on the order of its messages.
//! *Ordering* delivers them in a total order. *Sealing* is usually cheaper: producers announce when
//! a partition of their data is complete, and the component waits only for that announcement.
//!
//! - [`flow`] (`watershed flow`) is the paper's analysis. It labels each stream of a dataflow graph
//!   with the anomalies that it may show, and suggests where to seal or order.
//! - [`coordinate`] (`watershed coordinate`) finds the cheapest declarations or rewrite with which
//!   the goals of a Dedalus program hold, and model-checks the result.
//! - [`keywords`] has the verdicts and other fixed words that both commands print.
//!
//! Neither of the first two modules depends on the other.

pub mod codes;
pub mod coordinate;
pub mod flow;
pub mod keywords;
