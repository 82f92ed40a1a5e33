//! Draws the dependency graph for Graphviz.
//!
//! Line style and label show the kind of each edge. Deductive rules are solid, inductive rules
//! dashed with `next`, and async rules dotted with `async`. Negated literals have the label `not`,
//! and aggregated ones `agg`. Points of order are bold and labeled. EDB relations are boxes and IDB
//! relations are ellipses; persisted relations have a double border. Parallel edges that look the
//! same are drawn once. The output is deterministic.

use crate::dependency::{Dependencies, Dependency, Sign};
use crate::order::asynchronous;
use crate::persistence;
use dedalus::escape;
use dedalus::program::{Kind, Program, RelationId, RuleKind};
use std::collections::BTreeSet;
use std::fmt::Write as _;

/// An edge of the drawing. It stands for all dependencies that look the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct DrawnEdge {
    /// The relation that is read.
    read: RelationId,
    /// The relation that is derived.
    head: RelationId,
    /// The kind of the rule.
    kind: RuleKind,
    /// How the literal reads its relation.
    sign: Sign,
    /// Whether the literal is a point of order.
    point: bool,
}

impl DrawnEdge {
    /// Returns the words of the label.
    fn words(&self) -> Vec<&'static str> {
        let when = match self.kind {
            RuleKind::Deductive => "",
            RuleKind::Inductive => "next",
            RuleKind::Async => "async",
        };
        let reads = match self.sign {
            Sign::Positive => "",
            Sign::Negated => "not",
            Sign::Exact => "exact",
            Sign::Aggregated => "agg",
        };
        let order = if self.point { "point of order" } else { "" };
        [when, reads, order].into_iter().filter(|word| !word.is_empty()).collect()
    }
}

/// Returns the edges of the drawing, in order.
fn edges(program: &Program, dependencies: &Dependencies) -> BTreeSet<DrawnEdge> {
    let asynchronous = asynchronous(program, dependencies);
    let drawn = |(read, head, edge): (RelationId, RelationId, &Dependency)| {
        let point = edge.sign != Sign::Positive && asynchronous[read.0 as usize];
        DrawnEdge { read, head, kind: edge.kind, sign: edge.sign, point }
    };
    dependencies.edges().map(drawn).filter(|edge| !program.is_hidden(edge.head)).collect()
}

/// Returns the drawing in the DOT language.
pub fn to_dot(program: &Program, dependencies: &Dependencies) -> String {
    let persisted = persistence::persisted(program);
    let outputs: BTreeSet<RelationId> = program.outputs.iter().copied().collect();
    let mut text =
        String::from("digraph dependencies {\n  rankdir=LR;\n  node [fontname=\"monospace\"];\n");
    for (index, relation) in program.relations.iter().enumerate() {
        if relation.observer || program.is_hidden(RelationId(index as u32)) {
            continue;
        }
        let shape = match relation.kind {
            Kind::Static => "shape=box",
            Kind::Event => "shape=box, style=dashed",
            Kind::Idb => "shape=ellipse",
        };
        let border = if persisted[index] || relation.normalised { ", peripheries=2" } else { "" };
        let output = if outputs.contains(&RelationId(index as u32)) { ", penwidth=2" } else { "" };
        let name = escape::dot(&format!("{}/{}", relation.name, relation.arity));
        let _ = writeln!(text, "  r{index} [label={name}, {shape}{border}{output}];");
    }
    for edge in edges(program, dependencies) {
        let DrawnEdge { read: RelationId(read), head: RelationId(head), kind, sign, point } = edge;
        let style = match kind {
            RuleKind::Deductive => "solid",
            RuleKind::Inductive => "dashed",
            RuleKind::Async => "dotted",
        };
        let words = edge.words();
        let (arrow, color) = match (sign, point) {
            (Sign::Positive, _) => ("normal", ""),
            (_, false) => ("odot", ""),
            (_, true) => ("dot", ", color=red, penwidth=2"),
        };
        let _ = writeln!(
            text,
            "  r{read} -> r{head} [style={style}, label=\"{}\", arrowhead={arrow}{color}];",
            words.join("\\n")
        );
    }
    text.push_str("}\n");
    text
}
