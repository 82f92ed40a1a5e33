//! The component graph: components with annotated paths, connected by streams.
//!
//! An *interface* is an input or output of a component. A *partition* of a stream consists of the
//! facts that agree on certain columns, such as all clicks of one campaign. A stream is *sealed* by
//! these columns, its *key*, if its producers end each partition with a *punctuation*: a message
//! that promises that nothing more will follow for this partition.

use dedalus::source::Span;
use itertools::Itertools;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The names of the columns by which a stream is partitioned.
pub type ColumnSet = BTreeSet<String>;

/// The partitions within which the order of inputs matters to a path. For example, a path that
/// counts clicks per campaign has the gate `campaign`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum PathGate {
    /// The partitions are unknown, written `*`.
    Unknown,
    /// There is one partition for each combination of values of these columns. Without columns, the
    /// whole input is one partition.
    Columns(ColumnSet),
}

impl fmt::Display for PathGate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            PathGate::Unknown => f.write_str("*"),
            PathGate::Columns(columns) => f.write_str(&show_columns(columns)),
        }
    }
}

/// Returns the column names, separated by commas.
pub fn show_columns(columns: &ColumnSet) -> String {
    columns.iter().join(", ")
}

/// Whether a path is confluent (C) or order-sensitive (O), and whether it only reads state (R) or
/// also writes it (W).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Annotation {
    /// The gate of an order-sensitive path. `None` if the path is confluent.
    pub gate: Option<PathGate>,
    /// Whether inputs change the state of the component.
    pub writes: bool,
}

impl Annotation {
    /// Returns whether the path is `OR` or `OW`.
    pub(crate) fn is_order_sensitive(&self) -> bool {
        self.gate.is_some()
    }

    /// Returns `CR`, `CW`, `OR` or `OW`.
    pub fn name(&self) -> &'static str {
        match (self.is_order_sensitive(), self.writes) {
            (false, false) => "CR",
            (false, true) => "CW",
            (true, false) => "OR",
            (true, true) => "OW",
        }
    }
}

impl fmt::Display for Annotation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.gate {
            None => f.write_str(self.name()),
            Some(gate) => write!(f, "{}[{gate}]", self.name()),
        }
    }
}

/// A path from an input of a component to one of its outputs.
#[derive(Debug, Clone)]
pub struct ComponentPath {
    /// The input, as an index into [`FlowComponent::inputs`].
    pub from: usize,
    /// The output, as an index into [`FlowComponent::outputs`].
    pub to: usize,
    /// What the path does.
    pub annotation: Annotation,
    /// Maps each input column that reaches the output unchanged to its name there.
    pub keeps: BTreeMap<String, String>,
    /// The inputs that can affect what this path sees, if a program's rules reveal them. Read them
    /// through [`FlowComponent::racing_inputs`].
    pub racing_inputs: Option<Vec<usize>>,
    /// The path's annotation, or the head or literal from which it was derived.
    pub span: Span,
}

/// Identifies a path within a graph.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct PathId {
    /// The index into [`FlowGraph::components`].
    pub component: usize,
    /// The index into [`FlowComponent::paths`].
    pub index: usize,
}

/// A unit of computation and storage, such as a cache or a stage of a pipeline.
#[derive(Debug, Clone)]
pub struct FlowComponent {
    /// The name of the component.
    pub name: String,
    /// Whether several replicas of the component run, and each sees all inputs.
    pub replicated: bool,
    /// The names of its inputs.
    pub inputs: Vec<String>,
    /// The names of its outputs.
    pub outputs: Vec<String>,
    /// The paths through the component.
    pub paths: Vec<ComponentPath>,
}

impl FlowComponent {
    /// Returns the inputs that can affect what an order-sensitive path sees, as ascending indices
    /// into [`Self::inputs`].
    ///
    /// Unless the path lists them, these are the inputs of all paths that write, or of all paths if
    /// none writes (correction 1 in [`mod@super::infer`]).
    pub(crate) fn racing_inputs(&self, path: &ComponentPath) -> Vec<usize> {
        path.racing_inputs.clone().unwrap_or_else(|| self.default_racing_inputs())
    }

    /// Returns the [racing inputs](Self::racing_inputs) of the paths that do not list their own.
    pub(super) fn default_racing_inputs(&self) -> Vec<usize> {
        let writing_paths = self.paths.iter().filter(|path| path.annotation.writes);
        let mut inputs: Vec<usize> = writing_paths.map(|path| path.from).collect();
        if inputs.is_empty() {
            inputs = self.paths.iter().map(|path| path.from).collect();
        }
        inputs.sort_unstable();
        inputs.dedup();
        inputs
    }
}

/// An input or output of a component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Port {
    /// The component, as an index into [`FlowGraph::components`].
    pub component: usize,
    /// The index into the inputs or outputs of the component.
    pub interface: usize,
}

