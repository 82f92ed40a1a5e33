//! Ctrl-C and termination signals: the first one asks a command to stop and report. If it does not,
//! the watchdog ends it.
//!
//! Programs such as `timeout` send a signal to the process and to its group, so two signals can
//! arrive at once. A second signal therefore does not normally end the process. It does so only
//! once the watchdog has begun to shut down, which may take a while if a large checkpoint is being
//! written.

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use watershed::Exit;

/// Sets `interrupted` at a signal. If `ending` is already true, a signal ends the process.
///
/// If the system refuses a handler, signals end the process as usual.
pub(super) fn listen(interrupted: &Arc<AtomicBool>, ending: &Arc<AtomicBool>) {
    let code = i32::from(Exit::Interrupted.code());
    for signal in hangup().into_iter().chain([SIGINT, SIGTERM]) {
        if flag::register_conditional_shutdown(signal, code, ending.clone()).is_ok() {
            let _ = flag::register(signal, interrupted.clone());
        }
    }
}

/// Returns SIGHUP, unless the process was started with it ignored, as by `nohup`.
#[cfg(target_os = "linux")]
#[expect(clippy::disallowed_methods, reason = "this is not a user's file")]
fn hangup() -> Option<i32> {
    use signal_hook::consts::SIGHUP;

    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"))?;
    let ignored = u128::from_str_radix(mask.trim(), 16).ok()?;
    (ignored & (1 << (SIGHUP - 1)) == 0).then_some(SIGHUP)
}

/// Other systems tell only unsafe code whether a signal is ignored, so SIGHUP keeps its effect.
#[cfg(not(target_os = "linux"))]
fn hangup() -> Option<i32> {
    None
}
