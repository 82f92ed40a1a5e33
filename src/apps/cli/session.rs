//! One invocation of the tool: its output options, the diagnostics so far, and the resources that
//! it uses.

pub(crate) mod answer;
pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod console;
pub(crate) mod format;
pub(crate) mod given_runs;
pub(crate) mod limits;
pub(crate) mod list;
pub(crate) mod logging;
pub(crate) mod memory;
pub(crate) mod options;
pub mod outputs;
pub(crate) mod plain_answer;
pub(crate) mod progress;
pub(crate) mod quantity;
mod signals;
pub(crate) mod usage;
mod watchdog;

use crate::commands::{Exit, MemoryMeter};
use crate::session::console::{Color, Verbosity, width, write_stderr, write_stdout};
use crate::session::format::OutputRequest;
use crate::session::options::ProgramOptions;
use crate::session::outputs::OutputFile;
use crate::session::watchdog::{OutputState, Watchdog, WatchedLimits};
use classifier::infinite::Counter;
use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::program::Program;
use dedalus::program::unsupported::Unsupported;
use dedalus::source::SourceMap;
use dedalus::{escape, files};
use model::ResolveOptions;
use questions::json::{DiagnosticObject, Statistics};
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use render::style::Style;
use search::explore::SearchProgress;
use serde::Serialize;
use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;
use verify::Goal;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;

/// The state of one invocation.
#[derive(Debug)]
pub struct Session {
    /// When to use color (`--color`).
    pub color: Color,
    /// How much to print (`--quiet`, `--verbose`).
    pub verbosity: Verbosity,
    /// Measures memory.
    pub meter: MemoryMeter,
    /// Set by the first signal.
    pub interrupted: Arc<AtomicBool>,
    /// How to print the answer.
    pub request: OutputRequest,
    /// The language features that this command rejects.
    pub unsupported: Option<&'static Unsupported>,
    /// The output files that options name.
    pub outputs: Vec<OutputFile>,
    /// When the command started.
    pub started: Instant,
    /// The output state, shared with the *watchdog*: the thread that prints the answer so far and
    /// ends the process if the command overruns a limit.
    output: Arc<Mutex<OutputState>>,
    /// The limits that the watchdog enforces.
    limits: Arc<Mutex<WatchedLimits>>,
    /// Whether a file could not be written. The answer is still printed, but with the exit code of
    /// an error.
    failed_to_write: bool,
    /// The codes in the `// allow:` comments of the programs so far. We keep them because warnings
    /// without a span are reported without their sources.
    allowed_codes: Vec<Code>,
}

impl Session {
    /// Creates a session that starts now.
    pub fn new(color: Color, verbosity: Verbosity, meter: MemoryMeter) -> Self {
        Session {
            color,
            verbosity,
            meter,
            interrupted: Arc::new(AtomicBool::new(false)),
            request: OutputRequest::default(),
            unsupported: None,
            failed_to_write: false,
            allowed_codes: Vec::new(),
            outputs: Vec::new(),
            started: Instant::now(),
            output: Arc::default(),
            limits: Arc::default(),
        }
    }

    /// Starts to handle signals and limits. The first signal sets [`Session::interrupted`], and the
    /// watchdog ends a command that does not stop by itself.
    pub(crate) fn start_watchdog(&self) {
        let ending = Arc::default();
        signals::listen(&self.interrupted, &ending);
        let watchdog = Watchdog {
            request: self.request.clone(),
            limits: self.limits.clone(),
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
    pub fn output(&self) -> MutexGuard<'_, OutputState> {
        watchdog::lock(&self.output)
    }

    /// Locks the limits that the watchdog enforces.
    fn limits(&self) -> MutexGuard<'_, WatchedLimits> {
        watchdog::lock(&self.limits)
    }

    /// Returns all diagnostics so far, as JSON objects.
    pub fn diagnostics(&self) -> Vec<DiagnosticObject> {
        self.output().diagnostics.clone()
    }

    /// Returns the style of text on standard output.
    pub fn style(&self) -> Style {
        Style { color: self.color.on_stdout(), width: width() }
    }

