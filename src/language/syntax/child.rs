//! Runs a child process to its end: starts it, feeds it, collects its output, and kills it if the
//! caller stops waiting.

use std::io::{self, Read, Write as _};
use std::process::{Command, ExitStatus, Stdio};
use std::thread;
use std::time::Duration;

/// The maximum number of bytes that are read from each stream. The pipe is then closed.
pub const MAX_OUTPUT: usize = 64 << 20;

const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// What a process has left behind.
#[derive(Debug)]
pub struct EndedProcess {
    /// How it ended.
    pub status: ExitStatus,
    /// Whether the caller stopped waiting, so that it was killed.
    pub was_killed: bool,
    /// Its standard output, with any invalid UTF-8 replaced.
    pub output: String,
    /// Its standard error, likewise.
    pub errors: String,
}

/// Runs a command with `input` as its standard input, until it ends or `should_stop`.
///
/// # Errors
/// Fails if the process cannot be started, or waited for.
pub fn run(
    command: &mut Command,
    input: &[u8],
    mut should_stop: impl FnMut() -> bool,
) -> io::Result<EndedProcess> {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let mut stdin = child.stdin.take().expect("a pipe");
    let stdout = child.stdout.take().expect("a pipe");
    let stderr = child.stderr.take().expect("a pipe");

    // Each pipe has a thread, so that a full one cannot block the process.
    thread::scope(|scope| {
        // Writing fails if the process ends early, which its status reports.
        scope.spawn(move || stdin.write_all(input));
        let output = scope.spawn(|| read(stdout));
        let errors = scope.spawn(|| read(stderr));

        let mut was_killed = false;
        while !was_killed && matches!(child.try_wait(), Ok(None)) {
            thread::sleep(POLL_INTERVAL);
            was_killed = should_stop();
        }
        // This has no effect on a process that has ended.
        let _ = child.kill();
        Ok(EndedProcess {
            status: child.wait()?,
            was_killed,
            output: output.join().unwrap_or_default(),
            errors: errors.join().unwrap_or_default(),
        })
    })
}

/// Reads a pipe up to its end, an error, or [`MAX_OUTPUT`] bytes.
fn read(pipe: impl Read) -> String {
    let mut bytes = Vec::new();
    let _ = pipe.take(MAX_OUTPUT as u64).read_to_end(&mut bytes);
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    fn shell(script: &str, input: &str, should_stop: bool) -> EndedProcess {
        run(Command::new("sh").args(["-c", script]), input.as_bytes(), || should_stop)
            .expect("a shell")
    }

    #[test]
    fn full_pipes_block_nothing() {
        let input = "x".repeat(1 << 20);
        let ended = shell("head -c 1000000 /dev/zero >&2; cat; exit 3", &input, false);
        assert_eq!((ended.status.code(), ended.was_killed), (Some(3), false));
        assert_eq!((ended.output.len(), ended.errors.len()), (input.len(), 1_000_000));
    }

    #[test]
    fn a_process_is_killed_if_the_caller_stops_waiting() {
        let ended = shell("exec sleep 600", "", true);
        assert_eq!((ended.status.code(), ended.was_killed), (None, true));
    }
}
