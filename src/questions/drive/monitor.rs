//! Evaluates the properties of a model on the state that a real system reports, with the reference
//! evaluator.

use super::failure::{Abort, Failure, FailureKind, Interruption};
use super::scope::{Scope, Watched};
use dedalus::program::{Fact, NodeId, Property};
use itertools::Itertools as _;
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::eval::{EvalError, LocalStep as _};
use semantics::facts::SortedFacts as _;
use semantics::snapshot::{self, Snapshot, VisibleNodes};
use std::collections::BTreeSet;

/// What is known of a real node.
#[derive(Debug, Clone, Default)]
pub(super) struct RealNode {
    /// The facts in its latest reply, without events.
    stored: BTreeSet<Fact>,
    /// These facts with their views.
    pub state: BTreeSet<Fact>,
    /// The facts during its latest step.
    latest: BTreeSet<Fact>,
    /// The mixture of both that a snapshot shows.
    shown: BTreeSet<Fact>,
}

/// What is known of all real nodes.
#[derive(Debug, Clone)]
pub(super) struct RealSystem {
    /// `None` for a node that has not started.
    pub nodes: Vec<Option<RealNode>>,
    pub crashed: Vec<bool>,
    pub history: BTreeSet<Fact>,
}

impl RealSystem {
    /// The history sees the step itself, and the idle step that the model could take next.
    fn add_step<'s>(
        &mut self,
        node: NodeId,
        real: RealNode,
        [in_step, at_rest]: [&mut Naive<'s>; 2],
    ) -> Result<(), EvalError> {
        self.record_history(in_step, node, &real.latest)?;
        self.record_history(at_rest, node, &real.state)?;
        self.nodes[node] = Some(real);
        Ok(())
    }

    fn record_history(
        &mut self,
        evaluator: &mut Naive<'_>,
        node: NodeId,
        facts: &BTreeSet<Fact>,
    ) -> Result<(), EvalError> {
        if evaluator.program().history_rules().next().is_some() {
            let mut latest = vec![None; self.nodes.len()];
            latest[node] = Some(facts);
            let snapshot =
                Snapshot { latest, crashed: self.crashed.clone(), history: &self.history };
            self.history = snapshot.history_after(evaluator, node)?;
        }
        Ok(())
    }
}

pub(super) struct Monitor<'s> {
    scope: &'s Scope,
    watched: Vec<Watched>,
    evaluator: Naive<'s>,
    evaluator_in_step: Naive<'s>,
    pub system: RealSystem,
    /// The earlier states in which some node had not started, which global properties must still
    /// see.
    postponed: Vec<RealSystem>,
    /// The same states and the first one, but completed with the replies to `start`.
    initial: Vec<RealSystem>,
}

impl<'s> Monitor<'s> {
    /// It evaluates the properties of the scope, apart from the `excused` ones.
    pub(super) fn new(scope: &'s Scope, excused: &[Property], budget: &Budget) -> Self {
        let mut watched = scope.watched.clone();
        watched.retain(|watched| !excused.contains(&watched.property));
        let count = scope.views.nodes.len();
        let system = RealSystem {
            nodes: vec![None; count],
            crashed: vec![false; count],
            history: BTreeSet::new(),
        };
        Monitor {
            scope,
            watched,
            evaluator: Naive::within(&scope.views, budget.clone()),
            evaluator_in_step: Naive::within(&scope.views_in_step, budget.clone()),
            initial: vec![system.clone()],
            system,
            postponed: Vec::new(),
        }
    }

    /// Lets the state of a node meet the history of the others, as in an idle step before a
    /// request.
    pub(super) fn wake(&mut self, node: NodeId) -> Result<(), Interruption> {
        if let Some(state) = self.system.nodes[node].as_ref().map(|real| real.state.clone()) {
            self.system.record_history(&mut self.evaluator, node, &state)?;
        }
        Ok(())
    }

    /// Notes that a node has started or recovered with these facts, whatever it had before.
    pub(super) fn boot(
        &mut self,
        node: NodeId,
        reported: &BTreeSet<Fact>,
    ) -> Result<(), Interruption> {
        let stored = self.without_events(reported);
        let state = with_views(&mut self.evaluator, node, &stored)?;
        self.system.nodes[node] = Some(RealNode { stored, state, ..RealNode::default() });
        for initial in self.initial.iter_mut().filter(|initial| initial.nodes[node].is_none()) {
            initial.nodes[node] = self.system.nodes[node].clone();
        }
        Ok(())
    }

