//! Timers, inputs and history in a simulation (semantics §2 and §3).

use super::{Simulation, StepError};
use crate::eval::{EvalError, RuntimeError, StepResult};
use crate::facts::FactSet;
use crate::snapshot::{self, Snapshot, VisibleNodes};
use dedalus::program::{Fact, Feature, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::ScheduledStep;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the `@async` rules derive in a step. Timers, their cancellation and the offers of `may` and
/// `must` rules are all implemented as such rules, so this tells them apart from messages.
#[derive(Debug, Default)]
pub(super) struct AsyncEffects {
    /// The messages for the network.
    pub messages: BTreeSet<LocatedFact>,
    /// The timers that are set.
    pub timers: Vec<Fact>,
    /// The facts of `delete` rules.
    pub cancellations: Vec<Fact>,
    /// The inputs that `may` and `must` rules allow. They count only if this step is *idle*, which
    /// means that it receives nothing. The node can then take one of them instead.
    pub offers: Vec<Fact>,
}

impl AsyncEffects {
    /// Sorts out what a step of `node` sends.
    ///
    /// # Errors
    /// Fails if the step sets a timer at another node.
    pub(super) fn new(
        program: &Program,
        node: NodeId,
        sent: BTreeSet<LocatedFact>,
    ) -> Result<AsyncEffects, EvalError> {
        let mut effects = AsyncEffects::default();
        for LocatedFact { node: to, fact } in sent {
            if program.is_message(fact.relation) {
                effects.messages.insert(LocatedFact { node: to, fact });
            } else if program.is_timer(fact.relation) {
                if to != node
                    && let Some(rule) = program.misplacing_rule(fact.relation)
                {
                    return Err(EvalError::RuntimeError {
                        rule,
                        error: RuntimeError::TimerElsewhere,
                    });
                }
                effects.timers.push(fact);
            } else if program.input_rule(fact.relation).is_some() {
                effects.offers.push(fact);
            } else {
                effects.cancellations.push(fact);
            }
        }
        Ok(effects)
    }

    /// Returns the timers that are set after the step. `waiting` are those that were set before,
    /// and did not fire in it.
    pub(super) fn timers_after(
        &self,
        program: &Program,
        waiting: &BTreeSet<Fact>,
        restarts: bool,
    ) -> BTreeSet<Fact> {
        let stays = |timer: &&Fact| {
            let is_cancelled =
                self.cancellations.iter().any(|cancellation| program.cancels(cancellation, timer));
            let is_erased = restarts && !program.is_durable(timer.relation);
            !is_cancelled && !is_erased
        };
        waiting.iter().chain(&self.timers).filter(stays).cloned().collect()
    }
}

impl Simulation<'_> {
    /// Returns the timers that are set at a node.
    pub fn timers(&self, node: NodeId) -> BTreeSet<Fact> {
        let mut timers = BTreeSet::new();
        for &relation in &self.program.environment.timers {
            // The buffer is sorted, and a fact without values comes first in its relation.
            let first = LocatedFact { node, fact: Fact { relation, values: [].into() } };
            for (timer, _) in self.buffer.range(first..) {
                if timer.node != node || timer.fact.relation != relation {
                    break;
                }
                timers.insert(timer.fact.clone());
            }
        }
        timers
    }

    /// Returns what the next step of a node would carry and send if it received nothing.
    fn idle_step(&mut self, node: NodeId) -> Result<(FactSet, AsyncEffects), EvalError> {
        let StepResult { next, sent, .. } = self.evaluate_step(self.idle_input(node))?;
        Ok((next, AsyncEffects::new(self.program, node, sent)?))
    }

    /// Returns the inputs that a node can take in its next step, as offers of `may` rules.
    ///
    /// # Errors
    /// Fails if the idle step of the node fails.
    pub fn offers(&mut self, node: NodeId) -> Result<Vec<Fact>, EvalError> {
        let mut offers = self.offers_without_limits(node)?;
        offers.retain(|offer| self.is_below_limit(offer));
        Ok(offers)
    }

    fn offers_without_limits(&mut self, node: NodeId) -> Result<Vec<Fact>, EvalError> {
        let takes_no_input = self.has_crashed(node) || self.is_recovering(node);
        if self.program.environment.inputs.is_empty() || takes_no_input {
            return Ok(Vec::new());
        }
        Ok(self.idle_step(node)?.1.offers)
    }

    fn is_below_limit(&self, offer: &Fact) -> bool {
        self.program.input_rule(offer.relation).is_some_and(|rule| {
            self.program.input_limit(rule).is_none_or(|limit| self.past.inputs_taken[rule] < limit)
        })
    }

    /// Returns those of [`Self::offers`] that come from `must` rules.
    ///
    /// # Errors
    /// Fails if the program has such a rule, and the idle step of the node fails.
    pub fn obligations(&mut self, node: NodeId) -> Result<Vec<Fact>, EvalError> {
        let mut offers =
            if self.program.has(Feature::Must) { self.offers(node)? } else { Vec::new() };
        offers.retain(|offer| self.program.is_obligation(offer.relation));
        Ok(offers)
    }

    /// Checks the input of a step, if it has one. As for other faults, the limit on disconnects is
    /// left to [`check_faults`](crate::divergence::check_faults).
    pub(super) fn check_input(&mut self, step: &ScheduledStep) -> Result<(), StepError> {
        let Some(offer) = &step.input else { return Ok(()) };
        let is_offered = step.deliver.is_empty()
            && self.offers_without_limits(step.node).map_err(StepError::Eval)?.contains(offer)
            && (self.is_below_limit(offer) || step.disconnects(self.program));
        if is_offered {
            Ok(())
        } else {
            Err(StepError::NotOffered { fact: self.program.input_of(offer) })
        }
    }

    /// Returns whether the system is quiet: no message is in flight, no `must` step is possible,
    /// and no idle step of a running node would change its state or send. If such a step fails, the
    /// system is not quiet.
    pub fn is_quiet(&mut self) -> bool {
        let program = self.program;
        let has_only_timers =
            self.buffer.keys().all(|message| program.is_timer(message.fact.relation));
        has_only_timers
            && program.node_ids().all(|node| self.has_crashed(node) || self.has_nothing_to_do(node))
    }

    fn has_nothing_to_do(&mut self, node: NodeId) -> bool {
        self.is_past_events(node)
            && !self.is_busy(node)
            && self.obligations(node).is_ok_and(|offers| offers.is_empty())
    }

    /// Returns whether the next step of a running node has an effect even if nothing arrives: it
    /// has given facts, recovers from a restart, changes the state or the timers, sends, or fails.
    pub fn is_busy(&mut self, node: NodeId) -> bool {
        if self.has_crashed(node) {
            return false;
        }
        if self.boots(node) || !self.given_in_step(node, self.steps_taken(node) + 1).is_empty() {
            return true;
        }
        let Ok((next, effects)) = self.idle_step(node) else { return true };

        let timers = self.timers(node);
        let restarts = false;
        let keeps_timers = effects.timers_after(self.program, &timers, restarts) == timers;
        next != *self.carried(node) || !effects.messages.is_empty() || !keeps_timers
    }

    /// Returns the facts that the program gives to a node with `@step`.
    pub fn given_in_step(&self, node: NodeId, step: u64) -> &[Fact] {
        self.given[node].events.get(&step).map_or(&[], Vec::as_slice)
    }

    /// Returns the facts of the history relations.
    pub fn history(&self) -> &BTreeSet<Fact> {
        &self.past.history
    }

    /// Returns how often each `may` rule with a limit was applied.
    pub fn inputs_taken(&self) -> &[u32] {
        &self.past.inputs_taken
    }

    /// Returns the history after a step in which these facts hold, or `None` if the program has no
    /// history.
    pub(super) fn history_after(
        &mut self,
        step: &ScheduledStep,
        derived: &FactSet,
    ) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        if self.program.environment.history.is_empty() {
            return Ok(None);
        }

        let mut crashed: Vec<bool> = self.nodes.iter().map(|state| state.crashed).collect();
        crashed[step.node] = step.faults.iter().any(|fault| fault.is_crash());
        let derived = derived.to_set();
        let mut latest = vec![None; self.nodes.len()];
        latest[step.node] = Some(&derived);

        Snapshot { latest, crashed, history: &self.past.history }
            .history_after(&mut self.evaluator, step.node)
            .map(Some)
    }

    /// Returns the facts that the next step of a node has if it is idle, without taking the step.
    ///
    /// # Errors
    /// Fails if that step does.
    pub fn idle_facts(&mut self, node: NodeId) -> Result<FactSet, EvalError> {
        Ok(self.evaluate_step(self.idle_input(node))?.derived)
    }

    /// Returns the facts of a node that the current snapshot shows ([`snapshot::shown`]).
    ///
    /// # Errors
    /// Fails if an idle step of the node fails, either in place of its latest step or after it.
    pub fn shown(&mut self, node: NodeId) -> Result<Arc<BTreeSet<Fact>>, EvalError> {
        if let Some(known) = &self.nodes[node].shown {
            return Ok(known.clone());
        }

        let after = self.idle_facts(node)?;
        let shown = match self.nodes[node].previous.clone() {
            None => after.to_set(),
            Some(previous) => {
                let before = self.evaluate_step(self.idle_input_from(node, &previous))?.derived;
                let during = self.latest(node).unwrap_or(&before);
                snapshot::shown(self.program, &before, during, &after)
            }
        };
        Ok(self.nodes[node].shown.insert(Arc::new(shown)).clone())
    }

    /// Returns all facts of the current global snapshot. See [`Snapshot::facts`].
    ///
    /// # Errors
    /// Fails if an observer rule fails. The rule in the error is an index into
    /// [`Program::observers`].
    pub fn whole_snapshot(
        &mut self,
        nodes: VisibleNodes,
    ) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        let mut shown = Vec::new();
        for node in self.program.node_ids() {
            shown.push(snapshot::defined(self.shown(node))?);
        }
        let latest = shown.iter().map(Option::as_deref).collect();
        let crashed = self.nodes.iter().map(|state| state.crashed).collect();
        Snapshot { latest, crashed, history: &self.past.history }.facts(&mut self.evaluator, nodes)
    }

    /// Like [`Self::whole_snapshot`], but returns only the facts of one relation.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::whole_snapshot`].
    pub fn snapshot(
        &mut self,
        relation: RelationId,
        nodes: VisibleNodes,
    ) -> Result<Option<Vec<Fact>>, EvalError> {
        let facts = self.whole_snapshot(nodes)?;
        Ok(facts.map(|facts| facts.into_iter().filter(|fact| fact.relation == relation).collect()))
    }
}
