//! Checks the route on random programs with recursive views, lemmas and stated outcomes. No
//! simulation keeps a false lemma from the solver.

use super::{compare, is_refuted, limits, omitted_obligation};
use prover::ProofLimits;
use prover::theory::RUNS;
use support::campaign::{Tally, each_seed};
use support::generators::outcomes;
use support::seeds;
use verify::Goal;

/// The work for one query on the route. The other rules get almost none.
const ROUTE_WORK: u64 = 400_000;

fn check(seed: u64, tally: &mut Tally) -> Result<(), String> {
    let Some(sample) = outcomes::sample(seed) else {
        tally.count("invalid");
        return Ok(());
    };
    let limits = ProofLimits {
        route: ROUTE_WORK,
        total: ROUTE_WORK / 4,
        skipped_obligation: omitted_obligation(),
        ..limits(ROUTE_WORK / 4)
    };
    let kinds = compare(&sample, RUNS, limits)?;
    tally.count_if(kinds.contains(&"programs with a proof"), "with some proof");
    tally.count_if(kinds.contains(&"confluence"), "with a proof of confluence");
    tally.count_if(kinds.contains(&"the state settles"), "with a proof at rest");

    let mut goals = sample.properties.iter().map(|&index| Goal::Property(index));
    let is_false = goals.any(|goal| is_refuted(&sample.program, &sample.analysis, goal));
    tally.count_if(is_false, "with a goal that fails on its own instance");
    Ok(())
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_search_refutes_what_is_proved_on_the_route() {
    let tally = each_seed(seeds::size(30, 300), check);
    tally.share("with a proof at rest").at_least(1, 20);
    tally.share("with a goal that fails on its own instance").at_least(1, 5);
}
