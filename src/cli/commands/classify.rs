//! `watershed classify`: the smallest sublanguage that contains a program, with the reasons why it
//! is not smaller.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::CommandAnswer;
use crate::session::format::GraphOptions;
use crate::session::limits::ResourceOptions;
use crate::session::options::ProgramOptions;
use analysis::dot::to_dot;
use report::document::Document;
use serde::Serialize;
use verify::read::Model;
use watershed::Error;
use watershed::json::{ClassificationObject, DiagnosticObject, Statistics};
use watershed::view::classification;

/// The arguments of `watershed classify`.
#[derive(Debug, clap::Args)]
pub struct ClassifyArguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    format: GraphOptions,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed classify`.
pub fn run(arguments: &ClassifyArguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.enforce(session)?;

    // The class does not depend on the values of unknown inputs.
    let subject = session.checker(&arguments.program).load()?;
    let model = session.accept(subject)?.model;
    session.report(&model.sources, &model.analysis.warnings(&model.program));
    Ok(session.print_answer(&ClassifyAnswer { files: arguments.program.names(), model }))
}

struct ClassifyAnswer {
    files: Vec<String>,
    model: Model,
}

impl CommandAnswer for ClassifyAnswer {
    fn exit(&self) -> Exit {
        Exit::Yes
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        classification::document(&self.model.program, &self.model.sources, &self.model.analysis)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let Model { sources, program, analysis } = &self.model;
        ClassificationObject::new(
            self.files.clone(),
            program,
            sources,
            analysis,
            diagnostics,
            statistics,
        )
    }

    fn graph(&self) -> Option<String> {
        Some(to_dot(&self.model.program, &self.model.analysis.dependencies))
    }
}
