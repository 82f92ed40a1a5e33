//! The files of a program: their texts in the editor or on disk, and the names in them.

use crate::names::{Kind, Occurrence, names};
use crate::text::Encoding;
use dedalus::diagnostic::any_error;
use dedalus::source::{FileId, SourceFile, SourceMap};
use dedalus::syntax::ast::ItemKind;
use dedalus::syntax::parser;
use lsp_types::{Location, Position, TextDocumentContentChangeEvent};
use std::ops::Range;
use std::sync::OnceLock;

/// The maximum size of a text that the server parses itself. A larger file has diagnostics, but no
/// names.
pub const MAX_PARSED_BYTES: usize = 4 << 20;

/// A file with its text.
#[derive(Debug)]
pub struct Document {
    /// The URI by which the client names the file.
    pub uri: String,
    /// How many changes the server had seen when it got this text. It is 0 for a file that is not
    /// open.
    pub revision: u64,
    sources: SourceMap,
    syntax: OnceLock<Syntax>,
}

/// What a text consists of.
#[derive(Debug, Default)]
pub struct Syntax {
    /// The names in source order.
    pub names: Vec<Occurrence>,
    /// The byte range of each item.
    pub items: Vec<Range<usize>>,
    /// The byte range and the name of each included file.
    pub includes: Vec<(Range<usize>, String)>,
    /// Whether there are no syntax errors. Otherwise, some items are missing.
    pub is_complete: bool,
}

impl Document {
    /// Creates a document. `name` is the name of the file in messages.
    pub fn new(name: &str, uri: String, revision: u64, text: String) -> Self {
        let mut sources = SourceMap::new();
        sources.add(name, text);
        Document { uri, revision, sources, syntax: OnceLock::new() }
    }

    /// Returns the name of the file and its text.
    pub fn file(&self) -> &SourceFile {
        self.sources.file(FileId(0))
    }

    /// Returns the document after some changes. Each change refers to the text after the change
    /// before it.
    pub fn changed(
        &self,
        encoding: Encoding,
        changes: Vec<TextDocumentContentChangeEvent>,
        revision: u64,
    ) -> Document {
        let with = |text| Document::new(&self.file().name, self.uri.clone(), revision, text);
        let mut document = with(self.file().text.clone());
        for change in changes {
            let file = document.file();
            document = match change {
                TextDocumentContentChangeEvent::TextDocumentContentChangePartial(change) => {
                    let start = encoding.offset(file, change.range.start);
                    let end = encoding.offset(file, change.range.end).max(start);
                    with([&file.text[..start], &change.text, &file.text[end..]].concat())
                }
                TextDocumentContentChangeEvent::TextDocumentContentChangeWholeDocument(change) => {
                    with(change.text)
                }
            };
        }
        document
    }

    /// Returns what the text consists of. The text is parsed once.
    pub fn syntax(&self) -> &Syntax {
        self.syntax.get_or_init(|| {
            if self.file().text.len() > MAX_PARSED_BYTES {
                return Syntax::default();
            }
            let (tree, diagnostics) = parser::parse(&self.sources, FileId(0));
            let includes = tree.items.iter().filter_map(|item| match &item.kind {
                ItemKind::Include(file) => {
                    Some((file.span.start as usize..file.span.end as usize, file.value.clone()))
                }
                _ => None,
            });
            Syntax {
                names: names(&tree, &self.file().text),
                items: tree
                    .items
                    .iter()
                    .map(|item| item.span.start as usize..item.span.end as usize)
                    .collect(),
                includes: includes.collect(),
                is_complete: !any_error(&diagnostics),
            }
        })
    }

    /// Returns the name at a position. A name ends before the position after its last character, or
    /// there.
    pub fn name_at(&self, encoding: Encoding, position: Position) -> Option<&Occurrence> {
        let offset = encoding.offset(self.file(), position);
        let names = &self.syntax().names;
        let after = names.partition_point(|name| name.bytes.start <= offset);
        names[..after].last().filter(|name| offset <= name.bytes.end)
    }

    /// Returns the byte range of the item that contains an offset.
    pub fn item_range(&self, offset: usize) -> Option<&Range<usize>> {
        let items = &self.syntax().items;
        items
            .get(items.partition_point(|item| item.end <= offset))
            .filter(|item| item.start <= offset)
    }

    /// Returns the text of the item that contains an offset.
    pub fn item(&self, offset: usize) -> Option<&str> {
        self.item_range(offset).map(|item| &self.file().text[item.clone()])
    }

    /// Returns the location of a byte range.
    pub fn location(&self, encoding: Encoding, bytes: Range<usize>) -> Location {
        Location::new(self.uri.as_str().into(), encoding.range(self.file(), bytes))
    }

    /// Returns a relation with its columns, as the text writes them after the name that ends at
    /// `end`.
    pub fn signature(&self, name: &Occurrence) -> Option<&str> {
        let text = &self.file().text[name.bytes.start..];
        let columns = text[name.bytes.len()..].trim_start().strip_prefix('(')?;
        let mut depth = 1;
        let end = columns.find(|c| {
            depth += i32::from(c == '(') - i32::from(c == ')');
            depth == 0
        })?;
        let length = text.len() - (columns.len() - end - 1);
        (name.kind == Kind::Relation).then(|| &text[..length])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use lsp_types::{Range, TextDocumentContentChangePartial};

    #[test]
    fn changes_apply_one_after_the_other() {
        let document =
            Document::new("a.ded", "file:///a.ded".to_string(), 1, "p();\nq();\n".to_string());
        let change = |line, from, to, text: &str| {
            let range = Range::new(Position::new(line, from), Position::new(line, to));
            TextDocumentContentChangePartial { range, text: text.to_string(), ..Default::default() }
                .into()
        };
        let document = document.changed(
            Encoding::Utf16,
            vec![change(0, 0, 1, "é\n𝄞"), change(1, 2, 3, "[")],
            2,
        );
        assert_eq!(document.file().text, "é\n𝄞[);\nq();\n");
    }
}
