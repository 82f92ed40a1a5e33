//! `watershed classify`: the smallest sublanguage that contains a program, with the reasons why it
//! is not smaller.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::format::Format;
use crate::session::limits::ResourceOptions;
use crate::session::options::ProgramOptions;
use questions::Error;
use questions::classify::ClassifyAnswer;
use std::path::PathBuf;

/// The arguments of `watershed classify`.
#[derive(Debug, clap::Args)]
pub struct ClassifyArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text")]
    #[arg(value_parser = Format::parser([Format::Html, Format::Graph]))]
    format: Format,
    /// Write the answer to this file, such as `page.html`
    #[arg(short, long, value_name = "FILE")]
    output_file: Option<PathBuf>,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed classify`.
pub(super) fn run(arguments: &ClassifyArguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.enforce(session);

    // The class does not depend on the values of unknown inputs.
    let subject = session.settings(&arguments.program).load()?;
    let model = session.accept(subject)?.model;

    // These warnings can fill several screens, so the summary only counts them.
    let is_summary = arguments.format == Format::Text && session.verbosity == Verbosity::Normal;
    let mut warnings = model.analysis.warnings(&model.program);
    warnings.retain(|warning| !is_summary || session.request.denies(warning.code));
    session.report(&model.sources, &warnings);

    let is_verbose = session.verbosity == Verbosity::Verbose;
    Ok(session.print_answer(&ClassifyAnswer {
        files: arguments.program.names(),
        model,
        is_verbose,
    }))
}
