//! One invocation of the tool: its output options, the diagnostics so far, and the resources that
//! it uses.

pub(crate) mod answer;
pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod console;
pub(crate) mod format;
pub(crate) mod list;
pub(crate) mod options;
pub mod outputs;
pub(crate) mod progress;
pub(crate) mod quantity;
mod signals;
pub(crate) mod usage;
mod watchdog;

use crate::commands::{Exit, Meter};
use crate::session::console::{Color, Verbosity, width, write_stderr, write_stdout};
use crate::session::format::Request;
use crate::session::options::ProgramOptions;
use crate::session::outputs::Output as OutputFile;
use crate::session::watchdog::{Output, Watchdog};
use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::resolve;
use dedalus::program::unsupported::Gap;
use dedalus::source::SourceMap;
use dedalus::{escape, files};
use report::style::Style;
use search::explore::Progress;
use serde::Serialize;
use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;
use verify::read::Model;
use verify::statistics::SearchStatistics;
use watershed::json::{DiagnosticObject, Statistics};
use watershed::load::Subject;
use watershed::{Checker, Error, machine};

/// The state of one invocation.
#[derive(Debug)]
pub struct Session {
    /// When to use color (`--color`).
    pub color: Color,
    /// How much to print (`--quiet`, `--verbose`).
    pub verbosity: Verbosity,
    /// Measures allocated memory.
    pub meter: Meter,
    /// Set by the first signal.
    pub interrupted: Arc<AtomicBool>,
    /// How to print the answer.
    pub request: Request,
    /// What the command does not support.
    pub gap: Option<&'static Gap>,
    /// The output files that options name.
    pub outputs: Vec<OutputFile>,
    /// When the command started.
    pub started: Instant,
    /// The output state, which the watchdog shares.
    output: Arc<Mutex<Output>>,
    /// Whether a file could not be written. The answer is still printed, but with the exit code of
    /// an error.
    failed_to_write: bool,
    /// The codes that the programs so far allow. This silences warnings without a position, which
    /// come without sources.
    allowed: Vec<Code>,
}

impl Session {
    /// Creates a session that starts now.
    pub fn new(color: Color, verbosity: Verbosity, meter: Meter) -> Self {
        Session {
            color,
            verbosity,
            meter,
            interrupted: Arc::new(AtomicBool::new(false)),
            request: Request::default(),
            gap: None,
            failed_to_write: false,
            allowed: Vec::new(),
            outputs: Vec::new(),
            started: Instant::now(),
            output: Arc::default(),
        }
    }

    /// Starts to handle signals and limits. The first signal sets [`Session::interrupted`], and the
    /// watchdog ends a command that does not stop by itself.
    pub fn watch(&self) {
        let ending = Arc::default();
        signals::listen(&self.interrupted, &ending);
        let watchdog = Watchdog {
            request: self.request.clone(),
            output: self.output.clone(),
            interrupted: self.interrupted.clone(),
            ending,
            started: self.started,
            meter: self.meter,
            style: self.style(),
            verbosity: self.verbosity,
        };
        watchdog.start();
    }

