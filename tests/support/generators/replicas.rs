//! Random replicated systems: a data type, a way to spread its updates, a view and a network, often
//! with a random mistake.

use super::proof_samples::Sample;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

/// How the state `s(K, X)` changes when the update `u(K, X)` is applied. Each rule is on a line of
/// its own.
const TYPES: [&str; 12] = [
    "keep s;\ns(K, X)@next :- u(K, X);",
    "keep s;\ns(K, X) :- u(K, X);",
    "lattice s(K, X: max);\nkeep s;\ns(K, X) :- u(K, X);",
    "table s(k -> x);\ns(K, X)@next :- u(K, X), notin s(K, _);\ns(K, X)@next :- u(K, X), s(K, Y), X > Y;",
    "table s(k -> x);\ns(K, X)@next :- u(K, X);",
    "table s(-> k, x);\ns(#N, 0, 0)@1 :- r(N);\ns(K, X)@next :- u(K, X), s(L, Y), (X, K) > (Y, L);",
    "table s(k -> x);\ns(#N, 0, 0)@1 :- r(N);\ns(0, Y + 1)@next :- u(_, _), s(0, Y);",
    "table s(k -> x);\nkeep seen;\ns(#N, 0, 0)@1 :- r(N);\ns(0, Y + 1)@next :- u(K, X), s(0, Y), notin seen(K, X);\nseen(K, X)@next :- u(K, X);",
    "keep gone;\ngone(K)@next :- u(K, 2);\ns(K, 1)@next :- u(K, 1), notin gone(K), notin u(K, 2);\ns(K, X)@next :- s(K, X), notin u(K, 2);",
    "all(K, X) :- u(K, X);\nall(K, X) :- s(K, X);\ns(K, min<X>)@next :- all(K, X);",
    "keep s;\ninbox(K, X)@next :- u(K, X);\ns(K, X)@next :- inbox(K, X);",
    "lattice w(M: map<max>);\nkeep w;\nw({K: X}) :- u(K, X);\ns(K, X) :- exact w(M), K in M, X == at(M, K);",
];

/// Where the local operations `op(K, X)` come from.
const SOURCES: [&str; 4] = [
    "item(1); item(2);\nmay 2 put(#N, X) :- r(#N, N), item(#N, X);\nop(0, X) :- put(X);",
    "item(1); item(2);\nmay 2 put(#N, X) :- r(#N, N), item(#N, X), notin s(#N, _, 2);\nop(#N, N, X) :- put(#N, X);",
    "key e(_); e(#r1, 1)@1; e(#r1, 2)@2; e(#r2, 2)@1;\nop(#N, N, X) :- e(#N, X), r(#N, N);",
    "e(#r1, 1)@1; e(#r2, 2)@2;\nop(0, X) :- e(X), peer(_);",
];

