//! Which guard of a rule fails, and why. Most guards that fail only do their job, so this also
//! judges how suspicious one is.

use super::{Kind, LIKELY, MAX_DISTANCE, POSSIBLE, Path, Question, Search, UNLIKELY};
use crate::provenance::Pattern;
use crate::trace::clauses::{Action, Clause, Literal, matching};
use crate::trace::steps::Step;
use crate::trace::support::{Refusal, Scope};
use dedalus::program::{Fact, Value};
use semantics::eval::naive::Binding;

/// The number of bindings that are followed when a guard fails for several.
const MAX_BINDINGS: usize = 3;

/// Fills the open columns of a pattern with the values of another.
fn narrowed(pattern: &Pattern, other: &Pattern) -> Pattern {
    let values = pattern.values.iter().zip(&other.values).map(|(own, its)| own.or(*its)).collect();
    Pattern { values, ..pattern.clone() }
}

/// Whether not even the first atom of a rule holds, so that the cause lies further back.
fn is_far(refusal: &Refusal<'_>) -> bool {
    refusal.at == 0 && refusal.guard().is_positive()
}

impl<'a> Search<'a> {
    /// Returns the ways in which the body of a clause fails at some moment.
    pub(super) fn refusals(
        &self,
        clause: &'a Clause,
        wanted: &Pattern,
        start: Binding,
        moment: usize,
    ) -> Vec<Refusal<'a>> {
        let scope = self.run.scope_at(moment);
        let Err((at, bindings)) = self.clauses.solve(clause, start, scope.facts) else {
            return Vec::new();
        };
        let refusal = |binding: Binding| {
            let denied = clause.body[at].pattern(&binding);
            let blocker = denied.and_then(|denied| matching(scope.facts, &denied).next());
            let blockers = Vec::from_iter(
                blocker.filter(|fact| !self.clauses.is_generated(fact.relation)).cloned(),
            );
            let effect = (clause, narrowed(wanted, &clause.head(&binding)));
            Refusal { effect, clause, at, binding, blockers, counts: Vec::new() }
        };
        bindings.into_iter().take(MAX_BINDINGS).map(refusal).collect()
    }

    /// Notes a guard that fails, and asks why it does.
    pub(super) fn note_refusal(
        &mut self,
        mut path: Path,
        moment: usize,
        node: Option<Value>,
        refusal: &Refusal<'a>,
    ) -> Path {
        let Search { clauses, run, .. } = *self;
        let (clause, effect) = &refusal.effect;
        let step = run.steps.get(moment);
        if self.has_effect(clause, effect, moment) {
            return path.plus(POSSIBLE);
        }

        if let Some(node) = node
            && !clauses.is_generated(clause.target)
        {
            let Some(distance) = self.distance_to_refusal(refusal, node, moment) else {
                return path.plus(MAX_DISTANCE);
            };
            let is_handler = self.trigger(clause).is_some();
            let on = match step {
                Some(step) if is_handler => clauses.on(&step.triggers),
                _ => String::new(),
            };
            let text = format!(
                "{}{on}: {}",
                clauses.missing_effect(clause, effect),
                clauses.unmet(refusal, step)
            );
            let is_view = clause.action == Action::Derive && !clauses.is_offer(clause);
            let kind = if is_far(refusal) {
                if is_view && self.follows_obstacle(path) { Kind::Effect } else { Kind::Link }
            } else if refusal.guard().needs(&clauses.events) {
                Kind::Effect
            } else {
                Kind::Obstacle
            };
            let index = self.findings.len();
            path = self.note_at(path.plus(distance), kind, moment, node, text, clause);
            if is_handler {
                self.findings[index].refusal = Some(refusal.clone());
            }
        }
        self.ask_about_guard(path, moment, refusal);
        path
    }

    fn ask_about_guard(&mut self, path: Path, moment: usize, refusal: &Refusal<'a>) {
        let Search { clauses, run, .. } = *self;
        let scope = run.scope_at(moment);
        let guard = refusal.guard();
        if let Some(pattern) = guard.pattern(&refusal.binding) {
            let last = self.last_moment(moment, &pattern);
            // If the obstacle goes away later, it matters more why there is no second attempt.
            let is_lasting = last == self.end
                || clauses.events.contains(&pattern.relation)
                || run.steps[moment].in_loop;
            let path = path.plus(if is_far(refusal) {
                0
            } else if is_lasting {
                LIKELY
            } else {
                UNLIKELY
            });
            if let Some(fact) = matching(scope.facts, &pattern).next() {
                if clauses.slot(fact) != Pattern::of(fact) || moment == self.end {
                    self.note_missing_delete(path, fact);
                }
                self.ask(path, Question::Has { fact: fact.clone(), moment: last });
            } else {
                self.ask(path, Question::Lacks { pattern, moment: last });
            }
        }

        // The guard may be right, and the values that it tests wrong.
        let tested = guard.variables();
        let from_guard = path;
        let path = path.plus(if guard.relation().is_none() { LIKELY } else { POSSIBLE });
        let mut operands = Vec::new();
        for literal in &refusal.clause.body[..refusal.at] {
            let Some(pattern) = literal.pattern(&refusal.binding) else { continue };
            let Some(fact) = matching(scope.facts, &pattern).next() else { continue };
            let moment = self.last_moment(moment, &pattern);
            if !literal.variables().iter().any(|variable| tested.contains(variable)) {
                if literal.needs(&clauses.events) {
                    self.ask(path.plus(POSSIBLE), Question::Has { fact: fact.clone(), moment });
                }
            } else if let Some(group) = clauses.group(fact)
                && self.needs_more(refusal, literal)
            {
                self.ask(path, Question::Lacks { pattern: group, moment });
            } else {
                self.ask(path, Question::Has { fact: fact.clone(), moment });
                if clauses.is_offer(refusal.clause)
                    && clauses.keys(fact.relation).is_some_and(|keys| keys > 0)
                {
                    // Another row might have passed the test.
                    let pattern = clauses.any(fact.relation, Some(fact.values[0]));
                    self.ask(path.plus(LIKELY), Question::Lacks { pattern, moment });
                }
                operands.extend(run.writer(fact, moment).map(|writer| (writer.index, fact)));
            }
        }

        // The latest write is the one that has decided a comparison.
        if guard.relation().is_none()
            && let Some((_, fact)) = operands.into_iter().max()
        {
            self.ask(from_guard, Question::Wrote { fact: fact.clone(), moment });
        }
    }

    /// Whether a comparison would hold if a number that an atom supplies were somewhat greater.
    fn needs_more(&self, refusal: &Refusal<'_>, atom: &Literal) -> bool {
        atom.variables().into_iter().any(|variable| {
            let mut binding = refusal.binding.clone();
            let Some(Value::Int(number)) = binding[variable.0 as usize] else { return false };
            (1..10).any(|more| {
                binding[variable.0 as usize] = Some(Value::Int(number.saturating_add(more)));
                !refusal.guard().extend(&binding, &self.run.last).is_empty()
            })
        })
    }

    /// Estimates how normal it is that a guard fails. Returns `None` if it is beside the point.
    fn distance_to_refusal(
        &self,
        refusal: &Refusal<'_>,
        node: Value,
        moment: usize,
    ) -> Option<usize> {
        let Search { clauses, run, .. } = *self;
        let (clause, effect) = &refusal.effect;
        let scope = Scope { node: Some(node), ..run.scope_at(moment) };
        let guard = refusal.guard();
        let missing = if guard.is_positive() { guard.pattern(&refusal.binding) } else { None };

        // A write would change nothing if the fact is already there, or if the rule itself needs
        // it.
        let is_rewrite = clause.action == Action::Write
            && !effect.values.contains(&None)
            && (matching(scope.facts, effect).next().is_some() || missing.as_ref() == Some(effect));
        if is_rewrite {
            return None;
        }
        if self.ignores_state(refusal) {
            let lacks_role = missing.is_some_and(|role| {
                let is_computed = clauses.of(role.relation).any(Clause::has_test);
                !is_computed && self.never_has(node, &clauses.any(role.relation, None))
            });
            let is_other_shape = !guard.is_positive() && !guard.binds().is_empty();
            if self.is_to_itself(refusal, node) {
                return None;
            }
            return Some(if lacks_role || is_other_shape {
                2 * UNLIKELY
            } else {
                POSSIBLE + LIKELY
            });
        }

        let same_kind = clauses.any(clause.target, effect.values[0]);
        if run
            .steps
            .get(moment)
            .is_some_and(|step| step.sent.iter().any(|(message, _)| same_kind.matches(message)))
        {
            // The step sends such a message, only with other values.
            return Some(UNLIKELY);
        }

        // It is normal not to apply a message twice, although it may need a second reply.
        if let Some(step) = run.steps.get(moment)
            && self.is_duplicate(step)
            && !self.owes_reply(clause, step)
        {
            return Some(UNLIKELY);
        }

        let Some(missing) = missing else { return Some(0) };
        let is_circular = moment == self.end && clauses.is_offer(clause) && self.is_stuck(&missing);
        // The rule does fire, and the node has never known the value that is asked for.
        let is_hypothetical = moment < self.end
            && self.never_has(node, &missing)
            && !clauses.heads(scope, clause).is_empty();
        Some(if is_circular {
            POSSIBLE
        } else if is_hypothetical {
            UNLIKELY
        } else {
            0
        })
    }

    /// Counts the signs that a node is not the one that should apply a rule: it never has what the
    /// rule reads, or it would send a message to itself.
    pub(super) fn implausibility(&self, refusal: &Refusal<'_>, node: Value) -> usize {
        let needed = refusal.clause.body.iter().filter(|literal| literal.is_positive());
        let patterns = needed.filter_map(|literal| literal.pattern(&refusal.binding));
        let with_relations =
            patterns.flat_map(|pattern| [self.clauses.any(pattern.relation, None), pattern]);
        let signs = with_relations.filter(|pattern| self.never_has(node, pattern)).count();
        let is_excluded = self.is_to_itself(refusal, node)
            || self.trigger(refusal.clause).is_none() && self.ignores_state(refusal);
        if is_excluded { signs + 3 } else { signs }
    }

    /// Whether a rule sends a message, or is a helper in a step whose trigger has had a reply that
    /// was lost.
    fn owes_reply(&self, clause: &Clause, step: &Step<'_>) -> bool {
        let has_lost_reply = |earlier: &Step<'_>| {
            earlier.triggers == step.triggers && earlier.lost().next().is_some()
        };
        match clause.action {
            Action::Send => true,
            Action::Derive => self.steps_back_from(step.index).any(has_lost_reply),
            Action::Write | Action::Delete => false,
        }
    }

    /// Whether a comparison keeps a message from setting a counter back.
    pub(super) fn is_stale(&self, refusal: &Refusal<'_>, step: &Step<'_>) -> bool {
        let (clause, effect) = &refusal.effect;
        let Some(values) = effect.values.iter().copied().collect() else { return false };
        let refused = Fact { relation: effect.relation, values };
        clause.action == Action::Write
            && refusal.guard().relation().is_none()
            && !step.received.is_empty()
            && self.is_counter(&refused)
            && matching(&step.before, &self.clauses.slot(&refused)).any(|row| *row > refused)
    }

    /// Whether the state that makes a guard fail in a step stays as it is, so that a retry would
    /// fail too.
    pub(super) fn is_final(&self, refusal: &Refusal<'_>, step: &Step<'_>) -> bool {
        let guards = refusal.clause.body[..=refusal.at].iter().skip(1);
        let mut read = guards.filter_map(Literal::relation);
        read.all(|relation| {
            self.last_moment(step.index, &self.clauses.any(relation, Some(step.node))) == self.end
        })
    }

    /// Whether a step gets a message that its node has already acted on.
    pub(super) fn is_duplicate(&self, step: &Step<'_>) -> bool {
        let has_message =
            step.received.iter().any(|(message, _)| !self.clauses.is_tick(message.relation));
        has_message
            && self.steps_back_from(step.index).any(|earlier| {
                earlier.triggers == step.triggers && earlier.before != earlier.written
            })
    }

    fn never_has(&self, node: Value, pattern: &Pattern) -> bool {
        let mut own = self.steps_back_from(self.end).filter(|step| step.node == node);
        own.all(|step| matching(self.run.scope(step.index).facts, pattern).next().is_none())
    }

    fn is_to_itself(&self, refusal: &Refusal<'_>, node: Value) -> bool {
        let (clause, effect) = &refusal.effect;
        let is_message = clause.action == Action::Send
            && !self.clauses.is_tick(clause.target)
            && !self.clauses.is_offer(clause);
        let picks_itself = self.clauses.is_offer(clause)
            && refusal.guard().relation().is_none()
            && effect.values[1..].contains(&Some(node));
        is_message && effect.values[0] == Some(node) || picks_itself
    }

    /// Whether a guard tests only constants and the trigger, as one does that selects a role or a
    /// handler.
    fn ignores_state(&self, refusal: &Refusal<'_>) -> bool {
        let guard = refusal.guard();
        let mut state = refusal.clause.body[..refusal.at]
            .iter()
            .filter(|literal| literal.needs(&self.clauses.varying));
        match guard.relation() {
            Some(relation) => self.clauses.is_constant(relation),
            None => !state.any(|atom| {
                atom.variables().iter().any(|variable| guard.variables().contains(variable))
            }),
        }
    }
}
