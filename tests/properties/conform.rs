//! Compares `conform` with a plain search, on logs of random runs of random programs. Some lines of the logs are
//! missing, and some are altered.

use super::campaign::{Tally, campaign};
use super::library;
use super::model::Model;
use crate::conform::{logged, steps};
use dedalus::program::{Fact, Kind, LocatedFact, NodeId, Program, When};
use dedalus::schedule::Delivered;
use questions::conform::Options;
use questions::conform::log::LoggedStep;
use questions::conform::question::{Outcome, conform};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::eval::LocalStep;
use semantics::eval::naive::Naive;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use witness::run::{Policy, run};

/// The maximum number of copies of a message that the plain search counts.
const COPIES: u64 = 4;

/// The maximum number of steps that it tries.
const STEPS: usize = 30_000;

/// A state of the plain search.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct State {
    /// For each node, the number of its steps, up to the one after its last event, and the facts that it carries.
    nodes: Vec<(u64, BTreeSet<Fact>)>,
    buffer: BTreeMap<LocatedFact, u64>,
    /// For each node, the number of its logged steps that are explained.
    explained: Vec<usize>,
}

/// Tries all runs. Returns the number of logged steps from the start of the log that some run explains, or `None` if
/// there are too many runs.
fn explained(program: &Program, log: &[LoggedStep], options: Options) -> Option<usize> {
    let budget = Budget::default();
    let mut evaluator = Naive::within(program, budget);
    let of_node = |node: NodeId| (0..log.len()).filter(move |&index| log[index].node == node).collect::<Vec<_>>();
    let lines: Vec<Vec<usize>> = program.node_ids().map(of_node).collect();
    let nodes = program.nodes.len();
    let first = State { nodes: vec![(1, BTreeSet::new()); nodes], buffer: BTreeMap::new(), explained: vec![0; nodes] };
    let (mut known, mut open) = (BTreeSet::from([first.clone()]), VecDeque::from([first]));
    let (mut best, mut tried) = (0, 0);
    while let Some(state) = open.pop_front() {
        let next: Vec<Option<usize>> = (0..nodes).map(|node| lines[node].get(state.explained[node]).copied()).collect();
        let done = next.iter().flatten().min().copied().unwrap_or(log.len());
        best = best.max(done);
        if best == log.len() {
            return Some(best);
        }
        for node in program.node_ids() {
            let at = node.0 as usize;
            let in_flight: Vec<&LocatedFact> = state.buffer.keys().filter(|message| message.node == node).collect();
            for chosen in 0..1usize << in_flight.len().min(20) {
                let arrives: BTreeSet<Fact> = (in_flight.iter().enumerate())
                    .filter(|(index, _)| chosen >> index & 1 == 1)
                    .map(|(_, message)| message.fact.clone())
                    .collect();
                for logged in [None, next[at]] {
                    let is_next =
                        logged.is_none_or(|logged| !options.ordered || log[logged].first_line() <= log[done].line());
                    let received = logged.and_then(|logged| log[logged].received.as_ref());
                    if !is_next || (options.complete && received.is_none() && !arrives.is_empty()) {
                        continue;
                    }
                    // More copies than the log demands would change no step.
                    let copies =
                        |fact: &Fact| received.into_iter().flatten().filter(|&one| one == fact).count().max(1) as u64;
                    if arrives.iter().any(|fact| state.buffer[&LocatedFact { node, fact: fact.clone() }] < copies(fact))
                    {
                        continue;
                    }
                    tried += 1;
                    if tried > STEPS {
                        return None;
                    }
                    let (step, carried) = &state.nodes[at];
                    let mut input = carried.clone();
                    let holds = |when| when == When::Always || when == When::Step(*step);
                    let given = program.facts.iter().filter(|given| given.node == node && holds(given.when));
                    input.extend(given.map(|given| given.fact.clone()));
                    input.extend(arrives.iter().cloned());
                    input.extend(logged.iter().flat_map(|&logged| log[logged].input.iter().cloned()));
                    let outcome = match evaluator.step(node, &input) {
                        Ok(outcome) => outcome,
                        Err(error) if error.bound().is_some() => return None,
                        Err(_) => continue,
                    };
                    let delivered = arrives
                        .iter()
                        .map(|fact| Delivered { fact: fact.clone(), from: None, copies: copies(fact) })
                        .collect();
                    let record = StepRecord {
                        node,
                        step: *step,
                        delivered,
                        derived: outcome.derived,
                        sent: outcome.sent,
                        ..StepRecord::default()
                    };
                    if logged.is_some_and(|logged| !log[logged].is_shown_by(program, &record)) {
                        continue;
                    }
                    let mut after = state.clone();
                    after.nodes[at] = ((step + 1).min(program.last_event(node) + 1), outcome.next);
                    after.explained[at] += usize::from(logged.is_some());
                    for fact in &arrives {
                        let message = LocatedFact { node, fact: fact.clone() };
                        after.buffer.entry(message).and_modify(|left| *left -= copies(fact));
                    }
                    for message in record.sent {
                        let copies = after.buffer.entry(message).or_default();
                        *copies = (*copies + 1).min(COPIES);
                    }
                    after.buffer.retain(|_, copies| *copies > 0);
                    if known.insert(after.clone()) {
                        open.push_back(after);
                    }
                }
            }
        }
    }
    Some(best)
}

