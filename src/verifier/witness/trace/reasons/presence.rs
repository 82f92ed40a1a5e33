//! Why a node has a fact or gets a message: what brought it about, and why nothing has removed it.
//!
//! A *stored* fact is carried from step to step, an *event* holds only in a step that handles a
//! message, timer or input, and a *view* follows from stored facts. `path.demoted_by(…)` marks a
//! question as less likely to lead to the cause. A `moment` is the index of a step, or
//! `final_moment` for the final state.

use super::findings::FindingKind;
use super::{LARGE_DETOUR, MEDIUM_DETOUR, Path, Question, SMALL_DETOUR, Search, Suspect, Window};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause};
use crate::trace::facts::{Located, first_match, has_match};
use crate::trace::steps::Step;
use crate::trace::support::{Derivation, Support};
use dedalus::program::Fact;
use itertools::Itertools;

impl<'a> Search<'a> {
    /// Answers [`Question::Has`] for a stored fact, an event or a view.
    pub(super) fn explain_presence(&mut self, path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        if clauses.is_stored(fact.relation) {
            self.explain_write(path, fact, moment);
            let is_circular = moment >= self.final_moment
                && self.is_being_explained(&FactPattern::from_fact(fact));
            if self.suspect == Suspect::Action {
                self.ask(
                    path.demoted_by(MEDIUM_DETOUR),
                    Question::Stays { fact: fact.clone(), moment },
                );
            } else if !is_circular {
                self.explain_persistence(path, fact, moment);
            }
        } else if clauses.is_event(fact.relation) && !clauses.is_observer(fact.relation) {
            let step =
                if moment < self.final_moment { Some(moment) } else { run.latest_with(fact) };
            match step {
                Some(step) => self.note_origin(path, &run.steps[step], fact),
                None => self.explain_view(path, fact, moment),
            }
        } else if !clauses.is_constant(fact.relation) || self.suspect == Suspect::Action {
            self.explain_view(path, fact, moment);
        }
    }

    /// Notes the rule that derives a fact, and asks about each of its atoms.
    fn explain_view(&mut self, mut path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope_at(moment);
        let Some(Derivation { clause, bindings }) = clauses.deduction(scope, fact) else { return };
        let is_generated = clauses.is_generated(fact.relation);
        let is_forall = is_generated && !clause.combines_matches && clause.has_test();
        if !is_generated && !clause.observes() {
            let decides = clause.has_test() || self.suspect == Suspect::Action;
            let kind = if decides { FindingKind::Circumstance } else { FindingKind::Link };
            let text = format!("derives {}", clauses.show_fact(fact));
            path = self.note_at(path, kind, moment, fact.location(), text, clause);
        }

        for binding in &bindings {
            for literal in &clause.body {
                let Some(pattern) = literal.pattern(binding) else { continue };
                if !literal.is_positive() {
                    self.ask(path, Question::Lacks { pattern, moment });
                } else if let Some(read) = first_match(scope.facts, &pattern) {
                    // The positive atoms of a `forall` only give its range.
                    let path = if is_forall { path.demoted_by(LARGE_DETOUR) } else { path };
                    self.ask(path, Question::Has { fact: read.clone(), moment });
                }
            }
        }
    }

    /// Returns the step that has stored a fact. A deductive rule can do so in the very step that
    /// reads it.
    fn writer(&self, fact: &Fact, moment: usize) -> Option<&'a Step<'a>> {
        match self.run.steps.get(moment) {
            Some(step) if step.node == fact.location() && !step.before.contains(fact) => Some(step),
            _ => self.run.writer(fact, moment),
        }
    }

    /// Answers [`Question::Wrote`].
    pub(super) fn explain_write(&mut self, path: Path, fact: &Fact, moment: usize) {
        // A step can derive a fact of a stored relation without storing it.
        let latest = self.run.latest_with(fact).filter(|&index| index < moment);
        let deriving =
            latest.map(|index| &self.run.steps[index]).filter(|step| !step.before.contains(fact));
        let Some(step) =
            deriving.into_iter().chain(self.writer(fact, moment)).max_by_key(|step| step.index)
        else {
            return;
        };

        let is_derived = self.run.facts_in(step).contains(fact) && !step.before.contains(fact);
        if step.after_writes.contains(fact) || is_derived {
            self.note_origin(path, step, fact);
        } else if step.restarts() {
            self.note_restart(path, step);
        }
    }

