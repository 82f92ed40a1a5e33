//! The answer of `flow` as a document: the labels, their derivation, the proposed coordination and,
//! for a program, the evidence from its runs.

mod contents;

use crate::flow::contents::StreamDeterminism;
use crate::flow::graph::show_columns;
use crate::flow::infer::{InferenceStep, InputOrder, Labelling};
use crate::flow::question::{AnomalyVerdict, DescribedGraph, FlowAnswer, StreamEvidence};
use crate::flow::strategy::{FlowPlan, RaceMeasure, RaceStrategy};
use crate::flow::{FlowAnalysis, FlowGraph, StreamLabel};
use crate::keywords::FlowVerdict;
use dedalus::source::SourceMap;
use questions::json::SpanObject;
use questions::view;
use questions::view::advice;
use render::document::{Block, Document, DocumentPart, Headline, Text};
use render::style::Tone;
use render::words::{counted, listed};
use verify::Basis;

/// The maximum number of streams in a sentence.
const MAX_STREAMS: usize = 4;

/// Returns the first line of the answer.
pub fn headline(graph: &FlowGraph, examined: &FlowAnswer) -> Headline {
    let verdict = examined.verdict();
    let (tone, meaning) = match verdict {
        AnomalyVerdict::Anomaly => {
            let anomalies = describe_anomalies(graph, examined);
            (Tone::Bad, format!("timing may change the contents of a stream: {anomalies}"))
        }
        AnomalyVerdict::NoAnomaly => {
            let streams = match graph.streams.len() {
                1 => "the stream".to_string(),
                streams => format!("all {streams} streams"),
            };
            let scope = describe_scope(examined);
            let meaning =
                format!("the contents of {streams} do not depend on when messages arrive, {scope}");
            (Tone::Good, meaning)
        }
        AnomalyVerdict::Inconclusive(bound) => {
            let meaning = format!(
                "the labels show no anomaly, but not all runs were explored, because {}",
                advice::meaning(bound)
            );
            (Tone::Open, meaning)
        }
    };
    Headline::new(FlowVerdict::from(verdict), tone, meaning)
}

/// Says how far the absence of anomalies reaches.
fn describe_scope(examined: &FlowAnswer) -> &'static str {
    let is_theorem = |evidence: &StreamEvidence| {
        matches!(evidence.contents.determinism, StreamDeterminism::Same(Basis::Theorem(_)))
    };
    match &examined.evidence {
        None => "if the annotations are right",
        Some(evidence) if evidence.iter().all(is_theorem) => "for any nodes and input",
        Some(_) => "on this instance",
    }
}

fn describe_anomalies(graph: &FlowGraph, examined: &FlowAnswer) -> String {
    let mut phrases = Vec::new();
    for stream in examined.anomalies() {
        let name = &graph.streams[stream].name;
        let label = &examined.analysis.labelling.labels[stream];
        if label.is_anomaly() {
            phrases.push(format!("{name} is {label}"));
        } else {
            phrases.push(format!("{name} is not {label}, because two runs differ"));
        }
    }
    listed(&phrases, MAX_STREAMS)
}

/// Returns the whole answer. `verbose` adds the traces of the runs that differ.
pub fn document<'a>(
    described: &'a DescribedGraph,
    sources: &'a SourceMap,
    examined: &'a FlowAnswer,
    verbose: bool,
) -> Document<'a> {
    let graph = described.graph();
    let FlowAnalysis { labelling, plan } = &examined.analysis;
    let mut parts = vec![streams_part(graph, labelling), derivation_part(graph, labelling)];
    if !plan.strategies.is_empty() {
        parts.push(coordination_part(graph, sources, plan));
    }

    let evidence = contents::evidence_view(described, sources, examined, verbose);
    parts.extend(evidence.parts);
    let assumptions = described.assumptions(sources);
    if !assumptions.is_empty() {
        let rows = view::labeled("assumes", assumptions.into_iter().map(Text::from));
        parts.push(view::rows("assumptions", rows.collect()));
    }

    parts.push(DocumentPart::new("next", evidence.replays));
    Document { headline: headline(graph, examined), parts, ..Document::default() }
}

