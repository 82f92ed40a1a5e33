//! An explanation as a graph of claims. Each claim is explained once, even if several others depend
//! on it.

use itertools::Itertools;
use rustc_hash::FxHashMap;
use std::hash::Hash;

/// A claim of type `C`, with a justification of type `H`.
#[derive(Debug, Clone)]
pub struct ProvenanceNode<C, H> {
    /// The claim.
    pub claim: C,
    /// How the claim follows from its premises.
    pub how: H,
    /// The indices of the claims on which this one depends.
    pub premises: Vec<usize>,
}

/// A graph of claims, in the order in which they were added.
#[derive(Debug)]
pub struct ProvenanceGraph<C, H> {
    list: Vec<ProvenanceNode<C, H>>,
    index_of: FxHashMap<C, usize>,
    unexplained: H,
}

impl<C: Clone + Eq + Hash, H: Copy> ProvenanceGraph<C, H> {
    /// Creates a graph with one claim. `unexplained` is the explanation of claims that are not
    /// explained yet.
    pub fn new(claim: C, unexplained: H) -> Self {
        let mut reasons =
            ProvenanceGraph { list: Vec::new(), index_of: FxHashMap::default(), unexplained };
        reasons.intern(claim);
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
    pub fn claim(&self, index: usize) -> &C {
        &self.list[index].claim
    }

    /// Sets the explanation of a claim, and the claims on which it depends. New claims are added to
    /// the graph.
    pub fn explain(&mut self, index: usize, how: H, premises: Vec<C>) {
        let premises = premises.into_iter().map(|claim| self.intern(claim)).unique().collect();
        self.list[index].how = how;
        self.list[index].premises = premises;
    }

    /// Returns all claims with their explanations.
    pub fn into_list(self) -> Vec<ProvenanceNode<C, H>> {
        self.list
    }

    /// Returns the index of a claim, after adding it if it is new.
    fn intern(&mut self, claim: C) -> usize {
        let next_index = self.list.len();
        *self.index_of.entry(claim).or_insert_with_key(|claim| {
            self.list.push(ProvenanceNode {
                claim: claim.clone(),
                how: self.unexplained,
                premises: Vec::new(),
            });
            next_index
        })
    }
}
