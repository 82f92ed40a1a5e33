//! The explanation that `faults --why` adds to its JSON object.

use crate::keywords::{RoundsCause, RoundsClaim, RoundsRun};
use crate::view::reasons::{is_about_helper, sentence, without_helpers};
use crate::why::{LineageCause, LineageClaim, LineageReason, RoundsExplanation, RunPoint};
use dedalus::program::Program;
use dedalus::source::SourceMap;
use questions::json::SpanObject;
use schemars::JsonSchema;
use serde::Serialize;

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
        why: &RoundsExplanation,
    ) -> Self {
        // Claims about generated relations are left out, so the others get new indices.
        let mut shown = Vec::from_iter(0..why.reasons.len());
        shown.retain(|&index| index == 0 || !is_about_helper(program, &why.reasons[index].claim));

        let mut reasons = Vec::new();
        for &index in &shown {
            let reason = &why.reasons[index];
            let premises = without_helpers(program, why, reason);
            let parts = premises.iter().filter_map(|premise| shown.binary_search(premise).ok());
            reasons.push(ClaimObject::new(program, sources, reason, parts.collect()));
        }
        WhyObject { fact, run, holds: why.holds(), reasons }
    }
}

impl ClaimObject {
    fn new(
        program: &Program,
        sources: &SourceMap,
        reason: &LineageReason,
        parts: Vec<usize>,
    ) -> Self {
        let (claim, when, place) = match &reason.claim {
            LineageClaim::Holds(_, when) => (RoundsClaim::Holds, *when, None),
            LineageClaim::Absent(_, when) => (RoundsClaim::Absent, *when, None),
            LineageClaim::Fails(span, _, when) => (RoundsClaim::Fails, *when, Some(*span)),
            LineageClaim::Lost(_, round) => (RoundsClaim::Lost, RunPoint::Round(*round), None),
            LineageClaim::Condition(span) => (RoundsClaim::Condition, RunPoint::End, Some(*span)),
        };
        let (how, rule) = match reason.how {
            LineageCause::Given => (RoundsCause::Given, None),
            LineageCause::Rule(span) => (RoundsCause::Rule, Some(span)),
            LineageCause::Sent(_, _, span) => (RoundsCause::Sent, Some(span)),
            LineageCause::Kept(_, span) => (RoundsCause::Kept, Some(span)),
            LineageCause::Fault => (RoundsCause::Fault, None),
            LineageCause::Observed => (RoundsCause::Observed, None),
            LineageCause::Nothing => (RoundsCause::Nothing, None),
            LineageCause::NoRule => (RoundsCause::NoRule, None),
            LineageCause::Literal => (RoundsCause::Literal, None),
            LineageCause::Cut => (RoundsCause::Cut, None),
        };
        let round = match when {
            RunPoint::Round(round) | RunPoint::Observed(round) | RunPoint::Later(round) => {
                Some(round)
            }
            RunPoint::End => None,
        };

        // The index of the run only affects links, which plain text does not have.
        let run_index = 0;
        ClaimObject {
            claim,
            how,
            text: sentence(program, sources, run_index, reason).plain(usize::MAX),
            round,
            place: place.or(rule).map(|span| SpanObject::new(sources, span)),
            parts,
        }
    }
}
