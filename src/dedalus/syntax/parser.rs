//! The parser: recursive descent with one token of lookahead, or more where a word may be a keyword
//! or a name.
//!
//! After an error, the parser continues after the next end mark, or at the next line that starts
//! with an atom in its first column. So one mistake leads to one diagnostic. If only a `;` or `,`
//! is missing between two complete parts, the parser reports it and continues as if it were there.

mod atom;
mod expression;
mod foreign_syntax;
mod item;
mod premise;
mod schedule;

use super::ast::{Ast, Atom, Comment, Item, LiteralKind, Spacing};
use super::lexer::{self, MAX_MISTAKES, clip};
use super::schedule_tree::SchedulePhrase;
use super::token::{Token, TokenKind};
use crate::diagnostic::{Code, Diagnostic, codes};
use crate::source::{FileId, SourceMap, Span};
pub use item::DECLARATIONS;
use std::collections::BTreeSet;

/// Maximum depth of an expression. Parentheses, minus signs and nested operations count.
pub const MAX_NESTING: usize = 256;

/// Parses a program file, in time linear in its length.
///
/// Items with errors are not in the tree. The diagnostics are sorted by position.
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse(sources: &SourceMap, file: FileId) -> (Ast, Vec<Diagnostic>) {
    let mut parser = Parser::new(sources, file);
    let ast = parser.program();
    (ast, parser.finish())
}

/// Parses a schedule. Steps with errors are not in the result.
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse_steps(sources: &SourceMap, file: FileId) -> (SchedulePhrase, Vec<Diagnostic>) {
    let mut parser = Parser::new(sources, file);
    let phrase = parser.schedule();
    (phrase, parser.finish())
}

/// Parses the literals of a rule body. Any other text after them is an error.
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse_body(sources: &SourceMap, file: FileId) -> (Vec<LiteralKind>, Vec<Diagnostic>) {
    let mut parser = Parser::new(sources, file);
    let body = match parser.body() {
        Ok((body, _)) => {
            if parser.kind() != TokenKind::End && parser.diagnostics.is_empty() {
                parser.unexpected("`,` or the end of the text", "literals are separated by `,`");
            }
            body
        }
        Err(Reported) => Vec::new(),
    };
    (body.into_iter().map(|literal| literal.kind).collect(), parser.finish())
}

/// Parses one fact without `@`, such as `m(#s, a)`. Only an end mark may follow it.
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse_fact(sources: &SourceMap, file: FileId) -> (Option<Atom>, Vec<Diagnostic>) {
    let mut parser = Parser::new(sources, file);
    let atom = parser.lone_fact().ok();
    (atom, parser.finish())
}

/// Signals an error that has been reported. The caller looks for a position where parsing can
/// continue.
struct Reported;

type Parsed<T> = Result<T, Reported>;

struct Parser<'a> {
    file: FileId,
    text: &'a str,
    tokens: Vec<Token>,
    at: usize,
    comments: Vec<(usize, Comment)>,
    /// Index of the first comment that is not attached to an item yet.
    next_comment: usize,
    diagnostics: Vec<Diagnostic>,
    /// Number of open parentheses and minus signs in the current expression.
    nesting: usize,
    /// The functions that this file declares.
    functions: BTreeSet<&'a str>,
}

impl<'a> Parser<'a> {
    fn new(sources: &'a SourceMap, file: FileId) -> Self {
        let text = sources.file(file).text.as_str();
        let lexed = lexer::lex(file, text);
        let declared = |pair: &[Token]| {
            let [word, name] = [pair[0], pair[1]].map(|token| match token.kind {
                TokenKind::Identifier => &text[token.start as usize..token.end as usize],
                _ => "",
            });
            (["function", "monotone", "morphism"].contains(&word) && !name.is_empty())
                .then_some(name)
        };
        let functions = lexed.tokens.windows(2).filter_map(declared).collect();
        Parser {
            file,
            text,
            tokens: lexed.tokens,
            at: 0,
            comments: lexed.comments,
            next_comment: 0,
            diagnostics: lexed.diagnostics,
            nesting: 0,
            functions,
        }
    }

