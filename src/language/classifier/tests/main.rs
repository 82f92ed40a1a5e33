//! Tests the static analyses on program texts.
#![allow(clippy::print_stdout)]

mod classify;
mod dependency;
mod points_of_order;
mod polarity;
mod scale;
mod temporal_safety;
