//! Random programs of the kinds that once got false proofs: files without a network, counters whose
//! limit is an input, wide relations, and values of all kinds in one column.

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;

const VALUES: [&str; 10] = ["0", "1", "2", "3", "x", "unlimited", "{}", "{1}", "(1, 2)", "(0, x)"];

/// Rules for `source`, which has the values that a node sends.
const SOURCES: [&str; 12] = [
    "source(X) :- go(X);",
    "source(X) :- value(X);",
    "source(0)@1; source(N + 1)@next :- source(N), N < 2;",
    "source(0)@1; source(N + 1)@next :- source(N), cap(C), N < C;",
    "source(0)@1; source(M)@next :- source(N), cap(C), M = N + 1, M <= C;",
    "source(0)@1; source(min(N + 1, C))@next :- source(N), cap(C);",
    "source(0)@1; source(max(N - 1, C))@next :- source(N), cap(C);",
    "source(0)@1; source(N + 1)@next :- source(N);",
    "source(X) :- go(X); source((0, X))@next :- source(X), value(L), cap(C), L <= X, X <= C;",
    "lattice own(V: max); own(X) :- value(X); lattice best(V: max); best(V | C) :- own(V), cap(C); source(X) :- exact best(X);",
    "lattice own(V: min); own(X) :- go(X); lattice best(V: min); best(max(V, C)) :- own(V), cap(C); source(X) :- exact best(X);",
    "source(max<X>) :- value(X), cap(C), X < C;",
];

/// Rules for `gate`, which has facts of its own.
const GATES: [&str; 7] = [
    "gate(); gate() :- go(_);",
    "gate()@1; gate() :- go(_);",
    "gate()@2; gate() :- go(X), X != X;",
    "gate()@1; gate()@next :- gate(), notin got(_);",
    "gate()@3; gate() :- value(_);",
    "clock(0)@1; clock(T + 1)@next :- clock(T), T < 2; gate() :- clock(_);",
    "size(1); size(count<X>) :- got(X); gate() :- size(N), N >= 2;",
];

/// Rules for `result`.
const RESULTS: [&str; 9] = [
    "result(X) :- got(X);",
    "result(X) :- got(X), gate();",
    "result(X) :- got(X), notin gate();",
    "result(X) :- got(X), notin done(X); keep done; done(X)@next :- got(X);",
    "result(X) :- source(X), notin done(X); keep done; done(X)@next :- source(X);",
    "result(X) :- source(X), cap(C), X < C;",
    "result(X) :- got(X), cap(C), X > C;",
    "result(X) :- got(X), notin value(X);",
    "result(max<X>) :- got(X);",
];

const GOALS: [&str; 6] = [
    "output result;",
    "output result; keep result;",
    "output result, got; choice got;",
    "never result;",
    "finally never result;",
    "never differ; differ() :- result(#A, X), result(#B, Y), X != Y;",
];

/// Returns the text of a program.
pub fn program(random: &mut ChaCha8Rng) -> String {
    let mut text =
        String::from("input go(x); event go; input value(x); input cap(x); input peer(x);\n");
    for part in [
        &SOURCES[..],
        &GATES,
        &RESULTS,
        &GOALS,
        &["keep got;", "keep got;", ""],
        &["serial;", "", ""],
    ] {
        text += &format!("{}\n", part.choose(random).expect("a part"));
    }
    let width = *[1, 1, 2, 11, 12, 13].choose(random).expect("a width");
    let constants: String = (2..=width).map(|column| format!(", {column}")).collect();
    text += &format!("m(#P, X{constants})@async :- source(#N, X), peer(#N, P);\n");
    text += &format!("got(X) :- m(X{});\n", ", _".repeat(width - 1));
    if random.random_bool(0.6) {
        text += "nodes a, b; peer(#a, b);\n";
        // Half of these instances have integers only, so that their arithmetic does not fail.
        let values = &VALUES[..if random.random_bool(0.5) { 4 } else { VALUES.len() }];
        for fact in ["go(#a, V)@1;", "go(#a, V)@2;", "value(#a, V);", "value(V);", "cap(V);"] {
            text += &fact.replace('V', values.choose(random).expect("a value"));
        }
    }
    text
}