    /// Returns the errors of lexer and parser, sorted by position and limited to [`MAX_MISTAKES`].
    fn finish(mut self) -> Vec<Diagnostic> {
        self.diagnostics.sort_by_key(|d| d.primary.as_ref().map_or(0, |label| label.span.start));
        if self.diagnostics.len() > MAX_MISTAKES {
            self.diagnostics.truncate(MAX_MISTAKES);
            let last =
                self.diagnostics.last().and_then(|d| d.primary.as_ref()).map(|label| label.span);
            self.diagnostics.push(
                Diagnostic::at(
                    codes::TOO_MANY_MISTAKES,
                    last.unwrap_or(Span::new(self.file, 0, 0)),
                    format!(
                        "expected a program, found more than {MAX_MISTAKES} errors in one file"
                    ),
                    "further errors are not listed",
                )
                .help("check that this file is a Dedalus program"),
            );
        }
        self.diagnostics
    }

    fn report(&mut self, diagnostic: Diagnostic) -> Reported {
        if self.diagnostics.len() <= 2 * MAX_MISTAKES {
            self.diagnostics.push(diagnostic);
        }
        Reported
    }

    // Access to tokens.

    fn token(&self) -> Token {
        self.tokens[self.at]
    }

    fn kind(&self) -> TokenKind {
        self.tokens[self.at].kind
    }

    /// The kind of the token `ahead` positions after the current one, or `End` after the last
    /// token.
    fn kind_ahead(&self, ahead: usize) -> TokenKind {
        self.tokens.get(self.at + ahead).map_or(TokenKind::End, |t| t.kind)
    }

