//! Tokens. A token has a kind and a byte range, but no text.

use super::ast::Spacing;
use crate::source::{FileId, Span};

/// The kinds of token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TokenKind {
    /// A name, a variable, a symbol, or a word such as `notin` or `next`. The parser distinguishes
    /// them.
    Identifier,
    /// `?v`, the name of an unknown constant.
    Unknown,
    /// Digits.
    Integer,
    /// A string with its quotes and escapes.
    String,
    /// `(`
    LeftParen,
    /// `)`
    RightParen,
    /// `{`
    LeftBrace,
    /// `}`
    RightBrace,
    /// `[`
    LeftBracket,
    /// `]`
    RightBracket,
    /// `,`
    Comma,
    /// `;`
    Semicolon,
    /// `.` that ends an item
    Dot,
    /// `:`
    Colon,
    /// `@`
    At,
    /// `#`
    Hash,
    /// `:-` or `←`
    Arrow,
    /// `<-`: an arrow after a head, or `<` and a minus sign in a body
    LeftArrow,
    /// `=>`
    Implies,
    /// `!` or `¬`
    Bang,
    /// `==` or `=`
    Equal,
    /// `!=`
    NotEqual,
    /// `<`
    Less,
    /// `<=`
    LessEqual,
    /// `>`
    Greater,
    /// `>=`
    GreaterEqual,
    /// `+`
    Plus,
    /// `-`
    Minus,
    /// `*`
    Star,
    /// `/`
    Slash,
    /// `%`
    Percent,
    /// `|`
    Bar,
    /// `||`, which exists only to get advice.
    DoubleBar,
    /// `&`
    Ampersand,
    /// `..`
    DoubleDot,
    /// Text that the lexer has already reported as an error. The parser does not report it again.
    Reported,
    /// The end of the file. It is always the last token.
    End,
}

impl TokenKind {
    /// Returns whether this is an operator on numbers or sets, or a comparison.
    pub(crate) fn is_operator(self) -> bool {
        use TokenKind::*;
        let is_arithmetic = matches!(self, Plus | Minus | Star | Slash | Percent);
        let is_comparison = matches!(
            self,
            Equal | NotEqual | Less | LeftArrow | LessEqual | Greater | GreaterEqual
        );
        is_arithmetic || is_comparison || matches!(self, Bar | Ampersand | DoubleDot)
    }

    /// Returns whether this token can separate the head of a rule from its body.
    pub(super) fn is_arrow(self) -> bool {
        matches!(self, TokenKind::Arrow | TokenKind::LeftArrow)
    }

    /// Returns whether this is `;`, `.` or the end of the file.
    pub(super) fn ends_item(self) -> bool {
        matches!(self, TokenKind::Semicolon | TokenKind::Dot | TokenKind::End)
    }
}

/// A token of a file. Only an unterminated comment yields one that spans several lines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Token {
    /// The kind of token.
    pub kind: TokenKind,
    /// Whether the token is on the same line as the token or comment before it.
    pub spacing: Spacing,
    /// Offset of the first byte.
    pub start: u32,
    /// Offset after the last byte.
    pub end: u32,
}

impl Token {
    /// Returns the position of the token, which must be from `file`.
    pub fn span(self, file: FileId) -> Span {
        Span { file, start: self.start, end: self.end }
    }
}
