//! Finds the symbols that rules, types and declared functions name. This is condition 2 of
//! [symmetry detection](super).
//!
//! For example, `request(#a)@async :- start();` treats `a` differently from all other nodes, and
//! `lattice phase = open < closed;` distinguishes its two symbols.

use super::for_each_symbol;
use dedalus::function::{Callable, Function};
use dedalus::lattice::Lattice;
use dedalus::program::clauses::FunctionClauses;
use dedalus::program::operand_log::OperandLog;
use dedalus::program::{Expr, Program, Rule, Term, Value};
use dedalus::source::Span;
use rustc_hash::{FxHashMap, FxHashSet};
use std::any::Any;

#[derive(Default)]
struct SymbolCollector<'p> {
    named: FxHashMap<Value, Span>,
    /// The clauses of declared joins and functions that still have to be visited.
    pending_clauses: Vec<&'p Rule>,
    /// The addresses of the definitions whose clauses were enqueued, so that each is visited once.
    seen_definitions: FxHashSet<*const FunctionClauses>,
}

/// Returns the named symbols, each with a place that names it.
pub(super) fn named_symbols(program: &Program) -> FxHashMap<Value, Span> {
    let mut collector = SymbolCollector::default();
    for rule in program.rules_and_observers() {
        collector.visit_rule(rule);
    }
    for relation in &program.relations {
        if let Some(lattice) = &relation.lattice {
            collector.visit_type(lattice, relation.span);
        }
    }
    while let Some(clause) = collector.pending_clauses.pop() {
        collector.visit_rule(clause);
    }
    collector.named
}

impl<'p> SymbolCollector<'p> {
    fn visit_value(&mut self, value: Value, span: Span) {
        for_each_symbol(value, &mut |symbol| {
            self.named.entry(symbol).or_insert(span);
        });
    }

    fn visit_rule(&mut self, rule: &'p Rule) {
        for term in rule.positive_terms().chain(&rule.location) {
            if let Term::Constant(value) = term {
                self.visit_value(*value, rule.span);
            }
        }
        for part in rule.subexpressions() {
            match part {
                Expr::Constant(value) => self.visit_value(*value, rule.span),
                Expr::Apply(function, _) => self.visit_function(function, rule.span),
                Expr::Variable(_) | Expr::Negate(_) | Expr::Binary(..) => {}
            }
        }
    }

    fn visit_function(&mut self, function: &'p Function, span: Span) {
        use Function::*;
        match function {
            Above(lattice) | Join(lattice) => self.visit_type(lattice, span),
            Versions(Some(lattice)) => self.visit_type(lattice, span),
            UserDefined(declared) => self.enqueue_definition(&*declared.definition.body),
            Tuple | Set | Map | Size | Sum | Min | Max | Entries | ToMap | Union | Intersection
            | Difference | Range | Subsets | Contains | Versions(None) | Values => {}
        }
    }

    fn visit_type(&mut self, lattice: &'p Lattice, span: Span) {
        match lattice {
            Lattice::Max | Lattice::Min | Lattice::Set => {}
            Lattice::Bool(value) => self.visit_value(*value, span),
            Lattice::Finite(order) => {
                for &element in order.definition.elements().iter() {
                    self.visit_value(element, span);
                }
            }
            Lattice::Map(values) => self.visit_type(values, span),
            Lattice::Dom(types) => {
                self.visit_type(&types.0, span);
                self.visit_type(&types.1, span);
            }
            Lattice::Record(fields) => {
                for field in fields.iter() {
                    self.visit_type(field, span);
                }
            }
            Lattice::UserDefined(declared) => {
                for field in declared.definition.fields.iter().flatten() {
                    self.visit_type(field, span);
                }
                self.enqueue_definition(&*declared.definition.join);
            }
        }
    }

    /// Enqueues the clauses that define a declared join or function.
    fn enqueue_definition(&mut self, call: &'p dyn Callable) {
        let call: &dyn Any = call;
        // A log has no clauses, and names no symbols.
        if call.is::<OperandLog>() {
            return;
        }
        let clauses = call.downcast_ref::<FunctionClauses>();
        let clauses = clauses.expect("internal error: a declared function without clauses");
        let is_new = self.seen_definitions.insert(clauses);
        if is_new && let Some(rules) = clauses.written.get() {
            self.pending_clauses.extend(rules);
        }
    }
}
