//! The options that limit a command (docs/interface.md, *Limits*), and the [`Budget`] that they
//! give.
//!
//! Each group includes the one before it, and a command takes the group that applies to it:
//! [`ResourceOptions`], [`StepLimitOptions`], [`RunLimitOptions`] or [`LimitOptions`].

use crate::session::options::{collect_errors, malformed, parse_count, parse_seconds, parse_size};
use crate::session::watchdog::WatchedLimits;
use crate::session::{Session, list, memory};
use clap::Args;
use dedalus::diagnostic::Diagnostic;
use explorer::reduction::Reductions;
use itertools::Itertools as _;
use questions::Error;
use questions::limits::QuestionLimits;
use semantics::budget::Budget;
use semantics::mechanism::Mechanism;
use std::num::NonZeroUsize;
use std::time::Instant;

/// Options that limit the memory and time of a command.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct ResourceOptions {
    /// Maximum memory, such as `3GiB` or `500M` [default: three quarters of the memory of the
    /// machine or container]
    #[arg(long, value_name = "BYTES", allow_hyphen_values = true)]
    pub max_memory: Option<String>,
    /// Maximum time in seconds, such as `90` or `0.5` [default: no limit]
    #[arg(long, value_name = "SECONDS", allow_hyphen_values = true)]
    pub timeout: Option<String>,
}

impl ResourceOptions {
    /// Hands these limits to the watchdog (the thread that ends a command which overruns them), for
    /// a command whose computations take no budget. Returns an error if one is invalid.
    pub(crate) fn enforce(&self, session: &Session) -> Result<(), Error> {
        // Creating a budget tells the watchdog its limits.
        self.budget(session)?;
        Ok(())
    }

    /// Returns a budget with these limits, or an error if one is invalid.
    pub(crate) fn budget(&self, session: &Session) -> Result<Budget, Error> {
        let limits = collect_errors(|errors| self.parse(errors))?;
        Ok(session.budget(&limits))
    }

    fn parse(&self, errors: &mut Vec<Diagnostic>) -> QuestionLimits {
        QuestionLimits {
            max_memory: parse_max_memory(&self.max_memory, errors),
            timeout: parse_seconds("--timeout", &self.timeout, errors),
            ..QuestionLimits::default()
        }
    }
}

/// Options that limit a command that takes given steps.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct StepLimitOptions {
    /// Maximum number of facts in one local step [default: 1000000]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub max_facts: Option<String>,
    #[command(flatten)]
    /// Options that limit memory and time.
    pub resources: ResourceOptions,
}

impl StepLimitOptions {
    /// Parses the options, and adds a diagnostic to `errors` for each invalid one.
    pub(crate) fn parse(&self, errors: &mut Vec<Diagnostic>) -> QuestionLimits {
        QuestionLimits {
            max_facts: parse_count("--max-facts", &self.max_facts, errors),
            ..self.resources.parse(errors)
        }
    }
}

/// Options that limit a command that looks for a single run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct RunLimitOptions {
    /// Maximum number of states to explore [default: no limit]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub max_states: Option<String>,
    /// Maximum number of transitions to explore [default: no limit]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub max_transitions: Option<String>,
    #[command(flatten)]
    /// Options that limit each step, memory and time.
    pub steps: StepLimitOptions,
}

impl RunLimitOptions {
    /// Parses the options, and adds a diagnostic to `errors` for each invalid one.
    pub(crate) fn parse(&self, errors: &mut Vec<Diagnostic>) -> QuestionLimits {
        QuestionLimits {
            max_states: parse_count("--max-states", &self.max_states, errors),
            max_transitions: parse_count("--max-transitions", &self.max_transitions, errors),
            ..self.steps.parse(errors)
        }
    }
}

/// Options that limit a search.
///
/// The values are strings here. [`LimitOptions::limits`] parses them, so that an invalid number is
/// an ordinary diagnostic.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct LimitOptions {
    #[command(flatten)]
    /// Options that limit states, steps, memory and time.
    pub runs: RunLimitOptions,
    /// Maximum number of outcomes or counterexamples to list [default: 1000]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub max_models: Option<String>,
    /// Number of threads for the search. The answer does not depend on it [default: one per
    /// processor]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub threads: Option<String>,
    /// Use the reference search, which explores every choice in every state on one thread
    #[arg(long, help_heading = "Search")]
    pub no_reduction: bool,
    /// Switch off these jobs, reductions or proof rules, such as `symmetry,random-runs`
    #[arg(long, value_name = "NAMES", allow_hyphen_values = true, hide = true)]
    pub without: Option<String>,
}

