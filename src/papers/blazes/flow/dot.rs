//! Writes a labeled graph for Graphviz. Components are boxes, streams are arrows, and anomalies are
//! red.

use crate::flow::{FlowGraph, Labelling, Port, Stream, StreamLabel};
use dedalus::escape::dot as quoted;
use std::fmt::Write as _;

/// Returns the graph in the DOT language.
pub fn to_dot(graph: &FlowGraph, labelling: &Labelling) -> String {
    let mut dot = String::from(
        "digraph flow {\n  rankdir=LR;\n  node [shape=box, fontname=\"sans-serif\"];\n",
    );
    for (index, component) in graph.components.iter().enumerate() {
        let border = if component.replicated { ", peripheries=2" } else { "" };
        let _ = writeln!(dot, "  c{index} [label={}{border}];", quoted(&component.name));
    }
    for (index, (stream, label)) in graph.streams.iter().zip(&labelling.labels).enumerate() {
        write_stream(&mut dot, index, stream, label);
    }
    dot.push_str("}\n");
    dot
}

/// Draws an arrow from each producer to each consumer. A point stands for the outside world.
fn write_stream(dot: &mut String, index: usize, stream: &Stream, label: &StreamLabel) {
    let vertex = |port: &Port| format!("c{}", port.component);
    let mut producers: Vec<String> = stream.from.iter().map(vertex).collect();
    let mut consumers: Vec<String> = stream.to.iter().map(vertex).collect();
    if stream.external {
        let _ = writeln!(dot, "  source{index} [shape=point];");
        producers.push(format!("source{index}"));
    }
    if stream.is_sink() {
        let _ = writeln!(dot, "  sink{index} [shape=point];");
        consumers.push(format!("sink{index}"));
    }

    let color = if label.is_anomaly() { ", color=red, fontcolor=red" } else { "" };
    let text = quoted(&format!("{}: {label}", stream.name));
    for from in &producers {
        for to in &consumers {
            let _ = writeln!(dot, "  {from} -> {to} [label={text}{color}];");
        }
    }
}
