//! Which guard of a rule fails, and why. Most guards that fail only do their job, so this also
//! judges how suspicious one is.
//!
//! A *guard* is a literal in the body of a rule, and a *refusal* describes the first one that
//! fails. If the rule has a *trigger*, an event to which it reacts, the body starts with that. The
//! more normal a failure is, the greater its *distance*, and the less likely the trace is to show
//! it. A `moment` is the index of a step, or `final_moment` for the final state.

use super::findings::FindingKind;
use super::{
    LARGE_DETOUR, MAX_DISTANCE, MEDIUM_DETOUR, Path, Question, SMALL_DETOUR, Search, Suspect,
};
use crate::provenance::FactPattern;
use crate::trace::clauses::{Action, BodyFailure, Clause, Literal};
use crate::trace::facts::{Located, first_match, ground_fact, has_match, matching};
use crate::trace::refusal::{MAX_BINDINGS, Refusal};
use crate::trace::steps::Step;
use crate::trace::support::Scope;
use dedalus::program::Value;
use semantics::eval::naive::Binding;

/// An aggregate is considered too low if adding at most this much would satisfy the guard.
const MAX_SHORTFALL: i64 = 9;

/// What it adds to [`Search::implausibility`] if a rule is evidently meant for other nodes.
const WRONG_NODE_WEIGHT: usize = 3;

/// Fills the wildcards of a pattern with the values of a head.
fn narrowed(pattern: &FactPattern, head: &FactPattern) -> FactPattern {
    let columns = pattern.values.iter().zip(&head.values);
    let values = columns.map(|(value, fallback)| value.or(*fallback)).collect();
    FactPattern { values, ..pattern.clone() }
}

/// Whether not even the first atom of a rule holds, so that the cause lies further back.
fn fails_at_first_atom(refusal: &Refusal<'_>) -> bool {
    refusal.guard_index == 0 && refusal.guard().is_positive()
}

impl<'a> Search<'a> {
    /// Returns the ways in which the body of a clause fails at some moment. This does not descend
    /// into helpers, so `clause` and `effect_clause` of each refusal are the same.
    pub(super) fn refusals(
        &self,
        clause: &'a Clause,
        wanted: &FactPattern,
        start: Binding,
        moment: usize,
    ) -> Vec<Refusal<'a>> {
        let clauses = self.clauses;
        let scope = self.run.scope_at(moment);
        let facts = scope.facts;
        let Err(BodyFailure { guard_index, bindings }) = clauses.solve(clause, start, facts) else {
            return Vec::new();
        };