/// How they reach the replicas. `STATE` stands for an atom of the state.
const TRANSPORTS: [&str; 11] = [
"u(K, X) :- op(K, X);\nm(#P, K, X)@async :- STATE, peer(P), X != 0;",
    "u(K, X) :- op(K, X);\nm(#P, K, X)@async :- op(K, X), peer(P);",
    "m(#P, K, X)@async :- op(K, X), r(P);",
    "m(#P, K, X)@async :- op(K, X), r(P);\nlemma never sent m(#_, _, X) at T, sent m(#_, _, Y) at T, X != Y;",
    "u(K, X) :- op(K, X);\nm(#P, K, X)@async :- op(K, X), r(P);",
    "ask(#hub, K, X)@async :- op(K, X);\nm(#P, K, X)@async :- ask(#hub, K, X), r(P);",
    "u(K, X) :- op(K, X);\nm(#P, K, X)@async :- STATE, peer(P);",
    "u(K, X) :- op(K, X);\ntimer t;\nt(#N)@1 :- r(N);\nt()@async :- t();\nm(#P, K, X)@async :- t(), STATE, peer(P);
lemma never r(#_, N), notin kept t(#N), notin flying t(#N);",
    "u(K, X) :- op(K, X);\nmust tell(P) :- peer(P);\nm(#P, K, X)@async :- tell(P), STATE;",
    "u(K, X) :- op(K, X);\ntimer t;\nt()@async :- peer(_);\npull(#P, N)@async :- t(#N), peer(P);\nm(#P, K, X)@async :- pull(P), STATE;",
    "u(K, X) :- op(K, X);\ntold(P, K, X)@next :- STATE, peer(P);\nm(#P, K, X)@async :- STATE, peer(P), notin told(P, K, X);
lemma never kept told(#_, P, K, X), notin sent m(#P, K, X);",
];

const VIEWS: [&str; 9] = [
    "v(sum<X; K>) :- STATE, X <= 9;",
    "v(K, X) :- STATE;",
    "v(K, X) :- STATE;",
    "v(X) :- STATE, notin s(0, _);",
    "v(count<X; K>) :- STATE;",
    "v(X)@next :- STATE;",
    "keep v;\nv(K)@next :- STATE, X > 1;",
    "v(X, 1) :- STATE;\nv(X, Z) :- v(X, Y), v(Y, Z);",
    "v(max<X>) :- STATE;",
];

/// Literals that make a rule depend on the node, on the batch, or on the past.
const CONDITIONS: [&str; 8] = [
    "notin odd()",
    "odd()",
    "notin m(_, 1)",
    "notin op(_, _)",
    "m(_, 2)",
    "notin busy()",
    "notin restarted()",
    "notin s(0, _)",
];

const CHANGES: [(&str, &str); 10] = [
    (" > ", " >= "),
    (" > ", " != "),
    ("notin ", ""),
    ("@next", ""),
    (") :- ", ")@next :- "),
    (" r(P)", " peer(P)"),
    ("peer(P)", "r(P)"),
    ("must", "may"),
    (", X)", ", 1)"),
    ("u(K", "m(K"),
];

/// Returns a line with one of the `changes`, with a literal more or less, or an empty one.
fn mistaken(
    line: &str,
    changes: &[(&str, &str)],
    conditions: &[&'static str],
    random: &mut ChaCha8Rng,
) -> String {
    let changes: Vec<_> = changes.iter().filter(|(old, _)| line.contains(old)).collect();
    match (random.random_range(..8u8), changes.choose(random), line.rsplit_once("), ")) {
        (0..3, Some((old, new)), _) => line.replacen(old, new, 1),
        (3, _, Some((shorter, _))) => format!("{shorter});"),
        (3..7, ..) if line.contains(":-") => {
            line.replace(");", &format!("), {};", pick(conditions, random)))
        }
        _ => String::new(),
    }
}

/// Replaces up to two lines with [`mistaken`] ones.
pub(super) fn add_mistakes(
    lines: &mut [String],
    changes: &[(&str, &str)],
    conditions: &[&'static str],
    random: &mut ChaCha8Rng,
) {
    for _ in 0..random.random_range(..3u8) {
        let at = random.random_range(..lines.len());
        lines[at] = mistaken(&lines[at], changes, conditions, random);
    }
}

pub(super) fn pick(options: &[&'static str], random: &mut ChaCha8Rng) -> &'static str {
    options.choose(random).expect("an option")
}

/// Returns the first valid program that a seed leads to.
pub fn sample(seed: u64) -> Sample {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    loop {
        let parts = [&TYPES[..], &SOURCES, &TRANSPORTS, &VIEWS, &["u(K, X) :- m(K, X);"]]
            .map(|options| pick(options, random));
        let state = if parts[0].starts_with("lattice s") { "exact s(K, X)" } else { "s(K, X)" };
        let mut lines: Vec<String> =
            parts.join("\n").replace("STATE", state).lines().map(String::from).collect();
        add_mistakes(&mut lines, &CHANGES, &CONDITIONS, random);
        let mut text = lines.join("\n");
        let helpers = [
            ("odd(", "odd(#r1);"),
            ("busy(", "busy()@next :- m(_, _);"),
            ("peer(", "peer(#N, P) :- r(#N, N), r(#N, P), P != N;"),
        ];
        for (_, rule) in
            helpers.iter().filter(|(name, _)| lines.iter().any(|line| line.contains(name)))
        {
            text = format!("{rule}\n{text}");
        }
        let goal = pick(
            &["converge v among r;", "converge v among r;", "converge v among r;", "output v;"],
            random,
        );
        let network = pick(
            &["", "serial;", "serial;", "serial r;", "serial; fifo;", "fifo;", "serial; causal;"],
            random,
        );
        let fault = if goal == "output v;" { 0 } else { random.random_range(..8u8) };
        let [omissions, duplications, restarts] = [1, 2, 3].map(|kind| u32::from(fault == kind));
        let durable = if restarts == 1 { pick(&["", "durable s;"], random) } else { "" };
        let hub = if text.contains("hub") { ", hub" } else { "" };
        let text = format!("nodes r[2]{hub}; {goal} {network} {durable}\n{text}");
        if let Some(sample) = Sample::read(
            text,
            FaultOptions { omissions, duplications, restarts, ..FaultOptions::default() },
        ) {
            return Sample {
                guesses: seed % 100 == 99,
                properties: Vec::from_iter((goal != "output v;").then_some(0)),
                ..sample
            };
        }
    }
}
