//! Computes a step that is not yet in the table, and translates the evaluator's result into the
//! identifiers of this search.

use super::{FAILURE, LocalEffect, LocalStateInfo, StepAction, StepInfo, Steps};
use crate::liveness::counters::CounterSet;
use crate::liveness::ids::{List, LocalRef, MessageId, NO_SNAPSHOT, SnapshotWord};
use crate::liveness::messages::{MessageInfo, MessageSource};
use bytemuck::cast_slice;
use dedalus::program::{Fact, NodeId};
use search::system::SearchStop;
use search::system::TransitionError;
use semantics::budget::Bound;
use stepper::eval::store::FactId;
use stepper::system::local::{LocalId, NOTHING_SENT};
use stepper::system::network::AddressedFact;

impl Steps<'_> {
    /// Computes a step. If it fails, its only effect is to violate [`FAILURE`].
    pub(super) fn compute_step(
        &mut self,
        from: LocalRef,
        action: StepAction,
        inbox: List<MessageId>,
    ) -> Result<StepInfo, SearchStop> {
        let mut step = StepInfo { from, action, inbox, ..StepInfo::default() };
        let result = match action {
            StepAction::Evaluate => self.evaluate(&mut step),
            StepAction::Stage => self.stage(&mut step),
            StepAction::Restart => self.restart(&mut step),
        };

        match result {
            Ok(()) => Ok(step),
            // These limits say nothing about the step, so the table must not remember them.
            Err(TransitionError::Bound(
                bound @ (Bound::Time | Bound::Memory | Bound::Interrupt),
            )) => Err(bound.into()),
            Err(failure) => {
                if matches!(failure, TransitionError::Bound(Bound::Facts)) {
                    self.table.has_huge_step = true;
                }
                let violated = self.intern(&[FAILURE]);
                step.effect = LocalEffect { to: from, violated, ..LocalEffect::default() };
                Ok(step)
            }
        }
    }

    fn evaluate(&mut self, step: &mut StepInfo) -> Result<(), TransitionError> {
        let &LocalStateInfo { node, id, .. } = self.local(step.from);
        let mut delivered = Vec::new();
        for &message in self.list(step.inbox) {
            let message = self.message(message);
            delivered.push(message.fact);
            if let MessageSource::MayRule(counter) = message.source {
                step.used_counters = counter;
            }
        }
        delivered.sort_unstable();
        delivered.dedup();

        self.system.steps.charge(node, id, 1);
        let (result, outputs) = self.system.steps.step_with_outputs(node, id, &delivered)?;
        step.effect.outputs = List::from_word(self.table.lists.intern(cast_slice(outputs)));
        step.effect.to = self.intern_local(node, result.next);
        step.effect.snapshot = result.snapshot;

        if self.system.may_record(node, result.recorded) {
            step.effect.recorded = Some(result.recorded);
        }
        if result.violates_invariant {
            let violated = self.system.local_violations(node, id, &delivered)?;
            step.effect.violated = self.intern(&violated);
        }
        if result.sent != NOTHING_SENT {
            let derived = self.system.steps.sent(result.sent).to_vec();
            self.classify_async_facts(step, derived);
        }
        Ok(())
    }

    /// Divides what the `@async` rules of a step derive into messages, timers, cancellations and
    /// offers. In a resolved program, all four come from such rules.
    fn classify_async_facts(&mut self, step: &mut StepInfo, derived: Vec<AddressedFact>) {
        let node = self.local(step.from).node;
        let mut sent = Vec::new();
        let mut timers = Vec::new();
        let mut cancellations = Vec::new();
        let mut offers = Vec::new();
        for AddressedFact { to, fact } in derived {
            if self.program.cancellation(self.fact(fact).relation).is_some() {
                cancellations.push(fact);
                continue;
            }
            let message = self.intern_message(node, to, fact);
            self.table.messages[message].is_sent_by_addressee |= to == node;
            match self.message(message).source {
                MessageSource::Network => sent.push(message),
                MessageSource::Timer => timers.push(message),
                MessageSource::MayRule(_) | MessageSource::MustRule => {
                    // Only the idle step decides what is offered (semantics §2).
                    if step.inbox.is_empty() {
                        offers.push(message);
                    }
                }
            }
        }

        // Canceling a timer takes precedence over setting it.
        step.effect.cancellations = self.intern_set(cancellations);
        timers.retain(|&timer| !self.cancels(step, timer));
        step.effect.timers = self.intern_set(timers);

        step.effect.mail = self.intern_mail(&sent);
        step.effect.sent = self.intern_set(sent);
        step.offers = self.intern_set(offers);
    }

    fn stage(&mut self, step: &mut StepInfo) -> Result<(), TransitionError> {
        let &LocalStateInfo { node, id, .. } = self.local(step.from);
        let MessageInfo { fact, staged_as, can_wait, .. } = *self.message(self.list(step.inbox)[0]);
        let next = match staged_as {
            Some(staged) => self.with_staged_fact(node, id, staged)?,
            None => self.system.steps.with_premature(node, id, fact)?,
        };
        if can_wait {
            self.system.steps.check_stability(node, next, fact)?;
        }
        step.effect.to = self.intern_local(node, next);
        Ok(())
    }

    fn with_staged_fact(
        &mut self,
        node: NodeId,
        local: LocalId,
        staged: FactId,
    ) -> Result<LocalId, Bound> {
        let relation = self.fact(staged).relation;
        let mut carried = self.system.steps.carried_facts(node, local, relation).to_vec();
        let added = self.merge_with_carried(staged, &mut carried)?;
        if !carried.contains(&added) {
            carried.push(added);
        }
        carried.sort_unstable();
        Ok(self.system.steps.with_carried_facts(node, local, relation, &carried))
    }

    /// If the last column of `fact` is a lattice, and one of the `carried` facts of its relation
    /// has the same key, removes that one and returns the join of the two. Else returns `fact`.
    fn merge_with_carried(
        &mut self,
        fact: FactId,
        carried: &mut Vec<FactId>,
    ) -> Result<FactId, Bound> {
        let Fact { relation, values } = self.fact(fact);
        let Some(lattice) = &self.program.relation(*relation).lattice else { return Ok(fact) };
        let Some((&new_value, key)) = values.split_last() else { return Ok(fact) };
        let has_same_key = |&old: &FactId| self.fact(old).values.starts_with(key);
        let Some(position) = carried.iter().position(has_same_key) else { return Ok(fact) };

        let old_fact = carried.swap_remove(position);
        let old_value = self.fact(old_fact).values[key.len()];
        let joined = lattice.join(old_value, new_value).map_err(|_| Bound::Value)?;
        let merged =
            Fact { relation: *relation, values: key.iter().copied().chain([joined]).collect() };
        Ok(self.system.steps.intern_fact(&merged))
    }

    fn restart(&mut self, step: &mut StepInfo) -> Result<(), TransitionError> {
        let &LocalStateInfo { node, id, clock, .. } = self.local(step.from);
        step.used_counters = CounterSet::RESTARTS;

        // A restart happens at the end of a step, so there is none before the first step. We cannot
        // tell that moment at a node without a clock, but such a node has nothing to lose then.
        let is_before_first_step = clock == 1;
        let next = if is_before_first_step { id } else { self.system.steps.restarted(node, id) };
        step.effect.to = self.intern_local(node, next);
        step.effect.snapshot = self.idle_snapshot(step.effect.to)?;
        Ok(())
    }

    /// Returns what a snapshot shows of a node before its first step or after a restart, or
    /// [`NO_SNAPSHOT`] if there are no observers.
    pub(crate) fn idle_snapshot(
        &mut self,
        local: LocalRef,
    ) -> Result<SnapshotWord, TransitionError> {
        let &LocalStateInfo { node, id, .. } = self.local(local);
        if self.system.has_snapshots {
            self.system.steps.idle_snapshot(node, id)
        } else {
            Ok(NO_SNAPSHOT)
        }
    }
}
