//! Searches that several processes share, on one machine or on several (docs/machines.md).
//!
//! The options `--workers`, `--processes`, `--rank` and `--hostfile` correspond to the options
//! `-w`, `-n`, `-p` and `-h` of timely. All processes are started with the same program and
//! options. Process 0 prints the answer. The other processes work for it, print nothing on standard
//! output, and end with its exit code.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::options::count;
use dedalus::diagnostic::{Diagnostic, codes};
#[cfg(feature = "timely")]
use dedalus::escape;
use dedalus::syntax::load::{Input, read_text};
use search::checkpoint::Checkpoints;
use semantics::budget::Budget;
use std::path::{Path, PathBuf};
use verify::read::Model;
use verify::scheduler::Storage;
use watershed::Error;

/// Options that distribute a search among processes and machines.
#[derive(Debug, Clone, Default, clap::Args)]
#[command(next_help_heading = "Distributed search")]
pub struct ClusterOptions {
    /// Number of workers in each process [default: 1]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    workers: Option<String>,
    /// Number of processes, which add memory but no speed. Start each with the same program and
    /// options [default: 1]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    processes: Option<String>,
    /// Zero-based index of this process. Process 0 prints the answer [default: 0]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    rank: Option<String>,
    /// Read the addresses of the processes from this file, one `machine:port` on each line
    /// [default: localhost:2101, localhost:2102, …]
    #[arg(long, value_name = "FILE", requires = "processes")]
    hostfile: Option<PathBuf>,
    /// Accept only processes that know the secret in this file, which has at least 16 characters.
    /// Connections are not encrypted
    #[arg(long, value_name = "FILE", requires = "processes")]
    secret_file: Option<PathBuf>,
}

/// The processes and workers that share a search.
#[derive(Debug, Clone)]
#[cfg_attr(not(feature = "timely"), expect(dead_code, reason = "this build only refuses a shape"))]
pub struct Shape {
    /// The number of workers in each process.
    pub workers: usize,
    /// The number of this process, counted from 0.
    pub process: usize,
    /// The address of each process.
    pub addresses: Vec<String>,
    /// The secret that all processes share. Empty if there is none.
    pub secret: String,
}

/// The maximum number of workers in all processes together.
const MAX_WORKERS: usize = 1 << 12;

/// The maximum number of messages about connections to other processes.
#[cfg(feature = "timely")]
const MAX_LINES: usize = 10;

/// The port of process 0 if there is no `--hostfile`. Timely uses the same port.
const FIRST_PORT: usize = 2101;

impl ClusterOptions {
    /// Parses the options. Returns `None` if none of them is given.
    ///
    /// # Errors
    /// Returns one diagnostic for each mistake.
    pub fn shape(&self) -> Result<Option<Shape>, Error> {
        let given = [&self.workers, &self.processes, &self.rank];
        if given.iter().all(|option| option.is_none()) {
            return Ok(None);
        }
        let mut wrong = Vec::new();
        let workers = count("--workers", &self.workers, &mut wrong).unwrap_or(1);
        let processes = count("--processes", &self.processes, &mut wrong).unwrap_or(1);
        let process = count("--rank", &self.rank, &mut wrong).unwrap_or(0);
        let mut refuse = |message: String, help| {
            wrong.push(Diagnostic::new(codes::MALFORMED_CLUSTER, message).help(help))
        };
        if workers == 0 || processes == 0 {
            refuse(
                "`--workers` and `--processes` must be at least 1".to_string(),
                "write 1, or leave the option out",
            );
        } else if workers.saturating_mul(processes) > MAX_WORKERS {
            let message = format!(
                "`--processes {processes} --workers {workers}` exceeds the limit of {MAX_WORKERS} workers"
            );
            refuse(message, "use at most one worker for each processor");
        } else if process >= processes {
            let message = format!("there is no process {process} with `--processes {processes}`");
            refuse(message, "number the processes from 0, and give their count with `--processes`");
        }
        Error::if_any(wrong)?;
        let local = || {
            (0..processes).map(|process| format!("localhost:{}", FIRST_PORT + process)).collect()
        };
        let addresses =
            self.hostfile.as_ref().map_or_else(|| Ok(local()), |file| hosts(file, processes))?;
        let secret =
            self.secret_file.as_ref().map_or_else(|| Ok(String::new()), |file| secret(file))?;
        Ok(Some(Shape { workers, process, addresses, secret }))
    }
}

