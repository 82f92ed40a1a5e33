//! Reads descriptions that name a program. Each component is a set of rules of the program.
//! [`mod@crate::flow::derive`] derives the streams and paths.

use crate::codes;
use crate::flow::graph::{ColumnSet, InjectiveDependency};
use crate::flow::read::shape::{REPLICATED, SEAL, Spellings, YamlEntry, YamlFields, YamlReader};
use crate::flow::read::{TOP_HELP, read_dependencies};
use crate::flow::yaml;
use crate::flow::yaml::{YamlNode, YamlValue};
use dedalus::diagnostic::Diagnostic;
use dedalus::source::{FileId, SourceMap, Span};

/// The description of a program's components.
#[derive(Debug, Default)]
pub struct ProgramDescription {
    /// The components, in order.
    pub components: Vec<ComponentRules>,
    /// The streams about which the description says something.
    pub streams: Vec<StreamAnnotation>,
    /// The one-to-one dependencies between columns.
    pub injective: Vec<InjectiveDependency>,
    /// The span where the program is named.
    pub span: Option<Span>,
}

impl ProgramDescription {
    /// Returns what the description says about the stream of a relation, if anything.
    pub fn stream(&self, relation: &str) -> Option<&StreamAnnotation> {
        self.streams.iter().find(|stream| stream.relation == relation)
    }
}

/// A component: all rules that derive certain relations.
#[derive(Debug)]
pub struct ComponentRules {
    /// The name of the component.
    pub name: String,
    /// The span of the name.
    pub span: Span,
    /// The relations that the rules derive, with the spans where they are named.
    pub rules: Vec<(String, Span)>,
    /// Whether several replicas of the component run. `None` if the description does not say it.
    pub replicated: Option<bool>,
}

/// What the user adds to a stream that is derived from the rules.
#[derive(Debug)]
pub struct StreamAnnotation {
    /// The name of the relation that the stream carries.
    pub relation: String,
    /// The span of the name.
    pub span: Span,
    /// The names of the columns, and the span where they are given.
    pub columns: Option<(Vec<String>, Span)>,
    /// The key by which the producers signal which partitions are complete.
    pub seal: Option<ColumnSet>,
    /// Whether several replicas of a component read or write the stream.
    pub replicated: bool,
}

const COMPONENT_HELP: &str = "a component of a program is `Name: { rules: [relation, other], \
    rep: true }`; it derives \
     these relations";
const STREAM_HELP: &str = "a stream of a program is `relation: { columns: [a, b], seal: [a], \
    rep: true }`; the rules \
     define its ends";

/// Returns the program files that a description names, each with its span. Returns `None` if it
/// names no program.
pub(crate) fn named_files(root: &YamlNode) -> Option<Vec<(String, Span)>> {
    let YamlValue::Mapping(pairs) = &root.kind else { return None };
    let (_, value) = pairs.iter().find(|(key, _)| key.text() == Some("program"))?;
    // In the paper's format, `program` may be the name of a component.
    let files: &[YamlNode] = match &value.kind {
        YamlValue::Mapping(_) => return None,
        YamlValue::Sequence(items) => items,
        YamlValue::Scalar { .. } => std::slice::from_ref(value),
    };
    files.iter().map(|file| file.text().map(|name| (name.to_string(), file.span))).collect()
}

/// Reads the description in `file`. It is incomplete if one of the diagnostics is an error.
pub(crate) fn read_description(
    sources: &SourceMap,
    file: FileId,
) -> (ProgramDescription, Vec<Diagnostic>) {
    let mut reader = YamlReader::default();
    let mut description = ProgramDescription::default();
    let root = match yaml::parse(sources, file) {
        Ok(root) => root,
        Err(problem) => return (description, vec![*problem]),
    };

    for YamlEntry { name, span, value } in
        reader.entries(&root, "a mapping of components", TOP_HELP)
    {
        match name {
            "program" => description.span = Some(value.span),
            "components" => description.components = read_components(value, &mut reader),
            "streams" => description.streams = read_streams(value, &mut reader),
            "injective" => description.injective = read_dependencies(value, &mut reader),
            _ => {
                let message = format!(
                    "expected program, components, streams or injective, found `{}`",
                    yaml::clipped(name)
                );
                let help =
                    "next to `program`, the top level has `components`, `streams` and `injective`";
                reader.report(codes::UNKNOWN_FIELD, span, message, "unknown key", help);
            }
        }
    }
    (description, reader.diagnostics)
}

fn read_components(node: &YamlNode, reader: &mut YamlReader) -> Vec<ComponentRules> {
    const FIELDS: &[Spellings] = &[&["rules"], REPLICATED];
    const EXPECTED: &str = "a mapping that describes a component of the program";

    let mut components = Vec::new();
    for entry in reader.entries(node, "a mapping of components", COMPONENT_HELP) {
        let Some(fields) = reader.fields(entry.value, EXPECTED, FIELDS, COMPONENT_HELP) else {
            continue;
        };
        let Some(rules) = fields.get("rules") else {
            reader.report_wrong_shape(entry.value, "a component with `rules`", COMPONENT_HELP);
            continue;
        };
        components.push(ComponentRules {
            name: entry.name.to_string(),
            span: entry.span,
            rules: read_names(rules, "the name of a relation", COMPONENT_HELP, reader),
            replicated: reader.replicated(&fields),
        });
    }
    components
}

fn read_streams(node: &YamlNode, reader: &mut YamlReader) -> Vec<StreamAnnotation> {
    const FIELDS: &[Spellings] = &[&["columns"], SEAL, REPLICATED];
    const EXPECTED: &str = "a mapping that describes a stream of the program";

    let mut streams = Vec::new();
    for entry in reader.entries(node, "a mapping of streams", STREAM_HELP) {
        let Some(fields) = reader.fields(entry.value, EXPECTED, FIELDS, STREAM_HELP) else {
            continue;
        };
        streams.push(StreamAnnotation {
            relation: entry.name.to_string(),
            span: entry.span,
            columns: read_columns(&fields, reader),
            seal: reader.seal(&fields),
            replicated: reader.replicated(&fields).unwrap_or(false),
        });
    }
    streams
}

/// Reads the field `columns`, if there is one. `_` leaves a column unnamed, so it may be repeated.
fn read_columns(fields: &YamlFields<'_>, reader: &mut YamlReader) -> Option<(Vec<String>, Span)> {
    let node = fields.get("columns")?;
    let columns = read_names(node, "the name of a column", STREAM_HELP, reader);
    for (index, (name, span)) in columns.iter().enumerate() {
        if name != "_"
            && let Some((_, first_use)) =
                columns[..index].iter().find(|(earlier, _)| earlier == name)
        {
            reader.report_duplicate(name, *span, *first_use);
        }
    }
    let names = columns.into_iter().map(|(name, _)| name).collect();
    Some((names, node.span))
}

fn read_names(
    node: &YamlNode,
    expected: &str,
    help: &str,
    reader: &mut YamlReader,
) -> Vec<(String, Span)> {
    let mut names = Vec::new();
    for item in node.items() {
        if let Some(name) = reader.text(item, expected, help) {
            names.push((name.to_string(), item.span));
        }
    }
    names
}
