//! Parses schedules, such as `n1 ; s{m(#s, a), m(#s, a)} ; s loop: n1 ; s`, and single facts.

use super::{Parsed, Parser, Reported};
use crate::ast::{Argument, Atom, Term};
use crate::diagnostic::{Diagnostic, codes};
use crate::schedule_tree::{
    AffectedSyntax, DeliverySyntax, FaultSyntax, InputSyntax, ScheduleSyntax, StepSyntax,
};
use crate::source::Span;
use crate::token::TokenKind;

const STEP_HELP: &str = "a step names a node and the messages that it receives: `n1`, or \
    `s{m(#s, a), m(#s, b) from n1}`";
const FAULT_HELP: &str = "the faults of a step are written after it: `n1 omission s`, \
    `n1 duplication s`, `n1 restart` or `n1 crash`";
const WAITING_HELP: &str =
    "a waiting loop consists of steps without faults: `s{t(#s)} waiting (n1 ; s{m(#s)})`";
const FACT_HELP: &str = "the arguments of a fact are integers, symbols, or sets, maps and \
    tuples of them; it has no `@`";

impl Parser<'_> {
    pub(super) fn schedule(&mut self) -> ScheduleSyntax {
        let mut schedule = ScheduleSyntax { stem: self.steps(), cycle: Vec::new() };
        if self.accept_loop_mark() {
            schedule.cycle = self.steps();
            if schedule.cycle.is_empty() && self.diagnostics.is_empty() {
                self.unexpected("a step after `loop:`", STEP_HELP);
            }
        }
        if self.kind() != TokenKind::End && self.diagnostics.is_empty() {
            self.unexpected("`;`, `loop:` or the end of the schedule", STEP_HELP);
        }
        schedule
    }

    /// Whether `loop:` is at the cursor. In `loop:-1`, the lexer has read `:-` as one token.
    fn at_loop_mark(&self) -> bool {
        self.word() == "loop" && matches!(self.word_ahead(1), ":" | ":-")
    }

    fn at_end_of_step(&self) -> bool {
        matches!(self.kind(), TokenKind::Semicolon | TokenKind::End) || self.at_loop_mark()
    }

    /// Reads `loop:` if it is at the cursor, and returns whether it was.
    fn accept_loop_mark(&mut self) -> bool {
        if !self.at_loop_mark() {
            return false;
        }
        self.advance();
        if self.kind() == TokenKind::Arrow {
            self.split_arrow();
        } else {
            self.advance();
        }
        true
    }

    /// Parses steps separated by `;`, up to `loop:` or the end of the text. A `;` after the last
    /// step is allowed.
    fn steps(&mut self) -> Vec<StepSyntax> {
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
        while !self.at_end_of_step() {
            self.advance();
        }
    }

    fn step(&mut self) -> Parsed<StepSyntax> {
        let mut step = self.plain_step()?;
        while self.accept_word("waiting") {
            step.waiting_loops.push(self.waiting_loop()?);
        }
        while self.kind() == TokenKind::Identifier && !self.at_loop_mark() {
            step.faults.push(self.fault()?);
        }
        if !self.at_end_of_step() {
            return Err(self.unexpected("`{`, `;`, `loop:` or the end of the schedule", STEP_HELP));
        }
        step.span = step.span.to(self.previous_span());
        Ok(step)
    }

    /// Parses the steps in parentheses after `waiting`.
    fn waiting_loop(&mut self) -> Parsed<Vec<StepSyntax>> {
        self.expect(TokenKind::LeftParen, "`(`", WAITING_HELP)?;
        let mut steps = vec![self.plain_step()?];
        while self.accept(TokenKind::Semicolon) {
            steps.push(self.plain_step()?);
        }
        self.expect(TokenKind::RightParen, "`;` or `)`", WAITING_HELP)?;
        Ok(steps)
    }

    /// Parses a node and what it receives, without waiting loops or faults.
    fn plain_step(&mut self) -> Parsed<StepSyntax> {
        let node = self.constant("a node")?;
        let mut deliver = Vec::new();
        let mut input = None;
        if matches!(self.word(), "may" | "must") {
            self.advance();
            let fact = self.ground_atom()?;
            let rule_number = if self.accept_word("by") {
                Some(self.constant("the number of a rule")?)
            } else {
                None
            };
            input = Some(InputSyntax { fact, rule_number });
        } else if self.kind() == TokenKind::LeftBrace {
            deliver = self.in_braces(Self::delivery)?;
        }
        let span = node.span.to(self.previous_span());
        Ok(StepSyntax { node, deliver, input, waiting_loops: Vec::new(), faults: Vec::new(), span })
    }

    /// Parses a list in braces. The cursor is at the `{`.
    fn in_braces<T>(&mut self, element: impl FnMut(&mut Self) -> Parsed<T>) -> Parsed<Vec<T>> {
        self.advance();
        let list =
            if self.kind() == TokenKind::RightBrace { Vec::new() } else { self.list(element)? };
        self.expect(TokenKind::RightBrace, "`,` or `}`", STEP_HELP)?;
        Ok(list)
    }

    fn fault(&mut self) -> Parsed<FaultSyntax> {
        let word = self.name("a fault", STEP_HELP)?;
        match word.text.as_str() {
            "restart" => Ok(FaultSyntax::Restart),
            "crash" => Ok(FaultSyntax::Crash(self.affected()?)),
            "omission" => Ok(FaultSyntax::Omission(self.recipient()?, self.affected()?)),
            "duplication" => Ok(FaultSyntax::Duplication(self.recipient()?, self.affected()?)),
            _ => {
                let message = format!("expected `;` or a fault, found `{}`", word.text);
                let error =
                    Diagnostic::at(codes::UNEXPECTED_TOKEN, word.span, message, "not a fault");
                Err(self.report(error.help(FAULT_HELP)))
            }
        }
    }

    fn recipient(&mut self) -> Parsed<Term> {
        self.constant("the node that it is sent to")
    }

    fn affected(&mut self) -> Parsed<AffectedSyntax> {
        if self.kind() != TokenKind::LeftBrace {
            return Ok(AffectedSyntax::All);
        }
        self.in_braces(Self::ground_atom).map(AffectedSyntax::Only)
    }

    /// Parses a fact, and the sender if `from` follows.
    fn delivery(&mut self) -> Parsed<DeliverySyntax> {
        let fact = self.ground_atom()?;
        if !self.accept_word("from") {
            return Ok(DeliverySyntax { fact, from: None });
        }
        Ok(DeliverySyntax { fact, from: Some(self.constant("the node that sent it")?) })
    }

    /// Parses a text that consists of one fact, with an optional end mark.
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
        if let Some(span) = first_non_ground_part(&atom) {
            let message = "expected a fact, found an atom that is not a fact";
            let error = Diagnostic::at(codes::NOT_A_CONSTANT, span, message, "not a constant");
            return Err(self.report(error.help(FACT_HELP)));
        }
        Ok(atom)
    }
}

/// Returns the position of the first location or argument that is not a constant, or else that of
/// the suffix.
fn first_non_ground_part(atom: &Atom) -> Option<Span> {
    if let Some(location) = &atom.location
        && !location.kind.is_constant()
    {
        return Some(location.span);
    }
    let argument = atom.arguments.iter().find_map(|argument| match argument {
        Argument::Expr(expr) => expr.first_non_constant(),
        Argument::Aggregate(aggregate) => Some(aggregate.span),
    });
    let suffix = atom.time.as_ref().map(|(_, span)| *span);
    argument.or(suffix)
}
