//! Immutable sets of facts that share their members.
//!
//! A run records what holds in each of its steps, and most of that held in the step before. With a
//! [`FactSet`], such a fact costs one pointer, and a copy of a whole set costs nothing.

use dedalus::program::{Fact, RelationId};
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

/// An immutable set of facts, which iterates and compares like a [`BTreeSet`].
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub struct FactSet {
    /// Sorted, and without duplicates.
    members: Arc<Vec<Arc<Fact>>>,
}

/// An iterator over a [`FactSet`], in ascending order.
pub type FactSetIter<'f> = std::iter::Map<std::slice::Iter<'f, Arc<Fact>>, fn(&Arc<Fact>) -> &Fact>;

impl FactSet {
    /// Returns a set of these facts, which shares those that `similar` has too.
    pub fn sharing(facts: BTreeSet<Fact>, similar: &FactSet) -> FactSet {
        let mut rest = similar.members.iter().peekable();
        let share = |fact: Fact| {
            while rest.next_if(|member| member.as_ref() < &fact).is_some() {}
            let member = rest.next_if(|member| member.as_ref() == &fact);
            member.cloned().unwrap_or_else(|| Arc::new(fact))
        };
        FactSet { members: Arc::new(facts.into_iter().map(share).collect()) }
    }

    /// Returns the number of facts.
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Returns whether there are no facts.
    pub fn is_empty(&self) -> bool {
        self.members.is_empty()
    }

    /// Iterates over the facts in ascending order.
    pub fn iter(&self) -> FactSetIter<'_> {
        self.members.iter().map(Arc::as_ref)
    }

    /// Returns whether a fact is a member.
    pub fn contains(&self, fact: &Fact) -> bool {
        position(&self.members, fact).is_ok()
    }

    /// Returns whether each of some facts is a member.
    pub fn contains_all(&self, facts: &BTreeSet<Fact>) -> bool {
        facts.iter().all(|fact| self.contains(fact))
    }

    /// Copies the facts into a set that can be changed.
    pub fn to_set(&self) -> BTreeSet<Fact> {
        self.iter().cloned().collect()
    }

    /// Iterates over the facts that `other` lacks, in ascending order.
    pub fn difference<'f>(&'f self, other: &'f FactSet) -> impl Iterator<Item = &'f Fact> {
        self.symmetric_difference(other).filter(|fact| self.contains(fact))
    }

    /// Iterates over the facts that only one of the sets has, in ascending order.
    pub fn symmetric_difference<'f>(
        &'f self,
        other: &'f FactSet,
    ) -> impl Iterator<Item = &'f Fact> {
        Unmatched { left: &self.members, right: &other.members }
    }

    /// Returns the set in which each of `changes` is removed if it is a member, and added if not.
    /// All other facts are shared with this set.
    #[must_use]
    pub fn toggled(&self, changes: &FactSet) -> FactSet {
        if changes.is_empty() {
            return self.clone();
        }

        let mut members = Vec::with_capacity(self.len() + changes.len());
        let mut rest = self.members.as_slice();
        for change in changes.members.iter() {
            match position(rest, change) {
                Ok(index) => {
                    members.extend_from_slice(&rest[..index]);
                    rest = &rest[index + 1..];
                }
                Err(index) => {
                    members.extend_from_slice(&rest[..index]);
                    members.push(change.clone());
                    rest = &rest[index..];
                }
            }
        }
        members.extend_from_slice(rest);
        FactSet { members: Arc::new(members) }
    }

    /// Returns the union with some facts.
    #[must_use]
    pub fn with<'f>(&self, facts: impl IntoIterator<Item = &'f Fact>) -> FactSet {
        self.toggled(&facts.into_iter().filter(|fact| !self.contains(fact)).cloned().collect())
    }

    /// Returns the facts for which `is_wanted` is true.
    #[must_use]
    pub fn filtered(&self, is_wanted: impl Fn(&Fact) -> bool) -> FactSet {
        let members = self.members.iter().filter(|fact| is_wanted(fact)).cloned().collect();
        FactSet { members: Arc::new(members) }
    }
}

/// Returns the index of a fact in a sorted list, or the index at which it would be inserted.
fn position(sorted: &[Arc<Fact>], fact: &Fact) -> Result<usize, usize> {
    sorted.binary_search_by(|member| member.as_ref().cmp(fact))
}

/// Merges two sorted lists, and skips the facts that both have.
struct Unmatched<'f> {
    left: &'f [Arc<Fact>],
    right: &'f [Arc<Fact>],
}

