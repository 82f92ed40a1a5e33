//! Generates properties that are about as likely to hold as not.
//!
//! A property describes some nodes by a few facts that they have, and a few that they lack. The
//! facts come from random runs. Of several such descriptions, the one that fits the fewest
//! snapshots is taken. So a search that loses a few snapshots can give a wrong answer. The runs
//! only approximate the semantics, which cannot make the test wrong.

use dedalus::program::{Fact, LocatedFact, NodeId, Program, Relation, Value, When};
use dedalus::value::CompoundShape;
use explorer::reduction::symmetry::{classes, exchange, renamed};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::{IndexedRandom, IteratorRandom};
use semantics::eval::naive::Naive;
use semantics::eval::{LocalStep, StepResult};
use semantics::snapshot::{Snapshot, located};
use std::collections::BTreeSet;
use std::iter::repeat;

const RUNS: usize = 6;
/// The number of descriptions from which one is taken.
const TRIES: usize = 20;
const STEPS: usize = 20;

/// The relations that properties read, without the numbers of their phases.
const STATE: [&str; 11] =
    ["open", "term", "held", "log", "last", "odd", "late", "both", "did", "heard", "busy"];
const OTHERS: [&str; 9] = ["m", "e", "go", "send", "fresh", "votes", "saw", "after", "idle"];

/// The facts of a snapshot that properties can read, each with its location first.
type Seen = BTreeSet<Fact>;

fn is_among(program: &Program, fact: &Fact, names: &[&str]) -> bool {
    names.contains(&program.relation(fact.relation).name.trim_end_matches(char::is_numeric))
}

/// Returns the snapshots of a random run.
fn run(program: &Program, random: &mut ChaCha8Rng) -> Vec<Seen> {
    let mut naive = Naive::new(program, 10_000);
    let (mut latest, mut steps) =
        (vec![<StepResult>::default(); program.nodes.len()], vec![0; program.nodes.len()]);
    let (mut flying, mut history, mut snapshots) =
        (Vec::<LocatedFact>::new(), BTreeSet::new(), Vec::new());
    let mut inputs: Vec<u32> =
        program.environment.inputs.iter().filter_map(|rule| rule.limit).collect();
    let (mut restarts, mut duplications) = (program.faults.restarts, program.faults.duplications);
    let is_plain = |relation: &Relation| !relation.is_edb() && relation.lattice.is_none();
    let is_shown = |fact: &&Fact| is_plain(program.relation(fact.relation));
    let is_offer = |sent: &LocatedFact| program.input_rule(sent.fact.relation).is_some();
    for turn in 0..STEPS {
        let delivers = turn >= steps.len() && !flying.is_empty() && random.random_bool(0.85);
        let message = delivers.then(|| flying.swap_remove(random.random_range(0..flying.len())));
        if let Some(rule) =
            message.as_ref().and_then(|message| program.input_rule(message.fact.relation))
        {
            inputs[rule] -= 1;
        }
        let node =
            message.as_ref().map_or(NodeId((turn % steps.len()) as u32), |message| message.node);
        let at = node.0 as usize;
        steps[at] += 1;
        let is_now = |when| when == When::Always || when == When::Step(steps[at]);
        let given = program.facts.iter().filter(|given| given.node == node && is_now(given.when));
        let mut input: BTreeSet<Fact> = given.map(|given| given.fact.clone()).collect();
        input.extend(latest[at].next.iter().cloned().chain(message.map(|message| message.fact)));
        if !program.is_serial(node) && delivers {
            let others = flying.extract_if(.., |sent| {
                sent.node == node && !is_offer(sent) && random.random_bool(0.5)
            });
            input.extend(others.map(|sent| sent.fact));
        }
        latest[at] = naive.step(node, &input).expect("no rule fails");
        for sent in
            latest[at].sent.iter().filter(|sent| program.cancellation(sent.fact.relation).is_none())
        {
            if program.is_message(sent.fact.relation) || !flying.contains(sent) {
                flying.push(sent.clone());
            }
            let can_double = program.is_message(sent.fact.relation)
                && sent.node != node
                && program.faults.allow_at(node);
            if duplications > 0 && can_double && random.random_bool(0.4) {
                duplications -= 1;
                flying.push(sent.clone());
            }
        }
        if restarts > 0 && delivers && program.faults.allow_at(node) && random.random_bool(0.3) {
            restarts -= 1;
            latest[at].next.retain(|fact| program.is_durable(fact.relation));
            latest[at].next.extend(program.boot_facts(node));
            flying.retain(|sent| sent.node != node || program.is_message(sent.fact.relation));
        }
        flying.retain(|sent| {
            program.input_rule(sent.fact.relation).is_none_or(|rule| inputs[rule] > 0)
        });
        let derived = latest.iter().map(|step| Some(&step.derived)).collect();
        let snapshot =
            Snapshot { latest: derived, crashed: vec![false; steps.len()], history: &history };
        if !program.environment.history.is_empty() {
            history = snapshot.history_after(&mut naive, node).expect("no rule fails");
        }
        let mut seen = history.clone();
        for (node, step) in program.node_ids().zip(&latest) {
            seen.extend(
                step.derived.iter().filter(is_shown).map(|fact| located(program, node, fact)),
            );
        }
        if turn + 1 >= steps.len() && snapshots.last() != Some(&seen) {
            snapshots.push(seen);
        }
    }
    snapshots
}

