//! Recognizes the syntax of other languages, and suggests how to write the same in Dedalus.

use super::item::ITEM_KEYWORDS;
use super::{Parser, atom};
use crate::ast::{Declaration, ItemKind};
use crate::constant::OWN_NODE;
use crate::lexer::clip;
use crate::token::{Token, TokenKind};
use itertools::Itertools;

const COMMENT: &str = "a comment starts with `//`, or is between `/*` and `*/`";
const AGGREGATE: &str = "an aggregate is written with angle brackets: `count<X>`";
const NEGATION: &str = "negation is written `notin p(X)`, in one word";
const EQUATION: &str = "an equation is written `Y == X + 1`";
const AT_MOST: &str = "`at most` is written `<=` and `at least` `>=`";
const ARROW: &str = "the arrow of a rule is `:-`: `p(X) :- q(X);`";
const CONJUNCTION: &str = "the literals of a body are separated by `,`";
const DISJUNCTION: &str =
    "for `or`, write a rule with the same head for each case: `p() :- a(); p() :- b();`";
const CONDITIONAL: &str = "there is no `if`, so write a rule for each case: \
    `p(1) :- n(N), N > 0; p(0) :- n(N), N <= 0;`";
const ONE_HEAD: &str =
    "a rule has one head, so write a rule for each: `a(X) :- go(X); b(X) :- go(X);`";
const NO_TYPES: &str = "columns have only names, as in `table job(id -> state);`, and their \
    kinds are inferred; a column that merges is declared with `lattice`";
const COUNT_IN_BODY: &str = "count in the head of another rule, `votes(count<V>) :- vote(V);`, \
    or write `size({V for vote(V)})`";
const NAMES: &str = "the names are separated by `,` and the declaration ends with `;`";
const ONLY_NAMES: &str =
    "declare only the name, and write any rule separately: `history ran; ran(J) :- run(J);`";
const ONE_ROLE: &str = "`among` takes one role; for other nodes, write \
    `finally never apart() :- log(#a, X), notin log(#b, X);` and its mirror image";
pub(super) const ONE_VALUE: &str = "a `const` is a symbol, or an integer such as `n / 2 + 1`; \
    for a set, write a rule such as `job(J) :- J in 1..n;`";
const UNEQUAL: &str = "inequality is written `X != Y`";
const NOT_MEMBER: &str = "`notin` goes before the element: `notin X in S`";
pub(super) const INVARIANT: &str =
    "state an invariant by naming its violation: `never bad() :- …;`";

