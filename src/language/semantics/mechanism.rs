//! The names by which `--without` switches off a job, a simplification, a reduction or a proof
//! rule.
//!
//! Doing without a mechanism can cost an answer, but never changes one. Each has a row in
//! `benchmarks/survey` that needs it, which shows that it earns its place.

use serde::{Deserialize, Serialize};

macro_rules! mechanisms {
    ($($(#[$doc:meta])* $variant:ident = $name:literal,)*) => {
        /// One way to get an answer, or to get it sooner.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Mechanism {
            $($(#[$doc])* $variant,)*
        }

        impl Mechanism {
            /// All mechanisms.
            pub const ALL: &[Mechanism] = &[$(Mechanism::$variant,)*];

            /// Returns its name after `--without`.
            pub fn name(self) -> &'static str {
                match self {
                    $(Mechanism::$variant => $name,)*
                }
            }
        }
    };
}

mechanisms! {
    // The jobs of the scheduler, in `verify::jobs`.
    /// The exhaustive search that leads the others.
    Search = "search",
    /// Confluence from the form of the rules.
    Theorem = "theorem",
    /// Random runs, also those that a long search takes in batches.
    RandomRuns = "random-runs",
    /// One run of a confluent instance, for the goals that depend only on its outcome.
    OneRun = "one-run",
    /// A search for each key.
    IndependentKeys = "independent-keys",
    /// A search for invariants in which messages repeat.
    LastingMessages = "lasting-messages",
    /// A search without the restrictions of the network.
    RelaxedSearch = "relaxed-search",
    /// The first attempt of `prove`.
    ShortProof = "short-proof",
    /// The attempt of `prove --no-guess`.
    WrittenLemmas = "written-lemmas",
    /// An attempt that guesses lemmas.
    GuessedLemmas = "guessed-lemmas",
    /// Counterexamples with one or two nodes of each role.
    TinyInstances = "tiny-instances",
    /// Counterexamples on random instances.
    RandomInstances = "random-instances",

    // The simplifications of a task, in `verify::simplify`.
    /// Drops the rules on which no invariant depends.
    Slicing = "slicing",
    /// Drops the faults that an invariant cannot tell from delays.
    NeededFaults = "needed-faults",
    /// Gives safety and liveness a search each.
    SeparateInvariants = "separate-invariants",
    /// Drops the history that no liveness property reads.
    UnreadHistory = "unread-history",
    /// Forgets the stored facts that no rule can read again.
    ExpiredFacts = "expired-facts",
    /// Postpones the messages that no rule can read yet.
    PrematureMessages = "premature-messages",

    // The reductions, in `explorer::reduction`.
    /// The searches on tables of local steps, on which all other reductions build.
    Tables = "tables",
    /// Lipton's reduction.
    SilentSteps = "silent-steps",
    /// Skips a state if another can do all that it can.
    Covering = "covering",
    /// Karp–Miller acceleration.
    Acceleration = "acceleration",
    /// Skips a snapshot if another shows every violation that it does.
    Subsumption = "subsumption",
    /// Drops messages without any future effect.
    DeadMessages = "dead-messages",
    /// Keeps an old heartbeat from arriving after a newer one on an ordered channel.
    SupersededMessages = "superseded-messages",
    /// Identifies states that differ only in names.
    Symmetry = "symmetry",
    /// Partial-order reduction among nodes.
    PersistentSets = "persistent-sets",
    /// Partial-order reduction among the deliveries to one node.
    EagerSteps = "eager-steps",
    /// Eager steps for ordered messages to a node that has not been seen to send.
    Listeners = "listeners",
    /// Adds stored messages one by one instead of in every batch.
    Staging = "staging",
    /// Delivers monotonic messages at once. It builds on staging.
    EarlyFacts = "early-facts",

    // The proof rules and the templates for their lemmas, in `prover::rules` and `prover::guess`.
    /// Follows causes back through a whole run.
    RunAxioms = "run-axioms",
    /// Proves a `never` property or a lemma as an inductive invariant.
    Induction = "induction",
    /// Proves that each fair run derives what any other does.
    CatchUp = "catch-up",
    /// Proves agreement from updates that commute.
    CommutingUpdates = "commuting-updates",
    /// Proves that the state settles, and that a goal holds at rest.
    Quiescence = "quiescence",
    /// Proposes routine invariants, such as bounds on clocks.
    StateTemplates = "state-templates",
    /// Proposes invariants that relate a state to its past.
    HistoryTemplates = "history-templates",
}

impl Mechanism {
    /// Returns the mechanism with this name, if there is one.
    pub fn named(name: &str) -> Option<Mechanism> {
        Mechanism::ALL.iter().copied().find(|mechanism| mechanism.name() == name)
    }
}

/// The mechanisms that are switched on.
///
/// ```
/// use semantics::mechanism::{Mechanism, Mechanisms};
///
/// let enabled = Mechanisms::ALL.without(Mechanism::Symmetry);
/// assert!(enabled.contains(Mechanism::Staging) && !enabled.contains(Mechanism::Symmetry));
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Mechanisms(u64);

impl Mechanisms {
    /// Every mechanism.
    pub const ALL: Mechanisms = Mechanisms((1 << Mechanism::ALL.len()) - 1);

    /// Switches a mechanism off.
    #[must_use]
    pub const fn without(self, mechanism: Mechanism) -> Mechanisms {
        Mechanisms(self.0 & !(1 << mechanism as u32))
    }

    /// Returns whether a mechanism is on.
    #[inline]
    pub const fn contains(self, mechanism: Mechanism) -> bool {
        self.0 & (1 << mechanism as u32) != 0
    }
}
