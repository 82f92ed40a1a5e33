//! Generates properties that are about as likely to hold as not.
//!
//! A property describes a few facts that random runs show at some nodes, and a few that they do not show. The nodes may
//! be seen at different times or in different runs, so often no snapshot has this combination, or very few have. The
//! runs only approximate the semantics: they ignore order and faults. That cannot make the test wrong.

use dedalus::program::{Fact, LocatedFact, NodeId, Program, Value, When};
use dedalus::value::Shape;
use engine::reduce::symmetry::exchange;
use engine::tables::symmetry::{classes, renamed};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, IteratorRandom};
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, Outcome};
use semantics::snapshot::{Snapshot, located};
use std::collections::BTreeSet;

const RUNS: usize = 4;
const STEPS: usize = 20;

/// The relations that properties read, without the numbers of their phases.
const STATE: [&str; 10] = ["term", "held", "log", "last", "odd", "late", "both", "did", "heard", "busy"];
const OTHERS: [&str; 9] = ["m", "e", "go", "send", "fresh", "votes", "saw", "after", "idle"];

/// The facts of a snapshot that properties can read, each with its location first.
type Seen = BTreeSet<Fact>;

fn is_among(program: &Program, fact: &Fact, names: &[&str]) -> bool {
    names.contains(&program.relation(fact.relation).name.trim_end_matches(char::is_numeric))
}

/// Returns the snapshots of a random run.
fn run(program: &Program, random: &mut ChaCha8Rng) -> Vec<Seen> {
    let mut naive = Naive::new(program, 10_000);
    let (mut latest, mut steps) = (vec![Outcome::default(); program.nodes.len()], vec![0; program.nodes.len()]);
    let (mut flying, mut history, mut snapshots) = (Vec::<LocatedFact>::new(), BTreeSet::new(), Vec::new());
    let mut inputs = program.environment.inputs.first().and_then(|rule| rule.limit).unwrap_or(0);
    let is_offer = |sent: &LocatedFact| program.input_rule(sent.fact.relation).is_some();
    for turn in 0..STEPS {
        let delivers = turn >= steps.len() && !flying.is_empty() && random.random_bool(0.85);
        let message = delivers.then(|| flying.swap_remove(random.random_range(0..flying.len())));
        inputs -= u32::from(message.as_ref().is_some_and(is_offer));
        let node = message.as_ref().map_or(NodeId((turn % steps.len()) as u32), |message| message.node);
        let at = node.0 as usize;
        steps[at] += 1;
        let is_now = |when| when == When::Always || when == When::Step(steps[at]);
        let given = program.facts.iter().filter(|given| given.node == node && is_now(given.when));
        let mut input: BTreeSet<Fact> = given.map(|given| given.fact.clone()).collect();
        input.extend(latest[at].next.iter().cloned().chain(message.map(|message| message.fact)));
        if !program.is_serial(node) && delivers {
            let others = flying.extract_if(.., |sent| sent.node == node && !is_offer(sent) && random.random_bool(0.5));
            input.extend(others.map(|sent| sent.fact));
        }
        latest[at] = naive.step(node, &input).expect("no rule fails");
        for sent in latest[at].sent.iter().filter(|sent| program.cancellation(sent.fact.relation).is_none()) {
            if program.is_message(sent.fact.relation) || !flying.contains(sent) {
                flying.push(sent.clone());
            }
        }
        flying.retain(|sent| inputs > 0 || !is_offer(sent));
        let derived = latest.iter().map(|step| Some(&step.derived)).collect();
        let snapshot = Snapshot { latest: derived, crashed: vec![false; steps.len()], history: &history };
        history = snapshot.history_after(&mut naive, node).expect("no rule fails");
        let mut seen = history.clone();
        for (node, step) in program.node_ids().zip(&latest) {
            seen.extend(step.derived.iter().map(|fact| located(program, node, fact)));
        }
        seen.retain(|fact| is_among(program, fact, &STATE) || is_among(program, fact, &OTHERS));
        seen.retain(|fact| program.relation(fact.relation).lattice.is_none());
        if turn + 1 >= steps.len() && snapshots.last() != Some(&seen) {
            snapshots.push(seen);
        }
    }
    snapshots
}

/// Adds the symmetric snapshots.
fn with_images(program: &Program, mut snapshots: BTreeSet<Seen>) -> Vec<Seen> {
    for class in classes(program, None) {
        for pair in class.iter().enumerate().flat_map(|(at, &one)| class[..at].iter().map(move |&other| (one, other))) {
            let value = |&value: &Value| renamed(value, &|symbol| exchange(pair, symbol));
            let fact = |fact: &Fact| Fact { values: fact.values.iter().map(value).collect(), ..*fact };
            let images: Vec<Seen> = snapshots.iter().map(|seen| seen.iter().map(fact).collect()).collect();
            snapshots.extend(images);
        }
    }
    snapshots.into_iter().collect()
}

/// Writes the body of a rule.
struct Body<'p> {
    program: &'p Program,
    /// Whether variables stand for servers and values, so that the property keeps their symmetry.
    is_general: bool,
    literals: Vec<String>,
    variables: BTreeSet<String>,
}

