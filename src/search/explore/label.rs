//! What a search notes about a state while it has the choices at hand. Listing them again would take as long again.

use crate::system::{Choice, Explorable};
use serde::{Deserialize, Serialize};

/// The notes about an expanded state, as bits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Label(u8);

const PARTIAL: u8 = 1;
const VIOLATES: u8 = 2;
const LOOPS: u8 = 4;
const MAY_STAY: u8 = 8;
const QUIET: u8 = 16;
const VIOLATES_EXACTLY: u8 = 32;

impl Label {
    /// Returns the label of `state`. `choices` are the choices that were taken, and `loops` says for each of them
    /// whether it leads back to the state.
    pub fn new(
        system: &dyn Explorable,
        state: &[u32],
        choices: &[Choice],
        loops: impl Iterator<Item = bool>,
        is_partial: bool,
        violates_invariant: bool,
    ) -> Label {
        let (mut count, mut delivers) = (0, false);
        for (choice, loops) in choices.iter().zip(loops) {
            count += usize::from(loops);
            delivers |= loops & (choice.inbox != 0);
        }
        let live = || (0..system.nodes() as u32).filter(|&node| !system.has_stopped(state, node));
        let fairness = if count == 0 {
            0
        } else if is_partial || delivers {
            LOOPS | MAY_STAY
        } else if !system.at_rest(state) {
            // A run that stays here never delivers the messages in flight.
            LOOPS
        } else if choices.iter().any(|choice| choice.incidents > 0) {
            // A run need not have the faults and inputs that are still possible.
            LOOPS | MAY_STAY
        } else if count < choices.len() {
            // Each node has one choice, so some node cannot take a step without leaving the state.
            LOOPS
        } else if choices.iter().map(|choice| choice.node).eq(live()) {
            LOOPS | QUIET
        } else {
            LOOPS | MAY_STAY
        };
        let violates_invariant =
            if violates_invariant { VIOLATES | if system.saturated(state) { 0 } else { VIOLATES_EXACTLY } } else { 0 };
        Label(fairness | if is_partial { PARTIAL } else { 0 } | violates_invariant)
    }

    /// Whether a reduction left out choices.
    pub fn is_partial(self) -> bool {
        self.0 & PARTIAL != 0
    }

    /// Whether a `never` relation holds in some transition.
    pub fn violates_invariant(self) -> bool {
        self.0 & VIOLATES != 0
    }

    /// Whether a `never` relation holds in some transition, and the message counts of the state are exact.
    pub fn has_exact_alarm(self) -> bool {
        self.0 & VIOLATES_EXACTLY != 0
    }

    /// Whether some transition leads back to the state.
    pub fn loops(self) -> bool {
        self.0 & LOOPS != 0
    }

    /// Whether the state is quiescent: no message is in flight, and the only choice of each node leads back to the
    /// state. Such a state is a maximal fair component. Its ultimate model consists of the facts in these steps.
    pub fn is_quiescent(self) -> bool {
        self.0 & QUIET != 0
    }

    /// Whether a fair run may stay in the state forever, although the state is not quiescent.
    pub fn may_stay(self) -> bool {
        self.0 & MAY_STAY != 0
    }
}
