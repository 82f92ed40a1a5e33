//! Random programs that mix unknown inputs with all other features.
//!
//! Two clients send values to a server, which stores them, derives a view of its store, and tests
//! the view. Each of these stages is drawn from a list, so every operator meets every way in which
//! a value can arrive, and a verdict usually depends on the values.

use model::{FaultOptions, ResolveOptions};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

// In all templates, `$V` is an unknown or a small number, `$K` a small number, `$C` a comparator,
// and `$E` an expression over `X` and `P`. The parameter `P` comes from the fact `p(P)`.

const EXPRESSIONS: &[&str] = &[
    "X",
    "X",
    "X",
    "X",
    "X",
    "X + $K",
    "X + P",
    "X - P",
    "2 * X",
    "-X",
    "X / 2",
    "X % 3",
    "max(X, P)",
    "min(X, $K)",
    "gap(X, P)",
];

/// Each derives the event `put(X)` at `a` and `b`.
const CLIENTS: &[&str] = &[
    "put(#a, ?x)@1; put(#b, $V)@1;",
    "put(#a, ?x)@1; put(#a, $V)@2;",
    "put(#a, ?x)@1; maybe put(#b, $V)@1;",
    "client(a); client(b); put(#N, ?x)@1 :- client(N);",
    "own(#a, ?x); own(#b, $V); may 2 put(X) :- own(X);",
    "own(#a, ?x); own(#b, $V); may 1 put(X) :- own(X), p(P), X $C P;",
    "own(#a, ?x); own(#b, $V); keep did; did()@next :- put(_); must put(X) :- own(X), notin did();",
    "own(#a, ?x); own(#b, $V); put($E)@1 :- own(X), p(P);",
    "own(#a, ?x); maybe own(#b, $V); put(X)@1 :- own(X), X $C $K;",
    "timer put; go(#a, ?x)@1; go(#b, $V)@1; put(X)@async :- go(X);",
    "timer put; go(#a, ?x)@1; stop(#a, $V)@2; put(X)@async :- go(X);
     delete put(X)@next :- stop(X);",
];

/// Each derives `s(X)` from the messages `m(X, N)`, where `N` is the sender.
const STORES: &[&str] = &[
    "keep s; s(X) :- m(X, _);",
    "keep s; s(X)@next :- m(X, _), notin s(_);",
    "keep s; s(X)@next :- m(X, _), notin p(X);",
    "serial r; table s(-> v); s(#r, $V)@1; s(X)@next :- m(X, _), s(Y), X $C Y;",
    "serial r; table s(-> v); s(#r, $V)@1; s(Y - X)@next :- m(X, _), s(Y), X <= Y;",
    "serial r; table e(-> v, n); e(#r, $K, a)@1; s(X) :- e(X, _);
     e(X, N)@next :- m(X, N), e(Y, M), (X, N) $C (Y, M);",
    "keep g; g(X, N) :- m(X, N); s(sum<X; N>) :- g(X, N);",
    "lattice l(V: max); keep l; l(X) :- m(X, _); s(X) :- exact l(X);",
    "lattice l(V: min); keep l; l(#r, $V)@1; l(X) :- m(X, _); s(X) :- exact l(X);",
    "lattice l(V: max); keep l; l((X, N)) :- m(X, N); s(X) :- exact l(T), (X, a) == T;",
    "lattice l(V: set); keep l; l({X}) :- m(X, _); s(X) :- l(S), X in S;",
    "lattice l(V: set); keep l; l({X}) :- m(X, _); s(size(S)) :- exact l(S);",
    "lattice l(V: set); keep l; l({X}) :- m(X, _), X >= 0; s(sum(S)) :- exact l(S);",
    "lattice l(V: set); keep l; l({X}) :- m(X, _); s(P) :- l(S), p(P), S >= {P};",
    "lattice l(V: map<max>); keep l; l({N: X}) :- m(X, N), X >= 0; s(sum(M)) :- exact l(M);",
    "lattice l(V: map<min>); keep l; l({X: $K}) :- m(X, _); s(at(M, P)) :- exact l(M), p(P);",
    "lattice l(V: dom<max, set>); keep l; l({X: {1}}) :- m(X, a); l({X: {3}}) :- m(X, b);
     s(X) :- exact l(D), X in values(D);",
    "lattice pair = (High: max, Low: min); lattice l(V: pair); keep l; l((X, X)) :- m(X, _);
     s(H - L) :- exact l(T), (H, L) == T;",
    "lattice lww = (T, N);
     join lww((T, N), (U, M)) = (T, N) :- (T, N) >= (U, M); join lww(_, B) = B;
     lattice l(V: lww); keep l; l((X, N)) :- m(X, N); s(X) :- exact l(T), (X, a) == T;",
];

/// Each derives `v(X)` from `s(X)`.
const VIEWS: &[&str] = &[
    "v(X) :- s(X);",
    "v(X) :- s(X);",
    "v($E) :- s(X), p(P);",
    "v($E) :- s(X), p(P);",
    "v(count<X>) :- s(X);",
    "v(max<X>) :- s(X);",
    "v(min<X>) :- s(X);",
    "v(sum<X>) :- s(X);",
    "v(X) :- s(X), p(P), notin s($E + 1);",
    "v(X) :- s(X), forall (s(Y) => Y <= X);",
    "v(X) :- s(X), p(P), {X, $K} $C {P, $K};",
    "v(X) :- s(X), X != none, X + 0 $C $K;",
    "v(6 / X) :- s(X), X $C $K;",
    "v(rank(X, P)) :- s(X), p(P); function rank(A, A) = 0; function rank(A, B) = size({A, B, 2});",
    "v(X) :- s(X), notin node(X);",
    "v(X) :- s(X); v(P) :- restarted(), p(P);",
];

