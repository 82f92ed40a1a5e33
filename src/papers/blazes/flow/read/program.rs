//! Reads descriptions that name a program. Each component is a set of rules of the program.
//! [`mod@crate::flow::derive`] derives the streams and paths.

use crate::flow::graph::{Injective, Key};
use crate::flow::read::shape::{Fields, Findings};
use crate::flow::read::{TOP_HELP, injective};
use crate::flow::yaml;
use crate::flow::yaml::{Kind, Node};
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::{FileId, SourceMap, Span};

/// The description of a program's components.
#[derive(Debug, Default)]
pub struct Description {
    /// The components, in order.
    pub components: Vec<ComponentRules>,
    /// Remarks about streams.
    pub streams: Vec<Remark>,
    /// The one-to-one dependencies between columns.
    pub injective: Vec<Injective>,
    /// The place where the program is named.
    pub span: Option<Span>,
}

/// A component: all rules that derive certain relations.
#[derive(Debug)]
pub struct ComponentRules {
    /// The name of the component.
    pub name: String,
    /// The place of the name.
    pub span: Span,
    /// The relations that the rules derive, with the places where they are named.
    pub rules: Vec<(String, Span)>,
    /// Whether several copies of the component run. `None` if the description does not say it.
    pub replicated: Option<bool>,
}

/// A remark about a stream.
#[derive(Debug)]
pub struct Remark {
    /// The name of the relation that the stream carries.
    pub relation: String,
    /// The place of the name.
    pub span: Span,
    /// The names of the columns, and the place where they are given.
    pub columns: Option<(Vec<String>, Span)>,
    /// The key by which the producers signal which partitions are complete.
    pub seal: Option<Key>,
    /// Whether several copies of a component read or write the stream.
    pub replicated: bool,
}

const COMPONENT_HELP: &str = "a component of a program is `Name: { rules: [relation, other], rep: true }`; it derives these relations";
const STREAM_HELP: &str = "a stream of a program is `relation: { columns: [a, b], seal: [a], rep: true }`; the rules define its ends";

/// Returns the program files that a description names, each with its place. Returns `None` if it
/// names no program.
pub fn named_files(root: &Node) -> Option<Vec<(String, Span)>> {
    let Kind::Mapping(pairs) = &root.kind else { return None };
    let named =
        |(key, _): &&(Node, Node)| matches!(&key.kind, Kind::Scalar(text, _) if text == "program");
    let (_, value) = pairs.iter().find(named)?;
    // In the paper's format, `program` may be the name of a component.
    let files: &[Node] = match &value.kind {
        Kind::Mapping(_) => return None,
        Kind::Sequence(items) => items,
        Kind::Scalar(..) => std::slice::from_ref(value),
    };
    let text = |node: &Node| match &node.kind {
        Kind::Scalar(text, _) => Some((text.clone(), node.span)),
        _ => None,
    };
    files.iter().map(text).collect()
}

/// Reads the description in `file`.
pub fn describe(sources: &SourceMap, file: FileId) -> (Description, Vec<Diagnostic>) {
    let mut findings = Findings::default();
    let mut description = Description::default();
    let root = match yaml::parse(sources, file) {
        Ok(root) => root,
        Err(problem) => return (description, vec![*problem]),
    };
    for (name, span, value) in findings.entries(&root, "a mapping of components", TOP_HELP) {
        match name {
            "program" => description.span = Some(value.span),
            "components" => description.components = components(value, &mut findings),
            "streams" => description.streams = streams(value, &mut findings),
            "injective" => description.injective = injective(value, &mut findings),
            _ => {
                let message = format!(
                    "expected program, components, streams or injective, found `{}`",
                    yaml::clipped(name)
                );
                let help =
                    "next to `program`, the top level has `components`, `streams` and `injective`";
                findings.at(codes::UNKNOWN_FIELD, span, message, "unknown key", help);
            }
        }
    }
    (description, findings.diagnostics)
}

fn components(node: &Node, findings: &mut Findings) -> Vec<ComponentRules> {
    let mut found = Vec::new();
    for (name, span, value) in findings.entries(node, "a mapping of components", COMPONENT_HELP) {
        let known: &[&[&'static str]] = &[&["rules"], &["rep", "Rep", "replicated"]];
        let expected = "a mapping that describes a component of the program";
        let Some(fields) = findings.fields(value, expected, known, COMPONENT_HELP) else {
            continue;
        };
        let Some(rules) = fields.get("rules") else {
            findings.shape(value, "a component with `rules`", COMPONENT_HELP);
            continue;
        };
        let rules = names(rules, "the name of a relation", COMPONENT_HELP, findings);
        let replicated = fields.get("rep").map(|node| findings.truth(node));
        found.push(ComponentRules { name: name.to_string(), span, rules, replicated });
    }
    found
}

fn streams(node: &Node, findings: &mut Findings) -> Vec<Remark> {
    let mut found = Vec::new();
    for (name, span, value) in findings.entries(node, "a mapping of streams", STREAM_HELP) {
        let known: &[&[&'static str]] =
            &[&["columns"], &["seal", "Seal"], &["rep", "Rep", "replicated"]];
        let expected = "a mapping that describes a stream of the program";
        let Some(fields) = findings.fields(value, expected, known, STREAM_HELP) else { continue };
        found.push(Remark {
            relation: name.to_string(),
            span,
            columns: columns(&fields, findings),
            seal: super::wiring::seal(fields.get("seal").copied(), findings),
            replicated: fields.get("rep").is_some_and(|node| findings.truth(node)),
        });
    }
    found
}

/// Reads column names in order. `_` skips a name, so it may be repeated.
fn columns(fields: &Fields<'_>, findings: &mut Findings) -> Option<(Vec<String>, Span)> {
    let node = fields.get("columns")?;
    let named = names(node, "the name of a column", STREAM_HELP, findings);
    for (at, (name, span)) in named.iter().enumerate() {
        if let Some((_, before)) =
            named[..at].iter().find(|(other, _)| other == name && other != "_")
        {
            findings.twice(name, *span, *before);
        }
    }
    Some((named.into_iter().map(|(name, _)| name).collect(), node.span))
}

fn names(node: &Node, expected: &str, help: &str, findings: &mut Findings) -> Vec<(String, Span)> {
    let items = findings.items(node);
    items
        .into_iter()
        .filter_map(|item| Some((findings.text(item, expected, help)?.to_string(), item.span)))
        .collect()
}
