//! Options that several commands share (docs/interface.md, *Commands*).

use crate::session::{Session, list, quantity};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::{Order, resolve};
use dedalus::syntax::load::Input;
use explorer::reduction::Reductions;
use semantics::budget::Budget;
use std::ffi::OsString;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::{Duration, Instant};
use watershed::limits::{Limits, MAX_FAULTS, faulty_without_faults};
use watershed::{Error, machine};

/// Options that name a program and change how it is read.
#[derive(Debug, Clone, Args)]
pub struct ProgramOptions {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<OsString>,
    /// Compare the facts of these relations instead of the declared outputs, such as `r,s`
    #[arg(long, value_name = "RELATIONS")]
    pub compare: Option<String>,
    #[command(flatten)]
    /// Options that change how the program is read.
    pub reading: ReadingOptions,
}

/// [`ProgramOptions`] without `--compare`, for commands that do not compare outcomes.
#[derive(Debug, Clone, Args)]
pub struct SourceOptions {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<OsString>,
    #[command(flatten)]
    /// Options that change how the program is read.
    pub reading: ReadingOptions,
}

impl SourceOptions {
    /// Returns the options in the form that a [`Session`] loads.
    pub fn options(&self) -> ProgramOptions {
        ProgramOptions { files: self.files.clone(), compare: None, reading: self.reading.clone() }
    }
}

/// Options that change how a program is read.
#[derive(Debug, Clone, Default, Args)]
pub struct ReadingOptions {
    /// Replace the program's network with these nodes, such as `a,b,c`
    #[arg(long, value_name = "NODES")]
    pub nodes: Option<String>,
    /// Override a `const`, such as `n=5`. Can be repeated
    #[arg(long = "const", value_name = "NAME=VALUE")]
    pub constants: Vec<String>,
    /// Replace the network and the input facts of the program, such as `nodes a, b; r(#a, 1);`
    #[arg(long, value_name = "TEXT")]
    pub instance: Option<String>,
    /// Assign values to the program's unknown inputs, such as `?v == 1, p(#a), notin q(#a)`
    #[arg(long, value_name = "TEXT", conflicts_with = "instance")]
    pub valuation: Option<String>,
    /// Allow the program to include files below this directory, as well as files below the
    /// directory of the first file and `.ded` files below the current directory. Can be repeated
    #[arg(long, value_name = "DIR")]
    pub include: Vec<PathBuf>,
    /// Deliver messages in `any` order, or in `fifo` order: messages from one node to another
    /// arrive in the order in which they were sent [default: as the program declares, or any]
    #[arg(long, value_name = "ORDER", value_parser = order())]
    pub network: Option<Order>,
    /// Deliver `any` number of messages in a step, or `one` message at most [default: as the
    /// program declares]
    #[arg(long, value_name = "MESSAGES", value_parser = ["any", "one"])]
    pub delivery: Option<String>,
    /// Maximum number of steps that one node can get ahead of another
    #[arg(long, value_name = "STEPS", value_parser = clap::value_parser!(u32).range(1..65536))]
    pub drift: Option<u32>,
    /// The faults that runs can have. Only some commands have options for them.
    #[arg(skip)]
    pub faults: resolve::Faults,
    /// Additional symbols, which another file of the command has.
    #[arg(skip)]
    pub symbols: Vec<String>,
    /// The program on the page of `serve`. It is read instead of the files.
    #[arg(skip)]
    pub served: Option<Input>,
}

/// Options that limit the faults of a run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Faults")]
pub struct FaultOptions {
    /// Maximum number of omissions, which lose messages [default: 0]
    ///
    /// An omission loses some of the messages that one node sends another in one step
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub omissions: Option<String>,
    /// Maximum number of crashes, which stop a node [default: 0]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub crashes: Option<String>,
    /// Maximum number of restarts, which lose state [default: 0]
    ///
    /// A node that restarts keeps only the facts and timers that are `durable`
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub restarts: Option<String>,
    /// Maximum number of duplications, which repeat messages [default: 0]
    ///
    /// A duplication doubles some of the messages that one node sends another in one step
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub duplications: Option<String>,
    /// Nodes or roles that can fail, such as `a,b` [default: all nodes]
    #[arg(long, value_name = "NODES")]
    pub faulty: Option<String>,
}

