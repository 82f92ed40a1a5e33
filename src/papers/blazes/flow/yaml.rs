//! Parses YAML into a tree whose values have places in the text.
//!
//! The parser saphyr returns a stream of events. It is not recursive, and does not expand aliases.
//! This file builds the tree from the events, and enforces limits on size, depth and repetition. So
//! no file can use more time or memory than these limits allow.

use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::source::{FileId, SourceMap, Span};
use saphyr_parser::{Event, Marker, Parser, ScalarStyle};
use std::collections::BTreeMap;

/// The maximum size of a file, in bytes.
pub const MAX_BYTES: usize = 1 << 20;
/// The maximum nesting depth.
pub const MAX_DEPTH: usize = 32;
/// The maximum number of values. The values of an alias count each time it is used.
pub const MAX_VALUES: usize = 200_000;

/// A value with its place.
#[derive(Debug, Clone)]
pub struct Node {
    /// The place of the value in the text.
    pub span: Span,
    /// The value.
    pub kind: Kind,
}

/// The three kinds of YAML values.
#[derive(Debug, Clone)]
pub enum Kind {
    /// A text, and whether it was written without quotes.
    Scalar(String, bool),
    /// A list of items.
    Sequence(Vec<Node>),
    /// A mapping from keys to values, in order.
    Mapping(Vec<(Node, Node)>),
}

impl Node {
    /// Describes the value in words.
    pub fn described(&self) -> String {
        match &self.kind {
            Kind::Scalar(text, true) if text.is_empty() => "nothing".to_string(),
            Kind::Scalar(text, _) => format!("`{}`", clipped(text)),
            Kind::Sequence(_) => "a list".to_string(),
            Kind::Mapping(_) => "a mapping".to_string(),
        }
    }

    /// Returns whether the value is empty or `null`.
    pub fn is_null(&self) -> bool {
        matches!(&self.kind, Kind::Scalar(text, true) if matches!(text.as_str(), "" | "~" | "null" | "Null" | "NULL"))
    }
}

/// Returns the beginning of a text that may be long.
pub fn clipped(text: &str) -> String {
    const SHOWN: usize = 40;
    if text.chars().count() <= SHOWN {
        return text.to_string();
    }
    text.chars().take(SHOWN - 1).chain(['…']).collect()
}

/// A list or mapping that is being read.
struct Open {
    start: Marker,
    anchor: usize,
    /// The items of a list, or the keys and values of a mapping in turn.
    items: Vec<Node>,
    mapping: bool,
}

/// Parses a file that contains one YAML document.
///
/// # Errors
/// If the text is not valid YAML, or exceeds a limit.
pub fn parse(sources: &SourceMap, file: FileId) -> Result<Node, Box<Diagnostic>> {
    let text = &sources.file(file).text;
    if text.len() > MAX_BYTES {
        let span = Span::new(file, 0, 0);
        return Err(too_much(
            span,
            &format!("a description of at most {MAX_BYTES} bytes"),
            &format!("{}", text.len()),
        ));
    }
    let places = ByteOffsets {
        file,
        offsets: text.char_indices().map(|(at, _)| at).chain([text.len()]).collect(),
    };
    let mut builder =
        Builder { places, open: Vec::new(), anchors: BTreeMap::new(), values: 0, root: None };
    for event in Parser::new_from_str(text) {
        match event {
            Ok((event, span)) => builder.take(event, span.start, span.end)?,
            Err(error) => {
                let at = builder.places.span(*error.marker(), *error.marker());
                let message = format!("this is not valid YAML: {}", error.info());
                return Err(Box::new(
                    Diagnostic::at(codes::NOT_YAML, at, message, "not YAML from here on").help(
                        "indent with spaces, and write a space after the colon in `key: value`",
                    ),
                ));
            }
        }
    }
    builder.root.ok_or_else(|| {
        Box::new(
            Diagnostic::at(
                codes::WRONG_SHAPE,
                Span::new(file, 0, 0),
                "expected a mapping of components, found an empty file",
                "nothing here",
            )
            .help("begin with `components:`"),
        )
    })
}

fn too_much(span: Span, expected: &str, found: &str) -> Box<Diagnostic> {
    Box::new(
        Diagnostic::at(
            codes::TOO_MUCH_YAML,
            span,
            format!("expected {expected}, found {found}"),
            "beyond the limit",
        )
        .help("split the system into several files, or use fewer aliases"),
    )
}

fn too_deep(span: Span) -> Box<Diagnostic> {
    too_much(span, &format!("lists and mappings nested at most {MAX_DEPTH} deep"), "deeper ones")
}

/// Converts positions in characters to positions in bytes.
struct ByteOffsets {
    file: FileId,
    offsets: Vec<usize>,
}

