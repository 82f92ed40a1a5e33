//! Why a rule does not have some effect. For a rule with a trigger, this looks at the *attempts*,
//! which are the steps that have the trigger, or asks why there are none. For any other rule, it
//! looks at the state.
//!
//! A *trigger* is the message, timer or input to which a rule reacts, and a *refusal* describes
//! the first literal of the rule that fails. The greater the *distance* of a question, the less
//! likely it is to lead to the cause. A `moment` is the index of a step, or `final_moment` for the
//! final state.

use super::findings::FindingKind;
use super::{LARGE_DETOUR, MEDIUM_DETOUR, Path, Question, SMALL_DETOUR, Search, Suspect, Window};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, Clause, Literal};
use crate::trace::facts::{Facts, Located, has_match, matching};
use crate::trace::refusal::Refusal;
use crate::trace::steps::Step;
use dedalus::program::{Fact, RelationId, Value};
use itertools::Itertools;
use semantics::eval::naive::Binding;
use std::collections::BTreeSet;

/// The number of attempts of one rule that are followed.
const MAX_ATTEMPTS: usize = 3;

/// A step that has the trigger of a rule.
struct Attempt<'a> {
    step: &'a Step<'a>,
    trigger: &'a Fact,
    /// Empty if the body holds.
    refusals: Vec<Refusal<'a>>,
}

impl Attempt<'_> {
    /// Whether the rule fires on something received, and no fault interferes.
    fn succeeds(&self) -> bool {
        self.refusals.is_empty() && !self.step.has_fault() && !self.step.received.is_empty()
    }
}

/// The ways in which a rule without a trigger fails at one node.
struct FailureAtNode<'a> {
    /// `None` for an observer.
    node: Option<Value>,
    implausibility: usize,
    refusals: Vec<Refusal<'a>>,
}

impl<'a> Search<'a> {
    /// Explains why a clause does not produce the wanted head within a window.
    pub(super) fn explain_not_firing(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        window: Window,
    ) {
        let clauses = self.clauses;
        let Some(start) = clause.unify_head(wanted, None) else { return };
        // A rule that carries a fact cannot bring it about.
        if clause.is_carrying() && !clauses.is_table(clause.target) {
            return;
        }

        if let Some(missing) = self.undefined_relation(clause) {
            let line = clauses.show_line(clause);
            let missing = clauses.name(missing);
            let text = format!("{line} needs {missing}, which no rule sends or derives");
            self.note(
                path.demoted_by(SMALL_DETOUR),
                FindingKind::Obstacle,
                None,
                text,
                vec![clause],
            );
            return;
        }

        match self.trigger(clause).and_then(|trigger| trigger.pattern(&start)) {
            Some(event) => self.explain_not_handled(path, clause, wanted, &event, window),
            None => self.explain_not_enabled(path, clause, wanted, window.end),
        }
    }

    /// Whether what does not happen within a window will never happen.
    fn is_forever(&self, window: Window) -> bool {
        self.suspect == Suspect::Omission && window.end >= self.final_moment
    }

    /// Returns a relation that a rule needs, although it has neither rules nor facts.
    fn undefined_relation(&self, clause: &Clause) -> Option<RelationId> {
        let Search { clauses, run, .. } = *self;
        if clause.observes() {
            return None;
        }
        clause.positive_atoms().filter_map(Literal::relation).find(|&relation| {
            clauses.is_constant(relation)
                && !clauses.is_generated(relation)
                && clauses.with_head(relation).next().is_none()
                && clauses.program.facts.iter().all(|given| given.fact.relation != relation)
                && run.final_facts.iter().all(|fact| fact.relation != relation)
        })
    }

