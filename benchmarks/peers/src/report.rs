//! The line of JSON that the order-recording programs print.

use serde::Serialize;

use crate::explore::{Exploration, Search};
use crate::order_recording::SelfLoops;

/// The measurements of one exploration.
#[derive(Debug, Clone, Serialize)]
pub struct Report {
    /// The name of the tool.
    pub tool: &'static str,
    /// The number of messages.
    pub n: u8,
    /// The number of worker threads.
    pub threads: usize,
    /// The search that was used.
    pub search: Search,
    /// Whether steps that change nothing were counted as transitions.
    pub self_loops: bool,
    /// The number of distinct states.
    pub states: usize,
    /// The number of generated successors.
    pub transitions: usize,
    /// The time of the exploration in seconds.
    pub seconds: f64,
    /// The value of `states / seconds`.
    pub states_per_second: f64,
    /// The peak of allocated bytes, or null if the allocator does not count them.
    pub peak_bytes: Option<usize>,
    /// The value of `peak_bytes / states`.
    pub bytes_per_state: Option<f64>,
    /// The peak of the process's physical memory in bytes, or null if the system does not report
    /// it.
    pub peak_rss_bytes: Option<u64>,
}

impl Report {
    /// Creates the report of a stateright exploration. Call it directly afterwards, because it
    /// reads the memory peak of this process.
    pub fn stateright(
        n: u8,
        threads: usize,
        search: Search,
        self_loops: SelfLoops,
        run: Exploration,
        peak_bytes: Option<usize>,
    ) -> Self {
        let seconds = run.time.as_secs_f64();
        Self {
            tool: "stateright",
            n,
            threads,
            search,
            self_loops: self_loops == SelfLoops::Counted,
            states: run.states,
            transitions: run.transitions,
            seconds,
            states_per_second: run.states as f64 / seconds,
            peak_bytes,
            bytes_per_state: peak_bytes.map(|bytes| bytes as f64 / run.states as f64),
            peak_rss_bytes: peak_resident_bytes(),
        }
    }
}

/// Returns the peak of this process's physical memory in bytes, from `/proc/self/status` of Linux.
pub(crate) fn peak_resident_bytes() -> Option<u64> {
    high_water_mark(&std::fs::read_to_string("/proc/self/status").ok()?)
}

fn high_water_mark(status: &str) -> Option<u64> {
    let value = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    let kibibytes: u64 = value.trim().strip_suffix("kB")?.trim_end().parse().ok()?;
    Some(kibibytes * 1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn high_water_mark_is_in_bytes() {
        let status = "VmPeak:\t    9000 kB\nVmHWM:\t    4088 kB\nVmRSS:\t    4000 kB\n";
        assert_eq!(high_water_mark(status), Some(4088 * 1024));
        assert_eq!(high_water_mark("VmRSS:\t 1 kB\n"), None);
    }
}
