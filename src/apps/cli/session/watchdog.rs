//! Ends a command that exceeds its limits and does not stop by itself.
//!
//! Long computations check their budget, stop in time, and report what they found. Some steps
//! cannot check: reading a pipe, a Z3 query, drawing a large answer. The watchdog is the
//! safety net for these steps. It is a thread that prints the answer so far and ends the process.
//!
//! The command holds the lock of [`OutputState`] while it writes an answer or a file, and so does
//! the watchdog. So no answer is cut or printed twice, unless its reader stalls. Both would then
//! wait forever, which is why the thread that watches the limits never takes that lock, and never
//! writes. It leaves the answer to a second thread, and ends the process if a write is stuck.

use crate::commands::{Exit, MemoryMeter};
use crate::session::console::Verbosity;
use crate::session::format::{Format, OutputRequest};
use crate::session::{console, json_text, memory, progress};
use dedalus::diagnostic::codes;
use dedalus::escape;
use questions::check::sizes::SizeSweep;
use questions::json::{DiagnosticObject, Refusal, SizesObject, Statistics};
use questions::report::Report;
use questions::view::advice;
use questions::{sarif, view};
use render::document::Headline;
use render::style::{Style, Tone};
use render::terminal;
use search::checkpoint::Checkpoints;
use semantics::budget::Bound;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

/// How long a command may take to stop by itself after the time limit or a signal.
const GRACE_PERIOD: Duration = Duration::from_millis(700);

/// How long a write may wait for its reader after the [`GRACE_PERIOD`].
const WRITE_TIMEOUT: Duration = Duration::from_millis(200);

/// The limits that the watchdog enforces.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct WatchedLimits {
    /// The time at which the command must end (`--timeout`).
    pub deadline: Option<Instant>,
    /// The maximum number of bytes (`--max-memory`).
    pub max_memory: Option<usize>,
}

/// The output of a command so far.
#[derive(Debug, Default)]
pub struct OutputState {
    /// The file that the search is saved to (`--checkpoint`).
    pub checkpoints: Option<Checkpoints>,
    /// The diagnostics that are already reported.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The latest report with a verdict. At first it has only its headline, because the details may
    /// take a long time.
    pub latest: Option<Report<Value>>,
    /// The goals that are decided so far, while there is no verdict. A report names the limit that
    /// ended the command, so one is prepared for each limit. Their texts lack the statistics.
    pub undecided: BTreeMap<Bound, Report<Value>>,
    /// The goals that are being decided, as the progress names them.
    pub open_goals: Option<String>,
    /// The lines with which the progress of `prove` shows where its first attempt has failed.
    pub first_obstacle: Vec<String>,
    /// Whether the progress has said that a counter keeps growing.
    pub has_noted_growth: bool,
    /// The size that is being checked, if `--const` has a range.
    pub sizes: Option<SizeSweep>,
    /// The exit code of the answer, once the answer is printed.
    pub printed_exit: Option<Exit>,
}

impl OutputState {
    /// Returns `exit`, or [`Exit::Invalid`] if a warning was denied and the command was not
    /// interrupted.
    pub(crate) fn unless_denied(&self, exit: Exit) -> Exit {
        let is_denied =
            self.diagnostics.iter().any(|diagnostic| diagnostic.code == codes::DENIED.0);
        if is_denied && exit != Exit::Interrupted { Exit::Invalid } else { exit }
    }
}

/// The thread that watches a command.
#[derive(Debug)]
pub(super) struct Watchdog {
    /// How to print the answer.
    pub request: OutputRequest,
    /// The limits, which the command sets.
    pub limits: Arc<Mutex<WatchedLimits>>,
    /// The output state, which the command shares.
    pub output: Arc<Mutex<OutputState>>,
    /// Set by a signal. The computations check it.
    pub interrupted: Arc<AtomicBool>,
    /// Set when the watchdog starts to end the process. From then on, a signal ends it immediately.
    pub ending: Arc<AtomicBool>,
    /// When the command started.
    pub started: Instant,
    /// Measures the memory.
    pub meter: MemoryMeter,
    /// How to write text.
    pub style: Style,
    /// How much text to write.
    pub verbosity: Verbosity,
}

