//! Ends a command that exceeds its limits and does not stop by itself.
//!
//! Long computations check their budget, stop in time, and report what they found. Some steps
//! cannot check: reading a pipe, a Z3 query, drawing a large answer. The watchdog is the
//! safety net for these steps. It is a thread that prints the answer so far and ends the process.
//!
//! The command holds [a lock](Terminal::printed_exit) while it writes an answer or a file, and so
//! does the watchdog.
//! So no answer is cut or printed twice, unless its reader stalls. Both would then wait forever,
//! which is why the thread that watches the limits never takes that lock, and never writes. It
//! leaves the answer to a second thread, and ends the process if a write is stuck.

use super::terminal::Terminal;
use super::{console, memory};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::{Duration, Instant};
use watershed::Exit;
use watershed::session::{Bound, Format, Request, Session, describe_limit};

/// How long a command may take to stop by itself after the time limit or a signal.
const GRACE_PERIOD: Duration = Duration::from_millis(700);

/// How long a write may wait for its reader after the [`GRACE_PERIOD`].
const WRITE_TIMEOUT: Duration = Duration::from_millis(200);

/// The thread that watches a command.
#[derive(Debug)]
pub(super) struct Watchdog {
    /// The command, with its deadline and its answer so far.
    pub session: Session,
    pub terminal: Arc<Terminal>,
    /// Whether another process of a distributed search prints the answer.
    pub is_follower: bool,
    /// The maximum number of bytes (`--max-memory`).
    pub max_memory: Arc<AtomicUsize>,
    pub used_memory: fn() -> usize,
    /// Set by a signal. The computations check it.
    pub interrupted: Arc<AtomicBool>,
    /// Set when the watchdog starts to end the process. From then on, a signal ends it immediately.
    pub ending: Arc<AtomicBool>,
}

impl Watchdog {
    /// Starts the thread. If the system cannot create it, only the computations check the limits.
    pub(super) fn start(self) {
        let watchdog = Arc::new(self);
        let _ = thread::Builder::new().name("watchdog".to_string()).spawn(|| watchdog.watch());
    }

    fn watch(self: Arc<Self>) {
        let interim = self.session.interim();
        let mut interrupted_at = None;
        loop {
            if interrupted_at.is_none() && self.interrupted.load(Ordering::Relaxed) {
                interrupted_at = Some(Instant::now());
            }
            let deadline = interim.deadline();

            for (reached_at, bound) in [(interrupted_at, Bound::Interrupt), (deadline, Bound::Time)]
            {
                if let Some(overdue_at) = reached_at.and_then(|at| at.checked_add(GRACE_PERIOD))
                    && Instant::now() >= overdue_at
                {
                    self.begin_to_end(bound);
                    exit_if_stalled(overdue_at, bound);
                }
            }

            let max_memory = memory::watchdog_threshold(self.max_memory.load(Ordering::Relaxed));
            let used_memory = watershed::memory::resident_bytes().unwrap_or_else(self.used_memory);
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
        let printed_exit = self.terminal.printed_exit();
        // A write without the lock, such as that of a warning, does not hold up this answer.
        console::forget_pending_writes();
        self.session.interim().wait_for_checkpoint();
        let answer_exit = printed_exit.unwrap_or_else(|| self.print_answer(bound));

        // A counterexample stands even if the command is interrupted.
        let is_interrupted = bound == Bound::Interrupt && answer_exit != Exit::No;
        exit_now(if is_interrupted {
            Exit::Interrupted
        } else {
            self.session.unless_denied(answer_exit)
        })
    }

    /// Prints the answer so far, and returns its exit code.
    fn print_answer(&self, bound: Bound) -> Exit {
        console::erase_progress();
        let report = self.session.interim().report_at(bound);

        // If standard output is reserved for a picture or a program, the verdict must not go there.
        let Request { command, format, .. } = &self.session.request;
        let is_stdout_reserved =
            command == "fmt" || !matches!(format, Format::Text | Format::Json | Format::Sarif);
        if self.is_follower {
            let why = describe_limit(bound);
            console::write_stderr(&format!(
                "watershed: this process leaves the search, because {why}\n"
            ));
        } else if is_stdout_reserved {
            console::write_stderr(&report.text);
        } else {
            let _ = console::write_stdout(&report.text);
        }
        report.exit
    }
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
