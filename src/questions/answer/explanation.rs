//! The JSON object of `explain`.

use schemars::JsonSchema;
use serde::Serialize;

/// The answer of `explain`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ExplanationObject {
    /// The version of the format, 1.
    #[schemars(extend("const" = 1))]
    pub schema: u32,
    /// `explain`.
    #[schemars(extend("const" = "explain"))]
    pub command: &'static str,
    /// The requested code, or all codes.
    pub codes: Vec<CodeObject>,
}

/// A diagnostic code with its explanation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CodeObject {
    /// The code, such as `E0203`.
    #[schemars(regex(pattern = "^[EWN][0-9]{4}$"))]
    pub code: &'static str,
    /// `error`, `warning` or `note`.
    #[schemars(extend("enum" = ["error", "warning", "note"]))]
    pub severity: &'static str,
    /// The title, which is a few words long.
    pub title: &'static str,
    /// The explanation, with a wrong example and a correct one.
    pub explanation: &'static str,
}
