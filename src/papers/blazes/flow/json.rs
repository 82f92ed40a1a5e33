//! The answer of `flow` as JSON. The doc comments of these types are published in its schema.

pub mod contents;

use crate::flow::infer::{InferenceStep, InputOrder};
use crate::flow::json::contents::{ContentsObject, contents_by_stream};
use crate::flow::question::{DescribedGraph, FlowAnswer};
use crate::flow::strategy::{RaceMeasure, RaceStrategy};
use crate::flow::{FlowAnalysis, FlowGraph, PathId, StreamLabel};
use crate::keywords::{FlowVerdict, MeasureKind};
use dedalus::source::SourceMap;
use questions::json::SpanObject;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;

/// The answer of `flow`.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct FlowObject {
    /// The source files, as the user wrote them.
    pub program: Vec<String>,
    /// `no-anomaly` if no stream has a label above `Async`, and otherwise `anomaly`. For the graph
    /// of a program, the verdict is also `anomaly` if two runs refute a label. It is `inconclusive`
    /// if a limit left a label without evidence.
    pub verdict: FlowVerdict,
    /// The label of each stream: `Seal`, `Async`, `Run`, `Inst` or `Diverge`.
    #[schemars(with = "BTreeMap<String, LabelName>")]
    pub labels: BTreeMap<String, &'static str>,
    /// Ways to remove the anomalies. The first measure of each strategy is the best one.
    pub strategies: Vec<StrategyObject>,
    /// The key of each stream with the label `Seal`.
    pub seals: BTreeMap<String, Vec<String>>,
    /// The streams that no component reads.
    pub sinks: Vec<String>,
    /// The label of each stream after the first measure of each strategy.
    #[schemars(with = "BTreeMap<String, LabelName>")]
    pub labels_after: BTreeMap<String, &'static str>,
    /// The steps in which the labels were derived.
    pub derivation: Vec<InferenceStepObject>,
    /// The streams of each cycle. They share their most severe label.
    pub cycles: Vec<Vec<String>>,
    /// The files of the program that the graph is derived from. Empty if the graph is described by
    /// annotations.
    pub rules: Vec<String>,
    /// The components that run in several copies.
    pub replicated: Vec<String>,
    /// For each stream, whether its contents are the same in every run of the program's instance.
    /// The contents are all facts that it ever carries. `null` if the graph is described by
    /// annotations.
    pub contents: Option<BTreeMap<String, ContentsObject>>,
    /// The restrictions on the runs that `contents` is about, such as `fifo`.
    pub assumptions: Vec<String>,
}

/// The name of a label.
#[derive(Serialize, JsonSchema)]
#[expect(dead_code, reason = "only its schema is wanted")]
enum LabelName {
    Seal,
    Async,
    Run,
    Inst,
    Diverge,
}

/// A path through a component.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct PathObject {
    /// The component.
    pub component: String,
    /// The input stream.
    pub from: String,
    /// The output stream.
    pub to: String,
    /// The annotation of the path: `CR`, `CW`, `OR[…]` or `OW[…]`.
    pub annotation: String,
    /// The place of the annotation.
    pub place: SpanObject,
}

/// One step of a derivation.
#[derive(Debug, Clone, Serialize, JsonSchema)]
#[schemars(rename = "StepObject")]
pub struct InferenceStepObject {
    /// The path that the step is about.
    pub path: PathObject,
    /// The label of the input stream.
    pub input: String,
    /// The number of the inference rule in `docs/flow.md`.
    pub rule: u8,
    /// A short description of the inference rule.
    pub reason: &'static str,
    /// The label that the output stream gets from this path.
    pub gives: String,
}

/// A race, and ways to remove it.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct StrategyObject {
    /// The path on which the anomaly starts.
    pub path: PathObject,
    /// Ways to remove the race. The best one comes first.
    pub measures: Vec<MeasureObject>,
}

/// A way to remove a race.
#[derive(Debug, Clone, Serialize, JsonSchema)]
pub struct MeasureObject {
    /// `seal`: seal the streams by a key. `sequence`: deliver messages in an order that is fixed in
    /// advance. `order`: deliver messages in an order on which all copies agree.
    pub kind: MeasureKind,
    /// The streams to seal, or the input streams of the component to order.
    pub streams: Vec<String>,
    /// The key of the seal. Empty for other measures.
    pub key: Vec<String>,
    /// The label of the output stream after this measure.
    pub leaves: String,
}

