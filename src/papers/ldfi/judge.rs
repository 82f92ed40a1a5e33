//! Decides whether a run is good or bad (semantics §5). In a good run, each tuple of `pre` is also
//! in `post` after the last round, and no round violates an invariant.

use crate::keywords::BadRun;
use dedalus::program::{Program, RelationId, Value};
use semantics::rounds::SynchronousRun;
use std::collections::BTreeSet;

/// A tuple of `pre` or `post`, including its location.
pub type Tuple = Box<[Value]>;

/// The rule that defines bad runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum VerdictRule {
    /// A run is bad if a tuple of `pre` is not in `post`. This is the rule of the paper.
    #[default]
    Invariant,
    /// A run is bad if a tuple of `pre` is not in `post` although the failure-free run has it in
    /// `post`. This is the rule of the authors' tool.
    Baseline,
}

impl VerdictRule {
    /// Returns the name that the command line uses.
    pub fn name(self) -> &'static str {
        BadRun::from(self).name()
    }
}

/// The criteria by which the runs of a program are judged.
#[derive(Debug, Clone)]
pub struct RunCriteria {
    /// The relation `pre`, if there is one.
    pub pre: Option<RelationId>,
    /// The relation `post`, if there is one.
    pub post: Option<RelationId>,
    rule: VerdictRule,
    failure_free_pre: BTreeSet<Tuple>,
    failure_free_post: BTreeSet<Tuple>,
}

impl RunCriteria {
    /// Creates the criteria from a rule and the failure-free run.
    pub fn new(program: &Program, rule: VerdictRule, failure_free: &SynchronousRun) -> Self {
        let pre = program.relation_named("pre");
        let post = program.relation_named("post");
        RunCriteria {
            pre,
            post,
            rule,
            failure_free_pre: failure_free.tuples(pre),
            failure_free_post: failure_free.tuples(post),
        }
    }

    /// Returns whether a run lacks a tuple of `post`, or violates an invariant.
    pub fn is_bad(&self, run: &SynchronousRun) -> bool {
        run.violation.is_some() || !self.missing_tuples(run).is_empty()
    }

    /// Returns the tuples of `pre` that are missing in `post`. The run is bad if there are any.
    pub fn missing_tuples(&self, run: &SynchronousRun) -> BTreeSet<Tuple> {
        let post = run.tuples(self.post);
        run.tuples(self.pre)
            .into_iter()
            .filter(|tuple| self.is_checked(tuple) && !post.contains(tuple))
            .collect()
    }

    /// Returns whether a run can be bad because this tuple is missing in `post`.
    pub fn is_checked(&self, tuple: &Tuple) -> bool {
        self.rule == VerdictRule::Invariant || self.failure_free_post.contains(tuple)
    }

    /// Returns whether the failure-free run has tuples of `pre`, but none of `post`.
    pub fn achieves_nothing(&self) -> bool {
        !self.failure_free_pre.is_empty() && self.failure_free_post.is_empty()
    }

    /// Returns the criteria by which a run is bad as soon as `pre` demands anything of it.
    #[must_use]
    pub fn without_post(&self) -> Self {
        RunCriteria { post: None, ..self.clone() }
    }

    /// Returns the tuples of `pre` in the failure-free run.
    pub fn failure_free_pre(&self) -> &BTreeSet<Tuple> {
        &self.failure_free_pre
    }

    /// Returns the tuples of `post` in the failure-free run.
    pub fn failure_free_post(&self) -> &BTreeSet<Tuple> {
        &self.failure_free_post
    }
}
