//! Decides a series of queries about integers that share most of their assertions, as the path
//! conditions of neighboring cases do.
//!
//! Each thread has one Z3 solver for these queries, with a `push` scope for each assertion. A query
//! keeps the prefix that it has in common with the previous one, and pops the rest.

use crate::smt::answer::Satisfiability;
use crate::smt::script::{DEFAULT_WORK_LIMIT, query_params};
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use std::cell::RefCell;
use z3::ast::{Bool, Int};
use z3::{SatResult, Solver};

thread_local! {
    static STACK: RefCell<AssertionStack> = RefCell::new(AssertionStack::new());
}

/// Decides queries about a fixed set of integer constants.
#[derive(Debug)]
pub struct StackSolver {
    declarations: String,
}

impl StackSolver {
    /// Creates a solver for the constants that `declarations` declares in SMT-LIB.
    pub fn new(declarations: String) -> Self {
        StackSolver { declarations }
    }

    /// Decides whether the assertions, which are Boolean terms in SMT-LIB, are satisfiable.
    ///
    /// # Panics
    /// Panics if Z3 cannot parse an assertion, which is an internal error because we generate them.
    pub fn check(&self, assertions: &[String], budget: &Budget) -> Satisfiability {
        STACK.with_borrow_mut(|stack| stack.check(&self.declarations, assertions, budget))
    }

    /// Returns the value of a constant in a model of the assertions, if Z3 finds a model.
    ///
    /// # Panics
    /// Panics like [`Self::check`].
    pub fn value(&self, assertions: &[String], constant: &str, budget: &Budget) -> Option<i128> {
        STACK.with_borrow_mut(|stack| {
            if stack.check(&self.declarations, assertions, budget) != Satisfiability::Sat {
                return None;
            }
            let model_completion = true;
            let value =
                stack.solver.get_model()?.eval(&Int::new_const(constant), model_completion)?;
            parse_integer(&value.to_string())
        })
    }
}

/// Parses an integer in SMT-LIB, where a negative one is written as `(- 5)`.
fn parse_integer(text: &str) -> Option<i128> {
    match text.strip_prefix("(- ").and_then(|rest| rest.strip_suffix(')')) {
        Some(digits) => digits.parse::<i128>().ok().map(|magnitude| -magnitude),
        None => text.parse().ok(),
    }
}

/// The solver of a thread, with the declarations and assertions of its latest query.
struct AssertionStack {
    solver: Solver,
    /// A second solver that only parses. It works around a bug in Z3 5.4, where a solver with
    /// scopes ignores every second text that it is given.
    parser: Solver,
    declarations: String,
    assertions: Vec<String>,
    /// The assertions that were parsed under the current declarations, by their text.
    parsed: FxHashMap<String, Bool>,
}

impl AssertionStack {
    fn new() -> Self {
        AssertionStack {
            solver: Solver::new(),
            parser: Solver::new(),
            declarations: String::new(),
            assertions: Vec::new(),
            parsed: FxHashMap::default(),
        }
    }

    fn check(
        &mut self,
        declarations: &str,
        assertions: &[String],
        budget: &Budget,
    ) -> Satisfiability {
        let Some(params) = query_params(DEFAULT_WORK_LIMIT, budget) else {
            return Satisfiability::Unknown;
        };
        if self.declarations != declarations {
            self.solver.reset();
            self.assertions.clear();
            self.parsed.clear();
            self.declarations = declarations.to_string();
        }
        self.solver.set_params(&params);
        self.replace_assertions(assertions);

        match self.solver.check() {
            SatResult::Sat => Satisfiability::Sat,
            SatResult::Unsat => Satisfiability::Unsat,
            SatResult::Unknown => Satisfiability::Unknown,
        }
    }

    fn replace_assertions(&mut self, assertions: &[String]) {
        let pairs = self.assertions.iter().zip(assertions);
        let common_prefix = pairs.take_while(|(old, new)| old == new).count();
        let stale_scopes = self.assertions.len() - common_prefix;
        self.solver.pop(u32::try_from(stale_scopes).unwrap_or(u32::MAX));
        self.assertions.truncate(common_prefix);

        for assertion in &assertions[common_prefix..] {
            let formula = self.parse(assertion);
            self.solver.push();
            self.solver.assert(&formula);
            self.assertions.push(assertion.clone());
        }
    }

    fn parse(&mut self, text: &str) -> Bool {
        if let Some(formula) = self.parsed.get(text) {
            return formula.clone();
        }

        self.parser.reset();
        self.parser.from_string(format!("{}(assert {text})", self.declarations));
        let [formula] = &self.parser.get_assertions()[..] else {
            panic!("internal error: Z3 does not read `{text}`")
        };
        self.parsed.insert(text.to_string(), formula.clone());
        formula.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(list: &[&str]) -> Vec<String> {
        list.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn queries_share_what_they_have_in_common_and_nothing_else() {
        let budget = Budget::default();
        let with_a_and_b =
            StackSolver::new("(declare-const a Int)(declare-const b Int)".to_string());
        let with_a = StackSolver::new("(declare-const a Int)".to_string());
        for _ in 0..2 {
            assert_eq!(
                with_a_and_b.check(&texts(&["(< a b)", "(< b a)"]), &budget),
                Satisfiability::Unsat
            );
            assert_eq!(
                with_a_and_b.check(&texts(&["(< a b)", "(> b 3)"]), &budget),
                Satisfiability::Sat
            );
            assert_eq!(
                with_a_and_b.value(
                    &texts(&["(< a b)", "(= b (- 7))", "(> a (- 9))"]),
                    "a",
                    &budget
                ),
                Some(-8)
            );
            assert_eq!(
                with_a.check(&texts(&["(< a 0)", "(> a 0)"]), &budget),
                Satisfiability::Unsat
            );
            assert_eq!(with_a.check(&[], &budget), Satisfiability::Sat);
            assert_eq!(
                with_a.value(&texts(&["(= a 9223372036854775809)"]), "a", &budget),
                Some(9_223_372_036_854_775_809)
            );
            assert_eq!(with_a.value(&texts(&["(< a a)"]), "a", &budget), None);
        }
    }
}
