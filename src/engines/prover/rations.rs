//! How much work everything gets: an attempt, each rule within it, and each query.
//!
//! Nothing here can make a proof wrong, but proofs depend on these amounts, so run `make survey`
//! after a change. The [schedule](crate::schedule) hands them out in this order:
//!
//! | Goals | Rules, in order | Paid from |
//! |---|---|---|
//! | properties, lemmas | those that have no place below | `work` |
//! | lemmas about states | induction, on all threads | `route` |
//! | `never`, lemmas | induction, run axioms | `work` |
//! | with lemmas about states or a stated outcome, all others | quiescence | `route` |
//! | `finally` | commuting updates, quiescence, run axioms | each its own |
//! | confluence | catch-up, commuting updates, quiescence | each its own |
//! | whatever is open | guessed lemmas, then the last three rows again | `work` |
//! | whatever is still open | the first obligation that fails | [`SIDE_TASK`] |
//! | confluence, for a certificate | catch-up instead of polarity | [`REPLACEMENT_WORK`] |
//!
//! On the route, an attempt with guesses drafts the missing lemmas, and any other the routine ones.
//! Guesses there get shares of what is left of [`ProofLimits::route_total`].
//!
//! The [`ProofLimits`] of an attempt are fixed. Only [`ProofLimits::route_total`] counts all work
//! on the route, and [`ProofLimits::total`] all other work. Off the route, no [`Share`] depends on
//! these two, so they cut an attempt short without changing its course.

use semantics::mechanism::Mechanisms;
use smt::instantiation::QueryLimits;

/// The limits and options of an *attempt*, which is one call of [`crate::prove`].
///
/// Work is counted instead of timed, so that results are deterministic. About two million units
/// take a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProofLimits {
    /// The maximum work for all rules and goals together, apart from the route. Explaining
    /// failures can take [`Self::EXPLANATION`] more.
    pub total: u64,
    /// The maximum work for the route as a whole.
    pub route_total: u64,
    /// The maximum general work, which does not count the next two.
    pub work: u64,
    /// The maximum work for proofs from updates that commute.
    pub commuting: u64,
    /// The maximum work for each proof that the state settles and a goal holds at rest.
    pub quiescence: u64,
    /// The maximum work for one query about a goal. Other queries get a fraction of it.
    pub query: u64,
    /// The maximum work for one query about something that the user wrote for the route: a lemma, a
    /// stated outcome or a rank. With 0, the route is not taken.
    pub route: u64,
    /// Whether to guess lemmas and invariants.
    pub guesses: bool,
    /// Whether no attempt follows, so that this one must explain what it leaves open.
    pub is_last: bool,
    /// Whether to leave out claims that simulated runs refute. Tests turn this off, so that the
    /// solver sees false claims.
    pub simulates: bool,
    /// Whether to find out exactly what each proof rests on, and to write its certificate.
    pub certifies: bool,
    /// Whether to spend extra work on replacing temporal polarity by queries, which a solver can
    /// check again. This work does not count toward any of the limits above.
    pub prefers_queries: bool,
    /// Whether proofs may assume that the nodes exist which the protocol names. The solver often
    /// uses this although it could do without.
    pub assumes_nodes: bool,
    /// The proof rules and templates that are switched on.
    pub mechanisms: Mechanisms,
    /// A side condition that a test leaves out, to show that it is needed.
    /// Release builds ignore this.
    pub skipped_obligation: Option<&'static str>,
}

impl ProofLimits {
    /// The [total](Self::total) that all attempts of `prove` share, unless `--effort` scales it.
    pub const DEFAULT_TOTAL: u64 = 40_000_000;

    /// The same for [`Self::route_total`].
    pub const DEFAULT_ROUTE_TOTAL: u64 = 100_000_000;

    /// The work beyond the [total](Self::total) that is reserved for explaining failures.
    pub const EXPLANATION: u64 = 8_000_000;

    /// The limits for a first attempt of `prove`.
    pub const FIRST: ProofLimits = ProofLimits {
        total: u64::MAX,
        route_total: u64::MAX,
        work: 5_000_000,
        commuting: 10_000_000,
        quiescence: 10_000_000,
        is_last: false,
        query: 2_000_000,
        route: 15_000_000,
        guesses: false,
        simulates: true,
        certifies: true,
        prefers_queries: false,
        assumes_nodes: true,
        mechanisms: Mechanisms::ALL,
        skipped_obligation: None,
    };

    /// The limits for the only attempt of `prove --no-guess`.
    pub const WRITTEN: ProofLimits = ProofLimits {
        work: 24_000_000,
        commuting: 15_000_000,
        quiescence: 30_000_000,
        query: 24_000_000,
        is_last: true,
        ..Self::FIRST
    };

    /// The limits for the last attempt of `prove`.
    pub const LAST: ProofLimits = ProofLimits {
        work: 100_000_000,
        commuting: 60_000_000,
        quiescence: 100_000_000,
        is_last: true,
        query: 24_000_000,
        guesses: true,
        ..Self::FIRST
    };

