//! Terms over unknown constants. Equal terms have the same number, so a term is never compared with
//! itself.

use dedalus::program::rule::BinaryOperator;
use dedalus::program::{Program, Value};
use rustc_hash::FxHashMap;

/// The number of a term.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TermId(u32);

/// A value that may depend on unknown constants.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Term {
    /// A known value.
    Known(Value),
    /// The unknown constant with this number.
    Unknown(u32),
    /// Unary minus.
    Negate(TermId),
    /// An arithmetic operation on two integers.
    Binary(BinaryOperator, TermId, TermId),
}

/// The terms that an evaluation uses.
#[derive(Debug, Clone, Default)]
pub struct Terms {
    list: Vec<Term>,
    index: FxHashMap<Term, TermId>,
}

impl Terms {
    /// Returns the number of a term. Adds the term if it is new.
    pub fn id(&mut self, term: Term) -> TermId {
        *self.index.entry(term).or_insert_with(|| {
            self.list.push(term);
            TermId(self.list.len() as u32 - 1)
        })
    }

    /// Returns the term with this number.
    pub fn get(&self, id: TermId) -> Term {
        self.list[id.0 as usize]
    }

    /// Returns the value of a term without unknowns.
    pub fn known(&self, id: TermId) -> Option<Value> {
        match self.get(id) {
            Term::Known(value) => Some(value),
            _ => None,
        }
    }

    /// Returns the term in the syntax of the language. `names` has the names of the unknowns.
    pub fn show(&self, id: TermId, program: &Program, names: &[String]) -> String {
        match self.get(id) {
            Term::Known(value) => program.show_value(value),
            Term::Unknown(number) => format!("?{}", names[number as usize]),
            Term::Negate(inner) => format!("-({})", self.show(inner, program, names)),
            Term::Binary(operator, left, right) => {
                let side = |id: TermId| {
                    let shown = self.show(id, program, names);
                    if matches!(self.get(id), Term::Binary(..)) {
                        format!("({shown})")
                    } else {
                        shown
                    }
                };
                format!("{} {operator} {}", side(left), side(right))
            }
        }
    }
}
