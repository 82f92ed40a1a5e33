//! Explanations of history, crashes and snapshots.

use super::{Claim, Explained, Explainer, How, Moments, located};
use crate::provenance::rules::firings;
use crate::provenance::{Moment, Pattern};
use dedalus::program::{Fact, Fault, NodeId, RelationId};
use semantics::budget::Budget;
use semantics::eval::naive::Naive;
use semantics::simulate::Simulation;
use semantics::snapshot::{Snapshot, shown};
use std::collections::BTreeSet;

impl<'p> Explainer<'p> {
    /// Returns the history that the first `steps` steps record.
    fn history(&self, steps: usize) -> BTreeSet<Fact> {
        self.records[..steps].iter().flat_map(|record| &record.recorded).cloned().collect()
    }

    /// Returns the step in which a node crashes.
    pub(super) fn crash_of(&self, node: NodeId) -> Option<usize> {
        self.records.iter().position(|record| record.node == node && record.crashes())
    }

    /// Returns the latest step of a node, unless a restart hides it from snapshots.
    fn latest_shown(&self, node: NodeId) -> Option<usize> {
        self.last_of(node, self.records.len()).filter(|&last| !self.has_fault(last, Fault::Restart))
    }

    /// Returns the steps of a node from which the snapshot can have facts of a relation, in their order.
    pub(super) fn steps_in_snapshot(&self, node: NodeId, relation: RelationId) -> Vec<usize> {
        let latest = self.latest_shown(node);
        let next = self.records.iter().rposition(|record| record.node == node && record.is_anticipated);
        latest.into_iter().chain(next.filter(|_| latest.is_none() || !self.program.is_event(relation))).collect()
    }

    /// Returns the facts of a node that the snapshot shows.
    fn shown(&self, simulation: &mut Simulation<'_>, node: NodeId) -> Option<BTreeSet<Fact>> {
        let mut idle_after = |step: Option<usize>| simulation.anticipate(node, step.map(|at| &self.records[at])).ok();
        let after = idle_after(self.last_of(node, self.records.len()))?.derived;
        let Some(latest) = self.latest_shown(node) else { return Some(after) };
        let before = idle_after(self.before(latest))?.derived;
        Some(shown(self.program, [&before, &self.records[latest].derived, &after]))
    }

    /// Returns the facts that properties see after the last step, each with its location as first value.
    pub(super) fn snapshot(&self) -> Moment<'p> {
        let (program, steps) = (self.program, self.records.len());
        let simulation = &mut Simulation::new(program, &Budget::default());
        let nodes: Vec<_> = program.node_ids().map(|node| self.shown(simulation, node)).collect();
        let latest = nodes.iter().map(Option::as_ref);
        let crashed = program.node_ids().map(|node| self.crash_of(node).is_some()).collect();
        let snapshot = Snapshot { latest: latest.collect(), crashed, history: &self.history(steps) };
        // If an observer rule fails, the caller that ran the program has reported it.
        let facts = snapshot.facts(&mut Naive::within(program, Budget::default()), self.running_only);
        let facts = facts.ok().flatten().unwrap_or_default();
        let is_first = |fact: &&Fact| {
            !program.relation(fact.relation).observer
                || program.is_history(fact.relation)
                || program.is_built_in(fact.relation)
        };
        let first = facts.iter().filter(is_first).cloned().collect();
        Moment::new(&program.observers, &program.observer_strata, None, facts, first)
    }

    /// Explains a fact of history by the step that records it.
    pub(super) fn recorded(&self, fact: &Fact) -> Option<Explained> {
        let program = self.program;
        let step = self.records.iter().position(|record| record.recorded.contains(fact))?;
        let (record, mut facts) = (&self.records[step], self.history(step));
        facts.extend(record.derived.iter().map(|fact| located(program, record.node, fact)));
        for crash in self.records[..=step].iter().filter(|record| record.crashes()) {
            let values = [program.node_value(crash.node)].into();
            facts.extend(program.environment.crashed.map(|relation| Fact { relation, values }));
        }
        let (rule, firing) = program.history_rules().find_map(|rule| {
            let all = firings(rule, Some(self.location(step)), &facts, &facts);
            all.into_iter().find(|firing| program.is_below(&firing.head, fact)).map(|firing| (rule, firing))
        })?;
        let is_local = |relation| !program.relation(relation).observer;
        let holds = |part: &Fact| {
            Claim::Holds(part.clone(), if is_local(part.relation) { Moments::Step(step) } else { Moments::Snapshot })
        };
        let absent = |pattern: &Pattern| {
            let mut pattern = pattern.clone();
            if is_local(pattern.relation) {
                pattern.values[0] = Some(self.location(step));
            }
            Claim::Absent(pattern, Moments::Step(step))
        };
        Some((
            How::Recorded(step, rule.span),
            firing.holding.iter().map(holds).chain(firing.absent.iter().map(absent)).collect(),
        ))
    }
}