    /// The limits for proving with queries what temporal polarity says without any. They allow one
    /// quick pass of catch-up.
    pub const FOR_CERTIFICATE: ProofLimits = ProofLimits {
        work: 1_500_000,
        commuting: 0,
        quiescence: 0,
        route: 0,
        simulates: false,
        ..Self::FIRST
    };

    /// Scales these limits down for an attempt that may save a search, or generalize its answer,
    /// and is worth this much work.
    #[must_use]
    pub fn beside_search(self, work: u64) -> ProofLimits {
        let work = work.clamp(MIN_WORK, self.work);
        let limits = ProofLimits { work, route: 0, ..Self::FIRST };
        if self.guesses {
            // Nobody asks for a certificate (a saved proof).
            ProofLimits {
                query: self.query.min(16 * work),
                commuting: work,
                quiescence: work,
                guesses: true,
                certifies: false,
                ..limits
            }
        } else {
            // The simulations alone would take longer than most of these proofs.
            ProofLimits {
                query: 2 * work,
                commuting: work.max(MIN_COMMUTING_WORK),
                quiescence: 0,
                simulates: false,
                assumes_nodes: false,
                ..limits
            }
        }
    }

    /// Whether the user sees the failures of this attempt, if only while the next one is working.
    /// That is so in `prove`, but not when a proof is tried in place of a search.
    pub(crate) fn shows_failures(&self) -> bool {
        self.simulates && self.certifies
    }
}

/// The least work for an attempt beside a search, however small that is.
const MIN_WORK: u64 = 100_000;

/// The least work that a short attempt gives to the proof rule of commuting updates. It can be
/// generous, because the rule notices quickly if updates do not commute.
const MIN_COMMUTING_WORK: u64 = 4_000_000;

/// The work for an ordinary query about one step.
pub(crate) const STEP_QUERY: u64 = 3_000_000;

/// The work for a lemma about states outside the route, or for explaining a failure.
pub(crate) const SIDE_TASK: u64 = 2 * STEP_QUERY;

/// The work for making one counterexample small.
pub(crate) const SMALL_MODEL: u64 = STEP_QUERY / 2;

/// The maximum cost of an axiom instance in a query about a goal.
pub(crate) const MAX_COST_FOR_GOAL: u32 = 90;

/// The maximum cost of an axiom instance in a query about a guess.
pub(crate) const MAX_COST_FOR_GUESS: u32 = 60;

/// The work that is enough for most queries about steps.
pub(crate) const QUICK_WORK: u64 = 200_000;

/// The work for such a query if it looks only at the instances near its goal.
pub(crate) const NEARBY_WORK: u64 = STEP_QUERY / 4;

/// The work after which the proof of one obligation makes no more routine guesses.
pub(crate) const ROUTINE_GUESSES: u64 = 2 * STEP_QUERY;

/// The work for such a query about a goal or a lemma of the user, which nothing else can replace.
pub(crate) const MAX_WORK_FOR_GOAL: u64 = 5 * STEP_QUERY;

/// The same for one case of a step, if the query is about a guess.
pub(crate) const MAX_WORK_FOR_CASE: u64 = 3 * STEP_QUERY;

/// The work for [`crate::explain`], which only adds detail to an answer that is already known.
pub(crate) const EXPLANATION_WORK: u64 = 3_000_000;

/// The work for replacing temporal polarity by queries throughout one proof.
pub(crate) const REPLACEMENT_WORK: u64 = 8_000_000;

/// The limits of a rule that only checks a certificate, and so asks no query.
pub(crate) const NO_WORK: QueryLimits = QueryLimits { work: 0, max_cost: None };

/// The limits for a query of catch-up, and for all queries together.
#[derive(Clone, Copy)]
pub(crate) struct Pass {
    pub query: u64,
    pub max_cost: u32,
    pub work: u64,
    /// Whether queries may assume the routine invariants, which take a simulation to find.
    pub assumes_routine: bool,
    /// Whether claims upstream of the goals are tried before any proof asks for them.
    pub starts_upstream: bool,
}

/// The first pass, which suffices because most obligations are either easy or false.
pub(crate) const QUICK: Pass = Pass {
    query: 800_000,
    max_cost: 250,
    work: 3_000_000,
    assumes_routine: false,
    starts_upstream: true,
};

/// The pass for the claims that commuting updates have left open too.
pub(crate) const THOROUGH: Pass = Pass {
    query: 8_000_000,
    max_cost: 400,
    work: 20_000_000,
    assumes_routine: true,
    starts_upstream: false,
};

impl Pass {
    /// Returns the work for all of its queries in an attempt with these limits.
    pub(crate) fn work_within(self, limits: ProofLimits) -> u64 {
        self.work.min(2 * limits.work)
    }

    /// Returns the limits for a query that gets a share of [`Self::query`].
    pub(crate) fn effort(self, share: Share, limits: ProofLimits) -> QueryLimits {
        QueryLimits { work: share.of(self.query).min(limits.query), max_cost: Some(self.max_cost) }
    }
}

