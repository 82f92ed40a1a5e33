//! Source text: files, byte spans, and the line and column numbers shown to users.
//!
//! All program text is in a [`SourceMap`], and every later stage refers to it with a [`Span`].
//! Finding its line takes a binary search, and finding its column takes constant time, even if the
//! whole file is one line.

use crate::diagnostic::{Code, Diagnostic};
use crate::escape;
use serde::{Deserialize, Serialize};
use std::ops::Range;

crate::define_id! {
    /// Identifies a file of a [`SourceMap`]: its index in the order of loading.
    pub struct FileId;
}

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
        Span { file, start: saturating_u32(start), end: saturating_u32(end) }
    }

    /// Returns whether this range starts inside `outer`.
    pub fn starts_within(self, outer: Span) -> bool {
        self.file == outer.file && (outer.start..outer.end).contains(&self.start)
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

fn saturating_u32(number: usize) -> u32 {
    u32::try_from(number).unwrap_or(u32::MAX)
}

/// Iterates over the offsets behind the line breaks of a text. As in editors, a line ends with
/// `\n`, `\r\n` or a lone `\r`.
pub(crate) fn line_ends(text: &str) -> impl Iterator<Item = usize> {
    let breaks = text.match_indices(['\n', '\r']).map(|(offset, _)| offset);
    breaks.filter(|&offset| !text[offset..].starts_with("\r\n")).map(|offset| offset + 1)
}

/// Iterates over the lines of a text as diagnostics count them, each with its line break.
pub fn lines(text: &str) -> impl Iterator<Item = &str> {
    let mut start = 0;
    let ends = line_ends(text).chain([text.len()]);
    ends.map(move |end| &text[std::mem::replace(&mut start, end)..end])
        .filter(|line| !line.is_empty())
}

/// A loaded file.
#[derive(Debug, Clone)]
pub struct SourceFile {
    /// The name as the user wrote it, or `<stdin>` for standard input.
    pub name: String,
    /// The whole text.
    pub text: String,
    /// For a ready-made file, which is not on disk, the `include` that first names it.
    included_at: Option<Span>,
    /// The byte offset of each line.
    line_starts: Vec<u32>,
    /// Element `i` is the number of characters that start in the first `i * BLOCK_BYTES` bytes.
    characters_before_block: Vec<u32>,
}

/// The size of a block, in bytes. Only within a block are characters counted one by one.
const BLOCK_BYTES: usize = 64;

impl SourceFile {
    fn new(name: String, text: String) -> Self {
        let mut line_starts = vec![0];
        line_starts.extend(line_ends(&text).map(saturating_u32));

        let mut characters_before_block = vec![0];
        let mut characters = 0;
        for block in text.as_bytes().chunks(BLOCK_BYTES) {
            characters += count_characters(block);
            characters_before_block.push(saturating_u32(characters));
        }

        SourceFile { name, text, included_at: None, line_starts, characters_before_block }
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
        let block = offset / BLOCK_BYTES;
        let within_block = count_characters(&self.text.as_bytes()[block * BLOCK_BYTES..offset]);
        self.characters_before_block[block] as usize + within_block
    }
}

/// Counts the UTF-8 characters that start in `bytes`.
fn count_characters(bytes: &[u8]) -> usize {
    let is_continuation = |byte: u8| matches!(byte, 0x80..=0xBF);
    bytes.iter().filter(|&&byte| !is_continuation(byte)).count()
}

/// All files of a program, in the order of loading.
#[derive(Debug, Clone, Default)]
pub struct SourceMap {
    files: Vec<SourceFile>,
    /// The warnings that `// allow:` comments silence, each with the span of the rule, fact or
    /// declaration to which its comment applies.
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
        let id = FileId(saturating_u32(self.files.len()));
        self.files.push(SourceFile::new(name.into(), text.into()));
        id
    }

    /// Records the `include` that names the file which was added last.
    pub(crate) fn set_included_at(&mut self, include: Span) {
        if let Some(file) = self.files.last_mut() {
            file.included_at = Some(include);
        }
    }

    /// Returns the span itself if it is in the user's text. For one in a ready-made file, returns
    /// the user's `include` that leads there.
    pub fn in_own_text(&self, mut span: Span) -> Span {
        while let Some(include) = self.file(span.file).included_at {
            span = include;
        }
        span
    }

    /// Returns the file with this identifier.
    ///
    /// # Panics
    /// Panics if `id` is not from this map.
    pub fn file(&self, id: FileId) -> &SourceFile {
        &self.files[id]
    }

    /// Iterates over all files with their identifiers.
    pub fn files(&self) -> impl Iterator<Item = (FileId, &SourceFile)> {
        self.files.iter().enumerate().map(|(index, file)| (FileId(index as u32), file))
    }

    /// Returns the text of a span, or an empty string if the span is not inside its file.
    pub fn text(&self, span: Span) -> &str {
        self.file(span.file).text.get(span.start as usize..span.end as usize).unwrap_or("")
    }

    /// Returns whether the item in which `span` starts has a comment `// allow:` with this code.
    pub fn allows(&self, code: Code, span: Span) -> bool {
        self.allowed.iter().any(|&(allowed, item)| span.starts_within(item) && allowed.covers(code))
    }

    /// Returns whether an `// allow:` comment applies to one of the labels of a diagnostic. If the
    /// diagnostic has no position, a comment anywhere in the program counts.
    pub fn silences(&self, diagnostic: &Diagnostic) -> bool {
        let Some(primary) = &diagnostic.primary else {
            return self.allowed_codes().any(|code| code.covers(diagnostic.code));
        };
        let mut labels = diagnostic.secondary.iter().chain([primary]);
        labels.any(|label| self.allows(diagnostic.code, label.span))
    }

    /// Iterates over the items that have a comment `// allow:` with this code.
    pub fn items_allowing(&self, code: Code) -> impl Iterator<Item = Span> {
        self.allowed.iter().filter(move |&&(allowed, _)| allowed == code).map(|&(_, item)| item)
    }

    /// Iterates over the codes in all comments `// allow:`.
    pub fn allowed_codes(&self) -> impl Iterator<Item = Code> {
        self.allowed.iter().map(|&(code, _)| code)
    }

    /// Returns the position of a span as `file:line`.
    pub fn file_and_line(&self, span: Span) -> String {
        let file = escape::line(&self.file(span.file).name);
        let (line, _) = self.line_column(span);
        format!("{file}:{line}")
    }

    /// Returns the line and column of the first byte of a span. Both count from 1, and columns
    /// count characters.
    pub fn line_column(&self, span: Span) -> (usize, usize) {
        let file = self.file(span.file);
        let line = file.line_of(span.start as usize);
        let line_start = file.line_starts[line] as usize;
        let column =
            file.characters_before(span.start as usize) - file.characters_before(line_start);
        (line + 1, column + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_count_characters_not_bytes() {
        let mut map = SourceMap::new();
        let file = map.add("a.ded", "p();\n¬q();\n");
        let offset = map.file(file).text.find('q').expect("q is there");
        assert_eq!(map.line_column(Span::new(file, offset, offset + 1)), (2, 2));
    }

    #[test]
    fn every_place_of_a_text_has_the_line_and_column_that_counting_gives() {
        let text = format!("{}é¬\n{}\n\nx", "añ→".repeat(700), "→".repeat(800));
        let mut map = SourceMap::new();
        let file = map.add("a.ded", text.as_str());
        for (offset, _) in text.char_indices().chain([(text.len(), ' ')]) {
            let line = text[..offset].matches('\n').count();
            let start = text[..offset].rfind('\n').map_or(0, |end| end + 1);
            let end = text[offset..].find('\n').map_or(text.len(), |end| offset + end);
            let column = text[start..offset].chars().count();
            assert_eq!(map.line_column(Span::new(file, offset, offset)), (line + 1, column + 1));
            assert_eq!(map.file(file).line_of(offset), line);
            assert_eq!(map.file(file).line(line), start..end);
        }
    }
}