    fn word(&self) -> &'a str {
        self.text_of(self.token())
    }

    fn text_of(&self, token: Token) -> &'a str {
        &self.text[token.start as usize..token.end as usize]
    }

    fn span(&self) -> Span {
        self.token().span(self.file)
    }

    fn previous(&self) -> Token {
        self.tokens[self.at.saturating_sub(1)]
    }

    fn previous_span(&self) -> Span {
        self.previous().span(self.file)
    }

    /// Moves to the next token, but never past the end.
    fn advance(&mut self) -> Token {
        let token = self.token();
        if token.kind != TokenKind::End {
            self.at += 1;
        }
        token
    }

    fn accept(&mut self, kind: TokenKind) -> bool {
        let found = self.kind() == kind;
        if found {
            self.advance();
        }
        found
    }

    fn expect(&mut self, kind: TokenKind, expected: &str, help: &str) -> Parsed<Token> {
        if self.kind() == kind { Ok(self.advance()) } else { Err(self.unexpected(expected, help)) }
    }

    fn at_end_mark(&self) -> bool {
        matches!(self.kind(), TokenKind::Semicolon | TokenKind::Dot)
    }

    // Error messages.

    /// Describes the current token for a message.
    fn found(&self) -> String {
        match self.kind() {
            TokenKind::End => "the end of the text".to_string(),
            TokenKind::String => format!("the string {}", clip(self.word())),
            TokenKind::Integer => format!("the number {}", clip(self.word())),
            _ => format!("`{}`", clip(self.word())),
        }
    }

    fn unexpected(&mut self, expected: &str, help: &str) -> Reported {
        self.wrong(codes::UNEXPECTED_TOKEN, expected, help)
    }

    fn wrong(&mut self, code: Code, expected: &str, help: &str) -> Reported {
        if self.kind() == TokenKind::Reported {
            return Reported;
        }
        let message = format!("expected {expected}, found {}", self.found());
        let mut diagnostic =
            Diagnostic::at(code, self.span(), message, format!("expected {expected}"))
                .help(self.habit().unwrap_or(help));
        let before = self.text_of(self.previous());
        if self.at > 0 && self.previous().kind == TokenKind::Identifier && before.contains('.') {
            diagnostic = diagnostic.help(format!(
                "`{}` is a single name; write a space after a `.` that ends an item",
                clip(before)
            ));
        }
        self.report(diagnostic)
    }

    /// Moves to the position where the next item may start.
    ///
    /// This is after the next end mark that is not inside an aggregate. It can also be a line that
    /// has an atom in its first column and does not continue the previous line.
    fn recover(&mut self) {
        let start = self.at;
        self.nesting = 0;
        loop {
            match self.kind() {
                TokenKind::End => return,
                TokenKind::Semicolon if self.inside_aggregate() => {}
                TokenKind::Semicolon | TokenKind::Dot => {
                    while self.at_end_mark() {
                        self.advance();
                    }
                    return;
                }
                TokenKind::Identifier if self.at > start && self.starts_fresh_line() => return,
                _ => {}
            }
            self.advance();
        }
    }

    /// Whether the current `;` is inside an aggregate such as `sum<X; K>`.
    fn inside_aggregate(&self) -> bool {
        let Some(first) = self.at.checked_sub(3) else { return false };
        let [function, less, variable] =
            [self.tokens[first], self.tokens[first + 1], self.tokens[first + 2]];
        atom::aggregate_function(self.text_of(function)).is_some()
            && less.kind == TokenKind::Less
            && variable.kind == TokenKind::Identifier
    }

    fn starts_fresh_line(&self) -> bool {
        let token = self.token();
        token.spacing != Spacing::SameLine
            && self.text[..token.start as usize].ends_with('\n')
            && self.kind_ahead(1) == TokenKind::LeftParen
            && matches!(
                self.previous().kind,
                TokenKind::RightParen
                    | TokenKind::Reported
                    | TokenKind::Identifier
                    | TokenKind::Integer
                    | TokenKind::String
                    | TokenKind::RightBrace
            )
    }

    // Comments.

    /// Takes the comments before the current token that are not attached to an item yet.
    fn take_comments(&mut self) -> Vec<Comment> {
        let mut taken = self.take_comments_while(|_| true);
        separate_comments(&mut taken);
        taken
    }

    /// Takes the comments after an end mark on the same line, unless another token follows on that
    /// line.
    fn take_trailing(&mut self) -> Vec<Comment> {
        let mut ahead =
            self.comments[self.next_comment..].iter().take_while(|(before, _)| *before <= self.at);
        let line_goes_on =
            self.token().spacing == Spacing::SameLine && self.kind() != TokenKind::End;
        if line_goes_on && ahead.all(|(_, comment)| comment.spacing == Spacing::SameLine) {
            return Vec::new();
        }
        self.take_comments_while(|comment| comment.spacing == Spacing::SameLine)
    }

    fn take_comments_while(&mut self, belongs: fn(&Comment) -> bool) -> Vec<Comment> {
        let ahead = self.comments[self.next_comment..].iter();
        let taken: Vec<Comment> = ahead
            .take_while(|(before, comment)| *before <= self.at && belongs(comment))
            .map(|(_, comment)| comment.clone())
            .collect();
        self.next_comment += taken.len();
        taken
    }

    /// Skips the comments of an item that has errors, including those after it on its last line.
    fn drop_comments(&mut self) {
        while self.comments.get(self.next_comment).is_some_and(|(before, _)| *before < self.at) {
            self.next_comment += 1;
        }
        self.take_trailing();
    }

    fn program(&mut self) -> Ast {
        let mut items = Vec::new();
        while self.kind() != TokenKind::End {
            match self.item() {
                Ok(item) => items.push(item),
                Err(Reported) => {
                    self.recover();
                    self.drop_comments();
                }
            }
        }
        let mut closing_comments = self.take_comments();
        start_line(&mut closing_comments);
        // A program may have millions of facts, and the tree stays in memory during resolution.
        items.shrink_to_fit();
        Ast { items, closing_comments, ..Ast::default() }
    }

    /// Parses an item and attaches the comments around it.
    fn item(&mut self) -> Parsed<Item> {
        let mut leading = self.take_comments();
        start_line(&mut leading);
        let mut spaced = self.token().spacing == Spacing::AfterEmptyLine;
        let first = self.span();
        let kind = self.item_kind()?;
        let mut inner = self.take_comments();
        if let Some(comment) = inner.first_mut() {
            comment.spacing = if std::mem::take(&mut spaced) {
                Spacing::AfterEmptyLine
            } else {
                Spacing::NewLine
            };
        }
        leading.append(&mut inner);
        let ended = self.end_mark(&kind)?;
        let span = first.to(self.previous_span());
        let trailing = if ended { self.take_trailing() } else { Vec::new() };
        Ok(Item { kind, span, leading, trailing, spaced })
    }
}

/// Moves a comment that follows a `//` comment to a line of its own.
fn separate_comments(comments: &mut [Comment]) {
    let mut after_line = false;
    for comment in comments {
        if after_line && comment.spacing == Spacing::SameLine {
            comment.spacing = Spacing::NewLine;
        }
        after_line = comment.ends_line();
    }
}

/// Moves the first comment before an item to a line of its own.
fn start_line(comments: &mut [Comment]) {
    if let Some(first) = comments.first_mut()
        && first.spacing == Spacing::SameLine
    {
        first.spacing = Spacing::NewLine;
    }
}
