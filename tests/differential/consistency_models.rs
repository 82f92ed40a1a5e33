//! Compares the ready-made properties with their definitions, which try all orders, on random
//! histories. A client can have several operations at once, and begin and end several in one step.
//!
//! One program contains many histories, each with a key of its own.

use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use std::collections::BTreeSet;
use support::command::{strings, with_input};
use support::seeds;

const CLIENTS: usize = 2;
const STEPS: usize = 8;
const KEYS: usize = 20;

/// `replay` reports only the first facts of a `never` relation. So a last step of `judge` collects
/// all keys.
const HEAD: &str = r#"
    include "watershed/linearizable";
    include "watershed/read-your-writes";
    include "watershed/monotonic-reads";
    const initial_value = 0;
    nodes c0, c1, judge;
    ends(#judge)@2;
    never found;
    found(not_linearizable, K) :- not_linearizable(K), ends(#judge);
    found(misses_own_write, K) :- misses_own_write(K), ends(#judge);
    found(reads_backward, K) :- reads_backward(K), ends(#judge);
    found(misused_operation, K) :- misused_operation(_, K, _), ends(#judge);
"#;

/// An operation. The initial value is 0. `begin` and `end` are positions in the schedule.
#[derive(Debug, Clone, Copy)]
struct Operation {
    client: usize,
    is_write: bool,
    value: usize,
    begin: usize,
    end: Option<usize>,
}

impl Operation {
    /// In a step, operations of earlier steps end before others begin.
    fn precedes(&self, other: &Operation) -> bool {
        self.end.is_some_and(|end| end < other.begin || end == other.begin && self.begin < end)
    }
}

fn random_history(schedule: &[usize], rng: &mut ChaCha8Rng) -> Vec<Operation> {
    let writes = rng.random_range(1..=3);
    let operation = |number| {
        let is_write = number <= writes;
        let value = if is_write { number } else { rng.random_range(0..=writes) };
        let begin = rng.random_range(if is_write { 0..STEPS / 2 } else { 1..STEPS });
        let client = schedule[begin];
        let end =
            (begin..STEPS).filter(|&at| schedule[at] == client).find(|_| rng.random_bool(0.5));
        Operation { client, is_write, value, begin, end }
    };
    (1..=writes + 3).map(operation).collect()
}

/// Returns whether the operations can take effect one after the other, on a register that has
/// `value`.
fn is_linearizable(rest: &[Operation], value: usize) -> bool {
    let can_be_first = |at: usize| {
        let (first, others) = (rest[at], [&rest[..at], &rest[at + 1..]].concat());
        (first.is_write || first.value == value)
            && !others.iter().any(|other| other.precedes(&first))
            && is_linearizable(&others, first.value)
    };
    rest.iter().all(|operation| operation.end.is_none()) || (0..rest.len()).any(can_be_first)
}

/// Returns whether the values can get ages such that no client goes back: from a write to a write,
/// and from a write (`after_write`) or else from a read to a read.
fn keeps_session(history: &[Operation], after_write: bool) -> bool {
    let counted = || history.iter().filter(|one| one.is_write || one.end.is_some());
    let is_written = |read: &Operation| {
        read.value == 0
            || history
                .iter()
                .any(|one| one.is_write && one.value == read.value && !read.precedes(one))
    };
    let fits = |place: &[usize; 4]| {
        let mut pairs = counted().flat_map(|first| counted().map(move |second| (first, second)));
        pairs.all(|(first, second)| {
            let matters =
                if second.is_write { first.is_write } else { first.is_write == after_write };
            !(matters && first.client == second.client && first.precedes(second))
                || place[first.value] <= place[second.value]
        })
    };
    let orders =
        [[0, 1, 2, 3], [0, 1, 3, 2], [0, 2, 1, 3], [0, 2, 3, 1], [0, 3, 1, 2], [0, 3, 2, 1]];
    counted().all(is_written) && orders.iter().any(fits)
}

fn facts(key: usize, history: &[Operation], schedule: &[usize]) -> String {
    let mut text = String::new();
    for (id, &Operation { client, is_write, value, begin, end }) in history.iter().enumerate() {
        let step = |at: usize| schedule[..=at].iter().filter(|&&other| other == client).count();
        let [begins, ends] = if is_write {
            ["begins", "ends"].map(|verb| format!("{verb}_write(#c{client}, {key}, {value})"))
        } else {
            [
                format!("begins_read(#c{client}, {id}, {key})"),
                format!("ends_read(#c{client}, {id}, {key}, {value})"),
            ]
        };
        text += &format!("{begins}@{};\n", step(begin));
        text.extend(end.map(|end| format!("{ends}@{};\n", step(end))));
    }
    text
}

#[test]
fn ready_made_properties_are_their_definitions() {
    let programs = seeds::capped(seeds::size(16, 40));
    let mut violated = [0; 3];
    for seed in seeds::range(programs) {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let schedule: Vec<usize> = (0..STEPS).map(|_| rng.random_range(0..CLIENTS)).collect();
        let mut program = HEAD.to_string();
        let mut expected = BTreeSet::new();
        for key in 0..KEYS {
            let history = random_history(&schedule, &mut rng);
            program += &facts(key, &history, &schedule);
            let answers = [
                ("not_linearizable", is_linearizable(&history, 0)),
                ("misses_own_write", keeps_session(&history, true)),
                ("reads_backward", keeps_session(&history, false)),
            ];
            for (count, (relation, _)) in
                violated.iter_mut().zip(answers).filter(|(_, (_, holds))| !holds)
            {
                *count += 1;
                expected.insert(format!("found({relation}, {key})"));
            }
        }
        let steps: Vec<String> = schedule
            .iter()
            .map(|client| format!("c{client}"))
            .chain(["judge ; judge".into()])
            .collect();
        let arguments = ["replay", "-", "--format", "json", "--schedule", &steps.join(" ; ")];
        let answer = with_input(&arguments, &program).json();
        let violations = strings(&answer["runs"][0]["violations"]).into_iter();
        let found: BTreeSet<String> =
            violations.filter(|fact| fact.starts_with("found")).map(String::from).collect();
        assert_eq!(found, expected, "{steps:?}\n{program}");
    }
    let histories = programs * KEYS as u64;
    println!("violated of {histories} histories: {violated:?}");
    for count in violated {
        seeds::share("violated", count, histories).at_least(1, 10);
        seeds::share("not violated", histories - count, histories).at_least(1, 10);
    }
}
