//! Sets of facts whose first value is their location, and searches in them.

use crate::provenance::FactPattern;
use dedalus::program::{Fact, RelationId, Value};
use semantics::eval::naive::of_relation;
use semantics::facts::{FactSet, SortedFacts};
use std::collections::BTreeSet;

/// Facts of one or several nodes. The first value of each is its location.
pub(crate) type Facts = FactSet;

pub(crate) type Relations = BTreeSet<RelationId>;

/// Names the parts of a fact or pattern whose first value is its location.
pub(crate) trait Located {
    type Column;

    /// Returns the node that has the fact. For a message, this is its destination.
    fn location(&self) -> Self::Column;

    /// Returns the columns after the location.
    fn arguments(&self) -> &[Self::Column];
}

impl Located for Fact {
    type Column = Value;

    fn location(&self) -> Value {
        self.values[0]
    }

    fn arguments(&self) -> &[Value] {
        &self.values[1..]
    }
}

impl Located for FactPattern {
    type Column = Option<Value>;

    fn location(&self) -> Option<Value> {
        self.values[0]
    }

    fn arguments(&self) -> &[Option<Value>] {
        &self.values[1..]
    }
}

/// Iterates over the facts that match a pattern, in sorted order.
pub(super) fn matching<'f>(
    facts: &'f impl SortedFacts,
    pattern: &FactPattern,
) -> impl Iterator<Item = &'f Fact> {
    of_relation(facts, pattern.relation).filter(|fact| pattern.matches(fact))
}

pub(super) fn first_match<'f>(
    facts: &'f impl SortedFacts,
    pattern: &FactPattern,
) -> Option<&'f Fact> {
    matching(facts, pattern).next()
}

pub(super) fn has_match(facts: &Facts, pattern: &FactPattern) -> bool {
    first_match(facts, pattern).is_some()
}

/// Returns the only fact that matches a pattern, or `None` if the pattern has a wildcard.
pub(super) fn ground_fact(pattern: &FactPattern) -> Option<Fact> {
    let values = pattern.values.iter().copied().collect::<Option<_>>()?;
    Some(Fact { relation: pattern.relation, values })
}