impl ByteOffsets {
    fn span(&self, start: Marker, end: Marker) -> Span {
        let byte = |marker: Marker| self.offsets[marker.index().min(self.offsets.len() - 1)];
        let (start, end) = (byte(start), byte(end));
        Span::new(self.file, start, end.max(start))
    }
}

struct Builder {
    places: ByteOffsets,
    open: Vec<Open>,
    /// Values with an anchor. Each has its number of values and its nesting depth.
    anchors: BTreeMap<usize, (Node, usize, usize)>,
    values: usize,
    root: Option<Node>,
}

impl Builder {
    fn take(
        &mut self,
        event: Event<'_>,
        start: Marker,
        end: Marker,
    ) -> Result<(), Box<Diagnostic>> {
        let span = self.places.span(start, end);
        match event {
            Event::DocumentStart(_) if self.root.is_some() => Err(Box::new(
                Diagnostic::at(
                    codes::WRONG_SHAPE,
                    span,
                    "expected one document, found a second one",
                    "a second document",
                )
                .help("one file describes one system: remove the `---`"),
            )),
            Event::Scalar(text, style, anchor, _) => {
                let kind = Kind::Scalar(text.into_owned(), style == ScalarStyle::Plain);
                self.close(Node { span, kind }, anchor, 1)
            }
            Event::Alias(anchor) => match self.anchors.get(&anchor) {
                Some((_, _, depth)) if self.open.len() + depth > MAX_DEPTH => Err(too_deep(span)),
                Some((node, values, _)) => {
                    let (node, values) = (Node { span, ..node.clone() }, *values);
                    self.close(node, 0, values)
                }
                None => Err(Box::new(
                    Diagnostic::at(
                        codes::NOT_YAML,
                        span,
                        "this alias refers to a value that contains it",
                        "refers to itself",
                    )
                    .help("write the value out"),
                )),
            },
            Event::SequenceStart(anchor, _) => self.begin(start, span, anchor, false),
            Event::MappingStart(anchor, _) => self.begin(start, span, anchor, true),
            Event::SequenceEnd | Event::MappingEnd => {
                let Some(open) = self.open.pop() else { return Ok(()) };
                let span = self.places.span(open.start, end);
                let kind = if open.mapping {
                    Kind::Mapping(pairs(open.items))
                } else {
                    Kind::Sequence(open.items)
                };
                self.close(Node { span, kind }, open.anchor, 1)
            }
            _ => Ok(()),
        }
    }

    fn begin(
        &mut self,
        start: Marker,
        span: Span,
        anchor: usize,
        mapping: bool,
    ) -> Result<(), Box<Diagnostic>> {
        if self.open.len() == MAX_DEPTH {
            return Err(too_deep(span));
        }
        self.open.push(Open { start, anchor, items: Vec::new(), mapping });
        Ok(())
    }

    /// Adds a complete value to the collection that contains it. `values` is the number of values
    /// to count.
    fn close(&mut self, node: Node, anchor: usize, values: usize) -> Result<(), Box<Diagnostic>> {
        self.values += values;
        if self.values > MAX_VALUES {
            return Err(too_much(node.span, &format!("at most {MAX_VALUES} values"), "more"));
        }
        if anchor != 0 {
            let (size, depth) = measure(&node);
            self.anchors.insert(anchor, (node.clone(), size, depth));
        }
        match self.open.last_mut() {
            Some(open) => open.items.push(node),
            None => self.root = Some(node),
        }
        Ok(())
    }
}

fn pairs(items: Vec<Node>) -> Vec<(Node, Node)> {
    let mut pairs = Vec::with_capacity(items.len() / 2);
    let mut items = items.into_iter();
    while let (Some(key), Some(value)) = (items.next(), items.next()) {
        pairs.push((key, value));
    }
    pairs
}

/// Returns the number of values in a tree, and the nesting depth of its lists and mappings.
fn measure(node: &Node) -> (usize, usize) {
    let (mut count, mut deepest, mut pending) = (0, 0, vec![(node, 0)]);
    while let Some((node, depth)) = pending.pop() {
        count += 1;
        deepest = deepest.max(depth);
        match &node.kind {
            Kind::Scalar(..) => {}
            Kind::Sequence(items) => {
                deepest = deepest.max(depth + 1);
                pending.extend(items.iter().map(|item| (item, depth + 1)));
            }
            Kind::Mapping(pairs) => {
                deepest = deepest.max(depth + 1);
                pending.extend(
                    pairs.iter().flat_map(|(key, value)| [(key, depth + 1), (value, depth + 1)]),
                );
            }
        }
    }
    (count, deepest)
}
