//! The lexer. It converts text to tokens and comments, in one pass and in linear time.
//!
//! A `.` or `@` is part of an identifier if there is an identifier character on both sides.
//! Programs for Molly use such names, for example `a.b`. Everywhere else, `.` ends an item and `@`
//! starts a suffix. Invalid text becomes a [`TokenKind::Reported`] token, so that the parser
//! continues without a second error.

use super::ast::{Comment, Spacing};
use super::token::{Token, TokenKind};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::{FileId, Span};

/// Maximum number of errors that are listed for one file.
pub const MAX_ERRORS: usize = 1000;

/// The result of reading a file: its tokens, comments and errors.
#[derive(Debug, Clone)]
pub struct LexedFile {
    /// The tokens. The last one is [`TokenKind::End`].
    pub tokens: Vec<Token>,
    /// The comments in source order, each with the index of the next token.
    pub comments: Vec<(usize, Comment)>,
    /// The errors, at most [`MAX_ERRORS`] + 1. The extra one tells the parser that there were too
    /// many.
    pub diagnostics: Vec<Diagnostic>,
}

/// Counts as white space at the start of a line, where concatenating files leaves it.
pub const BYTE_ORDER_MARK: char = '\u{feff}';

/// Splits `text` into tokens and comments.
pub fn lex(file: FileId, text: &str) -> LexedFile {
    let mut lexer = Lexer {
        file,
        text,
        offset: 0,
        newlines: None,
        lexed: LexedFile { tokens: Vec::new(), comments: Vec::new(), diagnostics: Vec::new() },
    };
    while lexer.offset < text.len() {
        lexer.scan();
    }
    lexer.emit(TokenKind::End, 0);
    lexer.lexed
}

/// Splits a text into its names and numbers, including those in comments and strings.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    let pieces = text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '?'));
    pieces.filter(|word| !word.is_empty())
}

/// Returns whether `c` may be inside an identifier.
fn is_identifier_byte(c: u8) -> bool {
    c.is_ascii_alphanumeric() || c == b'_' || c == b'?'
}

/// Returns the value of a string token: the text between the quotes, with escapes replaced by their
/// characters.
///
/// Invalid escapes stay as they are; the lexer has reported them.
pub fn unescape(token: &str) -> String {
    let inner = token.strip_prefix('"').unwrap_or(token);
    let inner = inner.strip_suffix('"').unwrap_or(inner);
    let mut value = String::with_capacity(inner.len());
    let mut rest = inner;
    while let Some(backslash) = rest.find('\\') {
        value.push_str(&rest[..backslash]);
        rest = &rest[backslash..];
        match decode_escape(rest) {
            Escape { character: Some(c), length } => {
                value.push(c);
                rest = &rest[length..];
            }
            Escape { character: None, .. } => {
                value.push('\\');
                rest = &rest[1..];
            }
        }
    }
    value.push_str(rest);
    value
}

/// An escape in a string, such as `\n`.
struct Escape {
    /// `None` if the escape is invalid.
    character: Option<char>,
    /// Its length in bytes.
    length: usize,
}

/// Reads the escape at the start of `text`.
fn decode_escape(text: &str) -> Escape {
    let Some(letter) = text.chars().nth(1) else { return Escape { character: None, length: 1 } };
    let character = match letter {
        '"' | '\\' => Some(letter),
        'n' => Some('\n'),
        't' => Some('\t'),
        'u' => return decode_unicode_escape(text),
        _ => None,
    };
    Escape { character, length: 1 + letter.len_utf8() }
}

/// Reads `\u{…}`, which has one to six hexadecimal digits.
fn decode_unicode_escape(text: &str) -> Escape {
    const OPENING: &str = "\\u{";
    const MAX_DIGITS: usize = 6;
    let Some(rest) = text.strip_prefix(OPENING) else {
        return Escape { character: None, length: "\\u".len() };
    };
    let digits = rest.bytes().take(MAX_DIGITS + 1).take_while(u8::is_ascii_hexdigit).count();
    if !rest[digits..].starts_with('}') || digits == 0 || digits > MAX_DIGITS {
        return Escape { character: None, length: OPENING.len() + digits };
    }
    let character = u32::from_str_radix(&rest[..digits], 16).ok().and_then(char::from_u32);
    Escape { character, length: OPENING.len() + digits + "}".len() }
}

struct Lexer<'a> {
    file: FileId,
    text: &'a str,
    /// The offset of the next byte to read.
    offset: usize,
    /// The number of line breaks since the last token or comment, or `None` before the first one.
    newlines: Option<usize>,
    lexed: LexedFile,
}

