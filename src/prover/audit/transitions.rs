//! Compares the [transition system](System) that inductive invariants are about with the first
//! state and the steps of a run.
//!
//! The system leaves open what a node has before a step and what it receives. The audit fills that
//! in from the run, and the system must then derive, store, send and record exactly what the
//! reference evaluator did, and its constraints, such as those for `fifo`, must allow the step.

use super::evaluate::{Evaluator, Rows};
use super::model::{Definitions, Model};
use crate::axioms::now;
use crate::induction::system::{AFTER, BEFORE, START, System};
use crate::instances::trace::Trace;
use crate::translate::rules::{Arrival, Role, Rules, Time};
use dedalus::program::cube::{Aspect, Table};
use dedalus::program::{Fact, Fault, NodeId, Program, RelationId, Value, When};
use semantics::StepRecord;
use semantics::snapshot::located;
use std::collections::{BTreeMap, BTreeSet};

/// The transition system for all relations that can have one.
pub struct Transitions {
    pub system: System,
    definitions: Definitions,
}

impl Transitions {
    pub fn new(program: &Program, rules: &Rules) -> Self {
        let mut tables: Vec<Table> =
            (0..program.relations.len()).map(|relation| (Aspect::Plain, relation)).collect();
        let system = System::new(program, rules, &tables).or_else(|| {
            // No system describes an observer that reads `crashed`, for example, so no proof has
            // used one.
            let is_global = |table: &Table| rules.predicates[table.1].time == Time::Global;
            tables.retain(|table| {
                !is_global(table) || System::new(program, rules, &[*table]).is_some()
            });
            System::new(program, rules, &tables)
        });
        let system = system.expect("internal error: the rules of nodes have no transition system");
        Transitions { definitions: Definitions::new(system.encoding.rules.clone()), system }
    }

    /// Returns what the system describes wrongly, if the first state or the first `max_steps` busy
    /// steps of a run show it.
    pub fn mistranslated(
        &self,
        instance: &Program,
        trace: &Trace,
        max_steps: usize,
    ) -> Option<String> {
        let evaluator = Evaluator { program: instance, rules: &self.system.encoding.program };

        // The system has an event of its own for a fact such as `r()@3`, which the run does not
        // list.
        let has_late_fact = |record: &StepRecord| {
            record.step > 1
                && instance.premises.facts.iter().any(|given| given.when == When::Step(record.step))
        };
        let is_idle = |record: &StepRecord| {
            record.step > 1
                && record.delivered.is_empty()
                && record.input.is_none()
                && record.faults.is_empty()
        };
        let steps = trace
            .steps
            .iter()
            .enumerate()
            .filter(|(_, record)| !has_late_fact(record) && !is_idle(record));

        if let Some(relation) = self.wrong_at_start(evaluator, trace) {
            return Some(format!("`{}` in the first state", instance.relation(relation).name));
        }
        steps.take(max_steps).find_map(|(index, _)| self.wrong_in_step(evaluator, trace, index))
    }

    fn copy(&self, table: Table, version: usize) -> Option<usize> {
        self.system.tables.get(&table)?[version]
    }

    /// Iterates over the relations that change, and whose facts both the system and a run describe.
    fn compared(
        &self,
        Evaluator { program, rules }: Evaluator<'_>,
    ) -> impl Iterator<Item = RelationId> {
        (0..program.relations.len() as u32).map(RelationId).filter(move |&relation| {
            let written = rules.written(relation.0 as usize);
            let own = &rules.predicates[written];
            let is_described = own.time == Time::Local
                || self.system.tables.contains_key(&(Aspect::Plain, written));
            let is_lemma = rules.lemmas.iter().any(|(lemma, _)| *lemma == relation);
            let is_listed = !is_lemma
                && !program.is_built_in(relation)
                && program.cancellation(relation).is_none();
            own.role == Role::Derived && own.time != Time::Static && is_described && is_listed
        })
    }

    /// Compares the first snapshot, including what observers derive from it.
    fn wrong_at_start(&self, evaluator: Evaluator<'_>, trace: &Trace) -> Option<RelationId> {
        let Evaluator { program, rules } = evaluator;
        let snapshot = trace.snapshots[0].as_ref()?;

        let mut given = static_rows(evaluator, snapshot);
        for (predicate, copy) in self.system.state(Aspect::Kept, START) {
            if rules.predicates[predicate].role == Role::Input {
                given.insert(copy, evaluator.rows_among(predicate, snapshot).unwrap_or_default());
            }
        }
        let given = |copy| given.get(&copy).cloned();
        let mut model = Model::new(&self.definitions, program, Vec::new(), &given);

        self.compared(evaluator).find(|&relation| {
            let predicate = relation.0 as usize;
            let is_local = rules.predicates[predicate].time == Time::Local;
            let table =
                if is_local { self.system.idle(predicate) } else { (Aspect::Plain, predicate) };
            differ(
                model.rows_of_copy(self.copy(table, START)),
                evaluator.rows_among(predicate, snapshot),
            )
        })
    }

