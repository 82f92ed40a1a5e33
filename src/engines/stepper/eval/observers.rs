//! Evaluates observer rules on a global snapshot, with the evaluator of local steps.
//!
//! In an observer rule, the location is the first column of each atom. So a snapshot is like one
//! step of a single node, in a program whose relations have one more column.

use super::dataflow::Dataflow;
use super::store::{EMPTY_SET, FactId};
use dedalus::program::{Fact, NodeId, Program, RelationId, RuleId, RuleKind, Value};
use semantics::budget::Budget;
use semantics::eval::EvalError;

/// A fast form of [`semantics::snapshot::Snapshot::facts`]. Add the facts of a snapshot, and then
/// call [`Self::evaluate`].
#[derive(Debug)]
pub(crate) struct ObserverEvaluator {
    evaluator: Dataflow,
    /// For each rule of the evaluator, its index in [`Program::observers`].
    rule_ids: Vec<RuleId>,
    input: Vec<FactId>,
    row: Vec<Value>,
}

impl ObserverEvaluator {
    pub(crate) fn new(program: &Program, budget: &Budget) -> Self {
        let (rule_ids, rules) = RuleId::enumerate(program.observers.iter().cloned())
            .filter(|(_, rule)| rule.kind == RuleKind::Deductive)
            .unzip();
        let mut flat =
            Program { rules, strata: program.observer_strata.clone(), ..program.clone() };
        for relation in &mut flat.relations {
            relation.arity += 1;
            // The nodes show their facts of `node`, like any others.
            relation.builtin = false;
        }

        ObserverEvaluator {
            evaluator: Dataflow::new(&flat, budget.clone()),
            rule_ids,
            input: Vec::new(),
            row: Vec::new(),
        }
    }

    /// Adds a fact that the node with this name shows.
    pub(crate) fn add_shown(&mut self, node: Value, fact: &Fact) {
        self.row.clear();
        self.row.push(node);
        self.row.extend_from_slice(&fact.values);
        self.input.push(self.evaluator.facts_mut().intern_row(fact.relation, &self.row));
    }

    /// Adds a fact of history or of `crashed`, whose first value is already its location.
    pub(crate) fn add_global(&mut self, relation: RelationId, values: &[Value]) {
        self.input.push(self.evaluator.facts_mut().intern_row(relation, values));
    }

    /// Applies the observer rules to the facts that were added since the last call.
    ///
    /// # Errors
    /// Fails like a local step. The rule in the error is an index into [`Program::observers`].
    pub(crate) fn evaluate(&mut self) -> Result<(), EvalError> {
        let mut result = self.evaluator.step_on_facts(NodeId(0), &self.input);
        self.input.clear();
        if let Err(EvalError::RuntimeError { rule, .. }) = &mut result {
            *rule = self.rule_ids.get(rule.index()).copied().unwrap_or(*rule);
        }
        result
    }

    /// Returns whether a relation has a fact in the snapshot that was evaluated last.
    pub(crate) fn has_fact(&self, relation: RelationId) -> bool {
        self.evaluator.latest(NodeId(0)).extent(relation) != EMPTY_SET
    }
}