/// Locks what a command shares with the watchdog.
pub(super) fn lock<T>(shared: &Mutex<T>) -> MutexGuard<'_, T> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Watchdog {
    /// Starts the thread. If the system cannot create it, only the computations check the limits.
    pub(super) fn start(self) {
        let watchdog = Arc::new(self);
        let _ = thread::Builder::new().name("watchdog".to_string()).spawn(|| watchdog.watch());
    }

    fn watch(self: Arc<Self>) {
        let mut interrupted_at = None;
        loop {
            if interrupted_at.is_none() && self.interrupted.load(Ordering::Relaxed) {
                interrupted_at = Some(Instant::now());
            }
            let WatchedLimits { deadline, max_memory } = *lock(&self.limits);

            for (reached_at, bound) in [(interrupted_at, Bound::Interrupt), (deadline, Bound::Time)]
            {
                if let Some(overdue_at) = reached_at.and_then(|at| at.checked_add(GRACE_PERIOD))
                    && Instant::now() >= overdue_at
                {
                    self.begin_to_end(bound);
                    exit_if_stalled(overdue_at, bound);
                }
            }

            let max_memory = max_memory.map_or(usize::MAX, memory::watchdog_threshold);
            let used_memory = questions::memory::resident_bytes().unwrap_or_else(self.meter.used);
            if used_memory > max_memory {
                self.begin_to_end(Bound::Memory);
            }

            // Check again before the command can have used up the remaining memory.
            let free_memory = max_memory.saturating_sub(used_memory);
            thread::sleep(memory::time_until_next_reading(free_memory));
        }
    }

    /// Starts the thread that ends the process, unless it has been started before.
    fn begin_to_end(self: &Arc<Self>, bound: Bound) {
        if self.ending.swap(true, Ordering::Relaxed) {
            return;
        }
        let watchdog = self.clone();
        if thread::Builder::new().spawn(move || watchdog.end_process(bound)).is_err() {
            self.end_process(bound);
        }
    }

    /// Prints an answer if there is none yet, and ends the process.
    fn end_process(&self, bound: Bound) -> ! {
        // The lock is held until the process ends, so the command prints nothing after this answer.
        let output = lock(&self.output);
        // A write without the lock, such as that of a warning, does not hold up this answer.
        console::forget_pending_writes();
        if let Some(checkpoints) = &output.checkpoints {
            checkpoints.wait();
        }
        let answer_exit = match output.printed_exit {
            Some(exit) => exit,
            None => self.print_answer(bound, &output),
        };

        // A counterexample stands even if the command is interrupted.
        let is_interrupted = bound == Bound::Interrupt && answer_exit != Exit::No;
        exit_now(if is_interrupted { Exit::Interrupted } else { output.unless_denied(answer_exit) })
    }

    /// Prints the best report that the command has prepared, and returns its exit code.
    fn print_answer(&self, bound: Bound, output: &OutputState) -> Exit {
        console::erase_progress();

        // If standard output is reserved for a picture or a program, the verdict must not go there.
        let OutputRequest { command, format, output_file, is_follower, .. } = &self.request;
        let is_stdout_reserved =
            command == "fmt" || !matches!(format, Format::Text | Format::Json | Format::Sarif);
        let format =
            if is_stdout_reserved || output_file.is_some() { Format::Text } else { *format };
        let (text, exit) = match format {
            Format::Json => self.render_json(bound, output),
            Format::Sarif => render_sarif(&self.request.files, bound, output),
            _ => self.render_text(bound, output),
        };

        if *is_follower {
            let why = advice::meaning(bound);
            console::write_stderr(&format!(
                "watershed: this process leaves the search, because {why}\n"
            ));
        } else if is_stdout_reserved {
            console::write_stderr(&text);
        } else {
            let _ = console::write_stdout(&text);
        }
        exit
    }

    fn statistics(&self) -> Statistics {
        questions::memory::statistics(&progress::latest_statistics(), self.started, self.meter.peak)
    }

    fn render_json(&self, bound: Bound, output: &OutputState) -> (String, Exit) {
        if let Some(latest) = output.latest.as_ref().filter(|latest| !latest.details.is_null()) {
            return (json_text(latest), latest.exit);
        }

        let details = match output.undecided.get(&bound) {
            Some(undecided) => undecided.details.clone(),
            None => {
                let sizes = output.sizes.as_ref().map(SizesObject::stopped);
                let refusal = Refusal::inconclusive(bound, self.request.files.clone());
                serde_json::json!(Refusal { sizes, ..refusal })
            }
        };
        let diagnostics = output.diagnostics.clone();
        let report = Report::new(&self.request.command, details, diagnostics, self.statistics());
        (json_text(&report), report.exit)
    }

    /// Unlike the other formats, text can show a verdict without its details.
    fn render_text(&self, bound: Bound, output: &OutputState) -> (String, Exit) {
        let exit = output.latest.as_ref().map_or(Exit::Inconclusive, |latest| latest.exit);
        let is_undecided = matches!(exit, Exit::Inconclusive | Exit::Interrupted);
        let why = advice::meaning(bound);

        let mut text = match (&output.latest, output.undecided.get(&bound)) {
            (Some(latest), _) if !latest.text.is_empty() => {
                return (escape::terminal(&latest.text).to_string(), exit);
            }
            (_, Some(undecided)) if is_undecided => escape::terminal(&undecided.text).to_string(),
            (Some(latest), _) => {
                let headline = terminal::headline(&latest.headline, self.style);
                format!("{headline}  The details are missing, because {why}.\n")
            }
            (None, _) => {
                let mut meaning = advice::no_answer(bound, why);
                if let Some(sizes) = &output.sizes {
                    meaning = sizes.qualify(&meaning);
                }
                terminal::headline(&Headline::new("inconclusive", Tone::Open, meaning), self.style)
            }
        };

        if self.verbosity > Verbosity::Quiet {
            text += &view::statistics(&self.statistics(), Some(&progress::latest_statistics()));
            text.push('\n');
        }
        (text, exit)
    }
}

fn render_sarif(files: &[String], bound: Bound, output: &OutputState) -> (String, Exit) {
    if let Some(latest) = output.latest.as_ref().filter(|latest| !latest.text.is_empty()) {
        return (latest.text.clone(), latest.exit);
    }
    let finding = sarif::limit_finding(bound).at_size(output.sizes.as_ref());
    (json_text(&sarif::log(files, &output.diagnostics, vec![finding])), Exit::Inconclusive)
}

/// Ends the process if a write has waited for [`WRITE_TIMEOUT`] since the command became overdue.
/// The output is then incomplete, so the exit code is that of the limit, whatever the verdict.
fn exit_if_stalled(overdue_at: Instant, bound: Bound) {
    if let Some(start) = console::oldest_pending_write()
        && start.max(overdue_at).elapsed() >= WRITE_TIMEOUT
    {
        exit_now(Exit::at_limit(bound));
    }
}

/// Ends the process without running exit handlers, because those of Z3 must not run while another
/// thread uses Z3.
fn exit_now(exit: Exit) -> ! {
    signal_hook::low_level::exit(i32::from(exit.code()))
}
