//! Describes what the step of a row does: its writes, messages, timers, refusal and faults, in that
//! order.
//!
//! A *refusal* is a failed literal that keeps a rule from reacting to the *trigger* of the step,
//! which is its message, timer or input.

use super::grouped;
use crate::provenance::FactPattern;
use crate::trace::StepEffectKind;
use crate::trace::claim::Claim;
use crate::trace::clauses::{Action, Clauses};
use crate::trace::facts::{first_match, has_match};
use crate::trace::refusal::Refusal;
use crate::trace::steps::{Run, Sent, Step};
use dedalus::program::Property;

pub(crate) struct EffectWriter<'w> {
    pub clauses: &'w Clauses<'w>,
    pub run: &'w Run<'w>,
    pub claim: &'w Claim,
}

impl EffectWriter<'_> {
    pub(crate) fn effects(
        &self,
        step: &Step<'_>,
        refusal: Option<&Refusal<'_>>,
    ) -> Vec<(StepEffectKind, String)> {
        let EffectWriter { clauses, run, .. } = *self;
        let mut effects = Vec::new();
        for ending in &step.endings {
            effects.push((StepEffectKind::Fault, ending.describe(clauses)));
        }
        let silent_effects = effects.len();
        for change in self.describe_changes(step) {
            effects.push((StepEffectKind::Plain, change));
        }
        effects.extend(self.describe_messages(step));
        if step.sets_new_timer() {
            let timers = clauses.show_facts(step.new_timers());
            effects.push((StepEffectKind::Plain, format!("sets timer {timers}")));
        }
        if !step.cancelled_timers.is_empty() {
            let timers = clauses.show_facts(&step.cancelled_timers);
            effects.push((StepEffectKind::Plain, format!("cancels {timers}")));
        }

        if let Some(refusal) = refusal {
            let lead = if effects.len() > silent_effects {
                clauses.describe_omission(step, refusal)
            } else if self.is_observed(run, step) {
                "no change".to_string()
            } else {
                "ignored".to_string()
            };
            let guard = clauses.describe_failed_guard(refusal, Some(step));
            effects.push((StepEffectKind::Refusal, format!("{lead}: {guard}")));
        }

        // Progress often depends on whether a timer keeps going.
        if self.claim.is_liveness && !step.in_loop {
            for timer in step.timers.iter().filter(|timer| step.triggers.contains(timer)) {
                effects.push((
                    StepEffectKind::Plain,
                    format!("sets {} again", clauses.show_fact(timer)),
                ));
            }
        }

        if step.restarts() {
            effects.push((StepEffectKind::Fault, self.describe_restart(step)));
        }
        if step.record.crashes() {
            effects.push((StepEffectKind::Fault, "CRASHES".to_string()));
        }
        if effects.is_empty() {
            let remark = if step.triggers.is_empty() {
                self.describe_idle_step(run, step)
            } else {
                self.describe_futile_deletion(run, step)
            };
            effects
                .push((StepEffectKind::Plain, remark.unwrap_or_else(|| "no change".to_string())));
        }
        effects
    }

    /// Lists the writes of a step. Messages that it keeps are not spelled out a second time.
    fn describe_changes(&self, step: &Step<'_>) -> Vec<String> {
        let clauses = self.clauses;
        let mut changes = clauses.show_changes(&step.before, &step.after_writes);
        let kept = Vec::from_iter(
            step.triggers.iter().map(|fact| format!("+{}", clauses.show_fact(fact))),
        );
        if !kept.is_empty() && kept.iter().all(|write| changes.contains(write)) {
            changes.retain(|change| !kept.contains(change));
            changes.insert(0, "stored".to_string());
        }
        changes
    }

    /// Combines messages with the same destinations and the same fate, as in
    /// `sends ask, ping to a, b (lost)`.
    fn describe_messages(&self, step: &Step<'_>) -> Vec<(StepEffectKind, String)> {
        let clauses = self.clauses;
        // First collect the destinations of each message, and then the messages with equal
        // destinations. The number of copies is part of both keys.
        let mut by_message = Vec::new();
        for Sent { message, copies } in &step.sent {
            by_message
                .push(((clauses.show_fact(message), *copies), clauses.show_location(message)));
        }
        let mut by_destinations = Vec::new();
        for ((message, copies), destinations) in grouped(by_message) {
            by_destinations.push(((destinations, copies), message));
        }

        let mut effects = Vec::new();
        for ((destinations, copies), messages) in grouped(by_destinations) {
            let text = format!("sends {} to {}", messages.join(", "), destinations.join(", "));
            effects.push(match copies {
                0 => (StepEffectKind::Fault, format!("{text} (lost)")),
                1 => (StepEffectKind::Send, text),
                _ => (StepEffectKind::Fault, format!("{text} (duplicated)")),
            });
        }
        effects
    }

    /// Whether the claim is about this step or one of its events, so that "ignored" would mislead.
    fn is_observed(&self, run: &Run<'_>, step: &Step<'_>) -> bool {
        let occurs = |pattern: &FactPattern| {
            self.clauses.is_event(pattern.relation) && has_match(run.facts_in(step), pattern)
        };
        property_decided_in(run, step).is_some() || self.claim.patterns.iter().any(occurs)
    }

    fn describe_restart(&self, step: &Step<'_>) -> String {
        let clauses = self.clauses;
        let without_history =
            step.after_writes.filtered(|fact| !step.record.recorded.contains(fact));
        let mut erased = clauses.show_changes(&without_history, &step.after);
        for timer in &step.erased_timers {
            erased.push(format!("−timer {}", clauses.show_fact(timer)));
        }
        if erased.is_empty() {
            "RESTARTS".to_string()
        } else {
            format!("RESTARTS: {}", erased.join(", "))
        }
    }

    /// Says why a step without a trigger or an effect is part of the run, if that is known.
    fn describe_idle_step(&self, run: &Run<'_>, step: &Step<'_>) -> Option<String> {
        let clauses = self.clauses;
        // An invariant of one node sees a write only in the next step.
        if let Some(property) = property_decided_in(run, step)
            && property.promise.is_none()
            && !clauses.is_generated(property.relation)
        {
            let violation = clauses.wildcard(property.relation, Some(step.node));
            if let Some(fact) = first_match(run.facts_in(step), &violation) {
                return Some(format!("has {}", clauses.show_fact(fact)));
            }
        }
        if step.is_first_of_node() && !step.before.is_empty() {
            return Some("has its initial state".to_string());
        }
        None
    }

    /// Names a `delete` rule that the step triggers for a row that is not there.
    fn describe_futile_deletion(&self, run: &Run<'_>, step: &Step<'_>) -> Option<String> {
        let clauses = self.clauses;
        for clause in &clauses.ordinary {
            if clause.action == Action::Delete
                && clause.needs(&clauses.events)
                && let Some(row) = clauses.heads(run.scope_of(step), clause).first()
                && !has_match(&step.before, row)
            {
                let line = clauses.show_line(clause);
                let row = clauses.show_pattern(row);
                return Some(format!("no change: {line} finds no {row} to delete"));
            }
        }
        None
    }
}

/// Returns the property that a run violates or reaches in this very step, outside the loop.
fn property_decided_in(run: &Run<'_>, step: &Step<'_>) -> Option<Property> {
    let (property, index) = run.recorded.property?;
    if index == step.index && !step.in_loop { Some(property) } else { None }
}
