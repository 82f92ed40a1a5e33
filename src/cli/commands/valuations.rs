//! `watershed check` and `watershed explore` for a program with unknown inputs: an answer for all their values.

use crate::commands::Exit;
use crate::commands::check::{QuestionOptions, conclude, points_of_found, read_limits, runtime_error_diagnostic};
use crate::session::console::Verbosity;
use crate::session::options::ProgramOptions;
use crate::session::progress::Watch;
use crate::session::{Session, no_nodes};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::resolve::unsupported;
use dedalus::source::SourceMap;
use questions::check::Case;
use questions::check::explained::explained;
use verify::instance;
use verify::question::{ENOUGH, Options, RuntimeFailure};
use verify::read::Read;
use verify::read::open::Open;
use verify::valuations::{NoAnswer, search};

/// Runs `check` or `explore` for all values of the unknown inputs.
pub fn run(
    command: &str,
    program: &ProgramOptions,
    question: &QuestionOptions,
    theorems: bool,
    (open, mut sources): (Open, SourceMap),
    session: &mut Session,
) -> Exit {
    let format = question.page.plain();
    let refuse = |session: &mut Session| session.refuse(command, program.names(), format);
    let refusal = if !cfg!(feature = "z3") {
        Some(no_solver())
    } else if question.needs_one_instance() {
        let message = "`--shrink`, `--verify-reduction`, `--checkpoint`, `--workers` and `--processes` need values \
            for the unknown inputs";
        Some(Diagnostic::new(codes::NOT_SYMBOLIC, message).help("give the values with `--valuation`"))
    } else if open.program.nodes.is_empty() {
        Some(no_nodes())
    } else {
        None
    };
    if let Some(finding) = refusal {
        session.report_placeless(&[finding]);
        return refuse(session);
    }
    if let Some(finding) = unsupported(&open.program) {
        session.report(&sources, &[finding.help("without unknown inputs, `check` supports them")]);
        return refuse(session);
    }
    let Some(limits) = read_limits(question, session) else { return refuse(session) };
    let budget = limits.budget(session);
    let every = command == "explore";
    let enough = (!every).then_some(ENOUGH);
    let instance = instance::Options { every_model: every, ..limits.instance() };
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let update = &mut |progress| watch.update(progress);
    let outcome = search(&open, every, &budget, Options { theorems, instance, enough, ..Options::default() }, update);
    drop(watch);
    let outcome = match outcome {
        Ok(outcome) => outcome,
        Err(NoAnswer::Contradictory) => {
            session.report_placeless(&[contradictory()]);
            return refuse(session);
        }
        Err(NoAnswer::RuntimeError(error, read, valuation)) => {
            report_failing_rule(&error, &read, &valuation, session);
            return refuse(session);
        }
    };
    let (mut of, mut analysis) = (open.program, open.analysis);
    if let Some(found) = outcome.found {
        sources = found.sources;
        if let Some(found) = found.program {
            (of, analysis) = found;
        }
    }
    let mut described = program.clone();
    described.reading.valuation = outcome.searched.valuation().map(str::to_string);
    let (files, shell_words) = (program.names(), described.shell_words());
    let mut answer = outcome.answer;
    let points = question.points.then(|| points_of_found(&of, &analysis, &mut answer, &budget));
    let explained = question.explains().then(|| explained(&of, &answer, &budget));
    let case = Case {
        command,
        files: &files,
        shell_words: &shell_words,
        sources: &sources,
        program: &of,
        analysis: &analysis,
        answer: &answer,
        explained: explained.as_deref(),
        points: points.as_ref(),
        race: None,
        fewer: None,
        idle: &[],
        instances: None,
        instance: None,
        valuations: Some(&outcome.searched),
    };
    conclude(&case, question, session)
}

/// Returns the error for unknown inputs in a build without a solver.
pub fn no_solver() -> Diagnostic {
    Diagnostic::new(codes::NO_SOLVER, "the program has unknown inputs, and this build of watershed has no solver")
        .help("give values with `--valuation`, or run `make setup` and build with default features")
}

/// Returns the error for assumptions that contradict each other.
pub fn contradictory() -> Diagnostic {
    let message = "the assumptions contradict each other: no values of the unknown constants satisfy all of them";
    Diagnostic::new(codes::CONTRADICTORY, message).help("remove or change an `assume` declaration")
}

/// Reports a rule that fails with a runtime error for some values.
pub fn report_failing_rule(error: &RuntimeFailure, read: &Read, valuation: &str, session: &mut Session) {
    if let Some((program, _)) = &read.program {
        let finding = runtime_error_diagnostic(program, error)
            .help(format!("it fails for `{valuation}`; exclude such values with `assume`"));
        session.report(&read.sources, &[finding]);
    }
}