impl Lexer<'_> {
    /// Returns the byte that is `ahead` bytes after the next one, or 0 past the end.
    fn peek(&self, ahead: usize) -> u8 {
        self.text.as_bytes().get(self.offset + ahead).copied().unwrap_or(0)
    }

    /// Counts the consecutive bytes that satisfy `accepts`, after skipping `ahead` bytes.
    fn count_while(&self, ahead: usize, accepts: fn(u8) -> bool) -> usize {
        self.text.as_bytes()[self.offset + ahead..]
            .iter()
            .take_while(|&&byte| accepts(byte))
            .count()
    }

    /// Returns the position of the next `length` bytes.
    fn span(&self, length: usize) -> Span {
        Span::new(self.file, self.offset, self.offset + length)
    }

    /// Returns the spacing of the token or comment that starts here, and resets the count of line
    /// breaks.
    fn take_spacing(&mut self) -> Spacing {
        match self.newlines.replace(0) {
            None | Some(1) => Spacing::NewLine,
            Some(0) => Spacing::SameLine,
            Some(_) => Spacing::AfterEmptyLine,
        }
    }

    /// Consumes the next `length` bytes as a token.
    fn emit(&mut self, kind: TokenKind, length: usize) {
        let spacing = self.take_spacing();
        let span = self.span(length);
        self.lexed.tokens.push(Token { kind, spacing, start: span.start, end: span.end });
        self.offset += length;
    }

    fn report(&mut self, diagnostic: Diagnostic) {
        if self.lexed.diagnostics.len() <= MAX_ERRORS {
            self.lexed.diagnostics.push(diagnostic);
        }
    }

    /// Reads one token, comment or white space character.
    fn scan(&mut self) {
        use TokenKind::*;
        match (self.peek(0), self.peek(1)) {
            (b'\n', _) => {
                self.newlines = self.newlines.map(|n| n + 1);
                self.offset += 1;
            }
            (b' ' | b'\t' | b'\r', _) => self.offset += 1,
            (0x80.., _)
                if self.newlines != Some(0)
                    && self.text[self.offset..].starts_with(BYTE_ORDER_MARK) =>
            {
                self.offset += BYTE_ORDER_MARK.len_utf8();
            }
            (b'/', b'/') => self.scan_line_comment(),
            (b'/', b'*') => self.scan_block_comment(),
            (b'"', _) => self.scan_string(),
            (c, _) if c.is_ascii_alphabetic() || c == b'_' => self.scan_identifier(),
            (b'?', c) if c.is_ascii_alphabetic() || c == b'_' => self.scan_unknown_constant(),
            (c, _) if c.is_ascii_digit() => self.scan_integer(),
            (b':', b'-') => self.emit(Arrow, 2),
            (b'<', b'-') => self.emit(LeftArrow, 2),
            (b'=', b'=') => self.emit(Equal, 2),
            (b'=', b'>') => self.emit(Implies, 2),
            (b'!', b'=') => self.emit(NotEqual, 2),
            (b'<', b'=') => self.emit(LessEqual, 2),
            (b'>', b'=') => self.emit(GreaterEqual, 2),
            (b'=', _) => self.emit(Equal, 1),
            (b'!', _) => self.emit(Bang, 1),
            (b'<', _) => self.emit(Less, 1),
            (b'>', _) => self.emit(Greater, 1),
            (b'(', _) => self.emit(LeftParen, 1),
            (b')', _) => self.emit(RightParen, 1),
            (b'{', _) => self.emit(LeftBrace, 1),
            (b'}', _) => self.emit(RightBrace, 1),
            (b'[', _) => self.emit(LeftBracket, 1),
            (b']', _) => self.emit(RightBracket, 1),
            (b',', _) => self.emit(Comma, 1),
            (b';', _) => self.emit(Semicolon, 1),
            (b'.', b'.') => self.emit(DoubleDot, 2),
            (b'.', _) => self.emit(Dot, 1),
            (b':', _) => self.emit(Colon, 1),
            (b'@', _) => self.emit(At, 1),
            (b'#', _) => self.emit(Hash, 1),
            (b'+', _) => self.emit(Plus, 1),
            (b'-', _) => self.emit(Minus, 1),
            (b'*', _) => self.emit(Star, 1),
            // This is the conjunction of TLA+, which gets its own advice instead of being read as
            // `/`.
            (b'/', b'\\') => self.scan_invalid(),
            (b'/', _) => self.emit(Slash, 1),
            (b'%', _) => self.emit(Percent, 1),
            (b'|', b'|') => self.emit(DoubleBar, 2),
            (b'|', _) => self.emit(Bar, 1),
            (b'&', b'&') => self.scan_invalid(),
            (b'&', _) => self.emit(Ampersand, 1),
            _ if self.text[self.offset..].starts_with('¬') => self.emit(Bang, '¬'.len_utf8()),
            _ if self.text[self.offset..].starts_with('←') => self.emit(Arrow, '←'.len_utf8()),
            _ => self.scan_invalid(),
        }
    }

    fn scan_identifier(&mut self) {
        let mut length = 1;
        loop {
            let c = self.peek(length);
            let is_inner_punctuation = matches!(c, b'.' | b'@')
                && is_identifier_byte(self.peek(length - 1))
                && is_identifier_byte(self.peek(length + 1));
            if !is_identifier_byte(c) && !is_inner_punctuation {
                break;
            }
            length += 1;
        }
        self.emit(TokenKind::Identifier, length);
    }

    /// Reads an unknown constant `?v`. Its name contains no `.` or `@`.
    fn scan_unknown_constant(&mut self) {
        let name_length = self.count_while(1, is_identifier_byte);
        self.emit(TokenKind::Unknown, 1 + name_length);
    }

    fn scan_integer(&mut self) {
        let digits = self.count_while(0, |byte| byte.is_ascii_digit());
        let tail = self.count_while(digits, is_identifier_byte);
        if tail > 0 {
            let span = self.span(digits + tail);
            let word = clip(&self.text[self.offset..self.offset + digits + tail]);
            self.report(
                Diagnostic::at(
                    codes::MALFORMED_NUMBER,
                    span,
                    format!("expected a number or a name, found `{word}`"),
                    "starts like a number, but contains letters",
                )
                .help("names start with a letter or `_`; write a symbol like this one in quotes"),
            );
        }
        // The parser sees only the digits, so it does not report the same problem again.
        self.emit(TokenKind::Integer, digits);
        self.offset += tail;
    }

    fn scan_string(&mut self) {
        let bytes = self.text.as_bytes();
        let mut length = 1;
        loop {
            match bytes.get(self.offset + length) {
                Some(b'"') => {
                    self.emit(TokenKind::String, length + 1);
                    return;
                }
                Some(b'\\') => {
                    let escape = decode_escape(&self.text[self.offset + length..]);
                    if escape.character.is_none() {
                        self.report_bad_escape(length, escape.length);
                        length += 1;
                    } else {
                        length += escape.length;
                    }
                }
                Some(b'\n') | None => break,
                Some(_) => length += 1,
            }
        }
        let span = self.span(length);
        self.report(
            Diagnostic::at(
                codes::UNTERMINATED_STRING,
                span,
                "expected `\"` at the end of this string, found the end of the line",
                "unterminated string",
            )
            .help(
                "close it with `\"` on the same line; write a line break inside a string as `\\n`",
            ),
        );
        self.emit(TokenKind::Reported, length);
    }

    /// Reports the invalid escape that starts `offset` bytes into the current string.
    fn report_bad_escape(&mut self, offset: usize, length: usize) {
        let start = self.offset + offset;
        let written = &self.text[start..start + length];
        // A `\` at the end of a line or of the file is reported as an unterminated string instead.
        if written.ends_with('\n') || length == 1 {
            return;
        }
        let message = format!("expected an escape, found `{written}`");
        self.report(
            Diagnostic::at(
                codes::BAD_ESCAPE,
                Span::new(self.file, start, start + length),
                message,
                "not a valid escape",
            )
            .help(
                "the escapes are `\\\"`, `\\\\`, `\\n`, `\\t` and `\\u{…}` with a \
                Unicode code point",
            ),
        );
    }

    fn scan_line_comment(&mut self) {
        let rest = &self.text[self.offset..];
        let length = rest.find('\n').unwrap_or(rest.len());
        if let Some(position) = rest[..length].trim_end().find(OTHER_LINE_BREAKS) {
            let start = self.offset + position;
            let found = self.text[start..].chars().next().unwrap_or_default();
            let span = Span::new(self.span(0).file, start, start + found.len_utf8());
            let message = format!("`{}` does not end a comment", found.escape_default());
            let label = "an editor may show a new line here";
            let error = Diagnostic::at(codes::UNEXPECTED_CHARACTER, span, message, label);
            self.report(error.help("end each line with `\\n` or `\\r\\n`"));
        }
        self.emit_comment(length);
    }

    fn scan_block_comment(&mut self) {
        match self.text[self.offset + 2..].find("*/") {
            Some(inner) => self.emit_comment(inner + "/**/".len()),
            None => {
                self.report(
                    Diagnostic::at(
                        codes::UNTERMINATED_COMMENT,
                        self.span(2),
                        "expected `*/` after this comment, found the end of the file",
                        "unterminated comment",
                    )
                    .help("close it with `*/`; comments do not nest"),
                );
                self.emit(TokenKind::Reported, self.text.len() - self.offset);
            }
        }
    }

    /// Consumes the next `length` bytes as a comment.
    fn emit_comment(&mut self, length: usize) {
        let written = &self.text[self.offset..self.offset + length];
        let text = if written.starts_with("//") { written.trim_end() } else { written };
        let text = text.to_string();
        let spacing = self.take_spacing();
        let span = self.span(text.len());
        self.lexed.comments.push((self.lexed.tokens.len(), Comment { text, spacing, span }));
        self.offset += length;
    }

    /// Reports a sequence of characters that start no token as one error.
    fn scan_invalid(&mut self) {
        let rest = &self.text[self.offset..];
        let is_valid =
            |c: char| c.is_ascii_alphanumeric() || " \t\r\n\"_:<=!>(){}[],;.@#+-*/%|¬←".contains(c);
        let length = if rest.starts_with(TLA_AND) || rest.starts_with(TLA_OR) {
            2
        } else {
            rest.find(is_valid).unwrap_or(rest.len())
        };

        // Make invisible characters visible, without doubling backslashes.
        let escaped = clip(&rest[..length]).escape_debug().to_string().replace(r"\\", r"\");
        let message = format!("expected a token, found `{escaped}`");
        let span = self.span(length);
        self.report(
            Diagnostic::at(codes::UNEXPECTED_CHARACTER, span, message, "not part of the language")
                .help(invalid_character_help(rest)),
        );
        self.emit(TokenKind::Reported, length);
    }
}

