//! The answer of `flow` as a document.

mod contents;

use crate::flow::graph::listed as listed_keys;
use crate::flow::infer::{Labelling, Order, Step};
use crate::flow::question::{Described, Examined, Verdict};
use crate::flow::strategy::{Measure, Strategy};
use crate::flow::{Graph, Label};
use crate::keywords::FlowVerdict;
use dedalus::source::SourceMap;
use report::document::{Block, Document, Headline, Part, Text};
use report::style::Tone;
use report::words::{counted, listed};
use watershed::json::SpanObject;
use watershed::view;
use watershed::view::advice;

/// The maximum number of streams in a sentence.
const MAX_STREAMS: usize = 4;

/// Returns the first line of the answer.
pub fn headline(graph: &Graph, examined: &Examined) -> Headline {
    let labels = &examined.answer.labelling.labels;
    let stream = |at: usize| {
        let (name, label) = (&graph.streams[at].name, &labels[at]);
        if label.is_anomaly() {
            format!("{name} is {label}")
        } else {
            format!("{name} is not {label}, because two runs differ")
        }
    };
    let verdict = examined.verdict();
    let (tone, meaning) = match verdict {
        Verdict::Anomaly => {
            let anomalies: Vec<String> = examined.anomalies().into_iter().map(stream).collect();
            (
                Tone::Bad,
                format!(
                    "timing may change the contents of a stream: {}",
                    listed(&anomalies, MAX_STREAMS)
                ),
            )
        }
        Verdict::NoAnomaly => {
            let streams = match graph.streams.len() {
                1 => "the stream".to_string(),
                streams => format!("all {streams} streams"),
            };
            (Tone::Good, format!("the contents of {streams} do not depend on when messages arrive"))
        }
        Verdict::Inconclusive(bound) => {
            let meaning = format!(
                "the labels show no anomaly, but not all runs were explored, because {}",
                advice::meaning(bound)
            );
            (Tone::Open, meaning)
        }
    };
    Headline::new(FlowVerdict::from(verdict), tone, meaning)
}

/// Returns the answer. `verbose` adds pictures of the runs.
pub fn document<'a>(
    described: &'a Described,
    sources: &'a SourceMap,
    examined: &'a Examined,
    verbose: bool,
) -> Document<'a> {
    let (graph, answer) = (described.graph(), &examined.answer);
    let streams = graph.streams.iter().zip(&answer.labelling.labels).map(|(stream, label)| {
        let ends = match (stream.external, stream.is_sink()) {
            (true, _) => "from outside",
            (_, true) => "sink",
            _ => "",
        };
        let tone = if label.is_anomaly() { Tone::Bad } else { Tone::Strong };
        (tone, vec![stream.name.clone(), label.to_string(), ends.to_string()])
    });
    let header = ["stream", "label", ""].map(str::to_string).to_vec();
    let mut parts = vec![Part::new("streams", vec![Block::Table(header, streams.collect())])];
    let mut derivation: Vec<Text> =
        answer.labelling.steps.iter().map(|step| derived(graph, step)).collect();
    derivation.extend(cycles(graph, &answer.labelling));
    parts.push(
        Part::new("derivation", vec![Block::List(derivation)])
            .heading("How the labels are derived"),
    );
    if !answer.plan.strategies.is_empty() {
        let mut items: Vec<Text> = Vec::new();
        for strategy in &answer.plan.strategies {
            items.extend(coordination(graph, sources, strategy));
        }
        let worst = answer.plan.after.worst().map_or(String::new(), Label::to_string);
        let measures = counted(answer.plan.strategies.len() as u64, "measure");
        let after = format!(
            "With the first choice at each place ({measures}), the worst label is {worst}."
        );
        let blocks = vec![Block::List(items), Block::Text(after.into())];
        parts.push(Part::new("coordination", blocks).heading("Where to add sealing or ordering"));
    }
    let (evidence, commands) = contents::parts(described, sources, examined, verbose);
    parts.extend(evidence);
    parts.push(view::next(commands, &[]));
    Document { headline: headline(graph, examined), parts, ..Document::default() }
}

fn derived(graph: &Graph, step: &Step) -> Text {
    let path = &graph.components[step.component].paths[step.path];
    let name = graph.path_name(step.component, step.path);
    let (rule, reason) = (step.rule.number(), step.rule.reason());
    format!(
        "{name} {}: {} gives {}, because {reason} (rule {rule})",
        path.annotation, step.input, step.gives
    )
    .into()
}

fn cycles(graph: &Graph, labelling: &Labelling) -> Vec<Text> {
    let of = |cycle: &Vec<usize>| {
        let names: Vec<String> =
            cycle.iter().map(|&stream| graph.streams[stream].name.clone()).collect();
        let worst =
            cycle.first().map_or(String::new(), |&stream| labelling.labels[stream].to_string());
        format!(
            "cycle {}: all of it gets its most severe label, {worst}",
            listed(&names, MAX_STREAMS)
        )
        .into()
    };
    labelling.cycles.iter().map(of).collect()
}

fn coordination(graph: &Graph, sources: &SourceMap, strategy: &Strategy) -> Vec<Text> {
    let span = graph.components[strategy.component].paths[strategy.path].span;
    let place = SpanObject::new(sources, span).short().unwrap_or_default();
    let name = graph.path_name(strategy.component, strategy.path);
    let choice = |(number, (measure, leaves)): (usize, &(Measure, _))| {
        let or = if number == 0 { "" } else { "or " };
        format!("{name} ({place}): {or}{}: {leaves}", words(graph, strategy.component, measure))
            .into()
    };
    strategy.measures.iter().enumerate().map(choice).collect()
}

/// Returns a measure in words.
fn words(graph: &Graph, component: usize, measure: &Measure) -> String {
    let component = &graph.components[component].name;
    match measure {
        Measure::Seal { streams, key } => {
            let names: Vec<String> =
                streams.iter().map(|&stream| graph.streams[stream].name.clone()).collect();
            format!("seal {} by {}", names.join(" and "), listed_keys(key))
        }
        Measure::Order(Order::Agreed) => {
            format!("let the replicas of {component} agree on the order of messages")
        }
        Measure::Order(_) => {
            format!("send all messages to {component} through one sequencer with a fixed order")
        }
    }
}
