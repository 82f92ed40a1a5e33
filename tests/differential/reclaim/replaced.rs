//! Frees storage in random stores in which a later write replaces an earlier one. Some of their
//! rules need old entries.

use super::{read, reclaimed};
use crate::seeds;
use edelweiss::relations::Relations;
use edelweiss::storage::stored;
use edelweiss::uses::Mutation;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rayon::prelude::*;
use semantics::budget::Budget;
use watershed::equiv::question::Comparison;

/// Ways for writes and deletions to reach the logs `w` and `d`.
const TRANSPORTS: [&str; 5] = [
    "wm(#M, K, T, V)@async :- put(K, T, V), node(M); w(K, T, V) :- wm(K, T, V); dm(#M, T, K)@async :- del(K, T), node(M); d(T, K) :- dm(T, K);",
    "w(#b, K, T, V)@async :- put(K, T, V); d(#b, T, K)@async :- del(K, T);",
    "w(K, T, V) :- put(K, T, V); d(T, K) :- del(K, T); wm(#b, K, T, V)@async :- w(#a, K, T, V); w(K, T, V)@next :- wm(K, T, V);",
    "w(K, T, V) :- put(K, T, V); d(T, K) :- del(K, T); w(#b, K, T, V)@async :- w(#a, K, T, V); d(#b, T, K)@async :- d(#a, T, K);",
    "w(K, T, V)@next :- put(K, T, V); wm(#b, K, T, V)@async :- put(K, T, V); w(K, T, V) :- wm(K, T, V); d(#b, T, K)@async :- del(K, T);",
];

/// Ways to derive `value` from the latest entries.
const READERS: [&str; 7] = [
    "new(K, max<T>) :- w(K, T, _); value(K, V) :- new(K, T), w(K, T, V);",
    "new(min<T>, K) :- w(K, T, _); value(K, V) :- w(K, T, V), new(T, K), notin d(T, K);",
    "old(K, T) :- w(K, T, _), w(K, U, _), U > T; old(K, T) :- w(K, T, _), d(U, K), U > T; value(K, V) :- w(K, T, V), notin old(K, T);",
    "old(K, T) :- d(U, K), w(K, T, _), U >= T; old(J, S) :- w(J, S, _), w(J, U, _), S < U; value(K, V) :- w(K, T, V), notin old(K, T);",
    "at(K, T) :- w(K, T, _); at(K, T) :- d(T, K); new(K, max<T>) :- at(K, T); value(K, V) :- new(K, T), w(K, T, V);",
    "new(K, max<T>) :- w(K, T, _); gone(K, max<T>) :- d(T, K); dead(K) :- new(K, T), gone(K, U), U > T; value(K, V) :- new(K, T), w(K, T, V), notin dead(K);",
    "old(K, T, V) :- w(K, T, V), w(K, U, _), U > T; old(K, T, V) :- w(K, T, V), w(K, T, W), W > V; value(K, V) :- w(K, T, V), notin old(K, T, V);",
];

