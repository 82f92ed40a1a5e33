//! The arguments of `watershed reproduce`.

use crate::invocation::Invocation;
use crate::invocation::format;
use crate::invocation::quantity;
use clap::Args;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::time::Duration;
use watershed::Error;
use watershed::Exit;
use watershed::codes;
use watershed::commands::reproduce::Reproduce;
use watershed::session::Format;
use watershed::settings::{QuestionLimits, Settings};
use watershed::syntax::diagnostic::Diagnostic;

/// The arguments of `watershed reproduce`.
#[derive(Debug, Clone, Args)]
pub struct ReproduceArguments {
    /// Names of the artifacts to reproduce; by default, all of them
    #[arg(value_name = "NAME")]
    names: Vec<String>,
    /// Directory with one folder for each artifact [default: ./paper-artifacts, or else those in
    /// this executable]
    #[arg(long, value_name = "DIR")]
    artifacts: Option<PathBuf>,
    /// Run the authors' own programs, in this clone of their repository
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// Also check our own expectations, which no paper states
    #[arg(long)]
    own: bool,
    /// List the artifacts, without running anything
    #[arg(long)]
    list: bool,
    /// Update `results.md` and the figures of each artifact
    #[arg(long, conflicts_with_all = ["list", "programs"])]
    write: bool,
    /// Maximum time in seconds for one row [default: 120]
    #[arg(long, value_name = "SECONDS", value_parser = quantity::time)]
    timeout: Option<Duration>,
    /// Number of rows to run at the same time [default: 2]
    #[arg(long, value_name = "N", value_parser = quantity::positive)]
    threads: Option<NonZeroUsize>,
    /// Output format; `html` plots the published curves beside ours
    #[arg(long, default_value = "text", value_parser = format::parser([Format::Html]))]
    format: Format,
    /// Write the answer to this file, such as `page.html`
    #[arg(short, long, value_name = "FILE", conflicts_with = "list")]
    output_file: Option<PathBuf>,
}

/// The artifacts and the programs that they run, each with its path in the source code.
const EMBEDDED: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/artifacts.rs"));

/// Runs `watershed reproduce`.
pub(super) fn run(
    arguments: &ReproduceArguments,
    invocation: &mut Invocation,
) -> Result<Exit, Error> {
    if arguments.list && arguments.format == Format::Html {
        let error = Diagnostic::new(codes::USAGE, "`--list` has no web page");
        return Err(error.help("remove `--list` or `--format html`").into());
    }
    let file = std::env::current_exe().map_err(|error| {
        let message = format!("cannot find the file of this executable: {error}");
        Diagnostic::new(codes::CANNOT_READ, message)
    })?;

    let ReproduceArguments {
        names, artifacts, programs, own, list, write, timeout, threads, ..
    } = arguments.clone();
    let mut settings = Settings::new(Vec::new(), Default::default());
    settings.limits = invocation.limit(QuestionLimits { timeout, threads, ..settings.limits });
    invocation.ask(
        Reproduce {
            executable: Some(file),
            embedded: EMBEDDED,
            names,
            artifacts,
            programs,
            own,
            list,
            write,
        },
        settings,
    )
}
