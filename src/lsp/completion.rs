//! Suggests names and keywords at a position. It only needs the tokens before the position, so it
//! works in items that are not complete.

use crate::document::Document;
use crate::hover::signature;
use crate::names::{Kind, Occurrence};
use dedalus::aggregate::AggregateFunction;
use dedalus::function::Function;
use dedalus::source::FileId;
use dedalus::syntax::lexer::lex;
use dedalus::syntax::parser::DECLARATIONS;
use dedalus::syntax::token::TokenKind;
use dedalus::value::quote;
use lsp_types::{CompletionItem, CompletionItemKind};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What can stand at a position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum CursorContext {
    /// The start of an item.
    Item,
    /// A literal of a body, or an element of a declaration.
    Literal,
    /// An argument of an atom.
    Argument,
    /// A suffix after `@`.
    Suffix,
    /// A comment, a string or a number.
    Nowhere,
}

/// Returns the suggestions at a byte offset of a file. The editor filters them by what the user has
/// typed.
pub fn items(files: &[Arc<Document>], document: &Document, offset: usize) -> Vec<CompletionItem> {
    let text = &document.file().text;
    let items = &document.syntax().items;
    let before = items.partition_point(|item| item.end <= offset);
    let start = before.checked_sub(1).map_or(0, |last| items[last].end);
    let place = place(&text[start..offset]);
    let end = text[offset..].find(';').map_or(text.len(), |length| offset + length);
    let variables = variables(&text[start..end]);
    let item = |label: &str, kind| CompletionItem {
        label: label.to_string(),
        kind: Some(kind),
        ..Default::default()
    };
    let keywords = |words: &[&str]| {
        words.iter().map(|word| item(word, CompletionItemKind::Keyword)).collect::<Vec<_>>()
    };
    match place {
        CursorContext::Nowhere => Vec::new(),
        CursorContext::Suffix => keywords(&["next", "async"]),
        CursorContext::Item => [keywords(&DECLARATIONS), relations(files)].concat(),
        CursorContext::Literal => {
            let functions = Function::names().map(|name| item(name, CompletionItemKind::Function));
            let variables = variables.iter().map(|name| item(name, CompletionItemKind::Variable));
            [
                relations(files),
                keywords(&["notin", "exact", "forall"]),
                functions.chain(variables).collect(),
            ]
            .concat()
        }
        CursorContext::Argument => {
            let aggregates = AggregateFunction::ALL
                .map(|function| item(function.name(), CompletionItemKind::Function));
            let symbols = names(files, Kind::Symbol).into_keys();
            let symbols = symbols.map(|name| item(&quote(&name), CompletionItemKind::Constant));
            let variables = variables.iter().map(|name| item(name, CompletionItemKind::Variable));
            variables.chain(symbols).chain(aggregates).collect()
        }
    }
}

/// Returns what can stand after `text`, which starts between two items. The name that is being
/// typed does not count.
fn place(text: &str) -> CursorContext {
    let lexed = lex(FileId(0), text);
    let in_comment = lexed.comments.last().is_some_and(|(_, comment)| {
        comment.ends_line() && !text[comment.span.start as usize..].contains('\n')
    });
    let mut tokens = &lexed.tokens[..lexed.tokens.len() - 1];
    let typed = tokens.last().filter(|token| token.end as usize == text.len());
    match typed.map(|token| token.kind) {
        _ if in_comment => return CursorContext::Nowhere,
        Some(TokenKind::Reported | TokenKind::String | TokenKind::Integer) => {
            return CursorContext::Nowhere;
        }
        Some(TokenKind::Identifier | TokenKind::Unknown) => tokens = &tokens[..tokens.len() - 1],
        _ => {}
    }
    let mut depth = 0;
    let mut place = CursorContext::Item;
    for token in tokens {
        match token.kind {
            // The parentheses of `forall` contain literals, and not arguments.
            TokenKind::LeftParen if text[..token.start as usize].trim_end().ends_with("forall") => {
            }
            TokenKind::LeftParen | TokenKind::LeftBrace => depth += 1,
            TokenKind::RightParen | TokenKind::RightBrace if depth > 0 => depth -= 1,
            _ => {}
        }
        place = match token.kind {
            TokenKind::Semicolon | TokenKind::Dot if depth == 0 => CursorContext::Item,
            TokenKind::At => CursorContext::Suffix,
            _ if depth > 0 => CursorContext::Argument,
            _ => CursorContext::Literal,
        };
    }
    place
}

/// Returns the variables in a text.
fn variables(text: &str) -> BTreeSet<&str> {
    let tokens =
        lex(FileId(0), text).tokens.into_iter().filter(|token| token.kind == TokenKind::Identifier);
    let words = tokens.map(|token| &text[token.start as usize..token.end as usize]);
    words
        .filter(|word| {
            *word != "_" && word.starts_with(|c: char| c.is_ascii_uppercase() || c == '_')
        })
        .collect()
}

/// Returns the relations of the program with their columns.
fn relations(files: &[Arc<Document>]) -> Vec<CompletionItem> {
    let item = |(label, places): (Cow<'_, str>, Vec<_>)| CompletionItem {
        label: label.into_owned(),
        kind: Some(CompletionItemKind::Function),
        detail: signature(&places).map(str::to_string),
        ..Default::default()
    };
    names(files, Kind::Relation).into_iter().map(item).collect()
}

type Occurrences<'a> = Vec<(&'a Document, &'a Occurrence)>;

/// Returns all names of a kind with their places.
fn names(files: &[Arc<Document>], kind: Kind) -> BTreeMap<Cow<'_, str>, Occurrences<'_>> {
    let mut found: BTreeMap<Cow<'_, str>, Occurrences<'_>> = BTreeMap::new();
    for file in files {
        for one in file.syntax().names.iter().filter(|one| one.kind == kind) {
            found.entry(one.name(&file.file().text)).or_default().push((file, one));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_place_follows_from_the_tokens_before_it() {
        for (text, expected) in [
            ("", CursorContext::Item),
            ("nodes a;\nou", CursorContext::Item),
            ("output ", CursorContext::Literal),
            ("p(X)@", CursorContext::Suffix),
            ("p(X)@ne", CursorContext::Suffix),
            ("p(", CursorContext::Argument),
            ("p(sum<X; K", CursorContext::Argument),
            ("p(X) :- q", CursorContext::Literal),
            ("p(X) :- q(X), ", CursorContext::Literal),
            ("// p", CursorContext::Nowhere),
            ("// p\n", CursorContext::Item),
            ("/* p", CursorContext::Nowhere),
            ("p(\"a", CursorContext::Nowhere),
            ("p(1", CursorContext::Nowhere),
        ] {
            assert_eq!(place(text), expected, "{text}");
        }
    }
}
