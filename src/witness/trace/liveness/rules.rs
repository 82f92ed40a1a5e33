//! Why a rule does not have some effect: finds the steps that have its trigger, or asks why there
//! are none.

use super::{Kind, LIKELY, POSSIBLE, Path, Question, Search, UNLIKELY, Window};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, Literal, matching};
use crate::trace::steps::Step;
use crate::trace::support::Refusal;
use dedalus::program::{Fact, RelationId, Value};
use semantics::eval::naive::Binding;
use std::collections::BTreeSet;

/// The number of attempts of one rule that are followed.
const MAX_ATTEMPTS: usize = 3;

/// Only this many steps before the end of a window are searched for attempts.
const MAX_STEPS: usize = 300;

/// A step that has the trigger of a rule.
struct Attempt<'a> {
    step: &'a Step<'a>,
    trigger: &'a Fact,
    /// Empty if the body holds.
    refusals: Vec<Refusal<'a>>,
}

impl<'a> Search<'a> {
    pub(super) fn why_not(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        window: Window,
    ) {
        // A rule that carries a fact cannot bring it about.
        let Some(start) = clause.start(wanted, None) else { return };
        if clause.is_carrying() && self.clauses.keys(clause.target).is_none() {
            return;
        }
        if let Some(missing) = self.undefined(clause) {
            let place = self.clauses.quote(clause.span).place;
            let text = format!(
                "{place} needs {}, which no rule sends or derives",
                self.clauses.name(missing)
            );
            self.note(path.plus(LIKELY), Kind::Obstacle, None, text, vec![clause]);
            return;
        }
        match self.trigger(clause).and_then(|trigger| trigger.pattern(&start)) {
            Some(event) => self.why_not_handled(path, clause, wanted, &event, window),
            None => self.why_not_enabled(path, clause, wanted, window.end),
        }
    }

    /// Returns a relation that a rule needs, although it has neither rules nor facts.
    fn undefined(&self, clause: &Clause) -> Option<RelationId> {
        let clauses = self.clauses;
        let program = clauses.program;
        let mut needed = clause
            .body
            .iter()
            .filter(|literal| literal.is_positive())
            .filter_map(Literal::relation);
        needed.find(|&relation| {
            clauses.is_constant(relation)
                && !clauses.is_generated(relation)
                && !clause.observes()
                && clauses.of(relation).next().is_none()
                && program.facts.iter().all(|given| given.fact.relation != relation)
                && self.run.last.iter().all(|fact| fact.relation != relation)
        })
    }

    pub(super) fn trigger(&self, clause: &'a Clause) -> Option<&'a Literal> {
        clause.body.first().filter(|first| first.needs(&self.clauses.events))
    }

    pub(super) fn steps_back_from(
        &self,
        end: usize,
    ) -> impl Iterator<Item = &'a Step<'a>> + use<'a> {
        self.run.steps[..end].iter().rev().take(MAX_STEPS)
    }

