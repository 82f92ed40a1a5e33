//! The JSON fields that say how far the goals were put to the test.

use super::SpanObject;
use crate::view::goal_name;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;
use verify::answer::{GoalCoverage, UntestedGoal};

/// What is shown never to happen, although a goal is about it. An empty field is absent.
#[derive(Debug, Clone, Default, Serialize, JsonSchema)]
pub struct CoverageObject {
    /// The goals that make the verdict `vacuous`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub untested: Vec<UntestedGoalObject>,
    /// The goals that only a fault can put to the test, of a kind that was not allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub needing_faults: Vec<String>,
    /// The declared outputs that are empty in every outcome, if confluence is tested all the same.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub empty_outputs: Vec<String>,
}

/// A goal that was never put to the test.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct UntestedGoalObject {
    /// The goal, such as `never two` or `confluence`.
    pub goal: String,
    /// Why, in words.
    pub reason: String,
    /// The atom, rule or declaration that the reason is about.
    #[serde(flatten)]
    pub place: SpanObject,
    /// What the author can do.
    pub help: String,
}

impl CoverageObject {
    pub(super) fn new(program: &Program, sources: &SourceMap, coverage: &GoalCoverage) -> Self {
        let object = |untested: &UntestedGoal| UntestedGoalObject {
            goal: goal_name(program, untested.goal),
            reason: untested.reason.clone(),
            place: SpanObject::new(sources, untested.span),
            help: untested.help.clone(),
        };
        let needing_faults = coverage.needing_faults.iter().map(|&goal| goal_name(program, goal));
        CoverageObject {
            untested: coverage.untested.iter().map(object).collect(),
            needing_faults: needing_faults.collect(),
            empty_outputs: coverage.empty_outputs.clone(),
        }
    }
}
