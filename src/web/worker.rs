//! Answers a request in a process of its own, so that no program can stop the server or use up its
//! memory.

use crate::http::{Response, is_awaited};
use std::io::{self, Read, Write as _};
use std::net::TcpStream;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// The maximum size of an answer, in bytes.
const MAX_ANSWER: u64 = 64 << 20;

/// How long a process may take to stop by itself after its time limit.
const GRACE: Duration = Duration::from_secs(5);

/// Passes `request` to a command, and returns what it prints. Ends the command if the client stops
/// waiting.
pub fn answer(
    mut command: Command,
    timeout: Duration,
    request: &[u8],
    client: &TcpStream,
) -> io::Result<Response> {
    let started = Instant::now();
    let is_late = || started.elapsed() > timeout.saturating_add(GRACE);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let (stdin, stdout, stderr) = (child.stdin.take(), child.stdout.take(), child.stderr.take());
    let (status, body, errors) = thread::scope(|scope| {
        scope.spawn(|| stdin.map(|mut stdin| stdin.write_all(request)));
        let (body, errors) = (scope.spawn(|| read(stdout)), scope.spawn(|| read(stderr)));
        while matches!(child.try_wait(), Ok(None)) && !is_late() && is_awaited(client) {}
        // Usually, the process has ended by itself.
        let _ = child.kill();
        (child.wait(), body.join().unwrap_or_default(), errors.join().unwrap_or_default())
    });
    let status = status?;
    let limit = |reason: &str| Response::refusal("503 Service Unavailable", reason);
    Ok(match status.code() {
        _ if body.len() as u64 == MAX_ANSWER => limit("the answer is too large for the page"),
        Some(0..=3) if body.starts_with(b"{") => {
            Response { status: "200 OK", kind: "application/json", body }
        }
        // The watchdog of the process has printed which limit was reached.
        Some(0..=3) => limit(&String::from_utf8_lossy(&body)),
        _ if is_late() => limit("inconclusive: the time limit was reached (`--timeout`)"),
        _ => {
            return Err(io::Error::other(format!(
                "{status}\n{}",
                String::from_utf8_lossy(&errors)
            )));
        }
    })
}

/// Reads a pipe up to its end, an error, or [`MAX_ANSWER`] bytes.
fn read(pipe: Option<impl Read>) -> Vec<u8> {
    let mut bytes = Vec::new();
    pipe.map(|pipe| pipe.take(MAX_ANSWER).read_to_end(&mut bytes));
    bytes
}
