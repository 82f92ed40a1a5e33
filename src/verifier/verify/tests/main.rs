//! Tests verdicts, reductions and Datalog models on small programs. The long random campaigns are
//! in `tests/differential`.
#![allow(clippy::disallowed_methods, clippy::print_stdout)]

mod datalog_model;
mod hardness_constructions;
mod liveness_attempts;
mod reading;
mod reductions;
mod stratified_model;
