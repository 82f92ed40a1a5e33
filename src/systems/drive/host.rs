//! Calls an adapter, and reads its replies in the terms of the model.

use crate::adapter::{Adapter, AdapterError, Event, Message, Reply, Setup};
use crate::contract::Contract;
use crate::failure::Abort;
use crate::values::{RealFact, Vocabulary, excerpt, node_name, node_named, without_bottom};
use conform::notation::{from_json, to_json};
use dedalus::diagnostic::typos::nearest;
use dedalus::program::{NodeId, Program, RelationId, RuleKind, When};
use itertools::Itertools as _;
use semantics::budget::Bound;
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Stands for the body of a real message.
#[derive(Debug, Clone)]
pub(crate) struct StoredBody {
    index: usize,
    /// The result of [`Adapter::show_body`].
    pub text: String,
}

/// An adapter without the type of its bodies, so that the scheduler is compiled only once.
pub(crate) trait Host {
    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError>;
    fn step(
        &mut self,
        node: &str,
        event: Event<&StoredBody>,
    ) -> Result<Reply<StoredBody>, AdapterError>;
    fn shut_down(&mut self) -> Result<Vec<String>, AdapterError>;
}

/// An adapter with the bodies that it has sent in the current run.
pub(crate) struct Hosted<'a, A: Adapter> {
    pub adapter: &'a mut A,
    pub bodies: Vec<A::Body>,
}

impl<A: Adapter> Host for Hosted<'_, A> {
    fn reset(&mut self, setup: &Setup) -> Result<(), AdapterError> {
        self.bodies.clear();
        without_panic(|| self.adapter.reset(setup))
    }

    fn step(
        &mut self,
        node: &str,
        event: Event<&StoredBody>,
    ) -> Result<Reply<StoredBody>, AdapterError> {
        let event = match event {
            Event::Start => Event::Start,
            Event::Restart => Event::Restart,
            Event::Input { fact } => Event::Input { fact },
            Event::Timer { fact } => Event::Timer { fact },
            Event::Deliver { from, body } => {
                Event::Deliver { from, body: self.bodies[body.index].clone() }
            }
        };
        let Reply { sent, state, timers } = without_panic(|| self.adapter.step(node, event))?;

        let store = |Message { to, body, label }| {
            let stored = StoredBody { index: self.bodies.len(), text: A::show_body(&body) };
            self.bodies.push(body);
            Message { to, body: stored, label }
        };
        Ok(Reply { sent: sent.into_iter().map(store).collect(), state, timers })
    }

    fn shut_down(&mut self) -> Result<Vec<String>, AdapterError> {
        self.adapter.shut_down()
    }
}