fn check(model: &Model, tally: &mut Tally) -> Result<(), String> {
    let Ok(program) = library::program(&model.text()) else {
        tally.count("refused as invalid");
        return Ok(());
    };
    compare(program, &mut ChaCha8Rng::seed_from_u64(model.text().len() as u64), tally)
}

/// Compares the answers about a log of a random run.
fn compare(mut program: Program, random: &mut ChaCha8Rng, tally: &mut Tally) -> Result<(), String> {
    let budget = Budget { max_states: 20_000, max_transitions: 200_000, ..library::budget() };
    let mut records = run(&program, Policy::Seeded(random.random()), &budget).records;
    records.truncate(random.random_range(3..10));
    let has_inputs = random.random_bool(0.3);
    let mut lines = logged(&program, &records, has_inputs, random);
    if has_inputs {
        program.facts.retain(|given| program.relations[given.fact.relation.0 as usize].kind != Kind::Event);
    }
    let is_altered = random.random_bool(0.7);
    if is_altered && !lines.is_empty() {
        // A line gets a field of another line of its node.
        let at = random.random_range(0..lines.len());
        let others: Vec<_> = lines.iter().filter(|line| line["node"] == lines[at]["node"]).cloned().collect();
        let field = *["received", "holds", "sent"].choose(random).expect("three fields");
        lines[at][field] = others.choose(random).expect("the line itself")[field].clone();
    }
    if is_altered && random.random_bool(0.2) {
        // A message arrives twice.
        let mut lists = lines.iter_mut().rev().filter_map(|line| line["received"].as_array_mut());
        lists.find(|list| !list.is_empty()).into_iter().for_each(|list| list.push(list[0].clone()));
    }
    // If only the last line of a node has facts, it decides how all steps before it were taken.
    if random.random_bool(0.5) {
        for at in 0..lines.len() {
            if lines[at + 1..].iter().any(|later| later["node"] == lines[at]["node"]) {
                lines[at]["holds"] = json!([]);
            }
        }
    }
    let hides_messages = random.random_bool(0.5);
    for line in &mut lines {
        if hides_messages && random.random_bool(0.3) {
            line.as_object_mut().expect("an object").remove("received");
        }
    }
    // Steps without messages are often missing, because then the search has to guess when they were taken.
    lines.retain(|line| {
        let has_input = has_inputs && line["input"] != json!([]);
        has_input || random.random_bool(if line["received"] == json!([]) { 0.3 } else { 0.8 })
    });
    // Some steps get a second line, just before the next step of their node.
    for at in (0..lines.len()).rev().filter(|_| random.random_bool(0.3)) {
        let node = lines[at]["node"].clone();
        let end = (at + 1..lines.len()).find(|&later| lines[later]["node"] == node).unwrap_or(lines.len());
        lines[at]["step"] = json!(at);
        lines.insert(end, json!({ "node": node, "step": at }));
    }
    let log = steps(&program, &lines);
    for options in [
        Options::default(),
        Options { complete: true, ordered: false },
        Options { complete: false, ordered: true },
        Options { complete: true, ordered: true },
    ] {
        let Ok(answer) = conform(&program, &log, has_inputs, options, &budget, &mut |_| ()) else {
            tally.count("a rule fails");
            if explained(&program, &log, options) == Some(log.len()) {
                return Err(format!("{options:?}: a rule fails, but another run explains the log: {lines:#?}"));
            }
            continue;
        };
        let found = match answer.result {
            Outcome::Accepted(_) => log.len(),
            Outcome::Refused { logged, .. } => logged,
            Outcome::Open { .. } => {
                tally.count("a limit was reached");
                continue;
            }
        };
        tally.count(if found == log.len() { "accepted" } else { "refused" });
        if !is_altered && !options.complete && found < log.len() {
            return Err(format!("the log of a run is refused at {found}: {lines:#?}"));
        }
        let Some(plain) = explained(&program, &log, options) else {
            tally.count("too large for the plain search");
            continue;
        };
        tally.count(if plain == log.len() { "accepted by the plain search" } else { "refused by the plain search" });
        if found != plain {
            return Err(format!(
                "{options:?}: {found} steps are explained, but {plain} by the plain search: {lines:#?}"
            ));
        }
    }
    Ok(())
}

