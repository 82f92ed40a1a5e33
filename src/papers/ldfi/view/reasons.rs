//! Explanations of facts in synchronous runs with faults.

use crate::why::{Claim, How, Pattern, Reason, When, Why};
use dedalus::program::{Fact, Program};
use dedalus::source::{SourceMap, Span};
use report::document::{Piece, Target, Text};
use report::reasons::{Reasons, nothing_derives, show_pattern};

/// Returns all claims of an explanation. `run` is the number of the run on the page, counted
/// from 0.
// RENAME: explanation_tree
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
    let mut worklist = Vec::from_iter(reason.parts.iter().rev());
    while let Some(&index) = worklist.pop() {
        if !seen.insert(index) {
            continue;
        }
        let premise = &why.reasons[index];
        if is_about_helper(program, &premise.claim) {
            worklist.extend(premise.parts.iter().rev());
        } else {
            parts.push(index);
        }
    }
    parts
}

fn is_about_helper(program: &Program, claim: &Claim) -> bool {
    match claim {
        Claim::Holds(fact, _) => program.helpers.contains(&fact.relation),
        Claim::Absent(pattern, _) | Claim::Fails(_, pattern, _) => {
            program.helpers.contains(&pattern.relation)
        }
        Claim::Lost(..) | Claim::Condition(_) => false,
    }
}

/// Returns a claim in words. Its rounds link to the picture of the run with the index `run`.
pub fn sentence(program: &Program, sources: &SourceMap, run: usize, reason: &Reason) -> Text {
    let phrases = Phrases { program, sources, run };
    match &reason.claim {
        Claim::Holds(fact, when) => phrases.presence(fact, *when, reason.how),
        Claim::Absent(pattern, when) => phrases.absence(pattern, *when, reason.how),
        Claim::Fails(span, _, when) => phrases.rule(*span).and(" fails").and(phrases.when(*when)),
        Claim::Lost(sent, round) => {
            let message = program.show_fact(sent.to, &sent.fact);
            let start = format!("{message}, sent by {} in ", program.show_node(sent.from));
            Text::from(start).and(phrases.round(*round)).and(", is lost")
        }
        Claim::Condition(span) => {
            Text::linked(format!("`{}`", sources.text(*span)), sources, *span).and(" does not hold")
        }
    }
}

/// Writes the pieces of a [`sentence`].
struct Phrases<'a> {
    program: &'a Program,
    sources: &'a SourceMap,
    run: usize,
}

impl Phrases<'_> {
    fn presence(&self, fact: &Fact, when: When, how: How) -> Text {
        let claim = Text::from(self.program.show_global_fact(fact)).and(self.when(when));
        match how {
            How::Given => claim.and(": given"),
            How::Rule(span) => claim.and(": ").and(self.rule(span)),
            How::Sent(from, round, span) => {
                let sender = format!(": sent by {} in ", self.program.show_node(from));
                claim.and(sender).and(self.round(round)).and(", ").and(self.rule(span))
            }
            How::Kept(since, span) => {
                claim.and(": kept since ").and(self.round(since)).and(", ").and(self.rule(span))
            }
            How::Fault => claim.and(": a fault"),
            How::Cut => claim.and(": not explained further"),
            How::Observed | How::Nothing | How::NoRule | How::Literal => claim,
        }
    }

    fn absence(&self, pattern: &Pattern, when: When, how: How) -> Text {
        let Some(atom) = show_pattern(self.program, pattern) else {
            // The pattern is a guard that the translation to rounds has added.
            let node = match pattern.values.first() {
                Some(&Some(location)) => self.program.show_value(location),
                _ => "the node".to_string(),
            };
            return Text::from(format!("{node} takes no step")).and(self.when(when));
        };
        let cause = match how {
            How::Nothing => nothing_derives(self.program, pattern),
            How::Cut => ": not explained further",
            _ => "",
        };
        Text::from(format!("no {atom}")).and(self.when(when)).and(cause)
    }

    fn when(&self, when: When) -> Text {
        match when {
            When::Round(round) => Text::from(" in ").and(self.round(round)),
            When::Observed(round) => Text::from(" as observers saw it in ").and(self.round(round)),
            When::Later(round) => Text::from(" of ").and(self.round(round)).and(" yet"),
            When::End => " in the outcome".into(),
        }
    }

    /// Names a round, with a link unless the picture may be cut off before it.
    fn round(&self, round: u64) -> Text {
        let name = format!("round {round}");
        let index = usize::try_from(round).ok().and_then(|round| round.checked_sub(1));
        if let Some(index) = index
            && index * self.program.nodes.len() < report::trace::MAX_STEPS
        {
            Text(vec![Piece::Link(name, Target::Round(self.run, index))])
        } else {
            name.into()
        }
    }

    fn rule(&self, span: Span) -> Text {
        Text::from("rule ").and(Text::place(self.sources, span))
    }
}
