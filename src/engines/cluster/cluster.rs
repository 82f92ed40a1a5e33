//! Starts the workers of this process, and passes them the commands of the search in process 0.
//!
//! Each worker is a thread with a part of the states. Worker 0, in process 0, receives commands
//! over a channel, forwards them to the workers, and returns their replies. The thread that gives
//! the commands never waits for the network itself, so it can always give up at a limit.
//!
//! If a connection breaks, timely reports that by panicking in one thread after another. The
//! channel of worker 0 then closes. The states of the lost process exist nowhere else, so the
//! search ends with [`Bound::Process`].

use crate::dataflow::{Letter, Mailbox};
use crate::remote::{CallRequest, CallServer, RequestHandler, WorkerProxy};
use crate::store::{StoreRequest, WorkerStore};
use explorer::driver::RemoteWorkers;
use semantics::budget::{Bound, Budget};
use semantics::threads::{Threads, lock};
use serde::{Deserialize, Serialize};
use std::any::Any;
use std::io;
use std::net::TcpStream;
use std::ops::Range;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use timely::WorkerConfig;
use timely::communication::allocator::ProcessBuilder;
use timely::communication::allocator::zero_copy::initialize::initialize_networking_from_sockets;
use timely::communication::{AllocatorBuilder, Hooks, WorkerGuards};
use timely::execute::execute_from;

/// A command of process 0 to the workers.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    /// Work on the states of a search, and reply.
    Store(StoreRequest),
    /// Attend to independent work, and reply.
    Call(CallRequest),
    /// End the process with this exit code.
    Finish(u8),
}

/// A command on its way to worker 0, which forwards it.
pub(crate) struct Dispatch {
    command: Letter,
    recipients: Range<usize>,
    replies: Sender<Vec<Letter>>,
}

/// Sends a command to some workers, and returns the channel on which their replies arrive. If
/// worker 0 has ended, that channel is closed.
pub(crate) fn dispatch(
    commands: &Sender<Dispatch>,
    command: &Command,
    recipients: Range<usize>,
) -> Receiver<Vec<Letter>> {
    let (replies, receiver) = channel();
    let _ = commands.send(Dispatch { command: Letter::new(command), recipients, replies });
    receiver
}

/// The number of workers, and the connections between their processes.
#[derive(Debug)]
pub struct Layout {
    /// The number of workers in each process.
    pub workers: usize,
    /// The number of this process.
    pub process: usize,
    /// The connections to the other processes, by their numbers. The entry of this process is
    /// `None`.
    pub connections: Vec<Option<TcpStream>>,
}

/// The workers of this process.
pub struct Cluster {
    commands: Sender<Dispatch>,
    /// Each worker of this process sends the exit code when it ends.
    finished: Receiver<u8>,
    guards: WorkerGuards<()>,
    /// A second handle to each connection. It keeps the connection open if the threads of timely
    /// panic.
    connections: Vec<(usize, TcpStream)>,
    budget: Budget,
    /// The number of workers in this process.
    local_workers: usize,
    /// The number of workers in all processes.
    workers: usize,
    /// When this process first noticed an interrupt.
    interrupted_at: Option<Instant>,
    /// Why the workers take no further commands.
    failed: Option<Bound>,
    /// The processes whose connections broke.
    lost: Vec<usize>,
}

impl std::fmt::Debug for Cluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Cluster")
            .field("workers", &self.workers)
            .field("lost", &self.lost)
            .finish_non_exhaustive()
    }
}

/// Why a process other than process 0 ended without an exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum EarlyExit {
    /// The connection to another process was lost.
    Lost,
    /// The process received a signal.
    Interrupted,
}

/// The worker that forwards commands and collects replies.
const COORDINATOR: usize = 0;

/// The maximum time to wait for the workers to end.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// The maximum time that a process waits for the end of process 0 after it has lost another
/// process.
const LINGER: Duration = Duration::from_secs(10);

/// The maximum time to wait for replies after an interrupt.
const REPLY_TIMEOUT: Duration = Duration::from_millis(300);

/// The maximum time between two checks of the limits while the workers are busy.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Whether a panic with this message, in a thread with this name, is timely's report of a lost
/// connection.
pub fn is_lost_connection(thread: Option<&str>, message: &str) -> bool {
    let of_timely = thread.is_some_and(|name| name.starts_with("timely:") || name == JOINER_THREAD);
    let signs = [
        "timely communication error",
        "MergeQueue poisoned",
        "MergeQueue mutex poisoned",
        "thread panic",
    ];
    of_timely && signs.iter().any(|sign| message.contains(sign))
}

/// The name of the thread that waits for the workers to end.
const JOINER_THREAD: &str = "timely:ending";

