//! The identifiers of everything in the tables, and lists and sets of them.
//!
//! The search interns whatever it meets, even lists, so that states and memoized answers consist of
//! a few *words* (`u32`s), and equal things have equal identifiers.

use bytemuck::{Pod, Zeroable};
use dedalus::program::{Program, RelationId};
use search::words::SliceInterner;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;

dedalus::define_id! {
    /// Identifies a [`super::steps::LocalStateInfo`]. It is unique across nodes, whereas the
    /// evaluator's [`stepper::system::local::LocalId`] is unique only within one node.
    pub struct LocalRef;
    /// Identifies a [`super::messages::MessageInfo`].
    pub struct MessageId;
    /// Identifies a [`super::steps::StepInfo`].
    pub struct StepId;
    /// Identifies a [`super::configurations::Configuration`].
    pub struct ConfigurationId;
    /// Identifies a [`super::transitions::Transition`].
    pub struct TransitionId;
    /// Identifies a state of the [`super::loops::LoopGraph`].
    pub struct LoopStateId;
    /// Identifies an outcome in the [`super::outcomes::OutcomeTable`].
    pub struct OutcomeId;
}

/// The number that [`search::cover`] has given to a state of the search for stems.
pub(super) type StemStateId = u32;

/// An index into [`Program::properties`], or [`super::FAILURE`].
pub(super) type GoalIndex = u32;

/// The evaluator's number for the facts that a snapshot shows of one node (semantics §3).
pub(super) type SnapshotWord = u32;

/// Takes the place of a snapshot that is not taken.
pub(super) const NO_SNAPSHOT: SnapshotWord = 0;

/// Identifies an interned list, whose members [`super::steps::Steps::list`] returns. Sets and
/// multisets are sorted lists.
#[derive(
    Debug,
    Clone,
    Copy,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Pod,
    Zeroable,
    Serialize,
    Deserialize,
)]
#[repr(transparent)]
pub(super) struct List<T>(pub u32, PhantomData<T>);

impl<T> List<T> {
    pub(super) const EMPTY: Self = Self::from_word(0);

    /// Identifies no list. It encodes `None` where an optional list has to fit into one word.
    pub(super) const NONE: Self = Self::from_word(u32::MAX);

    pub(super) const fn from_word(word: u32) -> Self {
        List(word, PhantomData)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0 == Self::EMPTY.0
    }

    /// Decodes [`Self::NONE`].
    pub(super) fn into_option(self) -> Option<Self> {
        if self.0 == Self::NONE.0 { None } else { Some(self) }
    }
}

/// A set of lists of words.
#[derive(Default)]
pub(super) struct SliceSet(SliceInterner);

impl SliceSet {
    /// Adds a list, and returns whether it is new.
    pub(super) fn insert(&mut self, words: &[u32]) -> bool {
        let number_if_new = self.0.len();
        self.0.intern(words) as usize == number_if_new
    }
}

/// A subset of the relations of one program.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RelationSubset {
    is_member: Vec<bool>,
}

impl RelationSubset {
    pub(super) fn empty(program: &Program) -> Self {
        RelationSubset { is_member: vec![false; program.relations.len()] }
    }

    pub(super) fn full(program: &Program) -> Self {
        RelationSubset { is_member: vec![true; program.relations.len()] }
    }

    pub(super) fn contains(&self, relation: RelationId) -> bool {
        self.is_member[relation]
    }

    pub(super) fn insert(&mut self, relation: RelationId) {
        self.is_member[relation] = true;
    }

    pub(super) fn remove(&mut self, relation: RelationId) {
        self.is_member[relation] = false;
    }

    pub(super) fn len(&self) -> usize {
        self.is_member.iter().filter(|&&is_member| is_member).count()
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.is_member.contains(&true)
    }
}
