//! Measures the memory of the process, and keeps it below `--max-memory`.
//!
//! Three thresholds lie below that limit. A search stops first, at about 89 % of it
//! ([`semantics::budget::Budget::search_share`]), then all other computations, and finally the
//! watchdog ends the process.

use questions::machine;
use std::cell::Cell;
use std::time::{Duration, Instant};

/// The smallest limit that we accept, in bytes. The executable and Z3 take up much of it.
pub(crate) const MIN_LIMIT: usize = 64 << 20;

/// The least distance between two thresholds, in bytes, which a computation takes some milliseconds
/// to fill.
const MIN_MARGIN: usize = 4 << 20;

/// Asking the system is slow, so a thread reuses its latest reading for this long.
const MAX_READING_AGE: Duration = Duration::from_millis(1);

#[derive(Clone, Copy)]
struct Reading {
    time: Instant,
    resident: usize,
}

thread_local! {
    static LATEST_READING: Cell<Option<Reading>> = const { Cell::new(None) };
}

/// Returns the physical memory of the process in bytes, or the `allocated` bytes if the system does
/// not report it. This is usually as cheap as reading a clock.
pub fn used(allocated: fn() -> usize) -> usize {
    if let Some(latest) = LATEST_READING.get()
        && latest.time.elapsed() < MAX_READING_AGE
    {
        return latest.resident;
    }

    let resident = machine::resident_bytes().unwrap_or_else(allocated);
    LATEST_READING.set(Some(Reading { time: Instant::now(), resident }));
    resident
}

/// Returns the number of bytes at which computations stop by themselves.
pub(crate) fn computation_threshold(limit: usize) -> usize {
    limit.saturating_sub(2 * margin(limit))
}

/// Returns the number of bytes at which the watchdog ends the process.
pub(crate) fn watchdog_threshold(limit: usize) -> usize {
    limit.saturating_sub(margin(limit))
}

fn margin(limit: usize) -> usize {
    (limit / 50).max(MIN_MARGIN)
}