impl FaultOptions {
    /// Returns the program with these limits on faults.
    ///
    /// # Errors
    /// Returns a diagnostic for each invalid number.
    pub fn apply(&self, program: &ProgramOptions) -> Result<ProgramOptions, Vec<Diagnostic>> {
        let reading = ReadingOptions { faults: self.limits()?, ..program.reading.clone() };
        Ok(ProgramOptions { reading, ..program.clone() })
    }

    /// Returns the limits on faults.
    ///
    /// # Errors
    /// Returns a diagnostic for each invalid number.
    pub fn limits(&self) -> Result<resolve::Faults, Vec<Diagnostic>> {
        let mut wrong = Vec::new();
        let mut limit = |option, text| {
            let number = count(option, text, &mut wrong).unwrap_or(0);
            u32::try_from(number).unwrap_or(u32::MAX).min(MAX_FAULTS)
        };
        let faults = resolve::Faults {
            omissions: limit("--omissions", &self.omissions),
            crashes: limit("--crashes", &self.crashes),
            restarts: limit("--restarts", &self.restarts),
            duplications: limit("--duplications", &self.duplications),
            nodes: self.faulty.as_deref().map(list::items),
        };
        wrong.extend(faulty_without_faults(&faults));
        if wrong.is_empty() { Ok(faults) } else { Err(wrong) }
    }
}

fn order() -> impl TypedValueParser<Value = Order> {
    PossibleValuesParser::new(Order::ALL.map(Order::name))
        .map(|name| Order::named(&name).unwrap_or_default())
}

impl ProgramOptions {
    /// Returns the files and directories to load.
    pub fn inputs(&self) -> Vec<Input> {
        if let Some(served) = &self.reading.served {
            return vec![served.clone()];
        }
        let includes = self.reading.include.iter().cloned().map(Input::Includes);
        let constants = self.reading.constants.iter().cloned().map(Input::Constant);
        self.files.iter().map(Input::from_argument).chain(includes).chain(constants).collect()
    }

    /// Returns the names of the files, as the user wrote them.
    pub fn names(&self) -> Vec<String> {
        let name = |file: &OsString| {
            if file == "-" { "<stdin>".to_string() } else { file.to_string_lossy().into_owned() }
        };
        self.files.iter().map(name).collect()
    }

    /// Returns the arguments that pass the same program to another command, quoted for a shell.
    pub fn shell_words(&self) -> Vec<String> {
        let reading = &self.reading;
        let mut options: Vec<_> =
            reading.constants.iter().map(|text| ("--const", Some(text.clone()))).collect();
        options.extend([
            ("--instance", reading.instance.clone()),
            ("--valuation", reading.valuation.clone()),
            ("--nodes", reading.nodes.clone()),
            ("--compare", self.compare.clone()),
        ]);
        options.extend(
            reading
                .include
                .iter()
                .map(|directory| ("--include", Some(directory.display().to_string()))),
        );
        options.extend([
            ("--network", reading.network.map(|order| order.name().to_string())),
            ("--delivery", reading.delivery.clone()),
            ("--drift", reading.drift.map(|drift| drift.to_string())),
        ]);
        let files = self.files.iter().map(|file| escape::shell(&file.to_string_lossy()));
        let given = options
            .into_iter()
            .filter_map(|(name, value)| Some([name.to_string(), escape::shell(&value?)]));
        files.chain(given.flatten()).collect()
    }

    /// Returns the options in the form that the resolver takes.
    pub fn resolving(&self) -> resolve::Options {
        let reading = &self.reading;
        resolve::Options {
            nodes: reading.nodes.as_deref().map(list::items),
            outputs: self.compare.as_deref().map(list::items),
            symbols: reading.symbols.clone(),
            lasting: Vec::new(),
            order: reading.network,
            serial: reading.delivery.as_ref().map(|delivery| delivery == "one"),
            drift: reading.drift,
            faults: reading.faults.clone(),
            synchronous: false,
            gap: None,
        }
    }
}

