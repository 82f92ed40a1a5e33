//! Rules that fire in vain: too early, without a retry, or with another value or addressee.
//!
//! To *note* something is to record a finding, which may become a reason in the trace.
//! `path.demoted_by(…)` marks a finding as less likely to be the cause, and `path.promoted()` as
//! more likely. The *support* of a firing is the messages, inputs and state on which it rests.

use super::findings::FindingKind;
use super::{LARGE_DETOUR, MEDIUM_DETOUR, Path, Question, SMALL_DETOUR, Search, Suspect, Window};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause};
use crate::trace::facts::{Located, has_match};
use crate::trace::steps::Step;
use crate::trace::support::{Derivation, Support};
use dedalus::program::Fact;
use itertools::Itertools;

/// A rule that fires in a step.
struct Firing<'a> {
    step: &'a Step<'a>,
    clause: &'a Clause,
    head: FactPattern,
    support: Support<'a>,
}

/// How the head of a firing differs from the wanted one.
struct NearMiss<'w> {
    wanted: &'w FactPattern,
    /// The columns with other values, in ascending order.
    columns: Vec<usize>,
    /// Whether the head of any rule fits the wanted effect.
    is_derivable: bool,
}

/// The column that has the location of a fact, or the destination of a message.
const LOCATION: usize = 0;

impl NearMiss<'_> {
    fn is_only_in_location(&self) -> bool {
        self.columns == [LOCATION]
    }

    /// Whether two arguments seem to be exchanged, as in `ack(1, 2)` for `ack(2, 1)`.
    fn is_swap(&self, head: &FactPattern) -> bool {
        let [first, second] = self.columns[..] else { return false };
        first != LOCATION && head.values[first] == self.wanted.values[second]
    }
}

