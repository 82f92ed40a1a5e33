//! Reads values with an expected structure from YAML. A value with another structure is reported,
//! and reading continues.

use crate::codes;
use crate::flow::graph::ColumnSet;
use crate::flow::yaml::{YamlNode, YamlValue, clipped};
use dedalus::diagnostic::typos::nearest;
use dedalus::diagnostic::{Code, Diagnostic, any_error};
use dedalus::escape::is_hidden;
use dedalus::source::Span;
use itertools::Itertools;
use std::collections::BTreeMap;

/// The number of diagnostics for one file after which further ones are dropped.
const MAX_DIAGNOSTICS: usize = 100;

/// The accepted names of one field. The first is its canonical name.
pub(crate) type Spellings = &'static [&'static str];

/// The field that marks a component or stream as replicated.
pub(crate) const REPLICATED: Spellings = &["rep", "Rep", "replicated"];
/// The field that holds the key by which a stream is sealed.
pub(crate) const SEAL: Spellings = &["seal", "Seal"];

/// The values of a mapping, by canonical name.
pub(crate) type YamlFields<'n> = BTreeMap<&'static str, &'n YamlNode>;

/// A pair `name: value` of a mapping.
pub(crate) struct YamlEntry<'n> {
    pub name: &'n str,
    /// The span of the name.
    pub span: Span,
    pub value: &'n YamlNode,
}

/// Returns a help line that suggests a candidate that resembles `name`, or else `fallback`.
pub(crate) fn suggestion_or<'a>(
    name: &str,
    candidates: impl Iterator<Item = &'a str>,
    fallback: &str,
) -> String {
    match nearest(name, candidates) {
        Some(near) => format!("did you mean `{near}`?"),
        None => fallback.to_string(),
    }
}

/// Reads YAML values, and collects diagnostics about them.
///
/// In all methods, `expected` completes the message "expected …, found …", and `help` is the advice
/// below it.
#[derive(Debug, Default)]
pub(crate) struct YamlReader {
    /// Errors and warnings, in the order of reading.
    pub diagnostics: Vec<Diagnostic>,
}

impl YamlReader {
    /// Adds a diagnostic. The first error is added even beyond the limit, so that a flood of
    /// warnings cannot make an invalid file pass.
    fn push(&mut self, diagnostic: Diagnostic) {
        let has_room = self.diagnostics.len() < MAX_DIAGNOSTICS;
        let is_first_error = diagnostic.is_error() && !any_error(&self.diagnostics);
        if has_room || is_first_error {
            self.diagnostics.push(diagnostic);
        }
    }

    /// Adds a diagnostic with a labeled span and a help line.
    pub(crate) fn report(
        &mut self,
        code: Code,
        span: Span,
        message: String,
        label: &str,
        help: &str,
    ) {
        self.push(Diagnostic::at(code, span, message, label).help(help));
    }

    /// Reports that a value does not have the expected structure.
    pub(crate) fn report_wrong_shape(&mut self, node: &YamlNode, expected: &str, help: &str) {
        let message = format!("expected {expected}, found {}", node.describe());
        self.report(codes::WRONG_SHAPE, node.span, message, "invalid structure", help);
    }

