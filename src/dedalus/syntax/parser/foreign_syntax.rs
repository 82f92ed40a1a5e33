//! Recognizes the syntax of other languages, and suggests how to write the same in Dedalus.

use super::item::ITEM_KEYWORDS;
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
    pub(super) fn foreign_syntax_help(&self) -> Option<&'static str> {
        let previous = self.text_of(self.previous());
        let rest = &self.text[self.token().start as usize..];
        let follows_variable = previous.starts_with(char::is_uppercase);
        let follows_aggregate = self.cursor > 0 && atom::aggregate_function(previous).is_some();
        let follows_invariant_name =
            self.cursor > 1 && self.text_of(self.tokens[self.cursor - 2]) == "never";

        let help = match self.kind() {
            // `count(X)`
            TokenKind::LeftParen if follows_aggregate => AGGREGATE,
            // `never bad(X)`
            TokenKind::LeftParen if follows_invariant_name => ONLY_NAME,
            // `X /= Y` and `X # Y`
            TokenKind::Equal if previous == "/" => UNEQUAL,
            TokenKind::Hash if follows_variable && rest.starts_with("# ") => UNEQUAL,
            // `X notin {a, b}`
            TokenKind::Identifier if follows_variable && rest.starts_with("notin {") => NOT_MEMBER,
            // `not in p(X)`
            TokenKind::Identifier if previous == "not" && self.word() == "in" => NEGATION,
            // `p(X) | q(X)`
            TokenKind::Bar => CONJUNCTION,
            // `Y := X + 1`
            TokenKind::Colon if rest.starts_with(":=") => EQUATION,
            // `X =< Y`, and `X => Y` outside a `forall`
            TokenKind::Less | TokenKind::Greater if previous == "=" => AT_MOST,
            TokenKind::Implies if self.nesting == 0 => AT_MOST,
            _ => return None,
        };
        Some(help)
    }

    /// Like [`Parser::foreign_syntax_help`], but at the start of an item.
    pub(super) fn foreign_syntax_help_at_item(&self) -> Option<&'static str> {
        match self.kind() {
            TokenKind::Hash | TokenKind::Percent => Some(COMMENT),
            TokenKind::Minus if self.kind_ahead(1) == TokenKind::Minus => Some(COMMENT),
            _ => None,
        }
    }

    /// Like [`Parser::foreign_syntax_help`], but at the end of an item.
    pub(super) fn foreign_syntax_help_at_end(&self, kind: &ItemKind) -> Option<&'static str> {
        let resembles_arrow = matches!(
            self.kind(),
            TokenKind::Colon
                | TokenKind::Equal
                | TokenKind::LessEqual
                | TokenKind::Minus
                | TokenKind::Less
        );
        match kind {
            ItemKind::Fact(_) if resembles_arrow || self.word() == "if" => Some(ARROW),
            ItemKind::Rule(_) if matches!(self.word(), "and" | "or") => Some(CONJUNCTION),
            ItemKind::Declaration(_) if self.kind() == TokenKind::Identifier => Some(NAMES),
            _ => None,
        }
    }
}

/// Finds the declaration keyword that a word resembles. Case, a final `s` and one missing or
/// additional letter are ignored.
pub(super) fn similar_keyword(word: &str) -> Option<&'static str> {
    /// Shorter words resemble a keyword too easily by accident.
    const MIN_TYPO_LENGTH: usize = 4;

    let stem = |word: &str| word.to_ascii_lowercase().trim_end_matches('s').to_string();
    if let Some(keyword) = ITEM_KEYWORDS.into_iter().find(|keyword| stem(keyword) == stem(word)) {
        return Some(keyword);
    }
    if word.len() < MIN_TYPO_LENGTH {
        return None;
    }
    ITEM_KEYWORDS.into_iter().find(|keyword| {
        word.len().abs_diff(keyword.len()) == 1 && strsim::levenshtein(word, keyword) == 1
    })
}
