//! Random programs that try to earn confluence with a seal, a latch, a sequence number or a value
//! that only improves, often with a random mistake. Each rule is on a line of its own.

use super::proof_samples::Sample;
use super::replicas::{add_mistakes, pick};
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

const NETWORK: &str = "nodes s[2], t; output o;
d(#s1, 1); d(#s1, 2); d(#s2, 3); w(#t, 1); w(#t, 2); w(#t, 3);";

const DELIVERY: [&str; 5] = ["", "", "serial;", "fifo;", "serial;\nfifo;"];

/// How a source comes to send `out(X)`, and when it is `over()`.
const SOURCES: [&str; 6] = [
    "go(#S)@1 :- s(S);\nout(X) :- go(), d(X);\nover()@next :- go();",
    "go(#S)@1 :- s(S);\nout(X) :- go(), d(X);\nover() :- go();",
    "keep did;\nmust out(X) :- s(self), d(X), notin did(X);\ndid(X)@next :- out(X);
over() :- s(self), forall (d(X) => did(X));",
    "keep ack;\nout(X) :- s(self), d(X);\nonce ack(#S, X)@async :- got(S, X);
over() :- s(self), forall (d(X) => ack(X));",
    "keep shut;\nmay 2 out(X) :- s(self), d(X), notin shut();\nmay 2 over() :- s(self);
shut()@next :- over();",
    "keep ack;\ntimer r;\nr(X)@async :- s(self), d(X), notin ack(X);\nout(X) :- r(X);
once ack(#S, X)@async :- got(S, X);\nover() :- s(self), forall (d(X) => ack(X));",
];

/// How the target stores what it has `got(S, X)`.
const STORES: [&str; 4] = [
    "keep m;\ngot(S, X) :- m(S, X);",
    "keep got;\ngot(S, X) :- m(S, X);",
    "keep got;\ngot(S, X)@next :- m(S, X);",
    "table got(s, x);\ngot(S, X)@next :- m(S, X);\ndelete got(S, X)@next :- got(S, X), X > 2;",
];

/// When it takes a source to be `sealed(S)`.
const SEALS: [&str; 4] = [
    "keep sealed;\nonce sealed(#t, self)@async :- over();",
    "keep sealed;\nonce end(#t, self)@async :- over();\nsealed(S)@next :- end(S);",
    "keep end;\nn(count<X>) :- d(X);\nonce end(#t, self, N)@async :- over(), n(N);
k(S, count<X>) :- got(S, X);\nsealed(S) :- end(S, N), k(S, K), K >= N;",
    "keep end;\nonce end(#t, self, A)@async :- over(), A == {X for d(X)};
lacks(S) :- end(S, A), X in A, notin got(S, X);\nsealed(S) :- end(S, _), notin lacks(S);",
];

/// What it concludes once `all()` are sealed.
const QUERIES: [&str; 8] = [
    "keep o;\no(X) :- w(X), notin got(_, X), all();",
    "keep o;\no(X)@next :- sealed(S), w(X), notin got(S, X);",
    "keep o;\no(max<X>) :- got(_, X), all();",
    "keep o;\nv(S, sum<X>) :- got(S, X);\no(V) :- v(S, V), sealed(S);",
    "keep o;\nv(1) :- got(_, 1);\nv(Y) :- v(X), got(_, Y), Y == X + 1;\no(X) :- w(X), notin v(X), all();",
    "keep o, told;\nv(min<X>) :- got(_, X);\no(X)@next :- v(X), notin told(), all();\ntold()@next :- all();",
    "keep o;\nlattice v(X: max);\nv(X) :- got(_, X);\no(X) :- exact v(X), all();",
    "keep ran;\ntable o(-> x);\nv(min<X>) :- got(_, X), notin ran(X), all();\nran(X)@next :- v(X);
o(X)@next :- v(X);",
];

/// How sources number the messages `m(S, I, X)`.
const NUMBERINGS: [&str; 4] = [
    "once m(#t, self, X, X)@async :- s(self), d(X);",
    "once m(#t, self, 1, X)@async :- s(self), d(X);",
    "table n(-> i);\nn(#S, 1)@1 :- s(S);\nmay 2 put(X) :- d(X);\nn(I + 1)@next :- put(_), n(I);
m(#t, self, I, X)@async :- put(X), n(I);",
    "table n(-> i);\nn(#S, 1)@1 :- s(S);\nmust put(I) :- n(I), d(I);\nn(I + 1)@next :- put(I);
m(#t, self, I, I)@async :- put(I);",
];

/// What the target makes of them.
const CONSUMERS: [&str; 8] = [
    "keep m;\ntable o(s -> i, x);\no(#t, S, 1, 0)@1 :- s(S);\no(S, I + 1, X)@next :- o(S, I, _), m(S, I, X);",
    "keep m;\ntable o(-> i, x);\no(#t, 1, 0)@1;\no(I + 1, X)@next :- o(I, _), m(s1, I, X);",
    "keep m, o;\ntable c(s -> i);\nc(#t, S, 1)@1 :- s(S);\nc(S, I + 1)@next :- c(S, I), m(S, I, _);
o(S, X) :- m(S, I, X), c(S, I);",
    "keep m, o;\ntable c(s -> i);\nc(#t, S, 1)@1 :- s(S);\nc(S, I + 1)@next :- c(S, I), m(S, I, _);
o(I, J) :- c(s1, I), c(s2, J);",
    "keep m;\ntable c(-> i);\nc(#t, 1)@1;\nc(I + 1)@next :- c(I), m(_, I, _);\no(X) :- c(I), m(_, J, X), J > I;",
    "table o(s -> x);\no(S, X)@next :- m(S, _, X);",
    "table o(-> x);\no(#t, 0)@1;\nv(max<X>) :- m(_, _, X);\no(X)@next :- v(X), o(Y), X > Y;",
    "keep o;\ntable b(-> x);\nb(#t, 9)@1;\nv(min<X>) :- m(_, _, X);\nb(X)@next :- v(X), b(Y), X < Y;
o() :- b(X), X < 3;",
];

const CHANGES: [(&str, &str); 9] = [
    ("notin ", ""),
    ("@next", ""),
    (") :-", ")@next :-"),
    ("once ", ""),
    (" + 1", ""),
    (" > ", " != "),
    ("K >= N", "K + 1 >= N"),
    ("all()", "sealed(_)"),
    ("(S, X)", "(_, X)"),
];

const CONDITIONS: [&str; 4] = ["X > 1", "notin o(_)", "notin w(2)", "d(3)"];

fn sealed(random: &mut ChaCha8Rng) -> String {
    let parts = [&SOURCES[..], &STORES, &SEALS, &QUERIES].map(|parts| pick(parts, random));
    let glue = "once m(#t, self, X)@async :- out(X);\nall() :- w(_), forall (s(S) => sealed(S));";
    format!("{glue}\n{}", parts.join("\n"))
}

fn numbered(random: &mut ChaCha8Rng) -> String {
    format!("{}\n{}", pick(&NUMBERINGS, random), pick(&CONSUMERS, random))
}

/// Returns a body that reads one of `first`, and up to two of `rest`. Each letter is a relation.
fn body(random: &mut ChaCha8Rng, first: &str, rest: &str) -> String {
    let letter = |random: &mut ChaCha8Rng, names: &str| {
        names[random.random_range(0..names.len())..][..1].to_string()
    };
    let forms = ["R(X)", "notin R(X)", "notin R(X)", "R(_)", "notin R(_)", "forall (d(Y) => R(Y))"];
    let mut literals = vec![format!("{}(X)", letter(random, first))];
    for _ in 0..random.random_range(0..3) {
        literals.push(pick(&forms, random).replace('R', &letter(random, rest)));
    }
    literals.join(", ")
}

/// Returns rules that follow no protocol, with flags that latch and state that is dropped.
fn latched(random: &mut ChaCha8Rng) -> String {
    let mut lines = vec!["d(#t, 1); e(#s1, 1)@1; e(#s1, 2)@2; c(#t, 1)@1;".to_string()];
    let kept = ["m", "n", "k", "o"].into_iter().filter(|_| random.random_bool(0.75));
    lines.extend(kept.map(|name| format!("keep {name};")));

    let rules: [(&[&'static str], _, _); _] = [
        (&["once m(#t, X)@async", "once m(#t, X)@async", "m(#t, X)@async"], "dej", "dnk"),
        (&["once n(#s1, X)@async", "once n(#t, X)@async"], "dmkc", "dmk"),
        (&["must j(X)", "may 2 j(X)", "j(X)", "timer j;\nj(X)@async"], "dn", "dnk"),
        (&["k(X)@next", "k(X)@next", "k(X)"], "mnej", "dmnko"),
        (&["c(X)@next"], "c", "mnkj"),
        (&["o(X)", "o(X)@next"], "mnkc", "mnkc"),
    ];
    for (heads, first, rest) in rules {
        lines.push(format!("{} :- {};", pick(heads, random), body(random, first, rest)));
    }
    lines.join("\n")
}

/// Returns the program of a seed. No theorem shows its confluence from the form of its rules.
pub fn sample(seed: u64) -> Sample {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let family = [sealed, latched, numbered, sealed, latched][(seed % 5) as usize];
    loop {
        let rules = format!("{}\n{}", pick(&DELIVERY, random), family(random));
        let mut lines = Vec::from_iter(rules.lines().map(String::from));
        add_mistakes(&mut lines, &CHANGES, &CONDITIONS, random);

        let rules = lines.join("\n");
        let sample = Sample::read(format!("{NETWORK}\n{rules}"), FaultOptions::default());
        if let Some(sample) = sample.filter(|sample| sample.analysis.theorem.is_none()) {
            return Sample { is_audited: seed.is_multiple_of(7), ..sample };
        }
    }
}
