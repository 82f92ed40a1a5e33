//! Options that several commands share (docs/interface.md, *Commands*), and parsers for their
//! values.
//!
//! Most numbers are strings to clap. We parse them ourselves, so that all invalid values are
//! reported together, as ordinary diagnostics.

use crate::session::{list, quantity};
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::DeliveryOrder;
use model::FaultOptions;
use model::ResolveOptions;
use questions::limits::{MAX_FAULTS, faulty_without_faults};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;
use syntax::load::{SourceInput, read_text};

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
pub(crate) struct SourceOptions {
    /// Files that make up one program; `-` reads standard input
    #[arg(required = true, value_name = "FILE")]
    pub files: Vec<OsString>,
    #[command(flatten)]
    /// Options that change how the program is read.
    pub reading: ReadingOptions,
}

impl SourceOptions {
    /// Returns the options in the form that a [`Session`](super::Session) loads.
    pub(crate) fn options(&self) -> ProgramOptions {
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
    /// Deliver messages in `any` order, in the order in which each node has sent them (`fifo`), or
    /// in `causal` order [default: as the program declares, or any]
    #[arg(long, value_name = "ORDER", value_parser = order_parser())]
    pub network: Option<DeliveryOrder>,
    /// Deliver `any` number of messages in a step, or `one` message at most [default: as the
    /// program declares]
    #[arg(long, value_name = "MESSAGES", value_parser = ["any", "one"])]
    pub delivery: Option<String>,
    /// Maximum number of steps that one node can get ahead of another
    #[arg(long, value_name = "STEPS", value_parser = clap::value_parser!(u32).range(1..65536))]
    pub drift: Option<u32>,
    /// The faults that runs can have. Only some commands have options for them.
    #[arg(skip)]
    pub faults: FaultOptions,
    /// Symbols that occur outside the program, such as in the log of `conform`.
    #[arg(skip)]
    pub symbols: Vec<String>,
    /// Whether the inputs of a log replace the events of the program.
    #[arg(skip)]
    pub replaces_events: bool,
    /// The program on the page of `serve`. It is read instead of the files.
    #[arg(skip)]
    pub served: Option<SourceInput>,
}

impl ReadingOptions {
    /// Adds an error if `--instance` or `--valuation` is given. `command` prints a rewritten copy
    /// of the files, which would lack the facts of these options.
    pub(crate) fn reject_replaced_facts(&self, command: &str, errors: &mut Vec<Diagnostic>) {
        if self.instance.is_some() || self.valuation.is_some() {
            let message = format!(
                "`{command}` does not accept `--instance` and `--valuation`, \
                 because it rewrites the files"
            );
            let help = "write the facts into a file of the program";
            errors.push(Diagnostic::new(codes::USAGE, message).help(help));
        }
    }
}

/// Options that limit the faults of a run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Faults")]
pub(crate) struct FaultArguments {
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

impl FaultArguments {
    /// Returns whether the command line has any of these options.
    pub(crate) fn are_given(&self) -> bool {
        [&self.omissions, &self.crashes, &self.restarts, &self.duplications, &self.faulty]
            .into_iter()
            .any(Option::is_some)
    }

    /// Returns the program with these limits on faults.
    ///
    /// # Errors
    /// Returns a diagnostic for each invalid number.
    pub(crate) fn apply(
        &self,
        program: &ProgramOptions,
    ) -> Result<ProgramOptions, Vec<Diagnostic>> {
        let reading = ReadingOptions { faults: self.limits()?, ..program.reading.clone() };
        Ok(ProgramOptions { reading, ..program.clone() })
    }

    /// Returns the limits on faults.
    ///
    /// # Errors
    /// Returns a diagnostic for each invalid number.
    pub(crate) fn limits(&self) -> Result<FaultOptions, Vec<Diagnostic>> {
        self.limits_or(0)
    }

