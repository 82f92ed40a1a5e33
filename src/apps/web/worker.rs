//! Answers a request in a process of its own, so that no program can stop the server or use up its
//! memory.

use crate::http::{HttpResponse, hangs_up_within};
use std::io;
use std::net::TcpStream;
use std::ops::RangeInclusive;
use std::process::Command;
use std::time::{Duration, Instant};
use watershed::syntax::child::{self, EndedProcess};

/// How long a process may take to stop by itself after its time limit.
const GRACE: Duration = Duration::from_secs(5);

/// The exit codes for a verdict, bad input or a limit, as opposed to a crash.
const NORMAL_EXIT_CODES: RangeInclusive<i32> = 0..=3;

/// Passes `request` to a command, and returns what it prints. Ends the command if the client stops
/// waiting.
pub(crate) fn answer(
    mut command: Command,
    timeout: Duration,
    request: &[u8],
    client: &TcpStream,
) -> io::Result<HttpResponse> {
    let started = Instant::now();
    let is_late = || started.elapsed() > timeout.saturating_add(GRACE);
    let should_stop = || is_late() || hangs_up_within(client, Duration::from_millis(1));
    let EndedProcess { status, output, errors, .. } =
        child::run(&mut command, request, should_stop)?;

    let unavailable = |reason: &str| Ok(HttpResponse::refusal("503 Service Unavailable", reason));
    let ended_normally = status.code().is_some_and(|code| NORMAL_EXIT_CODES.contains(&code));
    if output.len() >= child::MAX_OUTPUT {
        unavailable("the answer is too large for the page")
    } else if ended_normally && output.starts_with('{') {
        Ok(HttpResponse::ok("application/json", output))
    } else if ended_normally {
        // The watchdog of the process has printed which limit was reached.
        unavailable(&output)
    } else if is_late() {
        unavailable("inconclusive: the time limit was reached (`--timeout`)")
    } else {
        Err(io::Error::other(format!("{status}\n{errors}")))
    }
}
