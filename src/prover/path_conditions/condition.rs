//! Conditions on unknown constants, and their translation to SMT-LIB.
//!
//! The solver sees only integers, so each value gets a *place* on the number line, in the order of
//! the language (semantics §1). An integer is its own place, and symbols follow from 2⁶³ on, in the
//! order of their bytes.
//!
//! An unknown can also be a symbol that the program does not mention, so there are gaps around the
//! symbols that it does mention. A gap has one place for each unknown, which is enough for any
//! order among them, or fewer if fewer symbols exist there. With one unknown and the symbols `a`
//! and `b`, the places from 2⁶³ on are: a free one, `a`, a free one, `b`, and a free one.

use crate::path_conditions::term::{SymbolicTerm, TermId, TermTable};
use dedalus::program::rule::{BinaryOperator, Comparator};
use dedalus::program::{Program, SymbolId, Value};
use dedalus::syntax::ast;
use dedalus::syntax::ast::{Assumption, ExprKind, TermKind};
use dedalus::syntax::unknowns::{Unknowns, Valuation};
use std::fmt::Write as _;

/// The place of the first symbol: the greatest integer plus 1.
pub const FIRST_SYMBOL_PLACE: i128 = 1 << 63;

/// A question about terms with the answer yes or no.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ValueQuestion {
    /// Is the first term less than the second one?
    Less(TermId, TermId),
    /// Are the terms equal? [`Self::equal`] puts them in a canonical order.
    Equal(TermId, TermId),
    /// Is the term an integer?
    Integer(TermId),
    /// Does the result of arithmetic fit in 64 bits?
    Fits(TermId),
}

impl ValueQuestion {
    /// Returns the same [`Self::Equal`] for both orders of the terms.
    pub(super) fn equal(left: TermId, right: TermId) -> Self {
        Self::Equal(left.min(right), left.max(right))
    }
}

/// A question with its answer, which is one conjunct of a path condition.
#[derive(Debug, Clone, Copy)]
pub struct BranchCondition {
    pub(super) question: ValueQuestion,
    pub(super) answer: bool,
}

/// The encoding of values as integers: a constant for each unknown, and a place for each symbol.
#[derive(Debug, Clone)]
pub struct ValueEncoding {
    /// The names of the unknowns, without the question mark. The number of an unknown is its index
    /// here.
    pub names: Vec<String>,
    /// The symbols that stand for unknowns in the program, with the number of the unknown.
    stand_ins: Vec<(SymbolId, usize)>,
    /// The place of each symbol. `None` if the symbol stands for an unknown.
    places: Vec<Option<i128>>,
    /// The last place plus 1.
    past_last_place: i128,
    /// The declarations of the unknowns in SMT-LIB.
    pub(super) declarations: String,
    /// Assertions that hold in every case: the ranges of the unknowns, and the assumptions of the
    /// program.
    pub(super) base_assertions: Vec<String>,
}

impl ValueEncoding {
    /// Assigns places to the symbols of `program`. `stand_ins` contains the symbols that stand for
    /// `unknowns`.
    pub fn new(program: &Program, unknowns: &Unknowns, stand_ins: &Valuation) -> Self {
        let mut encoding = ValueEncoding {
            names: unknowns.constants.iter().map(|(name, _)| name.clone()).collect(),
            stand_ins: Vec::new(),
            places: Vec::with_capacity(program.symbols.len()),
            past_last_place: FIRST_SYMBOL_PLACE,
            declarations: String::new(),
            base_assertions: Vec::new(),
        };
        encoding.find_stand_ins(program, stand_ins);
        encoding.assign_places(program);
        encoding.declare_unknowns(program);

        for assumption in &unknowns.assumptions {
            let assertion = encoding.encode_assumption(program, assumption);
            encoding.base_assertions.push(assertion);
        }
        encoding
    }

    fn find_stand_ins(&mut self, program: &Program, stand_ins: &Valuation) {
        for (number, name) in self.names.iter().enumerate() {
            if let Some(symbol) = stand_ins.constants.get(name).and_then(TermKind::symbol)
                && let Some(id) = program.symbols.get(symbol)
            {
                self.stand_ins.push((id, number));
            }
        }
    }

    fn assign_places(&mut self, program: &Program) {
        let max_gap = self.names.len().max(1);
        let mut previous = None;
        for id in (0..program.symbols.len() as u32).map(SymbolId) {
            if self.unknown(Value::Symbol(id)).is_some() {
                self.places.push(None);
                continue;
            }

            let symbol = program.symbols.name(id);
            let gap = count_symbols_between(previous, symbol, max_gap);
            let place = self.past_last_place + gap as i128;
            self.places.push(Some(place));
            self.past_last_place = place + 1;
            previous = Some(symbol);
        }
        self.past_last_place += max_gap as i128;
    }

