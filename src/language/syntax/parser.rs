//! The parser: recursive descent with one token of lookahead, or more where a word may be a keyword
//! or a name.
//!
//! After an error, the parser continues after the next *end mark* (`;` or `.`), or at the next line
//! that starts with an atom in its first column. So one mistake leads to one diagnostic. If only a
//! `;` or `,` is missing between two complete parts, the parser reports it and continues as if it
//! were there.
//!
//! A method that is named after a part of the grammar (semantics §1) parses that part at the
//! *cursor*, the current token. Methods that start with `at_` or `peek_` only look, `accept`
//! consumes a token if it matches, and `expect` reports an error if it does not.

mod atom;
mod declaration;
mod expression;
mod foreign_syntax;
mod item;
mod literal;
mod premise;
mod schedule;

use super::ast::{Ast, Atom, Comment, Item, LiteralKind, Name, Spacing};
use super::lexer::{self, MAX_ERRORS, clip};
use super::schedule_tree::ScheduleSyntax;
use super::token::{Token, TokenKind};
use crate::diagnostic::{Code, Diagnostic, codes};
use crate::source::{FileId, SourceMap, Span};
pub use item::ITEM_KEYWORDS;
use itertools::Itertools;
use std::collections::BTreeSet;

/// Maximum depth of an expression. Parentheses, minus signs and nested operations count.
pub const MAX_NESTING: usize = 256;

/// Parses a program file, in time linear in its length.
///
/// Items with errors are not in the tree. The diagnostics are sorted by position.
///
/// ```
/// use syntax::source::SourceMap;
/// use syntax::{parser::parse, print::print};
///
/// let mut sources = SourceMap::new();
/// let file = sources.add("example.ded", "p(X) <- q(X), !r(X).");
/// let (tree, errors) = parse(&sources, file);
///
/// assert!(errors.is_empty());
/// assert_eq!(print(&tree), "p(X) :- q(X), notin r(X);\n");
/// ```
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse(sources: &SourceMap, file: FileId) -> (Ast, Vec<Diagnostic>) {
    let mut parser = Parser { is_program: true, ..Parser::new(sources, file) };
    let ast = parser.program();
    (ast, parser.finish())
}

/// Parses a schedule. Steps with errors are not in the result.
///
/// # Panics
/// Panics if `file` is not in `sources`.
pub fn parse_schedule(sources: &SourceMap, file: FileId) -> (ScheduleSyntax, Vec<Diagnostic>) {
    let mut parser = Parser::new(sources, file);
    let schedule = parser.schedule();
    (schedule, parser.finish())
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
    /// The index of the current token.
    cursor: usize,
    /// The index of the first token of the current item.
    item_start: usize,
    /// All comments, each with the index of the token that follows it.
    comments: Vec<(usize, Comment)>,
    /// Index of the first comment that is not attached to an item yet.
    next_comment: usize,
    diagnostics: Vec<Diagnostic>,
    /// The number of enclosing parentheses, braces, minus signs and `forall`s.
    nesting: usize,
    /// The functions that this file declares.
    functions: BTreeSet<&'a str>,
    /// The height of the tallest expression so far in the body of the innermost comprehension.
    tallest: usize,
    /// Whether the text is a program. In a schedule or a lone fact, `self` is just a symbol.
    is_program: bool,
}

impl<'a> Parser<'a> {
    fn new(sources: &'a SourceMap, file: FileId) -> Self {
        let text = sources.file(file).text.as_str();
        let lexed = lexer::lex(file, text);
        let functions = declared_functions(text, &lexed.tokens);
        Parser {
            file,
            text,
            tokens: lexed.tokens,
            cursor: 0,
            item_start: 0,
            comments: lexed.comments,
            next_comment: 0,
            diagnostics: lexed.diagnostics,
            nesting: 0,
            functions,
            tallest: 0,
            is_program: false,
        }
    }

    /// Returns the errors of lexer and parser, sorted by position and limited to [`MAX_ERRORS`].
    fn finish(mut self) -> Vec<Diagnostic> {
        self.diagnostics
            .sort_by_key(|error| error.primary.as_ref().map_or(0, |label| label.span.start));
        if self.diagnostics.len() > MAX_ERRORS {
            self.diagnostics.truncate(MAX_ERRORS);
            let last = self
                .diagnostics
                .last()
                .and_then(|error| error.primary.as_ref())
                .map(|label| label.span);
            self.diagnostics.push(
                Diagnostic::at(
                    codes::TOO_MANY_MISTAKES,
                    last.unwrap_or(Span::new(self.file, 0, 0)),
                    format!("expected a program, found more than {MAX_ERRORS} errors in one file"),
                    "further errors are not listed",
                )
                .help("check that this file is a Dedalus program"),
            );
        }
        self.diagnostics
    }

    fn report(&mut self, diagnostic: Diagnostic) -> Reported {
        // The list starts with the lexer's errors, which may all lie later in the file. Leave room
        // for as many again, so that `finish` can keep the earliest of both kinds.
        if self.diagnostics.len() <= 2 * MAX_ERRORS {
            self.diagnostics.push(diagnostic);
        }
        Reported
    }