/// Like [`VIEWS`], with terms for sets.
const SET_VIEWS: &[&str] = &[
    "v(X) :- s(X), p(P), notin X in {P, $K};",
    "v(X) :- s(X), notin X in $K..3;",
    "v(X) :- s(X), X in 1..$K;",
    "v(Y) :- s(X), X >= 0, X <= 3, Y in X..$K;",
    "v(Y) :- s(X), p(P), Y in 0..min(max(P, -1), 2), Y != X;",
    "v(Y) :- s(X), p(P), Y in {X, $K} & {P, $K};",
    "v(Y) :- s(X), p(P), Y in {X, $K} - {P};",
    "v(size({X} | {P, $K})) :- s(X), p(P);",
    "v(X) :- s(X), p(P), {P} in subsets({X, $K});",
    "v(size(subsets({X, P}))) :- s(X), p(P);",
    "v(X) :- w((_, X)); w(max<(P, X)>) :- s(X), p(P);",
];

/// Like [`VIEWS`], with ranges whose ends depend on the unknowns.
const RANGE_VIEWS: &[&str] = &[
    "v(X) :- s(X), p(P), X in P..P + $K;",
    "v(X) :- s(X), p(P), $K in X..min(P, X + 9);",
    "v(X) :- s(X), p(P), $E in max(P, -9)..$K;",
    "v(X) :- s(X), p(P), notin $E in P - $K..P;",
    "v(X) :- s(X), p(P), 6 / X in 1..min(P, 9);",
    "v(Y) :- s(X), Y in X..X + $K;",
    "v(Y) :- s(X), p(P), Y in X..min(P, X + 2);",
    "v(size((X..X + 1) | (P - 1..P))) :- s(X), p(P);",
];

const TESTS: &[&str] = &["X $C $K", "X $C P", "X == P", "X == $K", "$E $C $K"];

/// In these, `$T` is one of the [`TESTS`].
const GOALS: &[&str] = &[
    "never t; t() :- v(X), p(P), $T;",
    "never t; t() :- v(#r, X), p(#a, P), $T;",
    "never t; t() :- v(#r, X), p(#r, P), $T, notin crashed(#a);",
    "never t; history h; h(X) :- v(#r, X); t() :- h(X), h(P), X != P, $T;",
    "never t; t(#X)@async :- put(X), X $C b;",
    "reachable t; t() :- v(X), p(P), $T;",
    "finally t; t() :- v(#r, X), p(#r, P), $T;",
    "finally never t; t() :- v(#r, X), p(#r, P), $T;",
    "output v;",
    "output t; keep t; t() :- v(X), p(P), $T;",
    "output t; choice s; keep t; t() :- v(X), p(P), $T;",
    "output s; never t; t() :- v(X), p(P), $T;",
];

const DECLARATIONS: &[&str] = &[
    "",
    "",
    "",
    "",
    "fifo;",
    "serial;",
    "assume ?x >= 0;",
    "assume ?x != ?y;",
    "assume ?x < ?y;",
    "assume ?x + ?y < 9;",
    "assume never p(#a, P), P $C $K;",
];

const FUNCTIONS: &str = "function gap(A, B) = A - B :- A >= B; function gap(A, B) = B - A;";

/// Returns the text of a program, and the options that allow its faults.
pub fn program(seed: u64) -> (String, ResolveOptions) {
    with_views(seed, VIEWS)
}

/// Like [`program`], but the unknowns always pass through terms for sets.
pub fn program_with_sets(seed: u64) -> (String, ResolveOptions) {
    with_views(seed, SET_VIEWS)
}

/// Like [`program`], but the unknowns always pass through a range.
pub fn program_with_ranges(seed: u64) -> (String, ResolveOptions) {
    with_views(seed, RANGE_VIEWS)
}

fn with_views(seed: u64, views: &[&str]) -> (String, ResolveOptions) {
    let rng = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut lines = vec!["nodes a, b, r; p(?y);", "m(#r, $E, N)@async :- put(#N, X), p(#N, P);"];
    lines.extend([CLIENTS, STORES, views, GOALS, DECLARATIONS].map(|stage| pick(stage, rng)));
    let mut text = lines.join("\n");

    let holes: [(&str, &[&str]); 5] = [
        ("$T", TESTS),
        ("$E", EXPRESSIONS),
        ("$V", &["?x", "?y", "?y", "?z", "$K", "$K"]),
        ("$C", &["<", "<=", ">", ">=", "!="]),
        ("$K", &["0", "1", "2", "3", "4"]),
    ];
    for (hole, fillings) in holes {
        while text.contains(hole) {
            text = text.replacen(hole, pick(fillings, rng), 1);
        }
    }
    if text.contains("gap(") {
        text += FUNCTIONS;
    }

    let mut faults = FaultOptions::default();
    match rng.random_range(0..12) {
        0 => faults.omissions = 1,
        1 => faults.crashes = 1,
        2 => faults.restarts = 1,
        3 => faults.duplications = 1,
        _ => {}
    }
    (text, ResolveOptions { faults, ..ResolveOptions::default() })
}

fn pick<'a>(options: &[&'a str], rng: &mut ChaCha8Rng) -> &'a str {
    options.choose(rng).expect("a list that is not empty")
}
