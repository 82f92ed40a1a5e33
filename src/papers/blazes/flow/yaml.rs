//! Parses YAML into a tree whose values have source spans, for diagnostics.
//!
//! The parser saphyr returns a stream of events. It is not recursive, and does not expand aliases.
//! This file builds the tree from the events, and enforces limits on size, depth and repetition. So
//! no file can use more time or memory than these limits allow.

use crate::codes;
use dedalus::diagnostic::Diagnostic;
use dedalus::source::{FileId, SourceMap, Span};
use itertools::Itertools;
use saphyr_parser::{Event, Marker, Parser, ScalarStyle};
use std::collections::BTreeMap;

/// The maximum size of a file, in bytes.
pub(super) const MAX_BYTES: usize = 1 << 20;
/// The maximum nesting depth.
pub(super) const MAX_DEPTH: usize = 32;
/// The maximum number of values. The values of an alias count each time it is used.
pub(super) const MAX_VALUES: usize = 200_000;

/// The anchor number that saphyr gives to a value without an anchor (`&name`).
const NO_ANCHOR: usize = 0;

/// A value with its span.
#[derive(Debug, Clone)]
pub(crate) struct YamlNode {
    /// The span of the value in the text.
    pub span: Span,
    /// The value.
    pub kind: YamlValue,
}

/// The three kinds of YAML values.
#[derive(Debug, Clone)]
pub(crate) enum YamlValue {
    /// A text. It is *plain* if it is neither quoted nor a block, and only then can it mean `null`
    /// or `true`.
    Scalar { text: String, is_plain: bool },
    /// A list of items.
    Sequence(Vec<YamlNode>),
    /// A mapping from keys to values, in order.
    Mapping(Vec<(YamlNode, YamlNode)>),
}

impl YamlNode {
    /// Describes the value for a message of the form "expected …, found …".
    pub(crate) fn describe(&self) -> String {
        match &self.kind {
            YamlValue::Scalar { text, is_plain: true } if text.is_empty() => "nothing".to_string(),
            YamlValue::Scalar { text, .. } => format!("`{}`", clipped(text)),
            YamlValue::Sequence(_) => "a list".to_string(),
            YamlValue::Mapping(_) => "a mapping".to_string(),
        }
    }

    /// Returns the text of a scalar.
    pub(crate) fn text(&self) -> Option<&str> {
        match &self.kind {
            YamlValue::Scalar { text, .. } => Some(text),
            _ => None,
        }
    }

    /// Returns the text of a plain scalar.
    pub(crate) fn plain_text(&self) -> Option<&str> {
        match &self.kind {
            YamlValue::Scalar { text, is_plain: true } => Some(text),
            _ => None,
        }
    }

    /// Returns whether the value is empty or `null`.
    pub(crate) fn is_null(&self) -> bool {
        matches!(self.plain_text(), Some("" | "~" | "null" | "Null" | "NULL"))
    }

    /// Returns whether the value is a mapping, which `null` is not.
    pub(crate) fn is_mapping(&self) -> bool {
        matches!(self.kind, YamlValue::Mapping(_))
    }

    /// Returns the items of a list. `null` counts as an empty list, and any other value as a list
    /// with one item.
    pub(crate) fn items(&self) -> &[YamlNode] {
        match &self.kind {
            YamlValue::Sequence(items) => items,
            _ if self.is_null() => &[],
            _ => std::slice::from_ref(self),
        }
    }
}

/// Shortens a user's text with an ellipsis if it is too long to quote in a message.
pub(super) fn clipped(text: &str) -> String {
    const MAX_CHARS: usize = 40;
    if text.chars().count() <= MAX_CHARS {
        return text.to_string();
    }
    text.chars().take(MAX_CHARS - 1).chain(['…']).collect()
}