    /// Like [`Self::limits`], with this number for each kind of fault that no option names.
    pub(crate) fn limits_or(&self, default: usize) -> Result<FaultOptions, Vec<Diagnostic>> {
        let mut errors = Vec::new();
        let mut limit = |option, text| {
            let number = parse_count(option, text, &mut errors).unwrap_or(default);
            u32::try_from(number).unwrap_or(u32::MAX).min(MAX_FAULTS)
        };
        let faults = FaultOptions {
            omissions: limit("--omissions", &self.omissions),
            crashes: limit("--crashes", &self.crashes),
            restarts: limit("--restarts", &self.restarts),
            duplications: limit("--duplications", &self.duplications),
            nodes: self.faulty.as_deref().map(list::items),
        };

        errors.extend(faulty_without_faults(&faults));
        if errors.is_empty() { Ok(faults) } else { Err(errors) }
    }
}

fn order_parser() -> impl TypedValueParser<Value = DeliveryOrder> {
    PossibleValuesParser::new(DeliveryOrder::ALL.map(DeliveryOrder::name))
        .map(|name| DeliveryOrder::named(&name).expect("clap accepts only these names"))
}

impl ProgramOptions {
    /// Returns the files and directories to load.
    pub fn inputs(&self) -> Vec<SourceInput> {
        let constants = self.reading.constants.iter().cloned().map(SourceInput::Constant);
        if let Some(served) = &self.reading.served {
            return [served.clone()].into_iter().chain(constants).collect();
        }
        let includes = self.reading.include.iter().cloned().map(SourceInput::Includes);
        self.files.iter().map(SourceInput::from_argument).chain(includes).chain(constants).collect()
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
        let mut words: Vec<String> =
            self.files.iter().map(|file| escape::shell(&file.to_string_lossy())).collect();
        let mut add = |option: &str, value: &str| {
            words.push(option.to_string());
            words.push(escape::shell(value));
        };

        for constant in &reading.constants {
            add("--const", constant);
        }
        if let Some(instance) = &reading.instance {
            add("--instance", instance);
        }
        if let Some(valuation) = &reading.valuation {
            add("--valuation", valuation);
        }
        if let Some(nodes) = &reading.nodes {
            add("--nodes", nodes);
        }
        if let Some(relations) = &self.compare {
            add("--compare", relations);
        }
        for directory in &reading.include {
            add("--include", &directory.display().to_string());
        }
        if let Some(order) = reading.network {
            add("--network", order.name());
        }
        if let Some(delivery) = &reading.delivery {
            add("--delivery", delivery);
        }
        if let Some(drift) = reading.drift {
            add("--drift", &drift.to_string());
        }
        words
    }

    /// Returns the options in the form that the resolver takes.
    pub(crate) fn resolve_options(&self) -> ResolveOptions {
        let reading = &self.reading;
        ResolveOptions {
            nodes: reading.nodes.as_deref().map(list::items),
            outputs: self.compare.as_deref().map(list::items),
            symbols: reading.symbols.clone(),
            replaces_events: reading.replaces_events,
            is_driven: false,
            role_sizes: Default::default(),
            order: reading.network,
            serial: reading.delivery.as_ref().map(|delivery| delivery == "one"),
            drift: reading.drift,
            guarantees: None,
            limits_inputs: false,
            faults: reading.faults.clone(),
            synchronous: false,
            gap: None,
        }
    }
}

/// Calls `parse` with an empty list of errors. Returns its value if the list stays empty.
pub(crate) fn collect_errors<T>(
    parse: impl FnOnce(&mut Vec<Diagnostic>) -> T,
) -> Result<T, Vec<Diagnostic>> {
    let mut errors = Vec::new();
    let value = parse(&mut errors);
    if errors.is_empty() { Ok(value) } else { Err(errors) }
}

/// Parses the whole number after `option`. If it is invalid, adds a diagnostic to `errors`.
pub(crate) fn parse_count(
    option: &str,
    text: &Option<String>,
    errors: &mut Vec<Diagnostic>,
) -> Option<usize> {
    let parse =
        |text: &str| quantity::number(text).map(|n| usize::try_from(n).unwrap_or(usize::MAX));
    parse_value(option, text, "a whole number", parse, errors)
}

/// Parses the number of seconds after `option`. If it is invalid, adds a diagnostic to `errors`.
pub(crate) fn parse_seconds(
    option: &str,
    text: &Option<String>,
    errors: &mut Vec<Diagnostic>,
) -> Option<Duration> {
    let expected = "a number of seconds, such as `90` or `0.5`";
    parse_value(option, text, expected, quantity::seconds, errors)
}

/// Parses the number of bytes after `option`. If it is invalid, adds a diagnostic to `errors`.
pub(crate) fn parse_size(
    option: &str,
    text: &Option<String>,
    errors: &mut Vec<Diagnostic>,
) -> Option<usize> {
    let expected = "a size, such as `3GiB`, `500M` or a number of bytes";
    parse_value(option, text, expected, quantity::bytes, errors)
}

fn parse_value<T>(
    option: &str,
    text: &Option<String>,
    expected: &str,
    parse: impl Fn(&str) -> Option<T>,
    errors: &mut Vec<Diagnostic>,
) -> Option<T> {
    let text = text.as_ref()?;
    let value = parse(text);
    if value.is_none() {
        errors.push(malformed(option, text, expected));
    }
    value
}

/// Returns the error for the invalid value `text` of an option.
pub(crate) fn malformed(option: &str, text: &str, expected: &str) -> Diagnostic {
    Diagnostic::new(
        codes::MALFORMED_LIMIT,
        format!("expected {expected} after `{option}`, found `{text}`"),
    )
}

/// Reads the file of an option, and returns its name and its text.
pub(crate) fn read_file_argument(file: &Path) -> Result<(String, String), Box<Diagnostic>> {
    read_text(&SourceInput::Path(file.to_path_buf())).map_err(|mut error| {
        // The usual help is about the arguments that name a program.
        error.help = vec!["name a readable text file".to_string()];
        error
    })
}
