//! Asks Z3 questions about integers that have most of their assertions in common.
//!
//! Each thread has one solver for these questions, which keeps its assertions on a stack. A
//! question reuses the assertions at the start that it has in common with the question before. Each
//! text is read once, by another solver. This is necessary because of an error in Z3 5.4: if a
//! solver has scopes, it ignores every second text that it reads.

pub use crate::smt::answer::Answer;
use crate::smt::script::{WORK, limits};
use rustc_hash::FxHashMap;
use semantics::budget::Budget;
use std::cell::RefCell;
use z3::ast::{Bool, Int};
use z3::{SatResult, Solver};

thread_local! {
    static HELD: RefCell<Held> = RefCell::new(Held::new());
}

struct Held {
    solver: Solver,
    reader: Solver,
    declarations: String,
    assertions: Vec<String>,
    /// The assertions that have been read, by their text.
    read: FxHashMap<String, Bool>,
}

impl Held {
    fn new() -> Self {
        Held {
            solver: Solver::new(),
            reader: Solver::new(),
            declarations: String::new(),
            assertions: Vec::new(),
            read: FxHashMap::default(),
        }
    }

    /// Returns the assertion with this text. Reads the text if it is new.
    fn assertion(&mut self, text: &str) -> Bool {
        if let Some(read) = self.read.get(text) {
            return read.clone();
        }
        self.reader.reset();
        self.reader.from_string(format!("{}(assert {text})", self.declarations));
        let read = self.reader.get_assertions();
        assert!(read.len() == 1, "internal error: Z3 does not read `{text}`");
        self.read.insert(text.to_string(), read[0].clone());
        read[0].clone()
    }
}

/// Asks questions about the integer constants of some declarations.
#[derive(Debug)]
pub struct Questions {
    declarations: String,
}

impl Questions {
    /// Creates questions about the constants that `declarations` declares in SMT-LIB.
    pub fn new(declarations: String) -> Self {
        Questions { declarations }
    }

    /// Asks whether the assertions are satisfiable. They are Boolean terms in SMT-LIB.
    ///
    /// # Panics
    /// Panics if Z3 cannot read an assertion. This is an internal error, because assertions are
    /// generated.
    pub fn ask(&self, assertions: &[String], budget: &Budget) -> Answer {
        HELD.with_borrow_mut(|held| self.check(held, assertions, budget))
    }

    /// Returns the value of a constant in a model of the assertions. Returns `None` if no model is
    /// found.
    ///
    /// # Panics
    /// Panics if Z3 cannot read an assertion, which is an internal error.
    pub fn value(&self, assertions: &[String], constant: &str, budget: &Budget) -> Option<i128> {
        HELD.with_borrow_mut(|held| {
            if self.check(held, assertions, budget) != Answer::Possible {
                return None;
            }
            let value = held.solver.get_model()?.eval(&Int::new_const(constant), true)?;
            // The text of a negative number is `(- 5)`.
            let text = value.to_string();
            match text.strip_prefix("(- ").and_then(|rest| rest.strip_suffix(')')) {
                Some(digits) => digits.parse::<i128>().ok().map(|digits| -digits),
                None => text.parse().ok(),
            }
        })
    }

    fn check(&self, held: &mut Held, assertions: &[String], budget: &Budget) -> Answer {
        let Some(params) = limits(WORK, budget) else { return Answer::Unknown };
        if held.declarations != self.declarations {
            held.solver.reset();
            held.assertions.clear();
            held.read.clear();
            held.declarations.clone_from(&self.declarations);
        }
        held.solver.set_params(&params);
        let shared = held
            .assertions
            .iter()
            .zip(assertions)
            .take_while(|(held, asked)| held == asked)
            .count();
        held.solver.pop(u32::try_from(held.assertions.len() - shared).unwrap_or(u32::MAX));
        held.assertions.truncate(shared);
        for assertion in &assertions[shared..] {
            let read = held.assertion(assertion);
            held.solver.push();
            held.solver.assert(&read);
            held.assertions.push(assertion.clone());
        }
        match held.solver.check() {
            SatResult::Sat => Answer::Possible,
            SatResult::Unsat => Answer::Impossible,
            SatResult::Unknown => Answer::Unknown,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(list: &[&str]) -> Vec<String> {
        list.iter().map(ToString::to_string).collect()
    }

    #[test]
    fn questions_share_what_they_have_in_common_and_nothing_else() {
        let budget = Budget::default();
        let two = Questions::new("(declare-const a Int)(declare-const b Int)".to_string());
        let one = Questions::new("(declare-const a Int)".to_string());
        for _ in 0..2 {
            assert_eq!(two.ask(&texts(&["(< a b)", "(< b a)"]), &budget), Answer::Impossible);
            assert_eq!(two.ask(&texts(&["(< a b)", "(> b 3)"]), &budget), Answer::Possible);
            assert_eq!(
                two.value(&texts(&["(< a b)", "(= b (- 7))", "(> a (- 9))"]), "a", &budget),
                Some(-8)
            );
            assert_eq!(one.ask(&texts(&["(< a 0)", "(> a 0)"]), &budget), Answer::Impossible);
            assert_eq!(one.ask(&[], &budget), Answer::Possible);
            assert_eq!(
                one.value(&texts(&["(= a 9223372036854775809)"]), "a", &budget),
                Some(9_223_372_036_854_775_809)
            );
            assert_eq!(one.value(&texts(&["(< a a)"]), "a", &budget), None);
        }
    }
}
