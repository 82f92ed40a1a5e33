//! The component graph: components with annotated paths, connected by streams.

use dedalus::source::Span;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Columns whose values distinguish the partitions of a stream.
pub type Key = BTreeSet<String>;

/// The partitions within which the order of inputs matters to a path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gate {
    /// The partitions are unknown, written `*`.
    Unknown,
    /// There is one partition for each combination of values of these columns. Without columns, the
    /// whole input is one partition.
    Columns(Key),
}

impl fmt::Display for Gate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Gate::Unknown => f.write_str("*"),
            Gate::Columns(columns) => f.write_str(&listed(columns)),
        }
    }
}

/// Returns the column names, separated by commas.
pub fn listed(columns: &Key) -> String {
    columns.iter().map(String::as_str).collect::<Vec<_>>().join(", ")
}

/// What a path does: CR, CW, OR or OW.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Annotation {
    /// The gate of an order-sensitive path. `None` if the path is confluent.
    pub gate: Option<Gate>,
    /// Whether inputs change the state of the component.
    pub writes: bool,
}

impl Annotation {
    /// Returns `CR`, `CW`, `OR` or `OW`.
    pub fn name(&self) -> &'static str {
        match (self.gate.is_some(), self.writes) {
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
pub struct Path {
    /// The input, as an index into [`Component::inputs`].
    pub from: usize,
    /// The output, as an index into [`Component::outputs`].
    pub to: usize,
    /// What the path does.
    pub annotation: Annotation,
    /// The columns of the input that the output still has, one to one, with their names in the
    /// output.
    pub keeps: BTreeMap<String, String>,
    /// For an order-sensitive path: the inputs that decide what it sees, as indices into
    /// [`Component::inputs`]. Only a graph from a program has them. Otherwise,
    /// [`super::infer::racing_inputs`] returns them for the whole component.
    pub decides: Option<Vec<usize>>,
    /// The place of the path in the source.
    pub span: Span,
}

/// A component.
#[derive(Debug, Clone)]
pub struct Component {
    /// The name of the component.
    pub name: String,
    /// Whether several copies of the component run, and each sees all inputs.
    pub replicated: bool,
    /// The names of its inputs.
    pub inputs: Vec<String>,
    /// The names of its outputs.
    pub outputs: Vec<String>,
    /// The paths through the component.
    pub paths: Vec<Path>,
}

/// An input or output of a component.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Port {
    /// The component, as an index into [`Graph::components`].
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
    pub seal: Option<Key>,
    /// Whether several copies of a component read or write the stream.
    pub replicated: bool,
    /// The place where the stream is declared. Without a declaration, the first place that names
    /// its interface.
    pub span: Span,
}

impl Stream {
    /// Returns whether no component reads the stream.
    pub fn is_sink(&self) -> bool {
        self.to.is_empty()
    }
}

/// A one-to-one dependency between two sets of columns: each set determines the other.
#[derive(Debug, Clone)]
pub struct Injective {
    /// The first set of columns.
    pub from: Key,
    /// The second set of columns.
    pub to: Key,
}

/// A component graph.
#[derive(Debug, Clone, Default)]
pub struct Graph {
    /// The components.
    pub components: Vec<Component>,
    /// The streams between the components.
    pub streams: Vec<Stream>,
    /// The one-to-one dependencies between columns.
    pub injective: Vec<Injective>,
}

impl Graph {
    /// Returns the name of an input: `Component.interface`.
    pub fn input_name(&self, port: Port) -> String {
        let component = &self.components[port.component];
        format!("{}.{}", component.name, component.inputs[port.interface])
    }

    /// Returns the name of an output: `Component.interface`.
    pub fn output_name(&self, port: Port) -> String {
        let component = &self.components[port.component];
        format!("{}.{}", component.name, component.outputs[port.interface])
    }

    /// Returns the name of a path: `Component: input → output`.
    pub fn path_name(&self, component: usize, path: usize) -> String {
        let component = &self.components[component];
        let path = &component.paths[path];
        format!(
            "{}: {} → {}",
            component.name, component.inputs[path.from], component.outputs[path.to]
        )
    }

    /// Returns whether copies of a component may produce an output. This is so if the component is
    /// marked as replicated, or a stream next to it is.
    pub fn is_replicated(&self, output: Port) -> bool {
        let marked = |stream: &Stream| {
            stream.replicated
                && (stream.from.contains(&output)
                    || stream.to.iter().any(|port| port.component == output.component))
        };
        self.components[output.component].replicated || self.streams.iter().any(marked)
    }
}
