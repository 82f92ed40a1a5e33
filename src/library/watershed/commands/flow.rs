//! `flow`: labels the streams of a component graph with their possible anomalies, and
//! finds where the graph needs coordination. The analysis is in [`blazes::flow`].

pub use blazes::flow::json::FlowObject;

use super::{Answered, Command, separate_files};
use crate::codes;
use crate::session::{Budget, Session};
use blazes::flow::dot::to_dot;
use blazes::flow::question::{
    AnomalyVerdict, DescribedGraph, FlowAnswer, LoadedFlow, examine, read,
};
use blazes::flow::view;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::SourceMap;
use questions::json::Statistics;
use questions::report::{Answer, Exit};
use questions::{Error, Settings};
use render::document::Document;
use syntax::load::SourceInput;
use verify::Plan;
use verify::statistics::SearchStatistics;

/// Labels the component graph in a YAML file, which takes the place of the program.
#[derive(Debug, Clone, Copy, Default)]
pub struct Flow;

/// The default limit on the transitions in the search of one stream.
const DEFAULT_MAX_TRANSITIONS: usize = 1 << 21;

impl Command for Flow {
    type Details = FlowObject;

    fn name(&self) -> &'static str {
        "flow"
    }

    fn run(self, settings: Settings, budget: &Budget, session: &Session) -> Answered<Self> {
        let (files, others) = separate_files(&settings);
        let directory =
            |input| if let SourceInput::Includes(path) = input { Some(path) } else { None };
        let includes: Option<Vec<_>> = others.into_iter().map(directory).collect();
        let ([input], Some(includes)) = (files.as_slice(), includes) else {
            let message = "`flow` takes one description, and no constants";
            return Err(Diagnostic::new(codes::USAGE, message).into());
        };
        let max_transitions = settings.limits.max_transitions.unwrap_or(DEFAULT_MAX_TRANSITIONS);
        let budget = Budget { max_transitions, ..budget.clone() };

        let LoadedFlow { sources, described, diagnostics } = read(input, &includes);
        let Some(described) = described else { return Err(Error::new(&sources, diagnostics)) };
        session.report(&sources, &diagnostics);

        let plan =
            Plan::CHECK.without_proofs().with_search_options(settings.limits.search_options());
        let examined =
            examine(&described, &budget, plan, &mut |progress| session.search_progress(progress));
        let examined = match (examined, &described) {
            (Ok(examined), _) => examined,
            (Err(error), DescribedGraph::Derived(white_box)) => {
                return Err(Error::failing_rule(&sources, &white_box.program, &error));
            }
            (Err(_), DescribedGraph::Annotated(_)) => {
                unreachable!("internal error: a rule fails in a graph without rules")
            }
        };
        session.report(&sources, &examined.warnings(described.graph()));

        let files = session.request.files.clone();
        let is_verbose = session.request.is_verbose();
        Ok(session.conclude(&FlowReport { files, sources, described, examined, is_verbose }))
    }
}

/// A graph with its labels.
struct FlowReport {
    files: Vec<String>,
    sources: SourceMap,
    described: DescribedGraph,
    examined: FlowAnswer,
    is_verbose: bool,
}

impl Answer for FlowReport {
    type Details = FlowObject;

    fn exit(&self) -> Exit {
        match self.examined.verdict() {
            AnomalyVerdict::NoAnomaly => Exit::Yes,
            AnomalyVerdict::Anomaly => Exit::No,
            AnomalyVerdict::Inconclusive(bound) => Exit::at_limit(bound),
        }
    }

    fn document(&self, _: &Statistics) -> Document<'_> {
        view::document(&self.described, &self.sources, &self.examined, self.is_verbose)
    }

    fn details(&self) -> FlowObject {
        FlowObject::new(&self.described, &self.examined, &self.sources, self.files.clone())
    }

    fn search_statistics(&self) -> SearchStatistics {
        self.examined.search
    }

    fn graph(&self) -> Option<String> {
        Some(to_dot(self.described.graph(), &self.examined.analysis.labelling))
    }
}
