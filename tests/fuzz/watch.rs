//! Aborts the process if one input takes too long. The input itself cannot report a hang.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// Measures the time of one input after another.
pub struct Watch {
    origin: Instant,
    /// The time at which the current input started: milliseconds since `origin`, plus 1. It is 0 if
    /// no input is running.
    started: Arc<AtomicU64>,
}

impl Watch {
    /// Starts a thread that aborts the process if an input takes longer than `deadline`.
    pub fn new(deadline: Duration) -> Self {
        let (origin, started) = (Instant::now(), Arc::new(AtomicU64::new(0)));
        let watched = Arc::clone(&started);
        thread::spawn(move || {
            loop {
                thread::sleep(deadline / 20);
                let start = watched.load(Ordering::Relaxed);
                let limit = start.saturating_add(deadline.as_millis() as u64);
                if start > 0 && origin.elapsed().as_millis() as u64 > limit {
                    eprintln!("an input runs longer than {} s", deadline.as_secs_f64());
                    std::process::abort();
                }
            }
        });
        Watch { origin, started }
    }

    /// Runs one input. Returns its result and the time that it took.
    pub fn time<T>(&self, input: impl FnOnce() -> T) -> (T, Duration) {
        let start = Instant::now();
        self.started.store((start - self.origin).as_millis() as u64 + 1, Ordering::Relaxed);
        let given = input();
        self.started.store(0, Ordering::Relaxed);
        (given, start.elapsed())
    }
}