    /// Prints diagnostics on standard error and records them for the answer, except those that an
    /// `// allow:` comment silences.
    pub fn report(&mut self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        self.allowed_codes.extend(sources.allowed_codes());

        let mut objects = Vec::new();
        let mut printed = Vec::new();
        let mut first_denied = None;
        for diagnostic in diagnostics {
            if self.is_allowed(sources, diagnostic) {
                continue;
            }
            objects.push(DiagnosticObject::new(sources, diagnostic));
            if self.should_print(diagnostic.code) {
                printed.push(diagnostic.clone());
            }
            if first_denied.is_none() && self.request.denies(diagnostic.code) {
                first_denied = Some(diagnostic.code);
            }
        }

        // The lock is released first, so that there is an answer even if standard error stalls.
        self.output().diagnostics.extend(objects);
        if !printed.is_empty() {
            write_stderr(&render(sources, &printed, self.color.on_stderr()));
        }

        if let Some(code) = first_denied {
            self.report_without_span(&[denied_warning_error(code)]);
        }
    }

    fn is_allowed(&self, sources: &SourceMap, diagnostic: &Diagnostic) -> bool {
        match diagnostic.primary {
            Some(_) => sources.silences(diagnostic),
            None => self.allowed_codes.contains(&diagnostic.code),
        }
    }

    /// `--quiet` prints only errors, warnings that cast doubt on the answer, and denied warnings.
    fn should_print(&self, code: Code) -> bool {
        self.verbosity > Verbosity::Quiet || code.is_essential() || self.request.denies(code)
    }

    /// Reports diagnostics without a place in a file.
    pub(crate) fn report_without_span(&mut self, diagnostics: &[Diagnostic]) {
        self.report(&SourceMap::new(), diagnostics);
    }

    /// Returns a function that shows the progress of a search on standard error. Dropping it
    /// removes the line from a terminal.
    pub fn progress(&self) -> Box<dyn FnMut(SearchProgress)> {
        let mut line = self.progress_line();
        Box::new(move |progress| line.update(progress))
    }

    /// Returns the line behind [`Self::progress`].
    pub(crate) fn progress_line(&self) -> progress::ProgressLine {
        // Redrawing the line would garble the log, which is on standard error too.
        let is_visible = self.verbosity > Verbosity::Quiet && !logging::is_enabled();
        progress::ProgressLine::new(is_visible, self)
    }

    /// Makes the progress name these goals, instead of the command. If there are none, it keeps
    /// the previous ones, since `explore` goes on after its verdict.
    pub(crate) fn set_open_goals(&self, program: &Program, goals: impl Iterator<Item = Goal>) {
        if let Some(text) = progress::describe_goals(program, goals) {
            self.output().open_goals = Some(text);
        }
    }

    /// Makes the progress on a terminal show these lines too, while `prove` goes on.
    pub(crate) fn set_first_obstacle(&self, lines: &[String]) {
        let escaped = lines.iter().map(|line| dedalus::escape::line(line).to_string());
        self.output().first_obstacle = escaped.collect();
    }

    /// Says once that the search may not end because of a counter. This is a note and not a
    /// warning, because the search may still end, and then the answer has nothing to warn about.
    pub(crate) fn note_growth(&self, model: &AnalyzedProgram, counter: &Counter) {
        let Some(note) = progress::describe_growth(model, counter) else { return };
        let is_repeated = std::mem::replace(&mut self.output().has_noted_growth, true);
        if !is_repeated && self.verbosity > Verbosity::Quiet {
            console::erase_progress();
            write_stderr(&note);
        }
    }

    /// Returns the options for the resolver, which rejects the [`Self::unsupported`] features.
    pub(crate) fn resolve_options(&self, options: &ProgramOptions) -> ResolveOptions {
        ResolveOptions { gap: self.unsupported, ..options.resolve_options() }
    }

    /// Returns the settings for the program that these options name.
    pub fn settings(&self, options: &ProgramOptions) -> Settings {
        let mut settings = Settings::new(options.inputs(), self.resolve_options(options));
        settings.instance.clone_from(&options.reading.instance);
        settings.valuation.clone_from(&options.reading.valuation);
        settings
    }

