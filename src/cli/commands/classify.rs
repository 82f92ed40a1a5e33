//! `watershed classify`: the smallest sublanguage that contains a program, with the reasons why it
//! is not smaller.

use crate::commands::Exit;
use crate::session::Session;
use crate::session::answer::Answer;
use crate::session::format::GraphOptions;
use crate::session::options::{ProgramOptions, ResourceOptions};
use analysis::dot::to_dot;
use report::document::Document;
use serde::Serialize;
use verify::read::Model;
use watershed::Error;
use watershed::json::{ClassificationObject, DiagnosticObject, Statistics};
use watershed::view::classification;

/// The arguments of `watershed classify`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(flatten)]
    program: ProgramOptions,
    #[command(flatten)]
    format: GraphOptions,
    #[command(flatten)]
    resources: ResourceOptions,
}

/// Runs `watershed classify`.
pub fn run(arguments: &Arguments, session: &mut Session) -> Result<Exit, Error> {
    arguments.resources.budget(session)?;
    // The class does not depend on the values of unknown inputs.
    let model = session.accept(session.checker(&arguments.program).load()?)?.model;
    session.report(&model.sources, &model.analysis.warnings(&model.program));
    Ok(session.answer(&Classified(arguments.program.names(), model)))
}

/// The names of the files, and their program.
struct Classified(Vec<String>, Model);

impl Answer for Classified {
    fn exit(&self) -> Exit {
        Exit::Yes
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        classification::document(&self.1.program, &self.1.sources, &self.1.analysis)
    }

    fn object(&self, diagnostics: Vec<DiagnosticObject>, statistics: Statistics) -> impl Serialize {
        let Classified(files, Model { sources, program, analysis }) = self;
        ClassificationObject::new(
            files.clone(),
            program,
            sources,
            analysis,
            diagnostics,
            statistics,
        )
    }

    fn graph(&self) -> Option<String> {
        Some(to_dot(&self.1.program, &self.1.analysis.dependencies))
    }
}