impl Unmatched<'_> {
    fn skip_common_prefix(&mut self) {
        // `Arc` compares pointers first, so shared facts are not even read.
        let common = self.left.iter().zip(self.right).take_while(|(a, b)| a == b).count();
        self.left = &self.left[common..];
        self.right = &self.right[common..];
    }
}

impl<'f> Iterator for Unmatched<'f> {
    type Item = &'f Fact;

    fn next(&mut self) -> Option<&'f Fact> {
        self.skip_common_prefix();
        let least = match (self.left.first(), self.right.first()) {
            (Some(left), Some(right)) if left < right => &mut self.left,
            (_, Some(_)) => &mut self.right,
            (_, None) => &mut self.left,
        };
        least.split_off_first().map(Arc::as_ref)
    }
}

impl Ord for FactSet {
    fn cmp(&self, other: &Self) -> Ordering {
        if Arc::ptr_eq(&self.members, &other.members) {
            return Ordering::Equal;
        }
        let mut rest = Unmatched { left: &self.members, right: &other.members };
        rest.skip_common_prefix();
        rest.left.first().cmp(&rest.right.first())
    }
}

impl PartialOrd for FactSet {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl From<BTreeSet<Fact>> for FactSet {
    fn from(facts: BTreeSet<Fact>) -> Self {
        FactSet { members: Arc::new(facts.into_iter().map(Arc::new).collect()) }
    }
}

impl From<Vec<Fact>> for FactSet {
    fn from(mut facts: Vec<Fact>) -> Self {
        facts.sort();
        facts.dedup();
        FactSet { members: Arc::new(facts.into_iter().map(Arc::new).collect()) }
    }
}

impl FromIterator<Fact> for FactSet {
    fn from_iter<I: IntoIterator<Item = Fact>>(facts: I) -> Self {
        Vec::from_iter(facts).into()
    }
}

impl<'f> IntoIterator for &'f FactSet {
    type Item = &'f Fact;
    type IntoIter = FactSetIter<'f>;

    fn into_iter(self) -> FactSetIter<'f> {
        self.iter()
    }
}

/// A sorted set of facts, in which rules can look up a relation.
pub trait SortedFacts {
    /// Returns whether a fact is a member.
    fn contains(&self, fact: &Fact) -> bool;

    /// Iterates over the facts of one relation, in ascending order.
    fn of_relation(&self, relation: RelationId) -> impl Iterator<Item = &Fact>;
}

impl SortedFacts for BTreeSet<Fact> {
    fn contains(&self, fact: &Fact) -> bool {
        BTreeSet::contains(self, fact)
    }

    fn of_relation(&self, relation: RelationId) -> impl Iterator<Item = &Fact> {
        let first = Fact { relation, values: [].into() };
        self.range(first..).take_while(move |fact| fact.relation == relation)
    }
}

impl SortedFacts for FactSet {
    fn contains(&self, fact: &Fact) -> bool {
        FactSet::contains(self, fact)
    }

    fn of_relation(&self, relation: RelationId) -> impl Iterator<Item = &Fact> {
        let start = self.members.partition_point(|fact| fact.relation < relation);
        let end = self.members.partition_point(|fact| fact.relation <= relation);
        self.members[start..end].iter().map(Arc::as_ref)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dedalus::program::Value;

    /// Returns all subsets of six facts of three relations.
    fn subsets() -> impl Iterator<Item = BTreeSet<Fact>> {
        let fact = |bit: u32| Fact {
            relation: RelationId(bit % 3),
            values: [Value::Int(bit.into())].into(),
        };
        (0..64).map(move |bits| (0..6).filter(|bit| bits >> bit & 1 == 1).map(fact).collect())
    }

    #[test]
    fn all_operations_agree_with_a_tree() {
        for a in subsets() {
            let shared_a: FactSet = a.iter().rev().chain(&a).cloned().collect();
            assert!(shared_a.iter().eq(&a));
            for relation in RelationId::range(4) {
                assert!(shared_a.of_relation(relation).eq(a.of_relation(relation)));
            }

            for b in subsets() {
                let shared_b = shared_a.toggled(&FactSet::from(&a ^ &b));
                assert!(shared_b.iter().eq(&b));
                assert_eq!(FactSet::sharing(b.clone(), &shared_a), shared_b);
                assert_eq!(shared_a.cmp(&shared_b), a.cmp(&b));
                assert!(shared_a.difference(&shared_b).eq(a.difference(&b)));
                assert!(shared_a.symmetric_difference(&shared_b).eq(a.symmetric_difference(&b)));
                assert!(shared_a.with(&b).iter().eq(a.union(&b)));
                assert!(shared_a.filtered(|fact| b.contains(fact)).iter().eq(a.intersection(&b)));
            }
        }
    }
}
