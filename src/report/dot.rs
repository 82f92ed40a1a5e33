//! Runs as graphs for Graphviz: a cluster for each run, a chain of steps for each node, and edges for the messages.

use crate::run::{Dot, Run, Step};
use crate::svg::arrows;
use dedalus::escape::dot as quoted;
use std::fmt::Write as _;

/// Returns the runs as one graph in the DOT language. Messages that do not arrive end in a node that says why.
pub fn file(runs: &[Run]) -> String {
    let mut text = String::from(
        "digraph runs {\n  rankdir=TB;\n  node [fontname=\"monospace\", fontsize=11];\n  edge [fontname=\"monospace\", fontsize=9];\n",
    );
    for (number, of) in runs.iter().enumerate() {
        let _ = writeln!(text, "  subgraph cluster_{number} {{\n    label={};", quoted(&of.title));
        cluster(number, of, &mut text);
        text.push_str("  }\n");
    }
    text.push_str("}\n");
    text
}

fn cluster(number: usize, run: &Run, text: &mut String) {
    let mut last: Vec<Option<usize>> = vec![None; run.nodes.len()];
    for (index, step) in run.steps.iter().enumerate() {
        for &(node, dot) in &step.dots {
            let parts = if run.differs_at == Some(index) { ", color=purple, penwidth=2" } else { "" };
            let style = match dot {
                Dot::Step => "shape=box",
                Dot::True => "shape=box, style=filled, fillcolor=lightblue",
                Dot::False => "shape=diamond",
                Dot::Crash => "shape=octagon, style=filled, fillcolor=orange",
                Dot::Crashed => "shape=octagon, style=dashed",
            };
            let label = quoted(&label(run, step, node, index));
            let _ = writeln!(text, "    s{number}_{index}_{node} [label={label}, {style}{parts}];");
            if let Some(before) = last[node].replace(index) {
                let _ = writeln!(
                    text,
                    "    s{number}_{before}_{node} -> s{number}_{index}_{node} [style=bold, arrowhead=none, weight=10];"
                );
            }
        }
    }
    for (index, (arrow, facts)) in arrows(run).iter().enumerate() {
        let what = quoted(&facts.join("\n"));
        let (sent, from, to) = (arrow.sent, arrow.from, arrow.to);
        match arrow.delivered {
            Some(delivered) => {
                let _ = writeln!(text, "    s{number}_{sent}_{from} -> s{number}_{delivered}_{to} [label={what}];");
            }
            None => {
                let fate = if arrow.is_lost { "lost" } else { "in flight" };
                let _ = writeln!(text, "    m{number}_{index} [shape=plaintext, label=\"{fate}\"];");
                let _ = writeln!(
                    text,
                    "    s{number}_{sent}_{from} -> m{number}_{index} [label={what}, style=dashed, arrowhead=none];"
                );
            }
        }
    }
}

fn label(run: &Run, step: &Step, node: usize, index: usize) -> String {
    let mut label = if run.in_rounds { format!("{}, {}", run.nodes[node], step.name) } else { step.name.clone() };
    if run.loop_start.is_some_and(|from| from <= index) {
        label.push_str(" (repeats forever)");
    }
    // The text of a round is about all nodes, not about this one.
    if !run.in_rounds {
        for (lead, facts) in step.lines().filter(|(lead, _)| *lead != "sends") {
            let _ = write!(label, "\n{lead} {}", facts.join("\n   "));
        }
    }
    label
}
