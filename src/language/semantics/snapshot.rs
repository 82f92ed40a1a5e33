//! What properties see: each node after its latest step, the nodes that have crashed, and the
//! history (semantics §3).
//!
//! In the facts of a whole snapshot, the first value is the location.

use crate::eval::EvalError;
use crate::eval::naive::Naive;
use crate::facts::{FactSet, SortedFacts};
use dedalus::program::{Fact, NodeId, Program, Property, PropertyKind};
use std::collections::BTreeSet;

/// The nodes whose facts a snapshot includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VisibleNodes {
    /// Every node, even if it has crashed.
    All,
    /// Only the nodes that have not crashed.
    Running,
}

impl VisibleNodes {
    /// Returns the nodes that a property [sees](Program::sees_crashed_nodes).
    pub fn for_property(program: &Program, property: &Property) -> Self {
        if program.sees_crashed_nodes(property) { Self::All } else { Self::Running }
    }
}

/// The state of a run after a step, as far as properties and history rules read it.
#[derive(Debug, Clone)]
pub struct Snapshot<'s> {
    /// For each node, the facts that it [shows](shown), without their location. `None` if they are
    /// undefined, because an idle step of the node (one in which nothing arrives) fails.
    pub latest: Vec<Option<&'s BTreeSet<Fact>>>,
    /// For each node, whether it has crashed.
    pub crashed: Vec<bool>,
    /// The facts of the history relations.
    pub history: &'s BTreeSet<Fact>,
}

/// Returns the facts of a node that a snapshot shows.
///
/// `during` has the facts of the node's latest step, `before` those that this step would have had
/// if it had been idle, and `after` those of the next step if it is idle. A snapshot shows `after`,
/// except that `during` decides about events and about the facts that an arrival made true or
/// false. For example, it shows a table after the update that a message caused, and the message
/// too.
pub fn shown(
    program: &Program,
    before: &FactSet,
    during: &FactSet,
    after: &FactSet,
) -> BTreeSet<Fact> {
    let changed: BTreeSet<&Fact> = before.symmetric_difference(during).collect();
    let has_happened = |fact: &Fact| program.is_event(fact.relation) || changed.contains(fact);

    let happened = during.iter().filter(|fact| has_happened(fact));
    let others = after.iter().filter(|fact| !has_happened(fact));
    program.join_cells(happened.chain(others)).into_iter().collect()
}

/// Returns the result of an idle step that a snapshot needs, or `None` if the step fails. The error
/// is not lost, because another run really takes that step.
///
/// # Errors
/// Fails only at a limit on time or memory, and at an interrupt.
pub fn defined<T>(result: Result<T, EvalError>) -> Result<Option<T>, EvalError> {
    match result {
        Err(stop @ EvalError::Stopped(_)) => Err(stop),
        result => Ok(result.ok()),
    }
}

/// Returns a fact of a node with its location as first value.
pub fn located(program: &Program, node: NodeId, fact: &Fact) -> Fact {
    let values =
        std::iter::once(program.node_value(node)).chain(fact.values.iter().copied()).collect();
    Fact { relation: fact.relation, values }
}

/// Returns whether a property is contradicted by a snapshot with these facts ([`Snapshot::facts`]).
pub fn contradicts(facts: &impl SortedFacts, property: &Property) -> bool {
    let has_fact = facts.of_relation(property.relation).next().is_some();
    if property.kind == PropertyKind::Finally { !has_fact } else { has_fact }
}

impl Snapshot<'_> {
    /// Returns the facts of the snapshot, with those that observer rules derive.
    ///
    /// Returns `None` if properties see nothing, because the facts of a node are undefined or no
    /// node is left.
    ///
    /// # Errors
    /// Fails if an observer rule fails. The rule in the error is an index into
    /// [`Program::observers`].
    pub fn facts(
        &self,
        evaluator: &mut Naive<'_>,
        nodes: VisibleNodes,
    ) -> Result<Option<BTreeSet<Fact>>, EvalError> {
        let program = evaluator.program();
        let running_only = nodes == VisibleNodes::Running;
        if running_only && !self.crashed.contains(&false) {
            return Ok(None);
        }

        let mut facts = self.global_facts(program);
        for node in program.node_ids() {
            if running_only && self.crashed[node] {
                continue;
            }
            let Some(shown) = self.latest[node] else { return Ok(None) };
            let has_ended =
                |fact: &Fact| self.crashed[node] && program.ends_with_crash(fact.relation);
            let visible = shown.iter().filter(|fact| !has_ended(fact));
            facts.extend(visible.map(|fact| located(program, node, fact)));
        }
        evaluator.add_observed(&mut facts)?;
        Ok(Some(facts))
    }

    /// Returns the history after a step of `node`. `self.latest` must have the facts *during* this
    /// step, and `self.history` the history before it.
    ///
    /// # Errors
    /// Fails if a history rule fails. The rule in the error is an index into
    /// [`Program::observers`].
    pub fn history_after(
        &self,
        evaluator: &mut Naive<'_>,
        node: NodeId,
    ) -> Result<BTreeSet<Fact>, EvalError> {
        let program = evaluator.program();
        let mut facts = self.global_facts(program);
        if let Some(during) = self.latest[node] {
            facts.extend(during.iter().map(|fact| located(program, node, fact)));
        }

        let mut history = self.history.clone();
        evaluator.add_history(node, &facts, &mut history)?;
        Ok(history)
    }

    /// Returns the history and the facts of `crashed`.
    fn global_facts(&self, program: &Program) -> BTreeSet<Fact> {
        let mut facts = self.history.clone();
        if let Some(relation) = program.environment.crashed {
            for (&node, &has_crashed) in program.nodes.iter().zip(&self.crashed) {
                if has_crashed {
                    facts.insert(Fact::unary(relation, node));
                }
            }
        }
        facts
    }
}
