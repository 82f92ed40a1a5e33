//! What a [`Command`] shares with its caller: the form of the answer, the diagnostics so far, and
//! the [`Host`], which gets all that happens on the way.

mod answer;
mod host;
mod interim;
mod outputs;
mod request;

pub use answer::Conclusion;
pub use host::{Host, Progress, ProofMeter, replace_file};
pub use interim::Interim;
pub use outputs::OutputFile;
pub use request::{Format, Request, Verbosity};

pub use questions::view::advice::meaning as describe_limit;
pub use render::next_step::{NextStep, ProgramChanges};
pub use render::style::Style;
pub use render::words::show_bytes;
pub use search::explore::SearchProgress;
pub use semantics::budget::{Bound, Budget};

use crate::codes;
use crate::commands::Command;
use dedalus::diagnostic::{Code, Diagnostic};
use dedalus::escape;
use dedalus::program::Program;
use dedalus::source::SourceMap;
use interim::{SharedState, State};
use questions::json::{DiagnosticObject, Statistics};
use questions::limits::QuestionLimits;
use questions::load::LoadedProgram;
use questions::report::Exit;
use questions::{Error, Settings};
use semantics::threads::lock;
use std::sync::{Arc, MutexGuard};
use std::time::Instant;
use verify::Goal;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;

/// The state of one command. A [`Checker`](crate::Checker) creates it for you.
#[derive(Debug, Clone)]
pub struct Session {
    /// How to give the answer.
    pub request: Request,
    host: Arc<dyn Host>,
    pub(crate) started: Instant,
    shared: Arc<SharedState>,
}

impl Session {
    /// Creates a session whose time starts now.
    pub fn new(request: Request, host: Arc<dyn Host>) -> Self {
        codes::register_all();
        Session { request, host, started: Instant::now(), shared: Arc::default() }
    }

    /// Runs a command on the program that `settings` name, and hands its answer to the host.
    ///
    /// # Errors
    /// Fails if the program or a setting is invalid, or if a rule fails in a reachable step.
    /// [`Self::refuse`] makes an answer of that.
    pub fn ask<C: Command>(
        &self,
        command: C,
        settings: Settings,
    ) -> Result<Conclusion<C::Details>, Error> {
        // Some commands read their program without `Settings`, and prove the laws of its lattices.
        questions::solver::check_version()?;
        self.will_write("--output-file", self.request.output_file.as_deref());
        let budget = self.budget(&settings.limits);
        command.run(settings, &budget, self)
    }

    /// Returns a view of the answer so far, which other threads can use.
    pub fn interim(&self) -> Interim {
        Interim(self.clone())
    }

    /// Returns a budget whose time starts with the session, and announces its deadline.
    pub fn budget(&self, limits: &QuestionLimits) -> Budget {
        let budget = limits.budget_from(self.started);
        self.set_deadline(budget.deadline);
        budget
    }

    /// Returns all diagnostics so far.
    pub fn diagnostics(&self) -> Vec<DiagnosticObject> {
        self.state().diagnostics.clone()
    }

    /// Records diagnostics for the answer and shows them to the host, except those that an
    /// `// allow:` comment silences.
    pub fn report(&self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        let mut state = self.state();
        state.allowed_codes.extend(sources.allowed_codes());
        let is_allowed = |diagnostic: &Diagnostic| match diagnostic.primary {
            Some(_) => sources.silences(diagnostic),
            None => state.allowed_codes.contains(&diagnostic.code),
        };
        let mut kept = Vec::from_iter(diagnostics.iter().filter(|it| !is_allowed(it)).cloned());
        state.diagnostics.extend(kept.iter().map(|it| DiagnosticObject::new(sources, it)));
        // There must be an interim answer even if the host stalls.
        drop(state);

        let first_denied = kept.iter().map(|it| it.code).find(|&code| self.request.denies(code));
        kept.retain(|diagnostic| self.request.shows(diagnostic.code));
        if !kept.is_empty() {
            self.host.diagnostics(sources, &kept);
        }
        if let Some(code) = first_denied {
            self.report_without_span(&[denied_warning_error(code)]);
        }
    }

    /// Reports the diagnostics of an error.
    pub fn report_error(&self, error: &Error) {
        for (sources, diagnostics) in &error.reports {
            self.report(sources, diagnostics);
        }
    }

    /// Returns `exit`, or [`Exit::Invalid`] if a warning was denied and the command was not
    /// interrupted.
    pub fn unless_denied(&self, exit: Exit) -> Exit {
        let is_denied = self.state().diagnostics.iter().any(|it| it.code == codes::DENIED.0);
        if is_denied && exit != Exit::Interrupted { Exit::Invalid } else { exit }
    }

    /// Passes a remark to the host, unless only the verdict is wanted.
    pub fn note(&self, text: String) {
        if self.request.verbosity > Verbosity::Quiet {
            self.host.progress(Progress::Note(text));
        }
    }

    /// Reports diagnostics without a place in a file.
    pub(crate) fn report_without_span(&self, diagnostics: &[Diagnostic]) {
        self.report(&SourceMap::new(), diagnostics);
    }

    /// Reports the warnings about a program that was loaded. It is an error if an output would
    /// replace one of its files.
    pub(crate) fn accept(&self, subject: LoadedProgram) -> Result<LoadedProgram, Error> {
        self.report(&subject.model.sources, &subject.warnings);
        self.check_outputs_are_not_inputs(&subject.model.sources)?;
        Ok(subject)
    }

    /// Loads a program that is to run. Unknown inputs and a network without nodes are errors.
    pub(crate) fn load_instance(&self, settings: &Settings) -> Result<AnalyzedProgram, Error> {
        self.accept(LoadedProgram::closed(settings.read()?)?)?.into_runnable_model()
    }

    pub(crate) fn progress(&self, progress: Progress) {
        self.host.progress(progress);
    }

    /// Records the progress of a search, and passes it on.
    pub(crate) fn search_progress(&self, progress: SearchProgress) {
        self.state().search = progress;
        self.host.progress(Progress::Search(progress));
    }

    /// Makes the progress name the first of these goals, and count the others. If there are none,
    /// it keeps the previous ones, since `explore` goes on after its verdict.
    pub(crate) fn set_open_goals(&self, program: &Program, mut goals: impl Iterator<Item = Goal>) {
        let Some(first) = goals.next() else { return };
        let first = escape::line(&questions::view::quoted_goal(program, first));
        self.progress(Progress::Goals(match goals.count() {
            0 => first,
            others => format!("{first} and {others} more"),
        }));
    }

    /// Returns the search statistics, the time and the memory so far.
    pub(crate) fn statistics(&self, search: &SearchStatistics) -> Statistics {
        let unknown_peak = || 0;
        let peak = self.request.peak_memory.unwrap_or(unknown_peak);
        questions::memory::statistics(search, self.started, peak)
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.shared.state)
    }
}

fn denied_warning_error(Code(code): Code) -> Diagnostic {
    let message = format!("`--deny` turns the warning {code} into a failure");
    let help = format!(
        "fix its cause; if it is about a rule, you can write `// allow: {code}` above that rule"
    );
    Diagnostic::new(codes::DENIED, message).help(help)
}