    /// Notes a step with these inputs and timers. `reported` is `None` if the real node has not
    /// been called.
    pub(super) fn step(
        &mut self,
        node: NodeId,
        triggers: &[Fact],
        reported: Option<&BTreeSet<Fact>>,
    ) -> Result<(), Interruption> {
        let views = &self.scope.views;
        let before = self.system.nodes[node].take().unwrap_or_default();
        let reported = reported.unwrap_or(&before.stored);
        let stored = self.without_events(reported);
        let given =
            triggers.iter().filter(|fact| !self.scope.reports.relations.contains(&fact.relation));
        let events = reported.difference(&stored).chain(given);

        // No rule that is evaluated on these facts reads both replies.
        let is_immediate = |fact: &&Fact| self.scope.immediate.contains(&fact.relation);
        let earlier = before.stored.iter().filter(|fact| !is_immediate(fact));
        let during = earlier.chain(stored.iter().filter(is_immediate)).chain(events);
        let latest = with_views(&mut self.evaluator_in_step, node, during)?;
        let state = with_views(&mut self.evaluator, node, &stored)?;

        let mut shown = BTreeSet::new();
        if self.watched.iter().any(|watched| watched.reads_events) {
            let is_eventful = |fact: &&Fact| self.scope.eventful.contains(&fact.relation);
            let [before, during] = [&before.state, &latest]
                .map(|facts| facts.iter().filter(is_eventful).cloned().collect());
            shown = snapshot::shown(views, &before, &during, &state.clone().into());
        }
        let real = RealNode { stored, state, latest, shown };
        Ok(self.system.add_step(node, real, [&mut self.evaluator_in_step, &mut self.evaluator])?)
    }

    /// Notes that a node has taken an idle step, so that snapshots no longer show its events.
    pub(super) fn end_events(&mut self, node: NodeId) {
        if let Some(real) = &mut self.system.nodes[node] {
            real.shown = real.state.clone();
        }
    }

    /// Iterates over the events in the latest step of a node.
    pub(super) fn events(&self, node: NodeId) -> impl Iterator<Item = &Fact> {
        let facts = self.system.nodes[node].iter().flat_map(|real| &real.latest);
        facts.filter(|fact| self.scope.views.is_event(fact.relation))
    }

    fn without_events(&self, facts: &BTreeSet<Fact>) -> BTreeSet<Fact> {
        facts.iter().filter(|fact| !self.scope.views.is_event(fact.relation)).cloned().collect()
    }

    /// Fails if the latest step, which `node` has taken, violates a `never` property.
    pub(super) fn check_invariants(&mut self, node: NodeId) -> Result<(), Interruption> {
        self.check_initial()?;
        self.check_postponed(node)?;
        self.check_current(node, is_invariant)?;
        self.check_node(&self.system, node, is_invariant)
    }

    /// Checks those of some properties that are about a single node.
    fn check_node(
        &self,
        system: &RealSystem,
        node: NodeId,
        is_due: fn(&Watched) -> bool,
    ) -> Result<(), Interruption> {
        let views = &self.scope.views;
        let Some(real) = &system.nodes[node] else { return Ok(()) };
        for watched @ &Watched { property, reads_events, .. } in &self.watched {
            if !is_due(watched) || views.is_global(&property) {
                continue;
            }

            let mut facts = Vec::new();
            if reads_events {
                facts.extend(real.latest.of_relation(property.relation));
            }
            facts.extend(real.state.of_relation(property.relation));
            if let Some(fact) = facts.first() {
                let fact = views.show_global_fact(&snapshot::located(views, node, fact));
                return Err(FailureKind::Violation(property).because(format!("has {fact}")));
            }
        }
        Ok(())
    }

    /// Fails if the latest step, which `node` has taken, contradicts `finally` or `converge`.
    pub(super) fn check_liveness(&mut self, node: NodeId) -> Result<(), Interruption> {
        let mut result = self.check_current(node, |watched| !is_invariant(watched));
        if let Err(Interruption::Failed(Failure { kind: kind @ FailureKind::Value, .. })) =
            &mut result
        {
            *kind = FailureKind::FinalValue;
        }
        result
    }

    /// Checks the states in which some nodes have not had the inputs of their first step, for the
    /// properties that see those in the model.
    fn check_initial(&mut self) -> Result<(), Interruption> {
        if self.system.nodes.iter().any(Option::is_none) {
            self.initial.push(self.system.clone());
            return Ok(());
        }

        let is_due = |watched: &Watched| is_invariant(watched) && watched.sees_start;
        for initial in std::mem::take(&mut self.initial) {
            for node in self.scope.views.node_ids() {
                self.check_node(&initial, node, is_due)?;
            }
            self.check_snapshots(Some(&initial), is_due)?;
        }
        Ok(())
    }

