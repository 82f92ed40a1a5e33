//! How much memory the machine has. On Linux, also how much its container has, and how much this
//! process uses.
#![expect(
    clippy::disallowed_methods,
    reason = "the files of the system are not those of a user, and may be missing"
)]

use crate::json::Statistics;
use std::fs;
use std::path::Path;
use std::time::Instant;
use sysinfo::{MemoryRefreshKind, System};
use verify::statistics::SearchStatistics;

/// Returns how many bytes of memory this process may use: the memory of the machine, or the limit
/// of a control group or of `ulimit` if that is smaller. Returns `None` if the system does not
/// report it.
pub fn memory_limit() -> Option<usize> {
    let limits = cgroup_limits().into_iter().chain(address_space_limits());
    let bytes = limits.chain(physical_memory()).min()?;
    Some(usize::try_from(bytes).unwrap_or(usize::MAX))
}

/// Returns how many bytes of this process are in physical memory. They include the allocations of
/// Rust and of Z3, and the executable. Returns `None` if the system does not report it.
pub fn resident_bytes() -> Option<usize> {
    process_size("VmRSS:")
}

/// Returns the costs of an answer since `start`. `peak` measures the memory where the system does
/// not report it.
pub fn statistics(searched: &SearchStatistics, start: Instant, peak: fn() -> usize) -> Statistics {
    Statistics {
        states: searched.states,
        transitions: searched.transitions,
        local_steps: searched.local_steps,
        // The output counts schedules by the fair component in which they end, which is a strongly
        // connected set of states in which a fair run can stay forever.
        schedules: searched.components,
        duplicates: searched.duplicates,
        solver_calls: searched.solver_calls,
        search_work: searched.search_work,
        proof_work: searched.proof_work,
        wall_seconds: start.elapsed().as_secs_f64(),
        peak_bytes: process_size("VmHWM:").unwrap_or_else(peak),
    }
}

/// Returns a size from the status of this process, in bytes.
fn process_size(name: &str) -> Option<usize> {
    let bytes = parse_size(&fs::read_to_string("/proc/self/status").ok()?, name)?;
    usize::try_from(bytes).ok()
}

/// Returns the memory of the machine in bytes, or `None` if the system does not report it.
fn physical_memory() -> Option<u64> {
    let mut system = System::new().ok()?;
    system.refresh_memory_specifics(MemoryRefreshKind::nothing().with_ram());
    Some(system.total_memory()).filter(|&bytes| bytes > 0)
}

/// Finds a line such as `VmRSS:  1024 kB` by its `name`, and returns the size in bytes.
fn parse_size(text: &str, name: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kibibytes.checked_mul(1024)
}

/// Returns how much physical memory fits within `ulimit -v` and `ulimit -d`. These also count
/// addresses that are only reserved: by the libraries, by the stack and the C heap of each thread,
/// and by the unused half of a vector that has just doubled.
fn address_space_limits() -> Vec<u64> {
    const LIBRARY_BYTES: u64 = 192 << 20;
    const THREAD_BYTES: u64 = 72 << 20;
    let cores = std::thread::available_parallelism().map_or(1, usize::from) as u64;
    let reserved = LIBRARY_BYTES + (cores + 1) * THREAD_BYTES;

    let table = fs::read_to_string("/proc/self/limits").unwrap_or_default();
    let soft_limit = |name| {
        let columns = table.lines().find_map(|line| line.strip_prefix(name))?;
        parse_limit(columns.split_whitespace().next()?)
    };
    let limits = ["Max address space", "Max data size"].into_iter().filter_map(soft_limit);
    // With many cores, most commands start far fewer threads.
    limits.map(|bytes| (bytes.saturating_sub(reserved) / 2).max(bytes / 8)).collect()
}

/// Returns the memory limits of the control groups of this process (version 1 and 2) and of all
/// groups above them.
fn cgroup_limits() -> Vec<u64> {
    let mut limits = Vec::new();
    let memberships = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    for line in memberships.lines() {
        // A line is `ID:CONTROLLERS:PATH`, and version 2 lists no controllers.
        let mut fields = line.splitn(3, ':').skip(1);
        let (Some(controllers), Some(path)) = (fields.next(), fields.next()) else { continue };
        let (root, files): (_, &[_]) = match controllers {
            // Above `memory.high`, the kernel throttles a process almost to a halt.
            "" => ("/sys/fs/cgroup", &["memory.max", "memory.high"]),
            "memory" => ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"]),
            _ => continue,
        };
        // In a container, this may be a path of the host. Then only the root directory exists.
        for group in Path::new(path.trim_start_matches('/')).ancestors() {
            for file in files {
                let text = fs::read_to_string(Path::new(root).join(group).join(file));
                limits.extend(parse_limit(&text.unwrap_or_default()));
            }
        }
    }
    limits
}

/// Parses a limit. `max` and `unlimited` mean no limit. Version 1 has a number near 2⁶³ instead,
/// which does not change a minimum.
fn parse_limit(text: &str) -> Option<u64> {
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_system_reports_its_memory_in_bytes() {
        let bytes = physical_memory().expect("the size of the memory");
        assert!((1 << 28..1 << 46).contains(&bytes), "{bytes} bytes");
    }

    #[test]
    fn files_are_read_as_linux_writes_them() {
        let resident = |status| parse_size(status, "VmRSS:");
        assert_eq!(resident("VmRSS:       24689764 kB\nVmData: 1 kB\n"), Some(24_689_764 * 1024));
        assert_eq!((resident(""), resident("VmRSS: many kB")), (None, None));
        assert_eq!(
            (parse_limit("max\n"), parse_limit("1048576\n"), parse_limit("")),
            (None, Some(1_048_576), None)
        );
    }
}
