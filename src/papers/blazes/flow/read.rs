//! Reads a component graph from YAML. `docs/flow.md` has the format.
//!
//! There are two formats. The first one has `components`, `streams` and `injective` at the top. The
//! second one is the format that the Blazes paper prints (§VI). Each key at the top is a component.
//! Its `annotation` is a path or a list of paths, with `from`, `to`, `label` and `subscript`.
//! `Rep: true` says that several replicas run. Each format may use the keys of the other one.
//!
//! The paper's format does not say how components are connected. So interfaces with the same name
//! are connected, unless `streams` says otherwise.
//!
//! A file that names a `program` has no paths. [`program`] reads it, and [`mod@super::derive`]
//! creates the graph.

mod component;
pub mod program;
pub(super) mod shape;
mod wiring;

use crate::codes;
use crate::flow::graph::{FlowGraph, InjectiveDependency, show_columns};
use crate::flow::infer::{Coordination, InferenceRule, Labelling, infer};
use crate::flow::label::StreamLabel;
use crate::flow::yaml;
use crate::flow::yaml::YamlNode;
use component::{COMPONENT_HELP, read_component};
use dedalus::diagnostic::{Diagnostic, any_error};
use dedalus::source::{SourceMap, Span};
use shape::{Spellings, YamlEntry, YamlReader};
use syntax::load::{SourceInput, read_text};
use wiring::DeclaredStream;

/// The maximum number of paths and streams together.
pub(crate) const MAX_GRAPH_SIZE: usize = 2000;

/// The result of reading a description.
#[derive(Debug, Default)]
pub struct ParsedDescription {
    /// The text of the file.
    pub sources: SourceMap,
    /// The graph. `None` if there is an error, or if the graph must be derived from a program.
    pub graph: Option<FlowGraph>,
    /// The program files that the description names, with the spans of their names. The graph is
    /// derived from them.
    pub program: Option<Vec<(String, Span)>>,
    /// Errors and warnings.
    pub diagnostics: Vec<Diagnostic>,
}

/// Reads a description, but not the program that it may name. [`super::question::read`] does both.
pub fn read(input: &SourceInput) -> ParsedDescription {
    let unreadable = |sources, problem| ParsedDescription {
        sources,
        diagnostics: vec![problem],
        ..ParsedDescription::default()
    };

    let mut sources = SourceMap::new();
    let (name, text) = match read_text(input) {
        Ok(read) => read,
        Err(problem) => return unreadable(sources, *problem),
    };
    let file = sources.add(name, text);
    let root = match yaml::parse(&sources, file) {
        Ok(root) => root,
        Err(problem) => return unreadable(sources, *problem),
    };
    if let Some(program) = program::named_files(&root) {
        return ParsedDescription {
            sources,
            program: Some(program),
            ..ParsedDescription::default()
        };
    }

    let mut reader = YamlReader::default();
    let graph = read_graph(&root, &mut reader);
    let mut diagnostics = reader.diagnostics;
    if any_error(&diagnostics) {
        return ParsedDescription { sources, diagnostics, ..ParsedDescription::default() };
    }

    let labelling = infer(&graph, &Coordination::declared(&graph));
    diagnostics.extend(ineffective_seal_warnings(&graph, &labelling));
    diagnostics.extend(lost_seal_warnings(&graph, &labelling));
    ParsedDescription { sources, graph: Some(graph), program: None, diagnostics }
}

const TOP_HELP: &str =
    "the top level has `components`, `streams` and `injective`, or the components themselves";

/// Reads a graph with annotated paths. It may be incomplete if an error is reported.
fn read_graph(root: &YamlNode, reader: &mut YamlReader) -> FlowGraph {
    if !root.is_mapping() {
        let help = "`flow` reads YAML that begins with `components:`, or with `program: FILE.ded`";
        reader.report_wrong_shape(root, "a mapping of components", help);
        return FlowGraph::default();
    }
    let Sections { components, streams, injective } = read_sections(root, reader);

    let mut graph = FlowGraph { injective, ..FlowGraph::default() };
    let mut port_spans = Vec::new();
    for entry in components {
        let (component, spans) = read_component(entry.name, entry.value, reader);
        graph.components.push(component);
        port_spans.push(spans);
    }

    if graph.path_count() == 0 && !any_error(&reader.diagnostics) {
        let message = "expected components with paths, found none".to_string();
        reader.report(codes::NO_COMPONENTS, root.span, message, "nothing to label", COMPONENT_HELP);
    }
    let size = graph.path_count() + streams.len();
    if size > MAX_GRAPH_SIZE {
        let message = format!("expected at most {MAX_GRAPH_SIZE} paths and streams, found {size}");
        let help =
            "split the system into several files: a stream that leaves one file enters another";
        reader.report(codes::TOO_MUCH_YAML, root.span, message, "beyond the limit", help);
        return graph;
    }

    wiring::connect(&mut graph, &streams, &port_spans, reader);
    graph.mark_unreachable_streams_external();
    graph
}

