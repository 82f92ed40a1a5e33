//! `watershed flow`: labels the streams of a component graph with their possible anomalies, and
//! finds where the graph needs coordination. The analysis is in [`blazes::flow`].

use crate::commands::Exit;
use crate::session::Session;
use crate::session::console::Verbosity;
use crate::session::format::GraphOptions;
use crate::session::limits::LimitOptions;
use blazes::flow::dot::to_dot;
use blazes::flow::json::FlowObject;
use blazes::flow::question::{
    AnomalyVerdict, DescribedGraph, FlowAnswer, LoadedFlow, examine, read,
};
use blazes::flow::view;
use dedalus::source::SourceMap;
use questions::Error;
use questions::json::Statistics;
use questions::report::Answer;
use render::document::Document;
use std::ffi::OsString;
use std::path::PathBuf;
use syntax::load::SourceInput;
use verify::Plan;
use verify::statistics::SearchStatistics;

/// The arguments of `watershed flow`.
#[derive(Debug, clap::Args)]
pub struct FlowArguments {
    /// YAML file that describes the components; `-` reads standard input
    #[arg(value_name = "FILE")]
    file: OsString,
    /// Allow the program to have files below this directory, as well as below the directory of the
    /// description. Can be repeated
    #[arg(long, value_name = "DIR")]
    include: Vec<PathBuf>,
    #[command(flatten)]
    format: GraphOptions,
    #[command(flatten)]
    limits: LimitOptions,
}

/// The default of `--max-transitions`, for the search of one stream.
const DEFAULT_MAX_TRANSITIONS: usize = 1 << 21;

/// Runs `watershed flow`.
pub(super) fn run(arguments: &FlowArguments, session: &mut Session) -> Result<Exit, Error> {
    let input = SourceInput::from_argument(&arguments.file);
    let mut limits = arguments.limits.limits();
    limits.max_transitions.get_or_insert(DEFAULT_MAX_TRANSITIONS);
    let budget = session.budget(&limits);

    let LoadedFlow { sources, described, diagnostics } = read(&input, &arguments.include);
    let Some(described) = described else { return Err(Error::new(&sources, diagnostics)) };
    session.report(&sources, &diagnostics);

    let plan = Plan::CHECK.without_proofs().with_search_options(limits.search_options());
    let examined = examine(&described, &budget, plan, &mut session.progress());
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
    let is_verbose = session.verbosity == Verbosity::Verbose;
    Ok(session.print_answer(&FlowReport { files, sources, described, examined, is_verbose }))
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
