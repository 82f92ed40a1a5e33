//! Symbolic values, such as `?x + 1`. They are hash-consed, so identical terms have the same
//! [`TermId`] and are known to be equal without a solver.

use dedalus::program::rule::BinaryOperator;
use dedalus::program::{Program, Value};
use rustc_hash::FxHashMap;

/// Identifies a term in a [`TermTable`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TermId(u32);

/// A value that may depend on unknown constants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum SymbolicTerm {
    /// A known value.
    Known(Value),
    /// The unknown constant with this number.
    Unknown(usize),
    /// Unary minus.
    Negate(TermId),
    /// An arithmetic operation on two integers.
    Binary(BinaryOperator, TermId, TermId),
}

/// The terms that an evaluation uses.
#[derive(Debug, Clone, Default)]
pub struct TermTable {
    list: Vec<SymbolicTerm>,
    index: FxHashMap<SymbolicTerm, TermId>,
}

impl TermTable {
    /// Returns the identifier of a term, adding the term if it is new.
    pub fn intern(&mut self, term: SymbolicTerm) -> TermId {
        *self.index.entry(term).or_insert_with(|| {
            let id = TermId(self.list.len() as u32);
            self.list.push(term);
            id
        })
    }

    /// Returns the term with this identifier.
    pub fn get(&self, TermId(index): TermId) -> SymbolicTerm {
        self.list[index as usize]
    }

    /// Returns the value of a term without unknowns.
    pub fn known(&self, id: TermId) -> Option<Value> {
        match self.get(id) {
            SymbolicTerm::Known(value) => Some(value),
            _ => None,
        }
    }

    /// Returns the value of a term that is a known integer.
    pub fn known_integer(&self, id: TermId) -> Option<i64> {
        self.known(id)?.integer()
    }

    /// Whether any of these terms depends on an unknown.
    pub fn has_unknowns(&self, row: &[TermId]) -> bool {
        row.iter().any(|&term| self.known(term).is_none())
    }

    /// Returns the term in the syntax of the language. `names` has the names of the unknowns.
    pub fn show(&self, id: TermId, program: &Program, names: &[String]) -> String {
        match self.get(id) {
            SymbolicTerm::Known(value) => program.show_value(value),
            SymbolicTerm::Unknown(number) => format!("?{}", names[number]),
            SymbolicTerm::Negate(inner) => format!("-({})", self.show(inner, program, names)),
            SymbolicTerm::Binary(operator, left, right) => {
                let left = self.show_operand(left, program, names);
                let right = self.show_operand(right, program, names);
                format!("{left} {operator} {right}")
            }
        }
    }

    fn show_operand(&self, id: TermId, program: &Program, names: &[String]) -> String {
        let text = self.show(id, program, names);
        if matches!(self.get(id), SymbolicTerm::Binary(..)) { format!("({text})") } else { text }
    }
}
