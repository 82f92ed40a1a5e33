//! Simulates random runs of small random programs. Each run replays from its text and from its JSON
//! form with the same steps. If the check accepts a lasso, the unrolled run is fair.

use crate::{budget, closed_lasso, schedule};
use dedalus::program::{LocatedFact, Program};
use dedalus::schedule::{Delivered, Schedule};
use machine::{SchedulingPolicy, run};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use semantics::replay::replay;
use semantics::simulate::{Simulator, StepRecord};
use semantics::{LassoError, check_lasso};
use std::collections::{BTreeMap, VecDeque};
use support::load::program;
use support::seeds;
use witness::file::{WitnessFile, WitnessObject, read};
use witness::shrink::{ScheduleClaim, shrink_schedule};

/// Rules that can be combined in any way. They have messages that are sent once, in each step or in
/// every second step, persistence, latches, timers, negation, aggregates, and messages to the
/// sender itself or to all nodes.
const RULES: [&str; 20] = [
    "m(#S, X)@async :- go(#C, S, X);",
    "m(#S, X)@async :- every(#C, S, X);",
    "m(#S, X)@async :- on(#C), every(#C, S, X);",
    "k(#S, X)@async :- go(#C, S, X);",
    "k(#C, X)@async :- m(#C, X);",
    "k(#N, X)@async :- m(#C, X);",
    "on()@next :- off();",
    "off()@next :- on();",
    "off()@next :- tick();",
    "m(X)@next :- m(X);",
    "k(X)@next :- k(X);",
    "seen(X) :- m(X);",
    "seen(X)@next :- seen(X);",
    "late(X) :- k(X), notin seen(X);",
    "late(X)@next :- late(X);",
    "both() :- m(X), k(X);",
    "many(count<X>) :- seen(X);",
    "first(X) :- m(X), notin late(X);",
    "first(X)@next :- first(X), notin both();",
    "both()@next :- both(), notin on();",
];

/// Facts that a random program contains or not.
const FACTS: [&str; 7] = [
    "go(#a, b, x)@1;",
    "go(#b, a, y)@2;",
    "go(#a, a, y)@1;",
    "every(#a, b, x);",
    "every(#b, b, y);",
    "tick(#b)@1;",
    "tick(#a)@3;",
];

fn random_program(generator: &mut ChaCha8Rng) -> Program {
    let mut text = String::from(
        "nodes a, b;\n event go, tick;\n output m, k, seen, late, both, many, first;\n",
    );
    text.push_str("seen(X) :- seen0(X); late(X) :- seen0(X), k(X); first(X) :- seen0(X); many(N) :- seen0(N);\n");
    text.push_str("both() :- seen0(X), on(), off(), m(X), k(X), every(X, Y), go(X, Y), tick();\n");
    for line in RULES.iter().chain(&FACTS) {
        if generator.random_range(0..3) > 0 {
            text.push_str(line);
            text.push('\n');
        }
    }
    program(&text)
}

#[test]
fn runs_replay_from_their_text_and_their_json() {
    let mut generator = ChaCha8Rng::seed_from_u64(seeds::first() + 1);
    let mut compared = 0;
    let count = seeds::capped(seeds::size(50, 150));
    for _ in 0..count {
        let p = random_program(&mut generator);
        let runs: Vec<_> =
            (0..4).map(|seed| run(&p, SchedulingPolicy::Seeded(seed), &budget())).collect();
        let mut closed = Vec::new();
        for run in &runs {
            let lasso = closed_lasso(run);
            let text = run.schedule.show(&p);
            assert_eq!(schedule(&p, &text), run.schedule, "{text}");
            assert_eq!(
                replay(&p, &schedule(&p, &text), &budget()).as_ref(),
                Ok(&run.records),
                "{text}"
            );
            assert_eq!(check_lasso(&p, &run.schedule, &budget()).as_ref(), Ok(lasso), "{text}");
            closed.push(lasso);
        }
        for other in &closed[1..] {
            let models = [closed[0].ultimate_model(&p), other.ultimate_model(&p)];
            let Some(fact) = models[0].symmetric_difference(&models[1]).next() else { continue };
            let mut order = [closed[0], *other];
            order.sort_by_key(|run| !run.holds(fact));
            let file =
                WitnessFile::new(&p, "test", Some(WitnessObject::new(&p, fact, order)), Vec::new());
            let claims = read(&p, "w.json", &file.to_json()).expect("what is written is read");
            let checked = claims.check(&p, &budget()).expect("what was found replays");
            assert_eq!(checked.runs, order.map(Clone::clone));
            compared += 1;
        }
    }
    seeds::share("pairs of runs that differ", compared, 3 * count)
        .at_least(seeds::size(13, 17), 150);
}