    /// Checks the current snapshot. An event lasts until the next step of its node, so we also
    /// check those after idle steps of the other nodes, and then of the one that has just replied.
    fn check_current(
        &mut self,
        latest: NodeId,
        is_due: fn(&Watched) -> bool,
    ) -> Result<(), Interruption> {
        self.check_snapshots(None, is_due)?;
        if !self.watched.iter().any(|watched| watched.reads_events) {
            return Ok(());
        }
        let mut system = self.system.clone();
        let others = self.scope.views.node_ids().filter(|&node| node != latest).collect();
        for idle in [others, vec![latest]] {
            for node in idle {
                if let Some(real) = &mut system.nodes[node]
                    && !system.crashed[node]
                {
                    real.shown = real.state.clone();
                }
            }
            self.check_snapshots(Some(&system), is_due)?;
        }
        Ok(())
    }

    /// Completes the postponed states with the first step of a node, and checks them once all nodes
    /// have started. Nothing has been delivered yet, so that step could as well have come first.
    fn check_postponed(&mut self, node: NodeId) -> Result<(), Interruption> {
        for earlier in self.postponed.iter_mut().filter(|earlier| earlier.nodes[node].is_none()) {
            let real = self.system.nodes[node].clone().unwrap_or_default();
            earlier.crashed[node] = self.system.crashed[node];
            earlier.add_step(node, real, [&mut self.evaluator_in_step, &mut self.evaluator])?;
        }

        if self.system.nodes.iter().any(Option::is_none) {
            self.postponed.push(self.system.clone());
            return Ok(());
        }
        for earlier in std::mem::take(&mut self.postponed) {
            self.check_snapshots(Some(&earlier), is_invariant)?;
        }
        Ok(())
    }

    /// Checks those of some properties that are global, in another state or the current one.
    fn check_snapshots(
        &mut self,
        other: Option<&RealSystem>,
        is_due: fn(&Watched) -> bool,
    ) -> Result<(), Interruption> {
        let system = other.unwrap_or(&self.system);
        let views = &self.scope.views;
        let due = self
            .watched
            .iter()
            .filter(|watched| is_due(watched) && views.is_global(&watched.property));
        let kind_of_snapshot = |watched: &&Watched| {
            (watched.reads_events, VisibleNodes::for_property(watched.property.kind))
        };

        for ((reads_events, nodes), group) in &due.chunk_by(kind_of_snapshot) {
            let latest = system
                .nodes
                .iter()
                .map(|node| {
                    node.as_ref().map(|real| if reads_events { &real.shown } else { &real.state })
                })
                .collect();
            let snapshot =
                Snapshot { latest, crashed: system.crashed.clone(), history: &system.history };
            let Some(facts) = snapshot.facts(&mut self.evaluator, nodes)? else { continue };

            let mut properties = group.map(|watched| watched.property);
            let Some(property) =
                properties.find(|property| snapshot::contradicts(&facts, property))
            else {
                continue;
            };
            let verb = if property.kind.is_eventual() { "ends with" } else { "has" };
            let detail = match facts.of_relation(property.relation).next() {
                Some(fact) => format!("{verb} {}", views.show_global_fact(fact)),
                None => format!("{verb} no fact of `{}`", views.source_name(property.relation)),
            };
            return Err(FailureKind::Violation(property).because(detail));
        }
        Ok(())
    }
}

fn is_invariant(watched: &Watched) -> bool {
    !watched.property.kind.is_eventual()
}

fn with_views<'f>(
    evaluator: &mut Naive<'_>,
    node: NodeId,
    facts: impl IntoIterator<Item = &'f Fact>,
) -> Result<BTreeSet<Fact>, EvalError> {
    let input = facts.into_iter().cloned().chain(evaluator.program().static_facts(node)).collect();
    Ok(evaluator.step(node, &input)?.derived)
}

impl From<EvalError> for Interruption {
    fn from(error: EvalError) -> Self {
        match (error.bound(), error) {
            (None, EvalError::RuntimeError { error, .. }) => {
                FailureKind::Value.because(format!("on the real state, a rule {error}"))
            }
            (bound, _) => {
                Abort::Limit(bound.expect("internal error: neither a limit nor a runtime error"))
                    .into()
            }
        }
    }
}
