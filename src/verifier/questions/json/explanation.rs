//! The JSON object of `explain`.

use crate::keywords::Level;
use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `explain`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ExplanationObject {
    /// The requested code, or all codes.
    pub codes: Vec<CodeObject>,
}

/// A diagnostic code with its explanation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CodeObject {
    /// The code, such as `E0203`.
    #[schemars(regex(pattern = "^([EW][0-9]{4}|[a-z]+)$"))]
    pub code: &'static str,
    /// `error` or `warning`.
    pub severity: Level,
    /// The title, which is a few words long.
    pub title: &'static str,
    /// The explanation, with a wrong example and a correct one.
    pub explanation: &'static str,
}
