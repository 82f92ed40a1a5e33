//! Parses assumptions about instances, and lemmas.

use super::{Parsed, Parser};
use crate::syntax::aspect::Aspect;
use crate::syntax::ast::{Declaration, Literal, LiteralKind, Premise, Term};
use crate::syntax::token::TokenKind;

impl Parser<'_> {
    fn next_word(&self) -> &str {
        self.text_of(self.tokens[(self.at + 1).min(self.tokens.len() - 1)])
    }

    /// Whether the `assume` at the cursor is about instances. Before an operator, its second word
    /// is a symbol.
    pub(super) fn starts_premise(&self) -> bool {
        let is_word = |ahead| self.kind_ahead(ahead) == TokenKind::Identifier;
        // In `assume nodes -1;`, the minus is a sign. In `assume nodes - 1 > ?n;`, it subtracts.
        let touches = |ahead: usize| {
            self.tokens[self.at + ahead].end == self.tokens[self.at + ahead + 1].start
        };
        let is_sign = self.kind_ahead(2) == TokenKind::Minus && !touches(1) && touches(2);
        let is_operator = self.kind_ahead(2).is_operator() && !is_sign;
        ["never", "shared", "once", "ring", "nodes"].contains(&self.next_word()) && !is_operator
            || is_word(1) && is_word(2)
    }

    pub(super) fn premise(&mut self) -> Parsed<Declaration> {
        self.advance();
        let premise = match self.word() {
            "never" => Premise::Never(self.forbidden()?),
            "shared" => Premise::Shared(self.names()?),
            "once" => Premise::Once(self.names()?),
            "ring" => {
                self.advance();
                Premise::Ring(
                    self.name("the name of a relation", "name the ring: `assume ring successor;`")?,
                )
            }
            "nodes" => {
                self.advance();
                Premise::Nodes(self.list(|parser| parser.constant("a node"))?)
            }
            _ => {
                return Err(self.unexpected(
                    "`never`, `shared`, `once`, `ring` or `nodes`",
                    "for example, write `assume shared acceptor;`",
                ));
            }
        };
        Ok(Declaration::Premise(premise))
    }

    pub(super) fn lemma(&mut self) -> Parsed<Declaration> {
        self.advance();
        if self.word() != "never" {
            return Err(self.unexpected(
                "`never`",
                "state the bad case: `lemma never won(#A), won(#B), A != B;`",
            ));
        }
        let is_inside = |&ahead: &usize| {
            !matches!(
                self.kind_ahead(ahead),
                TokenKind::Semicolon | TokenKind::Dot | TokenKind::End
            )
        };
        if (1..).take_while(is_inside).all(|ahead| self.aspect(ahead).is_none()) {
            return self.forbidden().map(Declaration::Lemma);
        }
        self.advance();
        self.list(Self::hinted).map(Declaration::Hint)
    }

    /// Returns the aspect that a token stands for, if an atom follows it.
    fn aspect(&self, ahead: usize) -> Option<Aspect> {
        let has_atom = self.kind_ahead(ahead + 1) == TokenKind::Identifier
            && self.kind_ahead(ahead + 2) == TokenKind::LeftParen;
        let word = has_atom.then(|| self.text_of(self.tokens[self.at + ahead]))?;
        Aspect::WRITTEN.into_iter().find(|aspect| aspect.prefix().trim_end() == word)
    }

    /// Parses a literal such as `notin flying m(#A) from S at T`. Its comments are left to the
    /// item.
    fn hinted(&mut self) -> Parsed<(Aspect, Literal, [Option<Term>; 2])> {
        let start = self.span();
        let is_negated = self.kind() == TokenKind::Bang || self.is_negation_word();
        let Some(aspect) = self.aspect(is_negated.into()) else {
            let first_comment = self.next_comment;
            let literal = Literal { leading: Vec::new(), ..self.literal()? };
            self.next_comment = first_comment;
            return Ok((Aspect::Plain, literal, [None, None]));
        };
        (0..=u8::from(is_negated)).for_each(|_| _ = self.advance());
        let kind =
            if is_negated { LiteralKind::Negative } else { LiteralKind::Positive }(self.atom()?);
        let mut stamp = [None, None];
        for (word, term) in ["from", "at"].into_iter().zip(&mut stamp) {
            if self.word() == word {
                self.advance();
                *term = Some(
                    self.term("a variable", "for example, write `flying grant(#C) from S at T`")?,
                );
            }
        }
        Ok((
            aspect,
            Literal { kind, span: start.to(self.previous_span()), leading: Vec::new() },
            stamp,
        ))
    }

    /// Parses `never` and a body. Its comments are left to the item.
    fn forbidden(&mut self) -> Parsed<Vec<Literal>> {
        self.advance();
        if self.at_end_mark() {
            return Err(self.unexpected(
                "a literal after `never`",
                "write atoms and comparisons, as in the body of a rule",
            ));
        }
        let first_comment = self.next_comment;
        let (mut body, _) = self.body()?;
        body.iter_mut().for_each(|literal| literal.leading.clear());
        self.next_comment = first_comment;
        Ok(body)
    }
}
