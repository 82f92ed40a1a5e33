//! How a simulation gets the results of local steps: from the reference evaluator, from a faster
//! one, or from a memo of earlier results.

use super::Simulation;
use crate::budget::Budget;
use crate::eval::{EvalError, LocalStep as _, StepResult};
use crate::facts::FactSet;
use crate::threads::lock;
use dedalus::program::{Fact, NodeId, Program};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

/// All that the result of a local step depends on. Its facts are I in semantics §2.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct StepInput {
    /// The node that takes the step.
    pub node: NodeId,
    /// The facts that only this step gets: its events, messages, timers and input.
    pub arriving: BTreeSet<Fact>,
    /// The facts that the node carries from its previous step.
    pub carried: FactSet,
    /// The static facts of the node.
    pub always: FactSet,
}

/// A replacement for the reference evaluator in a simulation.
pub trait FastEvaluator: std::fmt::Debug + Send + Sync {
    /// Returns what the reference evaluator does for the union of the input's facts.
    ///
    /// # Errors
    /// See [`EvalError`].
    fn evaluate(&mut self, input: &StepInput) -> Result<StepResult<FactSet>, EvalError>;
}

/// Creates a [`FastEvaluator`] for a program.
pub type CreateEvaluator = fn(&Program, &Budget) -> Box<dyn FastEvaluator>;

/// The results of earlier local steps of one program. Clones share their results.
#[derive(Debug, Clone, Default)]
pub(super) struct StepMemo(Arc<Mutex<BTreeMap<StepInput, StepResult<FactSet>>>>);

impl StepMemo {
    fn results(&self) -> MutexGuard<'_, BTreeMap<StepInput, StepResult<FactSet>>> {
        lock(&self.0)
    }
}

/// Creates simulations. By default, they evaluate each step with the reference evaluator.
#[derive(Debug, Clone, Default)]
pub struct Simulator {
    create_fast: Option<CreateEvaluator>,
    memo: Option<StepMemo>,
}

impl Simulator {
    /// Returns a simulator with another evaluator, whose runs confirm no counterexample.
    ///
    /// Its simulations, and those of its clones, share their results, so that repeating a run
    /// evaluates nothing. They must therefore all have the same program.
    pub fn with_evaluator(create: CreateEvaluator) -> Self {
        Simulator { create_fast: Some(create), memo: Some(StepMemo::default()) }
    }

    /// Creates a simulation in the initial state.
    pub fn start<'p>(&self, program: &'p Program, budget: &Budget) -> Simulation<'p> {
        Simulation {
            fast: self.create_fast.map(|create| create(program, budget)),
            memo: self.memo.clone(),
            ..Simulation::new(program, budget)
        }
    }
}

impl Simulation<'_> {
    pub(super) fn evaluate_step(
        &mut self,
        input: StepInput,
    ) -> Result<StepResult<FactSet>, EvalError> {
        if let Some(memo) = &self.memo
            && let Some(result) = memo.results().get(&input)
        {
            return Ok(result.clone());
        }

        let result = match &mut self.fast {
            Some(fast) => fast.evaluate(&input)?,
            None => self.evaluate_by_definition(&input)?,
        };
        if let Some(memo) = &self.memo {
            memo.results().insert(input, result.clone());
        }
        Ok(result)
    }

    fn evaluate_by_definition(
        &mut self,
        input: &StepInput,
    ) -> Result<StepResult<FactSet>, EvalError> {
        let facts = input.always.iter().chain(&input.carried).chain(&input.arriving);
        let StepResult { derived, next, sent } =
            self.evaluator.step(input.node, &facts.cloned().collect())?;
        let latest = self.latest(input.node).unwrap_or(&input.always);
        let derived = FactSet::sharing(derived, latest);
        Ok(StepResult { next: FactSet::sharing(next, &derived), derived, sent })
    }
}
