//! One invocation of the tool: its output options, the diagnostics so far, and the resources that it uses.

pub(crate) mod answer;
pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod console;
pub(crate) mod format;
pub(crate) mod list;
mod machine;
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

use analysis::Analysis;
use dedalus::diagnostic::render::render;
use dedalus::diagnostic::{Code, Diagnostic, codes};
use dedalus::escape;
use dedalus::files;
use dedalus::program::gap::Gap;
use dedalus::program::{Program, resolve};
use dedalus::source::SourceMap;
use questions::answer::{DiagnosticObject, Statistics};
use report::style::Style;
use serde::Serialize;
use std::io::Write as _;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;
use verify::instance::figures::SearchStatistics;
use verify::read::bare::Bare;
use verify::read::open::Open;
use verify::read::{Read, read, read_bare, read_given};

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
    /// The schedule in whose last step a rule fails, for the JSON object of the error.
    pub failing_schedule: Option<String>,
    /// The output files that options name.
    pub outputs: Vec<OutputFile>,
    /// All diagnostics so far, in the form that reports use.
    pub diagnostics: Vec<DiagnosticObject>,
    /// When the command started.
    pub started: Instant,
    /// The output state, which the watchdog shares.
    output: Arc<Mutex<Output>>,
    /// Whether a file could not be written. The answer is still printed, but with the exit code of an error.
    failed_to_write: bool,
    /// The codes that the programs so far allow. This silences warnings without a position, which come without sources.
    allowed: Vec<Code>,
}

/// A valid program with its sources and its analysis.
#[derive(Debug)]
pub struct Loaded {
    /// The files of the program.
    pub sources: SourceMap,
    /// The program.
    pub program: Program,
    /// The results of static analysis.
    pub analysis: Analysis,
}

impl Loaded {
    /// Replaces the program by the same program with another instance.
    pub fn replace(&mut self, read: Read) {
        if let Some((program, analysis)) = read.program {
            *self = Loaded { sources: read.sources, program, analysis };
        }
    }
}

