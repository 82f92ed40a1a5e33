//! The explanation that `check --why` adds to its JSON object.

use crate::json::SpanObject;
use crate::keywords::ExplainedRun;
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;
use witness::trace::{ShownSteps, TraceReason, TraceSubject};

/// Why one condition of a property or a divergence is true in a run.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RunWhyObject {
    /// The condition in words, such as `s2 has no log(_, 1)`.
    pub fact: String,
    /// The run that is explained. `holds`: the contested fact becomes permanently true in it.
    /// `lacks`: the other run of the witness. `violation`: the run that violates a property, or
    /// shows a `reachable` one.
    pub run: ExplainedRun,
    /// The violated or reached property, as declared, or `null` for a divergence.
    pub property: Option<String>,
    /// Whether the condition says that there is a fact, as opposed to none.
    pub holds: bool,
    /// The reasons, the most direct one first.
    pub reasons: Vec<CitationObject>,
}

/// What one step contributes to a condition.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct CitationObject {
    /// The reason in words.
    pub text: String,
    /// The index of the step, counted from 0 over the stem and the loop, or `null` if the reason is
    /// about how the run ends.
    pub step: Option<usize>,
    /// The rules between its trigger and its effect, or the one that refuses the trigger.
    pub rules: Vec<SpanObject>,
}

impl RunWhyObject {
    /// Explains each condition that the runs of a subject show.
    pub fn all(subject: &TraceSubject<'_>) -> Vec<Self> {
        let property =
            subject.runs[0].property.map(|(property, _)| subject.program.show_property(&property));

        let mut objects = Vec::new();
        for topic in subject.trace(ShownSteps::Relevant).topics {
            // Without a property, these are the runs of a divergence, and the first has the fact.
            let run = match property {
                Some(_) => ExplainedRun::Violation,
                None if topic.run == 0 => ExplainedRun::Holds,
                None => ExplainedRun::Lacks,
            };
            let cite = |reason| CitationObject::new(subject.sources, reason);
            objects.push(RunWhyObject {
                fact: topic.condition,
                run,
                property: property.clone(),
                holds: topic.holds,
                reasons: topic.reasons.into_iter().map(cite).collect(),
            });
        }
        objects
    }
}

impl CitationObject {
    fn new(sources: &SourceMap, reason: TraceReason) -> Self {
        let rules = reason.quoted.iter().chain(&reason.mentioned);
        let rules = rules.map(|rule| SpanObject::new(sources, rule.span)).collect();
        CitationObject { text: reason.text, step: reason.step, rules }
    }
}
