//! The kinds of numbers in the tables, and typed lists of them.

use bytemuck::{Pod, Zeroable};
use dedalus::program::NodeId;
use serde::{Deserialize, Serialize};
use std::marker::PhantomData;

dedalus::define_id! {
    /// Identifies a node together with a local state, whereas each node has its own
    /// [`crate::system::local::LocalId`]s.
    pub struct LocalRef;
    /// Identifies a [`super::steps::Message`].
    pub struct MessageId;
    /// Identifies a [`super::steps::Step`].
    pub struct StepId;
    /// Identifies a [`super::configurations::Configuration`].
    pub struct ConfigurationId;
}

/// Identifies a list in [`super::steps::Steps::list`]. Sets and multisets are sorted lists.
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
pub struct List<T = u32>(pub u32, PhantomData<T>);

impl<T> List<T> {
    pub const EMPTY: Self = Self::from_word(0);

    /// No list has this number.
    pub const MAX: Self = Self::from_word(u32::MAX);

    pub const fn from_word(word: u32) -> Self {
        List(word, PhantomData)
    }

    pub fn is_empty(&self) -> bool {
        self.0 == 0
    }
}

/// A set of messages with the same addressee.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Pod, Zeroable)]
#[repr(C)]
pub struct MessagesTo {
    pub to: NodeId,
    pub messages: List<MessageId>,
}

/// Messages that are grouped and sorted by their addressees.
pub type Mail = List<MessagesTo>;