impl Parser<'_> {
    /// Returns a suggestion if the item at the cursor has syntax of another language.
    pub(super) fn foreign_syntax_help(&self) -> Option<String> {
        let help = self.help_for_item().or_else(|| self.help_for_token());
        help.map(str::to_string).or_else(|| self.help_for_index())
    }

    /// Recognizes the constructs that go wrong at different tokens, depending on their operands.
    fn help_for_item(&self) -> Option<&'static str> {
        /// Keeps parsing linear, even if many items in a row lack their end marks.
        const MAX_TOKENS: usize = 200;

        let start = self.item_start.max(self.cursor.saturating_sub(MAX_TOKENS));
        let rest = (0..MAX_TOKENS).take_while(|&ahead| !self.kind_ahead(ahead).ends_item());
        let item = &self.tokens[start..self.cursor + rest.count()];
        let arrow = item.iter().position(|token| token.kind.is_arrow());
        let (head, body) = item.split_at(arrow.unwrap_or(item.len()));
        let has_word = |tokens: &[Token], word| tokens.iter().any(|&it| self.text_of(it) == word);

        let is_or = |(before, token): (&Token, &Token)| {
            let is_infix = !before.kind.is_operator()
                && !before.kind.is_arrow()
                && !matches!(before.kind, TokenKind::Comma | TokenKind::LeftParen);
            token.kind == TokenKind::DoubleBar || (is_infix && self.text_of(*token) == "or")
        };
        let is_in_head = self.cursor < start + head.len();
        let follows_atom = self.previous().kind == TokenKind::RightParen
            || self.tokens[self.cursor.saturating_sub(2)].kind == TokenKind::At;
        let declares_columns = item
            .first()
            .is_some_and(|&it| matches!(self.text_of(it), "table" | "message" | "input"));

        if item.iter().tuple_windows().any(is_or) {
            Some(DISJUNCTION)
        } else if has_word(body, "if") || (has_word(head, "if") && has_word(item, "else")) {
            Some(CONDITIONAL)
        } else if arrow.is_some() && is_in_head && follows_atom && self.kind() == TokenKind::Comma {
            Some(ONE_HEAD)
        } else if arrow.is_none() && declares_columns && self.kind() == TokenKind::Colon {
            Some(NO_TYPES)
        } else if !is_in_head && self.is_in_count(body) {
            Some(COUNT_IN_BODY)
        } else {
            None
        }
    }

    /// Whether the cursor is inside `count(…)` or `count<…>` in a body, or directly after it.
    fn is_in_count(&self, body: &[Token]) -> bool {
        let mut depth = 0usize;
        for &token in body.iter().rev().skip_while(|token| token.start >= self.token().start) {
            match token.kind {
                TokenKind::RightParen => depth += 1,
                TokenKind::LeftParen => depth = depth.saturating_sub(1),
                TokenKind::Comma if depth == 0 => return false,
                _ if depth == 0 && self.text_of(token) == "count" => return true,
                _ => {}
            }
        }
        false
    }

    /// Explains `server[1]` and `M[K]`.
    fn help_for_index(&self) -> Option<String> {
        if self.kind() != TokenKind::LeftBracket || self.previous().kind != TokenKind::Identifier {
            return None;
        }
        let name = self.text_of(self.previous());
        Some(if atom::is_variable(name) {
            format!("look up a key of a map with `at({name}, Key)`")
        } else if self.kind_ahead(1) == TokenKind::Integer {
            format!(
                "the nodes of a role are named without brackets, as in `{name}{}`; \
                 `{name}(N)` ranges over all of them",
                clip(self.word_ahead(1))
            )
        } else {
            format!("read a row with an atom, such as `{name}(#Node, Key, Value)`")
        })
    }

    fn help_for_token(&self) -> Option<&'static str> {
        let previous = self.text_of(self.previous());
        let rest = &self.text[self.token().start as usize..];
        let follows_variable = previous.starts_with(char::is_uppercase);
        let follows_value = follows_variable || previous == OWN_NODE;
        let follows_aggregate = self.cursor > 0 && atom::aggregate_function(previous).is_some();

        let help = match self.kind() {
            // `count(X)`
            TokenKind::LeftParen if follows_aggregate => AGGREGATE,
            // `X /= Y` and `X # Y`
            TokenKind::Equal if previous == "/" => UNEQUAL,
            TokenKind::Hash if follows_variable && rest.starts_with("# ") => UNEQUAL,
            // `X notin S` and `X not in S`
            TokenKind::Identifier if follows_value && matches!(self.word(), "notin" | "not") => {
                NOT_MEMBER
            }
            // `not in p(X)`
            TokenKind::Identifier if previous == "not" && self.word() == "in" => NEGATION,
            // `p(X) | q(X)` and `p(X) & q(X)`
            TokenKind::Bar => DISJUNCTION,
            TokenKind::Ampersand => CONJUNCTION,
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
            ItemKind::Rule(_) if self.word() == "and" => Some(CONJUNCTION),
            ItemKind::Declaration(Declaration::Property(..)) if self.kind().is_arrow() => {
                Some("the head of a rule needs its parentheses: `never bad() :- …;`")
            }
            ItemKind::Declaration(Declaration::Converge(..)) if self.kind() == TokenKind::Comma => {
                Some(ONE_ROLE)
            }
            ItemKind::Declaration(_) => match self.kind() {
                TokenKind::Identifier => Some(NAMES),
                TokenKind::Comma => Some("write a separate declaration for each"),
                TokenKind::LeftParen => Some(ONLY_NAMES),
                _ => None,
            },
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
