//! Random programs whose goals rest on a range, on the sizes of sets, on a cursor or on an induction
//! over a recursive view. About half of the goals are false, often by one.

use super::proof_samples::Sample;
use super::replicas::pick;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

/// Programs in which each word in capitals stands for one of its [`CHOICES`].
const RANGES: &str = "nodes a; never bad; low(#a, 0); high(#a, 2); KEYS
upto(T) :- low(L), high(M), T in LOWER..UPPER GUARD;
top(max<T>) :- upto(T);
bad() :- low(L), high(M), L ORDER M, ABOUT_RANGE;";

const SUMS: &str = "nodes a; never bad; p(#a, 1); p(#a, 2); q(#a, 3); DISJOINT
UNION
np(count<X>) :- p(X);
nq(count<X>) :- q(X);
bad() :- ABOUT_SIZES;
nu(count<X>) :- u(X);";

const TUPLES: &str = "nodes a; never bad; d(#a, 1, 2); d(#a, 2, 2); e(#a, 1, 2);
part(X, Y) :- SUBSET;
rows(count<ROW>) :- part(X, Y);
bad() :- rows(K), K ORDER size({ELEMENT for d(X, Y)}) MISSING;";

const SEALS: &str =
    "nodes s, t; output o; keep m, end, o; d(#s, 1, 2); d(#s, 2, 2); up(#s); w(#t, 1);
