//! Why a node has a fact or lacks one, and why it gets a message or waits for one in vain.

use super::{Kind, LIKELY, POSSIBLE, Path, Question, Search, UNLIKELY, Window};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, matching};
use crate::trace::steps::Step;
use crate::trace::support::Support;
use dedalus::program::{Fact, Value};

impl<'a> Search<'a> {
    pub(super) fn has(&mut self, path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        if clauses.stored.contains(&fact.relation) {
            self.wrote(path, fact, moment);
            if moment < self.end || !self.is_stuck(&Pattern::of(fact)) {
                self.stays(path, fact, moment);
            }
        } else if clauses.events.contains(&fact.relation)
            && !clauses.program.relation(fact.relation).observer
        {
            let index = if moment < self.end { Some(moment) } else { run.latest_with(fact) };
            match index {
                Some(index) => self.note_origin(path, &run.steps[index], fact, "derives"),
                None => self.has_view(path, fact, moment),
            }
        } else if !clauses.is_constant(fact.relation) {
            self.has_view(path, fact, moment);
        }
    }

    /// Whether a pattern is about a row whose final value is already being explained.
    pub(super) fn is_stuck(&self, pattern: &Pattern) -> bool {
        self.stuck.iter().any(|slot| {
            slot.relation == pattern.relation
                && slot
                    .values
                    .iter()
                    .zip(&pattern.values)
                    .all(|(key, value)| key.is_none() || key == value)
        })
    }

    fn has_view(&mut self, mut path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope_at(moment);
        let Some((clause, bindings)) = clauses.derivations(scope, fact, &[Action::Derive]).next()
        else {
            return;
        };
        let is_forall = clauses.is_generated(fact.relation);
        if !is_forall && !clause.observes() {
            let kind = if clause.has_test() { Kind::Effect } else { Kind::Link };
            path = self.note_at(
                path,
                kind,
                moment,
                fact.values[0],
                format!("derives {}", clauses.fact(fact)),
                clause,
            );
        }

        for binding in &bindings {
            for literal in &clause.body {
                let Some(pattern) = literal.pattern(binding) else { continue };
                if !literal.is_positive() {
                    self.ask(path, Question::Lacks { pattern, moment });
                } else if let Some(read) = matching(scope.facts, &pattern).next() {
                    // The positive atoms of a `forall` only give its range.
                    let path = if is_forall { path.plus(UNLIKELY) } else { path };
                    self.ask(path, Question::Has { fact: read.clone(), moment });
                }
            }
        }
    }

    /// Returns the step that has stored a fact. A deductive rule can do so in the very step that
    /// reads it.
    fn writer(&self, fact: &Fact, moment: usize) -> Option<&'a Step<'a>> {
        let current = self
            .run
            .steps
            .get(moment)
            .filter(|step| step.node == fact.values[0] && !step.before.contains(fact));
        current.or_else(|| self.run.writer(fact, moment))
    }

    pub(super) fn wrote(&mut self, path: Path, fact: &Fact, moment: usize) {
        let Some(step) = self.writer(fact, moment) else { return };
        if step.written.contains(fact) {
            self.note_origin(path, step, fact, "sets");
        } else if step.restarts() {
            self.note_restart(path, step);
        }
    }

    fn note_origin(&mut self, path: Path, step: &Step<'_>, fact: &Fact, verb: &str) {
        let clauses = self.clauses;
        if let Some(message) =
            step.triggers.iter().find(|message| clauses.slot(fact).matches(message))
        {
            self.receives(path, message, step);
        } else if let Some(support) =
            clauses.support_of_effect(self.run, step, fact, &[Action::Write, Action::Derive])
        {
            if clauses.events.contains(&fact.relation)
                && support.chain.iter().all(|clause| clause.body.len() == 1)
            {
                // A helper only passes the message on.
                return support
                    .triggers
                    .iter()
                    .for_each(|message| self.receives(path, message, step));
            }
            let is_guarded_by_row = support.absent.iter().any(|absent| {
                absent.relation != fact.relation
                    && clauses.reads(absent.relation).contains(&fact.relation)
            });
            let path = self.note_effect(
                path,
                Kind::Effect,
                step,
                &format!("{verb} {}", clauses.fact(fact)),
                support,
            );

            // A deleted row no longer keeps older writes out.
            let slot = clauses.slot(fact);
            if is_guarded_by_row
                && step.record.input.is_none()
                && matching(&step.before, &slot).next().is_none()
            {
                self.note_removal(path, &slot, step.index);
            }
        }
    }

