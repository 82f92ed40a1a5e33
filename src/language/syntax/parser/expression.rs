//! Parses expressions and terms. Unary minus binds tightest, then `*`, `/` and `%`, then `+` and
//! `-`, then `..`, then `&`, and last `|`. Binary operators associate to the left.

use super::atom::is_variable;
use super::{MAX_NESTING, Parsed, Parser, Reported};
use crate::ast::{BinaryOperator, Comprehension, Expr, ExprKind, Function, Term, TermKind};
use crate::constant::OWN_NODE;
use crate::diagnostic::{Diagnostic, codes};
use crate::lexer::unescape;
use crate::source::Span;
use crate::token::TokenKind;

const TERM: &str = "a term";
const TERM_HELP: &str = "a term is a variable, a number, a symbol, a string in quotes or `_`";
const COMPREHENSION_HELP: &str =
    "a comprehension has a body after `for`, like a rule: `{X for member(X), X > 1}`";

/// An expression and the height of its tree. The height is limited, because later stages traverse
/// and drop trees recursively.
struct Subtree {
    expr: Expr,
    height: usize,
}

impl Parser<'_> {
    pub(super) fn expression(&mut self) -> Parsed<Expr> {
        let Subtree { expr, height } = self.join()?;
        self.tallest = self.tallest.max(height);
        Ok(expr)
    }

    pub(super) fn peek_operator(&self) -> Option<BinaryOperator> {
        match self.kind() {
            TokenKind::Plus => Some(BinaryOperator::Add),
            TokenKind::Minus => Some(BinaryOperator::Subtract),
            TokenKind::Star => Some(BinaryOperator::Multiply),
            TokenKind::Slash => Some(BinaryOperator::Divide),
            TokenKind::Percent => Some(BinaryOperator::Remainder),
            _ => None,
        }
    }

    fn join(&mut self) -> Parsed<Subtree> {
        let mut left = self.intersection()?;
        while self.accept(TokenKind::Bar) {
            let right = self.intersection()?;
            left = self.build_infix(Function::Join, left, right)?;
        }
        Ok(left)
    }

    fn intersection(&mut self) -> Parsed<Subtree> {
        let mut left = self.range()?;
        while self.accept(TokenKind::Ampersand) {
            let right = self.range()?;
            left = self.build_infix(Function::Intersection, left, right)?;
        }
        Ok(left)
    }

    fn range(&mut self) -> Parsed<Subtree> {
        let low = self.sum()?;
        if !self.accept(TokenKind::DoubleDot) {
            return Ok(low);
        }
        let high = self.sum()?;
        if let Some(set) = [&low.expr, &high.expr].into_iter().find(|end| end.is_set_term()) {
            let message = "expected an integer as an end of the range, found a set";
            let error = Diagnostic::at(codes::UNEXPECTED_TOKEN, set.span, message, "a set");
            let help = "`-` binds more tightly than `..`, so write `(1..N) - {X}`";
            return Err(self.report(error.help(help)));
        }
        self.build_infix(Function::Range, low, high)
    }

    fn sum(&mut self) -> Parsed<Subtree> {
        let mut left = self.product()?;
        while let Some(operator @ (BinaryOperator::Add | BinaryOperator::Subtract)) =
            self.peek_operator()
        {
            self.advance();
            let right = self.product()?;
            let has_set = left.expr.is_set_term() || right.expr.is_set_term();
            left = match operator {
                _ if !has_set => self.build_binary(operator, left, right)?,
                BinaryOperator::Subtract => self.build_infix(Function::Difference, left, right)?,
                _ => {
                    let span = left.expr.span.to(right.expr.span);
                    let message = "expected integers around `+`, found a set";
                    let error =
                        Diagnostic::at(codes::UNEXPECTED_TOKEN, span, message, "adds a set");
                    return Err(self.report(error.help("the union of sets is written `S | {X}`")));
                }
            };
        }
        Ok(left)
    }

    fn product(&mut self) -> Parsed<Subtree> {
        let mut left = self.factor()?;
        while let Some(
            operator @ (BinaryOperator::Multiply
            | BinaryOperator::Divide
            | BinaryOperator::Remainder),
        ) = self.peek_operator()
        {
            self.advance();
            let right = self.factor()?;
            left = self.build_binary(operator, left, right)?;
        }
        Ok(left)
    }

    fn build_binary(
        &mut self,
        operator: BinaryOperator,
        left: Subtree,
        right: Subtree,
    ) -> Parsed<Subtree> {
        let height = left.height.max(right.height) + 1;
        let span = left.expr.span.to(right.expr.span);
        let kind = ExprKind::Binary(operator, Box::new(left.expr), Box::new(right.expr));
        self.check_height(Expr { kind, span }, height)
    }

    fn build_infix(
        &mut self,
        function: Function,
        left: Subtree,
        right: Subtree,
    ) -> Parsed<Subtree> {
        let span = left.expr.span.to(right.expr.span);
        self.build_application(function, vec![left, right], span)
    }

    fn build_application(
        &mut self,
        function: Function,
        operands: Vec<Subtree>,
        span: Span,
    ) -> Parsed<Subtree> {
        let height = operands.iter().map(|operand| operand.height).max().unwrap_or(0) + 1;
        let operands = operands.into_iter().map(|operand| operand.expr).collect();
        self.check_height(Expr { kind: ExprKind::Apply(function, operands), span }, height)
    }

    fn check_height(&mut self, expr: Expr, height: usize) -> Parsed<Subtree> {
        if height > MAX_NESTING {
            return Err(self.report_too_deep(expr.span));
        }
        Ok(Subtree { expr, height })
    }

    /// Increments `nesting`, whose limit keeps the parser from overflowing its stack. The caller
    /// decrements it on success, and error recovery resets it.
    pub(super) fn enter_nesting(&mut self, start: Span) -> Parsed<()> {
        self.nesting += 1;
        if self.nesting > MAX_NESTING {
            return Err(self.report_too_deep(start));
        }
        Ok(())
    }

    /// Parses an expression that has no binary operator at its top level. A minus sign before a
    /// number is part of the number.
    fn factor(&mut self) -> Parsed<Subtree> {
        let start = self.span();
        match self.kind() {
            TokenKind::Identifier if self.is_call_ahead(0) && self.is_function(self.word()) => {
                let function = Function::Named(self.name("a function", TERM_HELP)?);
                self.operands(function, start)
            }
            TokenKind::LeftBrace => self.operands(Function::Set, start),
            TokenKind::LeftParen => self.parenthesized_or_tuple(),
            TokenKind::Minus if self.kind_ahead(1) != TokenKind::Integer => self.unary_minus(),
            _ => {
                let Term { kind, span } = self.term(TERM, TERM_HELP)?;
                Ok(Subtree { expr: Expr { kind: ExprKind::Term(kind), span }, height: 1 })
            }
        }
    }

    fn unary_minus(&mut self) -> Parsed<Subtree> {
        let start = self.advance().span(self.file);
        self.enter_nesting(start)?;
        let operand = self.factor()?;
        self.nesting -= 1;

        let span = start.to(operand.expr.span);
        let kind = ExprKind::Negate(Box::new(operand.expr));
        self.check_height(Expr { kind, span }, operand.height + 1)
    }

    fn parenthesized_or_tuple(&mut self) -> Parsed<Subtree> {
        let start = self.advance().span(self.file);
        self.enter_nesting(start)?;
        let mut inner = self.join()?;
        if self.kind() == TokenKind::Comma {
            return self.remaining_operands(Function::Tuple, vec![inner], start);
        }
        self.expect(TokenKind::RightParen, "an operator or `)`", "close the parenthesis with `)`")?;
        self.nesting -= 1;

        inner.expr.span = start.to(self.previous_span());
        Ok(inner)
    }

    /// Parses the operands of a function call, a set or a map, or else a comprehension. The cursor
    /// is at the opening parenthesis or brace.
    fn operands(&mut self, mut function: Function, start: Span) -> Parsed<Subtree> {
        self.advance();
        self.enter_nesting(start)?;
        let mut operands = Vec::new();
        if !matches!(self.kind(), TokenKind::RightParen | TokenKind::RightBrace) {
            let first = self.join()?;
            let mut value = None;
            if function == Function::Set {
                // Only the `:` after its first key tells a map from a set.
                if self.accept(TokenKind::Colon) {
                    function = Function::Map;
                    value = Some(self.join()?);
                }
                if self.accept_word("for") {
                    return self.comprehension(first, value, start);
                }
            }
            operands.push(first);
            operands.extend(value);
        }
        self.remaining_operands(function, operands, start)
    }

    /// Parses the rest of a comprehension after `for`, and undoes the caller's `enter_nesting`. As
    /// in a `forall`, the comments inside are left for the next literal or the end of the rule.
    fn comprehension(
        &mut self,
        element: Subtree,
        value: Option<Subtree>,
        start: Span,
    ) -> Parsed<Subtree> {
        if self.kind() == TokenKind::RightBrace {
            return Err(self.unexpected("a literal after `for`", COMPREHENSION_HELP));
        }
        let tallest_before = element.height.max(value.as_ref().map_or(0, |value| value.height));
        let tallest_outside = std::mem::replace(&mut self.tallest, tallest_before);
        let body = self.leaving_comments(|parser| parser.list(Self::literal_without_comments))?;
        let height = std::mem::replace(&mut self.tallest, tallest_outside) + 1;
        self.expect(TokenKind::RightBrace, "`,` or `}`", COMPREHENSION_HELP)?;
        self.nesting -= 1;

        let value = value.map(|value| value.expr);
        let comprehension = Comprehension { element: element.expr, value, body };
        let kind = ExprKind::Comprehension(Box::new(comprehension));
        self.check_height(Expr { kind, span: start.to(self.previous_span()) }, height)
    }

    /// Parses the remaining operands and the closing parenthesis or brace. It also decrements
    /// `nesting`, to undo the caller's `enter_nesting`.
    fn remaining_operands(
        &mut self,
        function: Function,
        mut operands: Vec<Subtree>,
        start: Span,
    ) -> Parsed<Subtree> {
        while self.accept(TokenKind::Comma) {
            operands.push(self.join()?);
            if function == Function::Map {
                self.expect(
                    TokenKind::Colon,
                    "`:` and a value",
                    "a map has a value for each key: `{a: 1, b: 2}`",
                )?;
                operands.push(self.join()?);
            }
        }
        self.nesting -= 1;

        match function {
            Function::Set | Function::Map if self.word() == "for" => {
                let help = "a comprehension has one element before `for`, which can be a tuple: \
                            `{(X, Y) for link(X, Y)}`";
                return Err(self.unexpected("`,` or `}`", help));
            }
            Function::Set | Function::Map => {
                self.expect(TokenKind::RightBrace, "`,` or `}`", "close the set with `}`")?;
            }
            _ => {
                self.expect(TokenKind::RightParen, "`,` or `)`", "close the parenthesis with `)`")?;
            }
        }
        let span = start.to(self.previous_span());
        self.build_application(function, operands, span)
    }

    /// Parses an integer or a symbol. `what` describes it in errors, for example "a node".
    pub(super) fn constant(&mut self, what: &str) -> Parsed<Term> {
        let expected = format!("{what}: an integer or a symbol");
        let term =
            self.term(&expected, "a symbol starts with a lower-case letter or is in quotes")?;
        let (found, help) = match term.kind {
            TermKind::Variable(_) | TermKind::Anonymous => (
                "a variable",
                "start the name with a lower-case letter; a symbol can also go in quotes",
            ),
            TermKind::Unknown(_) => (
                "an unknown constant",
                "only the columns of facts can have unknown constants, not the network",
            ),
            _ => return Ok(term),
        };
        let message = format!("expected {expected}, found {found}");
        Err(self.report(
            Diagnostic::at(codes::NOT_A_CONSTANT, term.span, message, format!("this is {found}"))
                .help(help),
        ))
    }

    pub(super) fn term(&mut self, expected: &str, help: &str) -> Parsed<Term> {
        let start = self.span();
        let kind = match self.kind() {
            TokenKind::Identifier => match self.word() {
                "_" => TermKind::Anonymous,
                OWN_NODE if self.is_program => TermKind::OwnNode,
                word if is_variable(word) => TermKind::Variable(word.to_string()),
                word => word.to_string().into(),
            },
            TokenKind::String => unescape(self.word()).into(),
            TokenKind::Unknown => TermKind::Unknown(self.word()[1..].to_string()),
            TokenKind::Integer => self.peek_integer("", start)?,
            TokenKind::Minus if self.kind_ahead(1) == TokenKind::Integer => {
                self.advance();
                self.peek_integer("-", start)?
            }
            _ => return Err(self.unexpected(expected, help)),
        };
        self.advance();
        Ok(Term { kind, span: start.to(self.previous_span()) })
    }

    /// Parses the number at the cursor, but does not move past it.
    fn peek_integer(&mut self, sign: &str, start: Span) -> Parsed<TermKind> {
        match format!("{sign}{}", self.word()).parse::<i64>() {
            Ok(value) => Ok(value.into()),
            Err(_) => Err(self.report_too_large(
                start.to(self.span()),
                "integers range from -9223372036854775808 to 9223372036854775807; write a longer \
                 number as a string",
            )),
        }
    }

    pub(super) fn report_too_large(&mut self, span: Span, help: &str) -> Reported {
        let found = self.describe_token();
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

    fn report_too_deep(&mut self, span: Span) -> Reported {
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
