//! The part of the JSON object of `check` that lists the cases of unknown inputs.

use schemars::JsonSchema;
use serde::Serialize;
use verify::Verdict;
use verify::valuations::{CaseGroup, SearchedCases};

/// The unknown inputs of a program, and the cases into which their values are divided.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ValuationsObject {
    /// The unknowns, as the program writes them.
    pub unknowns: String,
    /// The values for which the answer was found, as a text for `--valuation`. `null` if the answer
    /// covers all values.
    pub valuation: Option<String>,
    /// Conditions that these values satisfy, and under which the same goals always fail. `null` if
    /// the answer covers all values.
    pub conditions: Option<Vec<String>>,
    /// The cases, merged where one condition describes several with the same verdict. `check` stops
    /// at the first counterexample, so they need not cover all values.
    pub cases: Vec<CaseObject>,
    /// The number of queries to the solver.
    pub solved: u64,
}

/// A set of valuations with the same verdict.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CaseObject {
    /// The conditions of the case, in addition to the assumptions of the program.
    pub conditions: Vec<String>,
    /// The first values that were explored.
    pub valuation: String,
    /// The verdict on the case.
    pub verdict: Verdict,
    /// The number of valuations that were explored to decide it.
    pub searched: usize,
}

impl ValuationsObject {
    /// Converts the results of a search.
    pub fn new(searched: &SearchedCases) -> Self {
        let case = |group: &CaseGroup| CaseObject {
            conditions: group.conditions.clone(),
            valuation: group.valuation.clone(),
            verdict: group.verdict,
            searched: group.size,
        };
        ValuationsObject {
            unknowns: searched.unknowns.clone(),
            valuation: searched.valuation().map(str::to_string),
            conditions: searched.answered.map(|_| searched.cause.clone()),
            cases: searched.groups.iter().map(case).collect(),
            solved: searched.queries,
        }
    }
}
