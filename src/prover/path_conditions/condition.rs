//! Conditions on unknown constants, and their translation to SMT-LIB.
//!
//! Each value has a place on a line of integers, so that the order is the one of the language
//! (semantics §1). The place of an integer is the integer itself. Symbols follow from 2⁶³ on, in
//! the order of their bytes. There are free places between two neighboring symbols of the program,
//! for other symbols. Their number is the number of symbols that lie between the two, or the number
//! of unknowns if this is less. More places would not make a difference.

use crate::path_conditions::term::{Term, TermId, Terms};
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{Program, SymbolId, Value};
use dedalus::syntax::ast;
use dedalus::syntax::ast::{Assumption, ExprKind, TermKind};
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use std::fmt::Write as _;

/// The place of the first symbol: the greatest integer plus 1.
pub const SYMBOLS: i128 = 1 << 63;

/// A question about terms with the answer yes or no.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Question {
    /// Is the first term less than the second one?
    Less(TermId, TermId),
    /// Are the terms equal? The smaller number comes first.
    Equal(TermId, TermId),
    /// Is the term an integer?
    Integer(TermId),
    /// Does the result of arithmetic fit in 64 bits?
    Fits(TermId),
}

/// A question with its answer.
pub type Condition = (Question, bool);

/// The unknown constants of a program, and the places of all symbols.
#[derive(Debug, Clone)]
pub struct Line {
    /// The names of the unknowns, without the question mark. The number of an unknown is its index
    /// here.
    pub names: Vec<String>,
    /// The symbols that stand for unknowns in the program, with the number of the unknown.
    pub stand_ins: Vec<(SymbolId, u32)>,
    /// The place of each symbol. `None` if the symbol stands for an unknown.
    places: Vec<Option<i128>>,
    /// The last place plus 1.
    end: i128,
    /// The declarations of the unknowns in SMT-LIB.
    pub declarations: String,
    /// Assertions that hold in every case: the ranges of the unknowns, and the assumptions of the
    /// program.
    pub given: Vec<String>,
}

impl Line {
    /// Assigns places to the symbols of `program`. `stand_ins` contains the symbols that stand for
    /// `unknowns`.
    pub fn new(program: &Program, unknowns: &Unknowns, stand_ins: &Valuation) -> Self {
        let names: Vec<String> = unknowns.constants.iter().map(|(name, _)| name.clone()).collect();
        let most = names.len().max(1);
        let mut found = Vec::new();
        for (number, name) in (0..).zip(&names) {
            if let Some(symbol) = stand_ins.constants.get(name).and_then(TermKind::symbol)
                && let Some(id) = program.symbols.get(symbol)
            {
                found.push((id, number));
            }
        }
        let mut places = Vec::with_capacity(program.symbols.len());
        let mut next = SYMBOLS;
        let mut before: Option<&str> = None;
        for id in (0..program.symbols.len() as u32).map(SymbolId) {
            if found.iter().any(|(stand_in, _)| *stand_in == id) {
                places.push(None);
                continue;
            }
            let symbol = program.symbols.name(id);
            next += i128::try_from(between(before, symbol).min(most)).unwrap_or(i128::MAX);
            places.push(Some(next));
            next += 1;
            before = Some(symbol);
        }
        let end = next + i128::try_from(most).unwrap_or(0);
        let mut line = Line {
            names,
            stand_ins: found,
            places,
            end,
            declarations: String::new(),
            given: Vec::new(),
        };
        let integers = line.integers(program);
        for (number, integer) in integers.into_iter().enumerate() {
            let _ = write!(line.declarations, "(declare-const u{number} Int)");
            let end = if integer { SYMBOLS } else { line.end };
            line.given.push(format!("(and (<= (- {SYMBOLS}) u{number}) (< u{number} {end}))"));
        }
        let assumed: Vec<String> =
            unknowns.assumptions.iter().map(|one| line.assumption(program, one)).collect();
        line.given.extend(assumed);
        line
    }

