//! Numbers the symbols of a program in byte order, and evaluates constant expressions.
//!
//! Rules cannot create symbols, so one pass over the syntax trees and `--nodes` finds all of them.

use crate::diagnostic::{Diagnostic, codes};
use crate::program::{SymbolId, Symbols, Value};
use crate::syntax::ast::{Ast, BinaryOperator, Expr, ExprKind, TermKind};
use crate::syntax::visit::read::{Part, parts};
use rustc_hash::FxHashMap;
use std::collections::BTreeMap;

/// All symbols of a program.
pub struct Constants<'a> {
    ids: FxHashMap<&'a str, SymbolId>,
    /// The symbol table of the program.
    pub symbols: Symbols,
}

impl<'a> Constants<'a> {
    /// Collects the symbols of the syntax trees and of `others`.
    pub fn collect(trees: &'a [Ast], others: impl IntoIterator<Item = &'a str>) -> Self {
        let mut found = Found::default();
        for name in others {
            found.symbol(name);
        }
        parts(trees.iter().flat_map(|tree| &tree.items), |part| match part {
            Part::Term(TermKind::Constant(constant), _) => {
                constant.each_symbol(&mut |name| found.symbol(name))
            }
            Part::Type(name) if name == "bool" => found.symbol("true"),
            _ => {}
        });
        let symbols = Symbols::new(found.names.iter().map(|name| (*name).to_string()));
        let mut ids = found.numbers;
        for name in found.names {
            let id = symbols.get(name).expect("the table was made of these names");
            ids.insert(name, id);
        }
        Constants { ids, symbols }
    }

    /// Returns the symbol with this name.
    ///
    /// # Panics
    /// Panics if [`Constants::collect`] did not find this name.
    pub fn symbol(&self, name: &str) -> Value {
        Value::Symbol(self.ids[name])
    }

    /// Returns the value of a constant term, or `None` for variables, `_` and unknown constants.
    pub fn value(&self, term: &TermKind) -> Option<Value> {
        match term {
            TermKind::Constant(constant) => match constant.symbol() {
                Some(name) => Some(self.symbol(name)),
                None => self.symbols.value(constant),
            },
            TermKind::Variable(_) | TermKind::Anonymous | TermKind::Unknown(_) => None,
        }
    }

    /// Evaluates an expression without variables.
    ///
    /// # Errors
    /// Returns a diagnostic if the expression has no value.
    pub fn evaluate(&self, expr: &Expr) -> Result<Value, Box<Diagnostic>> {
        match &expr.kind {
            ExprKind::Term(term) => self.value(term).ok_or_else(|| {
                if let TermKind::Unknown(name) = term {
                    let message = format!(
                        "a fact has the unknown constant `?{name}`, but a value is needed here"
                    );
                    return Box::new(Diagnostic::at(
                        codes::VALUES_NEEDED,
                        expr.span,
                        message,
                        "not known",
                    ));
                }
                let name = match term {
                    TermKind::Variable(name) => name.as_str(),
                    _ => "_",
                };
                let message = format!("a fact cannot contain the variable `{name}`");
                Box::new(
                    Diagnostic::at(codes::VARIABLE_IN_FACT, expr.span, message, "not a constant")
                        .help("symbols start with a lower-case letter or are quoted"),
                )
            }),
            ExprKind::Apply(function, parts) => {
                let function = super::names::function(function, parts.len(), &BTreeMap::new())?;
                let parts: Result<Vec<Value>, _> =
                    parts.iter().map(|part| self.evaluate(part)).collect();
                function.apply(&parts?).map_err(|error| {
                    let message = format!("a fact {error}");
                    Box::new(Diagnostic::at(
                        codes::CONSTANT_WITHOUT_VALUE,
                        expr.span,
                        message,
                        "has no value",
                    ))
                })
            }
            ExprKind::Negate(operand) => {
                let value = self.integer(operand)?;
                value.checked_neg().map(Value::Int).ok_or_else(|| beyond(expr))
            }
            ExprKind::Binary(operator, left, right) => {
                let (left, right_value) = (self.integer(left)?, self.integer(right)?);
                if right_value == 0
                    && matches!(operator, BinaryOperator::Divide | BinaryOperator::Remainder)
                {
                    return Err(Box::new(Diagnostic::at(
                        codes::CONSTANT_WITHOUT_VALUE,
                        expr.span,
                        "a fact divides by zero",
                        "has no value",
                    )));
                }
                let value = match operator {
                    BinaryOperator::Add => left.checked_add(right_value),
                    BinaryOperator::Subtract => left.checked_sub(right_value),
                    BinaryOperator::Multiply => left.checked_mul(right_value),
                    BinaryOperator::Divide => left.checked_div(right_value),
                    // `i64::MIN % -1` overflows the processor instruction, but its value is 0.
                    BinaryOperator::Remainder => Some(left.wrapping_rem(right_value)),
                };
                value.map(Value::Int).ok_or_else(|| beyond(expr))
            }
        }
    }

    fn integer(&self, expr: &Expr) -> Result<i64, Box<Diagnostic>> {
        let value = self.evaluate(expr)?;
        value.integer().ok_or_else(|| Box::new(symbol_operand(&self.symbols.show(value), expr)))
    }
}

/// The error for arithmetic on a symbol that is written in the expression.
pub fn symbol_operand(name: &str, expr: &Expr) -> Diagnostic {
    let message = format!("arithmetic on the symbol `{name}`");
    Diagnostic::at(codes::ARITHMETIC_ON_SYMBOL, expr.span, message, "not an integer")
        .help("only integers can be added, subtracted, multiplied and divided")
}

fn beyond(expr: &Expr) -> Box<Diagnostic> {
    Box::new(
        Diagnostic::at(
            codes::CONSTANT_WITHOUT_VALUE,
            expr.span,
            "a constant exceeds 64 bits",
            "has no value",
        )
        .help("integers range from -9223372036854775808 to 9223372036854775807"),
    )
}

/// Distinct names, in the order in which they are found.
#[derive(Default)]
struct Found<'a> {
    names: Vec<&'a str>,
    numbers: FxHashMap<&'a str, SymbolId>,
}

impl<'a> Found<'a> {
    fn symbol(&mut self, name: &'a str) {
        if self.numbers.insert(name, SymbolId(0)).is_none() {
            self.names.push(name);
        }
    }
}