    /// Asks why no rule has deleted or replaced a stored fact.
    pub(super) fn stays(&mut self, path: Path, fact: &Fact, moment: usize) {
        let Search { clauses, run, .. } = *self;
        let begin = self.writer(fact, moment).map_or(0, |step| moment.min(step.index + 1));
        let window = Window { begin, end: moment };
        let slot = clauses.slot(fact);
        if moment == self.end {
            self.stuck.push(slot.clone());
        }
        for clause in clauses.of(fact.relation) {
            let can_replace = clause
                .start(&slot, None)
                .is_some_and(|start| clause.head(&start) != Pattern::of(fact));
            if clause.action == Action::Delete || can_replace && slot != Pattern::of(fact) {
                self.why_not(path, clause, &slot, window);
            }
        }

        if clauses.keys(fact.relation).is_some() || clauses.program.is_history(fact.relation) {
            return;
        }
        // A rule carries the fact until one of its negated atoms holds.
        for (clause, bindings) in clauses.derivations(run.scope_at(moment), fact, &[Action::Write])
        {
            for literal in clause.body.iter().filter(|literal| !literal.is_positive()) {
                let Some(pattern) = literal.pattern(&bindings[0]) else { continue };
                let text = format!("keeps {}", clauses.fact(fact));
                let path = self.note_at(path, Kind::Effect, moment, fact.values[0], text, clause);
                if clauses.events.contains(&pattern.relation) {
                    self.ask(path, Question::Misses { event: pattern, window });
                } else {
                    self.ask(path, Question::Lacks { pattern, moment });
                }
            }
        }
    }

    /// Notes a rule that keeps a fact whatever happens.
    pub(super) fn note_persistence(&mut self, path: Path, fact: &Fact) {
        let clauses = self.clauses;
        let mut rules =
            clauses.program.rules.iter().filter(|rule| rule.head.relation == fact.relation);
        if clauses.keys(fact.relation).is_none()
            && let Some(rule) = rules.find(|rule| rule.is_exact_persistence())
        {
            let text = format!(
                "{} keeps {} unconditionally",
                clauses.quote(rule.span).place,
                clauses.name(fact.relation)
            );
            self.note(path, Kind::Link, None, text, Vec::new());
        }
    }

    pub(super) fn note_missing_delete(&mut self, path: Path, row: &Fact) {
        let clauses = self.clauses;
        if clauses.keys(row.relation).is_some()
            && clauses.of(row.relation).all(|clause| clause.action != Action::Delete)
        {
            let text = format!("no rule deletes from the table {}", clauses.name(row.relation));
            self.note(path, Kind::Effect, None, text, Vec::new());
        }
    }