/// A program, with or without unknown inputs.
#[derive(Debug)]
pub enum Input {
    /// A program without unknown inputs.
    Closed(Box<Loaded>),
    /// A program with unknown inputs, and its sources.
    Open(Box<Open>, SourceMap),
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
            failing_schedule: None,
            failed_to_write: false,
            allowed: Vec::new(),
            outputs: Vec::new(),
            diagnostics: Vec::new(),
            started: Instant::now(),
            output: Arc::default(),
        }
    }

    /// Starts to handle signals and limits. The first signal sets [`Session::interrupted`], and the watchdog ends a
    /// command that does not stop by itself.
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

    /// Returns the style of text on standard output.
    pub fn style(&self) -> Style {
        Style { color: self.color.on_stdout(), width: width() }
    }

    /// Prints the diagnostics that no comment allows on standard error, and saves them for the report. With `--quiet`,
    /// prints only errors, denied warnings, and the warnings that question the answer.
    pub fn report(&mut self, sources: &SourceMap, diagnostics: &[Diagnostic]) {
        self.allowed.extend(sources.allowed_codes());
        let is_allowed = |finding: &Diagnostic| match finding.primary {
            Some(_) => sources.silences(finding),
            None => self.allowed.contains(&finding.code),
        };
        let diagnostics: Vec<&Diagnostic> = diagnostics.iter().filter(|finding| !is_allowed(finding)).collect();
        let diagnostics = || diagnostics.iter().copied();
        let is_printed = |finding: &&Diagnostic| {
            self.verbosity > Verbosity::Quiet || finding.code.questions_answer() || self.request.denies(finding.code)
        };
        let drawn: Vec<Diagnostic> = diagnostics().filter(is_printed).cloned().collect();
        let objects: Vec<_> = diagnostics().map(|finding| DiagnosticObject::new(sources, finding)).collect();
        let mut output = self.output();
        output.diagnostics.extend_from_slice(&objects);
        if !drawn.is_empty() {
            write_stderr(&render(sources, &drawn, self.color.on_stderr()));
        }
        drop(output);
        self.diagnostics.extend(objects);
        if let Some(Code(code)) = diagnostics().map(|finding| finding.code).find(|&code| self.request.denies(code)) {
            let error = Diagnostic::new(codes::DENIED, format!("`--deny` turns the warning {code} into a failure"));
            let help =
                format!("fix its cause; if it is about a rule, you can write `// allow: {code}` above that rule");
            self.report_without_span(&[error.help(help)]);
        }
    }

    /// Reports diagnostics without a place in a file.
    pub fn report_without_span(&mut self, diagnostics: &[Diagnostic]) {
        self.report(&SourceMap::new(), diagnostics);
    }

    /// Reports an error without a place in a file. Returns `None`, which ends a command.
    pub fn reject<T>(&mut self, error: Diagnostic) -> Option<T> {
        self.report_without_span(&[error]);
        None
    }

    /// Returns a value, or reports the errors of the options that it comes from.
    pub fn valid<T>(&mut self, parsed: Result<T, Vec<Diagnostic>>) -> Option<T> {
        parsed.map_err(|wrong| self.report_without_span(&wrong)).ok()
    }

    /// Reports diagnostics about a program. Returns `None` if one of them is an error.
    pub fn require(&mut self, sources: &SourceMap, diagnostics: &[Diagnostic]) -> Option<()> {
        self.report(sources, diagnostics);
        (!diagnostics.iter().any(Diagnostic::is_error)).then_some(())
    }

    /// Returns the line that shows the progress of a search, until it is dropped.
    pub fn progress(&self) -> progress::Watch {
        progress::Watch::new(self.verbosity > Verbosity::Quiet)
    }

    /// Returns how to resolve a program of this command.
    pub fn resolving(&self, options: &ProgramOptions) -> resolve::Options {
        resolve::Options { gap: self.gap, ..options.resolving() }
    }

    /// Loads, resolves and analyzes a program, and reports its diagnostics. Returns `None` if there are errors.
    pub fn load(&mut self, options: &ProgramOptions) -> Option<Loaded> {
        let (inputs, resolving) = (options.inputs(), self.resolving(options));
        match &options.reading.instance {
            None => self.loaded(valued(read(&inputs, &resolving), options)),
            Some(instance) => self.loaded(read_given(&inputs, &resolving, instance)),
        }
    }

    /// Loads a program that may have unknown inputs. Returns `None` if there are errors.
    pub fn load_open(&mut self, options: &ProgramOptions) -> Option<Input> {
        if options.reading.instance.is_some() {
            return self.load(options).map(|loaded| Input::Closed(Box::new(loaded)));
        }
        let read = valued(read(&options.inputs(), &self.resolving(options)), options);
        if !self.check_outputs_are_not_inputs(&read.sources) {
            return None;
        }
        let Some(open) = read.open else { return self.loaded(read).map(|loaded| Input::Closed(Box::new(loaded))) };
        let others: Vec<Diagnostic> =
            read.diagnostics.into_iter().filter(|finding| finding.code != codes::VALUES_NEEDED).collect();
        self.report(&read.sources, &others);
        Some(Input::Open(open, read.sources))
    }

    /// Loads a program, and also returns it without its instance.
    pub fn load_bare(&mut self, options: &ProgramOptions) -> Option<(Loaded, Bare)> {
        let (read, bare) = read_bare(&options.inputs(), &self.resolving(options));
        let loaded = self.loaded(read)?;
        self.allows_all_instances(&loaded, "a search of all instances").then_some((loaded, bare?))
    }

    /// Returns whether `what` can answer for all instances of a program. If not, reports an error.
    pub fn allows_all_instances(&mut self, loaded: &Loaded, what: &str) -> bool {
        let refusal = loaded.program.refuses_all_instances(what);
        self.report(&loaded.sources, refusal.as_slice());
        refusal.is_none()
    }

    /// Reports the diagnostics of a program that was read. Returns `None` if there are errors.
    pub fn loaded(&mut self, read: Read) -> Option<Loaded> {
        self.report(&read.sources, &read.diagnostics);
        let (program, analysis) = read.program?;
        self.check_outputs_are_not_inputs(&read.sources).then_some(Loaded { sources: read.sources, program, analysis })
    }

    /// Returns whether no output file is one of the files of a program. If one is, reports an error.
    pub fn check_outputs_are_not_inputs(&mut self, sources: &SourceMap) -> bool {
        self.spares(sources.files().map(|(_, file)| file.name.as_str()))
    }

    /// Loads a program that is to run. A network without nodes is an error.
    pub fn load_instance(&mut self, options: &ProgramOptions) -> Option<Loaded> {
        let loaded = self.load(options)?;
        if loaded.program.nodes.is_empty() { self.reject(no_nodes()) } else { Some(loaded) }
    }

    /// Returns the search statistics, the time and the memory so far.
    pub fn statistics(&self, figures: &SearchStatistics) -> Statistics {
        Statistics {
            states: figures.states,
            transitions: figures.transitions,
            local_steps: figures.local_steps,
            schedules: figures.components,
            duplicates: figures.duplicates,
            solver_calls: figures.solver_calls,
            wall_seconds: self.started.elapsed().as_secs_f64(),
            peak_bytes: machine::peak_resident().unwrap_or_else(self.meter.peak),
        }
    }

    /// Prints text for people on standard output. Returns `exit`, or [`Exit::Wrong`] if printing fails.
    pub fn print(&mut self, text: &str, exit: Exit) -> Exit {
        self.print_exactly(&escape::terminal(text), exit)
    }

    /// Prints text for other programs, such as a program or a picture, without changes. On a terminal, hidden
    /// characters are escaped.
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

    /// Replaces a file as a whole. If that fails, leaves the old file, reports the error and returns `false`.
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