    /// Notes the message or the rule from which a step gets a fact.
    fn note_origin(&mut self, path: Path, step: &Step<'_>, fact: &Fact) {
        let clauses = self.clauses;
        let slot = clauses.slot(fact);
        if let Some(message) = step.triggers.iter().find(|message| slot.matches(message)) {
            self.explain_arrival(path, message, step);
            return;
        }
        if clauses.is_generated(fact.relation) && !clauses.is_stored(fact.relation) {
            self.explain_view(path, fact, step.index);
            return;
        }

        let Some(support) = self.support(step, fact, &[Action::Write, Action::Derive]) else {
            return;
        };
        let only_forwards = support.chain.iter().all(|clause| clause.body.len() == 1);
        if clauses.is_event(fact.relation) && only_forwards && self.suspect == Suspect::Omission {
            for message in &support.triggers {
                self.explain_arrival(path, message, step);
            }
            return;
        }

        let is_guarded_by_row = support.absent.iter().any(|absent| {
            absent.relation != fact.relation
                && clauses.dependencies(absent.relation).contains(&fact.relation)
        });
        let what = clauses.show_fact(fact);
        let kind = FindingKind::Circumstance;
        let path = if step.after_writes.contains(fact) {
            self.note_visible_effect(path, kind, step, &format!("sets {what}"), support)
        } else {
            self.note_effect(path, kind, step, &format!("derives {what}"), support)
        };

        // A guard such as `notin stale(K)` no longer keeps older writes out once the row is
        // deleted.
        if is_guarded_by_row && !step.takes_input() && !has_match(&step.before, &slot) {
            self.note_removal(path, &slot, step.index);
        }
    }

    /// Asks why no rule has deleted or replaced a stored fact.
    pub(super) fn explain_persistence(&mut self, path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        let begin = self.writer(fact, moment).map_or(0, |step| moment.min(step.index + 1));
        let window = Window { begin, end: moment };
        let slot = clauses.slot(fact);
        if moment == self.final_moment {
            self.slots_being_explained.push(slot.clone());
        }

        for clause in clauses.with_head(fact.relation) {
            let head = clause.unify_head(&slot, None).map(|start| clause.head(&start));
            let can_replace = clauses.is_replaceable(fact)
                && head.is_some_and(|head| head != FactPattern::from_fact(fact));
            if clause.action == Action::Delete || can_replace {
                self.explain_not_firing(path, clause, &slot, window);
            }
        }

        if clauses.is_table(fact.relation) || clauses.program.is_history(fact.relation) {
            return;
        }
        // A rule carries the fact until one of its negated atoms holds.
        let carrying = clauses.derivations(run.scope_at(moment), fact, &[Action::Write]);
        for Derivation { clause, bindings } in carrying {
            for literal in clause.body.iter().filter(|literal| !literal.is_positive()) {
                let Some(pattern) = literal.pattern(&bindings[0]) else { continue };
                let text = format!("keeps {}", clauses.show_fact(fact));
                let kind = match self.suspect {
                    Suspect::Action => FindingKind::Link,
                    Suspect::Omission => FindingKind::Circumstance,
                };
                let path = self.note_at(path, kind, moment, fact.location(), text, clause);
                if clauses.is_event(pattern.relation) {
                    self.ask(path, Question::Misses { event: pattern, window });
                } else {
                    self.ask(path, Question::Lacks { pattern, moment });
                }
            }
        }
    }

