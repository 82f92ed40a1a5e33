//! `watershed reclaim`: derives garbage-collection rules for a program that only accumulates facts.
//! The analysis is in [`edelweiss`].

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::Format;
use crate::session::limits::LimitOptions;
use crate::session::options::ProgramOptions;
use crate::session::quantity;
use edelweiss::keywords::ReclaimVerdict;
use edelweiss::question::{MessageFaults, ReclaimAnswer, ReclaimOptions, reclaim};
use edelweiss::view::ReclaimCase;
use model::ResolveOptions;
use questions::Error;
use questions::load::LoadedProgram;
use std::path::PathBuf;
use verify::read::{AnalyzedProgram, compound_node_error, read_model};

/// The arguments of `watershed reclaim`.
#[derive(Debug, clap::Args)]
#[command(after_help = "Examples:\n  \
    watershed reclaim program.ded\n  \
    watershed reclaim --omissions 2 -o reclaimed.ded program.ded")]
pub struct ReclaimArguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format
    #[arg(long, default_value = "text", value_parser = Format::parser([Format::Html]))]
    format: Format,
    #[command(flatten)]
    limits: LimitOptions,
    /// Maximum number of omissions in the check with faults. An omission loses some of the messages
    /// that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::count)]
    omissions: Option<usize>,
    /// Maximum number of duplications in the check with faults. A duplication doubles some of the
    /// messages that one node sends another in one step [default: 1]
    #[arg(long, help_heading = None, value_name = "N", value_parser = quantity::count)]
    duplications: Option<usize>,
    /// Also write the new program to this file. With `--format html`, write the web page to it
    #[arg(short, long, help_heading = None, value_name = "FILE")]
    pub output_file: Option<PathBuf>,
}

/// Runs `watershed reclaim`.
pub(super) fn run(arguments: &ReclaimArguments, session: &mut Session) -> Result<Exit, Error> {
    let names = arguments.program.names();
    let mut errors = Vec::new();
    let limits = arguments.limits.limits();
    let limit = |given: Option<usize>| u32::try_from(given.unwrap_or(1)).unwrap_or(u32::MAX);
    let faults = MessageFaults {
        omissions: limit(arguments.omissions),
        duplications: limit(arguments.duplications),
    };
    arguments.program.reading.reject_replaced_facts("reclaim", &mut errors);
    Error::if_any(errors)?;
    let budget = session.budget(&limits);

    let reading =
        ResolveOptions { limits_inputs: true, ..session.resolve_options(&arguments.program) };
    let (read, model) = read_model(&arguments.program.inputs(), &reading);
    let AnalyzedProgram { sources, program, analysis } =
        session.accept(LoadedProgram::closed(read)?)?.into_runnable_model()?;
    if let Some(error) = compound_node_error(&program, "the new program declares its network") {
        return Err(error.into());
    }

    let shell_words = arguments.program.shell_words();
    let on_interim = &mut |answer: &ReclaimAnswer| {
        let case = ReclaimCase {
            files: &names,
            shell_words: &shell_words,
            sources: &sources,
            program: &program,
            answer,
        };
        if answer.verdict() == ReclaimVerdict::Inconclusive
            && let Some(bound) = answer.bound
        {
            session.set_partial_fallback(&case, bound);
        }
    };
    let options = ReclaimOptions { faults, instance: limits.search_options(), mutation: None };
    let answer =
        reclaim(&program, &analysis, &model, options, &budget, &mut session.progress(), on_interim);
    let answer = answer.map_err(|error| Error::failing_rule(&sources, &program, &error))?;

    let case = ReclaimCase {
        files: &names,
        shell_words: &shell_words,
        sources: &sources,
        program: &program,
        answer: &answer,
    };
    // With `--format html`, the output file gets the web page instead, in `print_answer`.
    if arguments.format != Format::Html
        && let Some(path) = &arguments.output_file
        && let Some(text) = answer.text()
    {
        session.write_file(path, &text);
    }
    Ok(session.print_answer(&case))
}
