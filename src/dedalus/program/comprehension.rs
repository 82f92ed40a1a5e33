//! Recognizes the relations that stand for comprehensions, so that the classifier and traces can
//! speak of what the user wrote. [`super::resolve::forall`] generates their rules.

use super::{Program, RelationId};
use serde::{Deserialize, Serialize};

/// The two relations that stand for a comprehension such as `{X for member(K, X)}`. Apart from the
/// last one, their columns are the variables that it shares with its rule, here `K`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ComprehensionHelpers {
    /// Merges the elements into a set, and so has no fact if there are none. It has a single rule.
    pub elements: RelationId,
    /// Has the value of the comprehension, even if that is `{}`. Only its rules read `elements`.
    pub value: RelationId,
}

impl Program {
    /// Returns whether a relation merges the elements of a comprehension.
    pub fn collects_elements(&self, relation: RelationId) -> bool {
        self.comprehensions.iter().any(|helpers| helpers.elements == relation)
    }

    /// Returns whether the last column of a relation is the value of a comprehension.
    pub fn is_comprehension_value(&self, relation: RelationId) -> bool {
        self.comprehensions.iter().any(|helpers| helpers.value == relation)
    }
}
