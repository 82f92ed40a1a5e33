//! The JSON object of `flow`.

pub mod contents;

use crate::flow::graph::Key;
use crate::flow::infer::{Order, Step};
use crate::flow::json::contents::{ContentsObject, contents};
use crate::flow::question::{Described, Examined};
use crate::flow::strategy::{Measure, Strategy};
use crate::flow::{Graph, Label};
use crate::keywords::{FlowVerdict, MeasureKind};
use dedalus::source::SourceMap;
use schemars::JsonSchema;
use serde::Serialize;
use std::collections::BTreeMap;
use watershed::json::{DiagnosticObject, SpanObject, Statistics};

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
    /// Warnings.
    pub diagnostics: Vec<DiagnosticObject>,
    /// The costs of the answer.
    pub statistics: Statistics,
    /// The key of each stream with the label `Seal`.
    pub seals: BTreeMap<String, Vec<String>>,
    /// The streams that no component reads.
    pub sinks: Vec<String>,
    /// The label of each stream after the first measure of each strategy.
    #[schemars(with = "BTreeMap<String, LabelName>")]
    pub labels_after: BTreeMap<String, &'static str>,
    /// The steps in which the labels were derived.
    pub derivation: Vec<StepObject>,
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
pub struct StepObject {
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
        (described, examined): (&Described, &Examined),
        sources: &SourceMap,
        files: Vec<String>,
        diagnostics: Vec<DiagnosticObject>,
        statistics: Statistics,
    ) -> Self {
        let (graph, answer) = (described.graph(), &examined.answer);
        let named = |labels: &[Label]| {
            graph
                .streams
                .iter()
                .zip(labels)
                .map(|(stream, label)| (stream.name.clone(), label.name()))
                .collect()
        };
        let labelling = &answer.labelling;
        let seals =
            graph.streams.iter().zip(&labelling.labels).filter_map(|(stream, label)| match label {
                Label::Seal(key) => Some((stream.name.clone(), columns(key))),
                _ => None,
            });
        let name = |&stream: &usize| graph.streams[stream].name.clone();
        FlowObject {
            program: files,
            verdict: examined.verdict().into(),
            labels: named(&labelling.labels),
            strategies: (answer.plan.strategies.iter())
                .map(|strategy| StrategyObject::new(graph, sources, strategy))
                .collect(),
            diagnostics,
            statistics,
            seals: seals.collect(),
            sinks: graph
                .streams
                .iter()
                .filter(|stream| stream.is_sink())
                .map(|stream| stream.name.clone())
                .collect(),
            labels_after: named(&answer.plan.after.labels),
            derivation: labelling
                .steps
                .iter()
                .map(|step| StepObject::new(graph, sources, step))
                .collect(),
            cycles: labelling.cycles.iter().map(|cycle| cycle.iter().map(name).collect()).collect(),
            rules: rules(described),
            replicated: (graph.components.iter())
                .filter(|component| component.replicated)
                .map(|component| component.name.clone())
                .collect(),
            contents: contents(described, examined),
        }
    }
}

fn rules(described: &Described) -> Vec<String> {
    match described {
        Described::Annotated(_) => Vec::new(),
        Described::Derived(white) => {
            white.files.iter().map(|file| file.display().to_string()).collect()
        }
    }
}

fn columns(key: &Key) -> Vec<String> {
    key.iter().cloned().collect()
}

impl PathObject {
    fn new(graph: &Graph, sources: &SourceMap, component: usize, path: usize) -> Self {
        let component = &graph.components[component];
        let path = &component.paths[path];
        PathObject {
            component: component.name.clone(),
            from: component.inputs[path.from].clone(),
            to: component.outputs[path.to].clone(),
            annotation: path.annotation.to_string(),
            place: SpanObject::new(sources, path.span),
        }
    }
}

impl StepObject {
    fn new(graph: &Graph, sources: &SourceMap, step: &Step) -> Self {
        StepObject {
            path: PathObject::new(graph, sources, step.component, step.path),
            input: step.input.to_string(),
            rule: step.rule.number(),
            reason: step.rule.reason(),
            gives: step.gives.to_string(),
        }
    }
}

impl StrategyObject {
    fn new(graph: &Graph, sources: &SourceMap, strategy: &Strategy) -> Self {
        let measures = strategy.measures.iter().map(|(measure, leaves)| {
            let (kind, streams, key) = match measure {
                Measure::Seal { streams, key } => {
                    (MeasureKind::Seal, streams.clone(), columns(key))
                }
                Measure::Order(order) => {
                    let into = |stream: &usize| {
                        let ports = &graph.streams[*stream].to;
                        ports.iter().any(|port| port.component == strategy.component)
                    };
                    let kind = if *order == Order::Fixed {
                        MeasureKind::Sequence
                    } else {
                        MeasureKind::Order
                    };
                    (kind, (0..graph.streams.len()).filter(into).collect(), Vec::new())
                }
            };
            let streams =
                streams.into_iter().map(|stream| graph.streams[stream].name.clone()).collect();
            MeasureObject { kind, streams, key, leaves: leaves.to_string() }
        });
        StrategyObject {
            path: PathObject::new(graph, sources, strategy.component, strategy.path),
            measures: measures.collect(),
        }
    }
}