once m(#t, X, Y)@async :- d(#s, X, Y);
ANNOUNCE
RECEIVED
o(X) :- end(N), got(K), ENOUGH, w(X), notin m(X, _);";

const CURSORS: &str = "nodes a; finally never bad; d(#a, 0); d(#a, 1); high(#a, 2); keep seen;
table c(-> i); c(#a, 0)@1;
ADVANCE
seen(I)@next :- c(I), d(I);
prefix(FIRST) :- d(0);
prefix(J) :- prefix(I), STRIDE, d(J);
bad() :- ABOUT_CURSOR;
lemma never kept c(#N, _), notin node(N); GUESSING";

const FLOODS: &str = "nodes a; output r = w; keep r; s(#a, x); e(#a, x, y); e(#a, y, z); d(#a, y);
w(X) :- s(X);
w(Y) :- w(X), e(X, Y) FILTER;
r(X)@next :- s(X);
SPREAD :- r(X), e(X, Y) FILTER; // guesses";

const CHOICES: &[(&str, &[&str])] = &[
    ("KEYS", &["", "key low(_), high(_);"]),
    ("LOWER", &["L", "L", "L + 1", "1", "L - 1"]),
    ("UPPER", &["M", "M", "M - 1", "M + 1", "3"]),
    (" GUARD", &["", "", "", ", T != 1", ", T > L"]),
    ("ORDER", &["<", "<=", "==", "!=", ">", ">="]),
    (
        "ABOUT_RANGE",
        &[
            "notin upto(L)",
            "notin upto(M)",
            "notin upto(_)",
            "notin upto(1)",
            "upto(_)",
            "top(X), X < M",
            "notin top(M)",
            "T in L..M, notin upto(T)",
            "upto(T), T < M, notin upto(T + 1)",
        ],
    ),
    ("DISJOINT", &["", "assume never p(X), q(X);", "assume never p(X), q(X), X > 0;", "key q(_);"]),
    (
        "UNION",
        &[
            "u(X) :- p(X); u(X) :- q(X);",
            "u(X) :- p(X); u(X) :- q(X);",
            "u(X) :- p(X), notin q(X);",
            "u(X) :- p(X), q(X);",
            "u(X) :- p(X), X > 1; u(X) :- q(X);",
            "u(X) :- p(X); u(X) :- q(X); u(0) :- p(_);",
        ],
    ),
    (
        "ABOUT_SIZES",
        &[
            "np(P), nq(Q), nu(U), U RELATION P + Q",
            "np(P), nq(Q), nu(U), U RELATION P - Q",
            "np(P), nq(Q), nu(U), U + Q RELATION P + 1",
            "np(P), nu(U), U RELATION P + size({X for q(X)})",
            "np(P), nu(U), U RELATION P + size({X for q(X), notin p(X)})",
            "np(P), nu(U), P RELATION U + size({X for p(X), notin u(X)})",
            "np(P), nq(Q), nu(U), U + size({X for p(X), q(X)}) RELATION P + Q",
            "np(P), nq(Q), nu(U), U + 1 RELATION P + Q",
        ],
    ),
    ("RELATION", &["<", "<", "<=", "!=", ">", ">", ">="]),
    ("SUBSET", &["d(X, Y)", "d(X, Y), e(X, Y)", "d(Y, X)", "e(X, Y)", "d(X, Y), X < Y"]),
    ("ROW", &["X; Y", "X; Y", "Y; X", "X"]),
    ("ELEMENT", &["(X, Y)", "(X, Y)", "(X, Y)", "(Y, X)", "(X, X)", "X"]),
    (" MISSING", &["", ", d(A, B), notin part(A, B)", ", d(A, B), notin part(B, A)"]),
    (
        "ANNOUNCE",
        &[
            "once end(#t, N)@async :- up(#s), N == size({(X, Y) for d(X, Y)});",
            "once end(#t, N)@async :- up(#s), N == size({(Y, X) for d(X, Y)});",
            "once end(#t, N)@async :- up(#s), N == size({(X, X) for d(X, _)});",
            "once end(#t, N)@async :- up(#s), N == size({(X, Y) for d(X, Y), X < Y});",
            "all(count<X; Y>) :- d(X, Y); once end(#t, N)@async :- up(#s), all(N);",
        ],
    ),
    (
        "RECEIVED",
        &[
            "got(count<X; Y>) :- m(X, Y);",
            "got(count<Y; X>) :- m(X, Y);",
            "got(K) :- end(_), K == size({(X, Y) for m(X, Y)});",
            "lattice has(S: set); has({(X, Y)}) :- m(X, Y); has({z}) :- end(_);
             got(K) :- exact has(S), K == size(S);",
        ],
    ),
    ("ENOUGH", &["K >= N", "K >= N", "K == N", "K + 1 >= N"]),
    (
        "ADVANCE",
        &[
            "c(I + 1)@next :- c(I), d(I);",
            "c(I + 1)@next :- c(I), d(I);",
            "c(I + 2)@next :- c(I), d(I);",
            "c(I + 1)@next :- c(I), high(M), I < M;",
            "c(I + 1)@next :- c(I), high(M), I != M;",
            "c(I + 1)@next :- c(I), d(I); c(0)@next :- c(I), notin d(I);",
        ],
    ),
    (
        "ABOUT_CURSOR",
        &[
            "c(I), d(I)",
            "c(I), high(M), I < M",
            "seen(I), notin prefix(I)",
            "prefix(I), notin seen(I)",
            "d(I), I >= 0, notin seen(I)",
        ],
    ),
    ("FIRST", &["0", "0", "1"]),
    ("STRIDE", &["J == I + 1", "J == I + 1", "J == I + 2"]),
    ("GUESSING", &["", "", "", "", "", "", "", "// guesses"]),
    (" FILTER", &["", "", ", d(Y)", ", notin e(Y, X)"]),
    ("SPREAD", &["r(Y)@next", "r(Y)@async", "r(X)@next"]),
];

/// Returns the first valid program that a seed leads to.
pub fn sample(seed: u64) -> Sample {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    loop {
        let families = [RANGES, RANGES, RANGES, SUMS, SUMS, TUPLES, TUPLES, SEALS, CURSORS, FLOODS];
        let mut text = pick(&families, random).to_string();
        for (word, options) in CHOICES {
            while text.contains(word) {
                text = text.replacen(word, pick(options, random), 1);
            }
        }
        let guesses = text.ends_with("// guesses");
        if let Some(sample) = Sample::read(text, FaultOptions::default()) {
            return Sample { guesses, is_audited: random.random_ratio(1, 8), ..sample };
        }
    }
}
