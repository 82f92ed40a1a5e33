//! Reductions: choices that need not be tried, because other choices lead to the same outcomes.
//!
//! Each reduction rests on an argument about all fair runs of a program. The argument uses the program's ground
//! rules, before or during the search. It shows that for every fair run of the program, the reduced system has a fair
//! run with two properties. The same output facts become permanently true in it, and the same `never` relations hold
//! at some time.
//!
//! The reduced system only leaves out choices, so each of its runs is a run of the program. If a program cannot be
//! grounded, or if an argument does not apply, nothing is left out.
//!
//! # Why sleep sets are not used
//!
//! The search stores all states, so sleep sets would save transitions, but no states. If two independent steps lead to
//! the same state in both orders, the search takes the second order too. The table counts these transitions:
//!
//! - *Duplicates* lead to a state that was already known.
//! - *Pairs* are duplicates that end the second order of two steps. Both orders have the same deliveries and lead to
//!   the same state, and no cycle passes through the steps.
//!
//! Shares are of all transitions. The table was measured before [`symmetry`] existed. The pairs are an upper bound for
//! what sleep sets can save. If several paths lead to a state, a sleep set may leave out only what all of them allow.
//! And two steps that commute here may not commute elsewhere.
//!
//! | | states | transitions | duplicates | pairs at two nodes | pairs at any nodes |
//! |---|---:|---:|---:|---:|---:|
//! | 2PC, 7 agents, timeout | 1,169 | 2,199 | 1,031 (47 %) | 0 | 412 (19 %) |
//! | 2PC, 5 agents, either vote | 2,234 | 4,024 | 1,791 (45 %) | 0 | 1,153 (29 %) |
//! | 3PC, 9 agents | 2,844 | 4,646 | 1,803 (39 %) | 0 | 0 |
//! | Paxos, 3 acceptors, 2 proposers | 6,656 | 15,179 | 8,524 (56 %) | 4,568 (30 %) | 6,116 (40 %) |
//! | KVS, 5 writers, last to come | 217 | 792 | 576 (73 %) | 0 | 0 |
//! | cart, 8 additions, manifest | 1,027 | 5,125 | 4,099 (80 %) | 0 | 4,097 (80 %) |
//! | cart, 8 additions, latched | 3,330 | 14,351 | 11,022 (77 %) | 0 | 9,958 (69 %) |
//! | token ring, 8 nodes | 525 | 1,541 | 1,017 (66 %) | 649 (42 %) | 649 (42 %) |
//!
//! If a persistent set has one node, all its pairs are deliveries at this node. So sleep sets over nodes would help
//! only Paxos and the token ring. Sleep sets over deliveries would help the cart most, and leave a fifth of its
//! transitions.
//!
//! But transitions that a sleep set leaves out are missing in the graph. Fairness, permanent facts and `never`
//! relations are all decided on transitions. Each of them would need a further argument.

pub(crate) mod absorbed;
pub(crate) mod atoms;
pub(crate) mod dead;
pub(crate) mod eager;
mod idle;
pub mod names;
pub(crate) mod observed;
pub(crate) mod once;
pub(crate) mod persistent;
pub mod symmetry;
mod thresholds;

use dedalus::program::Program;
use dedalus::program::feature::Supports;
use search::system::{Choice, Stop, System};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The reductions that are switched on (`--reduce` and `--no-reduction`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Reductions {
    /// Deliver messages immediately if nothing remembers their order ([`eager`]), and drop messages that can no longer
    /// have an effect ([`dead`], [`once`], [`absorbed`]).
    pub eager: bool,
    /// If a set of nodes can receive nothing more until one of them takes a step, try only the steps of these nodes
    /// ([`persistent`]).
    pub persistent: bool,
    /// Leave out deliveries that have the same effect as a sequence of smaller ones
    /// ([`crate::system::asynchronous`]).
    pub batches: bool,
    /// Explore only one of several states that differ only in the names of values ([`symmetry`]).
    pub symmetry: bool,
    /// Search for violations of `never` on tables of local steps ([`crate::tables`]).
    pub tables: bool,
    /// A deliberate bug in one of the reductions, for tests.
    #[serde(skip)]
    pub mutation: Option<Mutation>,
}

/// A deliberate bug that tests must detect.
///
/// Tests compare answers with and without reductions. With these bugs, they show that they would notice a wrong
/// reduction. No command uses them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Mutation {
    /// Eager delivery ignores that an inductive rule may remember the order of deliveries.
    Latches,
    /// Eager delivery ignores what outputs show while messages arrive.
    Shown,
    /// Persistent sets ignore what other nodes may send.
    Senders,
    /// All eager messages count as silent, even if something is sent because of them.
    Silent,
    /// Steps are moved forward even if observers can see the difference.
    Seen,
    /// The comparison of a delivery with a sequence of smaller ones ignores what is sent.
    Batches,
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
    CoverLedger,
    /// A state covers another one although it has fewer copies of a message.
    CoverCopies,
    /// A loop is accelerated in all messages in flight, and not only in those that it adds.
    Accelerated,
    /// Messages are absorbed although the addressee may forget what it carries.
    Absorbed,
    /// Further copies of a message count as ineffective without this condition.
    Repeated(Condition),
    /// Eager delivery ignores the other messages on an ordered channel.
    Channels,
    /// Eager delivery ignores that two causes in one step send only one copy.
    Coinciding,
    /// Symmetry does not compare rules.
    Alike,
    /// Symmetry does not compare aggregates.
    Aggregated,
    /// The symmetry that is found in the rules ignores one way in which symbols can differ.
    Overlooked(crate::tables::symmetry::Difference),
    /// Paths through states that represent symmetric states are not renamed.
    Unrenamed,
    /// A transition with a renaming can be part of a fair component.
    Folded,
    /// The search with none or some copies ends where there are some.
    Capped,
}

