//! Suggests names and keywords at a position. It only needs the tokens before the position, so it
//! works in items (rules, facts and declarations) that are not complete.

use crate::document::TextDocument;
use crate::hover::signature;
use crate::names::NameKind;
use crate::navigation::Reference;
use lsp_types::{CompletionItem, CompletionItemKind};
use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use watershed::syntax::aggregate::AggregateFunction;
use watershed::syntax::constant::quote;
use watershed::syntax::lexer::lex;
use watershed::syntax::parser::ITEM_KEYWORDS;
use watershed::syntax::source::FileId;
use watershed::syntax::token::TokenKind;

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
pub(crate) fn items(
    files: &[Arc<TextDocument>],
    document: &TextDocument,
    offset: usize,
) -> Vec<CompletionItem> {
    let text = &document.file().text;
    // The item under the cursor may not parse, so it is taken to reach from the previous item to
    // the next `;`.
    let items = &document.syntax().items;
    let earlier = &items[..items.partition_point(|item| item.end <= offset)];
    let start = earlier.last().map_or(0, |item| item.end);
    let end = text[offset..].find(';').map_or(text.len(), |length| offset + length);
    let variables = suggest(CompletionItemKind::Variable, variables(&text[start..end]));

    let keywords = |words: &[&str]| suggest(CompletionItemKind::Keyword, words);
    match context_after(&text[start..offset]) {
        CursorContext::Nowhere => Vec::new(),
        CursorContext::Suffix => keywords(&["next", "async"]),
        CursorContext::Item => [keywords(&ITEM_KEYWORDS), relations(files)].concat(),
        CursorContext::Literal => {
            let functions =
                suggest(CompletionItemKind::Function, watershed::syntax::ast::BUILT_IN_FUNCTIONS);
            [
                relations(files),
                keywords(&["notin", "exact", "forall", "self"]),
                functions,
                variables,
            ]
            .concat()
        }
        CursorContext::Argument => {
            let symbols = names(files, NameKind::Symbol).into_keys().map(|name| quote(&name));
            let aggregates = AggregateFunction::ALL.map(|function| function.name());
            [
                variables,
                keywords(&["self"]),
                suggest(CompletionItemKind::Constant, symbols),
                suggest(CompletionItemKind::Function, aggregates),
            ]
            .concat()
        }
    }
}

fn suggest(
    kind: CompletionItemKind,
    labels: impl IntoIterator<Item = impl ToString>,
) -> Vec<CompletionItem> {
    labels
        .into_iter()
        .map(|label| CompletionItem {
            label: label.to_string(),
            kind: Some(kind),
            ..Default::default()
        })
        .collect()
}

/// Returns what can stand after `text`, which starts between two items. The name that is being
/// typed does not count.
fn context_after(text: &str) -> CursorContext {
    let lexed = lex(FileId(0), text);
    let in_comment = lexed.comments.last().is_some_and(|(_, comment)| {
        comment.ends_line() && !text[comment.span.start as usize..].contains('\n')
    });
    if in_comment {
        return CursorContext::Nowhere;
    }

    // The last token only marks the end of the text.
    let mut tokens = &lexed.tokens[..lexed.tokens.len() - 1];
    let typed = tokens.last().filter(|token| token.end as usize == text.len());
    match typed.map(|token| token.kind) {
        Some(TokenKind::Reported | TokenKind::String | TokenKind::Integer) => {
            return CursorContext::Nowhere;
        }
        Some(TokenKind::Identifier | TokenKind::Unknown) => tokens = &tokens[..tokens.len() - 1],
        _ => {}
    }

    // For each open parenthesis or brace, whether it contains literals instead of arguments.
    let mut has_literals = Vec::new();
    let mut braces = 0;
    let mut context = CursorContext::Item;
    for token in tokens {
        let word = &text[token.start as usize..token.end as usize];
        let follows_forall = || text[..token.start as usize].trim_end().ends_with("forall");
        match token.kind {
            TokenKind::LeftParen => has_literals.push(follows_forall()),
            TokenKind::LeftBrace => {
                has_literals.push(false);
                braces += 1;
            }
            TokenKind::RightParen => {
                has_literals.pop();
            }
            TokenKind::RightBrace if braces > 0 => {
                has_literals.pop();
                braces -= 1;
            }
            TokenKind::Identifier if braces > 0 && word == "for" => {
                has_literals.pop();
                has_literals.push(true);
            }
            _ => {}
        }
        let is_argument = has_literals.last() == Some(&false);
        context = match token.kind {
            TokenKind::Semicolon | TokenKind::Dot if !is_argument => CursorContext::Item,
            TokenKind::At => CursorContext::Suffix,
            _ if is_argument => CursorContext::Argument,
            _ => CursorContext::Literal,
        };
    }
    context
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
fn relations(files: &[Arc<TextDocument>]) -> Vec<CompletionItem> {
    let item = |(label, references): (Cow<'_, str>, Vec<_>)| CompletionItem {
        label: label.into_owned(),
        kind: Some(CompletionItemKind::Function),
        detail: signature(&references).map(str::to_string),
        ..Default::default()
    };
    names(files, NameKind::Relation).into_iter().map(item).collect()
}

/// Returns all names of a kind with their references.
fn names(
    files: &[Arc<TextDocument>],
    kind: NameKind,
) -> BTreeMap<Cow<'_, str>, Vec<Reference<'_>>> {
    let mut by_name: BTreeMap<Cow<'_, str>, Vec<Reference<'_>>> = BTreeMap::new();
    for file in files {
        for occurrence in file.syntax().names.iter().filter(|occurrence| occurrence.kind == kind) {
            by_name
                .entry(occurrence.name(&file.file().text))
                .or_default()
                .push(Reference { document: file, occurrence });
        }
    }
    by_name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_context_follows_from_the_tokens_before_it() {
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
            assert_eq!(context_after(text), expected, "{text}");
        }
    }
}
