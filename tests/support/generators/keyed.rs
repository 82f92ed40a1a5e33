//! Generates replicated stores and quorum protocols with keys, and with invariants across nodes.
//!
//! A program takes one line from each of several lists. Most lines treat the keys separately, but
//! some tie them together, in each way that the search for independent keys has to notice. In a
//! line, `$r(K, V)` is an atom whose two columns the generator may swap or pack into a tuple.

use super::protocols::Protocol;
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

const NETWORKS: &[&str] = &[
    "nodes c, r[2];",
    "nodes c, r[2]; serial;",
    "nodes c, r[2]; serial;",
    "nodes c, r[2]; serial; fifo;",
    "nodes c, r[2]; serial c; fifo put;",
    "nodes c, r[3]; serial;",
    "nodes c, r[1];",
    "nodes c, r[1]; serial;",
    "nodes c, r[1]; fifo;",
    "nodes c, r[1]; serial; causal;",
    "nodes c, r[1]; drift 2;",
];

const KEYS: &[&str] = &["const k = x, l = y;", "const k = 1, l = 2;"];

/// Each derives `go(K, V)` at the client.
const REQUESTS: &[&str] = &[
    "go(#c, k, 1)@1; go(#c, l, 1)@1;",
    "go(#c, k, 1)@1; go(#c, l, 2)@2;",
    "go(#c, k, 1)@1; go(#c, l, 1)@1; go(#c, l, 2)@2;",
    "start(#c)@1; go(K, 1) :- start(), id(K);",
    "may 1 go(#c, K, 1) :- id(#c, K);",
    "may 2 go(#c, K, 1) :- id(#c, K);",
    "may 2 go(#c, K, V) :- id(#c, K), V in {1, 2};",
    "must go(#c, K, 1) :- id(#c, K), notin went(#c, K); went(K)@next :- go(K, _); keep went;",
    "go(#c, k, 1)@1; go(l, 2) :- quorum(k), notin done(k);",
];

const SENDS: &[&str] = &[
    "$put(#R, K, V)@async :- go(K, V), r(R);",
    "$put(#R, K, V)@async :- go(K, V), r(R);",
    "$put(#R, K, V)@async :- go(K, V), r(R);",
    "$put(#r1, K, V)@async :- go(K, V); $put(#R, K, V)@async :- $put(#r1, K, V), r(R), R != r1;",
    "todo(K, V) :- go(K, V); keep todo; $put(#R, K, V)@async :- todo(K, V), r(R), notin done(K);",
    "timer t; t(K, V)@async :- go(K, V); $put(#R, K, V)@async :- t(K, V), r(R);
     delete t(K, _)@next :- quorum(K);",
    "timer t; t(K, V)@async :- go(K, V); $put(#R, K, V)@async :- t(K, V), r(R);
     delete t(_, K)@next :- quorum(K);",
];

/// Each derives `has(K, V)` at the replicas.
const STORES: &[&str] = &[
    "keep has; has(K, V) :- $put(K, V);",
    "keep has; has(K, V)@next :- $put(K, V);",
    "keep has; durable has; has(K, V)@next :- $put(K, V), notin has(K, _);",
    "keep has; has(K, V)@next :- $put(K, V), notin has(_, _);",
    "table has(key -> value); has(K, V)@next :- $put(K, V);",
    "keep put; has(K, V) :- $put(K, V);",
    "keep put; has(K, max<V>) :- $put(K, V);",
    "keep put, old; old(K)@next :- $put(K, _); has(K, V) :- $put(K, V), notin old(K);",
    "lattice top(K, V: max); keep top; top(K, V) :- $put(K, V); has(K, V) :- exact top(K, V);",
    "keep has, seen; seen(K)@next :- $put(K, _); has(K, 1)@next :- $put(K, _);
     has(K, 2)@next :- $put(K, _), seen(K);",
    "keep has, seen; seen()@next :- $put(_, _); has(K, 1)@next :- $put(K, _), notin seen();",
    "keep has; has(K, V) :- $put(K, V); has(K, 2)@next :- has(K, _), has(L, _), K != L;",
];

const REPLIES: &[&str] = &[
    "$ack(#c, K, self)@async :- $put(K, _);",
    "$ack(#c, K, self)@async :- $put(K, _), notin has(K, _);",
    "once $ack(#c, K, self)@async :- has(K, _);",
    "once $ack(#c, K, self)@async :- has(K, 2);",
    "once $ack(#c, K, r1)@async :- has(#r1, K, _);",
];

const QUORUMS: &[&str] = &[
    "quorum(K) :- acked(K, _);",
    "acks(K, count<R>) :- acked(K, R); quorum(K) :- acks(K, N), N >= 2;",
    "acks(count<R; K>) :- acked(K, R); quorum(K) :- acked(K, _), acks(N), N >= 2;",
    "quorum(K) :- acked(K, _), forall (r(R) => acked(K, R));",
];

const COMMON: &str = "id(k); id(l); keep acked, done;
acked(K, R) :- $ack(K, R); done(K)@next :- quorum(K);";

