//! Why a fact holds: which step wrote, derived or sent it, and why nothing has replaced it since.
//!
//! To *cite* a step is to list it as a reason in the trace. A *stored* relation is carried from
//! step to step, and a *view* is derived from stored facts.

use super::{Explanation, Question, SearchRange};
use crate::trace::clauses::Action;
use crate::trace::facts::Located;
use crate::trace::steps::Step;
use crate::trace::words::distinct;
use dedalus::program::{Fact, RelationId};

impl<'a> Explanation<'a> {
    /// Cites the last step before `end` that brought about a fact of a stored relation.
    pub(super) fn explain_write(&mut self, fact: &Fact, end: usize) {
        let clauses = self.clauses;
        let run = self.run();
        let writer = run.writer(fact, end);

        // A step can derive a fact of a stored relation without storing it.
        if let Some(latest) = run.latest_with(fact)
            && latest < end
            && !run.steps[latest].before.contains(fact)
            && writer.is_none_or(|writer| writer.index < latest)
        {
            self.explain_event(&run.steps[latest], fact);
            return;
        }

        let Some(step) = writer else { return };
        let fills_slot =
            |message: &&Fact| clauses.slot(fact).matches(message) && !step.before.contains(message);
        if !step.after_writes.contains(fact) {
            // A restart has brought back the initial state.
            self.cite_erasing_restarts(&clauses.wildcard(fact.relation, Some(step.node)), end);
        } else if let Some(message) = step.triggers.iter().rfind(fills_slot) {
            self.explain_event(step, message);
        } else if let Some(support) = self.support(step, fact, &[Action::Write, Action::Derive]) {
            self.cite_effect(step, &format!("sets {}", clauses.show_fact(fact)), &support);
        }
    }

    /// Cites a step for receiving or deriving a fact.
    pub(super) fn explain_event(&mut self, step: &Step<'_>, fact: &Fact) {
        let what = self.clauses.show_fact(fact);
        if step.triggers.contains(fact) {
            self.cite(step, format!("receives {what}"), Vec::new());
            self.ask_senders(step, std::slice::from_ref(fact));
        } else if let Some(support) = self.support(step, fact, &[Action::Derive]) {
            if let Some(read) = support.facts.iter().find(|read| step.before.contains(read)) {
                self.ask(Question::Has { fact: read.clone(), end: step.index });
            }
            self.cite_effect(step, &format!("derives {what}"), &support);
        }
    }

    /// Asks what made a step send a message. The step itself is worth a reason if the rule reads
    /// state, or if a node with state replies.
    pub(super) fn explain_send(&mut self, step: &Step<'_>, message: &Fact) {
        let steps = &self.run().steps;
        let Some(support) = self.support(step, message, &[Action::Send]) else { return };
        let is_reply = step
            .received
            .iter()
            .any(|received| steps[received.sending_step].node == message.location());
        let is_informative = support.reads_state() || (is_reply && !step.before.is_empty());

        if is_informative && step.takes_input() && !self.queue.is_empty() {
            // A client's operation says less than the protocol's reaction to it.
            self.defer(Question::Sends { step: step.index, message: message.clone() });
            self.ask_about_support(step, &support);
        } else if self.in_depth || is_informative {
            self.cite_effect(step, &self.clauses.describe_send(message), &support);
        } else {
            self.ask_about_support(step, &support);
        }

        // A message is sent forever because of state that never changes.
        if step.in_loop {
            for fact in &support.facts {
                let mut later = steps[step.index..].iter().filter(|later| later.node == step.node);
                if later.all(|later| later.after.contains(fact)) {
                    self.ask(Question::Stays { fact: fact.clone(), view: fact.relation });
                }
            }
        }
    }

