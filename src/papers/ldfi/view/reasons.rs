//! Explanations of facts in synchronous runs with faults.

use crate::why::{
    FactPattern, LineageCause, LineageClaim, LineageReason, RoundsExplanation, RunPoint,
};
use dedalus::program::{Fact, Program};
use dedalus::source::{SourceMap, Span};
use render::document::{LinkTarget, Text, TextPiece};
use render::reasons::{ExplanationGraph, nothing_derives, show_pattern};

/// Returns all claims of an explanation. `run_index` is the number of the run on the page, counted
/// from 0.
pub fn explanation_tree(
    program: &Program,
    sources: &SourceMap,
    run_index: usize,
    why: &RoundsExplanation,
) -> ExplanationGraph {
    let line = |reason: &LineageReason| {
        (sentence(program, sources, run_index, reason), without_helpers(program, why, reason))
    };
    why.reasons.iter().map(line).collect()
}

/// Returns the claims on which a claim rests. A premise about a generated relation is replaced by
/// its own premises.
pub(crate) fn without_helpers(
    program: &Program,
    why: &RoundsExplanation,
    reason: &LineageReason,
) -> Vec<usize> {
    let mut parts = Vec::new();
    let mut seen = std::collections::BTreeSet::new();
    // The worklist is a stack, so pushing premises in reverse visits them in order.
    let mut worklist = Vec::from_iter(reason.premises.iter().rev());
    while let Some(&index) = worklist.pop() {
        if !seen.insert(index) {
            continue;
        }
        let premise = &why.reasons[index];
        if is_about_helper(program, &premise.claim) {
            worklist.extend(premise.premises.iter().rev());
        } else {
            parts.push(index);
        }
    }
    parts
}

/// Returns whether a claim is about a generated relation.
pub(crate) fn is_about_helper(program: &Program, claim: &LineageClaim) -> bool {
    match claim {
        LineageClaim::Holds(fact, _) => program.is_helper(fact.relation),
        LineageClaim::Absent(pattern, _) | LineageClaim::Fails(_, pattern, _) => {
            program.is_helper(pattern.relation)
        }
        LineageClaim::Lost(..) | LineageClaim::Condition(_) => false,
    }
}

/// Returns a claim in words. Its rounds link to the picture of the run `run_index`.
pub fn sentence(
    program: &Program,
    sources: &SourceMap,
    run_index: usize,
    reason: &LineageReason,
) -> Text {
    let phrases = Phrases { program, sources, run_index };
    match &reason.claim {
        LineageClaim::Holds(fact, when) => phrases.presence(fact, *when, reason.how),
        LineageClaim::Absent(pattern, when) => phrases.absence(pattern, *when, reason.how),
        LineageClaim::Fails(span, _, when) => {
            phrases.rule(*span).and(" fails").and(phrases.when(*when))
        }
        LineageClaim::Lost(sent, round) => {
            let message = program.show_fact(sent.to, &sent.fact);
            let start = format!("{message}, sent by {} in ", program.show_node(sent.from));
            Text::from(start).and(phrases.round(*round)).and(", is lost")
        }
        LineageClaim::Condition(span) => {
            Text::linked(format!("`{}`", sources.text(*span)), sources, *span).and(" does not hold")
        }
    }
}

/// Writes the pieces of a [`sentence`].
struct Phrases<'a> {
    program: &'a Program,
    sources: &'a SourceMap,
    run_index: usize,
}

impl Phrases<'_> {
    fn presence(&self, fact: &Fact, when: RunPoint, how: LineageCause) -> Text {
        let claim = Text::from(self.program.show_global_fact(fact)).and(self.when(when));
        match how {
            LineageCause::Given => claim.and(": given"),
            LineageCause::Rule(span) => claim.and(": ").and(self.rule(span)),
            LineageCause::Sent(from, round, span) => {
                let sender = format!(": sent by {} in ", self.program.show_node(from));
                claim.and(sender).and(self.round(round)).and(", ").and(self.rule(span))
            }
            LineageCause::Kept(since, span) => {
                claim.and(": kept since ").and(self.round(since)).and(", ").and(self.rule(span))
            }
            LineageCause::Fault => claim.and(": a fault"),
            LineageCause::Cut => claim.and(": not explained further"),
            LineageCause::Observed
            | LineageCause::Nothing
            | LineageCause::NoRule
            | LineageCause::Literal => claim,
        }
    }

    fn absence(&self, pattern: &FactPattern, when: RunPoint, how: LineageCause) -> Text {
        let Some(atom) = show_pattern(self.program, pattern) else {
            // The pattern is a guard that the translation to rounds has added.
            let node = match pattern.values.first() {
                Some(&Some(location)) => self.program.show_value(location),
                _ => "the node".to_string(),
            };
            return Text::from(format!("{node} takes no step")).and(self.when(when));
        };
        let cause = match how {
            LineageCause::Nothing => nothing_derives(self.program, pattern),
            LineageCause::Cut => ": not explained further",
            _ => "",
        };
        Text::from(format!("no {atom}")).and(self.when(when)).and(cause)
    }

    fn when(&self, when: RunPoint) -> Text {
        match when {
            RunPoint::Round(round) => Text::from(" in ").and(self.round(round)),
            RunPoint::Observed(round) => {
                Text::from(" as observers saw it in ").and(self.round(round))
            }
            RunPoint::Later(round) => Text::from(" of ").and(self.round(round)).and(" yet"),
            RunPoint::End => " in the outcome".into(),
        }
    }

    /// Names a round, with a link unless the picture may be cut off before it.
    fn round(&self, round: u64) -> Text {
        let name = format!("round {round}");
        let index = usize::try_from(round).ok().and_then(|round| round.checked_sub(1));
        if let Some(index) = index
            && index * self.program.nodes.len() < render::trace::MAX_STEPS
        {
            Text(vec![TextPiece::Link(name, LinkTarget::Round(self.run_index, index))])
        } else {
            name.into()
        }
    }

    fn rule(&self, span: Span) -> Text {
        Text::from("rule ").and(Text::place(self.sources, span))
    }
}
