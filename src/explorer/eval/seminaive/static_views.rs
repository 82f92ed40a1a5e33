//! Remembers the views over static facts, such as all quorums of a set of servers. They are often
//! too large for the [memo](super::memo) of single joins, but a node needs only one result of each.
//!
//! **Soundness.** The result of a component is a function of the node, and of the facts that the
//! relations in its rules have beforehand. We compare all of these before we repeat a result, so
//! mistaking a view for static would only cost time.

use super::machine::StepMachine;
use crate::eval::store::FactId;
use dedalus::program::{NodeId, Program, RelationId, RelationKind, Rule, RuleId, RuleKind};
use itertools::Itertools;
use rustc_hash::FxHashMap;

/// Returns for each relation whether it consists of events, or is kept or sent.
pub(super) fn varying_sources(program: &Program) -> Vec<bool> {
    let mut can_vary =
        Vec::from_iter(program.relations.iter().map(|it| it.kind == RelationKind::Event));
    for rule in program.rules.iter().filter(|rule| rule.kind != RuleKind::Deductive) {
        can_vary[rule.head.relation] = true;
    }
    can_vary
}

/// The latest evaluation of one component at each node.
#[derive(Debug, Clone)]
pub(super) struct StaticView {
    heads: Vec<RelationId>,
    /// The heads, and the relations that the rules read.
    relations: Vec<RelationId>,
    /// The facts of these relations at the latest lookup.
    input: Vec<FactId>,
    evaluations: FxHashMap<NodeId, Evaluation>,
}

#[derive(Debug, Clone)]
struct Evaluation {
    input: Vec<FactId>,
    derived: Vec<FactId>,
}

impl StaticView {
    /// Returns `None` if the rules of a component depend on a relation that can vary, and then adds
    /// their heads to `can_vary`.
    pub(super) fn new(rules: &[(RuleId, &Rule)], can_vary: &mut [bool]) -> Option<Self> {
        let heads = Vec::from_iter(rules.iter().map(|(_, rule)| rule.head.relation).unique());
        let reads = rules.iter().flat_map(|(_, rule)| rule.reads());
        let relations = Vec::from_iter(reads.chain(heads.clone()).unique());
        if relations.iter().any(|&relation| can_vary[relation]) {
            heads.iter().for_each(|&head| can_vary[head] = true);
            return None;
        }
        Some(StaticView { heads, relations, input: Vec::new(), evaluations: FxHashMap::default() })
    }

    /// Returns the facts of the heads, if they are known for the facts that the machine has now.
    pub(super) fn look_up(&mut self, node: NodeId, machine: &StepMachine) -> Option<&[FactId]> {
        self.input.clear();
        for &relation in &self.relations {
            self.input.extend_from_slice(machine.facts_of(relation));
        }
        let known = self.evaluations.get(&node)?;
        if known.input == self.input { Some(&known.derived) } else { None }
    }

    /// Stores the result for the latest lookup.
    pub(super) fn store(&mut self, node: NodeId, machine: &StepMachine) {
        let derived = self.heads.iter().flat_map(|&head| machine.facts_of(head)).copied().collect();
        self.evaluations.insert(node, Evaluation { input: self.input.clone(), derived });
    }
}
