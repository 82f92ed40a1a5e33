//! Maintains the global snapshot and the history of a state, and checks the `never` properties.
//!
//! This mirrors [`semantics::snapshot`]. In short, a snapshot shows the facts that each node would
//! have in its next step if that were *idle* (received no message), corrected for what arrived in
//! its last step. Only *observable* facts, those that observer rules read, are recorded.

use super::{LocalResult, LogSystem, NodeState, State, Step, Successor};
use crate::incremental::StoredFacts;
use crate::maps::{ChangedEntry, MapId};
use dedalus::program::{Fact, InitialFact, NodeId};
use semantics::eval::EvalError;
use semantics::log::LoggedFault;
use semantics::snapshot::defined;
use stepper::eval::store::FactId;

/// Observable facts of a step, without and with its deliveries.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct ObservedStep {
    if_idle: MapId,
    actual: MapId,
}

impl LogSystem<'_> {
    /// Computes the snapshot of the initial state, given the events of the nodes' first steps.
    pub(crate) fn observe_initial_state(&mut self, events: &[InitialFact]) {
        for node in self.program.node_ids() {
            // Rules cannot tell stored facts from arriving ones, so the events are passed as
            // stored.
            let events_here = events.iter().filter(|event| event.node == node);
            let volatile = self.store.set_of(events_here.map(|event| &event.fact));
            let stored = StoredFacts { volatile, durable: MapId::default() };
            let start = NodeState { stored, ..NodeState::default() };
            self.given[node].initial_snapshot =
                self.observable_facts(&start, &Step::idle(node)).ok();
        }
    }

    /// Updates the snapshot and the history of `successor`, to which `step` leads from `from`.
    /// Returns whether the step violates a `never` property.
    pub(crate) fn observe(
        &mut self,
        from: &State,
        step: &Step,
        successor: &mut Successor,
    ) -> Result<bool, EvalError> {
        let Successor { state, local, .. } = successor;
        if !self.has_global_invariants {
            return Ok(local.violates_local_invariant);
        }

        let node = &from.nodes[step.node];
        let line_with_events = step.line.filter(|&line| !self.lines[line].events.is_empty());
        let idle = Step { line: line_with_events, ..Step::idle(step.node) };
        // This is `None` if the idle step fails, which leaves the snapshot undefined.
        let if_idle = defined(self.observable_facts(node, &idle))?;

        // A snapshot already shows the events of a node's next step. When we computed the snapshot
        // of `from`, we did not know whether this logged step or an idle one would come next, so
        // the logged events were left out. Every run with this step shows them right before the
        // step, so we check that snapshot now.
        if line_with_events.is_some() {
            let mut just_before = from.clone();
            just_before.nodes[step.node].snapshot =
                if_idle.map(|facts| self.node_snapshot(node.last_step, facts));
            if self.violates_global_invariant(&just_before)? {
                return Ok(true);
            }
        }

        let next_idle = self.observe_next_idle_step(node, step, local)?;
        let node_after = &mut state.nodes[step.node];
        node_after.last_step = None;
        if step.ending == Some(LoggedFault::Restart) {
            node_after.snapshot = next_idle;
        } else if let Some(if_idle) = if_idle {
            let last_step = Some(ObservedStep { if_idle, actual: local.derived.watched });
            node_after.snapshot = next_idle.map(|facts| self.node_snapshot(last_step, facts));
            // Only the check of logged events above reads this. Without inputs, storing it would
            // needlessly distinguish states.
            if self.guarantees.has_inputs {
                node_after.last_step = last_step;
            }
        } else {
            node_after.snapshot = None;
        }

        self.record_history(state, step.node, local)?;
        Ok(self.violates_global_invariant(state)? || local.violates_local_invariant)
    }

    fn observable_facts(&mut self, node: &NodeState, step: &Step) -> Result<MapId, EvalError> {
        Ok(self.evaluate(node, step)?.derived.watched)
    }

    /// Returns the observable facts of an idle step after `step`, or `None` if it fails. This
    /// starts from the node's state `before` the step, because a crash erases the state after it.
    fn observe_next_idle_step(
        &mut self,
        before: &NodeState,
        step: &Step,
        local: &LocalResult,
    ) -> Result<Option<MapId>, EvalError> {
        let mut after = NodeState {
            stored: local.derived.stored,
            clock: before.clock + 1,
            ..NodeState::default()
        };
        if step.ending == Some(LoggedFault::Restart) {
            after.is_booting = true;
            after.stored.volatile = MapId::default();
        }
        defined(self.observable_facts(&after, &Step::idle(step.node)))
    }

    /// Returns a node's part of a snapshot, as [`semantics::snapshot::shown`] defines it: the facts
    /// of its next idle step, except that its last step decides about events and about facts that a
    /// delivery made true or false.
    fn node_snapshot(&mut self, last_step: Option<ObservedStep>, next_idle: MapId) -> MapId {
        let Some(ObservedStep { if_idle, actual }) = last_step else { return next_idle };
        let mut changes = Vec::new();
        self.store.maps.diff(next_idle, actual, &mut changes);

        let mut snapshot = next_idle;
        for ChangedEntry { key, new: actual_value, .. } in changes {
            let is_event = self.program.is_event(self.store.relation_of(FactId(key)));
            let is_due_to_delivery = self.store.maps.get(if_idle, key) != actual_value;
            if is_event || is_due_to_delivery {
                snapshot = self.store.maps.with(snapshot, key, actual_value);
            }
        }
        snapshot
    }

    /// Adds what the history rules derive from a step of `node`.
    fn record_history(
        &mut self,
        state: &mut State,
        node: NodeId,
        local: &LocalResult,
    ) -> Result<(), EvalError> {
        if self.program.environment.history.is_empty() {
            return Ok(());
        }
        let given = [local.derived.watched, self.crashed_facts(state), state.history];
        let recorded = self.evaluators[node].history.evaluate(&mut self.store, &given)?;
        for fact in self.store.maps.keys(recorded.stored.volatile) {
            state.history = self.store.maps.with_member(state.history, fact);
        }
        Ok(())
    }

    /// Returns the facts of the built-in relation `crashed`.
    fn crashed_facts(&mut self, state: &State) -> MapId {
        let Some(relation) = self.program.environment.crashed else { return MapId::default() };
        let mut facts = Vec::new();
        for (&name, node) in self.program.nodes.iter().zip(&state.nodes) {
            if node.has_crashed {
                facts.push(Fact::unary(relation, name));
            }
        }
        self.store.set_of(&facts)
    }

    /// A snapshot violates nothing if the part of some node is undefined.
    fn violates_global_invariant(&mut self, state: &State) -> Result<bool, EvalError> {
        let crashed = self.crashed_facts(state);
        let node_parts: Option<Vec<MapId>> = state.nodes.iter().map(|node| node.snapshot).collect();
        let Some(mut snapshot) = node_parts else { return Ok(false) };
        snapshot.extend([crashed, state.history]);

        self.observers.evaluate(&mut self.store, &snapshot)?;
        let is_violated =
            |never| self.program.is_observer(never) && self.observers.has_facts(never);
        Ok(self.program.never_relations().any(is_violated))
    }
}
