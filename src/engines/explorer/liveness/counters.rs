//! The limits that decide which steps a node can take.
//!
//! A run may contain only so many restarts, and `may 2 write(X) :- value(X);` allows only two
//! writes at all nodes together. We call each such limit a *counter*. The exact counts are global
//! (see [`super::faults`]), but the next step of a node depends only on which counters are not yet
//! used up.

use bytemuck::{Pod, Zeroable};
use dedalus::program::Program;
use serde::{Deserialize, Serialize};

/// A set of counters. Bit 0 stands for restarts, and bit `i + 1` for the input rule with index `i`.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Pod, Zeroable, Serialize, Deserialize,
)]
#[repr(transparent)]
pub(super) struct CounterSet(pub u32);

impl CounterSet {
    pub(super) const EMPTY: Self = CounterSet(0);
    pub(super) const RESTARTS: Self = CounterSet(1);

    /// Returns the counter of an input rule, or the empty set if the rule has no limit. If there
    /// are more rules than bits, the last rules share a counter.
    pub(super) fn of_input_rule(program: &Program, rule: usize) -> Self {
        const LAST_BIT: usize = 31;
        match program.environment.inputs[rule].limit {
            Some(_) => CounterSet(1 << (rule + 1).min(LAST_BIT)),
            None => Self::EMPTY,
        }
    }

    pub(super) fn is_empty(self) -> bool {
        self == Self::EMPTY
    }

    pub(super) fn includes(self, subset: Self) -> bool {
        subset.without(self).is_empty()
    }

    pub(super) fn with(self, added: Self) -> Self {
        CounterSet(self.0 | added.0)
    }

    pub(super) fn without(self, removed: Self) -> Self {
        CounterSet(self.0 & !removed.0)
    }
}
