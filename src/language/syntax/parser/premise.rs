//! Parses lemmas and *premises*, the `assume` declarations that restrict the network and the
//! inputs, such as `assume shared acceptor;`.

use super::{Parsed, Parser};
use crate::aspect::Aspect;
use crate::ast::{Declaration, HintLiteral, Literal, LiteralKind, Premise, Term};
use crate::token::TokenKind;

impl Parser<'_> {
    /// Whether the `assume` before the cursor starts a premise, and not a comparison of unknown
    /// constants. In `assume ring != ?shape;`, for example, `ring` is just a symbol.
    pub(super) fn at_premise(&self) -> bool {
        // No comparison starts with two words, even if the first is a misspelled keyword.
        if self.kind() == TokenKind::Identifier && self.kind_ahead(1) == TokenKind::Identifier {
            return true;
        }
        if !matches!(self.word(), "never" | "shared" | "once" | "fixed" | "ring" | "nodes") {
            return false;
        }

        // In `assume nodes -1;`, the minus is a sign. In `assume nodes - 1 > ?n;`, it subtracts.
        let touches_next = |ahead| self.token_ahead(ahead).end == self.token_ahead(ahead + 1).start;
        let is_sign = self.kind_ahead(1) == TokenKind::Minus && !touches_next(0) && touches_next(1);
        is_sign || !self.kind_ahead(1).is_operator()
    }

    /// Parses a premise after `assume`.
    pub(super) fn premise(&mut self) -> Parsed<Premise> {
        if self.accept_word("never") {
            self.forbidden_body().map(Premise::Never)
        } else if self.accept_word("shared") {
            self.relation_names().map(Premise::Shared)
        } else if self.accept_word("once") {
            self.relation_names().map(Premise::Once)
        } else if self.accept_word("fixed") {
            self.relation_names().map(Premise::Fixed)
        } else if self.accept_word("ring") {
            let help = "name the ring: `assume ring successor;`";
            self.name("the name of a relation", help).map(Premise::Ring)
        } else if self.accept_word("nodes") {
            self.node_names().map(Premise::Nodes)
        } else {
            let help = "for example, write `assume shared acceptor;`";
            Err(self.unexpected("`never`, `shared`, `once`, `fixed`, `ring` or `nodes`", help))
        }
    }

    /// Parses what follows `lemma`. With `finally`, with a group such as `notin (…)`, or with an
    /// [`Aspect`] such as `kept`, the result is a *hint*, which only proofs read.
    pub(super) fn lemma(&mut self) -> Parsed<Declaration> {
        let is_final = self.accept_word("finally");
        if !self.accept_word("never") {
            let help = "state the bad case: `lemma never won(#A), won(#B), A != B;`";
            return Err(self.unexpected("`never`", help));
        }
        if is_final {
            return self.list(Self::hint_literal).map(Declaration::FinalHint);
        }

        let mut rest_of_item = (0..).take_while(|&ahead| !self.kind_ahead(ahead).ends_item());
        if rest_of_item
            .any(|ahead| self.aspect_ahead(ahead).is_some() || self.is_group_ahead(ahead))
        {
            self.list(Self::hint_literal).map(Declaration::Hint)
        } else {
            self.forbidden_body().map(Declaration::Lemma)
        }
    }

    /// Returns the aspect that a token stands for, if an atom follows it.
    fn aspect_ahead(&self, ahead: usize) -> Option<Aspect> {
        if !self.is_call_ahead(ahead + 1) {
            return None;
        }
        let word = self.word_ahead(ahead);
        Aspect::WITH_KEYWORD.into_iter().find(|aspect| aspect.prefix().trim_end() == word)
    }

    /// Whether a token starts `notin (…)` or `forall (…)`.
    fn is_group_ahead(&self, ahead: usize) -> bool {
        let is_keyword = matches!(self.word_ahead(ahead), "forall" | "notin" | "not")
            || self.kind_ahead(ahead) == TokenKind::Bang;
        is_keyword
            && self.kind_ahead(ahead + 1) == TokenKind::LeftParen
            && !self.is_membership_ahead(ahead + 1)
    }

    /// Parses what follows `rank`.
    pub(super) fn rank(&mut self) -> Parsed<Declaration> {
        let help = "name a view that shrinks: `rank owed(C) :- kept dirty(#C);`";
        let name = self.name("the name of the rank", help)?;
        self.expect(TokenKind::LeftParen, "`(`", help)?;
        let mut columns = Vec::new();
        if self.kind() != TokenKind::RightParen {
            columns = self.list(|parser| parser.term("a variable", help))?;
        }
        self.expect(TokenKind::RightParen, "`,` or `)`", help)?;

        if !self.kind().is_arrow() {
            return Err(self.unexpected("`:-`", help));
        }
        self.advance();
        Ok(Declaration::Rank(name, columns, self.list(Self::hint_literal)?))
    }

    /// Comments stay pending, so that the enclosing item takes them.
    fn hint_literal(&mut self) -> Parsed<HintLiteral> {
        if !self.is_group_ahead(0) {
            return self.simple_hint_literal();
        }

        let is_forall = self.word() == "forall";
        let help =
            "write `notin (kept p(#A, X), X > 1)` or `forall (peer(#A, B) => kept p(#B, _))`";
        let start = self.advance().span(self.file);
        self.advance();
        self.enter_nesting(start)?;
        let body = self.list(Self::hint_literal)?;
        let literal = if is_forall {
            self.expect(TokenKind::Implies, "`,` or `=>`", help)?;
            HintLiteral::Forall(body, self.list(Self::hint_literal)?)
        } else {
            HintLiteral::Not(body)
        };
        self.expect(TokenKind::RightParen, "`,` or `)`", help)?;
        self.nesting -= 1;
        Ok(literal)
    }

    /// Parses a literal such as `notin flying m(#A) from S at T`.
    fn simple_hint_literal(&mut self) -> Parsed<HintLiteral> {
        let start = self.span();
        let is_negated = self.at_negation();
        let aspect = if is_negated { self.aspect_ahead(1) } else { self.aspect_ahead(0) };
        let Some(aspect) = aspect else {
            let literal = self.leaving_comments(Self::literal_without_comments)?;
            return Ok(HintLiteral::Simple(Aspect::Plain, Box::new(literal), [None, None]));
        };

        // Skip the negation and the aspect.
        if is_negated {
            self.advance();
        }
        self.advance();

        let atom = self.atom()?;
        let kind =
            if is_negated { LiteralKind::Negative(atom) } else { LiteralKind::Positive(atom) };
        let sender = self.optional_term_after("from")?;
        let send_time = self.optional_term_after("at")?;
        let literal = Literal { kind, span: start.to(self.previous_span()), leading: Vec::new() };
        Ok(HintLiteral::Simple(aspect, Box::new(literal), [sender, send_time]))
    }

    fn optional_term_after(&mut self, keyword: &str) -> Parsed<Option<Term>> {
        if !self.accept_word(keyword) {
            return Ok(None);
        }
        self.term("a variable", "for example, write `flying grant(#C) from S at T`").map(Some)
    }

    /// Parses the body after `never`.
    fn forbidden_body(&mut self) -> Parsed<Vec<Literal>> {
        if self.at_end_mark() {
            let help = "write atoms and comparisons, as in the body of a rule";
            return Err(self.unexpected("a literal after `never`", help));
        }
        // A declaration is printed on one line, so its comments are left for the item to take.
        let (mut body, _) = self.leaving_comments(Self::body)?;
        for literal in &mut body {
            literal.leading.clear();
        }
        Ok(body)
    }
}
