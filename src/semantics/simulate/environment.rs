//! Timers, inputs and history in a simulation (semantics §2 and §3).

use super::{Impossible, Simulation};
use crate::eval::{EvalError, RuntimeError, StepResult};
use crate::snapshot::{self, Snapshot};
use dedalus::program::{Fact, Feature, LocatedFact, NodeId, Program, RelationId};
use dedalus::schedule::ScheduledStep;
use std::collections::BTreeSet;
use std::sync::Arc;

/// What the `@async` rules derive in a step, by its meaning.
#[derive(Debug, Default)]
pub(super) struct Sent {
    /// The messages for the network.
    pub messages: BTreeSet<LocatedFact>,
    /// The timers that are set.
    pub timers: Vec<Fact>,
    /// The facts of `delete` rules.
    pub cancellations: Vec<Fact>,
    /// The inputs that may come, if the step is idle.
    pub offers: Vec<Fact>,
}

impl Sent {
    /// Sorts out what a step of `node` sends.
    ///
    /// # Errors
    /// Fails if the step sets a timer at another node.
    pub fn new(
        program: &Program,
        node: NodeId,
        all: BTreeSet<LocatedFact>,
    ) -> Result<Sent, EvalError> {
        let mut sent = Sent { messages: all, ..Sent::default() };
        let others: Vec<LocatedFact> = sent
            .messages
            .iter()
            .filter(|message| !program.is_message(message.fact.relation))
            .cloned()
            .collect();
        for message in others {
            sent.messages.remove(&message);
            let LocatedFact { node: to, fact } = message;
            if program.is_timer(fact.relation) {
                if let Some(rule) = program.misplacing_rule(fact.relation).filter(|_| to != node) {
                    return Err(EvalError::RuntimeError {
                        rule,
                        error: RuntimeError::TimerElsewhere,
                    });
                }
                sent.timers.push(fact);
            } else if program.input_rule(fact.relation).is_some() {
                sent.offers.push(fact);
            } else {
                sent.cancellations.push(fact);
            }
        }
        Ok(sent)
    }

    /// Returns the timers that are set after the step. `waiting` are those that were set before,
    /// and did not fire in it.
    pub fn timers_after(
        &self,
        program: &Program,
        waiting: &BTreeSet<Fact>,
        restarts: bool,
    ) -> BTreeSet<Fact> {
        let stays = |timer: &&Fact| {
            !self.cancellations.iter().any(|cancellation| program.cancels(cancellation, timer))
                && (!restarts || program.is_durable(timer.relation))
        };
        waiting.iter().chain(&self.timers).filter(stays).cloned().collect()
    }
}

