//! The worklist algorithm of the abstract interpretations that find what relations can hold.
//!
//! Each analysis has a lattice of its own, and says what one rule adds to its head. If that depends
//! only on what is known about the relations of the positive atoms, no rule can add anything to the
//! result. So it covers each fact that a chain of rules derives from those it started with.

use super::{Program, Rule};
use std::collections::BTreeSet;

impl Program {
    /// Applies some of its rules until nothing grows. `apply` adds what a rule derives, and returns
    /// whether that is news about the relation of its head.
    ///
    /// The first round takes all rules in order, and each later one those that read some news.
    pub fn apply_until_fixpoint<'r>(
        &self,
        rules: impl IntoIterator<Item = &'r Rule>,
        mut apply: impl FnMut(&'r Rule) -> bool,
    ) {
        let rules = Vec::from_iter(rules);
        let mut readers = vec![Vec::new(); self.relations.len()];
        for (index, rule) in rules.iter().enumerate() {
            for atom in &rule.positive {
                readers[atom.relation].push(index);
            }
        }

        let mut worklist = BTreeSet::from_iter(0..rules.len());
        while !worklist.is_empty() {
            for index in std::mem::take(&mut worklist) {
                if apply(rules[index]) {
                    worklist.extend(&readers[rules[index].head.relation]);
                }
            }
        }
    }
}
