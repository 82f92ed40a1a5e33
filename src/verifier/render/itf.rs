//! Runs in the Informal Trace Format (Apalache, ADR 015), which the trace viewers of TLA+ and Quint
//! read: <https://apalache-mc.org/docs/adr/015adr-trace.html>.
//!
//! A trace is a sequence of states. State 0 is before the first step, and state i is after step i.
//! A state has the node that took the step, the messages that the step received and sent, the facts
//! of each node's latest step, and the messages in flight. An integer is written as
//! `{"#bigint": "…"}`, a relation as a set of tuples, and a symbol as a string. Tuples, sets and
//! maps have their own forms. No field is named `from`, since `itf-py` rejects that.
//!
//! If the run is about a property that reads snapshots, which are views of all nodes at one time,
//! the facts are those of the snapshot. So the trace contains the state that violates the property.
//!
//! `loop` names the state that follows the last one. For a run with a stem of s steps and a loop of
//! c steps, the trace has the loop twice, and `loop` is s + c + 1. The first pass may still contain
//! facts of the stem, because other nodes have not stepped yet. So state s + 1 is not always the
//! state after state s + c. The trace has a loop only if states s + 2c and s + c are equal in every
//! variable, which this module checks. The number of messages in flight may grow in each pass
//! (semantics §3). Then no state repeats, and the trace has one pass and no `loop`.
//!
//! The number of a local step grows forever, so it goes into `#meta` and is not a variable.

use crate::rounds::RecordedRounds;
use dedalus::escape;
use dedalus::program::{Fact, LocatedFact, NodeId, Program, RelationId, Value};
use dedalus::schedule::Delivered;
use dedalus::value::CompoundShape;
use itertools::Itertools;
use semantics::StepRecord;
use semantics::budget::Budget;
use semantics::rounds::RoundMessage;
use semantics::simulate::Simulation;
use serde_json::{Map, Value as Json, json};
use std::collections::{BTreeMap, BTreeSet};
use witness::trace::{RecordedRun, Trace};

/// The values of the variables, by name. All states of a trace have the same variables.
type Variables = Map<String, Json>;

struct State {
    /// The node and the number of the local step that led to this state, such as `n1:3`.
    step: Option<String>,
    variables: Variables,
}

/// Returns the ITF file for an asynchronous run (semantics §2).
pub(crate) fn asynchronous_trace(program: &Program, run: &RecordedRun<'_>) -> String {
    let mut replay = Replay::new(program, run);
    let mut states = vec![State { step: None, variables: replay.variables(None) }];
    for record in run.records {
        states.push(replay.advance(record, record.step));
    }

    let cycle = &run.records[run.stem..];
    if cycle.is_empty() {
        return to_json(&run.title, states, None);
    }

    // Go through the loop a second time, to see whether it returns to the same state.
    let first_pass_end = run.records.len();
    for record in cycle {
        let steps_per_pass = cycle.iter().filter(|step| step.node == record.node).count();
        states.push(replay.advance(record, record.step + steps_per_pass as u64));
    }
    let second_pass_end = states.len() - 1;
    if states[first_pass_end].variables == states[second_pass_end].variables {
        return to_json(&run.title, states, Some(first_pass_end + 1));
    }

    states.truncate(first_pass_end + 1);
    let mut description = run.title.clone();
    if !description.is_empty() {
        description.push_str("; ");
    }
    description += &format!(
        "steps {} to {first_pass_end} repeat forever, and the number of messages in flight grows",
        run.stem + 1
    );
    to_json(&description, states, None)
}

/// Returns the ITF file for a run of a real system. Its messages are opaque, so all is text.
pub(crate) fn observed_trace(trace: &Trace) -> String {
    let mut states = Vec::new();
    for row in trace.sections.iter().flat_map(|section| &section.rows) {
        let mut variables = object_of([
            ("node", json!(trace.nodes[row.node])),
            ("trigger", json!(row.trigger)),
            ("effects", row.effects.iter().map(|(_, text)| json!(text)).collect()),
        ]);
        for (column, cell) in trace.columns.iter().zip(&row.cells) {
            let name = format!("{}.{}", trace.nodes[column.node], column.relation);
            variables.insert(name, set(cell.facts.iter().map(|fact| json!(fact))));
        }
        states.push(State { step: None, variables });
    }
    to_json(&trace.title, states, None)
}

/// Reconstructs the global states of an asynchronous run from the records of its steps.
struct Replay<'a> {
    program: &'a Program,
    /// Computes snapshots. `None` if the trace shows none, or once a step has failed.
    simulation: Option<Simulation<'a>>,
    /// The facts of each node's latest step.
    latest: BTreeMap<NodeId, BTreeSet<Fact>>,
    /// The number of copies of each message in flight.
    in_flight: BTreeMap<LocatedFact, u64>,
    crashed: BTreeSet<NodeId>,
    history: BTreeSet<&'a Fact>,
}

