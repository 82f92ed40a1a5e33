//! Connects the processes of a distributed search. This needs the feature `timely`.

use super::{ProcessRole, SearchBackend, Topology, codes};
use crate::session::Session;
use cluster::connect::{ConnectError, Greeting, connect};
use cluster::{EarlyExit, Layout, Workers};
use dedalus::diagnostic::Diagnostic;
use dedalus::escape;
use itertools::Itertools as _;
use questions::Error;
use questions::report::Exit;
use semantics::budget::{Bound, Budget};
use std::collections::BTreeSet;
use std::sync::Arc;
use verify::read::AnalyzedProgram;

/// The maximum number of notes that a process prints while it connects.
const MAX_NOTES: usize = 10;

/// Connects this process to the others. `question` identifies what every process must search for,
/// and `handler` is the [`cluster::RequestHandler`] for independent work.
///
/// In all processes except process 0, this function returns only when process 0 is finished.
pub(crate) fn join(
    topology: &Topology,
    model: &AnalyzedProgram,
    question: &str,
    handler: impl Fn(&[u8], &Budget) -> Option<Vec<u8>> + Send + Sync + 'static,
    budget: &Budget,
    session: &Session,
) -> Result<ProcessRole, Error> {
    let Topology { workers: worker_count, process, ref addresses, ref secret, ref build } =
        *topology;
    let saturate = |n: usize| u32::try_from(n).unwrap_or(u32::MAX);
    let greeting = Greeting {
        process: saturate(process),
        processes: saturate(addresses.len()),
        workers: saturate(worker_count),
        question: fingerprint(model, question, build),
    };

    let mut printed = BTreeSet::new();
    let mut print_once = |note: &str| {
        if printed.len() < MAX_NOTES && !printed.contains(note) {
            printed.insert(note.to_string());
            session.note(format!("watershed: {}\n", escape::line(note)));
        }
    };

    // Ignore the memory limit for now. The search enforces it, and can then tell process 0.
    let connect_budget = Budget { max_memory: usize::MAX, ..budget.clone() };
    let connected =
        connect(addresses, greeting, secret.as_bytes(), &connect_budget, &mut print_once);
    let connections = match connected {
        Ok(connections) => connections,
        Err(ConnectError::Bound(Bound::Interrupt)) => {
            return Ok(ProcessRole::Finished(Exit::Interrupted));
        }
        Err(error) => return Err(not_connected(error.to_string(), error.help())),
    };
    tracing::debug!(
        process,
        processes = addresses.len(),
        workers = worker_count,
        "joined the cluster"
    );

    let layout = Layout { workers: worker_count, process, connections };
    let workers = Workers::start(budget, layout, Arc::new(handler)).map_err(|error| {
        not_connected(format!("cannot start the workers: {error}"), "use fewer `--workers`")
    })?;
    if process == 0 {
        let backend =
            SearchBackend::Distributed { workers: Box::new(workers), addresses: addresses.clone() };
        Ok(ProcessRole::Leader(backend))
    } else {
        work_for_leader(workers, budget, session).map(ProcessRole::Finished)
    }
}

fn not_connected(message: String, help: &str) -> Error {
    Diagnostic::new(codes::NOT_CONNECTED, message).help(help).into()
}

/// Works for process 0 until it is finished, and returns its exit code.
fn work_for_leader(workers: Workers, budget: &Budget, session: &Session) -> Result<Exit, Error> {
    // Process 0 may have started only just now, and this process must not time out before it does.
    let waited = session.started.elapsed();
    session.set_deadline(budget.deadline.and_then(|deadline| deadline.checked_add(waited)));

    match workers.cluster.work(budget) {
        Ok(code) => Ok(Exit::from_code(code)),
        Err(EarlyExit::Interrupted) => Ok(Exit::Interrupted),
        Err(EarlyExit::Lost) => {
            let message = "the connection to process 0 or to another process was lost";
            let help = "start all processes again";
            Err(Diagnostic::new(codes::PROCESS_ZERO_LOST, message).help(help).into())
        }
    }
}

/// Returns the diagnostics for lost processes, and for a search that could not be distributed.
pub(super) fn diagnostics(workers: &Workers, addresses: &[String]) -> Vec<Diagnostic> {
    let mut diagnostics = Vec::new();
    if let Some(lost) = workers.cluster.lost() {
        let name = |&process: &usize| format!("process {process} at {}", addresses[process]);
        let names = if lost.is_empty() {
            "a worker".to_string()
        } else {
            lost.iter().map(name).join(" and ")
        };
        let message = format!("lost the connection to {names}");
        let help =
            "its output may say why it ended; remove the cause, and start all processes again";
        diagnostics.push(Diagnostic::new(codes::PROCESSES_LOST, message).help(help));
    }
    if workers.searched_alone {
        let message = "process 0 searched alone, because the answer needs the reference search";
        diagnostics.push(Diagnostic::new(codes::NOT_DISTRIBUTED, message));
    }
    diagnostics
}

/// Returns the FNV-1a hash of the program, the network, the outputs, the question and the source
/// code of watershed. Processes compare it to detect that they were started differently.
fn fingerprint(model: &AnalyzedProgram, question: &str, build: &str) -> u64 {
    const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const FNV_PRIME: u64 = 0x0000_0100_0000_01b3;
    /// This byte never occurs in UTF-8.
    const SEPARATOR: u8 = 0xff;

    let AnalyzedProgram { sources, program, .. } = model;
    let settings = format!("{build} {question} {:?} {:?}", program.nodes, program.outputs);
    let texts = sources.files().map(|(_, file)| file.text.as_str());

    let mut hash = FNV_OFFSET_BASIS;
    for text in std::iter::once(settings.as_str()).chain(texts) {
        for byte in text.bytes().chain([SEPARATOR]) {
            hash = (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME);
        }
    }
    hash
}
