//! Tests the library as other programs use it.

mod checker;
mod codes;
mod election;
mod races;
mod runtime_errors;
