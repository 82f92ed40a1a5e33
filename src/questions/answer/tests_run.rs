//! The JSON object of `test`.

use crate::answer::{DiagnosticObject, PlaceObject, Statistics};
use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `test`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TestObject {
    /// The version of the format, 1.
    #[schemars(extend("const" = 1))]
    pub schema: u32,
    /// `test`.
    #[schemars(extend("const" = "test"))]
    pub command: &'static str,
    /// The files and directories as the user wrote them.
    pub program: Vec<String>,
    /// `met` or `not-met`.
    #[schemars(extend("enum" = ["met", "not-met"]))]
    pub verdict: &'static str,
    /// Problems with the expectations themselves.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of all tests together.
    pub statistics: Statistics,
    /// The result for each program.
    pub programs: Vec<TestedProgram>,
}

/// A program with its test result.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct TestedProgram {
    /// The file of the program.
    pub file: String,
    /// `met`, `not-met`, or `none` if the program has no expectations.
    #[schemars(extend("enum" = ["met", "not-met", "none"]))]
    pub result: &'static str,
    /// `dedalus+`, `dedalus-s` or `dedalus`. `null` if the program has errors.
    pub class: Option<&'static str>,
    /// The verdict as in `check`, or `error`. `null` if all expectations are about faults in synchronous rounds.
    #[schemars(extend("enum" = ["confluent", "holds", "diffluent", "violated", "inconclusive", "error", null]))]
    pub verdict: Option<&'static str>,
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
    pub place: PlaceObject,
}
