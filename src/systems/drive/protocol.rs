//! The JSON protocol between `drive` and an adapter (docs/interface.md, *`drive`*). The doc
//! comments of the types with `JsonSchema` are the descriptions in `docs/schema.json`.

mod pipes;
mod process;

use crate::{Adapter, AdapterError, Event, Message, Reply, Setup, excerpt};
use process::AdapterProcess;
use questions::limits::QuestionLimits;
use schemars::JsonSchema;
use semantics::budget::Budget;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::time::{Duration, Instant};

const VERSION: u32 = 1;

/// The first reply may take this many times as long as the others, since the process has to start.
const STARTUP_FACTOR: u32 = 6;

/// A real message, as the adapter has written it. Parsing it would round large numbers.
type Body = Box<RawValue>;

/// A line that `drive` writes to an adapter. Later versions may add fields.
#[derive(Serialize, JsonSchema)]
#[serde(untagged)]
#[expect(missing_docs, reason = "these would become descriptions in the schema")]
pub enum Request<'r> {
    /// Begins a run.
    Reset {
        #[schemars(extend("const" = "reset"))]
        r#do: &'static str,
        /// The version of the protocol.
        #[schemars(extend("const" = VERSION))]
        protocol: u32,
        #[serde(flatten)]
        setup: &'r Setup,
    },
    /// Lets a node take a step.
    Step {
        #[serde(flatten)]
        #[schemars(with = "Event<Value>")]
        event: Event<Body>,
        /// The name of the node.
        node: &'r str,
    },
}

/// The line with which an adapter answers a request. For `reset`, `{}` will do.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplyLine {
    /// The messages that the node has sent, in order.
    #[serde(default)]
    #[schemars(with = "Vec<Message<Value>>")]
    sent: Vec<Message<Body>>,
    /// The whole state of the node afterward, as rows of the model's relations without their
    /// location. All replies must list the same relations. Each reply to a step needs
    /// this field or `error`.
    #[schemars(with = "Option<BTreeMap<String, Vec<Vec<Value>>>>")]
    state: Option<BTreeMap<String, Vec<Value>>>,
    /// All pending timers of the node, such as `["retry", 1]`. Each reply to a step needs this
    /// field if the model declares a timer.
    timers: Option<Vec<Vec<Value>>>,
    /// Why the system under test has failed.
    error: Option<String>,
    /// The version of the protocol that the adapter speaks, which `drive` then checks.
    protocol: Option<u32>,
}

/// An adapter in another process, which is started when it is needed.
pub struct ProcessAdapter {
    command: Vec<OsString>,
    step_timeout: Duration,
    shows_log: bool,
    budget: Budget,
    process: Option<AdapterProcess>,
    /// Whether the latest request has failed, which may have left the process in any state.
    is_spoiled: bool,
}

impl ProcessAdapter {
    /// Creates the adapter for a command with its arguments. It waits for a reply until
    /// `step_timeout` or the `limits` end that. With `shows_log`, its standard error goes to ours.
    ///
    /// # Panics
    /// Panics if the command is empty.
    pub fn new(
        command: Vec<OsString>,
        step_timeout: Duration,
        shows_log: bool,
        limits: &QuestionLimits,
    ) -> Self {
        assert!(!command.is_empty(), "an adapter needs a command");
        let budget = limits.budget_from(Instant::now());
        ProcessAdapter {
            command,
            step_timeout,
            shows_log,
            budget,
            process: None,
            is_spoiled: false,
        }
    }

    fn ask(&mut self, request: &Request<'_>) -> Result<ReplyLine, AdapterError> {
        let (process, timeout) = match &mut self.process {
            Some(process) => (process, self.step_timeout),
            empty => (
                empty.insert(AdapterProcess::start(&self.command, self.shows_log)?),
                self.step_timeout.saturating_mul(STARTUP_FACTOR),
            ),
        };
        self.is_spoiled = true;
        let request = serde_json::to_string(request).expect("a request is always JSON");
        let reply = parse(&process.exchange(&request, timeout, &self.budget)?)?;
        self.is_spoiled = false;
        Ok(reply)
    }
}

fn parse(line: &[u8]) -> Result<ReplyLine, AdapterError> {
    let invalid = |reason: &str| {
        let line = excerpt(String::from_utf8_lossy(line).trim_end());
        AdapterError::Invalid(format!(
            "the adapter wrote `{line}`, which is not a reply: {}",
            excerpt(reason)
        ))
    };
    // Serde would read an array as the fields in their order.
    if !line.trim_ascii_start().starts_with(b"{") {
        return Err(invalid("expected a JSON object"));
    }
    let reply: ReplyLine =
        serde_json::from_slice(line).map_err(|error| invalid(&error.to_string()))?;

    if let Some(version) = reply.protocol
        && version != VERSION
    {
        let message =
            format!("the adapter speaks version {version} of the protocol, and not {VERSION}");
        return Err(AdapterError::Invalid(message));
    }
    match reply.error {
        Some(reason) => Err(AdapterError::Failed(reason)),
        None => Ok(reply),
    }
}

impl Adapter for ProcessAdapter {
    type Body = Body;

    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
        if self.is_spoiled {
            self.shut_down()?;
        }
        let reply = self.ask(&Request::Reset { r#do: "reset", protocol: VERSION, setup })?;
        if !reply.sent.is_empty() {
            return Err(AdapterError::Invalid(
                "the adapter sends messages in `reset`, before any node has started".to_string(),
            ));
        }
        Ok(())
    }

    fn show_body(body: &Body) -> String {
        body.to_string()
    }

    fn step(&mut self, node: &str, event: Event<Body>) -> Result<Reply<Body>, AdapterError> {
        let ReplyLine { sent, state, timers, .. } = self.ask(&Request::Step { event, node })?;
        let Some(state) = state else {
            let message =
                format!("the adapter's reply to a step of {node} has no `state`, not even `{{}}`");
            return Err(AdapterError::Invalid(message));
        };
        Ok(Reply { sent, state, timers })
    }

    fn shut_down(&mut self) -> Result<Vec<String>, AdapterError> {
        let Some(mut process) = self.process.take() else { return Ok(Vec::new()) };
        if let Some(surplus) = process.close()
            && !self.is_spoiled
        {
            return Err(AdapterError::Invalid(format!(
                "the adapter wrote more lines than it got requests, such as `{}`",
                excerpt(&surplus)
            )));
        }
        Ok(process.into_log())
    }
}
