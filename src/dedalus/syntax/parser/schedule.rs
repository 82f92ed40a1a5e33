//! Parses schedules, such as `n1 ; s{m(#s, a), m(#s, a)} ; s loop: n1 ; s`, and single facts.

use super::{Parsed, Parser, Reported};
use crate::diagnostic::{Diagnostic, codes};
use crate::syntax::ast::{Argument, Atom};
use crate::syntax::schedule_tree::{CopyPhrase, FaultPhrase, SchedulePhrase, StepPhrase};
use crate::syntax::token::{Token, TokenKind};

const STEP_HELP: &str = "a step names a node and the messages that it receives: `n1`, or `s{m(#s, a), m(#s, b) from n1}`";
const FAULT_HELP: &str = "the faults of a step are written after it: `n1 omission s`, `n1 duplication s`, `n1 restart` or `n1 crash`";
const WAITING_HELP: &str =
    "a waiting loop consists of steps without faults: `s{t(#s)} waiting (n1 ; s{m(#s)})`";
const FACT_HELP: &str = "the arguments of a fact are integers, symbols, or sets, maps and tuples of them; it has no `@`";

impl Parser<'_> {
    pub(super) fn schedule(&mut self) -> SchedulePhrase {
        let mut phrase = SchedulePhrase { stem: self.steps(), cycle: Vec::new() };
        if self.loop_mark() {
            phrase.cycle = self.steps();
            if phrase.cycle.is_empty() && self.diagnostics.is_empty() {
                self.unexpected("a step after `loop:`", STEP_HELP);
            }
        }
        if self.kind() != TokenKind::End && self.diagnostics.is_empty() {
            self.unexpected("`;`, `loop:` or the end of the schedule", STEP_HELP);
        }
        phrase
    }

    /// Whether `loop:` is at the cursor. In `loop:-1`, the lexer has read `:-` as an arrow. `loop←`
    /// does not count.
    fn at_loop_mark(&self) -> bool {
        let colon = |token: &Token| match token.kind {
            TokenKind::Colon => true,
            TokenKind::Arrow => self.text_of(*token) == ":-",
            _ => false,
        };
        self.kind() == TokenKind::Identifier
            && self.word() == "loop"
            && self.tokens.get(self.at + 1).is_some_and(colon)
    }

    /// Reads `loop:` if it is at the cursor, and returns whether it was.
    fn loop_mark(&mut self) -> bool {
        if !self.at_loop_mark() {
            return false;
        }
        self.advance();
        if self.kind() == TokenKind::Arrow {
            let minus = &mut self.tokens[self.at];
            minus.kind = TokenKind::Minus;
            minus.start += 1;
        } else {
            self.advance();
        }
        true
    }

    /// Parses steps separated by `;`, up to `loop:` or the end of the text. A `;` after the last
    /// step is allowed.
    fn steps(&mut self) -> Vec<StepPhrase> {
        let mut steps = Vec::new();
        while self.kind() != TokenKind::End && !self.at_loop_mark() {
            match self.step() {
                Ok(step) => steps.push(step),
                Err(Reported) => self.skip_step(),
            }
            if !self.accept(TokenKind::Semicolon) {
                break;
            }
        }
        steps
    }

    fn skip_step(&mut self) {
        self.nesting = 0;
        while !matches!(self.kind(), TokenKind::Semicolon | TokenKind::End) && !self.at_loop_mark()
        {
            self.advance();
        }
    }

    fn step(&mut self) -> Parsed<StepPhrase> {
        let mut step = self.plain_step()?;
        while self.accept_word("waiting") {
            self.expect(TokenKind::LeftParen, "`(`", WAITING_HELP)?;
            let mut steps = vec![self.plain_step()?];
            while self.accept(TokenKind::Semicolon) {
                steps.push(self.plain_step()?);
            }
            self.expect(TokenKind::RightParen, "`;` or `)`", WAITING_HELP)?;
            step.waiting_loops.push(steps);
        }
        while self.kind() == TokenKind::Identifier && !self.at_loop_mark() {
            step.faults.push(self.fault()?);
        }
        if !matches!(self.kind(), TokenKind::Semicolon | TokenKind::End) && !self.at_loop_mark() {
            return Err(self.unexpected("`{`, `;`, `loop:` or the end of the schedule", STEP_HELP));
        }
        step.span = step.span.to(self.previous_span());
        Ok(step)
    }

    /// Parses a node and what it receives.
    fn plain_step(&mut self) -> Parsed<StepPhrase> {
        let node = self.constant("a node")?;
        let (mut deliver, mut input) = (Vec::new(), None);
        if self.accept_word("may") || self.accept_word("must") {
            let fact = self.ground_atom()?;
            input = Some((
                fact,
                if self.accept_word("by") {
                    Some(self.constant("the number of a rule")?)
                } else {
                    None
                },
            ));
        } else {
            deliver = self.in_braces(Self::copy)?.unwrap_or_default();
        }
        let span = node.span.to(self.previous_span());
        Ok(StepPhrase { node, deliver, input, waiting_loops: Vec::new(), faults: Vec::new(), span })
    }

    fn accept_word(&mut self, word: &str) -> bool {
        self.kind() == TokenKind::Identifier
            && self.word() == word
            && self.accept(TokenKind::Identifier)
    }

    /// Parses a list in braces, if there is one.
    fn in_braces<T>(
        &mut self,
        element: impl FnMut(&mut Self) -> Parsed<T>,
    ) -> Parsed<Option<Vec<T>>> {
        if !self.accept(TokenKind::LeftBrace) {
            return Ok(None);
        }
        let list =
            if self.kind() == TokenKind::RightBrace { Vec::new() } else { self.list(element)? };
        self.expect(TokenKind::RightBrace, "`,` or `}`", STEP_HELP)?;
        Ok(Some(list))
    }

    fn fault(&mut self) -> Parsed<FaultPhrase> {
        let word = self.name("a fault", STEP_HELP)?;
        let to = match word.text.as_str() {
            "restart" => return Ok(FaultPhrase { word, to: None, only: None }),
            "crash" => None,
            "omission" | "duplication" => Some(self.constant("the node that it is sent to")?),
            _ => {
                let message = format!("expected `;` or a fault, found `{}`", word.text);
                let finding =
                    Diagnostic::at(codes::UNEXPECTED_TOKEN, word.span, message, "not a fault");
                return Err(self.report(finding.help(FAULT_HELP)));
            }
        };
        Ok(FaultPhrase { word, to, only: self.in_braces(Self::ground_atom)? })
    }

    /// Parses a fact, and the sender if `from` follows.
    fn copy(&mut self) -> Parsed<CopyPhrase> {
        let fact = self.ground_atom()?;
        if !self.accept_word("from") {
            return Ok(CopyPhrase { fact, from: None });
        }
        Ok(CopyPhrase { fact, from: Some(self.constant("the node that sent it")?) })
    }

    pub(super) fn lone_fact(&mut self) -> Parsed<Atom> {
        let atom = self.ground_atom()?;
        if self.at_end_mark() {
            self.advance();
        }
        match self.kind() {
            TokenKind::End => Ok(atom),
            _ => Err(self.unexpected("nothing after the fact", "give one fact only")),
        }
    }

    /// Parses an atom whose arguments are all constants.
    fn ground_atom(&mut self) -> Parsed<Atom> {
        let atom = self.atom()?;
        let location =
            atom.location.iter().filter(|term| !term.kind.is_constant()).map(|term| term.span);
        let arguments = atom.arguments.iter().filter_map(|argument| match argument {
            Argument::Expr(expr) => expr.not_constant(),
            Argument::Aggregate(aggregate) => Some(aggregate.span),
        });
        let wrong = location.chain(arguments).chain(atom.time.iter().map(|(_, span)| *span)).next();
        match wrong {
            None => Ok(atom),
            Some(span) => Err(self.report(
                Diagnostic::at(
                    codes::NOT_A_CONSTANT,
                    span,
                    "expected a fact, found an atom that is not a fact",
                    "not a constant",
                )
                .help(FACT_HELP),
            )),
        }
    }
}
