//! The explanation that `check --why` adds to its JSON object.

use crate::answer::PlaceObject;
use crate::check::explained::Explained;
use crate::keywords::{ExplainedRun, RunCause, RunClaim};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use report::reasons::{Picture, sentence};
use schemars::JsonSchema;
use serde::Serialize;
use witness::why::{Claim, How, Moments};

/// Why a fact holds in a run, or why it does not.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RunWhyObject {
    /// The fact to explain. If a violated `finally` has no fact, this is its relation.
    pub fact: String,
    /// The run that is explained. `holds`: the fact becomes permanently true in it. `lacks`: the other run of the
    /// witness. `violation`: the run that violates a property, or shows a `reachable` one.
    pub run: ExplainedRun,
    /// Whether the fact holds in the step that is explained.
    pub holds: bool,
    /// The claims of the explanation. The first one is the answer. Each refers to the claims that it follows from.
    pub reasons: Vec<RunClaimObject>,
}

/// A claim of an explanation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct RunClaimObject {
    /// `holds` or `absent`: a fact holds or does not. `fails`: a rule does not derive the fact. `supplies`: a message
    /// arrives too early or too late. `later`: a rule derives the fact for the next step. `lost`: a fault loses the
    /// fact. `crashes`: a node that could send the fact crashes. `instead`: a rule derives this fact instead of the
    /// other one. `condition`: a condition does not hold. In a loop that makes no progress, a fact `stays` true, a rule
    /// `needs` a fact to be true or false, a fact `ends` this, or a fact is `gone`.
    pub claim: RunClaim,
    /// The reason: `given`, `rule`, `sent`, `kept`, `input`, `recorded`, `nothing` (no rule derives it), `no-rule`, `literal`, or `cut` if
    /// the explanation ends here.
    pub how: RunCause,
    /// The claim in words.
    pub text: String,
    /// The index of the step that the claim is about. Steps are counted from 0 over the stem, the loop, and possibly a
    /// second iteration of the loop. `null` if the claim is about the snapshot after the last step.
    pub step: Option<usize>,
    /// The place of the rule or condition.
    pub place: Option<PlaceObject>,
    /// The claims that this one follows from, as indices in `reasons`.
    pub parts: Vec<usize>,
}

impl RunWhyObject {
    /// Converts an explanation.
    pub fn new(program: &Program, sources: &SourceMap, explained: &Explained<'_>) -> Self {
        let step_of = |when: Moments| match when {
            Moments::Step(step) => (!explained.records[step].is_anticipated).then_some(step),
            Moments::Snapshot => None,
        };
        let reasons = explained.why.reasons.iter().map(|reason| {
            let (claim, step, of) = match &reason.claim {
                Claim::Holds(_, when) => (RunClaim::Holds, step_of(*when), None),
                Claim::Absent(_, when) => (RunClaim::Absent, step_of(*when), None),
                Claim::Fails(_, _, when) => (RunClaim::Fails, step_of(*when), None),
                Claim::Supplies { missed, .. } => (RunClaim::Supplies, step_of(Moments::Step(*missed)), None),
                Claim::Later(_, step, span) => (RunClaim::Later, step_of(Moments::Step(*step)), Some(*span)),
                Claim::Lost(_, step) => (RunClaim::Lost, Some(*step), None),
                Claim::Crashes(step) => (RunClaim::Crashes, Some(*step), None),
                Claim::Instead(_, when) => (RunClaim::Instead, step_of(*when), None),
                Claim::Condition(span) => (RunClaim::Condition, None, Some(*span)),
                Claim::Stays(_) => (RunClaim::Stays, None, None),
                Claim::Needs(span, _) | Claim::Forbids(span, _) => (RunClaim::Needs, None, Some(*span)),
                Claim::Ends(span, _) => (RunClaim::Ends, None, Some(*span)),
                Claim::Gone(_, step) => (RunClaim::Gone, Some(*step), None),
            };
            let (how, rule) = match reason.how {
                How::Given => (RunCause::Given, None),
                How::Rule(span) => (RunCause::Rule, Some(span)),
                How::Sent(_, span) => (RunCause::Sent, Some(span)),
                How::Kept(_, span) => (RunCause::Kept, Some(span)),
                How::Input(span) => (RunCause::Input, Some(span)),
                How::Recorded(_, span) => (RunCause::Recorded, Some(span)),
                How::Nothing => (RunCause::Nothing, None),
                How::NoRule => (RunCause::NoRule, None),
                How::Literal => (RunCause::Literal, None),
                How::Cut => (RunCause::Cut, None),
            };
            RunClaimObject {
                claim,
                how,
                text: sentence(program, sources, &explained.records, Picture { run: 0, steps: 0 }, reason)
                    .plain(usize::MAX),
                step,
                place: of.or(rule).map(|span| PlaceObject::new(sources, span)),
                parts: reason.parts.clone(),
            }
        });
        let fact = explained.fact.clone();
        RunWhyObject { fact, run: explained.run, holds: explained.why.holds(), reasons: reasons.collect() }
    }
}