fn streams_part<'a>(graph: &FlowGraph, labelling: &Labelling) -> DocumentPart<'a> {
    let header = ["stream", "label", ""].map(str::to_string).to_vec();
    let mut rows = Vec::new();
    for (stream, label) in graph.streams.iter().zip(&labelling.labels) {
        let role = if stream.external && stream.from.is_empty() {
            "from outside"
        } else if stream.external {
            "source"
        } else if stream.is_sink() {
            "sink"
        } else {
            ""
        };
        let tone = if label.is_anomaly() { Tone::Bad } else { Tone::Strong };
        rows.push((tone, vec![stream.name.clone(), label.to_string(), role.to_string()]));
    }
    DocumentPart::new("streams", vec![Block::Table(header, rows)])
}

fn derivation_part<'a>(graph: &FlowGraph, labelling: &Labelling) -> DocumentPart<'a> {
    let steps = labelling.steps.iter().map(|step| describe_step(graph, step));
    let cycles = labelling.cycles.iter().map(|cycle| describe_cycle(graph, labelling, cycle));
    let items = steps.chain(cycles).map(Text::from).collect();
    DocumentPart::new("derivation", vec![Block::List(items)]).heading("How the labels are derived")
}

fn describe_step(graph: &FlowGraph, step: &InferenceStep) -> String {
    let InferenceStep { path, input, rule, contribution } = step;
    let name = graph.path_name(*path);
    let annotation = &graph.path(*path).annotation;
    let reason = rule.reason();
    let number = rule.number();
    format!("{name} {annotation}: {input} gives {contribution}, because {reason} (rule {number})")
}

fn describe_cycle(graph: &FlowGraph, labelling: &Labelling, cycle: &[usize]) -> String {
    let names = listed(&graph.stream_names(cycle), MAX_STREAMS);
    let label = cycle.first().map_or(String::new(), |&stream| labelling.labels[stream].to_string());
    format!("cycle {names}: all of it gets its most severe label, {label}")
}

fn coordination_part<'a>(
    graph: &FlowGraph,
    sources: &SourceMap,
    plan: &FlowPlan,
) -> DocumentPart<'a> {
    let items = plan
        .strategies
        .iter()
        .flat_map(|strategy| describe_strategy(graph, sources, strategy))
        .collect();
    let worst = plan.after.worst().map_or(String::new(), StreamLabel::to_string);
    let measures = counted(plan.strategies.len() as u64, "measure");
    let summary =
        format!("With the first choice at each place ({measures}), the worst label is {worst}.");

    let blocks = vec![Block::List(items), Block::Text(summary.into())];
    DocumentPart::new("coordination", blocks).heading("Where to add sealing or ordering")
}

/// Returns one line for each of the alternative measures against a race.
fn describe_strategy(graph: &FlowGraph, sources: &SourceMap, strategy: &RaceStrategy) -> Vec<Text> {
    let span = graph.path(strategy.path).span;
    let location = SpanObject::new(sources, span).short().unwrap_or_default();
    let name = graph.path_name(strategy.path);

    let mut lines = Vec::new();
    for (measure, label) in &strategy.measures {
        let or = if lines.is_empty() { "" } else { "or " };
        let action = describe_measure(graph, strategy.path.component, measure);
        lines.push(format!("{name} ({location}): {or}{action}: {label}").into());
    }
    lines
}

fn describe_measure(graph: &FlowGraph, component: usize, measure: &RaceMeasure) -> String {
    let component = &graph.components[component].name;
    match measure {
        RaceMeasure::Seal { streams, key } => {
            let names = graph.stream_names(streams);
            format!("seal {} by {}", names.join(" and "), show_columns(key))
        }
        RaceMeasure::Order(InputOrder::Agreed) => {
            format!("let the replicas of {component} agree on the order of messages")
        }
        RaceMeasure::Order(_) => {
            format!("send all messages to {component} through one sequencer with a fixed order")
        }
    }
}
