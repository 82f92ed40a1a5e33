//! Parses atoms with their arguments, aggregates and suffixes, and the literals of rule bodies.

use super::foreign_syntax::{INVARIANT, declaration_like};
use super::item::DECLARATIONS;
use super::{MAX_NESTING, Parsed, Parser, Reported};
use crate::aggregate::AggregateFunction;
use crate::diagnostic::{Diagnostic, codes};
use crate::function::Function;
use crate::source::Span;
use crate::syntax::ast::{
    Aggregate, Argument, Atom, Comment, Comparator, ExprKind, Literal, LiteralKind, Name, Time,
};
use crate::syntax::token::{Token, TokenKind};

const ATOM_HELP: &str = "an atom is a name with its arguments: `p(X, a)`, or `p()` without any";
const NEGATION_HELP: &str =
    "only atoms can be negated: `notin p(X)`; to negate a comparison, write `X != Y`";
const FORALL_HELP: &str =
    "write what to range over, and what must hold for it: `forall (peer(M) => acked(M))`";
const TIME_HELP: &str = "a head takes `@next` or `@async`, a fact `@k` with a local step k";
const SET_HELP: &str =
    "to collect values, declare `lattice all(S: set);` and write `all({X}) :- p(X);`";
const AGGREGATE_HELP: &str = "an aggregate has variables only, such as `count<X>` or `sum<X; K>`";

pub(super) fn aggregate_function(word: &str) -> Option<AggregateFunction> {
    AggregateFunction::ALL.into_iter().find(|function| function.name() == word)
}

