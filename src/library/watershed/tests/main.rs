//! Tests the library as other programs use it.

mod checker;
mod election;
mod races;
mod runtime_errors;