    pub(super) fn lacks(&mut self, path: Path, pattern: &Pattern, moment: usize) {
        let Search { clauses, run, .. } = *self;
        if moment == self.end
            && (self.is_stuck(pattern)
                || pattern.values[0].is_some_and(|node| run.has_crashed(node)))
        {
            return;
        }
        if moment < self.end
            && clauses.events.contains(&pattern.relation)
            && !clauses.arriving.contains(&pattern.relation)
        {
            // Only this very step could have derived it.
            for clause in clauses.of(pattern.relation) {
                self.why_not_enabled(path, clause, pattern, moment);
            }
            return;
        }

        if moment == self.end && clauses.events.contains(&pattern.relation) {
            self.note_not_stored(path, pattern);
        }

        let mut window = Window { begin: 0, end: moment };
        let mut to_rules = path;
        if clauses.stored.contains(&pattern.relation) {
            if let Some(step) = self.note_removal(path, pattern, moment) {
                window.begin = step + 1;
                // If a message has undone an update, that matters more than why nothing repairs the
                // damage.
                if self.is_convergence
                    && path.parent.is_none()
                    && !run.steps[step].received.is_empty()
                    && !run.steps[step].restarts()
                {
                    to_rules = path.plus(UNLIKELY);
                }
            }

            let any = clauses.any(pattern.relation, pattern.values[0]);
            let mut rows = matching(run.scope_at(moment).facts, &any);
            if let Some(rival) =
                rows.find(|row| !pattern.matches(row) && clauses.slot(row).overlaps(pattern))
            {
                // A row that another replica has had too is probably just out of date, unless it
                // has come back.
                let is_back = run.steps[..moment]
                    .iter()
                    .any(|step| step.before.contains(rival) && !step.after.contains(rival));
                let is_outdated = self.is_convergence
                    && path.parent.is_none()
                    && self.was_shared(rival)
                    && !is_back;
                let to_writer = if is_outdated { path.plus(UNLIKELY) } else { path };
                self.ask(to_writer, Question::Wrote { fact: rival.clone(), moment });
                self.ask(
                    path.plus(UNLIKELY + LIKELY),
                    Question::Stays { fact: rival.clone(), moment },
                );
                if moment == self.end {
                    self.stuck.push(clauses.slot(rival));
                }
            }
        }
        self.misses(to_rules, pattern, window);
    }

    /// Notes the last step that derives a fact which should last, although it only holds together
    /// with its trigger.
    fn note_not_stored(&mut self, path: Path, pattern: &Pattern) {
        let Search { clauses, run, .. } = *self;
        let latest = self
            .steps_back_from(self.end)
            .find_map(|step| Some((step, matching(run.scope(step.index).facts, pattern).next()?)));
        if let Some((step, fact)) = latest
            && !clauses.is_generated(fact.relation)
        {
            let support =
                clauses.support_of_effect(run, step, fact, &[Action::Derive]).unwrap_or_default();
            let text = format!(
                "has {}{}, but no rule keeps it",
                clauses.fact(fact),
                clauses.on(&support.triggers)
            );
            self.note(path, Kind::Obstacle, Some(step), text, self.rules_to_cite(support.chain));
        }
    }

    /// Notes the last step that removed such a fact for good, and returns its index.
    pub(super) fn note_removal(
        &mut self,
        path: Path,
        pattern: &Pattern,
        moment: usize,
    ) -> Option<usize> {
        let Search { clauses, run, .. } = *self;
        let is_gone =
            |fact: &&Fact| pattern.matches(fact) && !run.scope_at(moment).facts.contains(fact);
        let (step, fact) = run.steps[..moment].iter().rev().find_map(|step| {
            let gone =
                step.before.difference(&step.written).chain(step.forgotten()).filter(is_gone);
            Some((step, gone.min_by_key(|fact| self.enables_input(step, fact))?))
        })?;

        let slot = clauses.slot(fact);
        let support =
            |fact, actions: &[Action]| clauses.support_of_effect(run, step, fact, actions);
        // It is normal for a `must` action to use up the row that enables it.
        let is_must = step
            .record
            .input
            .as_ref()
            .is_some_and(|offer| clauses.program.is_obligation(offer.relation));
        let is_consumed = is_must && self.enables_input(step, fact);
        let path = if is_consumed { path.plus(Kind::Link as usize) } else { path };

        if step.written.contains(fact) {
            self.note_restart(path, step);
        } else if let Some(support) = support(fact, &[Action::Delete]) {
            let kind =
                if step.record.input.is_some() && !is_must { Kind::Effect } else { Kind::Obstacle };
            self.note_effect(
                path,
                kind,
                step,
                &format!("deletes {}", clauses.pattern(&slot)),
                support,
            );
        } else if let Some(new) = matching(&step.written, &slot).next() {
            let support = support(new, &[Action::Write, Action::Derive])?;
            let counts_up = self.is_counter(fact) && new > fact;
            let kind = if counts_up { Kind::Effect } else { Kind::Obstacle };
            self.note_effect(path, kind, step, &clauses.replacement(fact, new), support);
        } else {
            let chain = Vec::from_iter(clauses.carrying(fact));
            if chain.is_empty() {
                // Nothing carries it, so its rule has stored it for a single step.
                self.ask(path, Question::Wrote { fact: fact.clone(), moment: step.index });
            }
            let support = Support::of_triggers(&step.triggers, chain);
            self.note_effect(
                path,
                Kind::Obstacle,
                step,
                &format!("drops {}", clauses.fact(fact)),
                support,
            );
        }
        Some(step.index)
    }

