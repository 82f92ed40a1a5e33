//! `conform`: is there a run of the program that explains what a real system logged?

pub use conform::json::ConformObject;
pub use conform::keywords::ConformVerdict;
pub use semantics::log::LogGuarantees;

use super::{Answered, Command};
use crate::codes;
use crate::session::{Budget, ProgramChanges, Session};
use conform::log::ParsedLog;
use conform::question::{ConformFailure, Conformance, conform, reservation};
use conform::view::ConformCase;
use dedalus::diagnostic::Diagnostic;
use dedalus::escape;
use dedalus::program::Program;
use questions::error::both;
use questions::limits::faulty_without_faults;
use questions::load::LoadedProgram;
use questions::{Error, Settings};
use semantics::log::LoggedStep;
use syntax::load::{SourceInput, read_text};
use verify::read::AnalyzedProgram;

/// Looks for a run of the program that explains the log of a real system.
#[derive(Debug, Clone)]
pub struct Conform {
    /// The log, with one JSON object in each line.
    pub log: SourceInput,
    /// What the log is known to contain. Whether it has the inputs follows from its lines.
    pub guarantees: LogGuarantees,
    /// Whether the lines of different nodes have no order (`--unordered`).
    pub unordered: bool,
}

impl Command for Conform {
    type Details = ConformObject;

    fn name(&self) -> &'static str {
        "conform"
    }

    fn run(self, mut settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        if self.log == SourceInput::Stdin && settings.inputs.contains(&SourceInput::Stdin) {
            let message =
                "`-` stands for both the program and the log, but there is only one standard input";
            let help = "name a file for one of them";
            return Err(Diagnostic::new(codes::USAGE, message).help(help).into());
        }

        // Report the mistakes in the settings and in the log together.
        let faults = Error::if_any(Vec::from_iter(faulty_without_faults(&settings.options.faults)));
        let ((), (log_name, log)) = both(faults, read_log(&self.log))?;
        settings.options.symbols = log.symbols();
        settings.options.replaces_events = log.has_inputs();
        let AnalyzedProgram { program, sources, .. } = &load_program(&settings, session)?;
        let steps = &log.steps(program).map_err(|errors| Error::new(&log.sources, errors))?;

        let options = LogGuarantees { has_inputs: log.has_inputs(), ..self.guarantees };
        let watch = &mut |progress| session.search_progress(progress);
        let answer = &conform(program, steps, options, budget, watch).map_err(|failure| {
            Error::new(sources, [failure_diagnostic(&failure, steps, &log_name)])
        })?;
        let reservation = match &answer.result {
            Conformance::Accepted(run) => {
                reservation(program, steps, options, self.unordered, run, budget)
            }
            _ => None,
        };

        let instance = answer.run().and_then(|run| run.instance.clone());
        Ok(session.conclude(&ConformCase {
            files: &session.request.files,
            log: &log_name,
            sources: &log.sources,
            changes: replay_changes(&settings, instance, program),
            program,
            options,
            steps,
            answer,
            reservation,
        }))
    }
}

fn load_program(settings: &Settings, session: &Session) -> Result<AnalyzedProgram, Error> {
    let mut subject = LoadedProgram::closed(settings.read()?)?;
    // The log can refer to a relation that no rule reads, such as a reply to a client.
    subject.warnings.retain(|warning| warning.code != codes::UNREAD_HEAD);
    session.accept(subject)?.into_runnable_model()
}

/// Returns how `replay` gets the `instance` that has the inputs of the log, or `None` if no
/// settings can express that.
fn replay_changes(
    settings: &Settings,
    instance: Option<String>,
    program: &Program,
) -> Option<ProgramChanges> {
    // An instance cannot be combined with a valuation. Also, if the log has a symbol `n` and the
    // program a `const n`, the text of the instance would mean the constant.
    let has_instance = instance.is_some() || settings.instance.is_some();
    let is_ambiguous = settings.options.symbols.iter().any(|it| program.constants.contains_key(it));
    if has_instance && (settings.valuation.is_some() || is_ambiguous) {
        return None;
    }
    Some(ProgramChanges { instance, ..ProgramChanges::default() })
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
fn read_log(input: &SourceInput) -> Result<(String, ParsedLog), Error> {
    let (name, text) = read_text(input)?;
    let log = ParsedLog::read(&name, &text)?;
    Ok((name, log))
}
