//! Compares what a replica writes with what it tells the others, and with what they make of that.

use super::replicas::DifferingRow;
use super::{Kind, LIKELY, Path, Question, Search};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, matching};
use crate::trace::steps::Step;
use crate::trace::words::distinct;
use dedalus::program::{Fact, RelationId};
use std::collections::BTreeSet;

impl<'a> Search<'a> {
    /// Whether a step makes a change that another replica ends up without.
    pub(super) fn is_update(&self, step: &Step<'_>) -> bool {
        self.updates.iter().any(|update| update.index == step.index)
    }

    /// Whether another node has had the same row at some time.
    pub(super) fn was_shared(&self, row: &Fact) -> bool {
        let mut anywhere = Pattern::of(row);
        anywhere.values[0] = None;
        let mut others = self.run.steps.iter().filter(|step| step.node != row.values[0]);
        others.any(|step| matching(&step.written, &anywhere).next().is_some())
    }

    /// Notes that a row is copied from a message whose sender wrote a different row for itself.
    pub(super) fn note_wrong_copy(&mut self, path: Path, row: &Fact) {
        let Search { clauses, run, .. } = *self;
        let Some(writer) = run.writer(row, self.end) else { return };
        let [(message, sender)] = &writer.received[..] else { return };
        let sender = &run.steps[*sender];
        let is_copied = row.values[1..].iter().all(|value| message.values[1..].contains(value));
        if !is_copied || sender.node == writer.node || self.was_shared(row) {
            return;
        }

        if let Some(own) =
            sender.written.difference(&sender.before).find(|own| own.relation == row.relation)
            && let Some(support) = clauses.support_of_effect(run, sender, message, &[Action::Send])
        {
            let text =
                format!("{}, but itself sets {}", clauses.sending(message), clauses.fact(own));
            let path = self.note(
                path,
                Kind::Obstacle,
                Some(sender),
                text,
                self.rules_to_cite(support.chain),
            );
            self.ask(path, Question::Wrote { fact: own.clone(), moment: sender.index + 1 });
        }
    }

    /// Notes an update that sends nothing, because the rule for the wanted message reacts to
    /// another input.
    pub(super) fn note_silent_update(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        event: &Pattern,
    ) {
        let Search { clauses, run, .. } = *self;
        if clause.action != Action::Send
            || !clauses.is_optional(event.relation)
            || !self.writes_state(event.relation)
        {
            return;
        }
        let is_silent = |step: &&Step<'_>| {
            self.takes_write(step)
                && wanted.values[0] != Some(step.node)
                && step.outgoing().next().is_none()
                && clause.start(wanted, Some(step.node)).is_some()
                && matching(run.scope(step.index).facts, event).next().is_none()
        };
        if let Some(step) = self.updates.iter().copied().find(is_silent) {
            let needs =
                format!("{} needs {}", clauses.quote(clause.span).place, clauses.pattern(event));
            let text = format!(
                "{}{}: {needs}",
                clauses.missing_effect(clause, wanted),
                clauses.on(&step.triggers)
            );
            self.note(path, Kind::Obstacle, Some(step), text, vec![clause]);
        }
    }

    /// Whether a step takes a `may` input on which some rule changes stored facts.
    fn takes_write(&self, step: &Step<'_>) -> bool {
        step.triggers.iter().any(|input| {
            self.clauses.is_optional(input.relation) && self.writes_state(input.relation)
        })
    }

    /// Notes two updates that a node sends with the same value of a counter, such as a clock that
    /// does not advance.
    pub(super) fn note_reused_counter(&mut self, path: Path) {
        let Search { clauses, run, .. } = *self;
        let mut used = BTreeSet::new();
        for step in &run.steps {
            let Some((message, _)) = step.sent.first() else { continue };
            if !self.takes_write(step) {
                continue;
            }
            let support =
                clauses.support_of_effect(run, step, message, &[Action::Send]).unwrap_or_default();
            for counter in distinct(support.facts) {
                if self.is_counter(&counter)
                    && step.written.contains(&counter)
                    && !used.insert((message.relation, counter.clone()))
                    && let Some(advance) =
                        clauses.of(counter.relation).find(|rule| self.reacts_to_may(rule))
                {
                    let text = format!(
                        "uses {} for a second {}",
                        clauses.fact(&counter),
                        clauses.name(message.relation)
                    );
                    self.note(path.plus(LIKELY), Kind::Effect, Some(step), text, vec![advance]);
                    return;
                }
            }
        }
    }

    /// Notes a message that reports a row to the replica that lacks it, although no rule stores
    /// such rows from it.
    pub(super) fn note_unused_message(&mut self, rows: &[DifferingRow]) {
        let Search { clauses, run, .. } = *self;
        for DifferingRow { fact: row, peer, peer_topic, .. } in rows {
            let sources = clauses.reads(row.relation);
            for step in self.steps_back_from(self.end).filter(|step| step.node == *peer) {
                let [(message, sender)] = &step.received[..] else { continue };
                let sender = &run.steps[*sender];
                let support = clauses
                    .support_of_effect(run, sender, message, &[Action::Send])
                    .unwrap_or_default();
                let is_report =
                    support.facts.contains(row) || sender.results().any(|written| written == row);
                let handlers = self.readers(message.relation);
                let is_passed_on = handlers
                    .iter()
                    .any(|rule| rule.action == Action::Send || sources.contains(&rule.target));
                if is_report && !is_passed_on && !sources.contains(&message.relation) {
                    let text = format!(
                        "receives {}, but no rule for {} reacts to it",
                        clauses.fact(message),
                        clauses.name(row.relation)
                    );
                    let path = self.note(
                        Path::root(*peer_topic),
                        Kind::Obstacle,
                        Some(step),
                        text,
                        handlers,
                    );
                    return self.ask(
                        path,
                        Question::Receives { message: message.clone(), step: step.index },
                    );
                }
            }
        }
    }

    fn readers(&self, relation: RelationId) -> Vec<&'a Clause> {
        self.clauses
            .all
            .iter()
            .filter(|clause| clause.reads().any(|read| read == relation))
            .collect()
    }

    fn reacts_to_may(&self, clause: &Clause) -> bool {
        let Some(trigger) = clause.reads().find(|read| self.clauses.events.contains(read)) else {
            return false;
        };
        self.clauses
            .with_sources([trigger].into())
            .iter()
            .any(|&source| self.clauses.is_optional(source))
    }

    /// Whether a `may` rule passes updates on instead of making them: it starts gossip, or reads a
    /// buffer that only messages fill.
    pub(super) fn propagates(&self, offer: &Clause) -> bool {
        let clauses = self.clauses;
        let is_buffer = |read: RelationId| {
            let mut writes = clauses.of(read).filter(|rule| rule.action != Action::Delete);
            clauses.stored.contains(&read) && !writes.any(|rule| self.reacts_to_may(rule))
        };
        !self.writes_state(offer.target) || offer.reads().any(is_buffer)
    }

    /// Whether some rule changes stored facts on such an input, unlike on one that only starts a
    /// round of gossip.
    fn writes_state(&self, input: RelationId) -> bool {
        let clauses = self.clauses;
        let affected = clauses.with_views([input].into());
        let writes = clauses.all.iter().filter(|clause| clauses.stored.contains(&clause.target));
        writes.flat_map(Clause::reads).any(|read| affected.contains(&read))
    }
}