/// Reads the file of an option, and returns its name and its text.
pub fn read_option(file: &Path) -> Result<(String, String), Box<Diagnostic>> {
    read_text(&Input::Path(file.to_path_buf())).map_err(|mut wrong| {
        // The usual help is about the arguments that name a program.
        wrong.help = vec!["name a readable text file".to_string()];
        wrong
    })
}

/// Reads the addresses of the processes from a hostfile. Empty lines and comments after `#` are
/// ignored.
fn hosts(file: &Path, processes: usize) -> Result<Vec<String>, Error> {
    let (_, text) = read_option(file)?;
    let lines = text
        .lines()
        .filter_map(|line| line.split('#').next())
        .map(str::trim)
        .filter(|line| !line.is_empty());
    let addresses: Vec<String> = lines.take(processes).map(str::to_string).collect();
    let found = addresses.len();
    if found < processes {
        let message =
            format!("`{}` has {found} addresses for {processes} processes", file.display());
        let finding = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
        return Err(finding.help("write one address on each line, such as `machine:2101`").into());
    }
    Ok(addresses)
}

/// Reads the secret from a file, without the white space around it.
fn secret(file: &Path) -> Result<String, Error> {
    const LEAST: usize = 16;
    let (name, text) = read_option(file)?;
    let secret = text.trim();
    if secret.len() < LEAST {
        let message = format!(
            "expected a secret of at least {LEAST} characters in `{name}`, found {}",
            secret.len()
        );
        let finding = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
        return Err(finding.help("create one: `head -c 32 /dev/urandom | base64`").into());
    }
    Ok(secret.to_string())
}

/// The workers that search for the answer of this process.
#[derive(Debug)]
pub enum Cluster {
    /// This process searches alone.
    Alone(Option<Checkpoints>),
    /// The workers of a timely computation share the search. The list has the address of each
    /// process.
    #[cfg(feature = "timely")]
    Workers(Box<cluster::Workers>, Vec<String>),
}

/// The role of this process in a distributed search.
#[derive(Debug)]
pub enum Role {
    /// The process prints the answer.
    Answers(Cluster),
    /// The process is finished: it worked for process 0.
    #[cfg_attr(
        not(feature = "timely"),
        expect(dead_code, reason = "this build has no other processes")
    )]
    Ended(Exit),
}

impl Cluster {
    /// Returns where the search keeps its states.
    pub fn storage(&mut self) -> Storage<'_> {
        match self {
            Cluster::Alone(checkpoints) => {
                checkpoints.clone().map_or(Storage::Memory, Storage::File)
            }
            #[cfg(feature = "timely")]
            Cluster::Workers(workers, _) => Storage::Cluster(&mut **workers),
        }
    }

    /// Says whether a process was lost, and whether the others could not help.
    pub fn diagnostics(&self) -> Vec<Diagnostic> {
        match self {
            Cluster::Alone(_) => Vec::new(),
            #[cfg(feature = "timely")]
            Cluster::Workers(workers, addresses) => {
                let alone =
                    "process 0 searched alone, because the answer needs the reference search";
                let mut found = Vec::new();
                found.extend(
                    workers.searched_alone.then(|| Diagnostic::new(codes::NOT_DISTRIBUTED, alone)),
                );
                let Some(lost) = workers.cluster.lost() else { return found };
                let name =
                    |&process: &usize| format!("process {process} at {}", addresses[process]);
                let names = lost.iter().map(name).collect::<Vec<_>>().join(" and ");
                let message = format!(
                    "lost the connection to {}",
                    if lost.is_empty() { "a worker" } else { &names }
                );
                let help = "its output may say why it ended; remove the cause, and start all processes again";
                found.insert(0, Diagnostic::new(codes::PROCESSES_LOST, message).help(help));
                found
            }
        }
    }

    /// Ends the other processes with the exit code of this process.
    pub fn finish(self, exit: Exit) -> Exit {
        match self {
            Cluster::Alone(_) => {}
            #[cfg(feature = "timely")]
            Cluster::Workers(workers, _) => workers.cluster.finish(exit.code()),
        }
        exit
    }
}

