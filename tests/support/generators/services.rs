//! Random clients of a server: a table of requests, a way to retry them, a handler and a goal,
//! often with a random mistake. Each rule is on a line of its own.

use super::proof_samples::Sample;
use super::replicas::{add_mistakes, pick};
use model::FaultOptions;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt as _, SeedableRng as _};

/// Where the requests `ask(X)` come from.
const SOURCES: [&str; 5] = [
    "may 2 ask(#C, X) :- c(#C, C), item(#C, X);",
    "may 2 ask(#C, X) :- c(#C, C), item(#C, X), notin wait(#C, _);",
    "may 1 ask(#C, 1) :- c(#C, C);",
    "e(#c1, 1)@1; e(#c1, 2)@2;\nask(X) :- e(X);",
    "may ask(#C, X) :- c(#C, C), item(#C, X), notin wait(#C, _);",
];

/// How a client remembers them as `wait(X)`.
const TABLES: [&str; 4] = [
    "table wait(x);\nwait(X)@next :- ask(X);\ndelete wait(X)@next :- reply(X);",
    "table wait(-> x);\nwait(X)@next :- ask(X);\ndelete wait()@next :- reply(X), wait(X);",
    "wait(X)@next :- ask(X);\nwait(X)@next :- wait(X), notin reply(X);",
    "table job(x -> state);\njob(X, open)@next :- ask(X);\njob(X, done)@next :- reply(X), job(X, open);\nwait(X) :- job(X, open);",
];

