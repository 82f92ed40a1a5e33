//! The results for instances other than the program's own.
//!
//! `prove` asks about all instances, so any of them can refute a goal. It tries random ones.

use crate::answer::ProblemAnswer;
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
    /// An assumption to suggest to the user: it excludes this instance, but not the program's own.
    pub assumption: Option<String>,
}

/// What jobs have found in other instances.
#[derive(Debug, Default)]
pub struct OtherInstances {
    /// The number of random instances that were searched.
    pub random_count: usize,
    /// The random instance that refutes a goal.
    pub counterexample: Option<Box<RandomCounterexample>>,
}

impl OtherInstances {
    /// Returns the instance that refutes a goal, with its answer.
    pub fn refuting(&self) -> Option<(&RefutingCase, &ProblemAnswer)> {
        let random = self.counterexample.as_ref()?;
        Some((&random.instance, &random.answer))
    }

    pub(crate) fn merge(&mut self, later: OtherInstances) {
        self.random_count += later.random_count;
        self.counterexample = later.counterexample.or(self.counterexample.take());
    }
}
