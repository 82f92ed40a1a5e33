//! Tests the evaluators on steps whose results are known. Searches need a verdict to be compared,
//! so their tests are in `src/verifier/verify/tests` and `tests/differential`.

mod large_steps;
mod local_steps;
mod stepping;