#[test]
fn shrinking_keeps_the_claim_and_leaves_nothing_to_drop() {
    let mut generator = ChaCha8Rng::seed_from_u64(seeds::first() + 2);
    let mut shorter = 0;
    let count = seeds::capped(40);
    for seed in 0..count {
        let p = random_program(&mut generator);
        let found = run(&p, SchedulingPolicy::Seeded(seed), &budget());
        let lasso = closed_lasso(&found);
        let Some(fact) =
            lasso.records.iter().flat_map(|r| r.derived.iter().map(|f| (r.node, f))).last()
        else {
            continue;
        };
        let fact = LocatedFact { node: fact.0, fact: fact.1.clone() };
        let claim = ScheduleClaim::Lasso { holds: lasso.holds(&fact), fact };
        let short = shrink_schedule(&Simulator::default(), &p, &found.schedule, &claim, &budget());
        assert!(claim.is_shown_by(&mut semantics::Simulation::new(&p, &budget()), &short));
        shorter += u64::from(short.steps().count() < found.schedule.steps().count());
        for i in 0..short.steps().count() {
            let mut less = short.clone();
            match i.checked_sub(short.stem.len()) {
                None => less.stem.remove(i),
                Some(i) => less.cycle.remove(i),
            };
            assert!(
                !claim.is_shown_by(&mut semantics::Simulation::new(&p, &budget()), &less),
                "{}\n{}",
                short.show(&p),
                less.show(&p)
            );
        }
    }
    seeds::share("shorter", shorter, count).at_least(21, 40);
}

/// The number of passes of the loop. It is greater than the number of copies that are ever in
/// flight. So each copy that was sent in the first two passes must have arrived.
const ROUNDS: usize = 40;

#[test]
fn accepted_lassos_are_fair_when_unrolled_and_starving_ones_are_not() {
    let mut generator = ChaCha8Rng::seed_from_u64(seeds::first() + 3);
    let (mut accepted, mut starving, mut growing) = (0, 0, 0);
    for seed in 0..seeds::capped(seeds::size(40, 150)) {
        let p = random_program(&mut generator);
        let choices: Vec<_> = run(&p, SchedulingPolicy::Seeded(seed), &budget())
            .schedule
            .steps()
            .take(26)
            .cloned()
            .collect();
        for start in 0..choices.len() {
            for end in start + 1..=choices.len().min(start + 9) {
                let lasso = Schedule {
                    stem: choices[..start].to_vec(),
                    cycle: choices[start..end].to_vec(),
                };
                match check_lasso(&p, &lasso, &budget()) {
                    Ok(run) => {
                        accepted += 1;
                        growing += usize::from(run.start != run.end);
                        let unrolled = unroll(&p, &lasso).expect("an accepted loop repeats");
                        let round = end - start;
                        for (i, record) in unrolled.iter().enumerate().skip(end) {
                            assert_eq!(
                                record.derived,
                                unrolled[i - round].derived,
                                "{}",
                                lasso.show(&p)
                            );
                        }
                        assert_eq!(
                            oldest_waiting(&unrolled, start + 2 * round),
                            None,
                            "{}",
                            lasso.show(&p)
                        );
                    }
                    Err(LassoError::MessageStarved(message)) => {
                        starving += 1;
                        let unrolled = unroll(&p, &lasso).expect("a starving loop repeats too");
                        let waiting = oldest_waiting(&unrolled, end);
                        assert!(waiting.is_some(), "{} {}", lasso.show(&p), message.show(&p));
                    }
                    Err(_) => {}
                }
            }
        }
    }
    let least: [usize; 3] = seeds::size([40, 10, 4], [200, 50, 20]);
    // One run can have dozens of lassos of a kind, so these sums vary widely with the seed.
    let is_enough = accepted > least[0] && starving > least[1] && growing > least[2];
    assert!(is_enough || !seeds::is_fixed(), "{accepted} {starving} {growing}");
}

fn unroll(p: &Program, lasso: &Schedule) -> Option<Vec<StepRecord>> {
    let mut stem = lasso.stem.clone();
    stem.extend(std::iter::repeat_n(&lasso.cycle, ROUNDS).flatten().cloned());
    replay(p, &Schedule::without_loop(stem), &budget()).ok()
}

/// Returns a message with a copy that is sent before the record `until` and never delivered. The
/// oldest copy is always delivered first.
fn oldest_waiting(records: &[StepRecord], until: usize) -> Option<LocatedFact> {
    let mut waiting: BTreeMap<LocatedFact, VecDeque<usize>> = BTreeMap::new();
    for (i, record) in records.iter().enumerate() {
        for Delivered { fact, copies, .. } in &record.delivered {
            let message = LocatedFact { node: record.node, fact: fact.clone() };
            let copies_in_flight = waiting.get_mut(&message).expect("a delivered copy was sent");
            copies_in_flight.drain(..usize::try_from(*copies).expect("few copies"));
        }
        for message in &record.sent {
            waiting.entry(message.clone()).or_default().push_back(i);
        }
    }
    waiting
        .into_iter()
        .find(|(_, sent)| sent.front().is_some_and(|&at| at < until))
        .map(|(message, _)| message)
}
