//! Labels a component graph. If the graph comes from a program, its runs confirm or refute the
//! labels.
//!
//! Labels follow from the form of the graph only. If there is a program, each stream is also
//! explored on the program's instance ([`super::contents`]).
//!
//! - A label above `Async` gets two replayed runs whose contents differ, or the result that no such
//!   runs exist.
//! - A label up to `Async` may rest on a seal, which the user promises. Two runs that differ refute
//!   the label. If a limit was reached, the label is not confirmed.

mod load;

pub use load::{DescribedGraph, LoadedFlow, WhiteBox, read};

use crate::codes;
use crate::flow::contents::{
    ContentsQuery, ExploredContents, ReplicaMismatch, StreamDeterminism, compare_replicas, contents,
};
use crate::flow::{FlowAnalysis, FlowGraph, Stream, analyze};
use dedalus::diagnostic::Diagnostic;
use dedalus::program::unsupported::{Unsupported, WORDS};
use search::explore::SearchProgress;
use semantics::budget::{Bound, Budget};
use verify::statistics::SearchStatistics;
use verify::{Plan, RuntimeFailure};

/// What `flow` rejects if it derives its graph from a program.
pub const UNSUPPORTED: Unsupported = Unsupported {
    subject: "`flow`",
    constructs: &[(
        WORDS,
        codes::UNSUPPORTED_WORD,
        "the labels of Blazes describe streams of messages, without timers, faults or properties",
    )],
    instead: "annotate the components in the YAML file, or use `coordinate`",
};

/// The result of exploring one stream.
#[derive(Debug, Clone)]
pub struct StreamEvidence {
    /// Whether the contents of the stream are the same in every run.
    pub contents: ExploredContents,
    /// How the replicas of the component that derives the stream differ in the two runs. Empty if
    /// they do not differ, or if there are no replicas.
    pub replica_differences: Vec<ReplicaMismatch>,
    /// Whether a replicated component derives the stream.
    pub is_replicated: bool,
}

impl StreamEvidence {
    fn new(white_box: &WhiteBox, stream: &Stream, contents: ExploredContents) -> Self {
        let WhiteBox { program, derived, .. } = white_box;
        let mut producers = stream.from.iter().map(|port| port.component);
        let replicated_producer =
            producers.find(|&component| derived.graph.components[component].replicated);

        let replica_differences = match (&contents.determinism, replicated_producer) {
            (StreamDeterminism::Different(difference), Some(component)) => compare_replicas(
                program,
                difference,
                &derived.nodes[component],
                &derived.persisted[component],
            ),
            _ => Vec::new(),
        };
        StreamEvidence {
            contents,
            replica_differences,
            is_replicated: replicated_producer.is_some(),
        }
    }
}

/// The complete answer about a graph.
#[derive(Debug)]
pub struct FlowAnswer {
    /// The labels, and the coordination that the graph needs.
    pub analysis: FlowAnalysis,
    /// The evidence for each stream. `None` for a graph from annotations.
    pub evidence: Option<Vec<StreamEvidence>>,
    /// Search statistics.
    pub search: SearchStatistics,
}

/// The verdict about a graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AnomalyVerdict {
    /// No stream has contents that depend on message order.
    NoAnomaly,
    /// The contents of some stream may depend on message order, according to its label or to two
    /// runs.
    Anomaly,
    /// No anomaly was found, but a limit was reached before the runs confirmed some label up to
    /// `Async`.
    Inconclusive(Bound),
}

impl FlowAnswer {
    /// Returns the indices of the streams with an anomaly. Where exploration has decided whether a
    /// stream is the same in every run, this overrules its label.
    pub(crate) fn anomalies(&self) -> Vec<usize> {
        let labels = &self.analysis.labelling.labels;
        let has_anomaly = |&stream: &usize| {
            let explored =
                self.evidence.as_ref().map(|evidence| &evidence[stream].contents.determinism);
            match explored {
                Some(StreamDeterminism::Same(_)) => false,
                Some(StreamDeterminism::Different(_)) => true,
                Some(StreamDeterminism::Open(_)) | None => labels[stream].is_anomaly(),
            }
        };
        (0..labels.len()).filter(has_anomaly).collect()
    }

    /// Returns the verdict.
    pub fn verdict(&self) -> AnomalyVerdict {
        if !self.anomalies().is_empty() {
            return AnomalyVerdict::Anomaly;
        }
        for evidence in self.evidence.iter().flatten() {
            if let StreamDeterminism::Open(bound) = evidence.contents.determinism {
                return AnomalyVerdict::Inconclusive(bound);
            }
        }
        AnomalyVerdict::NoAnomaly
    }

    /// Returns the streams whose label is refuted: it says that the contents are the same in every
    /// run, but two runs differ.
    pub fn refuted(&self) -> Vec<usize> {
        let labels = &self.analysis.labelling.labels;
        self.anomalies().into_iter().filter(|&stream| !labels[stream].is_anomaly()).collect()
    }

    /// Returns a warning for each stream whose label is refuted.
    pub fn warnings(&self, graph: &FlowGraph) -> Vec<Diagnostic> {
        let warning = |index: usize| {
            let label = &self.analysis.labelling.labels[index];
            let stream = &graph.streams[index];
            let message = format!(
                "the label {label} says that `{}` is the same in every run, but two runs differ",
                stream.name
            );
            Diagnostic::at(codes::LABEL_REFUTED, stream.span, message, "the label is wrong")
                .help("either the program breaks a seal, or a component does not wait for it")
        };
        self.refuted().into_iter().map(warning).collect()
    }
}

/// Labels a graph. If there is a program, also explores its streams.
///
/// # Errors
/// If a rule of the program fails with a runtime error in some reachable step.
///
/// # Panics
/// If evidence does not replay. An internal error is better than a wrong answer.
pub fn examine(
    described: &DescribedGraph,
    budget: &Budget,
    plan: Plan,
    watch: &mut dyn FnMut(SearchProgress),
) -> Result<FlowAnswer, Box<RuntimeFailure>> {
    let graph_analysis = analyze(described.graph());
    let mut search = SearchStatistics::default();
    let DescribedGraph::Derived(white_box) = described else {
        return Ok(FlowAnswer { analysis: graph_analysis, evidence: None, search });
    };
    let WhiteBox { program, derived, analysis, .. } = &**white_box;

    let mut evidence = Vec::new();
    for (index, stream) in derived.graph.streams.iter().enumerate() {
        let relation = derived.stream_relations[index];
        // If the type system proves that the same facts appear in every run, the label claims
        // nothing about which of them remain.
        let compare_ultimate =
            derived.is_mutable_state[index] && !analysis.polarity.flags(relation).occurs;
        let query = ContentsQuery { relation, compare_ultimate };

        tracing::debug!(stream = %stream.name, "exploring a stream");
        let contents = contents(program, query, budget, plan, watch)?;
        search.add(&contents.search);
        evidence.push(StreamEvidence::new(white_box, stream, contents));
    }
    Ok(FlowAnswer { analysis: graph_analysis, evidence: Some(evidence), search })
}
