//! Measures the memory of the process, and keeps it below `--max-memory`.
//!
//! Three thresholds lie below that limit. A search stops first, at about 89 % of it
//! ([`watershed::session::Budget::search_share`]), then all other computations, and finally the
//! watchdog ends the process.

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

/// The smallest limit that we accept, in bytes. The executable and Z3 take up much of it.
pub(crate) const MIN_LIMIT: usize = 64 << 20;

/// The least distance between two thresholds, in bytes, which a computation takes some milliseconds
/// to fill.
const MIN_MARGIN: usize = 4 << 20;

/// The maximum speed at which a process can allocate memory, in bytes per second.
const MAX_ALLOCATION_RATE: f64 = 4e9;

/// Asking the system is slow, so a reading is used for a time between these two.
const MIN_READING_AGE: Duration = Duration::from_millis(1);
const MAX_READING_AGE: Duration = Duration::from_millis(50);

/// The number of bytes up to which no computation needs to know the memory exactly.
static SAFE_BYTES: AtomicUsize = AtomicUsize::new(0);

#[derive(Clone, Copy)]
struct Reading {
    valid_until: Instant,
    resident: usize,
}

thread_local! {
    static LATEST_READING: Cell<Option<Reading>> = const { Cell::new(None) };
}

/// Returns the physical memory of the process in bytes, or the `allocated` bytes if the system does
/// not report it. This is usually as cheap as reading a clock.
pub fn used(allocated: fn() -> usize) -> usize {
    if let Some(latest) = LATEST_READING.get()
        && Instant::now() < latest.valid_until
    {
        return latest.resident;
    }

    let resident = watershed::memory::resident_bytes().unwrap_or_else(allocated);
    let free = SAFE_BYTES.load(Ordering::Relaxed).saturating_sub(resident);
    let valid_until = Instant::now() + time_until_next_reading(free);
    LATEST_READING.set(Some(Reading { valid_until, resident }));
    resident
}

/// Lets [`used`] ask the system less often while the process is far below this many bytes.
pub(crate) fn set_limit(limit: usize) {
    SAFE_BYTES.store(limit / 4 * 3, Ordering::Relaxed);
}

/// Returns a time within which the process can hardly fill this many bytes.
pub(crate) fn time_until_next_reading(free: usize) -> Duration {
    let time_to_fill = Duration::from_secs_f64(free as f64 / MAX_ALLOCATION_RATE);
    time_to_fill.clamp(MIN_READING_AGE, MAX_READING_AGE)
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
