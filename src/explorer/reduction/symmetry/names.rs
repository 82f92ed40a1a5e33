//! Finds the symbols that rules, types and declared functions name.

use super::each_symbol;
use dedalus::function::{Call, Function};
use dedalus::lattice::Lattice;
use dedalus::program::clauses::Clauses;
use dedalus::program::{Expr, Program, Rule, Term, Value};
use dedalus::source::Span;
use rustc_hash::{FxHashMap, FxHashSet};
use std::any::Any;

#[derive(Default)]
struct Names<'p> {
    named: FxHashMap<Value, Span>,
    /// The clauses that were met and are not read yet.
    open: Vec<&'p Rule>,
    /// The addresses of the declared joins and functions that were met.
    met: FxHashSet<*const Clauses>,
}

/// Returns the named symbols, each with a place that names it.
pub fn named(program: &Program) -> FxHashMap<Value, Span> {
    let mut names = Names::default();
    for rule in program.rules.iter().chain(&program.observers) {
        names.read_rule(rule);
    }
    for relation in &program.relations {
        if let Some(lattice) = &relation.lattice {
            names.read_type(lattice, relation.span);
        }
    }
    while let Some(clause) = names.open.pop() {
        names.read_rule(clause);
    }
    names.named
}

impl<'p> Names<'p> {
    fn add(&mut self, value: Value, span: Span) {
        each_symbol(value, &mut |symbol| {
            self.named.entry(symbol).or_insert(span);
        });
    }

    fn read_rule(&mut self, rule: &'p Rule) {
        for term in rule.positive.iter().flat_map(|atom| &atom.terms).chain(&rule.location) {
            if let Term::Constant(value) = term {
                self.add(*value, rule.span);
            }
        }
        for part in rule.exprs().flat_map(Expr::parts) {
            match part {
                Expr::Constant(value) => self.add(*value, rule.span),
                Expr::Apply(function, _) => self.read_function(function, rule.span),
                Expr::Variable(_) | Expr::Negate(_) | Expr::Binary(..) => {}
            }
        }
    }

    fn read_function(&mut self, function: &'p Function, span: Span) {
        use Function::*;
        match function {
            Above(lattice) | Join(lattice) => self.read_type(lattice, span),
            Versions(Some(lattice)) => self.read_type(lattice, span),
            Own(own) => self.meet(&*own.meaning.body),
            Tuple | Set | Map | Size | Sum | Min | Max | Entries | Merge | Versions(None)
            | Values => {}
        }
    }

    fn read_type(&mut self, lattice: &'p Lattice, span: Span) {
        match lattice {
            Lattice::Max | Lattice::Min | Lattice::Set => {}
            Lattice::Bool(only) => self.add(*only, span),
            Lattice::Order(order) => {
                for &element in order.meaning.elements().iter() {
                    self.add(element, span);
                }
            }
            Lattice::Map(values) => self.read_type(values, span),
            Lattice::Dom(types) => {
                for part in [&types.0, &types.1] {
                    self.read_type(part, span);
                }
            }
            Lattice::Record(fields) => {
                for field in fields.iter() {
                    self.read_type(field, span);
                }
            }
            Lattice::Own(own) => {
                for field in own.meaning.fields.iter().flatten() {
                    self.read_type(field, span);
                }
                self.meet(&*own.meaning.join);
            }
        }
    }

    fn meet(&mut self, call: &'p dyn Call) {
        let clauses = (call as &dyn Any).downcast_ref::<Clauses>();
        let clauses = clauses.expect("internal error: a declared function without clauses");
        if self.met.insert(clauses) {
            self.open.extend(clauses.0.get().into_iter().flatten());
        }
    }
}
