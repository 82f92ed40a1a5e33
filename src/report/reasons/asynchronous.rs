//! Explanations of facts in asynchronous runs. `n1:3` is the third step of node `n1`.

use crate::document::{Piece, Target, Text};
use crate::reasons::{Reasons, nothing_derives, show_pattern};
use crate::run::MAX_STEPS;
use dedalus::program::{Fact, Fault, Program};
use dedalus::source::{SourceMap, Span};
use semantics::StepRecord;
use witness::why::{Claim, How, Moments, Reason, Why};

/// A picture of a run to which an explanation refers.
#[derive(Debug, Clone, Copy)]
pub struct Picture {
    /// The number of the run on the page, counted from 0.
    pub run: usize,
    /// The number of steps that the picture has. The explanation can refer to later ones.
    pub steps: usize,
}

/// Returns all claims of an explanation.
pub fn of_run(program: &Program, sources: &SourceMap, records: &[StepRecord], picture: Picture, why: &Why) -> Reasons {
    let line = |reason: &Reason| (sentence(program, sources, records, picture, reason), reason.parts.clone());
    why.reasons.iter().map(line).collect()
}

/// Returns a claim in words.
pub fn sentence(
    program: &Program,
    sources: &SourceMap,
    records: &[StepRecord],
    picture: Picture,
    reason: &Reason,
) -> Text {
    let step = |at: usize| {
        let name = format!("{}:{}", program.show_node(records[at].node), records[at].step);
        let is_shown = at < picture.steps.min(MAX_STEPS);
        if is_shown { Text(vec![Piece::Link(name, Target::Step(picture.run, at))]) } else { name.into() }
    };
    let when = |at| moment(records, at, step);
    let rule = |span| Text::from("rule ").and(Text::place(sources, span));
    let pattern = |pattern| show_pattern(program, pattern).unwrap_or_default();
    match &reason.claim {
        Claim::Holds(fact, at) if matches!(reason.how, How::Rule(_)) && program.helpers.contains(&fact.relation) => {
            let How::Rule(span) = reason.how else { return Text::default() };
            let is_property = program.properties.iter().any(|property| property.relation == fact.relation);
            rule(span).and(if is_property { " is broken" } else { " applies" }).and(when(*at))
        }
        Claim::Stays(fact) => {
            let shown = Text::from(format!("{} stays true", program.show_global_fact(fact)));
            match reason.how {
                How::Kept(since, span) => shown.and(": since ").and(step(since)).and(", by ").and(rule(span)),
                How::Rule(span) | How::Sent(_, span) | How::Recorded(_, span) => shown.and(": ").and(rule(span)),
                How::Given => shown.and(": given"),
                _ => shown,
            }
        }
        Claim::Needs(span, wanted) => rule(*span).and(format!(" needs {}", pattern(wanted))),
        Claim::Forbids(span, fact) => rule(*span).and(format!(" needs {} to be false", program.show_global_fact(fact))),
        Claim::Ends(span, wanted) => Text::from(format!("{} would end this, by ", pattern(wanted))).and(rule(*span)),
        Claim::Gone(fact, at) => {
            Text::from(format!("{} holds for the last time in ", program.show_global_fact(fact))).and(step(*at))
        }
        Claim::Holds(fact, at) => {
            let input = program.input_rule(fact.relation).map(|_| program.input_of(fact));
            let shown = Text::from(program.show_global_fact(input.as_ref().unwrap_or(fact))).and(when(*at));
            with_cause(shown, &reason.how, step, rule)
        }
        Claim::Absent(pattern, at) => {
            let shown = show_pattern(program, pattern).unwrap_or_default();
            let rest = match reason.how {
                How::Input(_) => ": the step takes no such input",
                How::Nothing => nothing_derives(program, pattern),
                How::Cut => ": not explained further",
                _ => "",
            };
            Text::from(format!("no {shown}")).and(when(*at)).and(rest)
        }
        Claim::Fails(index, _, at) => {
            let rules = if matches!(at, Moments::Step(_)) { &program.rules } else { &program.observers };
            rule(rules[*index].span).and(" derives none").and(when(*at))
        }
        Claim::Supplies { fact, missed, sent, at } => {
            supply(&program.show_global_fact(fact), *sent, *missed, *at, step)
        }
        Claim::Later(fact, at, span) => {
            let node = program.show_node(records[*at].node);
            let shown = program.show_global_fact(fact);
            let when = if records[*at].is_anticipated { "after" } else { "in" };
            Text::from(format!("{shown} becomes true only {when} the next step of {node}, by ")).and(rule(*span))
        }
        Claim::Lost(fact, at) => Text::from(lost(program, fact, &records[*at])).and(step(*at)),
        Claim::Crashes(at) => {
            let node = program.show_node(records[*at].node);
            Text::from(format!("{node} crashes in ")).and(step(*at))
        }
        Claim::Instead(fact, at) => {
            Text::from(format!("it derives {} instead", program.show_global_fact(fact))).and(when(*at))
        }
        Claim::Condition(span) => {
            Text::linked(format!("`{}`", sources.text(*span)), sources, *span).and(" does not hold")
        }
    }
}

