//! Ends a command that exceeds its limits and does not stop by itself.
//!
//! Long computations check their budget, stop in time, and report what they found. Some steps
//! cannot check: reading a pipe, a question inside Z3, drawing a large answer. The watchdog is the
//! safety net for these steps. It is a thread that prints the answer so far and ends the process.
//!
//! The command holds the lock of [`Output`] while it writes an answer or a file, and so does the
//! watchdog. So no output is cut or printed twice.
#![expect(clippy::disallowed_methods, reason = "the watchdog prints when a command does not")]

use crate::commands::{Exit, Meter};
use crate::session::console::Verbosity;
use crate::session::format::{Format, Request};
use crate::session::{console, json_text, progress};
use dedalus::diagnostic::codes;
use report::document::Headline;
use report::style::{Style, Tone};
use report::terminal;
use search::checkpoint::Checkpoints;
use semantics::budget::Bound;
use std::collections::BTreeMap;
use std::io::IsTerminal as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError};
use std::thread;
use std::time::{Duration, Instant};
use verify::statistics::SearchStatistics;
use watershed::check::sizes::Sizes;
use watershed::json::{DiagnosticObject, Refusal, SizesObject};
use watershed::view::advice;
use watershed::{machine, sarif, view};

/// How long a command may take to stop by itself after the time limit or a signal.
const GRACE: Duration = Duration::from_millis(700);

/// How long the watchdog waits after a signal if a command cannot finish writing, because nobody
/// reads its output.
const WRITE_TIMEOUT: Duration = Duration::from_millis(200);

/// The maximum time between two checks.
const PAUSE: Duration = Duration::from_millis(50);

/// The maximum speed at which a process can allocate memory, in bytes per second.
const FASTEST: f64 = 4e9;

/// The minimum limit that the watchdog enforces, in bytes, because the process itself needs this
/// much. Computations still respect a smaller limit.
const LEAST_MEMORY: usize = 96 << 20;

/// The limits of a command, and its output so far.
#[derive(Debug, Default)]
pub struct Output {
    /// The time at which the command must end (`--timeout`).
    pub deadline: Option<Instant>,
    /// The maximum number of bytes (`--max-memory`).
    pub max_memory: Option<usize>,
    /// The file that the search is saved to (`--checkpoint`).
    pub checkpoints: Option<Checkpoints>,
    /// The diagnostics that are already reported.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The line with the verdict, and its exit code, as soon as the verdict is known. Writing the
    /// details may still take a long time.
    pub headline: Option<(String, Exit)>,
    /// The whole answer in the requested format, once its verdict is known and other work goes on.
    pub fallback: Option<String>,
    /// Before there is a verdict: the goals that are decided so far, in one version for each limit.
    pub partial: BTreeMap<Bound, PartialAnswer>,
    /// The size that is being checked, if `--const` has a range.
    pub sizes: Option<Sizes>,
    /// The exit code of the answer, once the answer is printed.
    pub answered: Option<Exit>,
}

/// An inconclusive answer, to which the watchdog adds the statistics at the time when it ends the
/// command.
#[derive(Debug)]
pub struct PartialAnswer {
    /// The text for a terminal, without its last line.
    pub text: String,
    /// The JSON object, if the command line asks for one.
    pub object: Option<serde_json::Value>,
}

impl Output {
    /// Returns `exit`, or [`Exit::Wrong`] if a warning was denied and the command was not
    /// interrupted.
    pub fn unless_denied(&self, exit: Exit) -> Exit {
        let is_denied = self.diagnostics.iter().any(|finding| finding.code == codes::DENIED.0);
        if is_denied && exit != Exit::Interrupted { Exit::Wrong } else { exit }
    }
}

/// The thread that watches a command.
#[derive(Debug)]
pub struct Watchdog {
    /// The command line of the command.
    pub request: Request,
    /// The output state, which the command shares.
    pub output: Arc<Mutex<Output>>,
    /// Set by a signal. The computations check it.
    pub interrupted: Arc<AtomicBool>,
    /// Set when the watchdog starts to end the process. From then on, a signal ends it immediately.
    pub ending: Arc<AtomicBool>,
    /// When the command started.
    pub started: Instant,
    /// Measures the allocated memory.
    pub meter: Meter,
    /// How to write text.
    pub style: Style,
    /// How much text to write.
    pub verbosity: Verbosity,
}