fn without_panic<T>(call: impl FnOnce() -> Result<T, AdapterError>) -> Result<T, AdapterError> {
    catch_unwind(AssertUnwindSafe(call)).unwrap_or_else(|panic| {
        let formatted = panic.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or(panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        Err(AdapterError::Failed(format!("a panic: {message}")))
    })
}

/// Returns the request that begins a run.
pub(crate) fn setup(program: &Program, seed: u64) -> Setup {
    let nodes = Vec::from_iter(program.node_ids().map(|node| node_name(program, node)));
    let mut facts = BTreeMap::from_iter(nodes.iter().map(|name| (name.clone(), Vec::new())));
    for given in &program.facts {
        let is_state = given.when == When::Always || !crate::contract::is_input(program, given);
        if is_state && !program.is_helper(given.fact.relation) {
            let fact = RealFact::of_model(program, &given.fact).to_json(program);
            facts.entry(nodes[given.node].clone()).or_default().push(fact);
        }
    }
    let constants = program.constants.iter().map(|(name, value)| (name.clone(), to_json(value)));
    Setup { nodes, seed, constants: constants.collect(), facts }
}

/// Starts one node, to see which relations the adapter reports.
pub(crate) fn reported_relations(
    host: &mut dyn Host,
    program: &Program,
    seed: u64,
) -> Result<BTreeSet<RelationId>, Abort> {
    let setup = setup(program, seed);
    host.reset(&setup)?;
    let reply = host.step(&setup.nodes[0], Event::Start);
    let reply = reply.map_err(|error| Abort::in_request("start", error))?;
    reply.state.keys().map(|name| relation_of_node(program, name)).collect()
}

fn relation_of_node(program: &Program, name: &str) -> Result<RelationId, Abort> {
    let is_written = |id: &RelationId| !program.is_helper(*id);
    let message = match program.relation_named(name).filter(is_written) {
        Some(id) if !program.is_observer(id) => return Ok(id),
        Some(_) => format!("`{name}` is about the whole system, so no node can report it"),
        None => {
            let written = program.relation_ids().filter(is_written);
            let name = excerpt(name);
            let similar = nearest(&name, written.map(|id| program.relation(id).name.as_str()));
            let hint = similar.map(|similar| format!(", but it has `{similar}`"));
            format!("the model has no relation `{name}`{}", hint.unwrap_or_default())
        }
    };
    Err(Abort::broken_adapter(message, "the keys of `state` must be relations of a node"))
}

/// A message that a real node has sent.
#[derive(Debug, Clone)]
pub(crate) struct SentMessage {
    pub to: NodeId,
    /// Its index among the messages of its step to the same node.
    pub position: usize,
    pub body: StoredBody,
    pub label: Vec<Json>,
    /// The relation that the label names, if the model has it.
    pub relation: Option<RelationId>,
}

impl PartialEq for SentMessage {
    fn eq(&self, other: &Self) -> bool {
        (self.to, &self.body.text, &self.label) == (other.to, &other.body.text, &other.label)
    }
}

/// What a node has replied in a step.
#[derive(Debug, Clone, Default, PartialEq)]
pub(crate) struct Report {
    pub sent: Vec<SentMessage>,
    /// The facts of event relations.
    pub events: BTreeSet<RealFact>,
    /// All other facts.
    pub state: BTreeSet<RealFact>,
    pub timers: BTreeSet<RealFact>,
}

impl Report {
    /// Returns a message by its addressee and its [position](SentMessage::position).
    pub(crate) fn message(&self, to: NodeId, position: usize) -> Option<&SentMessage> {
        self.sent.iter().filter(|message| message.to == to).nth(position)
    }

    /// Adds the messages and events of a reply, and takes over its state and its timers.
    pub(crate) fn add(
        &mut self,
        contract: &Contract,
        node: &str,
        reply: Reply<StoredBody>,
    ) -> Result<(), Abort> {
        let program = &contract.program;
        self.state.clear();
        for fact in read_state(contract, node, &reply.state)? {
            let facts =
                if program.is_event(fact.relation) { &mut self.events } else { &mut self.state };
            facts.insert(fact);
        }
        self.timers = read_timers(program, reply.timers.as_deref())?;

        let mut counts = self.sent.iter().counts_by(|message| message.to);
        for message in reply.sent {
            let to = addressee(program, &message.to)?;
            let is_on_connection = program.connections().is_some()
                && node_named(program, node).is_some_and(|from| program.are_connected(from, to));
            let relation = relation_of_label(contract, &message, is_on_connection)?;
            let count = counts.entry(to).or_default();
            let Message { body, label, .. } = message;
            self.sent.push(SentMessage { to, position: *count, body, label, relation });
            *count += 1;
        }
        Ok(())
    }
}

fn read_state(
    contract: &Contract,
    node: &str,
    state: &BTreeMap<String, Vec<Json>>,
) -> Result<Vec<RealFact>, Abort> {
    let program = &contract.program;
    let mut relations = BTreeSet::new();
    let mut facts = Vec::new();
    for (name, rows) in state {
        let relation = relation_of_node(program, name)?;
        relations.insert(relation);
        let rows = rows.iter().map(|row| read_row(program, relation, row)).try_collect()?;
        let merges = program.merges(relation);
        facts.extend(if merges { read_cells(program, rows)? } else { rows });
    }

    if let Some(&relation) = relations.symmetric_difference(&contract.reported).next() {
        let verb = if relations.contains(&relation) { "has" } else { "lacks" };
        let name = &program.relation(relation).name;
        return Err(Abort::broken_adapter(
            format!("a reply of {node} {verb} `{name}`, unlike the adapter's first reply"),
            "list the same relations in all replies of all nodes, with `[]` for an empty one",
        ));
    }
    Ok(facts)
}

fn read_row(program: &Program, relation: RelationId, row: &Json) -> Result<RealFact, Abort> {
    let declared = program.relation(relation);
    let invalid = |problem: &str, help| {
        let row = excerpt(&row.to_string());
        let message =
            format!("the adapter reports the row {row} of `{}`, which {problem}", declared.name);
        Abort::broken_adapter(message, help)
    };
    let Some(columns) = row.as_array().filter(|columns| columns.len() == declared.arity) else {
        let problem = format!("is not an array of length {}", declared.arity);
        return Err(invalid(&problem, "a row lists the columns, without the node"));
    };
    let Some(values) = columns.iter().map(from_json).collect() else {
        let help = "values are integers, strings, tuples of two or more values, sets and maps";
        return Err(invalid("has an unsupported value", help));
    };
    Ok(RealFact { relation, values })
}

/// Checks the facts of a relation whose last column merges, and removes ⊥ from them.
fn read_cells(program: &Program, facts: Vec<RealFact>) -> Result<Vec<RealFact>, Abort> {
    let mut vocabulary = Vocabulary::new(program);
    let mut keys = BTreeSet::new();
    let mut cells = Vec::new();
    for fact in facts {
        let invalid = |problem: &str| {
            Abort::broken_adapter(
                format!("the adapter reports {}, {problem}", fact.show(program)),
                r#"list one row for each key, such as `["k", {"set": [1, 2]}]`"#,
            )
        };
        let encoded = vocabulary.encode(&fact).map_err(|_| Abort::Limit(Bound::Value))?;
        let (_, key) = encoded.values.split_last().expect("a column merges");
        if !keys.insert(key.to_vec()) {
            return Err(invalid("and another value for the same key"));
        }
        let Ok(normalized) = without_bottom(program, encoded) else {
            return Err(invalid("which does not fit the type of its lattice"));
        };
        cells.extend(normalized.map(|cell| vocabulary.decode(&cell)));
    }
    Ok(cells)
}

fn read_timers(
    program: &Program,
    timers: Option<&[Vec<Json>]>,
) -> Result<BTreeSet<RealFact>, Abort> {
    if timers.is_none() && !program.environment.timers.is_empty() {
        return Err(Abort::broken_adapter(
            "the model declares timers, but a reply has no `timers`".to_string(),
            r#"list all pending timers of the node, as in `"timers": [["retry", 1]]`, or `[]`"#,
        ));
    }
    let read = |timer: &Vec<Json>| match RealFact::from_json(program, timer) {
        Some(fact) if fact.row() != timer[1..] => Err(Abort::broken_adapter(
            format!(
                "a timer would come back in another form: {}",
                excerpt(&Json::from(fact.to_json(program)).to_string())
            ),
            "write it in that form, or use only integers and strings",
        )),
        Some(fact) if program.is_timer(fact.relation) => Ok(fact),
        _ => Err(Abort::broken_adapter(
            format!("the model has no timer like {}", excerpt(&Json::from(&timer[..]).to_string())),
            "declare it as in `timer retry;`, and any columns as in `message retry(item);`",
        )),
    };
    timers.into_iter().flatten().map(read).collect()
}

fn addressee(program: &Program, name: &str) -> Result<NodeId, Abort> {
    node_named(program, name).ok_or_else(|| {
        let message = format!("the adapter sends to `{}`, which is not a node", excerpt(name));
        Abort::broken_adapter(message, "use the names in the request `reset`")
    })
}

/// Whether the model declares a relation as a message, or sends it.
fn can_be_sent(program: &Program, relation: RelationId) -> bool {
    let is_sent = program.rules_deriving(relation).any(|rule| rule.kind == RuleKind::Async);
    program.is_message(relation) && (program.is_declared_message(relation) || is_sent)
}

/// Fails if the label says less than the network or `--follow` needs.
fn relation_of_label(
    contract: &Contract,
    message: &Message<StoredBody>,
    is_on_connection: bool,
) -> Result<Option<RelationId>, Abort> {
    let program = &contract.program;
    let label = &message.label;
    let named = label.first().and_then(Json::as_str).and_then(|name| program.relation_named(name));
    let relation = named.filter(|&relation| can_be_sent(program, relation));
    let is_partial = || {
        label.is_empty() || (relation.is_some() && RealFact::from_json(program, label).is_none())
    };

    let delivery = &program.delivery;
    let orders_by_name = !delivery.connections.is_empty() || !delivery.causal.is_empty();
    let (need, help) = if contract.follows && is_partial() {
        ("`--follow` needs its whole fact", r#"add all columns, as in `"as": ["append", 3, "x"]`"#)
    } else if contract.follows && named.is_some_and(|it| program.is_timer(it)) {
        ("that is a timer, which is no message", "list it in `timers`, or use another label")
    } else if orders_by_name && relation.is_none() && !is_on_connection {
        (
            "the model orders messages by their names",
            r#"name a message of the model, as in `"as": ["append"]` for `message append(index);`"#,
        )
    } else {
        return Ok(relation);
    };
    let body = excerpt(&message.body.text);
    let label = match &label[..] {
        [] => "no label".to_string(),
        label => format!("the label {}", excerpt(&Json::from(label).to_string())),
    };
    Err(Abort::broken_adapter(format!("the message {body} has {label}, but {need}"), help))
}
