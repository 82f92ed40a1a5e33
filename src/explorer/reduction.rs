//! An index of the state-space reductions, with their switches and statistics.
//!
//! Each reduction has its soundness argument at the top of its file. The paths below are relative
//! to `src/explorer`, and the last column names the switch in [`Reductions`] and after `--reduce`.
//!
//! # In the [safety search](crate::safety)
//!
//! | Reduction | Leaves out | File | Switch |
//! |---|---|---|---|
//! | Lipton's reduction | interleavings of unnoticed steps | `safety/moves.rs` | `tables` |
//! | coverability | states with fewer messages | `safety/coverability.rs` | `tables` |
//! | Karp–Miller acceleration | repetitions of a loop | `safety/coverability.rs` | `tables` |
//! | snapshot subsumption† | redundant tests of invariants | `reduction/observed.rs` | `tables` |
//! | dead messages† | messages without any future effect | `reduction/dead.rs` | `eager` |
//! | symmetry reduction | states that differ only in names | `reduction/renaming.rs` | `symmetry` |
//!
//! # In the [liveness search](crate::liveness)
//!
//! **Partial-order reduction** comes in two forms, which are the first two rows.
//!
//! | Reduction | Leaves out | File | Switch |
//! |---|---|---|---|
//! | persistent sets | other nodes | `liveness/partial_order/persistent.rs` | `persistent` |
//! | eager steps† | other orders of a delivery | `liveness/partial_order/eager.rs` | `eager` |
//! | Lipton's reduction | interleavings of unnoticed steps | `liveness/moves.rs` | `tables` |
//! | coverability | states that another state subsumes | `liveness/stems.rs` | `tables` |
//! | lasting messages† | counts of resent messages | `liveness/configurations.rs` | `tables` |
//! | dead messages† | messages without any future effect | `liveness/dead.rs` | `eager` |
//! | repetition | which requests have arrived | `liveness/repetition.rs` | `tables` |
//! | staging† | batches of stored messages | `liveness/monotonicity/staging.rs` | `batches` |
//! | early facts† | harmless delays | `liveness/monotonicity/early.rs` | `batches`, `eager` |
//! | symmetry reduction | states that differ only in names | `liveness/symmetry.rs` | `symmetry` |
//! | samples of loops† | outcomes beyond `--max-models` | `liveness/sampling.rs` | `tables` |
//!
//! `liveness/monotonicity/additivity.rs` extends dead messages to nodes that receive batches, and
//! `liveness/symmetry/orbits.rs` refines symmetry reduction.
//!
//! † The name is our own. Eager steps are closest to singleton ample sets, lasting messages to
//! counter abstraction, and dead messages to dead-variable reduction.
//!
//! Both searches get their symmetries from [`symmetry`], which infers them from the program, and
//! both test an invariant only on as many nodes at a time as it reads (`reduction/projection.rs`).
//! Simplifications that change the program before a search are in `src/verify/simplify/`.

mod colors;
pub(crate) mod dead;
mod mutation;
pub mod names;
pub(crate) mod observed;
pub(crate) mod projection;
pub(crate) mod renaming;
pub mod symmetry;

pub use mutation::ReductionBug;

use dedalus::program::feature::SupportsFeature;
use serde::{Deserialize, Serialize};
use std::fmt;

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

/// The reductions that are switched on (`--reduce` and `--no-reduction`).
///
/// ```
/// use explorer::reduction::Reductions;
///
/// let reductions = Reductions::only("symmetry").expect("the reduction exists");
/// assert_eq!(reductions.to_string(), "symmetry,tables");
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reductions {
    /// Drop dead messages and take eager steps. With `batches`, also deliver early messages at
    /// once.
    pub eager: bool,
    /// If a set of nodes can receive nothing more until one of them moves, try only the moves of
    /// these nodes. Also search independent keys separately.
    pub persistent: bool,
    /// Stage the messages that a node stores (add them to its local state one by one) instead of
    /// trying all batches.
    pub batches: bool,
    /// Explore only one of several states that differ only in the names of values.
    pub symmetry: bool,
    /// Search on tables of local steps, merge the steps that no other node notices, and skip the
    /// states that another one subsumes. All other reductions build on this.
    pub tables: bool,
    /// A deliberate bug in one of the reductions, for tests.
    #[serde(skip)]
    pub mutation: Option<ReductionBug>,
}

/// The searches on tables and their reductions, each with the features that it supports.
pub const SUPPORT: [(&str, SupportsFeature); 7] = [
    ("safety on tables", crate::safety::supports),
    ("fair runs on tables", crate::liveness::supports),
    ("partial order", crate::liveness::partial_order::supports),
    ("staging", crate::liveness::monotonicity::staging_supports),
    ("dead messages in batches", crate::liveness::monotonicity::additivity_supports),
    ("early facts", crate::liveness::monotonicity::early_facts_support),
    ("orbits", crate::liveness::symmetry::orbits_support),
];

/// An accessor for one of the flags in [`Reductions`].
type Switch = fn(&mut Reductions) -> &mut bool;

impl Reductions {
    /// All reductions.
    pub const ALL: Reductions = Reductions {
        eager: true,
        persistent: true,
        batches: true,
        symmetry: true,
        tables: true,
        mutation: None,
    };
    /// No reductions: the system as semantics §2 defines it.
    pub const NONE: Reductions = Reductions {
        eager: false,
        persistent: false,
        batches: false,
        symmetry: false,
        tables: false,
        mutation: None,
    };
    /// The switches with their names, in the order in which they are printed.
    const SWITCHES: [(&'static str, Switch); 5] = [
        ("eager", |reductions| &mut reductions.eager),
        ("persistent", |reductions| &mut reductions.persistent),
        ("batches", |reductions| &mut reductions.batches),
        ("symmetry", |reductions| &mut reductions.symmetry),
        ("tables", |reductions| &mut reductions.tables),
    ];

    /// Returns the names of the reductions, in the order in which they are printed.
    pub fn names() -> impl Iterator<Item = &'static str> {
        Reductions::SWITCHES.into_iter().map(|(name, _)| name)
    }

    /// Returns only the reduction with this name and the tables that it needs, or `None` if there
    /// is no such reduction.
    pub fn only(name: &str) -> Option<Reductions> {
        let (_, switch) = Reductions::SWITCHES.into_iter().find(|&(known, _)| known == name)?;
        let mut only = Reductions { tables: true, ..Reductions::NONE };
        *switch(&mut only) = true;
        Some(only)
    }

    /// Returns the reductions that are switched on in `self` or in `other`.
    pub fn union(mut self, mut other: Reductions) -> Reductions {
        for (_, switch) in Reductions::SWITCHES {
            if *switch(&mut other) {
                *switch(&mut self) = true;
            }
        }
        Reductions { mutation: self.mutation.or(other.mutation), ..self }
    }
}

impl Default for Reductions {
    fn default() -> Self {
        Reductions::ALL
    }
}

impl fmt::Display for Reductions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The accessors need a mutable value, even to read it.
        let mut reductions = *self;
        let mut names = Vec::new();
        for (name, switch) in Reductions::SWITCHES {
            if *switch(&mut reductions) {
                names.push(name);
            }
        }
        if names.is_empty() { f.write_str("none") } else { f.write_str(&names.join(",")) }
    }
}
