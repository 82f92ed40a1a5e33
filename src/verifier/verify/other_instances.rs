//! The results for instances other than the program's own.
//!
//! `prove` asks about all instances, so any of them can refute a goal. It tries random ones.

use crate::answer::{ProblemAnswer, RuntimeFailure};
use crate::read::ReadResult;

/// An instance, or a valuation (values for the unknown inputs), that refutes a goal, and whose runs
/// an answer shows.
#[derive(Debug)]
pub struct RefutingCase {
    /// The text of its instance or of its valuation.
    pub text: String,
    /// The program of the case.
    pub read: ReadResult,
}

/// A random instance that refutes a goal.
#[derive(Debug)]
pub struct RandomCounterexample {
    /// The answer for it.
    pub answer: ProblemAnswer,
    /// The instance.
    pub instance: RefutingCase,
}

/// An instance that the assumptions allow, and in which a rule fails with a runtime error.
#[derive(Debug)]
pub struct FailingInstance {
    /// The instance.
    pub instance: RefutingCase,
    /// The error, with a run that leads to it.
    pub failure: RuntimeFailure,
}

/// An assumption that the program's own instance satisfies, with an instance that breaks it and
/// refutes a goal.
#[derive(Debug, Clone)]
pub struct SuggestedAssumption {
    /// Its declaration, such as `key log(K, _);`.
    pub declaration: String,
    /// The facts of the instance, without its network and its roles.
    pub summary: String,
    /// The instance, as a text for `--instance`.
    pub instance: String,
    /// The constants that size its roles, as texts for `--const` such as `n=4`.
    pub constants: Vec<String>,
}

/// What jobs have found in other instances.
#[derive(Debug, Default)]
pub struct OtherInstances {
    /// The number of random instances that were searched.
    pub random_count: usize,
    /// The random instance that refutes a goal.
    pub counterexample: Option<Box<RandomCounterexample>>,
    /// The assumptions that exclude the refuting instances that were found.
    pub suggestions: Vec<SuggestedAssumption>,
    /// Whether they also exclude [`Self::counterexample`]. If not, that is probably a real bug.
    pub is_excluded: bool,
}

impl OtherInstances {
    /// Returns the instance that refutes a goal, with its answer.
    pub fn refuting(&self) -> Option<(&RefutingCase, &ProblemAnswer)> {
        let random = self.counterexample.as_ref()?;
        Some((&random.instance, &random.answer))
    }

    pub(crate) fn merge(&mut self, later: OtherInstances) {
        // No job works after a counterexample, so only the count needs to be kept.
        *self = OtherInstances { random_count: self.random_count + later.random_count, ..later };
    }
}
