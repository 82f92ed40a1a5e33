//! Tests theorems, commands and reductions on random programs in plain Dedalus, against the
//! reference search. `mixed.rs` and `answer_sets.rs` test that search itself.
//!
//! The tests of [`campaign`] print how often each case occurred, and fail if the random programs
//! test too little.

mod answers;
mod confluence_proofs;
mod coordination;
mod datalog_models;
mod equivalence;
mod fifo;
mod flow;
mod instances;
mod lattices;
mod parallel_searches;
mod polarity;
mod reclamation;
mod reductions;
mod resending;
mod restricted;
mod spelling;
mod unknowns;

use classifier::polarity::PolarityBug;
use classifier::{Class, Dependencies, classify};
use dedalus::program::{LocatedFact, Program};
use rayon::prelude::*;
use semantics::replay::check_claim;
use semantics::violation::check_violation;
use std::collections::BTreeSet;
use support::campaign::{Tally, campaign, each_seed};
use support::generators::general::Fragment;
use support::generators::model::Model;
use support::generators::{general, guarded, overwriting, retries};
use support::load::try_program;
use support::{campaign, seeds};
use verify::knowledge::{DivergentRuns, KnownStatus};
use verify::{Verdict, datalog_model};

fn fragment(seed: u64) -> Fragment {
    match seed % 12 {
        0 => Fragment::DedalusPlus,
        1 => Fragment::DedalusS,
        _ => Fragment::Dedalus,
    }
}

pub(crate) fn random(seed: u64) -> Model {
    general::program(seed, fragment(seed))
}

type Facts = BTreeSet<LocatedFact>;

fn set(facts: &[LocatedFact]) -> Facts {
    facts.iter().cloned().collect()
}

/// Returns the text of the facts of `these` that are not in `those`.
fn without(program: &Program, these: &Facts, those: &Facts) -> Vec<String> {
    these.difference(those).map(|f| f.show(program)).collect()
}

fn within(program: &Program, claim: &str, these: &Facts, those: &Facts) -> Result<(), String> {
    let missing = without(program, these, those);
    if missing.is_empty() { Ok(()) } else { Err(format!("{claim}, but not {}", missing.join(" "))) }
}

fn witnesses_replay(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = try_program(&model.text()) else { return Ok(()) };
    let found = answers::explore(&program);
    let budget = answers::budget();
    match found.outcome.counterexample() {
        Some(DivergentRuns { fact, holds, lacks }) => {
            tally.count("two schedules replayed");
            for (schedule, claim) in [(holds, true), (lacks, false)] {
                check_claim(&program, schedule, fact, claim, &budget).map_err(|e| {
                    format!(
                        "claim {claim} of {}: {e:?}\n{}",
                        fact.show(&program),
                        schedule.show(&program)
                    )
                })?;
            }
            if found.contested.binary_search(fact).is_err() {
                return Err(format!("{} is not contested", fact.show(&program)));
            }
        }
        None if !found.contested.is_empty() => {
            return Err("contested facts and no witness".to_string());
        }
        None => {}
    }
    for (property, invariant) in program.properties.iter().zip(&found.properties) {
        if let KnownStatus::Fails(schedule) = invariant {
            tally.count("violations replayed");
            check_violation(&program, schedule, property, &budget)
                .map_err(|e| format!("{e:?}\n{}", schedule.show(&program)))?;
        }
    }
    let analysis = classifier::analyze(&program);
    let plan = verify::Plan::CHECK
        .without_theorems()
        .until(verify::plan::StopCondition::AllContested)
        .with_search_options(answers::WHOLE);
    let answer = verify::decide(
        &verify::Problem::new(&program, &analysis).with_single_outcome(),
        plan,
        &budget,
        &mut |_| (),
    );
    let answer = answer.map_err(|failure| format!("a rule fails: {:?}", failure.error))?;
    crate::rendering::render_answer(&model.text(), &program, &answer);
    let violated = found.properties.iter().any(|i| matches!(i, KnownStatus::Fails(_)));
    let unknown = found.stop_reason.is_some()
        || !found.undecided.is_empty()
        || found.properties.contains(&KnownStatus::Open);
    let expected = match (violated, found.contested.is_empty(), unknown) {
        (true, _, _) => Verdict::Violated,
        (false, false, _) => Verdict::Diffluent,
        (false, true, true) => Verdict::Inconclusive,
        (false, true, false) => Verdict::Confluent,
    };
    tally.count(expected.name());
    // Single runs may decide what a search leaves open. They were replayed.
    if expected == Verdict::Inconclusive
        && matches!(answer.verdict, Verdict::Diffluent | Verdict::Violated)
    {
        tally.count("shown by runs");
        return Ok(());
    }
    if answer.verdict != expected || answer.witness.is_some() != found.outcome.fails() {
        let complaint = format!("verdict {:?}, expected {expected:?}", answer.verdict);
        let verdicts = [answer.verdict, expected];
        let is_contradiction =
            verdicts.contains(&Verdict::Confluent) && !verdicts.contains(&Verdict::Inconclusive);
        let is_cut = found.bound().is_some() || answer.known.bound().is_some();
        return if is_cut && !is_contradiction {
            tally.skip_at_limit(complaint)
        } else {
            Err(complaint)
        };
    }
    Ok(())
}

