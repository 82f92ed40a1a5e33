//! Finds where a graph of components needs coordination (`watershed flow`).
//!
//! A system is a [`FlowGraph`] of *components*, connected by *streams*. Each *path* from an input
//! of a component to one of its outputs has an [`Annotation`], which says whether the path is
//! sensitive to message order and whether it writes state. From these annotations, each stream gets
//! a [`StreamLabel`] that describes its *contents*: the set of all facts that it ever carries. A
//! label above `Async` is an *anomaly*, which means that the contents may depend on message order.
//!
//! [`question`] is the entry point, and the work has five stages:
//!
//! 1. [`mod@read`] reads the *description*, a YAML file. It either annotates the paths (the paper's
//!    *grey box*) or names a Dedalus program, from which [`mod@derive`] computes the annotations
//!    (the *white box*).
//! 2. [`mod@infer`] labels the streams. It also explains our corrections to the paper's rules,
//!    which miss some races.
//! 3. [`strategy`] proposes where to seal streams and where to order messages.
//! 4. If there is a program, [`contents`] model-checks each stream to confirm or refute its label.
//! 5. [`view`], [`json`] and [`dot`] present the answer.
//!
//! "Blazes, §V" and the like refer to <https://arxiv.org/abs/1309.3324>. The user's guide is
//! `docs/flow.md`.

pub mod contents;
pub mod derive;
pub mod dot;
pub mod graph;
pub mod infer;
pub mod json;
mod keys;
mod label;
pub mod question;
pub mod read;
pub mod strategy;
pub mod view;
mod yaml;

pub use derive::{DerivedGraph, derive};
pub use graph::{
    Annotation, ColumnSet, ComponentPath, FlowComponent, FlowGraph, PathGate, PathId, Port, Stream,
};
pub use infer::{Coordination, InputOrder, Labelling, infer};
pub use label::StreamLabel;
pub use read::{ParsedDescription, read};
pub use strategy::{FlowPlan, plan};

/// The labels of a graph, and the coordination that it needs.
#[derive(Debug, Clone)]
pub struct FlowAnalysis {
    /// The labels without further coordination, and their derivation.
    pub labelling: Labelling,
    /// The coordination that removes all anomalies.
    pub plan: FlowPlan,
}

/// Labels a graph and looks for the coordination that it needs.
///
/// # Examples
/// A counter that does not wait for all words may report different counts in different runs.
///
/// ```
/// use blazes::flow::{analyze, read};
/// use syntax::load::SourceInput;
///
/// let text = "Count: { paths: [{ from: words, to: counts, label: OW, gate: [batch] }] }";
/// let input = SourceInput::Text { name: "count.yaml".into(), text: text.into() };
/// let graph = read(&input).graph.unwrap();
///
/// let analysis = analyze(&graph);
/// assert_eq!(analysis.labelling.worst().unwrap().name(), "Run");
/// assert!(analysis.plan.after.labels.iter().all(|label| !label.is_anomaly()));
/// ```
pub fn analyze(graph: &FlowGraph) -> FlowAnalysis {
    let labelling = infer(graph, &Coordination::declared(graph));
    let plan = plan(graph, &labelling);
    FlowAnalysis { labelling, plan }
}