/// Further readers. Most of them need some old entries.
const EXTRAS: [&str; 9] = [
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
fn rules(random: &mut ChaCha8Rng) -> (String, bool) {
    let [transport, reader, extra] =
        [&TRANSPORTS[..], &READERS, &EXTRAS].map(|all| *all.choose(random).expect("a choice"));
    let extra = random.random_bool(0.4).then(|| format!("output extra; {extra}"));
    let restriction = ["", "", "", "serial;"].choose(random).expect("a choice");
    let text = format!(
        "nodes a, b; event put, del; output value; keep w, d; {restriction}\n{transport}\n{reader}\n"
    );
    (text + extra.as_deref().unwrap_or(""), extra.is_none())
}

fn events(random: &mut ChaCha8Rng) -> String {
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

/// Returns the number of writes that are stored after this many writes of one key.
fn stored_after(text: &str, writes: u64) -> usize {
    let rules = text
        .lines()
        .filter(|line| !line.starts_with("put(") && !line.starts_with("del("))
        .collect::<Vec<_>>()
        .join("\n");
    let events: String = (1..=writes).map(|at| format!("put(#a, k, {at}, x)@{at};")).collect();
    let (read, trees) = read(&format!("{rules}\n{events}"));
    let (program, _) = read.program.expect("a program");
    stored(&program, &Relations::read(&program, &trees), &Budget::default())
        .map_or(0, |stored| stored.relations.get("w").copied().unwrap_or(0))
}

#[test]
fn random_stores_keep_their_outcomes_and_lose_their_old_entries() {
    let stores = seeds::count(seeds::size(24, 60));
    let check = |seed| {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let ((rules, is_plain), events) = (rules(&mut random), events(&mut random));
        let answer = reclaimed(&format!("{rules}\n{events}"), [1, 1], None);
        let text = &answer.written.text;
        assert!(
            answer.difference().is_none(),
            "seed {seed}: other outcomes for\n{rules}\n{events}\n{text}"
        );
        assert!(
            !is_plain || answer.written.plan.freed.contains_key("w"),
            "seed {seed}: nothing is freed in\n{rules}"
        );
        if is_plain && seed % 6 == 0 {
            assert!(stored_after(text, 12) <= 4, "seed {seed}: the storage grows in\n{text}");
        }
        let faults = answer.checks.iter().flat_map(|checks| checks.faults.first());
        [
            answer.checks.is_some(),
            faults.into_iter().any(|(_, compared)| matches!(compared.comparison, Comparison::Same)),
        ]
    };
    let results: Vec<[bool; 2]> = seeds::range(stores).into_par_iter().map(check).collect();
    let [freed, compared] = [0, 1].map(|at| results.iter().filter(|result| result[at]).count());
    println!(
        "{stores} stores, {freed} lose entries, {compared} compared to the end with both faults"
    );
    seeds::share("compared to the end", compared as u64, stores).at_least(51, 100);
}

#[test]
fn a_reader_of_old_entries_is_noticed() {
    let text = format!(
        "nodes a, b; event put, del; output value, extra; keep w, d; {} {} {}
        put(#a, k, 1, x)@1; put(#a, k, 2, y)@2;",
        TRANSPORTS[1], READERS[0], EXTRAS[0]
    );
    assert!(!reclaimed(&text, [0, 0], None).written.plan.freed.contains_key("w"));
    assert!(reclaimed(&text, [0, 0], Some(Mutation::OneReader)).difference().is_some());
}

#[test]
fn entries_stay_that_are_read_in_unusual_ways() {
    const STORE: &str =
        "nodes a, b; event put, ok; output value; keep w; w(K, T, V) :- put(K, T, V);
        put(#a, a, 1, x)@1; put(#a, a, 2, y)@1; ok(#a, 2)@2;";
    const LATEST: &str = "new(K, max<T>) :- w(K, T, _); value(K, V) :- new(K, T), w(K, T, V);";
    let frees = |rules: &str| {
        let (read, trees) = read(&format!("{STORE} {rules}"));
        let (program, _) = read.program.expect("a valid program");
        edelweiss::question::write(&program, &trees, None).plan.freed.contains_key("w")
    };
    assert!(frees(LATEST));
    let sent = "w(#b, K, T, V)@async :- w(#a, K, T, V); new(K, max<T>) :- w(K, T, _); value(K, T) :- new(K, T), w(K, T, z);";
    assert!(frees(&format!("{sent} keep value;")));
    assert!(!frees(&format!("{sent} keep value; w(K, T, z) :- w(K, T, _), ok(T);")));
    let erased = "keep e; e(K, T) :- ok(T), put(K, _, _); old(K, T) :- w(K, T, _), e(K, U), U > T;
        value(K, V) :- w(K, T, V), notin old(K, T); output Written, Erased; Erased(K) :- e(K, _);";
    assert!(frees(&format!("{erased} Written(K) :- e(K, _);")));
    assert!(!frees(&format!("{erased} Written(K) :- w(K, _, _);")));
    assert!(!frees(
        "keep m; m(K, T, T) :- put(K, T, _); stale(K, T, V + 1) :- m(K, T, V), w(K, U, _), U > T;
        value(K, V) :- m(K, T, M), w(K, T, V), notin stale(K, T, V + 1);"
    ));
    assert!(!frees(
        "old(N, T) :- w(N, T, _), w(#N, N, U, _), U > T; value(K, V) :- w(#N, K, T, V), notin old(K, T);"
    ));
    assert!(!frees(&format!(
        "{LATEST} c(K, T) :- w(K, T, _), ok(_); lemma never put(#N, K, T, _), notin c(#N, K, T);"
    )));
}