    // Access to tokens.

    fn token(&self) -> Token {
        self.tokens[self.cursor]
    }

    fn kind(&self) -> TokenKind {
        self.tokens[self.cursor].kind
    }

    /// The token `ahead` positions after the cursor, or the `End` token if there are not that many.
    fn token_ahead(&self, ahead: usize) -> Token {
        self.tokens[(self.cursor + ahead).min(self.tokens.len() - 1)]
    }

    fn kind_ahead(&self, ahead: usize) -> TokenKind {
        self.token_ahead(ahead).kind
    }

    fn word_ahead(&self, ahead: usize) -> &'a str {
        self.text_of(self.token_ahead(ahead))
    }

    /// Whether `name(` starts `ahead` tokens after the cursor, as in an atom or a function call.
    fn is_call_ahead(&self, ahead: usize) -> bool {
        self.kind_ahead(ahead) == TokenKind::Identifier
            && self.kind_ahead(ahead + 1) == TokenKind::LeftParen
    }

    /// The text of the current token, whatever its kind.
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
        self.tokens[self.cursor.saturating_sub(1)]
    }

    fn previous_span(&self) -> Span {
        self.previous().span(self.file)
    }

    /// Moves to the next token, but never past the end.
    fn advance(&mut self) -> Token {
        let token = self.token();
        if token.kind != TokenKind::End {
            self.cursor += 1;
        }
        token
    }

    fn accept(&mut self, kind: TokenKind) -> bool {
        if self.kind() != kind {
            return false;
        }
        self.advance();
        true
    }

    fn accept_word(&mut self, word: &str) -> bool {
        if self.word() != word {
            return false;
        }
        self.accept(TokenKind::Identifier)
    }

    fn accept_arrow(&mut self) -> bool {
        if !self.kind().is_arrow() {
            return false;
        }
        self.advance();
        true
    }

    fn expect_arrow(&mut self, help: &str) -> Parsed<()> {
        if self.accept_arrow() { Ok(()) } else { Err(self.unexpected("`:-`", help)) }
    }

    fn expect(&mut self, kind: TokenKind, expected: &str, help: &str) -> Parsed<Token> {
        if self.kind() == kind { Ok(self.advance()) } else { Err(self.unexpected(expected, help)) }
    }

    fn at_end_mark(&self) -> bool {
        matches!(self.kind(), TokenKind::Semicolon | TokenKind::Dot)
    }

    /// Consumes the first character of the `<-` or `:-` at the cursor, and leaves a minus sign. The
    /// lexer cannot know that `X <-5` and `loop:-1` contain no arrow.
    fn split_arrow(&mut self) {
        let token = &mut self.tokens[self.cursor];
        token.kind = TokenKind::Minus;
        token.start += 1;
    }

    fn name(&mut self, expected: &str, help: &str) -> Parsed<Name> {
        let token = self.expect(TokenKind::Identifier, expected, help)?;
        Ok(Name { text: self.text_of(token).to_string(), span: token.span(self.file) })
    }

    /// Parses one or more elements, separated by commas.
    fn list<T>(&mut self, mut element: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        let mut list = vec![element(self)?];
        while self.accept(TokenKind::Comma) {
            list.push(element(self)?);
        }
        Ok(list)
    }

    // Errors and recovery.

    /// Describes the current token for a message.
    fn describe_token(&self) -> String {
        match self.kind() {
            TokenKind::End => "the end of the text".to_string(),
            TokenKind::String => format!("the string {}", clip(self.word())),
            TokenKind::Integer => format!("the number {}", clip(self.word())),
            _ => format!("`{}`", clip(self.word())),
        }
    }

    /// Reports "expected …, found …" at the cursor.
    fn unexpected(&mut self, expected: &str, help: &str) -> Reported {
        self.unexpected_with_code(codes::UNEXPECTED_TOKEN, expected, help)
    }

    /// Like [`Parser::unexpected`], with a specific code. Advice about another language's syntax
    /// takes precedence over `help`.
    fn unexpected_with_code(&mut self, code: Code, expected: &str, help: &str) -> Reported {
        if self.kind() == TokenKind::Reported {
            return Reported;
        }
        let message = format!("expected {expected}, found {}", self.describe_token());
        let mut diagnostic =
            Diagnostic::at(code, self.span(), message, format!("expected {expected}"))
                .help(self.foreign_syntax_help().as_deref().unwrap_or(help));

        let before = self.text_of(self.previous());
        if self.cursor > 0 && self.previous().kind == TokenKind::Identifier && before.contains('.')
        {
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
        let start = self.cursor;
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
                TokenKind::Identifier if self.cursor > start && self.layout_starts_item() => return,
                _ => {}
            }
            self.advance();
        }
    }

    /// Whether the current `;` is inside an aggregate such as `sum<X; K>` or `count<(X, Y); K>`.
    fn inside_aggregate(&self) -> bool {
        use TokenKind::*;
        let mut earlier = self.tokens[self.item_start..self.cursor].iter().rev();
        let bracket = earlier
            .find(|token| !matches!(token.kind, Identifier | Comma | LeftParen | RightParen));
        let follows_function =
            earlier.next().is_some_and(|&it| atom::aggregate_function(self.text_of(it)).is_some());
        bracket.is_some_and(|token| token.kind == Less) && follows_function
    }

    /// Whether the layout suggests that the name at the cursor starts a new item: it starts an
    /// unindented atom, and the previous line could be complete.
    fn layout_starts_item(&self) -> bool {
        use TokenKind::*;
        let token = self.token();
        let is_unindented =
            token.spacing != Spacing::SameLine && self.text[..token.start as usize].ends_with('\n');
        let previous_can_end_item = matches!(
            self.previous().kind,
            RightParen | RightBrace | Identifier | Integer | String | TokenKind::Reported
        );
        is_unindented && self.kind_ahead(1) == LeftParen && previous_can_end_item
    }

    // Comments.

    /// Iterates over the comments before the cursor that nothing has taken yet.
    fn pending_comments(&self) -> impl Iterator<Item = &Comment> {
        self.comments[self.next_comment..]
            .iter()
            .take_while(|(next_token, _)| *next_token <= self.cursor)
            .map(|(_, comment)| comment)
    }

    /// Takes all pending comments.
    fn take_comments(&mut self) -> Vec<Comment> {
        let mut comments: Vec<Comment> = self.pending_comments().cloned().collect();
        self.next_comment += comments.len();
        separate_comments(&mut comments);
        comments
    }

    /// Runs `parse`, and makes the comments that it took pending again.
    fn leaving_comments<T>(&mut self, parse: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        let first_comment = self.next_comment;
        let parsed = parse(self)?;
        self.next_comment = first_comment;
        Ok(parsed)
    }

    /// Takes the comments after an end mark on the same line, unless another token follows on that
    /// line.
    fn take_trailing_comments(&mut self) -> Vec<Comment> {
        let token_follows_on_line = self.kind() != TokenKind::End
            && self.token().spacing == Spacing::SameLine
            && self.pending_comments().all(|comment| comment.spacing == Spacing::SameLine);
        if token_follows_on_line {
            return Vec::new();
        }

        let comments: Vec<Comment> = self
            .pending_comments()
            .take_while(|comment| comment.spacing == Spacing::SameLine)
            .cloned()
            .collect();
        self.next_comment += comments.len();
        comments
    }

    /// Skips the comments of an item that has errors, including those after it on its last line.
    fn drop_comments(&mut self) {
        while self
            .comments
            .get(self.next_comment)
            .is_some_and(|(next_token, _)| *next_token < self.cursor)
        {
            self.next_comment += 1;
        }
        self.take_trailing_comments();
    }

    // Items.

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
        Ast { items, closing_comments }
    }

    /// Parses an item and attaches the comments around it.
    fn item(&mut self) -> Parsed<Item> {
        let mut leading = self.take_comments();
        start_line(&mut leading);
        let mut follows_empty_line = self.token().spacing == Spacing::AfterEmptyLine;
        let start = self.span();
        self.item_start = self.cursor;
        let kind = self.item_kind()?;

        // Comments inside the item that no literal has taken move above it. An empty line before
        // the item then precedes them instead.
        let mut inner = self.take_comments();
        if let Some(first) = inner.first_mut() {
            first.spacing =
                if follows_empty_line { Spacing::AfterEmptyLine } else { Spacing::NewLine };
            follows_empty_line = false;
        }
        leading.append(&mut inner);

        let has_end_mark = self.at_end_mark();
        if has_end_mark {
            self.advance();
        } else {
            self.report_missing_end_mark(&kind)?;
        }
        let span = start.to(self.previous_span());
        let trailing = if has_end_mark { self.take_trailing_comments() } else { Vec::new() };
        Ok(Item { kind, span, leading, trailing, follows_empty_line })
    }
}

/// Moves a comment that follows a `//` comment to a line of its own.
fn separate_comments(comments: &mut [Comment]) {
    let mut follows_line_comment = false;
    for comment in comments {
        if follows_line_comment && comment.spacing == Spacing::SameLine {
            comment.spacing = Spacing::NewLine;
        }
        follows_line_comment = comment.ends_line();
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

/// Finds the names of declared functions ahead of parsing, because a call looks like an atom and
/// can precede the declaration.
fn declared_functions<'a>(text: &'a str, tokens: &[Token]) -> BTreeSet<&'a str> {
    let text_of = |token: &Token| &text[token.start as usize..token.end as usize];
    let mut functions = BTreeSet::new();
    for (keyword, name) in tokens.iter().tuple_windows() {
        if name.kind == TokenKind::Identifier
            && matches!(text_of(keyword), "function" | "monotone" | "morphism")
        {
            functions.insert(text_of(name));
        }
    }
    functions
}
