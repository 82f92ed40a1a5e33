//! Lists the reasons under their conditions, and decides which rules to quote in full.

use super::TraceWriter;
use crate::trace::explanation::Citation;
use crate::trace::preference::move_to_front;
use crate::trace::words::distinct;
use crate::trace::{TraceReason, TraceTopic};
use dedalus::source::Span;
use std::collections::BTreeSet;

impl TraceWriter<'_> {
    /// Returns the topics that have reasons. No reason appears twice, and no rule is quoted twice,
    /// counting the one with which the trace opens.
    pub(super) fn topics(&self, opening_rule: Option<Span>) -> Vec<TraceTopic> {
        let TraceWriter { explanation, claim, .. } = *self;
        // If a run is stuck, the missing facts say more than the facts that are present.
        let is_missing = |index: usize| {
            claim.is_liveness && claim.wanted.iter().any(|wanted| wanted.topic == index)
        };
        let mut order = Vec::from_iter(0..explanation.topics.len());
        move_to_front(&mut order, |&index| is_missing(index));

        let mut topics = Vec::new();
        let mut quoted_rules = BTreeSet::from_iter(opening_rule);
        let mut listed = BTreeSet::new();
        for index in order {
            let mut topic = explanation.topics[index].clone();
            for citation in explanation.citations.iter().filter(|cited| cited.topic == index) {
                let mut reason = self.reason(topic.run, citation);
                let is_new = listed.insert((reason.label.clone(), &citation.text));
                if !is_new {
                    continue;
                }

                self.attach_rules(&mut reason, citation, &mut quoted_rules);
                if citation.is_in_row && !explanation.in_depth {
                    reason.text.clear();
                    reason.mentioned.clear();
                }
                if !reason.text.is_empty() || !reason.quoted.is_empty() {
                    topic.reasons.push(reason);
                }
            }
            if !topic.reasons.is_empty() {
                topics.push(topic);
            }
        }
        topics
    }

    /// Adds the label and the node of its step to a citation, but no rules yet.
    fn reason(&self, run_index: usize, citation: &Citation<'_>) -> TraceReason {
        let mut label = "-".to_string();
        let mut text = citation.text.clone();
        if let Some(step) = citation.step {
            let node = self.runs[run_index].steps[step].node;
            label = self.selection.labels[run_index][&step].clone();
            text = format!("{} {text}", self.clauses.program.show_value(node));
        }
        TraceReason {
            step: citation.step,
            label,
            text,
            is_refusal: citation.is_refusal,
            quoted: Vec::new(),
            mentioned: Vec::new(),
        }
    }

    /// Quotes the rules of a citation that deserve it and are not among `quoted_rules` yet, and
    /// mentions the others.
    fn attach_rules(
        &self,
        reason: &mut TraceReason,
        citation: &Citation<'_>,
        quoted_rules: &mut BTreeSet<Span>,
    ) {
        let written = citation.clauses.iter().filter(|clause| clause.is_quotable);
        for span in distinct(written.map(|clause| clause.span)) {
            // The decision to fire may lie with any rule between the trigger and the effect, unless
            // it has a single literal, and so only passes a fact on.
            let has_conditions =
                citation.clauses.iter().any(|clause| clause.span == span && clause.body.len() > 1);
            let is_main = citation.rule() == Some(span);
            let deserves_quote = is_main || has_conditions || self.explanation.in_depth;

            if deserves_quote && !quoted_rules.contains(&span) {
                quoted_rules.insert(span);
                reason.quoted.push(self.clauses.quote(span));
            } else {
                reason.mentioned.push(self.clauses.quote(span));
            }
        }
        reason.mentioned.sort_by_key(|rule| rule.span);
    }
}
