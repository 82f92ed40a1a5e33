//! All jobs, and the plans that give each its share of the work ([`crate::plan`]).
//!
//! To add a job, write a file in `jobs/` with a type that implements `Job` and a constant
//! [`JobKind`], and add its module and its rows here. A job never decides a verdict: it returns
//! evidence, whose runs the scheduler replays and whose proofs it audits.

mod key_search;
mod lead_search;
pub mod one_run;
mod other_instances;
mod proofs;
mod relaxed_search;
mod repeating_search;
mod simulation;
mod theorem;

use crate::effort::{Effort, INSTANCE_WORK};
use crate::plan::WorkShare::{Last, Lead, Once, Retried, Steady};
use crate::plan::{JobKind, JobMethod, Plan, StopCondition, WorkShare};
use crate::task::{ExhaustiveOptions, OutcomeDetail};
use key_search::KEY_SEARCH;
pub use key_search::parts::PartRequest;
use lead_search::LEAD_SEARCH;
use one_run::ONE_RUN;
pub use other_instances::errors::failing_instance;
pub use other_instances::refute_on_instance;
use other_instances::{RANDOM_INSTANCES, TINY_INSTANCES};
use proofs::{PROOF_FOR_CERTIFICATE, PROOF_WITH_GUESSES, SHORT_PROOF, WRITTEN_PROOF};
use relaxed_search::RELAXED_SEARCH;
use repeating_search::REPEATING_SEARCH;
use simulation::SIMULATION;
pub use simulation::batches::BatchRequest;
use simulation::batches::SIMULATION_BATCHES;
use theorem::THEOREM;

// Times and amounts of work are numbers of transitions, written with these factors.
const K: usize = 1 << 10;
const M: usize = 1 << 20;

/// Placeholder: this job sets its own budget.
const OWN_BUDGET: usize = 0;

/// Appends the rows with which all plans end. The *lead search* is the main exhaustive search, and
/// the others race it on the same task. When they beat it, it is often by orders of magnitude.
macro_rules! with_searches {
    ($($row:expr,)*) => {
        &[
            $($row,)*
            (KEY_SEARCH, Retried { from: 8 * K, percent: 400 }),
            (REPEATING_SEARCH, Steady { from: 64 * K, to: usize::MAX, percent: 25 }),
            (RELAXED_SEARCH, Once { at: 16 * K, work: 8 * K }),
            (RELAXED_SEARCH, Steady { from: 16 * K, to: 512 * K, percent: 40 }),
            // A relaxed program that has had no counterexample for so long probably has none.
            (RELAXED_SEARCH, Steady { from: 512 * K, to: usize::MAX, percent: 80 }),
            (LEAD_SEARCH, Lead),
        ]
    };
}

const CHECK: &[(JobKind, WorkShare)] = with_searches![
    (THEOREM, Once { at: 0, work: OWN_BUDGET }),
    (THEOREM, Last { percent: 0, at_least: OWN_BUDGET }),
    // A unit of simulation is much cheaper than a transition of the search. Its share starts high,
    // because most bugs that it finds at all show up in the first runs.
    (SIMULATION, Steady { from: 6 * K, to: 32 * K, percent: 240 }),
    (SIMULATION, Steady { from: 32 * K, to: 256 * K, percent: 120 }),
    // By now the search has taken a while, so a bug that it has not found is far from the start.
    (SIMULATION, Steady { from: 256 * K, to: M, percent: 720 }),
    (SIMULATION, Steady { from: M, to: 8 * M, percent: 480 }),
    // The first batches are paid for when the clock has about doubled again.
    (SIMULATION_BATCHES, Steady { from: 2 * M, to: usize::MAX, percent: 240 }),
    (SIMULATION, Last { percent: 0, at_least: 256 * K }),
    (SHORT_PROOF, Retried { from: 128 * K, percent: 200 }),
    (SHORT_PROOF, Last { percent: 100, at_least: 2 * M }),
    (PROOF_WITH_GUESSES, Retried { from: 1280 * K, percent: 30 }),
    (PROOF_WITH_GUESSES, Last { percent: 100, at_least: 400 * K }),
    (ONE_RUN, Retried { from: 8 * K, percent: 25 }),
    (ONE_RUN, Last { percent: 25, at_least: 32 * K }),
];