    fn wrong_in_step(
        &self,
        evaluator: Evaluator<'_>,
        trace: &Trace,
        index: usize,
    ) -> Option<String> {
        let Evaluator { program, rules } = evaluator;
        let record = &trace.steps[index];
        let actor = program.node_value(record.node);

        let derived = at_node(program, record.node, &record.derived);
        let carried = at_node(program, record.node, &record.carried);
        let mut in_flight =
            at_node(program, record.node, record.waiting.difference(&record.cancelled));
        in_flight.extend(
            record.sent.iter().map(|message| located(program, message.node, &message.fact)),
        );
        let messages = Messages::before(program, trace, index);
        in_flight.extend(messages.waiting.iter().map(|message| message.fact.clone()));
        let history = history_after(program, &trace.steps[..=index]);

        // All other choices of the system, such as the state of other nodes and the lost messages,
        // are empty.
        let mut given = self.before_step(evaluator, trace, index, &derived);
        for message in messages.waiting.iter().chain(&messages.delivered) {
            message.add_to(&mut given, self.copy((Aspect::Flying, message.predicate()), BEFORE));
        }
        for message in &messages.delivered {
            message.add_to(&mut given, self.system.delivered.get(&message.predicate()).copied());
        }
        let is_choice =
            |copy: usize| self.system.encoding.rules.predicates[copy].role == Role::Subset;
        let given = |copy| given.get(&copy).cloned().or_else(|| is_choice(copy).then(Rows::new));
        let constants = vec![(self.system.actor.clone(), actor), (now(), Value::Int(index as i64))];
        let mut model = Model::new(&self.definitions, program, constants, &given);

        if self
            .system
            .encoding
            .forbidden
            .iter()
            .any(|(_, body)| model.has_match(body) == Some(true))
        {
            return Some("the steps that the network allows".to_string());
        }
        let wrong = self.compared(evaluator).find(|&relation| {
            let predicate = relation.0 as usize;
            let written = rules.written(predicate);
            let own = &rules.predicates[written];
            let mut is_wrong = |aspect: Aspect, expected: &BTreeSet<Fact>| {
                let Some(rows) = model.rows_of_copy(self.copy((aspect, written), AFTER)) else {
                    return false;
                };
                // A message in flight has further columns for its sender and its time.
                let rows = rows.iter().map(|row| row[..own.sorts.len()].to_vec()).collect();
                differ(
                    evaluator.summarized(predicate, &rows),
                    evaluator.rows_among(predicate, expected),
                )
            };

            if own.time == Time::Global {
                return program.is_history(relation) && is_wrong(Aspect::Plain, &history);
            }
            let carries_wrongly = if rules.has_state(written) {
                is_wrong(Aspect::Kept, &carried)
            } else {
                carried.iter().any(|fact| fact.relation == relation)
            };
            carries_wrongly
                || is_wrong(Aspect::Latest, &derived)
                || is_wrong(Aspect::Flying, &in_flight)
        })?;
        Some(format!("`{}` after a step", program.relation(wrong).name))
    }

    /// Returns the rows of the copies that say what the actor has before a step, and what it
    /// receives. `derived` has all facts of the step.
    fn before_step(
        &self,
        evaluator: Evaluator<'_>,
        trace: &Trace,
        index: usize,
        derived: &BTreeSet<Fact>,
    ) -> BTreeMap<usize, Rows> {
        let Evaluator { program, rules } = evaluator;
        let record = &trace.steps[index];
        let node = record.node;
        let previous = trace.latest(node, index).map(|index| &trace.steps[index]);

        let initial =
            program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
        let stored = match previous {
            Some(previous) => at_node(program, node, &previous.carried),
            None => at_node(program, node, initial.map(|given| &given.fact)),
        };
        let delivered = record.delivered.iter().map(|message| &message.fact);
        let arriving = at_node(program, node, delivered.clone().chain(&record.input));
        let timers = at_node(program, node, delivered.chain(&record.waiting));
        let history = history_after(program, &trace.steps[..index]);

        let mut given = static_rows(evaluator, derived);
        for (predicate, own) in rules.predicates.iter().enumerate() {
            let mut give = |copy: Option<usize>, facts: &BTreeSet<Fact>| {
                given.extend(copy.zip(evaluator.rows_among(predicate, facts)));
            };
            if rules.has_state(predicate) && own.time == Time::Global {
                give(self.copy((Aspect::Plain, predicate), BEFORE), &history);
            } else if rules.has_state(predicate) {
                give(self.copy((Aspect::Kept, predicate), BEFORE), &stored);
            }
            if own.arrival == Some(Arrival::Timer) {
                give(self.copy((Aspect::Flying, predicate), BEFORE), &timers);
                give(self.system.delivered.get(&predicate).copied(), &arriving);
            }
            give(
                self.system.batch.get(&predicate).copied(),
                if own.arrival.is_some() { &arriving } else { derived },
            );
        }

        let actor = Rows::from([vec![program.node_value(node)]]);
        if let Some(restarts) = rules.restarts
            && record.faults.contains(&Fault::Restart)
        {
            given.insert(self.system.batch[&restarts], actor.clone());
        }
        if let Some(copy) =
            rules.restarted.and_then(|restarted| self.copy((Aspect::Kept, restarted), BEFORE))
            && previous.is_some_and(|previous| previous.faults.contains(&Fault::Restart))
        {
            given.insert(copy, actor);
        }
        given
    }
}

