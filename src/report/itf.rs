//! Runs in the Informal Trace Format (Apalache, ADR 015), which the trace viewers of TLA+ and Quint
//! read.
//!
//! A trace is a sequence of states. State 0 is before the first step, and state i is after step i.
//! A state has the node that took the step, the messages that the step received and sent, the facts
//! of each node's latest step, and the messages in flight. An integer is written as
//! `{"#bigint": "…"}`, a relation as a set of tuples, and a symbol as a string. If the run is about
//! a property that reads snapshots, the facts are those of the snapshot, so that the trace contains
//! the state that violates it.
//!
//! `loop` names the state that follows the last one. For a run with a stem of s steps and a loop of
//! c steps, the trace has the loop twice, and `loop` is s + c + 1. The first pass may still contain
//! facts of the stem, because other nodes have not stepped yet. So state s + 1 is not always the
//! state after state s + c. The trace has a loop only if states s + 2c and s + c are equal in every
//! variable, which this module checks. The number of messages in flight may grow in each pass
//! (semantics §3). Then no state repeats, and the trace has one pass and no `loop`.
//!
//! The number of a local step grows forever, so it stands in `#meta` and is not a variable.

use crate::rounds::RecordedRounds;
use dedalus::escape;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, Value};
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::simulate::Simulation;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use witness::trace::Recorded;

/// The variables of an asynchronous run. Only a program with `may` or `history` has the last two.
const VARIABLES: [&str; 7] =
    ["node", "delivered", "sent", "facts", "in_flight", "input", "history"];

/// Returns the trace of an asynchronous run (semantics §2).
pub fn trace(program: &Program, run: &Recorded<'_>) -> String {
    let (all, stem) = (run.records.len(), run.stem);
    let shows_snapshots =
        run.fact.is_none() && program.properties.iter().any(|property| program.is_global(property));
    let mut after = After {
        program,
        simulation: shows_snapshots.then(|| Simulation::new(program, &Budget::default())),
        latest: BTreeMap::new(),
        in_flight: BTreeMap::new(),
        crashed: BTreeSet::new(),
        history: BTreeSet::new(),
    };
    let has_more =
        !(program.environment.inputs.is_empty() && program.environment.history.is_empty());
    let names = &VARIABLES[..if has_more { 7 } else { 5 }];
    let mut states = vec![state(0, None, names.iter().copied().zip(after.variables(None)))];
    let again = run.records[stem..].iter();
    for (index, record) in run.records.iter().chain(again).enumerate() {
        after.take(record);
        // The second pass continues to count the steps.
        let step = if index < all {
            record.step
        } else {
            record.step + steps_of(record.node, &run.records[stem..])
        };
        let name = format!("{}:{step}", program.show_node(record.node));
        states.push(state(
            index + 1,
            Some(&name),
            names.iter().copied().zip(after.variables(Some(record))),
        ));
    }
    let closes =
        stem < all && names.iter().all(|&name| states[all][name] == states[states.len() - 1][name]);
    let mut about = run.title.clone();
    if !closes {
        states.truncate(all + 1);
        if stem < all {
            let lead = if about.is_empty() { String::new() } else { format!("{about}; ") };
            about = format!(
                "{lead}steps {} to {all} repeat forever, and the number of messages in flight grows",
                stem + 1
            );
        }
    }
    written(&about, names, states, closes.then_some(all + 1))
}

/// Returns how many of these steps are steps of `node`.
fn steps_of(node: NodeId, records: &[StepRecord]) -> u64 {
    records.iter().filter(|record| record.node == node).count() as u64
}

/// The state after some steps.
struct After<'a> {
    program: &'a Program,
    /// The run so far, if the trace shows snapshots.
    simulation: Option<Simulation<'a>>,
    latest: BTreeMap<NodeId, &'a BTreeSet<Fact>>,
    in_flight: BTreeMap<LocatedFact, u64>,
    crashed: BTreeSet<NodeId>,
    history: BTreeSet<&'a Fact>,
}