/// Connects this process to the other processes. `question` identifies what all of them must search
/// for.
///
/// In all processes except process 0, this function returns only when process 0 is finished.
#[cfg(feature = "timely")]
pub fn join(
    shape: &Shape,
    model: &Model,
    question: &str,
    budget: &Budget,
    session: &mut Session,
) -> Result<Role, Error> {
    use cluster::connect::{Greeting, Unconnected, connect};
    use cluster::{Layout, Left, Workers};
    use semantics::budget::Bound;
    let number = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    let greeting = Greeting {
        process: number(shape.process),
        processes: number(shape.addresses.len()),
        workers: number(shape.workers),
        question: fingerprint(model, question),
    };
    let quiet = session.verbosity == super::console::Verbosity::Quiet;
    let mut told = std::collections::BTreeSet::new();
    let mut tell = |line: &str| {
        if !quiet && told.len() < MAX_LINES && told.insert(line.to_string()) {
            super::console::write_stderr(&format!("watershed: {}\n", escape::line(line)));
        }
    };
    let refuse =
        |message: String, help: &str| Diagnostic::new(codes::NOT_CONNECTED, message).help(help);
    // The search reports a lack of memory, once process 0 can hear of it.
    let waiting = Budget { max_memory: usize::MAX, ..budget.clone() };
    let connections =
        match connect(&shape.addresses, greeting, shape.secret.as_bytes(), &waiting, &mut tell) {
            Ok(connections) => connections,
            Err(Unconnected::Bound(Bound::Interrupt)) => return Ok(Role::Ended(Exit::Interrupted)),
            Err(error) => return Err(refuse(error.to_string(), error.help()).into()),
        };
    let layout = Layout { workers: shape.workers, process: shape.process, connections };
    let workers = Workers::start(budget, layout).map_err(|error| {
        refuse(format!("cannot start the workers: {error}"), "use fewer `--workers`")
    })?;
    if shape.process == 0 {
        return Ok(Role::Answers(Cluster::Workers(Box::new(workers), shape.addresses.clone())));
    }
    // Process 0 may have started later, and must not lose this process before its own time is over.
    session.output().deadline =
        budget.deadline.and_then(|deadline| deadline.checked_add(session.started.elapsed()));
    match workers.cluster.work(budget) {
        Ok(code) => Ok(Role::Ended(Exit::from_code(code))),
        Err(Left::Interrupted) => Ok(Role::Ended(Exit::Interrupted)),
        Err(Left::Lost) => {
            let message = "the connection to process 0 or to another process was lost";
            Err(Diagnostic::new(codes::PROCESS_ZERO_LOST, message)
                .help("start all processes again")
                .into())
        }
    }
}

/// Returns the error that this build of watershed cannot distribute a search.
#[cfg(not(feature = "timely"))]
pub fn join(_: &Shape, _: &Model, _: &str, _: &Budget, _: &mut Session) -> Result<Role, Error> {
    let message =
        "this build of watershed cannot distribute a search, because it lacks the feature `timely`";
    let finding = Diagnostic::new(codes::MALFORMED_CLUSTER, message);
    Err(finding.help("build with default features, or remove `--workers` and `--processes`").into())
}

/// Returns a hash of the program, the network, the outputs, the question and the version of
/// watershed.
///
/// Processes compare it to detect that they were started with different arguments.
#[cfg(feature = "timely")]
fn fingerprint(model: &Model, question: &str) -> u64 {
    let Model { sources, program, .. } = model;
    let shown = format!(
        "{} {question} {:?} {:?}",
        env!("CARGO_PKG_VERSION"),
        program.nodes,
        program.outputs
    );
    let texts = sources.files().map(|(_, file)| file.text.as_str());
    let mut fingerprint = 0xcbf2_9ce4_8422_2325_u64;
    for text in std::iter::once(shown.as_str()).chain(texts) {
        // 0xff is not a byte of UTF-8 text, so it separates the texts.
        for byte in text.bytes().chain([0xff]) {
            fingerprint = (fingerprint ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }
    fingerprint
}
