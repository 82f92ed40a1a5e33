//! Follows a simulated run, and describes its states with the tables of the
//! [transition system](crate::system).

use super::encode_fact;
use crate::cubes::Aspect::{self, Ever, Flying, Kept, Latest, Plain, Sent};
use crate::cubes::{NumericFacts, NumericRow};
use crate::translate::{AggregateKind, ClausalProgram, PredicateId, PredicateKind, predicate_of};
use dedalus::program::{Fact, NodeId, Program, RelationId, When};
use dedalus::schedule::ScheduledStep;
use semantics::budget::Budget;
use semantics::snapshot::VisibleNodes;
use semantics::{Simulation, StepRecord};

pub(super) struct Recorder<'r> {
    simulation: Simulation<'r>,
    steps: std::vec::IntoIter<ScheduledStep>,
    encoder: Encoder<'r>,
    /// The tables that are built up step by step: `ever`, history, and messages with their
    /// *stamps*, which say who sent them and when.
    past: NumericFacts,
    /// The number of steps so far.
    position: i64,
}

impl<'r> Recorder<'r> {
    /// Returns `None` if the program has static views, and they cannot be evaluated.
    pub(super) fn new(
        program: &'r Program,
        rules: &'r ClausalProgram,
        steps: Vec<ScheduledStep>,
        budget: &'r Budget,
    ) -> Option<Self> {
        let mut simulation = Simulation::memoizing(program, budget);
        let is_stored = rules.predicate_ids().map(|predicate| rules.is_stored(predicate)).collect();
        let encoder = Encoder { program, rules, is_stored };
        let mut past = NumericFacts::default();
        for node in program.node_ids() {
            past.add((Plain, rules.node), vec![encoder.node(node)]);
        }
        for node in program.node_ids() {
            for fact in initial_facts(program, node) {
                if encoder.is_stored[fact.relation] {
                    encoder.add(&mut past, Ever, node, &fact);
                }
            }
        }
        for fact in static_views(&mut simulation, rules)? {
            let (predicate, values) = encode_fact(program, rules, None, &fact);
            past.add((Plain, predicate), values);
            add_values(&mut past, &fact);
        }
        Some(Recorder { simulation, steps: steps.into_iter(), encoder, past, position: 0 })
    }

    /// Returns `None` at the end of the run, or if the step fails.
    pub(super) fn take_step(&mut self) -> Option<StepRecord> {
        let record = self.simulation.deliver(&self.steps.next()?).ok()?;
        self.position += 1;

        let Encoder { program, rules, ref is_stored } = self.encoder;
        let stored = record.carried.iter().filter(|fact| is_stored[fact.relation]);
        for fact in record.derived.iter().chain(stored) {
            if rules.predicates[fact.relation].relation.is_some() {
                self.encoder.add(&mut self.past, Ever, record.node, fact);
            }
        }
        for fact in &record.recorded {
            let (predicate, values) = encode_fact(program, rules, None, fact);
            self.past.add((Plain, predicate), values);
            add_values(&mut self.past, fact);
        }
        self.remove_delivered(&record);
        self.add_sent(&record);
        Some(record)
    }

    /// Removes the oldest copies in flight of what a step receives. A delivery names its sender
    /// only on an ordered channel, and never its step, so it gives just a prefix of a row.
    fn remove_delivered(&mut self, record: &StepRecord) {
        for message in &record.delivered {
            let (predicate, rows) = self.encoder.parts(record.node, &message.fact);
            let flying = self.past.rows.entry((Flying, predicate)).or_default();
            for mut prefix in rows {
                prefix.extend(message.from.map(|sender| self.encoder.node(sender)));
                let copies = flying.extract_if(.., |row| row.values.starts_with(&prefix));
                copies.take(message.copies as usize).for_each(drop);
            }
        }
    }

    fn add_sent(&mut self, record: &StepRecord) {
        let stamp = [self.encoder.node(record.node), self.position];
        let program = self.encoder.program;
        for message in
            record.sent.iter().filter(|message| program.is_message(message.fact.relation))
        {
            add_values(&mut self.past, &message.fact);
            let (predicate, rows) = self.encoder.parts(message.node, &message.fact);
            for mut values in rows {
                values.extend(stamp);
                // Unlike the other tables, this one is in the order of sending, and may have
                // duplicates.
                let flying = self.past.rows.entry((Flying, predicate)).or_default();
                for _ in 0..record.copies(message) {
                    flying.push(NumericRow { values: values.clone(), first_step: 0, last_step: 0 });
                }
                self.past.add((Sent, predicate), values);
            }
        }
    }

