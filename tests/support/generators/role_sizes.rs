//! Generates programs that read the size of a role: in thresholds, switches, facts, messages,
//! assumptions and lemmas, and under other names. Many are right for some sizes only.
//!
//! Each is a server that collects one report from each worker until it is `ready`. The constant `n`
//! sets the size.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

/// Ways to define `ready`. `$` stands for an expression, which usually reads the size, and `~` for
/// a comparator.
const THRESHOLDS: &[&str] = &[
    "ready() :- got(K), K >= $;",
    "ready() :- got(K), K ~ $;",
    "ready() :- got(K), 2 * K > $;",
    "ready() :- got($);",
    "ready() :- part(_), notin got($);",
    "ready() :- part(_), size({W for part(W)}) >= $;",
    "ready() :- got(K), forall (I in 1..$ => I <= K);",
    "ready() :- got(K), (K, done) == ($, done);",
    "ready() :- part(_), forall (worker(W) => part(W));",
    // Switches.
    "ready() :- got(K), K >= $, $ ~ $; ready() :- got(K), K >= $, $ ~ $;",
    "ready() :- part(_), forall (worker(W) => part(W)); ready() :- part(_), @ ~ $;",
    // Facts.
    "need(#server, $)@1; need(Q)@next :- need(Q), Q > 0; ready() :- got(K), need(Q), K >= Q;",
    "quorum(#server, $); assume fixed quorum; ready() :- got(K), quorum(Q), K >= Q;",
    "quorum($); assume fixed quorum; ready() :- got(K), quorum(Q), K ~ Q;",
    "quorum($); quorum(K) :- got(K), K > 9; ready() :- got(K), quorum(K);",
    "quorum(#server, $); assume never quorum(#_, Q), Q < $; ready() :- got(K), quorum(Q), K >= Q;",
    "late(#server, $)@2; assume fixed late; keep need; need(Q) :- late(Q);
     ready() :- got(K), need(Q), K >= Q;",
    "slot(#server, I)@1 :- I in 0..$; keep slot; last(max<I>) :- slot(I);
     ready() :- got(K), last(K);",
    "need(#server, $)@1; need(#server, 1)@1 :- @ ~ $; keep need;
     ready() :- got(K), need(Q), K >= Q;",
    "need(#server, Q)@1 :- Q == $; keep need; ready() :- got(K), need(Q), K >= Q;",
    "table missing(-> k); missing(#server, $)@1; missing(K - 1)@next :- report(_), missing(K);
     ready() :- missing(0), part(_);",
    // Messages.
    "once need(#server, $)@async :- worker(self); keep need; ready() :- got(K), need(Q), K >= Q;",
    "table need(-> k); need($)@next :- report(_); ready() :- got(K), need(Q), K >= Q;",
];

const GOALS: &[&str] = &[
    "never bad() :- ready(), got(K), 2 * K <= @;",
    "never bad() :- ready(), got(K), K ~ $;",
    "never bad() :- ready(), worker(W), notin part(W);",
    "total(count<W>) :- worker(W); never bad() :- ready(), got(K), total(T), K ~ T;",
    "never bad() :- ready(#server), worker(#W, W), got(#server, K), K ~ $;",
    "history seen; seen(K)@next :- got(#server, K), ready(#server); never bad() :- seen(K), K ~ $;",
    "never bad() :- ready(), $ ~ $;",
    "finally ready;",
    "output result; keep result; result(max<W>) :- ready(), part(W);",
    "output won; keep won; won(W) :- part(W), $ ~ $;
     won(W) :- part(W), worker(V), notin part(V), @ ~ $;",
    "output done; keep done; done() :- ready();",
    "may @ poke(#server, I) :- I in 1..2; keep poke; never bad() :- poke(1), poke(2);",
];

const PREMISES: &[&str] = &[
    "assume never @ ~ $;",
    "lemma never got(#_, K), K > $;",
    "lemma never kept got(#_, K), K > @;",
    "lemma never kept ready(#S), kept got(#S, K), K < @ - 1;",
    "lemma never got(#_, K), got(#_, J), K + @ < J;",
];

/// `@` stands for one of the names of the size.
const EXPRESSIONS: &[&str] = &["@", "@", "@", "@ - 1", "@ + 1", "@ / 2 + 1", "1", "2", "2", "3"];

const COMPARATORS: &[&str] = &["<", "<", "<=", ">", ">", ">=", "==", "!="];

/// Returns the text of a program, which need not satisfy its own assumptions.
pub fn program(seed: u64) -> String {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let size = random.random_range(1..=3);
    let (aliases, names): (&str, &[&str]) = match random.random_range(..4u8) {
        0 => (", m = n", &["n", "m"]),
        1 => (", m = n, k = m", &["n", "m", "k"]),
        _ => ("", &["n"]),
    };

    let mut parts = vec![if random.random_bool(0.15) {
        "nodes server, worker[@], spare[@];"
    } else if random.random_bool(0.15) {
        "nodes server, spare[@], worker[@];"
    } else {
        "nodes server, worker[@];"
    }];
    parts.push(["serial;", "serial;", "serial server;", ""].choose(random).expect("a choice"));
    parts.push("once report(#server, self)@async :- worker(self);");
    parts.push("keep part; part(W) :- report(W); got(count<W>) :- part(W);");
    parts.push(THRESHOLDS.choose(random).expect("a threshold"));
    parts.push(GOALS.choose(random).expect("a goal"));
    if random.random_bool(0.3) {
        parts.push(PREMISES.choose(random).expect("a premise"));
    }
    format!("const n = {size}{aliases};\n{}\n", fill(&parts.join("\n"), names, random))
}

/// Replaces the marks `$`, `~` and `@` in a template. An `@` after `)` starts a suffix, and stays.
fn fill(template: &str, names: &[&str], random: &mut ChaCha8Rng) -> String {
    let mut text = String::new();
    for letter in template.chars() {
        match letter {
            '$' => text += &fill(EXPRESSIONS.choose(random).expect("a template"), names, random),
            '~' => text += COMPARATORS.choose(random).expect("a comparator"),
            '@' if !text.ends_with(')') => text += names.choose(random).expect("a name"),
            _ => text.push(letter),
        }
    }
    text
}
