//! The answer of `classify`, in each of its forms.

use crate::json::ClassificationObject;
use crate::json::Statistics;
use crate::report::{Answer, Exit};
use crate::view::classification;
use classifier::dot::to_dot;
use dedalus::source::SourceMap;
use render::document::Document;
use verify::read::AnalyzedProgram;

/// A program with its analysis, which has its class.
#[derive(Debug)]
pub struct ClassifyAnswer {
    /// The files, as the user wrote them.
    pub files: Vec<String>,
    /// The program.
    pub model: AnalyzedProgram,
    /// Whether to list every reason.
    pub is_verbose: bool,
}

impl Answer for ClassifyAnswer {
    type Details = ClassificationObject;

    fn exit(&self) -> Exit {
        Exit::Yes
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        classification::document(&self.model, self.is_verbose)
    }

    fn details(&self) -> ClassificationObject {
        let AnalyzedProgram { sources, program, analysis } = &self.model;
        ClassificationObject::new(self.files.clone(), program, sources, analysis)
    }

    fn sources(&self) -> Option<&SourceMap> {
        Some(&self.model.sources)
    }

    fn graph(&self) -> Option<String> {
        Some(to_dot(&self.model.program, &self.model.analysis.dependencies))
    }
}