    /// Returns the atom of the event to which a clause reacts.
    pub(super) fn trigger(&self, clause: &'a Clause) -> Option<&'a Literal> {
        clause.body.first().filter(|first| first.needs(&self.clauses.events))
    }

    /// Returns the events on which a clause could produce the wanted head at a node.
    pub(super) fn trigger_for(
        &self,
        clause: &'a Clause,
        wanted: &FactPattern,
        node: Value,
    ) -> Option<FactPattern> {
        let start = clause.unify_head(wanted, Some(node))?;
        self.trigger(clause)?.pattern(&start)
    }

    /// Explains a rule that needs an event, by the last time that each such event occurs.
    fn explain_not_handled(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        event: &FactPattern,
        window: Window,
    ) {
        let attempts = self.best_attempts(clause, wanted, event, window);
        let trigger_distance = self.distance_to_trigger(clause, wanted, event, window);
        let trigger_distance = self.adjust_for_attempts(trigger_distance, event, &attempts);

        // Why is each attempt in vain, and why is it not repeated?
        for (rank, attempt) in attempts.iter().enumerate() {
            let path = self.note_attempt(
                path.demoted_by(rank * SMALL_DETOUR),
                attempt,
                clause,
                wanted,
                window,
            );
            if !attempt.step.in_loop {
                let event = FactPattern::from_fact(attempt.trigger);
                let window = Window { begin: attempt.step.index + 1, ..window };
                self.ask(path.demoted_by(trigger_distance), Question::Misses { event, window });
            }
        }

        // Why is there no attempt with the trigger that the node is waiting for?
        let awaited =
            self.awaited_trigger(clause, wanted, window.end).unwrap_or_else(|| event.clone());
        let is_tried = attempts
            .iter()
            .any(|attempt| attempt.step.index >= window.begin && awaited.matches(attempt.trigger));
        let path = path.demoted_by(trigger_distance);
        if !is_tried {
            self.note_other_trigger(path, clause, wanted, window);
            self.note_silent_update(path, clause, wanted, &awaited);
            let path = self.note_waiting(path, clause, &awaited, window);
            self.ask(path, Question::Misses { event: awaited, window });
        } else if awaited.values.contains(&None) {
            // The trigger has a wildcard, so an event with other values might still succeed.
            self.ask(path.demoted_by(SMALL_DETOUR), Question::Misses { event: awaited, window });
        }
    }

    /// Notes why an attempt is in vain. Returns the path for asking why there is no further one.
    fn note_attempt(
        &mut self,
        mut path: Path,
        attempt: &Attempt<'a>,
        clause: &'a Clause,
        wanted: &FactPattern,
        window: Window,
    ) -> Path {
        let step = attempt.step;
        let Some((first, rest)) = attempt.refusals.split_first() else {
            return self.note_firing(path, step, clause, wanted, window);
        };
        if wanted.values.contains(&None) && self.is_stale(first, step) {
            path = path.demoted_by(2 * LARGE_DETOUR);
        } else if step.index < window.begin {
            path = path.demoted_by(MEDIUM_DETOUR);
        }

        let after_first = self.note_refusal(path, step.index, Some(step.node), first);
        for refusal in rest {
            self.note_refusal(path, step.index, Some(step.node), refusal);
        }
        after_first
    }

    /// Increases the distance to a missing trigger if the attempts suggest that a further one is
    /// not the remedy.
    fn adjust_for_attempts(
        &self,
        distance: usize,
        event: &FactPattern,
        attempts: &[Attempt<'_>],
    ) -> usize {
        if attempts.is_empty() {
            return distance;
        }
        let is_timer = self.clauses.acts_as_timer(event.relation);
        let is_futile = |attempt: &Attempt<'_>| {
            attempt.refusals.first().is_some_and(|refusal| self.is_permanent(refusal, attempt.step))
        };
        if is_timer && attempts.iter().all(is_futile) {
            // It would not help if the timer fired again.
            distance.max(LARGE_DETOUR + MEDIUM_DETOUR)
        } else if !is_timer && attempts.iter().all(Attempt::succeeds) {
            // Each such message has done its job, so it is only a guess that there should be
            // another.
            distance + MEDIUM_DETOUR
        } else {
            distance
        }
    }

    /// Returns a distance that is small if a missing trigger is probably to blame. The distance is
    /// large if the state would stop the rule anyway. It is also large in the middle of a run,
    /// where a message may simply be late.
    fn distance_to_trigger(
        &self,
        clause: &Clause,
        wanted: &FactPattern,
        event: &FactPattern,
        window: Window,
    ) -> usize {
        let Search { clauses, run, .. } = *self;
        let is_arriving = clauses.is_arriving(event.relation);
        if !self.is_forever(window) {
            return if is_arriving { LARGE_DETOUR } else { 0 };
        }

        let Some(start) = clause.unify_head(wanted, None) else { return LARGE_DETOUR };
        let would_fail = |guard: &Literal| {
            let Some(pattern) = guard.pattern(&start) else { return false };
            if pattern.location().is_none() || clauses.is_event(pattern.relation) {
                return false;
            }
            let is_there = has_match(&run.final_facts, &pattern);
            let is_bound = guard.variables().iter().all(|variable| start[*variable].is_some());
            if guard.is_positive() { !is_there } else { is_there && is_bound }
        };
        if clause.body.iter().any(would_fail) {
            LARGE_DETOUR + MEDIUM_DETOUR
        } else if is_arriving {
            SMALL_DETOUR
        } else {
            0
        }
    }

    /// Notes a step whose event has the right relation, but not the constants that the only rule
    /// for it expects, such as `reply(no)` for `reply(yes)`.
    fn note_other_trigger(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        window: Window,
    ) {
        let Search { clauses, run, .. } = *self;
        let unbound = vec![None; clause.variables.len()];
        let Some(expected) = clause.body[0].pattern(&unbound) else { return };
        let handlers = clauses
            .with_head(clause.target)
            .filter(|rule| rule.reads().contains(&expected.relation));
        if handlers.count() > 1 || clause.observes() || clauses.is_generated(clause.target) {
            return;
        }

        // The step just before the window counts too.
        let steps = self.steps_back_from(window.end);
        for step in steps.take_while(|step| step.index + 1 >= window.begin) {
            // The wanted trigger, with wildcards in place of the constants of the rule.
            let Some(mut similar) = self.trigger_for(clause, wanted, step.node) else { continue };
            for (value, constant) in similar.values.iter_mut().zip(&expected.values) {
                if constant.is_some() {
                    *value = None;
                }
            }

            let facts = run.facts_in(step);
            let has_other_constants = has_match(facts, &similar) && !has_match(facts, &expected);
            if has_other_constants && !self.may_have_effect(clause, wanted, step.index) {
                let text = clauses.describe_wrong_trigger(step, clause, wanted, &expected);
                self.note(path, FindingKind::Obstacle, Some(step), text, vec![clause]);
                return;
            }
        }
    }

    /// Returns the attempts that come closest to an effect, the best first.
    fn best_attempts(
        &self,
        clause: &'a Clause,
        wanted: &FactPattern,
        event: &FactPattern,
        window: Window,
    ) -> Vec<Attempt<'a>> {
        let mut attempts = self.latest_attempts(clause, wanted, event, window);
        let implausibility = |attempt: &Attempt<'_>| match attempt.refusals.first() {
            Some(refusal) => self.implausibility(refusal, attempt.step.node),
            None => 0,
        };