/// The characters other than `\n` at which editors may break a line.
const OTHER_LINE_BREAKS: [char; 4] = ['\r', '\u{85}', '\u{2028}', '\u{2029}'];

/// Conjunction and disjunction in TLA+.
const TLA_AND: &str = "/\\";
const TLA_OR: &str = "\\/";

/// Guesses what the author meant by the invalid character at the start of `rest`, which often comes
/// from TLA+ or mathematical notation.
fn invalid_character_help(rest: &str) -> &'static str {
    match rest.chars().next().unwrap_or(' ') {
        '\\' if rest.starts_with("\\*") => "a comment starts with `//`",
        '\\' if rest.starts_with("\\A") => "write `forall (peer(M) => acked(M))`",
        '\\' if rest.starts_with("\\E") => {
            "leave out the quantifier, since a body already asks whether some match exists"
        }
        '\\' if rest.starts_with("\\in") && !rest.starts_with("\\int") => {
            "write an atom such as `replica(X)`, or `X in S` for a set"
        }
        '\'' if rest[1..].trim_start().starts_with(['=', '(', '[']) => {
            "write the next state with a rule, `state(done)@next :- …;`, and to compare two \
             states, keep a copy: `previous(V)@next :- state(V);`"
        }
        '&' | '∧' | '/' => "the literals of a body are separated by `,`",
        '\'' | '‘' | '’' | '“' | '”' | '`' => "symbols are quoted with `\"`",
        '~' if rest.starts_with("~>") => {
            "for leads-to, see \"Answer every request\" among the book's patterns"
        }
        '~' => "a negated atom is written `notin p(X)`",
        '∨' => "write one rule for each alternative",
        '\\' if rest.starts_with(TLA_OR) => "write one rule for each alternative",
        '\\' if rest.starts_with("\\cup") || rest.starts_with("\\union") => "write `S | T`",
        '\\' if rest.starts_with("\\cap") || rest.starts_with("\\intersect") => "write `S & T`",
        '\\' if rest.starts_with("\\notin") => "write `notin X in S`",
        '\\' if rest.starts_with("\\ ") => "write `S - {X}` or `difference(S, T)`",
        '≤' => "write `<=`",
        '≥' => "write `>=`",
        '≠' => "write `!=`",
        '−' | '–' | '—' | '‐' | '‑' => "write a plain `-`",
        '∈' => "write `X in S`",
        '∉' => "write `notin X in S`",
        '\u{fb00}'..='\u{fb06}' => "this is a ligature, as PDF files have them; type its letters",
        '\u{1b}' => "this starts a color code of a terminal; remove the codes",
        c if crate::escape::is_hidden(c) => "this character is invisible; replace it with a space",
        _ => "write a symbol with such characters in quotes: `\"…\"`",
    }
}

/// Shortens a long text, so that a diagnostic can quote it.
pub(crate) fn clip(text: &str) -> String {
    const MAX_CHARACTERS: usize = 40;
    match text.char_indices().nth(MAX_CHARACTERS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_string(),
    }
}
