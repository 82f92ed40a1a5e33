//! The options that limit a command (docs/interface.md, *Limits*).
//!
//! Each group includes the one before it, and a command takes the group that applies to it:
//! [`ResourceOptions`], [`StepLimitOptions`], [`RunLimitOptions`] or [`LimitOptions`].

use crate::invocation::quantity;
use crate::invocation::quantity::Expected;
use clap::Args;
use itertools::Itertools as _;
use std::num::NonZeroUsize;
use std::time::Duration;
use watershed::settings::{Mechanism, QuestionLimits, Reductions};

/// Options that limit the memory and time of a command.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct ResourceOptions {
    /// Maximum memory, such as `3GiB` or `500M` [default: three quarters of the memory of the
    /// machine or container]
    #[arg(long, value_name = "BYTES", value_parser = quantity::memory)]
    pub max_memory: Option<usize>,
    /// Maximum time in seconds, such as `90` or `0.5` [default: no limit]
    #[arg(long, value_name = "SECONDS", value_parser = quantity::time)]
    pub timeout: Option<Duration>,
}

impl ResourceOptions {
    pub(crate) fn limits(&self) -> QuestionLimits {
        let ResourceOptions { max_memory, timeout } = *self;
        QuestionLimits { max_memory, timeout, ..QuestionLimits::default() }
    }
}

/// Options that limit each process that a server starts.
#[derive(Debug, Clone, Copy, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct WorkerLimitOptions {
    /// Maximum memory for each request or analysis, such as `3GiB` or `500M`
    #[arg(long, value_name = "BYTES", default_value = "1GiB", value_parser = quantity::memory)]
    pub max_memory: usize,
    /// Maximum time in seconds for each request or analysis
    #[arg(long, value_name = "SECONDS", default_value = "20", value_parser = quantity::time)]
    pub timeout: Duration,
}

impl WorkerLimitOptions {
    pub(crate) fn limits(self) -> QuestionLimits {
        ResourceOptions { max_memory: Some(self.max_memory), timeout: Some(self.timeout) }.limits()
    }

    /// Returns the options that pass these limits on to a worker.
    pub(crate) fn arguments(self) -> [String; 2] {
        let seconds = self.timeout.as_secs_f64();
        [format!("--max-memory={}", self.max_memory), format!("--timeout={seconds}")]
    }
}

/// Options that limit a command that takes given steps.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct StepLimitOptions {
    /// Maximum number of facts in one local step [default: 1000000]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub max_facts: Option<usize>,
    #[command(flatten)]
    /// Options that limit memory and time.
    pub resources: ResourceOptions,
}

impl StepLimitOptions {
    pub(crate) fn limits(&self) -> QuestionLimits {
        QuestionLimits { max_facts: self.max_facts, ..self.resources.limits() }
    }
}

/// Options that limit a command that looks for a single run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct RunLimitOptions {
    /// Maximum number of states to explore [default: no limit]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub max_states: Option<usize>,
    /// Maximum number of transitions to explore [default: no limit]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub max_transitions: Option<usize>,
    #[command(flatten)]
    /// Options that limit each step, memory and time.
    pub steps: StepLimitOptions,
}

impl RunLimitOptions {
    pub(crate) fn limits(&self) -> QuestionLimits {
        let RunLimitOptions { max_states, max_transitions, ref steps } = *self;
        QuestionLimits { max_states, max_transitions, ..steps.limits() }
    }
}

/// Options that limit a search.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct LimitOptions {
    #[command(flatten)]
    /// Options that limit states, steps, memory and time.
    pub runs: RunLimitOptions,
    /// Maximum number of outcomes or counterexamples to list [default: 1000]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub max_models: Option<usize>,
    /// Number of threads for the search. The answer does not depend on it [default: one per
    /// processor]
    #[arg(long, value_name = "N", value_parser = quantity::positive)]
    pub threads: Option<NonZeroUsize>,
    /// Use the reference search, which explores every choice in every state on one thread
    #[arg(long, help_heading = "Search")]
    pub no_reduction: bool,
    /// Switch off these jobs, reductions or proof rules, such as `symmetry,random-runs`
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = mechanism, hide = true)]
    pub without: Vec<Mechanism>,
}

impl LimitOptions {
    pub(crate) fn limits(&self) -> QuestionLimits {
        let all = if self.no_reduction { Reductions::NONE } else { Reductions::ALL };
        QuestionLimits {
            max_models: self.max_models,
            reductions: self.without.iter().copied().fold(all, Reductions::without),
            threads: self.threads,
            ..self.runs.limits()
        }
    }
}

fn mechanism(name: &str) -> Result<Mechanism, Expected> {
    Mechanism::named(name).ok_or_else(|| {
        let names = Mechanism::ALL.iter().map(|mechanism| mechanism.name()).join(", ");
        Expected::new(format!("one of {names}"))
    })
}

/// Options that limit the searches of a program, which may have unknown inputs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct CaseLimitOptions {
    #[command(flatten)]
    searches: LimitOptions,
    /// Maximum number of cases of unknown constants [default: 1000 if they may never end]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    max_cases: Option<usize>,
}

impl CaseLimitOptions {
    pub(crate) fn limits(&self) -> QuestionLimits {
        QuestionLimits { max_cases: self.max_cases, ..self.searches.limits() }
    }
}