impl<'a> Search<'a> {
    /// Returns the support of the first match with which a clause produces such a head in a step.
    pub(super) fn support_of_firing(
        &self,
        step: &Step<'_>,
        clause: &'a Clause,
        head: &FactPattern,
    ) -> Support<'a> {
        let scope = self.run.scope(step.index);
        let solutions = self.clauses.solutions(scope, clause, head);
        let binding = solutions.into_iter().find(|binding| clause.head(binding).overlaps(head));
        self.clauses.support(scope, &Derivation { clause, bindings: Vec::from_iter(binding) })
    }

    fn firing(&self, step: &'a Step<'a>, clause: &'a Clause, head: FactPattern) -> Firing<'a> {
        let support = self.support_of_firing(step, clause, &head);
        Firing { step, clause, head, support }
    }

    /// Notes a rule that does fire, but in vain. Returns the path for asking why it does not fire
    /// again.
    pub(super) fn note_firing(
        &mut self,
        path: Path,
        step: &'a Step<'a>,
        clause: &'a Clause,
        wanted: &FactPattern,
        window: Window,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let heads = clauses.heads(run.scope(step.index), clause);
        let Some(head) = heads.into_iter().find(|head| head.overlaps(wanted)) else {
            return path.demoted_by(LARGE_DETOUR);
        };

        let what = clauses.show_pattern(&head);
        let is_early = step.index < window.begin;
        let existed = has_match(&step.before, &head);
        let is_changed = step.changes().any(|row| head.matches(row));
        let is_written = has_match(&step.after_writes, &head);
        let firing = self.firing(step, clause, head);

        match clause.action {
            Action::Delete if is_early && !existed && clauses.is_stored(clause.target) => {
                let text = format!("has no {what} to delete yet");
                self.note_effect(path, FindingKind::Obstacle, step, &text, firing.support)
            }
            Action::Write if !is_early && existed && !is_changed => {
                let text = format!("only rewrites {what}");
                let path = path.demoted_by(SMALL_DETOUR);
                let path =
                    self.note_effect(path, FindingKind::Obstacle, step, &text, firing.support);
                path.demoted_by(MEDIUM_DETOUR)
            }
            Action::Write if !is_written => path,
            Action::Write | Action::Delete => path.demoted_by(LARGE_DETOUR),
            Action::Send if self.suspect == Suspect::Action => path.demoted_by(LARGE_DETOUR),
            Action::Send => self.note_last_send(path, firing, wanted, window),
            Action::Derive => path,
        }
    }

    /// Notes a message that is sent before the window in which it is needed, and never again.
    fn note_last_send(
        &mut self,
        path: Path,
        firing: Firing<'a>,
        wanted: &FactPattern,
        window: Window,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let Firing { step, clause, support, .. } = firing;
        if step.lost_messages().any(|message| wanted.matches(message)) {
            return path;
        }
        let Some(message) = step.outgoing().find(|message| wanted.matches(message)) else {
            return path;
        };
        let is_repeated =
            run.steps[step.index + 1..].iter().any(|later| later.outgoing().contains(message));
        if step.in_loop || is_repeated || step.index >= window.begin {
            return path.demoted_by(MEDIUM_DETOUR);
        }

        // If we got here from a lost message or a failed guard, this send should have been retried.
        // A timer with several rules is an exception, because another of them can set it again.
        let has_retry =
            clauses.acts_as_timer(clause.target) && clauses.with_head(clause.target).count() > 1;
        let needs_retry = self.follows_obstacle(path) && !has_retry;
        let kind = if needs_retry { FindingKind::Circumstance } else { FindingKind::Link };
        let on = clauses.on_triggers(&support.triggers);
        let text = format!("{} for the last time{on}", clauses.describe_send(message));
        let noted = self.note(path.demoted_by(MEDIUM_DETOUR), kind, Some(step), text, vec![clause]);
        // Why there is no retry is more likely to be the cause than this send itself.
        Path { parent: noted.parent, ..path.demoted_by(SMALL_DETOUR) }
    }

    /// Notes where a rule has almost the wanted effect, but with another destination or value. This
    /// notes every wrong message, but only the last wrong fact.
    pub(super) fn note_near_misses(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        window: Window,
    ) {
        let Search { clauses, run, .. } = *self;
        let keeps_coming = run
            .loop_steps()
            .flat_map(Step::outgoing)
            .any(|sent| FactPattern::from_fact(sent) == *wanted);
        if keeps_coming || !self.can_nearly_miss(clause) {
            return;
        }
        let is_derivable = clauses
            .producers_and_offers(wanted.relation)
            .any(|rule| rule.unify_head(wanted, None).is_some());
        let has_occurred = run.steps.iter().any(|step| {
            step.results().chain(&step.timers).chain(&step.before).any(|fact| wanted.matches(fact))
        });

        for step in self.steps_back_from(window.end).filter(|step| !step.is_idle()) {
            for head in clauses.heads(run.scope(step.index), clause) {
                let miss =
                    NearMiss { wanted, columns: differing_columns(&head, wanted), is_derivable };
                // If the wanted fact occurs somewhere in the run, other values are no sign of a
                // slip. Then only a wrong destination within the window is suspicious.
                let is_suspicious =
                    !has_occurred || (miss.is_only_in_location() && step.index >= window.begin);
                if miss.columns.is_empty()
                    || !is_suspicious
                    || self.may_have_effect(clause, wanted, step.index)
                {
                    continue;
                }

                let firing = self.firing(step, clause, head);
                if clause.action == Action::Send {
                    self.note_wrong_message(path, firing, &miss);
                } else if self.is_wrong_fact(&firing, &miss) {
                    self.note_wrong_fact(path, firing, &miss);
                    return;
                }
            }
        }
    }

    /// Whether the user wrote a clause to act in a step, as opposed to describing or keeping the
    /// state.
    fn can_nearly_miss(&self, clause: &'a Clause) -> bool {
        let clauses = self.clauses;
        let is_view = clause.action == Action::Derive
            && self.trigger(clause).is_none()
            && !clauses.is_stored(clause.target);
        !is_view
            && !clause.observes()
            && !clause.is_carrying()
            && !clauses.is_offer(clause)
            && !clauses.is_generated(clause.target)
    }

    fn note_wrong_message(&mut self, path: Path, firing: Firing<'a>, miss: &NearMiss<'_>) {
        let clauses = self.clauses;
        let Some(expected) = self.describe_expected_message(&firing, miss) else { return };
        let Firing { step, head, support, .. } = firing;
        let Some(message) = step.outgoing().find(|message| head.matches(message)) else { return };
        let text = contrast(&clauses.describe_send(message), &expected, &support);

        let garbles_update = !miss.is_only_in_location() && self.is_update(step);
        let goes_astray = self.goes_astray(step, message);
        let is_probably_right = miss.is_derivable && !garbles_update && !goes_astray;
        if is_probably_right {
            // Unlike `note_effect` below, this does not ask about the causes of the message.
            let text = text + &clauses.on_triggers(&support.triggers);
            let rules = self.rules_to_cite(support.chain);
            self.note(path.demoted_by(MEDIUM_DETOUR), FindingKind::Link, Some(step), text, rules);
            return;
        }

        let is_misaddressed = miss.is_only_in_location() && !miss.is_derivable && goes_astray;
        let path = if is_misaddressed || garbles_update {
            path.promoted()
        } else {
            path.demoted_by(MEDIUM_DETOUR)
        };
        let wrong_value = message.values[miss.columns[0]];
        let source =
            support.facts.iter().find(|fact| fact.arguments().contains(&wrong_value)).cloned();
        let path = self.note_effect(path, FindingKind::Obstacle, step, &text, support);
        if let Some(fact) = source {
            self.ask(path, Question::Wrote { fact, moment: step.index });
        }
    }

    /// Returns `to b` or `ack(2)`, or `None` if the difference does not look like a slip.
    fn describe_expected_message(
        &self,
        firing: &Firing<'_>,
        miss: &NearMiss<'_>,
    ) -> Option<String> {
        let clauses = self.clauses;
        if miss.is_only_in_location() {
            let destination = miss.wanted.location()?;
            if clauses.acts_as_timer(firing.clause.target) || destination == firing.step.node {
                return None;
            }
            Some(format!("to {}", clauses.program.show_value(destination)))
        } else if miss.columns.len() == 1 || miss.is_swap(&firing.head) {
            Some(clauses.show_pattern(miss.wanted))
        } else {
            None
        }
    }

    /// Whether a firing that writes or derives a fact was probably meant to produce the wanted one.
    fn is_wrong_fact(&self, firing: &Firing<'a>, miss: &NearMiss<'_>) -> bool {
        let Firing { step, clause, head, .. } = firing;
        if miss.columns.contains(&LOCATION) {
            return false;
        }
        if !miss.is_derivable {
            return true;
        }

        let trigger = self.trigger_for(clause, miss.wanted, step.node);
        let has_trigger = trigger.is_some_and(|event| has_match(self.run.facts_in(step), &event));
        if step.received.is_empty() {
            let is_lost_update =
                self.is_convergence && step.takes_input() && has_match(&step.before, head);
            has_trigger && is_lost_update
        } else {
            has_trigger || miss.is_swap(head)
        }
    }

    fn note_wrong_fact(&mut self, path: Path, firing: Firing<'a>, miss: &NearMiss<'_>) {
        let clauses = self.clauses;
        let Firing { step, clause, head, support } = firing;
        let is_write = clauses.is_stored(clause.target);
        let verb = if is_write { "writes" } else { "derives" };
        let kind =
            if is_write || !miss.is_derivable { FindingKind::Obstacle } else { FindingKind::Link };
        let actual = format!("{verb} {}", clauses.show_pattern(&head));
        let text = contrast(&actual, &clauses.show_pattern(miss.wanted), &support);
        self.note_effect(path.demoted_by(SMALL_DETOUR), kind, step, &text, support);
    }

    /// Whether a message returns to its sender, or has no effect wherever it arrives.
    fn goes_astray(&self, sender: &Step<'_>, message: &Fact) -> bool {
        let mut receivers =
            self.run.steps.iter().filter(|step| step.triggers.contains(message)).peekable();
        let is_ignored = receivers.peek().is_some()
            && receivers.all(|step| !step.has_effect() && !step.sets_new_timer());
        let mut similar = sender.messages().filter(|sent| sent.relation == message.relation);
        let is_only_to_itself = similar.all(|sent| sent.location() == sender.node);
        is_ignored || (is_only_to_itself && !self.clauses.acts_as_timer(message.relation))
    }
}

/// Returns the columns in which both patterns have a value, but not the same one.
fn differing_columns(head: &FactPattern, wanted: &FactPattern) -> Vec<usize> {
    let columns = head.values.iter().zip(&wanted.values);
    columns
        .positions(|(actual, wanted)| actual.is_some() && wanted.is_some() && actual != wanted)
        .collect()
}

/// Returns `writes x, but not y`, with a closing comma if the triggers will follow.
fn contrast(actual: &str, expected: &str, support: &Support<'_>) -> String {
    let comma = if support.triggers.is_empty() { "" } else { "," };
    format!("{actual}, but not {expected}{comma}")
}
