//! A safety search that rolls back after a wrong guess about a dead message must test the same
//! snapshots as one that starts over.

use super::{MAX_TRANSITIONS, finish, with_images};
use dedalus::program::{Fact, Program};
use explorer::driver::{Driver, SearchEnd, Storage};
use explorer::reduction::{ReductionBug, Reductions};
use explorer::safety::SafetySearch;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};
use rayon::prelude::*;
use semantics::budget::Budget;
use std::collections::BTreeSet;
use support::seeds;

/// What a complete search has seen.
struct Coverage {
    snapshots: BTreeSet<Vec<BTreeSet<Fact>>>,
    starts: usize,
}

fn complete(program: &Program, search: SafetySearch<'_>) -> Option<Coverage> {
    let mut driver = Driver::new(search, &(), &mut Storage::Memory);
    if finish(&mut driver, &mut Storage::Memory) != SearchEnd::Complete {
        return None;
    }
    let tested = driver.search.system().tested_snapshots();
    let snapshots = with_images(program, tested.into_iter().collect());
    Some(Coverage { snapshots, starts: driver.search.searches })
}

/// Returns a program in which two nodes raise flags and send messages if they have certain flags.
/// So a message is often ignored at first, and matters later. The property is never violated, but
/// observes all flags.
fn program(seed: u64) -> Program {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    let mut text = String::from(
        "nodes a, b; serial; keep flag; peer(#a, b); peer(#b, a); start(#a)@1; start(#b)@1;
        flag(0)@next :- start(); m(#P, X)@async :- start(), peer(P), X in 0..2;
        never bad; bad() :- flag(#A, X), flag(#B, Y), X + Y == -1;",
    );
    for flag in 1..6 {
        let message = random.random_range(0..4);
        let [needed, forbidden] = [0..flag, flag..6].map(|flags| random.random_range(flags));
        let body =
            format!("m({message}), flag({needed}), notin flag({forbidden}), notin flag({flag})");
        text += &format!("flag({flag})@next :- {body};\n");
        if random.random_bool(0.5) {
            let sent = random.random_range(0..4);
            text += &format!("m(#P, {sent})@async :- {body}, peer(P);\n");
        }
    }
    support::load::program(&text)
}

/// Returns whether both searches agree, or `None` if there is no rollback or the program is too
/// large.
fn agrees(program: &Program, mutation: Option<ReductionBug>) -> Option<bool> {
    let search = |max_transitions, mutation| {
        let budget = Budget { max_transitions, ..Budget::default() };
        SafetySearch::new(program, &budget, Reductions { mutation, ..Reductions::ALL })
    };

    let restarting = complete(program, search(MAX_TRANSITIONS, None))?;
    if restarting.starts == 1 {
        return None;
    }
    match complete(program, search(10 * MAX_TRANSITIONS, mutation).as_if_large()) {
        Some(Coverage { snapshots, starts: 1 }) => Some(snapshots == restarting.snapshots),
        Some(_) => None,
        None => Some(false),
    }
}

#[test]
fn a_rollback_loses_no_snapshot() {
    let count = seeds::count(seeds::size(100, 3000));
    let result = |seed| Some((seed, agrees(&program(seed), None)?));
    let results: Vec<(u64, bool)> =
        seeds::range(count).into_par_iter().filter_map(result).collect();
    println!("{} of {count} searches have rolled back", results.len());
    assert_eq!(results.iter().find(|(_, agrees)| !agrees), None);
    seeds::share("a rollback", results.len() as u64, count).at_least(1, 3);
}

/// The search first takes `close` for dead. Without it, `data` would start an endless count.
#[test]
fn a_wrong_guess_on_an_ordered_channel_leaves_no_state_behind() {
    let program = support::load::program(
        "nodes a, b; serial; fifo start, open, close, data by n;
        message start(n); message open(n); message close(n); message data(n);
        boot(#a)@1;
        start(#b, 1)@async :- boot(); open(#b, 2)@async :- boot();
        close(#b, 3)@async :- boot(); data(#b, 4)@async :- boot();
        keep started, early, has_data;
        started()@next :- start(_); early()@next :- close(_), notin started();
        is_open()@next :- open(_); is_open()@next :- is_open(), notin close(_);
        has_data()@next :- data(_);
        ping(#a, 0)@async :- data(_), is_open();
        pong(#b, N + 1)@async :- ping(N); ping(#a, N)@async :- pong(N);
        never bad; bad() :- early(), has_data(); bad() :- pong(-1);",
    );
    let budget = Budget { max_transitions: MAX_TRANSITIONS, ..Budget::default() };
    let search = SafetySearch::new(&program, &budget, Reductions::ALL).as_if_large();
    assert!(complete(&program, search).is_some_and(|coverage| coverage.starts > 1));
}

#[test]
fn deliberate_bugs_in_rollbacks_lose_snapshots() {
    for bug in [ReductionBug::RollbackStates, ReductionBug::RollbackTables] {
        assert!((0..1000).any(|seed| agrees(&program(seed), Some(bug)) == Some(false)), "{bug:?}");
    }
}