impl<'a> After<'a> {
    fn take(&mut self, record: &'a StepRecord) {
        for delivered in &record.delivered {
            let message = LocatedFact { node: record.node, fact: delivered.fact.clone() };
            let copies = self
                .in_flight
                .get_mut(&message)
                .expect("internal error: a delivery of what is not in flight");
            *copies -= delivered.copies;
        }
        for message in &record.sent {
            *self.in_flight.entry(message.clone()).or_default() += record.copies(message);
        }
        self.crashed.extend(record.crashes().then_some(record.node));
        let is_cancelled = |message: &LocatedFact| {
            message.node == record.node && record.cancelled.contains(&message.fact)
        };
        self.in_flight.retain(|message, copies| {
            *copies > 0 && !is_cancelled(message) && !self.crashed.contains(&message.node)
        });
        self.history.extend(&record.recorded);
        self.latest.insert(record.node, &record.derived);
        self.simulation.take_if(|simulation| simulation.deliver(&record.scheduled()).is_err());
    }

    /// Returns the values of [`VARIABLES`] after the step `last`.
    fn variables(&mut self, last: Option<&StepRecord>) -> [Json; 7] {
        let program = self.program;
        let shown = |node| Some((node, self.simulation.as_mut()?.shown(node).ok()?));
        let snapshot: Vec<_> = program.node_ids().filter_map(shown).collect();
        let mut latest = self.latest.clone();
        latest.extend(snapshot.iter().map(|(node, facts)| (*node, &**facts)));
        let delivered = last.into_iter().flat_map(|record| &record.delivered).map(|delivered| {
            let mut object = message(program, &delivered.fact);
            object.insert("copies".to_string(), integer(delivered.copies));
            // On ordered channels, copies of a message from several senders are different.
            if let Some(from) = delivered.from {
                object.insert("from".to_string(), json!(program.show_node(from)));
            }
            Json::Object(object)
        });
        let input = last.and_then(|record| record.input.as_ref());
        let remembered = |fact: &Fact| {
            let first = usize::from(program.environment.unlocated.contains(&fact.relation));
            Fact { relation: fact.relation, values: fact.values[first..].into() }
        };
        let sent = last
            .into_iter()
            .flat_map(|record| &record.sent)
            .map(|sent| addressed(program, sent, 1));
        [
            json!(last.map(|record| program.show_node(record.node)).unwrap_or_default()),
            set(delivered.collect()),
            set(sent.collect()),
            facts(program, &latest),
            set(self
                .in_flight
                .iter()
                .map(|(sent, copies)| addressed(program, sent, *copies))
                .collect()),
            set(input
                .map(|offer| Json::Object(message(program, &program.input_of(offer))))
                .into_iter()
                .collect()),
            set(self
                .history
                .iter()
                .map(|fact| Json::Object(message(program, &remembered(fact))))
                .collect()),
        ]
    }
}

/// The variables of a synchronous run.
const ROUND_VARIABLES: [&str; 4] = ["round", "crashed", "sent", "facts"];

/// Returns the trace of a synchronous run (semantics §5). State 0 is before the first round.
pub fn rounds(program: &Program, recorded: &RecordedRounds<'_>) -> String {
    let RecordedRounds { title, run, faults, .. } = recorded;
    let nodes: Vec<NodeId> = program.node_ids().collect();
    let before = [integer(0), set(Vec::new()), set(Vec::new()), facts(program, &BTreeMap::new())];
    let mut states = vec![state(0, None, ROUND_VARIABLES.into_iter().zip(before))];
    for (time, round) in (1u64..).zip(&run.rounds) {
        let mut at: BTreeMap<NodeId, BTreeSet<Fact>> = BTreeMap::new();
        for fact in &round.derived {
            let Some((location, rest)) = fact.values.split_first() else { continue };
            let Some(node) = program.node_of(*location) else { continue };
            at.entry(node)
                .or_default()
                .insert(Fact { relation: fact.relation, values: rest.into() });
        }
        let latest = at.iter().map(|(&node, facts)| (node, facts)).collect();
        let crashed = nodes
            .iter()
            .filter(|&&node| faults.crashed(node, time))
            .map(|&node| json!(program.show_node(node)));
        let sent = round.sent.iter().map(|sent| {
            let mut object = message(program, &sent.fact);
            object.insert("from".to_string(), json!(program.show_node(sent.from)));
            object.insert("to".to_string(), json!(program.show_node(sent.to)));
            object.insert("lost".to_string(), json!(sent.lost));
            Json::Object(object)
        });
        let variables =
            [integer(time), set(crashed.collect()), set(sent.collect()), facts(program, &latest)];
        states.push(state(states.len(), None, ROUND_VARIABLES.into_iter().zip(variables)));
    }
    written(title, &ROUND_VARIABLES, states, None)
}

