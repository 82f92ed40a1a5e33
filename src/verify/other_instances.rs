//! The results for instances other than the program's own.
//!
//! `prove` asks about all instances, so any of them can refute a goal. It tries random ones, and
//! enumerates the [small ones](crate::small_instances).

use crate::answer::ProblemAnswer;
use crate::read::ReadResult;
use semantics::budget::Bound;
use std::fmt;

/// An instance, or a valuation (values for the unknown inputs), that refutes a goal, and whose runs
/// an answer shows.
#[derive(Debug)]
pub struct RefutingCase {
    /// The text of its instance or of its valuation.
    pub text: String,
    /// The program of the case.
    pub read: ReadResult,
}

/// The maximum size of instances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct InstanceBounds {
    /// The maximum number of nodes.
    pub nodes: usize,
    /// The maximum number of values in a column, in addition to the constants that rules name
    /// there.
    pub values: usize,
    /// The maximum number of facts of EDB relations, at all nodes together.
    pub facts: usize,
    /// The last local step at which facts of event relations are given.
    pub steps: usize,
}

impl fmt::Display for InstanceBounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let InstanceBounds { nodes, values, facts, steps } = self;
        write!(f, "nodes<={nodes}, values<={values}, facts<={facts}, steps<={steps}")
    }
}

/// The instances that were searched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SearchedInstances {
    /// The bounds on their size.
    pub bounds: InstanceBounds,
    /// The number of checked instances. Instances that differ only in names count once.
    pub instances: usize,
    /// The number of these instances in which a rule fails with a runtime error before a violation
    /// is found. They have no verdict.
    pub with_runtime_error: usize,
    /// The number of instances that were not checked, because they break an assumption, or the
    /// `key` of an input.
    pub excluded: usize,
}

/// The result of a search of small instances.
#[derive(Debug)]
pub struct SmallInstancesAnswer {
    /// The answer for the instance that was found, or for all instances if there is none.
    pub answer: ProblemAnswer,
    /// The instance that refutes a goal, if there is one. The answer is about this instance.
    pub refuting: Option<RefutingCase>,
    /// The instances that were searched. `None` if a theorem answered for all instances.
    pub searched: Option<SearchedInstances>,
    /// The first limit that left a goal open in some instance, or that ended the enumeration.
    pub bound: Option<Bound>,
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
    /// The small instances that were searched for a counterexample.
    pub small: Option<Box<SmallInstancesAnswer>>,
    /// The number of random instances that were searched.
    pub random_count: usize,
    /// The random instance that refutes a goal.
    pub counterexample: Option<Box<RandomCounterexample>>,
}

impl OtherInstances {
    /// Returns the instance that refutes a goal, with its answer.
    pub fn refuting(&self) -> Option<(&RefutingCase, &ProblemAnswer)> {
        if let Some(small) = &self.small
            && let Some(instance) = &small.refuting
        {
            return Some((instance, &small.answer));
        }
        let random = self.counterexample.as_ref()?;
        Some((&random.instance, &random.answer))
    }

    pub(crate) fn merge(&mut self, later: OtherInstances) {
        self.small = later.small.or(self.small.take());
        self.random_count += later.random_count;
        self.counterexample = later.counterexample.or(self.counterexample.take());
    }
}
