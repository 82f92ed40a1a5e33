//! An index of the state-space reductions, with their switches and statistics.
//!
//! Each reduction has its soundness argument at the top of its file. The paths below are relative
//! to `src/engines/explorer`, and [`Mechanism`] has the names for `--without`.
//!
//! # In the [safety search](crate::safety)
//!
//! | Reduction | Leaves out | File |
//! |---|---|---|
//! | Lipton's reduction | interleavings of unnoticed steps | `safety/moves.rs` |
//! | coverability | states with fewer messages | `safety/coverability.rs` |
//! | Karp–Miller acceleration | repetitions of a loop | `safety/coverability.rs` |
//! | snapshot subsumption† | redundant tests of invariants | `reduction/observed.rs` |
//! | dead messages† | messages without any future effect | `reduction/dead.rs` |
//! | symmetry reduction | states that differ only in names | `reduction/renaming.rs` |
//!
//! # In the [liveness search](crate::liveness)
//!
//! **Partial-order reduction** comes in two forms, which are the first two rows.
//!
//! | Reduction | Leaves out | File |
//! |---|---|---|
//! | persistent sets | other nodes | `liveness/partial_order/persistent.rs` |
//! | eager steps† | other orders of a delivery | `liveness/partial_order/eager.rs` |
//! | Lipton's reduction | interleavings of unnoticed steps | `liveness/moves.rs` |
//! | coverability | states that another state subsumes | `liveness/stems.rs` |
//! | lasting messages† | counts of resent messages | `liveness/configurations.rs` |
//! | superseded messages† | old resent messages after new ones | `liveness/superseded.rs` |
//! | dead messages† | messages without any future effect | `liveness/dead.rs` |
//! | repetition | which requests have arrived | `liveness/repetition.rs` |
//! | staging† | batches of stored messages | `liveness/monotonicity/staging.rs` |
//! | early facts† | harmless delays | `liveness/monotonicity/early.rs` |
//! | premature messages† | deliveries long before their use | `liveness/premature.rs` |
//! | symmetry reduction | states that differ only in names | `liveness/symmetry.rs` |
//!
//! `liveness/monotonicity/additivity.rs` extends dead messages to nodes that receive batches.
//!
//! † The name is our own. Eager steps are closest to singleton ample sets, lasting messages to
//! counter abstraction, and dead messages to dead-variable reduction.
//!
//! Both searches get their symmetries from [`symmetry`], which infers them from the program.
//! Simplifications that change the program before a search are in `src/verifier/verify/simplify/`.

mod colors;
pub(crate) mod dead;
mod mutation;
pub mod names;
pub(crate) mod observed;
pub(crate) mod renaming;
pub mod symmetry;

pub use mutation::ReductionBug;

use dedalus::program::feature::SupportsFeature;
use semantics::mechanism::{Mechanism, Mechanisms};
use serde::{Deserialize, Serialize};

/// Postponing premature messages pays once this many are in flight to one node.
pub(crate) const MIN_PREMATURE_MESSAGES: usize = 4;

/// Statistics on how much each reduction has left out of a search.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Savings {
    /// The number of stored states that were covered before they were expanded.
    pub covered: usize,
    /// The number of distinct messages that were dropped somewhere, because they are dead.
    pub dead: usize,
    /// The number of nodes and values that are symmetric to others.
    pub symmetric: usize,
    /// The number of distinct messages that arrive as soon as they are sent.
    pub early: usize,
    /// The number of relations with lasting messages, whose copies are not counted.
    pub lasting: usize,
    /// The number of states in which only an eager step was taken.
    pub eager: usize,
    /// The number of states in which only a persistent set of nodes moved.
    pub persistent: usize,
    /// 1 if a [liveness search](crate::liveness) was free to merge states that differ only in
    /// lasting messages, and 2 if it had to keep them apart. Other searches have 0.
    pub level: u8,
}

/// The reductions that a search may use (`--without` and `--no-reduction`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reductions {
    /// What is switched on. This crate reads only the reductions among them.
    pub enabled: Mechanisms,
    /// A deliberate bug in one of the reductions, for tests.
    #[serde(skip)]
    pub mutation: Option<ReductionBug>,
}

/// The searches on tables and their reductions, each with the features that it supports.
pub const SUPPORT: [(&str, SupportsFeature); 8] = [
    ("safety on tables", crate::safety::supports),
    ("fair runs on tables", crate::liveness::supports),
    ("partial order", crate::liveness::partial_order::supports),
    ("eager steps", crate::liveness::partial_order::eager_steps_support),
    ("superseded messages", crate::liveness::superseded::supports),
    ("staging", crate::liveness::monotonicity::staging_supports),
    ("dead messages in batches", crate::liveness::monotonicity::additivity_supports),
    ("early facts", crate::liveness::monotonicity::early_facts_support),
];

impl Reductions {
    /// All reductions.
    pub const ALL: Reductions = Reductions { enabled: Mechanisms::ALL, mutation: None };
    /// No reductions: the system as semantics §2 defines it.
    pub const NONE: Reductions = Reductions::ALL.without(Mechanism::Tables);

    /// Switches a mechanism off.
    #[must_use]
    pub const fn without(self, mechanism: Mechanism) -> Reductions {
        Reductions { enabled: self.enabled.without(mechanism), ..self }
    }

    /// Returns whether a reduction is on, along with the tables that it builds on.
    #[inline]
    pub fn uses(self, reduction: Mechanism) -> bool {
        self.enabled.contains(Mechanism::Tables) && self.enabled.contains(reduction)
    }
}

impl Default for Reductions {
    fn default() -> Self {
        Reductions::ALL
    }
}