impl Parser<'_> {
    pub(super) fn atom(&mut self) -> Parsed<Atom> {
        let (atom, changes) = self.head()?;
        match changes.first() {
            None => Ok(atom),
            Some((column, _)) => {
                let message = format!(
                    "`{}:` names a column, which is allowed only in the head of a rule",
                    column.text
                );
                let finding =
                    Diagnostic::at(codes::UNEXPECTED_TOKEN, column.span, message, "not in a head");
                Err(self.report(
                    finding.help(
                        "write the arguments in the order of the columns: `account(A, B, _)`",
                    ),
                ))
            }
        }
    }

    /// Parses an atom whose last arguments can have the names of columns:
    /// `account(A, balance: B - X)`.
    pub(super) fn head(&mut self) -> Parsed<(Atom, Vec<(Name, Argument)>)> {
        let name = self.name("an atom", ATOM_HELP)?;
        if name.text == "_" {
            return Err(self.report(
                Diagnostic::at(
                    codes::UNEXPECTED_TOKEN,
                    name.span,
                    "expected the name of a relation, found `_`",
                    "this is the anonymous variable",
                )
                .help(ATOM_HELP),
            ));
        }
        if self.kind() != TokenKind::LeftParen {
            return Err(self.without_parentheses(&name));
        }
        self.advance();
        let mut location = None;
        let (mut arguments, mut changes) = (Vec::new(), Vec::new());
        if self.kind() != TokenKind::RightParen {
            if self.accept(TokenKind::Hash) {
                location = Some(self.term(
                    "a node or a variable after `#`",
                    "write `#X`, `#n1` or `#\"a node\"` after `(`",
                )?);
            } else {
                self.column(&mut arguments, &mut changes)?;
            }
            while self.accept(TokenKind::Comma) {
                self.column(&mut arguments, &mut changes)?;
            }
        }
        self.expect(
            TokenKind::RightParen,
            "`,` or `)`",
            "arguments are separated by `,` and closed by `)`",
        )?;
        arguments.shrink_to_fit();
        let time = if self.kind() == TokenKind::At { Some(self.time()?) } else { None };
        let span = name.span.to(self.previous_span());
        Ok((Atom { exact: false, name, location, arguments, time, span }, changes))
    }

    fn column(
        &mut self,
        arguments: &mut Vec<Argument>,
        changes: &mut Vec<(Name, Argument)>,
    ) -> Parsed<()> {
        if self.kind() == TokenKind::Identifier && self.kind_ahead(1) == TokenKind::Colon {
            let name = self.name("the name of a column", ATOM_HELP)?;
            self.advance();
            changes.push((name, self.argument()?));
        } else if changes.is_empty() {
            arguments.push(self.argument()?);
        } else {
            let help = "arguments after a named argument must also be named";
            return Err(self.unexpected("the name of a column and `:`", help));
        }
        Ok(())
    }

    fn without_parentheses(&mut self, name: &Name) -> Reported {
        if self.kind() == TokenKind::Reported {
            return Reported;
        }
        let found = self.found();
        let help = match name.text.as_str() {
            "include" => "write `include \"file.ded\";`".to_string(),
            "invariant" | "always" | "assert" => INVARIANT.to_string(),
            "eventually" => {
                "write `finally good;`, which says that `good` becomes permanently true".to_string()
            }
            word if self.kind() == TokenKind::LeftBracket => {
                format!("read a row with an atom, such as `{word}(#Node, Key, Value)`")
            }
            word if DECLARATIONS.contains(&word) => {
                format!(
                    "as a declaration, `{word}` is followed by a name; as a relation, by its arguments in parentheses"
                )
            }
            word => match declaration_like(word) {
                Some(near) if matches!(self.kind(), TokenKind::Identifier | TokenKind::String) => {
                    format!("did you mean `{near}`?")
                }
                _ => format!("write `{word}()` if it has no arguments"),
            },
        };
        self.report(
            Diagnostic::at(
                codes::ATOM_WITHOUT_PARENTHESES,
                name.span,
                format!(
                    "expected `(` after the name `{}`, found {found}",
                    crate::syntax::lexer::clip(&name.text)
                ),
                "this name has no arguments",
            )
            .help(help),
        )
    }

    fn argument(&mut self) -> Parsed<Argument> {
        if self.kind() == TokenKind::Hash {
            return Err(self.wrong(
                codes::MISPLACED_LOCATION,
                "an argument",
                "an atom has one location, which is its first argument: `p(#X, Y)`",
            ));
        }
        if self.kind() == TokenKind::Identifier
            && matches!(
                self.kind_ahead(1),
                TokenKind::Less | TokenKind::LeftArrow | TokenKind::LessEqual
            )
        {
            return match aggregate_function(self.word()) {
                Some(function) => self
                    .aggregate(function)
                    .map(|aggregate| Argument::Aggregate(Box::new(aggregate))),
                None => {
                    let names = AggregateFunction::ALL.map(AggregateFunction::name).join(", ");
                    let expected = format!("an expression or one of the aggregates {names}");
                    let collects = ["set", "collect", "list", "union"].contains(&self.word());
                    Err(self.wrong(
                        codes::MALFORMED_AGGREGATE,
                        &expected,
                        if collects { SET_HELP } else { AGGREGATE_HELP },
                    ))
                }
            };
        }
        self.expression().map(Argument::Expr)
    }

    fn aggregate(&mut self, function: AggregateFunction) -> Parsed<Aggregate> {
        let start = self.advance().span(self.file);
        if !self.accept(TokenKind::Less) {
            return Err(self.wrong(
                codes::MALFORMED_AGGREGATE,
                "`<` and a variable",
                AGGREGATE_HELP,
            ));
        }
        let variable = self.aggregate_variable()?;
        let mut keys = Vec::new();
        if self.accept(TokenKind::Semicolon) {
            keys = self.list(|parser| parser.aggregate_variable())?;
        }
        if !self.accept(TokenKind::Greater) {
            let expected = if keys.is_empty() { "`>`, or `;` and variables" } else { "`,` or `>`" };
            return Err(self.wrong(codes::MALFORMED_AGGREGATE, expected, AGGREGATE_HELP));
        }
        Ok(Aggregate { function, variable, keys, span: start.to(self.previous_span()) })
    }

    fn aggregate_variable(&mut self) -> Parsed<Name> {
        if self.kind() != TokenKind::Identifier || !is_variable(self.word()) || self.word() == "_" {
            return Err(self.wrong(codes::MALFORMED_AGGREGATE, "a variable", AGGREGATE_HELP));
        }
        self.name("a variable", AGGREGATE_HELP)
    }

    fn time(&mut self) -> Parsed<(Time, Span)> {
        let start = self.advance().span(self.file);
        let is_head = matches!(self.kind_ahead(1), TokenKind::Arrow | TokenKind::LeftArrow);
        let time = match (self.kind(), self.word()) {
            (TokenKind::Identifier, "next") => Time::Next,
            (TokenKind::Identifier, "async") => Time::Async,
            (TokenKind::Identifier, word) if is_variable(word) && word != "_" => {
                Time::Variable(word.to_string())
            }
            (TokenKind::Identifier, word) if !is_variable(word) && !is_head => {
                Time::Named(word.to_string())
            }
            (TokenKind::Integer, digits) => match digits.parse::<u64>() {
                Ok(step) => Time::At(step),
                Err(_) => {
                    return Err(
                        self.too_large(self.span(), "a local step is at most 18446744073709551615")
                    );
                }
            },
            _ => {
                return Err(self.wrong(
                    codes::BAD_SUFFIX,
                    "`next`, `async` or a number after `@`",
                    TIME_HELP,
                ));
            }
        };
        self.advance();
        Ok((time, start.to(self.previous_span())))
    }

    /// Parses the literals after an arrow. Also returns the comments between the last literal and
    /// the end mark.
    pub(super) fn body(&mut self) -> Parsed<(Vec<Literal>, Vec<Comment>)> {
        if self.at_end_mark() || self.kind() == TokenKind::End {
            let help = "a fact has no body: remove the arrow";
            return Err(self.wrong(codes::EMPTY_BODY, "a literal after the arrow", help));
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
            } else if !self.missing_comma() {
                break;
            }
        }
        Ok((body, self.take_comments()))
    }

    /// Reports a missing `,` and returns true if another literal of the same body follows.
    fn missing_comma(&mut self) -> bool {
        let negated = self.kind() == TokenKind::Bang || self.is_negation_word();
        let atom =
            self.kind() == TokenKind::Identifier && self.kind_ahead(1) == TokenKind::LeftParen;
        if !(negated || atom && !self.atom_starts_item()) {
            return false;
        }
        let found = self.found();
        self.report(
            Diagnostic::at(
                codes::MISSING_COMMA,
                self.previous_span(),
                format!("expected `,` between two literals, found {found}"),
                "expected `,`",
            )
            .help("the literals of a body are separated by `,`; an item ends with `;`"),
        );
        true
    }

    /// Whether the atom at the cursor belongs to the next item: an arrow follows it, or it starts a
    /// line in the first column.
    fn atom_starts_item(&self) -> bool {
        if self.starts_fresh_line() {
            return true;
        }
        let rest = &self.tokens[self.at + 1..];
        let mut depth = 0usize;
        for (i, token) in rest.iter().enumerate() {
            match token.kind {
                TokenKind::LeftParen => depth += 1,
                TokenKind::RightParen => depth = depth.saturating_sub(1),
                TokenKind::Semicolon | TokenKind::Dot | TokenKind::End => return false,
                _ => {}
            }
            if depth == 0 {
                let arrow = |t: Option<&Token>| {
                    t.is_some_and(|t| matches!(t.kind, TokenKind::Arrow | TokenKind::LeftArrow))
                };
                let suffixed = rest.get(i + 1).is_some_and(|t| t.kind == TokenKind::At);
                return arrow(rest.get(if suffixed { i + 3 } else { i + 1 }));
            }
        }
        false
    }

    pub(super) fn is_negation_word(&self) -> bool {
        self.kind() == TokenKind::Identifier
            && matches!(self.word(), "notin" | "not")
            && self.kind_ahead(1) == TokenKind::Identifier
    }

    pub(super) fn literal(&mut self) -> Parsed<Literal> {
        let leading = self.take_comments();
        let start = self.span();
        let kind = if self.kind() == TokenKind::Bang || self.is_negation_word() {
            self.advance();
            self.negated()?
        } else if self.is_forall() {
            self.forall()?
        } else if self.is_exact() {
            self.advance();
            LiteralKind::Positive(Atom { exact: true, ..self.atom()? })
        } else if self.kind() == TokenKind::Identifier
            && self.kind_ahead(1) == TokenKind::LeftParen
            && !(self.is_function() && self.is_operand())
        {
            self.positive()?
        } else {
            self.comparison()?
        };
        Ok(Literal { kind, span: start.to(self.previous_span()), leading })
    }

    /// Whether a quantifier follows. `forall` is the name of a relation in `forall(X)`, and a
    /// symbol in `forall == X`.
    fn is_forall(&self) -> bool {
        if self.word() != "forall" {
            return false;
        }
        let mut depth = 0;
        for pair in self.tokens[self.at + 1..].windows(2) {
            let word = self.text_of(pair[0]);
            let is_relation = !Function::is_name(word) && !self.functions.contains(word);
            match pair[0].kind {
                TokenKind::LeftParen => depth += 1,
                kind if depth == 0 => return kind == TokenKind::Identifier && word != "in",
                TokenKind::Implies => return true,
                TokenKind::Identifier if is_relation && pair[1].kind == TokenKind::LeftParen => {
                    return true;
                }
                TokenKind::RightParen if depth > 1 => depth -= 1,
                TokenKind::RightParen | TokenKind::Semicolon | TokenKind::Dot => break,
                _ => {}
            }
        }
        false
    }

    /// Parses `forall (… => …)`. Like those inside an atom, its comments are left to what follows.
    fn forall(&mut self) -> Parsed<LiteralKind> {
        let start = self.advance().span(self.file);
        self.nesting += 1;
        if self.nesting > MAX_NESTING {
            return Err(self.too_deep(start));
        }
        let first_comment = self.next_comment;
        let uncommented =
            |parser: &mut Self| Ok(Literal { leading: Vec::new(), ..parser.literal()? });
        self.expect(TokenKind::LeftParen, "`(`", FORALL_HELP)?;
        let left = self.list(uncommented)?;
        self.expect(TokenKind::Implies, "`,` or `=>`", FORALL_HELP)?;
        let right = self.list(uncommented)?;
        self.expect(TokenKind::RightParen, "`,` or `)`", FORALL_HELP)?;
        self.next_comment = first_comment;
        self.nesting -= 1;
        Ok(LiteralKind::Forall(left, right))
    }

    /// Whether the name at the cursor is that of a function. Programs can declare functions in the
    /// file that uses them.
    pub(super) fn is_function(&self) -> bool {
        Function::is_name(self.word()) || self.functions.contains(self.word())
    }

    /// Whether `exact r(…)` follows. `exact` is the name of a relation in `exact(X)`.
    fn is_exact(&self) -> bool {
        self.kind() == TokenKind::Identifier
            && self.word() == "exact"
            && self.kind_ahead(1) == TokenKind::Identifier
            && self.kind_ahead(2) == TokenKind::LeftParen
    }

    fn negated(&mut self) -> Parsed<LiteralKind> {
        if self.is_forall() {
            let help = "`forall` cannot be negated: ask for a counterexample, such as `peer(M), notin acked(M)`";
            return Err(self.wrong(codes::NEGATED_NO_ATOM, "an atom after the negation", help));
        }
        // `notin X in S` and `notin (X, Y) in S`.
        let pattern = match self.kind() {
            TokenKind::LeftParen => {
                (1..).find(|&at| self.kind_ahead(at) == TokenKind::RightParen || self.ends_at(at))
            }
            _ => Some(0),
        };
        let after = pattern.and_then(|end| self.tokens.get(self.at + end + 1));
        if after.is_some_and(|&token| self.text_of(token) == "in") {
            let help =
                "`in` cannot be negated: write `had(X) :- s(S), X in S;` and then `notin had(X)`";
            return Err(self.wrong(codes::NEGATED_NO_ATOM, "an atom after the negation", help));
        }
        if self.kind() != TokenKind::Identifier {
            return Err(self.wrong(
                codes::NEGATED_NO_ATOM,
                "an atom after the negation",
                NEGATION_HELP,
            ));
        }
        if self.kind_ahead(1) != TokenKind::LeftParen
            && !matches!(self.kind_ahead(1), TokenKind::Reported)
        {
            let no_atom = self.kind_ahead(1) != TokenKind::Comma && !self.ends_at(1);
            if no_atom || is_variable(self.word()) {
                return Err(self.wrong(
                    codes::NEGATED_NO_ATOM,
                    "an atom after the negation",
                    NEGATION_HELP,
                ));
            }
        }
        self.atom().map(LiteralKind::Negative)
    }

    fn ends_at(&self, ahead: usize) -> bool {
        matches!(self.kind_ahead(ahead), TokenKind::Semicolon | TokenKind::Dot | TokenKind::End)
    }

    fn positive(&mut self) -> Parsed<LiteralKind> {
        let atom = self.atom()?;
        if self.comparator_ahead().is_some() || self.operator().is_some() {
            let help =
                "a relation has no value: compare the variables in its columns: `p(X), X > 1`";
            return Err(self.unexpected("`,` or `;` after an atom", help));
        }
        Ok(LiteralKind::Positive(atom))
    }

    fn comparison(&mut self) -> Parsed<LiteralKind> {
        let start = self.at;
        let left = self.expression()?;
        if self.kind() == TokenKind::Identifier && self.word() == "in" {
            self.advance();
            return Ok(LiteralKind::Member(left, self.expression()?));
        }
        let Some(comparator) = self.comparator_ahead() else {
            if matches!(&left.kind, ExprKind::Term(term) if term.symbol().is_some())
                && self.tokens[start].kind == TokenKind::Identifier
            {
                let name =
                    Name { text: self.text_of(self.tokens[start]).to_string(), span: left.span };
                return Err(self.without_parentheses(&name));
            }
            return Err(self.unexpected(
                "a comparison",
                "a literal is an atom, a negated atom or a comparison",
            ));
        };
        self.pass_comparator();
        let right = self.expression()?;
        if self.comparator_ahead().is_some() {
            let help = "write two comparisons: `X < Y, Y < Z`; aggregates can only be in heads";
            return Err(self.unexpected("`,` or `;` after a comparison", help));
        }
        Ok(LiteralKind::Comparison(left, comparator, right))
    }

    /// Moves past a comparison operator. In `X <-5`, only the `<` is the operator. An arrow after a
    /// head never gets here.
    pub(super) fn pass_comparator(&mut self) {
        if self.kind() == TokenKind::LeftArrow {
            let minus = &mut self.tokens[self.at];
            minus.kind = TokenKind::Minus;
            minus.start += 1;
        } else {
            self.advance();
        }
    }

    pub(super) fn comparator_ahead(&self) -> Option<Comparator> {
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

/// Whether an identifier is a variable: variables start with an upper-case letter or `_`.
pub(super) fn is_variable(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_uppercase() || c == '_')
}
