//! Compares what a replica writes with what it tells the others, and with what they make of that.
//!
//! To *note* something is to record a finding, which may become a reason in the trace.

use super::findings::FindingKind;
use super::replicas::DifferingRow;
use super::{Path, Question, SMALL_DETOUR, Search};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause};
use crate::trace::facts::{Located, Relations, has_match};
use crate::trace::steps::{Received, Step};
use crate::trace::words::distinct;
use dedalus::program::{Fact, RelationId};
use itertools::Itertools;
use std::collections::BTreeSet;

impl<'a> Search<'a> {
    /// Whether a step makes a change that another replica ends up without.
    pub(super) fn is_update(&self, step: &Step<'_>) -> bool {
        self.updates.iter().any(|update| update.index == step.index)
    }

    /// Whether another node has had the same row at some time.
    pub(super) fn was_shared(&self, row: &Fact) -> bool {
        let mut anywhere = FactPattern::from_fact(row);
        anywhere.values[0] = None;
        let mut others = self.run.steps.iter().filter(|step| step.node != row.location());
        others.any(|step| has_match(&step.after_writes, &anywhere))
    }

    /// Notes that a row is copied from a message whose sender wrote a different row for itself.
    pub(super) fn note_wrong_copy(&mut self, path: Path, row: &Fact) {
        let Search { clauses, run, .. } = *self;
        let Some(writer) = run.writer(row, self.final_moment) else { return };
        let [Received { message, sending_step }] = &writer.received[..] else { return };
        let sender = &run.steps[*sending_step];
        let is_copied = row.arguments().iter().all(|value| message.arguments().contains(value));
        if !is_copied || sender.node == writer.node || self.was_shared(row) {
            return;
        }

        let mut new_rows = sender.after_writes.difference(&sender.before);
        let Some(original) = new_rows.find(|new| new.relation == row.relation) else { return };
        let Some(support) = self.support_of_send(sender, message) else { return };
        let sends = clauses.describe_send(message);
        let text = format!("{sends}, but itself sets {}", clauses.show_fact(original));
        let rules = self.rules_to_cite(support.chain);
        let path = self.note(path, FindingKind::Obstacle, Some(sender), text, rules);
        self.ask(path, Question::Wrote { fact: original.clone(), moment: sender.index + 1 });
    }