    /// Notes a rule that keeps a fact whatever happens.
    pub(super) fn note_unconditional_persistence(&mut self, path: Path, fact: &Fact) {
        let clauses = self.clauses;
        let mut rules = clauses.program.operational_rules_for(fact.relation);
        if !clauses.is_table(fact.relation)
            && let Some(rule) = rules.find(|rule| rule.is_exact_persistence())
        {
            let text = format!(
                "{} keeps {} unconditionally",
                clauses.quote(rule.span).line,
                clauses.name(fact.relation)
            );
            self.note(path, FindingKind::Link, None, text, Vec::new());
        }
    }

    /// Notes that the table of a row has no `delete` rule, if that is so.
    pub(super) fn note_missing_delete(&mut self, path: Path, row: &Fact) {
        let clauses = self.clauses;
        if self.suspect == Suspect::Omission
            && clauses.is_table(row.relation)
            && clauses.with_head(row.relation).all(|clause| clause.action != Action::Delete)
        {
            let text = format!("no rule deletes from the table {}", clauses.name(row.relation));
            self.note(path, FindingKind::Circumstance, None, text, Vec::new());
        }
    }

    /// Answers [`Question::Receives`]: notes the sender, and for a timer, asks why nothing has
    /// cancelled it.
    pub(super) fn explain_arrival(&mut self, path: Path, message: &Fact, step: &Step<'_>) {
        let Search { clauses, run, .. } = *self;
        let Some(received) = step.received.iter().find(|received| received.message == *message)
        else {
            return;
        };
        let mut sender = &run.steps[received.sending_step];
        if step.in_loop {
            // The copy that the loop sends says why the message keeps coming.
            sender =
                run.loop_steps().find(|step| step.outgoing().contains(message)).unwrap_or(sender);
        }
        let Some(support) = self.support_of_send(sender, message) else { return };

        let window = Window { begin: sender.index.min(step.index), end: step.index };
        for clause in &clauses.cancellations {
            if clause.target == message.relation {
                self.explain_not_firing(
                    path.demoted_by(MEDIUM_DETOUR),
                    clause,
                    &FactPattern::from_fact(message),
                    window,
                );
            }
        }

        let text = clauses.describe_send(message);
        let has_other_trigger = !support.triggers.is_empty() && !support.triggers.contains(message);
        if !clauses.acts_as_timer(message.relation) || self.suspect == Suspect::Action {
            self.note_visible_effect(path, FindingKind::Circumstance, sender, &text, support);
        } else if has_other_trigger {
            self.note_visible_effect(
                path.demoted_by(MEDIUM_DETOUR),
                FindingKind::Link,
                sender,
                &text,
                support,
            );
        }
    }

    /// Like [`Self::note_effect`], for a write or a message that the row of the step shows.
    pub(super) fn note_visible_effect(
        &mut self,
        path: Path,
        kind: FindingKind,
        step: &Step<'_>,
        text: &str,
        support: Support<'a>,
    ) -> Path {
        let finding = self.findings.len();
        let path = self.note_effect(path, kind, step, text, support);
        self.findings[finding].citation.is_in_row = true;
        path
    }