        // If any node could have had the effect, keep the most plausible ones.
        if event.location().is_none() {
            let best = attempts.iter().min_set_by_key(|attempt| implausibility(attempt));
            let nodes: BTreeSet<Value> = best.iter().map(|attempt| attempt.step.node).collect();
            attempts.retain(|attempt| nodes.contains(&attempt.step.node));
        }

        // Refused attempts come first, among them the most plausible, and repeated messages last.
        attempts.sort_by_cached_key(|attempt| {
            let fires = attempt.refusals.is_empty();
            (fires, implausibility(attempt), self.repeats_handled_message(attempt.step))
        });
        attempts.truncate(MAX_ATTEMPTS);
        attempts
    }

    /// Returns the last attempt with each distinct trigger before the end of a window.
    fn latest_attempts(
        &self,
        clause: &'a Clause,
        wanted: &FactPattern,
        event: &FactPattern,
        window: Window,
    ) -> Vec<Attempt<'a>> {
        if clause.observes() {
            return Vec::new();
        }
        let mut seen = BTreeSet::new();
        let mut attempts = Vec::new();
        for step in self.steps_back_from(window.end) {
            if step.is_idle() && !step.is_first_of_node() {
                continue;
            }
            // A message can come too early to delete a row, but an earlier input was never meant
            // for that row.
            if clause.action == Action::Delete && step.index < window.begin && step.takes_input() {
                continue;
            }

            let Some(start) = clause.unify_head(wanted, Some(step.node)) else { continue };
            for trigger in matching(self.run.facts_in(step), event) {
                if !seen.insert(trigger) {
                    continue;
                }
                let only_trigger = Facts::from_iter([trigger.clone()]);
                if let Some(binding) = clause.body[0].extend(&start, &only_trigger).pop()
                    && clause.head(&binding).overlaps(wanted)
                {
                    let refusals = self.refusals(clause, wanted, binding, step.index);
                    attempts.push(Attempt { step, trigger, refusals });
                }
            }
        }
        attempts
    }

    /// Returns the trigger that fits the state of a node, such as `release(a)` for
    /// `release(C), holder(C)`.
    fn awaited_trigger(
        &self,
        clause: &Clause,
        wanted: &FactPattern,
        moment: usize,
    ) -> Option<FactPattern> {
        let mut binding = clause.unify_head(wanted, None)?;
        for literal in clause.body.iter().filter(|literal| literal.needs(&self.clauses.varying)) {
            let is_located = literal.pattern(&binding)?.location().is_some();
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
        event: &FactPattern,
        window: Window,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let Some(node) = event.location() else { return path };
        let is_sent = clauses.with_head(event.relation).any(|source| source.action == Action::Send);
        if !self.is_forever(window) || !is_sent || clauses.is_generated(event.relation) {
            return path;
        }

        let last_arrival = run.steps.iter().rfind(|step| has_match(run.facts_in(step), event));
        let verb = match last_arrival {
            None => "never gets",
            Some(last) if last.in_loop || last.index >= window.begin => return path,
            Some(_) => "gets no further",
        };
        let text =
            format!("{} {verb} {}", clauses.program.show_value(node), clauses.show_pattern(event));
        self.note(path, FindingKind::Link, None, text, vec![clause])
    }

    /// Explains a view, an action or another rule without a trigger, by the state at some moment.
    pub(super) fn explain_not_enabled(
        &mut self,
        path: Path,
        clause: &'a Clause,
        wanted: &FactPattern,
        moment: usize,
    ) {
        let clauses = self.clauses;
        let is_may_rule = clauses.is_may_input(clause.target);
        if is_may_rule
            && (!self.could_offer_help(clause)
                || !self.is_forever(Window { begin: 0, end: moment }))
        {
            return;
        }

        let mut failures = Vec::new();
        for node in self.evaluating_nodes(clause, moment) {
            let Some(start) = clause.unify_head(wanted, node) else { continue };
            let refusals = self.refusals(clause, wanted, start.clone(), moment);
            if let Some(first) = refusals.first() {
                let implausibility = node.map_or(0, |node| self.implausibility(first, node));
                failures.push(FailureAtNode { node, implausibility, refusals });
            } else if is_may_rule && let Some(node) = node {
                let input = clauses.show_pattern(wanted);
                let text = format!("need not take {input}, because it is a `may` step");
                self.note_at(
                    path.demoted_by(MEDIUM_DETOUR),
                    FindingKind::Circumstance,
                    moment,
                    node,
                    text,
                    clause,
                );
            } else {
                self.ask_for_other_values(path, clause, &start, moment);
            }
        }
        // The guards of a `may` rule are not to blame, since a fair run need not take it anyway.
        if is_may_rule {
            return;
        }

        let path =
            if self.has_closer_rule(clause, wanted) { path.demoted_by(LARGE_DETOUR) } else { path };
        for failure in failures.iter().min_set_by_key(|failure| failure.implausibility) {
            for refusal in &failure.refusals {
                self.note_refusal(path, moment, failure.node, refusal);
            }
        }
    }

    /// Whether a `may` rule looks like a part of the protocol on which the user relies for
    /// progress.
    fn could_offer_help(&self, offer: &Clause) -> bool {
        if self.is_convergence {
            // Replicas have to converge without further updates.
            self.propagates(offer)
        } else {
            offer.needs(&self.clauses.varying)
        }
    }

    /// Returns who evaluates a clause at some moment. `None` stands for the observer of the final
    /// state.
    fn evaluating_nodes(&self, clause: &Clause, moment: usize) -> Vec<Option<Value>> {
        match self.run.steps.get(moment) {
            Some(_) if clause.observes() => Vec::new(),
            Some(step) => vec![Some(step.node)],
            None if clause.observes() => vec![None],
            None => {
                let nodes = self.clauses.program.nodes.iter().copied();
                nodes.filter(|&node| !self.run.has_crashed(node)).map(Some).collect()
            }
        }
    }

    /// Whether a rule over the final state fails at its first literal, while another for the same
    /// fact gets further.
    fn has_closer_rule(&self, clause: &Clause, wanted: &FactPattern) -> bool {
        let Search { clauses, run, .. } = *self;
        let fails_at =
            |rule: &Clause| Some(clauses.failure(run.snapshot(), rule, wanted)?.guard_index);
        clause.observes()
            && fails_at(clause) == Some(0)
            && clauses.with_head(clause.target).filter_map(fails_at).any(|index| index > 0)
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
        let patterns = atoms.filter_map(|atom| atom.pattern(start));
        for pattern in patterns.filter(|pattern| pattern.values.contains(&None)) {
            for fact in matching(run.scope_at(moment).facts, &pattern).cloned() {
                self.ask(
                    path.demoted_by(LARGE_DETOUR + MEDIUM_DETOUR),
                    Question::Has { fact, moment },
                );
            }

            // With its whole key fixed, a table cannot contribute a further row to an aggregate.
            let is_single_row = clauses
                .key_count(pattern.relation)
                .is_some_and(|keys| !pattern.values[..=keys].contains(&None));
            let is_exhausted = is_single_row && clause.combines_matches;
            if !is_exhausted {
                self.ask(path, Question::Lacks { pattern, moment });
            }
        }
    }

    /// Adds a finding about a step of a node, or about its final state.
    pub(super) fn note_at(
        &mut self,
        path: Path,
        kind: FindingKind,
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

    /// Whether a clause may read other facts in some step of the loop than in the final state.
    fn varies_in_loop(&self, clause: &Clause, node: Value) -> bool {
        let Search { clauses, run, .. } = *self;
        let sources = clauses.with_sources(clause.reads().collect());
        let is_source = |fact: &Fact| sources.contains(&fact.relation);
        run.loop_steps().filter(|step| step.node == node).any(|step| {
            let may_differ = |relation: RelationId| {
                let pattern = clauses.wildcard(relation, Some(node));
                let in_step = matching(run.facts_in(step), &pattern);
                clauses.is_event(relation) || in_step.ne(matching(&run.final_facts, &pattern))
            };
            let is_triggered = step.triggers.iter().any(is_source);
            step.changes().any(is_source) || (is_triggered && clause.reads().any(may_differ))
        })
    }

    /// Whether this clause, or another with the same action, may have such an effect at some
    /// moment.
    pub(super) fn may_have_effect(
        &self,
        clause: &Clause,
        effect: &FactPattern,
        moment: usize,
    ) -> bool {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope_at(moment);
        if clause.action == Action::Derive && !clauses.is_offer(clause) {
            return has_match(scope.facts, effect);
        }

        let rules =
            clauses.with_head(clause.target).chain(&clauses.offers).chain(&clauses.cancellations);
        let fires = rules
            .filter(|rule| rule.target == clause.target && rule.action == clause.action)
            .flat_map(|rule| clauses.heads(scope, rule))
            .any(|head| head.overlaps(effect));
        // Beyond the work limit, a firing may have been missed.
        fires || clauses.is_over_work_limit()
    }
}