    /// Returns the past, along with what the nodes have now.
    pub(super) fn current_state(&mut self) -> NumericFacts {
        let mut state = self.past.clone();
        for node in self.encoder.program.node_ids() {
            self.add_kept(&mut state, node);
            for fact in self.simulation.latest(node).into_iter().flatten() {
                self.encoder.add(&mut state, Latest, node, fact);
            }
            for timer in self.simulation.timers(node).iter() {
                self.encoder.add(&mut state, Flying, node, timer);
            }
        }
        state
    }

    /// Adds what `kept` reads at a node (semantics §1, *Lemmas*).
    fn add_kept(&mut self, state: &mut NumericFacts, node: NodeId) {
        let Recorder { simulation, encoder, .. } = self;
        let idle = simulation.idle_facts(node).unwrap_or_default();
        for fact in idle.iter() {
            encoder.add_kept(state, node, fact, Storage::View);
        }

        if simulation.steps_taken(node) == 0 {
            for fact in initial_facts(encoder.program, node) {
                encoder.add_kept(state, node, &fact, Storage::Stored);
            }
        } else if simulation.boots(node)
            && let Some(restarted) = encoder.rules.restarted
        {
            state.add((Kept, restarted), vec![encoder.node(node)]);
        }
        for fact in simulation.carried(node) {
            encoder.add_kept(state, node, fact, Storage::Stored);
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Storage {
    Stored,
    View,
}

/// Turns facts into rows.
struct Encoder<'r> {
    program: &'r Program,
    rules: &'r ClausalProgram,
    /// [`ClausalProgram::is_stored`], by predicate.
    is_stored: Vec<bool>,
}

impl Encoder<'_> {
    fn node(&self, node: NodeId) -> i64 {
        NumericFacts::encode(self.program.node_value(node))
    }

    fn add(&self, state: &mut NumericFacts, aspect: Aspect, node: NodeId, fact: &Fact) {
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        let is_static = self.rules[predicate].is_static();
        state.add((if is_static { Plain } else { aspect }, predicate), values);
        add_values(state, fact);
    }

    /// Adds a fact and its parts, as far as their predicates have this kind of storage.
    fn add_kept(&self, state: &mut NumericFacts, node: NodeId, fact: &Fact, storage: Storage) {
        let fits =
            |predicate: PredicateId| self.is_stored[predicate] == (storage == Storage::Stored);
        if fits(predicate_of(fact.relation)) {
            self.add(state, Kept, node, fact);
        }
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules.predicates[fact.relation].kind
            && fits(elements)
        {
            for row in self.parts(node, fact).1 {
                state.add((Kept, elements), row);
            }
        }
    }

    /// Returns the predicate that the clauses for a fact derive, with its rows. If the last column
    /// merges as a set, there is one for each element.
    fn parts(&self, node: NodeId, fact: &Fact) -> (PredicateId, Vec<Vec<i64>>) {
        let (predicate, values) = encode_fact(self.program, self.rules, Some(node), fact);
        if let PredicateKind::Aggregate(AggregateKind::Collection, elements) =
            self.rules[predicate].kind
            && let Some(set) = fact.values.last().and_then(|set| set.elements())
        {
            let key = &values[..values.len() - 1];
            return (
                elements,
                set.iter()
                    .map(|&element| [key, &[NumericFacts::encode(element)]].concat())
                    .collect(),
            );
        }
        (self.rules.head_predicate(predicate), vec![values])
    }
}

fn add_values(state: &mut NumericFacts, fact: &Fact) {
    for &value in &fact.values {
        state.add_value(value);
    }
}

/// Returns the facts of the observers that proofs treat as static, or `None` if a rule fails.
fn static_views(simulation: &mut Simulation<'_>, rules: &ClausalProgram) -> Option<Vec<Fact>> {
    let program = simulation.program();
    let is_view = |relation: RelationId| {
        let declaration = &rules.predicates[relation];
        program.is_observer(relation)
            && declaration.is_static()
            && !matches!(declaration.kind, PredicateKind::BuiltIn(_))
    };
    if !program.observers.iter().any(|rule| is_view(rule.head.relation)) {
        return Some(Vec::new());
    }
    let snapshot = simulation.whole_snapshot(VisibleNodes::All).ok()??;
    Some(snapshot.into_iter().filter(|fact| is_view(fact.relation)).collect())
}

/// Returns the `@1` facts of a node, with those of a lattice relation joined.
fn initial_facts(program: &Program, node: NodeId) -> Vec<Fact> {
    let initial =
        program.facts.iter().filter(|given| given.node == node && given.when == When::Step(1));
    program.join_cells(initial.map(|given| &given.fact)).into_iter().collect()
}