/// Returns the words that say when a claim is true. `step` names a step.
fn moment(records: &[StepRecord], when: Moments, step: impl Fn(usize) -> Text) -> Text {
    match when {
        Moments::Step(at) if records[at].is_anticipated => {
            let latest = records[..at].iter().rposition(|record| record.node == records[at].node);
            latest.map_or(" in the initial state".into(), |latest| Text::from(" after ").and(step(latest)))
        }
        Moments::Snapshot if records.iter().all(|record| record.is_anticipated) => " in the initial state".into(),
        Moments::Step(at) => Text::from(" in ").and(step(at)),
        Moments::Snapshot => " after the last step".into(),
    }
}

/// Adds to the text of a fact why it holds. `step` and `rule` name a step and a rule.
fn with_cause(shown: Text, how: &How, step: impl Fn(usize) -> Text, rule: impl Fn(Span) -> Text) -> Text {
    match *how {
        How::Given => shown.and(": given"),
        How::Rule(span) => shown.and(": ").and(rule(span)),
        How::Sent(from, span) => shown.and(": delivered, sent in ").and(step(from)).and(" by ").and(rule(span)),
        How::Input(span) => shown.and(": an input, ").and(rule(span)),
        How::Recorded(at, span) => shown.and(": recorded in ").and(step(at)).and(" by ").and(rule(span)),
        How::Kept(since, span) => shown.and(": kept since ").and(step(since)).and(", ").and(rule(span)),
        How::Cut => shown.and(": not explained further"),
        How::Nothing | How::NoRule | How::Literal => shown,
    }
}

/// Says why a message that the step `sent` sends is not there in the step `missed`. It is delivered in the step `at`.
fn supply(shown: &str, sent: usize, missed: usize, at: Option<usize>, step: impl Fn(usize) -> Text) -> Text {
    if sent >= missed {
        return Text::from(format!("{shown} is not sent before ")).and(step(sent));
    }
    let start = Text::from(format!("{shown}, sent in ")).and(step(sent));
    match at {
        None => start.and(", is in flight to the end of these steps"),
        Some(at) if at < missed => start.and(", was delivered in ").and(step(at)),
        Some(at) => start.and(", is delivered only in ").and(step(at)),
    }
}

/// Returns the words before the step that loses a fact.
fn lost(program: &Program, fact: &Fact, record: &StepRecord) -> String {
    // What a node sends itself is never lost.
    let is_own = fact.values.first() == Some(&program.node_value(record.node));
    let how = match () {
        () if is_own && record.faults.contains(&Fault::Restart) => "is forgotten in the restart after",
        () if is_own => "is cancelled in",
        () if record.crashes() => "is lost, because its sender crashes in",
        () => "is lost, sent in",
    };
    format!("{} {how} ", program.show_global_fact(fact))
}

/// Returns in a few words on what a fact rests directly. The words follow the fact.
pub fn brief(program: &Program, sources: &SourceMap, records: &[StepRecord], how: How, parts: &[Claim]) -> String {
    let step = |at: usize| format!("{}:{}", program.show_node(records[at].node), records[at].step);
    let rule = |span| format!("rule {}", sources.place(span));
    let is_shown = |relation| !program.relation(relation).builtin && !program.helpers.contains(&relation);
    let from = || {
        let named = parts.iter().filter_map(|part| match part {
            Claim::Holds(fact, _) if is_shown(fact.relation) => Some(program.show_global_fact(fact)),
            Claim::Absent(pattern, _) if is_shown(pattern.relation) => {
                show_pattern(program, pattern).map(|shown| format!("no {shown}"))
            }
            _ => None,
        });
        let named: Vec<String> = named.collect();
        if named.is_empty() { String::new() } else { format!(", from {}", named.join(", ")) }
    };
    match how {
        How::Given => "given".to_string(),
        How::Rule(span) => format!("{}{}", rule(span), from()),
        How::Sent(sent, span) => format!("sent in {} by {}{}", step(sent), rule(span), from()),
        How::Input(span) => format!("an input, {}", rule(span)),
        How::Recorded(at, span) => format!("recorded in {} by {}{}", step(at), rule(span), from()),
        How::Kept(since, span) => format!("kept since {}, {}", step(since), rule(span)),
        How::Nothing | How::NoRule | How::Literal | How::Cut => String::new(),
    }
}
