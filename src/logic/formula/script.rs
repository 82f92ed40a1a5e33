//! Builds formulas and scripts in SMT-LIB.

use crate::theory::assertions;
use std::fmt::Write as _;

/// A list of declarations and assertions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Script {
    /// The text in SMT-LIB.
    pub text: String,
    /// The number of assertions.
    pub assertions: usize,
    /// Definitions of predicates. They are asserted after all predicates have been declared.
    waiting: Vec<String>,
}

impl Script {
    /// Declares a predicate over values.
    pub fn predicate(&mut self, name: &str, arity: usize) {
        let sorts = vec!["Value"; arity].join(" ");
        let _ = writeln!(self.text, "(declare-fun {name} ({sorts}) Bool)");
    }

    /// Declares a predicate. The next [`Script::settle`] defines it by the formula `meaning` over `a0`, `a1`, ….
    pub fn definition(&mut self, name: &str, arity: usize, meaning: &str) {
        self.predicate(name, arity);
        let formals: Vec<String> = (0..arity).map(formal).collect();
        self.waiting.push(for_all(&formals, &format!("(= {} {meaning})", apply(name, &formals))));
    }

    /// Asserts that sets of facts are finite, as far as a proof needs this. Consider the rows that agree in the columns
    /// `key`. If there are any, then one of them has the greatest (or least) value in `column`. Without this assertion,
    /// the solver finds infinite sets without a greatest value.
    pub fn extreme(&mut self, name: &str, arity: usize, column: usize, key: &[usize], greatest: bool) {
        let row: Vec<String> = (0..arity).map(formal).collect();
        let given: Vec<String> = key.iter().map(|&column| row[column].clone()).collect();
        let which = if greatest { "greatest" } else { "least" };
        let columns: Vec<String> = key.iter().map(ToString::to_string).collect();
        let mut best = row.clone();
        for (other, place) in best.iter_mut().enumerate().filter(|(other, _)| !key.contains(other)) {
            let function = format!("{which}.{name}.{column}.{}.{other}", columns.join("_"));
            let _ = writeln!(self.text, "(declare-fun {function} ({}) Value)", vec!["Value"; key.len()].join(" "));
            *place = apply(&function, &given);
        }
        let (less, more) = if greatest { (&row[column], &best[column]) } else { (&best[column], &row[column]) };
        let present = apply(name, &row);
        let formula = format!("(=> {present} (and {} (le {less} {more})))", apply(name, &best));
        self.assert(&for_all(&row, &format!("(! {formula} :pattern ({present}))")));
    }

    /// Asserts the definitions of all predicates so far. These definitions may refer to each other.
    pub fn settle(&mut self) {
        for meaning in std::mem::take(&mut self.waiting) {
            self.assert(&meaning);
        }
    }

    /// Declares constants.
    pub fn constants(&mut self, names: &[String]) {
        for name in names {
            let _ = writeln!(self.text, "(declare-const {name} Value)");
        }
    }

    /// Adds an assertion.
    pub fn assert(&mut self, formula: &str) {
        self.assertions += 1;
        let _ = writeln!(self.text, "(assert {formula})");
    }

    /// Creates a script from a text with this number of assertions.
    pub fn of(text: &str, assertions: usize) -> Self {
        Script { assertions, text: text.to_string(), waiting: Vec::new() }
    }

    /// Creates a script from a theory file.
    pub(super) fn theory(text: &str) -> Self {
        Script::of(text, assertions(text))
    }
}

/// Returns the name of column `i` in the definition of a predicate.
pub fn formal(i: usize) -> String {
    format!("a{i}")
}

/// Applies a predicate to arguments.
pub fn apply(name: &str, arguments: &[String]) -> String {
    if arguments.is_empty() { name.to_string() } else { format!("({name} {})", arguments.join(" ")) }
}

/// Returns the conjunction of formulas.
pub fn and(parts: &[String]) -> String {
    many("and", "true", parts)
}

/// Returns the disjunction of formulas.
pub fn or(parts: &[String]) -> String {
    many("or", "false", parts)
}

fn many(operator: &str, none: &str, parts: &[String]) -> String {
    match parts {
        [] => none.to_string(),
        [one] => one.clone(),
        _ => format!("({operator} {})", parts.join(" ")),
    }
}

/// Returns a formula that must hold for all values of some variables.
pub fn for_all(variables: &[String], formula: &str) -> String {
    quantified("forall", variables, formula)
}

/// Returns all subsets of the first `n` columns, or of the first 5 if `n` is greater. Smaller subsets come first.
pub fn subsets(n: usize) -> Vec<Vec<usize>> {
    let n = n.min(5);
    let mut all: Vec<Vec<usize>> = (0..1u32 << n).map(|bits| (0..n).filter(|i| bits >> i & 1 == 1).collect()).collect();
    all.sort_by_key(|columns: &Vec<usize>| (columns.len(), columns.clone()));
    all
}

/// Returns a formula that must hold for some values of the variables.
pub(super) fn exists(variables: &[String], formula: &str) -> String {
    quantified("exists", variables, formula)
}

fn quantified(quantifier: &str, variables: &[String], formula: &str) -> String {
    if variables.is_empty() {
        return formula.to_string();
    }
    let bound: Vec<String> = variables.iter().map(|variable| format!("({variable} Value)")).collect();
    format!("({quantifier} ({}) {formula})", bound.join(" "))
}
