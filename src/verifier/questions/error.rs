//! The error of the library and of all commands.

use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::Program;
use dedalus::source::{SourceMap, Span};
use search::system::TransitionError;
use semantics::budget::Budget;
use semantics::eval::RuntimeError;
use semantics::violation::failing_step_in;
use std::fmt;
use stepper::eval::fast_simulator;
use verify::RuntimeFailure;
use verify::family::expect_program;
use verify::other_instances::FailingInstance;
use verify::read::AnalyzedProgram;

/// Why a question has no answer: the program or a setting is invalid, or a rule fails in a
/// reachable step.
///
/// Reaching a limit is not an error, but gives an inconclusive answer. Both `Display` and `Debug`
/// write the diagnostics as the command line prints them, so a test that returns this error shows
/// the line at fault.
#[derive(Clone)]
pub struct Error {
    /// The errors and the warnings that came with them, grouped by the texts that they point into.
    #[doc(hidden)]
    pub reports: Vec<(SourceMap, Vec<Diagnostic>)>,
    /// The run that leads to a runtime error, as [`Self::schedule()`] returns it.
    #[doc(hidden)]
    pub schedule: Option<String>,
}

impl Error {
    /// Returns the code of each error, such as `E0201`. `watershed explain` describes them.
    pub fn codes(&self) -> Vec<&'static str> {
        self.diagnostics().filter(|finding| finding.is_error()).map(|error| error.code.0).collect()
    }

    /// Returns the schedule in whose last step a rule fails, for example by dividing by zero.
    /// Returns `None` for other errors, after a replay, and if the rule fails for some values of
    /// unknown inputs, which the text of the error then names.
    pub fn schedule(&self) -> Option<&str> {
        self.schedule.as_deref()
    }
}

// The commands build and take apart errors with these, but they are not part of the API.
#[doc(hidden)]
impl Error {
    /// Creates an error from diagnostics whose spans point into `sources`.
    pub fn new(sources: &SourceMap, diagnostics: impl Into<Vec<Diagnostic>>) -> Self {
        (sources.clone(), diagnostics.into()).into()
    }

    /// Fails with `errors` if there are any. They must have no spans, since no sources are
    /// attached.
    pub fn if_any(errors: Vec<Diagnostic>) -> Result<(), Self> {
        if errors.is_empty() { Ok(()) } else { Err(errors.into()) }
    }

    /// Creates the error for a rule that fails in a reachable step.
    pub fn failing_rule(sources: &SourceMap, program: &Program, failure: &RuntimeFailure) -> Self {
        Error::new(sources, [runtime_error_diagnostic(program, failure)])
    }

    /// Like [`Self::failing_rule`], but also keeps the schedule, which can be replayed on `model`.
    pub fn with_failing_run(model: &AnalyzedProgram, failure: &RuntimeFailure) -> Self {
        let schedule = Some(failure.schedule.show(&model.program));
        Error { schedule, ..Error::failing_rule(&model.sources, &model.program, failure) }
    }

    /// Creates the error for a rule that fails in another instance than the program's own.
    pub(crate) fn failing_elsewhere(found: &FailingInstance) -> Self {
        let FailingInstance { instance, failure } = found;
        let (program, _) = expect_program(&instance.read, &instance.text);
        let mut error = runtime_error_diagnostic(program, failure);
        error.code = codes::FAILS_ELSEWHERE;
        error.message += " of another instance";
        let error = error
            .help(format!("that instance is `{}`", instance.text))
            .help("guard the rule with a comparison, or rule out the instance with `assume never`");
        Error::new(&instance.read.sources, [error])
    }

