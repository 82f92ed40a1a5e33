//! Cubes: conjunctions of literals that an invariant forbids.
//!
//! The prover guesses cubes, and a program can suggest them as lemmas (semantics §1, *Lemmas*). For
//! example, `lemma never kept leader(#A), kept leader(#B), A != B;` is a cube with two atoms and a
//! comparison.

use super::RelationId;
use super::{Comparator, Value};
use itertools::Itertools as _;
use serde::{Deserialize, Serialize};
pub use syntax::aspect::Aspect;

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
    pub(crate) fn variable_mut(&mut self) -> Option<&mut usize> {
        match self {
            Operand::Variable(variable)
            | Operand::Plus(variable, _)
            | Operand::Remainder(variable, _) => Some(variable),
            Operand::Constant(_) => None,
        }
    }
}

crate::define_id! {
    /// Identifies a predicate of the prover. The relations of the program come first, in their
    /// order, and then those that the prover adds.
    pub struct PredicateId;
}

impl std::fmt::Display for PredicateId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// Returns the predicate that stands for a relation.
pub fn predicate_of(relation: RelationId) -> PredicateId {
    PredicateId(relation.0)
}

/// What an atom reads, such as `kept leader`: an *aspect* (the keyword before the atom, here
/// `kept`), and a predicate.
pub type RelationAspect = (Aspect, PredicateId);

/// Stands for the built-in `node(N)` in a [`RelationAspect`], whether or not a rule reads it.
pub const NODE: PredicateId = PredicateId(u32::MAX);

/// Stands for `restarted(#N)` in a [`RelationAspect`], if no rule reads it.
pub const RESTARTED: PredicateId = PredicateId(u32::MAX - 1);

/// A way to take a value apart. Its row starts with the whole value.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Destructor {
    /// `T == (X, Y)` has the row `T, X, Y`.
    Fields,
    /// `X in S` has the row `S, X`.
    Member,
    /// `at(M, K) == X` has the row `M, K, X`.
    Entry,
}

/// A rule of a *rank*, which is a view that shrinks. The rules with the same name form one view.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RankRule {
    /// The name of the view.
    pub name: String,
    /// The variable of `body` in each column.
    pub columns: Vec<usize>,
    /// The view has a row for each match of this.
    pub body: Cube,
}

/// A conjunction of literals, which IC3 calls a cube (Bradley, *SAT-Based Model Checking without
/// Unrolling*, VMCAI 2011, §2).
///
/// The row of an atom starts with its location. The row of a message which is [`Aspect::Flying`] or
/// [`Aspect::Sent`] ends with its *stamp*: the sender, and the position of the sending step in the
/// run.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cube {
    /// The positive atoms.
    pub present: Vec<(RelationAspect, Vec<Operand>)>,
    /// The literals that take values apart. Each whole is bound by `present` or an earlier pattern.
    #[serde(default)]
    pub patterns: Vec<(Destructor, Vec<Operand>)>,
    /// The negated atoms. An unbound variable occurs only once, and stands for any value.
    pub absent: Vec<(RelationAspect, Vec<Operand>)>,
    /// The comparisons.
    pub tests: Vec<(Comparator, Operand, Operand)>,
    /// The negated conjunctions, `notin (…)`. They see the bound variables, and may bind more.
    #[serde(default)]
    pub unless: Vec<Cube>,
}

impl Cube {
    /// Returns this cube and all that are nested in it, the outer ones first.
    pub fn scopes(&self) -> Vec<&Cube> {
        std::iter::once(self).chain(self.unless.iter().flat_map(Cube::scopes)).collect()
    }

    /// Calls `visit` with each of the [scopes](Self::scopes), the inner ones first.
    pub fn visit_scopes(&mut self, visit: &mut impl FnMut(&mut Cube)) {
        for nested in &mut self.unless {
            nested.visit_scopes(visit);
        }
        visit(self);
    }

    /// Iterates over the positive and then the negated atoms of each scope.
    pub fn atoms(&self) -> impl Iterator<Item = &(RelationAspect, Vec<Operand>)> {
        self.scopes().into_iter().flat_map(|scope| scope.present.iter().chain(&scope.absent))
    }

    /// Iterates over the variables in the positive atoms and patterns of the outermost scope.
    pub fn bound_variables(&self) -> impl Iterator<Item = usize> {
        let columns = self.present.iter().flat_map(|(_, row)| row);
        let parts = self.patterns.iter().flat_map(|(_, row)| row);
        columns.chain(parts).filter_map(|operand| operand.variable())
    }

    /// Returns all occurrences of variables, in the order of the fields.
    pub fn variables_mut(&mut self) -> Vec<&mut usize> {
        let present = self.present.iter_mut().flat_map(|(_, row)| row);
        let parts = self.patterns.iter_mut().flat_map(|(_, row)| row);
        let absent = self.absent.iter_mut().flat_map(|(_, row)| row);
        let sides = self.tests.iter_mut().flat_map(|(_, left, right)| [left, right]);
        let own = present.chain(parts).chain(absent).chain(sides).filter_map(Operand::variable_mut);
        own.chain(self.unless.iter_mut().flat_map(Cube::variables_mut)).collect()
    }

    /// Like [`Self::variables_mut`], for reading them.
    pub fn variables(&self) -> Vec<usize> {
        self.clone().variables_mut().into_iter().map(|variable| *variable).collect()
    }

    /// Adds the literals of another cube.
    pub fn conjoin(&mut self, other: Cube) {
        self.present.extend(other.present);
        self.patterns.extend(other.patterns);
        self.absent.extend(other.absent);
        self.tests.extend(other.tests);
        self.unless.extend(other.unless);
    }

    /// Returns the cube `notin (self)`, which is a negated atom if possible.
    #[must_use]
    pub fn negated(self) -> Cube {
        let has_only_atoms = self == Cube { present: self.present.clone(), ..Cube::default() };
        if has_only_atoms && self.present.len() == 1 && self.bound_variables().all_unique() {
            Cube { absent: self.present, ..Cube::default() }
        } else {
            Cube { unless: vec![self], ..Cube::default() }
        }
    }

    /// Returns whether it describes one state of the system, as opposed to a whole run.
    pub fn is_about_states(&self) -> bool {
        self.atoms().any(|((aspect, _), _)| !matches!(aspect, Aspect::Plain | Aspect::Earlier))
    }
}