    fn declare_unknowns(&mut self, program: &Program) {
        for (number, is_integer) in self.must_be_integers(program).into_iter().enumerate() {
            let constant = unknown_constant(number);
            let end = if is_integer { FIRST_SYMBOL_PLACE } else { self.past_last_place };
            let _ = write!(self.declarations, "(declare-const {constant} Int)");
            self.base_assertions.push(encode_range(&constant, end));
        }
    }

    /// Returns the number of the unknown that a value stands for.
    pub fn unknown(&self, value: Value) -> Option<usize> {
        let id = value.symbol()?;
        self.stand_ins.iter().find(|(stand_in, _)| *stand_in == id).map(|(_, number)| *number)
    }

    /// Returns the place of a known value. Stand-ins and compounds have none, so they get a number
    /// that no unknown can equal.
    fn place(&self, value: Value) -> i128 {
        match value {
            Value::Int(integer) => i128::from(integer),
            Value::Symbol(id) => self.places[id].unwrap_or(self.past_last_place),
            Value::Compound(_) => self.past_last_place,
        }
    }

    /// Returns the symbols of the program with their places, in ascending order.
    pub fn symbols(&self) -> impl Iterator<Item = (SymbolId, i128)> {
        SymbolId::enumerate(&self.places).filter_map(|(id, place)| Some((id, (*place)?)))
    }

    /// Returns for each unknown whether rules expect an integer in a column that contains it.
    pub fn must_be_integers(&self, program: &Program) -> Vec<bool> {
        let mut integers = vec![false; self.names.len()];
        for given in &program.facts {
            for (column, &value) in given.fact.values.iter().enumerate() {
                if let Some(number) = self.unknown(value)
                    && program.integers[given.fact.relation][column]
                {
                    integers[number] = true;
                }
            }
        }
        integers
    }

    /// Translates an assumption. It is false if it computes with symbols or divides by zero.
    fn encode_assumption(&self, program: &Program, assumption: &Assumption) -> String {
        let mut conjuncts = Vec::new();
        let mut left = self.encode_expr(program, &assumption.left, &mut conjuncts);
        let mut right = self.encode_expr(program, &assumption.right, &mut conjuncts);

        // A computed integer is below every symbol, even if it is so large that it has the place of
        // one. So if the other side is a symbol, 0 replaces the computed integer, because 0 is
        // below the places of all symbols.
        match (is_computed(&assumption.left), is_computed(&assumption.right)) {
            (true, false) => left = format!("(ite {} {left} 0)", encode_is_integer(&right)),
            (false, true) => right = format!("(ite {} {right} 0)", encode_is_integer(&left)),
            _ => {}
        }

        conjuncts.push(encode_comparison(assumption.comparator, &left, &right));
        format!("(and {})", conjuncts.join(" "))
    }

    /// Translates an expression, and appends the conditions under which it has a value to `guards`.
    fn encode_expr(&self, program: &Program, expr: &ast::Expr, guards: &mut Vec<String>) -> String {
        match &expr.kind {
            ExprKind::Term(term) => self.encode_leaf(program, term),
            ExprKind::Apply(..) => dedalus::program::rule::unreachable_compound(),
            ExprKind::Negate(inner) => {
                format!("(- {})", self.encode_operand(program, inner, guards))
            }
            ExprKind::Binary(operator, left, right) => {
                let left = self.encode_operand(program, left, guards);
                let right = self.encode_operand(program, right, guards);
                if matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder) {
                    guards.push(format!("(not (= {right} 0))"));
                }
                encode_arithmetic(*operator, &left, &right)
            }
        }
    }

    /// Like [`Self::encode_expr`], for an expression that must be an integer.
    fn encode_operand(
        &self,
        program: &Program,
        expr: &ast::Expr,
        guards: &mut Vec<String>,
    ) -> String {
        let text = self.encode_expr(program, expr, guards);
        if !is_computed(expr) {
            guards.push(encode_is_integer(&text));
        }
        text
    }

    fn encode_leaf(&self, program: &Program, term: &TermKind) -> String {
        if let TermKind::Unknown(name) = term {
            let Some(number) = self.names.iter().position(|known| known == name) else {
                panic!("internal error: an assumption about an unknown that stands in no fact")
            };
            return unknown_constant(number);
        }

        let value = term
            .constant()
            .and_then(|constant| program.symbols.value(constant))
            .expect("internal error: an assumption about a variable or a foreign symbol");
        encode_integer(self.place(value))
    }

    fn encode_term(&self, terms: &TermTable, id: TermId) -> String {
        let encode = |id| self.encode_term(terms, id);
        match terms.get(id) {
            SymbolicTerm::Known(value) => encode_integer(self.place(value)),
            SymbolicTerm::Unknown(number) => unknown_constant(number),
            SymbolicTerm::Negate(inner) => format!("(- {})", encode(inner)),
            SymbolicTerm::Binary(operator, left, right) => {
                encode_arithmetic(operator, &encode(left), &encode(right))
            }
        }
    }

    /// Translates a condition to SMT-LIB.
    pub(super) fn encode_condition(&self, terms: &TermTable, condition: BranchCondition) -> String {
        let encode = |id| self.encode_term(terms, id);
        let formula = match condition.question {
            ValueQuestion::Less(left, right) => format!("(< {} {})", encode(left), encode(right)),
            ValueQuestion::Equal(left, right) => format!("(= {} {})", encode(left), encode(right)),
            ValueQuestion::Integer(term) => encode_is_integer(&encode(term)),
            ValueQuestion::Fits(term) => encode_range(&encode(term), FIRST_SYMBOL_PLACE),
        };
        if condition.answer { formula } else { format!("(not {formula})") }
    }
}

