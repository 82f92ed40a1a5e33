//! The explanation that `faults --why` adds to its JSON object.

use crate::answer::PlaceObject;
use crate::faults::why::{Claim, How, When, Why};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use report::reasons::sentence_about_round;
use schemars::JsonSchema;
use serde::Serialize;

/// Why a fact is in the outcome of a run, or why it is not.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct WhyObject {
    /// The fact to explain.
    pub fact: String,
    /// The run that is explained: `failure-free` or `counterexample`.
    #[schemars(extend("enum" = ["failure-free", "counterexample"]))]
    pub run: &'static str,
    /// Whether the fact is in the outcome.
    pub holds: bool,
    /// The claims of the explanation. The first one is the answer. Each refers to the claims that it follows from.
    pub reasons: Vec<ClaimObject>,
}

/// A claim of an explanation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClaimObject {
    /// `holds` or `absent` for a fact, `fails` for a rule, `lost` for a message, or `condition` for a condition that
    /// does not hold.
    #[schemars(extend("enum" = ["holds", "absent", "fails", "lost", "condition"]))]
    pub claim: &'static str,
    /// The reason: `given`, `rule`, `sent`, `kept`, `fault`, `observed`, `nothing` (no rule derives it), `no-rule`,
    /// `literal`, or `cut` if the explanation ends here.
    #[schemars(extend("enum" = ["given", "rule", "sent", "kept", "fault", "observed", "nothing", "no-rule", "literal", "cut"]))]
    pub how: &'static str,
    /// The claim in words.
    pub text: String,
    /// The round that the claim is about. `null` if it is about the outcome.
    pub round: Option<u64>,
    /// The place of the rule or condition.
    pub place: Option<PlaceObject>,
    /// The claims that this one follows from, as indices in `reasons`.
    pub parts: Vec<usize>,
}

impl WhyObject {
    /// Converts an explanation.
    pub fn new(program: &Program, sources: &SourceMap, fact: String, run: &'static str, why: &Why) -> Self {
        let reasons = why.reasons.iter().map(|reason| {
            let (claim, when, place) = match &reason.claim {
                Claim::Holds(_, when) => ("holds", *when, None),
                Claim::Absent(_, when) => ("absent", *when, None),
                Claim::Fails(span, _, when) => ("fails", *when, Some(*span)),
                Claim::Lost(_, round) => ("lost", When::Round(*round), None),
                Claim::Condition(span) => ("condition", When::End, Some(*span)),
            };
            let (how, rule) = match reason.how {
                How::Given => ("given", None),
                How::Rule(span) => ("rule", Some(span)),
                How::Sent(_, _, span) => ("sent", Some(span)),
                How::Kept(_, span) => ("kept", Some(span)),
                How::Fault => ("fault", None),
                How::Observed => ("observed", None),
                How::Nothing => ("nothing", None),
                How::NoRule => ("no-rule", None),
                How::Literal => ("literal", None),
                How::Cut => ("cut", None),
            };
            ClaimObject {
                claim,
                how,
                text: sentence_about_round(program, sources, 0, reason).plain(usize::MAX),
                round: if let When::Round(round) | When::Observed(round) | When::Later(round) = when {
                    Some(round)
                } else {
                    None
                },
                place: place.or(rule).map(|span| PlaceObject::new(sources, span)),
                parts: reason.parts.clone(),
            }
        });
        WhyObject { fact, run, holds: why.holds(), reasons: reasons.collect() }
    }
}