/// Locks the output of a command.
pub fn lock(output: &Mutex<Output>) -> MutexGuard<'_, Output> {
    output.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Watchdog {
    /// Starts the thread. If the system cannot create it, only the computations check the limits.
    pub fn start(self) {
        let _ = thread::Builder::new().name("watchdog".to_string()).spawn(move || self.watch());
    }

    fn watch(self) {
        let mut interrupted: Option<Instant> = None;
        loop {
            if interrupted.is_none() && self.interrupted.load(Ordering::Relaxed) {
                interrupted = Some(Instant::now());
            }
            let (deadline, most) = {
                let output = lock(&self.output);
                (
                    output.deadline,
                    output.max_memory.map_or(usize::MAX, |most| most.max(LEAST_MEMORY)),
                )
            };
            let used = machine::resident().unwrap_or_else(self.meter.allocated);
            let is_over =
                |since: Option<Instant>| since.is_some_and(|since| since.elapsed() >= GRACE);
            if is_over(interrupted) {
                self.end(Bound::Interrupt);
            } else if is_over(deadline) {
                self.end(Bound::Time);
            } else if used > most {
                self.end(Bound::Memory);
            }
            let soonest = Duration::from_secs_f64(most.saturating_sub(used) as f64 / FASTEST);
            thread::sleep(soonest.clamp(Duration::from_millis(1), PAUSE));
        }
    }

    /// Prints an answer if there is none yet, and ends the process.
    ///
    /// Exit handlers do not run. Those of Z3 must not run while another thread uses Z3.
    fn end(&self, bound: Bound) -> ! {
        self.ending.store(true, Ordering::Relaxed);
        let output = self.lock_soon(bound);
        if let Some(checkpoints) = output.as_ref().and_then(|output| output.checkpoints.as_ref()) {
            checkpoints.wait();
        }
        // The lock is held until the process ends, so the command prints nothing after this answer.
        let answered = output
            .as_ref()
            .and_then(|output| output.answered.or_else(|| self.answer(bound, output)));
        let exit = match bound {
            Bound::Interrupt if answered != Some(Exit::No) => Exit::Interrupted,
            _ => answered.unwrap_or(Exit::Inconclusive),
        };
        let exit = output.as_ref().map_or(exit, |output| output.unless_denied(exit));
        signal_hook::low_level::exit(i32::from(exit.code()))
    }

    /// Waits until the command writes nothing. After a signal, gives up after [`WRITE_TIMEOUT`],
    /// because nobody may read the output.
    fn lock_soon(&self, bound: Bound) -> Option<MutexGuard<'_, Output>> {
        let start = Instant::now();
        loop {
            match self.output.try_lock() {
                Ok(output) => return Some(output),
                Err(TryLockError::Poisoned(poisoned)) => return Some(poisoned.into_inner()),
                Err(TryLockError::WouldBlock)
                    if bound == Bound::Interrupt && start.elapsed() > WRITE_TIMEOUT =>
                {
                    return None;
                }
                Err(TryLockError::WouldBlock) => thread::sleep(Duration::from_millis(5)),
            }
        }
    }

    /// Prints an `inconclusive` answer, or the verdict if it is already known. Returns the exit
    /// code of a known verdict.
    fn answer(
        &self,
        bound: Bound,
        Output { diagnostics, headline, fallback, partial, sizes, .. }: &Output,
    ) -> Option<Exit> {
        let Request { command, files, format, output_file, is_silent, .. } = &self.request;
        // Standard output is for a picture or a program then, and not for the verdict.
        let draws =
            command == "fmt" || !matches!(format, Format::Text | Format::Json | Format::Sarif);
        let format = if draws || output_file.is_some() { Format::Text } else { *format };
        if std::io::stderr().is_terminal() {
            // Remove the line that shows the progress of the search.
            console::write_stderr("\r\u{1b}[2K");
        }
        if let Some((text, (_, exit))) = fallback.as_ref().zip(headline.as_ref()) {
            let _ = console::write_stdout(text);
            return Some(*exit);
        }
        let [states, transitions] = progress::latest();
        let search = SearchStatistics {
            states,
            transitions,
            searches: (states > 0).into(),
            ..Default::default()
        };
        let statistics = machine::statistics(&search, self.started, self.meter.peak);
        let why = advice::meaning(bound);
        let known = headline.as_ref().filter(|_| format == Format::Text);
        let partial = partial.get(&bound);
        let text = match format {
            Format::Json => match partial.and_then(|partial| partial.object.clone()) {
                Some(mut object) => {
                    object["statistics"] = serde_json::json!(statistics);
                    self.request.json(object)
                }
                None => {
                    let refusal = Refusal::inconclusive(
                        bound,
                        files.clone(),
                        diagnostics.clone(),
                        statistics,
                    );
                    self.request.json(Refusal {
                        sizes: sizes.as_ref().map(SizesObject::stopped),
                        ..refusal
                    })
                }
            },
            Format::Sarif => json_text(&sarif::log(
                diagnostics,
                vec![sarif::of_bound(bound).at_size(sizes.as_ref())],
            )),
            _ => {
                let headline = match (known, partial) {
                    (None | Some((_, Exit::Inconclusive | Exit::Interrupted)), Some(partial)) => {
                        partial.text.clone()
                    }
                    (Some((known, _)), _) => {
                        format!("{known}  The details are missing, because {why}.\n")
                    }
                    (None, None) => {
                        let mut no_answer = Headline::new(
                            "inconclusive",
                            Tone::Open,
                            advice::no_answer(bound, why),
                        );
                        if let Some(sizes) = sizes {
                            no_answer.meaning = sizes.qualify(&no_answer.meaning);
                        }
                        terminal::headline(&no_answer, self.style)
                    }
                };
                match self.verbosity {
                    Verbosity::Quiet => headline,
                    _ => format!("{headline}{}\n", view::statistics(&statistics, Some(&search))),
                }
            }
        };
        if *is_silent {
            console::write_stderr(&format!(
                "watershed: this process leaves the search, because {why}\n"
            ));
        } else if draws && format == Format::Text {
            console::write_stderr(&text);
        } else {
            let _ = console::write_stdout(&text);
        }
        known.map(|(_, exit)| *exit)
    }
}
