//! Reads a component whose paths the user has annotated. Its interfaces are not declared: they are
//! whatever its paths name in `from` and `to`.

use crate::codes;
use crate::flow::graph::{Annotation, ComponentPath, FlowComponent, PathGate};
use crate::flow::read::shape::{REPLICATED, Spellings, YamlFields, YamlReader};
use crate::flow::yaml::{YamlNode, clipped};
use dedalus::source::Span;
use std::collections::BTreeMap;

pub(super) const COMPONENT_HELP: &str =
    "a component is `Name: { rep: true, paths: [{ from: in, to: out, label: CR }] }`";
const PATH_HELP: &str =
    "a path is `{ from: in, to: out, label: OW, gate: [column], keeps: [column] }`";

/// Where each input and output of a component is first named.
pub(super) struct PortSpans {
    pub inputs: Vec<Span>,
    pub outputs: Vec<Span>,
}

/// Numbers the inputs, or the outputs, of a component in the order of their first use.
#[derive(Default)]
struct InterfaceTable<'n> {
    indices: BTreeMap<&'n str, usize>,
    names: Vec<String>,
    spans: Vec<Span>,
}

impl<'n> InterfaceTable<'n> {
    fn intern(&mut self, name: &'n str, span: Span) -> usize {
        *self.indices.entry(name).or_insert_with(|| {
            self.names.push(name.to_string());
            self.spans.push(span);
            self.names.len() - 1
        })
    }
}

/// Reads a component. Paths that cannot be read are reported and left out.
pub(super) fn read_component(
    name: &str,
    node: &YamlNode,
    reader: &mut YamlReader,
) -> (FlowComponent, PortSpans) {
    const FIELDS: &[Spellings] = &[&["paths", "annotation", "annotations"], REPLICATED];
    const EXPECTED: &str = "a mapping that describes a component";

    let fields = reader.fields(node, EXPECTED, FIELDS, COMPONENT_HELP).unwrap_or_default();
    let replicated = reader.replicated(&fields).unwrap_or(false);

    let mut inputs = InterfaceTable::default();
    let mut outputs = InterfaceTable::default();
    let mut paths = Vec::new();
    let items = fields.get("paths").map(|node| node.items()).unwrap_or_default();
    for item in items {
        if let Some(path) = read_path(item, &mut inputs, &mut outputs, reader) {
            paths.push(path);
        }
    }

    let component = FlowComponent {
        name: name.to_string(),
        replicated,
        inputs: inputs.names,
        outputs: outputs.names,
        paths,
    };
    (component, PortSpans { inputs: inputs.spans, outputs: outputs.spans })
}

fn read_path<'n>(
    node: &'n YamlNode,
    inputs: &mut InterfaceTable<'n>,
    outputs: &mut InterfaceTable<'n>,
    reader: &mut YamlReader,
) -> Option<ComponentPath> {
    let fields = read_path_fields(node, reader)?;
    let from = reader.text(fields["from"], "the name of an input", PATH_HELP);
    let to = reader.text(fields["to"], "the name of an output", PATH_HELP);
    let annotation = read_annotation(&fields, reader)?;
    let keeps = fields.get("keeps").map(|node| read_kept_columns(node, reader)).unwrap_or_default();

    // Give up on an invalid `from` or `to` only now, so that mistakes in the other fields are
    // reported too.
    let from = from?;
    let to = to?;
    Some(ComponentPath {
        from: inputs.intern(from, fields["from"].span),
        to: outputs.intern(to, fields["to"].span),
        annotation,
        keeps,
        racing_inputs: None,
        span: node.span,
    })
}

/// Reads the fields of a path. Returns `None` unless they include `from`, `to` and `label`.
fn read_path_fields<'n>(node: &'n YamlNode, reader: &mut YamlReader) -> Option<YamlFields<'n>> {
    const FIELDS: &[Spellings] =
        &[&["from"], &["to"], &["label", "annotation"], &["gate", "subscript"], &["keeps"]];
    const EXPECTED: &str = "a path with `from`, `to` and `label`";

    let fields = reader.fields(node, EXPECTED, FIELDS, PATH_HELP)?;
    let missing: Vec<&str> =
        ["from", "to", "label"].into_iter().filter(|name| !fields.contains_key(name)).collect();
    if !missing.is_empty() {
        let message = format!("expected {EXPECTED}, but there is no `{}`", missing.join("`, `"));
        reader.report(codes::WRONG_SHAPE, node.span, message, "incomplete path", PATH_HELP);
        return None;
    }
    Some(fields)
}

/// Reads the fields `label` and `gate` of a path.
fn read_annotation(fields: &YamlFields<'_>, reader: &mut YamlReader) -> Option<Annotation> {
    let label_node = fields["label"];
    let label = reader.text(label_node, "CR, CW, OR or OW", PATH_HELP)?;
    let mut annotation = match label {
        "CR" => Annotation { gate: None, writes: false },
        "CW" => Annotation { gate: None, writes: true },
        "OR" => Annotation { gate: Some(PathGate::Unknown), writes: false },
        "OW" => Annotation { gate: Some(PathGate::Unknown), writes: true },
        _ => {
            let message = format!("expected CR, CW, OR or OW, found `{}`", clipped(label));
            let help =
                "C is confluent, O order-sensitive, R read, and W write; columns belong to `gate`";
            reader.report(
                codes::UNKNOWN_ANNOTATION,
                label_node.span,
                message,
                "unknown annotation",
                help,
            );
            return None;
        }
    };

    let Some(gate_node) = fields.get("gate") else { return Some(annotation) };
    let gate = read_gate(gate_node, reader);
    if annotation.is_order_sensitive() {
        annotation.gate = Some(gate);
    } else {
        let message = format!("expected no gate on a {label} path, found one");
        let help =
            "remove the gate, or write O instead of C if order matters within these partitions";
        reader.report(
            codes::GATE_OF_CONFLUENT,
            gate_node.span,
            message,
            "order does not matter here",
            help,
        );
    }
    Some(annotation)
}

fn read_gate(node: &YamlNode, reader: &mut YamlReader) -> PathGate {
    const HELP: &str = "`gate: [id, window]`, or `gate: \"*\"` if it is not known";
    match node.text() {
        Some("*") => PathGate::Unknown,
        _ => PathGate::Columns(reader.columns(node, HELP)),
    }
}

/// Reads the columns that a path keeps: `[a, b]`, or `{ a: b }` for a column that the output calls
/// `b`.
fn read_kept_columns(node: &YamlNode, reader: &mut YamlReader) -> BTreeMap<String, String> {
    const HELP: &str = "`keeps: [batch]`, or `keeps: { batch: lot }` if the column has another \
        name after the \
         path";

    if !node.is_mapping() {
        let columns = reader.columns(node, HELP);
        return columns.into_iter().map(|column| (column.clone(), column)).collect();
    }

    let mut kept = BTreeMap::new();
    for entry in reader.entries(node, "columns", HELP) {
        if let Some(output_name) = reader.text(entry.value, "the name of a column", HELP) {
            kept.insert(entry.name.to_string(), output_name.to_string());
        }
    }
    kept
}
