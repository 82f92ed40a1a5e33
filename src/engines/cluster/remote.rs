//! Calls from process 0 to a single worker of another process, for independent work.
//!
//! A call can take hours, during which the worker must stay able to take commands. So it starts a
//! thread for the call, and process 0 polls for the reply.

use crate::cluster::{Command, Dispatch, dispatch};
use crate::dataflow::Letter;
use explorer::driver::RemoteWorker;
use semantics::budget::Budget;
use semantics::threads::STACK_BYTES;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// Computes the reply to a request within a budget, or returns `None` to leave it to process 0.
pub type RequestHandler = Arc<dyn Fn(&[u8], &Budget) -> Option<Vec<u8>> + Send + Sync>;

/// The time between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// What process 0 asks of one worker, which replies with a [`CallStatus`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum CallRequest {
    /// Start a call. It replaces any earlier one, so a reply always belongs to the latest request.
    Start(Vec<u8>),
    Poll,
    Cancel,
}

#[derive(Serialize, Deserialize)]
enum CallStatus {
    Running,
    Ended(Option<Vec<u8>>),
}

/// Stands for a worker of another process in process 0.
pub(crate) struct WorkerProxy {
    pub commands: Sender<Dispatch>,
    pub worker: usize,
}

impl WorkerProxy {
    fn send(&self, request: CallRequest) -> Receiver<Vec<Letter>> {
        dispatch(&self.commands, &Command::Call(request), self.worker..self.worker + 1)
    }
}

impl RemoteWorker for WorkerProxy {
    fn call(&self, request: Vec<u8>, cancelled: &AtomicBool) -> Option<Vec<u8>> {
        let mut receiver = self.send(CallRequest::Start(request));
        while !cancelled.load(Ordering::Relaxed) {
            match receiver.recv_timeout(POLL_INTERVAL).map(|replies| replies[0].value()) {
                Ok(CallStatus::Ended(reply)) => return reply,
                Ok(CallStatus::Running) => {
                    thread::sleep(POLL_INTERVAL);
                    receiver = self.send(CallRequest::Poll);
                }
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return None,
            }
        }
        self.send(CallRequest::Cancel);
        None
    }
}

/// Runs the calls of one worker, one at a time. Dropping it cancels the current one.
#[derive(Default)]
pub(crate) struct CallServer {
    thread: Option<JoinHandle<Option<Vec<u8>>>>,
    cancelled: Arc<AtomicBool>,
}

impl CallServer {
    /// Carries out a request, and returns the status of the call.
    pub(crate) fn handle(
        &mut self,
        request: CallRequest,
        handler: &RequestHandler,
        budget: &Budget,
    ) -> Letter {
        match request {
            CallRequest::Start(request) => self.start(request, handler.clone(), budget),
            CallRequest::Poll => {}
            CallRequest::Cancel => self.cancel(),
        }

        let is_running = self.thread.as_ref().is_some_and(|thread| !thread.is_finished());
        Letter::new(&if is_running { CallStatus::Running } else { CallStatus::Ended(self.join()) })
    }

    fn start(&mut self, request: Vec<u8>, handler: RequestHandler, budget: &Budget) {
        self.cancel();
        self.cancelled = Arc::default();

        let budget = Budget { interrupted: self.cancelled.clone(), ..budget.clone() };
        let builder = thread::Builder::new().stack_size(STACK_BYTES);
        self.thread = builder.spawn(move || handler(&request, &budget)).ok();
    }

    /// Waits until the call has stopped, so that its memory is free for the next command.
    fn cancel(&mut self) {
        self.cancelled.store(true, Ordering::Relaxed);
        self.join();
    }

    fn join(&mut self) -> Option<Vec<u8>> {
        self.thread.take()?.join().ok()?
    }
}

impl Drop for CallServer {
    fn drop(&mut self) {
        self.cancel();
    }
}
