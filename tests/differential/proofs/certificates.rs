//! Compares the proofs that are made for a certificate with the ordinary ones, and with what the
//! check of that certificate makes of them.

use super::{limits, parallel_seeds, task};
use classifier::proof_rule::ProofRule;
use prover::theory::RUNS;
use prover::{ProofLimits, certificate, prove};
use rayon::prelude::*;
use semantics::budget::Budget;
use support::generators::guarded;
use support::generators::proof_samples::Sample;
use support::seeds;

/// Returns whether queries have replaced all uses of temporal polarity in a proof that had some.
fn replaces_polarity(seed: u64) -> bool {
    let Some(sample) = Sample::read(guarded::program(seed).text(), Default::default()) else {
        return false;
    };
    let task = task(&sample, RUNS);
    let budget = Budget::default();
    let plain = ProofLimits { commuting: 0, quiescence: 0, ..limits(100_000) };
    let ordinary = prove(task, plain, &budget);
    let Some(before) = ordinary.status_of(None).and_then(|status| status.proof()) else {
        return false;
    };

    let context = format!("seed {seed}\n{}", sample.text);
    let certified = prove(task, ProofLimits { prefers_queries: true, ..plain }, &budget);
    let after = certified.status_of(None).and_then(|status| status.proof()).expect(&context);
    assert!(after.assumptions.is_subset(&before.assumptions), "{context}");

    // This also fails if a new proof depends on itself.
    let contents = certificate::read(task, &certified.certificate, &budget).expect(&context);
    let checked = &contents.proofs[&None];
    assert_eq!(
        (&checked.assumptions, checked.rules),
        (&after.assumptions, after.rules),
        "{context}"
    );

    before.rules.contains(ProofRule::TemporalPolarity)
        && !after.rules.contains(ProofRule::TemporalPolarity)
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn asking_for_queries_never_loses_or_weakens_a_proof() {
    let results: Vec<bool> = parallel_seeds(seeds::size(24, 150)).map(replaces_polarity).collect();
    let replaced = results.iter().filter(|&&is_replaced| is_replaced).count();
    println!("{replaced} of {} proofs lose their last use of polarity", results.len());
    seeds::share("replaced", replaced as u64, results.len() as u64).at_least(1, 12);
}
