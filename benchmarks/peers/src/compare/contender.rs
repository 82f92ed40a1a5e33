//! A program that takes part in a comparison, and its measured runs.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::time::Instant;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;

use super::CompareError;

/// A command, and the function that parses its output.
#[derive(Debug)]
pub(crate) struct Contender<T> {
    pub(crate) name: String,
    pub(crate) program: PathBuf,
    pub(crate) arguments: Vec<OsString>,
    pub(crate) read: fn(&[u8]) -> serde_json::Result<T>,
}

/// The measurements of one run.
#[derive(Debug, Clone)]
pub(crate) struct Run<T> {
    /// The parsed output.
    pub(crate) printed: T,
    /// The wall-clock time of the whole process, in seconds.
    pub(crate) process_seconds: f64,
    /// The processor time of the process, in seconds.
    pub(crate) processor_seconds: f64,
}

impl<T> Contender<T> {
    /// Runs the command once. The exit code is ignored, because Watershed uses it for the verdict.
    /// The run fails if the output cannot be parsed.
    pub(crate) fn run(&self) -> Result<Run<T>, CompareError> {
        let used = processor_seconds_of_children();
        let start = Instant::now();
        let output = Command::new(&self.program)
            .args(&self.arguments)
            .output()
            .map_err(|source| CompareError::Start { name: self.name.clone(), source })?;
        let process_seconds = start.elapsed().as_secs_f64();
        let processor_seconds = processor_seconds_of_children() - used;
        let printed = (self.read)(&output.stdout).map_err(|reason| CompareError::Unreadable {
            name: self.name.clone(),
            reason,
            status: output.status,
            stderr: String::from_utf8_lossy(&output.stderr).into_owned(),
        })?;
        Ok(Run { printed, process_seconds, processor_seconds })
    }
}

/// Returns the processor time in seconds of all child processes that have ended. Only one runs at a
/// time, so the difference of two results is the time of one process.
fn processor_seconds_of_children() -> f64 {
    getrusage(UsageWho::RUSAGE_CHILDREN).map_or(f64::NAN, |usage| {
        (usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6
    })
}
