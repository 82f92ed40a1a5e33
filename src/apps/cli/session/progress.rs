//! Shows the progress of a long search on standard error. A terminal gets one line that is redrawn,
//! and a file or a pipe gets a new line now and then.

use crate::session::watchdog::{self, OutputState};
use crate::session::{Session, console};
use classifier::infinite::{self, Counter};
use dedalus::escape;
use dedalus::program::Program;
use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressStyle};
use itertools::Itertools as _;
use render::words::show_bytes;
use search::explore::SearchProgress;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;
use verify::Goal;
use verify::effort::work_so_far;
use verify::read::AnalyzedProgram;
use verify::statistics::SearchStatistics;

/// A line that shows the progress of a search. Dropping it removes the line from a terminal.
#[derive(Debug)]
pub(crate) struct ProgressLine {
    is_visible: bool,
    /// Hidden unless standard error is a terminal.
    bar: ProgressBar,
    /// The name of the command, which stands in for its goals if it names none.
    command: String,
    output: Arc<Mutex<OutputState>>,
    used_memory: fn() -> usize,
    /// When the line was last shown, on the clock of `bar`.
    shown_at: Duration,
    /// The number of states at that time.
    shown_states: usize,
}

const REDRAW_INTERVAL: Duration = Duration::from_millis(500);

// Without a terminal, the time between two lines doubles from the first of these to the second.
const MIN_PRINT_INTERVAL: Duration = Duration::from_secs(10);
const MAX_PRINT_INTERVAL: Duration = Duration::from_secs(60);

// The counts of the latest update. They are global so that the watchdog's thread can read them.
static LATEST_STATES: AtomicUsize = AtomicUsize::new(0);
static LATEST_TRANSITIONS: AtomicUsize = AtomicUsize::new(0);

/// Notes the progress of a search for [`latest_statistics`], without showing it.
pub(crate) fn record(progress: SearchProgress) {
    LATEST_STATES.store(progress.states, Ordering::Relaxed);
    LATEST_TRANSITIONS.store(progress.transitions, Ordering::Relaxed);
}

/// Returns the numbers of states and transitions that a search of this process has last reported.
pub(crate) fn latest_statistics() -> SearchStatistics {
    let states = LATEST_STATES.load(Ordering::Relaxed);
    let transitions = LATEST_TRANSITIONS.load(Ordering::Relaxed);
    let searches = if states > 0 { 1 } else { 0 };
    SearchStatistics { states, transitions, searches, ..SearchStatistics::default() }
}

/// Names the first of some goals, and counts the others. Returns `None` if there are none.
pub(crate) fn describe_goals(
    program: &Program,
    mut goals: impl Iterator<Item = Goal>,
) -> Option<String> {
    let first = match goals.next()? {
        Goal::Outcome => "confluence".to_string(),
        Goal::Property(index) => {
            format!("`{}`", escape::line(&program.show_property(&program.properties[index])))
        }
    };
    match goals.count() {
        0 => Some(first),
        others => Some(format!("{first} and {others} more")),
    }
}

/// Returns the note that a counter keeps growing, unless an `// allow:` comment silences its
/// warning.
pub(crate) fn describe_growth(model: &AnalyzedProgram, counter: &Counter) -> Option<String> {
    let AnalyzedProgram { sources, program, .. } = model;
    let warning = infinite::warning(program, counter);
    if sources.silences(&warning) {
        return None;
    }

    let (relation, column) = counter.column;
    let column = program.show_column(relation, column);
    let place = sources.file_and_line(program.rules[counter.rule].head.span);
    Some(format!(
        "watershed: the search may never end, because {column} keeps growing ({}): \
         add a guard such as `N < 10` at {place}, or set `--max-states`\n",
        warning.code.0
    ))
}

impl ProgressLine {
    /// Creates a progress line, which shows nothing unless `is_visible`.
    pub(crate) fn new(is_visible: bool, session: &Session) -> Self {
        let target = if is_visible {
            ProgressDrawTarget::stderr_with_hz(5)
        } else {
            ProgressDrawTarget::hidden()
        };
        let style = ProgressStyle::with_template("{spinner} {msg}").expect("the template is valid");
        ProgressLine {
            is_visible,
            bar: ProgressBar::with_draw_target(None, target).with_style(style),
            command: session.request.command.clone(),
            output: session.output.clone(),
            used_memory: session.meter.used,
            shown_at: Duration::ZERO,
            shown_states: 0,
        }
    }

    /// Records the progress, and shows it if it is time to.
    pub(crate) fn update(&mut self, progress: SearchProgress) {
        record(progress);
        if let Some(text) = self.text_if_due(progress, self.bar.elapsed()) {
            self.show(text);
        }
    }

    /// Like [`Self::update`], for a command that executes runs instead of searching.
    pub(crate) fn update_runs(&mut self, runs: usize, steps: usize) {
        let now = self.bar.elapsed();
        if self.is_due(now) {
            self.shown_at = now;
            let [runs, steps] = [runs, steps].map(|count| HumanCount(count as u64));
            self.show(format!(
                "`{}`: {runs} runs, {steps} steps, {} s",
                self.command,
                now.as_secs()
            ));
        }
    }