#[test]
fn logs_are_explained_as_by_a_plain_search() {
    let tally = campaign(1500, super::random, check);
    assert!(tally.of("refused by the plain search") * 20 >= tally.programs(), "too few logs are refused");
    assert!(tally.of("accepted by the plain search") >= tally.programs(), "too few logs are accepted");
}

/// Rules and facts that can be combined in any way. What a node keeps depends on the step in which a message arrives, and
/// on the messages that arrive together.
const PARTS: [&str; 16] = [
    "k(#S, X)@async :- m(#C, X), peer(#C, S);",
    "on()@next :- off();",
    "off()@next :- on();",
    "met(X)@next :- m(X), on();",
    "met(X)@next :- k(X), off();",
    "met(X)@next :- k(X), tick();",
    "alone(X)@next :- m(X), notin k(_);",
    "alone(X)@next :- k(X), notin m(_);",
    "pair(X, Y)@next :- m(X), k(Y);",
    "pair(X, Y)@next :- m(X), m(Y), X != Y;",
    "off()@next :- met(X), notin on();",
    "go(#a, b, x)@1;",
    "go(#a, b, y)@2;",
    "go(#b, a, y)@1;",
    "tick(#a)@2;",
    "tick(#b)@3;",
];

#[test]
fn logs_of_programs_with_timers_are_explained_as_by_a_plain_search() {
    let mut tally = Tally::default();
    for seed in 0..240 {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let mut text = String::from(
            "nodes a, b; event go, tick; peer(#a, b); peer(#b, a); keep met, alone, pair; off()@next :- tick();\n\
             m(#S, X)@async :- go(#C, S, X); met(X) :- pair(X, X), alone(X), on(), k(X); go(#a, a, x)@1; tick(#b)@1;\n",
        );
        PARTS.iter().filter(|_| random.random_bool(0.7)).for_each(|part| text.push_str(part));
        if seed % 4 == 0 {
            text.push_str(
                "zero(#a, 0); zero(#b, 0); fails(1 / Z) :- zero(Z), m(x), notin tick(), notin met(_), notin off();",
            );
        }
        let program = library::program(&text).unwrap_or_else(|wrong| panic!("{wrong}\n{text}"));
        tally.programs += 1;
        compare(program, &mut random, &mut tally).unwrap_or_else(|wrong| panic!("seed {seed}: {wrong}\n{text}"));
    }
    println!("{tally}");
    assert!(tally.of("a rule fails") > 0, "no rule fails");
    assert!(tally.of("refused by the plain search") * 5 >= tally.programs(), "too few logs are refused");
    assert!(tally.of("accepted by the plain search") >= tally.programs(), "too few logs are accepted");
}
