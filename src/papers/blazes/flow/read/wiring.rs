//! Reads the declared streams, and connects the components with them.
//!
//! A stream such as `words: { from: Split.out, to: Count.in }` names its ends. If no stream does,
//! as in the paper's format, then interfaces with the same name are connected.

use crate::codes;
use crate::flow::graph::{ColumnSet, FlowComponent, FlowGraph, Port, Stream};
use crate::flow::read::component::PortSpans;
use crate::flow::read::shape::{
    REPLICATED, SEAL, Spellings, YamlFields, YamlReader, suggestion_or,
};
use crate::flow::yaml::{YamlNode, YamlValue, clipped};
use dedalus::source::Span;
use std::collections::BTreeMap;

const STREAM_HELP: &str = "a stream is `name: { from: A.out, to: B.in, seal: [column], \
    rep: true }`; without `from` it comes from outside, without `to` it leaves";

/// A declared stream. Its interfaces are not resolved yet.
pub(super) struct DeclaredStream<'n> {
    name: String,
    span: Span,
    from: &'n [YamlNode],
    to: &'n [YamlNode],
    seal: Option<ColumnSet>,
    replicated: bool,
}

impl<'n> DeclaredStream<'n> {
    fn read(name: &str, span: Span, fields: &YamlFields<'n>, reader: &mut YamlReader) -> Self {
        let ends = |field: &str| fields.get(field).map(|node| node.items()).unwrap_or_default();
        DeclaredStream {
            name: name.to_string(),
            span,
            from: ends("from"),
            to: ends("to"),
            seal: reader.seal(fields),
            replicated: reader.replicated(fields).unwrap_or(false),
        }
    }

    fn has_ends(&self) -> bool {
        !self.from.is_empty() || !self.to.is_empty()
    }
}

/// Reads the value of `streams`: a mapping from names to streams, or a list of streams that each
/// have a `name`.
pub(super) fn read_streams<'n>(
    node: &'n YamlNode,
    reader: &mut YamlReader,
) -> Vec<DeclaredStream<'n>> {
    if let YamlValue::Sequence(items) = &node.kind {
        return read_stream_list(items, reader);
    }

    let mut streams = Vec::new();
    for entry in reader.entries(node, "a mapping of streams", STREAM_HELP) {
        if let Some(fields) = read_fields(entry.value, reader) {
            streams.push(DeclaredStream::read(entry.name, entry.span, &fields, reader));
        }
    }
    streams
}

fn read_stream_list<'n>(items: &'n [YamlNode], reader: &mut YamlReader) -> Vec<DeclaredStream<'n>> {
    let mut streams = Vec::new();
    let mut first_uses: BTreeMap<&str, Span> = BTreeMap::new();
    for item in items {
        let Some(fields) = read_fields(item, reader) else { continue };
        let Some(name_node) = fields.get("name") else {
            reader.report_wrong_shape(item, "a stream with a `name`", STREAM_HELP);
            continue;
        };
        let Some(name) = reader.text(name_node, "the name of a stream", STREAM_HELP) else {
            continue;
        };

        if let Some(&first_use) = first_uses.get(name) {
            reader.report_duplicate(name, name_node.span, first_use);
        } else {
            first_uses.insert(name, name_node.span);
            streams.push(DeclaredStream::read(name, name_node.span, &fields, reader));
        }
    }
    streams
}

fn read_fields<'n>(node: &'n YamlNode, reader: &mut YamlReader) -> Option<YamlFields<'n>> {
    const FIELDS: &[Spellings] = &[&["name"], &["from"], &["to"], SEAL, REPLICATED];
    reader.fields(node, "a mapping that describes a stream", FIELDS, STREAM_HELP)
}