    /// Cites the last change to what a view reads, and asks about the facts that it negates.
    pub(super) fn explain_view(&mut self, fact: &Fact, follows_premises: bool) {
        let clauses = self.clauses;
        let run = self.run();
        let Some(derivation) = clauses.deduction(run.snapshot(), fact) else { return };

        let dependencies = clauses.dependencies(fact.relation);
        let changes_view = |step: &&Step<'_>| {
            let is_observed = step.node == fact.location() || clauses.is_observer(fact.relation);
            // `run.final_facts` may be the state during a step, which lacks the writes of that
            // step. So a change counts only if `run.final_facts` reflects it.
            let is_visible =
                |change| step.after_writes.contains(change) == run.final_facts.contains(change);
            is_observed
                && step
                    .changes()
                    .any(|change| dependencies.contains(&change.relation) && is_visible(change))
        };
        if let Some(step) = run.steps.iter().rfind(changes_view)
            && step.node == fact.location()
        {
            self.cite(
                step,
                format!("now has {}", clauses.show_fact(fact)),
                vec![derivation.clause],
            );
        }

        let range = SearchRange { begin: 0, end: run.steps.len(), follows_premises };
        for pattern in clauses.support(run.snapshot(), &derivation).absent {
            self.ask_first(Question::Lacks { pattern, range });
        }
    }

    /// Cites the step that removes the fact `blocker` too late, after that fact has kept a rule
    /// from firing in the step `blocked`.
    pub(super) fn cite_late_correction(&mut self, blocked: &Step<'_>, blocker: &Fact) {
        let clauses = self.clauses;
        let mut later = self.run().steps[blocked.index + 1..].iter();
        let correction =
            later.find(|step| step.node == blocked.node && !step.after_writes.contains(blocker));
        if let Some(step) = correction
            && !step.triggers.is_empty()
            && step.before.contains(blocker)
        {
            let slot = clauses.show_pattern(&clauses.slot(blocker));
            let text = format!("changes {slot}{}, too late", clauses.on_triggers(&step.triggers));
            self.cite(step, text, Vec::new());
        }
    }

    /// Returns the steps since a row of a table was written in which a message changes other state
    /// that `view` reads.
    fn related_changes(&self, row: &Fact, view: RelationId, end: usize) -> Vec<&'a Step<'a>> {
        if !self.clauses.is_table(row.relation) {
            return Vec::new();
        }
        let run = self.run();
        let mut related = self.clauses.dependencies(view);
        related.retain(|&relation| relation != row.relation);
        run.steps[run.stored_since(row, end)..end]
            .iter()
            .filter(|step| step.node == row.location() && !step.received.is_empty())
            .filter(|step| step.changes().any(|fact| related.contains(&fact.relation)))
            .collect()
    }

    /// Cites the first step that changes the state on which a row depends, but keeps the row.
    pub(super) fn cite_spared_row(&mut self, row: &Fact, end: usize) {
        let clauses = self.clauses;
        if let Some(step) = self.related_changes(row, row.relation, end).first() {
            let changes = step.changes().filter(|change| change.relation != row.relation);
            let names = distinct(changes.map(|change| clauses.name(change.relation))).join(", ");
            self.cite(step, clauses.describe_spared_row(step, &names, row), Vec::new());
        }
    }

    /// Explains why a stored fact, which `view` reads, is never removed or replaced.
    pub(super) fn explain_persistence(&mut self, fact: &Fact, view: RelationId) {
        let clauses = self.clauses;
        let run = self.run();
        let end = run.steps.len();
        let range = SearchRange { begin: run.stored_since(fact, end), end, follows_premises: true };

        if !clauses.is_table(fact.relation) && !clauses.is_lattice(fact.relation) {
            // A rule carries it until one of its negated facts appears.
            for carrying in clauses.derivations(run.snapshot(), fact, &[Action::Write]) {
                for pattern in clauses.support(run.snapshot(), &carrying).absent {
                    self.ask(Question::Lacks { pattern, range });
                }
            }
            return;
        }

        for step in self.related_changes(fact, view, end) {
            if !clauses.reacts_to(fact.relation, &step.triggers) {
                let text = clauses.describe_missing_handler(fact, &step.triggers[0]);
                self.cite(step, text, Vec::new());
                self.ask_senders(step, &step.triggers);
                return;
            }
        }

        let updates = Vec::from_iter(clauses.with_head(fact.relation));
        self.explain_not_firing(&clauses.slot(fact), &updates, range);
    }
}