impl Cluster {
    /// Starts the workers of this process. `budget` contains the limits of this process, and
    /// `handler` does the independent work that process 0 requests.
    ///
    /// # Errors
    /// Returns an error if the operating system cannot start the threads or set up the connections.
    pub fn start(
        layout: Layout,
        budget: &Budget,
        handler: RequestHandler,
    ) -> Result<Cluster, String> {
        let Layout { workers, process, connections } = layout;
        let all_workers = workers * connections.len().max(1);
        let handles = clone_connections(&connections).map_err(|error| error.to_string())?;
        let (builders, network_guard) =
            communication(workers, process, connections).map_err(|error| error.to_string())?;

        let (commands, command_receiver) = channel();
        let (finish, finished) = channel();
        // All workers run the same closure, so worker 0 takes its channel out of a mutex.
        let command_receiver = Mutex::new(Some(command_receiver));

        // Process 0 decides when the time is over, and what an interrupt means.
        let worker_budget = Budget {
            deadline: None,
            interrupted: Arc::default(),
            threads: Threads::default(),
            ..budget.clone()
        };
        let guards =
            execute_from(builders, network_guard, WorkerConfig::default(), move |worker| {
                let coordinator = if worker.index() == COORDINATOR {
                    lock(&command_receiver).take()
                } else {
                    None
                };
                let exit_code = WorkerThread { mailbox: Mailbox::new(worker), coordinator }
                    .run(&worker_budget, &handler);
                let _ = finish.send(exit_code);
            })?;

        Ok(Cluster {
            commands,
            finished,
            guards,
            connections: handles,
            budget: budget.clone(),
            local_workers: workers,
            workers: all_workers,
            interrupted_at: None,
            failed: None,
            lost: Vec::new(),
        })
    }

    /// The number of workers in all processes.
    pub fn workers(&self) -> usize {
        self.workers
    }

    /// The number of workers in this process.
    pub(crate) fn local_workers(&self) -> usize {
        self.local_workers
    }

    /// Returns the workers of the other processes, for process 0.
    pub(crate) fn remote_workers(&self) -> RemoteWorkers {
        let mut proxies: RemoteWorkers = Vec::new();
        for worker in self.local_workers..self.workers {
            proxies.push(Arc::new(WorkerProxy { commands: self.commands.clone(), worker }));
        }
        proxies
    }

    /// The numbers of the processes whose connections broke. `None` if no worker was lost.
    pub fn lost(&self) -> Option<&[usize]> {
        if self.failed == Some(Bound::Process) { Some(&self.lost) } else { None }
    }

    /// Sends a command to all workers, and returns their replies.
    pub(crate) fn ask(&mut self, command: &Command) -> Result<Vec<Letter>, Bound> {
        if let Some(bound) = self.failed {
            return Err(bound);
        }

        let receiver = dispatch(&self.commands, command, 0..self.workers);
        let replies = self.wait_for_replies(&receiver);
        if let Err(bound) = replies {
            tracing::info!(%bound, lost = ?self.lost, "the workers take no further commands");
            self.failed = Some(bound);
        }
        replies
    }

