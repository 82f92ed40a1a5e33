//! Random programs with columns that merge: sets, maps, greatest and smallest values that travel
//! between nodes.
//!
//! The generator writes text, so it also tests the checks of lattices §4: all programs are valid.
//! It prefers what goes wrong if a condition of lattices §5 is missing: values that are not kept,
//! final values that are remembered, and rules that read a value twice.

use super::brute::{Excess, Limits, Refused, explore};
use super::campaign::{Tally, each_seed};
use super::{library, polarity, reductions};
use crate::seeds;
use analysis::polarity::Mutation as Weakened;
use dedalus::program::{Fact, LocatedFact, Order, Program};
use explorer::reduction::Mutation;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use std::collections::{BTreeMap, BTreeSet};

/// A type, with the text that merges N into it, conditions on a value V that stay true, and heads
/// that pass V on.
struct Type {
    name: &'static str,
    one: &'static str,
    conditions: [&'static str; 4],
    passed: [&'static str; 3],
}

const TYPES: [Type; 6] = [
    Type {
        name: "max",
        one: "N",
        conditions: ["V >= 2", "V > 2", "2 <= V", "V >= 3"],
        passed: ["V", "V", "min(V + 1, 3)"],
    },
    Type {
        name: "min",
        one: "N",
        conditions: ["V <= 2", "V < 3", "1 >= V", "V <= 1"],
        passed: ["V", "V", "max(V - 1, 1)"],
    },
    Type {
        name: "set",
        one: "{N}",
        conditions: ["2 in V", "size(V) >= 2", "V >= {1, 2}", "sum(V) >= 3"],
        passed: ["V", "V", "V"],
    },
    Type {
        name: "map<max>",
        one: "{x: N, N: N}",
        conditions: ["at(V, x) >= 2", "size(V) >= 3", "V >= {x: 2}", "2 in V"],
        passed: ["V", "{x: at(V, x)}", "V"],
    },
    Type {
        name: "newest",
        one: "(N, {N, x})",
        conditions: ["V >= (2, {2})", "V >= (2, {})", "V > (1, {1, x})", "V >= (3, {x})"],
        passed: ["V", "V", "V | (1, {1})"],
    },
    Type {
        name: "pair",
        one: "(N, 4 - N)",
        conditions: ["V >= (2, {})", "V >= ({}, 2)", "V >= (2, 2)", "V > (1, 3)"],
        passed: ["V", "V", "V | (2, {})"],
    },
];

/// The types that programs declare: the values of the latest time, and tuples that merge field by
/// field.
const DECLARED: &str = "lattice pair = (A: max, B: max);
lattice newest = (Time, Values: set);
join newest((T, V), (U, W)) = (T, V) :- T > U;
join newest((T, V), (U, W)) = (U, W) :- U > T;
join newest((T, V), (T, W)) = (T, V | W);";

/// Returns a program. The same seed gives the same program.
pub fn program(seed: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let of = &TYPES[rng.random_range(0..TYPES.len())];
    let mut one_of = |choices: &[&str]| choices[rng.random_range(0..choices.len())].to_string();
    let (mut conditions, mut passed) = (Vec::new(), Vec::new());
    for _ in 0..4 {
        conditions.push(one_of(&of.conditions));
        passed.push(one_of(&of.passed));
    }
    let kept = |name: &str| format!("{name}(V)@next :- {name}(V);");
    let outputs = [
        "output done;",
        "output done;",
        "output t;",
        "output s, done;",
        "output seen;",
        "output t, seen;",
    ];
    let lines = [
        if ["newest", "pair"].contains(&of.name) { DECLARED.to_string() } else { String::new() },
        "nodes a, b, d;".to_string(),
        one_of(&outputs),
        format!("lattice s(V: {0}); lattice t(V: {0});", of.name),
        one_of(&[
            "mine(#a, 1)@1; mine(#b, 2)@1;",
            "mine(#a, 1)@1; mine(#a, 3)@2; mine(#b, 2)@1;",
            "mine(#a, 2)@1; mine(#b, 2)@1; mine(#b, 3)@1;",
        ]),
        one_of(&[
            &format!("told(#d, N)@async :- mine(N); s({}) :- told(N);", of.one),
            &format!("told(#d, N)@async :- mine(N); s({}) :- told(N);", of.one),
            &format!("s(#d, {})@async :- mine(N);", of.one),
            &format!("s({}) :- mine(N); s(#d, V)@async :- s(V), notin far(); far(#d);", of.one),
        ]),
        one_of(&[&kept("s"), &kept("s"), "", "s(V)@next :- s(V), notin done();"]),
        one_of(&[
            &format!("t({}) :- s(V), {};", passed[0], conditions[0]),
            &format!("t({})@next :- s(V), {};", passed[0], conditions[0]),
            &format!("t({}) :- s(V);", passed[0]),
            &format!("t(#a, {})@async :- s(#d, V), {};", passed[0], conditions[0]),
            "t(V) :- exact s(V);",
        ]),
        one_of(&[&kept("t"), &kept("t"), ""]),
        one_of(&[
            &format!("done() :- t(V), {};", conditions[1]),
            &format!("done() :- s(V), {};", conditions[1]),
            &format!("done() :- s(V), {}, t(W), told(_);", conditions[1]),
            "done() :- told(_), notin t(_);",
            "done() :- told(2), s(_);",
        ]),
        one_of(&["done()@next :- done();", "done()@next :- done();", "done()@next :- done();", ""]),
        one_of(&[
            "seen(V)@next :- exact s(V);",
            "seen(V) :- exact t(V);",
            "seen(count<N>) :- told(N), s(_);",
        ]),
        one_of(&["seen(X)@next :- seen(X);", "seen(X)@next :- seen(X);", ""]),
    ];
    lines.join("\n")
}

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
/// The definition is [`super::brute`], which knows nothing of merged values. So each value of a
/// cell is replaced by all values below it, and then an outcome is a plain set of facts.
pub fn compare_with_the_definition(text: &str, tally: &mut Tally) -> Result<(), String> {
    let program =
        library::program(text).map_err(|error| format!("the program is invalid: {error:?}"))?;
    let found = library::explore(&program);
    let limits = Limits { copies: 1, excess: Excess::StopReason, transitions: 20_000 };
    let explored = match explore(&program, limits) {
        Ok(explored) if !explored.exceeded && found.cut.is_none() && found.models_complete => {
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

/// Adds all meets of values of the same cell.
pub fn closed(program: &Program, facts: BTreeSet<LocatedFact>) -> BTreeSet<LocatedFact> {
    let mut cells: BTreeMap<(u32, u32, Vec<dedalus::program::Value>), BTreeSet<LocatedFact>> =
        BTreeMap::new();
    for located in facts {
        let merges = program.relation(located.fact.relation).lattice.is_some();
        let key = &located.fact.values[..located.fact.values.len() - usize::from(merges)];
        cells
            .entry((located.node.0, located.fact.relation.0, key.to_vec()))
            .or_default()
            .insert(located);
    }
    let mut all = BTreeSet::new();
    for (_, mut values) in cells {
        loop {
            let meet = |a: &LocatedFact, b: &LocatedFact| {
                let lattice = program.relation(a.fact.relation).outcome_lattice()?;
                let (value, cell) = a.fact.values.split_last()?;
                let value = lattice.meet(*value, *b.fact.values.last()?)?;
                let values = cell.iter().copied().chain([value]).collect();
                Some(LocatedFact { node: a.node, fact: Fact { relation: a.fact.relation, values } })
            };
            let more: Vec<LocatedFact> =
                values.iter().flat_map(|a| values.iter().filter_map(move |b| meet(a, b))).collect();
            let before = values.len();
            values.extend(more);
            if values.len() == before {
                break;
            }
        }
        all.extend(values);
    }
    all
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
    let mut program = library::program(text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    match text.len() % 8 {
        0 => program.faults.omissions = 1,
        1 => program.faults.crashes = 1,
        2 => program.faults.restarts = 1,
        3 => program.faults.duplications = 1,
        4 => program.delivery.serial = vec![true; program.nodes.len()],
        5 => program.order = Order::Fifo,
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
        reductions::is_caught_in(&restricted(&program(*seed)), Mutation::StagedVolatile)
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
