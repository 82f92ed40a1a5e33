//! Finds where a graph of components needs coordination (`watershed flow`).
//!
//! The method follows Alvaro, Conway, Hellerstein, Maier, *Blazes: Coordination analysis for
//! distributed programs* (ICDE 2014). Components are boxes, and streams connect them. Each path
//! through a component is annotated. The annotation says whether the order of its inputs matters,
//! and whether it writes state. [`mod@derive`] computes the annotations from the rules of a
//! program.
//!
//! Each stream gets a label from `Seal` to `Diverge`, which [`mod@infer`] computes. [`strategy`]
//! proposes where to seal streams and where to order messages. It infers the labels again to check
//! that each proposal helps.
//!
//! The paper's rules miss some races. Each correction is explained in [`mod@infer`], and
//! `docs/flow.md` lists them all.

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

pub use derive::{Derived, derive};
pub use graph::{Annotation, Component, Gate, Graph, Key, Path, Port, Stream};
pub use infer::{Coordination, Labelling, Order, infer};
pub use label::Label;
pub use read::{Read, read};
pub use strategy::{Plan, plan};

/// The labels of a graph, and the coordination that it needs.
#[derive(Debug, Clone)]
pub struct Answer {
    /// The labels without further coordination, and how they follow.
    pub labelling: Labelling,
    /// The coordination that removes all anomalies.
    pub plan: Plan,
}

/// Labels a graph and looks for the coordination that it needs.
pub fn analyse(graph: &Graph) -> Answer {
    let labelling = infer(graph, &Coordination::none(graph));
    let plan = plan(graph, &labelling);
    Answer { labelling, plan }
}
