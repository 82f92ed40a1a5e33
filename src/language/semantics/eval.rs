//! Evaluates one local step of a node: computes the facts that hold in the step, those that the
//! node keeps, and those that it sends.
//!
//! These modules know nothing about networks, buffers or schedules. [`naive`] is the reference
//! evaluator: it follows the definition. Faster evaluators must give the same result for every
//! input, including errors.

pub mod naive;

use crate::budget::Bound;
pub use dedalus::program::scalar::{self, RuntimeError};
use dedalus::program::{Fact, LocatedFact, NodeId, RuleId};
use std::collections::BTreeSet;

/// The result of a local step (semantics §2). `Facts` is the type of its sets of facts.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct StepResult<Facts = BTreeSet<Fact>> {
    /// D, the set of facts that hold in the step. It contains the input, and everything that
    /// follows from it by the deductive rules, stratum by stratum.
    pub derived: Facts,
    /// The facts that the node keeps for its next step. The inductive rules derive them from D, in
    /// a single pass.
    pub next: Facts,
    /// The facts that the node sends. The async rules derive them from D, in a single pass. Facts
    /// for addressees outside the network are dropped.
    pub sent: BTreeSet<LocatedFact>,
}

/// Why a local step fails.
///
/// The definition also determines which error is reported, so that all evaluators agree. Within a
/// stratum, a binding for which an expression fails is skipped until the fixpoint is reached. Then
/// the step fails if the stratum has errors. It reports the error with the smallest (rule, kind).
/// Inductive and async rules count as the last stratum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, thiserror::Error)]
pub enum EvalError {
    /// A rule failed with a runtime error (exit code 2).
    #[error("rule {} {error}", rule.0)]
    RuntimeError {
        /// The rule that failed.
        rule: RuleId,
        /// The runtime error.
        error: RuntimeError,
    },
    /// More than `--max-facts` facts hold in the step (`bound:facts`).
    #[error("a local step derives more than {limit} facts")]
    TooManyFacts {
        /// The maximum number of facts.
        limit: usize,
    },
    /// The step reached the time limit or the memory limit, or was interrupted. See
    /// [`crate::budget`].
    #[error("stopped: {0}")]
    Stopped(Bound),
}

impl EvalError {
    /// Returns the limit that was reached, or `None` if the program has a mistake.
    pub fn bound(self) -> Option<Bound> {
        match self {
            EvalError::TooManyFacts { .. } => Some(Bound::Facts),
            EvalError::Stopped(bound) => Some(bound),
            EvalError::RuntimeError { error: RuntimeError::IntegerBeyond64Bits, .. } => {
                Some(Bound::Integer)
            }
            EvalError::RuntimeError { error: RuntimeError::ValueTooLarge, .. } => {
                Some(Bound::Value)
            }
            EvalError::RuntimeError { .. } => None,
        }
    }
}

/// An evaluator for the local steps of one program.
pub trait LocalStep: std::fmt::Debug + Send + Sync {
    /// Evaluates a step of `node`. `input` must contain all static facts, events of this step,
    /// facts kept from the previous step, and delivered facts. The evaluator adds the facts of
    /// built-in relations.
    ///
    /// # Errors
    /// See [`EvalError`].
    fn step(&mut self, node: NodeId, input: &BTreeSet<Fact>) -> Result<StepResult, EvalError>;
}