/// Simulation cannot list all models, so it matters only if the search reaches a limit. The few
/// early runs leave something to report if the user interrupts the search.
const EXPLORE: &[(JobKind, WorkShare)] = with_searches![
    (SIMULATION, Once { at: 256 * K, work: 16 * K }),
    (SIMULATION, Last { percent: 120, at_least: 256 * K }),
];

/// Most wrong programs have a counterexample among their first states, so even the proofs wait for
/// the first tick, at which the lead search pauses after `8 * K` transitions. Other instances then
/// get a short turn, since most first drafts lack an assumption.
const PROVE: &[(JobKind, WorkShare)] = with_searches![
    (PROOF_FOR_CERTIFICATE, Once { at: 0, work: OWN_BUDGET }),
    (THEOREM, Once { at: 0, work: OWN_BUDGET }),
    (SIMULATION, Once { at: 8 * K, work: 256 * K }),
    (TINY_INSTANCES, Once { at: 8 * K, work: 48 * K }),
    (RANDOM_INSTANCES, Once { at: 8 * K, work: 128 * K }),
    (SHORT_PROOF, Once { at: 8 * K, work: OWN_BUDGET }),
    (SIMULATION, Steady { from: 8 * K, to: usize::MAX, percent: 120 }),
    (RANDOM_INSTANCES, Once { at: 128 * K, work: 384 * K }),
    (PROOF_WITH_GUESSES, Once { at: 128 * K, work: OWN_BUDGET }),
    (RANDOM_INSTANCES, Last { percent: 0, at_least: INSTANCE_WORK - (48 + 128 + 384) * K }),
];

/// A user who works on lemmas wants an answer within seconds, so this leaves out the long jobs.
const PROVE_WRITTEN: &[(JobKind, WorkShare)] = with_searches![
    (PROOF_FOR_CERTIFICATE, Once { at: 0, work: OWN_BUDGET }),
    (THEOREM, Once { at: 0, work: OWN_BUDGET }),
    (SIMULATION, Once { at: 8 * K, work: 256 * K }),
    (TINY_INSTANCES, Once { at: 8 * K, work: 48 * K }),
    (RANDOM_INSTANCES, Once { at: 8 * K, work: 128 * K }),
    (WRITTEN_PROOF, Once { at: 8 * K, work: OWN_BUDGET }),
];

impl Plan {
    /// The plan of `check` and `test`.
    pub const CHECK: Plan = Plan {
        shares: CHECK,
        max_method: JobMethod::Proof,
        until: StopCondition::Violated,
        generalizes: true,
        audits_proofs: true,
        wants_certificate: false,
        effort: Effort(1.0),
        search: ExhaustiveOptions::DEFAULT,
    };

    /// The plan of `explore`, which lists all ultimate models.
    pub const EXPLORE: Plan = Plan {
        shares: EXPLORE,
        until: StopCondition::AllContested,
        search: ExhaustiveOptions { detail: OutcomeDetail::Models, ..ExhaustiveOptions::DEFAULT },
        ..Plan::CHECK
    };

    /// The plan of `prove`.
    pub const PROVE: Plan = Plan { shares: PROVE, until: StopCondition::Refuted, ..Plan::CHECK };

    /// The plan of `prove --no-guess`.
    pub const PROVE_WRITTEN: Plan = Plan { shares: PROVE_WRITTEN, ..Plan::PROVE };

    /// The plan of `prove --recheck`, for the claims of a certificate that need no query.
    pub const RECHECK: Plan = Plan {
        shares: with_searches![
            (THEOREM, Once { at: 0, work: OWN_BUDGET }),
            (SHORT_PROOF, Once { at: 0, work: M }),
            (SIMULATION, Once { at: 8 * K, work: 256 * K }),
            (SIMULATION, Steady { from: 8 * K, to: usize::MAX, percent: 120 }),
        ],
        ..Plan::PROVE
    };
}
