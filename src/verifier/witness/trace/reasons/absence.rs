//! Why a node lacks a fact, or waits for a message in vain: it was removed, lost or cancelled, and
//! no rule makes up for that.
//!
//! To *note* something is to record a finding, which may become a reason in the trace.
//! `path.demoted_by(…)` marks a question or finding as less likely to be the cause. A `moment` is
//! the index of a step, or `final_moment` for the final state.

use super::findings::FindingKind;
use super::{LARGE_DETOUR, Path, Question, SMALL_DETOUR, Search, Suspect, Window};
use crate::provenance::FactPattern;
use crate::trace::clauses::Action;
use crate::trace::facts::{Located, first_match, matching};
use crate::trace::preference::first_preferring;
use crate::trace::steps::Step;
use crate::trace::support::Support;
use dedalus::program::Fact;
use itertools::Itertools;

impl<'a> Search<'a> {
    /// Answers [`Question::Lacks`].
    pub(super) fn explain_absence(&mut self, path: Path, pattern: &FactPattern, moment: usize) {
        let Search { clauses, run, .. } = *self;
        if moment == self.final_moment {
            let has_crashed = pattern.location().is_some_and(|node| run.has_crashed(node));
            if has_crashed || self.is_being_explained(pattern) {
                return;
            }
            if clauses.is_event(pattern.relation) && self.suspect == Suspect::Omission {
                self.note_not_stored(path, pattern);
            }
        } else if clauses.is_derived_event(pattern.relation) {
            // Only this very step could have derived it.
            for clause in clauses.with_head(pattern.relation) {
                self.explain_not_enabled(path, clause, pattern, moment);
            }
            return;
        }

        let mut window = Window { begin: 0, end: moment };
        let mut rules_path = path;
        if clauses.is_stored(pattern.relation) {
            if let Some(step) = self.note_removal(path, pattern, moment) {
                window.begin = step.index + 1;
                // If a message has undone an update, that matters more than why nothing repairs the
                // damage.
                let is_undone_by_message = !step.received.is_empty() && !step.restarts();
                if self.is_about_disagreement(path) && is_undone_by_message {
                    rules_path = path.demoted_by(LARGE_DETOUR);
                }
            }
            self.ask_about_rival(path, pattern, moment);
        }
        self.explain_missing_event(rules_path, pattern, window);
    }

    /// Whether a question comes straight from a disagreement of replicas, with no finding in
    /// between.
    fn is_about_disagreement(&self, path: Path) -> bool {
        self.is_convergence && path.parent.is_none()
    }

    /// Asks about the row that occupies the slot (the node and key) of a wanted one.
    fn ask_about_rival(&mut self, path: Path, wanted: &FactPattern, moment: usize) {
        let Search { clauses, run, .. } = *self;
        let table = clauses.wildcard(wanted.relation, wanted.location());
        let is_rival = |row: &&Fact| !wanted.matches(row) && clauses.slot(row).overlaps(wanted);
        let Some(rival) = matching(run.scope_at(moment).facts, &table).find(is_rival) else {
            return;
        };

        // If another replica has had the rival row too, the row is probably just out of date, and
        // its writer is not to blame. That does not apply if this node removed the row and got it
        // back.
        let has_come_back = run.steps[..moment]
            .iter()
            .any(|step| step.before.contains(rival) && !step.after.contains(rival));
        let is_outdated =
            self.is_about_disagreement(path) && self.was_shared(rival) && !has_come_back;
        let writer_path = if is_outdated { path.demoted_by(LARGE_DETOUR) } else { path };
        self.ask(writer_path, Question::Wrote { fact: rival.clone(), moment });
        self.ask(
            path.demoted_by(LARGE_DETOUR + SMALL_DETOUR),
            Question::Stays { fact: rival.clone(), moment },
        );
        if moment == self.final_moment {
            self.slots_being_explained.push(clauses.slot(rival));
        }
    }

    /// Notes the last step with an event that the property expects to last.
    fn note_not_stored(&mut self, path: Path, pattern: &FactPattern) {
        let Search { clauses, run, .. } = *self;
        if clauses.is_generated(pattern.relation) {
            return;
        }
        for step in self.steps_back_from(self.final_moment) {
            let Some(fact) = first_match(run.facts_in(step), pattern) else { continue };
            let support = self.support(step, fact, &[Action::Derive]).unwrap_or_default();
            let on = clauses.on_triggers(&support.triggers);
            let text = format!("has {}{on}, but no rule keeps it", clauses.show_fact(fact));
            let rules = self.rules_to_cite(support.chain);
            self.note(path, FindingKind::Obstacle, Some(step), text, rules);
            return;
        }
    }

    /// Returns the last removal of a fact that matches `pattern` and is still gone at `moment`.
    fn last_removal(
        &self,
        pattern: &FactPattern,
        moment: usize,
    ) -> Option<(&'a Step<'a>, &'a Fact)> {
        let run = self.run;
        let is_gone =
            |fact: &&Fact| pattern.matches(fact) && !run.scope_at(moment).facts.contains(fact);
        run.steps[..moment].iter().rev().find_map(|step| {
            let removed = step.before.difference(&step.after_writes).chain(step.forgotten());
            // Prefer a fact that the input of the step has not simply used up.
            let fact =
                first_preferring(removed.filter(is_gone), |fact| !self.enables_input(step, fact))?;
            Some((step, fact))
        })
    }