/// Applies the values of `--valuation` to the program, if there are any.
fn valued(read: Read, options: &ProgramOptions) -> Read {
    let Some(text) = &options.reading.valuation else { return read };
    let wrong = |read: Read, findings: Vec<Diagnostic>| {
        let diagnostics = read.diagnostics.into_iter().filter(|finding| finding.code != codes::VALUES_NEEDED);
        Read { program: None, diagnostics: diagnostics.chain(findings).collect(), open: None, ..read }
    };
    match &read.open {
        Some(open) => match open.valuation(text) {
            Ok(valuation) => {
                let of_program =
                    read.diagnostics.iter().filter(|finding| finding.code != codes::VALUES_NEEDED).cloned();
                let mut valued = open.with(&valuation);
                if let Some(excluded) =
                    valued.program.as_ref().and_then(|(program, _)| semantics::assumptions::broken(program))
                {
                    (valued.program, valued.diagnostics) = (None, vec![excluded]);
                }
                Read { diagnostics: of_program.chain(valued.diagnostics).collect(), ..valued }
            }
            Err(findings) => wrong(read, findings),
        },
        None if read.program.is_some() => {
            let finding = Diagnostic::new(codes::BAD_VALUATION, "`--valuation`: the program has no unknowns");
            wrong(
                read,
                vec![finding.help("remove `--valuation`, and write the values into any other program that needs them")],
            )
        }
        None => read,
    }
}

/// Returns the text of a JSON object.
pub fn json_text(object: &impl Serialize) -> String {
    escape::json(&serde_json::to_string_pretty(object).expect("strings, numbers and lists are always JSON")) + "\n"
}

/// Returns the error for a network without nodes.
pub fn no_nodes() -> Diagnostic {
    Diagnostic::new(codes::NO_NODES, "the network has no nodes, so there is nothing to run")
        .help("declare nodes in the program, `nodes a, b;`, or on the command line, `--nodes a,b`")
}
