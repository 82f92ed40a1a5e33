//! Compares reductions and temporal polarity with the reference search, on random programs with
//! columns that merge.

use super::{polarity, reductions};
use classifier::polarity::PolarityBug as Weakened;
use dedalus::program::{DeliveryOrder, Program};
use explorer::reduction::ReductionBug;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use support::campaign::{Tally, each_seed};
use support::generators::lattices::program;
use support::load::try_program;
use support::seeds;

/// Checks `count` programs whose columns merge, or `WATERSHED_RANDOM` of them, from
/// `WATERSHED_SEED` on.
fn checked(count: u64, check: fn(&str, &mut Tally) -> Result<(), String>) -> Tally {
    each_seed(count, |seed, tally| {
        let text = program(seed);
        check(&text, tally).map_err(|error| format!("{error}\n{text}"))
    })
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
