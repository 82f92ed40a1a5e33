//! Random programs in two spellings. One has named columns, terms for sets, flags, properties with
//! their rules, aggregates of tuples, and inputs whose head alone names a node. The other spells all
//! of these out with positions, comprehensions and `forall`.
//!
//! A client sends numbers to servers, which collect them in sets and tell each other. The servers
//! are symmetric, and so are the sets of them.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

/// A program, or a part of one.
pub struct TwoSpellings {
    pub short: String,
    pub plain: String,
}

/// A template has a short and a plain text, with the same holes.
type Template = (&'static str, &'static str);

// Each hole is `$`, a letter for what fills it, and a digit that tells holes apart:
// `$I` is a set of the numbers 0 to 3, `$N` a set of nodes, `$T` a test, and `$K` a number.
// `$V` is a fresh variable. `Nums`, `Peers`, `X` and `P` are bound wherever these stand.

const NUMBER_SETS: &[Template] = &[
    ("Nums", "Nums"),
    ("Nums", "Nums"),
    ("{X}", "{X}"),
    ("{$K1, X}", "{$K1, X}"),
    ("(X..$K1)", "{$V1 for small($V1), $V1 >= X, $V1 <= $K1}"),
    ("($K1..X - 1)", "{$V1 for small($V1), $V1 >= $K1, $V1 < X}"),
];

const NODE_SETS: &[Template] = &[("Peers", "Peers"), ("Peers", "Peers"), ("{P}", "{P}")];

/// Here, `$S` is a set of the same kind as the result.
const OPERATIONS: &[Template] = &[
    ("($S1 | $S2)", "{$V1 for $V2 in {$S1, $S2}, $V1 in $V2}"),
    ("($S1 & $S2)", "{$V1 for $V1 in $S1, $V1 in $S2}"),
    ("difference($S1, $S2)", "{$V1 for $V1 in $S1, forall ($V2 in $S2 => $V2 != $V1)}"),
];

const TESTS: &[Template] = &[
    ("X >= 0", "X >= 0"),
    ("$K1 in $I1", "$K1 in $I1"),
    ("notin X in $I1", "forall ($V1 in $I1 => $V1 != X)"),
    ("notin $K1 in $I1", "forall ($V1 in $I1 => $V1 != $K1)"),
    ("notin P in $N1", "forall ($V1 in $N1 => $V1 != P)"),
    ("notin (X, P) in {(1, P)}", "X != 1"),
    ("size($I1) > $K1", "size($I1) > $K1"),
    ("size($N1) == $K1", "size($N1) == $K1"),
    ("$I1 != $I2", "$I1 != $I2"),
    ("$I1 - {X} == {}", "forall ($V1 in $I1 => $V1 == X)"),
    ("$N1 in subsets($N2)", "forall ($V1 in $N1 => $V1 in $N2)"),
    ("size(subsets($I1)) > 2", "size($I1) > 1"),
];

