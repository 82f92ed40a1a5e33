//! Numbers the symbols of a program in byte order, and evaluates constant expressions.
//!
//! Rules cannot create symbols, so one pass over the items, the instance and `--nodes` finds all of
//! them.

use crate::instance::Instance;
use crate::plain::Plain;
use crate::resolve::clauses::misplaced_comprehension;
use crate::tree::ItemKind;
use crate::tree::visit::Visit;
use dedalus::diagnostic::{Diagnostic, codes};
use dedalus::program::scalar::{self, RuntimeError};
use dedalus::value::{Constant, SymbolId, Symbols, Value};
use itertools::Itertools;
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use syntax::ast::{Argument, Expr, ExprKind, TermKind};
use syntax::visit::read::{Part, Visitor};

/// All symbols of a program.
pub(crate) struct Constants<'a> {
    ids: FxHashMap<&'a str, SymbolId>,
    /// The values of the unknown constants.
    unknowns: &'a BTreeMap<String, TermKind>,
    /// The symbol table of the program.
    pub symbols: Symbols,
}

impl<'a> Constants<'a> {
    /// Collects the symbols of a program and an instance, along with `extra_symbols`.
    pub(crate) fn collect(
        plain: &'a Plain,
        instance: &'a Instance,
        extra_symbols: impl IntoIterator<Item = &'a str>,
    ) -> Self {
        let unknowns = &instance.values;
        let mut names: FxHashSet<&'a str> = extra_symbols.into_iter().collect();
        let mut add = |name: &'a str| {
            names.insert(name);
        };
        let mut collect = |part: Part<'a>| match part {
            Part::Term(term, _) => {
                if let Some(constant) = known(term, unknowns) {
                    constant.each_symbol(&mut add);
                }
            }
            // The type `bool` needs its only value, even if the program never writes it.
            Part::Type(name) if name == "bool" => add("true"),
            _ => {}
        };

        plain.clauses.read(&mut collect);
        instance.read(&mut collect);
        for item in &plain.items {
            match &item.kind {
                ItemKind::Declaration(declaration) => {
                    Visitor(&mut collect).declaration(declaration)
                }
                ItemKind::Hint(_, body) | ItemKind::Rank(_, _, body) => body.read(&mut collect),
                _ => {}
            }
        }

        // The table sorts the names, so the order of the hash set does not matter.
        let symbols = Symbols::new(names.iter().map(|name| (*name).to_string()));
        let id_of = |name: &str| symbols.get(name).expect("the table was made of these names");
        let ids = names.into_iter().map(|name| (name, id_of(name))).collect();
        Constants { ids, unknowns, symbols }
    }

    /// Returns the value of a constant term, or `None` for any other term.
    pub(crate) fn value(&self, term: &TermKind) -> Option<Value> {
        let constant = known(term, self.unknowns)?;
        match constant.symbol() {
            Some(name) => self.ids.get(name).copied().map(Value::Symbol),
            None => self.symbols.value(constant),
        }
    }

    /// Evaluates an expression without variables.
    ///
    /// # Errors
    /// Returns a diagnostic if the expression has no value.
    pub(crate) fn evaluate(&self, expr: &Expr) -> Result<Value, Box<Diagnostic>> {
        match &expr.kind {
            ExprKind::Term(term) => self.value(term).ok_or_else(|| not_constant(term, expr).into()),
            ExprKind::Apply(function, arguments) => {
                let function = super::names::function(function, arguments.len(), &BTreeMap::new())?;
                let values: Vec<Value> =
                    arguments.iter().map(|argument| self.evaluate(argument)).try_collect()?;
                function
                    .apply(&values)
                    .map_err(|error| undefined(expr, &format!("a fact {error}")).into())
            }
            ExprKind::Comprehension(_) => Err(misplaced_comprehension(expr.span).into()),
            ExprKind::Negate(operand) => {
                let value = self.integer(operand)?;
                value.checked_neg().map(Value::Int).ok_or_else(|| overflow(expr))
            }
            ExprKind::Binary(operator, left, right) => {
                let left = self.integer(left)?;
                let right = self.integer(right)?;
                match scalar::apply_operator(*operator, left, right) {
                    Ok(value) => Ok(Value::Int(value)),
                    Err(RuntimeError::DivisionByZero) => {
                        Err(undefined(expr, "a fact divides by zero").into())
                    }
                    Err(_) => Err(overflow(expr)),
                }
            }
        }
    }

    /// Evaluates an argument of a fact. Returns `None` on an error, which [`super::facts`] reports.
    pub(crate) fn argument_value(&self, argument: &Argument) -> Option<Value> {
        match argument {
            Argument::Expr(expr) => self.evaluate(expr).ok(),
            Argument::Aggregate(_) => None,
        }
    }

    fn integer(&self, expr: &Expr) -> Result<i64, Box<Diagnostic>> {
        let value = self.evaluate(expr)?;
        value.integer().ok_or_else(|| Box::new(symbol_operand(&self.symbols.show(value), expr)))
    }
}

/// Returns the constant that a term is, or that is its value among the `unknowns`.
fn known<'t>(term: &'t TermKind, unknowns: &'t BTreeMap<String, TermKind>) -> Option<&'t Constant> {
    match term {
        TermKind::Unknown(name) => unknowns.get(name)?.constant(),
        _ => term.constant(),
    }
}

/// The error for arithmetic on a symbol that is written in the expression.
pub(crate) fn symbol_operand(name: &str, expr: &Expr) -> Diagnostic {
    let message = format!("arithmetic on the symbol `{name}`");
    Diagnostic::at(codes::ARITHMETIC_ON_SYMBOL, expr.span, message, "not an integer")
        .help("only integers can be added, subtracted, multiplied and divided")
}

/// The error for a variable, `_` or `?x` in a fact.
fn not_constant(term: &TermKind, expr: &Expr) -> Diagnostic {
    if let TermKind::Unknown(name) = term {
        let message =
            format!("a fact has the unknown constant `?{name}`, but a value is needed here");
        return Diagnostic::at(codes::VALUES_NEEDED, expr.span, message, "not known");
    }
    let name = match term {
        TermKind::Variable(name) => name.as_str(),
        _ => "_",
    };
    let message = format!("a fact cannot contain the variable `{name}`");
    Diagnostic::at(codes::VARIABLE_IN_FACT, expr.span, message, "not a constant")
        .help("symbols start with a lower-case letter or are quoted")
}

fn undefined(expr: &Expr, message: &str) -> Diagnostic {
    Diagnostic::at(codes::CONSTANT_WITHOUT_VALUE, expr.span, message, "has no value")
}

fn overflow(expr: &Expr) -> Box<Diagnostic> {
    let help = "integers range from -9223372036854775808 to 9223372036854775807";
    Box::new(undefined(expr, "a constant exceeds 64 bits").help(help))
}
