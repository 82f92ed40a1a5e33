//! The part of the JSON object of `check` that lists the cases of unknown inputs.

use schemars::JsonSchema;
use serde::Serialize;
use verify::Verdict;
use verify::valuations::{DecidedCase, SearchedCases};

/// The unknown inputs of a program, and the cases into which their values are divided.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ValuationsObject {
    /// The unknowns, as the program writes them.
    pub unknowns: String,
    /// The values for which the answer was found, as a text for `--valuation`. `null` if the answer
    /// covers all values.
    pub valuation: Option<String>,
    /// The cases, in the order in which they were decided. If a case is not confluent, the search
    /// may end there.
    pub cases: Vec<CaseObject>,
    /// The number of path conditions that the solver checked.
    pub solved: u64,
    /// The number of these path conditions that are unsatisfiable, so that their branches were cut.
    pub cut: u64,
    /// The number of questions that the conditions of their case answered, without the solver.
    pub cached: u64,
    /// The number of times that a case was split in two.
    pub split: u64,
}

/// A set of valuations with the same runs, except for the values in the facts.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CaseObject {
    /// The conditions of the case, in addition to the assumptions of the program.
    pub conditions: Vec<String>,
    /// The values that were explored.
    pub valuation: String,
    /// The verdict on the case.
    pub verdict: Verdict,
}

impl ValuationsObject {
    /// Converts the results of a search.
    pub fn new(searched: &SearchedCases) -> Self {
        let case = |decided: &DecidedCase| CaseObject {
            conditions: decided.conditions.clone(),
            valuation: decided.valuation.clone(),
            verdict: decided.verdict,
        };
        ValuationsObject {
            unknowns: searched.unknowns.clone(),
            valuation: searched.valuation().map(str::to_string),
            cases: searched.cases.iter().map(case).collect(),
            solved: searched.counts.solved,
            cut: searched.counts.cut,
            cached: searched.counts.cached,
            split: searched.counts.split,
        }
    }
}
