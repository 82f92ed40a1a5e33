//! Why a node lacks a fact, or waits for a message in vain: it was removed, lost or cancelled, and
//! no rule makes up for that.
//!
//! To *note* something is to record a finding, which may become a reason in the trace.
//! `path.plus(…)` marks a question or finding as less likely to be the cause. A `moment` is the
//! index of a step, or `self.end` for the final state.

use super::findings::FindingKind;
use super::{LIKELY, Path, Question, Search, UNLIKELY, Window};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause};
use crate::trace::facts::{Located, first_match, matching};
use crate::trace::steps::Step;
use crate::trace::support::Support;
use dedalus::program::Fact;
use itertools::Itertools;

impl<'a> Search<'a> {
    /// Answers [`Question::Lacks`].
    pub(super) fn explain_absence(&mut self, path: Path, pattern: &FactPattern, moment: usize) {
        let Search { clauses, run, .. } = *self;
        if moment == self.end {
            let has_crashed = pattern.location().is_some_and(|node| run.has_crashed(node));
            if has_crashed || self.is_stuck(pattern) {
                return;
            }
            if clauses.is_event(pattern.relation) {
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
        let mut to_rules = path;
        if clauses.is_stored(pattern.relation) {
            if let Some(step) = self.note_removal(path, pattern, moment) {
                window.begin = step.index + 1;
                // If a message has undone an update, that matters more than why nothing repairs the
                // damage.
                if self.is_about_disagreement(path) && !step.received.is_empty() && !step.restarts()
                {
                    to_rules = path.plus(UNLIKELY);
                }
            }
            self.ask_about_rival(path, pattern, moment);
        }
        self.explain_missing_event(to_rules, pattern, window);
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
        let to_writer = if is_outdated { path.plus(UNLIKELY) } else { path };
        self.ask(to_writer, Question::Wrote { fact: rival.clone(), moment });
        self.ask(path.plus(UNLIKELY + LIKELY), Question::Stays { fact: rival.clone(), moment });
        if moment == self.end {
            self.stuck.push(clauses.slot(rival));
        }
    }

    /// Notes the last step with an event that the property expects to last.
    fn note_not_stored(&mut self, path: Path, pattern: &FactPattern) {
        let Search { clauses, run, .. } = *self;
        if clauses.is_generated(pattern.relation) {
            return;
        }
        for step in self.steps_back_from(self.end) {
            let Some(fact) = first_match(run.facts_in(step), pattern) else { continue };
            let support = self.support(step, fact, &[Action::Derive]).unwrap_or_default();
            let on = clauses.on_triggers(&support.triggers);
            let text = format!("has {}{on}, but no rule keeps it", clauses.show_fact(fact));
            let rules = self.rules_to_cite(support.chain);
            self.note(path, FindingKind::Obstacle, Some(step), text, rules);
            return;
        }
    }

    /// Returns the last step that removed such a fact which is still gone at `moment`, and that
    /// fact.
    fn last_removal(
        &self,
        pattern: &FactPattern,
        moment: usize,
    ) -> Option<(&'a Step<'a>, &'a Fact)> {
        let run = self.run;
        let is_gone =
            |fact: &&Fact| pattern.matches(fact) && !run.scope_at(moment).facts.contains(fact);
        run.steps[..moment].iter().rev().find_map(|step| {
            let removed = step.before.difference(&step.written).chain(step.forgotten());
            // Prefer a fact that the input of the step has not simply used up.
            let fact = removed.filter(is_gone).min_by_key(|fact| self.enables_input(step, fact))?;
            Some((step, fact))
        })
    }

    /// Notes how such a fact was last removed, and returns that step.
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
        let path = if is_consumed { path.plus(FindingKind::Link.penalty()) } else { path };

        // If the rules of the step kept the fact, only a restart can have removed it.
        if step.written.contains(fact) {
            self.note_restart(path, step);
        } else if let Some(support) = self.support(step, fact, &[Action::Delete]) {
            let is_requested = step.takes_input() && !is_must;
            let kind = if is_requested { FindingKind::Effect } else { FindingKind::Obstacle };
            let text = format!("deletes {}", clauses.show_pattern(&slot));
            self.note_effect(path, kind, step, &text, support);
        } else if let Some(new) = first_match(&step.written, &slot) {
            let support = self.support(step, new, &[Action::Write, Action::Derive])?;
            let counts_up = self.is_counter(fact) && new > fact;
            let kind = if counts_up { FindingKind::Effect } else { FindingKind::Obstacle };
            self.note_effect(path, kind, step, &clauses.describe_replacement(fact, new), support);
        } else {
            let carrying = clauses.carrying_clause(fact);
            if carrying.is_none() {
                // Its rule has stored it for a single step.
                self.ask(path, Question::Wrote { fact: fact.clone(), moment: step.index });
            }
            let support = Support::of_triggers(&step.triggers, Vec::from_iter(carrying));
            let text = format!("drops {}", clauses.show_fact(fact));
            self.note_effect(path, FindingKind::Obstacle, step, &text, support);
        }
        Some(step)
    }

    /// Answers [`Question::Misses`]: looks for a lost message or a cancelled timer, and asks why no
    /// rule makes up for it.
    pub(super) fn explain_missing_event(
        &mut self,
        mut path: Path,
        wanted: &FactPattern,
        window: Window,
    ) {
        let Search { clauses, run, .. } = *self;
        // Walk backward and collect what arrives, since a loss is harmless if another copy follows.
        let mut arrive_later = Vec::new();
        for step in run.steps[..window.end].iter().rev() {
            let is_missed = |fact: &&Fact| wanted.matches(fact) && !arrive_later.contains(fact);
            if let Some(message) = step.lost().find(is_missed) {
                path = self.note_loss(path, step, message);
                break;
            }
            if let Some(timer) = step.cancelled.iter().chain(&step.erased).find(is_missed) {
                self.note_cancellation(path, step, timer);
                path = path.plus(UNLIKELY);
                break;
            }
            arrive_later.extend(step.triggers.iter().filter(|fact| wanted.matches(fact)));
        }

        let offers = clauses.offers.iter().filter(|offer| offer.target == wanted.relation);
        let producers: Vec<&Clause> = clauses.producers(wanted.relation).chain(offers).collect();
        let is_derivable = producers.iter().any(|clause| clause.unify_head(wanted, None).is_some());
        for clause in producers {
            self.explain_not_firing(path, clause, wanted, window);
            self.note_near_misses(path, clause, wanted, window, is_derivable);
        }
    }

    fn note_cancellation(&mut self, path: Path, step: &Step<'_>, timer: &Fact) {
        let Search { clauses, run, .. } = *self;
        if let Some(clause) = clauses.cancelling_clause(run.scope(step.index), timer) {
            let support = self.support_of_firing(step, clause, &FactPattern::from_fact(timer));
            let text = format!("cancels {}", clauses.show_fact(timer));
            self.note_effect(path, FindingKind::Obstacle, step, &text, support);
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
                self.note(path, FindingKind::Effect, Some(step), text, rules);
                return;
            }
        }
    }
}