    /// Notes what a step does, and asks about the messages and the state that made it do so.
    pub(super) fn note_effect(
        &mut self,
        path: Path,
        kind: FindingKind,
        step: &Step<'_>,
        text: &str,
        support: Support<'a>,
    ) -> Path {
        let text = format!("{text}{}", self.clauses.on_triggers(&support.triggers));
        if self.suspect == Suspect::Action {
            let path = self.note(
                path,
                kind,
                Some(step),
                text,
                Vec::from_iter(support.chain.first().copied()),
            );
            self.ask_about_premises(path, step, support);
            return path;
        }

        let rules = self.rules_to_cite(support.chain);
        let mut other_helpers = support.helpers;
        other_helpers.retain(|(_, helper)| {
            helper.has_test()
                && rules.iter().all(|rule| rule.span != helper.span)
                && !self.clauses.is_offer(helper)
        });
        // A value that makes a guard fail may already be wrong in the message that brings it.
        let is_send = rules.first().is_some_and(|clause| clause.action == Action::Send);
        let suspects_trigger =
            kind == FindingKind::Obstacle || (!is_send && self.follows_obstacle(path));
        let path = self.note(path, kind, Some(step), text, rules);
        self.note_helpers(path.demoted_by(MEDIUM_DETOUR), step, other_helpers);

        let sender_distance =
            if suspects_trigger || step.in_loop { SMALL_DETOUR } else { MEDIUM_DETOUR };
        for message in support.triggers {
            self.ask(
                path.demoted_by(sender_distance),
                Question::Receives { message, step: step.index },
            );
        }
        for fact in support.facts {
            let path = path.demoted_by(self.distance_to_read(step, &fact));
            let moment = self.moment_of_read(step, &FactPattern::from_fact(&fact));
            self.ask(path, Question::Wrote { fact: fact.clone(), moment });
            self.ask(path.demoted_by(MEDIUM_DETOUR), Question::Has { fact, moment });
        }
        let absence_distance =
            if step.in_loop { SMALL_DETOUR + MEDIUM_DETOUR } else { LARGE_DETOUR + MEDIUM_DETOUR };
        for pattern in support.absent {
            let moment = self.moment_of_read(step, &pattern);
            self.ask(path.demoted_by(absence_distance), Question::Lacks { pattern, moment });
        }
        path
    }

    /// Follows all that a firing rests on. What happens within the step is nearest, because that is
    /// where a rule that should not have fired has a guard too few.
    pub(super) fn ask_about_premises(&mut self, path: Path, step: &Step<'_>, support: Support<'a>) {
        let moment = step.index;
        let within_step = path.demoted_by(SMALL_DETOUR);
        let earlier = path.demoted_by(2 * SMALL_DETOUR);
        self.note_helpers(within_step, step, support.helpers);

        for message in support.triggers {
            self.ask(within_step, Question::Receives { message, step: moment });
        }
        for fact in support.facts {
            self.ask(earlier, Question::Has { fact, moment });
        }
        for pattern in support.absent {
            let path = if self.clauses.is_stored(pattern.relation) { earlier } else { within_step };
            self.ask(path, Question::Lacks { pattern, moment });
        }
    }

    /// Notes the deductive rules and the offers through which a step comes to an effect.
    fn note_helpers(&mut self, path: Path, step: &Step<'_>, helpers: Vec<(Fact, &'a Clause)>) {
        let clauses = self.clauses;
        for (fact, helper) in helpers {
            if clauses.is_generated(fact.relation) {
                continue;
            }
            let verb = if clauses.is_offer(helper) { "can take" } else { "derives" };
            let text = format!("{verb} {}", clauses.show_fact(&fact));
            // What does not depend on the trigger, or not even on the state, is seldom to blame.
            let distance = if clauses.is_constant(fact.relation) {
                LARGE_DETOUR
            } else if clauses.is_view(fact.relation) {
                SMALL_DETOUR
            } else {
                0
            };
            self.note(
                path.demoted_by(distance),
                FindingKind::Circumstance,
                Some(step),
                text,
                vec![helper],
            );
            // Only the value of an aggregate is hard to tell from the rule and the row.
            if !helper.combines_matches {
                self.mark_as_in_row();
            }
        }
    }

    /// Estimates whether a stored fact that a step reads is to blame for its effect.
    fn distance_to_read(&self, step: &Step<'_>, fact: &Fact) -> usize {
        let is_overwritten = step.before.contains(fact) && !step.after_writes.contains(fact);
        if step.in_loop {
            // A step that repeats forever does so because of the state that it reads.
            SMALL_DETOUR
        } else if self.enables_input(step, fact) {
            2 * LARGE_DETOUR
        } else if is_overwritten && self.is_counter(fact) {
            // A counter owes its value to the earlier updates too.
            MEDIUM_DETOUR
        } else {
            LARGE_DETOUR
        }
    }

    /// Returns the moment at which to ask about state that a step reads.
    fn moment_of_read(&self, step: &Step<'_>, pattern: &FactPattern) -> usize {
        if step.in_loop { self.moment_to_ask(step.index, pattern) } else { step.index }
    }
}
