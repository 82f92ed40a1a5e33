//! Random programs with columns that merge: sets, maps, greatest and smallest values that travel
//! between nodes.
//!
//! The generator writes text, so it also tests the checks of lattices §4: all programs are valid.
//! It prefers what goes wrong if a condition of lattices §5 is missing: values that are not kept,
//! final values that are remembered, and rules that read a value twice.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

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