impl<'a> Replay<'a> {
    fn new(program: &'a Program, run: &RecordedRun<'_>) -> Self {
        // A run that is about a fact is one of two with different outcomes, and not the
        // counterexample to a property.
        let is_divergence = run.fact.is_some();
        let shows_snapshots = !is_divergence && program.has_global_properties();
        let simulation =
            if shows_snapshots { Some(Simulation::new(program, &Budget::default())) } else { None };
        Replay {
            program,
            simulation,
            latest: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            crashed: BTreeSet::new(),
            history: BTreeSet::new(),
        }
    }

    /// Applies a step, and returns the state after it.
    fn advance(&mut self, record: &'a StepRecord, step_number: u64) -> State {
        if record.crashes() {
            self.crashed.insert(record.node);
        }
        self.update_in_flight(record);
        self.history.extend(&record.recorded);
        self.latest.insert(record.node, record.derived.to_set());
        if let Some(simulation) = &mut self.simulation {
            let result = simulation.deliver(&record.scheduled());
            if result.is_err() {
                self.simulation = None;
            }
        }

        let step = format!("{}:{step_number}", self.program.show_node(record.node));
        State { step: Some(step), variables: self.variables(Some(record)) }
    }

    fn update_in_flight(&mut self, record: &StepRecord) {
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

        self.in_flight.retain(|message, copies| {
            let is_cancelled =
                message.node == record.node && record.cancelled.contains(&message.fact);
            *copies > 0 && !is_cancelled && !self.crashed.contains(&message.node)
        });
    }

    /// Returns the variables of the current state. `last_step` is `None` in the initial state.
    fn variables(&mut self, last_step: Option<&StepRecord>) -> Variables {
        let program = self.program;
        let node = last_step.map(|step| program.show_node(step.node)).unwrap_or_default();
        let delivered = last_step.iter().flat_map(|step| &step.delivered);
        let sent = last_step.iter().flat_map(|step| &step.sent);
        let facts = self.current_facts();
        let in_flight = self
            .in_flight
            .iter()
            .map(|(message, &copies)| message_object(program, message, copies));
        let mut variables = object_of([
            ("node", json!(node)),
            ("delivered", set(delivered.map(|delivered| delivery_object(program, delivered)))),
            ("sent", set(sent.map(|message| message_object(program, message, 1)))),
            ("facts", facts),
            ("in_flight", set(in_flight)),
        ]);

        if !program.environment.inputs.is_empty() || !program.environment.history.is_empty() {
            let offer = last_step.and_then(|step| step.input.as_ref());
            let input = offer.map(|offer| fact_object(program, &program.input_of(offer)));
            let history = self.history.iter().map(|fact| history_object(program, fact));
            variables.extend(object_of([("input", set(input)), ("history", set(history))]));
        }
        variables
    }

    /// Encodes each node's part of the snapshot if it is available, and otherwise the facts of its
    /// latest step.
    fn current_facts(&mut self) -> Json {
        let mut snapshot = BTreeMap::new();
        if let Some(simulation) = &mut self.simulation {
            for node in self.program.node_ids() {
                if let Ok(facts) = simulation.shown(node) {
                    snapshot.insert(node, facts);
                }
            }
        }
        facts_by_node(self.program, |node| match snapshot.get(&node) {
            Some(facts) => Some(facts.as_ref()),
            None => self.latest.get(&node),
        })
    }
}

/// Returns the ITF file for a synchronous run (semantics §5). State 0 is before the first round.
pub(crate) fn synchronous_trace(program: &Program, recorded: &RecordedRounds<'_>) -> String {
    let variables = object_of([
        ("round", integer(0)),
        ("crashed", set([])),
        ("sent", set([])),
        ("facts", facts_by_node(program, |_| None)),
    ]);
    let mut states = vec![State { step: None, variables }];

    for (time, round) in (1u64..).zip(&recorded.run.rounds) {
        let crashed = program.node_ids().filter(|&node| recorded.faults.crashed(node, time));
        let facts = group_by_location(program, &round.derived);
        let variables = object_of([
            ("round", integer(time)),
            ("crashed", set(crashed.map(|node| json!(program.show_node(node))))),
            ("sent", set(round.sent.iter().map(|sent| round_message_object(program, sent)))),
            ("facts", facts_by_node(program, |node| facts.get(&node))),
        ]);
        states.push(State { step: None, variables });
    }
    to_json(&recorded.title, states, None)
}

/// Groups facts by the node in their first column, and removes that column.
fn group_by_location(
    program: &Program,
    facts: &BTreeSet<Fact>,
) -> BTreeMap<NodeId, BTreeSet<Fact>> {
    let mut groups: BTreeMap<NodeId, BTreeSet<Fact>> = BTreeMap::new();
    for fact in facts {
        let Some((location, values)) = fact.values.split_first() else { continue };
        let Some(node) = program.node_of(*location) else { continue };
        let local_fact = Fact { relation: fact.relation, values: values.into() };
        groups.entry(node).or_default().insert(local_fact);
    }
    groups
}

