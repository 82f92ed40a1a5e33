//! Tests lineage-driven fault injection. Runs are compared with the definition of a local step, and
//! searches with all fault sets.

mod asynchronous;
mod brute;
mod complete;
mod definition;
mod dialect;
mod published;
mod text;
mod unrolled;
mod why;

use crate::eval::random;
