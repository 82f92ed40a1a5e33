//! Explanations of facts in synchronous runs with faults.

use crate::why::{Claim, How, Pattern, Reason, When, Why};
use dedalus::program::{Fact, Program};
use dedalus::source::SourceMap;
use report::document::{Piece, Target, Text};
use report::reasons::{Reasons, nothing_derives, show_pattern};

/// Returns all claims of an explanation. `run` is the number of the run on the page, counted
/// from 0.
pub fn of_rounds(program: &Program, sources: &SourceMap, run: usize, why: &Why) -> Reasons {
    let line = |reason: &Reason| {
        (sentence(program, sources, run, reason), without_helpers(program, why, reason))
    };
    why.reasons.iter().map(line).collect()
}

/// Returns the claims on which a claim rests. Those about generated relations are replaced by what
/// they rest on in turn.
fn without_helpers(program: &Program, why: &Why, reason: &Reason) -> Vec<usize> {
    let mut parts = Vec::new();
    let mut seen = std::collections::BTreeSet::new();
    let mut open = Vec::from_iter(reason.parts.iter().rev());
    while let Some(&at) = open.pop() {
        match &why.reasons[at].claim {
            _ if !seen.insert(at) => {}
            Claim::Holds(Fact { relation, .. }, _)
            | Claim::Absent(Pattern { relation, .. }, _)
            | Claim::Fails(_, Pattern { relation, .. }, _)
                if program.helpers.contains(relation) =>
            {
                open.extend(why.reasons[at].parts.iter().rev())
            }
            _ => parts.push(at),
        }
    }
    parts
}

/// Returns a claim in words.
pub fn sentence(program: &Program, sources: &SourceMap, run: usize, reason: &Reason) -> Text {
    let round = |round: u64| {
        let name = format!("round {round}");
        match usize::try_from(round).ok().and_then(|round| round.checked_sub(1)) {
            // A page may not have the rows of later rounds.
            Some(step) if step * program.nodes.len() < report::trace::MAX_STEPS => {
                Text(vec![Piece::Link(name, Target::Round(run, step))])
            }
            _ => name.into(),
        }
    };
    let when = |when: When| match when {
        When::Round(at) => Text::from(" in ").and(round(at)),
        When::Observed(at) => Text::from(" as observers saw it in ").and(round(at)),
        When::Later(at) => Text::from(" of ").and(round(at)).and(" yet"),
        When::End => " in the outcome".into(),
    };
    let rule = |span| Text::from("rule ").and(Text::place(sources, span));
    match &reason.claim {
        Claim::Holds(fact, at) => {
            let shown = Text::from(program.show_global_fact(fact)).and(when(*at));
            match reason.how {
                How::Given => shown.and(": given"),
                How::Rule(span) => shown.and(": ").and(rule(span)),
                How::Sent(from, sent, span) => {
                    let from = format!(": sent by {} in ", program.show_node(from));
                    shown.and(from).and(round(sent)).and(", ").and(rule(span))
                }
                How::Kept(since, span) => {
                    shown.and(": kept since ").and(round(since)).and(", ").and(rule(span))
                }
                How::Fault => shown.and(": a fault"),
                How::Cut => shown.and(": not explained further"),
                How::Observed | How::Nothing | How::NoRule | How::Literal => shown,
            }
        }
        Claim::Absent(pattern, at) => {
            let Some(shown) = show_pattern(program, pattern) else {
                let node = pattern.values.first().copied().flatten();
                let node =
                    node.map_or_else(|| "the node".to_string(), |value| program.show_value(value));
                return Text::from(format!("{node} takes no step")).and(when(*at));
            };
            let rest = match reason.how {
                How::Nothing => nothing_derives(program, pattern),
                How::Cut => ": not explained further",
                _ => "",
            };
            Text::from(format!("no {shown}")).and(when(*at)).and(rest)
        }
        Claim::Fails(span, _, at) => rule(*span).and(" fails").and(when(*at)),
        Claim::Lost(sent, at) => {
            let message = program.show_fact(sent.to, &sent.fact);
            let start = format!("{message}, sent by {} in ", program.show_node(sent.from));
            Text::from(start).and(round(*at)).and(", is lost")
        }
        Claim::Condition(span) => {
            Text::linked(format!("`{}`", sources.text(*span)), sources, *span).and(" does not hold")
        }
    }
}
