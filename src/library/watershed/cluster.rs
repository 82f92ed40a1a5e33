//! Searches that several processes share, on one machine or on several (docs/machines.md).
//!
//! All processes are started with the same program and settings. Process 0, the *leader*, gives the
//! answer. The other processes work for it, and end with its exit code.

pub(crate) mod codes;
#[cfg(feature = "timely")]
mod join;

#[cfg(feature = "timely")]
pub(crate) use join::join;

#[cfg(feature = "timely")]
pub use cluster::is_lost_connection;

use crate::commands::read_file;
use dedalus::diagnostic::Diagnostic;
use questions::Error;
use questions::report::Exit;
use search::checkpoint::Checkpoints;
use std::path::Path;
use verify::scheduler::Storage;

/// The processes and workers that share a search.
#[derive(Debug, Clone)]
#[cfg_attr(not(feature = "timely"), expect(dead_code, reason = "this build cannot distribute"))]
pub struct Topology {
    /// The number of workers in each process.
    workers: usize,
    /// The number of this process, counted from 0.
    process: usize,
    /// The address of each process.
    addresses: Vec<String>,
    /// The secret that all processes share. Empty if there is none.
    secret: String,
    /// What tells builds of different source code apart.
    build: String,
}

/// The maximum number of workers in all processes together.
const MAX_WORKERS: usize = 1 << 12;

/// The port of process 0 if there is no `--hostfile`. Timely uses the same port.
const FIRST_PORT: usize = 2101;

impl Topology {
    /// Describes process number `process`, counted from 0. The `hostfile` has one `machine:port`
    /// for each process, which are otherwise on this machine. Processes refuse each other unless
    /// they have the same `build`, and the same secret in `secret_file`.
    ///
    /// # Errors
    /// Fails if a number is out of range, or a file is invalid.
    pub fn new(
        workers: usize,
        processes: usize,
        process: usize,
        hostfile: Option<&Path>,
        secret_file: Option<&Path>,
        build: &str,
    ) -> Result<Self, Error> {
        if let Some(error) = range_error(workers, processes, process) {
            return Err(error.into());
        }
        let addresses = match hostfile {
            Some(file) => read_hostfile(file, processes)?,
            None => (0..processes).map(|rank| format!("localhost:{}", FIRST_PORT + rank)).collect(),
        };
        let secret = secret_file.map(read_secret).transpose()?.unwrap_or_default();
        Ok(Topology { workers, process, addresses, secret, build: build.to_string() })
    }
}

/// Returns an error if `--workers`, `--processes` or `--rank` is out of range.
fn range_error(workers: usize, processes: usize, process: usize) -> Option<Diagnostic> {
    let (message, help) = if workers == 0 || processes == 0 {
        let message = "`--workers` and `--processes` must be at least 1".to_string();
        (message, "write 1, or leave the option out")
    } else if workers.saturating_mul(processes) > MAX_WORKERS {
        let message = format!(
            "`--processes {processes} --workers {workers}` exceeds the limit of \
             {MAX_WORKERS} workers"
        );
        (message, "use at most one worker for each processor")
    } else if process >= processes {
        let message = format!("there is no process {process} with `--processes {processes}`");
        (message, "number the processes from 0, and give their count with `--processes`")
    } else {
        return None;
    };
    Some(Diagnostic::new(codes::MALFORMED_CLUSTER, message).help(help))
}

/// Reads the addresses of the processes from a hostfile. Empty lines and comments after `#` are
/// ignored.
fn read_hostfile(file: &Path, processes: usize) -> Result<Vec<String>, Error> {
    let (_, text) = read_file(file)?;
    let lines = text
        .lines()
        .filter_map(|line| line.split('#').next())
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let addresses: Vec<String> = lines.take(processes).map(str::to_string).collect();

    let count = addresses.len();
    if count < processes {
        let message =
            format!("`{}` has {count} addresses for {processes} processes", file.display());
        let diagnostic = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
        return Err(diagnostic
            .help("write one address on each line, such as `machine:2101`")
            .into());
    }
    Ok(addresses)
}

/// Reads the secret from a file, without the white space around it.
fn read_secret(file: &Path) -> Result<String, Error> {
    const MIN_LENGTH: usize = 16;
    let (name, text) = read_file(file)?;
    let secret = text.trim();
    if secret.len() < MIN_LENGTH {
        let message = format!(
            "expected a secret of at least {MIN_LENGTH} characters in `{name}`, found {}",
            secret.len()
        );
        let diagnostic = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
        return Err(diagnostic.help("create one: `head -c 32 /dev/urandom | base64`").into());
    }
    Ok(secret.to_string())
}

/// Where the searches of this process run.
#[derive(Debug)]
pub(crate) enum SearchBackend {
    /// This process searches alone, with checkpoints if they were requested.
    Local(Option<Checkpoints>),
    /// The workers of a timely computation share the search.
    #[cfg(feature = "timely")]
    Distributed {
        workers: Box<cluster::Workers>,
        /// The address of each process.
        addresses: Vec<String>,
    },
}

/// What is left to do for a process after [`join()`].
#[derive(Debug)]
pub(crate) enum ProcessRole {
    /// The process directs the search and prints the answer.
    Leader(SearchBackend),
    /// The process has done its work for the leader, or was interrupted.
    #[cfg_attr(
        not(feature = "timely"),
        expect(dead_code, reason = "this build has no other processes")
    )]
    Finished(Exit),
}

impl SearchBackend {
    /// Returns where the search keeps its states.
    pub(crate) fn storage(&mut self) -> Storage<'_> {
        match self {
            SearchBackend::Local(None) => Storage::Memory,
            SearchBackend::Local(Some(checkpoints)) => Storage::File(checkpoints.clone()),
            #[cfg(feature = "timely")]
            SearchBackend::Distributed { workers, .. } => Storage::Shared(&mut **workers),
        }
    }

    /// Returns the diagnostics for lost processes, and for a search that could not be distributed.
    pub(crate) fn diagnostics(&self) -> Vec<Diagnostic> {
        match self {
            SearchBackend::Local(_) => Vec::new(),
            #[cfg(feature = "timely")]
            SearchBackend::Distributed { workers, addresses } => {
                join::diagnostics(workers, addresses)
            }
        }
    }

    /// Ends the other processes with the exit code of this process.
    #[cfg_attr(not(feature = "timely"), expect(unused_variables, reason = "there are none"))]
    pub(crate) fn finish(self, exit: Exit) {
        match self {
            SearchBackend::Local(_) => {}
            #[cfg(feature = "timely")]
            SearchBackend::Distributed { workers, .. } => workers.cluster.finish(exit.code()),
        }
    }
}

/// Returns the error that this build of watershed cannot distribute a search.
#[cfg(not(feature = "timely"))]
pub(crate) fn join(
    _: &Topology,
    _: &verify::read::AnalyzedProgram,
    _: &str,
    _: impl Fn(&[u8], &semantics::budget::Budget) -> Option<Vec<u8>>,
    _: &semantics::budget::Budget,
    _: &crate::session::Session,
) -> Result<ProcessRole, Error> {
    let message =
        "this build of watershed cannot distribute a search, because it lacks the feature `timely`";
    let diagnostic = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
    Err(diagnostic
        .help("build with default features, or remove `--workers` and `--processes`")
        .into())
}
