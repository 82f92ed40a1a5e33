//! The files of a program: their texts in the editor or on disk, and the names in them.

use crate::names::{NameKind, NameOccurrence, names};
use crate::text::{PositionEncoding, byte_range};
use lsp_types::{Location, Position, TextDocumentContentChangeEvent};
use std::ops::Range;
use std::sync::OnceLock;
use watershed::syntax::ast::ItemKind;
use watershed::syntax::diagnostic::any_error;
use watershed::syntax::parser;
use watershed::syntax::source::{FileId, SourceFile, SourceMap};

/// The maximum size of a text that the server parses itself. A larger file has diagnostics, but no
/// names.
pub(crate) const MAX_PARSED_BYTES: usize = 4 << 20;

/// A file with its text.
#[derive(Debug)]
pub(crate) struct TextDocument {
    /// The URI by which the client names the file.
    pub uri: String,
    /// How many changes the server had seen when it got this text. `None` if the file is not open.
    pub revision: Option<u64>,
    sources: SourceMap,
    syntax: OnceLock<SyntaxIndex>,
}

/// What the server keeps from the syntax tree of a file.
#[derive(Debug, Default)]
pub(crate) struct SyntaxIndex {
    /// The names in source order.
    pub names: Vec<NameOccurrence>,
    /// The byte range of each item: a rule, fact, declaration or `include`.
    pub items: Vec<Range<usize>>,
    /// The byte range and the name of each included file.
    pub includes: Vec<(Range<usize>, String)>,
    /// Whether there are no syntax errors. Otherwise, some items are missing.
    pub is_complete: bool,
}

impl TextDocument {
    /// Creates a document for a file that is not open. `name` is the name of the file in messages.
    pub(crate) fn new(name: &str, uri: String, text: String) -> Self {
        let mut sources = SourceMap::new();
        sources.add(name, text);
        TextDocument { uri, revision: None, sources, syntax: OnceLock::new() }
    }

    /// Creates a document for a file that is open in the editor.
    pub(crate) fn opened(name: &str, uri: String, revision: u64, text: String) -> Self {
        TextDocument { revision: Some(revision), ..TextDocument::new(name, uri, text) }
    }

    /// Returns the name of the file and its text.
    pub(crate) fn file(&self) -> &SourceFile {
        self.sources.file(FileId(0))
    }

    /// Returns the document after some changes. Each change refers to the text after the change
    /// before it.
    pub(crate) fn changed(
        &self,
        encoding: PositionEncoding,
        changes: Vec<TextDocumentContentChangeEvent>,
        revision: u64,
    ) -> TextDocument {
        let with_text =
            |text| TextDocument::opened(&self.file().name, self.uri.clone(), revision, text);
        let mut document = with_text(self.file().text.clone());
        for change in changes {
            let file = document.file();
            document = match change {
                TextDocumentContentChangeEvent::TextDocumentContentChangePartial(change) => {
                    let start = encoding.offset(file, change.range.start);
                    let end = encoding.offset(file, change.range.end).max(start);
                    with_text([&file.text[..start], &change.text, &file.text[end..]].concat())
                }
                TextDocumentContentChangeEvent::TextDocumentContentChangeWholeDocument(change) => {
                    with_text(change.text)
                }
            };
        }
        document
    }

    /// Returns the names and items of the text, which is parsed on first use.
    pub(crate) fn syntax(&self) -> &SyntaxIndex {
        self.syntax.get_or_init(|| self.parse())
    }

    fn parse(&self) -> SyntaxIndex {
        let text = &self.file().text;
        if text.len() > MAX_PARSED_BYTES {
            return SyntaxIndex::default();
        }

        let (tree, diagnostics) = parser::parse(&self.sources, FileId(0));
        let includes = tree.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Include(file) => Some((byte_range(file.span), file.value.clone())),
            _ => None,
        });
        SyntaxIndex {
            names: names(&tree, text),
            items: tree.items.iter().map(|item| byte_range(item.span)).collect(),
            includes: includes.collect(),
            is_complete: !any_error(&diagnostics),
        }
    }

    /// Returns the name under the cursor, which may also be directly behind its last character.
    pub(crate) fn name_at(
        &self,
        encoding: PositionEncoding,
        position: Position,
    ) -> Option<&NameOccurrence> {
        let offset = encoding.offset(self.file(), position);
        let names = &self.syntax().names;
        let after = names.partition_point(|name| name.bytes.start <= offset);
        names[..after].last().filter(|name| offset <= name.bytes.end)
    }

    /// Returns the byte range of the item that contains an offset.
    pub(crate) fn item_range(&self, offset: usize) -> Option<&Range<usize>> {
        let items = &self.syntax().items;
        items
            .get(items.partition_point(|item| item.end <= offset))
            .filter(|item| item.start <= offset)
    }

    /// Returns the text of the item that contains an offset.
    pub(crate) fn item(&self, offset: usize) -> Option<&str> {
        self.item_range(offset).map(|item| &self.file().text[item.clone()])
    }

    /// Returns the location of a byte range.
    pub(crate) fn location(&self, encoding: PositionEncoding, bytes: Range<usize>) -> Location {
        Location::new(self.uri.as_str().into(), encoding.range(self.file(), bytes))
    }

    /// Returns the name of a relation with the parentheses that follow it, such as `log(N, X)`.
    pub(crate) fn signature(&self, name: &NameOccurrence) -> Option<&str> {
        if name.kind != NameKind::Relation {
            return None;
        }
        let text = &self.file().text;
        let rest = &text[name.bytes.end..];
        if !rest.trim_start().starts_with('(') {
            return None;
        }

        let mut depth = 0;
        for (index, c) in rest.char_indices() {
            match c {
                '(' => depth += 1,
                ')' if depth == 1 => return Some(&text[name.bytes.start..=name.bytes.end + index]),
                ')' => depth -= 1,
                _ => {}
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lsp_types::{Range, TextDocumentContentChangePartial};

    #[test]
    fn changes_apply_one_after_the_other() {
        let document = TextDocument::opened(
            "a.ded",
            "file:///a.ded".to_string(),
            1,
            "p();\nq();\n".to_string(),
        );
        let change = |line, from, to, text: &str| {
            let range = Range::new(Position::new(line, from), Position::new(line, to));
            TextDocumentContentChangePartial { range, text: text.to_string(), ..Default::default() }
                .into()
        };
        let document = document.changed(
            PositionEncoding::Utf16,
            vec![change(0, 0, 1, "é\n𝄞"), change(1, 2, 3, "[")],
            2,
        );
        assert_eq!(document.file().text, "é\n𝄞[);\nq();\n");
    }
}