#[test]
fn every_witness_replays() {
    let tally = campaign(1000, random, witnesses_replay);
    tally.share("two schedules replayed").at_least(1, 4);
}

#[test]
fn printing_order_and_names_do_not_matter() {
    let tally = campaign(seeds::size(300, 1000), random, spelling::does_not_matter);
    tally.share("diffluent").at_least(1, 4);
}

#[test]
fn reductions_keep_every_answer() {
    let tally = campaign(seeds::size(400, 1000), random, reductions::reductions_change_nothing);
    tally.share("all leave out transitions").at_least(1, 4);
    tally.share("undecided only with a reduction").at_most(1, 100);
}

#[test]
fn what_is_proved_holds_in_small_instances() {
    let programs = |seed: u64| match seed % 3 {
        0 => guarded::program(seed),
        1 => overwriting::program(seed),
        _ => random(seed),
    };
    let tally = campaign(
        seeds::size(50, 250),
        programs,
        instances::what_is_proved_holds_in_small_instances,
    );
    tally.share("proved, and confluent in all small instances").at_least(1, 10);
    tally.share("not proved, with a small instance that is not confluent").at_least(1, 5);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn no_values_of_unknowns_are_missed() {
    let tally = campaign(seeds::size(60, 300), random, unknowns::no_values_are_missed);
    tally.share("searched").at_least(1, 2);
    tally.share("several verdicts").at_least(1, 20);
    tally.share("values assumed").at_least(1, 1);
}

/// With symmetry, the search finds a loop that adds copies only late, and reaches a limit. The
/// search without symmetry must not reach it.
#[test]
fn what_is_pumped_among_nodes_alike_is_noticed() {
    let text = include_str!("random_programs/pumped-among-symmetric-nodes.ded");
    reductions::reductions_change_nothing_in(
        &try_program(text).expect("a valid program"),
        &mut campaign::Tally::default(),
    )
    .expect("no search is cut");
}

#[test]
fn what_temporal_polarity_accepts_is_confluent() {
    let tally = campaign(
        seeds::size(1000, 2500),
        guarded::program,
        polarity::what_is_accepted_is_confluent,
    );
    tally.share("accepted").at_least(1, 4);
    seeds::share("outside Dedalus+", tally.of("accepted, outside Dedalus+"), tally.of("accepted"))
        .at_least(1, 2);
    tally.share("refused, and diffluent").at_least(1, 10);
    tally.share("accepted, undecided").at_most(1, 50);
}

#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn what_is_proved_by_meaning_is_confluent() {
    let tally = campaign(
        seeds::size(100, 200),
        overwriting::program,
        confluence_proofs::what_is_proved_is_confluent,
    );
    tally.share("commuting updates").at_least(1, 20);
    tally.share("not proved, and diffluent").at_least(1, 7);
}

/// Counts the programs of the tests for temporal polarity that can be proved, and the proofs.
#[test]
#[cfg_attr(not(feature = "z3"), ignore = "needs Z3")]
fn what_is_proved_of_guarded_programs_is_confluent() {
    let tally = campaign(
        seeds::size(100, 200),
        guarded::program,
        confluence_proofs::what_is_proved_is_confluent,
    );
    tally.share("proved, explored to the end").at_least(1, 40);
}

#[test]
fn what_temporal_polarity_accepts_of_other_programs_is_confluent() {
    let tally = campaign(2000, random, polarity::what_is_accepted_is_confluent);
    tally.share("accepted, outside Dedalus+").at_least(1, 20);
}

/// Shows that the comparison finds bugs in the type system. Each deliberate bug accepts a diffluent
/// program. The mutation about counters needs an infinite system, and has its own test.
#[test]
fn a_planted_mistake_in_the_type_system_is_caught() {
    let elsewhere = [
        PolarityBug::Counters,
        PolarityBug::Late,
        PolarityBug::Exactness,
        PolarityBug::Distribution,
    ];
    let finite = PolarityBug::ALL.into_iter().filter(|mutation| !elsewhere.contains(mutation));
    // These programs reveal all mutations. The others are tried only if they no longer do.
    let known = [10, 21, 44, 56, 93, 395, 695, 797, 1321];
    for mutation in finite {
        let mut seeds = known.into_iter().chain(0..5000);
        let caught =
            seeds.find(|&seed| polarity::is_caught(&guarded::program(seed).text(), mutation));
        println!("{mutation:?}: caught by the program of seed {caught:?}");
        assert!(caught.is_some(), "{mutation:?} is not caught");
    }
}

#[test]
fn what_is_accepted_of_retry_loops_is_confluent() {
    let tally = each_seed(seeds::size(200, 600), |seed, tally| {
        let text = retries::program(seed);
        polarity::compare(&text, tally).map_err(|error| format!("{error}\n{text}"))
    });
    tally.share("accepted").at_least(1, 10);
    tally.share("refused, and diffluent").at_least(1, 10);
    tally.share("refused as invalid").at_most(1, 10);
    let is_caught = |seed: &u64| polarity::is_caught(&retries::program(*seed), PolarityBug::Late);
    assert!(
        (0..1000).into_par_iter().find_any(is_caught).is_some(),
        "the comparison would not notice a mistake"
    );
}
