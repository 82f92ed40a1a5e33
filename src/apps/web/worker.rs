//! Answers a request in a process of its own, so that no program can stop the server or use up its
//! memory.

use crate::http::{HttpResponse, POLL_INTERVAL, hangs_up_within};
use std::io::{self, Read, Write as _};
use std::net::TcpStream;
use std::ops::RangeInclusive;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// The maximum size of an answer, in bytes.
const MAX_ANSWER: u64 = 64 << 20;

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
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let stdin = child.stdin.take();
    let stdout = child.stdout.take();
    let stderr = child.stderr.take();

    // Each pipe has a thread, so that a full one cannot block the process.
    let (status, body, errors) = thread::scope(|scope| {
        if let Some(mut stdin) = stdin {
            scope.spawn(move || stdin.write_all(request));
        }
        let body = scope.spawn(|| read(stdout));
        let errors = scope.spawn(|| read(stderr));
        while let Ok(None) = child.try_wait() {
            if is_late() || hangs_up_within(client, POLL_INTERVAL) {
                break;
            }
        }
        // Usually, the process has ended by itself.
        let _ = child.kill();
        (child.wait(), body.join().unwrap_or_default(), errors.join().unwrap_or_default())
    });
    let status = status?;

    let unavailable = |reason: &str| Ok(HttpResponse::refusal("503 Service Unavailable", reason));
    let ended_normally = status.code().is_some_and(|code| NORMAL_EXIT_CODES.contains(&code));
    if body.len() as u64 == MAX_ANSWER {
        unavailable("the answer is too large for the page")
    } else if ended_normally && body.starts_with(b"{") {
        Ok(HttpResponse::ok("application/json", body))
    } else if ended_normally {
        // The watchdog of the process has printed which limit was reached.
        unavailable(&String::from_utf8_lossy(&body))
    } else if is_late() {
        unavailable("inconclusive: the time limit was reached (`--timeout`)")
    } else {
        Err(io::Error::other(format!("{status}\n{}", String::from_utf8_lossy(&errors))))
    }
}

/// Reads a pipe up to its end, an error, or [`MAX_ANSWER`] bytes.
fn read(pipe: Option<impl Read>) -> Vec<u8> {
    let mut bytes = Vec::new();
    if let Some(pipe) = pipe {
        let _ = pipe.take(MAX_ANSWER).read_to_end(&mut bytes);
    }
    bytes
}
