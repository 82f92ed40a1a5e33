//! Finds the *leaves* of lattices that are built from records and maps: the places at which they
//! merge sets or take a maximum or a minimum. For `(Dots: set, Vector: map<max>)`, these are the
//! members of the first field, and the values in the second.

use super::rules::{AggregateKind, ClausalProgram, PredicateId, PredicateKind};
use super::sorts::{ClassIndex, ValuePart};
use dedalus::lattice::Lattice;
use dedalus::program::Program;
use dedalus::program::cube::Destructor;
use smt::terms::Sort;
use std::collections::BTreeSet;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LeafKind {
    Set,
    Max,
    Min,
}

/// A step from a value to one of its parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct PathStep {
    pub destructor: Destructor,
    /// The sorts of all parts.
    pub sorts: Vec<Sort>,
    /// The index of the part with which the path goes on.
    pub followed: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct JoinLeaf {
    /// The lattice, as [`AggregateKind::Join`] identifies it.
    pub lattice: PredicateId,
    /// The sort of its values.
    pub sort: Sort,
    pub path: Vec<PathStep>,
    pub kind: LeafKind,
    /// Whether a `max` or a `min` may get `{}`, which a join ignores.
    pub may_be_bottom: bool,
}

/// Returns the leaves that rules or lemmas look at. Only the classes in `bottoms` can have `{}`.
pub(crate) fn leaves(
    program: &Program,
    rules: &ClausalProgram,
    bottoms: &BTreeSet<ClassIndex>,
) -> Vec<JoinLeaf> {
    let mut leaves = Vec::new();
    for (relation, predicate) in program.relations.iter().zip(&rules.predicates) {
        let PredicateKind::Aggregate(AggregateKind::Join(lattice), _) = predicate.kind else {
            continue;
        };
        let (Some(merge), Some(&class)) = (&relation.lattice, predicate.classes.last()) else {
            continue;
        };
        let sort = rules.class_sorts[&class].clone();

        // An axiom is about a sort, so what holds for one class counts only if no other has that
        // sort.
        let is_only_class = rules.class_sorts.values().filter(|&other| *other == sort).count() == 1;
        for (path, kind, content) in paths(rules, merge, class) {
            let may_be_bottom =
                kind != LeafKind::Set && (bottoms.contains(&content) || !is_only_class);
            let leaf = JoinLeaf { lattice, sort: sort.clone(), path, kind, may_be_bottom };
            if !leaves.contains(&leaf) {
                leaves.push(leaf);
            }
        }
    }
    leaves
}

/// Returns the path to each leaf, with its kind and the class of what it contains.
fn paths(
    rules: &ClausalProgram,
    lattice: &Lattice,
    class: ClassIndex,
) -> Vec<(Vec<PathStep>, LeafKind, ClassIndex)> {
    let is_ordered = rules.class_sorts[&class] == Sort::Int;
    let (destructor, arity, inner): (_, _, Vec<(usize, &Lattice)>) = match lattice {
        Lattice::Max if is_ordered => return vec![(Vec::new(), LeafKind::Max, class)],
        Lattice::Min if is_ordered => return vec![(Vec::new(), LeafKind::Min, class)],
        Lattice::Set => (Destructor::Member, 1, Vec::new()),
        Lattice::Map(values) => (Destructor::Entry, 2, vec![(1, values)]),
        Lattice::Record(fields) => {
            (Destructor::Fields, fields.len(), fields.iter().enumerate().collect())
        }
        _ => return Vec::new(),
    };
    let columns = ValuePart::read_by(destructor, arity)
        .into_iter()
        .map(|part| rules.inner_column(class, part));
    let Some((classes, sorts)) = columns.collect::<Option<(Vec<_>, Vec<_>)>>() else {
        return Vec::new();
    };
    let step = |followed| PathStep { destructor, sorts: sorts.clone(), followed };
    if destructor == Destructor::Member {
        return vec![(vec![step(0)], LeafKind::Set, classes[0])];
    }

    let mut found = Vec::new();
    for (followed, lattice) in inner {
        for (mut path, kind, content) in paths(rules, lattice, classes[followed]) {
            path.insert(0, step(followed));
            found.push((path, kind, content));
        }
    }
    found
}

/// Whether a join only rearranges the values at the leaves.
pub(crate) fn is_structural(lattice: &Lattice) -> bool {
    match lattice {
        Lattice::Max | Lattice::Min | Lattice::Set | Lattice::Bool(_) => true,
        Lattice::Map(values) => is_structural(values),
        Lattice::Record(fields) => fields.iter().all(is_structural),
        Lattice::Dom(_) | Lattice::Finite(_) | Lattice::UserDefined(_) => false,
    }
}