/// Parses a file that contains one YAML document.
///
/// # Errors
/// If the text is not valid YAML, or exceeds a limit.
pub(super) fn parse(sources: &SourceMap, file: FileId) -> Result<YamlNode, Box<Diagnostic>> {
    let text = &sources.file(file).text;
    let file_start = Span::new(file, 0, 0);
    if text.len() > MAX_BYTES {
        let expected = format!("a description of at most {MAX_BYTES} bytes");
        return Err(limit_exceeded(file_start, &expected, &text.len().to_string()));
    }

    let offsets = ByteOffsets::new(file, text);
    let mut builder = TreeBuilder {
        offsets,
        open: Vec::new(),
        anchors: BTreeMap::new(),
        value_count: 0,
        root: None,
    };
    for event in Parser::new_from_str(text) {
        match event {
            Ok((event, span)) => builder.handle_event(event, span.start, span.end)?,
            Err(error) => {
                let span = builder.offsets.span(*error.marker(), *error.marker());
                return Err(syntax_error(span, error.info()));
            }
        }
    }
    builder.root.ok_or_else(|| empty_file(file_start))
}

/// Converts saphyr's positions, which count characters, to positions in bytes.
struct ByteOffsets {
    file: FileId,
    /// The offset of each character, followed by the length of the text.
    offsets: Vec<usize>,
}

impl ByteOffsets {
    fn new(file: FileId, text: &str) -> Self {
        let offsets = text.char_indices().map(|(offset, _)| offset).chain([text.len()]).collect();
        ByteOffsets { file, offsets }
    }

    fn span(&self, start: Marker, end: Marker) -> Span {
        let offset = |marker: Marker| self.offsets[marker.index().min(self.offsets.len() - 1)];
        let start = offset(start);
        let end = offset(end).max(start);
        Span::new(self.file, start, end)
    }
}

/// A list or mapping whose end has not been read yet.
struct OpenCollection {
    start: Marker,
    anchor: usize,
    /// The items of a list, or the alternating keys and values of a mapping.
    items: Vec<YamlNode>,
    is_mapping: bool,
}

struct TreeBuilder {
    offsets: ByteOffsets,
    /// The collections around the current position, outermost first.
    open: Vec<OpenCollection>,
    /// The complete values to which an alias (`*name`) can refer, by anchor number.
    anchors: BTreeMap<usize, (YamlNode, TreeSize)>,
    value_count: usize,
    root: Option<YamlNode>,
}

impl TreeBuilder {
    fn handle_event(
        &mut self,
        event: Event<'_>,
        start: Marker,
        end: Marker,
    ) -> Result<(), Box<Diagnostic>> {
        let span = self.offsets.span(start, end);
        match event {
            Event::DocumentStart(_) if self.root.is_some() => Err(second_document(span)),
            Event::Scalar(text, style, anchor, _) => {
                let is_plain = style == ScalarStyle::Plain;
                let kind = YamlValue::Scalar { text: text.into_owned(), is_plain };
                self.count_values(1, span)?;
                self.add_node(YamlNode { span, kind }, anchor);
                Ok(())
            }
            Event::Alias(anchor) => self.expand_alias(anchor, span),
            Event::SequenceStart(anchor, _) | Event::MappingStart(anchor, _) => {
                if self.open.len() == MAX_DEPTH {
                    return Err(too_deep(span));
                }
                let is_mapping = matches!(event, Event::MappingStart(..));
                self.open.push(OpenCollection { start, anchor, items: Vec::new(), is_mapping });
                Ok(())
            }
            Event::SequenceEnd | Event::MappingEnd => self.close_collection(end),
            _ => Ok(()),
        }
    }

    fn expand_alias(&mut self, anchor: usize, span: Span) -> Result<(), Box<Diagnostic>> {
        // The parser rejects unknown anchors, so a missing one belongs to an open collection.
        let Some((node, size)) = self.anchors.get(&anchor) else { return Err(cyclic_alias(span)) };
        if self.open.len() + size.depth > MAX_DEPTH {
            return Err(too_deep(span));
        }
        let copy = YamlNode { span, ..node.clone() };
        self.count_values(size.values, span)?;
        self.add_node(copy, NO_ANCHOR);
        Ok(())
    }