    /// Locks the output state. While the lock is held, the watchdog does not end the process.
    pub fn output(&self) -> MutexGuard<'_, Output> {
        watchdog::lock(&self.output)
    }

    /// Returns all diagnostics so far, in the form that reports use.
    pub fn diagnostics(&self) -> Vec<DiagnosticObject> {
        self.output().diagnostics.clone()
    }

    /// Returns the style of text on standard output.
    pub fn style(&self) -> Style {
        Style { color: self.color.on_stdout(), width: width() }
    }

    /// Prints the diagnostics that no comment allows on standard error, and saves them for the
    /// report. With `--quiet`, prints only errors, denied warnings, and the warnings that question
    /// the answer.
    pub fn report(&mut self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        self.allowed.extend(sources.allowed_codes());
        let is_allowed = |finding: &Diagnostic| match finding.primary {
            Some(_) => sources.silences(finding),
            None => self.allowed.contains(&finding.code),
        };
        let diagnostics: Vec<&Diagnostic> =
            diagnostics.iter().filter(|finding| !is_allowed(finding)).collect();
        let diagnostics = || diagnostics.iter().copied();
        let is_printed = |finding: &&Diagnostic| {
            self.verbosity > Verbosity::Quiet
                || finding.code.questions_answer()
                || self.request.denies(finding.code)
        };
        let drawn: Vec<Diagnostic> = diagnostics().filter(is_printed).cloned().collect();
        let objects: Vec<_> =
            diagnostics().map(|finding| DiagnosticObject::new(sources, finding)).collect();
        let mut output = self.output();
        output.diagnostics.extend(objects);
        if !drawn.is_empty() {
            write_stderr(&render(sources, &drawn, self.color.on_stderr()));
        }
        drop(output);
        if let Some(Code(code)) =
            diagnostics().map(|finding| finding.code).find(|&code| self.request.denies(code))
        {
            let error = Diagnostic::new(
                codes::DENIED,
                format!("`--deny` turns the warning {code} into a failure"),
            );
            let help = format!(
                "fix its cause; if it is about a rule, you can write `// allow: {code}` above that rule"
            );
            self.report_without_span(&[error.help(help)]);
        }
    }

    /// Reports diagnostics without a place in a file.
    pub fn report_without_span(&mut self, diagnostics: &[Diagnostic]) {
        self.report(&SourceMap::new(), diagnostics);
    }

    /// Returns a function that shows the progress of a search in one line. Dropping it removes the
    /// line.
    pub fn progress(&self) -> Box<dyn FnMut(Progress)> {
        let mut watch = progress::Watch::new(self.verbosity > Verbosity::Quiet);
        Box::new(move |progress| watch.update(progress))
    }

    /// Returns how to resolve a program of this command.
    pub fn resolving(&self, options: &ProgramOptions) -> resolve::Options {
        resolve::Options { gap: self.gap, ..options.resolving() }
    }

    /// Returns the checker for the program that these options name.
    pub fn checker(&self, options: &ProgramOptions) -> Checker {
        let mut checker = Checker::new(options.inputs(), self.resolving(options));
        checker.instance.clone_from(&options.reading.instance);
        checker.valuation.clone_from(&options.reading.valuation);
        checker
    }

    /// Reports the warnings about a program that was loaded. It is an error if an output would
    /// replace one of its files.
    pub fn accept(&mut self, subject: Subject) -> Result<Subject, Error> {
        self.report(&subject.model.sources, &subject.warnings);
        self.check_outputs_are_not_inputs(&subject.model.sources)?;
        Ok(subject)
    }

    /// Loads a program that is to run. Unknown inputs and a network without nodes are errors.
    pub fn load_instance(&mut self, options: &ProgramOptions) -> Result<Model, Error> {
        self.accept(Subject::closed(self.checker(options).read()?)?)?.runnable()
    }

    /// Reports the diagnostics of an error.
    pub fn report_error(&mut self, error: &Error) {
        for (sources, diagnostics) in &error.reports {
            self.report(sources, diagnostics);
        }
    }

    /// Returns the search statistics, the time and the memory so far.
    pub fn statistics(&self, search: &SearchStatistics) -> Statistics {
        machine::statistics(search, self.started, self.meter.peak)
    }

    /// Prints text for people on standard output. Returns `exit`, or [`Exit::Wrong`] if printing
    /// fails.
    pub fn print(&mut self, text: &str, exit: Exit) -> Exit {
        self.print_exactly(&escape::terminal(text), exit)
    }

    /// Prints text for other programs, such as a program or a picture, without changes. On a
    /// terminal, hidden characters are escaped.
    pub fn print_exactly(&mut self, text: &str, exit: Exit) -> Exit {
        let mut output = self.output();
        match write_stdout(text) {
            Ok(()) => {
                output.answered = Some(exit);
                exit
            }
            Err(error) => {
                let message = format!("cannot write to standard output: {error}");
                write_stderr(&render(
                    &SourceMap::new(),
                    &[Diagnostic::new(codes::CANNOT_WRITE, message)],
                    self.color.on_stderr(),
                ));
                Exit::Wrong
            }
        }
    }

    /// Prints a note on standard error, except with `--quiet`.
    pub fn print_aside(&self, text: &str) {
        if self.verbosity > Verbosity::Quiet {
            write_stderr(text);
        }
    }

    /// Prints a JSON object on standard output.
    pub fn print_json(&mut self, object: &impl Serialize, exit: Exit) -> Exit {
        self.print_exactly(&json_text(object), exit)
    }

    /// Replaces a file as a whole. If that fails, leaves the old file, reports the error and
    /// returns `false`.
    pub fn write_file(&mut self, path: &Path, text: &str) -> bool {
        let output = self.output();
        let written = files::replace(path, |file| file.write_all(text.as_bytes()));
        drop(output);
        match written {
            Ok(()) => true,
            Err(error) => {
                let message = format!("cannot write `{}`: {error}", path.display());
                self.report_without_span(&[Diagnostic::new(codes::CANNOT_WRITE, message)]);
                self.failed_to_write = true;
                false
            }
        }
    }
}

/// Returns the text of a JSON object.
pub fn json_text(object: &impl Serialize) -> String {
    escape::json(
        &serde_json::to_string_pretty(object).expect("strings, numbers and lists are always JSON"),
    ) + "\n"
}