    fn wait_for_replies(&mut self, receiver: &Receiver<Vec<Letter>>) -> Result<Vec<Letter>, Bound> {
        loop {
            match self.budget.check() {
                Err(Bound::Time) => return Err(Bound::Time),
                Err(Bound::Interrupt) => {
                    let noticed = self.interrupted_at.get_or_insert_with(Instant::now);
                    if noticed.elapsed() > REPLY_TIMEOUT {
                        return Err(Bound::Interrupt);
                    }
                }
                _ => {}
            }

            match receiver.recv_timeout(POLL_INTERVAL) {
                Ok(replies) => return Ok(replies),
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    self.lost = self.closed_processes();
                    return Err(Bound::Process);
                }
            }
        }
    }

    /// Returns the processes that have closed their connection. This discards all unread messages.
    fn closed_processes(&self) -> Vec<usize> {
        // Draining an open connection ends with `WouldBlock`, and a closed one with the end of the
        // stream or another error.
        let is_open = |mut stream: &TcpStream| {
            let read =
                stream.set_nonblocking(true).and_then(|()| io::copy(&mut stream, &mut io::sink()));
            read.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        };
        self.connections
            .iter()
            .filter(|(_, stream)| !is_open(stream))
            .map(|&(process, _)| process)
            .collect()
    }

    /// Ends all processes with this exit code. If the workers no longer reply, they end when this
    /// process does.
    pub fn finish(self, code: u8) {
        dispatch(&self.commands, &Command::Finish(code), 0..self.workers);
        let wait = if self.failed.is_some() { REPLY_TIMEOUT } else { SHUTDOWN_TIMEOUT };
        let have_ended = (0..self.local_workers).all(|_| self.finished.recv_timeout(wait).is_ok());
        if have_ended {
            join_workers(self.guards);
        } else {
            abandon_workers(self.guards);
        }
    }

    /// Works for process 0 until process 0 finishes. Returns the exit code that process 0 sends.
    ///
    /// # Errors
    /// Returns an error if a connection is lost or if this process is interrupted.
    pub fn work(self, budget: &Budget) -> Result<u8, EarlyExit> {
        let exit_code = self.wait_for_exit_code(budget);
        match exit_code {
            Ok(_) => join_workers(self.guards),
            Err(_) => abandon_workers(self.guards),
        }
        exit_code
    }

    fn wait_for_exit_code(&self, budget: &Budget) -> Result<u8, EarlyExit> {
        let mut exit_code = 0;
        let mut running = self.local_workers;
        while running > 0 {
            match self.finished.recv_timeout(Duration::from_millis(100)) {
                Ok(code) => {
                    exit_code = code;
                    running -= 1;
                }
                Err(RecvTimeoutError::Timeout) => {
                    if budget.interrupted.load(Ordering::Relaxed) {
                        return Err(EarlyExit::Interrupted);
                    }
                }
                Err(RecvTimeoutError::Disconnected) => {
                    self.outlive_process_zero();
                    return Err(EarlyExit::Lost);
                }
            }
        }
        Ok(exit_code)
    }

    /// Process 0 tells the user which processes have ended. So this process waits, for at most
    /// `LINGER`, until process 0 has closed its connection. Otherwise, it would be listed as a
    /// cause of the failure.
    fn outlive_process_zero(&self) {
        let noticed = Instant::now();
        while noticed.elapsed() < LINGER && !self.closed_processes().contains(&0) {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Returns the number of each other process, paired with a second handle to its connection.
fn clone_connections(connections: &[Option<TcpStream>]) -> io::Result<Vec<(usize, TcpStream)>> {
    let mut handles = Vec::new();
    for (process, connection) in connections.iter().enumerate() {
        if let Some(stream) = connection {
            handles.push((process, stream.try_clone()?));
        }
    }
    Ok(handles)
}

/// Sets up timely's channels for the workers of this process. The second result keeps its network
/// threads alive.
fn communication(
    workers: usize,
    process: usize,
    connections: Vec<Option<TcpStream>>,
) -> io::Result<(Vec<AllocatorBuilder>, Box<dyn Any + Send>)> {
    let local = ProcessBuilder::new_typed_vector(workers, Hooks::default().refill, None);
    if connections.len() <= 1 {
        return Ok((local.into_iter().map(AllocatorBuilder::Process).collect(), Box::new(())));
    }

    let (builders, guard) =
        initialize_networking_from_sockets(local, connections, process, workers, Hooks::default())?;
    Ok((builders.into_iter().map(AllocatorBuilder::Tcp).collect(), Box::new(guard)))
}

/// Leaves the threads of the workers to end with this process, because they may be waiting for a
/// lost one.
fn abandon_workers(guards: WorkerGuards<()>) {
    std::mem::forget(guards);
}

/// Waits for the threads of workers that have finished.
fn join_workers(guards: WorkerGuards<()>) {
    // Dropping the guards joins the threads. Another thread does it, so that the wait has a limit.
    let (done_sender, done) = channel();
    let joiner = std::thread::Builder::new().name(JOINER_THREAD.to_string()).spawn(move || {
        // If another process ends while its last messages are read, timely panics here. Nothing is
        // needed from that process any more.
        let joining = std::panic::AssertUnwindSafe(|| drop(guards));
        let _ = std::panic::catch_unwind(joining);
        let _ = done_sender.send(());
    });
    if joiner.is_ok() {
        let _ = done.recv_timeout(SHUTDOWN_TIMEOUT);
    }
}

/// The thread of a worker.
struct WorkerThread<'w> {
    mailbox: Mailbox<'w>,
    /// The channel for commands. Only worker 0 has it.
    coordinator: Option<Receiver<Dispatch>>,
}

impl WorkerThread<'_> {
    /// Carries out commands, until one says to finish. Returns the exit code.
    fn run(mut self, budget: &Budget, handler: &RequestHandler) -> u8 {
        let mut store = WorkerStore::default();
        let mut calls = CallServer::default();
        loop {
            let forwarded = self.forward_next_command();
            let is_recipient =
                forwarded.as_ref().is_none_or(|sent| sent.recipients.contains(&COORDINATOR));

            if is_recipient {
                let reply = match self.mailbox.receive(COORDINATOR).value() {
                    Command::Store(request) => store.handle(request, &self.mailbox, budget),
                    Command::Call(request) => calls.handle(request, handler, budget),
                    Command::Finish(code) => return code,
                };
                self.mailbox.send([(COORDINATOR, reply)]);
            }

            if let Some(Dispatch { recipients, replies, .. }) = forwarded {
                let _ = replies.send(recipients.map(|from| self.mailbox.receive(from)).collect());
            }
        }
    }

    /// In worker 0, waits for the next command and sends it to its recipients. The other workers
    /// return `None`.
    fn forward_next_command(&mut self) -> Option<Dispatch> {
        // If the channel is closed, no command can come any more, so all workers must end.
        let next = self.coordinator.as_ref()?.recv().unwrap_or_else(|_| Dispatch {
            command: Letter::new(&Command::Finish(u8::MAX)),
            recipients: 0..self.mailbox.workers(),
            replies: channel().0,
        });
        self.mailbox.send(next.recipients.clone().map(|worker| (worker, next.command.clone())));
        Some(next)
    }
}
