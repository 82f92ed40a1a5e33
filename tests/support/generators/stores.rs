//! Generates stores in which a later write replaces an earlier one.

use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

/// Ways for writes and deletions to reach the logs `w` and `d`.
pub const TRANSPORTS: [&str; 5] = [
    "wm(#M, K, T, V)@async :- put(K, T, V), node(M); w(K, T, V) :- wm(K, T, V); dm(#M, T, K)@async :- del(K, T), node(M); d(T, K) :- dm(T, K);",
    "w(#b, K, T, V)@async :- put(K, T, V); d(#b, T, K)@async :- del(K, T);",
    "w(K, T, V) :- put(K, T, V); d(T, K) :- del(K, T); wm(#b, K, T, V)@async :- w(#a, K, T, V); w(K, T, V)@next :- wm(K, T, V);",
    "w(K, T, V) :- put(K, T, V); d(T, K) :- del(K, T); w(#b, K, T, V)@async :- w(#a, K, T, V); d(#b, T, K)@async :- d(#a, T, K);",
    "w(K, T, V)@next :- put(K, T, V); wm(#b, K, T, V)@async :- put(K, T, V); w(K, T, V) :- wm(K, T, V); d(#b, T, K)@async :- del(K, T);",
];

/// Ways to derive `value` from the latest entries.
pub const READERS: [&str; 7] = [
    "new(K, max<T>) :- w(K, T, _); value(K, V) :- new(K, T), w(K, T, V);",
    "new(min<T>, K) :- w(K, T, _); value(K, V) :- w(K, T, V), new(T, K), notin d(T, K);",
    "old(K, T) :- w(K, T, _), w(K, U, _), U > T; old(K, T) :- w(K, T, _), d(U, K), U > T; value(K, V) :- w(K, T, V), notin old(K, T);",
    "old(K, T) :- d(U, K), w(K, T, _), U >= T; old(J, S) :- w(J, S, _), w(J, U, _), S < U; value(K, V) :- w(K, T, V), notin old(K, T);",
    "at(K, T) :- w(K, T, _); at(K, T) :- d(T, K); new(K, max<T>) :- at(K, T); value(K, V) :- new(K, T), w(K, T, V);",
    "new(K, max<T>) :- w(K, T, _); gone(K, max<T>) :- d(T, K); dead(K) :- new(K, T), gone(K, U), U > T; value(K, V) :- new(K, T), w(K, T, V), notin dead(K);",
    "old(K, T, V) :- w(K, T, V), w(K, U, _), U > T; old(K, T, V) :- w(K, T, V), w(K, T, W), W > V; value(K, V) :- w(K, T, V), notin old(K, T, V);",
];

/// Further readers. Most of them need some old entries.
pub const EXTRAS: [&str; 9] = [
    "extra(K, count<T>) :- w(K, T, _);",
    "extra(K, min<T>) :- w(K, T, _);",
    "extra(K, max<T>) :- w(K, T, x);",
    "extra(K, 0) :- w(K, _, _), notin d(_, K);",
    "extra(K, 0) :- w(K, T, _), d(T, K);",
    "extra(K, T) :- d(T, K), notin w(K, T, _);",
    "extra(K, 0) :- d(T, K), w(K, U, _), U > T;",
    "extra(K, V)@next :- value(K, V); keep extra;",
    "ping(#b, K, T)@async :- w(#a, K, T, _); extra(K, T) :- ping(K, T), notin w(K, T, _); keep extra;",
];

/// Returns the rules of a store, and whether only its latest entries count.
pub fn rules(random: &mut ChaCha8Rng) -> (String, bool) {
    let [transport, reader, extra] =
        [&TRANSPORTS[..], &READERS, &EXTRAS].map(|all| *all.choose(random).expect("a choice"));
    let extra = random.random_bool(0.4).then(|| format!("output extra; {extra}"));
    let restriction = ["", "", "", "serial;"].choose(random).expect("a choice");
    let text = format!(
        "nodes a, b; event put, del; output value; keep w, d; {restriction}\n{transport}\n{reader}\n"
    );
    (text + extra.as_deref().unwrap_or(""), extra.is_none())
}

pub fn events(random: &mut ChaCha8Rng) -> String {
    let event = |number| {
        let [key, value] =
            [["k", "k", "k", "j"], ["x", "y", "x", "y"]].map(|all| all[random.random_range(0..4)]);
        let (version, step) = (random.random_range(1..4), random.random_range(1..3));
        match number < 2 || random.random_bool(0.3) {
            true => format!("put(#a, {key}, {version}, {value})@{step};\n"),
            false => format!("del(#a, {key}, {version})@{step};\n"),
        }
    };
    (0..3).map(event).collect()
}
