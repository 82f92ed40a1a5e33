//! The questions that Watershed answers about a program, with a module for each.
//!
//! [`check`] finds out whether the outcome depends on when messages arrive. The other questions build on it. All of
//! them use [`verify`], which reads programs and decides verdicts.

pub mod answer;
pub mod check;
pub mod conform;
pub mod coordinate;
pub mod equiv;
pub mod faults;
pub mod flow;
pub mod keywords;
pub mod prove;
pub mod reclaim;
pub mod reproduce;
pub mod rewrite;
pub mod sarif;
pub mod view;