    /// Iterates over the errors and warnings of all reports.
    pub fn diagnostics(&self) -> impl Iterator<Item = &Diagnostic> {
        self.reports.iter().flat_map(|(_, diagnostics)| diagnostics)
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let color = false;
        for (sources, diagnostics) in &self.reports {
            f.write_str(&render(sources, diagnostics, color))?;
        }
        Ok(())
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl std::error::Error for Error {}

#[doc(hidden)]
impl From<(SourceMap, Vec<Diagnostic>)> for Error {
    fn from(report: (SourceMap, Vec<Diagnostic>)) -> Self {
        Error { reports: vec![report], schedule: None }
    }
}

#[doc(hidden)]
impl From<Vec<Diagnostic>> for Error {
    fn from(diagnostics: Vec<Diagnostic>) -> Self {
        (SourceMap::new(), diagnostics).into()
    }
}

#[doc(hidden)]
impl From<Diagnostic> for Error {
    fn from(diagnostic: Diagnostic) -> Self {
        vec![diagnostic].into()
    }
}

#[doc(hidden)]
impl From<Box<Diagnostic>> for Error {
    fn from(diagnostic: Box<Diagnostic>) -> Self {
        vec![*diagnostic].into()
    }
}

/// Returns both values, or the errors of both, so that users see all their mistakes at once.
pub fn both<A, B>(
    first: Result<A, impl Into<Error>>,
    second: Result<B, impl Into<Error>>,
) -> Result<(A, B), Error> {
    match (first.map_err(Into::into), second.map_err(Into::into)) {
        (Err(first), Err(second)) => {
            Err(Error { reports: [first.reports, second.reports].concat(), ..first })
        }
        (first, second) => Ok((first?, second?)),
    }
}

/// Returns the error for a network without nodes.
pub fn no_nodes() -> Diagnostic {
    Diagnostic::new(codes::NO_NODES, "the network has no nodes, so there is nothing to run")
        .help("declare nodes in the program, `nodes a, b;`, or on the command line, `--nodes a,b`")
}

/// Returns the error for unknown inputs in a build without a solver.
pub(crate) fn no_solver() -> Diagnostic {
    Diagnostic::new(
        codes::NO_SOLVER,
        "the program has unknown inputs, and this build of watershed has no solver",
    )
    .help("give values with `--valuation`")
    .help(crate::solver::HOW_TO_GET_Z3)
}

/// Returns the diagnostic for a rule that fails with a runtime error in the last step of a
/// schedule.
pub fn runtime_error_diagnostic(program: &Program, failure: &RuntimeFailure) -> Diagnostic {
    let TransitionError::RuntimeError { rule: rule_id, error } = failure.error else {
        unreachable!("internal error: a limit that is reported as the error of a rule")
    };

    // Observer rules and ordinary rules are numbered separately, so the identifier is ambiguous. A
    // replay tells which of the two has failed.
    let failing_step = failing_step_in(
        &mut fast_simulator().start(program, &Budget::default()),
        &failure.schedule,
    );
    let replayed_rule = failing_step.as_ref().and_then(|step| step.failing_rule(program));
    let rule = replayed_rule.or(program.rules.get(rule_id.index()));

    let diagnostic = rule_failure(error, rule.map(|rule| rule.span), "in a reachable step");
    let diagnostic = if failure.schedule.steps().next().is_none() {
        diagnostic.help("it fails in the initial state, before any node takes a step")
    } else {
        let schedule = failure.schedule.show(program);
        diagnostic.help(format!("it fails in the last step of this schedule: {schedule}"))
    };

    let Some(valuation) = &program.premises.valuation else { return diagnostic };
    diagnostic.help(format!("it fails for `{}`; exclude such values with `assume`", valuation.text))
}

/// Returns the diagnostic for a runtime error in a rule. `when` ends the message, as in
/// `in round 2`.
pub fn rule_failure(error: RuntimeError, rule: Option<Span>, when: &str) -> Diagnostic {
    let code = match error {
        RuntimeError::DivisionByZero => codes::DIVISION_BY_ZERO,
        RuntimeError::ArithmeticOnSymbol => codes::ARITHMETIC_MEETS_SYMBOL,
        RuntimeError::OrdersIntegerAndSymbol => codes::ORDERING_MEETS_SYMBOL,
        RuntimeError::TimerElsewhere => codes::TIMER_ELSEWHERE,
        RuntimeError::NotASet
        | RuntimeError::NegativeElement
        | RuntimeError::KeyTwice
        | RuntimeError::NotAPair
        | RuntimeError::NoClause
        | RuntimeError::OtherType => codes::WRONG_VALUE,
        RuntimeError::IntegerBeyond64Bits | RuntimeError::ValueTooLarge => {
            unreachable!("internal error: a limit that is reported as the error of a rule")
        }
    };
    let message = format!("a rule {error} {when}");
    match rule {
        Some(span) => Diagnostic::at(code, span, message, error.to_string()),
        None => Diagnostic::new(code, message),
    }
}