fn written(
    about: &str,
    variables: &[&str],
    states: Vec<Json>,
    repeats_from: Option<usize>,
) -> String {
    let mut trace = Map::new();
    let meta = json!({
        "format": "ITF",
        "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
        "description": about,
    });
    trace.insert("#meta".to_string(), meta);
    trace.insert("vars".to_string(), json!(variables));
    trace.insert("states".to_string(), Json::Array(states));
    if let Some(from) = repeats_from {
        trace.insert("loop".to_string(), json!(from));
    }
    let mut text = escape::json(
        &serde_json::to_string_pretty(&trace).expect("strings, numbers and lists are always JSON"),
    );
    text.push('\n');
    text
}

fn state(
    index: usize,
    step: Option<&str>,
    variables: impl Iterator<Item = (&'static str, Json)>,
) -> Json {
    let mut meta = Map::new();
    meta.insert("index".to_string(), json!(index));
    if let Some(step) = step {
        meta.insert("step".to_string(), json!(step));
    }
    let mut state = Map::new();
    state.insert("#meta".to_string(), Json::Object(meta));
    state.extend(variables.map(|(name, value)| (name.to_string(), value)));
    Json::Object(state)
}

/// Returns the facts of each node, by relation.
fn facts(program: &Program, latest: &BTreeMap<NodeId, &BTreeSet<Fact>>) -> Json {
    let of = |node: NodeId| {
        let mut record = Map::new();
        for (number, relation) in
            program.relations.iter().enumerate().filter(|(_, r)| !r.builtin && !r.observer)
        {
            let id = RelationId(number as u32);
            if program.input_rule(id).is_some()
                || program.cancellation(id).is_some()
                || program.is_hidden(id)
            {
                continue;
            }
            let rows = latest
                .get(&node)
                .into_iter()
                .flat_map(|facts| facts.iter())
                .filter(|fact| fact.relation == id);
            record.insert(
                relation.name.clone(),
                set(rows.map(|fact| tuple(program, &fact.values)).collect()),
            );
        }
        json!([program.show_node(node), record])
    };
    json!({ "#map": program.node_ids().map(of).collect::<Vec<_>>() })
}

fn message(program: &Program, fact: &Fact) -> Map<String, Json> {
    let mut object = Map::new();
    object.insert("relation".to_string(), json!(program.relation(fact.relation).name));
    object.insert("columns".to_string(), tuple(program, &fact.values));
    object
}

fn addressed(program: &Program, sent: &LocatedFact, copies: u64) -> Json {
    let mut object = message(program, &sent.fact);
    object.insert("to".to_string(), json!(program.show_node(sent.node)));
    object.insert("copies".to_string(), integer(copies));
    Json::Object(object)
}

fn tuple(program: &Program, values: &[Value]) -> Json {
    let value = |value: &Value| match value.integer() {
        Some(integer) => json!({ "#bigint": integer.to_string() }),
        None => json!(program.symbols.text(*value)),
    };
    json!({ "#tup": values.iter().map(value).collect::<Vec<_>>() })
}

fn integer(value: u64) -> Json {
    json!({ "#bigint": value.to_string() })
}

fn set(members: Vec<Json>) -> Json {
    json!({ "#set": members })
}