    /// Returns the number of the unknown that a value stands for.
    pub fn unknown(&self, value: Value) -> Option<u32> {
        let id = value.symbol()?;
        self.stand_ins.iter().find(|(stand_in, _)| *stand_in == id).map(|(_, number)| *number)
    }

    /// Returns the place of a known value.
    pub fn place(&self, value: Value) -> i128 {
        match value {
            Value::Int(integer) => i128::from(integer),
            _ => value.symbol().and_then(|id| self.places[id.0 as usize]).unwrap_or(self.end),
        }
    }

    /// Returns the symbols of the program with their places, in ascending order.
    pub fn symbols(&self) -> impl Iterator<Item = (SymbolId, i128)> {
        (0..).map(SymbolId).zip(&self.places).filter_map(|(id, place)| Some((id, (*place)?)))
    }

    /// Returns for each unknown whether rules expect an integer in a column that contains it.
    pub fn integers(&self, program: &Program) -> Vec<bool> {
        let mut integers = vec![false; self.names.len()];
        for given in &program.facts {
            for (column, &value) in given.fact.values.iter().enumerate() {
                if let Some(number) = self.unknown(value) {
                    integers[number as usize] |=
                        program.integers[given.fact.relation.0 as usize][column];
                }
            }
        }
        integers
    }

    /// Translates an assumption. It is false if it computes with symbols or divides by zero.
    fn assumption(&self, program: &Program, assumption: &Assumption) -> String {
        let mut needs = Vec::new();
        let left = self.assumed(program, &assumption.left, &mut needs);
        let right = self.assumed(program, &assumption.right, &mut needs);
        // A computed integer is below every symbol, even if it is so large that it has the place of
        // one.
        let placed = |own: &ast::Expr, text: &str, other: &ast::Expr, other_text: &str| match (
            &own.kind,
            &other.kind,
        ) {
            (ExprKind::Negate(_) | ExprKind::Binary(..), ExprKind::Term(_)) => {
                format!("(ite (< {other_text} {SYMBOLS}) {text} 0)")
            }
            _ => text.to_string(),
        };
        let sides = [
            placed(&assumption.left, &left, &assumption.right, &right),
            placed(&assumption.right, &right, &assumption.left, &left),
        ];
        needs.push(compared(assumption.comparator, &sides[0], &sides[1]));
        format!("(and {})", needs.join(" "))
    }

    fn assumed(&self, program: &Program, expr: &ast::Expr, needs: &mut Vec<String>) -> String {
        let mut operand = |expr: &ast::Expr| {
            let text = self.assumed(program, expr, needs);
            needs.extend(
                matches!(expr.kind, ExprKind::Term(_)).then(|| format!("(< {text} {SYMBOLS})")),
            );
            text
        };
        match &expr.kind {
            ExprKind::Term(TermKind::Unknown(name)) => {
                let number = self.names.iter().position(|known| known == name);
                format!(
                    "u{}",
                    number.expect(
                        "internal error: an assumption about an unknown that stands in no fact"
                    )
                )
            }
            ExprKind::Term(term) => {
                let value = term.constant().and_then(|constant| program.symbols.value(constant));
                number(self.place(
                    value.expect(
                        "internal error: an assumption about a variable or a foreign symbol",
                    ),
                ))
            }
            ExprKind::Apply(..) => dedalus::program::rule::refused_before(),
            ExprKind::Negate(inner) => format!("(- {})", operand(inner)),
            ExprKind::Binary(operator, left, right) => {
                let (left, right) = (operand(left), operand(right));
                if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
                    needs.push(format!("(not (= {right} 0))"));
                }
                arithmetic(*operator, &left, &right)
            }
        }
    }

    /// Translates a term to SMT-LIB.
    fn term(&self, terms: &Terms, id: TermId) -> String {
        match terms.get(id) {
            Term::Known(value) => number(self.place(value)),
            Term::Unknown(number) => format!("u{number}"),
            Term::Negate(inner) => format!("(- {})", self.term(terms, inner)),
            Term::Binary(operator, left, right) => {
                arithmetic(operator, &self.term(terms, left), &self.term(terms, right))
            }
        }
    }

    /// Translates a condition to SMT-LIB.
    pub fn condition(&self, terms: &Terms, (question, holds): Condition) -> String {
        let text = match question {
            Question::Less(left, right) => {
                format!("(< {} {})", self.term(terms, left), self.term(terms, right))
            }
            Question::Equal(left, right) => {
                format!("(= {} {})", self.term(terms, left), self.term(terms, right))
            }
            Question::Integer(term) => format!("(< {} {SYMBOLS})", self.term(terms, term)),
            Question::Fits(term) => {
                let term = self.term(terms, term);
                format!("(and (<= (- {SYMBOLS}) {term}) (< {term} {SYMBOLS}))")
            }
        };
        if holds { text } else { format!("(not {text})") }
    }
}

