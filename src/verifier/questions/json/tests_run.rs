//! The JSON object of `test`.

use crate::json::SpanObject;
use crate::keywords::{ProgramVerdict, TestResult, TestVerdict};
use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `test`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TestObject {
    /// The files and directories as the user wrote them.
    pub program: Vec<String>,
    /// `met` or `not-met`.
    pub verdict: TestVerdict,
    /// The result for each program.
    pub programs: Vec<TestedProgram>,
}

/// A program with its test result.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TestedProgram {
    /// The file of the program.
    pub file: String,
    /// `met`, `not-met`, or `none` if the program has no expectations.
    pub result: TestResult,
    /// `dedalus+`, `dedalus-s` or `dedalus`. `null` if the program has errors.
    pub class: Option<&'static str>,
    /// The verdict as in `check`, or `error`. `null` if all expectations are about faults in
    /// synchronous rounds.
    pub verdict: Option<ProgramVerdict>,
    /// The number of states of the instance. `null` if it was not explored.
    pub states: Option<usize>,
    /// The number of transitions of the instance. `null` if it was not explored.
    pub transitions: Option<usize>,
    /// The number of expectations in the program.
    pub expectations: usize,
    /// The expectations that were not met.
    pub failures: Vec<FailureObject>,
}

/// An expectation that was not met, or an unexpected error.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FailureObject {
    /// What was expected, and what was found instead.
    pub message: String,
    /// The place of the expectation or error.
    #[serde(flatten)]
    pub place: SpanObject,
}
