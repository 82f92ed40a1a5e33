//! The requests with which process 0 hands units of work to other processes.
//!
//! A worker replies only with a short summary of an uneventful result, such as "all goals hold".
//! After a counterexample, an error or a lack of memory, it has no reply, and process 0 runs the
//! unit itself, as it does if the worker is lost. So every run that an answer shows was found and
//! replayed in process 0.
//!
//! Parts and batches come with their programs. Sizes and cases refer to the program and the options
//! of the command, which the processes must have compared when they connected.

use super::RemoteWorker;
use semantics::budget::Budget;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The kinds of work, which tell a worker how to read a request.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub enum UnitKind {
    /// Check the command's program with further constants, such as `n=3`.
    Size,
    /// Search one case of the command's program.
    Case,
    /// Search the part of a program for one key.
    Part,
    /// Take a batch of random runs.
    Batch,
}

/// A unit of work for another process.
#[derive(Debug, Serialize, Deserialize)]
pub struct UnitRequest {
    /// The kind of work.
    pub kind: UnitKind,
    /// The [encoded](encode) description of the unit, whose type depends on the kind.
    pub unit: Vec<u8>,
}

impl UnitRequest {
    /// Creates a request, or returns `None` if the unit cannot be sent.
    pub fn new(kind: UnitKind, unit: &impl Serialize) -> Option<UnitRequest> {
        Some(UnitRequest { kind, unit: encode(unit)? })
    }
}

/// A request with those limits of process 0 that do not depend on the machine.
#[derive(Serialize, Deserialize)]
struct LimitedRequest {
    request: UnitRequest,
    max_states: usize,
    max_transitions: usize,
    max_facts: usize,
    max_cases: Option<usize>,
}

/// Sends a request to a worker, and waits for its reply or for an interrupt of `budget`.
pub(super) fn call(
    worker: &dyn RemoteWorker,
    request: UnitRequest,
    budget: &Budget,
) -> Option<Vec<u8>> {
    let kind = request.kind;
    let Budget { max_states, max_transitions, max_facts, max_cases, .. } = *budget;
    let limited = LimitedRequest { request, max_states, max_transitions, max_facts, max_cases };

    let reply = worker.call(encode(&limited)?, &budget.interrupted)?;
    tracing::info!(?kind, "another process has replied");
    Some(reply)
}

/// Reads a request in a worker whose own limits are `budget`. Returns it with the budget for its
/// unit, or `None` if it is malformed.
pub fn read_request(bytes: &[u8], budget: &Budget) -> Option<(UnitRequest, Budget)> {
    let LimitedRequest { request, max_states, max_transitions, max_facts, max_cases } =
        decode(bytes)?;
    Some((request, Budget { max_states, max_transitions, max_facts, max_cases, ..budget.clone() }))
}

/// Serializes a request or a reply, or returns `None` if it cannot be sent.
pub fn encode(value: &impl Serialize) -> Option<Vec<u8>> {
    postcard::to_vec(value).ok()
}

/// Reads what [`encode`] wrote, or returns `None` if it is malformed.
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    postcard::from_bytes(bytes).ok()
}
