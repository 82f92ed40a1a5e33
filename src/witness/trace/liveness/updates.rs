//! Compares what a replica writes with what it tells the others in the same step.

use super::{Kind, Path, Question, Search};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, matching};
use crate::trace::steps::Step;
use dedalus::program::Fact;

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

        if let Some(own) = sender.written.difference(&sender.before).find(|own| own.relation == row.relation)
            && let Some(support) = clauses.support_of_effect(run, sender, message, &[Action::Send])
        {
            let text = format!("{}, but itself sets {}", clauses.sending(message), clauses.fact(own));
            let path = self.note(path, Kind::Obstacle, Some(sender), text, self.rules_to_cite(support.chain));
            self.ask(path, Question::Wrote { fact: own.clone(), moment: sender.index + 1 });
        }
    }

    /// Notes an update that sends nothing, because the rule for the wanted message reacts to another input.
    pub(super) fn note_silent_update(&mut self, path: Path, clause: &'a Clause, wanted: &Pattern, event: &Pattern) {
        let Search { clauses, run, .. } = *self;
        if clause.action != Action::Send || !clauses.is_optional(event.relation) || !self.writes_state(event) {
            return;
        }
        let is_silent = |step: &&Step<'_>| {
            step.outgoing().next().is_none()
                && clause.start(wanted, Some(step.node)).is_some()
                && matching(run.scope(step.index).facts, event).next().is_none()
        };
        if let Some(step) = self.updates.iter().copied().find(is_silent) {
            let needs = format!("{} needs {}", clauses.quote(clause.span).place, clauses.pattern(event));
            let text = format!("{}{}: {needs}", clauses.missing_effect(clause, wanted), clauses.on(&step.triggers));
            self.note(path, Kind::Obstacle, Some(step), text, vec![clause]);
        }
    }

    /// Whether some rule changes stored facts on such an input, unlike on one that only starts a round of gossip.
    pub(super) fn writes_state(&self, input: &Pattern) -> bool {
        let clauses = self.clauses;
        let affected = clauses.with_views([input.relation].into());
        let writes = clauses.all.iter().filter(|clause| clauses.stored.contains(&clause.target));
        writes.flat_map(Clause::reads).any(|read| affected.contains(&read))
    }
}
