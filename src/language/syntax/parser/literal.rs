//! Parses the body of a rule. Its literals are atoms, `in`, the negations of these,
//! comparisons and `forall`.
//!
//! Since no word is reserved, much of this file is lookahead that tells keywords and function calls
//! from atoms.

use super::atom::is_variable;
use super::{Parsed, Parser};
use crate::ast::BUILT_IN_FUNCTIONS;
use crate::ast::{Atom, Comment, Comparator, ExprKind, Literal, LiteralKind, Name};
use crate::diagnostic::{Diagnostic, codes};
use crate::token::TokenKind;

const NEGATION_HELP: &str = "write `notin p(X)` or `notin X in S`; to negate a comparison, write \
    `X != Y`, or `difference(S, T) != {}` for \"not a subset\"";
const FORALL_HELP: &str =
    "write what to range over, and what must hold for it: `forall (peer(M) => acked(M))`";

impl Parser<'_> {
    /// Parses the literals after an arrow. Also returns the comments between the last literal and
    /// the end mark.
    pub(super) fn body(&mut self) -> Parsed<(Vec<Literal>, Vec<Comment>)> {
        if self.kind().ends_item() {
            let help = "a fact has no body: remove the arrow";
            return Err(self.unexpected_with_code(
                codes::EMPTY_BODY,
                "a literal after the arrow",
                help,
            ));
        }

        let mut body = Vec::new();
        loop {
            body.push(self.literal()?);
            if self.accept(TokenKind::Comma) {
                if self.at_end_mark() {
                    return Err(
                        self.unexpected("a literal after `,`", "remove the last `,` of the body")
                    );
                }
            } else if self.at_another_literal() {
                self.report_missing_comma();
            } else {
                break;
            }
        }
        Ok((body, self.take_comments()))
    }

    /// Whether the body seems to go on at the cursor, although there is no comma.
    fn at_another_literal(&self) -> bool {
        self.at_negation() || (self.is_call_ahead(0) && !self.atom_starts_item())
    }

    fn report_missing_comma(&mut self) {
        let message = format!("expected `,` between two literals, found {}", self.describe_token());
        self.report(
            Diagnostic::at(codes::MISSING_COMMA, self.previous_span(), message, "expected `,`")
                .help("the literals of a body are separated by `,`; an item ends with `;`"),
        );
    }

    /// Whether the atom at the cursor belongs to the next item, judging by the layout or by an
    /// arrow after it.
    fn atom_starts_item(&self) -> bool {
        if self.layout_starts_item() {
            return true;
        }
        let Some(mut length) = self.call_length(&[TokenKind::Semicolon, TokenKind::Dot]) else {
            return false;
        };
        if self.kind_ahead(length) == TokenKind::At {
            // A suffix such as `@next` has two tokens.
            length += 2;
        }
        self.kind_ahead(length).is_arrow()
    }

    /// Whether the cursor is at `name(…)` followed by an operator, which cannot be an atom.
    pub(super) fn at_call_before_operator(&self) -> bool {
        let length = self.call_length(&[TokenKind::Semicolon]);
        length.is_some_and(|length| {
            self.kind_ahead(length).is_operator() || self.word_ahead(length) == "in"
        })
    }

    /// Counts the tokens of `name(…)` at the cursor. Returns `None` if no `(` follows the name, or
    /// if it is still open at one of `terminators` or at the end of the file.
    fn call_length(&self, terminators: &[TokenKind]) -> Option<usize> {
        if self.kind_ahead(1) != TokenKind::LeftParen {
            return None;
        }
        let mut depth = 1usize;
        let mut length = 2;
        while depth > 0 {
            match self.kind_ahead(length) {
                TokenKind::LeftParen => depth += 1,
                TokenKind::RightParen => depth -= 1,
                TokenKind::End => return None,
                kind if terminators.contains(&kind) => return None,
                _ => {}
            }
            length += 1;
        }
        Some(length)
    }

    fn literal(&mut self) -> Parsed<Literal> {
        let leading = self.take_comments();
        let start = self.span();
        let kind = if self.at_negation() {
            self.advance();
            self.negated_literal()?
        } else if self.at_forall() {
            self.forall()?
        } else if self.at_exact() {
            self.advance();
            LiteralKind::Positive(Atom { exact: true, ..self.atom()? })
        } else if self.at_atom() {
            self.positive_atom()?
        } else {
            self.comparison()?
        };
        Ok(Literal { kind, span: start.to(self.previous_span()), leading })
    }

    /// Parses a literal and discards its comments. Inside [`Parser::leaving_comments`], they stay
    /// pending instead.
    pub(super) fn literal_without_comments(&mut self) -> Parsed<Literal> {
        Ok(Literal { leading: Vec::new(), ..self.literal()? })
    }

    pub(super) fn at_negation(&self) -> bool {
        match self.word() {
            "notin" | "not" => {
                self.kind_ahead(1) == TokenKind::Identifier
                    || self.is_membership_ahead(1)
                    || self.is_enclosed_membership_ahead(1)
            }
            _ => self.kind() == TokenKind::Bang,
        }
    }

    /// Whether the cursor is at `exact r(…)`. In `exact(X)`, the word names a relation.
    fn at_exact(&self) -> bool {
        self.word() == "exact" && self.is_call_ahead(1)
    }

    /// Whether the cursor is at an atom. `size(S)` alone is one, but `size(S) > 1` calls a
    /// function.
    fn at_atom(&self) -> bool {
        self.is_call_ahead(0) && !(self.is_function(self.word()) && self.at_call_before_operator())
    }

    /// Whether `name` is a built-in function, or one that this file declares.
    pub(super) fn is_function(&self, name: &str) -> bool {
        BUILT_IN_FUNCTIONS.contains(&name) || self.functions.contains(name)
    }

    /// Whether the cursor is at a quantifier. `forall` is the name of a relation in `forall(X)`,
    /// and a symbol in `forall == X`.
    fn at_forall(&self) -> bool {
        if self.word() != "forall" {
            return false;
        }
        if self.kind_ahead(1) != TokenKind::LeftParen {
            // `forall peer(M)` is a quantifier that lacks its parentheses.
            return self.kind_ahead(1) == TokenKind::Identifier && self.word_ahead(1) != "in";
        }

        // Look for something that the arguments of an atom cannot contain: `=>` or another atom.
        let mut depth = 1usize;
        let mut ahead = 2;
        while depth > 0 && !self.kind_ahead(ahead).ends_item() {
            if self.is_call_ahead(ahead) && !self.is_function(self.word_ahead(ahead)) {
                return true;
            }
            match self.kind_ahead(ahead) {
                TokenKind::Implies => return true,
                TokenKind::LeftParen => depth += 1,
                TokenKind::RightParen => depth -= 1,
                _ => {}
            }
            ahead += 1;
        }
        false
    }

    /// Parses `forall (… => …)`. It is printed on one line, so the comments inside it are left for
    /// the next literal or the end of the rule.
    fn forall(&mut self) -> Parsed<LiteralKind> {
        let start = self.advance().span(self.file);
        self.enter_nesting(start)?;
        let forall = self.leaving_comments(Self::implication)?;
        self.nesting -= 1;
        Ok(forall)
    }

    /// Parses the `(… => …)` of a `forall`.
    fn implication(&mut self) -> Parsed<LiteralKind> {
        self.expect(TokenKind::LeftParen, "`(`", FORALL_HELP)?;
        let left = self.list(Self::literal_without_comments)?;
        self.expect(TokenKind::Implies, "`,` or `=>`", FORALL_HELP)?;
        let right = self.list(Self::literal_without_comments)?;
        self.expect(TokenKind::RightParen, "`,` or `)`", FORALL_HELP)?;
        Ok(LiteralKind::Forall(left, right))
    }

    /// Parses the atom or the `in` after a negation, or explains why what follows cannot be
    /// negated.
    fn negated_literal(&mut self) -> Parsed<LiteralKind> {
        let help = if self.at_forall() {
            "`forall` cannot be negated: ask for a counterexample, such as \
             `peer(M), notin acked(M)`"
        } else if self.is_membership_ahead(0) {
            let element = self.expression()?;
            if !self.accept_word("in") {
                return Err(self.unexpected("`in`", NEGATION_HELP));
            }
            return Ok(LiteralKind::NonMember(element, self.expression()?));
        } else if self.is_enclosed_membership_ahead(0) {
            self.advance();
            let literal = self.negated_literal()?;
            self.expect(TokenKind::RightParen, "`)`", NEGATION_HELP)?;
            return Ok(literal);
        } else if !self.at_intended_atom() {
            NEGATION_HELP
        } else {
            return self.atom().map(LiteralKind::Negative);
        };
        Err(self.unexpected_with_code(codes::NEGATED_NO_ATOM, "an atom after the negation", help))
    }

    /// Whether a literal such as `X in S` or `(X, Y) in S` starts `start` tokens after the cursor.
    pub(super) fn is_membership_ahead(&self, start: usize) -> bool {
        use TokenKind::*;
        let mut depth = 0usize;
        for ahead in start.. {
            match self.kind_ahead(ahead) {
                LeftParen | LeftBrace => depth += 1,
                RightParen | RightBrace if depth > 0 => depth -= 1,
                Semicolon | Dot | End => break,
                _ if depth > 0 => {}
                Identifier if ahead > start && self.word_ahead(ahead) == "in" => return true,
                Plus | Minus | Star | Slash | Percent | Bar | Ampersand | DoubleDot => {}
                Identifier | Integer | String => {}
                _ => break,
            }
        }
        false
    }

    /// Like [`Self::is_membership_ahead`], for `(X in S)`.
    fn is_enclosed_membership_ahead(&self, start: usize) -> bool {
        self.kind_ahead(start) == TokenKind::LeftParen && self.is_membership_ahead(start + 1)
    }

    /// Whether the text at the cursor is meant as an atom, even if it lacks its parentheses, as in
    /// `notin done;`.
    fn at_intended_atom(&self) -> bool {
        if self.kind() != TokenKind::Identifier {
            return false;
        }
        match self.kind_ahead(1) {
            TokenKind::LeftParen | TokenKind::Reported => true,
            next if next == TokenKind::Comma || next.ends_item() => !is_variable(self.word()),
            _ => false,
        }
    }

    fn positive_atom(&mut self) -> Parsed<LiteralKind> {
        let atom = self.atom()?;
        if self.peek_comparator().is_some() || self.peek_operator().is_some() {
            let help =
                "a relation has no value: compare the variables in its columns: `p(X), X > 1`";
            return Err(self.unexpected("`,` or `;` after an atom", help));
        }
        Ok(LiteralKind::Positive(atom))
    }

    /// Parses a literal that starts with an expression: a comparison, or `X in S`.
    fn comparison(&mut self) -> Parsed<LiteralKind> {
        let first_token = self.token();
        let left = self.expression()?;
        if self.accept_word("in") {
            return Ok(LiteralKind::Member(left, self.expression()?));
        }

        let Some(comparator) = self.peek_comparator() else {
            // A lone word, as in `p() :- ready;`, is probably an atom without its parentheses.
            let is_symbol = matches!(&left.kind, ExprKind::Term(term) if term.symbol().is_some());
            if is_symbol && first_token.kind == TokenKind::Identifier {
                let name = Name { text: self.text_of(first_token).to_string(), span: left.span };
                return Err(self.report_missing_parentheses(&name));
            }
            let help = "a literal is an atom, a negated atom or a comparison";
            return Err(self.unexpected("a comparison", help));
        };
        self.skip_comparator();

        let right = self.expression()?;
        if self.peek_comparator().is_some() {
            let help = "write two comparisons: `X < Y, Y < Z`; aggregates can only be in heads";
            return Err(self.unexpected("`,` or `;` after a comparison", help));
        }
        Ok(LiteralKind::Comparison(left, comparator, right))
    }

    /// Moves past a comparison operator. In `X <-5`, only the `<` is the operator.
    pub(super) fn skip_comparator(&mut self) {
        if self.kind() == TokenKind::LeftArrow {
            self.split_arrow();
        } else {
            self.advance();
        }
    }

    pub(super) fn peek_comparator(&self) -> Option<Comparator> {
        match self.kind() {
            TokenKind::Equal => Some(Comparator::Eq),
            TokenKind::NotEqual => Some(Comparator::Ne),
            TokenKind::Less | TokenKind::LeftArrow => Some(Comparator::Lt),
            TokenKind::LessEqual => Some(Comparator::Le),
            TokenKind::Greater => Some(Comparator::Gt),
            TokenKind::GreaterEqual => Some(Comparator::Ge),
            _ => None,
        }
    }
}