    pub(super) fn is_counter(&self, row: &Fact) -> bool {
        self.clauses
            .keys(row.relation)
            .is_some_and(|keys| matches!(row.values[1 + keys..], [Value::Int(_)]))
    }

    /// Whether the `may` or `must` rule that a step takes reads a fact.
    fn enables_input(&self, step: &Step<'_>, fact: &Fact) -> bool {
        let mut guards = step
            .triggers
            .iter()
            .filter_map(|input| self.clauses.guard_of(self.run.scope(step.index), input));
        guards.any(|guard| guard.facts.contains(fact))
    }

    /// Looks for a lost message or a cancelled timer, and asks why no rule makes up for it.
    pub(super) fn misses(&mut self, mut path: Path, wanted: &Pattern, window: Window) {
        let Search { clauses, run, .. } = *self;
        let mut arrived = Vec::new();
        for step in run.steps[..window.end].iter().rev() {
            let is_missed = |fact: &&Fact| wanted.matches(fact) && !arrived.contains(fact);
            if let Some(message) = step.lost().find(is_missed) {
                path = self.note_loss(path, step, message);
                break;
            }
            if let Some(timer) = step.cancelled.iter().chain(&step.erased).find(is_missed) {
                self.note_cancellation(path, step, timer);
                path = path.plus(UNLIKELY);
                break;
            }
            arrived.extend(step.triggers.iter().filter(|fact| wanted.matches(fact)));
        }

        let offers = clauses.offers.iter().filter(|offer| offer.target == wanted.relation);
        let sources: Vec<&Clause> = clauses
            .of(wanted.relation)
            .filter(|clause| clause.action != Action::Delete)
            .chain(offers)
            .collect();
        let is_derivable = sources.iter().any(|clause| clause.start(wanted, None).is_some());
        for clause in sources {
            self.why_not(path, clause, wanted, window);
            self.note_near_miss(path, clause, wanted, window, is_derivable);
        }
    }

    fn note_cancellation(&mut self, path: Path, step: &Step<'_>, timer: &Fact) {
        let clauses = self.clauses;
        let scope = self.run.scope(step.index);
        if let Some(clause) = clauses.cancelling(scope, timer) {
            let support = self.support_of_firing(step, clause, &Pattern::of(timer));
            self.note_effect(
                path,
                Kind::Obstacle,
                step,
                &format!("cancels {}", clauses.fact(timer)),
                support,
            );
        } else if step.restarts() {
            let path = self.note_restart(path, step);
            self.note_timer_start(path, step, timer);
        }
    }

    /// Notes the rule that started a timer which a restart erases.
    fn note_timer_start(&mut self, path: Path, restart: &Step<'_>, timer: &Fact) {
        let Search { clauses, run, .. } = *self;
        for step in self.steps_back_from(restart.index + 1) {
            if step.timers.contains(timer)
                && !step.triggers.contains(timer)
                && let Some(support) = clauses.support_of_effect(run, step, timer, &[Action::Send])
            {
                let text = format!("{}{}", clauses.sending(timer), clauses.on(&support.triggers));
                self.note(path, Kind::Effect, Some(step), text, self.rules_to_cite(support.chain));
                return;
            }
        }
    }

