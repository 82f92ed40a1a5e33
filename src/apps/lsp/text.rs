//! Positions in a text, and names of files, as the protocol writes them.
//!
//! The protocol names a position by its line and a column. Columns count UTF-16 code units, unless
//! client and server agree on bytes. Everything else in Watershed uses byte offsets.

use lsp_types::{Position, Range};
use percent_encoding::percent_decode_str;
use watershed::syntax::source::{SourceFile, Span};

/// What a column counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PositionEncoding {
    /// Bytes.
    Utf8,
    /// UTF-16 code units. Every client supports them.
    Utf16,
}

impl PositionEncoding {
    /// Returns the name in the protocol.
    pub(crate) fn name(self) -> &'static str {
        match self {
            PositionEncoding::Utf8 => "utf-8",
            PositionEncoding::Utf16 => "utf-16",
        }
    }

    fn width(self, c: char) -> usize {
        match self {
            PositionEncoding::Utf8 => c.len_utf8(),
            PositionEncoding::Utf16 => c.len_utf16(),
        }
    }

    /// Returns the position of a byte offset. Offsets after the end of the text count as its end.
    pub(crate) fn position(self, file: &SourceFile, offset: usize) -> Position {
        let offset = offset.min(file.text.len());
        let line = file.line_of(offset);
        let text = file.text.get(file.line(line).start..offset).unwrap_or("");
        let column = text.chars().map(|c| self.width(c)).sum();
        Position::new(saturating_u32(line), saturating_u32(column))
    }

    /// Returns the byte offset of a position. A column after the end of its line counts as the end
    /// of that line, and a line after the end of the text as the end of the text.
    pub(crate) fn offset(self, file: &SourceFile, position: Position) -> usize {
        if position.line as usize > file.line_of(file.text.len()) {
            return file.text.len();
        }
        let line = file.line(position.line as usize);
        let text = &file.text[line.clone()];
        let mut column = 0;
        for (index, c) in text.char_indices() {
            column += self.width(c);
            if column > position.character as usize || c == '\r' {
                return line.start + index;
            }
        }
        line.end
    }

    /// Returns the range between two byte offsets.
    pub(crate) fn range(self, file: &SourceFile, bytes: std::ops::Range<usize>) -> Range {
        Range::new(self.position(file, bytes.start), self.position(file, bytes.end))
    }
}

/// Returns the byte range of a span in its file.
pub(crate) fn byte_range(span: Span) -> std::ops::Range<usize> {
    span.start as usize..span.end as usize
}

fn saturating_u32(value: usize) -> u32 {
    u32::try_from(value).unwrap_or(u32::MAX)
}

/// Returns the name of the file that a URI names: the path of a `file` URI, and any other URI as it
/// is.
pub(crate) fn file_name(uri: &str) -> String {
    let Some(mut path) = uri.strip_prefix("file:") else { return uri.to_string() };
    // The host is missing, empty or `localhost` (RFC 8089).
    if let Some(with_host) = path.strip_prefix("//") {
        path = &with_host[with_host.find('/').unwrap_or(0)..];
    }
    let name = percent_decode_str(path).decode_utf8_lossy().into_owned();
    // `/c:/programs` is a path on Windows.
    if cfg!(windows) { name.trim_start_matches('/').to_string() } else { name }
}

#[cfg(test)]
mod tests {
    use super::*;
    use watershed::syntax::source::{FileId, SourceMap};

    #[test]
    fn positions_and_offsets_are_inverse() {
        let mut sources = SourceMap::new();
        sources.add("a.ded", "p(é);\r\n\"𝄞\" x\n");
        let file = sources.file(FileId(0));
        for encoding in [PositionEncoding::Utf8, PositionEncoding::Utf16] {
            for (offset, c) in
                file.text.char_indices().chain([(file.text.len(), ' ')]).filter(|(_, c)| *c != '\n')
            {
                assert_eq!(
                    encoding.offset(file, encoding.position(file, offset)),
                    offset,
                    "{encoding:?} {c:?}"
                );
            }
        }
        let x = file.text.find('x').expect("x is there");
        assert_eq!(PositionEncoding::Utf16.position(file, x), Position::new(1, 5));
        assert_eq!(PositionEncoding::Utf8.position(file, x), Position::new(1, 7));
        // Positions outside the text, and inside a character.
        assert_eq!(PositionEncoding::Utf16.offset(file, Position::new(0, 99)), "p(é);".len());
        assert_eq!(PositionEncoding::Utf16.offset(file, Position::new(99, 0)), file.text.len());
        assert_eq!(
            PositionEncoding::Utf16.offset(file, Position::new(1, 2)),
            file.text.find('𝄞').expect("a clef")
        );
    }

    #[test]
    fn uris_become_file_names() {
        assert_eq!(file_name("file:///tmp/a%20%C3%A9.ded"), "/tmp/a é.ded");
        assert_eq!(file_name("file://localhost/tmp/100%.ded"), "/tmp/100%.ded");
        assert_eq!(file_name("untitled:Untitled-1"), "untitled:Untitled-1");
    }
}