/// Options that limit the memory and time of a command.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct ResourceOptions {
    /// Maximum memory, such as `3GiB` or `500M` [default: three quarters of the memory of the
    /// machine or container]
    #[arg(long, value_name = "BYTES", allow_hyphen_values = true)]
    pub max_memory: Option<String>,
    /// Maximum time in seconds, such as `90` or `0.5` [default: no limit]
    #[arg(long, value_name = "SECONDS", allow_hyphen_values = true)]
    pub timeout: Option<String>,
}

impl ResourceOptions {
    /// Returns a budget with these limits, or an error if one is invalid.
    pub fn budget(&self, session: &Session) -> Result<Budget, Error> {
        Ok(session.budget(&parsed(|wrong| self.limits(wrong))?))
    }

    fn limits(&self, wrong: &mut Vec<Diagnostic>) -> Limits {
        Limits {
            max_memory: read("--max-memory", &self.max_memory, SIZE, quantity::bytes, wrong),
            timeout: seconds("--timeout", &self.timeout, wrong),
            ..Limits::default()
        }
    }
}

/// Options that limit a command that takes given steps.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct StepLimitOptions {
    /// Maximum number of facts in one local step [default: 1000000]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    pub max_facts: Option<String>,
    #[command(flatten)]
    /// Options that limit memory and time.
    pub resources: ResourceOptions,
}

impl StepLimitOptions {
    /// Parses the options, and adds a diagnostic to `wrong` for each invalid one.
    pub fn parse(&self, wrong: &mut Vec<Diagnostic>) -> Limits {
        Limits {
            max_facts: count("--max-facts", &self.max_facts, wrong),
            ..self.resources.limits(wrong)
        }
    }
}

/// Options that limit a command that looks for a single run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct RunLimitOptions {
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
    /// Parses the options, and adds a diagnostic to `wrong` for each invalid one.
    pub fn parse(&self, wrong: &mut Vec<Diagnostic>) -> Limits {
        Limits {
            max_states: count("--max-states", &self.max_states, wrong),
            max_transitions: count("--max-transitions", &self.max_transitions, wrong),
            ..self.steps.parse(wrong)
        }
    }
}

/// Options that limit a search.
///
/// The values are strings here. [`LimitOptions::limits`] parses them, so that an invalid number is
/// an ordinary diagnostic.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct LimitOptions {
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
    /// Use only these reductions besides `tables`, such as `eager,symmetry` [default: all]
    #[arg(
        long,
        value_name = "NAMES",
        allow_hyphen_values = true,
        help_heading = "Search",
        conflicts_with = "no_reduction"
    )]
    pub reduce: Option<String>,
}

/// Options that limit a search in synchronous rounds, which has no transitions, threads or
/// reductions.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Limits")]
pub struct RoundLimitOptions {
    /// Maximum number of runs to simulate for a program with columns that merge, tuples, sets or
    /// maps [default: no limit]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    max_states: Option<String>,
    /// Maximum number of facts in one round [default: 1000000]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    max_facts: Option<String>,
    #[command(flatten)]
    resources: ResourceOptions,
    /// Maximum number of counterexamples that `--all` lists [default: 1000]
    #[arg(long, value_name = "N", allow_hyphen_values = true)]
    max_models: Option<String>,
}

impl RoundLimitOptions {
    /// Parses the options, and adds a diagnostic to `wrong` for each invalid one.
    pub fn limits(&self, wrong: &mut Vec<Diagnostic>) -> Limits {
        Limits {
            max_states: count("--max-states", &self.max_states, wrong),
            max_facts: count("--max-facts", &self.max_facts, wrong),
            max_models: count("--max-models", &self.max_models, wrong),
            ..self.resources.limits(wrong)
        }
    }
}

impl LimitOptions {
    /// Parses the options.
    ///
    /// # Errors
    /// Returns one diagnostic for each invalid option.
    pub fn limits(&self) -> Result<Limits, Vec<Diagnostic>> {
        parsed(|wrong| self.parse(wrong))
    }

