//! Connects the fast evaluator to a simulation.
//!
//! The evaluator works on interned facts, and a simulation on sorted sets. Translating everything
//! in each step would cost far more than the evaluation, so we translate only what has changed
//! since the node's previous step. The other facts are shared between the two steps.

use super::dataflow::Dataflow;
use super::store::{AddressedFact, FactId, FactTable};
use dedalus::program::{LocatedFact, Program};
use itertools::{EitherOrBoth, Itertools as _};
use semantics::budget::Budget;
use semantics::eval::{EvalError, StepResult};
use semantics::facts::FactSet;
use semantics::simulate::{FastEvaluator, StepInput};

/// One set of facts in both representations.
#[derive(Debug, Clone, Default)]
struct TranslatedSet {
    /// Sorted.
    ids: Vec<FactId>,
    facts: FactSet,
}

impl TranslatedSet {
    /// Replaces the set by `facts`, and returns their identifiers.
    fn intern(&mut self, table: &mut FactTable, facts: &FactSet) -> &[FactId] {
        if self.facts != *facts {
            self.ids = facts.iter().map(|fact| table.intern(fact)).sorted_unstable().collect();
            self.facts = facts.clone();
        }
        &self.ids
    }

    /// Replaces the set by the sorted list `ids`, and returns their facts.
    fn resolve(&mut self, table: &FactTable, ids: Vec<FactId>) -> FactSet {
        let mut changes = Vec::new();
        for merged in self.ids.iter().merge_join_by(&ids, Ord::cmp) {
            if let EitherOrBoth::Left(&id) | EitherOrBoth::Right(&id) = merged {
                changes.push(table.get(id).clone());
            }
        }
        self.facts = self.facts.toggled(&changes.into());
        self.ids = ids;
        self.facts.clone()
    }
}

/// The sets of the step that was last evaluated for a node.
#[derive(Debug, Clone, Default)]
struct LatestSets {
    always: TranslatedSet,
    derived: TranslatedSet,
    carried: TranslatedSet,
}

/// The fast evaluator, with results that share their facts.
#[derive(Debug)]
pub(super) struct SharingEvaluator {
    evaluator: Dataflow,
    /// Indexed by node.
    latest: Vec<LatestSets>,
}

impl SharingEvaluator {
    pub(super) fn new(program: &Program, budget: &Budget) -> Self {
        SharingEvaluator {
            evaluator: Dataflow::new(program, budget.clone()),
            latest: vec![LatestSets::default(); program.nodes.len()],
        }
    }
}

impl FastEvaluator for SharingEvaluator {
    fn evaluate(&mut self, input: &StepInput) -> Result<StepResult<FactSet>, EvalError> {
        let latest = &mut self.latest[input.node];
        let table = self.evaluator.facts_mut();
        let mut ids = latest.always.intern(table, &input.always).to_vec();
        ids.extend(latest.carried.intern(table, &input.carried));
        ids.extend(input.arriving.iter().map(|fact| table.intern(fact)));

        let result = self.evaluator.step_interned(input.node, &ids)?;

        let table = self.evaluator.facts();
        let to_message =
            |AddressedFact { to, fact }| LocatedFact { node: to, fact: table.get(fact).clone() };
        Ok(StepResult {
            derived: latest.derived.resolve(table, result.derived),
            next: latest.carried.resolve(table, result.next),
            sent: result.sent.into_iter().map(to_message).collect(),
        })
    }
}
