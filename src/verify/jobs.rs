//! All jobs, and the table that gives each its share of the work.
//!
//! To add a job, write a file in `jobs/` with a type that implements `Job` and a constant [`Kind`],
//! and add its module and its rows here. A job never decides a verdict: it returns evidence, whose
//! runs the scheduler replays and whose proofs it examines.

mod other_instances;
mod random_runs;
mod run_axioms;
mod searches;
mod theorem;

use crate::plan::Share::{Last, Lead, Once, Retried, Steady};
use crate::plan::{Kind, Method, Plan, Share, Until};
use crate::task::{Detail, Options};
pub use other_instances::SMALL;
use other_instances::{RANDOM_INSTANCES, SMALL_INSTANCES, TINY_INSTANCES};
use random_runs::RANDOM_RUNS;
use run_axioms::{GUESSED_LEMMAS, PROOF, RUN_AXIOMS};
use searches::{REFERENCE_SEARCH, RELAXED_SEARCH, SEARCH};
use theorem::THEOREM;

const K: usize = 1 << 10;
const M: usize = 1 << 20;

/// The work of a job that has limits of its own.
const ITS_OWN: usize = 0;

/// All plans end with these rows. The other searches rarely win, but then by orders of magnitude.
macro_rules! with_searches {
    ($($row:expr,)*) => {
        &[
            $($row,)*
            (RELAXED_SEARCH, Retried { from: 16 * K, percent: 50 }),
            (REFERENCE_SEARCH, Retried { from: 128 * K, percent: 3 }),
            (SEARCH, Lead),
        ]
    };
}

const CHECK: &[(Kind, Share)] = with_searches![
    (THEOREM, Once { at: 0, work: ITS_OWN }),
    (THEOREM, Last { percent: 0, at_least: ITS_OWN }),
    // A unit of these runs is much cheaper than a transition, and most bugs that they find at all
    // are found at once.
    (RANDOM_RUNS, Steady { from: 6 * K, to: 32 * K, percent: 240 }),
    (RANDOM_RUNS, Steady { from: 32 * K, to: usize::MAX, percent: 120 }),
    // By now the search has taken seconds, so a bug that it has not found is far from the start.
    (RANDOM_RUNS, Steady { from: 2 * M, to: 16 * M, percent: 360 }),
    (RANDOM_RUNS, Last { percent: 0, at_least: 256 * K }),
    (PROOF, Retried { from: 128 * K, percent: 100 }),
    (PROOF, Last { percent: 100, at_least: 2 * M }),
    (GUESSED_LEMMAS, Last { percent: 100, at_least: 400 * K }),
];

/// Random runs cannot end a search for all models, so they matter only after a limit. A few early
/// ones serve an interrupt.
const EXPLORE: &[(Kind, Share)] = with_searches![
    (RANDOM_RUNS, Once { at: 256 * K, work: 16 * K }),
    (RANDOM_RUNS, Last { percent: 120, at_least: 256 * K }),
];

/// Most wrong programs have a counterexample among their first states, so even the proofs wait for
/// the first tick.
const PROVE: &[(Kind, Share)] = with_searches![
    (THEOREM, Once { at: 0, work: ITS_OWN }),
    (RANDOM_RUNS, Once { at: 8 * K, work: 256 * K }),
    (TINY_INSTANCES, Once { at: 8 * K, work: 48 * K }),
    (RUN_AXIOMS, Once { at: 8 * K, work: ITS_OWN }),
    (RANDOM_RUNS, Steady { from: 8 * K, to: usize::MAX, percent: 120 }),
    (RANDOM_INSTANCES, Once { at: 128 * K, work: 512 * K }),
    (GUESSED_LEMMAS, Once { at: 128 * K, work: ITS_OWN }),
    (RANDOM_INSTANCES, Last { percent: 0, at_least: 4 * M }),
    (SMALL_INSTANCES, Last { percent: 0, at_least: 4 * M }),
];

impl Plan {
    /// The plan of `check` and `test`.
    pub const CHECK: Plan = Plan {
        shares: CHECK,
        max_method: Method::Proof,
        until: Until::Violated,
        generalizes: true,
        cross_examines: true,
        search: Options::DEFAULT,
    };

    /// The plan of `explore`, which lists all ultimate models.
    pub const EXPLORE: Plan = Plan {
        shares: EXPLORE,
        until: Until::AllContested,
        search: Options { detail: Detail::Models, ..Options::DEFAULT },
        ..Plan::CHECK
    };

    /// The plan of `prove`.
    pub const PROVE: Plan = Plan { shares: PROVE, until: Until::Refuted, ..Plan::CHECK };

    /// The plan of `prove --recheck`, for the claims of a certificate that need no query.
    pub const RECHECK: Plan = Plan {
        shares: with_searches![
            (THEOREM, Once { at: 0, work: ITS_OWN }),
            (PROOF, Once { at: 0, work: M }),
            (RANDOM_RUNS, Once { at: 8 * K, work: 256 * K }),
            (RANDOM_RUNS, Steady { from: 8 * K, to: usize::MAX, percent: 120 }),
        ],
        ..Plan::PROVE
    };
}
