//! Shows the progress of a long search on standard error, if that is a terminal.

use indicatif::{HumanCount, ProgressBar, ProgressDrawTarget, ProgressStyle};
use search::explore::Progress;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// A line that shows the progress of a search. Dropping it removes the line.
#[derive(Debug)]
pub struct Watch {
    bar: ProgressBar,
    shown: Instant,
}

/// The time between two updates.
const PAUSE: Duration = Duration::from_millis(200);

/// The numbers of states and transitions in the latest update.
static LATEST: [AtomicUsize; 2] = [const { AtomicUsize::new(0) }; 2];

/// Returns the numbers of states and transitions that a search of this process has last reported.
pub fn latest() -> [usize; 2] {
    LATEST.each_ref().map(|count| count.load(Ordering::Relaxed))
}

impl Watch {
    /// Creates a progress line. It shows nothing if `visible` is false, or if standard error is not
    /// a terminal.
    pub fn new(visible: bool) -> Self {
        let bar = ProgressBar::with_draw_target(
            None,
            if visible {
                ProgressDrawTarget::stderr_with_hz(5)
            } else {
                ProgressDrawTarget::hidden()
            },
        );
        bar.set_style(
            ProgressStyle::with_template("{spinner} {msg} {elapsed}")
                .expect("a template without mistakes"),
        );
        Watch { bar, shown: Instant::now() }
    }

    /// Updates the line.
    pub fn update(&mut self, progress: Progress) {
        LATEST[0].store(progress.states, Ordering::Relaxed);
        LATEST[1].store(progress.transitions, Ordering::Relaxed);
        if self.bar.is_hidden() || self.shown.elapsed() < PAUSE {
            return;
        }
        self.shown = Instant::now();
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

impl Drop for Watch {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}
