//! How much memory the machine or container has, and how much this process uses, according to
//! Linux.
#![expect(
    clippy::disallowed_methods,
    reason = "the files of the system are not those of a user, and may be missing"
)]

use crate::json::Statistics;
use std::fs;
use std::path::Path;
use std::time::Instant;
use verify::statistics::SearchStatistics;

/// Returns how many bytes of memory this process may use: the memory of the machine, or the limit
/// of a control group if that is smaller. Returns `None` if the system does not report it.
pub fn memory() -> Option<usize> {
    let machine = fs::read_to_string("/proc/meminfo").ok().and_then(|text| total(&text));
    machine
        .into_iter()
        .chain(groups())
        .min()
        .map(|bytes| usize::try_from(bytes).unwrap_or(usize::MAX))
}

/// Returns how many bytes of this process are in physical memory. They include the allocations of
/// Rust and of Z3, and the executable. Returns `None` if the system does not report it.
pub fn resident() -> Option<usize> {
    own_size("VmRSS:")
}

/// Returns the costs of an answer since `start`. `peak` measures the memory where the system does
/// not report it.
pub fn statistics(searched: &SearchStatistics, start: Instant, peak: fn() -> usize) -> Statistics {
    Statistics {
        states: searched.states,
        transitions: searched.transitions,
        local_steps: searched.local_steps,
        schedules: searched.components,
        duplicates: searched.duplicates,
        solver_calls: searched.solver_calls,
        wall_seconds: start.elapsed().as_secs_f64(),
        peak_bytes: own_size("VmHWM:").unwrap_or_else(peak),
    }
}

/// Returns a size from the status of this process, in bytes.
fn own_size(name: &str) -> Option<usize> {
    let bytes = size(&fs::read_to_string("/proc/self/status").ok()?, name)?;
    usize::try_from(bytes).ok()
}

/// Returns the value of `MemTotal` in `/proc/meminfo`, in bytes.
fn total(meminfo: &str) -> Option<u64> {
    size(meminfo, "MemTotal:")
}

/// Returns the size after `name`, in bytes.
fn size(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1024)
}

/// Returns the memory limits of the control groups of this process (version 1 and 2) and of all
/// groups above them.
fn groups() -> Vec<u64> {
    let mut limits = Vec::new();
    let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    for line in own.lines() {
        let mut fields = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (fields.next(), fields.next()) else { continue };
        let (root, file) = match controllers {
            "" => ("/sys/fs/cgroup", "memory.max"),
            "memory" => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes"),
            _ => continue,
        };
        // In a container, this may be a path of the host. Then only the root directory exists.
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            let text =
                fs::read_to_string(Path::new(root).join(group).join(file)).unwrap_or_default();
            limits.extend(limit(&text));
        }
    }
    limits
}

/// Parses a limit. `max` means no limit. Version 1 has a number near 2⁶³ instead, which does not
/// change a minimum.
fn limit(text: &str) -> Option<u64> {
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_read_as_linux_writes_them() {
        assert_eq!(total("MemTotal:       24689764 kB\nMemFree: 1 kB\n"), Some(24_689_764 * 1024));
        assert_eq!((total(""), total("MemTotal: many kB")), (None, None));
        assert_eq!((limit("max\n"), limit("1048576\n"), limit("")), (None, Some(1_048_576), None));
    }
}