    /// Reports the warnings about a program that was loaded. It is an error if an output would
    /// replace one of its files.
    pub fn accept(&mut self, subject: LoadedProgram) -> Result<LoadedProgram, Error> {
        self.report(&subject.model.sources, &subject.warnings);
        self.check_outputs_are_not_inputs(&subject.model.sources)?;
        Ok(subject)
    }

    /// Loads a program that is to run. Unknown inputs and a network without nodes are errors.
    pub(crate) fn load_instance(
        &mut self,
        options: &ProgramOptions,
    ) -> Result<AnalyzedProgram, Error> {
        let subject = LoadedProgram::closed(self.settings(options).read()?)?;
        self.accept(subject)?.into_runnable_model()
    }

    /// Reports the diagnostics of an error.
    pub(crate) fn report_error(&mut self, error: &Error) {
        for (sources, diagnostics) in &error.reports {
            self.report(sources, diagnostics);
        }
    }

    /// Returns the search statistics, the time and the memory so far.
    pub fn statistics(&self, search: &SearchStatistics) -> Statistics {
        questions::memory::statistics(search, self.started, self.meter.peak)
    }

    /// Prints text for people on standard output. Returns `exit`, or [`Exit::Invalid`] if printing
    /// fails.
    pub fn print(&mut self, text: &str, exit: Exit) -> Exit {
        self.print_verbatim(&escape::terminal(text), exit)
    }

    /// Prints text for other programs, such as a program or a picture, without changes. On a
    /// terminal, hidden characters are escaped.
    pub(crate) fn print_verbatim(&mut self, text: &str, exit: Exit) -> Exit {
        let mut output = self.output();
        match write_stdout(text) {
            Ok(()) => {
                output.printed_exit = Some(exit);
                exit
            }
            Err(error) => {
                let message = format!("cannot write to standard output: {error}");
                let diagnostic = Diagnostic::new(codes::CANNOT_WRITE, message);
                write_stderr(&render(&SourceMap::new(), &[diagnostic], self.color.on_stderr()));
                Exit::Invalid
            }
        }
    }

    /// Prints a note on standard error, except with `--quiet`.
    pub(crate) fn print_note(&self, text: &str) {
        if self.verbosity > Verbosity::Quiet {
            write_stderr(text);
        }
    }

    /// Prints a JSON object on standard output.
    pub(crate) fn print_json(&mut self, object: &impl Serialize, exit: Exit) -> Exit {
        self.print_verbatim(&json_text(object), exit)
    }

    /// Replaces a file as a whole. If that fails, leaves the old file, reports the error and
    /// returns `false`.
    pub(crate) fn write_file(&mut self, path: &Path, text: &str) -> bool {
        // The lock keeps the watchdog from ending the process in the middle of the write.
        let output = self.output();
        let written = write_to_path(path, text);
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

/// Replaces a file, unless our own output goes there. That is continued instead, because replacing
/// it would lose both what it has and all that we print later.
fn write_to_path(path: &Path, text: &str) -> std::io::Result<()> {
    if files::is_same(path, Path::new("/dev/stdout"))? {
        return write_stdout(text);
    }
    if files::is_same(path, Path::new("/dev/stderr"))? {
        write_stderr(text);
        return Ok(());
    }

    let write = || files::replace(path, |file| file.write_all(text.as_bytes()));
    // A pipe waits for its reader, whereas ending the write of a file would leave a part behind.
    if path.exists() && !path.is_file() { console::may_block(write) } else { write() }
}

fn denied_warning_error(Code(code): Code) -> Diagnostic {
    let message = format!("`--deny` turns the warning {code} into a failure");
    let help = format!(
        "fix its cause; if it is about a rule, you can write `// allow: {code}` above that rule"
    );
    Diagnostic::new(codes::DENIED, message).help(help)
}

/// Pretty-prints a JSON object, with hidden characters escaped and a final newline.
pub(crate) fn json_text(object: &impl Serialize) -> String {
    let text =
        serde_json::to_string_pretty(object).expect("strings, numbers and lists are always JSON");
    escape::json(&text) + "\n"
}
