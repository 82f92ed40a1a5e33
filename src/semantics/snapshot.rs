//! What properties see: the latest step of each node, the nodes that have crashed, and the history (semantics §3).
//!
//! In the facts of this module, the first value is the location.

use crate::eval::EvalError;
use crate::eval::naive::Naive;
use dedalus::program::{Fact, NodeId, Program, Property, PropertyKind};
use std::collections::BTreeSet;

/// The state of a run after a step, as far as properties and history rules read it.
#[derive(Debug, Clone)]
pub struct Snapshot<'s> {
    /// For each node, the facts of its latest step, without their location. `None` if it has not taken a step.
    pub latest: Vec<Option<&'s BTreeSet<Fact>>>,
    /// For each node, whether it has crashed.
    pub crashed: Vec<bool>,
    /// The facts of the history relations.
    pub history: &'s BTreeSet<Fact>,
}

/// Returns a fact of a node with its location as first value.
pub fn located(program: &Program, node: NodeId, fact: &Fact) -> Fact {
    let values = std::iter::once(program.node_value(node)).chain(fact.values.iter().copied()).collect();
    Fact { relation: fact.relation, values }
}

/// Returns whether a property is contradicted by a snapshot with these facts ([`Snapshot::facts`]).
pub fn contradicts(facts: &BTreeSet<Fact>, property: &Property) -> bool {
    facts.iter().any(|fact| fact.relation == property.relation) == (property.kind != PropertyKind::Finally)
}

impl Snapshot<'_> {
    /// Returns the facts of the snapshot, with those that observer rules derive. With `running_only`, the steps of
    /// crashed nodes are left out, as for `finally`.
    ///
    /// Returns `None` if properties see nothing: some node has not taken a step and the program has no history, or no
    /// node is left.
    ///
    /// # Errors
    /// Fails if an observer rule fails. The rule in the error is an index into [`Program::observers`].
    pub fn facts(&self, evaluator: &mut Naive<'_>, running_only: bool) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        let program = evaluator.program();
        let is_early = self.latest.contains(&None) && program.environment.history.is_empty();
        if is_early || running_only && !self.crashed.contains(&false) {
            return Ok(None);
        }
        let mut facts = self.global_facts(program);
        for node in program.node_ids().filter(|node| !(running_only && self.crashed[node.0 as usize])) {
            match self.latest[node.0 as usize] {
                Some(latest) => facts.extend(latest.iter().map(|fact| located(program, node, fact))),
                None => facts.extend(program.static_facts(node).iter().map(|fact| located(program, node, fact))),
            }
        }
        evaluator.add_observed(&mut facts)?;
        Ok(Some(facts))
    }

    /// Returns the history after the latest step of `node`. `self.history` must be the history before this step.
    ///
    /// # Errors
    /// Fails if a history rule fails. The rule in the error is an index into [`Program::observers`].
    pub fn history_after(&self, evaluator: &mut Naive<'_>, node: NodeId) -> Result<BTreeSet<Fact>, EvalError> {
        let program = evaluator.program();
        let mut facts = self.global_facts(program);
        facts.extend(self.latest[node.0 as usize].into_iter().flatten().map(|fact| located(program, node, fact)));
        let mut history = self.history.clone();
        evaluator.add_history(node, &facts, &mut history)?;
        Ok(history)
    }

    /// Returns the history and the facts of `crashed`.
    fn global_facts(&self, program: &Program) -> BTreeSet<Fact> {
        let crashed = program.nodes.iter().zip(&self.crashed).filter(|(_, has_crashed)| **has_crashed);
        let fact = |(&node, _)| Some(Fact { relation: program.environment.crashed?, values: [node].into() });
        self.history.iter().cloned().chain(crashed.filter_map(fact)).collect()
    }
}