impl Simulation<'_> {
    /// Returns the timers that are set at a node.
    pub fn timers(&self, node: NodeId) -> BTreeSet<Fact> {
        let of_relation = |&relation: &RelationId| {
            let from = self
                .buffer
                .range(LocatedFact { node, fact: Fact { relation, values: [].into() } }..);
            from.map(|(timer, _)| timer)
                .take_while(move |timer| timer.node == node && timer.fact.relation == relation)
        };
        self.program
            .environment
            .timers
            .iter()
            .flat_map(of_relation)
            .map(|timer| timer.fact.clone())
            .collect()
    }

    /// Returns the result of the next step of a node if it is idle, without taking it.
    fn idle_step(&mut self, node: NodeId) -> Result<(BTreeSet<Fact>, Sent), EvalError> {
        let StepResult { next, sent, .. } = self.outcome(node, self.idle_input(node))?;
        Ok((next, Sent::new(self.program, node, sent)?))
    }

    /// Returns the inputs that a node can take in its next step, as offers of `may` rules.
    ///
    /// # Errors
    /// Fails if the idle step of the node fails.
    pub fn offers(&mut self, node: NodeId) -> Result<Vec<Fact>, EvalError> {
        let program = self.program;
        if program.environment.inputs.is_empty() || self.has_crashed(node) {
            return Ok(Vec::new());
        }
        let mut offers = self.idle_step(node)?.1.offers;
        let is_left = |rule: usize| {
            program.environment.inputs[rule]
                .limit
                .is_none_or(|limit| self.past.inputs[rule] < limit)
        };
        offers.retain(|offer| program.input_rule(offer.relation).is_some_and(is_left));
        Ok(offers)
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

    /// Checks the input of a step, if it has one.
    pub(super) fn may_take_input(&mut self, step: &ScheduledStep) -> Result<(), Impossible> {
        let Some(offer) = &step.input else { return Ok(()) };
        let is_offered = step.deliver.is_empty()
            && self.offers(step.node).map_err(Impossible::Eval)?.contains(offer);
        if is_offered {
            Ok(())
        } else {
            Err(Impossible::NotOffered { fact: self.program.input_of(offer) })
        }
    }

    /// Returns whether the system is quiet: no message is in flight, no `must` step is possible,
    /// and no idle step of a running node would change its state or send. If such a step fails, the
    /// system is not quiet.
    pub fn is_quiet(&mut self) -> bool {
        let program = self.program;
        self.buffer.keys().all(|message| program.is_timer(message.fact.relation))
            && program.node_ids().all(|node| {
                let timers = self.timers(node);
                self.has_crashed(node)
                    || self.is_past_events(node)
                        && self.idle_step(node).is_ok_and(|(next, sent)| {
                            next == *self.carried(node)
                                && sent.messages.is_empty()
                                && !sent
                                    .offers
                                    .iter()
                                    .any(|offer| program.is_obligation(offer.relation))
                                && sent.timers_after(program, &timers, false) == timers
                        })
            })
    }

    /// Returns the facts of the history relations.
    pub fn history(&self) -> &BTreeSet<Fact> {
        &self.past.history
    }

    /// Returns how often each `may` rule with a limit was applied.
    pub fn inputs_taken(&self) -> &[u32] {
        &self.past.inputs
    }

    /// Returns the history after a step in which these facts hold, or `None` if the program has no
    /// history.
    pub(super) fn history_after(
        &mut self,
        step: &ScheduledStep,
        derived: &BTreeSet<Fact>,
    ) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        if self.program.environment.history.is_empty() {
            return Ok(None);
        }
        let mut crashed: Vec<bool> = self.nodes.iter().map(|state| state.crashed).collect();
        crashed[step.node.0 as usize] = step.faults.iter().any(|fault| fault.is_crash());
        let latest =
            self.program.node_ids().map(|node| (node == step.node).then_some(derived)).collect();
        Snapshot { latest, crashed, history: &self.past.history }
            .history_after(&mut self.evaluator, step.node)
            .map(Some)
    }

    /// Returns the facts that the next step of a node has if it is idle, without taking the step.
    ///
    /// # Errors
    /// Fails if that step does.
    pub fn idle_facts(&mut self, node: NodeId) -> Result<BTreeSet<Fact>, EvalError> {
        Ok(self.outcome(node, self.idle_input(node))?.derived)
    }

    /// Returns the facts of a node that the current snapshot shows ([`snapshot::shown`]).
    ///
    /// # Errors
    /// Fails if an idle step of the node fails, either in place of its latest step or after it.
    pub fn shown(&mut self, node: NodeId) -> Result<Arc<BTreeSet<Fact>>, EvalError> {
        let index = node.0 as usize;
        if let Some(known) = &self.nodes[index].shown {
            return Ok(known.clone());
        }
        let after = self.idle_facts(node)?;
        let shown = match self.nodes[index].previous.clone() {
            None => after,
            Some(previous) => {
                let before = self.outcome(node, self.idle_input_from(node, &previous))?.derived;
                snapshot::shown(
                    self.program,
                    [&before, self.latest(node).unwrap_or(&before), &after],
                )
            }
        };
        Ok(self.nodes[index].shown.insert(Arc::new(shown)).clone())
    }

    /// Returns all facts of the current global snapshot. See [`Snapshot::facts`].
    ///
    /// # Errors
    /// Fails if an observer rule fails. The rule in the error is an index into
    /// [`Program::observers`].
    pub fn whole_snapshot(
        &mut self,
        running_only: bool,
    ) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        let mut shown = Vec::new();
        for node in self.program.node_ids() {
            shown.push(snapshot::defined(self.shown(node))?);
        }
        let latest = shown.iter().map(Option::as_deref).collect();
        let crashed = self.nodes.iter().map(|state| state.crashed).collect();
        Snapshot { latest, crashed, history: &self.past.history }
            .facts(&mut self.evaluator, running_only)
    }

    /// Like [`Self::whole_snapshot`], but returns only the facts of one relation.
    ///
    /// # Errors
    /// Returns the same errors as [`Self::whole_snapshot`].
    pub fn snapshot(
        &mut self,
        relation: RelationId,
        running_only: bool,
    ) -> Result<Option<Vec<Fact>>, EvalError> {
        let facts = self.whole_snapshot(running_only)?;
        Ok(facts.map(|facts| facts.into_iter().filter(|fact| fact.relation == relation).collect()))
    }
}