/// A stream of data between components.
#[derive(Debug, Clone)]
pub struct Stream {
    /// The name of the stream, which is unique.
    pub name: String,
    /// The outputs that feed the stream.
    pub from: Vec<Port>,
    /// The inputs that the stream feeds.
    pub to: Vec<Port>,
    /// Whether data comes from outside, possibly in addition to the outputs.
    pub external: bool,
    /// The key by which the producers signal which partitions are complete.
    pub seal: Option<ColumnSet>,
    /// Whether several replicas of a component read or write the stream.
    pub replicated: bool,
    /// The span where the stream is declared. Without a declaration, the first span that names
    /// its interface.
    pub span: Span,
}

impl Stream {
    /// Returns whether the stream feeds some input of a component.
    pub fn feeds(&self, component: usize) -> bool {
        self.to.iter().any(|port| port.component == component)
    }

    /// Returns whether no component reads the stream.
    pub(crate) fn is_sink(&self) -> bool {
        self.to.is_empty()
    }
}

/// A one-to-one dependency between two sets of columns: each set determines the other.
#[derive(Debug, Clone)]
pub struct InjectiveDependency {
    /// The first set of columns.
    pub from: ColumnSet,
    /// The second set of columns.
    pub to: ColumnSet,
}

/// The dataflow of a whole system.
#[derive(Debug, Clone, Default)]
pub struct FlowGraph {
    /// The components.
    pub components: Vec<FlowComponent>,
    /// The streams between the components.
    pub streams: Vec<Stream>,
    /// The one-to-one dependencies between columns.
    pub injective: Vec<InjectiveDependency>,
}

impl FlowGraph {
    /// Looks up a path.
    pub fn path(&self, id: PathId) -> &ComponentPath {
        &self.components[id.component].paths[id.index]
    }

    /// Returns the number of paths in all components.
    pub(crate) fn path_count(&self) -> usize {
        self.components.iter().map(|component| component.paths.len()).sum()
    }

    /// Returns the names of the streams with these indices.
    pub(crate) fn stream_names(&self, streams: &[usize]) -> Vec<String> {
        streams.iter().map(|&stream| self.streams[stream].name.clone()).collect()
    }

    /// Returns the name of an input: `Component.interface`.
    pub(crate) fn input_name(&self, port: Port) -> String {
        let component = &self.components[port.component];
        format!("{}.{}", component.name, component.inputs[port.interface])
    }

    /// Returns the name of an output: `Component.interface`.
    pub(crate) fn output_name(&self, port: Port) -> String {
        let component = &self.components[port.component];
        format!("{}.{}", component.name, component.outputs[port.interface])
    }

    /// Returns the name of a path: `Component: input → output`.
    pub(crate) fn path_name(&self, id: PathId) -> String {
        let component = &self.components[id.component];
        let path = self.path(id);
        format!(
            "{}: {} → {}",
            component.name, component.inputs[path.from], component.outputs[path.to]
        )
    }

    /// Returns whether several replicas may produce an output: the component is marked as
    /// replicated, or so is a stream that enters it or leaves this output.
    pub fn is_replicated(&self, output: Port) -> bool {
        let is_adjacent =
            |stream: &Stream| stream.from.contains(&output) || stream.feeds(output.component);
        self.components[output.component].replicated
            || self.streams.iter().any(|stream| stream.replicated && is_adjacent(stream))
    }

    /// Marks streams as external until every stream is reachable from an external one. Otherwise
    /// the streams of a closed cycle would get no label, although their components may start by
    /// themselves.
    pub(super) fn mark_unreachable_streams_external(&mut self) {
        let mut outputs_by_input: BTreeMap<Port, Vec<Port>> = BTreeMap::new();
        for (index, component) in self.components.iter().enumerate() {
            for path in &component.paths {
                let input = Port { component: index, interface: path.from };
                let output = Port { component: index, interface: path.to };
                outputs_by_input.entry(input).or_default().push(output);
            }
        }
        let mut streams_by_output: BTreeMap<Port, Vec<usize>> = BTreeMap::new();
        for (index, stream) in self.streams.iter().enumerate() {
            for &output in &stream.from {
                streams_by_output.entry(output).or_default().push(index);
            }
        }

        let mut reached: Vec<bool> = self.streams.iter().map(|stream| stream.external).collect();
        let mut pending: Vec<usize> =
            self.streams.iter().positions(|stream| stream.external).collect();
        loop {
            while let Some(stream) = pending.pop() {
                let inputs = self.streams[stream].to.iter();
                let outputs = inputs.filter_map(|input| outputs_by_input.get(input)).flatten();
                let successors =
                    outputs.filter_map(|output| streams_by_output.get(output)).flatten();
                for &successor in successors {
                    if !reached[successor] {
                        reached[successor] = true;
                        pending.push(successor);
                    }
                }
            }

            let Some(unreached) = reached.iter().position(|is_reached| !is_reached) else { return };
            self.streams[unreached].external = true;
            reached[unreached] = true;
            pending.push(unreached);
        }
    }
}