/// Snapshots as a table, with the symmetric ones.
struct Samples {
    facts: Vec<Fact>,
    /// For each snapshot, whether it has each of the facts.
    rows: Vec<Vec<bool>>,
}

impl Samples {
    fn new<'s>(
        program: &Program,
        snapshots: impl Iterator<Item = &'s Seen> + Clone,
        names: &[&str],
    ) -> Samples {
        let classes = classes(program, None);
        let pairs = classes.iter().flat_map(|class| {
            (1..class.len()).flat_map(|to| class[..to].iter().zip(repeat(&class[to])))
        });
        let image = |(&one, &other), fact: &Fact| {
            let values = fact
                .values
                .iter()
                .map(|&value| renamed(value, &|symbol| exchange((one, other), symbol)));
            Fact { values: values.collect(), ..*fact }
        };
        let mut all: Seen =
            snapshots.clone().flatten().collect::<BTreeSet<_>>().into_iter().cloned().collect();
        all.retain(|fact| is_among(program, fact, names));
        for pair in pairs.clone() {
            all.extend(all.iter().map(|fact| image(pair, fact)).collect::<Vec<Fact>>());
        }
        let facts = Vec::from_iter(all);
        let mut rows: Vec<Vec<bool>> =
            snapshots.map(|seen| facts.iter().map(|fact| seen.contains(fact)).collect()).collect();
        for pair in pairs {
            let from: Vec<usize> = facts
                .iter()
                .map(|fact| facts.binary_search(&image(pair, fact)).expect("an image"))
                .collect();
            rows.extend(
                rows.iter().map(|row| from.iter().map(|&at| row[at]).collect()).collect::<Vec<_>>(),
            );
            rows.sort();
            rows.dedup();
        }
        Samples { facts, rows }
    }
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
            return if compound.shape() == CompoundShape::Tuple {
                format!("({})", parts.join(", "))
            } else {
                "_".to_string()
            };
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
        self.literals.push(format!(
            "{sign}{}({})",
            self.program.relation(fact.relation).name,
            terms.join(", ")
        ));
    }

    /// Returns the body, with distinct values for its variables. `node` must be a location of the
    /// body.
    fn finish(mut self, node: Value) -> String {
        let node = self.term(node);
        self.literals.insert(0, format!("s(#{node}, _)"));
        for variable in &self.variables {
            let relation = if variable.starts_with('S') { "s" } else { "value" };
            self.literals.push(format!("{relation}(#{node}, {variable})"));
            let before = self
                .variables
                .iter()
                .filter(|other| *other < variable && other[..1] == variable[..1]);
            self.literals.extend(before.map(|other| format!("{other} != {variable}")));
        }
        self.literals.join(", ")
    }
}

/// Where the facts of a description come from.
#[derive(Clone, Copy, PartialEq)]
enum Source {
    /// All are from one snapshot, so some run probably fits.
    One,
    /// Each node is described by a snapshot of its own. A single node is described by a mix.
    Several,
}