/// The fraction 1/n.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Share(u64);

impl Share {
    pub(crate) fn of(self, work: u64) -> u64 {
        work / self.0
    }
}

macro_rules! shares {
    ($($(#[$doc:meta])* $name:ident = 1 / $divisor:literal,)*) => {
        $($(#[$doc])* pub(crate) const $name: Share = Share($divisor);)*
    };
}

shares! {
    /// The whole.
    ALL = 1 / 1,

    // Of the work for one query on the route.

    /// An obligation without which the proof may still succeed, such as a measure that is not
    /// written.
    FIRST_TRY = 1 / 3,
    /// Any other query about something that the user has not written, such as a routine invariant.
    ROUTINE_QUERY = 1 / 12,
    /// All other rules together, after the route to a stated outcome has failed.
    AFTER_ROUTE = 1 / 5,

    // Of the work that is left for the route.

    /// The guesses from the solver's counterexamples alone, before there is a draft.
    BEFORE_DRAFT = 1 / 6,
    /// The draft of an invariant from damaged states.
    DRAFT = 1 / 2,
    /// The part of that in which it samples reachable states.
    DRAFT_SAMPLES = 1 / 8,
    /// The guesses that may repair the lemmas which have failed, for all of them together.
    REPAIR_GUESSES = 1 / 2,
    /// The queries on which the solver has given up, if nothing else has failed.
    STUCK_QUERIES = 1 / 2,
    /// What the guesses for a goal leave, so that a failed proof can still confirm some of them.
    DRAFT_RESERVE = 1 / 8,

    // Of the work for one query, for `never` and lemmas from the axioms about runs.

    /// The first of two passes, if no guesses follow.
    STATED_FIRST = 1 / 6,
    /// The only pass before the guesses, and the one after the easy guesses.
    STATED_BEFORE_GUESSES = 1 / 64,
    /// The first pass instead, if the program has lemmas.
    WRITTEN_BEFORE_GUESSES = 1 / 32,
    /// A pass once written lemmas or a round of guesses may help.
    STATED_WITH_LEMMAS = 1 / 8,
    /// A pass after each promising guess that is proved.
    STATED_AFTER_GUESS = 1 / 16,
    /// Each guess in the first round.
    EASY_GUESS = 1 / 256,
    /// Each promising guess in the second round.
    PROMISING_GUESS = 1 / 32,
    /// The same in the third round.
    HARD_GUESS = 1 / 6,

    // Of the work for one query, for goals about fair runs from the same axioms.

    /// A `converge` of state that is updated in place.
    MUTABLE_CONVERGENCE = 1 / 16,
    /// The claim that facts reach all replicas.
    SPREADING = 1 / 6,

    // Of the work for one query of catch-up.

    /// A claim about a table, half of which are false.
    TABLE_CLAIM = 1 / 4,

    // Of the general work.

    /// Guessing invariants for a lemma, of the work that is left.
    GUESSES_FOR_LEMMA = 1 / 2,
    /// The same for a property.
    GUESSES_FOR_GOAL = 1 / 3,
    /// Simulating the runs that discard guesses.
    SAMPLED_RUNS = 1 / 4,
    /// The same for states, of the largest limit.
    SAMPLED_STATES = 1 / 8,
    /// The part of those states that is enough to test written lemmas and routine invariants.
    SAMPLED_WITHOUT_GUESSES = 1 / 3,

    // Of the work that is left for commuting updates.

    /// The short first try of the plan for growth.
    GROWTH_FIRST = 1 / 10,
    /// What the other plans must leave for that plan.
    GROWTH_RESERVE = 1 / 4,
    /// An output that depends on counting.
    COUNTING_OUTPUT = 1 / 16,
    /// The guesses for each obligation.
    COMMUTING_GUESSES = 1 / 3,
    /// The part of those guesses that any but the most promising plans get.
    UNLIKELY_PLAN = 1 / 3,
    /// The part that the obligation about idle steps gets.
    IDLE_GUESSES = 1 / 6,

    // Of the work for quiescence.

    /// The short first try, if nodes work in the background.
    QUIESCENCE_FIRST = 1 / 6,
    /// The try that guesses about the history of operations.
    QUIESCENCE_WITH_HISTORY = 1 / 2,
    /// The guesses for one measure, of the work of the current try.
    MEASURE_GUESSES = 1 / 8,
    /// The same for the first try to show that an output has no extra fact.
    EXTRA_FACT_GUESSES = 1 / 2,
    /// The same for showing that late steps leave a view alone.
    STEADY_GUESSES = 1 / 8,
    /// The same for the agreement of replicas, if the goal does not ask for it.
    AGREEMENT_GUESSES = 1 / 16,
    /// The same for a `converge` after that agreement has failed.
    DISAGREEMENT_GUESSES = 1 / 32,

    // Of the work for an ordinary query about one step.

    /// Repeating a proof without a guess that it has used.
    WITHOUT_GUESS = 1 / 5,
    /// Looking for a counterexample with few values.
    SMALL_STATE = 1 / 6,
}
