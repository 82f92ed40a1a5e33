//! Facts, alone or with their node and step.

use super::{RelationId, Value};
use crate::source::Span;
use serde::{Deserialize, Serialize};

crate::define_id! {
    /// Identifies a node of the network: its index in [`super::Program::nodes`].
    pub struct NodeId;
}

/// A fact without its location: a relation and columns. The context determines the node.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Fact {
    /// The relation.
    pub relation: RelationId,
    /// The columns, without the location.
    pub values: Box<[Value]>,
}

impl Fact {
    /// Creates a fact with one column.
    pub fn unary(relation: RelationId, value: Value) -> Self {
        Fact { relation, values: [value].into() }
    }

    /// Drops the first column, in which a fact of a global snapshot has its location.
    #[must_use]
    pub fn without_location(&self) -> Self {
        Fact { relation: self.relation, values: self.values[1..].into() }
    }
}

/// A fact with the node at which it holds, or to which it is sent.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct LocatedFact {
    /// The node.
    pub node: NodeId,
    /// The fact.
    pub fact: Fact,
}

/// The steps at which a fact of the program holds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum When {
    /// At every step. Such a fact is static.
    Always,
    /// At this local step of its node, counted from 1. Such a fact is an event.
    Step(u64),
}

/// A fact that the program text gives.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct InitialFact {
    /// The node at which the fact holds.
    pub node: NodeId,
    /// The steps at which the fact holds.
    pub when: When,
    /// The relation and the columns.
    pub fact: Fact,
    /// The position of the atom, including its suffix. If the fact is given several times, this is
    /// the first position.
    pub span: Span,
}