        let refusal = |binding: Binding| {
            let mut blockers = Vec::new();
            if let Some(atom) = clause.body[guard_index].pattern(&binding)
                && !clauses.is_generated(atom.relation)
            {
                blockers.extend(first_match(facts, &atom).cloned());
            }
            let effect = narrowed(wanted, &clause.head(&binding));
            let guard = &clause.body[guard_index];
            Refusal {
                effect,
                counterexample: clauses.show_counterexample(scope, clause, guard, &binding),
                effect_clause: clause,
                clause,
                guard_index,
                binding,
                blockers,
                aggregates: Vec::new(),
            }
        };
        bindings.into_iter().take(MAX_BINDINGS).map(refusal).collect()
    }

    /// Notes a guard that fails, and asks why it does. `node` is `None` for an observer. Returns
    /// the path for further questions about the rule.
    pub(super) fn note_refusal(
        &mut self,
        mut path: Path,
        moment: usize,
        node: Option<Value>,
        refusal: &Refusal<'a>,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let Refusal { clause, effect, .. } = refusal;
        if self.may_have_effect(clause, effect, moment) {
            return path.demoted_by(MEDIUM_DETOUR);
        }

        if let Some(node) = node
            && !clauses.is_generated(clause.target)
        {
            let Some(distance) = self.distance_to_refusal(refusal, node, moment) else {
                return path.demoted_by(MAX_DISTANCE);
            };
            let step = run.steps.get(moment);
            let is_handler = self.trigger(clause).is_some();
            let mut omission = clauses.describe_missing_effect(clause, effect);
            if is_handler && let Some(step) = step {
                omission += &clauses.on_triggers(&step.triggers);
            }

            let text = format!("{omission}: {}", clauses.describe_failed_guard(refusal, step));
            let kind = self.kind_of_refusal(path, refusal);
            path = self.note_at(path.demoted_by(distance), kind, moment, node, text, clause);
            if is_handler {
                self.latest_finding().refusal = Some(refusal.clone());
            }
        }

        self.ask_about_guard(path, moment, refusal);
        self.ask_about_operands(path, moment, refusal);
        path
    }

    /// A failed guard is an obstacle, unless it only passes the question on: the rule fails at its
    /// very first atom, or lacks an event.
    fn kind_of_refusal(&self, path: Path, refusal: &Refusal<'_>) -> FindingKind {
        let clause = refusal.clause;
        if fails_at_first_atom(refusal) {
            let is_view = clause.action == Action::Derive && !self.clauses.is_offer(clause);
            if is_view && self.follows_obstacle(path) {
                FindingKind::Circumstance
            } else {
                FindingKind::Link
            }
        } else if refusal.guard().needs(&self.clauses.events) {
            FindingKind::Circumstance
        } else {
            FindingKind::Obstacle
        }
    }

    /// If the guard is an atom, asks about the fact that it forbids or misses.
    fn ask_about_guard(&mut self, path: Path, moment: usize, refusal: &Refusal<'a>) {
        let Search { clauses, run, .. } = *self;
        let Some(pattern) = refusal.guard().pattern(&refusal.binding) else { return };
        let asked_moment = self.moment_to_ask(moment, &pattern);
        let stays_until_end = asked_moment == self.final_moment;

        // If the obstacle goes away later, it matters more why there is no second attempt.
        let is_lasting =
            stays_until_end || clauses.is_event(pattern.relation) || run.steps[moment].in_loop;
        let path = if fails_at_first_atom(refusal) {
            path
        } else if is_lasting {
            path.demoted_by(SMALL_DETOUR)
        } else {
            path.demoted_by(LARGE_DETOUR)
        };

        if let Some(blocker) = first_match(run.scope_at(moment).facts, &pattern) {
            if clauses.is_replaceable(blocker) || moment == self.final_moment {
                self.note_missing_delete(path, blocker);
            }
            self.ask(path, Question::Has { fact: blocker.clone(), moment: asked_moment });
        } else {
            self.ask(path, Question::Lacks { pattern, moment: asked_moment });
        }
    }

    /// Asks about the atoms before a guard, since the guard may be right and the values that it
    /// tests wrong.
    fn ask_about_operands(&mut self, path: Path, moment: usize, refusal: &Refusal<'a>) {
        let Search { clauses, run, .. } = *self;
        let guard = refusal.guard();
        let tested = guard.variables();
        let operand_path =
            path.demoted_by(if guard.is_test() { SMALL_DETOUR } else { MEDIUM_DETOUR });

        let mut writes = Vec::new();
        for atom in refusal.passed() {
            let Some(pattern) = atom.pattern(&refusal.binding) else { continue };
            let Some(fact) = first_match(run.scope_at(moment).facts, &pattern) else { continue };
            let asked_moment = self.moment_to_ask(moment, &pattern);
            let why_present = Question::Has { fact: fact.clone(), moment: asked_moment };

            if !atom.mentions_any(&tested) {
                if atom.needs(&clauses.events) {
                    self.ask(operand_path.demoted_by(MEDIUM_DETOUR), why_present);
                }
            } else if let Some(group) = clauses.aggregate_group(fact)
                && self.is_too_low(refusal, atom)
            {
                self.ask(operand_path, Question::Lacks { pattern: group, moment: asked_moment });
            } else {
                self.ask(operand_path, why_present);
                let has_key = clauses.key_count(fact.relation).is_some_and(|keys| keys > 0);
                if has_key && clauses.is_offer(refusal.clause) {
                    // Another row might have passed the test.
                    let pattern = clauses.wildcard(fact.relation, Some(fact.location()));
                    self.ask(
                        operand_path.demoted_by(SMALL_DETOUR),
                        Question::Lacks { pattern, moment: asked_moment },
                    );
                }
                if let Some(writer) = run.writer(fact, asked_moment) {
                    writes.push((writer.index, fact));
                }
            }
        }

        // The latest write is the one that has decided a comparison.
        if guard.is_test()
            && let Some((_, fact)) = writes.into_iter().max()
        {
            self.ask(path, Question::Wrote { fact: fact.clone(), moment });
        }
    }

    /// Whether the guard would hold if a number that an atom supplies were somewhat greater.
    fn is_too_low(&self, refusal: &Refusal<'_>, atom: &Literal) -> bool {
        for variable in atom.variables() {
            let mut binding = refusal.binding.clone();
            let Some(Value::Int(number)) = binding[variable] else { continue };
            for shortfall in 1..=MAX_SHORTFALL {
                binding[variable] = Some(Value::Int(number.saturating_add(shortfall)));
                if !refusal.guard().extend(&binding, &self.run.final_facts).is_empty() {
                    return true;
                }
            }
        }
        false
    }

    /// Estimates how normal it is that a guard fails. Returns `None` if the failure is irrelevant.
    fn distance_to_refusal(
        &self,
        refusal: &Refusal<'_>,
        node: Value,
        moment: usize,
    ) -> Option<usize> {
        let Search { clauses, run, .. } = *self;
        let Refusal { clause, effect, .. } = refusal;
        let scope = Scope { node: Some(node), ..run.scope_at(moment) };
        let missing = refusal.missing_fact();

        // A write would change nothing if the fact is already there, or if the rule itself needs
        // it.
        let is_ground_write = clause.action == Action::Write && !effect.values.contains(&None);
        if is_ground_write && (has_match(scope.facts, effect) || missing.as_ref() == Some(effect)) {
            return None;
        }
        // A helper that would have stopped an action is suspect if only its last guard fails.
        let is_last_guard = refusal.guard_index > 0 && refusal.guard_index + 1 == clause.body.len();
        if self.suspect == Suspect::Action && clause.action == Action::Derive {
            return Some(if is_last_guard { 0 } else { 2 * SMALL_DETOUR });
        }
        if self.ignores_state(refusal) {
            return self.distance_to_stateless_refusal(refusal, node);
        }

        if let Some(step) = run.steps.get(moment) {
            let similar = clauses.wildcard(clause.target, effect.location());
            let sends_other_values = step.messages().any(|message| similar.matches(message));
            // It is normal not to apply a message twice, although it may need a second reply.
            let ignores_duplicate =
                self.repeats_handled_message(step) && !self.owes_reply(clause, step);
            if sends_other_values || ignores_duplicate {
                return Some(LARGE_DETOUR);
            }
        }

        let Some(missing) = missing else { return Some(0) };
        let is_circular = moment == self.final_moment
            && clauses.is_offer(clause)
            && self.is_being_explained(&missing);
        // The rule does fire, and the node has never known the value that is asked for.
        let is_hypothetical = moment < self.final_moment
            && self.never_has(node, &missing)
            && !clauses.heads(scope, clause).is_empty();
        if is_circular {
            Some(MEDIUM_DETOUR)
        } else if is_hypothetical {
            Some(LARGE_DETOUR)
        } else {
            Some(0)
        }
    }

    /// Returns the distance for a guard that reads no state. It is large, because such a guard
    /// usually just selects a role, or takes a message apart.
    fn distance_to_stateless_refusal(&self, refusal: &Refusal<'_>, node: Value) -> Option<usize> {
        if self.is_to_itself(refusal, node) {
            return None;
        }
        let lacks_role = refusal.missing_fact().is_some_and(|role| {
            let is_computed = self.clauses.with_head(role.relation).any(Clause::has_test);
            !is_computed && self.never_has(node, &self.clauses.wildcard(role.relation, None))
        });
        let guard = refusal.guard();
        if guard.is_membership() && !refusal.effect.arguments().iter().all(Option::is_none) {
            // The message is there, but leaves out the element that matters.
            Some(0)
        } else if lacks_role || guard.is_binding_test() {
            Some(2 * LARGE_DETOUR)
        } else {
            Some(MEDIUM_DETOUR + SMALL_DETOUR)
        }
    }

    /// Counts the signs that a node is not the one that should apply a rule: it never has what the
    /// rule reads, or it would send a message to itself.
    pub(super) fn implausibility(&self, refusal: &Refusal<'_>, node: Value) -> usize {
        let mut signs = 0;
        for atom in refusal.clause.positive_atoms() {
            let Some(needed) = atom.pattern(&refusal.binding) else { continue };
            if self.never_has(node, &self.clauses.wildcard(needed.relation, None)) {
                signs += 1;
            }
            if self.never_has(node, &needed) {
                signs += 1;
            }
        }

        let fails_on_constants =
            self.trigger(refusal.clause).is_none() && self.ignores_state(refusal);
        if fails_on_constants || self.is_to_itself(refusal, node) {
            signs += WRONG_NODE_WEIGHT;
        }
        signs
    }

    /// Whether a rule should fire even for a repeated message. A sending rule should, and so should
    /// a deductive rule if an earlier step had the same triggers and lost a message that it sent.
    fn owes_reply(&self, clause: &Clause, step: &Step<'_>) -> bool {
        let has_lost_reply = |earlier: &Step<'_>| {
            earlier.triggers == step.triggers && earlier.lost_messages().next().is_some()
        };
        match clause.action {
            Action::Send => true,
            Action::Derive => self.steps_back_from(step.index).any(has_lost_reply),
            Action::Write | Action::Delete => false,
        }
    }

    /// Whether a comparison keeps a message from setting a counter back.
    pub(super) fn is_stale(&self, refusal: &Refusal<'_>, step: &Step<'_>) -> bool {
        let Some(refused) = ground_fact(&refusal.effect) else { return false };
        refusal.clause.action == Action::Write
            && refusal.guard().is_test()
            && !step.received.is_empty()
            && self.is_counter(&refused)
            && matching(&step.before, &self.clauses.slot(&refused)).any(|row| *row > refused)
    }

    /// Whether the state that makes a guard fail in a step stays as it is, so that a retry would
    /// fail too.
    pub(super) fn is_permanent(&self, refusal: &Refusal<'_>, step: &Step<'_>) -> bool {
        let after_trigger = refusal.clause.body[..=refusal.guard_index].iter().skip(1);
        after_trigger.filter_map(Literal::relation).all(|relation| {
            let state = self.clauses.wildcard(relation, Some(step.node));
            self.moment_to_ask(step.index, &state) == self.final_moment
        })
    }

    /// Whether a step gets a message that its node has already acted on.
    pub(super) fn repeats_handled_message(&self, step: &Step<'_>) -> bool {
        let has_message = step
            .received
            .iter()
            .any(|received| !self.clauses.acts_as_timer(received.message.relation));
        let has_acted =
            |earlier: &Step<'_>| earlier.triggers == step.triggers && earlier.changes_state();
        has_message && self.steps_back_from(step.index).any(has_acted)
    }

    fn never_has(&self, node: Value, pattern: &FactPattern) -> bool {
        let mut steps = self.steps_back_from(self.final_moment).filter(|step| step.node == node);
        !steps.any(|step| has_match(self.run.facts_in(step), pattern))
    }

    /// Whether the refused effect is a message from a node to itself, or an action in which it
    /// picks itself as the peer.
    fn is_to_itself(&self, refusal: &Refusal<'_>, node: Value) -> bool {
        let Refusal { clause, effect, .. } = refusal;
        if self.clauses.is_offer(clause) {
            return refusal.guard().is_test() && effect.arguments().contains(&Some(node));
        }
        let is_message =
            clause.action == Action::Send && !self.clauses.acts_as_timer(clause.target);
        is_message && effect.location() == Some(node)
    }

    /// Whether a guard tests only constants and the trigger. Such a guard typically selects a role
    /// or a handler.
    fn ignores_state(&self, refusal: &Refusal<'_>) -> bool {
        let guard = refusal.guard();
        if let Some(relation) = guard.relation() {
            return self.clauses.is_constant(relation);
        }
        let tested = guard.variables();
        let supplies_state =
            |atom: &Literal| atom.needs(&self.clauses.varying) && atom.mentions_any(&tested);
        !refusal.passed().iter().any(supplies_state)
    }
}
