//! Processor time, which does not depend on other programs of the machine.

use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// Returns the processor time that this thread has used.
pub fn thread_time() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().expect("a time after the start")
}