    pub(super) fn receives(&mut self, path: Path, message: &Fact, step: &Step<'_>) {
        let Search { clauses, run, .. } = *self;
        let Some((_, sender)) = step.received.iter().find(|(received, _)| received == message)
        else {
            return;
        };
        let mut sender = &run.steps[*sender];
        if step.in_loop {
            // The copy that the loop sends says why the message keeps coming.
            let repeats =
                |other: &&Step<'_>| other.in_loop && other.outgoing().any(|sent| sent == message);
            sender = run.steps.iter().find(repeats).unwrap_or(sender);
        }
        let Some(support) = clauses.support_of_effect(run, sender, message, &[Action::Send]) else {
            return;
        };

        for clause in
            clauses.cancellations.iter().filter(|clause| clause.target == message.relation)
        {
            let window = Window { begin: sender.index.min(step.index), end: step.index };
            self.why_not(path.plus(POSSIBLE), clause, &Pattern::of(message), window);
        }
        if !clauses.is_tick(message.relation) {
            self.note_effect(path, Kind::Effect, sender, &clauses.sending(message), support);
        } else if !support.triggers.is_empty() && !support.triggers.contains(message) {
            self.note_effect(
                path.plus(POSSIBLE),
                Kind::Link,
                sender,
                &clauses.sending(message),
                support,
            );
        }
    }

    /// Notes what a step does, and asks about the messages and the state that made it do so.
    pub(super) fn note_effect(
        &mut self,
        path: Path,
        kind: Kind,
        step: &Step<'_>,
        text: &str,
        support: Support<'a>,
    ) -> Path {
        let clauses = self.clauses;
        let chain = self.rules_to_cite(support.chain);
        // A value that makes a guard fail may already be wrong in the message that brings it.
        let is_send = chain.first().is_some_and(|clause| clause.action == Action::Send);
        let is_suspect = kind == Kind::Obstacle || !is_send && self.follows_obstacle(path);
        let path = self.note(
            path,
            kind,
            Some(step),
            format!("{text}{}", clauses.on(&support.triggers)),
            chain,
        );

        let to_sender = path.plus(if is_suspect || step.in_loop { LIKELY } else { POSSIBLE });
        for message in support.triggers {
            self.ask(to_sender, Question::Receives { message, step: step.index });
        }
        // A step that repeats forever does so because of the state that it reads.
        let to_state = path.plus(if step.in_loop { LIKELY } else { UNLIKELY });
        for fact in support.facts {
            let moment = if step.in_loop {
                self.last_moment(step.index, &Pattern::of(&fact))
            } else {
                step.index
            };
            // A counter owes its value to the earlier updates too.
            let is_updated = self.is_counter(&fact)
                && step.before.contains(&fact)
                && !step.written.contains(&fact);
            let to_state = if step.in_loop {
                to_state
            } else if self.enables_input(step, &fact) {
                to_state.plus(UNLIKELY)
            } else if is_updated {
                path.plus(POSSIBLE)
            } else {
                to_state
            };
            self.ask(to_state, Question::Wrote { fact: fact.clone(), moment });
            self.ask(to_state.plus(POSSIBLE), Question::Has { fact, moment });
        }
        for pattern in support.absent {
            let moment =
                if step.in_loop { self.last_moment(step.index, &pattern) } else { step.index };
            self.ask(to_state.plus(POSSIBLE), Question::Lacks { pattern, moment });
        }
        path
    }

    /// Returns the end of the run if the same facts match a pattern from some moment on, and else
    /// that moment.
    pub(super) fn last_moment(&self, moment: usize, pattern: &Pattern) -> usize {
        let run = self.run;
        let mut later =
            run.steps[moment..].iter().filter(|step| step.node == run.steps[moment].node);
        let is_same = later.all(|step| {
            !step.changes().any(|fact| pattern.matches(fact))
                && matching(run.scope(step.index).facts, pattern).eq(matching(&run.last, pattern))
        });
        if is_same && !self.clauses.events.contains(&pattern.relation) { self.end } else { moment }
    }
}