    /// Shows how much of its `total` work `prove` has used. This takes a thread, because a single
    /// query can last for seconds.
    pub(crate) fn during_proof<T>(mut self, total: u64, prove: impl FnOnce() -> T) -> T {
        let (running, ended) = mpsc::channel::<()>();
        let keep_showing = move || {
            let mut transitions = 0;
            while ended.recv_timeout(REDRAW_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                // The count drops when a search starts over.
                transitions = transitions.max(latest_statistics().transitions);
                let percent = (100 * work_so_far(transitions) / total.max(1)).min(100);
                let now = self.bar.elapsed();
                if self.is_due(now) {
                    self.shown_at = now;
                    self.show(self.describe_proof(percent, now));
                }
            }
        };
        thread::scope(|scope| {
            // If the system has no thread to spare, the proof goes on in silence.
            let _ = thread::Builder::new().spawn_scoped(scope, keep_showing);
            let result = prove();
            drop(running);
            result
        })
    }

    fn describe_proof(&self, percent: u64, now: Duration) -> String {
        let memory = show_bytes((self.used_memory)());
        let seconds = now.as_secs();
        let line =
            format!("{}: {percent}% of the effort used, {memory}, {seconds} s", self.subject());
        // A log would repeat the obstacle with each line.
        if self.bar.is_hidden() {
            return line;
        }
        let obstacle = watchdog::lock(&self.output).first_obstacle.clone();
        std::iter::once(line).chain(obstacle).join("\n")
    }

    fn subject(&self) -> String {
        let goals = watchdog::lock(&self.output).open_goals.clone();
        goals.unwrap_or_else(|| format!("`{}`", self.command))
    }

    fn is_due(&self, now: Duration) -> bool {
        let interval = if self.bar.is_hidden() {
            self.shown_at.clamp(MIN_PRINT_INTERVAL, MAX_PRINT_INTERVAL)
        } else {
            REDRAW_INTERVAL
        };
        self.is_visible && now >= self.shown_at + interval
    }

    fn show(&self, text: String) {
        if self.bar.is_hidden() {
            console::write_stderr(&format!("watershed: working on {text}\n"));
        } else {
            self.bar.set_message(text);
            self.bar.tick();
        }
    }

    /// Returns the text to show at the time `now`, unless the previous one is recent enough.
    fn text_if_due(&mut self, progress: SearchProgress, now: Duration) -> Option<String> {
        if !self.is_due(now) {
            return None;
        }

        let text = self.describe(progress, now);
        self.shown_at = now;
        self.shown_states = progress.states;
        Some(text)
    }

    fn describe(&self, progress: SearchProgress, now: Duration) -> String {
        // The count drops when a search starts over.
        let new_states = progress.states.checked_sub(self.shown_states).unwrap_or(progress.states);
        let rate = new_states as f64 / (now - self.shown_at).as_secs_f64();

        let violation = if progress.violates_invariant {
            "; a violation was found, and Ctrl-C shows it"
        } else {
            ""
        };
        format!(
            "{}: {} states ({}/s), {} queued, {}, {} s{violation}",
            self.subject(),
            HumanCount(progress.states as u64),
            HumanCount(rate as u64),
            HumanCount((progress.states - progress.expanded) as u64),
            show_bytes((self.used_memory)()),
            now.as_secs()
        )
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::MemoryMeter;
    use crate::session::console::{Color, Verbosity};

    /// Returns what a pipe gets in 200 seconds, if the search has `seconds²` states.
    fn printed(is_visible: bool) -> Vec<String> {
        let meter = MemoryMeter { used: || 3 << 20, peak: || 0 };
        let session = Session::new(Color::Never, Verbosity::Normal, meter);
        let program = support::load::program("nodes a; never bad; go(#a)@1; bad() :- go();");
        session.set_open_goals(&program, [Goal::Property(0), Goal::Outcome].into_iter());

        let mut line = ProgressLine::new(is_visible, &session);
        line.bar = ProgressBar::hidden();
        let text_at = |seconds: usize| {
            let states = seconds * seconds;
            let progress = SearchProgress { states, expanded: seconds, ..Default::default() };
            line.text_if_due(progress, Duration::from_secs(seconds as u64))
        };
        (0..200).filter_map(text_at).collect()
    }

    #[test]
    fn a_pipe_gets_the_goal_the_rate_and_the_memory_now_and_then() {
        let expected = [
            "`never bad` and 1 more: 100 states (10/s), 90 queued, 3.0 MiB, 10 s",
            "`never bad` and 1 more: 400 states (30/s), 380 queued, 3.0 MiB, 20 s",
            "`never bad` and 1 more: 1,600 states (60/s), 1,560 queued, 3.0 MiB, 40 s",
            "`never bad` and 1 more: 6,400 states (120/s), 6,320 queued, 3.0 MiB, 80 s",
            "`never bad` and 1 more: 19,600 states (220/s), 19,460 queued, 3.0 MiB, 140 s",
        ];
        assert_eq!(printed(true), expected);
        assert!(printed(false).is_empty());
    }
}