/// Describes a condition for users, such as `?y >= ?x`. `names` has the names of the unknowns.
pub fn show_condition(
    condition: BranchCondition,
    terms: &TermTable,
    program: &Program,
    names: &[String],
) -> String {
    let term = |id: TermId| terms.show(id, program, names);
    match (condition.question, condition.answer) {
        (ValueQuestion::Less(left, right), true) => format!("{} < {}", term(left), term(right)),
        (ValueQuestion::Less(left, right), false) => format!("{} >= {}", term(left), term(right)),
        (ValueQuestion::Equal(left, right), true) => format!("{} == {}", term(left), term(right)),
        (ValueQuestion::Equal(left, right), false) => format!("{} != {}", term(left), term(right)),
        (ValueQuestion::Integer(id), true) => format!("{} is an integer", term(id)),
        (ValueQuestion::Integer(id), false) => format!("{} is a symbol", term(id)),
        (ValueQuestion::Fits(id), true) => format!("{} fits in 64 bits", term(id)),
        (ValueQuestion::Fits(id), false) => format!("{} does not fit in 64 bits", term(id)),
    }
}

/// Returns how many symbols lie strictly between two symbols, or below `upper` if there is no
/// `lower`. It stops counting at `max`.
///
/// The successor of `s` is `s` with a zero byte appended. So the number is finite only if `upper`
/// is `lower` followed by zero bytes.
fn count_symbols_between(lower: Option<&str>, upper: &str, max: usize) -> usize {
    let is_all_zeros = |text: &str| text.bytes().all(|byte| byte == 0);
    match lower {
        None if is_all_zeros(upper) => upper.len().min(max),
        Some(lower) if upper.strip_prefix(lower).is_some_and(is_all_zeros) => {
            (upper.len() - lower.len() - 1).min(max)
        }
        _ => max,
    }
}

fn is_computed(expr: &ast::Expr) -> bool {
    !matches!(expr.kind, ExprKind::Term(_))
}

/// Returns the name under which the solver knows an unknown.
pub(super) fn unknown_constant(number: usize) -> String {
    format!("u{number}")
}

fn encode_is_integer(term: &str) -> String {
    format!("(< {term} {FIRST_SYMBOL_PLACE})")
}

/// Returns the formula `i64::MIN <= term < end`.
fn encode_range(term: &str, end: i128) -> String {
    format!("(and (<= {} {term}) (< {term} {end}))", encode_integer(i64::MIN.into()))
}

/// Returns an integer in SMT-LIB, which has no negative literals.
pub(super) fn encode_integer(value: i128) -> String {
    if value < 0 { format!("(- {})", value.unsigned_abs()) } else { value.to_string() }
}

fn encode_comparison(comparator: Comparator, left: &str, right: &str) -> String {
    match comparator {
        Comparator::Eq => format!("(= {left} {right})"),
        Comparator::Ne => format!("(not (= {left} {right}))"),
        Comparator::Lt => format!("(< {left} {right})"),
        Comparator::Le => format!("(<= {left} {right})"),
        Comparator::Gt => format!("(> {left} {right})"),
        Comparator::Ge => format!("(>= {left} {right})"),
    }
}

/// Translates an arithmetic operation. Division in Dedalus truncates toward zero, whereas `div` in
/// SMT-LIB is Euclidean. They agree unless the dividend is negative, so that case is mirrored.
fn encode_arithmetic(operator: BinaryOperator, left: &str, right: &str) -> String {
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
