//! The explanation that `faults --why` adds to its JSON object.

use crate::keywords::{RoundsCause, RoundsClaim, RoundsRun};
use crate::view::reasons::sentence;
use crate::why::{Claim, How, Reason, When, Why};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;
use watershed::json::SpanObject;

/// Why a fact is in the outcome of a run, or why it is not.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct WhyObject {
    /// The fact to explain.
    pub fact: String,
    /// The run that is explained: `failure-free` or `counterexample`.
    pub run: RoundsRun,
    /// Whether the fact is in the outcome.
    pub holds: bool,
    /// The claims of the explanation. The first one is the answer. Each refers to the claims that
    /// it follows from.
    pub reasons: Vec<ClaimObject>,
}

/// A claim of an explanation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct ClaimObject {
    /// `holds` or `absent` for a fact, `fails` for a rule, `lost` for a message, or `condition` for
    /// a condition that does not hold.
    pub claim: RoundsClaim,
    /// The reason: `given`, `rule`, `sent`, `kept`, `fault`, `observed`, `nothing` (no rule derives
    /// it), `no-rule`, `literal`, or `cut` if the explanation ends here.
    pub how: RoundsCause,
    /// The claim in words.
    pub text: String,
    /// The round that the claim is about. `null` if it is about the outcome.
    pub round: Option<u64>,
    /// The place of the rule or condition.
    pub place: Option<SpanObject>,
    /// The claims that this one follows from, as indices in `reasons`.
    pub parts: Vec<usize>,
}

impl WhyObject {
    /// Converts an explanation.
    pub fn new(
        program: &Program,
        sources: &SourceMap,
        fact: String,
        run: RoundsRun,
        why: &Why,
    ) -> Self {
        let reasons = why.reasons.iter().map(|reason| ClaimObject::new(program, sources, reason));
        WhyObject { fact, run, holds: why.holds(), reasons: reasons.collect() }
    }
}

impl ClaimObject {
    fn new(program: &Program, sources: &SourceMap, reason: &Reason) -> Self {
        let (claim, when, place) = match &reason.claim {
            Claim::Holds(_, when) => (RoundsClaim::Holds, *when, None),
            Claim::Absent(_, when) => (RoundsClaim::Absent, *when, None),
            Claim::Fails(span, _, when) => (RoundsClaim::Fails, *when, Some(*span)),
            Claim::Lost(_, round) => (RoundsClaim::Lost, When::Round(*round), None),
            Claim::Condition(span) => (RoundsClaim::Condition, When::End, Some(*span)),
        };
        let (how, rule) = match reason.how {
            How::Given => (RoundsCause::Given, None),
            How::Rule(span) => (RoundsCause::Rule, Some(span)),
            How::Sent(_, _, span) => (RoundsCause::Sent, Some(span)),
            How::Kept(_, span) => (RoundsCause::Kept, Some(span)),
            How::Fault => (RoundsCause::Fault, None),
            How::Observed => (RoundsCause::Observed, None),
            How::Nothing => (RoundsCause::Nothing, None),
            How::NoRule => (RoundsCause::NoRule, None),
            How::Literal => (RoundsCause::Literal, None),
            How::Cut => (RoundsCause::Cut, None),
        };
        let round = match when {
            When::Round(round) | When::Observed(round) | When::Later(round) => Some(round),
            When::End => None,
        };

        ClaimObject {
            claim,
            how,
            text: sentence(program, sources, 0, reason).plain(usize::MAX),
            round,
            place: place.or(rule).map(|span| SpanObject::new(sources, span)),
            parts: reason.parts.clone(),
        }
    }
}