impl Body<'_> {
    fn term(&mut self, value: Value) -> String {
        if let Some(compound) = value.compound() {
            let parts: Vec<String> = compound.parts().iter().map(|&part| self.term(part)).collect();
            return if compound.shape() == Shape::Tuple { format!("({})", parts.join(", ")) } else { "_".to_string() };
        }
        let name = self.program.show_value(value);
        if !(self.is_general && name.starts_with(['s', 'v'])) {
            return name;
        }
        self.variables.insert(name.to_uppercase());
        name.to_uppercase()
    }

    fn add(&mut self, fact: &Fact, sign: &str) {
        let mut terms: Vec<String> = fact.values.iter().map(|&value| self.term(value)).collect();
        if self.program.is_history(fact.relation) {
            terms.remove(0);
        } else {
            terms[0].insert(0, '#');
        }
        self.literals.push(format!("{sign}{}({})", self.program.relation(fact.relation).name, terms.join(", ")));
    }

    /// Returns the body, with distinct values for its variables. `node` must be a location of the body.
    fn finish(mut self, node: Value) -> String {
        let node = self.term(node);
        self.literals.insert(0, format!("s(#{node}, _)"));
        for variable in &self.variables {
            let relation = if variable.starts_with('S') { "s" } else { "value" };
            self.literals.push(format!("{relation}(#{node}, {variable})"));
            let before = self.variables.iter().filter(|other| *other < variable && other[..1] == variable[..1]);
            self.literals.extend(before.map(|other| format!("{other} != {variable}")));
        }
        self.literals.join(", ")
    }
}

/// Returns facts about some nodes, each with whether it holds. Each node is described as it is in one of the `snapshots`.
/// A single node is described by a mix of them.
fn describe<'s>(
    program: &Program,
    (snapshots, all): (&'s [Seen], &'s Seen),
    nodes: &[Value],
    random: &mut ChaCha8Rng,
) -> Vec<(&'s Fact, bool)> {
    let mut literals = Vec::new();
    for &node in nodes {
        let mut snapshot = snapshots.choose(random).expect("a snapshot");
        let is_here = |fact: &&Fact| fact.values[0] == node || nodes.len() > 1 && program.is_history(fact.relation);
        for _ in 0..random.random_range(1..=3) + usize::from(nodes.len() == 1) {
            if nodes.len() == 1 && random.random_bool(0.3) {
                snapshot = snapshots.choose(random).expect("a snapshot");
            }
            let holds = random.random_bool(0.75);
            let fitting = all.iter().filter(is_here).filter(|fact| snapshot.contains(fact) == holds);
            literals.extend(fitting.choose(random).map(|fact| (fact, holds)));
        }
    }
    literals
}

/// Returns a body about some nodes. With `tries` above 1, it prefers a body that is true in none of the snapshots.
fn body(program: &Program, seen: (&[Seen], &Seen), nodes: usize, tries: usize, random: &mut ChaCha8Rng) -> String {
    let is_general = random.random_bool(0.85);
    let mut body = Body { program, is_general, literals: Vec::new(), variables: BTreeSet::new() };
    let nodes: Vec<Value> = program.nodes.sample(random, nodes).copied().collect();
    let mut literals = Vec::new();
    for _ in 0..tries {
        literals = describe(program, seen, &nodes, random);
        if !seen.0.iter().any(|snapshot| literals.iter().all(|&(fact, holds)| snapshot.contains(fact) == holds)) {
            break;
        }
    }
    literals.into_iter().for_each(|(fact, holds)| body.add(fact, if holds { "" } else { "notin " }));
    if program.faults.crashes > 0 && random.random_bool(0.3) {
        let node = body.term(nodes[0]);
        body.literals.push(format!("{}crashed(#{node})", if random.random_bool(0.5) { "notin " } else { "" }));
    }
    body.finish(nodes[0])
}

/// Returns declarations and rules that ask questions about a protocol.
pub fn questions(program: &Program, random: &mut ChaCha8Rng) -> String {
    let runs: Vec<Vec<Seen>> = (0..RUNS).map(|_| run(program, random)).collect();
    let snapshots = with_images(program, runs.iter().flatten().cloned().collect());
    let mut all: Seen = snapshots.iter().flatten().cloned().collect();
    let mut text = String::new();
    let kind = random.random_range(0..10);
    for number in 0..if kind < 6 { 6 } else { 1 } {
        let nodes = *[1, 2, 2, 2, 3].choose(random).expect("a choice");
        let word = if random.random_bool(0.1) { "reachable" } else { "never" };
        let body = body(program, (&snapshots, &all), nodes, if number == 1 { 1 } else { 30 }, random);
        text += &format!("{word} q{number};  q{number}() :- {body};\n");
    }
    all.retain(|fact| is_among(program, fact, &STATE));
    if let 6..8 = kind {
        let ends: Vec<Seen> = runs.iter().filter_map(|run| run.last()).map(|last| last & &all).collect();
        for number in 0..3 {
            let (word, nodes) =
                (*["finally", "finally never"].choose(random).expect("a choice"), random.random_range(1..3));
            let body = body(program, (&ends, &all), nodes, if word == "finally" { 1 } else { 30 }, random);
            text += &format!("{word} f{number};  f{number}() :- {body};\n");
        }
    } else if kind >= 8 {
        let names: BTreeSet<&str> = all.iter().map(|fact| &*program.relation(fact.relation).name).collect();
        text += &format!("output {};\n", names.into_iter().sample(random, 2).join(", "));
    }
    if kind >= 6 && !program.environment.timers.is_empty() && random.random_bool(0.2) {
        text += "timely;\n";
    }
    text
}