/// Returns the text of a file. `loop_start` is the index of the state that follows the last one.
fn to_json(description: &str, states: Vec<State>, loop_start: Option<usize>) -> String {
    let names: Vec<&String> =
        states.iter().take(1).flat_map(|state| state.variables.keys()).collect();
    let mut trace = json!({
        "#meta": {
            "format": "ITF",
            "format-description": "https://apalache-mc.org/docs/adr/015adr-trace.html",
            "description": description,
        },
        "vars": names,
    });
    trace["states"] =
        states.into_iter().enumerate().map(|(index, state)| state_object(index, state)).collect();
    if let Some(loop_start) = loop_start {
        trace["loop"] = json!(loop_start);
    }

    let text =
        serde_json::to_string_pretty(&trace).expect("strings, numbers and lists are always JSON");
    escape::json(&text) + "\n"
}

fn state_object(index: usize, state: State) -> Json {
    let mut meta = json!({ "index": index });
    if let Some(step) = state.step {
        meta["step"] = json!(step);
    }
    let mut object = object_of([("#meta", meta)]);
    object.extend(state.variables);
    Json::Object(object)
}

/// Encodes a map from each node to a record, which has a set of tuples for each relation.
fn facts_by_node<'f>(
    program: &Program,
    facts_of: impl Fn(NodeId) -> Option<&'f BTreeSet<Fact>>,
) -> Json {
    let mut entries = Vec::new();
    for node in program.node_ids() {
        let mut record = Map::new();
        for (id, relation) in RelationId::enumerate(&program.relations) {
            if is_exported(program, id) {
                let facts = facts_of(node).into_iter().flatten().filter(|fact| fact.relation == id);
                let tuples = facts.map(|fact| tuple(program, &fact.values));
                record.insert(relation.name.clone(), set(tuples));
            }
        }
        entries.push(json!([program.show_node(node), record]));
    }
    json!({ "#map": entries })
}

/// Returns whether a relation appears in the variable `facts`.
fn is_exported(program: &Program, id: RelationId) -> bool {
    let relation = program.relation(id);
    !relation.builtin && !relation.observer && !program.is_helper(id)
}

fn fact_object(program: &Program, fact: &Fact) -> Json {
    json!({
        "relation": program.relation(fact.relation).name,
        "columns": tuple(program, &fact.values),
    })
}

/// Encodes a fact of the history. If the program writes it without a location, so does the trace.
fn history_object(program: &Program, fact: &Fact) -> Json {
    if program.is_unlocated(fact.relation) {
        fact_object(program, &fact.without_location())
    } else {
        fact_object(program, fact)
    }
}

fn delivery_object(program: &Program, delivered: &Delivered) -> Json {
    let mut object = fact_object(program, &delivered.fact);
    object["copies"] = integer(delivered.copies);
    // On ordered channels, copies of a message from several senders are different.
    if let Some(from) = delivered.from {
        object["sender"] = json!(program.show_node(from));
    }
    object
}

fn message_object(program: &Program, message: &LocatedFact, copies: u64) -> Json {
    let mut object = fact_object(program, &message.fact);
    object["to"] = json!(program.show_node(message.node));
    object["copies"] = integer(copies);
    object
}

fn round_message_object(program: &Program, message: &RoundMessage) -> Json {
    let mut object = fact_object(program, &message.fact);
    object["sender"] = json!(program.show_node(message.from));
    object["to"] = json!(program.show_node(message.to));
    object["lost"] = json!(message.lost);
    object
}

fn object_of(fields: impl IntoIterator<Item = (&'static str, Json)>) -> Map<String, Json> {
    fields.into_iter().map(|(name, value)| (name.to_string(), value)).collect()
}

fn tuple(program: &Program, values: &[Value]) -> Json {
    json!({ "#tup": Vec::from_iter(values.iter().map(|&value| encode(program, value))) })
}

fn encode(program: &Program, value: Value) -> Json {
    if let Some(integer) = value.integer() {
        return json!({ "#bigint": integer.to_string() });
    }
    let Some(compound) = value.compound() else { return json!(program.symbols.text(value)) };
    let parts = compound.parts().iter().map(|&part| encode(program, part));
    match compound.shape() {
        CompoundShape::Tuple => tuple(program, compound.parts()),
        CompoundShape::Set => set(parts),
        CompoundShape::Map => json!({ "#map": Vec::from_iter(parts.tuples::<(_, _)>()) }),
    }
}

fn integer(value: u64) -> Json {
    json!({ "#bigint": value.to_string() })
}

fn set(members: impl IntoIterator<Item = Json>) -> Json {
    let members: Vec<Json> = members.into_iter().collect();
    json!({ "#set": members })
}
