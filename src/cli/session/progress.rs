//! Shows the progress of a long search on standard error, if that is a terminal.

use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressStyle};
use search::explore::SearchProgress;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use verify::statistics::SearchStatistics;

/// A line that shows the progress of a search. Dropping it removes the line.
#[derive(Debug)]
pub struct ProgressLine {
    bar: ProgressBar,
    last_drawn: Instant,
}

const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

// The counts of the latest update. They are global so that the watchdog's thread can read them.
static LATEST_STATES: AtomicUsize = AtomicUsize::new(0);
static LATEST_TRANSITIONS: AtomicUsize = AtomicUsize::new(0);

/// Returns the numbers of states and transitions that a search of this process has last reported.
pub fn latest_statistics() -> SearchStatistics {
    let states = LATEST_STATES.load(Ordering::Relaxed);
    let transitions = LATEST_TRANSITIONS.load(Ordering::Relaxed);
    let searches = if states > 0 { 1 } else { 0 };
    SearchStatistics { states, transitions, searches, ..SearchStatistics::default() }
}

impl ProgressLine {
    /// Creates a progress line. It shows nothing unless `is_visible` and standard error is a
    /// terminal.
    pub fn new(is_visible: bool) -> Self {
        let target = if is_visible {
            ProgressDrawTarget::stderr_with_hz(5)
        } else {
            ProgressDrawTarget::hidden()
        };
        let style = ProgressStyle::with_template("{spinner} {msg} {elapsed}")
            .expect("the template is valid");
        let bar = ProgressBar::with_draw_target(None, target);
        bar.set_style(style);
        ProgressLine { bar, last_drawn: Instant::now() }
    }

    /// Records the progress, and redraws the line if it is time to.
    pub fn update(&mut self, progress: SearchProgress) {
        LATEST_STATES.store(progress.states, Ordering::Relaxed);
        LATEST_TRANSITIONS.store(progress.transitions, Ordering::Relaxed);
        if self.bar.is_hidden() || self.last_drawn.elapsed() < REDRAW_INTERVAL {
            return;
        }

        self.last_drawn = Instant::now();
        let violation = if progress.violates_invariant {
            "; a violation was found, and Ctrl-C shows it"
        } else {
            ""
        };
        self.bar.set_message(format!(
            "{} states, {} not yet expanded, {} transitions{violation}",
            HumanCount(progress.states as u64),
            HumanCount((progress.states - progress.expanded) as u64),
            HumanCount(progress.transitions as u64)
        ));
        self.bar.tick();
    }
}

impl Drop for ProgressLine {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}