    /// Notes how a fact that matches `pattern` was last removed, and returns that step.
    pub(super) fn note_removal(
        &mut self,
        path: Path,
        pattern: &FactPattern,
        moment: usize,
    ) -> Option<&'a Step<'a>> {
        let clauses = self.clauses;
        let (step, fact) = self.last_removal(pattern, moment)?;
        let slot = clauses.slot(fact);

        // It is normal for a `must` action to use up the row that enables it.
        let is_must = step.takes_obligation(clauses.program);
        let is_consumed = is_must && self.enables_input(step, fact);
        let path = if is_consumed { path.demoted_by(FindingKind::Link.penalty()) } else { path };

        // If the rules of the step kept the fact, only a restart can have removed it.
        if step.after_writes.contains(fact) {
            self.note_restart(path, step);
        } else if let Some(support) = self.support(step, fact, &[Action::Delete]) {
            let is_requested = step.takes_input() && !is_must;
            let kind = if is_requested { FindingKind::Circumstance } else { FindingKind::Obstacle };
            let text = format!("deletes {}", clauses.show_pattern(&slot));
            self.note_visible_effect(path, kind, step, &text, support);
        } else if let Some(new) = first_match(&step.after_writes, &slot) {
            let support = self.support(step, new, &[Action::Write, Action::Derive])?;
            let counts_up = self.is_counter(fact) && new > fact;
            let kind = if counts_up { FindingKind::Circumstance } else { FindingKind::Obstacle };
            self.note_visible_effect(
                path,
                kind,
                step,
                &clauses.describe_replacement(fact, new),
                support,
            );
        } else {
            let carrying = clauses.carrying_clause(fact);
            if carrying.is_none() {
                // Its rule has stored it for a single step.
                self.ask(path, Question::Wrote { fact: fact.clone(), moment: step.index });
            }
            let support = Support::of_triggers(&step.triggers, Vec::from_iter(carrying));
            let text = format!("drops {}", clauses.show_fact(fact));
            self.note_visible_effect(path, FindingKind::Obstacle, step, &text, support);
        }
        Some(step)
    }

    /// Answers [`Question::Misses`]: looks for a message that is lost or goes to a crashed node, or
    /// a cancelled timer, and asks why no rule makes up for it.
    pub(super) fn explain_missing_event(
        &mut self,
        mut path: Path,
        wanted: &FactPattern,
        window: Window,
    ) {
        let Search { clauses, run, .. } = *self;
        let goes_to_crashed_node = |message: &&Fact| {
            FactPattern::from_fact(message).location().is_some_and(|node| run.has_crashed(node))
        };

        // Walk backward and collect what arrives, since a loss is harmless if another copy follows.
        let mut arrive_later = Vec::new();
        for step in run.steps[..window.end].iter().rev() {
            let is_missed = |fact: &&Fact| wanted.matches(fact) && !arrive_later.contains(fact);
            if let Some(message) = step.lost_messages().find(is_missed) {
                path = self.note_loss(path, step, message);
                break;
            }
            if let Some(message) = step.messages().filter(goes_to_crashed_node).find(is_missed) {
                let text = format!("{}, which crashes", clauses.describe_send(message));
                path = self.note_fault(path, step, text, Vec::new());
                break;
            }
            if let Some(timer) =
                step.cancelled_timers.iter().chain(&step.erased_timers).find(is_missed)
            {
                self.note_cancellation(path, step, timer);
                path = path.demoted_by(LARGE_DETOUR);
                break;
            }
            arrive_later.extend(step.triggers.iter().filter(|fact| wanted.matches(fact)));
        }

        for clause in clauses.producers_and_offers(wanted.relation) {
            self.explain_not_firing(path, clause, wanted, window);
            if self.suspect == Suspect::Omission {
                self.note_near_misses(path, clause, wanted, window);
            }
        }
    }

    fn note_cancellation(&mut self, path: Path, step: &Step<'_>, timer: &Fact) {
        let Search { clauses, run, .. } = *self;
        if let Some(clause) = clauses.cancelling_clause(run.scope(step.index), timer) {
            let support = self.support_of_firing(step, clause, &FactPattern::from_fact(timer));
            let text = format!("cancels {}", clauses.show_fact(timer));
            self.note_visible_effect(path, FindingKind::Obstacle, step, &text, support);
        } else if step.restarts() {
            let path = self.note_restart(path, step);
            self.note_timer_start(path, step, timer);
        }
    }

    /// Notes the rule that started a timer which a restart erases.
    fn note_timer_start(&mut self, path: Path, restart: &Step<'_>, timer: &Fact) {
        let clauses = self.clauses;
        for step in self.steps_back_from(restart.index + 1) {
            if step.new_timers().contains(timer)
                && let Some(support) = self.support_of_send(step, timer)
            {
                let text = clauses.describe_send(timer) + &clauses.on_triggers(&support.triggers);
                let rules = self.rules_to_cite(support.chain);
                self.note(path, FindingKind::Circumstance, Some(step), text, rules);
                self.mark_as_in_row();
                return;
            }
        }
    }
}