    fn close_collection(&mut self, end: Marker) -> Result<(), Box<Diagnostic>> {
        let Some(collection) = self.open.pop() else { return Ok(()) };
        let span = self.offsets.span(collection.start, end);
        let kind = if collection.is_mapping {
            YamlValue::Mapping(collection.items.into_iter().tuples().collect())
        } else {
            YamlValue::Sequence(collection.items)
        };
        // The items have already been counted.
        self.count_values(1, span)?;
        self.add_node(YamlNode { span, kind }, collection.anchor);
        Ok(())
    }

    fn count_values(&mut self, count: usize, span: Span) -> Result<(), Box<Diagnostic>> {
        self.value_count += count;
        if self.value_count > MAX_VALUES {
            return Err(limit_exceeded(span, &format!("at most {MAX_VALUES} values"), "more"));
        }
        Ok(())
    }

    /// Adds a complete node to the innermost open collection, or makes it the root.
    fn add_node(&mut self, node: YamlNode, anchor: usize) {
        if anchor != NO_ANCHOR {
            self.anchors.insert(anchor, (node.clone(), TreeSize::measure(&node)));
        }
        match self.open.last_mut() {
            Some(parent) => parent.items.push(node),
            None => self.root = Some(node),
        }
    }
}

struct TreeSize {
    values: usize,
    /// The nesting depth of lists and mappings, which is 0 for a scalar.
    depth: usize,
}

impl TreeSize {
    fn measure(root: &YamlNode) -> Self {
        let mut size = TreeSize { values: 0, depth: 0 };
        let mut pending = vec![(root, 1)];
        while let Some((node, depth)) = pending.pop() {
            size.values += 1;
            match &node.kind {
                YamlValue::Scalar { .. } => continue,
                YamlValue::Sequence(items) => {
                    pending.extend(items.iter().map(|item| (item, depth + 1)))
                }
                YamlValue::Mapping(pairs) => {
                    for (key, value) in pairs {
                        pending.push((key, depth + 1));
                        pending.push((value, depth + 1));
                    }
                }
            }
            size.depth = size.depth.max(depth);
        }
        size
    }
}

fn syntax_error(span: Span, reason: &str) -> Box<Diagnostic> {
    let message = format!("this is not valid YAML: {reason}");
    let help = "indent with plain spaces, and write one after the colon in `key: value`";
    Box::new(Diagnostic::at(codes::NOT_YAML, span, message, "not YAML from here on").help(help))
}

fn empty_file(span: Span) -> Box<Diagnostic> {
    let message = "expected a mapping of components, found an empty file";
    let help = "begin with `components:`";
    Box::new(Diagnostic::at(codes::WRONG_SHAPE, span, message, "nothing here").help(help))
}

fn second_document(span: Span) -> Box<Diagnostic> {
    let message = "expected one document, found a second one";
    let help = "one file describes one system: remove the `---`";
    Box::new(Diagnostic::at(codes::WRONG_SHAPE, span, message, "a second document").help(help))
}

fn cyclic_alias(span: Span) -> Box<Diagnostic> {
    let message = "this alias refers to a value that contains it";
    let help = "write the value out";
    Box::new(Diagnostic::at(codes::NOT_YAML, span, message, "refers to itself").help(help))
}

fn limit_exceeded(span: Span, expected: &str, found: &str) -> Box<Diagnostic> {
    let message = format!("expected {expected}, found {found}");
    let help = "split the system into several files, or use fewer aliases";
    Box::new(Diagnostic::at(codes::TOO_MUCH_YAML, span, message, "beyond the limit").help(help))
}

fn too_deep(span: Span) -> Box<Diagnostic> {
    let expected = format!("lists and mappings nested at most {MAX_DEPTH} deep");
    limit_exceeded(span, &expected, "deeper ones")
}