    /// Parses the options, and adds a diagnostic to `wrong` for each invalid one.
    pub fn parse(&self, wrong: &mut Vec<Diagnostic>) -> Limits {
        Limits {
            max_models: count("--max-models", &self.max_models, wrong),
            reductions: self.reductions(wrong),
            threads: threads(&self.threads, wrong),
            ..self.runs.parse(wrong)
        }
    }

    fn reductions(&self, wrong: &mut Vec<Diagnostic>) -> Reductions {
        let Some(text) = &self.reduce else {
            return if self.no_reduction { Reductions::NONE } else { Reductions::ALL };
        };
        let expected =
            format!("one of the reductions {}", Reductions::names().collect::<Vec<_>>().join(", "));
        list::items(text).iter().fold(Reductions::NONE, |sum, name| match Reductions::only(name) {
            Some(reduction) => sum.and(reduction),
            None => {
                wrong.push(malformed("--reduce", name, &expected));
                sum
            }
        })
    }
}

/// Returns the value of `parse`, or its diagnostics if there are any.
pub fn parsed<T>(parse: impl FnOnce(&mut Vec<Diagnostic>) -> T) -> Result<T, Vec<Diagnostic>> {
    let mut wrong = Vec::new();
    let value = parse(&mut wrong);
    if wrong.is_empty() { Ok(value) } else { Err(wrong) }
}

const NUMBER: &str = "a whole number";
const SIZE: &str = "a size, such as `3GiB`, `500M` or a number of bytes";
const TIME: &str = "a number of seconds, such as `90` or `0.5`";

/// Parses the whole number after `option`. If it is invalid, adds a diagnostic to `wrong`.
pub fn count(option: &str, text: &Option<String>, wrong: &mut Vec<Diagnostic>) -> Option<usize> {
    let parse =
        |text: &str| quantity::number(text).map(|n| usize::try_from(n).unwrap_or(usize::MAX));
    read(option, text, NUMBER, parse, wrong)
}

/// Parses the number of seconds after `option`. If it is invalid, adds a diagnostic to `wrong`.
pub fn seconds(
    option: &str,
    text: &Option<String>,
    wrong: &mut Vec<Diagnostic>,
) -> Option<Duration> {
    read(option, text, TIME, quantity::seconds, wrong)
}

fn threads(text: &Option<String>, wrong: &mut Vec<Diagnostic>) -> Option<NonZeroUsize> {
    let count = count("--threads", text, wrong)?;
    if count == 0 {
        wrong.push(malformed("--threads", "0", "at least 1"));
    }
    NonZeroUsize::new(count)
}

fn read<T>(
    option: &str,
    text: &Option<String>,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
    wrong: &mut Vec<Diagnostic>,
) -> Option<T> {
    let text = text.as_ref()?;
    let value = parse(text);
    if value.is_none() {
        wrong.push(malformed(option, text, expected));
    }
    value
}

fn malformed(option: &str, text: &str, expected: &str) -> Diagnostic {
    Diagnostic::new(
        codes::MALFORMED_LIMIT,
        format!("expected {expected} after `{option}`, found `{text}`"),
    )
}

impl Session {
    /// Returns a budget whose time starts with the command. The watchdog enforces it.
    pub fn budget(&self, limits: &Limits) -> Budget {
        self.budget_from(limits, self.started)
    }

    /// Returns a budget whose time starts at `start`. The watchdog enforces it.
    pub fn budget_from(&self, limits: &Limits, start: Instant) -> Budget {
        let budget = limits.starting_at(start);
        let max_memory = limits
            .max_memory
            .or_else(|| machine::memory().map(|all| all / 4 * 3))
            .unwrap_or(usize::MAX);
        let mut output = self.output();
        output.deadline = budget.deadline;
        output.max_memory = Some(max_memory);
        Budget {
            // `memory` does not count the executable, Z3 and the gaps between allocations. The rest
            // is for these.
            max_memory: max_memory / 8 * 7,
            interrupted: self.interrupted.clone(),
            memory: self.meter.allocated,
            ..budget
        }
    }
}
