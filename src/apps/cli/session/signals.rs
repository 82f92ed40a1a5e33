//! Ctrl-C and termination signals: the first one asks a command to stop and report. If it does not,
//! the watchdog ends it.
//!
//! Programs such as `timeout` send a signal to the process and to its group, so two signals can
//! arrive at once. A second signal therefore does not normally end the process. It does so only
//! once the watchdog has begun to shut down, which may take a while if a large checkpoint is being
//! written.

use crate::commands::Exit;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

/// Sets `interrupted` at a signal. If `ending` is already true, a signal ends the process.
///
/// If the system refuses a handler, signals end the process as usual.
pub(super) fn listen(interrupted: &Arc<AtomicBool>, ending: &Arc<AtomicBool>) {
    #[cfg(unix)]
    const SIGNALS: [i32; 3] = [SIGINT, SIGTERM, signal_hook::consts::SIGHUP];
    #[cfg(not(unix))]
    const SIGNALS: [i32; 2] = [SIGINT, SIGTERM];

    let code = i32::from(Exit::Interrupted.code());
    for signal in SIGNALS {
        if flag::register_conditional_shutdown(signal, code, ending.clone()).is_ok() {
            let _ = flag::register(signal, interrupted.clone());
        }
    }
}
