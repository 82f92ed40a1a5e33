//! Draws the dependency graph for Graphviz.
//!
//! Line style and label show the kind of each edge. Deductive rules are solid, inductive rules
//! dashed with `next`, and async rules dotted with `async`. Negated literals have the label `not`,
//! and aggregated ones `agg`. Points of order (nonmonotonic reads of a relation that depends on
//! messages) are bold and labeled. EDB relations are boxes and IDB relations are ellipses;
//! persisted relations have a double border. Parallel edges that look the same are drawn once. The
//! output is deterministic.

use crate::dependency::{Dependencies, Dependency, Sign};
use crate::order::asynchronous;
use crate::persistence;
use dedalus::escape;
use dedalus::program::{Program, RelationId, RelationKind, RuleKind};
use std::collections::BTreeSet;

/// An edge of the drawing. It stands for all dependencies that look the same.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct DrawnEdge {
    /// The relation that is read.
    read: RelationId,
    /// The relation that is derived.
    head: RelationId,
    kind: RuleKind,
    /// How the literal reads its relation.
    sign: Sign,
    is_point_of_order: bool,
}

impl DrawnEdge {
    /// Returns the statement that draws the edge.
    fn to_dot(self) -> String {
        let style = match self.kind {
            RuleKind::Deductive => "solid",
            RuleKind::Inductive => "dashed",
            RuleKind::Async => "dotted",
        };
        let label = self.label_lines().join("\\n");
        let arrowhead = if self.is_point_of_order {
            "dot, color=red, penwidth=2"
        } else if self.sign == Sign::Positive {
            "normal"
        } else {
            "odot"
        };

        let read = self.read.index();
        let head = self.head.index();
        format!("  r{read} -> r{head} [style={style}, label=\"{label}\", arrowhead={arrowhead}];\n")
    }

    fn label_lines(&self) -> Vec<&'static str> {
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
        let order = if self.is_point_of_order { "point of order" } else { "" };
        [when, reads, order].into_iter().filter(|word| !word.is_empty()).collect()
    }
}

/// Returns the edges of the drawing, in order. A path through helpers becomes a single edge.
fn edges(program: &Program, dependencies: &Dependencies) -> BTreeSet<DrawnEdge> {
    let mut worklist = Vec::new();
    for (read, head, &Dependency { kind, sign, .. }) in dependencies.edges() {
        let edge = DrawnEdge { read, head, kind, sign, is_point_of_order: false };
        if let Some(rule) = program.cancellation(head) {
            worklist.push(DrawnEdge { head: rule.timer, sign: Sign::Negated, ..edge });
        } else if !program.is_helper(head) {
            worklist.push(edge);
        }
    }

    let asynchronous = asynchronous(program, dependencies);
    let mut edges = BTreeSet::new();
    while let Some(mut edge) = worklist.pop() {
        edge.is_point_of_order = edge.sign != Sign::Positive && asynchronous[edge.read];
        if !edges.insert(edge) || !program.is_helper(edge.read) {
            continue;
        }
        for (read, earlier) in dependencies.edges_into(edge.read) {
            let kind = if edge.kind == RuleKind::Deductive { earlier.kind } else { edge.kind };
            let sign = if edge.sign == Sign::Positive { earlier.sign } else { edge.sign };
            worklist.push(DrawnEdge { read, kind, sign, ..edge });
        }
    }
    edges.retain(|edge| !program.is_helper(edge.read));
    edges
}

/// Returns the drawing in the DOT language.
pub fn to_dot(program: &Program, dependencies: &Dependencies) -> String {
    let persisted = persistence::persisted(program);
    let outputs: BTreeSet<RelationId> = program.outputs.iter().copied().collect();
    let mut text =
        String::from("digraph dependencies {\n  rankdir=LR;\n  node [fontname=\"monospace\"];\n");

    for (id, relation) in RelationId::enumerate(&program.relations) {
        if relation.observer || program.is_helper(id) {
            continue;
        }
        let shape = match relation.kind {
            RelationKind::Static => "shape=box",
            RelationKind::Event => "shape=box, style=dashed",
            RelationKind::Idb => "shape=ellipse",
        };
        // A `normalised` relation had a persistence rule before its facts were made static.
        let border = if persisted[id] || relation.normalised { ", peripheries=2" } else { "" };
        let output = if outputs.contains(&id) { ", penwidth=2" } else { "" };
        let name = escape::dot(&format!("{}/{}", relation.name, relation.arity));
        text += &format!("  r{} [label={name}, {shape}{border}{output}];\n", id.index());
    }

    for edge in edges(program, dependencies) {
        text += &edge.to_dot();
    }
    text.push_str("}\n");
    text
}
