//! One invocation of the tool: its options, its terminal, and the limits of its process.

pub(crate) mod checkpoint;
pub(crate) mod cluster;
pub(crate) mod console;
pub(crate) mod format;
pub(crate) mod limits;
pub(crate) mod logging;
pub(crate) mod memory;
pub(crate) mod options;
pub mod outputs;
pub(crate) mod panics;
mod progress;
pub(crate) mod quantity;
mod signals;
pub(crate) mod spelling;
mod terminal;
pub(crate) mod usage;
mod watchdog;

use crate::commands::MemoryMeter;
use console::Color;
use options::ProgramOptions;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use terminal::Terminal;
use watchdog::Watchdog;
use watershed::commands::Command;
use watershed::session::{Request, Session};
use watershed::settings::{QuestionLimits, Settings};
use watershed::{Error, Exit};

/// The state of one invocation.
#[derive(Debug)]
pub(crate) struct Invocation {
    /// The library's side, which has the output options and the diagnostics so far.
    pub session: Session,
    /// The host of that session.
    pub terminal: Arc<Terminal>,
    /// Whether another process of a distributed search prints the answer.
    pub is_follower: bool,
    meter: MemoryMeter,
    /// Set by the first signal.
    interrupted: Arc<AtomicBool>,
    /// The limit that the *watchdog* enforces: the thread that prints the answer so far and ends
    /// the process if the command overruns a limit.
    max_memory: Arc<AtomicUsize>,
}

impl Invocation {
    /// Creates an invocation that starts now.
    pub(crate) fn new(request: Request, color: Color, meter: MemoryMeter) -> Self {
        let terminal = Arc::new(Terminal::new(&request, color, meter.used));
        let request = Request { wants_interim: true, peak_memory: Some(meter.peak), ..request };
        Invocation {
            session: Session::new(request, terminal.clone()),
            terminal,
            is_follower: false,
            meter,
            interrupted: Arc::default(),
            max_memory: Arc::new(AtomicUsize::new(usize::MAX)),
        }
    }

    /// Starts to handle signals and limits. The first signal interrupts the command, and the
    /// watchdog ends one that does not stop by itself.
    pub(crate) fn start_watchdog(&self) {
        let ending = Arc::default();
        signals::listen(&self.interrupted, &ending);
        let watchdog = Watchdog {
            session: self.session.clone(),
            terminal: self.terminal.clone(),
            is_follower: self.is_follower,
            max_memory: self.max_memory.clone(),
            used_memory: self.meter.used,
            interrupted: self.interrupted.clone(),
            ending,
        };
        watchdog.start();
    }

    /// Completes the limits with signals and the memory of this process. The watchdog enforces
    /// them from now on, so they include the wait for a pipe.
    pub(crate) fn limit(&self, limits: QuestionLimits) -> QuestionLimits {
        let default = || {
            let total = watershed::memory::memory_limit();
            total.map_or(usize::MAX, |total| (total / 4 * 3).max(memory::MIN_LIMIT))
        };
        let max_memory = limits.max_memory.unwrap_or_else(default);
        self.max_memory.store(max_memory, Ordering::Relaxed);
        memory::set_limit(max_memory);
        self.session.budget(&limits);

        QuestionLimits {
            max_memory: Some(memory::computation_threshold(max_memory)),
            allocated: Some(self.meter.used),
            interrupted: self.interrupted.clone(),
            ..limits
        }
    }

    /// Returns the settings for the program that these options name. The next steps of the answer
    /// will name it in the same way.
    pub(crate) fn settings(&self, program: &ProgramOptions, limits: QuestionLimits) -> Settings {
        self.terminal.spelling().programs.push(program.clone());
        Settings { limits: self.limit(limits), ..program.settings() }
    }

    /// Runs a command of the library, whose answer goes to the terminal.
    pub(crate) fn ask(&self, command: impl Command, settings: Settings) -> Result<Exit, Error> {
        panics::watch(&self.session);
        Ok(self.session.ask(command, settings)?.exit)
    }
}
