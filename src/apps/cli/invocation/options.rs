//! Options that several commands share (docs/interface.md, *Commands*).

use crate::invocation::quantity;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use std::ffi::OsString;
use std::path::PathBuf;
use watershed::settings::{
    FaultKind, FaultOptions, MAX_FAULTS, ResolveOptions, Settings, SourceInput,
    faulty_without_faults,
};
use watershed::{DeliveryOrder, Error, list};

/// Options that name a program and change how it is read.
#[derive(Debug, Clone, Args)]
pub(crate) struct ProgramOptions {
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

/// Options that change how a program is read.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct ReadingOptions {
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
    /// The program on the page of `serve`. It is read instead of the files.
    #[arg(skip)]
    pub served: Option<SourceInput>,
}

/// Options that limit the faults of a run.
#[derive(Debug, Clone, Args)]
#[command(next_help_heading = "Faults")]
pub(crate) struct FaultArguments {
    /// Maximum number of omissions, which lose messages [default: 0]
    ///
    /// An omission loses some of the messages that one node sends another in one step
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub omissions: Option<usize>,
    /// Maximum number of crashes, which stop a node [default: 0]
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub crashes: Option<usize>,
    /// Maximum number of restarts, which lose state [default: 0]
    ///
    /// A node that restarts keeps only the facts and timers that are `durable`
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub restarts: Option<usize>,
    /// Maximum number of duplications, which repeat messages [default: 0]
    ///
    /// A duplication doubles some of the messages that one node sends another in one step
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub duplications: Option<usize>,
    /// Maximum number of disconnects, which break a declared `connection` [default: 0]
    ///
    /// Each direction loses a suffix of its messages, and both ends get `disconnected`
    #[arg(long, value_name = "N", value_parser = quantity::count)]
    pub disconnects: Option<usize>,
    /// Nodes or roles that can fail, such as `a,b` [default: all nodes]
    #[arg(long, value_name = "NODES")]
    pub faulty: Option<String>,
}

impl FaultArguments {
    /// Returns the number after the option for a kind of fault.
    fn count(&self, kind: FaultKind) -> Option<usize> {
        match kind {
            FaultKind::Omission => self.omissions,
            FaultKind::Crash => self.crashes,
            FaultKind::Restart => self.restarts,
            FaultKind::Duplication => self.duplications,
            FaultKind::Disconnect => self.disconnects,
        }
    }

    /// Returns whether the command line has any of these options.
    pub(crate) fn are_given(&self) -> bool {
        let counts = FaultKind::ALL.map(|kind| self.count(kind));
        counts.iter().any(Option::is_some) || self.faulty.is_some()
    }

    /// Returns whether an option says that some fault cannot happen.
    pub(crate) fn exclude_any(&self) -> bool {
        let counts = FaultKind::ALL.map(|kind| self.count(kind));
        counts.contains(&Some(0)) || self.faulty.is_some()
    }

    /// Returns the program with these limits on faults.
    ///
    /// # Errors
    /// Fails if `--faulty` names nodes, but no faults are allowed.
    pub(crate) fn apply(&self, program: &ProgramOptions) -> Result<ProgramOptions, Error> {
        let faults = self.limits_or(0);
        if let Some(error) = faulty_without_faults(&faults) {
            return Err(error.into());
        }
        let reading = ReadingOptions { faults, ..program.reading.clone() };
        Ok(ProgramOptions { reading, ..program.clone() })
    }

    /// Returns the limits on faults, with this number for each kind that no option names.
    pub(crate) fn limits_or(&self, default: usize) -> FaultOptions {
        let limit = |given: Option<usize>| given.unwrap_or(default).min(MAX_FAULTS as usize) as u32;
        FaultOptions {
            omissions: limit(self.omissions),
            crashes: limit(self.crashes),
            restarts: limit(self.restarts),
            duplications: limit(self.duplications),
            disconnects: limit(self.disconnects),
            defaults: FaultKind::ALL.into_iter().filter(|&it| self.count(it).is_none()).collect(),
            nodes: self.faulty.as_deref().map(list::items),
        }
    }
}

fn order_parser() -> impl TypedValueParser<Value = DeliveryOrder> {
    PossibleValuesParser::new(DeliveryOrder::ALL.map(DeliveryOrder::name))
        .map(|name| DeliveryOrder::named(&name).expect("clap accepts only these names"))
}

impl ProgramOptions {
    /// Names files without any other option.
    pub(crate) fn of_files(files: Vec<OsString>) -> Self {
        ProgramOptions { files, compare: None, reading: ReadingOptions::default() }
    }

    /// Returns the settings for this program, without limits.
    pub(crate) fn settings(&self) -> Settings {
        let reading = &self.reading;
        let options = ResolveOptions {
            nodes: reading.nodes.as_deref().map(list::items),
            outputs: self.compare.as_deref().map(list::items),
            order: reading.network,
            serial: reading.delivery.as_ref().map(|delivery| delivery == "one"),
            drift: reading.drift,
            faults: reading.faults.clone(),
            ..ResolveOptions::default()
        };
        Settings {
            instance: reading.instance.clone(),
            valuation: reading.valuation.clone(),
            ..Settings::new(self.inputs(), options)
        }
    }

    /// Returns the files and directories to load.
    fn inputs(&self) -> Vec<SourceInput> {
        let constants = self.reading.constants.iter().cloned().map(SourceInput::Constant);
        if let Some(served) = &self.reading.served {
            return [served.clone()].into_iter().chain(constants).collect();
        }
        let includes = self.reading.include.iter().cloned().map(SourceInput::Includes);
        self.files.iter().map(SourceInput::from_argument).chain(includes).chain(constants).collect()
    }

    /// Returns the arguments that pass the same program to another command.
    pub(crate) fn arguments(&self) -> Vec<String> {
        let reading = &self.reading;
        let mut words = Vec::from_iter(self.files.iter().map(|file| file.to_string_lossy().into()));
        let mut add = |option: &str, value: &str| words.extend([option, value].map(String::from));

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
}
