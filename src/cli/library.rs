//! The functions for other programs.

use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Diagnostic, Severity};
use dedalus::program::resolve;
use dedalus::syntax::load::Input;
use questions::answer::Statistics;
use questions::check::vacuous::examine;
use questions::check::warnings::warnings;
use questions::check::{Case, view};
use report::style::Style;
use report::terminal;
use report::words::shown;
use semantics::budget::Budget;
use std::fmt;
use verify::read::{Read, read};
use verify::{Plan, Problem, Scope, Verdict, decide};

/// The answer to a question about a program.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    /// Whether the outcome depends on when messages arrive, and whether the properties hold.
    pub verdict: Verdict,
    /// Whether the verdict holds for every network and every input, or only for those in the program.
    pub scope: Scope,
    /// The reason for the verdict: `theorem:…`, `proof:…`, `explored`, `runs`, or `bound:…` with the limit that was
    /// reached.
    pub basis: String,
    /// The facts that become permanently true in some fair runs, but not in others. Sorted.
    pub contested: Vec<String>,
    /// The facts that become permanently true in every fair run, if they are known. Sorted.
    pub certain: Option<Vec<String>>,
    /// The schedules that prove the verdict: one for each violated invariant, then two with different outcomes.
    /// If nothing is refuted, there is one for each `reachable` property that holds. `watershed replay` runs them.
    pub schedules: Vec<String>,
    /// The warnings that the program does not allow. They often mean that the verdict says less than it seems to.
    pub warnings: Vec<Warning>,
    text: String,
}

/// A warning about a program, or about its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    /// The code, such as `W0707`.
    pub code: &'static str,
    /// The warning with its place, as the command prints it.
    pub text: String,
}

impl fmt::Display for Answer {
    /// Writes the text that `watershed check` prints.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// The reason why a question has no answer. A limit is not an error: it gives the verdict `inconclusive`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text is not a valid program.
    #[error("{text}")]
    InvalidProgram {
        /// The codes of the errors, such as `E0201`.
        codes: Vec<String>,
        /// The errors with their places, as the command prints them.
        text: String,
    },
    /// A rule fails in a reachable step, for example with a division by zero.
    #[error("a rule fails in the last step of this schedule: {schedule}")]
    RuntimeError {
        /// A schedule that leads to the failure.
        schedule: String,
    },
}

/// Checks whether the outcome of a program depends on when messages arrive. `text` is the text of the program.
///
/// The search has the same limits as the command `watershed check` without options, but no time limit.
///
/// # Errors
/// Returns an error if the text is not a valid program, or if a rule fails in a reachable step.
pub fn check(text: &str) -> Result<Answer, Error> {
    ask("check", Plan::CHECK, text)
}

/// Finds all outcomes of a program by exhaustive search, without theorems.
///
/// # Errors
/// Returns the same errors as [`check`].
pub fn explore(text: &str) -> Result<Answer, Error> {
    ask("explore", Plan::EXPLORE, text)
}

fn ask(command: &str, plan: Plan, text: &str) -> Result<Answer, Error> {
    let input = Input::Text { name: "program.ded".to_string(), text: text.to_string() };
    let Read { sources, program, mut diagnostics, .. } = read(&[input], &resolve::Options::default());
    let Some((program, analysis)) = program else {
        diagnostics.retain(Diagnostic::is_error);
        let codes = diagnostics.iter().map(|error| error.code.0.to_string()).collect();
        return Err(Error::InvalidProgram { codes, text: render(&sources, &diagnostics, false) });
    };
    let found = decide(&Problem::new(&program, &analysis), plan, &Budget::default(), &mut |_| {})
        .map_err(|failure| Error::RuntimeError { schedule: failure.schedule.show(&program) })?;
    let files = ["program.ded".to_string()];
    let case = Case::new(command, [&files, &files], &sources, (&program, &analysis), &found);
    let vacuity = examine(&case, plan.search.reductions, false, &Budget::default());
    let case = Case { vacuity: Some(&vacuity), ..case };
    diagnostics.extend(warnings(&case, &[]));
    diagnostics.retain(|finding| finding.severity() == Severity::Warning);
    let warning = |finding: Diagnostic| Warning { code: finding.code.0, text: render(&sources, &[finding], false) };
    let pair = found.witness.iter().flat_map(|witness| &witness.schedules);
    let schedules = found.property_runs().iter().map(|violation| &violation.schedule).chain(pair);
    Ok(Answer {
        verdict: found.verdict,
        scope: found.scope,
        basis: found.basis.to_string(),
        contested: shown(&program, &found.known.contested),
        certain: found.known.certain.as_ref().map(|certain| shown(&program, certain)),
        schedules: schedules.map(|schedule| schedule.show(&program)).collect(),
        warnings: diagnostics.into_iter().map(warning).collect(),
        text: terminal::print(&view::document(&case, &Statistics::default(), false), Style::plain(), false),
    })
}
