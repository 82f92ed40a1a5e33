//! Flags that the search records when it expands a state. Computing them later would mean listing
//! the choices of every state a second time.

use crate::system::{Explorable, TransitionChoice};
use serde::{Deserialize, Serialize};

/// The flags of an expanded state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StateLabel {
    /// Whether a `never` relation holds in some transition.
    pub violates_invariant: bool,
    /// Whether the state has a self-loop that a fair run might repeat forever. This is only a
    /// necessary condition, with which the fairness analysis skips most states.
    pub may_stay: bool,
}

impl StateLabel {
    /// Returns the label of `state`. `is_self_loop` says for each of its choices whether it leads
    /// back to the state.
    pub fn new(
        system: &dyn Explorable,
        state: &[u32],
        choices: &[TransitionChoice],
        is_self_loop: impl Iterator<Item = bool>,
        violates_invariant: bool,
    ) -> StateLabel {
        // A run that stays here has to deliver the messages in flight, if there are any.
        let may_stay = choices.iter().zip(is_self_loop).any(|(choice, is_self_loop)| {
            // `inbox` identifies the set of delivered facts, and 0 is the empty set.
            let delivers = choice.inbox != 0;
            is_self_loop && (delivers || system.at_rest(state))
        });
        StateLabel { violates_invariant, may_stay }
    }
}
