//! Reads values with an expected structure from YAML. A value with another structure is reported,
//! and reading continues.

use crate::flow::graph::Key;
use crate::flow::yaml::{Kind, Node, clipped};
use dedalus::diagnostic::{Code, Diagnostic, any_error, codes};
use dedalus::escape::is_hidden;
use dedalus::program::resolve::nearest;
use dedalus::source::Span;
use std::collections::BTreeMap;

/// The maximum number of findings for one file.
const MOST: usize = 100;

/// The findings so far.
#[derive(Debug, Default)]
pub struct Findings {
    /// The findings, in the order of reading.
    pub diagnostics: Vec<Diagnostic>,
}

/// The values of a mapping. Each key is the first of its allowed spellings.
pub type Fields<'n> = BTreeMap<&'static str, &'n Node>;

impl Findings {
    /// Adds a finding. If there are many already, only the first error is still added.
    pub fn push(&mut self, diagnostic: Diagnostic) {
        let room = self.diagnostics.len() < MOST;
        if room || (diagnostic.is_error() && !any_error(&self.diagnostics)) {
            self.diagnostics.push(diagnostic);
        }
    }

    /// Adds a finding with a place and a help line.
    pub fn at(&mut self, code: Code, span: Span, message: String, label: &str, help: &str) {
        self.push(Diagnostic::at(code, span, message, label).help(help));
    }

    /// Reports that a value does not have the expected structure.
    pub fn shape(&mut self, node: &Node, expected: &str, help: &str) {
        let message = format!("expected {expected}, found {}", node.described());
        self.at(codes::WRONG_SHAPE, node.span, message, "invalid structure", help);
    }

    /// Reads a text that is not empty. Reports any other value.
    pub fn text<'n>(&mut self, node: &'n Node, expected: &str, help: &str) -> Option<&'n str> {
        match &node.kind {
            Kind::Scalar(text, _) if text.contains(is_hidden) => {
                let message = format!("expected {expected} in visible characters, found `{text}`");
                self.at(codes::WRONG_SHAPE, node.span, message, "has invisible characters", help);
                None
            }
            Kind::Scalar(text, _) if !node.is_null() && !text.is_empty() => Some(text),
            _ => {
                self.shape(node, expected, help);
                None
            }
        }
    }

    /// Reads the pairs of a mapping whose keys are texts. Reports repeated keys. `null` is an empty
    /// mapping.
    pub fn entries<'n>(
        &mut self,
        node: &'n Node,
        expected: &str,
        help: &str,
    ) -> Vec<(&'n str, Span, &'n Node)> {
        let Kind::Mapping(pairs) = &node.kind else {
            if !node.is_null() {
                self.shape(node, expected, help);
            }
            return Vec::new();
        };
        let mut first: BTreeMap<&str, Span> = BTreeMap::new();
        let mut entries = Vec::new();
        for (key, value) in pairs {
            let Some(name) = self.text(key, "a name", help) else { continue };
            match first.get(name) {
                Some(&before) => self.twice(name, key.span, before),
                None => {
                    first.insert(name, key.span);
                    entries.push((name, key.span, value));
                }
            }
        }
        entries
    }

    /// Reports a name that was used before.
    pub fn twice(&mut self, name: &str, span: Span, before: Span) {
        let message = format!("the name `{}` is used twice", clipped(name));
        self.push(
            Diagnostic::at(codes::NAMED_TWICE, span, message, "second use")
                .with(before, "first use")
                .help("use another name, or merge the two entries"),
        );
    }

    /// Reads the fields of a mapping. `known` has the allowed spellings of each field. The first
    /// one becomes its key.
    pub fn fields<'n>(
        &mut self,
        node: &'n Node,
        expected: &str,
        known: &[&[&'static str]],
        help: &str,
    ) -> Option<Fields<'n>> {
        if !matches!(node.kind, Kind::Mapping(_)) {
            self.shape(node, expected, help);
            return None;
        }
        let mut fields: BTreeMap<&'static str, (&'n Node, Span)> = BTreeMap::new();
        for (name, span, value) in self.entries(node, expected, help) {
            let Some(spellings) = known.iter().find(|spellings| spellings.contains(&name)) else {
                let names: Vec<&str> = known.iter().map(|spellings| spellings[0]).collect();
                let message =
                    format!("expected one of {}, found `{}`", names.join(", "), clipped(name));
                let near =
                    nearest(name, known.iter().flat_map(|spellings| spellings.iter().copied()));
                let help =
                    near.map_or_else(|| help.to_string(), |near| format!("did you mean `{near}`?"));
                self.at(codes::UNKNOWN_FIELD, span, message, "unknown key", &help);
                continue;
            };
            if let Some(&(_, before)) = fields.get(spellings[0]) {
                self.twice(name, span, before);
                continue;
            }
            fields.insert(spellings[0], (value, span));
        }
        Some(fields.into_iter().map(|(name, (value, _))| (name, value)).collect())
    }

    /// Returns the items of a list. Any other value counts as a list with one item, and `null` as
    /// an empty list.
    pub fn items<'n>(&mut self, node: &'n Node) -> Vec<&'n Node> {
        match &node.kind {
            Kind::Sequence(items) => items.iter().collect(),
            _ if node.is_null() => Vec::new(),
            _ => vec![node],
        }
    }

    /// Reads a set of column names.
    pub fn columns(&mut self, node: &Node, help: &str) -> Key {
        let mut columns = Key::new();
        for item in self.items(node) {
            if let Some(column) = self.text(item, "the name of a column", help) {
                columns.insert(column.to_string());
            }
        }
        columns
    }

    /// Reads `true` or `false`.
    pub fn truth(&mut self, node: &Node) -> bool {
        match &node.kind {
            Kind::Scalar(text, true) if ["true", "True", "TRUE"].contains(&text.as_str()) => true,
            Kind::Scalar(text, true) if ["false", "False", "FALSE"].contains(&text.as_str()) => {
                false
            }
            _ => {
                self.shape(
                    node,
                    "`true` or `false`",
                    "write `rep: true` for a replicated component or stream",
                );
                false
            }
        }
    }
}
