//! Shows the progress of a long search on standard error. A terminal gets one line that is redrawn,
//! and a file or a pipe gets a new line now and then.

use super::terminal::lock;
use super::{console, logging};
use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressStyle};
use itertools::Itertools as _;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;
use watershed::Progress;
use watershed::session::{ProofMeter, SearchProgress, show_bytes};
use watershed::syntax::escape;

/// A line that shows the progress of a command.
#[derive(Debug)]
pub(super) struct ProgressLine {
    is_visible: bool,
    /// Hidden unless standard error is a terminal.
    bar: ProgressBar,
    /// The goals that are being decided, or else the name of the command.
    subject: String,
    /// Where the first attempt of `prove` has failed.
    obstacle: Vec<String>,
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

impl ProgressLine {
    /// Creates a progress line, which shows nothing unless `is_visible`.
    pub(super) fn new(is_visible: bool, command: &str, used_memory: fn() -> usize) -> Self {
        let target = ProgressDrawTarget::stderr_with_hz(5);
        let style = ProgressStyle::with_template("{spinner} {msg}").expect("the template is valid");
        ProgressLine {
            is_visible,
            bar: ProgressBar::with_draw_target(None, target).with_style(style),
            subject: format!("`{command}`"),
            obstacle: Vec::new(),
            used_memory,
            shown_at: Duration::ZERO,
            shown_states: 0,
        }
    }

    /// Records news from the command, and shows it if it is time to.
    pub(super) fn update(shared: &Arc<Mutex<Self>>, progress: Progress) {
        let mut line = lock(shared);
        let now = line.bar.elapsed();
        match progress {
            Progress::Goals(goals) => line.subject = goals,
            Progress::Obstacle(lines) => line.obstacle = lines,
            Progress::Note(text) => line.write_above(&text),
            Progress::Search(search) => {
                if let Some(text) = line.text_if_due(search, now) {
                    line.show(text, now);
                }
            }
            Progress::Runs { runs, steps } if line.is_due(now) => {
                let [runs, steps] = [runs, steps].map(|count| HumanCount(count as u64));
                let text =
                    format!("{}: {runs} runs, {steps} steps, {} s", line.subject, now.as_secs());
                line.show(text, now);
            }
            Progress::Proof(meter) => {
                // If the system has no thread to spare, the proof goes on in silence.
                let shared = shared.clone();
                let _ = thread::Builder::new().spawn(move || follow_proof(&shared, &meter));
            }
            _ => {}
        }
    }

    /// Writes to standard error without garbling the line.
    pub(super) fn write_above(&self, text: &str) {
        if self.is_drawn() {
            self.bar.suspend(|| console::write_stderr(text));
        } else {
            console::write_stderr(text);
        }
    }

    /// Removes the line from a terminal, and shows no more progress.
    pub(super) fn finish(&mut self) {
        if self.is_drawn() {
            self.bar.finish_and_clear();
        }
        self.is_visible = false;
    }

    fn is_drawn(&self) -> bool {
        self.is_visible && !self.shown_at.is_zero()
    }

    fn describe_proof(&self, percent: u64, now: Duration) -> String {
        let memory = show_bytes((self.used_memory)());
        let seconds = now.as_secs();
        let line =
            format!("{}: {percent}% of the effort used, {memory}, {seconds} s", self.subject);
        // A log would repeat the obstacle with each line.
        if self.bar.is_hidden() {
            return line;
        }
        std::iter::once(line).chain(self.obstacle.iter().map(|it| escape::line(it))).join("\n")
    }

    fn is_due(&self, now: Duration) -> bool {
        let interval = if self.bar.is_hidden() {
            self.shown_at.clamp(MIN_PRINT_INTERVAL, MAX_PRINT_INTERVAL)
        } else {
            REDRAW_INTERVAL
        };
        // Redrawing the line would garble the log, which is on standard error too.
        self.is_visible && now >= self.shown_at + interval && !logging::is_enabled()
    }

    fn show(&mut self, text: String, now: Duration) {
        self.shown_at = now;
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
            self.subject,
            HumanCount(progress.states as u64),
            HumanCount(rate as u64),
            HumanCount((progress.states - progress.expanded) as u64),
            show_bytes((self.used_memory)()),
            now.as_secs()
        )
    }
}

/// Shows how much of its effort `prove` has used, until the line is finished.
fn follow_proof(shared: &Mutex<ProgressLine>, meter: &ProofMeter) {
    while lock(shared).is_visible {
        thread::sleep(REDRAW_INTERVAL);
        let mut line = lock(shared);
        let now = line.bar.elapsed();
        if line.is_due(now) {
            let text = line.describe_proof(meter.percent(), now);
            line.show(text, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a pipe gets in 200 seconds, if the search has `seconds²` states.
    fn printed(is_visible: bool) -> Vec<String> {
        let mut line = ProgressLine::new(is_visible, "check", || 3 << 20);
        line.subject = "`never bad` and 1 more".to_string();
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
