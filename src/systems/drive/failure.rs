//! The ways in which a run of a real system can end without passing.

use crate::DriveVerdict;
use crate::adapter::AdapterError;
use crate::codes;
use crate::values::excerpt;
use dedalus::diagnostic::Diagnostic;
use dedalus::program::Property;
use dedalus::source::Span;
use render::document::LabeledRow;
use semantics::budget::Bound;
use semantics::eval::EvalError;

/// Why a run does not pass. Shrinking keeps a run if this stays the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FailureKind {
    Violation(Property),
    /// Two runs with the same inputs have different outcomes.
    Divergence,
    /// A liveness goal is still false, but the system neither rests nor repeats itself.
    Unmet(Property),
    /// Messages keep flowing without inputs or timers.
    Restless,
    /// It is not known how the outputs end.
    Unsettled,
    /// The loop of a given run may be unfair to the real system.
    Unfair,
    /// The protocol rules cannot take the last step.
    Unfollowed,
    /// The system cannot take the next step of a given run.
    Unavailable,
    /// The system takes a given run, but does not do what the model does in it.
    Unshown,
    /// A rule fails on the real state.
    Value,
    /// The system has reported an error, or its process has ended.
    Error,
    Hang,
}

impl FailureKind {
    pub(crate) fn verdict(self) -> DriveVerdict {
        match self {
            Self::Violation(_) => DriveVerdict::Violated,
            Self::Divergence => DriveVerdict::Diffluent,
            Self::Unmet(_) | Self::Restless | Self::Unsettled | Self::Unfair => {
                DriveVerdict::Inconclusive
            }
            Self::Unfollowed
            | Self::Unavailable
            | Self::Unshown
            | Self::Value
            | Self::Error
            | Self::Hang => DriveVerdict::Differs,
        }
    }

    pub(crate) fn is_conclusive(self) -> bool {
        self.verdict() != DriveVerdict::Inconclusive
    }

    /// Whether it is about how a run ends, and not about its last step.
    pub(crate) fn is_eventual(self) -> bool {
        match self {
            Self::Violation(property) => property.kind.is_eventual(),
            kind => kind == Self::Divergence || !kind.is_conclusive(),
        }
    }

    pub(crate) fn because(self, headline: String) -> Failure {
        Failure { kind: self, headline, rule: None, evidence: None, details: Vec::new() }
    }
}

#[derive(Debug, Clone)]
pub(crate) struct Failure {
    pub kind: FailureKind,
    /// What was observed, as a sentence without a period.
    pub headline: String,
    /// For a property, a rule that derives a forbidden fact.
    pub rule: Option<Span>,
    /// For a property, a sentence about that fact.
    pub evidence: Option<String>,
    /// What the protocol rules would do instead.
    pub details: Vec<LabeledRow>,
}

/// Why a run does not go on.
#[derive(Debug)]
pub(crate) enum Stop {
    Failed(Box<Failure>),
    Aborted(Abort),
}

/// Why the whole test does not go on.
#[derive(Debug)]
pub(crate) enum Abort {
    Limit(Bound),
    /// An error, whose spans are in the model.
    Invalid(Box<Diagnostic>),
}

impl Abort {
    /// Returns the error for an adapter that does not follow the protocol.
    pub(crate) fn broken_adapter(message: String, help: &str) -> Abort {
        Diagnostic::new(codes::BROKEN_ADAPTER, message).help(help).into()
    }

    /// Before the first step of a test, the adapter is to blame for an error, and not the system.
    pub(crate) fn in_request(request: &str, error: AdapterError) -> Abort {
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
                format!("the adapter failed in `{request}`: {}", excerpt(&reason)),
                help,
            ),
        }
    }
}

impl From<AdapterError> for Abort {
    fn from(error: AdapterError) -> Self {
        Abort::in_request("reset", error)
    }
}

impl From<Diagnostic> for Abort {
    fn from(error: Diagnostic) -> Self {
        Abort::Invalid(Box::new(error))
    }
}

impl From<Abort> for Stop {
    fn from(abort: Abort) -> Self {
        Stop::Aborted(abort)
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Self {
        Stop::Failed(Box::new(failure))
    }
}

impl From<EvalError> for Stop {
    fn from(error: EvalError) -> Self {
        match (error.bound(), error) {
            (None, EvalError::RuntimeError { error, .. }) => {
                FailureKind::Value.because(format!("on the real state, a rule {error}")).into()
            }
            (bound, _) => Abort::Limit(bound.expect("any other error is a limit")).into(),
        }
    }
}