const NETWORK: Template = (
    "nodes c, s[2]; table state(-> numbers, peers, last); table busy(); message put(number, from);
     small(0); small(1); small(2); small(3); state(peers: {}, numbers: {$K1}, last: 0)@1;
     may 2 pick(#c, S, X) :- s(S), X in 1..2;
     put(#S, from: self, number: X)@async :- pick(S, X);",
    "nodes c, s[2]; table state(-> numbers, peers, last); message put(number, from);
     small(0); small(1); small(2); small(3); state({$K1}, {}, 0)@1;
     may 2 pick(#c, S, X) :- s(#c, S), X in {1, 2};
     put(#S, X, self)@async :- pick(S, X);",
);

/// In these, `$H` handles a message.
const PROTOCOLS: &[Template] = &[
    (
        "serial; state(numbers: $I1, peers: $N1, last: X)@next :- $H1, $T1;
         busy()@next :- put(number: 1); delete busy()@next :- put(number: 2);",
        "serial; state(numbers: $I1, peers: $N1, last: X)@next :- $H1, $T1;
         busy()@next :- put(1, _), notin put(2, _); busy()@next :- busy(), notin put(2, _);",
    ),
    (
        "serial; state($I1, Peers | {P}, X)@next :- $H1; busy()@next :- $H2, $T1;
         put(#S, X, self)@async :- $H3, c == P, s(S), S != self, $T2;",
        "serial; state($I1, {$V1 for $V2 in {Peers, {P}}, $V1 in $V2}, X)@next :- $H1;
         keep busy; busy()@next :- $H2, $T1; put(#S, X, self)@async :- $H3, c == P, s(S), S != self, $T2;",
    ),
    (
        "best(max<(X, Y)>) :- put(X, from: _), state(last: Y); busy()@next :- $H1, $T1;
         state(numbers: $I1, last: X)@next :- best((X, _)), $H2, notin put(number: 3);",
        "best(max<$V1>) :- put(X, _), state(_, _, Y), $V1 == (X, Y); keep busy; busy()@next :- $H1, $T1;
         state(numbers: $I1, last: X)@next :- best((X, _)), $H2, notin put(3, _);",
    ),
    (
        "lattice all(V: set); keep all; all($I1) :- $H1; state(numbers: V - {$K1})@next :- exact all(V);
         busy()@next :- all(V), $K2 in (V & $K3..3) - {2};",
        "lattice all(V: set); keep all; all($I1) :- $H1;
         state(numbers: {Y for Y in V, Y != $K1})@next :- exact all(V);
         keep busy; busy()@next :- all(V), $K2 in V, $K2 >= $K3, $K2 != 2;",
    ),
];

const HANDLER: Template =
    ("put(from: P, number: X), state(Nums, peers: Peers)", "put(X, P), state(Nums, Peers, _)");

/// In these, `$R` reads the state of the server `P`.
const GOALS: &[Template] = &[
    ("never bad() :- $R1, busy(#P), $T1;", "never bad; bad() :- $R1, busy(#P), $T1;"),
    ("never bad() :- $H1, $T1, $T2;", "never bad; bad() :- $H1, $T1, $T2;"),
    (
        "never bad() :- $R1, state(#Q, last: X), Q != P, X > 0, $T1; never bad() :- put(number: 3);",
        "never bad; bad() :- $R1, state(#Q, _, _, X), Q != P, X > 0, $T1; bad() :- put(3, _);",
    ),
    ("reachable good() :- $R1, X > 0, $T1;", "reachable good; good() :- $R1, X > 0, $T1;"),
    (
        "finally never odd() :- $R1, notin state(#P, last: 0), $T1;",
        "finally never odd; odd() :- $R1, notin state(#P, _, _, 0), $T1;",
    ),
    ("lemma never state(#P, last: 2), busy(#P);", "lemma never state(#P, _, _, 2), busy(#P);"),
    ("output state;", "output state;"),
    ("output busy;", "output busy;"),
];

const READER: Template = ("state(#P, Nums, last: X, peers: Peers)", "state(#P, Nums, Peers, X)");

/// Returns the two spellings of the program of a seed.
pub fn short_forms(seed: u64) -> TwoSpellings {
    let mut generator = Generator { rng: ChaCha8Rng::seed_from_u64(seed), variables: 0 };
    let parts = [&[NETWORK], PROTOCOLS, GOALS].map(|templates| generator.any_of(templates, 0));
    TwoSpellings {
        short: parts.each_ref().map(|part| part.short.as_str()).join("\n"),
        plain: parts.each_ref().map(|part| part.plain.as_str()).join("\n"),
    }
}

struct Generator {
    rng: ChaCha8Rng,
    variables: usize,
}

impl Generator {
    fn any_of(&mut self, templates: &[Template], depth: u32) -> TwoSpellings {
        let (short, plain) = *templates.choose(&mut self.rng).expect("a template");
        self.fill(short.to_string(), plain.to_string(), depth)
    }

    /// Fills each hole in the same way in both texts.
    fn fill(&mut self, mut short: String, mut plain: String, depth: u32) -> TwoSpellings {
        while let Some(start) = plain.find('$') {
            let hole = plain[start..start + 3].to_string();
            let filling = self.filling(&hole[1..2], depth);
            short = short.replace(&hole, &filling.short);
            plain = plain.replace(&hole, &filling.plain);
        }
        TwoSpellings { short, plain }
    }

    fn filling(&mut self, letter: &str, depth: u32) -> TwoSpellings {
        let same = |text: String| TwoSpellings { short: text.clone(), plain: text };
        match letter {
            "I" | "N" if depth < 2 && self.rng.random_ratio(2, 3 + 3 * depth) => {
                let (short, plain) = OPERATIONS.choose(&mut self.rng).expect("an operation");
                let [short, plain] =
                    [short, plain].map(|it| it.replace("$S", &format!("${letter}")));
                self.fill(short, plain, depth + 1)
            }
            "I" => self.any_of(NUMBER_SETS, depth),
            "N" => self.any_of(NODE_SETS, depth),
            "T" => self.any_of(TESTS, depth),
            "H" => self.any_of(&[HANDLER], depth),
            "R" => self.any_of(&[READER], depth),
            "K" => same(self.rng.random_range(0..=3).to_string()),
            _ => {
                self.variables += 1;
                same(format!("V{}", self.variables))
            }
        }
    }
}