impl FlowObject {
    /// Creates the object for the answer of `flow`.
    pub fn new(
        described: &DescribedGraph,
        examined: &FlowAnswer,
        sources: &SourceMap,
        files: Vec<String>,
    ) -> Self {
        let graph = described.graph();
        let FlowAnalysis { labelling, plan } = &examined.analysis;
        let strategies =
            plan.strategies.iter().map(|strategy| StrategyObject::new(graph, sources, strategy));
        let steps =
            labelling.steps.iter().map(|step| InferenceStepObject::new(graph, sources, step));
        let sinks = graph.streams.iter().filter(|stream| stream.is_sink());
        let replicated = graph.components.iter().filter(|component| component.replicated);

        FlowObject {
            program: files,
            verdict: examined.verdict().into(),
            labels: labels_by_stream(graph, &labelling.labels),
            strategies: strategies.collect(),
            seals: seals_by_stream(graph, &labelling.labels),
            sinks: sinks.map(|stream| stream.name.clone()).collect(),
            labels_after: labels_by_stream(graph, &plan.after.labels),
            derivation: steps.collect(),
            cycles: labelling.cycles.iter().map(|cycle| graph.stream_names(cycle)).collect(),
            rules: program_files(described),
            replicated: replicated.map(|component| component.name.clone()).collect(),
            contents: contents_by_stream(described, examined),
            assumptions: described.assumptions(sources),
        }
    }
}

fn labels_by_stream(graph: &FlowGraph, labels: &[StreamLabel]) -> BTreeMap<String, &'static str> {
    let names = graph.streams.iter().map(|stream| stream.name.clone());
    names.zip(labels.iter().map(StreamLabel::name)).collect()
}

fn seals_by_stream(graph: &FlowGraph, labels: &[StreamLabel]) -> BTreeMap<String, Vec<String>> {
    let mut seals = BTreeMap::new();
    for (stream, label) in graph.streams.iter().zip(labels) {
        if let StreamLabel::Seal(key) = label {
            seals.insert(stream.name.clone(), key.iter().cloned().collect());
        }
    }
    seals
}

fn program_files(described: &DescribedGraph) -> Vec<String> {
    match described {
        DescribedGraph::Annotated(_) => Vec::new(),
        DescribedGraph::Derived(white_box) => {
            white_box.files.iter().map(|file| file.display().to_string()).collect()
        }
    }
}

impl PathObject {
    fn new(graph: &FlowGraph, sources: &SourceMap, id: PathId) -> Self {
        let component = &graph.components[id.component];
        let path = graph.path(id);
        PathObject {
            component: component.name.clone(),
            from: component.inputs[path.from].clone(),
            to: component.outputs[path.to].clone(),
            annotation: path.annotation.to_string(),
            place: SpanObject::new(sources, path.span),
        }
    }
}

impl InferenceStepObject {
    fn new(graph: &FlowGraph, sources: &SourceMap, step: &InferenceStep) -> Self {
        InferenceStepObject {
            path: PathObject::new(graph, sources, step.path),
            input: step.input.to_string(),
            rule: step.rule.number(),
            reason: step.rule.reason(),
            gives: step.contribution.to_string(),
        }
    }
}

impl StrategyObject {
    fn new(graph: &FlowGraph, sources: &SourceMap, strategy: &RaceStrategy) -> Self {
        let component = strategy.path.component;
        let measures = strategy
            .measures
            .iter()
            .map(|(measure, label)| MeasureObject::new(graph, component, measure, label))
            .collect();
        StrategyObject { path: PathObject::new(graph, sources, strategy.path), measures }
    }
}

impl MeasureObject {
    fn new(
        graph: &FlowGraph,
        component: usize,
        measure: &RaceMeasure,
        label_after: &StreamLabel,
    ) -> Self {
        let leaves = label_after.to_string();
        match measure {
            RaceMeasure::Seal { streams, key } => MeasureObject {
                kind: MeasureKind::Seal,
                streams: graph.stream_names(streams),
                key: key.iter().cloned().collect(),
                leaves,
            },
            RaceMeasure::Order(order) => {
                let kind = if *order == InputOrder::Fixed {
                    MeasureKind::Sequence
                } else {
                    MeasureKind::Order
                };
                let inputs = graph.streams.iter().filter(|stream| stream.feeds(component));
                let streams = inputs.map(|stream| stream.name.clone()).collect();
                MeasureObject { kind, streams, key: Vec::new(), leaves }
            }
        }
    }
}
