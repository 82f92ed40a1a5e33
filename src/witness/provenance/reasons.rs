//! An explanation as a graph of claims. Each claim is explained once, even if several others depend
//! on it.

use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use std::hash::Hash;

/// A claim with its explanation.
#[derive(Debug, Clone)]
pub struct Reason<C, H> {
    /// The claim.
    pub claim: C,
    /// The kind of explanation.
    pub how: H,
    /// The indices of the claims on which this one depends.
    pub parts: Vec<usize>,
}

/// A graph of claims, in the order in which they were added.
#[derive(Debug)]
pub struct Reasons<C, H> {
    list: Vec<Reason<C, H>>,
    known: FxHashMap<C, usize>,
    open: H,
}

impl<C: Clone + Eq + Hash, H: Copy> Reasons<C, H> {
    /// Creates a graph with one claim. `open` is the explanation of claims that are not explained
    /// yet.
    pub fn of(claim: C, open: H) -> Self {
        let mut reasons = Reasons { list: Vec::new(), known: FxHashMap::default(), open };
        reasons.number(claim);
        reasons
    }

    /// Returns the number of claims.
    pub fn len(&self) -> usize {
        self.list.len()
    }

    /// Always returns false, because the first claim always exists.
    pub fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Returns the claim with this index.
    pub fn claim(&self, at: usize) -> &C {
        &self.list[at].claim
    }

    /// Sets the explanation of a claim, and the claims on which it depends. New claims are added to
    /// the graph.
    pub fn explain(&mut self, at: usize, how: H, parts: Vec<C>) {
        let mut numbers: Vec<usize> = parts.into_iter().map(|part| self.number(part)).collect();
        let mut seen = BTreeSet::new();
        numbers.retain(|&number| seen.insert(number));
        (self.list[at].how, self.list[at].parts) = (how, numbers);
    }

    /// Returns all claims with their explanations.
    pub fn into_list(self) -> Vec<Reason<C, H>> {
        self.list
    }

    fn number(&mut self, claim: C) -> usize {
        let number = self.list.len();
        *self.known.entry(claim).or_insert_with_key(|claim| {
            self.list.push(Reason { claim: claim.clone(), how: self.open, parts: Vec::new() });
            number
        })
    }
}
