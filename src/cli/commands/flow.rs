//! `watershed flow`: the labels of a component graph, and where the graph needs coordination.

use crate::commands::Exit;
use crate::commands::check::runtime_error_diagnostic;
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::options::{GraphFormat as Format, LimitOptions};
use crate::session::progress::Watch;
use dedalus::syntax::load::Input;
use questions::answer::FlowObject;
use questions::flow::dot::to_dot;
use questions::flow::question::{Described, Read, Verdict, examine, read};
use questions::flow::view;
use questions::sarif;
use semantics::budget::Bound;
use std::ffi::OsString;
use std::path::PathBuf;
use verify::Plan;

/// The arguments of `watershed flow`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// YAML file that describes the components; `-` reads standard input
    #[arg(value_name = "FILE")]
    file: OsString,
    /// Allow the program to have files below this directory, as well as below the directory of the description. Can be
    /// repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    /// Output format
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    #[command(flatten)]
    limits: LimitOptions,
}

/// The default of `--max-transitions`, for the search of one stream.
const TRANSITIONS: usize = 1 << 21;

/// Runs `watershed flow`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let input = Input::from_argument(&arguments.file);
    let name = match &input {
        Input::Stdin => "<stdin>".to_string(),
        _ => arguments.file.to_string_lossy().into_owned(),
    };
    let names = vec![name];
    let limits = match arguments.limits.limits() {
        Ok(limits) => limits,
        Err(wrong) => {
            session.report_placeless(&wrong);
            return session.refuse("flow", names, arguments.format.plain());
        }
    };
    let limits = limits.with_transitions(TRANSITIONS);
    let budget = limits.budget(session);
    let Read { sources, described, diagnostics } = read(&input, &arguments.include);
    session.report(&sources, &diagnostics);
    let Some(described) = described else {
        return session.refuse("flow", names, arguments.format.plain());
    };
    let plan = Plan::CHECK.without_proofs().searching(limits.instance());
    let mut watch = Watch::new(session.verbosity > Verbosity::Quiet);
    let examined = examine(&described, &budget, plan, &mut |progress| watch.update(progress));
    drop(watch);
    let examined = match (examined, &described) {
        (Ok(examined), _) => examined,
        (Err(error), Described::Derived(white)) => {
            session.report(&sources, &[runtime_error_diagnostic(&white.program, &error)]);
            return session.refuse("flow", names, arguments.format.plain());
        }
        (Err(_), Described::Annotated(_)) => unreachable!("internal error: a rule fails in a graph without rules"),
    };
    let (graph, answer) = (described.graph(), &examined.answer);
    session.report(&sources, &examined.warnings(graph));
    let exit = match examined.verdict() {
        Verdict::NoAnomaly => Exit::Yes,
        Verdict::Anomaly => Exit::No,
        Verdict::Inconclusive(Bound::Interrupt) => Exit::Interrupted,
        Verdict::Inconclusive(_) => Exit::Inconclusive,
    };
    match arguments.format {
        Format::Json => {
            let statistics = session.statistics(&examined.figures);
            let diagnostics = session.diagnostics.clone();
            let object = FlowObject::new((&described, &examined), &sources, names, diagnostics, statistics);
            session.print_json(&object, exit)
        }
        Format::Sarif => {
            let findings = sarif::of_flow(&described, &sources, &examined);
            session.print_json(&sarif::log(&session.diagnostics, findings), exit)
        }
        Format::Dot => session.print_exactly(&to_dot(graph, &answer.labelling), exit),
        Format::Text => {
            let verbose = session.verbosity == Verbosity::Verbose;
            let text = session.text(&view::document(&described, &sources, &examined, verbose));
            session.print(&text, exit)
        }
    }
}
