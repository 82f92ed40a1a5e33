//! The switches of the reductions, their deliberate bugs for tests, and what the searches on tables
//! share.
//!
//! The reductions themselves, each with its argument, are in [`crate::liveness`] and
//! [`crate::safety`].

pub(crate) mod dead;
pub mod names;
pub(crate) mod observed;
pub(crate) mod renaming;
pub mod symmetry;

use dedalus::program::feature::Supports;
use serde::{Deserialize, Serialize};
use std::fmt;

/// What the reductions of a search have left out.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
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
    /// The level of a search for fair runs, which is 1 or 2, and otherwise 0.
    pub level: u8,
}

/// The reductions that are switched on (`--reduce` and `--no-reduction`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reductions {
    /// Drop dead messages and take eager steps. With `batches`, also deliver early messages at
    /// once.
    pub eager: bool,
    /// If a set of nodes can receive nothing more until one of them moves, try only the moves of
    /// these nodes.
    pub persistent: bool,
    /// Stage the messages of kept relations one by one instead of trying all batches.
    pub batches: bool,
    /// Explore only one of several states that differ only in the names of values.
    pub symmetry: bool,
    /// Search on tables of local steps, merge silent steps and skip covered states. All other
    /// reductions build on this.
    pub tables: bool,
    /// A deliberate bug in one of the reductions, for tests.
    #[serde(skip)]
    pub mutation: Option<Mutation>,
}

/// A deliberate bug that tests must detect.
///
/// Tests compare answers with and without reductions. With these bugs, they show that they would
/// notice a wrong reduction. No command uses them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Mutation {
    /// Persistent sets ignore what other nodes may send.
    Senders,
    /// Messages that seemed dead are not tested again after the search.
    Unconfirmed,
    /// A message counts as dead although observers or properties notice it.
    DeadUnseen,
    /// A message counts as dead although outputs show it.
    DeadOutputs,
    /// Nodes that receive batches drop dead messages too.
    DeadInBatch,
    /// A restart does not count among the steps that can revive a message.
    DeadAfterRestart,
    /// The steps that can revive a message do not include the images of the steps of the search.
    DeadImages,
    /// Properties are tested only on the snapshots after steps that are not silent.
    SilentUnseen,
    /// A step counts as silent although history rules may notice when it is taken.
    SilentHistory,
    /// A snapshot stands for those with fewer facts, even if observers negate them.
    ShowsMore,
    /// A move is left out although only it has its snapshot.
    MoveUnseen,
    /// A state covers another one whatever their snapshots are.
    CoverUnseen,
    /// A state covers another one although it has fewer faults or inputs left.
    CoverFaults,
    /// A state covers another one although it has fewer copies of a message.
    CoverCopies,
    /// A loop is accelerated in all messages in flight, and not only in those that it adds.
    Accelerated,
    /// The symmetry that is found in the rules ignores one way in which symbols can differ.
    Overlooked(crate::reduction::symmetry::Difference),
    /// What a free step sends does not become lasting.
    NeverLasting,
    /// A loop has to receive a lasting message even if it does not send it.
    LastingMustArrive,
    /// A state covers another one although more messages are due in it.
    CoverDue,
    /// A move stands in for a later one although they send different messages.
    MovesAlike,
    /// A message is staged as its copy although something else reads it.
    StagedCopy,
    /// A message is staged although a restart can undo that.
    StagedVolatile,
    /// A fact is early although it can keep a message from being sent.
    EarlySends,
    /// A fact is early although a rule remembers when it came.
    EarlyLatches,
    /// An early message arrives although a run need not take the free step that sends it.
    EarlyUnsent,
    /// No step with an input is cyclic.
    CyclicInputs,
    /// A timer has to fire in a loop although the loop can cancel it.
    NeverCancelled,
    /// With `timely`, timers wait for a quiet state although the system can stay busy forever.
    AlwaysQuiet,
    /// A persistent set needs no node that must move.
    PersistentAtRest,
    /// The look-ahead ignores what nodes send in response to each other.
    ShortLookAhead,
    /// Reduced states are not tested again with the steps that were found later.
    StaleReductions,
    /// Steps commute although the two orders lead to different local states.
    EagerStates,
    /// Steps commute although the two orders send different messages.
    EagerSends,
    /// Steps commute although one sets or cancels a timer of the other.
    EagerTimers,
    /// Steps commute although they send on the same ordered channel.
    EagerChannels,
    /// A step is eager although it withdraws an offer.
    EagerOffers,
    /// A step is eager although its message has another effect in a batch.
    EagerBatches,
    /// A step is eager whatever faults its node can have.
    EagerFaults,
    /// A step is eager although it can repeat forever.
    EagerForever,
    /// Only the outcomes of maximal fair components count, although outputs flicker.
    Steady,
    /// The outcomes of a symmetric search are not renamed.
    OutcomeImages,
    /// Outcomes count as real without a replay although messages are lasting.
    Unreplayed,
}

/// The searches on tables and their reductions, each with the features that it supports.
pub const SUPPORT: [(&str, Supports); 7] = [
    ("safety on tables", crate::safety::supports),
    ("fair runs on tables", crate::liveness::supports),
    ("partial order", crate::liveness::partial_order::supports),
    ("staging", crate::liveness::monotonicity::staging_supports),
    ("dead messages in batches", crate::liveness::monotonicity::additivity_supports),
    ("early facts", crate::liveness::monotonicity::early_facts_support),
    ("orbits", crate::liveness::symmetry::orbits_support),
];

/// Finds the switch of a reduction.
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
    /// The switches with their names, in the order in which the reductions are applied.
    const SWITCHES: [(&'static str, Switch); 5] = [
        ("eager", |reductions| &mut reductions.eager),
        ("persistent", |reductions| &mut reductions.persistent),
        ("batches", |reductions| &mut reductions.batches),
        ("symmetry", |reductions| &mut reductions.symmetry),
        ("tables", |reductions| &mut reductions.tables),
    ];

    /// Returns the names of the reductions, in the order in which they are applied.
    pub fn names() -> impl Iterator<Item = &'static str> {
        Reductions::SWITCHES.into_iter().map(|(name, _)| name)
    }

    /// Returns only the reduction with this name and the tables that it needs, or `None` if there
    /// is no such reduction.
    pub fn only(name: &str) -> Option<Reductions> {
        let (_, switch) = Reductions::SWITCHES.into_iter().find(|(other, _)| *other == name)?;
        let mut only = Reductions { tables: true, ..Reductions::NONE };
        *switch(&mut only) = true;
        Some(only)
    }

    /// Returns the reductions that are switched on in `self` or in `other`.
    pub fn and(mut self, mut other: Reductions) -> Reductions {
        for (_, switch) in Reductions::SWITCHES {
            *switch(&mut self) |= *switch(&mut other);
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
        let mut on = *self;
        let names: Vec<&str> = Reductions::SWITCHES
            .into_iter()
            .filter(|(_, switch)| *switch(&mut on))
            .map(|(name, _)| name)
            .collect();
        f.write_str(if names.is_empty() { "none" } else { "" })?;
        f.write_str(&names.join(","))
    }
}