/// When it sends them, which `try(X)` says.
const RETRIES: [&str; 8] = [
    "try(X) :- ask(X);\nlemma never kept wait(#C, X), notin flying request(#s, C, X), notin flying reply(#C, X);",
    "try(X) :- wait(X);",
    "must try(X) :- wait(X);",
    "timer t;\nt()@async :- wait(_);\ntry(X) :- t(), wait(X);",
    "timer t;\nt(X)@async :- ask(X);\nt(X)@async :- try(X);\ntry(X) :- t(X), wait(X);
lemma never kept wait(#C, X), notin flying t(#C, X);",
    "timer t;\nt(X)@async :- wait(X);\ndelete t(X)@next :- reply(X);\ntry(X) :- t(X);",
    "low(min<X>) :- wait(X);\nmust try(X) :- low(X);",
    "table tries(-> n);\ntries(#C, 0)@1 :- c(C);\nmust try(X) :- wait(X), tries(_);\ntries(N + 1)@next :- try(_), tries(N), N < 2;",
];

/// How the server stores a request in `row(X)`, and when it is done, which `ok(C, X)` says.
const HANDLERS: [&str; 7] = [
    "keep row;\nrow(X)@next :- request(_, X);\nok(C, X) :- request(C, X);",
    "keep row;\nrow(X)@next :- request(_, X);\nok(C, X) :- request(C, X), row(X);",
    "keep row;\nrow(X)@next :- request(_, X);\nok(C, X) :- request(C, X), notin row(X);",
    "table row(-> x);\nrow(X)@next :- request(_, X);\nok(C, X) :- request(C, X);",
    "table row(-> x);\nrow(#s, 0)@1;\nrow(X)@next :- request(_, X), row(Y), X > Y;\nok(C, X) :- request(C, X);",
    "keep row, queue;\nqueue(C, X)@next :- request(C, X);\nmust ok(C, X) :- queue(C, X);\nrow(X)@next :- ok(_, X);",
    "table row(x);\nrow(X)@next :- request(_, X);\nmust evict(X) :- row(X), X > 1;\ndelete row(X)@next :- evict(X);\nok(C, X) :- request(C, X);",
];

const CHANNELS: &str = "request(#s, C, X)@async :- try(#C, X);\nreply(#C, X)@async :- ok(C, X);";

/// The lemmas that a request is stored unless it still waits.
const STORED: &str = "lemma never sent reply(#_, X), notin kept row(#s, X);
lemma never ever ask(#C, X), notin kept wait(#C, X), notin kept row(#s, X);";

const GOALS: [&str; 8] = [
    "finally never bad; bad() :- wait(_);",
    "finally never bad; bad() :- wait(_);",
    "finally never bad; bad() :- request(_, _);",
    "finally never bad; bad() :- wait(#_, X), notin row(#s, X);",
    "finally calm; calm() :- node(#s, s), notin wait(#_, _);",
    "finally never bad; history asked; asked(X) :- ask(X); bad() :- asked(#_, X), notin row(#s, X);
lemma never asked(#C, X), notin ever ask(#C, X);\nSTORED",
    "output wait;",
    "output row;\nSTORED\nlemma never kept wait(#C, X), notin ever ask(#C, X);
lemma never sent request(#_, C, X), notin ever ask(#C, X);\nlemma never kept row(#_, X), notin ever ask(#_, X);",
];

/// Literals that make a rule depend on the node, on the batch, or on something that never settles.
const CONDITIONS: [&str; 8] = [
    "notin odd()",
    "notin beat()",
    "beat()",
    "phase()",
    "notin reply(1)",
    "notin request(_, 1)",
    "notin wait(2)",
    "notin restarted()",
];

const CHANGES: [(&str, &str); 9] = [
    (" > ", " != "),
    ("notin ", ""),
    ("must", "may"),
    ("may 2", "may"),
    ("(X)", "(1)"),
    ("(X)@next", "(3 - X)@next"),
    ("reply(X)", "beat(), wait(X)"),
    ("ask(X)", "reply(X)"),
    ("delete ", ""),
];

const HELPERS: [(&str, &str); 4] = [
    ("item(", "item(1); item(2);"),
    ("odd(", "odd(#c1);"),
    ("beat(", "timer beat; beat()@async :- node(_);"),
    ("phase(", "phase()@next :- node(_), notin phase();"),
];

/// Returns the program for a seed. Its only goal is `finally` or confluence.
pub fn sample(seed: u64) -> Sample {
    let random = &mut ChaCha8Rng::seed_from_u64(seed);
    loop {
        let rules = random_rules(random);
        let goal = pick(&GOALS, random).replace("STORED", STORED);
        let network = pick(
            &["", "serial;", "serial;", "serial c;", "serial; fifo;", "serial; causal;"],
            random,
        );
        let faults = random_faults(random);
        let durable = if faults.restarts > 0 {
            pick(&["", "durable row;", "durable row, wait;"], random)
        } else {
            ""
        };

        let text = format!("{goal}\nnodes c[1], s; {network} {durable}\n{rules}");
        if let Some(sample) = Sample::read(text, faults) {
            let properties = Vec::from_iter(goal.starts_with("finally").then_some(0));
            return Sample { guesses: seed % 100 == 99, properties, ..sample };
        }
    }
}

fn random_rules(random: &mut ChaCha8Rng) -> String {
    let parts = [&SOURCES[..], &TABLES, &RETRIES, &HANDLERS, &[CHANNELS]]
        .map(|options| pick(options, random));
    let mut lines = Vec::from_iter(parts.join("\n").lines().map(String::from));
    add_mistakes(&mut lines, &CHANGES, &CONDITIONS, random);
    for (atom, definition) in HELPERS {
        if lines.iter().any(|line| line.contains(atom)) {
            lines.push(definition.to_string());
        }
    }
    lines.join("\n")
}

fn random_faults(random: &mut ChaCha8Rng) -> FaultOptions {
    let [omissions, duplications, restarts] = [(); 3].map(|()| u32::from(random.random_bool(0.2)));
    let nodes = (omissions + restarts > 0 && random.random_bool(0.3))
        .then(|| vec![pick(&["s", "c1"], random).to_string()]);
    FaultOptions { omissions, duplications, restarts, nodes, ..FaultOptions::default() }
}