/// The top level of a description, in either format.
#[derive(Default)]
struct Sections<'n> {
    components: Vec<YamlEntry<'n>>,
    streams: Vec<DeclaredStream<'n>>,
    injective: Vec<InjectiveDependency>,
}

fn read_sections<'n>(root: &'n YamlNode, reader: &mut YamlReader) -> Sections<'n> {
    let entries = reader.entries(root, "a mapping of components", TOP_HELP);
    let is_paper_format = entries.iter().all(|entry| entry.name != "components");

    let mut sections = Sections::default();
    for entry in entries {
        match entry.name {
            "components" => {
                sections.components =
                    reader.entries(entry.value, "a mapping of components", COMPONENT_HELP);
            }
            "streams" => sections.streams = wiring::read_streams(entry.value, reader),
            "injective" => sections.injective = read_dependencies(entry.value, reader),
            _ if is_paper_format => sections.components.push(entry),
            _ => {
                let name = yaml::clipped(entry.name);
                let message = format!("expected components, streams or injective, found `{name}`");
                reader.report(codes::UNKNOWN_FIELD, entry.span, message, "unknown key", TOP_HELP);
            }
        }
    }
    sections
}

/// Reads the value of `injective`.
fn read_dependencies(node: &YamlNode, reader: &mut YamlReader) -> Vec<InjectiveDependency> {
    const FIELDS: &[Spellings] = &[&["from"], &["to"]];
    const EXPECTED: &str = "a dependency with `from` and `to`";
    const HELP: &str = "`injective: [{ from: [company], to: [symbol] }]`: each company has one \
        symbol, and no \
         two share it";

    let mut dependencies = Vec::new();
    for item in node.items() {
        let Some(fields) = reader.fields(item, EXPECTED, FIELDS, HELP) else { continue };
        let (Some(from), Some(to)) = (fields.get("from"), fields.get("to")) else {
            reader.report_wrong_shape(item, EXPECTED, HELP);
            continue;
        };

        let from = reader.columns(from, HELP);
        let to = reader.columns(to, HELP);
        if from.is_empty() || to.is_empty() {
            reader.report_wrong_shape(item, "columns on both sides", HELP);
        }
        dependencies.push(InjectiveDependency { from, to });
    }
    dependencies
}

/// Warns about streams that are declared with a seal, but are not labeled `Seal`.
pub(super) fn ineffective_seal_warnings(
    graph: &FlowGraph,
    labelling: &Labelling,
) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for (stream, label) in graph.streams.iter().zip(&labelling.labels) {
        if stream.seal.is_some() && !matches!(label, StreamLabel::Seal(_)) {
            let message = format!(
                "the seal on `{}` has no effect, because the stream is labeled {label}",
                stream.name
            );
            warnings.push(
                Diagnostic::at(codes::SEAL_WITHOUT_EFFECT, stream.span, message, "no effect")
                    .help("seal a stream that comes before the anomaly and is not on a cycle"),
            );
        }
    }
    warnings
}

/// Warns about paths that lose a seal because they do not say that they keep its columns.
fn lost_seal_warnings(graph: &FlowGraph, labelling: &Labelling) -> Vec<Diagnostic> {
    let mut warnings = Vec::new();
    for step in labelling.steps.iter().filter(|step| step.rule == InferenceRule::LostSeal) {
        let StreamLabel::Seal(key) = &step.input else { continue };
        let key = show_columns(key);
        let name = graph.path_name(step.path);
        let span = graph.path(step.path).span;

        let message = format!(
            "`{name}` loses the seal on {key}, because it does not say that it keeps these columns"
        );
        let help =
            format!("if the output has the same values in these columns, write `keeps: [{key}]`");
        warnings
            .push(Diagnostic::at(codes::SEAL_LOST, span, message, "the seal ends here").help(help));
    }
    warnings
}