/// Each derives `bad`. The `%` stands for the number of the property.
const VIOLATIONS: &[&str] = &[
    "bad%() :- has(#A, K, V), has(#B, K, W), V != W;",
    "bad%() :- has(#A, K, V), has(#B, L, W), A != B, K != L, V > W;",
    "bad%() :- has(#A, K, _), has(#B, K, _), A != B, notin done(#c, K);",
    "bad%(K) :- done(#c, K), r(R), notin has(#R, K, _);",
    "bad%() :- done(#c, K), notin has(#_, K, _);",
    "bad%() :- has(#A, K, V), r(#B, B), notin has(#B, K, V);",
    "bad%() :- has(#A, K, 2), notin has(#_, K, 1), notin acked(#_, K, A);",
    "bad%() :- has(#A, K, _), notin acked(#_, K, A);",
    "bad%() :- has(#A, K, V), has(#B, L, W), A != B, 1 / (V - W + 1) > 1, K == L;",
    "bad%() :- has(K, V), has(L, W), 1 / (V - W + 1) > 1, K == L;",
    "bad%() :- id(#c, K), notin done(#c, K);",
    "bad%() :- $put(#A, K, _), done(#c, K), notin has(#A, K, _);",
    "bad%(K) :- has(K, V), V > 1;",
    "bad%() :- done(k), notin done(l);",
    "h%(K, A) :- has(#A, K, _); bad%() :- h%(K, A), h%(K, B), A != B;",
    "h%(V) :- has(#A, _, V); bad%() :- h%(V), h%(W), V != W;",
    "h%(K, count<A>) :- has(#A, K, _); bad%() :- h%(K, N), N > 1;",
    "h%(K, count<A>) :- has(#A, K, _); bad%() :- done(#c, K), h%(K, 1);",
    "h%(count<K>) :- has(#A, K, _); bad%() :- h%(2);",
    "h%(K) :- has(#A, K, 1); bad%() :- done(#c, K), notin h%(K);",
    "bad%() :- id(K), forall (r(R) => has(#R, K, _));",
    "history h%; h%(A, K, V) :- has(#A, K, V); bad%() :- h%(A, K, V), notin has(#A, K, V);",
    "history h%; h%(K) :- quorum(K); bad%() :- h%(K), notin has(#r1, K, _);",
];

const KINDS: &[&str] = &["never", "never", "never", "never", "finally never", "reachable"];

const FAIR_GOALS: &[&str] = &[
    "output has;",
    "output done;",
    "output done; choice has;",
    "output any; any(V) :- has(_, V);",
    "output any; keep any; any(V) :- has(_, V);",
    "output any; keep any; any(#c, V)@async :- $put(K, V), notin has(K, _);",
    "output any; keep any; durable any; tell(#r1)@async :- $ack(_, _); any()@next :- tell();",
    "output any; keep any; tell(#c, V)@async :- has(_, V); any(V) :- tell(V);",
    "output any; keep any; tell(#c, V)@async :- $put(_, V); any(V)@next :- tell(V), notin any(_);",
    "output has; choice any; keep any; any(V) :- has(_, V);",
    "converge has among r;",
    "finally done;",
];

/// Returns the program for a seed. A few of them are invalid.
pub fn keyed(seed: u64) -> Protocol {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut lines = vec![COMMON.to_string()];
    for list in [NETWORKS, KEYS, REQUESTS, SENDS, STORES, REPLIES, QUORUMS] {
        lines.push(pick(random, list).to_string());
    }

    let properties = pick(random, &[0, 1, 1, 1, 2]);
    for number in 0..properties {
        let line = format!("{} bad%; {}", pick(random, KINDS), pick(random, VIOLATIONS));
        lines.push(line.replace('%', &number.to_string()));
    }
    if properties == 0 || random.random_ratio(1, 8) {
        lines.push(pick(random, FAIR_GOALS).to_string());
    }

    let mut text = lines.join("\n") + "\n";
    for relation in ["put", "ack"] {
        let layout = pick(random, &["<, >", "<, >", ">, <", "(<, >)"]);
        text = lay_out(&text, relation, layout);
    }

    let mut faults = FaultOptions::default();
    match random.random_range(0..12) {
        0 => faults.omissions = 1,
        1 => faults.duplications = 1,
        2 => faults.restarts = 1,
        3 => faults.crashes = 1,
        _ => {}
    }
    Protocol { text, faults }
}

fn pick<T: Copy>(random: &mut ChaCha8Rng, choices: &[T]) -> T {
    *choices.choose(random).expect("a choice")
}

/// Rewrites the marked atoms of a relation. In `layout`, `<` is the key and `>` the other column.
fn lay_out(text: &str, relation: &str, layout: &str) -> String {
    let mark = format!("${relation}(");
    let mut pieces = text.split(&mark);
    let mut result = pieces.next().unwrap_or_default().to_string();
    for piece in pieces {
        let (arguments, rest) = piece.split_once(')').expect("the end of the atom");
        let mut arguments: Vec<&str> = arguments.split(", ").collect();
        let last_two = arguments.split_off(arguments.len() - 2);
        let columns = layout.replace('<', last_two[0]).replace('>', last_two[1]);
        arguments.push(&columns);
        result += &format!("{relation}({}){rest}", arguments.join(", "));
    }
    result
}