/// Returns the indexes of facts about some nodes, each with whether it holds.
fn describe(
    program: &Program,
    samples: &Samples,
    nodes: &[Value],
    source: Source,
    random: &mut ChaCha8Rng,
) -> Vec<(usize, bool)> {
    let mut literals = Vec::new();
    let mut snapshot = samples.rows.choose(random).expect("a snapshot");
    for &node in nodes {
        let is_here = |fact: &Fact| {
            fact.values[0] == node || nodes.len() > 1 && program.is_history(fact.relation)
        };
        for number in
            0..random.random_range(1..=3) + usize::from(nodes.len() == 1 || source == Source::One)
        {
            if source == Source::Several
                && (number == 0 || nodes.len() == 1 && random.random_bool(0.3))
            {
                snapshot = samples.rows.choose(random).expect("a snapshot");
            }
            let holds = random.random_bool(0.75);
            let fitting = (0..snapshot.len())
                .filter(|&at| snapshot[at] == holds && is_here(&samples.facts[at]));
            literals.extend(fitting.collect::<Vec<usize>>().choose(random).map(|&at| (at, holds)));
        }
    }
    literals
}

/// Returns a body about some nodes: of `tries` descriptions, the one that fits the fewest
/// snapshots.
fn body(
    program: &Program,
    samples: &Samples,
    source: Source,
    tries: usize,
    random: &mut ChaCha8Rng,
) -> String {
    let is_general = random.random_bool(0.85);
    let mut body = Body { program, is_general, literals: Vec::new(), variables: BTreeSet::new() };
    let count = *[1, 2, 2, 2, 3].choose(random).expect("a choice");
    let nodes: Vec<Value> = program.nodes.sample(random, count).copied().collect();
    let fitting = |literals: &Vec<(usize, bool)>| {
        samples
            .rows
            .iter()
            .filter(|row| literals.iter().all(|&(at, holds)| row[at] == holds))
            .count()
    };
    let descriptions = (0..tries).map(|_| describe(program, samples, &nodes, source, random));
    let literals = descriptions.min_by_key(fitting).expect("a description");
    literals
        .into_iter()
        .for_each(|(at, holds)| body.add(&samples.facts[at], if holds { "" } else { "notin " }));
    if program.faults.crashes > 0 && random.random_bool(0.3) {
        let node = body.term(nodes[0]);
        body.literals.push(format!(
            "{}crashed(#{node})",
            if random.random_bool(0.5) { "notin " } else { "" }
        ));
    }
    body.finish(nodes[0])
}

/// Returns declarations and rules that ask questions about a protocol.
pub(super) fn questions(program: &Program, random: &mut ChaCha8Rng) -> String {
    let runs: Vec<Vec<Seen>> = (0..RUNS).map(|_| run(program, random)).collect();
    let samples =
        Samples::new(program, runs.iter().flatten(), &[STATE.as_slice(), &OTHERS].concat());
    let mut text = String::new();
    let kind = random.random_range(0..10);
    for number in 0..if kind < 6 { 8 } else { 1 } {
        let source = if number % 4 == 1 { Source::One } else { Source::Several };
        let word = if random.random_bool(0.1) { "reachable" } else { "never" };
        let body = body(program, &samples, source, TRIES, random);
        text += &format!("{word} q{number};  q{number}() :- {body};\n");
    }
    let ends = Samples::new(program, runs.iter().filter_map(|run| run.last()), &STATE);
    if let 6..8 = kind {
        for number in 0..3 {
            let kinds = [("finally", Source::One, 1), ("finally never", Source::Several, TRIES)];
            let (word, source, tries) = *kinds.choose(random).expect("a choice");
            let body = body(program, &ends, source, tries, random);
            text += &format!("{word} f{number};  f{number}() :- {body};\n");
        }
    } else if kind >= 8 {
        let names: BTreeSet<&str> =
            ends.facts.iter().map(|fact| &*program.relation(fact.relation).name).collect();
        text += &format!("output {};\n", names.into_iter().sample(random, 2).join(", "));
    }
    if kind >= 6 && !program.environment.timers.is_empty() && random.random_bool(0.2) {
        text += "timely;\n";
    }
    text
}
