//! Source text: files, byte spans, and the line and column numbers shown to users.
//!
//! All program text is in a [`SourceMap`], and every later stage refers to it with a [`Span`]. To
//! find a line takes a binary search. To find a column takes constant time, even if the whole file
//! is one line.

use crate::diagnostic::{Code, Diagnostic};
use crate::escape;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// Identifies a file of a [`SourceMap`]: its index in the order of loading.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct FileId(pub u32);

/// A half-open range of bytes in one file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Span {
    /// The file that contains the range.
    pub file: FileId,
    /// Offset of the first byte.
    pub start: u32,
    /// Offset after the last byte.
    pub end: u32,
}

impl Span {
    /// Creates the range `start..end` of `file`. Offsets of 4 GiB and more become `u32::MAX`.
    pub fn new(file: FileId, start: usize, end: usize) -> Self {
        let clamp = |offset: usize| u32::try_from(offset).unwrap_or(u32::MAX);
        Span { file, start: clamp(start), end: clamp(end) }
    }

    /// Returns the smallest range that covers both spans, or `self` if they are in different files.
    pub fn to(self, other: Span) -> Span {
        if self.file == other.file {
            Span {
                file: self.file,
                start: self.start.min(other.start),
                end: self.end.max(other.end),
            }
        } else {
            self
        }
    }
}

/// A loaded file.
#[derive(Debug, Clone)]
pub struct SourceFile {
    /// The name as the user wrote it, or `<stdin>` for standard input.
    pub name: String,
    /// The whole text.
    pub text: String,
    line_starts: Vec<u32>,
    /// Element `i` is the number of characters that start in the first `i * BLOCK` bytes.
    characters: Vec<u32>,
}

/// The size of a block, in bytes. Only within a block are characters counted one by one.
const BLOCK: usize = 64;

impl SourceFile {
    fn new(name: String, text: String) -> Self {
        let offset = |at: usize| u32::try_from(at).unwrap_or(u32::MAX);
        let ends = text.bytes().enumerate().filter(|(_, byte)| *byte == b'\n');
        let line_starts = std::iter::once(0).chain(ends.map(|(at, _)| offset(at + 1))).collect();
        let mut characters = vec![0];
        for block in text.as_bytes().chunks(BLOCK) {
            let before = characters.last().copied().unwrap_or(0);
            characters.push(before + offset(starts(block)));
        }
        SourceFile { name, text, line_starts, characters }
    }

    /// Returns the line that contains a byte offset, counted from 0. A line includes its line
    /// break.
    pub fn line_of(&self, offset: usize) -> usize {
        self.line_starts.partition_point(|&start| start as usize <= offset) - 1
    }

    /// Returns the byte range of a line, without its line break. Lines are counted from 0.
    ///
    /// # Panics
    /// Panics if the file has no such line.
    pub fn line(&self, line: usize) -> Range<usize> {
        let end = self.line_starts.get(line + 1).map_or(self.text.len(), |&next| next as usize - 1);
        self.line_starts[line] as usize..end
    }

    fn characters_before(&self, offset: usize) -> usize {
        let offset = offset.min(self.text.len());
        let block = offset / BLOCK;
        self.characters[block] as usize + starts(&self.text.as_bytes()[block * BLOCK..offset])
    }
}

/// The number of characters that start in `bytes`: every byte except UTF-8 continuation bytes.
fn starts(bytes: &[u8]) -> usize {
    bytes.iter().filter(|&&byte| byte & 0xC0 != 0x80).count()
}

/// All files of a program, in the order of loading.
#[derive(Debug, Clone, Default)]
pub struct SourceMap {
    files: Vec<SourceFile>,
    /// The warnings that `// allow:` comments silence, each with the item of its comment.
    pub(crate) allowed: Vec<(Code, Span)>,
}

impl SourceMap {
    /// Creates an empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a file and returns its identifier. The caller must check that the text is shorter than
    /// 4 GiB.
    pub fn add(&mut self, name: impl Into<String>, text: impl Into<String>) -> FileId {
        let id = FileId(u32::try_from(self.files.len()).unwrap_or(u32::MAX));
        self.files.push(SourceFile::new(name.into(), text.into()));
        id
    }

    /// Returns the file with this identifier.
    ///
    /// # Panics
    /// Panics if `id` is not from this map.
    pub fn file(&self, id: FileId) -> &SourceFile {
        &self.files[id.0 as usize]
    }

    /// Iterates over all files with their identifiers.
    pub fn files(&self) -> impl Iterator<Item = (FileId, &SourceFile)> {
        self.files.iter().enumerate().map(|(i, f)| (FileId(i as u32), f))
    }

    /// Returns the text of a span, or an empty string if the span is not inside its file.
    pub fn text(&self, span: Span) -> &str {
        self.file(span.file).text.get(span.start as usize..span.end as usize).unwrap_or("")
    }

    /// Returns whether the item in which `span` starts has a comment `// allow:` with this code.
    pub fn allows(&self, code: Code, span: Span) -> bool {
        let contains =
            |item: Span| item.file == span.file && (item.start..item.end).contains(&span.start);
        self.allowed.iter().any(|&(allowed, item)| allowed == code && contains(item))
    }

    /// Returns whether a diagnostic is allowed at one of its positions. One without a position can
    /// be allowed anywhere.
    pub fn silences(&self, finding: &Diagnostic) -> bool {
        match &finding.primary {
            Some(first) => finding
                .secondary
                .iter()
                .chain([first])
                .any(|label| self.allows(finding.code, label.span)),
            None => self.allowed_codes().any(|code| code == finding.code),
        }
    }

    /// Iterates over the codes in all comments `// allow:`.
    pub fn allowed_codes(&self) -> impl Iterator<Item = Code> {
        self.allowed.iter().map(|&(code, _)| code)
    }

    /// Returns the position of a span as `file:line`.
    pub fn place(&self, span: Span) -> String {
        format!("{}:{}", escape::line(&self.file(span.file).name), self.line_column(span).0)
    }

    /// Returns the line and column of the first byte of a span. Both count from 1, and columns
    /// count characters.
    pub fn line_column(&self, span: Span) -> (usize, usize) {
        let file = self.file(span.file);
        let line = file.line_of(span.start as usize);
        let start = file.line_starts[line] as usize;
        (line + 1, file.characters_before(span.start as usize) - file.characters_before(start) + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_count_characters_not_bytes() {
        let mut map = SourceMap::new();
        let file = map.add("a.ded", "p();\n¬q();\n");
        let at = map.file(file).text.find('q').expect("q is there");
        assert_eq!(map.line_column(Span::new(file, at, at + 1)), (2, 2));
    }

    #[test]
    fn every_place_of_a_text_has_the_line_and_column_that_counting_gives() {
        let text = format!("{}é¬\n{}\n\nx", "añ→".repeat(700), "→".repeat(800));
        let mut map = SourceMap::new();
        let file = map.add("a.ded", text.as_str());
        for (at, _) in text.char_indices().chain([(text.len(), ' ')]) {
            let line = text[..at].matches('\n').count();
            let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
            let end = text[at..].find('\n').map_or(text.len(), |end| at + end);
            let column = text[start..at].chars().count();
            assert_eq!(map.line_column(Span::new(file, at, at)), (line + 1, column + 1));
            assert_eq!(map.file(file).line_of(at), line);
            assert_eq!(map.file(file).line(line), start..end);
        }
    }
}