/// Adds the streams to a graph that has only components so far. `port_spans` has an entry for each
/// component.
pub(super) fn connect(
    graph: &mut FlowGraph,
    declarations: &[DeclaredStream<'_>],
    port_spans: &[PortSpans],
    reader: &mut YamlReader,
) {
    if declarations.iter().any(DeclaredStream::has_ends) {
        connect_declared_ends(graph, declarations, reader);
        connect_remaining_ports(graph, port_spans, reader);
    } else {
        let mut streams = streams_by_interface_name(&graph.components, port_spans);
        annotate_streams(&mut streams, declarations, reader);
        graph.streams = streams.into_values().collect();
    }
}

fn connect_declared_ends(
    graph: &mut FlowGraph,
    declarations: &[DeclaredStream<'_>],
    reader: &mut YamlReader,
) {
    for declared in declarations {
        if !declared.has_ends() {
            let message =
                format!("the stream `{}` has neither `from` nor `to`", clipped(&declared.name));
            reader.report(codes::WRONG_SHAPE, declared.span, message, "no ends", STREAM_HELP);
            continue;
        }
        graph.streams.push(Stream {
            name: declared.name.clone(),
            external: declared.from.is_empty(),
            from: resolve_ports(declared.from, &graph.components, Side::Output, reader),
            to: resolve_ports(declared.to, &graph.components, Side::Input, reader),
            seal: declared.seal.clone(),
            replicated: declared.replicated,
            span: declared.span,
        });
    }
}

#[derive(Clone, Copy)]
enum Side {
    Input,
    Output,
}

impl Side {
    fn interfaces(self, component: &FlowComponent) -> &[String] {
        match self {
            Side::Input => &component.inputs,
            Side::Output => &component.outputs,
        }
    }

    fn name(self) -> &'static str {
        match self {
            Side::Input => "input",
            Side::Output => "output",
        }
    }
}

/// Resolves names of the form `Component.interface`. Reports unknown ones, and skips duplicates.
fn resolve_ports(
    nodes: &[YamlNode],
    components: &[FlowComponent],
    side: Side,
    reader: &mut YamlReader,
) -> Vec<Port> {
    let mut ports = Vec::new();
    for node in nodes {
        let Some(name) = reader.text(node, "`Component.interface`", STREAM_HELP) else { continue };
        let Some(port) = find_port(name, components, side) else {
            let message =
                format!("expected an {} of a component, found `{}`", side.name(), clipped(name));
            let help = unknown_port_help(name, components, side);
            reader.report(codes::UNKNOWN_INTERFACE, node.span, message, "unknown", &help);
            continue;
        };
        if !ports.contains(&port) {
            ports.push(port);
        }
    }
    ports
}

fn find_port(name: &str, components: &[FlowComponent], side: Side) -> Option<Port> {
    // Both parts of the name may contain dots, so we cannot simply split it.
    components.iter().enumerate().find_map(|(index, component)| {
        let suffix = name.strip_prefix(component.name.as_str())?.strip_prefix('.')?;
        let interface = side.interfaces(component).iter().position(|name| name == suffix)?;
        Some(Port { component: index, interface })
    })
}

fn unknown_port_help(name: &str, components: &[FlowComponent], side: Side) -> String {
    let mut port_names = Vec::new();
    for component in components {
        for interface in side.interfaces(component) {
            port_names.push(format!("{}.{interface}", component.name));
        }
    }
    let fallback =
        format!("an {} of a component is where one of its paths begins or ends", side.name());
    suggestion_or(name, port_names.iter().map(String::as_str), &fallback)
}

/// Connects each interface without a stream to the outside world, with a warning if it is an input.
fn connect_remaining_ports(
    graph: &mut FlowGraph,
    port_spans: &[PortSpans],
    reader: &mut YamlReader,
) {
    for (component, spans) in port_spans.iter().enumerate() {
        for (interface, &span) in spans.inputs.iter().enumerate() {
            let port = Port { component, interface };
            if graph.streams.iter().any(|stream| stream.to.contains(&port)) {
                continue;
            }
            let name = graph.input_name(port);
            let message = format!("no stream feeds `{}`", clipped(&name));
            let label = "taken as an outside stream without a seal";
            let help = "declare the stream: `name: { to: Component.input }`";
            reader.report(codes::INPUT_NOT_FED, span, message, label, help);

            let stream = unconnected_stream(unused_name(graph, name), span);
            graph.streams.push(Stream { to: vec![port], external: true, ..stream });
        }

        for (interface, &span) in spans.outputs.iter().enumerate() {
            let port = Port { component, interface };
            if !graph.streams.iter().any(|stream| stream.from.contains(&port)) {
                let stream = unconnected_stream(unused_name(graph, graph.output_name(port)), span);
                graph.streams.push(Stream { from: vec![port], ..stream });
            }
        }
    }
}

/// Appends primes to a name until no stream has it.
fn unused_name(graph: &FlowGraph, mut name: String) -> String {
    while graph.streams.iter().any(|stream| stream.name == name) {
        name.push('\'');
    }
    name
}

fn unconnected_stream(name: String, span: Span) -> Stream {
    Stream {
        name,
        from: Vec::new(),
        to: Vec::new(),
        external: false,
        seal: None,
        replicated: false,
        span,
    }
}

/// Creates one stream for each interface name, from all outputs to all inputs with that name.
fn streams_by_interface_name(
    components: &[FlowComponent],
    port_spans: &[PortSpans],
) -> BTreeMap<String, Stream> {
    let mut streams: BTreeMap<String, Stream> = BTreeMap::new();
    for (index, (component, spans)) in components.iter().zip(port_spans).enumerate() {
        for (side, spans) in [(Side::Input, &spans.inputs), (Side::Output, &spans.outputs)] {
            for (interface, name) in side.interfaces(component).iter().enumerate() {
                let stream = streams
                    .entry(name.clone())
                    .or_insert_with(|| unconnected_stream(name.clone(), spans[interface]));
                let port = Port { component: index, interface };
                match side {
                    Side::Input => stream.to.push(port),
                    Side::Output => stream.from.push(port),
                }
            }
        }
    }

    // A consumer that no other component feeds must get its data from outside.
    for stream in streams.values_mut() {
        let is_fed_by_another =
            |input: &Port| stream.from.iter().any(|output| output.component != input.component);
        stream.external = !stream.to.iter().all(is_fed_by_another);
    }
    streams
}

/// Transfers `seal` and `rep` from each declaration to the stream with its name.
fn annotate_streams(
    streams: &mut BTreeMap<String, Stream>,
    declarations: &[DeclaredStream<'_>],
    reader: &mut YamlReader,
) {
    const HELP: &str =
        "without `from` and `to`, a stream has the name of the interfaces that it joins";

    for declared in declarations {
        if let Some(stream) = streams.get_mut(&declared.name) {
            stream.seal = declared.seal.clone();
            stream.replicated = declared.replicated;
            stream.span = declared.span;
        } else {
            let message =
                format!("expected the name of an interface, found `{}`", clipped(&declared.name));
            let label = "no path begins or ends here";
            let help = suggestion_or(&declared.name, streams.keys().map(String::as_str), HELP);
            reader.report(codes::UNKNOWN_INTERFACE, declared.span, message, label, &help);
        }
    }
}