/// Options that limit the searches of a program, which may have unknown inputs.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub(crate) struct CaseLimitOptions {
    #[command(flatten)]
    searches: LimitOptions,
    /// Maximum number of cases of unknown constants [default: 1000 if they may never end]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    max_cases: Option<String>,
}

impl CaseLimitOptions {
    /// Parses the options.
    ///
    /// # Errors
    /// Returns one diagnostic for each invalid option.
    pub(crate) fn limits(&self) -> Result<QuestionLimits, Vec<Diagnostic>> {
        collect_errors(|errors| QuestionLimits {
            max_cases: parse_count("--max-cases", &self.max_cases, errors),
            ..self.searches.parse(errors)
        })
    }
}

impl LimitOptions {
    /// Parses the options.
    ///
    /// # Errors
    /// Returns one diagnostic for each invalid option.
    pub(crate) fn limits(&self) -> Result<QuestionLimits, Vec<Diagnostic>> {
        collect_errors(|errors| self.parse(errors))
    }

    /// Parses the options, and adds a diagnostic to `errors` for each invalid one.
    pub(crate) fn parse(&self, errors: &mut Vec<Diagnostic>) -> QuestionLimits {
        QuestionLimits {
            max_models: parse_count("--max-models", &self.max_models, errors),
            reductions: self.reductions(errors),
            threads: parse_threads(&self.threads, errors),
            ..self.runs.parse(errors)
        }
    }

    fn reductions(&self, errors: &mut Vec<Diagnostic>) -> Reductions {
        let mut reductions = if self.no_reduction { Reductions::NONE } else { Reductions::ALL };
        for name in self.without.iter().flat_map(|text| list::items(text)) {
            if let Some(mechanism) = Mechanism::named(&name) {
                reductions = reductions.without(mechanism);
            } else {
                let names = Mechanism::ALL.iter().map(|mechanism| mechanism.name()).join(", ");
                errors.push(malformed("--without", &name, &format!("one of {names}")));
            }
        }
        reductions
    }
}

fn parse_max_memory(text: &Option<String>, errors: &mut Vec<Diagnostic>) -> Option<usize> {
    let bytes = parse_size("--max-memory", text, errors)?;
    if bytes < memory::MIN_LIMIT {
        let least = format!("{}MiB", memory::MIN_LIMIT >> 20);
        let mut error = malformed("--max-memory", text.as_ref()?, &format!("at least `{least}`"));
        error.help.push(format!(
            "the process itself can need that much, so write `--max-memory {least}`, or keep a \
             search small with `--max-states`"
        ));
        errors.push(error);
    }
    Some(bytes)
}

fn parse_threads(text: &Option<String>, errors: &mut Vec<Diagnostic>) -> Option<NonZeroUsize> {
    let count = parse_count("--threads", text, errors)?;
    if count == 0 {
        errors.push(malformed("--threads", "0", "at least 1"));
    }
    NonZeroUsize::new(count)
}

impl Session {
    /// Returns a budget whose time starts with the command. The watchdog enforces it.
    pub fn budget(&self, limits: &QuestionLimits) -> Budget {
        self.budget_from(limits, self.started)
    }

    /// Returns a budget whose time starts at `start`. The watchdog enforces it.
    pub fn budget_from(&self, limits: &QuestionLimits, start: Instant) -> Budget {
        let budget = limits.budget_from(start);
        let max_memory = limits
            .max_memory
            .or_else(|| {
                questions::memory::memory_limit()
                    .map(|total| (total / 4 * 3).max(memory::MIN_LIMIT))
            })
            .unwrap_or(usize::MAX);

        *self.limits() = WatchedLimits { deadline: budget.deadline, max_memory: Some(max_memory) };
        memory::set_limit(max_memory);

        Budget {
            max_memory: memory::computation_threshold(max_memory),
            interrupted: self.interrupted.clone(),
            memory: self.meter.used,
            ..budget
        }
    }
}
