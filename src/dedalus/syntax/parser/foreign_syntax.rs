//! Recognizes the syntax of other languages, and suggests how to write the same in Dedalus.

use super::item::DECLARATIONS;
use super::{Parser, atom};
use crate::syntax::ast::ItemKind;
use crate::syntax::token::TokenKind;

const COMMENT: &str = "a comment starts with `//`, or is between `/*` and `*/`";
const AGGREGATE: &str = "an aggregate is written with angle brackets: `count<X>`";
const NEGATION: &str = "negation is written `notin p(X)`, in one word";
const EQUATION: &str = "an equation is written `Y == X + 1`";
const AT_MOST: &str = "`at most` is written `<=` and `at least` `>=`";
const ARROW: &str = "the arrow of a rule is `:-`: `p(X) :- q(X);`";
const CONJUNCTION: &str =
    "the literals of a body are separated by `,`; for `or`, write a rule for each case";
const NAMES: &str = "the names are separated by `,` and the declaration ends with `;`";
const UNEQUAL: &str = "inequality is written `X != Y`";
const ONLY_NAME: &str =
    "write only a name after `never`, such as `bad`, and define it with a rule: `bad() :- …;`";
const NOT_MEMBER: &str = "`notin` goes before an atom; to exclude values, write `X != a, X != b`";
pub(super) const INVARIANT: &str =
    "state an invariant by naming its violation: `never bad; bad() :- …;`";

impl Parser<'_> {
    /// Returns a suggestion if the text at the cursor is syntax of another language.
    pub(super) fn habit(&self) -> Option<&'static str> {
        let before = self.text_of(self.previous());
        let rest = &self.text[self.token().start as usize..];
        let follows_variable = before.starts_with(char::is_uppercase);
        match self.kind() {
            TokenKind::LeftParen if self.at > 0 && atom::aggregate_function(before).is_some() => {
                Some(AGGREGATE)
            }
            TokenKind::Equal if before == "/" => Some(UNEQUAL),
            TokenKind::Hash if follows_variable && rest.starts_with("# ") => Some(UNEQUAL),
            TokenKind::Identifier if follows_variable && rest.starts_with("notin {") => {
                Some(NOT_MEMBER)
            }
            TokenKind::LeftParen
                if self.at > 1 && self.text_of(self.tokens[self.at - 2]) == "never" =>
            {
                Some(ONLY_NAME)
            }
            TokenKind::Bar => Some(CONJUNCTION),
            TokenKind::Identifier if before == "not" && self.word() == "in" => Some(NEGATION),
            TokenKind::Colon if rest.starts_with(":=") => Some(EQUATION),
            TokenKind::Less | TokenKind::Greater if before == "=" => Some(AT_MOST),
            TokenKind::Implies if self.nesting == 0 => Some(AT_MOST),
            _ => None,
        }
    }

    /// Like [`Parser::habit`], but at the start of an item.
    pub(super) fn habit_at_item(&self) -> Option<&'static str> {
        let dashes = self.kind() == TokenKind::Minus && self.kind_ahead(1) == TokenKind::Minus;
        (dashes || matches!(self.kind(), TokenKind::Hash | TokenKind::Percent)).then_some(COMMENT)
    }

    /// Like [`Parser::habit`], but at the end of an item.
    pub(super) fn habit_at_end(&self, kind: &ItemKind) -> Option<&'static str> {
        let arrow = matches!(
            self.kind(),
            TokenKind::Colon
                | TokenKind::Equal
                | TokenKind::LessEqual
                | TokenKind::Minus
                | TokenKind::Less
        );
        match kind {
            ItemKind::Fact(_) if arrow || self.word() == "if" => Some(ARROW),
            ItemKind::Rule(_) if matches!(self.word(), "and" | "or") => Some(CONJUNCTION),
            ItemKind::Declaration(_) if self.kind() == TokenKind::Identifier => Some(NAMES),
            _ => None,
        }
    }
}

/// Finds the declaration keyword that a word resembles. Case, a final `s` and one missing or
/// additional letter are ignored.
pub(super) fn declaration_like(word: &str) -> Option<&'static str> {
    let stem = |word: &str| word.to_ascii_lowercase().trim_end_matches('s').to_string();
    let lacks_one = |short: &str, long: &str| {
        let without = |(at, c): (usize, char)| [&long[..at], &long[at + c.len_utf8()..]].concat();
        long.len() == short.len() + 1 && long.char_indices().any(|letter| without(letter) == short)
    };
    let exact = DECLARATIONS.into_iter().find(|known| stem(known) == stem(word));
    let near = |known: &&str| word.len() > 3 && (lacks_one(word, known) || lacks_one(known, word));
    exact.or_else(|| DECLARATIONS.into_iter().find(near))
}
