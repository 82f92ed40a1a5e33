//! Relations and their kinds. As usual in Datalog, the inputs are called *EDB* (extensional)
//! relations, and the derived ones *IDB* (intensional) relations.

use super::RelationOrigin;
use crate::lattice::Lattice;
use crate::source::Span;
use serde::{Deserialize, Serialize};

crate::define_id! {
    /// Identifies a relation of a program: its index in [`super::Program::relations`].
    pub struct RelationId;
}

/// Where the facts of a relation come from (semantics §1, *EDB*).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RelationKind {
    /// An EDB relation whose facts hold at every step. This includes relations whose facts are
    /// given `@1` and persisted exactly.
    Static,
    /// An EDB relation that has a fact with `@k` or is declared with `event`.
    Event,
    /// A relation that is the head of a rule with a body.
    Idb,
}

/// A relation of the program. Its columns never include the location.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Relation {
    /// The name as written in the program.
    pub name: String,
    /// The number of columns, without the location.
    pub arity: usize,
    /// Where its facts come from.
    pub kind: RelationKind,
    /// The lattice of the last column, if it has one. Facts that agree in the other columns then
    /// merge into one.
    pub lattice: Option<Lattice>,
    /// Whether this is an observer relation: only observer rules derive it, or it is Molly's
    /// `crash`, which the fault injector provides. It holds in global snapshots, where the location
    /// is its first column.
    pub observer: bool,
    /// Whether this is the built-in relation `node/1` of the hash spelling. It holds for every
    /// node, at every node. Its kind is `Static`.
    pub builtin: bool,
    /// Whether normalization turned its `@1` facts and its persistence rule into static facts
    /// (semantics §1).
    pub normalised: bool,
    /// Who has introduced it.
    pub origin: RelationOrigin,
    /// The position where it first appears.
    pub span: Span,
}

impl Relation {
    /// Creates an operational IDB relation without a lattice, for generated rules to derive.
    /// `arity` does not count the location.
    pub fn derived(name: String, arity: usize, span: Span) -> Self {
        Relation {
            name,
            arity,
            kind: RelationKind::Idb,
            lattice: None,
            observer: false,
            builtin: false,
            normalised: false,
            origin: RelationOrigin::Internal,
            span,
        }
    }

    /// Returns the lattice in which outcomes are computed: the ultimate value of a cell is the
    /// greatest lower bound of the values that it keeps taking (lattices §3). A *cell* consists of
    /// the facts that agree in all columns but the last, and so merge.
    ///
    /// Returns `None` if outcomes treat the facts as plain ones, because no column merges, or
    /// because its type has no such bounds.
    pub fn outcome_lattice(&self) -> Option<&Lattice> {
        self.lattice.as_ref().filter(|lattice| lattice.has_meets())
    }

    /// Returns whether this is an EDB relation.
    pub fn is_edb(&self) -> bool {
        self.kind != RelationKind::Idb
    }
}