    /// Reads a text that is not empty. Reports any other value.
    pub(crate) fn text<'n>(
        &mut self,
        node: &'n YamlNode,
        expected: &str,
        help: &str,
    ) -> Option<&'n str> {
        match node.text() {
            Some(text) if text.contains(is_hidden) => {
                let message = format!("expected {expected} in visible characters, found `{text}`");
                self.report(
                    codes::WRONG_SHAPE,
                    node.span,
                    message,
                    "has invisible characters",
                    help,
                );
                None
            }
            Some(text) if !node.is_null() && !text.is_empty() => Some(text),
            _ => {
                self.report_wrong_shape(node, expected, help);
                None
            }
        }
    }

    /// Reads the pairs of a mapping whose keys are texts. Reports repeated keys. `null` is an empty
    /// mapping.
    pub(crate) fn entries<'n>(
        &mut self,
        node: &'n YamlNode,
        expected: &str,
        help: &str,
    ) -> Vec<YamlEntry<'n>> {
        let YamlValue::Mapping(pairs) = &node.kind else {
            if !node.is_null() {
                self.report_wrong_shape(node, expected, help);
            }
            return Vec::new();
        };

        let mut first_uses: BTreeMap<&str, Span> = BTreeMap::new();
        let mut entries = Vec::new();
        for (key, value) in pairs {
            let Some(name) = self.text(key, "a name", help) else { continue };
            if let Some(&first_use) = first_uses.get(name) {
                self.report_duplicate(name, key.span, first_use);
            } else {
                first_uses.insert(name, key.span);
                entries.push(YamlEntry { name, span: key.span, value });
            }
        }
        entries
    }

    /// Reports a name that was used before.
    pub(crate) fn report_duplicate(&mut self, name: &str, span: Span, first_use: Span) {
        let message = format!("the name `{}` is used twice", clipped(name));
        self.push(
            Diagnostic::at(codes::NAMED_TWICE, span, message, "second use")
                .with_label(first_use, "first use")
                .help("use another name, or merge the two entries"),
        );
    }

    /// Reads a mapping with a fixed set of fields, and reports unknown and repeated ones. Returns
    /// `None` if the value is not a mapping.
    pub(crate) fn fields<'n>(
        &mut self,
        node: &'n YamlNode,
        expected: &str,
        allowed: &[Spellings],
        help: &str,
    ) -> Option<YamlFields<'n>> {
        if !node.is_mapping() {
            self.report_wrong_shape(node, expected, help);
            return None;
        }

        let mut fields: BTreeMap<&'static str, YamlEntry<'n>> = BTreeMap::new();
        for entry in self.entries(node, expected, help) {
            let Some(spellings) = allowed.iter().find(|spellings| spellings.contains(&entry.name))
            else {
                self.report_unknown_field(&entry, allowed, help);
                continue;
            };
            let canonical_name = spellings[0];
            if let Some(first_use) = fields.get(canonical_name) {
                self.report_duplicate(entry.name, entry.span, first_use.span);
            } else {
                fields.insert(canonical_name, entry);
            }
        }
        Some(fields.into_iter().map(|(name, entry)| (name, entry.value)).collect())
    }

    fn report_unknown_field(&mut self, entry: &YamlEntry<'_>, allowed: &[Spellings], help: &str) {
        let names = allowed.iter().map(|spellings| spellings[0]).join(", ");
        let message = format!("expected one of {names}, found `{}`", clipped(entry.name));
        let all_spellings = allowed.iter().flat_map(|spellings| spellings.iter().copied());
        let help = suggestion_or(entry.name, all_spellings, help);
        self.report(codes::UNKNOWN_FIELD, entry.span, message, "unknown key", &help);
    }

    /// Reads a set of column names.
    pub(crate) fn columns(&mut self, node: &YamlNode, help: &str) -> ColumnSet {
        let mut columns = ColumnSet::new();
        for item in node.items() {
            if let Some(column) = self.text(item, "the name of a column", help) {
                columns.insert(column.to_string());
            }
        }
        columns
    }

    /// Reads the field `rep`, if there is one. An invalid value is reported, and counts as `false`.
    pub(crate) fn replicated(&mut self, fields: &YamlFields<'_>) -> Option<bool> {
        let node = fields.get("rep")?;
        match node.plain_text() {
            Some("true" | "True" | "TRUE") => Some(true),
            Some("false" | "False" | "FALSE") => Some(false),
            _ => {
                let help = "write `rep: true` for a replicated component or stream";
                self.report_wrong_shape(node, "`true` or `false`", help);
                Some(false)
            }
        }
    }

    /// Reads the key in the field `seal`, if there is one. An empty key is reported.
    pub(crate) fn seal(&mut self, fields: &YamlFields<'_>) -> Option<ColumnSet> {
        let node = fields.get("seal")?;
        let key = self.columns(node, "`seal: [campaign]`: the columns whose values are sealed");
        if key.is_empty() {
            self.report_wrong_shape(
                node,
                "the columns by which the stream is sealed",
                "`seal: [campaign]`",
            );
            return None;
        }
        Some(key)
    }
}
