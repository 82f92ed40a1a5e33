//! Patterns of facts, such as `vote(_, 1)`, with which an explanation says what is absent.

use dedalus::program::{Fact, RelationId, Value};

/// A set of facts of one relation. Each column has a fixed value or any value, and columns without
/// a fixed value may have to be equal.
///
/// ```
/// use dedalus::program::{Fact, RelationId, Value};
/// use witness::provenance::FactPattern;
///
/// // The pattern `edge(X, X)`.
/// let relation = RelationId(0);
/// let self_loop = FactPattern { relation, values: vec![None, None], equal: vec![(0, 1)] };
///
/// let edge = |from, to| Fact { relation, values: vec![Value::Int(from), Value::Int(to)].into() };
/// assert!(self_loop.matches(&edge(1, 1)));
/// assert!(!self_loop.matches(&edge(1, 2)));
/// ```
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FactPattern {
    /// The relation.
    pub relation: RelationId,
    /// The value of each column, or `None` for any value. If atoms have their location as first
    /// argument, the location comes first.
    pub values: Vec<Option<Value>>,
    /// Pairs of columns without a fixed value that must be equal, each with the smaller index
    /// first.
    pub equal: Vec<(usize, usize)>,
}

impl FactPattern {
    /// Creates the pattern that matches only `fact`.
    pub fn from_fact(fact: &Fact) -> Self {
        let values = fact.values.iter().copied().map(Some).collect();
        FactPattern { relation: fact.relation, values, equal: Vec::new() }
    }

    /// Converts a pattern of delivered facts to a pattern of sent facts, which belong to
    /// `relation`. Sent facts have the sender as an additional first column, and any sender
    /// matches.
    pub fn sent_as(&self, relation: RelationId) -> Self {
        FactPattern { relation, ..self.with_location(None) }
    }

    /// Adds the location as first column. `None` matches any location.
    pub fn with_location(&self, location: Option<Value>) -> Self {
        let values = std::iter::once(location).chain(self.values.iter().copied()).collect();
        FactPattern {
            relation: self.relation,
            values,
            equal: self.equal.iter().map(|&(a, b)| (a + 1, b + 1)).collect(),
        }
    }

    /// Separates the location, which is the first column, from the rest of the pattern. Returns
    /// `None` if there are no columns. Equalities with the location are dropped.
    pub fn split_location(&self) -> Option<(Option<Value>, Self)> {
        let (&location, rest) = self.values.split_first()?;
        let equal =
            self.equal.iter().filter(|&&(a, _)| a > 0).map(|&(a, b)| (a - 1, b - 1)).collect();
        Some((location, FactPattern { relation: self.relation, values: rest.to_vec(), equal }))
    }

    /// Returns whether two patterns agree in each column that both of them fix.
    pub(crate) fn overlaps(&self, other: &FactPattern) -> bool {
        let mut columns = self.values.iter().zip(&other.values);
        columns.all(|(left, right)| left.is_none() || right.is_none() || left == right)
    }

    /// Returns whether the pattern matches a fact.
    pub fn matches(&self, fact: &Fact) -> bool {
        if self.relation != fact.relation || self.values.len() != fact.values.len() {
            return false;
        }
        let mut columns = self.values.iter().zip(&fact.values);
        let has_fixed_values =
            columns.all(|(fixed, value)| fixed.is_none_or(|fixed| fixed == *value));
        has_fixed_values && self.equal.iter().all(|&(a, b)| fact.values[a] == fact.values[b])
    }
}
