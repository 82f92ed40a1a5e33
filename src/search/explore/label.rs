//! What a search notes about a state while it has the choices at hand. Listing them again would
//! take as long again.

use crate::system::{Choice, Explorable};
use serde::{Deserialize, Serialize};

/// The notes about an expanded state.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label {
    /// Whether a `never` relation holds in some transition.
    pub violates_invariant: bool,
    /// Whether a fair run may stay in the state forever.
    pub may_stay: bool,
}

impl Label {
    /// Returns the label of `state`. `loops` says for each of its choices whether it leads back to
    /// the state.
    pub fn new(
        system: &dyn Explorable,
        state: &[u32],
        choices: &[Choice],
        loops: impl Iterator<Item = bool>,
        violates_invariant: bool,
    ) -> Label {
        let mut looping = choices.iter().zip(loops).filter(|&(_, loops)| loops);
        // A run that stays here has to deliver the messages in flight.
        Label {
            violates_invariant,
            may_stay: looping.any(|(choice, _)| choice.inbox != 0 || system.at_rest(state)),
        }
    }
}