    /// Explains a rule that needs an event, by the last time that each such event occurs.
    fn why_not_handled(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        event: &Pattern,
        window: Window,
    ) {
        let attempts = self.attempts(clause, wanted, event, window);
        let mut to_trigger = self.distance_to_trigger(clause, wanted, event, window);
        let is_handled = |attempt: &Attempt<'_>| {
            attempt.refusals.is_empty()
                && !attempt.step.has_fault()
                && !attempt.step.received.is_empty()
        };
        if !attempts.is_empty()
            && attempts.iter().all(is_handled)
            && !self.clauses.is_tick(event.relation)
        {
            // Each such message has done its job, so it is only a guess that there should be
            // another.
            to_trigger += POSSIBLE;
        }
        let is_futile = |attempt: &Attempt<'_>| {
            attempt.refusals.first().is_some_and(|refusal| self.is_final(refusal, attempt.step))
        };
        if !attempts.is_empty()
            && attempts.iter().all(is_futile)
            && self.clauses.is_tick(event.relation)
        {
            // It would not help if the timer fired again.
            to_trigger = to_trigger.max(UNLIKELY + POSSIBLE);
        }

        for (number, Attempt { step, trigger, refusals }) in attempts.iter().enumerate() {
            let mut path = path.plus(number * LIKELY);
            if refusals.is_empty() {
                path = self.note_firing(path, step, clause, wanted, window);
            } else if wanted.values.contains(&None) && self.is_stale(&refusals[0], step) {
                path = path.plus(2 * UNLIKELY);
            } else if step.index < window.begin {
                path = path.plus(POSSIBLE);
            }
            let paths: Vec<Path> = refusals
                .iter()
                .map(|refusal| self.note_refusal(path, step.index, Some(step.node), refusal))
                .collect();
            let path = paths.first().copied().unwrap_or(path);
            if !step.in_loop {
                let window = Window { begin: step.index + 1, ..window };
                self.ask(
                    path.plus(to_trigger),
                    Question::Misses { event: Pattern::of(trigger), window },
                );
            }
        }

        let event = self.awaited(clause, wanted, window.end).unwrap_or_else(|| event.clone());
        let is_tried = attempts
            .iter()
            .any(|attempt| attempt.step.index >= window.begin && event.matches(attempt.trigger));
        let path = path.plus(to_trigger);
        if !is_tried {
            self.note_other_trigger(path, clause, wanted, window);
            self.note_silent_update(path, clause, wanted, &event);
            let path = self.note_waiting(path, clause, &event, window);
            self.ask(path, Question::Misses { event, window });
        } else if event.values.contains(&None) {
            self.ask(path.plus(LIKELY), Question::Misses { event, window });
        }
    }

    /// Estimates whether a missing trigger is to blame. It is not if the state would stop the rule
    /// anyway, and in the middle of a run, a message may simply be late.
    fn distance_to_trigger(
        &self,
        clause: &Clause,
        wanted: &Pattern,
        event: &Pattern,
        window: Window,
    ) -> usize {
        let Search { clauses, run, .. } = *self;
        let is_arriving = clauses.arriving.contains(&event.relation);
        if window.end < self.end {
            return if is_arriving { UNLIKELY } else { 0 };
        }

        let Some(start) = clause.start(wanted, None) else { return UNLIKELY };
        let would_fail = |guard: &Literal| {
            let Some(pattern) = guard.pattern(&start) else { return false };
            if pattern.values[0].is_none() || clauses.events.contains(&pattern.relation) {
                return false;
            }
            let is_there = matching(&run.last, &pattern).next().is_some();
            let is_bound =
                guard.variables().iter().all(|variable| start[variable.0 as usize].is_some());
            if guard.is_positive() { !is_there } else { is_there && is_bound }
        };
        if clause.body.iter().any(would_fail) {
            UNLIKELY + POSSIBLE
        } else if is_arriving {
            LIKELY
        } else {
            0
        }
    }

    /// Notes a step whose event has the right relation, but not the constants that the only rule
    /// for it expects.
    fn note_other_trigger(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        window: Window,
    ) {
        let Search { clauses, run, .. } = *self;
        let Some(expected) = clause.body[0].pattern(&vec![None; clause.variables.len()]) else {
            return;
        };
        let handlers = clauses
            .of(clause.target)
            .filter(|rule| rule.reads().any(|read| read == expected.relation));
        if handlers.count() > 1 || clause.observes() || clauses.is_generated(clause.target) {
            return;
        }

        for step in
            self.steps_back_from(window.end).take_while(|step| step.index + 1 >= window.begin)
        {
            let Some(mut similar) = clause
                .start(wanted, Some(step.node))
                .and_then(|start| clause.body[0].pattern(&start))
            else {
                continue;
            };
            for (value, constant) in similar.values.iter_mut().zip(&expected.values) {
                if constant.is_some() {
                    *value = None;
                }
            }
            let occurs =
                |event: &Pattern| matching(run.scope(step.index).facts, event).next().is_some();
            if occurs(&similar)
                && !occurs(&expected)
                && !self.has_effect(clause, wanted, step.index)
            {
                let needs = format!(
                    "{} needs {}",
                    clauses.quote(clause.span).place,
                    clauses.pattern(&expected)
                );
                let text = format!(
                    "{}{}: {needs}",
                    clauses.missing_effect(clause, wanted),
                    clauses.on(&step.triggers)
                );
                self.note(path, Kind::Obstacle, Some(step), text, vec![clause]);
                return;
            }
        }
    }

    /// Returns the attempts that come closest to an effect, the best first.
    fn attempts(
        &self,
        clause: &'a Clause,
        wanted: &Pattern,
        event: &Pattern,
        window: Window,
    ) -> Vec<Attempt<'a>> {
        let mut seen = BTreeSet::new();
        let mut attempts = Vec::new();
        for step in
            self.steps_back_from(window.end).filter(|step| !step.is_idle() || step.record.step == 1)
        {
            // A message can come too early to delete a row, but an earlier input was never meant
            // for that row.
            if clause.action == Action::Delete
                && step.index < window.begin
                && step.record.input.is_some()
            {
                continue;
            }
            let Some(start) = clause.start(wanted, Some(step.node)) else { continue };
            for trigger in matching(self.run.scope(step.index).facts, event) {
                if !clause.observes()
                    && seen.insert(trigger)
                    && let Some(binding) =
                        clause.body[0].extend(&start, &BTreeSet::from([trigger.clone()])).pop()
                    && clause.head(&binding).overlaps(wanted)
                {
                    attempts.push(Attempt {
                        step,
                        trigger,
                        refusals: self.refusals(clause, wanted, binding, step.index),
                    });
                }
            }
        }

        let implausibility = |attempt: &Attempt<'_>| {
            attempt
                .refusals
                .first()
                .map_or(0, |refusal| self.implausibility(refusal, attempt.step.node))
        };
        if event.values[0].is_none() {
            let best = attempts.iter().map(implausibility).min();
            let nodes: BTreeSet<Value> = attempts
                .iter()
                .filter(|one| Some(implausibility(one)) == best)
                .map(|one| one.step.node)
                .collect();
            attempts.retain(|attempt| nodes.contains(&attempt.step.node));
        }
        attempts.sort_by_cached_key(|attempt| {
            (attempt.refusals.is_empty(), implausibility(attempt), self.is_duplicate(attempt.step))
        });
        attempts.truncate(MAX_ATTEMPTS);
        attempts
    }

    /// Returns the trigger that fits the state of a node, such as `release(a)` for
    /// `release(C), holder(C)`.
    fn awaited(&self, clause: &Clause, wanted: &Pattern, moment: usize) -> Option<Pattern> {
        let mut binding = clause.start(wanted, None)?;
        for literal in clause.body.iter().filter(|literal| literal.needs(&self.clauses.varying)) {
            let is_located = literal.pattern(&binding)?.values[0].is_some();
            if is_located
                && let [only] = &literal.extend(&binding, self.run.scope_at(moment).facts)[..]
            {
                binding.clone_from(only);
            }
        }
        clause.body[0].pattern(&binding)
    }

    /// Notes that a message or timer never comes, or never again.
    fn note_waiting(
        &mut self,
        path: Path,
        clause: &'a Clause,
        event: &Pattern,
        window: Window,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let Some(node) = event.values[0] else { return path };
        let is_sent = clauses.of(event.relation).any(|source| source.action == Action::Send);
        if window.end < self.end || !is_sent || clauses.is_generated(event.relation) {
            return path;
        }

        let verb = match run
            .steps
            .iter()
            .rfind(|step| matching(run.scope(step.index).facts, event).next().is_some())
        {
            None => "never gets",
            Some(last) if last.in_loop || last.index >= window.begin => return path,
            Some(_) => "gets no further",
        };
        let text =
            format!("{} {verb} {}", clauses.program.show_value(node), clauses.pattern(event));
        self.note(path, Kind::Link, None, text, vec![clause])
    }

    /// Explains a view, an action or another rule without a trigger, by the state at some moment.
    pub(super) fn why_not_enabled(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &Pattern,
        moment: usize,
    ) {
        let Search { clauses, run, .. } = *self;
        let is_optional = clauses.is_optional(clause.target);
        let reads_state = clause.body.iter().any(|literal| literal.needs(&clauses.varying));
        // Replicas have to converge without further updates.
        let could_help =
            is_optional && if self.is_convergence { self.propagates(clause) } else { reads_state };
        let nodes: Vec<Option<Value>> = match run.steps.get(moment) {
            _ if is_optional && (moment < self.end || !could_help) => return,
            Some(_) if clause.observes() => return,
            Some(step) => vec![Some(step.node)],
            None if clause.observes() => vec![None],
            None => clauses
                .program
                .nodes
                .iter()
                .copied()
                .filter(|&node| !run.has_crashed(node))
                .map(Some)
                .collect(),
        };

        let mut failures = Vec::new();
        for node in nodes {
            let Some(start) = clause.start(wanted, node) else { continue };
            let refusals = self.refusals(clause, wanted, start.clone(), moment);
            if let Some(first) = refusals.first() {
                failures.push((
                    node.map_or(0, |node| self.implausibility(first, node)),
                    node,
                    refusals,
                ));
            } else if let Some(node) = node
                && is_optional
            {
                let text = format!(
                    "need not take {}, because it is a `may` step",
                    clauses.pattern(wanted)
                );
                self.note_at(path.plus(POSSIBLE), Kind::Effect, moment, node, text, clause);
            } else {
                self.ask_for_other_values(path, clause, &start, moment);
            }
        }
        if is_optional {
            return;
        }

        let path = if self.is_other_case(clause, wanted) { path.plus(UNLIKELY) } else { path };
        let best = failures.iter().map(|(implausibility, ..)| *implausibility).min();
        for (_, node, refusals) in
            failures.iter().filter(|(implausibility, ..)| Some(*implausibility) == best)
        {
            for refusal in refusals {
                self.note_refusal(path, moment, *node, refusal);
            }
        }
    }

    /// Whether a rule over the final state fails at its first literal, while another for the same
    /// fact gets further.
    fn is_other_case(&self, clause: &Clause, wanted: &Pattern) -> bool {
        let fails_at = |rule: &Clause| {
            let (at, _) =
                self.clauses.solve(rule, rule.start(wanted, None)?, &self.run.last).err()?;
            Some(at)
        };
        clause.observes()
            && fails_at(clause) == Some(0)
            && self.clauses.of(clause.target).filter_map(fails_at).any(|at| at > 0)
    }

    /// A body holds without giving the wanted head, as when a count is too low. This asks for more
    /// or other facts.
    fn ask_for_other_values(
        &mut self,
        path: Path,
        clause: &Clause,
        start: &Binding,
        moment: usize,
    ) {
        let Search { clauses, run, .. } = *self;
        let atoms = clause.body.iter().filter(|literal| literal.needs(&clauses.varying));
        for pattern in atoms
            .filter_map(|literal| literal.pattern(start))
            .filter(|pattern| pattern.values.contains(&None))
        {
            for fact in matching(run.scope_at(moment).facts, &pattern) {
                self.ask(
                    path.plus(UNLIKELY + POSSIBLE),
                    Question::Has { fact: fact.clone(), moment },
                );
            }
            let is_single_row = clauses
                .keys(pattern.relation)
                .is_some_and(|keys| !pattern.values[..=keys].contains(&None));
            if !is_single_row || !clause.gathers {
                self.ask(path, Question::Lacks { pattern, moment });
            }
        }
    }

    /// Adds a finding about a step of a node, or about its final state.
    pub(super) fn note_at(
        &mut self,
        path: Path,
        kind: Kind,
        moment: usize,
        node: Value,
        mut text: String,
        clause: &'a Clause,
    ) -> Path {
        let step = self.run.steps.get(moment);
        if step.is_none() {
            let when = if self.varies_in_loop(clause, node) {
                "at a point in the loop"
            } else {
                "in the end"
            };
            text = format!("{when}, {} {text}", self.clauses.program.show_value(node));
        }
        self.note(path, kind, step, text, vec![clause])
    }

    /// Whether a step of the loop may show a rule other facts than those of the final state.
    fn varies_in_loop(&self, clause: &Clause, node: Value) -> bool {
        let Search { clauses, run, .. } = *self;
        let sources = clauses.with_sources(clause.reads().collect());
        let is_source = |fact: &Fact| sources.contains(&fact.relation);
        run.steps.iter().filter(|step| step.in_loop && step.node == node).any(|step| {
            let may_differ = |relation: RelationId| {
                let any = clauses.any(relation, Some(node));
                clauses.events.contains(&relation)
                    || matching(run.scope(step.index).facts, &any).ne(matching(&run.last, &any))
            };
            step.changes().any(is_source)
                || step.triggers.iter().any(is_source) && clause.reads().any(may_differ)
        })
    }

    /// Whether there may be such an effect at some moment, through any rule.
    pub(super) fn has_effect(&self, clause: &Clause, effect: &Pattern, moment: usize) -> bool {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope_at(moment);
        let is_offer = clauses.is_offer(clause);
        if clause.action == Action::Derive && !is_offer {
            return matching(scope.facts, effect).next().is_some();
        }
        let mut rules = clauses
            .of(clause.target)
            .chain(&clauses.offers)
            .chain(&clauses.cancellations)
            .filter(|rule| rule.target == clause.target && rule.action == clause.action);
        rules.any(|rule| clauses.heads(scope, rule).iter().any(|head| head.overlaps(effect)))
            || clauses.is_spent()
    }
}
