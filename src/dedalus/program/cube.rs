//! Cubes: conjunctions of literals that an invariant forbids.
//!
//! The prover guesses cubes, and a program can suggest them as lemmas (semantics §1, *Lemmas*). For
//! example, `lemma never kept leader(#A), kept leader(#B), A != B;` is a cube with two atoms and a
//! comparison.

use super::{Comparator, Value};
pub use crate::syntax::aspect::Aspect;
use serde::{Deserialize, Serialize};

/// A column of an atom, or a side of a comparison. Variables are numbered from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Operand {
    /// `X`
    Variable(usize),
    /// `3` or `none`
    Constant(Value),
    /// `X + 1`, only in a comparison.
    Plus(usize, i64),
    /// `X % 2` with a positive divisor, only in a comparison.
    Remainder(usize, i64),
}

impl Operand {
    /// Returns its variable, unless it is a constant.
    pub fn variable(mut self) -> Option<usize> {
        self.variable_mut().copied()
    }

    /// Like [`Self::variable`], for renaming it.
    pub fn variable_mut(&mut self) -> Option<&mut usize> {
        match self {
            Operand::Variable(variable)
            | Operand::Plus(variable, _)
            | Operand::Remainder(variable, _) => Some(variable),
            Operand::Constant(_) => None,
        }
    }
}

/// What an atom reads, such as `kept leader`: an *aspect* (the keyword before the atom, here
/// `kept`), and the index of a relation.
pub type RelationAspect = (Aspect, usize);

/// A conjunction of literals, which IC3 calls a cube (Bradley, *SAT-Based Model Checking without
/// Unrolling*, VMCAI 2011, §2).
///
/// The row of an atom starts with its location. The row of a message which is [`Aspect::Flying`] or
/// [`Aspect::Sent`] ends with its *stamp*: the sender, and the position of the sending step in the
/// run.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cube {
    /// The positive atoms, which bind all variables of the comparisons.
    pub present: Vec<(RelationAspect, Vec<Operand>)>,
    /// The negated atoms. A variable that no positive atom has stands for any value.
    pub absent: Vec<(RelationAspect, Vec<Operand>)>,
    /// The comparisons.
    pub tests: Vec<(Comparator, Operand, Operand)>,
}

impl Cube {
    /// Iterates over the positive atoms, and then over the negated ones.
    pub fn atoms(&self) -> impl Iterator<Item = &(RelationAspect, Vec<Operand>)> {
        self.present.iter().chain(&self.absent)
    }

    /// Returns whether it describes one state of the system, as opposed to a whole run.
    pub fn is_about_states(&self) -> bool {
        self.atoms().any(|((aspect, _), _)| !matches!(aspect, Aspect::Plain | Aspect::Earlier))
    }
}
