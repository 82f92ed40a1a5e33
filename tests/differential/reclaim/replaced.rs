//! Frees storage in random stores in which a later write replaces an earlier one. Some of their
//! rules need old entries.

use super::reclaimed;
use edelweiss::question::MessageFaults;
use edelweiss::relations::RelationTable;
use edelweiss::storage::measure_storage;
use edelweiss::uses::ReclaimMutation;
use questions::equiv::question::OutcomeComparison;
use rand::SeedableRng;
use rand::rngs::ChaCha8Rng;
use rayon::prelude::*;
use semantics::budget::Budget;
use support::generators::stores::{EXTRAS, READERS, TRANSPORTS, events, rules};
use support::load::Source;
use support::seeds;

/// Returns the number of writes that are stored after this many writes of one key.
fn stored_after(text: &str, writes: u64) -> usize {
    let rules = text
        .lines()
        .filter(|line| !line.starts_with("put(") && !line.starts_with("del("))
        .collect::<Vec<_>>()
        .join("\n");
    let events: String = (1..=writes).map(|at| format!("put(#a, k, {at}, x)@{at};")).collect();
    let (read, as_written) = Source::text(&format!("{rules}\n{events}")).read_model();
    let (program, _) = read.program.expect("a program");
    measure_storage(&program, &RelationTable::read(&program, &as_written), &Budget::default())
        .map_or(0, |stored| stored.relations.get("w").copied().unwrap_or(0))
}

#[test]
fn random_stores_keep_their_outcomes_and_lose_their_old_entries() {
    let stores = seeds::count(seeds::size(24, 60));
    let check = |seed| {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let ((rules, is_plain), events) = (rules(&mut random), events(&mut random));
        let answer = reclaimed(
            &format!("{rules}\n{events}"),
            MessageFaults { omissions: 1, duplications: 1 },
            None,
        );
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
            faults
                .into_iter()
                .any(|(_, compared)| matches!(compared.comparison, OutcomeComparison::Same)),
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
    assert!(!reclaimed(&text, MessageFaults::NONE, None).written.plan.freed.contains_key("w"));
    assert!(
        reclaimed(&text, MessageFaults::NONE, Some(ReclaimMutation::OneReader))
            .difference()
            .is_some()
    );
}

#[test]
fn entries_stay_that_are_read_in_unusual_ways() {
    const STORE: &str =
        "nodes a, b; event put, ok; output value; keep w; w(K, T, V) :- put(K, T, V);
        put(#a, a, 1, x)@1; put(#a, a, 2, y)@1; ok(#a, 2)@2;";
    const LATEST: &str = "new(K, max<T>) :- w(K, T, _); value(K, V) :- new(K, T), w(K, T, V);";
    let frees = |rules: &str| {
        let (read, as_written) = Source::text(&format!("{STORE} {rules}")).read_model();
        let (program, _) = read.program.expect("a valid program");
        edelweiss::question::write(&program, &as_written, None).plan.freed.contains_key("w")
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