/// One copy of a message, as the system identifies it.
struct Stamped {
    /// The message, with its addressee as the first value.
    fact: Fact,
    sender: Value,
    /// The index of the step that sent it.
    sent_at: usize,
}

impl Stamped {
    fn predicate(&self) -> usize {
        self.fact.relation.0 as usize
    }

    fn add_to(&self, given: &mut BTreeMap<usize, Rows>, copy: Option<usize>) {
        if let Some(copy) = copy {
            let row =
                [&self.fact.values[..], &[self.sender, Value::Int(self.sent_at as i64)]].concat();
            given.entry(copy).or_default().insert(row);
        }
    }
}

/// The messages in flight to a node before its step, apart from those that merge.
#[derive(Default)]
struct Messages {
    delivered: Vec<Stamped>,
    waiting: Vec<Stamped>,
}

impl Messages {
    /// Returns the messages for the step with this index, or none after a duplication, whose copies
    /// have the same stamp.
    fn before(program: &Program, trace: &Trace, index: usize) -> Messages {
        let node = trace.steps[index].node;
        let mut messages = Messages::default();
        for (sent_at, record) in trace.steps[..index].iter().enumerate() {
            if record.node == node {
                messages.deliver(program, record);
            }
            for message in record.sent.iter().filter(|message| message.node == node) {
                let relation = message.fact.relation;
                let is_plain =
                    program.is_message(relation) && program.relation(relation).lattice.is_none();
                match record.copies(message) {
                    1 if is_plain => {
                        let fact = located(program, node, &message.fact);
                        messages.waiting.push(Stamped {
                            fact,
                            sender: program.node_value(record.node),
                            sent_at,
                        });
                    }
                    0 | 1 => {}
                    _ => return Messages::default(),
                }
            }
        }
        messages.deliver(program, &trace.steps[index]);
        messages
    }

    /// Makes the oldest copies of what a step receives the delivered ones.
    fn deliver(&mut self, program: &Program, record: &StepRecord) {
        self.delivered.clear();
        for message in &record.delivered {
            let fact = located(program, record.node, &message.fact);
            let is_copy = |copy: &mut Stamped| {
                copy.fact == fact
                    && message.from.is_none_or(|from| program.node_value(from) == copy.sender)
            };
            self.delivered
                .extend(self.waiting.extract_if(.., is_copy).take(message.copies as usize));
        }
    }
}

/// Whether both are known, and not equal.
fn differ(one: Option<Rows>, other: Option<Rows>) -> bool {
    one.zip(other).is_some_and(|(one, other)| one != other)
}

fn at_node<'f>(
    program: &Program,
    node: NodeId,
    facts: impl IntoIterator<Item = &'f Fact>,
) -> BTreeSet<Fact> {
    facts.into_iter().map(|fact| located(program, node, fact)).collect()
}

fn history_after(program: &Program, steps: &[StepRecord]) -> BTreeSet<Fact> {
    program.joined(steps.iter().flat_map(|record| &record.recorded)).into_iter().collect()
}

/// Returns the rows of the static relations among some facts, by their predicates.
fn static_rows(evaluator: Evaluator<'_>, facts: &BTreeSet<Fact>) -> BTreeMap<usize, Rows> {
    let predicates =
        evaluator.rules.predicates.iter().enumerate().filter(|(_, own)| own.time == Time::Static);
    predicates
        .filter_map(|(predicate, _)| Some((predicate, evaluator.rows_among(predicate, facts)?)))
        .collect()
}
