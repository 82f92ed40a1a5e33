//! The ways in which a run on a real system can end early.

use super::adapter::AdapterError;
use super::values::excerpt;
use crate::Error;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::{Property, RelationId};
use semantics::budget::Bound;

/// What went wrong in the real system. Shrinking keeps a run if this stays the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The real state violates this property.
    Violation(Property),
    /// This relation differs from the model's after some handler.
    State(RelationId),
    /// This relation differs from the model's in the end.
    FinalState(RelationId),
    /// A message has no partner.
    Messages,
    /// The real state has a value that makes no sense in the model.
    Value,
    /// The same, for a rule that is evaluated only in the end.
    FinalValue,
    /// The system has reported an error, or its process has ended.
    Error,
    /// The system has not replied.
    Hang,
}

impl FailureKind {
    /// Whether it is about how a run ends, so that it needs a fair loop.
    pub fn is_eventual(self) -> bool {
        match self {
            FailureKind::Violation(property) => property.kind.is_eventual(),
            kind => matches!(kind, FailureKind::FinalState(_) | FailureKind::FinalValue),
        }
    }

    pub fn because(self, detail: String) -> Interruption {
        Interruption::Failed(Failure { kind: self, detail })
    }
}

#[derive(Debug, Clone)]
pub struct Failure {
    pub kind: FailureKind,
    /// What was observed, as a sentence without a period. For a violation, it lacks its subject.
    pub detail: String,
}

/// Why a run does not go on.
#[derive(Debug)]
pub enum Interruption {
    Failed(Failure),
    /// The run would deliver a message before one that the real system has sent earlier on the
    /// same ordered channel. This says which.
    Overtaking(String),
    /// A reply changes what can be evaluated, so the run must start over.
    NewReports,
    Aborted(Abort),
}

/// Why the whole test does not go on.
#[derive(Debug)]
pub enum Abort {
    Limit(Bound),
    Invalid(Error),
}

impl Abort {
    /// Returns the error for an adapter that does not follow the protocol.
    pub(crate) fn broken_adapter(message: String, help: &str) -> Abort {
        Diagnostic::new(codes::BROKEN_ADAPTER, message).help(help).into()
    }
}

impl From<Diagnostic> for Abort {
    fn from(error: Diagnostic) -> Self {
        Abort::Invalid(error.into())
    }
}

impl From<Abort> for Interruption {
    fn from(abort: Abort) -> Self {
        Interruption::Aborted(abort)
    }
}

/// Outside the steps of a run, the adapter is to blame and not the system.
impl From<AdapterError> for Abort {
    fn from(error: AdapterError) -> Self {
        let help =
            "answer each request with one line of JSON, flush it, and print logs on standard error";
        match error {
            AdapterError::Stopped(bound) => Abort::Limit(bound),
            AdapterError::Missing(message) => Abort::broken_adapter(
                message,
                "name a program and its arguments after `--`, such as `-- python3 adapter.py`",
            ),
            AdapterError::Invalid(message) => Abort::broken_adapter(message, help),
            AdapterError::Failed(reason) | AdapterError::Hung(reason) => Abort::broken_adapter(
                format!("the adapter failed in `reset`: {}", excerpt(&reason)),
                help,
            ),
        }
    }
}
