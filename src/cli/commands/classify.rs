//! `watershed classify`: the smallest sublanguage that contains a program, with the reasons why it is not smaller.

use crate::commands::Exit;
use crate::session::options::{GraphFormat as Format, ProgramOptions, ResourceOptions};
use crate::session::{Input, Loaded, Session};
use analysis::dot::to_dot;
use questions::answer;
use questions::answer::ClassificationObject;
use questions::sarif;
use questions::view::classification;
use verify::instance::figures::Figures;

/// The arguments of `watershed classify`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    /// Output format. `dot` draws the dependency graph
    #[arg(long, value_enum, default_value_t = Format::Text)]
    format: Format,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed classify`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Exit {
    let names = arguments.program.names();
    if arguments.resources.budget(session).is_none() {
        return session.refuse("classify", names, arguments.format.plain());
    }
    let loaded = match session.load_open(&arguments.program) {
        Some(Input::Closed(loaded)) => *loaded,
        // The class does not depend on the values of unknown inputs.
        Some(Input::Open(open, sources)) => Loaded { sources, program: open.program, analysis: open.analysis },
        None => return session.refuse("classify", names, arguments.format.plain()),
    };
    let (program, sources, analysis) = (&loaded.program, &loaded.sources, &loaded.analysis);
    session.report(sources, &analysis.warnings(program));
    match arguments.format {
        Format::Dot => session.print_exactly(&to_dot(program, &analysis.dependencies), Exit::Yes),
        Format::Sarif => {
            let findings = sarif::of_reasons(answer::reasons(program, sources, analysis));
            session.print_json(&sarif::log(&session.diagnostics, findings), Exit::Yes)
        }
        Format::Json => {
            let statistics = session.statistics(&Figures::default());
            let diagnostics = session.diagnostics.clone();
            let object = ClassificationObject::new(names, program, sources, analysis, diagnostics, statistics);
            session.print_json(&object, Exit::Yes)
        }
        Format::Text => {
            let text = session.text(&classification::document(program, sources, analysis));
            session.print(&text, Exit::Yes)
        }
    }
}
