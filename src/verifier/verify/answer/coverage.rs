//! How far the goals that hold were put to the test (semantics §3, *Vacuity*).

use crate::problem::Goal;
use dedalus::source::Span;

/// What is shown never to happen, although a goal is about it. Mere doubt is not recorded.
#[derive(Debug, Clone, Default)]
pub struct GoalCoverage {
    /// The goals that hold vacuously, without their author having allowed that.
    pub untested: Vec<UntestedGoal>,
    /// The goals that only a fault can put to the test, of a kind that was not allowed.
    pub needing_faults: Vec<Goal>,
    /// The names of the declared outputs that are empty in every outcome, if confluence is tested
    /// all the same.
    pub empty_outputs: Vec<String>,
}

impl GoalCoverage {
    /// Returns whether a goal holds vacuously.
    pub fn is_untested(&self, goal: Goal) -> bool {
        self.untested.iter().any(|untested| untested.goal == goal)
    }
}

/// A goal that was never put to the test.
#[derive(Debug, Clone)]
pub struct UntestedGoal {
    /// The goal.
    pub goal: Goal,
    /// A clause that follows "because", such as "`leader(#A)` is never true".
    pub reason: String,
    /// The atom, rule or declaration that the reason is about.
    pub span: Span,
    /// The rule that is to blame, if one is known, with the rest of a sentence that starts with
    /// "the rule".
    pub cause: Option<(Span, String)>,
    /// What the author can do, as a clause.
    pub help: String,
}