/// A condition in the proof of [`once`]. S is the set of atoms that it describes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Condition {
    /// No rule negates an atom of S.
    Positive,
    /// Each rule reads at most one atom of S.
    Single,
    /// If a rule reads an atom of S, the other literals of its body stay false once they are false.
    Down,
    /// What is sent because of an atom of S is repeatable too.
    Sending,
    /// Observers do not read S.
    Observers,
    /// Outputs read only atoms of S that end.
    Ending,
    /// The guard of an answered message cannot be derived without the message.
    Behind,
    /// What an answered message is sent from is grow-only.
    Growing,
    /// No message is lost, no node restarts, no channel is ordered, and no node is `serial`.
    Network,
}

/// Removes choices that need not be tried in a state. Returns whether any were removed. It knows the program only by the
/// steps that it takes. The last argument is a buffer for their results.
pub type Selection = fn(&mut dyn System, &[u32], &mut Vec<Choice>, &mut Vec<u32>) -> Result<bool, Stop>;

/// The selections, each with the reduction that it belongs to. They are applied in this order.
const SELECTIONS: [(&str, Selection); 1] = [("batches", idle::without_idle_steps)];

/// The arguments in this module that apply to a whole search, each with the features that it supports.
pub const SUPPORT: [(&str, Supports); 6] = [
    ("eager", eager::supports),
    ("once", once::supports),
    ("absorbed", absorbed::supports),
    ("persistent", persistent::supports),
    ("batches", idle::supports),
    ("symmetry", symmetry::supports),
];

/// Finds the switch of a reduction.
type Switch = fn(&mut Reductions) -> &mut bool;

impl Reductions {
    /// All reductions.
    pub const ALL: Reductions =
        Reductions { eager: true, persistent: true, batches: true, symmetry: true, tables: true, mutation: None };
    /// No reductions: the system as semantics §2 defines it.
    pub const NONE: Reductions =
        Reductions { eager: false, persistent: false, batches: false, symmetry: false, tables: false, mutation: None };
    /// The switches with their names, in the order in which the reductions are applied.
    const SWITCHES: [(&'static str, Switch); 5] = [
        ("eager", |reductions| &mut reductions.eager),
        ("persistent", |reductions| &mut reductions.persistent),
        ("batches", |reductions| &mut reductions.batches),
        ("symmetry", |reductions| &mut reductions.symmetry),
        ("tables", |reductions| &mut reductions.tables),
    ];
    /// The names of the reductions that leave out choices of single states.
    pub const OF_STATES: [&'static str; 3] = search::system::PARTIAL_REDUCTIONS;

    /// Returns the names of the reductions, in the order in which they are applied.
    pub fn names() -> impl Iterator<Item = &'static str> {
        Reductions::SWITCHES.into_iter().map(|(name, _)| name)
    }

    /// Returns whether the reduction with this name is switched on.
    fn has(mut self, name: &str) -> bool {
        Reductions::SWITCHES.into_iter().any(|(other, switch)| other == name && *switch(&mut self))
    }

    /// Returns only the reduction with this name, or `None` if there is no such reduction.
    pub fn only(name: &str) -> Option<Reductions> {
        let (_, switch) = Reductions::SWITCHES.into_iter().find(|(other, _)| *other == name)?;
        let mut only = Reductions::NONE;
        *switch(&mut only) = true;
        Some(only)
    }

    /// Returns those of the reductions that support all features of a program.
    pub fn possible(mut self, program: &Program) -> Reductions {
        for (name, switch) in Reductions::SWITCHES {
            *switch(&mut self) &= SUPPORT.iter().all(|&(own, supports)| own != name || program.is_within(supports));
        }
        self
    }

    /// Returns the selections that are switched on.
    pub fn selections(self) -> impl Iterator<Item = (&'static str, Selection)> {
        SELECTIONS.into_iter().filter(move |(name, _)| self.has(name))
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
        let names: Vec<&str> =
            Reductions::SWITCHES.into_iter().filter(|(_, switch)| *switch(&mut on)).map(|(name, _)| name).collect();
        f.write_str(if names.is_empty() { "none" } else { "" })?;
        f.write_str(&names.join(","))
    }
}

/// What the tests of several reductions use.
#[cfg(test)]
pub(crate) mod testing {
    use dedalus::program::{Program, resolve};
    use dedalus::source::SourceMap;
    use dedalus::syntax::parser;

    /// Returns the program with this text.
    pub fn program(text: &str) -> Program {
        let mut sources = SourceMap::new();
        let file = sources.add("test.ded", text);
        let (tree, _) = parser::parse(&sources, file);
        let (program, diagnostics) = resolve::resolve(&sources, &[tree], &resolve::Options::default());
        program.unwrap_or_else(|| panic!("{text}\n{diagnostics:?}"))
    }
}
