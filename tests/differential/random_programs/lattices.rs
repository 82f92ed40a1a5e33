//! Compares searches, reductions and temporal polarity with brute force, on random programs with
//! columns that merge.

use super::{answers, polarity, reductions};
use classifier::polarity::PolarityBug as Weakened;
use dedalus::program::{DeliveryOrder, LocatedFact, Program};
use explorer::reduction::ReductionBug;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use std::collections::BTreeSet;
use support::campaign::{Tally, each_seed};
use support::generators::lattices::program;
use support::load::try_program;
use support::oracles::brute_force::{Excess, Limits, Refused, explore};
use support::seeds;

/// Returns all facts of `values` that an outcome implies. For each cell that merges, these are the
/// values up to its own.
fn ideals(
    program: &Program,
    facts: &BTreeSet<LocatedFact>,
    values: &BTreeSet<LocatedFact>,
) -> BTreeSet<LocatedFact> {
    let is_below = |value: &&LocatedFact| {
        facts.iter().any(|fact| {
            fact.node == value.node && program.is_implied_output(&value.fact, &fact.fact)
        })
    };
    values.iter().filter(is_below).cloned().collect()
}

/// Compares the outcomes that the search finds with those that follow from the definition.
///
/// The definition is [`support::oracles::brute_force`], which knows nothing of merged values. So
/// each value of a cell is replaced by all values below it, and then an outcome is a plain set of
/// facts.
pub(super) fn compare_with_the_definition(text: &str, tally: &mut Tally) -> Result<(), String> {
    let program =
        try_program(text).map_err(|error| format!("the program is invalid: {error:?}"))?;
    let found = answers::explore(&program);
    let limits = Limits { copies: 1, excess: Excess::StopReason, transitions: 20_000 };
    let explored = match explore(&program, limits) {
        Ok(explored)
            if !explored.exceeded && found.stop_reason.is_none() && found.models_complete =>
        {
            explored
        }
        Ok(_) | Err(Refused::TooLarge) => {
            tally.count("not compared");
            return Ok(());
        }
        Err(Refused::Fault) => return Err("a rule fails".to_string()),
    };
    let values = explored.values(&program);
    let Some(expected) = explored.with_values(&program, &values).models(300) else {
        tally.count("not compared");
        return Ok(());
    };
    let models: BTreeSet<BTreeSet<LocatedFact>> = found
        .models
        .iter()
        .map(|model| ideals(&program, &model.iter().cloned().collect(), &values))
        .collect();
    if models != expected {
        return Err(format!("the search finds {models:#?}\nthe definition {expected:#?}"));
    }
    tally.count(if models.len() > 1 { "compared, diffluent" } else { "compared, confluent" });
    Ok(())
}

/// Checks `count` programs whose columns merge, or `WATERSHED_RANDOM` of them, from
/// `WATERSHED_SEED` on.
fn checked(count: u64, check: fn(&str, &mut Tally) -> Result<(), String>) -> Tally {
    each_seed(count, |seed, tally| {
        let text = program(seed);
        check(&text, tally).map_err(|error| format!("{error}\n{text}"))
    })
}

#[test]
fn merged_values_end_as_the_definition_says() {
    let tally = checked(seeds::size(80, 300), compare_with_the_definition);
    tally.share("not compared").at_most(1, 2);
    tally.share("compared, diffluent").at_least(1, seeds::size(15, 10));
}

/// Gives a program a fault or a restriction that depends on its text.
fn restricted(text: &str) -> Program {
    let mut program = try_program(text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    match text.len() % 8 {
        0 => program.faults.omissions = 1,
        1 => program.faults.crashes = 1,
        2 => program.faults.restarts = 1,
        3 => program.faults.duplications = 1,
        4 => program.delivery.serial = vec![true; program.nodes.len()],
        5 => program.order = DeliveryOrder::Fifo,
        _ => {}
    }
    program
}

#[test]
fn reductions_keep_every_answer_of_merging_programs() {
    let tally = checked(seeds::size(30, 150), |text, tally| {
        reductions::reductions_change_nothing_in(&restricted(text), tally)
    });
    tally.share("eager leaves out transitions").at_least(1, 10);
    let is_caught = |seed: &u64| {
        reductions::is_caught_in(&restricted(&program(*seed)), ReductionBug::StagedVolatile)
    };
    assert!(
        (0..1000).into_par_iter().find_any(is_caught).is_some(),
        "forgotten facts are not noticed"
    );
}

#[test]
fn what_is_accepted_of_merging_programs_is_confluent() {
    let tally = checked(seeds::size(120, 600), polarity::compare);
    assert_eq!(tally.of("refused as invalid"), 0);
    tally.share("accepted").at_least(1, 5);
    tally.share("refused, and diffluent").at_least(1, 10);
    for mutation in [Weakened::Exactness, Weakened::Distribution] {
        let is_caught = |seed: &u64| polarity::is_caught(&program(*seed), mutation);
        assert!(
            (0..1000).into_par_iter().find_any(is_caught).is_some(),
            "{mutation:?} is not caught"
        );
    }
}
