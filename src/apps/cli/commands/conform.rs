//! `watershed conform`: is there a run of the program that explains what a real system logged?

use crate::commands::Exit;
use crate::session::Session;
use crate::session::format::FormatOptions;
use crate::session::limits::RunLimitOptions;
use crate::session::options::{FaultArguments, ProgramOptions, SourceOptions};
use conform::log::ParsedLog;
use conform::question::{ConformFailure, Conformance, conform, reservation};
use conform::view::ConformCase;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::escape;
use dedalus::program::Program;
use questions::Error;
use questions::error::both;
use questions::load::LoadedProgram;
use semantics::log::{LogGuarantees, LoggedStep};
use std::ffi::OsString;
use syntax::load::{SourceInput, read_text};
use verify::read::AnalyzedProgram;

/// The arguments of `watershed conform`.
#[derive(Debug, clap::Args)]
#[command(after_help = "A line of the log is a JSON object for one step of a node:\n  \
    {\"node\": \"a\", \"received\": \"m(#a, 1)\", \"holds\": [\"seen(1)\"], \
    \"sent\": [\"ack(#b, 1)\"]}\n\n\
    `holds` describes the state that the step reads, before its own writes with `@next`.\n\
    `state` lists relations exactly as the step leaves them: {\"seen\": [[1], [2]]}.\n\n\
    Examples:\n  \
    watershed conform program.ded log.ndjson\n  \
    watershed conform --complete program.ded log.ndjson\n  \
    watershed conform --complete --logged timers,sends program.ded log.ndjson\n  \
    watershed conform --complete --duplications 100 program.ded log.ndjson")]
pub struct ConformArguments {
    #[command(flatten)]
    source: SourceOptions,
    /// The log, with one JSON object per line; `-` reads standard input
    #[arg(required = true, value_name = "LOG")]
    log: OsString,
    #[command(flatten)]
    faults: FaultArguments,
    #[command(flatten)]
    format: FormatOptions,
    #[command(flatten)]
    limits: RunLimitOptions,
    /// The log has every message that arrived, apart from timers. This makes the search much faster
    #[arg(long, help_heading = None)]
    complete: bool,
    /// The log has every timer that fired (`timers`), every message that a logged step sent
    /// (`sends`), or every step (`steps`)
    #[arg(
        long,
        help_heading = None,
        value_name = "KINDS",
        value_delimiter = ',',
        value_parser = ["timers", "sends", "steps"]
    )]
    logged: Vec<String>,
    /// The whole log is in chronological order, and not only each node's own lines
    #[arg(long, help_heading = None)]
    ordered: bool,
    /// The lines of different nodes have no order, so accept a log that violates an invariant only
    /// in the order in which they stand
    #[arg(long, help_heading = None, conflicts_with = "ordered")]
    unordered: bool,
}

/// Runs `watershed conform`.
pub(super) fn run(arguments: &ConformArguments, session: &mut Session) -> Result<Exit, Error> {
    let options = arguments.source.options();
    let names = options.names();
    if arguments.log == "-" && options.files.iter().any(|file| file == "-") {
        let message =
            "`-` stands for both the program and the log, but there is only one standard input";
        let help = "name a file for one of them";
        return Err(Diagnostic::new(codes::USAGE, message).help(help).into());
    }

    // Report the mistakes in the options and in the log together.
    let (mut options, (log_name, log)) =
        both(arguments.faults.apply(&options), read_log(&arguments.log))?;
    let limits = arguments.limits.limits();
    let budget = session.budget(&limits);

    options.reading.symbols = log.symbols();
    options.reading.replaces_events = log.has_inputs();
    let AnalyzedProgram { program, sources, .. } = &load_program(&options, session)?;
    let steps = log.steps(program).map_err(|errors| Error::new(&log.sources, errors))?;

    let log_options = LogGuarantees {
        ordered: arguments.ordered,
        complete: arguments.complete,
        has_inputs: log.has_inputs(),
        has_timers: arguments.logged.iter().any(|kind| kind == "timers"),
        has_sends: arguments.logged.iter().any(|kind| kind == "sends"),
        has_steps: arguments.logged.iter().any(|kind| kind == "steps"),
    };
    let answer = conform(program, &steps, log_options, &budget, &mut session.progress());
    let answer = answer.map_err(|failure| {
        Error::new(sources, [failure_diagnostic(&failure, &steps, &log_name)])
    })?;
    let reservation = match &answer.result {
        Conformance::Accepted(run) => {
            reservation(program, &steps, log_options, arguments.unordered, run, &budget)
        }
        _ => None,
    };

    let instance = answer.run().and_then(|run| run.instance.clone());
    let shell_words = replay_arguments(options, instance, program);
    let case = ConformCase {
        files: &names,
        log: &log_name,
        sources: &log.sources,
        shell_words: shell_words.as_deref(),
        program,
        options: log_options,
        steps: &steps,
        answer: &answer,
        reservation,
    };
    Ok(session.print_answer(&case))
}

fn load_program(options: &ProgramOptions, session: &mut Session) -> Result<AnalyzedProgram, Error> {
    let mut subject = LoadedProgram::closed(session.settings(options).read()?)?;
    // The log can refer to a relation that no rule reads, such as a reply to a client.
    subject.warnings.retain(|warning| warning.code != codes::UNREAD_HEAD);
    session.accept(subject)?.into_runnable_model()
}

/// Returns the arguments that pass the program to `replay`, with the `instance` that has the inputs
/// of the log. Returns `None` if no command line can express that.
fn replay_arguments(
    mut options: ProgramOptions,
    instance: Option<String>,
    program: &Program,
) -> Option<Vec<String>> {
    let reading = &mut options.reading;
    if instance.is_some() {
        reading.instance = instance;
        // The instance declares the nodes itself.
        reading.nodes = None;
    }

    // `--instance` cannot be combined with `--valuation`. Also, if the log has a symbol `n` and the
    // program a `const n`, the text after `--instance` would mean the constant.
    let is_ambiguous = reading.symbols.iter().any(|symbol| program.constants.contains_key(symbol));
    if reading.instance.is_some() && (reading.valuation.is_some() || is_ambiguous) {
        return None;
    }
    Some(options.shell_words())
}

/// Returns the diagnostic for a rule that fails, with what `replay` needs to repeat the error.
fn failure_diagnostic(
    failure: &ConformFailure,
    steps: &[LoggedStep],
    log_name: &str,
) -> Diagnostic {
    let mut diagnostic =
        questions::error::runtime_error_diagnostic(&failure.program, &failure.report);
    if let Some(instance) = &failure.instance {
        diagnostic = diagnostic.help(format!(
            "to replay it with the inputs of the log, add --instance {}",
            escape::shell(instance)
        ));
    }
    diagnostic.help(match failure.logged {
        Some(logged) => {
            format!("the last step is that of line {} of {log_name}", steps[logged].last_line())
        }
        None => {
            format!("no run was found that explains {log_name}, and this error may be the reason")
        }
    })
}

/// Reads the log, and returns it with the name of its file.
fn read_log(argument: &OsString) -> Result<(String, ParsedLog), Error> {
    let (name, text) = read_text(&SourceInput::from_argument(argument))?;
    let log = ParsedLog::read(&name, &text)?;
    Ok((name, log))
}