    /// Notes an update that sends nothing, because the rule for the wanted message reacts to
    /// another input.
    pub(super) fn note_silent_update(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        event: &FactPattern,
    ) {
        let Search { clauses, run, .. } = *self;
        if clause.action != Action::Send || !self.is_write_request(event.relation) {
            return;
        }

        let is_silent = |step: &&Step<'_>| {
            self.takes_write_request(step)
                && wanted.location() != Some(step.node)
                && step.outgoing().next().is_none()
                && clause.unify_head(wanted, Some(step.node)).is_some()
                && !has_match(run.facts_in(step), event)
        };
        if let Some(step) = self.updates.iter().copied().find(is_silent) {
            let text = clauses.describe_wrong_trigger(step, clause, wanted, event);
            self.note(path, FindingKind::Obstacle, Some(step), text, vec![clause]);
        }
    }

    /// Whether a relation is a `may` input on which some rule changes stored facts.
    fn is_write_request(&self, input: RelationId) -> bool {
        self.clauses.is_may_input(input) && self.writes_state(input)
    }

    fn takes_write_request(&self, step: &Step<'_>) -> bool {
        step.triggers.iter().any(|input| self.is_write_request(input.relation))
    }

    /// Notes two updates that a node sends with the same value of a counter, such as a clock that
    /// does not advance.
    pub(super) fn note_reused_counter(&mut self, path: Path) {
        let Search { clauses, run, .. } = *self;
        let mut used = BTreeSet::new();
        for step in &run.steps {
            let Some(message) = step.messages().next() else { continue };
            if !self.takes_write_request(step) {
                continue;
            }

            let support = self.support_of_send(step, message).unwrap_or_default();
            let is_unchanged_counter =
                |fact: &Fact| self.is_counter(fact) && step.after_writes.contains(fact);
            for counter in distinct(support.facts.into_iter().filter(is_unchanged_counter)) {
                let is_first_use = used.insert((message.relation, counter.clone()));
                let mut rules = clauses.with_head(counter.relation);
                if !is_first_use && let Some(advance) = rules.find(|rule| self.reacts_to_may(rule))
                {
                    let update = clauses.name(message.relation);
                    let text =
                        format!("uses {} for a second {update}", clauses.show_fact(&counter));
                    self.note(
                        path.demoted_by(SMALL_DETOUR),
                        FindingKind::Circumstance,
                        Some(step),
                        text,
                        vec![advance],
                    );
                    return;
                }
            }
        }
    }

    /// Notes a message that reports a row to the replica that lacks it, although no rule stores
    /// such rows from it.
    pub(super) fn note_unused_message(&mut self, rows: &[DifferingRow]) {
        let clauses = self.clauses;
        for DifferingRow { fact: row, peer, peer_topic, .. } in rows {
            for step in self.steps_back_from(self.final_moment).filter(|step| step.node == *peer) {
                let [received] = &step.received[..] else { continue };
                let message = &received.message;
                if !self.reports(received, row) || self.may_affect(message, row.relation) {
                    continue;
                }

                let what = clauses.show_fact(message);
                let table = clauses.name(row.relation);
                let text = format!("receives {what}, but no rule for {table} reacts to it");
                let handlers = self.readers(message.relation);
                let path = Path::root(*peer_topic);
                let path = self.note(path, FindingKind::Obstacle, Some(step), text, handlers);
                self.ask(path, Question::Receives { message: message.clone(), step: step.index });
                return;
            }
        }
    }

    /// Whether a message is derived from a row, or sent by the step that writes it.
    fn reports(&self, received: &Received, row: &Fact) -> bool {
        let sender = &self.run.steps[received.sending_step];
        let support = self.support_of_send(sender, &received.message).unwrap_or_default();
        support.facts.contains(row) || sender.results().contains(row)
    }

    /// Whether a message feeds into the rules for a table, or causes a further message that might.
    fn may_affect(&self, message: &Fact, table: RelationId) -> bool {
        let sources = self.clauses.dependencies(table);
        let passes_it_on =
            |rule: &Clause| rule.action == Action::Send || sources.contains(&rule.target);
        sources.contains(&message.relation)
            || self.readers(message.relation).into_iter().any(passes_it_on)
    }

    fn readers(&self, relation: RelationId) -> Vec<&'a Clause> {
        self.clauses.ordinary.iter().filter(|clause| clause.reads().contains(&relation)).collect()
    }

    /// Whether the first event that a clause reads is a `may` input, or derived from one.
    fn reacts_to_may(&self, clause: &Clause) -> bool {
        let clauses = self.clauses;
        let Some(trigger) = clause.reads().find(|&read| clauses.is_event(read)) else {
            return false;
        };
        let sources = clauses.with_sources(Relations::from([trigger]));
        sources.iter().any(|&source| clauses.is_may_input(source))
    }

    /// Whether a `may` rule passes updates on instead of making them: it starts gossip, or reads a
    /// buffer that only messages fill.
    pub(super) fn propagates(&self, offer: &Clause) -> bool {
        let clauses = self.clauses;
        let is_buffer = |read: RelationId| {
            let mut writes = clauses.producers(read);
            clauses.is_stored(read) && !writes.any(|rule| self.reacts_to_may(rule))
        };
        !self.writes_state(offer.target) || offer.reads().any(is_buffer)
    }

    /// Whether some rule changes stored facts in reaction to an input. This is false for an input
    /// that only starts a round of gossip.
    fn writes_state(&self, input: RelationId) -> bool {
        let clauses = self.clauses;
        let affected = clauses.with_views([input].into());
        let writes = clauses.ordinary.iter().filter(|clause| clauses.is_stored(clause.target));
        writes.flat_map(Clause::reads).any(|read| affected.contains(&read))
    }
}