/// Describes a condition for users.
pub fn show(
    (question, holds): Condition,
    terms: &Terms,
    program: &Program,
    names: &[String],
) -> String {
    let term = |id: TermId| terms.show(id, program, names);
    match question {
        Question::Less(left, right) => {
            format!("{} {} {}", term(left), if holds { "<" } else { ">=" }, term(right))
        }
        Question::Equal(left, right) => {
            format!("{} {} {}", term(left), if holds { "==" } else { "!=" }, term(right))
        }
        Question::Integer(id) => {
            format!("{} is {}", term(id), if holds { "an integer" } else { "a symbol" })
        }
        Question::Fits(id) => {
            format!("{} {} in 64 bits", term(id), if holds { "fits" } else { "does not fit" })
        }
    }
}

/// Returns the number of symbols between two symbols, or before the second one. `usize::MAX` stands
/// for infinitely many. The next symbol after `s` is `s` with a zero byte, so only such symbols
/// have finitely many between them.
fn between(before: Option<&str>, symbol: &str) -> usize {
    let (rest, own) = match before {
        None => (Some(symbol), 0),
        Some(before) => (symbol.strip_prefix(before), 1),
    };
    match rest {
        Some(zeros) if zeros.bytes().all(|byte| byte == 0) => zeros.len() - own,
        _ => usize::MAX,
    }
}

/// Returns an integer in SMT-LIB, which has no negative literals.
pub fn number(value: i128) -> String {
    if value < 0 { format!("(- {})", value.unsigned_abs()) } else { value.to_string() }
}

fn compared(comparator: Comparator, left: &str, right: &str) -> String {
    match comparator {
        Comparator::Eq => format!("(= {left} {right})"),
        Comparator::Ne => format!("(not (= {left} {right}))"),
        Comparator::Lt => format!("(< {left} {right})"),
        Comparator::Le => format!("(<= {left} {right})"),
        Comparator::Gt => format!("(> {left} {right})"),
        Comparator::Ge => format!("(>= {left} {right})"),
    }
}

/// Translates an arithmetic operation. Division truncates toward zero, and the remainder has the
/// sign of the dividend. In SMT-LIB, the remainder is never negative.
fn arithmetic(operator: BinaryOperator, left: &str, right: &str) -> String {
    let quotient =
        || format!("(ite (>= {left} 0) (div {left} {right}) (- (div (- {left}) {right})))");
    match operator {
        BinaryOperator::Add => format!("(+ {left} {right})"),
        BinaryOperator::Subtract => format!("(- {left} {right})"),
        BinaryOperator::Multiply => format!("(* {left} {right})"),
        BinaryOperator::Divide => quotient(),
        BinaryOperator::Remainder => format!("(- {left} (* {right} {}))", quotient()),
    }
}
