//! Parses expressions and terms. Unary minus binds tightest, then `*`, `/` and `%`, then `+` and
//! `-`. Binary operators associate to the left.

use super::atom::is_variable;
use super::{MAX_NESTING, Parsed, Parser, Reported};
use crate::diagnostic::{Diagnostic, codes};
use crate::source::Span;
use crate::syntax::ast::{BinaryOperator, Expr, ExprKind, Function, Term, TermKind};
use crate::syntax::lexer::unescape;
use crate::syntax::token::TokenKind;

const TERM: &str = "a term";
const TERM_HELP: &str = "a term is a variable, a number, a symbol, a string in quotes or `_`";

/// An expression and the height of its tree. The height is limited, because later stages traverse
/// and drop trees recursively.
struct Measured {
    expr: Expr,
    height: usize,
}

impl Parser<'_> {
    pub(super) fn expression(&mut self) -> Parsed<Expr> {
        self.join().map(|measured| measured.expr)
    }

    pub(super) fn operator(&self) -> Option<BinaryOperator> {
        match self.kind() {
            TokenKind::Plus => Some(BinaryOperator::Add),
            TokenKind::Minus => Some(BinaryOperator::Subtract),
            TokenKind::Star => Some(BinaryOperator::Multiply),
            TokenKind::Slash => Some(BinaryOperator::Divide),
            TokenKind::Percent => Some(BinaryOperator::Remainder),
            _ => None,
        }
    }

    fn join(&mut self) -> Parsed<Measured> {
        let mut left = self.sum()?;
        while self.accept(TokenKind::Bar) {
            let right = self.sum()?;
            let (height, span) =
                (left.height.max(right.height) + 1, left.expr.span.to(right.expr.span));
            if height > MAX_NESTING {
                return Err(self.too_deep(span));
            }
            let kind = ExprKind::Apply(Function::Join, vec![left.expr, right.expr]);
            left = Measured { expr: Expr { kind, span }, height };
        }
        Ok(left)
    }

    fn sum(&mut self) -> Parsed<Measured> {
        let mut left = self.product()?;
        while let Some(operator @ (BinaryOperator::Add | BinaryOperator::Subtract)) =
            self.operator()
        {
            self.advance();
            let right = self.product()?;
            left = self.binary(operator, left, right)?;
        }
        Ok(left)
    }

    fn product(&mut self) -> Parsed<Measured> {
        let mut left = self.factor()?;
        while let Some(
            operator @ (BinaryOperator::Multiply
            | BinaryOperator::Divide
            | BinaryOperator::Remainder),
        ) = self.operator()
        {
            self.advance();
            let right = self.factor()?;
            left = self.binary(operator, left, right)?;
        }
        Ok(left)
    }

    fn binary(
        &mut self,
        operator: BinaryOperator,
        left: Measured,
        right: Measured,
    ) -> Parsed<Measured> {
        let height = left.height.max(right.height) + 1;
        let span = left.expr.span.to(right.expr.span);
        if height > MAX_NESTING {
            return Err(self.too_deep(span));
        }
        let kind = ExprKind::Binary(operator, Box::new(left.expr), Box::new(right.expr));
        Ok(Measured { expr: Expr { kind, span }, height })
    }

    /// Parses a term or an expression in parentheses, with any number of minus signs before it. A
    /// minus sign directly before a number is part of the number.
    fn factor(&mut self) -> Parsed<Measured> {
        let start = self.span();
        let minus = self.kind() == TokenKind::Minus && self.kind_ahead(1) != TokenKind::Integer;
        let call =
            self.kind() == TokenKind::Identifier && self.kind_ahead(1) == TokenKind::LeftParen;
        if call && self.is_function() {
            let function = Function::Named(self.name("a function", TERM_HELP)?);
            return self.parts(function, start);
        }
        if self.kind() == TokenKind::LeftBrace {
            return self.parts(Function::Set, start);
        }
        if !minus && self.kind() != TokenKind::LeftParen {
            let term = self.term(TERM, TERM_HELP)?;
            return Ok(Measured {
                expr: Expr { kind: ExprKind::Term(term.kind), span: term.span },
                height: 1,
            });
        }
        self.advance();
        self.nesting += 1;
        if self.nesting > MAX_NESTING {
            return Err(self.too_deep(start));
        }
        let measured = if minus {
            let inner = self.factor()?;
            let height = inner.height + 1;
            let span = start.to(inner.expr.span);
            if height > MAX_NESTING {
                return Err(self.too_deep(span));
            }
            Measured { expr: Expr { kind: ExprKind::Negate(Box::new(inner.expr)), span }, height }
        } else {
            let mut inner = self.join()?;
            if self.kind() == TokenKind::Comma {
                self.nesting -= 1;
                return self.further_parts(Function::Tuple, vec![inner], start);
            }
            self.expect(
                TokenKind::RightParen,
                "an operator or `)`",
                "close the parenthesis with `)`",
            )?;
            inner.expr.span = start.to(self.previous_span());
            inner
        };
        self.nesting -= 1;
        Ok(measured)
    }

    /// Parses the parts of a function call, a set or a map. The cursor is at the opening
    /// parenthesis or brace.
    fn parts(&mut self, function: Function, start: Span) -> Parsed<Measured> {
        self.advance();
        self.nesting += 1;
        if self.nesting > MAX_NESTING {
            return Err(self.too_deep(start));
        }
        let mut parts = Vec::new();
        let mut function = function;
        if !matches!(self.kind(), TokenKind::RightParen | TokenKind::RightBrace) {
            parts.push(self.join()?);
            if function == Function::Set && self.accept(TokenKind::Colon) {
                function = Function::Map;
                parts.push(self.join()?);
            }
        }
        self.nesting -= 1;
        self.further_parts(function, parts, start)
    }

    /// Parses the remaining parts, and the closing parenthesis or brace.
    fn further_parts(
        &mut self,
        function: Function,
        mut parts: Vec<Measured>,
        start: Span,
    ) -> Parsed<Measured> {
        self.nesting += 1;
        while self.accept(TokenKind::Comma) {
            parts.push(self.join()?);
            if function == Function::Map {
                self.expect(
                    TokenKind::Colon,
                    "`:` and a value",
                    "a map has a value for each key: `{a: 1, b: 2}`",
                )?;
                parts.push(self.join()?);
            }
        }
        self.nesting -= 1;
        match function {
            Function::Set | Function::Map | Function::Join => {
                self.expect(TokenKind::RightBrace, "`,` or `}`", "close the set with `}`")?;
            }
            Function::Named(_) | Function::Tuple => {
                self.expect(TokenKind::RightParen, "`,` or `)`", "close the parenthesis with `)`")?;
            }
        }
        let span = start.to(self.previous_span());
        let height = parts.iter().map(|part| part.height).max().unwrap_or(0) + 1;
        if height > MAX_NESTING {
            return Err(self.too_deep(span));
        }
        let kind = ExprKind::Apply(function, parts.into_iter().map(|part| part.expr).collect());
        Ok(Measured { expr: Expr { kind, span }, height })
    }

    pub(super) fn term(&mut self, expected: &str, help: &str) -> Parsed<Term> {
        let start = self.span();
        let kind = match self.kind() {
            TokenKind::Identifier => match self.word() {
                "_" => TermKind::Anonymous,
                word if is_variable(word) => TermKind::Variable(word.to_string()),
                word => word.to_string().into(),
            },
            TokenKind::String => unescape(self.word()).into(),
            TokenKind::Unknown => TermKind::Unknown(self.word()[1..].to_string()),
            TokenKind::Integer => self.integer("", start)?,
            TokenKind::Minus if self.kind_ahead(1) == TokenKind::Integer => {
                self.advance();
                self.integer("-", start)?
            }
            _ => return Err(self.unexpected(expected, help)),
        };
        self.advance();
        Ok(Term { kind, span: start.to(self.previous_span()) })
    }

    /// Parses the number at the cursor, but does not move past it.
    fn integer(&mut self, sign: &str, start: Span) -> Parsed<TermKind> {
        match format!("{sign}{}", self.word()).parse::<i64>() {
            Ok(value) => Ok(value.into()),
            Err(_) => Err(self.too_large(
                start.to(self.span()),
                "integers range from -9223372036854775808 to 9223372036854775807; write a longer number as a string",
            )),
        }
    }

    pub(super) fn too_large(&mut self, span: Span, help: &str) -> Reported {
        let found = self.found();
        self.report(
            Diagnostic::at(
                codes::INTEGER_TOO_LARGE,
                span,
                format!("expected a 64-bit integer, found {found}"),
                "out of range",
            )
            .help(help),
        )
    }

    pub(super) fn too_deep(&mut self, span: Span) -> Reported {
        self.report(
            Diagnostic::at(
                codes::NESTING_TOO_DEEP,
                span,
                format!("expected an expression with at most {MAX_NESTING} levels, found more"),
                "nested too deeply",
            )
            .help("split it with equations: `Y == A + B, Z == Y + C`"),
        )
    }
}
